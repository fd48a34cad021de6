//! Limits the bytes of catch-up answers that each other agent gets (decision 0024). Start at `AnswerBudget::wait_ms`.
//!
//! A short request causes a long answer, and the deployment charges the agent that publishes it.

use conclave_crypto::AgentId;
use litemap::LiteMap;

use crate::engine::io::LeakyBucket;
use crate::engine::io::limits::{
    ANSWER_RESERVE_PER_AGENT, ANSWERS_OF_ALL_AGENTS, ANSWERS_PER_AGENT, FIRST_PAGES,
};
use crate::store::rows::{Budget, StoredBucket};

/// The member that asked for an answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Asker {
    /// It asks about this position for the first time. The history's length limits such requests.
    First(AgentId),
    /// Any other request.
    Again(AgentId),
}

impl Asker {
    pub(crate) fn agent(self) -> AgentId {
        let (Asker::First(agent) | Asker::Again(agent)) = self;
        agent
    }
}

/// One agent's leaky buckets.
#[derive(Clone, Copy, Debug, Default)]
struct AgentBuckets {
    own: LeakyBucket,
    /// For the answers that it got while all agents together were over their budget.
    reserve: LeakyBucket,
}

/// The budget of each agent that has asked, their total, and the pool for first pages. Only members of stored
/// conversations can ask.
#[derive(Debug, Default)]
pub(crate) struct AnswerBudget {
    agents: LiteMap<AgentId, AgentBuckets>,
    all_agents: LeakyBucket,
    first_pages: LeakyBucket,
}

impl AnswerBudget {
    /// How many milliseconds an answer must wait.
    pub(super) fn wait_ms(&mut self, asker: Asker, now_ms: u64) -> u64 {
        let all_ms = self.all_agents.wait_ms(ANSWERS_OF_ALL_AGENTS.burst_ms(), now_ms);
        let agent_ms = self.agents.get_mut(&asker.agent()).map_or(0, |buckets| {
            let own_ms = buckets.own.wait_ms(ANSWERS_PER_AGENT.burst_ms(), now_ms);
            let reserve_ms = buckets
                .reserve
                .wait_ms(ANSWER_RESERVE_PER_AGENT.burst_ms(), now_ms);
            own_ms.max(all_ms.min(reserve_ms))
        });
        agent_ms.min(self.pool_wait_ms(asker, now_ms))
    }

    /// Charges for an answer: to the pool if that pays for it and has room, and otherwise to the agent.
    pub(crate) fn charge(&mut self, asker: Asker, bytes: u64, now_ms: u64) {
        if self.pool_wait_ms(asker, now_ms) == 0 {
            self.first_pages.add(FIRST_PAGES.cost_ms(bytes), now_ms);
            return;
        }
        let buckets = self.agents.entry(asker.agent()).or_default();
        buckets.own.add(ANSWERS_PER_AGENT.cost_ms(bytes), now_ms);
        // The total is crossed by one answer at most, so it has room again soon after an attack.
        if self.all_agents.wait_ms(ANSWERS_OF_ALL_AGENTS.burst_ms(), now_ms) == 0 {
            self.all_agents.add(ANSWERS_OF_ALL_AGENTS.cost_ms(bytes), now_ms);
        } else {
            buckets
                .reserve
                .add(ANSWER_RESERVE_PER_AGENT.cost_ms(bytes), now_ms);
        }
    }

    /// Appends the levels of all buckets.
    pub(crate) fn list(&mut self, buckets: &mut Vec<StoredBucket>, now_ms: u64) {
        let mut list = |budget, agent_id, bucket: &mut LeakyBucket| {
            buckets.push(StoredBucket {
                agent_id,
                ..StoredBucket::total(budget, bucket.wait_ms(0, now_ms))
            });
        };
        list(Budget::Answers, None, &mut self.all_agents);
        list(Budget::FirstPages, None, &mut self.first_pages);
        for (agent, buckets) in &mut self.agents {
            list(Budget::Answers, Some(*agent), &mut buckets.own);
            list(Budget::AnswerReserve, Some(*agent), &mut buckets.reserve);
        }
    }

    /// Restores a level that was counted at `counted_ms`, if it is one of these budgets'.
    pub(crate) fn restore(&mut self, stored: &StoredBucket, counted_ms: u64) {
        let bucket = match (stored.budget, stored.agent_id) {
            (Budget::Answers, None) => &mut self.all_agents,
            (Budget::FirstPages, None) => &mut self.first_pages,
            (Budget::Answers, Some(agent)) => &mut self.agents.entry(agent).or_default().own,
            (Budget::AnswerReserve, Some(agent)) => &mut self.agents.entry(agent).or_default().reserve,
            _ => return,
        };
        bucket.add(stored.level_ms, counted_ms);
    }

    fn pool_wait_ms(&mut self, asker: Asker, now_ms: u64) -> u64 {
        match asker {
            Asker::First(_) => self.first_pages.wait_ms(FIRST_PAGES.burst_ms(), now_ms),
            Asker::Again(_) => u64::MAX,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_agent_that_empties_the_pool_leaves_every_other_agent_its_own_budget() {
        let mallory = AgentId::from_bytes([1; 16]);
        let bob = AgentId::from_bytes([2; 16]);
        let mut budget = AnswerBudget::default();
        let mut bytes = 0;
        while budget.wait_ms(Asker::First(mallory), 0) == 0 {
            budget.charge(Asker::First(mallory), 1 << 20, 0);
            bytes += 1 << 20;
        }
        // Each of the two budgets may be crossed by one answer.
        assert_eq!(
            bytes,
            FIRST_PAGES.burst_bytes + ANSWERS_PER_AGENT.burst_bytes + (2 << 20)
        );
        assert_eq!(budget.wait_ms(Asker::First(bob), 0), 0);
        assert_eq!(budget.wait_ms(Asker::Again(bob), 0), 0);
    }
}
