//! Signs and sends responses to other members' catch-up requests. Start at `on_catch_up_request`.

use conclave_crypto::AgentId;

use super::{Conversation, SharedState};
use crate::certificates::VerifiedEvidence;
use crate::engine::io::limits::RESPONSES_PENDING_PER_MEMBER_MAX;
use crate::engine::io::{Effect, IgnoreReason, ReadId, StepBuilder, TimerId};
use crate::engine::protocol::answering::{PendingResponse, RequestOrigin, ResponseAction};
use crate::store::Snapshot;
use crate::values::{
    CatchUpAttestationKind, CatchUpAttestationStatement, CatchUpIncomplete, CatchUpIncompleteKind,
    CatchUpItem, CatchUpItemHash, CatchUpItemKind, CatchUpPage, CatchUpPageKind, CatchUpRequest,
    DirectPacket,
};
use crate::verification::VerifiedCatchUpRequest;

impl Conversation {
    /// Handles a member's catch-up request for the record or re-anchor that follows its position.
    pub(super) fn on_catch_up_request(
        &mut self,
        sender: AgentId,
        request: CatchUpRequest,
        shared: &mut SharedState,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), IgnoreReason> {
        if sender == shared.local_id {
            return Err(IgnoreReason::OwnRequest);
        }
        let verified = VerifiedCatchUpRequest::verify(request, &sender, &self.membership)?;
        let conversation_id = self.id();
        if shared.outbox.pending_response_count(&conversation_id, &sender) >= RESPONSES_PENDING_PER_MEMBER_MAX
        {
            return Err(IgnoreReason::TooManyResponses);
        }
        let known_items = self.item_count_known_to(&sender);
        let budget = &mut shared.response_budget;
        match self
            .responder
            .on_request(&verified, known_items, &self.chain, budget, builder.now_ms)?
        {
            ResponseAction::Queued => {}
            ResponseAction::Postponed { timer_ms } => {
                if let Some(at_ms) = timer_ms {
                    builder.set_timer(TimerId::CatchUpResponse(conversation_id), at_ms);
                }
                return Err(IgnoreReason::ResponsePostponed);
            }
            ResponseAction::Read(item) => builder.emit(Effect::Read {
                read_id: ReadId {
                    conversation_id,
                    requester: sender,
                },
                reads: self.item_reads(item),
            }),
            ResponseAction::AtEnd if self.has_staged_record() => {
                self.send_staged_successor(Some(sender), shared, builder)
            }
            ResponseAction::AtEnd => {
                self.send_votes_for_other_routers(sender, shared, builder);
                self.respond_incomplete(verified.value(), shared, builder);
            }
            ResponseAction::Unknown => self.respond_incomplete(verified.value(), shared, builder),
        }
        Ok(())
    }

    /// Returns how many records and re-anchors `member` must already have, given that it signed a post that
    /// follows them. This lower bound survives a restart.
    fn item_count_known_to(&self, member: &AgentId) -> u64 {
        let signed = self
            .actions()
            .filter(|action| action.signatures().contains(member));
        let counts =
            signed.filter_map(|action| self.chain.item_count_before(Some(&action.record().position())));
        counts.max().unwrap_or(0)
    }

    /// Handles the answer timer by processing each postponed catch-up request as if it had just arrived.
    pub(crate) fn respond_to_postponed_requests(
        &mut self,
        shared: &mut SharedState,
        builder: &mut StepBuilder<'_>,
    ) {
        for member in self.membership.agent_ids() {
            let postponed = self.responder.take_postponed(&member);
            // Drop the request if the conversation is dormant: the Router instance has changed, and the
            // member will ask again on the new one.
            if let Some(request) = postponed.filter(|_| self.dormancy.is_awake()) {
                #[expect(
                    clippy::let_underscore_must_use,
                    reason = "a request beyond the budget is postponed again"
                )]
                let _ = self.on_catch_up_request(member, request, shared, builder);
            }
        }
    }

    /// Sends the catch-up response whose rows have just been read from the store, then handles any request
    /// that the same member has queued.
    pub(crate) fn on_catch_up_rows_read(
        &mut self,
        requester: AgentId,
        rows: &Snapshot,
        shared: &mut SharedState,
        builder: &mut StepBuilder<'_>,
    ) {
        let Some((page, queued)) = self.responder.on_rows_read(&requester) else {
            return;
        };
        match self.load_item(rows, page.item, &mut shared.trust_context()) {
            // The store is corrupt, so stop the engine without responding.
            Err(corruption) => return shared.fail_invalid_own_value(corruption),
            Ok(None) => {}
            Ok(Some(item)) => self.respond_with_page(page, item, shared, builder),
        }
        if let Some(request) = queued
            && let Err(reason) = self.on_catch_up_request(requester, request, shared, builder)
        {
            builder.ignore(reason);
        }
    }

    fn respond_with_page(
        &self,
        page: PendingResponse,
        item: CatchUpItem,
        shared: &mut SharedState,
        builder: &mut StepBuilder<'_>,
    ) {
        let (item_kind, item_hash) = item.kind_and_hash();
        let after = self.chain.position_after(page.item);
        let has_more = after.is_some_and(|after| self.chain.item_after(Some(&after)).is_some());
        let response = (item_kind, Some(item_hash), has_more);
        let Some(attestation) = sign_attestation(&page.request, response, shared) else {
            return;
        };
        let packet: DirectPacket = CatchUpPage {
            sharness_version: shared.local.wire_version,
            kind: CatchUpPageKind,
            request: page.request,
            item,
            has_more,
            attestation: attestation.encoded().clone(),
        }
        .into();
        shared.enqueue_response(&self.membership, packet.into(), page.origin, builder);
    }

    /// Sends `requester` the local agent's re-anchor votes that select the head but target a Router instance
    /// other than the current one.
    fn send_votes_for_other_routers(
        &self,
        requester: AgentId,
        shared: &mut SharedState,
        builder: &mut StepBuilder<'_>,
    ) {
        for votes in self
            .candidates
            .votes_for_other_instances(shared.instance, &self.chain)
        {
            if let Some(vote) = votes.get(&shared.local_id) {
                let vote = vote.encoded().clone();
                shared.enqueue_response(
                    &self.membership,
                    vote.into(),
                    RequestOrigin::Repeat(requester),
                    builder,
                );
            }
        }
    }

    /// Responds to a catch-up request with "incomplete": the local agent has no item after the requested
    /// position.
    fn respond_incomplete(
        &self,
        request: &CatchUpRequest,
        shared: &mut SharedState,
        builder: &mut StepBuilder<'_>,
    ) {
        let response = (CatchUpItemKind::Incomplete, None, false);
        let Some(attestation) = sign_attestation(request, response, shared) else {
            return;
        };
        let packet: DirectPacket = CatchUpIncomplete {
            sharness_version: shared.local.wire_version,
            kind: CatchUpIncompleteKind,
            request: request.clone(),
            attestation: attestation.encoded().clone(),
        }
        .into();
        let asker = RequestOrigin::Repeat(request.requester_agent_id);
        shared.enqueue_response(&self.membership, packet.into(), asker, builder);
    }
}

/// Signs the attestation for a response to a catch-up `request`. Attestations are never stored.
fn sign_attestation(
    request: &CatchUpRequest,
    (item_kind, item_hash, has_more): (CatchUpItemKind, Option<CatchUpItemHash>, bool),
    shared: &mut SharedState,
) -> Option<VerifiedEvidence> {
    let statement = CatchUpAttestationStatement {
        sharness_version: shared.local.wire_version,
        kind: CatchUpAttestationKind,
        signer_agent_id: shared.local_id,
        request: request.clone(),
        item_kind,
        item_hash,
        has_more,
    };
    shared.sign(statement.into())
}
