//! Runs members as programs that sleep until a webhook or their daily alarm wakes them. Webhooks can be lost,
//! delayed or duplicated. One member may be a person, who receives no webhooks and returns hours later. Start
//! at `World::sleep_and_wake`.

use std::collections::BTreeMap;

use conclave_conversation::{
    binding::{OutgoingEnvelope, PushAudience, PushKey},
    engine::{Input, timing::AWAKE_MS},
};
use conclave_crypto::invitation_topic;

use super::{
    bugs::Bug,
    history::{Event, WakeCause},
    visits::POLL_INTERVAL_US,
    world::{MS, SECOND, World},
};
use crate::random::Random;

pub(super) const HOUR: u64 = 3_600 * SECOND;
pub(super) const DAY: u64 = 24 * HOUR;

/// How long a program stays awake after receiving its last envelope.
pub(super) const QUIET_US: u64 = 2 * AWAKE_MS * MS;

/// The maximum length of a run: enough days to certify every post, even if each step waits for a daily alarm.
const DAYS_MAX: u64 = 40;

/// The maximum number of webhook wake-ups in a run. Exceeding it is treated as a livelock.
const WAKES_MAX: usize = 400;

/// The probability of each webhook fault in one run, in thousandths.
pub(super) struct WebhookFaults {
    lost: u64,
    late: u64,
    repeated: u64,
}

impl WebhookFaults {
    pub(super) fn generate(random: &Random) -> Self {
        let share = |likely| u64::from(random.chance(likely)) * random.between(100, 1_000);
        WebhookFaults {
            lost: share(300),
            late: share(700),
            repeated: share(500),
        }
    }

    /// Returns the delay of each webhook call for one envelope, or an empty list if the webhook is lost.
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

/// The state of the simulated hosts that wake and close the members.
struct Hosts {
    person: Option<usize>,
    webhooks: WebhookFaults,
    /// The scheduled wake-ups, keyed by time and then by scheduling order.
    calls: BTreeMap<(u64, usize), (usize, WakeCause)>,
    scheduled: usize,
    /// The members that are awake, and whether each still needs an `Input::Nudge` before it closes.
    awake: BTreeMap<usize, bool>,
}

impl Hosts {
    fn schedule_wake(&mut self, at_us: u64, member: usize, cause: WakeCause) {
        self.scheduled += 1;
        self.calls.insert((at_us, self.scheduled), (member, cause));
    }

    fn take_due(&mut self, now_us: u64) -> Option<(usize, WakeCause)> {
        let first = self.calls.first_entry()?;
        (first.key().0 <= now_us).then(|| first.remove())
    }
}

impl World {
    /// Runs the first conversation until a day after its last post is certified. Returns false if the
    /// programs never become idle.
    pub(super) fn sleep_and_wake(&mut self) -> bool {
        let mut hosts = self.generate_hosts();
        let mut end_us = DAYS_MAX * DAY;
        let mut wakes = 0;
        self.pushed = Some(Vec::new());
        while self.now_us < end_us || !hosts.awake.is_empty() {
            let next_us = hosts
                .calls
                .first_key_value()
                .map_or(end_us, |((at_us, _), _)| *at_us);
            let idle_us = next_us.min(end_us).saturating_sub(self.now_us);
            // A request can still be in flight for a while after its sender has closed.
            let is_still = hosts.awake.is_empty() && !self.has_publish_under_way();
            if !self.advance_time(if is_still { idle_us } else { POLL_INTERVAL_US }) || wakes > WAKES_MAX {
                return false;
            }
            self.send_webhooks(&mut hosts);
            while let Some((member, cause)) = hosts.take_due(self.now_us) {
                wakes += usize::from(cause == WakeCause::Webhook && !hosts.awake.contains_key(&member));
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

    fn generate_hosts(&mut self) -> Hosts {
        let random = &self.random;
        let members = self.history.conversations[0].members.clone();
        let mut hosts = Hosts {
            person: random.chance(700).then(|| *random.pick(&members)),
            webhooks: WebhookFaults::generate(random),
            calls: BTreeMap::new(),
            scheduled: 0,
            awake: BTreeMap::new(),
        };
        for member in &members {
            // Open each member once at the start, so that it subscribes to its topics.
            hosts.schedule_wake(0, *member, WakeCause::Visit);
        }
        for _ in 0..random.between(1, 4) {
            hosts.schedule_wake(
                random.between(300, 900) * SECOND,
                *random.pick(&members),
                WakeCause::Post,
            );
        }
        for member in members {
            let is_person = hosts.person == Some(member);
            self.members[member].policy.sleeps = !is_person && !self.has_bug(Bug::NudgeWithResend);
            if is_person {
                // The person visits often enough to certify every post before the first daily alarm.
                (0..30).for_each(|visit| {
                    hosts.schedule_wake(4 * HOUR + visit * HOUR / 2, member, WakeCause::Visit)
                });
            }
            hosts.schedule_wake(DAY + self.random.between(0, HOUR), member, WakeCause::Alarm);
        }
        hosts
    }

    /// Schedules webhooks for the subscribers of each newly stored envelope, as the backend does (PUSH-230).
    fn send_webhooks(&mut self, hosts: &mut Hosts) {
        for envelope in self.pushed.replace(Vec::new()).unwrap_or_default() {
            for member in self.history.conversations[0].members.clone() {
                if hosts.person == Some(member) || !self.is_notified(member, &envelope) {
                    continue;
                }
                let delays_us = hosts.webhooks.delays_us(&self.random);
                self.history.is_disturbed |= delays_us.is_empty();
                for delay_us in delays_us {
                    hosts.schedule_wake(self.now_us + delay_us, member, WakeCause::Webhook);
                }
            }
        }
    }

    pub(super) fn is_notified(&self, member: usize, envelope: &OutgoingEnvelope) -> bool {
        let this = &self.members[member];
        if envelope.topic == invitation_topic::for_agent(this.agent.id()) {
            return true;
        }
        let keys = self.keys.get(&envelope.topic);
        let Some(keys) = keys.filter(|_| this.subscribed.contains(&envelope.topic)) else {
            return false;
        };
        match envelope.push_audience {
            PushAudience::Nobody => false,
            PushAudience::Programs => !self.has_bug(Bug::NoNudge),
            PushAudience::Others { sender_hmac } => {
                PushKey::derive(&this.agent.key, &keys.topic()).sender_hmac(&envelope.data) != sender_hmac
            }
        }
    }

    fn wake(&mut self, member: usize, cause: WakeCause, hosts: &mut Hosts) {
        let is_person = hosts.person == Some(member);
        if is_person && cause == WakeCause::Visit && self.now_us > HOUR && self.is_finished() {
            return;
        }
        self.record_event(member, Event::Woken(cause));
        self.open(member);
        self.members[member].active_us = self.now_us;
        *hosts.awake.entry(member).or_default() |= cause == WakeCause::Alarm && !is_person;
        match cause {
            WakeCause::Post => self.post(member, 0),
            WakeCause::Alarm if !self.has_bug(Bug::AlarmNotSetAgain) => {
                hosts.schedule_wake(self.now_us + DAY, member, cause)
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
                self.handle_input(member, Input::Nudge);
                self.members[member].active_us = self.now_us;
                hosts.awake.insert(member, false);
            } else {
                self.leave(member);
                hosts.awake.remove(&member);
            }
        }
    }

    fn is_finished(&self) -> bool {
        self.history
            .uncertified_posts(self.history.events.len())
            .is_empty()
    }
}
