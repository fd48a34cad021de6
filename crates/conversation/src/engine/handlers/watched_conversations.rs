//! Persists the entries of `topics`, and opens and closes their feeds as `contacts` decides. Start at
//! `update_read_statuses`.
//!
//! An *entry* is the engine's row for one watched conversation, pending invitation or contact.

use conclave_crypto::invitation_topic;

use crate::engine::Engine;
use crate::engine::feeds::DownloadPayer;
use crate::engine::io::{Feed, StepBuilder, TimerId};
use crate::engine::topics::{ReadStatus, WatchedConversation};
use crate::store::transition::{UnwatchConversation, WatchConversation};
use crate::values::ConversationId;

impl Engine {
    /// Re-evaluates which conversations' topics the engine should read, if this step changed a watched
    /// conversation's entry, or locked or certified a post.
    pub(crate) fn update_read_statuses(&mut self, builder: &mut StepBuilder<'_>) {
        let advanced = self.shared.take_progressed_conversations();
        for id in &advanced {
            self.contacts.mark_usage_stale(*id);
            if let (Some(conversation), Some(watched)) = (self.conversations.get(id), self.topics.get_mut(id))
                && watched.on_post_signed(conversation.has_started())
            {
                self.save_watched(id, builder);
            }
        }
        let mut opened = Vec::new();
        for change in self
            .contacts
            .reevaluate(&self.topics, &self.conversations, builder)
        {
            let id = change.conversation_id;
            let verdict = change.read_status;
            change.report(builder);
            if let Some(watched) = self.topics.get_mut(&id) {
                watched.set_read_status(verdict, change.is_from_stranger, advanced.contains(&id));
            }
            self.announcer.schedule_check(id);
            if let Some(entry) = self.cache_entry(&id) {
                entry.on_use(builder.now_ms);
            }
            self.store_summary(id, builder);
            // Also stop a feed that is in the backlog: it is reread from its cursor, so a newly accepted
            // conversation does not queue behind strangers.
            let feed = Feed::Conversation(id);
            if verdict != ReadStatus::Read || self.feeds.is_in_backlog(feed) {
                self.feeds.stop(feed, builder);
            }
            if verdict == ReadStatus::Read {
                opened.push(id);
            }
        }
        self.open_topics(opened, builder);
    }

    /// Persists a conversation's entry. Which topics to read is then re-evaluated at the end of the step.
    pub(super) fn save_watched(&mut self, id: &ConversationId, builder: &mut StepBuilder<'_>) {
        let Some(watched) = self.topics.get(id) else {
            return;
        };
        builder.commit(WatchConversation {
            watched: watched.to_row(self.conversations.contains_key(id)),
            forget_cursor: self
                .feeds
                .cursors()
                .router_instance(Feed::Conversation(*id))
                .is_none(),
        });
        self.contacts.mark_all_usage_stale();
    }

    /// Deletes a watched conversation's entry and stops reading its feed. Must not be called once the
    /// conversation itself has been stored.
    pub(super) fn delete_watched(&mut self, conversation_id: ConversationId, builder: &mut StepBuilder<'_>) {
        assert!(
            !self.conversations.contains_key(&conversation_id),
            "a stored conversation stays"
        );
        self.feeds
            .stop_and_forget_cursor(Feed::Conversation(conversation_id), builder);
        self.topics.remove(&conversation_id);
        builder.commit(UnwatchConversation { conversation_id });
    }

    /// Discards all in-memory state for a conversation, as a crash would.
    pub(crate) fn remove_from_memory(&mut self, id: ConversationId, builder: &mut StepBuilder<'_>) {
        self.conversations.remove(&id);
        self.topics.remove(&id);
        self.notices.remove(&id);
        self.nudges.remove(&id);
        self.announcer.remove(&id);
        self.feeds.stop_and_forget_cursor(Feed::Conversation(id), builder);
        self.shared.outbox_mut().remove(&id);
        self.shared.deliveries_mut().forget_acknowledged(&id);
        let timers = [
            TimerId::Resend,
            TimerId::Drain,
            TimerId::CatchUp,
            TimerId::CatchUpResponse,
            TimerId::Stall,
            TimerId::Announce,
        ];
        for timer in timers {
            builder.cancel_timer(timer(id));
        }
    }

    /// Starts reading the given conversations, and sends whatever is due in them.
    pub(super) fn open_topics(&mut self, ids: Vec<ConversationId>, builder: &mut StepBuilder<'_>) {
        for id in self.topics.sort_by_priority(ids) {
            let is_wanted =
                |watched: &WatchedConversation| watched.should_read() && !watched.is_from_stranger();
            if self.topics.get(&id).is_some_and(is_wanted) {
                self.wake_without_new_messages(&id, builder);
            }
            self.start_reading(Feed::Conversation(id), builder);
            self.request_missing_secret(id, builder);
            if let Some(watched) = self.topics.get_mut(&id) {
                self.announcer.on_topic_opened(watched);
            }
        }
    }

    /// Tells the shell to read a feed from its cursor, provided that the feed should be read and its topic is
    /// known.
    pub(crate) fn start_reading(&mut self, feed: Feed, builder: &mut StepBuilder<'_>) {
        let topic = match feed {
            Feed::Invitations => Some(invitation_topic::for_agent(self.shared.local_id()).to_vec()),
            Feed::Conversation(id) => {
                let keys = self.topic_keys(&id).filter(|_| self.topics.should_read(&id));
                keys.map(|keys| keys.topic().as_bytes().to_vec())
            }
        };
        if let (Some(topic), Some(instance), false) =
            (topic, self.shared.router_instance(), self.is_closing())
        {
            self.feeds
                .start(feed, topic, self.download_payer(feed), instance, builder);
        }
    }

    /// Returns the budget that a feed's downloads are charged to, or `None` if pacing is disabled, as it is
    /// in tests with a frozen clock.
    fn download_payer(&self, feed: Feed) -> Option<DownloadPayer> {
        let payer = match feed {
            Feed::Invitations => DownloadPayer::Invitations,
            Feed::Conversation(id) => match self.topics.get(&id)? {
                watched if watched.is_from_stranger() => {
                    DownloadPayer::Stranger(watched.row().beginner_agent_id)
                }
                _ => DownloadPayer::Conversation(id),
            },
        };
        self.shared.local().policy.is_rate_limited.then_some(payer)
    }

    /// Whether a feed counts against the strangers' rate limit.
    pub(super) fn is_rate_limited(&self, feed: Feed) -> bool {
        self.is_stranger_feed(feed) && self.shared.local().policy.is_rate_limited
    }
}
