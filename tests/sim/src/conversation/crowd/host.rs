//! Hosts the lazy engine the way an `AgentObject` does: forwards webhooks, subscribes to topics, sweeps
//! topics for unread envelopes, unloads the cache and sets the alarm. The entry point is
//! `World::on_host_event`.
//!
//! The host sweeps only after an event that no webhook reports, because periodic sweeps would hide work that
//! the engine forgets.

use std::collections::BTreeSet;

use conclave_conversation::{
    binding::{ConversationTopic, OutgoingEnvelope},
    engine::{
        CacheEvent, CacheInput, Engine, EngineStep, Input, PushReceiver, RequestId, ShellState, StepContext,
    },
    store::{Key, RowRead, StoreReader, Table, rows::ConversationSummaryRow},
    values::ConversationId,
};
use conclave_crypto::base64url;

use super::AGENT;
use crate::conversation::{
    bugs::Bug,
    history::Event,
    router::Topic,
    sleepers::{DAY, QUIET_US, WebhookFaults},
    visits::POLL_INTERVAL_US,
    world::{MS, SECOND, ScheduledEvent, World},
};

/// The probability per poll, in thousandths, that the host closes its engine while the engine is still busy.
const CLOSES_EARLY: u64 = 25;

/// A scheduled event for the lazy engine's host.
pub(in crate::conversation) enum HostEvent {
    /// A webhook, or a consent choice or query from the owner.
    Notify(Input),
    /// The alarm with this sequence number fires.
    Alarm(u64),
    /// The host polls the engine, provided that the member's `life` counter still has this value.
    Poll(u32),
    /// A sweep of all topics for unread envelopes is due.
    Sweep,
}

/// The state that the host keeps outside the engine's store. All of it survives a crash.
pub(in crate::conversation) struct Host {
    webhooks: WebhookFaults,
    /// Inputs whose effects may not have been committed yet. They are replayed when the engine reopens.
    inbox: Vec<Input>,
    /// The topics subscribed to during the last poll. The next poll confirms them to the engine.
    subscribing: Vec<Topic>,
    /// The sequence number of the current alarm. Alarms with an older number are ignored.
    alarm: u64,
    must_sweep: bool,
}

impl Host {
    pub(super) fn new(webhooks: WebhookFaults) -> Self {
        Host {
            webhooks,
            inbox: Vec::new(),
            subscribing: Vec::new(),
            alarm: 0,
            must_sweep: false,
        }
    }
}

/// The ids of the readers that have delivered every envelope except those still in flight.
struct CaughtUpReaders(BTreeSet<u64>);

impl ShellState for CaughtUpReaders {
    fn is_caught_up(&self, reading: u64) -> bool {
        self.0.contains(&reading)
    }

    fn is_send_awaited(&self, _: RequestId) -> bool {
        false
    }
}

impl World {
    pub(in crate::conversation) fn is_lazy(&self, member: usize) -> bool {
        self.history.lazy == Some(member)
    }

    fn host(&mut self) -> &mut Host {
        self.host.as_mut().expect("a lazy member has a host")
    }

    pub(in crate::conversation) fn schedule_host_event(&mut self, delay_us: u64, call: HostEvent) {
        self.schedule(delay_us, ScheduledEvent::Host(Box::new(call)));
    }

    fn schedule_sweep(&mut self) {
        self.schedule_host_event(self.random.between(20 * SECOND, 200 * SECOND), HostEvent::Sweep);
    }

    pub(in crate::conversation) fn on_host_event(&mut self, call: HostEvent) {
        match call {
            HostEvent::Notify(Input::Cache(CacheInput::NewEnvelope { .. }))
                if self.has_bug(Bug::WebhookDroppedWhileOpen) && self.members[AGENT].engine.is_some() => {}
            HostEvent::Notify(input) => {
                if let Input::Choice(_) = input {
                    // A consent choice can also unblock conversations with the same party that are not
                    // loaded.
                    self.schedule_sweep();
                }
                self.open(AGENT);
                self.host().inbox.push(input.clone());
                self.handle_input(AGENT, input);
            }
            HostEvent::Alarm(number) if number == self.host().alarm => self.open(AGENT),
            HostEvent::Poll(life) if self.is_alive(AGENT, life) => {
                self.schedule_host_event(POLL_INTERVAL_US, HostEvent::Poll(life));
                if !self.members[AGENT].is_batch_open {
                    self.poll_host();
                }
            }
            HostEvent::Sweep if !self.has_bug(Bug::NoSweep) => {
                self.host().must_sweep = true;
                self.open(AGENT);
            }
            HostEvent::Alarm(_) | HostEvent::Poll(_) | HostEvent::Sweep => {}
        }
    }

    /// Starts polling a newly opened engine and replays the inputs that the previous engine may not have
    /// committed.
    pub(in crate::conversation) fn on_lazy_opened(&mut self) {
        self.schedule_host_event(POLL_INTERVAL_US, HostEvent::Poll(self.members[AGENT].life));
        for input in self.host().inbox.clone() {
            self.handle_input(AGENT, input);
        }
    }

    /// Sends the webhooks for an envelope that the Router has stored.
    pub(in crate::conversation) fn send_webhooks_to_host(&mut self, envelope: &OutgoingEnvelope) {
        let Some(host) = self.host.as_ref().filter(|_| self.is_notified(AGENT, envelope)) else {
            return;
        };
        let delays_us = host.webhooks.delays_us(&self.random);
        let log = self.router.log(&envelope.topic);
        let entries = log.iter().flat_map(|log| &log.entries);
        let entry = entries.rev().find(|entry| *entry.data == *envelope.data);
        let new_envelope = new_envelope(&envelope.topic, entry.map_or(0, |entry| entry.position));
        if delays_us.is_empty() {
            self.schedule_sweep();
        }
        for delay_us in delays_us {
            self.schedule_host_event(delay_us, HostEvent::Notify(new_envelope.clone()));
        }
    }

    /// Drops the push subscriptions, because a new Router instance has none.
    pub(in crate::conversation) fn drop_push_subscriptions(&mut self) {
        self.members[AGENT].subscribed.clear();
        self.schedule_sweep();
    }

    fn poll_host(&mut self) {
        self.host().inbox.clear();
        let this = &self.members[AGENT];
        if this.is_online && this.instance() == Some(self.router.instance()) {
            self.subscribe();
            if std::mem::take(&mut self.host().must_sweep) {
                self.sweep();
            }
        }
        let now_ms = self.members[AGENT].clock_now_ms(self.now_us);
        let is_done = self.is_settled(AGENT, QUIET_US) && !self.lazy_engine().has_due_work(true, now_ms);
        if (is_done || self.random.chance(CLOSES_EARLY)) && !self.host().must_sweep {
            self.close_lazy_engine();
        }
    }

    fn subscribe(&mut self) {
        let subscribed = std::mem::take(&mut self.host().subscribing);
        if !subscribed.is_empty() {
            let topics = subscribed.iter().map(|topic| base64url::encode(topic)).collect();
            self.handle_input(AGENT, Input::Cache(CacheInput::Subscribed(topics)));
        }
        let topics = self
            .lazy_engine()
            .push_topics(PushReceiver::Program, |_| None)
            .into_iter();
        let topics: Vec<Topic> = topics.map(|wanted| wanted.topic).collect();
        if !self.has_bug(Bug::SubscriptionNotMade) {
            self.members[AGENT].subscribed.extend(topics.clone());
        }
        self.host().subscribing = topics;
    }

    /// Subscribes to every topic, and notifies the engine of each topic whose newest envelope is past its
    /// read position.
    fn sweep(&mut self) {
        self.history.add_note(self.now_us, "the host sweeps");
        let listed = self.lazy_engine().summaries(&Key::single("topic"), u32::MAX);
        for summary in listed.expect("the summaries are sound").0 {
            let topic = summary_topic(&summary).expect("the index has only summaries with a topic");
            let this = &mut self.members[AGENT];
            let read_to = summary.read_to;
            this.subscribed.insert(topic.clone());
            let newest = self.router.log(&topic).and_then(|log| log.entries.back());
            let position = if read_to.instance == Some(self.router.instance()) {
                newest
                    .map(|newest| newest.position)
                    .filter(|newest| *newest > read_to.position)
            } else {
                let is_newer = newest.is_some_and(|newest| this.clock_now_ms(newest.at_us) > read_to.at_ms);
                (is_newer || read_to.is_waiting).then_some(0)
            };
            if let Some(position) = position {
                self.on_host_event(HostEvent::Notify(new_envelope(&topic, position)));
            }
        }
    }

    fn close_lazy_engine(&mut self) {
        let life = self.members[AGENT].life;
        let step = self.step_with_heads(Engine::unload_all);
        self.members[AGENT].batch.add(step);
        self.members[AGENT].batch.force_commit();
        let step = self.end_batch(AGENT);
        self.commit_and_run_effects(AGENT, step);
        if !self.is_alive(AGENT, life) {
            return;
        }
        let due_ms = self.lazy_engine().first_due_ms().expect("the due queue is sound");
        self.leave(AGENT);
        self.host().inbox.clear();
        self.host().alarm += 1;
        if let Some(due_ms) = due_ms.filter(|_| !self.has_bug(Bug::NoAlarm)) {
            let alarm = HostEvent::Alarm(self.host().alarm);
            self.schedule_host_event(
                self.members[AGENT].delay_until_us(due_ms, self.now_us) + MS,
                alarm,
            );
        }
    }

    /// Calls `act` on the lazy engine with a `ShellState` that reports which readers have caught up with
    /// their topics.
    pub(in crate::conversation) fn step_with_heads(
        &mut self,
        act: fn(&mut Engine, &dyn ShellState, StepContext<'_>) -> EngineStep,
    ) -> EngineStep {
        let now_us = self.now_us;
        let this = &mut self.members[AGENT];
        let read = this.readers.values().filter(|reader| {
            let next = self
                .router
                .log(&reader.topic)
                .and_then(|log| log.first_after(reader.last));
            // A reader still counts as caught up if the next envelope was stored after its stream opened and
            // is still in flight.
            this.is_online
                && reader.instance == self.router.instance()
                && reader.since_us + 50 * MS <= now_us
                && next.is_none_or(|next| next.at_us > reader.since_us && now_us < next.at_us + 50 * MS)
        });
        let heads = CaughtUpReaders(read.map(|reader| reader.reading).collect());
        let context = StepContext {
            now_ms: this.clock_now_ms(now_us),
            randomness: &mut this.randomness,
        };
        act(this.engine.as_mut().expect("the agent runs"), &heads, context)
    }

    pub(in crate::conversation) fn on_cache_event(&mut self, event: CacheEvent) {
        match event {
            CacheEvent::Loaded(conversation) => self.record_event(AGENT, Event::Loaded(conversation)),
            CacheEvent::Unloaded { conversation_id, .. } => {
                let now_ms = self.members[AGENT].clock_now_ms(self.now_us);
                let due = self.summary(&conversation_id).and_then(|summary| summary.due);
                let event = Event::Unloaded {
                    conversation: conversation_id,
                    is_done: due.is_none_or(|due| due.at_ms >= now_ms + DAY / MS),
                };
                self.record_event(AGENT, event);
            }
            CacheEvent::Quarantined { address, damage } => match damage {
                Some(damage) => self.mark_broken(AGENT, "load", format!("{address} is refused: {damage}")),
                None => self
                    .history
                    .add_note(self.now_us, format!("{address} is quarantined")),
            },
        }
    }

    /// Returns the lazy agent's committed summary of a conversation.
    pub(in crate::conversation) fn summary(&self, id: &ConversationId) -> Option<ConversationSummaryRow> {
        let key = ConversationSummaryRow::key_for(*id);
        let rows = StoreReader::read(
            &self.members[AGENT].store,
            &[RowRead::Row(Table::Summaries, key.clone())],
        );
        rows.ok()?.row(&key).expect("a sound summary")
    }

    pub(super) fn lazy_engine(&self) -> &Engine {
        self.members[AGENT].engine.as_ref().expect("the agent runs")
    }
}

fn new_envelope(topic: &[u8], position: u64) -> Input {
    let topic = base64url::encode(topic);
    Input::Cache(CacheInput::NewEnvelope { topic, position })
}

pub(super) fn summary_topic(summary: &ConversationSummaryRow) -> Option<Topic> {
    Some(
        ConversationTopic::from_bytes(base64url::decode_array(summary.topic.as_ref()?).ok()?)
            .as_bytes()
            .to_vec(),
    )
}
