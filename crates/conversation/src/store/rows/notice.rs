//! The row of a post that was announced by a notice, and is not certified yet (decision 0060).

use conclave_crypto::AgentId;
use serde::{Deserialize, Serialize};

use crate::store::{Key, Row, Table};
use crate::values::{ConversationId, PostId};

/// An open notice, of the local agent or of another member. The row is deleted when its post is certified.
///
/// It is no evidence, so the author's signature is not kept.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NoticeRow {
    /// The conversation.
    pub conversation_id: ConversationId,
    /// Orders the conversation's open notices as this store met them. A number can be used again.
    pub notice_sequence: u64,
    /// The post's author.
    pub author_agent_id: AgentId,
    /// The post.
    pub post_id: PostId,
    /// Another member's post. None for a local post, which has a row of its own.
    pub canonical_intent: Option<String>,
    /// For a local post: the notice's number in the outbox. None while the notice must still be queued.
    pub outbound_sequence: Option<u64>,
    /// Whether the author had another post certified out of turn. Then no local post waits for this one.
    pub is_passed_over: bool,
}
row!(NoticeRow, Notices, |row| NoticeRow::key_of(
    row.conversation_id,
    row.notice_sequence
));

impl NoticeRow {
    /// The key of a notice.
    pub fn key_of(conversation_id: ConversationId, notice_sequence: u64) -> Key {
        Key::of(conversation_id).with(notice_sequence)
    }
}
