//! Reports whether the engine has outstanding work, so that a page or program knows when it is safe to exit.

use crate::engine::Engine;
use crate::engine::io::Feed;
use crate::engine::topics::WatchedConversation;
use crate::values::{ConversationId, PostId};

/// The activity status of the invitation feed, or of one conversation and its feed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FeedActivity {
    /// The feed that this status describes.
    pub feed: Feed,
    /// Whether strangers write to the feed, in which case they can keep it busy indefinitely.
    pub is_from_stranger: bool,
    /// Whether the engine has work for this feed that does not depend on other members: something to send, or
    /// envelopes still to process. A post that is waiting for signatures or for a recovery to finish does not
    /// count.
    pub is_busy: bool,
}

impl Engine {
    /// Returns the activity status of every feed. Whether a feed has been read to the end is not included,
    /// because the shell tracks that itself.
    pub fn feed_activities(&self) -> impl Iterator<Item = FeedActivity> {
        let invitations = FeedActivity {
            feed: Feed::Invitations,
            is_from_stranger: true,
            is_busy: self.is_throttled(Feed::Invitations),
        };
        std::iter::once(invitations).chain(self.topics.iter().map(|watched| FeedActivity {
            feed: Feed::Conversation(watched.id()),
            is_from_stranger: watched.is_from_stranger(),
            is_busy: self.is_sending(watched) || self.is_reading_throttled(watched),
        }))
    }

    /// Returns whether closing the endpoint now would leave anything unsent.
    ///
    /// Checking for an empty outbox is not enough: a post stored before the Router is reached has no envelope
    /// yet, and invitations bypass the outbox.
    pub fn has_unsent_messages(&self) -> bool {
        self.topics.iter().any(|watched| {
            self.has_unqueued_messages(watched) || self.shared.outbox().pending_count(&watched.id()) > 0
        })
    }

    /// Like [`has_unsent_messages`](Self::has_unsent_messages), but ignores messages held back by a recovery,
    /// which may be waiting for a member that never returns.
    pub fn has_sendable_messages(&self) -> bool {
        self.topics.iter().any(|watched| self.is_sending(watched))
    }

    /// Returns the local post that has been proposed but whose author signature the Router has not yet
    /// acknowledged, if any.
    ///
    /// The other members lock a proposal as soon as they read it, and a quorum must include the author. If
    /// the local agent goes offline in this state, the conversation therefore stalls until it returns.
    pub fn post_with_unsent_signature(&self, conversation_id: &ConversationId) -> Option<PostId> {
        let conversation = self.conversations.get(conversation_id)?;
        let post = if conversation.is_own_proposal_in_flight() && self.topics.should_read(conversation_id) {
            conversation.unfinished_posts().next()
        } else {
            conversation.post_with_unsent_signature(&self.shared)
        };
        post.map(|post| post.post_id)
    }

    /// Returns the uncertified local post whose author vote the Router has not yet acknowledged, if any.
    /// During a recovery, no acknowledgment counts. The other members may be unable to certify the post
    /// without that vote.
    pub fn post_with_unsent_vote(&self, conversation_id: &ConversationId) -> Option<PostId> {
        let conversation = self.conversations.get(conversation_id)?;
        Some(conversation.post_with_unsent_vote(&self.shared)?.post_id)
    }

    /// Returns whether strangers write to `feed`, which is the case for the invitation feed and for pending
    /// invitations.
    pub fn is_stranger_feed(&self, feed: Feed) -> bool {
        match feed {
            Feed::Invitations => true,
            Feed::Conversation(id) => self
                .topics
                .get(&id)
                .is_some_and(WatchedConversation::is_from_stranger),
        }
    }

    pub(crate) fn is_sending(&self, watched: &WatchedConversation) -> bool {
        self.has_unqueued_messages(watched) || self.shared.outbox().has_unconfirmed(&watched.id())
    }

    /// Returns whether a conversation has something to send that is not in the outbox.
    fn has_unqueued_messages(&self, watched: &WatchedConversation) -> bool {
        let id = watched.id();
        let has_work = self.conversations.get(&id).is_some_and(|conversation| {
            (self.notices.may_have_unsent(&id) && conversation.can_announce())
                || (watched.should_read() && conversation.is_about_to_send())
        });
        has_work || self.announcer.has_work(watched)
    }

    pub(crate) fn is_reading_throttled(&self, watched: &WatchedConversation) -> bool {
        watched.should_read()
            && watched.keys().is_some()
            && self.is_throttled(Feed::Conversation(watched.id()))
    }

    /// Returns whether a feed that should be read is being held back, either in the backlog or by its
    /// download budget.
    fn is_throttled(&self, feed: Feed) -> bool {
        self.reader_id(feed).is_none() || self.feeds.is_in_backlog(feed)
    }
}
