//! Maps each agent to its *party*: its user if it has one, and otherwise the agent itself (decision 0065).
//!
//! Blocks and quotas apply to a party, because clearing a browser's data would otherwise lift a block and
//! reset a quota.

use conclave_crypto::{AgentId, PrincipalId};
use litemap::LiteMap;

use crate::engine::topics::WatchedConversationTable;
pub(crate) use crate::store::rows::Party;

/// Maps each device that is a member of a watched conversation to its user.
#[derive(Debug, Default)]
pub(super) struct DeviceUserMap {
    /// Each device's user. A value is `None` only temporarily, during [`rebuild`](Self::rebuild).
    users: LiteMap<AgentId, Option<PrincipalId>>,
}

impl DeviceUserMap {
    /// Rebuilds the map from all watched conversations. The local agent remains a party of its own, so that
    /// its posts do not count against its user's quota.
    pub(super) fn rebuild(&mut self, topics: &WatchedConversationTable, local: &AgentId) {
        // Reset the values in place, because refilling an empty map in this order would take quadratic time.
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

    pub(super) fn party_for(&self, agent: &AgentId) -> Party {
        let user = self.users.get(agent).copied().flatten();
        user.map_or(Party::Agent(*agent), Party::User)
    }

    pub(super) fn devices(&self) -> impl Iterator<Item = &AgentId> {
        self.users.keys()
    }
}
