//! Stops pushes to retired and suspended agents, by asking the Registry about a recipient's agent before
//! sending to it. Start at `AgentStateCache::clearance`.
//!
//! The Dispatcher asks, instead of being told, so that neither a lost call nor a restore can make it miss a
//! retirement. It asks only when a push is due, so an idle deployment stays idle.

use std::collections::{BTreeMap, BTreeSet};

use conclave_crypto::AgentId;
use conclave_proto::conclave::registry::v1::device::State;

use super::{
    Dispatcher,
    concurrency_slots::{PushCandidate, RecipientLane},
};

/// The maximum number of agents that the Registry reports on in one call.
pub const QUERY_AGENTS_MAX: usize = 256;
/// How long an agent's state is cached, in milliseconds. This is the longest that pushes can continue after a
/// retirement or a suspension.
pub const STATE_LIFETIME_MS: u64 = 10_000;
/// The delay before the Registry is asked again after a failure, in milliseconds.
const RETRY_MS: u64 = 10_000;

/// Whether an agent may receive pushes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum AgentState {
    Active,
    /// Pushes are dropped, but the subscriptions are kept in case the suspension is lifted.
    Suspended,
    /// The agent's recipients are deleted.
    Retired,
}

/// A request to the Registry for the states of some agents.
#[derive(Debug)]
pub struct AgentQuery {
    agents: BTreeSet<AgentId>,
    asked_ms: u64,
}

impl AgentQuery {
    pub(super) fn new(agents: impl Iterator<Item = AgentId>, asked_ms: u64) -> Self {
        let agents = agents.collect();
        Self { agents, asked_ms }
    }

    /// Returns the request for the Registry's method `agent-states`: the agents' concatenated ids.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        self.agents.iter().flat_map(AgentId::as_bytes).copied().collect()
    }

    /// Decodes the Registry's response, which has one byte per agent. Returns `None` if it is malformed.
    pub(super) fn decode_response(&self, response: &[u8]) -> Option<BTreeMap<AgentId, AgentState>> {
        if response.len() != self.agents.len() {
            return None;
        }
        let decode = |byte: u8| match State::try_from(i32::from(byte)).ok()? {
            State::Active | State::Idle => Some(AgentState::Active),
            State::Suspended => Some(AgentState::Suspended),
            State::Retired => Some(AgentState::Retired),
            State::Unspecified => None,
        };
        let pairs = self.agents.iter().zip(response);
        pairs
            .map(|(agent, byte)| Some((*agent, decode(*byte)?)))
            .collect()
    }
}

/// What has to happen before a recipient that is due can be served.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Clearance {
    /// Nothing: the recipient is served according to this state.
    Decided(AgentState),
    /// The Registry must be asked.
    NeedsQuery,
    /// A query is running or has just failed, so other recipients are served first.
    Waiting,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum QueryPhase {
    #[default]
    Idle,
    Running,
    Failed {
        at_ms: u64,
    },
}

/// The Registry's recent answers, and the progress of the single query that may be running.
#[derive(Debug, Default)]
pub(super) struct AgentStateCache {
    /// Each agent's state, with the time at which it was requested.
    states: BTreeMap<AgentId, (AgentState, u64)>,
    phase: QueryPhase,
}

impl AgentStateCache {
    /// Returns what has to happen before `candidate` can be served.
    ///
    /// The Worker's own agents are never checked, because they are not devices, and most posts wait for their
    /// webhooks. While the Registry is failing, browsers wait for it. Webhooks do not, because they wake the
    /// agents whose signatures conversations need, and a Registry outage must not stop all conversations.
    pub(super) fn clearance(&self, candidate: &PushCandidate, now_ms: u64) -> Clearance {
        let Some(agent) = candidate
            .agent
            .filter(|_| candidate.lane != RecipientLane::OwnAgents)
        else {
            return Clearance::Decided(AgentState::Active);
        };
        if let Some(state) = self.fresh_state(agent, now_ms) {
            return Clearance::Decided(state);
        }
        match self.retry_at_ms(now_ms) {
            Some(_) if candidate.lane == RecipientLane::Browsers => Clearance::Waiting,
            Some(_) => Clearance::Decided(AgentState::Active),
            None if self.is_querying() => Clearance::Waiting,
            None => Clearance::NeedsQuery,
        }
    }

    pub(super) fn is_querying(&self) -> bool {
        self.phase == QueryPhase::Running
    }

    /// Returns when the Registry may be asked again, or `None` if no query has failed recently.
    pub(super) fn retry_at_ms(&self, now_ms: u64) -> Option<u64> {
        match self.phase {
            QueryPhase::Failed { at_ms } if is_within(at_ms, RETRY_MS, now_ms) => Some(at_ms + RETRY_MS),
            _ => None,
        }
    }

    fn fresh_state(&self, agent: AgentId, now_ms: u64) -> Option<AgentState> {
        let (state, asked_ms) = self.states.get(&agent)?;
        is_within(*asked_ms, STATE_LIFETIME_MS, now_ms).then_some(*state)
    }
}

/// Returns whether `now_ms` lies in the given period. If the clock is set back, the period counts as over.
fn is_within(start_ms: u64, length_ms: u64, now_ms: u64) -> bool {
    (start_ms..start_ms + length_ms).contains(&now_ms)
}

impl Dispatcher {
    /// Starts a query for the agent of `candidate`. It also covers the front of the candidate's queue, so
    /// that a post to many recipients needs few calls.
    pub(super) fn start_query(&self, candidate: &PushCandidate, now_ms: u64) -> AgentQuery {
        let mut cache = self.agent_states.borrow_mut();
        cache.phase = QueryPhase::Running;
        let queue = self.queue(candidate.lane);
        let agents = std::iter::once(candidate)
            .chain(queue.iter())
            .take(QUERY_AGENTS_MAX)
            .filter_map(|candidate| candidate.agent)
            .filter(|agent| cache.fresh_state(*agent, now_ms).is_none());
        AgentQuery::new(agents, now_ms)
    }

    /// Records the Registry's response to `query`, which is `None` if the call failed.
    pub fn finish_query(&self, query: &AgentQuery, response: Option<&[u8]>, now_ms: u64) {
        let mut cache = self.agent_states.borrow_mut();
        let Some(states) = response.and_then(|response| query.decode_response(response)) else {
            cache.phase = QueryPhase::Failed { at_ms: now_ms };
            return;
        };
        cache.phase = QueryPhase::Idle;
        cache
            .states
            .retain(|_, (_, asked_ms)| is_within(*asked_ms, STATE_LIFETIME_MS, now_ms));
        for (agent, state) in states {
            cache.states.insert(agent, (state, query.asked_ms));
        }
    }
}
