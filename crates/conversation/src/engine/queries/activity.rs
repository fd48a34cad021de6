//! Tells the shell whether the engine has work left, so that a page or a program knows when it may leave.

use crate::engine::Engine;
use crate::engine::io::Feed;
use crate::engine::topics::Watched;
use crate::values::{ConversationId, PostId};

/// The state of the invitation feed, or of one conversation and its feed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Activity {
    /// The feed.
    pub feed: Feed,
    /// Whether strangers write to it. They can keep it busy for ever.
    pub is_strangers: bool,
    /// Whether the engine has work here that needs no other member: something to send, or envelopes that wait. A post
    /// that waits for signatures or for the end of a recovery is no such work.
    pub is_busy: bool,
}

impl Engine {
    /// Lists the activity of every feed. The shell knows itself whether a feed is read to its end.
    pub fn activity(&self) -> impl Iterator<Item = Activity> {
        let invitations = Activity {
            feed: Feed::Invitations,
            is_strangers: true,
            is_busy: self.is_throttled(Feed::Invitations),
        };
        std::iter::once(invitations).chain(self.topics.iter().map(|watched| Activity {
            feed: Feed::Conversation(watched.id()),
            is_strangers: watched.is_strangers(),
            is_busy: self.is_sending(watched) || self.is_behind(watched),
        }))
    }

    /// Whether an endpoint that closed now would leave something unsent.
    ///
    /// An empty outbox does not show that. A post that is stored before the Router is reached has no envelope yet, and
    /// invitations never pass through the outbox.
    pub fn has_unsent(&self) -> bool {
        self.topics
            .iter()
            .any(|watched| self.has_unqueued(watched) || self.shared.outbox().pending(&watched.id()) > 0)
    }

    /// Like [`has_unsent`](Self::has_unsent), but ignores the messages that a recovery holds back, because that recovery may
    /// wait for a member who never returns.
    pub fn has_sendable(&self) -> bool {
        self.topics.iter().any(|watched| self.is_sending(watched))
    }

    /// Returns the local post that has been proposed, but whose author's signature the Router has not confirmed yet.
    ///
    /// The other members lock a proposal as soon as they read it, and no quorum is valid without its author. If the local
    /// agent leaves in this state, the conversation therefore stops until it returns.
    pub fn signing_post(&self, conversation_id: &ConversationId) -> Option<PostId> {
        let conversation = self.conversations.get(conversation_id)?;
        let post = if conversation.awaits_own_proposal() && self.topics.is_read(conversation_id) {
            conversation.unfinished_posts().next()
        } else {
            conversation.post_with_unsent_signature(&self.shared)
        };
        post.map(|post| post.post_id)
    }

    /// Whether strangers write to a feed.
    pub fn is_strangers(&self, feed: Feed) -> bool {
        match feed {
            Feed::Invitations => true,
            Feed::Conversation(id) => self.topics.get(&id).is_some_and(Watched::is_strangers),
        }
    }

    pub(crate) fn is_sending(&self, watched: &Watched) -> bool {
        self.has_unqueued(watched) || self.shared.outbox().is_draining(&watched.id())
    }

    /// Whether a conversation has something to send that is not in the outbox.
    fn has_unqueued(&self, watched: &Watched) -> bool {
        let id = watched.id();
        let has_work = self.conversations.get(&id).is_some_and(|conversation| {
            (self.notices.is_due(&id) && conversation.can_announce())
                || (watched.is_read() && conversation.is_about_to_send())
        });
        has_work || self.announcer.has_work(watched)
    }

    pub(crate) fn is_behind(&self, watched: &Watched) -> bool {
        watched.is_read() && watched.keys().is_some() && self.is_throttled(Feed::Conversation(watched.id()))
    }

    /// Whether a feed that should be read waits in the backlog or for its budget.
    fn is_throttled(&self, feed: Feed) -> bool {
        self.reading(feed).is_none() || self.feeds.is_waiting(feed)
    }
}
