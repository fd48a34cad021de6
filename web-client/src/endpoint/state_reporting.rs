//! Converts the engine's state to the events and conversation lists that JavaScript sees.

use conclave_conversation::address::{agent_address, canonical_address};
use conclave_conversation::engine::{
    AwaitedMessageKind, ConversationStall, ConversationStatus, ConversationView, Feed, PostProgress,
    PostStage, RecoveryPhase, RecoveryState,
};
use conclave_conversation::membership::Membership;
use conclave_conversation::values::{ConversationId, PostIntent};
use conclave_crypto::AgentId;
use serde_json::json;

use super::driver::Driver;
use crate::events::{self, ConversationState, Event, RecoveryProgress, StallDetails};

impl Driver {
    /// Emits a post's event. The content is passed to JavaScript only if the observer does not have it yet.
    pub(super) fn report_post(&self, post: &PostProgress) {
        for with_content in [false, true] {
            let event = self.post_event(post, with_content);
            if event.is_none_or(|event| self.observer.try_emit(&event)) {
                return;
            }
        }
    }

    pub(super) fn report_post_previews(&self, id: &ConversationId, posts: &[PostIntent]) {
        if let Some((address, _)) = self.address_and_members(id) {
            let event = |post| self.post_event(&PostProgress::unlocked(post, PostStage::Announced), true);
            let posts = posts.iter().filter_map(event).collect();
            self.observer.emit(&Event::Preview { address, posts });
        }
    }

    fn post_event(&self, post: &PostProgress, with_content: bool) -> Option<Event> {
        let intent = &post.intent;
        let (address, membership) = self.address_and_members(&intent.conversation_id)?;
        let is_own = |post_id| intent.author_agent_id == self.local_id && post_id == Some(intent.post_id);
        let mut stored_by = post.stored_by.clone();
        if is_own(self.engine.post_with_unsent_vote(&intent.conversation_id)) {
            stored_by.retain(|voter| *voter != self.local_id);
        }
        Some(Event::Post {
            address,
            hash: intent.hash().to_string(),
            post_id: intent.post_id.to_string(),
            author: agent_address(membership.card(&intent.author_agent_id)?.agent_name()),
            content: with_content.then(|| intent.content.as_str().to_owned()),
            stage: to_public_stage(post.stage),
            signed_by: addresses(membership, &post.signed_by),
            stored_by: addresses(membership, &stored_by),
            signatures_needed: if post.is_genesis {
                membership.len()
            } else {
                membership.quorum()
            },
            votes_needed: membership.quorum(),
            is_signing: is_own(self.engine.post_with_unsent_signature(&intent.conversation_id)),
        })
    }

    pub(super) fn report_conversation_status(&self, id: &ConversationId, status: ConversationStatus) {
        if let Some((address, _)) = self.address_and_members(id) {
            let (state, detail) = to_public_state(status);
            self.observer.emit(&Event::Conversation {
                address,
                state,
                detail,
            });
        }
    }

    /// Emits an event that describes what a stalled conversation is waiting for. `None` means that the stall
    /// has ended.
    pub(super) fn report_stall(&self, id: &ConversationId, stall: Option<&ConversationStall>) {
        if let Some((address, membership)) = self.address_and_members(id) {
            let waiting_for = stall.map(|stall| to_stall_wait(membership, stall));
            self.observer.emit(&Event::Stall { address, waiting_for });
        }
    }

    /// Emits an event with the progress of a conversation's recovery. `None` means that the recovery has
    /// ended.
    pub(super) fn report_recovery(&self, id: &ConversationId, recovery: Option<&RecoveryState>) {
        if let Some((address, membership)) = self.address_and_members(id) {
            let waiting_for = recovery.map(|state| to_recovery_wait(membership, state));
            self.observer.emit(&Event::Recovery { address, waiting_for });
        }
    }

    /// Builds the JSON for a `Conversation`, as declared in `ts/rules/types.ts`.
    pub(super) fn conversation_json(&self, view: &ConversationView<'_>) -> serde_json::Value {
        let (state, detail) = to_public_state(view.status);
        let id = view.membership.conversation_id();
        let mut conversation = json!({
            "address": canonical_address(view.membership, &self.local_id),
            "members": member_addresses(view.membership),
            "posts": view.records,
            "unfinished": view.unfinished,
            "isFromStranger": self.engine.is_stranger_feed(Feed::Conversation(*id)),
            "state": state,
            "detail": detail,
        });
        if self.engine.is_declined(id) {
            conversation["isDeclined"] = true.into();
        }
        conversation
    }

    /// Describes what the conversation at a canonical address is waiting for, as a `RawPendingMembers` (see
    /// `ts/wasm/result_types.ts`).
    pub(super) fn waiting_for_json(&self, address: &str) -> Option<serde_json::Value> {
        let membership = self.find_membership(address)?;
        let awaited = self.engine.pending_members(membership.conversation_id())?;
        Some(json!({
            "members": addresses(membership, &awaited.members),
            "for": to_public_waiting_for(awaited.waiting_for),
            "posts": Vec::from_iter(awaited.posts.iter().map(ToString::to_string)),
        }))
    }

    /// Returns a conversation's canonical address and membership, or `None` if the engine has dropped the
    /// conversation.
    pub(super) fn address_and_members(&self, id: &ConversationId) -> Option<(String, &Membership)> {
        let membership = self.engine.membership(id)?;
        Some((canonical_address(membership, &self.local_id)?, membership))
    }

    /// Returns the membership of the stored conversation at a canonical address.
    pub(super) fn find_membership(&self, address: &str) -> Option<&Membership> {
        let mut located = self.ids_by_address.borrow_mut();
        if let Some(id) = located.get(address) {
            return self.engine.membership(id);
        }
        let mut memberships = self.engine.conversations().map(|view| view.membership);
        let found = memberships
            .find(|membership| canonical_address(membership, &self.local_id).as_deref() == Some(address))?;
        located.insert(address.to_owned(), *found.conversation_id());
        Some(found)
    }
}

pub(super) fn addresses(membership: &Membership, members: &[AgentId]) -> Vec<String> {
    let cards = members.iter().filter_map(|member| membership.card(member));
    cards.map(|card| agent_address(card.agent_name())).collect()
}

/// Returns the addresses of all members, in canonical order.
pub(super) fn member_addresses(membership: &Membership) -> Vec<String> {
    membership.names().into_iter().map(agent_address).collect()
}

/// Returns a conversation's public state, and the reason if it is unavailable.
fn to_public_state(status: ConversationStatus) -> (ConversationState, Option<String>) {
    match status {
        ConversationStatus::Recovered => (ConversationState::Ready, None),
        ConversationStatus::Recovering { reason } => {
            (ConversationState::Unavailable, Some(reason.to_string()))
        }
    }
}

fn to_public_stage(stage: PostStage) -> events::PostStage {
    match stage {
        PostStage::Recorded => events::PostStage::Recorded,
        PostStage::Sent | PostStage::Announced => events::PostStage::Sent,
        PostStage::Proposed => events::PostStage::Proposed,
        PostStage::Stored => events::PostStage::Stored,
        PostStage::Certified => events::PostStage::Certified,
    }
}

fn to_public_waiting_for(waiting_for: AwaitedMessageKind) -> events::StallReason {
    match waiting_for {
        AwaitedMessageKind::Signatures => events::StallReason::Signatures,
        AwaitedMessageKind::Votes => events::StallReason::Votes,
        AwaitedMessageKind::Responses => events::StallReason::Answers,
        AwaitedMessageKind::ReanchorVotes => events::StallReason::ReanchorVotes,
        AwaitedMessageKind::Proposal => events::StallReason::Proposal,
    }
}

fn to_stall_wait(membership: &Membership, stall: &ConversationStall) -> StallDetails {
    StallDetails {
        waiting_for: to_public_waiting_for(stall.waiting_for),
        missing: addresses(membership, &stall.members),
        behind_another: stall.behind_another,
    }
}

fn to_recovery_wait(membership: &Membership, state: &RecoveryState) -> RecoveryProgress {
    RecoveryProgress {
        phase: match state.phase {
            RecoveryPhase::CatchUp => events::RecoveryPhase::CatchUp,
            RecoveryPhase::EveryMember => events::RecoveryPhase::EveryMember,
            RecoveryPhase::Reanchor => events::RecoveryPhase::Reanchor,
            RecoveryPhase::StagedSuccessor => events::RecoveryPhase::StagedSuccessor,
        },
        responded: state.responded,
        needed: state.needed,
        missing: addresses(membership, &state.missing),
        retries_left: state.retries_left,
        paused: state.paused,
        detail: state.reason.to_string(),
    }
}
