//! Takes a member offline while the others post, and lets each engine look ahead at its unread envelopes
//! (decision 0032).

use std::collections::BTreeMap;

use conclave_conversation::{
    engine::{DeliveredEnvelope, EngineStep, Feed, UnreadEnvelopes},
    store::Transition,
};

use super::{
    history::Event,
    member::FeedReader,
    router::Router,
    world::{MS, SECOND, ScheduledEvent, World},
};

/// How long after being stored a log entry is assumed to have reached the member's shell. On a
/// constant-latency link, the entry has already been handled by then.
const ARRIVAL_US: u64 = 1_500 * MS;

/// The log entries that have reached a member's shell but have not yet been passed to its engine.
pub(super) struct PendingEntries<'a> {
    pub(super) router: &'a Router,
    pub(super) readers: &'a BTreeMap<Feed, FeedReader>,
    /// The maximum number of entries that the shell buffers per feed. With a small page, the look-ahead often
    /// reaches the end of the buffer.
    pub(super) page: u64,
}

impl UnreadEnvelopes for PendingEntries<'_> {
    fn peek_after(&self, reader_id: u64, position: u64) -> Option<DeliveredEnvelope> {
        let mut readers = self.readers.iter();
        let (feed, reader) = readers.find(|(_, reader)| reader.reading == reader_id)?;
        let log = self.router.log(&reader.topic)?;
        let next = log.first_after(position.max(reader.last))?;
        let has_arrived = reader.instance == self.router.instance()
            && next.position - reader.last <= self.page
            && next.at_us + ARRIVAL_US <= self.router.now_us;
        has_arrived.then(|| DeliveredEnvelope {
            feed: *feed,
            reader_id,
            data: next.data.to_vec(),
            position: next.position,
            stored_ms: next.at_us / MS,
            router_ms: next.at_us / MS,
            router_instance_id: reader.instance,
        })
    }
}

impl World {
    /// Schedules a period in which an honest member is offline while the others post. Sometimes two posts are
    /// sent at the same moment.
    pub(super) fn plan_absence(&mut self) {
        let mut others: Vec<usize> = (0..self.members.len()).collect();
        others.retain(|member| self.history.honest[*member]);
        if others.len() < 2 {
            return;
        }
        if let Some(adversary) = self.adversary.as_mut().filter(|_| self.random.chance(600)) {
            adversary.cooperate();
        }
        let member = others.swap_remove(self.random.below(others.len()));
        self.members[member].page = *self.random.pick(&[30, 60, u64::MAX]);
        let mut at_us = self.random.between(3 * SECOND, 8 * SECOND);
        self.schedule(at_us, ScheduledEvent::Offline { member });
        for _ in 0..self.random.between(4, 7) {
            at_us += self.random.between(200 * MS, 1_500 * MS);
            for _ in 0..1 + usize::from(self.random.chance(400)) {
                let member = *self.random.pick(&others);
                let conversation = 0;
                self.schedule(at_us, ScheduledEvent::Post { member, conversation });
            }
        }
        self.schedule(
            at_us + self.random.between(0, 5 * SECOND),
            ScheduledEvent::Online { member },
        );
    }

    pub(super) fn go_offline(&mut self, member: usize) {
        self.members[member].is_online = false;
        self.record_disturbance(&format!("{member} is away"));
    }

    /// Adds an `AppliedEarly` event to the history if `step` applied a record early. That record is the first
    /// one that the step certifies.
    pub(super) fn record_early_apply(&mut self, member: usize, step: &EngineStep) {
        let first = step.transitions.iter().find_map(|transition| match transition {
            Transition::CertifyRecord(certify) => Some(certify.record.record_hash),
            _ => None,
        });
        if let Some(record) = first.filter(|_| step.is_behind) {
            // The member sends no messages for this post, so the run counts as disturbed.
            self.history.is_disturbed = true;
            self.record_event(member, Event::AppliedEarly(record));
        }
    }
}
