//! The row for a post that has been announced by a post notice but is not yet certified (decision 0060).

use conclave_crypto::AgentId;
use serde::{Deserialize, Serialize};

use crate::store::{Key, Row, Table};
use crate::values::{ConversationId, PostId};

/// A post notice (an author's early announcement of a post) from the local agent or another member. The row
/// is deleted when the post is certified.
///
/// A notice is not evidence, so the author's signature is not kept.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NoticeRow {
    /// The conversation's id.
    pub conversation_id: ConversationId,
    /// The notice's position among the conversation's open notices, in the order in which this store first
    /// saw them. Numbers can be reused.
    pub notice_sequence: u64,
    /// The post's author.
    pub author_agent_id: AgentId,
    /// The post's id.
    pub post_id: PostId,
    /// Another member's post intent as canonical JSON, or `None` for a local post, which has its own row.
    pub canonical_intent: Option<String>,
    /// For a local post, the notice's sequence number in the outbox, or `None` while the notice has yet to be
    /// queued.
    pub outbound_sequence: Option<u64>,
    /// Whether the author had another post certified ahead of its oldest announced one. If so, local posts no
    /// longer wait for this post to be certified.
    pub is_passed_over: bool,
}
row!(NoticeRow, Notices, |row| NoticeRow::key_for(
    row.conversation_id,
    row.notice_sequence
));

impl NoticeRow {
    /// Returns the key of a post notice's row.
    pub fn key_for(conversation_id: ConversationId, notice_sequence: u64) -> Key {
        Key::single(conversation_id).with(notice_sequence)
    }
}
