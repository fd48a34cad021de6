//! Tells the shell whether the engine has work left, so that a page or a program knows when it may leave.

use crate::engine::Engine;
use crate::engine::io::Feed;
use crate::engine::notices::NOTICE_BYTES_MAX;
use crate::engine::topics::{Verdict, Watched};
use crate::values::ConversationId;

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

/// Whether the host has got all that the other member of a direct conversation has published.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReadState {
    /// It has, or there is no such conversation.
    Complete,
    /// Envelopes may still be on their way.
    Behind,
    /// The owner has blocked the member.
    Blocked,
    /// The conversation is not read until a quota has room, or the owner accepts it.
    OverQuota,
    /// The member's quota has no room for another notice, so one may have been dropped.
    NoticesFull,
}

impl Engine {
    /// Says how far a direct conversation is read. `is_read_to_head` is the shell's answer for the number of a reader.
    pub fn read_state(
        &self,
        id: &ConversationId,
        is_read_to_head: impl FnOnce(u64) -> bool,
        now_ms: u64,
    ) -> ReadState {
        let Some(watched) = self.topics.get(id) else {
            return ReadState::Complete;
        };
        let is_at_head =
            !self.is_behind(watched) && self.reading(Feed::Conversation(*id)).is_some_and(is_read_to_head);
        let is_full = watched.peer(&self.shared.local_id()).is_some_and(|peer| {
            // Packed records take only the room of their notices, so the quota can be nearly full when none is open.
            (self.notices.count(id, peer.agent_id()) > 0 || !self.shared.local().policy.sleeps)
                && !self.has_room_for_notice(id, peer.agent_id(), NOTICE_BYTES_MAX, now_ms)
        });
        match watched.verdict() {
            Some(Verdict::Blocked) => ReadState::Blocked,
            Some(Verdict::Waits | Verdict::UsedUp(_)) => ReadState::OverQuota,
            _ if !is_at_head => ReadState::Behind,
            _ if is_full => ReadState::NoticesFull,
            _ => ReadState::Complete,
        }
    }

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
