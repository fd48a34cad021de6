//! Skips the structures inside a PublicMessage (RFC 9420, sections 7, 10 and 12), without validating their
//! values.
//!
//! A PublicMessage has no outer length, so the only way to detect truncation is to read all of it. No
//! structure is recursive, so the stack depth is bounded.

use super::reader::{MalformedMls, Reader};

type SkipResult = Result<(), MalformedMls>;

pub(super) fn skip_commit(reader: &mut Reader<'_>) -> SkipResult {
    reader.for_each_in_vec(skip_proposal_or_reference)?;
    reader.read_optional(skip_update_path)
}

fn skip_proposal_or_reference(reader: &mut Reader<'_>) -> SkipResult {
    let here = reader.clone();
    match reader.u8()? {
        1 => skip_proposal(reader),
        2 => reader.vec().map(drop),
        _ => Err(here.malformed_error("an unknown ProposalOrRef type")),
    }
}

/// Skips a Proposal. RFC 9420 defines no framing for unknown types; like MLS libraries, we read one vector.
pub(super) fn skip_proposal(reader: &mut Reader<'_>) -> SkipResult {
    match reader.u16()? {
        0x0001 => skip_key_package(reader),
        0x0002 => skip_leaf_node(reader),
        0x0003 => reader.u32().map(drop),
        0x0004 => skip_pre_shared_key(reader),
        0x0005 => skip_reinit(reader),
        0x0006 => reader.vec().map(drop),
        0x0007 => reader.for_each_in_vec(skip_extension),
        0x0008 => skip_app_data_update(reader),
        0x0009 => {
            let _component_id = reader.u16()?;
            reader.vec().map(drop)
        }
        // self_remove
        0x000a => Ok(()),
        _ => reader.vec().map(drop),
    }
}

fn skip_pre_shared_key(reader: &mut Reader<'_>) -> SkipResult {
    let here = reader.clone();
    match reader.u8()? {
        1 => {
            let _psk_id = reader.vec()?;
        }
        2 => {
            let _usage = reader.u8()?;
            let _psk_group_id = reader.vec()?;
            let _psk_epoch = reader.u64()?;
        }
        _ => return Err(here.malformed_error("an unknown pre-shared key type")),
    }
    let _psk_nonce = reader.vec()?;
    Ok(())
}

fn skip_reinit(reader: &mut Reader<'_>) -> SkipResult {
    let _group_id = reader.vec()?;
    let _version = reader.u16()?;
    let _cipher_suite = reader.u16()?;
    reader.for_each_in_vec(skip_extension)
}

fn skip_app_data_update(reader: &mut Reader<'_>) -> SkipResult {
    let _component_id = reader.u16()?;
    let here = reader.clone();
    match reader.u8()? {
        1 => reader.vec().map(drop),
        2 => Ok(()),
        _ => Err(here.malformed_error("an unknown application data operation")),
    }
}

fn skip_update_path(reader: &mut Reader<'_>) -> SkipResult {
    skip_leaf_node(reader)?;
    reader.for_each_in_vec(|node| {
        let _encryption_key = node.vec()?;
        node.for_each_in_vec(|ciphertext| {
            let _kem_output = ciphertext.vec()?;
            let _ciphertext = ciphertext.vec()?;
            Ok(())
        })
    })
}

fn skip_key_package(reader: &mut Reader<'_>) -> SkipResult {
    let _version = reader.u16()?;
    let _cipher_suite = reader.u16()?;
    let _init_key = reader.vec()?;
    skip_leaf_node(reader)?;
    reader.for_each_in_vec(skip_extension)?;
    let _signature = reader.vec()?;
    Ok(())
}

fn skip_leaf_node(reader: &mut Reader<'_>) -> SkipResult {
    let _encryption_key = reader.vec()?;
    let _signature_key = reader.vec()?;
    let _credential_type = reader.u16()?;
    let _credential = reader.vec()?;
    // The capabilities: versions, cipher suites, extensions, proposals, credentials.
    for _ in 0..5 {
        reader.for_each_in_vec(|item| item.u16().map(drop))?;
    }
    let here = reader.clone();
    match reader.u8()? {
        1 => {
            let _not_before = reader.u64()?;
            let _not_after = reader.u64()?;
        }
        2 => {}
        3 => {
            let _parent_hash = reader.vec()?;
        }
        _ => return Err(here.malformed_error("an unknown leaf node source")),
    }
    reader.for_each_in_vec(skip_extension)?;
    let _signature = reader.vec()?;
    Ok(())
}

fn skip_extension(reader: &mut Reader<'_>) -> SkipResult {
    let _extension_type = reader.u16()?;
    let _extension_data = reader.vec()?;
    Ok(())
}
