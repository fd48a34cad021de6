//! Hosts the lazy engine as an `AgentObject` does: passes on webhooks, subscribes to topics, sweeps, unloads
//! the cache, and sets the alarm. Start at `World::on_call`.
//!
//! It sweeps only after something that no webhook reports. A regular sweep would hide the work that the
//! engine forgets.

use std::collections::BTreeSet;

use conclave_conversation::{
    binding::{ConversationTopic, Publication},
    engine::{CacheEvent, CacheInput, Context, Engine, Input, PushReceiver, RequestId, ShellState, Step},
    store::{Key, Read, Source, Table, rows::SummaryRow},
    values::ConversationId,
};
use conclave_crypto::base64url;

use super::AGENT;
use crate::conversation::{
    bugs::Bug,
    history::Event,
    router::Topic,
    sleepers::{DAY, QUIET_US, Webhooks},
    visits::LOOK_US,
    world::{Future, MS, SECOND, World},
};

/// The chance that a host closes at one look although its engine is busy, in thousandths.
const CLOSES_EARLY: u64 = 25;

/// Something that happens to the host.
pub(in crate::conversation) enum Call {
    /// A webhook, or the owner's choice or question.
    Tell(Input),
    /// The alarm with this number rings.
    Alarm(u64),
    /// The host looks after the engine of this life.
    Look(u32),
    /// A sweep becomes due.
    Sweep,
}

/// What a host keeps beside the engine's store. A crash loses none of it.
pub(in crate::conversation) struct Host {
    webhooks: Webhooks,
    /// The inputs whose steps may not be committed yet.
    inbox: Vec<Input>,
    /// The topics that were subscribed at the last look. The engine hears of them at the next.
    subscribing: Vec<Topic>,
    /// The number of the alarm that is set.
    alarm: u64,
    must_sweep: bool,
}

impl Host {
    pub(super) fn new(webhooks: Webhooks) -> Self {
        Host {
            webhooks,
            inbox: Vec::new(),
            subscribing: Vec::new(),
            alarm: 0,
            must_sweep: false,
        }
    }
}

/// The readers that have delivered all but the envelopes that are still on their way.
struct Heads(BTreeSet<u64>);

impl ShellState for Heads {
    fn is_read_to_head(&self, reading: u64) -> bool {
        self.0.contains(&reading)
    }

    fn awaits(&self, _: RequestId) -> bool {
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

    pub(in crate::conversation) fn plan_call(&mut self, delay_us: u64, call: Call) {
        self.schedule(delay_us, Future::Host(Box::new(call)));
    }

    fn plan_sweep(&mut self) {
        self.plan_call(self.random.between(20 * SECOND, 200 * SECOND), Call::Sweep);
    }

    pub(in crate::conversation) fn on_call(&mut self, call: Call) {
        match call {
            Call::Tell(Input::Cache(CacheInput::NewEnvelope { .. }))
                if self.breaks(Bug::WebhookDroppedWhileOpen) && self.members[AGENT].engine.is_some() => {}
            Call::Tell(input) => {
                if let Input::Choice(_) = input {
                    // A choice can release conversations of the same party that are not loaded.
                    self.plan_sweep();
                }
                self.open(AGENT);
                self.host().inbox.push(input.clone());
                self.input(AGENT, input);
            }
            Call::Alarm(number) if number == self.host().alarm => self.open(AGENT),
            Call::Look(life) if self.is_alive(AGENT, life) => {
                self.plan_call(LOOK_US, Call::Look(life));
                if !self.members[AGENT].is_batch_open {
                    self.look();
                }
            }
            Call::Sweep if !self.breaks(Bug::NoSweep) => {
                self.host().must_sweep = true;
                self.open(AGENT);
            }
            Call::Alarm(_) | Call::Look(_) | Call::Sweep => {}
        }
    }

    /// Tells a new engine what the last one may not have committed.
    pub(in crate::conversation) fn on_lazy_opened(&mut self) {
        self.plan_call(LOOK_US, Call::Look(self.members[AGENT].life));
        for input in self.host().inbox.clone() {
            self.input(AGENT, input);
        }
    }

    /// Sends the webhooks for an envelope that the Router has stored.
    pub(in crate::conversation) fn call_host(&mut self, envelope: &Publication) {
        let Some(host) = self.host.as_ref().filter(|_| self.is_notified(AGENT, envelope)) else {
            return;
        };
        let delays_us = host.webhooks.delays_us(&self.random);
        let log = self.router.log(&envelope.topic);
        let entries = log.iter().flat_map(|log| &log.entries);
        let entry = entries.rev().find(|entry| *entry.data == *envelope.data);
        let new_envelope = new_envelope(&envelope.topic, entry.map_or(0, |entry| entry.position));
        if delays_us.is_empty() {
            self.plan_sweep();
        }
        for delay_us in delays_us {
            self.plan_call(delay_us, Call::Tell(new_envelope.clone()));
        }
    }

    /// Drops the push subscriptions, because a new Router instance has none.
    pub(in crate::conversation) fn tell_host_of_restart(&mut self) {
        self.members[AGENT].subscribed.clear();
        self.plan_sweep();
    }

    fn look(&mut self) {
        self.host().inbox.clear();
        let this = &self.members[AGENT];
        if this.is_online && this.instance() == Some(self.router.instance()) {
            self.subscribe();
            if std::mem::take(&mut self.host().must_sweep) {
                self.sweep();
            }
        }
        let now_ms = self.members[AGENT].clock(self.now_us);
        let is_done = self.is_settled(AGENT, QUIET_US) && !self.lazy_engine().has_due_work(true, now_ms);
        if (is_done || self.random.chance(CLOSES_EARLY)) && !self.host().must_sweep {
            self.close();
        }
    }

    fn subscribe(&mut self) {
        let subscribed = std::mem::take(&mut self.host().subscribing);
        if !subscribed.is_empty() {
            let topics = subscribed.iter().map(|topic| base64url::encode(topic)).collect();
            self.input(AGENT, Input::Cache(CacheInput::Subscribed(topics)));
        }
        let topics = self.lazy_engine().push_topics(PushReceiver::Program).into_iter();
        let topics: Vec<Topic> = topics.map(|wanted| wanted.topic).collect();
        if !self.breaks(Bug::SubscriptionNotMade) {
            self.members[AGENT].subscribed.extend(topics.clone());
        }
        self.host().subscribing = topics;
    }

    /// Subscribes to every topic, and compares its newest envelope with how far the engine has read.
    fn sweep(&mut self) {
        self.history.note(self.now_us, "the host sweeps");
        let listed = self.lazy_engine().summaries(&Key::of("topic"), u32::MAX);
        for summary in listed.expect("the summaries are sound").0 {
            let topic = topic_of(&summary).expect("the index has only summaries with a topic");
            let this = &mut self.members[AGENT];
            let read_to = summary.read_to;
            this.subscribed.insert(topic.clone());
            let newest = self.router.log(&topic).and_then(|log| log.entries.back());
            let position = if read_to.instance == Some(self.router.instance()) {
                newest
                    .map(|newest| newest.position)
                    .filter(|newest| *newest > read_to.position)
            } else {
                let is_newer = newest.is_some_and(|newest| this.clock(newest.at_us) > read_to.at_ms);
                (is_newer || read_to.is_waiting).then_some(0)
            };
            if let Some(position) = position {
                self.on_call(Call::Tell(new_envelope(&topic, position)));
            }
        }
    }

    fn close(&mut self) {
        let life = self.members[AGENT].life;
        let step = self.with_heads(Engine::unload_all);
        self.members[AGENT].batch.add(step);
        self.members[AGENT].batch.hurry();
        let step = self.end_batch(AGENT);
        self.finish(AGENT, step);
        if !self.is_alive(AGENT, life) {
            return;
        }
        let due_ms = self.lazy_engine().first_due_ms().expect("the due queue is sound");
        self.leave(AGENT);
        self.host().inbox.clear();
        self.host().alarm += 1;
        if let Some(due_ms) = due_ms.filter(|_| !self.breaks(Bug::NoAlarm)) {
            let alarm = Call::Alarm(self.host().alarm);
            self.plan_call(self.members[AGENT].until(due_ms, self.now_us) + MS, alarm);
        }
    }

    /// Makes a step for which the engine asks which topics are read to their end.
    pub(in crate::conversation) fn with_heads(
        &mut self,
        act: fn(&mut Engine, &dyn ShellState, Context<'_>) -> Step,
    ) -> Step {
        let now_us = self.now_us;
        let this = &mut self.members[AGENT];
        let read = this.readers.values().filter(|reader| {
            let next = self
                .router
                .log(&reader.topic)
                .and_then(|log| log.after(reader.last));
            // A stream does not know of an envelope that came after it was opened, and is still on its way.
            this.is_online
                && reader.instance == self.router.instance()
                && reader.since_us + 50 * MS <= now_us
                && next.is_none_or(|next| next.at_us > reader.since_us && now_us < next.at_us + 50 * MS)
        });
        let heads = Heads(read.map(|reader| reader.reading).collect());
        let context = Context {
            now_ms: this.clock(now_us),
            randomness: &mut this.randomness,
        };
        act(this.engine.as_mut().expect("the agent runs"), &heads, context)
    }

    pub(in crate::conversation) fn on_cache_event(&mut self, event: CacheEvent) {
        match event {
            CacheEvent::Loaded(conversation) => self.record(AGENT, Event::Loaded(conversation)),
            CacheEvent::Unloaded { conversation_id, .. } => {
                let now_ms = self.members[AGENT].clock(self.now_us);
                let due = self.summary(&conversation_id).and_then(|summary| summary.due);
                let event = Event::Unloaded {
                    conversation: conversation_id,
                    is_done: due.is_none_or(|due| due.at_ms >= now_ms + DAY / MS),
                };
                self.record(AGENT, event);
            }
            CacheEvent::Quarantined { address, damage } => match damage {
                Some(damage) => self.broken(AGENT, "load", format!("{address} is refused: {damage}")),
                None => self
                    .history
                    .note(self.now_us, format!("{address} is quarantined")),
            },
        }
    }

    /// The agent's committed summary of a conversation.
    pub(in crate::conversation) fn summary(&self, id: &ConversationId) -> Option<SummaryRow> {
        let key = SummaryRow::key_of(*id);
        let rows = Source::read(
            &self.members[AGENT].store,
            &[Read::Row(Table::Summaries, key.clone())],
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

pub(super) fn topic_of(summary: &SummaryRow) -> Option<Topic> {
    Some(
        ConversationTopic::from_bytes(base64url::decode_array(summary.topic.as_ref()?).ok()?)
            .as_bytes()
            .to_vec(),
    )
}
