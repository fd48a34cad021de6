//! One open notice, and its row.

use conclave_crypto::AgentId;

use crate::engine::io::Corruption;
use crate::engine::io::text::canonical;
use crate::engine::protocol::stored::{corrupt, require};
use crate::engine::protocol::{Conversation, Shared};
use crate::store::rows::NoticeRow;
use crate::values::{ClosedValue, ConversationId, PostId, PostIntent};
use crate::verification::verify_intent;

/// Estimates the stored bytes of a received notice. Its row has the post as escaped text.
pub(crate) fn notice_bytes(post: &PostIntent) -> u64 {
    1_000 + 2 * post.content.as_str().len() as u64
}

/// Whose notice it is, and how far it has come.
#[derive(Debug)]
pub(super) enum State {
    /// A local notice that must be put into the outbox.
    Due,
    /// A local notice that is in the outbox under this number.
    Queued(u64),
    /// A local notice that the Router has stored.
    Sent,
    /// Another member's notice.
    Received {
        post: Box<PostIntent>,
        /// Whether no local post waits for this one; see `List::close`.
        is_passed_over: bool,
    },
}

/// An open notice.
#[derive(Debug)]
pub(super) struct Notice {
    pub(super) sequence: u64,
    pub(super) author: AgentId,
    pub(super) post_id: PostId,
    pub(super) state: State,
}

impl Notice {
    pub(super) fn own(sequence: u64, post: &PostIntent) -> Self {
        Notice {
            sequence,
            author: post.author_agent_id,
            post_id: post.post_id,
            state: State::Due,
        }
    }

    pub(super) fn received(sequence: u64, post: &PostIntent) -> Self {
        Notice {
            state: State::Received {
                post: Box::new(post.clone()),
                is_passed_over: false,
            },
            ..Notice::own(sequence, post)
        }
    }

    /// Checks a stored row against its conversation. The outbox must be loaded.
    pub(super) fn load(
        row: &NoticeRow,
        conversation: &Conversation,
        shared: &Shared,
    ) -> Result<Self, Corruption> {
        let author = row.author_agent_id;
        let post_id = row.post_id;
        let membership = conversation.membership();
        let is_open = conversation.ordinal_of(author, post_id).is_none();
        require(row, is_open, "the post is certified")?;
        let state = match (&row.canonical_intent, row.outbound_sequence) {
            (None, number) if author == shared.local_id() => {
                let is_bound = conversation.unfinished_post(post_id).is_some();
                require(row, is_bound, "the local post is missing")?;
                match number {
                    None => State::Due,
                    Some(number) if shared.outbox().has(&row.conversation_id, number) => {
                        State::Queued(number)
                    }
                    Some(_) => State::Sent,
                }
            }
            (Some(text), None) if author != shared.local_id() => {
                let post = PostIntent::decode_over(membership.history(), text.as_bytes())
                    .map_err(|error| corrupt(row, error))?;
                verify_intent(&post, membership).map_err(|error| corrupt(row, error))?;
                let is_named = (post.author_agent_id, post.post_id) == (author, post_id);
                require(row, is_named, "the text is of another post")?;
                State::Received {
                    post: Box::new(post),
                    is_passed_over: row.is_passed_over,
                }
            }
            _ => return Err(corrupt(row, "the notice is neither local nor received")),
        };
        Ok(Notice {
            sequence: row.notice_sequence,
            author,
            post_id,
            state,
        })
    }

    pub(super) fn is_of(&self, author: AgentId, post_id: PostId) -> bool {
        self.post_id == post_id && self.author == author
    }

    pub(super) fn is_due(&self) -> bool {
        matches!(self.state, State::Due)
    }

    /// Whether the local posts behind this notice wait for it.
    pub(super) fn delays_later_posts(&self) -> bool {
        matches!(self.state, State::Received { is_passed_over, .. } if !is_passed_over)
    }

    /// Another member's post; `None` for a local notice.
    pub(super) fn received_post(&self) -> Option<&PostIntent> {
        match &self.state {
            State::Received { post, .. } => Some(post),
            State::Due | State::Queued(_) | State::Sent => None,
        }
    }

    /// The row to store. A sent notice keeps the row that it had while it was queued.
    pub(super) fn row(&self, conversation_id: ConversationId) -> NoticeRow {
        NoticeRow {
            conversation_id,
            notice_sequence: self.sequence,
            author_agent_id: self.author,
            post_id: self.post_id,
            canonical_intent: self.received_post().map(canonical),
            outbound_sequence: match self.state {
                State::Queued(number) => Some(number),
                _ => None,
            },
            is_passed_over: self.received_post().is_some() && !self.delays_later_posts(),
        }
    }
}
