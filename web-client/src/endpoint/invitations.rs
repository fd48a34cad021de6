//! Shows the host its *invitations*: the conversations that strangers have begun. `ts/endpoint/opening/invitations.ts` has the types.

use conclave_conversation::address::{agent_address, canonical_address};
use conclave_conversation::engine::{CacheEvent, Effect, PendingInvitation, Standing, Step};
use conclave_conversation::membership::Membership;
use conclave_conversation::store::Transition;
use conclave_crypto::AgentId;
use serde_json::{Value, json};
use wasm_bindgen::prelude::*;

use super::driver::Driver;
use super::handle::Handle;
use super::summaries;
use super::views::{addresses, member_addresses};
use crate::events::Event;
use crate::failure::Failure;
use crate::platform::to_js;
use crate::transport::query;

/// How many envelopes at the start of a topic are searched for the first post. Each member that begins the group
/// at the same moment can put about four before it.
const PREVIEW_ENVELOPES_MAX: u32 = 16;

#[wasm_bindgen]
impl Handle {
    /// Lists the invitations.
    #[wasm_bindgen(unchecked_return_type = "import('./wasm/results.js').RawInvitation[]")]
    pub async fn invitations(&self) -> Result<JsValue, Failure> {
        if self.store.answers_at_once() {
            return self.list_summaries(summaries::invitation).await;
        }
        self.with_driver(|driver| {
            // A group that has begun outlasts a block of its beginner, but the owner has decided.
            let invitations = driver
                .engine
                .pending_invitations()
                .filter(|view| driver.engine.standing(&view.beginner) != Standing::Blocked);
            let events: Vec<Event> = invitations
                .filter_map(|view| invitation_event(&view, &driver.local_id))
                .collect();
            to_js(&events)
        })
        .await
    }

    /// Fetches the content that the beginner of the invitation at this canonical address has proposed, or `null`.
    #[wasm_bindgen(unchecked_return_type = "import('./rules/types.js').Content | null")]
    pub async fn preview(&self, address: String) -> Result<JsValue, Failure> {
        let invitation = self.at_address(address, |driver, address| {
            let view = driver.invitation_at(address)?;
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
        self.in_conversation(id, move |driver| {
            let first = stored
                .into_iter()
                .find_map(|stored| driver.engine.preview(&id, &stored.envelope?.group_message?.data));
            first.map_or(JsValue::NULL, |post| to_js(&post.content))
        })
        .await
    }

    /// Lists the devices among the members of the conversation or invitation at this canonical address, each with the hash of
    /// its user's id. The signed cards have these, so a stranger's invitation causes no lookup, and pins no card.
    #[wasm_bindgen(unchecked_return_type = "[import('./rules/types.js').AgentAddress, string][]")]
    pub async fn principals(&self, address: String) -> Result<JsValue, Failure> {
        self.at_address(address, |driver, address| {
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
    /// Reports each invitation that began or ceased to wait.
    pub(super) fn report_invitations(&mut self) {
        let waiting = self
            .engine
            .pending_invitations()
            .filter(|view| !view.is_read && !view.is_signed);
        let local_id = &self.local_id;
        let described = waiting.map(|view| {
            (*view.membership.conversation_id(), move || {
                invitation_event(&view, local_id)
            })
        });
        self.waiting_invitations
            .update(described, |event| self.observer.emit(event));
    }

    /// The members of the conversation or invitation at a canonical address.
    pub(super) fn loaded_membership(&self, address: &str) -> Option<&Membership> {
        self.locate(address)
            .or_else(|| Some(self.invitation_at(address)?.membership))
    }

    pub(super) fn invitation_at(&self, address: &str) -> Option<PendingInvitation<'_>> {
        let mut invitations = self.engine.pending_invitations();
        invitations
            .find(|view| canonical_address(view.membership, &self.local_id).as_deref() == Some(address))
    }
}

/// `None` only if the local agent or the beginner is no member, and the engine refuses such an invitation.
fn invitation_event(view: &PendingInvitation<'_>, local_id: &AgentId) -> Option<Event> {
    Some(Event::Invitation {
        address: canonical_address(view.membership, local_id)?,
        from: addresses(view.membership, &[view.beginner]).pop()?,
        members: member_addresses(view.membership),
        is_waiting: !view.is_read,
    })
}

/// Whether a step may have changed an invitation or a standing. Most steps do not, and comparing all invitations takes time.
pub(super) fn changes_invitations(step: &Step) -> bool {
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
            &Effect::InvitationWaits { .. }
                | &Effect::Quota { .. }
                | &Effect::Watch { .. }
                | &Effect::Cache(CacheEvent::Loaded(_))
        )
    };
    step.transitions.iter().any(changes_row) || step.effects.iter().any(changes_reading)
}
