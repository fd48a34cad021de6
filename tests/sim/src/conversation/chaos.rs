//! Injects random background faults until it is stopped.

use conclave_conversation::{binding::Epoch, engine::Feed};

use super::{
    bugs::Bug,
    faults::{Fault, Rates},
    history::Loss,
    world::{Future, MS, SECOND, World},
};
use crate::random::Random;

impl World {
    /// Runs one round, in which each kind of fault may occur, and schedules the next.
    pub(super) fn chaos(&mut self) {
        let member = self.random.below(self.members.len());
        if self.rolls(Fault::Restart) {
            self.restart_router();
        }
        if self.rolls(Fault::Forget) {
            self.expire_oldest();
        }
        if self.rolls(Fault::Offline) && self.members[member].is_online {
            self.members[member].is_online = false;
            let delay = self.random.between(SECOND, 60 * SECOND);
            self.schedule(delay, Future::Online { member });
            self.disturb(&format!("{member} is offline"));
        }
        if self.rolls(Fault::Stream) {
            self.break_streams(member);
        }
        if self.rolls(Fault::Clock) {
            let jump_ms = i64::try_from(self.random.between(0, 600_000)).unwrap_or(0) - 300_000;
            self.jump_clock(member, jump_ms);
            self.disturb(&format!("the clock of {member} jumps by {jump_ms} ms"));
        }
        if self.rolls(Fault::Garbage) {
            self.write_garbage();
        }
        let delay = self.random.between(100 * MS, 3 * SECOND);
        self.schedule(delay, Future::Chaos);
    }

    /// Sometimes restarts the Router when the first member has staged a record, so that no other member has
    /// it. Recovery has special rules for that member, and a restart at a random time almost never meets
    /// them.
    pub(super) fn isolate_holder(&mut self) {
        if self.rates.of(Fault::Restart) > 0 && self.random.chance(150) {
            self.schedule(0, Future::Restart);
        }
    }

    pub(super) fn restart_router(&mut self) {
        self.router.restart();
        self.lose(Loss::Instance);
        for member in 0..self.members.len() {
            // Some members reconnect soon. The others notice at their next send or delivery.
            let life = self.members[member].life;
            let delay = self.random.between(MS, 10 * SECOND);
            if self.random.chance(500) {
                self.schedule(delay, Future::Attach { member, life });
            }
        }
        // End the old instance's streams.
        for member in 0..self.members.len() {
            self.read_on(member);
        }
    }

    /// Expires envelopes. `unexpired` maps a topic's length to the number of its newest envelopes that stay
    /// in any case.
    pub(super) fn expire(&mut self, unexpired: impl Fn(&Random, usize) -> usize) {
        let spares_latest_post = !self.breaks(Bug::LatestPostExpires);
        self.router
            .expire(spares_latest_post, |length| unexpired(&self.random, length));
        self.lose(Loss::Expiry);
    }

    /// Expires a random number of the oldest envelopes on about half of the topics.
    pub(super) fn expire_oldest(&mut self) {
        self.expire(|random, length| {
            if random.chance(500) {
                random.below(length + 1)
            } else {
                length
            }
        });
    }

    /// Writes a well-framed envelope with one wrong bit to a conversation's topic.
    fn write_garbage(&mut self) {
        let keys = self.true_keys(self.random.pick(&self.conversations).conversation_id());
        let mut envelope = keys.publication(Epoch::NONE, &self.random.next().to_be_bytes());
        let index = self.random.below(envelope.data.len());
        envelope.data[index] ^= 1;
        // A wrong epoch would make the backend delete the latest post, and only dishonest members may cause
        // that here.
        if conclave_topiclog::Epoch::of_frame(&envelope.data) == conclave_topiclog::Epoch::default() {
            self.write_junk(&envelope.topic, envelope.data.into());
        }
    }

    /// Rewinds a member's feeds by a few messages.
    fn break_streams(&mut self, member: usize) {
        let back = self.random.between(0, 5);
        for reader in self.members[member].readers.values_mut() {
            reader.last = reader.last.saturating_sub(back);
        }
        let feeds: Vec<Feed> = self.members[member].readers.keys().copied().collect();
        let life = self.members[member].life;
        for feed in feeds {
            self.schedule(MS, Future::Hand { member, life, feed });
        }
        self.history
            .note(self.now_us, format!("the streams of {member} go back by {back}"));
    }

    /// Records that the Router has lost envelopes.
    pub(super) fn lose(&mut self, loss: Loss) {
        self.history.losses.push((self.history.events.len(), loss));
        if self.host.is_some() && loss == Loss::Instance {
            self.tell_host_of_restart();
        }
        self.disturb(match loss {
            Loss::Instance => "the Router is another instance",
            Loss::Expiry => "envelopes expire",
        });
    }

    pub(super) fn disturb(&mut self, what: &str) {
        self.history.is_disturbed = true;
        self.history.note(self.now_us, what);
    }

    /// Stops all faults, and brings every member back up and online.
    pub(super) fn heal(&mut self) {
        self.rates = Rates::none();
        self.history.note(self.now_us, "faults stop");
        self.drop_chaos();
        self.silence();
        for member in 0..self.members.len() {
            let was_offline = !self.members[member].is_online;
            self.members[member].is_online = true;
            let life = self.members[member].life;
            // Waking a lazy member would hide an alarm that is missing.
            if self.members[member].engine.is_none() && !self.is_lazy(member) {
                self.schedule(MS, Future::Open { member });
            } else if was_offline || self.members[member].instance() != Some(self.router.instance()) {
                self.schedule(MS, Future::Attach { member, life });
            }
        }
    }
}
