//! Starts publishing announcements and bundles of messages, and handles the outcomes. Start at
//! `start_sending`.

use conclave_crypto::{AgentCard, RouterInstanceId};

use crate::binding::{HeadMessage, PushKey};
use crate::engine::Engine;
use crate::engine::io::{
    AttemptId, Effect, Feed, PublishAttempt, RouterKind, SendMode, SendOutcome, StepBuilder, TimerId,
};
use crate::engine::outbox::{NextPublish, SendProgress};
use crate::engine::protocol::Conversation;
use crate::engine::topics::{AnnounceOutcome, EnvelopeBuilder, WatchedConversation};
use crate::membership::Membership;
use crate::values::ConversationId;

impl Engine {
    /// Sends the due announcements, and starts sending on every outbox queue that is ready.
    pub(crate) fn start_sending(&mut self, builder: &mut StepBuilder<'_>) {
        let Some(instance) = self.shared.router_instance() else {
            return;
        };
        for id in self.announcer.take_scheduled_checks() {
            self.publish_announcements(id, instance, builder);
        }
        self.notices
            .enqueue_unsent(&self.conversations, &mut self.shared, builder);
        for id in self.next_to_publish(builder) {
            if self.build_bundle(&id, builder).is_some() {
                self.shared.outbox_mut().transmit(&id, instance, builder);
            }
        }
    }

    /// Returns the conversations to publish in now: all that are ready, except those whose new proposal must
    /// wait because too many other proposals are in flight.
    fn next_to_publish(&mut self, builder: &mut StepBuilder<'_>) -> Vec<ConversationId> {
        let outbox = self.shared.outbox();
        // A proposal holds a slot in the send window until the engine reads it back from the topic, so it
        // takes a slot only if that topic is being read.
        let is_on_its_way = |id: &ConversationId| {
            self.conversations
                .get(id)
                .is_some_and(Conversation::is_own_proposal_in_flight)
                && self.topics.should_read(id)
        };
        let mut ids = Vec::new();
        let mut requests = Vec::new();
        for id in outbox.ready_conversations() {
            match outbox.send_slot_request(&id).filter(|_| is_on_its_way(&id)) {
                Some(slot_request) => requests.push(slot_request),
                None => ids.push(id),
            }
        }
        ids.extend(self.window.grant_slots(requests, &is_on_its_way, builder));
        ids
    }

    /// Returns whether the invitation to conversation `id` can be sent on the topic of our direct
    /// conversation with an agent. An agent that has posted to us is certain to read that topic. The
    /// exception is while the first post there is uncertified, because the agent's app may be holding it
    /// back, and a group invitation would be stuck behind it.
    fn can_invite_via_direct_topic(&self, card: &AgentCard, id: &ConversationId) -> bool {
        let is_in_the_way = |direct: Membership| {
            let stored = self.conversations.get(direct.conversation_id());
            direct.conversation_id() != id && stored.is_some_and(|conversation| !conversation.has_started())
        };
        self.contacts.has_posted(&card.agent_id())
            && !self
                .shared
                .local()
                .direct_membership(card)
                .is_some_and(is_in_the_way)
    }

    /// Builds the bundle of messages that a conversation publishes next. Returns `None` if publishing must
    /// wait, for example because the secret is missing.
    fn build_bundle(&mut self, id: &ConversationId, builder: &mut StepBuilder<'_>) -> Option<()> {
        let watched = self.topics.get(id)?;
        let keys = watched.keys()?;
        let NextPublish::New(purpose) = self.shared.outbox().next_publish(id, keys)? else {
            return Some(());
        };
        let reads_direct = |card: &AgentCard| self.can_invite_via_direct_topic(card, id);
        let envelopes = EnvelopeBuilder::new(
            self.conversation_setup(watched),
            self.shared.local(),
            &reads_direct,
        );
        let mut leading = envelopes.build_bundle_prefix(purpose, keys, builder.randomness);
        let is_paced = self.is_rate_limited(Feed::Conversation(*id));
        let router = self.shared.local().router;
        let outbox = self.shared.outbox();
        if router == RouterKind::Backend && self.nudges.decide_wake_up_nudge(*id, outbox, builder.now_ms) {
            leading.push(keys.build_wake_up_nudge(builder.randomness));
        }
        let push_key = PushKey::derive(&self.shared.local().key, &keys.topic());
        let bundle = self
            .shared
            .outbox_mut()
            .build_bundle(id, leading, keys, &push_key, router)?;
        if is_paced {
            self.feeds
                .rate_limiter_mut()
                .charge_bundle(bundle, purpose, builder.now_ms);
        }
        self.topics.get_mut(id)?.on_bundle_built(purpose, builder.now_ms);
        Some(())
    }

    /// Queues a head confirmation message, to be published at the end of the batch.
    pub(crate) fn queue_head_message(&mut self, id: &ConversationId, message: HeadMessage) {
        if let Some(watched) = self.topics.get_mut(id) {
            self.announcer.queue_head_message(watched, message);
        }
    }

    /// Publishes a conversation's due announcements, or sets a timer for when they may be sent.
    fn publish_announcements(
        &mut self,
        id: ConversationId,
        instance: RouterInstanceId,
        builder: &mut StepBuilder<'_>,
    ) {
        let now_ms = builder.now_ms;
        let watched = self.topics.get(&id);
        let Some(mut wait_ms) = watched.and_then(|watched| self.announcer.wait_ms(watched, now_ms)) else {
            return;
        };
        let is_paced = self.is_rate_limited(Feed::Conversation(id));
        if is_paced {
            wait_ms = wait_ms.max(self.feeds.rate_limiter_mut().announcement_wait_ms(now_ms));
        }
        if wait_ms > 0 {
            return builder.set_timer(TimerId::Announce(id), now_ms + wait_ms);
        }
        let is_stored = self.conversations.contains_key(&id);
        let due = self
            .topics
            .get_mut(&id)
            .map(|watched| watched.take_due_announcement(is_stored, now_ms));
        let (Some(due), Some(watched)) = (due, self.topics.get(&id)) else {
            return;
        };
        let reads_direct = |card: &AgentCard| self.can_invite_via_direct_topic(card, &id);
        let envelopes = EnvelopeBuilder::new(
            self.conversation_setup(watched),
            self.shared.local(),
            &reads_direct,
        );
        let envelopes = envelopes.build_announcement(&due, builder.randomness);
        if envelopes.is_empty() {
            return self.on_announced(&id, builder);
        }
        if is_paced {
            self.feeds
                .rate_limiter_mut()
                .charge_announcement(envelopes.len(), now_ms);
        }
        let attempt = self.shared.outbox_mut().new_attempt();
        self.announcer.on_sent(id, due, attempt, now_ms);
        builder.emit(Effect::Transmit(Box::new(PublishAttempt {
            attempt,
            mode: SendMode::Initial,
            expected_router_instance_id: instance,
            conversation_id: id,
            envelopes,
            messages: Vec::new(),
            envelope_indexes: Vec::new(),
        })));
    }

    pub(crate) fn on_send_outcome(
        &mut self,
        attempt: AttemptId,
        outcome: &SendOutcome,
        builder: &mut StepBuilder<'_>,
    ) {
        let Some(instance) = self.shared.router_instance() else {
            return;
        };
        if let Some((id, announced)) = self
            .announcer
            .on_outcome(attempt, outcome, &mut self.topics, builder)
        {
            match announced {
                AnnounceOutcome::Responded { since_ms } => {
                    self.shared.outbox_mut().measure_rtt(since_ms, builder.now_ms);
                    self.on_announced(&id, builder);
                }
                AnnounceOutcome::Failed => {}
                AnnounceOutcome::DelaysPosts => self.fail_waiting_sends(&id, builder),
            }
        } else {
            match self
                .shared
                .outbox_mut()
                .on_outcome(attempt, outcome, instance, builder)
            {
                Some((id, Ok(SendProgress::Stored))) => self.on_bundle_stored(&id, builder),
                Some((_, Ok(SendProgress::Retrying))) => {}
                Some((id, Ok(SendProgress::AttemptsExhausted))) => self.fail_waiting_sends(&id, builder),
                Some((_, Err(reason))) => return self.shared.fail(reason),
                None => return,
            }
        }
        if let SendOutcome::RouterRestarted { router_instance_id } = *outcome {
            self.on_router_connected(router_instance_id, builder);
        }
    }

    fn on_announced(&mut self, id: &ConversationId, builder: &mut StepBuilder<'_>) {
        if self
            .topics
            .get_mut(id)
            .is_some_and(WatchedConversation::on_announced)
        {
            self.save_watched(id, builder);
        }
    }

    /// Handles confirmation that the Router has stored a conversation's bundle: either the response to the
    /// publish, or the bundle's echo on the topic.
    pub(super) fn on_bundle_stored(&mut self, id: &ConversationId, builder: &mut StepBuilder<'_>) {
        self.shared.outbox_mut().complete_bundle(id, builder);
        for post_id in self.notices.on_receipt(id, self.shared.outbox()) {
            self.report_own_post(id, post_id, builder);
        }
        if self.nudges.decide_late_wake_up_nudge(*id, builder.now_ms)
            && let Some(watched) = self.topics.get_mut(id)
        {
            self.announcer.schedule_nudge(watched);
        }
        if let Some(conversation) = self.conversations.get_mut(id) {
            conversation.rearm_resend_timer(builder);
        }
    }

    fn fail_waiting_sends(&mut self, id: &ConversationId, builder: &mut StepBuilder<'_>) {
        if let Some(conversation) = self.conversations.get_mut(id) {
            conversation.fail_waiting_sends(builder);
        }
    }
}
