//! Handles connections to the Router and changes of Router instance, and decides when dormant conversations
//! wake.
//!
//! Waking a conversation sends messages. Strangers can abandon thousands of conversations, and a blocked
//! agent must not learn that the user is online, so such conversations stay dormant until the engine is
//! reading their topic and a member or the user writes to them.

use conclave_crypto::RouterInstanceId;

use crate::engine::Engine;
use crate::engine::io::limits::STRANGERS_WOKEN_MAX;
use crate::engine::io::{Feed, StepBuilder};
use crate::engine::topics::WatchedConversation;
use crate::values::ConversationId;

impl Engine {
    /// Handles a connection to the Router or a change of Router instance, and starts recovery where needed.
    pub(crate) fn on_router_connected(&mut self, instance: RouterInstanceId, builder: &mut StepBuilder<'_>) {
        let before = self.shared.set_router_instance(instance);
        if before == Some(instance) {
            return self.on_reconnected(builder);
        }
        for (id, conversation) in &mut self.conversations {
            let read_from = self.feeds.cursors().router_instance(Feed::Conversation(*id));
            let may_have_missed = before.is_some() || read_from.is_some_and(|other| other != instance);
            conversation.suspend(may_have_missed, &mut self.shared, builder);
        }
        self.wake_all(builder);
        self.feeds.stop_all(builder);
        self.start_reading(Feed::Invitations, builder);
        self.open_topics(self.topics.iter().map(WatchedConversation::id).collect(), builder);
    }

    fn on_reconnected(&mut self, builder: &mut StepBuilder<'_>) {
        self.shared.outbox_mut().cancel_delays(builder);
        let mut ids: Vec<ConversationId> = self.conversations.keys().copied().collect();
        ids.retain(|id| self.topics.should_read(id));
        for id in &ids {
            if let Some(conversation) = self.conversations.get_mut(id) {
                conversation.on_reconnected(&mut self.shared, builder);
            }
            self.reinvite_if_stale(id, builder.now_ms);
        }
    }

    /// Wakes all conversations whose topic the engine is reading, but only the newest `STRANGERS_WOKEN_MAX`
    /// of those started by strangers.
    fn wake_all(&mut self, builder: &mut StepBuilder<'_>) {
        let mut strangers = 0;
        for id in self
            .topics
            .sort_by_priority(self.conversations.keys().copied().collect())
        {
            let is_read = self.topics.should_read(&id);
            strangers += usize::from(is_read && self.is_rate_limited(Feed::Conversation(id)));
            if is_read && strangers <= STRANGERS_WOKEN_MAX {
                self.wake_without_new_messages(&id, builder);
            } else if let Some(conversation) = self.conversations.get(&id) {
                conversation.report_status(builder);
            }
        }
    }

    /// Wakes a conversation unprompted, when neither a member nor the host has written to it. If that sends a
    /// catch-up request, the fact is persisted, so that a program that sleeps when idle does not repeat the
    /// request every time it starts.
    pub(crate) fn wake_without_new_messages(&mut self, id: &ConversationId, builder: &mut StepBuilder<'_>) {
        let (Some(conversation), Some(watched)) = (self.conversations.get_mut(id), self.topics.get_mut(id))
        else {
            return;
        };
        let instance = self.shared.router_instance();
        if conversation.wake_without_new_messages(
            watched.row().asked_instance == instance,
            &mut self.shared,
            builder,
        ) {
            watched.on_catch_up_requested(instance);
            self.save_watched(id, builder);
        }
    }

    /// Wakes a conversation if it is dormant. Call this before the conversation handles anything.
    pub(super) fn wake(&mut self, id: &ConversationId, builder: &mut StepBuilder<'_>) {
        if let Some(conversation) = self.conversations.get_mut(id) {
            conversation.wake(&mut self.shared, builder);
        }
    }

    /// Starts recovery because the Router may have dropped messages after the cursor.
    pub(crate) fn on_feed_gap(&mut self, id: &ConversationId, builder: &mut StepBuilder<'_>) {
        if self.shared.router_instance().is_some()
            && self.topic_keys(id).is_some()
            && let Some(conversation) = self.conversations.get_mut(id)
        {
            conversation.on_feed_gap(self.topics.should_read(id), &mut self.shared, builder);
        }
    }
}
