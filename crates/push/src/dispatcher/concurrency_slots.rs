//! Concurrency limits for push attempts, so that no lane (class of recipients), slow host or account can
//! occupy all slots. Start at `AttemptSlots::can_start`.
//!
//! A recipient has at most one attempt in flight. Within a lane, an account has at most one per host, so it
//! never takes both of the slots allowed for a host that it shares with other accounts. A push service that
//! responds promptly is exempt from the host and account limits, because callers cannot make it slow.

use std::collections::VecDeque;

use bytes::Bytes;
use conclave_crypto::AgentId;
use conclave_sql::Value;

use crate::target::PushChannel;

/// The maximum number of concurrent attempts. Cloudflare lets an invocation wait for six responses at a time,
/// so a seventh request would use up its deadline in a queue.
const ATTEMPTS_MAX: usize = 6;
/// The maximum number of concurrent attempts to third-party webhooks, which leaves two slots for the Worker's
/// own agents and for browsers.
const WEBHOOK_ATTEMPTS_MAX: usize = ATTEMPTS_MAX - 2;
const HOST_ATTEMPTS_MAX: usize = 2;
const ACCOUNT_ATTEMPTS_MAX: usize = 2;
/// The response time below which a push service counts as prompt and may use more slots, in milliseconds.
const FAST_RESPONSE_MS: u64 = 1_000;
/// The webhook host name of agents that run in the backend's own Worker. See
/// `apps/cli/worker/local_agent_webhooks.js`.
const OWN_AGENTS_HOST: &str = "conclave.invalid";

/// A class of recipients with its own queue and concurrency limits (a bulkhead). The discriminants are stored
/// in the database.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum RecipientLane {
    OwnAgents = 0,
    Webhooks = 1,
    Browsers = 2,
}

impl RecipientLane {
    /// All lanes, in the order in which they are offered a free slot.
    pub(super) const ALL: [Self; 3] = [Self::OwnAgents, Self::Webhooks, Self::Browsers];

    pub(super) fn for_recipient(channel: PushChannel, host: &str) -> Self {
        match channel {
            PushChannel::WebPush => Self::Browsers,
            PushChannel::Webhook if host == OWN_AGENTS_HOST => Self::OwnAgents,
            PushChannel::Webhook => Self::Webhooks,
        }
    }
}

impl From<RecipientLane> for Value {
    fn from(lane: RecipientLane) -> Self {
        (lane as u32).into()
    }
}

/// A recipient's id, with the attributes that determine whether it gets a slot for a push attempt.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct PushCandidate {
    pub(super) recipient: Bytes,
    pub(super) lane: RecipientLane,
    pub(super) account: String,
    pub(super) host: String,
    /// The agent that the pushes wake, if it has proved its identity.
    pub(super) agent: Option<AgentId>,
}

#[derive(Debug, Default)]
pub(super) struct AttemptSlots {
    /// The recipients with an attempt in flight, each with the attempt's start time.
    taken: Vec<(PushCandidate, u64)>,
    /// The push services whose last response was prompt, limited to the most recent few.
    fast_hosts: VecDeque<String>,
}

impl AttemptSlots {
    pub(super) fn is_idle(&self) -> bool {
        self.taken.is_empty()
    }

    pub(super) fn has_free_slot(&self, lane: RecipientLane) -> bool {
        let free = ATTEMPTS_MAX - self.taken.len();
        match lane {
            RecipientLane::OwnAgents => free > 0,
            RecipientLane::Webhooks => free > 0 && self.attempts_in_lane(lane).count() < WEBHOOK_ATTEMPTS_MAX,
            // Browsers never take the last slot, so they alone cannot make a webhook wait.
            RecipientLane::Browsers => free > 1,
        }
    }

    /// Returns whether an attempt for `candidate` may start, assuming that its lane has a free slot.
    pub(super) fn can_start(&self, candidate: &PushCandidate, now_ms: u64) -> bool {
        if self
            .taken
            .iter()
            .any(|(other, _)| other.recipient == candidate.recipient)
        {
            return false;
        }
        let at_host = || {
            self.attempts_in_lane(candidate.lane)
                .filter(|(other, _)| other.host == candidate.host)
        };
        let is_prompt = candidate.lane == RecipientLane::Browsers
            && self.fast_hosts.contains(&candidate.host)
            && at_host().all(|(_, started_ms)| now_ms < started_ms + FAST_RESPONSE_MS);
        let of_account = |(other, _): &&(PushCandidate, u64)| other.account == candidate.account;
        is_prompt
            || (at_host().count() < HOST_ATTEMPTS_MAX
                && at_host().filter(of_account).count() == 0
                && self.attempts_in_lane(candidate.lane).filter(of_account).count() < ACCOUNT_ATTEMPTS_MAX)
    }

    pub(super) fn acquire(&mut self, candidate: PushCandidate, now_ms: u64) {
        self.taken.push((candidate, now_ms));
    }

    /// Releases the candidate's slot, and records whether its push service responded promptly.
    /// `has_responded` is false if the host failed or throttled the request.
    pub(super) fn release(&mut self, candidate: &PushCandidate, has_responded: bool, now_ms: u64) {
        let Some(index) = self.taken.iter().position(|(taken, _)| taken == candidate) else {
            return;
        };
        let (PushCandidate { lane, host, .. }, started_ms) = self.taken.swap_remove(index);
        if lane == RecipientLane::Browsers {
            self.fast_hosts.retain(|known| *known != host);
            if has_responded && now_ms < started_ms + FAST_RESPONSE_MS {
                self.fast_hosts.push_front(host);
                self.fast_hosts.truncate(ATTEMPTS_MAX);
            }
        }
    }

    fn attempts_in_lane(&self, lane: RecipientLane) -> impl Iterator<Item = &(PushCandidate, u64)> {
        self.taken
            .iter()
            .filter(move |(candidate, _)| candidate.lane == lane)
    }
}
