//! Drives the test world: transmissions, deliveries, timers and Router restarts.

use conclave_conversation::engine::{
    DeliveredEnvelope, Feed, Input, PublishAttempt, RequestId, SendOutcome, ShellState, UnreadEnvelopes,
};
use conclave_conversation::membership::Membership;

use super::router::LogEntry;
use super::{Member, World};

/// The envelopes that a member has received but not yet passed to its engine.
pub(crate) struct QueuedEnvelopes(pub(crate) Vec<DeliveredEnvelope>);

impl UnreadEnvelopes for QueuedEnvelopes {
    fn peek_after(&self, reading: u64, position: u64) -> Option<DeliveredEnvelope> {
        let is_next = |next: &&DeliveredEnvelope| next.reader_id == reading && next.position > position;
        self.0.iter().find(is_next).cloned()
    }
}

/// The ids of the topic readers (from `Watch` effects) that have read up to the end of their topic.
pub(crate) struct CaughtUpReaders(Vec<u64>);

impl ShellState for CaughtUpReaders {
    fn is_caught_up(&self, reading: u64) -> bool {
        self.0.contains(&reading)
    }

    fn is_send_awaited(&self, _: RequestId) -> bool {
        false
    }
}

impl World {
    pub(crate) fn heads(&self, member: usize) -> CaughtUpReaders {
        let this = &self.members[member];
        let is_read = |topic: &Vec<u8>, feed: &Feed| {
            let mut log = self
                .router
                .log
                .iter()
                .filter(|ordered| ordered.instance == self.router.instance);
            log.all(|ordered| ordered.envelope.topic != *topic || ordered.position <= this.feeds[feed])
        };
        let readers = this
            .readers
            .iter()
            .filter(|(topic, (feed, _))| this.online && is_read(topic, feed));
        CaughtUpReaders(readers.map(|(_, (_, reading))| *reading).collect())
    }

    /// Returns the undelivered envelopes that a member's engine can look ahead at.
    pub(crate) fn unread(&self, member: usize) -> QueuedEnvelopes {
        let this = &self.members[member];
        let waiting = self.router.log.iter().filter_map(|ordered| {
            let (feed, _) = *this.readers.get(&ordered.envelope.topic)?;
            let is_unread =
                ordered.instance == self.router.instance && ordered.position > *this.feeds.get(&feed)?;
            is_unread.then(|| self.to_delivered(member, ordered))
        });
        QueuedEnvelopes(if this.sees_unread {
            waiting.collect()
        } else {
            Vec::new()
        })
    }

    /// Restarts the Router as a new instance and reconnects all running members.
    pub(crate) fn restart_router(&mut self, number: u8) {
        self.router.restart(number);
        for member in 0..self.members.len() {
            if self.members[member].engine.is_some() {
                self.attach(member);
            }
        }
    }

    /// Drops a member's unread messages of a conversation and reports a feed gap.
    pub(crate) fn lose_unread(&mut self, member: usize, membership: &Membership) {
        let conversation_id = *membership.conversation_id();
        let last = self
            .router
            .log
            .iter()
            .filter(|ordered| ordered.instance == self.router.instance)
            .count() as u64;
        self.members[member]
            .feeds
            .insert(Feed::Conversation(conversation_id), last);
        self.handle(member, Input::FeedGap { conversation_id });
    }

    /// Sends a member's oldest queued transmission to the Router, and passes the outcome to its engine.
    /// Returns false if none is queued.
    pub(crate) fn transmit_one(&mut self, member: usize) -> bool {
        let Some(transmit) = self.members[member].transmits.pop_front() else {
            return false;
        };
        let outcome = if self.members[member].online {
            self.router.send(&transmit)
        } else {
            SendOutcome::TransportFailure
        };
        self.handle(
            member,
            Input::SendOutcome {
                attempt: transmit.attempt,
                outcome,
            },
        );
        true
    }

    /// Sends a member's oldest queued transmission to the Router, but loses the response, so the engine sees
    /// a transport failure.
    pub(crate) fn transmit_and_lose_response(&mut self, member: usize) {
        let transmit = self.members[member]
            .transmits
            .pop_front()
            .expect("a transmission");
        self.router.send(&transmit);
        let outcome = SendOutcome::TransportFailure;
        self.handle(
            member,
            Input::SendOutcome {
                attempt: transmit.attempt,
                outcome,
            },
        );
    }

    /// Responds to a member's oldest queued transmission with the result of `outcome`, and returns that
    /// transmission.
    pub(crate) fn respond(
        &mut self,
        member: usize,
        outcome: impl FnOnce(&PublishAttempt) -> SendOutcome,
    ) -> PublishAttempt {
        let transmit = self.members[member]
            .transmits
            .pop_front()
            .expect("a transmission");
        let outcome = outcome(&transmit);
        self.handle(
            member,
            Input::SendOutcome {
                attempt: transmit.attempt,
                outcome,
            },
        );
        transmit
    }

    /// Delivers the next unread envelope on any of a member's feeds. Returns false if there is nothing to
    /// deliver.
    pub(crate) fn deliver_one(&mut self, member: usize) -> bool {
        let Some(input) = self.take_unread(member) else {
            return false;
        };
        self.handle(member, input);
        true
    }

    /// Marks the next unread envelope on any of a member's feeds as read, and returns it as an engine input.
    pub(crate) fn take_unread(&mut self, member: usize) -> Option<Input> {
        let this = &self.members[member];
        if !this.online || this.engine.is_none() {
            return None;
        }
        let next = self.router.log.iter().find(|ordered| {
            ordered.instance == self.router.instance
                && this
                    .readers
                    .get(&ordered.envelope.topic)
                    .is_some_and(|(feed, _)| {
                        this.feeds.get(feed).is_some_and(|read| ordered.position > *read)
                    })
        });
        let ordered = next?.clone();
        Some(self.mark_read(member, &ordered))
    }

    /// Delivers `ordered` to a member, regardless of its position in the log.
    pub(crate) fn deliver(&mut self, member: usize, ordered: &LogEntry) {
        let input = self.mark_read(member, ordered);
        self.handle(member, input);
    }

    fn mark_read(&mut self, member: usize, ordered: &LogEntry) -> Input {
        let (feed, _) = self.members[member].readers[&ordered.envelope.topic];
        self.members[member].feeds.insert(feed, ordered.position);
        self.members[member].downloaded_bytes += ordered.envelope.data.len() as u64;
        self.to_input(member, ordered)
    }

    /// Converts an envelope from the Router's log to an input for a member's engine.
    pub(crate) fn to_input(&self, member: usize, ordered: &LogEntry) -> Input {
        Input::Delivered(Box::new(self.to_delivered(member, ordered)))
    }

    fn to_delivered(&self, member: usize, ordered: &LogEntry) -> DeliveredEnvelope {
        let (feed, reader_id) = self.members[member].readers[&ordered.envelope.topic];
        DeliveredEnvelope {
            feed,
            reader_id,
            data: ordered.envelope.data.clone(),
            position: ordered.position,
            router_instance_id: ordered.instance,
            stored_ms: ordered.stored_ms,
            router_ms: ordered.stored_ms,
        }
    }

    /// Transmits and delivers for each member in turn until all are idle. Fires no timers.
    pub(crate) fn settle(&mut self) {
        for _ in 0..100_000 {
            let mut moved = false;
            for member in 0..self.members.len() {
                if self.members[member].engine.is_none() {
                    continue;
                }
                moved |= self.transmit_one(member);
                moved |= self.deliver_one(member);
            }
            if !moved {
                return;
            }
        }
        panic!("the world does not settle");
    }

    /// Advances the clock to the next timer of any member and fires it. Returns false if there is none.
    pub(crate) fn fire_next_timer(&mut self) -> bool {
        let next = (0..self.members.len())
            .filter(|member| self.members[*member].engine.is_some())
            .flat_map(|member| {
                self.members[member]
                    .timers
                    .iter()
                    .map(move |(id, at_ms)| (*at_ms, member, *id))
            })
            .min();
        let Some((at_ms, member, id)) = next else {
            return false;
        };
        self.now_ms = self.now_ms.max(at_ms);
        self.members[member].timers.remove(&id);
        self.handle(member, Input::Timer(id));
        true
    }

    /// Advances the clock by `duration_ms`, firing the timers that fall due and settling the world after
    /// each.
    pub(crate) fn advance_clock(&mut self, duration_ms: u64) {
        let until_ms = self.now_ms + duration_ms;
        let is_due = |member: &Member| member.timers.values().any(|at_ms| *at_ms <= until_ms);
        while self.members.iter().any(is_due) {
            self.fire_next_timer();
            self.settle();
        }
        self.now_ms = until_ms;
    }

    /// Processes messages and timers until none are left.
    pub(crate) fn run_until_idle(&mut self) {
        for _ in 0..10_000 {
            self.settle();
            if !self.fire_next_timer() {
                return;
            }
        }
        panic!("the timers do not run out");
    }
}
