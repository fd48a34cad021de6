//! Sends and retries catch-up requests, and decides when enough members have answered. Start at `ask`.

use conclave_crypto::AgentId;

use super::{Readiness, Run};
use crate::certificates::readiness_answers;
use crate::engine::conversation::Conversation;
use crate::engine::ignored::Ignored;
use crate::engine::input::TimerId;
use crate::engine::shared::Shared;
use crate::engine::step_builder::StepBuilder;
use crate::engine::timing::{CATCH_UP_BASE_MS, CATCH_UP_RETRIES_MAX, jittered};
use crate::values::{
    CatchUpIncomplete, CatchUpItem, CatchUpPage, CatchUpRequest, CatchUpRequestKind, ClosedValue,
    DirectPacket,
};
use crate::verification::{VerifiedCatchUpIncomplete, VerifiedCatchUpItem, VerifiedCatchUpPage};

impl Conversation {
    /// Builds the request for the local position. Both hashes are null before GENESIS.
    pub(super) fn catch_up_request(&self, shared: &Shared) -> CatchUpRequest {
        let known_record_hash = self.head_record().copied();
        CatchUpRequest {
            sharness_version: shared.local.wire_version,
            kind: CatchUpRequestKind,
            conversation_id: *self.membership.conversation_id(),
            membership_hash: *self.membership.hash(),
            requester_agent_id: shared.local_id,
            known_record_hash,
            known_anchor_hash: known_record_hash.map(|_| *self.anchor.hash()),
        }
    }

    /// Sends a new request for the local position. Earlier answers no longer count.
    pub(super) fn ask(&mut self, shared: &mut Shared, builder: &mut StepBuilder<'_>) {
        let request = self.catch_up_request(shared);
        let waits_for_all = self.candidates.iter().any(|candidate| {
            self.is_here(&candidate.body) && Some(candidate.body.router_instance_id) != shared.instance
        });
        let Some(run) = self.run_mut() else { return };
        run.request = request;
        run.answered.clear();
        run.readiness = if waits_for_all {
            Readiness::EveryMember
        } else {
            Readiness::Quorum
        };
        run.retries = 0;
        run.paused = false;
        self.send_request(shared, builder);
    }

    /// Restarts a paused run's retries, after activity from a member, the host or the transport.
    pub(in crate::engine) fn rearm(&mut self, shared: &mut Shared, builder: &mut StepBuilder<'_>) {
        let Some(run) = self.run_mut() else { return };
        if !run.paused {
            return;
        }
        if run.readiness == Readiness::Ready {
            self.schedule_settled(builder);
            return self.show_settled(shared, builder);
        }
        run.paused = false;
        run.retries = 0;
        self.send_request(shared, builder);
    }

    fn send_request(&mut self, shared: &mut Shared, builder: &mut StepBuilder<'_>) {
        let Some(run) = self.run() else { return };
        let packet: DirectPacket = run.request.clone().into();
        let at_ms = builder.now_ms + retry_delay(run, builder);
        shared.enqueue(&self.membership, &packet.encode(), None, builder);
        builder.set_timer(TimerId::CatchUp(*self.membership.conversation_id()), at_ms);
    }

    /// Handles the catch-up timer: retries, or pauses the run if no retries remain.
    pub(in crate::engine) fn retry_catch_up(&mut self, shared: &mut Shared, builder: &mut StepBuilder<'_>) {
        let Some(run) = self.run_mut() else { return };
        if run.paused {
            return;
        }
        if run.readiness == Readiness::Ready {
            return self.retry_settled(shared, builder);
        }
        if run.retries < CATCH_UP_RETRIES_MAX {
            run.retries += 1;
            return self.send_request(shared, builder);
        }
        run.paused = true;
        run.readiness = Readiness::RetriesSpent;
        if self.head.is_none() {
            return self.settle_empty(shared, builder);
        }
        self.check_ready(shared, builder);
    }

    /// Starts a new retry schedule for the vote or successor sent at a settled position.
    pub(super) fn schedule_settled(&mut self, builder: &mut StepBuilder<'_>) {
        let conversation_id = *self.membership.conversation_id();
        let Some(run) = self.run_mut() else { return };
        run.retries = 0;
        run.paused = false;
        let at_ms = builder.now_ms + retry_delay(run, builder);
        builder.set_timer(TimerId::CatchUp(conversation_id), at_ms);
    }

    /// Resends the local re-anchor vote or staged successor. A member that missed it has no other source.
    fn retry_settled(&mut self, shared: &mut Shared, builder: &mut StepBuilder<'_>) {
        let conversation_id = *self.membership.conversation_id();
        let Some(run) = self.run_mut() else { return };
        if run.retries >= CATCH_UP_RETRIES_MAX {
            run.paused = true;
            return;
        }
        run.retries += 1;
        let at_ms = builder.now_ms + retry_delay(run, builder);
        builder.set_timer(TimerId::CatchUp(conversation_id), at_ms);
        self.show_settled(shared, builder);
    }

    /// Verifies and applies the item in a catch-up page.
    pub(super) fn on_page(
        &mut self,
        sender: AgentId,
        page: CatchUpPage,
        shared: &mut Shared,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), Ignored> {
        self.require_asked(sender, &page.request, shared)?;
        if let CatchUpItem::CertifiedRecord(record) = &page.item {
            self.require_open(&record.action_certified_record, &shared.local_id)?;
        }
        let page = VerifiedCatchUpPage::verify(page, &sender, &self.membership, &mut shared.memory)?;
        match page.into_item() {
            VerifiedCatchUpItem::CertifiedRecord(record) => self.apply_certified(*record, shared, builder),
            VerifiedCatchUpItem::CompletedReanchor(completed) => self.adopt(*completed, shared, builder),
        }
    }

    /// Counts a member's answer that it has no next item.
    pub(super) fn on_incomplete(
        &mut self,
        sender: AgentId,
        incomplete: CatchUpIncomplete,
        shared: &mut Shared,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), Ignored> {
        self.require_asked(sender, &incomplete.request, shared)?;
        VerifiedCatchUpIncomplete::verify(incomplete, &sender, &self.membership, &mut shared.memory)?;
        let Some(run) = self.run_mut() else {
            return Err(Ignored::NotRecovering);
        };
        if !run.answered.insert(sender) {
            return Err(Ignored::Duplicate);
        }
        self.check_ready(shared, builder);
        Ok(())
    }

    fn require_asked(
        &self,
        sender: AgentId,
        request: &CatchUpRequest,
        shared: &Shared,
    ) -> Result<(), Ignored> {
        let run = self.run().ok_or(Ignored::NotRecovering)?;
        if sender == shared.local_id || *request != run.request {
            return Err(Ignored::NotAsked);
        }
        Ok(())
    }

    /// Settles the position once enough members have answered.
    fn check_ready(&mut self, shared: &mut Shared, builder: &mut StepBuilder<'_>) {
        let members = self.membership.len();
        let conversation_id = *self.membership.conversation_id();
        let Some(run) = self.run_mut() else { return };
        assert!(
            !run.answered.contains(&shared.local_id),
            "only other members answer"
        );
        let needed = match run.readiness {
            Readiness::Quorum | Readiness::RetriesSpent => readiness_answers(members),
            Readiness::EveryMember => members - 1,
            Readiness::Ready => return,
        };
        if run.answered.len() >= needed {
            run.readiness = Readiness::Ready;
            builder.cancel_timer(TimerId::CatchUp(conversation_id));
            self.settle(shared, builder);
        }
    }

    /// Settles an empty conversation without enough answers. A member that never saw the GENESIS cannot answer, and
    /// learns of the conversation only from a new proposal.
    ///
    /// This is safe because a GENESIS needs every member's signature. A member that has a certified GENESIS signs no
    /// other, and this endpoint adopts that GENESIS when it arrives.
    fn settle_empty(&mut self, shared: &mut Shared, builder: &mut StepBuilder<'_>) {
        if let Some(run) = self.run_mut() {
            run.readiness = Readiness::Ready;
            self.settle(shared, builder);
        }
    }

    /// Waits for every member while retries remain, after a vote at this position for another instance.
    pub(super) fn wait_for_everyone(&mut self) -> Result<(), Ignored> {
        match self.run_mut() {
            Some(run) if run.readiness == Readiness::Quorum => {
                run.readiness = Readiness::EveryMember;
                Ok(())
            }
            _ => Err(Ignored::Duplicate),
        }
    }
}

impl Run {
    /// Whether enough members answered.
    pub(in crate::engine) fn is_ready(&self) -> bool {
        self.readiness == Readiness::Ready
    }

    /// Whether a member answered the pending request.
    pub(in crate::engine) fn has_answer_of(&self, member: &AgentId) -> bool {
        self.answered.contains(member)
    }
}

/// Returns the delay until the next retry or, after the last retry, until the run pauses.
fn retry_delay(run: &Run, builder: &mut StepBuilder<'_>) -> u64 {
    let doublings = run.retries.min(CATCH_UP_RETRIES_MAX - 1);
    jittered(CATCH_UP_BASE_MS, doublings, builder.randomness)
}
