//! Maps each agent to its *party*: its user if it has one, and otherwise itself. Blocks and quotas apply to a party
//! (decision 0065).
//!
//! Otherwise clearing a browser would end a block and renew a quota.

use conclave_crypto::{AgentId, PrincipalId};
use litemap::LiteMap;

use crate::engine::topics::Topics;
pub(crate) use crate::store::rows::Party;

/// The users of the devices that are members of any entry.
#[derive(Debug, Default)]
pub(super) struct Parties {
    /// A value is `None` only during [`read`](Self::read).
    users: LiteMap<AgentId, Option<PrincipalId>>,
}

impl Parties {
    /// Reads all entries again. The local agent stays a party of its own, so that its posts use up no quota of its user.
    pub(super) fn read(&mut self, topics: &Topics, local: &AgentId) {
        // Filling an empty map in this order would take quadratic time.
        for (_, user) in &mut self.users {
            *user = None;
        }
        for watched in topics.iter() {
            for card in watched.membership().cards() {
                if let Some(user) = card.user().filter(|_| card.agent_id() != *local) {
                    self.users.insert(card.agent_id(), Some(user));
                }
            }
        }
        self.users.retain(|_, user| user.is_some());
    }

    pub(super) fn of(&self, agent: &AgentId) -> Party {
        let user = self.users.get(agent).copied().flatten();
        user.map_or(Party::Agent(*agent), Party::User)
    }

    pub(super) fn devices(&self) -> impl Iterator<Item = &AgentId> {
        self.users.keys()
    }
}
