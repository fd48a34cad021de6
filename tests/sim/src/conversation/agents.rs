//! Creates the simulation's fixed agents, once per thread.

use std::{cell::RefCell, rc::Rc};

use conclave_conversation::test_support::Agent;
use conclave_crypto::AgentId;

/// The maximum number of members of a conversation.
pub(super) const AGENTS_MAX: usize = 32;

std::thread_local! {
    static AGENTS: RefCell<Vec<Rc<Agent>>> = const { RefCell::new(Vec::new()) };
}

/// Returns the first `count` agents, creating them on first use.
pub(super) fn agents(count: usize) -> Vec<Rc<Agent>> {
    AGENTS.with_borrow_mut(|known| {
        while known.len() < count {
            known.push(Rc::new(Agent::new(known.len())));
        }
        known[..count].to_vec()
    })
}

pub(super) fn agent_number(agents: &[Rc<Agent>], id: &AgentId) -> Option<usize> {
    agents.iter().position(|agent| agent.id() == *id)
}
