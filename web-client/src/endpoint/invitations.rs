//! Shows the host its invitations, contacts and used-up quotas, and passes its choices to the engine. `ts/endpoint/opening/invitations.ts` has the types.

use conclave_conversation::address::{Destination, agent_address, canonical_address};
use conclave_conversation::engine::{
    Accept, CacheEvent, Choice, Effect, PendingInvitation, Policy, Standing, Step,
};
use conclave_conversation::membership::Membership;
use conclave_conversation::store::Transition;
use conclave_conversation::values::ConversationId;
use conclave_crypto::AgentId;
use futures_channel::oneshot;
use serde_json::{Value, json};
use wasm_bindgen::prelude::*;

use super::driver::{Driver, Message};
use super::handle::{Handle, address_failure};
use super::summaries;
use super::views::{addresses, member_addresses};
use crate::codes::Code;
use crate::events::Event;
use crate::failure::Failure;
use crate::platform::to_js;
use crate::transport::query;

/// How many envelopes at the start of a topic are searched for the first post.
const PREVIEW_ENVELOPES_MAX: u32 = 4;

#[wasm_bindgen]
extern "C" {
    /// `Policy` in `ts/owner/settings.ts`.
    pub(super) type JsPolicy;

    #[wasm_bindgen(method, getter, js_name = admitsAll)]
    fn admits_all(this: &JsPolicy) -> bool;

    #[wasm_bindgen(method, getter, js_name = hasRule)]
    fn has_rule(this: &JsPolicy) -> bool;

    #[wasm_bindgen(method, getter, js_name = knownBytes)]
    fn known_bytes(this: &JsPolicy) -> Option<f64>;

    #[wasm_bindgen(method, getter, js_name = strangerBytes)]
    fn stranger_bytes(this: &JsPolicy) -> Option<f64>;

    #[wasm_bindgen(method, getter, js_name = allStrangersBytes)]
    fn all_strangers_bytes(this: &JsPolicy) -> Option<f64>;

    #[wasm_bindgen(method, getter)]
    fn sleeps(this: &JsPolicy) -> bool;
}

impl JsPolicy {
    pub(super) fn parse(&self) -> Policy {
        let default = Policy::default();
        let strangers_bytes = self
            .all_strangers_bytes()
            .map_or(default.strangers_bytes, |bytes| bytes as u64);
        Policy {
            accept: if self.admits_all() {
                Accept::WhileRoom
            } else if self.has_rule() {
                Accept::OnlyChosen
            } else {
                Accept::Nobody
            },
            contact_bytes: self
                .known_bytes()
                .map_or(default.contact_bytes, |bytes| bytes as u64),
            beginner_bytes: self
                .stranger_bytes()
                .map_or(default.beginner_bytes, |bytes| bytes as u64),
            strangers_bytes,
            strangers_bytes_per_day: strangers_bytes
                / (default.strangers_bytes / default.strangers_bytes_per_day),
            sleeps: self.sleeps(),
            ..default
        }
    }
}

/// An invitation and its `InvitationEvent`. The event is kept, because the engine forgets the members of an invitation that it drops.
pub(super) type WaitingInvitation = (ConversationId, Event);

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
                .filter_map(|view| driver.invitation_event(&view))
                .collect();
            to_js(&events)
        })
        .await
    }

    /// Lists the known and the blocked agents, or the one at an address.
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

    /// Stores a choice: `accept` or `admit` for a conversation; `know`, `block` or `unblock` for an agent.
    pub async fn choose(&self, choice: String, address: String) -> Result<(), Failure> {
        let Some(choice) = self.resolve_choice(&choice, address).await? else {
            return Ok(());
        };
        let (answer, stored) = oneshot::channel();
        self.inbox.send(Message::Choose(Box::new(choice), answer));
        stored.await.map_err(|_| self.ended())?
    }
}

impl Handle {
    /// Returns `None` for an invitation that is gone.
    async fn resolve_choice(&self, choice: &str, address: String) -> Result<Option<Choice>, Failure> {
        if choice == "admit" {
            // No card is pinned here: a rule may admit any number of strangers.
            let invitation = self.at_address(address, |driver, address| {
                Some(driver.invitation_at(address)?.membership.clone())
            });
            return Ok(invitation
                .await?
                .map(|members| Choice::Admit(*members.conversation_id())));
        }
        let destination =
            Destination::parse(&address, self.card.agent_name()).map_err(|error| address_failure(&error))?;
        let membership = self.look_up(&destination).await?;
        let allowed = self.refuse_forgotten(*membership.conversation_id()).await;
        self.unpin_if_forgotten(&destination, allowed).await?;
        let card = |name| membership.card_named(name).cloned();
        Ok(match (choice, destination.others()) {
            ("accept", _) => Some(Choice::Accept(membership)),
            ("know", [name]) => card(name).map(Choice::Know),
            ("block", [name]) => card(name).map(Choice::Block),
            ("unblock", [name]) => card(name).map(Choice::Unblock),
            _ => {
                return Err(Failure::new(
                    Code::InvalidAddress,
                    "an agent's address is `agent:NAME`",
                ));
            }
        })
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

    /// Reports each invitation that began or ceased to wait, and updates the standings that mark deliveries.
    pub(super) fn report_invitations(&mut self) {
        let mut standings = self.engine.standings();
        if self.engine.is_lazy() {
            // The author of a waiting delivery may be unloaded by now.
            let (before, deliveries) = (self.shared.standings.take(), self.shared.deliveries.borrow());
            let is_needed = |(agent, _): &(AgentId, _)| {
                deliveries.has_from(agent) && standings.iter().all(|(known, _)| known != agent)
            };
            standings.extend(before.into_iter().filter(is_needed).collect::<Vec<_>>());
        }
        self.shared.standings.replace(standings);

        let mut ended = std::mem::take(&mut self.waiting_invitations);
        for view in self
            .engine
            .pending_invitations()
            .filter(|view| !view.is_read && !view.is_signed)
        {
            let id = *view.membership.conversation_id();
            if let Some(index) = ended.iter().position(|(reported, _)| *reported == id) {
                self.waiting_invitations.push(ended.remove(index));
            } else if let Some(event) = self.invitation_event(&view) {
                self.observer.emit(&event);
                self.waiting_invitations.push((id, event));
            }
        }
        for (_, mut event) in ended {
            if let Event::Invitation { is_waiting, .. } = &mut event {
                *is_waiting = false;
            }
            self.observer.emit(&event);
        }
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

    /// The members of the conversation or invitation at a canonical address.
    pub(super) fn loaded_membership(&self, address: &str) -> Option<&Membership> {
        self.locate(address)
            .or_else(|| Some(self.invitation_at(address)?.membership))
    }

    fn invitation_at(&self, address: &str) -> Option<PendingInvitation<'_>> {
        let mut invitations = self.engine.pending_invitations();
        invitations
            .find(|view| canonical_address(view.membership, &self.local_id).as_deref() == Some(address))
    }

    /// `None` only if the local agent or the beginner is no member, and the engine refuses such an invitation.
    fn invitation_event(&self, view: &PendingInvitation<'_>) -> Option<Event> {
        Some(Event::Invitation {
            address: canonical_address(view.membership, &self.local_id)?,
            from: addresses(view.membership, &[view.beginner]).pop()?,
            members: member_addresses(view.membership),
            is_waiting: !view.is_read,
        })
    }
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

/// `Contact` in `ts/rules/types.ts`.
pub(super) fn contact_json(agent: &str, standing: Standing, used_bytes: u64, quota_bytes: u64) -> Value {
    json!({ "agent": agent, "standing": standing_name(standing), "usedBytes": used_bytes, "quotaBytes": quota_bytes })
}

/// `Standing` in `ts/rules/types.ts`.
pub(super) fn standing_name(standing: Standing) -> &'static str {
    match standing {
        Standing::Known => "known",
        Standing::Stranger => "stranger",
        Standing::Blocked => "blocked",
    }
}
