//! The rows that remain of a forgotten conversation (decision 0082). They name it only by its id, which is a hash.
//!
//! Both are in [`Table::Tombstones`], and the first part of a key names the kind of row.

use serde::{Deserialize, Serialize};

use crate::store::{Key, Row, Table};
use crate::values::ConversationId;

/// Says that a conversation was deleted. The store no longer knows what it signed there, so it never signs there again.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TombstoneRow {
    /// The conversation.
    pub conversation_id: ConversationId,
    /// The local posts that are deleted so far, certified or not. Startup compares the rows with the counter of posts.
    pub posts: u64,
    /// The same for the deliveries.
    pub deliveries: u64,
}
row!(TombstoneRow, Tombstones, |row| TombstoneRow::key_of(
    row.conversation_id
));

impl TombstoneRow {
    /// The prefix of all tombstones' keys.
    pub fn prefix() -> Key {
        Key::of("conversation")
    }

    /// The key of a conversation's tombstone.
    pub fn key_of(conversation_id: ConversationId) -> Key {
        Self::prefix().with(conversation_id)
    }
}

/// The certified records of a forgotten conversation that must still be deleted. The row is deleted with the last of them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DeletionRow {
    /// The conversation.
    pub conversation_id: ConversationId,
    /// How many are left. They are deleted from the end, so these are the first of the chain.
    pub records: u64,
}
row!(DeletionRow, Tombstones, |row| DeletionRow::prefix()
    .with(row.conversation_id));

impl DeletionRow {
    /// The prefix of these rows' keys.
    pub fn prefix() -> Key {
        Key::of("deletion")
    }
}
