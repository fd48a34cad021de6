//! Limits the bytes of catch-up responses sent to each other agent (decision 0024). Start at
//! `ResponseBudget::wait_ms`.
//!
//! The limit is needed because a short request triggers a long response, and the deployment charges the agent
//! that publishes the response.

use conclave_crypto::AgentId;
use litemap::LiteMap;

use crate::engine::io::LeakyBucket;
use crate::engine::io::limits::{
    FIRST_PAGES_RATE, RESPONSE_RATE_ALL_AGENTS, RESPONSE_RATE_PER_AGENT, RESPONSE_RESERVE_PER_AGENT,
};
use crate::store::rows::{StoredLeakyBucket, TrafficKind};

/// The member that sent a catch-up request, and whether the request is for a new position.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RequestOrigin {
    /// The member is requesting this position for the first time. The length of the history bounds the number
    /// of such requests.
    First(AgentId),
    /// Any request that is not the member's first for a new position, such as a repeated request or one for
    /// an unknown position.
    Repeat(AgentId),
}

impl RequestOrigin {
    pub(crate) fn agent(self) -> AgentId {
        let (RequestOrigin::First(agent) | RequestOrigin::Repeat(agent)) = self;
        agent
    }
}

/// The leaky buckets that limit catch-up responses to one agent.
#[derive(Clone, Copy, Debug, Default)]
struct AgentLeakyBuckets {
    own: LeakyBucket,
    /// Meters the responses sent to this agent while the budget shared by all agents was exhausted.
    reserve: LeakyBucket,
}

/// The byte budgets for catch-up responses: one per requesting agent, one for all agents together, and a pool
/// for positions requested for the first time. Only members of stored conversations can make requests.
#[derive(Debug, Default)]
pub(crate) struct ResponseBudget {
    agents: LiteMap<AgentId, AgentLeakyBuckets>,
    all_agents: LeakyBucket,
    first_pages: LeakyBucket,
}

impl ResponseBudget {
    /// Returns how many milliseconds a response to `origin` must wait for budget, or 0 if it can be sent now.
    pub(super) fn wait_ms(&mut self, origin: RequestOrigin, now_ms: u64) -> u64 {
        let all_ms = self
            .all_agents
            .wait_ms(RESPONSE_RATE_ALL_AGENTS.burst_ms(), now_ms);
        let agent_ms = self.agents.get_mut(&origin.agent()).map_or(0, |buckets| {
            let own_ms = buckets.own.wait_ms(RESPONSE_RATE_PER_AGENT.burst_ms(), now_ms);
            let reserve_ms = buckets
                .reserve
                .wait_ms(RESPONSE_RESERVE_PER_AGENT.burst_ms(), now_ms);
            own_ms.max(all_ms.min(reserve_ms))
        });
        agent_ms.min(self.pool_wait_ms(origin, now_ms))
    }

    /// Charges a response to the `first_pages` pool if it is for a first request and the pool has capacity,
    /// and otherwise to the requesting agent's budget.
    pub(crate) fn charge(&mut self, origin: RequestOrigin, bytes: u64, now_ms: u64) {
        if self.pool_wait_ms(origin, now_ms) == 0 {
            self.first_pages.add(FIRST_PAGES_RATE.cost_ms(bytes), now_ms);
            return;
        }
        let buckets = self.agents.entry(origin.agent()).or_default();
        buckets.own.add(RESPONSE_RATE_PER_AGENT.cost_ms(bytes), now_ms);
        // Overdraw the shared budget by at most one response, so that it recovers soon after an attack.
        if self
            .all_agents
            .wait_ms(RESPONSE_RATE_ALL_AGENTS.burst_ms(), now_ms)
            == 0
        {
            self.all_agents
                .add(RESPONSE_RATE_ALL_AGENTS.cost_ms(bytes), now_ms);
        } else {
            buckets
                .reserve
                .add(RESPONSE_RESERVE_PER_AGENT.cost_ms(bytes), now_ms);
        }
    }

    /// Appends the current level of every bucket to `buckets`, so that it can be persisted.
    pub(crate) fn export_buckets(&mut self, buckets: &mut Vec<StoredLeakyBucket>, now_ms: u64) {
        let mut list = |budget, agent_id, bucket: &mut LeakyBucket| {
            buckets.push(StoredLeakyBucket {
                agent_id,
                ..StoredLeakyBucket::for_budget_total(budget, bucket.wait_ms(0, now_ms))
            });
        };
        list(TrafficKind::Answers, None, &mut self.all_agents);
        list(TrafficKind::FirstPages, None, &mut self.first_pages);
        for (agent, buckets) in &mut self.agents {
            list(TrafficKind::Answers, Some(*agent), &mut buckets.own);
            list(TrafficKind::AnswerReserve, Some(*agent), &mut buckets.reserve);
        }
    }

    /// Restores a persisted bucket level that was measured at `counted_ms`. Ignores buckets that belong to
    /// other budgets.
    pub(crate) fn restore(&mut self, stored: &StoredLeakyBucket, counted_ms: u64) {
        let bucket = match (stored.budget, stored.agent_id) {
            (TrafficKind::Answers, None) => &mut self.all_agents,
            (TrafficKind::FirstPages, None) => &mut self.first_pages,
            (TrafficKind::Answers, Some(agent)) => &mut self.agents.entry(agent).or_default().own,
            (TrafficKind::AnswerReserve, Some(agent)) => &mut self.agents.entry(agent).or_default().reserve,
            _ => return,
        };
        bucket.add(stored.level_ms, counted_ms);
    }

    fn pool_wait_ms(&mut self, origin: RequestOrigin, now_ms: u64) -> u64 {
        match origin {
            RequestOrigin::First(_) => self.first_pages.wait_ms(FIRST_PAGES_RATE.burst_ms(), now_ms),
            RequestOrigin::Repeat(_) => u64::MAX,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_agent_that_exhausts_the_shared_pool_does_not_use_up_another_agents_budget() {
        let mallory = AgentId::from_bytes([1; 16]);
        let bob = AgentId::from_bytes([2; 16]);
        let mut budget = ResponseBudget::default();
        let mut bytes = 0;
        while budget.wait_ms(RequestOrigin::First(mallory), 0) == 0 {
            budget.charge(RequestOrigin::First(mallory), 1 << 20, 0);
            bytes += 1 << 20;
        }
        // Each of the two budgets can be overdrawn by one response.
        assert_eq!(
            bytes,
            FIRST_PAGES_RATE.burst_bytes + RESPONSE_RATE_PER_AGENT.burst_bytes + (2 << 20)
        );
        assert_eq!(budget.wait_ms(RequestOrigin::First(bob), 0), 0);
        assert_eq!(budget.wait_ms(RequestOrigin::Repeat(bob), 0), 0);
    }
}
