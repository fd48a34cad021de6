//! Simulates the network: sends messages to the Router, returns their outcomes, and delivers feeds in order.

use super::world::{Future, MS, SECOND, World};
use super::{
    agents,
    bugs::Bug,
    faults::Fault,
    history::{Event, Said, statement_of},
    member::Reader,
    router::Topic,
};
use conclave_conversation::{
    binding::Publication,
    engine::{AttemptId, Delivered, Feed, Input, SendOutcome, Transmit},
    outer_message::open_outer_message,
    test_support,
    values::{ConversationId, Plaintext},
};
use conclave_crypto::{EncodedSignedMessage, WireVersions};
use std::rc::Rc;

/// The time that the Router takes to store a publish on a steady link. So a subscription overtakes a publish
/// that left at the same moment, as it does at a real backend.
const WRITE_US: u64 = 100;

impl World {
    pub(super) fn transmit(&mut self, member: usize, transmit: Transmit) {
        let life = self.members[member].life;
        let id = transmit.attempt;
        self.record(member, Event::Published);
        for message in &transmit.messages {
            let said = self.said(message, &transmit.conversation_id);
            if self.withholds(member, said) {
                return self.pretend(member, life, &transmit);
            }
            let conversation = transmit.conversation_id;
            self.record(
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
            return self.fail(member, life, id);
        }
        let transmit = Rc::new(transmit);
        let Some(transmit) = self.bend(member, Rc::clone(&transmit)) else {
            // A Byzantine member intercepted the message. Its engine believes that it was sent.
            return self.pretend(member, life, &transmit);
        };
        if self.rolls(Fault::Repeat) {
            self.history.is_disturbed = true;
            let delay = self.latency() + self.random.between(0, 60 * SECOND);
            let transmit = Rc::clone(&transmit);
            self.schedule(
                delay,
                Future::Arrive {
                    member,
                    life,
                    transmit,
                    is_answered: false,
                },
            );
        }
        let loses = self.rolls(Fault::Lose);
        let loses_answer = self.rolls(Fault::Lose);
        if loses || loses_answer {
            self.history.is_disturbed = true;
            self.fail(member, life, id);
        }
        if !loses {
            let delay = self.latency();
            let is_answered = !loses_answer;
            self.schedule(
                delay,
                Future::Arrive {
                    member,
                    life,
                    transmit,
                    is_answered,
                },
            );
        }
    }

    pub(super) fn fail(&mut self, member: usize, life: u32, id: AttemptId) {
        let delay = self.random.between(50 * MS, 10 * SECOND);
        let outcome = SendOutcome::TransportFailure;
        self.schedule(
            delay,
            Future::Outcome {
                member,
                life,
                id,
                outcome,
            },
        );
    }

    pub(super) fn arrive(&mut self, member: usize, life: u32, transmit: &Transmit, is_answered: bool) {
        let (outcome, stored) = if self.breaks(Bug::AcceptedNotOrdered) && self.random.chance(20) {
            self.pretend(member, life, transmit);
            return;
        } else {
            self.run_ahead(member, transmit);
            self.router.send(transmit)
        };
        if let SendOutcome::Accepted { .. } = outcome {
            for message in &transmit.messages {
                self.record(member, Event::Ordered(message.message_id()));
            }
        }
        for envelope in &stored {
            if let Some(pushed) = &mut self.pushed {
                pushed.push((*envelope).clone());
            }
            self.call_host(envelope);
            self.ordered(&envelope.topic);
            self.carry_over_bridge(envelope);
            self.read_as_stranger(envelope);
        }
        let with_messages = transmit
            .carriers
            .first()
            .map_or(0, |first| transmit.envelopes.len() - first);
        if stored.len() > with_messages {
            self.lure_victims();
        }
        if is_answered {
            // On a steady link only answers can be late: no post may wait for one.
            let late_us = self.history.trip_us.filter(|_| self.random.chance(500));
            let delay = self.latency() + late_us.unwrap_or(0);
            let id = transmit.attempt;
            self.schedule(
                delay,
                Future::Outcome {
                    member,
                    life,
                    id,
                    outcome,
                },
            );
        }
    }

    /// Stores an attacker's envelope at once, unless the Router already has it.
    pub(super) fn publish(&mut self, envelope: &Publication) {
        if self.router.publish(envelope) {
            self.ordered(&envelope.topic);
        }
    }

    /// Stores bytes that no engine may accept.
    pub(super) fn write_junk(&mut self, topic: &[u8], data: Rc<[u8]>) {
        self.router.append(topic, data, true);
        self.ordered(topic);
    }

    /// Schedules a delivery to every reader of a topic that has a new entry.
    pub(super) fn ordered(&mut self, topic: &[u8]) {
        for member in 0..self.members.len() {
            let readers = self.members[member].readers.iter();
            let feeds: Vec<Feed> = readers
                .filter(|(_, reader)| reader.topic == topic)
                .map(|(feed, _)| *feed)
                .collect();
            for feed in feeds {
                self.due(member, feed);
            }
        }
    }

    /// Summarizes a message of an engine. Opens it with the key of its sender, who is also a recipient.
    pub(super) fn said(&mut self, message: &EncodedSignedMessage, conversation: &ConversationId) -> Said {
        if let Some(said) = self.said.get(&message.message_id()) {
            return *said;
        }
        let said = self.read_message(message, conversation);
        self.said.insert(message.message_id(), said);
        said
    }

    fn read_message(&mut self, message: &EncodedSignedMessage, conversation: &ConversationId) -> Said {
        let membership = self.membership(conversation);
        let sender = self.history.number(&message.sender());
        let (Some(membership), Some(sender)) = (membership, sender) else {
            return Said::Junk;
        };
        let agent = &self.members[sender].agent;
        let live = WireVersions::live();
        let Ok(outer) = open_outer_message(message, membership, &agent.card, &agent.key, &live) else {
            return Said::Junk;
        };
        self.summarize(&outer.plaintext)
    }

    /// Summarizes a plaintext, and adds what it tells to the history.
    pub(super) fn summarize(&mut self, plaintext: &Plaintext) -> Said {
        let statement = match plaintext {
            Plaintext::Evidence(evidence) => agents::number_of(
                &self
                    .members
                    .iter()
                    .map(|member| Rc::clone(&member.agent))
                    .collect::<Vec<_>>(),
                &evidence.sender(),
            )
            .and_then(|signer| {
                evidence
                    .verify(&self.members[signer].agent.card, &test_support::history())
                    .ok()
            })
            .and_then(|signed| statement_of(signed.body())),
            Plaintext::Packet(_) | Plaintext::Notice(_) => None,
        };
        self.history.learn(plaintext, statement)
    }

    pub(super) fn watch(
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
        if self.breaks(Bug::TopicReadFromHead) && after.is_none() {
            last = self.router.log(&topic).map_or(0, |log| log.last);
        }
        if self.breaks(Bug::CursorBeforeEffects)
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
                Reader {
                    topic,
                    reading,
                    instance,
                    last,
                    since_us: self.now_us,
                    is_due: false,
                },
            );
            self.due(member, feed);
        }
    }

    /// Schedules the next delivery of a feed to a member, unless one is already scheduled.
    pub(super) fn due(&mut self, member: usize, feed: Feed) {
        let life = self.members[member].life;
        let Some(delay) = self.delivery_delay(member, feed) else {
            return;
        };
        if let Some(reader) = self.members[member].readers.get_mut(&feed)
            && !reader.is_due
        {
            reader.is_due = true;
            self.schedule(delay, Future::Hand { member, life, feed });
        }
    }

    /// On a steady link an entry arrives half a trip after it was stored, and a subscription takes a whole
    /// trip.
    fn delivery_delay(&self, member: usize, feed: Feed) -> Option<u64> {
        let reader = self.members[member].readers.get(&feed)?;
        let Some(trip_us) = self
            .history
            .trip_us
            .filter(|_| reader.instance == self.router.instance())
        else {
            return Some(self.latency());
        };
        let next = self.router.log(&reader.topic)?.after(reader.last)?;
        let at_us = (next.at_us + WRITE_US + trip_us / 2).max(reader.since_us + trip_us);
        Some(at_us.saturating_sub(self.now_us))
    }

    pub(super) fn read_on(&mut self, member: usize) {
        let feeds: Vec<Feed> = self.members[member].readers.keys().copied().collect();
        for feed in feeds {
            self.due(member, feed);
        }
    }

    /// Delivers a feed's next message. Like the backend, reports nothing if earlier ones have expired.
    pub(super) fn hand(&mut self, member: usize, feed: Feed) {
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
            // The connection ended with the old instance. Reconnecting reports the new instance.
            let delay = self.random.between(MS, 5 * SECOND);
            return self.schedule(delay, Future::Attach { member, life });
        }
        let Some(log) = self.router.log(&reader.topic) else {
            return;
        };
        let swaps = self.bug == Some(Bug::OrderOfItsOwn) && self.random.chance(150);
        let Some(next) = log.after(reader.last) else {
            return;
        };
        if next.position > reader.last + 1 {
            self.history.push(self.now_us, member, Event::Gap(feed));
        }
        let next = match log.after(next.position) {
            // The planted bug: this member gets a later message in place of the next.
            Some(later) if swaps => later.clone(),
            _ => next.clone(),
        };
        reader.last = next.position;
        let reading = reader.reading;
        self.members[member].handed.insert(feed, (current, next.position));
        let mut delivered = Delivered {
            feed,
            reading,
            data: next.data.to_vec(),
            position: next.position,
            router_instance_id: current,
            stored_ms: self.members[member].clock(next.at_us),
            router_ms: self.members[member].clock(next.at_us),
        };
        self.members[member].active_us = self.now_us;
        self.hide_notices_from_liar(member, &mut delivered);
        self.intercept(member, &mut delivered);
        let handed = Event::Handed {
            feed,
            instance: current,
            position: next.position,
        };
        self.record(member, handed);
        self.handle(member, Input::Delivered(Box::new(delivered)), next.is_junk);
        self.due_if_more(member, feed);
    }

    pub(super) fn due_if_more(&mut self, member: usize, feed: Feed) {
        let Some(reader) = self.members[member].readers.get(&feed) else {
            return;
        };
        if reader.instance != self.router.instance()
            || self
                .router
                .log(&reader.topic)
                .is_some_and(|log| log.after(reader.last).is_some())
        {
            self.due(member, feed);
        }
    }
}
