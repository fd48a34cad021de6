//! Parses the MLSMessage (RFC 9420, section 6) in a group message, to get its group id, epoch and content
//! type.

use super::{
    reader::{MalformedMls, Reader},
    skip_structures,
};

/// The version number of MLS 1.0, the only version defined.
const VERSION_MLS_10: u16 = 1;
const WIRE_FORMAT_PUBLIC_MESSAGE: u16 = 1;
const WIRE_FORMAT_PRIVATE_MESSAGE: u16 = 2;

/// The type of content in an MLS group message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum ContentType {
    /// Application data.
    Application,
    /// A proposal to change the group.
    Proposal,
    /// A commit, which applies changes to the group.
    Commit,
}

/// The type of sender of an MLS PublicMessage.
#[derive(Clone, Copy, PartialEq, Eq)]
enum SenderType {
    Member,
    External,
    NewMemberProposal,
    NewMemberCommit,
}

/// The metadata read from a group message's MLS framing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MessageFraming<'a> {
    /// The group id, of any length.
    pub group_id: &'a [u8],
    /// The epoch that the sender claims. Nothing verifies it.
    pub epoch: u64,
    /// The type of content in the message.
    pub content_type: ContentType,
    /// Whether the message is a PrivateMessage with empty sender data. Real MLS groups never produce such
    /// messages, whereas every message of a certified conversation has this form.
    pub lacks_sender: bool,
    /// The length of the MLSMessage in bytes, without any trailing bytes.
    pub length: usize,
}

impl<'a> MessageFraming<'a> {
    /// Parses a complete MLSMessage whose body is a PublicMessage or a PrivateMessage. Trailing bytes are
    /// ignored.
    ///
    /// # Errors
    ///
    /// Returns [`MalformedMls`] if `bytes` is truncated or does not start with such a message.
    pub fn parse(bytes: &'a [u8]) -> Result<MessageFraming<'a>, MalformedMls> {
        let mut reader = Reader::new(bytes);
        let here = reader.clone();
        if reader.u16()? != VERSION_MLS_10 {
            return Err(here.malformed_error("a version other than MLS 1.0"));
        }
        let here = reader.clone();
        match reader.u16()? {
            WIRE_FORMAT_PUBLIC_MESSAGE => read_public_message(&mut reader),
            WIRE_FORMAT_PRIVATE_MESSAGE => read_private_message(&mut reader),
            _ => Err(here.malformed_error("an unexpected wire format for a group message")),
        }
    }
}

fn read_private_message<'a>(reader: &mut Reader<'a>) -> Result<MessageFraming<'a>, MalformedMls> {
    let group_id = reader.vec()?;
    let epoch = reader.u64()?;
    let content_type = read_content_type(reader)?;
    let _authenticated_data = reader.vec()?;
    let encrypted_sender_data = reader.vec()?;
    let _ciphertext = reader.vec()?;
    Ok(MessageFraming {
        group_id,
        epoch,
        content_type,
        lacks_sender: encrypted_sender_data.is_empty(),
        length: reader.offset(),
    })
}

fn read_public_message<'a>(reader: &mut Reader<'a>) -> Result<MessageFraming<'a>, MalformedMls> {
    let group_id = reader.vec()?;
    let epoch = reader.u64()?;
    let sender_type = read_sender_type(reader)?;
    if matches!(sender_type, SenderType::Member | SenderType::External) {
        let _sender_index = reader.u32()?;
    }
    let _authenticated_data = reader.vec()?;
    let content_type = read_content_type(reader)?;
    match content_type {
        ContentType::Application => drop(reader.vec()?),
        ContentType::Proposal => skip_structures::skip_proposal(reader)?,
        ContentType::Commit => skip_structures::skip_commit(reader)?,
    }
    let _signature = reader.vec()?;
    if content_type == ContentType::Commit {
        let _confirmation_tag = reader.vec()?;
    }
    if sender_type == SenderType::Member {
        let _membership_tag = reader.vec()?;
    }
    Ok(MessageFraming {
        group_id,
        epoch,
        content_type,
        lacks_sender: false,
        length: reader.offset(),
    })
}

fn read_content_type(reader: &mut Reader<'_>) -> Result<ContentType, MalformedMls> {
    let here = reader.clone();
    match reader.u8()? {
        1 => Ok(ContentType::Application),
        2 => Ok(ContentType::Proposal),
        3 => Ok(ContentType::Commit),
        _ => Err(here.malformed_error("an unknown content type")),
    }
}

fn read_sender_type(reader: &mut Reader<'_>) -> Result<SenderType, MalformedMls> {
    let here = reader.clone();
    match reader.u8()? {
        1 => Ok(SenderType::Member),
        2 => Ok(SenderType::External),
        3 => Ok(SenderType::NewMemberProposal),
        4 => Ok(SenderType::NewMemberCommit),
        _ => Err(here.malformed_error("an unknown sender type")),
    }
}

#[cfg(test)]
#[path = "message_tests.rs"]
mod tests;
