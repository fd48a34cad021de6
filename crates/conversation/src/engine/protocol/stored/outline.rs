//! Reads what a chain needs of a record's row, without parsing the post's content. That would be a third of a start's work.

use conclave_crypto::WireVersion;

use super::packing::unpack_with;
use crate::engine::io::Corruption;
use crate::engine::protocol::chain::facts_of;
use crate::membership::Membership;
use crate::store::rows::{CertifiedRecordRow, RecordFacts};
use crate::values::{Content, RecordHash};

/// A record's place and post, as its row claims them. `verify_row` or the conversation's MAC must vouch for that row.
pub(crate) struct Outline {
    /// They have no send key.
    pub(super) facts: RecordFacts,
    /// The record that it extends.
    pub(super) previous: Option<RecordHash>,
    /// The post's wire version.
    pub(super) version: WireVersion,
}

impl Outline {
    pub(super) fn of(row: &CertifiedRecordRow, membership: &Membership) -> Result<Self, Corruption> {
        // The action is only hashed and measured, and does not leave this function.
        let action = unpack_with(row, membership, Content::unparsed)?;
        Ok(Outline {
            facts: facts_of(&action, row.record_hash, row.anchor_hash),
            previous: action.previous_record_hash().copied(),
            version: action.post_intent().sharness_version,
        })
    }
}
