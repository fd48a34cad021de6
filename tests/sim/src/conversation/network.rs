//! Simulates the network: sends messages to the Router, returns their outcomes, and delivers feeds in order.

use super::world::{MS, SECOND, ScheduledEvent, World};
use super::{
    agents,
    bugs::Bug,
    faults::Fault,
    history::{Event, MessageSummary, decode_statement},
    member::FeedReader,
    router::Topic,
};
use conclave_conversation::{
    binding::OutgoingEnvelope,
    engine::{AttemptId, DeliveredEnvelope, Feed, Input, PublishAttempt, SendOutcome},
    outer_message::open_outer_message,
    test_support,
    values::{ConversationId, Plaintext},
};
use conclave_crypto::{EncodedSignedMessage, WireVersions};
use std::rc::Rc;

/// The time that the Router takes to store a publish on a constant-latency link. It lets a subscription
/// overtake a publish that was sent at the same moment, as happens with a real backend.
const WRITE_US: u64 = 100;

impl World {
    pub(super) fn transmit(&mut self, member: usize, transmit: PublishAttempt) {
        let life = self.members[member].life;
        let id = transmit.attempt;
        self.record_event(member, Event::Published);
        for message in &transmit.messages {
            let said = self.cached_summary(message, &transmit.conversation_id);
            if self.withholds(member, said) {
                return self.fake_acceptance(member, life, &transmit);
            }
            let conversation = transmit.conversation_id;
            self.record_event(
                member,
                Event::Left {
                    id: message.message_id(),
                    conversation,
                    said,
                },
            );
        }
        self.record_envelopes(member, &transmit);
        if !self.members[member].is_online {
            return self.schedule_transport_failure(member, life, id);
        }
        let transmit = Rc::new(transmit);
        let Some(transmit) = self.intercept_outgoing(member, Rc::clone(&transmit)) else {
            // The adversary intercepted this Byzantine member's message, so tell the member's engine that it
            // was sent.
            return self.fake_acceptance(member, life, &transmit);
        };
        if self.should_inject(Fault::Repeat) {
            self.history.is_disturbed = true;
            let delay = self.latency_us() + self.random.between(0, 60 * SECOND);
            let transmit = Rc::clone(&transmit);
            self.schedule(
                delay,
                ScheduledEvent::Arrive {
                    member,
                    life,
                    transmit,
                    sends_response: false,
                },
            );
        }
        let loses = self.should_inject(Fault::Lose);
        let loses_response = self.should_inject(Fault::Lose);
        if loses || loses_response {
            self.history.is_disturbed = true;
            self.schedule_transport_failure(member, life, id);
        }
        if !loses {
            let delay = self.latency_us();
            let sends_response = !loses_response;
            self.schedule(
                delay,
                ScheduledEvent::Arrive {
                    member,
                    life,
                    transmit,
                    sends_response,
                },
            );
        }
    }

    pub(super) fn schedule_transport_failure(&mut self, member: usize, life: u32, id: AttemptId) {
        let delay = self.random.between(50 * MS, 10 * SECOND);
        let outcome = SendOutcome::TransportFailure;
        self.schedule(
            delay,
            ScheduledEvent::Outcome {
                member,
                life,
                id,
                outcome,
            },
        );
    }

    pub(super) fn deliver_to_router(
        &mut self,
        member: usize,
        life: u32,
        transmit: &PublishAttempt,
        sends_response: bool,
    ) {
        let (outcome, stored) = if self.has_bug(Bug::AcceptedNotOrdered) && self.random.chance(20) {
            self.fake_acceptance(member, life, transmit);
            return;
        } else {
            self.publish_forgeries_first(member, transmit);
            self.router.send(transmit)
        };
        if let SendOutcome::Accepted { .. } = outcome {
            for message in &transmit.messages {
                self.record_event(member, Event::Ordered(message.message_id()));
            }
        }
        for envelope in &stored {
            if let Some(pushed) = &mut self.pushed {
                pushed.push((*envelope).clone());
            }
            self.send_webhooks_to_host(envelope);
            self.notify_readers(&envelope.topic);
            self.relay_over_bridge(envelope);
            self.read_as_stranger(envelope);
        }
        let with_messages = transmit
            .envelope_indexes
            .first()
            .map_or(0, |first| transmit.envelopes.len() - first);
        if stored.len() > with_messages {
            self.resend_false_secret();
        }
        if sends_response {
            // On a constant-latency link, only responses get an extra delay. This verifies that a post never
            // waits for a response.
            let late_us = self.history.trip_us.filter(|_| self.random.chance(500));
            let delay = self.latency_us() + late_us.unwrap_or(0);
            let id = transmit.attempt;
            self.schedule(
                delay,
                ScheduledEvent::Outcome {
                    member,
                    life,
                    id,
                    outcome,
                },
            );
        }
    }

    /// Stores an attacker's envelope immediately, unless the Router already has it.
    pub(super) fn publish(&mut self, envelope: &OutgoingEnvelope) {
        if self.router.publish(envelope) {
            self.notify_readers(&envelope.topic);
        }
    }

    /// Appends junk bytes, which every engine must ignore, to a topic.
    pub(super) fn write_junk(&mut self, topic: &[u8], data: Rc<[u8]>) {
        self.router.append(topic, data, true);
        self.notify_readers(topic);
    }

    /// Schedules a delivery to every reader of a topic that has a new entry.
    pub(super) fn notify_readers(&mut self, topic: &[u8]) {
        for member in 0..self.members.len() {
            let readers = self.members[member].readers.iter();
            let feeds: Vec<Feed> = readers
                .filter(|(_, reader)| reader.topic == topic)
                .map(|(feed, _)| *feed)
                .collect();
            for feed in feeds {
                self.schedule_delivery(member, feed);
            }
        }
    }

    /// Returns the summary of a message sent by an engine, and caches it. The message is decrypted with the
    /// key of its sender, who is also a recipient.
    pub(super) fn cached_summary(
        &mut self,
        message: &EncodedSignedMessage,
        conversation: &ConversationId,
    ) -> MessageSummary {
        if let Some(said) = self.summaries.get(&message.message_id()) {
            return *said;
        }
        let said = self.open_and_summarize(message, conversation);
        self.summaries.insert(message.message_id(), said);
        said
    }

    fn open_and_summarize(
        &mut self,
        message: &EncodedSignedMessage,
        conversation: &ConversationId,
    ) -> MessageSummary {
        let membership = self.membership(conversation);
        let sender = self.history.agent_number(&message.sender());
        let (Some(membership), Some(sender)) = (membership, sender) else {
            return MessageSummary::Junk;
        };
        let agent = &self.members[sender].agent;
        let live = WireVersions::for_live_messages();
        let Ok(outer) = open_outer_message(message, membership, &agent.card, &agent.key, &live) else {
            return MessageSummary::Junk;
        };
        self.summarize(&outer.plaintext)
    }

    /// Summarizes a plaintext, and indexes the actions, records and re-anchors that it refers to in the
    /// history.
    pub(super) fn summarize(&mut self, plaintext: &Plaintext) -> MessageSummary {
        let statement = match plaintext {
            Plaintext::Evidence(evidence) => agents::agent_number(
                &self
                    .members
                    .iter()
                    .map(|member| Rc::clone(&member.agent))
                    .collect::<Vec<_>>(),
                &evidence.sender(),
            )
            .and_then(|signer| {
                evidence
                    .verify(
                        &self.members[signer].agent.card,
                        &test_support::history_versions(),
                    )
                    .ok()
            })
            .and_then(|signed| decode_statement(signed.body())),
            Plaintext::Packet(_) | Plaintext::Notice(_) => None,
        };
        self.history.index_plaintext(plaintext, statement)
    }

    pub(super) fn watch_feed(
        &mut self,
        member: usize,
        feed: Feed,
        topic: Topic,
        after: Option<u64>,
        reading: u64,
    ) {
        let Some(instance) = self.members[member].instance() else {
            return;
        };
        self.record_topic(member, feed, &topic);
        if !self.is_lazy(member) {
            self.members[member].subscribed.insert(topic.clone());
        }
        let mut last = after.unwrap_or(0);
        if self.has_bug(Bug::TopicReadFromHead) && after.is_none() {
            last = self.router.log(&topic).map_or(0, |log| log.last);
        }
        if self.has_bug(Bug::CursorBeforeEffects)
            && let Some((handed_of, handed)) = self.members[member].handed.get(&feed)
            && *handed_of == instance
        {
            last = last.max(*handed);
        }
        let readers = &mut self.members[member].readers;
        if readers
            .get(&feed)
            .is_none_or(|reader| reader.instance != instance)
        {
            readers.insert(
                feed,
                FeedReader {
                    topic,
                    reading,
                    instance,
                    last,
                    since_us: self.now_us,
                    is_due: false,
                },
            );
            self.schedule_delivery(member, feed);
        }
    }

    /// Schedules the next delivery of a feed to a member, unless one is already scheduled.
    pub(super) fn schedule_delivery(&mut self, member: usize, feed: Feed) {
        let life = self.members[member].life;
        let Some(delay) = self.delivery_delay_us(member, feed) else {
            return;
        };
        if let Some(reader) = self.members[member].readers.get_mut(&feed)
            && !reader.is_due
        {
            reader.is_due = true;
            self.schedule(delay, ScheduledEvent::Deliver { member, life, feed });
        }
    }

    /// Returns the delay until a feed's next delivery. On a constant-latency link, an entry arrives half a
    /// round trip after it was stored, and subscribing takes a full round trip.
    fn delivery_delay_us(&self, member: usize, feed: Feed) -> Option<u64> {
        let reader = self.members[member].readers.get(&feed)?;
        let Some(trip_us) = self
            .history
            .trip_us
            .filter(|_| reader.instance == self.router.instance())
        else {
            return Some(self.latency_us());
        };
        let next = self.router.log(&reader.topic)?.first_after(reader.last)?;
        let at_us = (next.at_us + WRITE_US + trip_us / 2).max(reader.since_us + trip_us);
        Some(at_us.saturating_sub(self.now_us))
    }

    pub(super) fn resume_feeds(&mut self, member: usize) {
        let feeds: Vec<Feed> = self.members[member].readers.keys().copied().collect();
        for feed in feeds {
            self.schedule_delivery(member, feed);
        }
    }

    /// Delivers a feed's next message. Like the real backend, it does not report that earlier messages have
    /// expired.
    pub(super) fn deliver_next(&mut self, member: usize, feed: Feed) {
        let current = self.router.instance();
        let life = self.members[member].life;
        let is_online = self.members[member].is_online;
        let Some(reader) = self.members[member].readers.get_mut(&feed) else {
            return;
        };
        reader.is_due = false;
        if !is_online {
            return;
        }
        if reader.instance != current {
            // The connection closed when the Router restarted. The member learns of the new instance when it
            // reconnects.
            let delay = self.random.between(MS, 5 * SECOND);
            return self.schedule(delay, ScheduledEvent::Attach { member, life });
        }
        let Some(log) = self.router.log(&reader.topic) else {
            return;
        };
        let swaps = self.bug == Some(Bug::OrderOfItsOwn) && self.random.chance(150);
        let Some(next) = log.first_after(reader.last) else {
            return;
        };
        if next.position > reader.last + 1 {
            self.history.push(self.now_us, member, Event::Gap(feed));
        }
        let next = match log.first_after(next.position) {
            // Planted bug: deliver a later message to this member instead of the next one.
            Some(later) if swaps => later.clone(),
            _ => next.clone(),
        };
        reader.last = next.position;
        let reader_id = reader.reading;
        self.members[member].handed.insert(feed, (current, next.position));
        let mut delivered = DeliveredEnvelope {
            feed,
            reader_id,
            data: next.data.to_vec(),
            position: next.position,
            router_instance_id: current,
            stored_ms: self.members[member].clock_now_ms(next.at_us),
            router_ms: self.members[member].clock_now_ms(next.at_us),
        };
        self.members[member].active_us = self.now_us;
        self.hide_notices_from_liar(member, &mut delivered);
        self.intercept_incoming(member, &mut delivered);
        let handed = Event::Handed {
            feed,
            instance: current,
            position: next.position,
        };
        self.record_event(member, handed);
        self.handle(member, Input::Delivered(Box::new(delivered)), next.is_junk);
        self.schedule_delivery_if_more(member, feed);
    }

    pub(super) fn schedule_delivery_if_more(&mut self, member: usize, feed: Feed) {
        let Some(reader) = self.members[member].readers.get(&feed) else {
            return;
        };
        if reader.instance != self.router.instance()
            || self
                .router
                .log(&reader.topic)
                .is_some_and(|log| log.first_after(reader.last).is_some())
        {
            self.schedule_delivery(member, feed);
        }
    }
}
