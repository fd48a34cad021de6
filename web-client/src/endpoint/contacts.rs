//! Reports *contacts* (known or blocked agents) and exhausted storage quotas to the host application.

use conclave_conversation::address::agent_address;
use conclave_conversation::engine::Standing;
use conclave_conversation::values::ConversationId;
use conclave_crypto::AgentId;
use serde_json::{Value, json};
use wasm_bindgen::prelude::*;

use super::driver::Driver;
use super::handle::Handle;
use super::summaries;
use super::views::addresses;
use crate::events::Event;
use crate::failure::Failure;
use crate::platform::to_js;

#[wasm_bindgen]
impl Handle {
    /// Lists all known and blocked agents, or only the one at `address` if that is given.
    #[wasm_bindgen(unchecked_return_type = "import('./rules/types.js').Contact[]")]
    pub async fn contacts(&self, address: Option<String>) -> Result<JsValue, Failure> {
        match address {
            Some(address) => {
                self.at_address(address, |driver, address| driver.contacts(Some(address)))
                    .await
            }
            None if self.store.answers_at_once() => self.list_summaries(summaries::contact).await,
            None => self.with_driver(|driver| driver.contacts(None)).await,
        }
    }
}

impl Driver {
    fn contacts(&self, only: Option<&str>) -> JsValue {
        let contacts = self.engine.contacts().filter_map(|view| {
            let agent = agent_address(view.card.agent_name());
            only.is_none_or(|only| only == agent)
                .then(|| contact_json(&agent, view.standing, view.used_bytes, view.quota_bytes))
        });
        to_js(&contacts.collect::<Value>())
    }

    /// Refreshes the shared copy of the contacts' standings (known or blocked), which is used to label each
    /// delivery with its author's standing.
    pub(super) fn update_standings(&self) {
        let mut standings = self.engine.standings();
        if self.engine.is_lazy() {
            // Keep the standings of authors with queued deliveries, because the engine may have unloaded them
            // by now.
            let before = self.shared.standings.take();
            let deliveries = self.shared.deliveries.borrow();
            let is_needed = |(agent, _): &(AgentId, _)| {
                deliveries.has_from(agent) && standings.iter().all(|(known, _)| known != agent)
            };
            standings.extend(before.into_iter().filter(is_needed).collect::<Vec<_>>());
        }
        self.shared.standings.replace(standings);
    }

    pub(super) fn report_quota(&self, id: &ConversationId, used_up_by: Option<AgentId>) {
        if let Some((address, membership)) = self.address_and_members(id) {
            let used_up_by = addresses(membership, used_up_by.as_slice()).pop();
            self.observer.emit(&Event::Quota { address, used_up_by });
        }
    }

    pub(super) fn report_full_member(&self, id: &ConversationId, member: AgentId) {
        if let Some((address, membership)) = self.address_and_members(id)
            && let Some(member) = addresses(membership, &[member]).pop()
        {
            self.observer.emit(&Event::MemberFull {
                address,
                member,
                is_full: true,
            });
        }
    }
}

/// Builds the JSON for a `Contact`, as declared in `ts/rules/types.ts`.
pub(super) fn contact_json(agent: &str, standing: Standing, used_bytes: u64, quota_bytes: u64) -> Value {
    json!({ "agent": agent, "contactStatus": standing_name(standing), "usedBytes": used_bytes, "quotaBytes": quota_bytes })
}

/// Returns the string form of a `ContactStatus`, as declared in `ts/rules/types.ts`.
pub(super) fn standing_name(standing: Standing) -> &'static str {
    match standing {
        Standing::Known => "known",
        Standing::Stranger => "stranger",
        Standing::Blocked => "blocked",
    }
}
