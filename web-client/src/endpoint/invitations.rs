//! Reports *invitations* (conversations started by strangers) to the host application. The types are in
//! `ts/endpoint/opening/invitations.ts`.

use conclave_conversation::address::{agent_address, canonical_address};
use conclave_conversation::engine::{CacheEvent, ContactStatus, Effect, EngineStep, PendingInvitation};
use conclave_conversation::membership::Membership;
use conclave_conversation::store::Transition;
use conclave_crypto::AgentId;
use serde_json::{Value, json};
use wasm_bindgen::prelude::*;

use super::driver::Driver;
use super::endpoint_handle::EndpointHandle;
use super::state_reporting::{addresses, member_addresses};
use super::summary_listing;
use crate::events::Event;
use crate::failure::Failure;
use crate::platform::to_js;
use crate::transport::query;

/// The number of envelopes at the start of a topic to search for an invitation's first post. Each member that
/// starts the same group concurrently can publish about four envelopes ahead of that post.
const PREVIEW_ENVELOPES_MAX: u32 = 16;

#[wasm_bindgen]
impl EndpointHandle {
    /// Lists the pending invitations: the conversations started by strangers who are not blocked.
    #[wasm_bindgen(unchecked_return_type = "import('./wasm/result_types.js').RawInvitation[]")]
    pub async fn invitations(&self) -> Result<JsValue, Failure> {
        if self.store.supports_sync_reads() {
            return self
                .list_summaries(summary_listing::summary_to_invitation_json)
                .await;
        }
        self.with_driver(|driver| {
            // The engine keeps a group in which it has signed a post even after its initiator is blocked.
            // Hide that group's invitation, because the user has answered it by blocking the initiator.
            let invitations = driver
                .engine
                .pending_invitations()
                .filter(|view| driver.engine.contact_status(&view.initiator) != ContactStatus::Blocked);
            let events: Vec<Event> = invitations
                .filter_map(|view| invitation_event(&view, &driver.local_id))
                .collect();
            to_js(&events)
        })
        .await
    }

    /// Fetches the content of the first post proposed for the invitation at this canonical address. Returns
    /// `null` if it is unavailable.
    #[wasm_bindgen(unchecked_return_type = "import('./rules/types.js').Content | null")]
    pub async fn fetch_invitation_preview(&self, address: String) -> Result<JsValue, Failure> {
        let invitation = self.with_conversation_at(address, |driver, address| {
            let view = driver.find_invitation(address)?;
            Some((*view.membership.conversation_id(), view.topic?))
        });
        let Some((id, topic)) = invitation.await? else {
            return Ok(JsValue::NULL);
        };
        let stored = query(
            &self.registry.transport,
            topic.as_bytes(),
            0,
            PREVIEW_ENVELOPES_MAX,
        )
        .await;
        self.with_conversation(id, move |driver| {
            let first = stored.into_iter().find_map(|stored| {
                driver
                    .engine
                    .preview_invitation(&id, &stored.envelope?.group_message?.data)
            });
            first.map_or(JsValue::NULL, |post| to_js(&post.content))
        })
        .await
    }

    /// Lists the devices that are members of the conversation or invitation at this canonical address, each
    /// with the hash of its user's id. The data comes from the members' signed agent cards, so a stranger's
    /// invitation triggers no Registry lookup and pins no card.
    #[wasm_bindgen(unchecked_return_type = "[import('./rules/types.js').AgentAddress, string][]")]
    pub async fn member_principals(&self, address: String) -> Result<JsValue, Failure> {
        self.with_conversation_at(address, |driver, address| {
            let cards = driver
                .loaded_membership(address)
                .map_or(&[][..], Membership::cards);
            let devices = cards.iter().filter_map(|card| {
                Some(json!([
                    agent_address(card.agent_name()),
                    card.user()?.to_string()
                ]))
            });
            to_js(&devices.collect::<Value>())
        })
        .await
    }
}

impl Driver {
    /// Emits an event for each invitation that has started or stopped waiting for a decision.
    pub(super) fn report_invitations(&mut self) {
        let waiting = self
            .engine
            .pending_invitations()
            .filter(|view| !view.should_read && !view.is_signed);
        let local_id = &self.local_id;
        let described = waiting.map(|view| {
            (*view.membership.conversation_id(), move || {
                invitation_event(&view, local_id)
            })
        });
        self.waiting_invitations
            .update(described, |event| self.observer.emit(event));
    }

    /// Returns the membership of the loaded conversation or invitation at a canonical address.
    pub(super) fn loaded_membership(&self, address: &str) -> Option<&Membership> {
        self.find_membership(address)
            .or_else(|| Some(self.find_invitation(address)?.membership))
    }

    pub(super) fn find_invitation(&self, address: &str) -> Option<PendingInvitation<'_>> {
        let mut invitations = self.engine.pending_invitations();
        invitations
            .find(|view| canonical_address(view.membership, &self.local_id).as_deref() == Some(address))
    }
}

/// Builds the event that describes an invitation. Returns `None` only if the local agent or the inviter is
/// not a member, which cannot happen because the engine rejects such invitations.
fn invitation_event(view: &PendingInvitation<'_>, local_id: &AgentId) -> Option<Event> {
    Some(Event::Invitation {
        address: canonical_address(view.membership, local_id)?,
        from: addresses(view.membership, &[view.initiator]).pop()?,
        members: member_addresses(view.membership),
        is_waiting: !view.should_read,
    })
}

/// Returns whether a step may have changed an invitation or a contact's status. Most steps do not, and can
/// skip the costly comparison of all invitations.
pub(super) fn changes_invitations(step: &EngineStep) -> bool {
    let changes_row = |transition| {
        matches!(
            transition,
            &Transition::WatchConversation(_)
                | &Transition::UnwatchConversation(_)
                | &Transition::ForgetConversation(_)
        )
    };
    let changes_reading = |effect| {
        matches!(
            effect,
            &Effect::InvitationPending { .. }
                | &Effect::Quota { .. }
                | &Effect::Watch { .. }
                | &Effect::Cache(CacheEvent::Loaded(_))
        )
    };
    step.transitions.iter().any(changes_row) || step.effects.iter().any(changes_reading)
}
