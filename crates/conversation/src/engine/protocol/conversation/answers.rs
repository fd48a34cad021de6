//! Signs and sends responses to other members' catch-up requests. Start at `on_catch_up_request`.

use conclave_crypto::AgentId;

use super::{Conversation, Shared};
use crate::certificates::VerifiedEvidence;
use crate::engine::io::limits::ANSWERS_PENDING_PER_MEMBER_MAX;
use crate::engine::io::{Effect, Ignored, ReadId, StepBuilder, TimerId};
use crate::engine::protocol::answering::{Answer, Asker, Page};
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
        shared: &mut Shared,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), Ignored> {
        if sender == shared.local_id {
            return Err(Ignored::OwnRequest);
        }
        let verified = VerifiedCatchUpRequest::verify(request, &sender, &self.membership)?;
        let conversation_id = self.id();
        if shared.outbox.answers_pending(&conversation_id, &sender) >= ANSWERS_PENDING_PER_MEMBER_MAX {
            return Err(Ignored::TooManyAnswers);
        }
        let known_items = self.items_known_to(&sender);
        let budget = &mut shared.answer_budget;
        match self
            .answering
            .on_request(&verified, known_items, &self.chain, budget, builder.now_ms)?
        {
            Answer::Queued => {}
            Answer::Postponed { timer_ms } => {
                if let Some(at_ms) = timer_ms {
                    builder.set_timer(TimerId::Answer(conversation_id), at_ms);
                }
                return Err(Ignored::AnswerPostponed);
            }
            Answer::Read(item) => builder.effect(Effect::Read {
                read_id: ReadId {
                    conversation_id,
                    requester: sender,
                },
                reads: self.item_reads(item),
            }),
            Answer::AtEnd if self.is_staged() => self.show_successor(Some(sender), shared, builder),
            Answer::AtEnd => {
                self.send_earlier_votes(sender, shared, builder);
                self.answer_incomplete(verified.value(), shared, builder);
            }
            Answer::Unknown => self.answer_incomplete(verified.value(), shared, builder),
        }
        Ok(())
    }

    /// Returns how many records and re-anchors `member` must already have, given that it signed a post that
    /// follows them. This lower bound survives a restart.
    fn items_known_to(&self, member: &AgentId) -> u64 {
        let signed = self
            .actions()
            .filter(|action| action.signatures().contains(member));
        let counts = signed.filter_map(|action| self.chain.items_before(Some(&action.record().position())));
        counts.max().unwrap_or(0)
    }

    /// Handles the answer timer by processing each postponed catch-up request as if it had just arrived.
    pub(crate) fn answer_postponed(&mut self, shared: &mut Shared, builder: &mut StepBuilder<'_>) {
        for member in self.membership.agent_ids() {
            let postponed = self.answering.take_postponed(&member);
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
    pub(crate) fn on_rows(
        &mut self,
        requester: AgentId,
        rows: &Snapshot,
        shared: &mut Shared,
        builder: &mut StepBuilder<'_>,
    ) {
        let Some((page, queued)) = self.answering.on_rows(&requester) else {
            return;
        };
        match self.load_item(rows, page.item, &mut shared.trust()) {
            // The store is corrupt, so stop the engine without responding.
            Err(corruption) => return shared.fail_own_value(corruption),
            Ok(None) => {}
            Ok(Some(item)) => self.answer_page(page, item, shared, builder),
        }
        if let Some(request) = queued
            && let Err(reason) = self.on_catch_up_request(requester, request, shared, builder)
        {
            builder.ignore(reason);
        }
    }

    fn answer_page(&self, page: Page, item: CatchUpItem, shared: &mut Shared, builder: &mut StepBuilder<'_>) {
        let (item_kind, item_hash) = item.kind_and_hash();
        let after = self.chain.after(page.item);
        let has_more = after.is_some_and(|after| self.chain.next(Some(&after)).is_some());
        let answer = (item_kind, Some(item_hash), has_more);
        let Some(attestation) = attest(&page.request, answer, shared) else {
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
        shared.enqueue_answer(&self.membership, packet.into(), page.asker, builder);
    }

    /// Sends `requester` the local agent's re-anchor votes that select the head but target a Router instance
    /// other than the current one.
    fn send_earlier_votes(&self, requester: AgentId, shared: &mut Shared, builder: &mut StepBuilder<'_>) {
        for votes in self.candidates.earlier(shared.instance, &self.chain) {
            if let Some(vote) = votes.get(&shared.local_id) {
                let vote = vote.encoded().clone();
                shared.enqueue_answer(&self.membership, vote.into(), Asker::Again(requester), builder);
            }
        }
    }

    /// Responds to a catch-up request with "incomplete": the local agent has no item after the requested
    /// position.
    fn answer_incomplete(
        &self,
        request: &CatchUpRequest,
        shared: &mut Shared,
        builder: &mut StepBuilder<'_>,
    ) {
        let answer = (CatchUpItemKind::Incomplete, None, false);
        let Some(attestation) = attest(request, answer, shared) else {
            return;
        };
        let packet: DirectPacket = CatchUpIncomplete {
            sharness_version: shared.local.wire_version,
            kind: CatchUpIncompleteKind,
            request: request.clone(),
            attestation: attestation.encoded().clone(),
        }
        .into();
        let asker = Asker::Again(request.requester_agent_id);
        shared.enqueue_answer(&self.membership, packet.into(), asker, builder);
    }
}

/// Signs the attestation for a response to a catch-up `request`. Attestations are never stored.
fn attest(
    request: &CatchUpRequest,
    (item_kind, item_hash, has_more): (CatchUpItemKind, Option<CatchUpItemHash>, bool),
    shared: &mut Shared,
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
