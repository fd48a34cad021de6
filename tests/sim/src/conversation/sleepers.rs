//! Runs members as programs that sleep until a webhook or their daily alarm wakes them. Webhooks can be lost,
//! late and repeated. One member may be a person, who gets none and comes hours later. Start at
//! `World::sleep_and_wake`.

use std::collections::BTreeMap;

use conclave_conversation::{
    binding::{Publication, PushKey, Wakes},
    engine::{Input, timing::AWAKE_MS},
};
use conclave_crypto::invitation_topic;

use super::{
    bugs::Bug,
    history::{Cause, Event},
    visits::LOOK_US,
    world::{MS, SECOND, World},
};
use crate::random::Random;

pub(super) const HOUR: u64 = 3_600 * SECOND;
pub(super) const DAY: u64 = 24 * HOUR;

/// How long a program stays after the last envelope.
pub(super) const QUIET_US: u64 = 2 * AWAKE_MS * MS;

/// Enough days for every post, even if each step needs a daily alarm.
const DAYS_MAX: u64 = 40;

/// More wakes than this end the run: the programs do not stop.
const WAKES_MAX: usize = 400;

/// How webhooks fail in one run, in thousandths.
pub(super) struct Webhooks {
    lost: u64,
    late: u64,
    repeated: u64,
}

impl Webhooks {
    pub(super) fn draw(random: &Random) -> Self {
        let share = |likely| u64::from(random.chance(likely)) * random.between(100, 1_000);
        Webhooks {
            lost: share(300),
            late: share(700),
            repeated: share(500),
        }
    }

    /// The delay of each call for one envelope. There is none if the webhook is lost.
    pub(super) fn delays_us(&self, random: &Random) -> Vec<u64> {
        if random.chance(self.lost) {
            return Vec::new();
        }
        let delay_us = |_| {
            random.between(
                0,
                if random.chance(self.late) {
                    120 * SECOND
                } else {
                    SECOND
                },
            )
        };
        (0..=u8::from(random.chance(self.repeated)))
            .map(delay_us)
            .collect()
    }
}

/// The hosts of all members.
struct Hosts {
    person: Option<usize>,
    webhooks: Webhooks,
    /// What will open a member, by time and then by a running number.
    calls: BTreeMap<(u64, usize), (usize, Cause)>,
    scheduled: usize,
    /// The members that are open, and whether each must still nudge.
    awake: BTreeMap<usize, bool>,
}

impl Hosts {
    fn call(&mut self, at_us: u64, member: usize, cause: Cause) {
        self.scheduled += 1;
        self.calls.insert((at_us, self.scheduled), (member, cause));
    }

    fn take_due(&mut self, now_us: u64) -> Option<(usize, Cause)> {
        let first = self.calls.first_entry()?;
        (first.key().0 <= now_us).then(|| first.remove())
    }
}

impl World {
    /// Runs the first conversation until a day after its last post has finished. Returns false if the
    /// programs never stop.
    pub(super) fn sleep_and_wake(&mut self) -> bool {
        let mut hosts = self.draw_hosts();
        let mut end_us = DAYS_MAX * DAY;
        let mut wakes = 0;
        self.pushed = Some(Vec::new());
        while self.now_us < end_us || !hosts.awake.is_empty() {
            let next_us = hosts
                .calls
                .first_key_value()
                .map_or(end_us, |((at_us, _), _)| *at_us);
            let idle_us = next_us.min(end_us).saturating_sub(self.now_us);
            // A request can still be on its way for a while after its sender has closed.
            let is_still = hosts.awake.is_empty() && !self.has_publish_under_way();
            if !self.pass(if is_still { idle_us } else { LOOK_US }) || wakes > WAKES_MAX {
                return false;
            }
            self.send_webhooks(&mut hosts);
            while let Some((member, cause)) = hosts.take_due(self.now_us) {
                wakes += usize::from(cause == Cause::Webhook && !hosts.awake.contains_key(&member));
                self.wake(member, cause, &mut hosts);
            }
            self.close_settled(&mut hosts);
            if end_us == DAYS_MAX * DAY && hosts.awake.is_empty() && self.now_us > HOUR && self.is_finished()
            {
                end_us = end_us.min(self.now_us + DAY + HOUR);
            }
        }
        self.history.sleep_until = self.history.events.len();
        self.history.is_disturbed_asleep = self.history.is_disturbed;
        self.pushed = None;
        true
    }

    fn draw_hosts(&mut self) -> Hosts {
        let random = &self.random;
        let members = self.history.conversations[0].members.clone();
        let mut hosts = Hosts {
            person: random.chance(700).then(|| *random.pick(&members)),
            webhooks: Webhooks::draw(random),
            calls: BTreeMap::new(),
            scheduled: 0,
            awake: BTreeMap::new(),
        };
        for member in &members {
            // The first opening subscribes to the topics.
            hosts.call(0, *member, Cause::Visit);
        }
        for _ in 0..random.between(1, 4) {
            hosts.call(
                random.between(300, 900) * SECOND,
                *random.pick(&members),
                Cause::Post,
            );
        }
        for member in members {
            let is_person = hosts.person == Some(member);
            self.members[member].policy.sleeps = !is_person && !self.breaks(Bug::NudgeWithResend);
            if is_person {
                // Often enough to finish every post before the first daily alarm.
                (0..30).for_each(|visit| hosts.call(4 * HOUR + visit * HOUR / 2, member, Cause::Visit));
            }
            hosts.call(DAY + self.random.between(0, HOUR), member, Cause::Alarm);
        }
        hosts
    }

    /// Calls the subscribers of each envelope that the Router has stored, as the backend does (PUSH-230).
    fn send_webhooks(&mut self, hosts: &mut Hosts) {
        for envelope in self.pushed.replace(Vec::new()).unwrap_or_default() {
            for member in self.history.conversations[0].members.clone() {
                if hosts.person == Some(member) || !self.is_notified(member, &envelope) {
                    continue;
                }
                let delays_us = hosts.webhooks.delays_us(&self.random);
                self.history.is_disturbed |= delays_us.is_empty();
                for delay_us in delays_us {
                    hosts.call(self.now_us + delay_us, member, Cause::Webhook);
                }
            }
        }
    }

    pub(super) fn is_notified(&self, member: usize, envelope: &Publication) -> bool {
        let this = &self.members[member];
        if envelope.topic == invitation_topic::of(this.agent.id()) {
            return true;
        }
        let keys = self.keys.get(&envelope.topic);
        let Some(keys) = keys.filter(|_| this.subscribed.contains(&envelope.topic)) else {
            return false;
        };
        match envelope.wakes {
            Wakes::Nobody => false,
            Wakes::Programs => !self.breaks(Bug::NoNudge),
            Wakes::Others { sender_hmac } => {
                PushKey::derive(&this.agent.key, &keys.topic()).sender_hmac(&envelope.data) != sender_hmac
            }
        }
    }

    fn wake(&mut self, member: usize, cause: Cause, hosts: &mut Hosts) {
        let is_person = hosts.person == Some(member);
        if is_person && cause == Cause::Visit && self.now_us > HOUR && self.is_finished() {
            return;
        }
        self.record(member, Event::Woken(cause));
        self.open(member);
        self.members[member].active_us = self.now_us;
        *hosts.awake.entry(member).or_default() |= cause == Cause::Alarm && !is_person;
        match cause {
            Cause::Post => self.post(member, 0),
            Cause::Alarm if !self.breaks(Bug::AlarmNotSetAgain) => {
                hosts.call(self.now_us + DAY, member, cause)
            }
            _ => {}
        }
    }

    fn close_settled(&mut self, hosts: &mut Hosts) {
        for (member, must_nudge) in hosts.awake.clone() {
            let is_person = hosts.person == Some(member);
            if !self.is_settled(member, if is_person || must_nudge { SECOND } else { QUIET_US }) {
                continue;
            }
            if must_nudge {
                self.input(member, Input::Nudge);
                self.members[member].active_us = self.now_us;
                hosts.awake.insert(member, false);
            } else {
                self.leave(member);
                hosts.awake.remove(&member);
            }
        }
    }

    fn is_finished(&self) -> bool {
        self.history.uncertified(self.history.events.len()).is_empty()
    }
}
