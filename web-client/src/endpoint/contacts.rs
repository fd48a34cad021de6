//! Reports *contacts* (known or blocked agents) and exhausted storage quotas to the host application.

use conclave_conversation::address::agent_address;
use conclave_conversation::engine::ContactStatus;
use conclave_conversation::values::ConversationId;
use conclave_crypto::AgentId;
use serde_json::{Value, json};
use wasm_bindgen::prelude::*;

use super::driver::Driver;
use super::endpoint_handle::EndpointHandle;
use super::state_reporting::addresses;
use super::summary_listing;
use crate::events::Event;
use crate::failure::Failure;
use crate::platform::to_js;

#[wasm_bindgen]
impl EndpointHandle {
    /// Lists all known and blocked agents, or only the one at `address` if that is given.
    #[wasm_bindgen(unchecked_return_type = "import('./rules/types.js').Contact[]")]
    pub async fn contacts(&self, address: Option<String>) -> Result<JsValue, Failure> {
        match address {
            Some(address) => {
                self.with_conversation_at(address, |driver, address| driver.contacts(Some(address)))
                    .await
            }
            None if self.store.supports_sync_reads() => {
                self.list_summaries(summary_listing::summary_to_contact_json)
                    .await
            }
            None => self.with_driver(|driver| driver.contacts(None)).await,
        }
    }
}

impl Driver {
    fn contacts(&self, only: Option<&str>) -> JsValue {
        let contacts = self.engine.contacts().filter_map(|view| {
            let agent = agent_address(view.card.agent_name());
            only.is_none_or(|only| only == agent)
                .then(|| contact_json(&agent, view.contact_status, view.used_bytes, view.quota_bytes))
        });
        to_js(&contacts.collect::<Value>())
    }

    /// Refreshes the shared copy of the contacts' statuses (known or blocked), which is used to label each
    /// delivery with its author's contact status.
    pub(super) fn update_contact_statuses(&self) {
        let mut statuses = self.engine.contact_statuses();
        if self.engine.is_lazy() {
            // Keep the contact statuses of authors with queued deliveries, because the engine may have
            // unloaded them by now.
            let before = self.shared.contact_statuses.take();
            let deliveries = self.shared.deliveries.borrow();
            let is_needed = |(agent, _): &(AgentId, _)| {
                deliveries.has_delivery_from(agent) && statuses.iter().all(|(known, _)| known != agent)
            };
            statuses.extend(before.into_iter().filter(is_needed).collect::<Vec<_>>());
        }
        self.shared.contact_statuses.replace(statuses);
    }

    pub(super) fn report_quota_status(&self, id: &ConversationId, used_up_by: Option<AgentId>) {
        if let Some((address, membership)) = self.address_and_members(id) {
            let used_up_by = addresses(membership, used_up_by.as_slice()).pop();
            self.observer.emit(&Event::Quota { address, used_up_by });
        }
    }

    pub(super) fn report_member_quota_full(&self, id: &ConversationId, member: AgentId) {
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
pub(super) fn contact_json(
    agent: &str,
    contact_status: ContactStatus,
    used_bytes: u64,
    quota_bytes: u64,
) -> Value {
    json!({ "agent": agent, "contactStatus": contact_status_name(contact_status), "usedBytes": used_bytes, "quotaBytes": quota_bytes })
}

/// Returns the string form of a `ContactStatus`, as declared in `ts/rules/types.ts`.
pub(super) fn contact_status_name(contact_status: ContactStatus) -> &'static str {
    match contact_status {
        ContactStatus::Known => "known",
        ContactStatus::Stranger => "stranger",
        ContactStatus::Blocked => "blocked",
    }
}
