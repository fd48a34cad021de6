//! Extracts the fields that a chain needs from a record's row. The post's content is left unparsed, because
//! parsing it would account for a third of the startup work.

use conclave_crypto::WireVersion;

use super::record_packing::unpack_with_decoder;
use crate::engine::io::CorruptRowError;
use crate::engine::protocol::chain::record_metadata;
use crate::membership::Membership;
use crate::store::rows::{CertifiedRecordRow, RecordMetadata};
use crate::values::{Content, RecordHash};

/// A record's position in the chain and its post's metadata, read from its row without verification. The row
/// must be authenticated separately, by `verify_row` or by the conversation's MAC.
pub(crate) struct UnverifiedRecordOutline {
    /// The record's hashes and post metadata. `send_key` is always `None`.
    pub(super) metadata: RecordMetadata,
    /// The hash of the preceding record, or `None` for GENESIS.
    pub(super) previous: Option<RecordHash>,
    /// The post's wire version.
    pub(super) version: WireVersion,
}

impl UnverifiedRecordOutline {
    pub(super) fn from_row(
        row: &CertifiedRecordRow,
        membership: &Membership,
    ) -> Result<Self, CorruptRowError> {
        // The content can stay unparsed, because the action is only hashed and measured here and is then
        // dropped.
        let action = unpack_with_decoder(row, membership, Content::from_bytes_unchecked)?;
        Ok(UnverifiedRecordOutline {
            metadata: record_metadata(&action, row.record_hash, row.anchor_hash),
            previous: action.previous_record_hash().copied(),
            version: action.post_intent().sharness_version,
        })
    }
}
