//! The rows that remain after a conversation is forgotten (decision 0082). They identify it only by its id,
//! which is a hash.
//!
//! Both kinds of row live in [`Table::Tombstones`], and the first part of a key identifies the kind.

use serde::{Deserialize, Serialize};

use crate::store::{Key, Row, Table};
use crate::values::ConversationId;

/// A marker for a deleted conversation. The store no longer records what the local agent signed in it, so the
/// agent must never sign in it again.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TombstoneRow {
    /// The conversation.
    pub conversation_id: ConversationId,
    /// The number of local posts deleted so far, certified or not. Startup needs it to reconcile the stored
    /// rows with the post counter.
    pub posts: u64,
    /// The number of deliveries deleted so far. Startup needs it to reconcile the stored rows with the
    /// delivery counter.
    pub deliveries: u64,
}
row!(TombstoneRow, Tombstones, |row| TombstoneRow::key_for(
    row.conversation_id
));

impl TombstoneRow {
    /// Returns the key prefix shared by all tombstones.
    pub fn prefix() -> Key {
        Key::single("conversation")
    }

    /// Returns the key of a conversation's tombstone.
    pub fn key_for(conversation_id: ConversationId) -> Key {
        Self::prefix().with(conversation_id)
    }
}

/// The progress of deleting a forgotten conversation's certified records. This row is deleted together with
/// the last record.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DeletionProgressRow {
    /// The conversation.
    pub conversation_id: ConversationId,
    /// The number of records left to delete. Deletion starts from the head, so the remaining records are a
    /// prefix of the chain.
    pub records: u64,
}
row!(DeletionProgressRow, Tombstones, |row| {
    DeletionProgressRow::prefix().with(row.conversation_id)
});

impl DeletionProgressRow {
    /// Returns the key prefix shared by all deletion rows.
    pub fn prefix() -> Key {
        Key::single("deletion")
    }
}
