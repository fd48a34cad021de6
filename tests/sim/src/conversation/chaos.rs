//! Injects random background faults until `stop_faults` is called.

use conclave_conversation::{binding::RetentionEpoch, engine::Feed};

use super::{
    bugs::Bug,
    faults::{Fault, Rates},
    history::RouterLoss,
    world::{MS, SECOND, ScheduledEvent, World},
};
use crate::random::Random;

impl World {
    /// Runs one round of fault injection, in which each kind of fault may occur, and schedules the next
    /// round.
    pub(super) fn inject_faults(&mut self) {
        let member = self.random.below(self.members.len());
        if self.should_inject(Fault::Restart) {
            self.restart_router();
        }
        if self.should_inject(Fault::Forget) {
            self.expire_oldest();
        }
        if self.should_inject(Fault::Offline) && self.members[member].is_online {
            self.members[member].is_online = false;
            let delay = self.random.between(SECOND, 60 * SECOND);
            self.schedule(delay, ScheduledEvent::Online { member });
            self.record_disturbance(&format!("{member} is offline"));
        }
        if self.should_inject(Fault::Stream) {
            self.break_streams(member);
        }
        if self.should_inject(Fault::Clock) {
            let jump_ms = i64::try_from(self.random.between(0, 600_000)).unwrap_or(0) - 300_000;
            self.jump_clock(member, jump_ms);
            self.record_disturbance(&format!("the clock of {member} jumps by {jump_ms} ms"));
        }
        if self.should_inject(Fault::Garbage) {
            self.write_garbage();
        }
        let delay = self.random.between(100 * MS, 3 * SECOND);
        self.schedule(delay, ScheduledEvent::Chaos);
    }

    /// Sometimes restarts the Router just after the first member has staged a record, before any other member
    /// has it. Recovery has special rules for that member, which a restart at a random time would almost
    /// never exercise.
    pub(super) fn maybe_restart_after_staging(&mut self) {
        if self.rates.get(Fault::Restart) > 0 && self.random.chance(150) {
            self.schedule(0, ScheduledEvent::Restart);
        }
    }

    pub(super) fn restart_router(&mut self) {
        self.router.restart();
        self.record_loss(RouterLoss::Instance);
        for member in 0..self.members.len() {
            // Some members reconnect soon. The others detect the restart at their next send or delivery.
            let life = self.members[member].life;
            let delay = self.random.between(MS, 10 * SECOND);
            if self.random.chance(500) {
                self.schedule(delay, ScheduledEvent::Attach { member, life });
            }
        }
        // Close the streams of the old Router instance.
        for member in 0..self.members.len() {
            self.resume_feeds(member);
        }
    }

    /// Expires envelopes on every topic. Given a topic's length, `unexpired` returns how many of its newest
    /// envelopes have not expired.
    pub(super) fn expire(&mut self, unexpired: impl Fn(&Random, usize) -> usize) {
        let spares_latest_post = !self.has_bug(Bug::LatestPostExpires);
        self.router
            .expire(spares_latest_post, |length| unexpired(&self.random, length));
        self.record_loss(RouterLoss::Expiry);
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

    /// Writes a correctly framed envelope with one flipped bit to a conversation's topic.
    fn write_garbage(&mut self) {
        let keys = self.true_keys(self.random.pick(&self.conversations).conversation_id());
        let mut envelope = keys.seal_publication(RetentionEpoch::NONE, &self.random.next().to_be_bytes());
        let index = self.random.below(envelope.data.len());
        envelope.data[index] ^= 1;
        // Skip the envelope if the flipped bit changed its retention epoch. A wrong epoch would make the
        // backend delete the latest post, which only Byzantine members may cause in this simulation.
        if conclave_topiclog::RetentionEpoch::from_frame(&envelope.data)
            == conclave_topiclog::RetentionEpoch::default()
        {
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
            self.schedule(MS, ScheduledEvent::Deliver { member, life, feed });
        }
        self.history
            .add_note(self.now_us, format!("the streams of {member} go back by {back}"));
    }

    pub(super) fn record_loss(&mut self, loss: RouterLoss) {
        self.history.losses.push((self.history.events.len(), loss));
        if self.host.is_some() && loss == RouterLoss::Instance {
            self.drop_push_subscriptions();
        }
        self.record_disturbance(match loss {
            RouterLoss::Instance => "the Router is another instance",
            RouterLoss::Expiry => "envelopes expire",
        });
    }

    pub(super) fn record_disturbance(&mut self, what: &str) {
        self.history.is_disturbed = true;
        self.history.add_note(self.now_us, what);
    }

    /// Stops all faults, and brings every member back up and online.
    pub(super) fn stop_faults(&mut self) {
        self.rates = Rates::none();
        self.history.add_note(self.now_us, "faults stop");
        self.cancel_fault_events();
        self.silence_adversary();
        for member in 0..self.members.len() {
            let was_offline = !self.members[member].is_online;
            self.members[member].is_online = true;
            let life = self.members[member].life;
            // Do not open a lazy member here, because that would hide a failure to set its alarm.
            if self.members[member].engine.is_none() && !self.is_lazy(member) {
                self.schedule(MS, ScheduledEvent::Open { member });
            } else if was_offline || self.members[member].instance() != Some(self.router.instance()) {
                self.schedule(MS, ScheduledEvent::Attach { member, life });
            }
        }
    }
}
