//! A single open post notice, and its stored row.

use conclave_crypto::AgentId;

use crate::engine::io::canonical_text::to_canonical_text;
use crate::engine::io::{CorruptRowError, PostStage};
use crate::engine::protocol::stored::{corrupt_row_error, require_consistent};
use crate::engine::protocol::{Conversation, SharedState};
use crate::store::rows::NoticeRow;
use crate::values::{ClosedSchemaValue, ConversationId, PostId, PostIntent};
use crate::verification::verify_intent;

/// Estimates the stored size of a received post notice. The content counts twice, because the row holds the
/// post as escaped text.
pub(crate) fn notice_bytes(post: &PostIntent) -> u64 {
    1_000 + 2 * post.content.as_str().len() as u64
}

/// Whether a post notice is local or received and, if local, how far sending it has progressed.
#[derive(Debug)]
pub(super) enum PostNoticeState {
    /// A local notice that has yet to be added to the outbox.
    Due,
    /// A local notice that is in the outbox with this sequence number.
    Queued(u64),
    /// A local notice that the Router has stored.
    Sent,
    /// Another member's notice.
    Received {
        post: Box<PostIntent>,
        /// Whether this notice no longer holds back local posts, because its author had a later post
        /// certified first. See `PostNoticeList::close`.
        is_passed_over: bool,
    },
}

/// An open post notice: the announcement of a post that is not yet certified.
#[derive(Debug)]
pub(super) struct OpenPostNotice {
    pub(super) sequence: u64,
    pub(super) author: AgentId,
    pub(super) post_id: PostId,
    pub(super) state: PostNoticeState,
    /// See [`AnnouncedPost::stage`](super::AnnouncedPost::stage).
    pub(super) stage: PostStage,
}

impl OpenPostNotice {
    pub(super) fn new_own(sequence: u64, post: &PostIntent) -> Self {
        OpenPostNotice {
            sequence,
            author: post.author_agent_id,
            post_id: post.post_id,
            state: PostNoticeState::Due,
            stage: PostStage::Recorded,
        }
    }

    pub(super) fn new_received(sequence: u64, post: &PostIntent) -> Self {
        OpenPostNotice {
            state: PostNoticeState::Received {
                post: Box::new(post.clone()),
                is_passed_over: false,
            },
            stage: PostStage::Announced,
            ..OpenPostNotice::new_own(sequence, post)
        }
    }

    /// Loads a notice from its stored row, and checks it against its conversation. The outbox must already be
    /// loaded.
    pub(super) fn load(
        row: &NoticeRow,
        conversation: &Conversation,
        shared: &SharedState,
    ) -> Result<Self, CorruptRowError> {
        let author = row.author_agent_id;
        let post_id = row.post_id;
        let membership = conversation.membership();
        let is_open = conversation.post_ordinal(author, post_id).is_none();
        require_consistent(row, is_open, "the post is already certified")?;
        let state = match (&row.canonical_intent, row.outbound_sequence) {
            (None, number) if author == shared.local_id() => {
                let is_bound = conversation.unfinished_post(post_id).is_some();
                require_consistent(row, is_bound, "the local post is missing")?;
                match number {
                    None => PostNoticeState::Due,
                    Some(number) if shared.outbox().is_pending(&row.conversation_id, number) => {
                        PostNoticeState::Queued(number)
                    }
                    Some(_) => PostNoticeState::Sent,
                }
            }
            (Some(text), None) if author != shared.local_id() => {
                let post = PostIntent::decode_with_versions(membership.accepted_versions(), text.as_bytes())
                    .map_err(|error| corrupt_row_error(row, error))?;
                verify_intent(&post, membership).map_err(|error| corrupt_row_error(row, error))?;
                let is_named = (post.author_agent_id, post.post_id) == (author, post_id);
                require_consistent(row, is_named, "the text belongs to another post")?;
                PostNoticeState::Received {
                    post: Box::new(post),
                    is_passed_over: row.is_passed_over,
                }
            }
            _ => return Err(corrupt_row_error(row, "the notice is neither local nor received")),
        };
        let is_this = |post: &PostIntent| (post.author_agent_id, post.post_id) == (author, post_id);
        let stage = match state {
            _ if conversation.locked_intent().is_some_and(is_this) => PostStage::Proposed,
            PostNoticeState::Due | PostNoticeState::Queued(_) => PostStage::Recorded,
            PostNoticeState::Sent => PostStage::Sent,
            PostNoticeState::Received { .. } => PostStage::Announced,
        };
        Ok(OpenPostNotice {
            sequence: row.notice_sequence,
            author,
            post_id,
            state,
            stage,
        })
    }

    pub(super) fn is_for_post(&self, author: AgentId, post_id: PostId) -> bool {
        self.post_id == post_id && self.author == author
    }

    pub(super) fn is_due(&self) -> bool {
        matches!(self.state, PostNoticeState::Due)
    }

    /// Returns whether local posts written after this notice must wait for its post to be certified.
    pub(super) fn delays_later_posts(&self) -> bool {
        matches!(self.state, PostNoticeState::Received { is_passed_over, .. } if !is_passed_over)
    }

    /// Returns the announced post if the notice came from another member, or `None` for a local notice.
    pub(super) fn received_post(&self) -> Option<&PostIntent> {
        match &self.state {
            PostNoticeState::Received { post, .. } => Some(post),
            PostNoticeState::Due | PostNoticeState::Queued(_) | PostNoticeState::Sent => None,
        }
    }

    /// Returns the row to store for this notice. The row is not rewritten when a queued notice is sent.
    pub(super) fn to_row(&self, conversation_id: ConversationId) -> NoticeRow {
        NoticeRow {
            conversation_id,
            notice_sequence: self.sequence,
            author_agent_id: self.author,
            post_id: self.post_id,
            canonical_intent: self.received_post().map(to_canonical_text),
            outbound_sequence: match self.state {
                PostNoticeState::Queued(number) => Some(number),
                _ => None,
            },
            is_passed_over: self.received_post().is_some() && !self.delays_later_posts(),
        }
    }
}
