//! Tells the run about timers, activity and verified answers, and carries out its tasks. Start at `carry_out`.

use conclave_crypto::AgentId;

use super::run::{Run, Task};
use crate::engine::io::{Ignored, StepBuilder, TimerId};
use crate::engine::protocol::{Conversation, Shared};
use crate::values::{
    CatchUpIncomplete, CatchUpItem, CatchUpPage, CatchUpRequest, CatchUpRequestKind, DirectPacket,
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
        let task = run.ask(request, waits_for_all);
        self.carry_out(task, shared, builder);
    }

    /// Sends a new request because `member` seems to have more history, if the run allows it.
    pub(super) fn ask_for(&mut self, member: AgentId, shared: &mut Shared, builder: &mut StepBuilder<'_>) {
        if self.run_mut().is_some_and(|run| run.on_hint(member)) {
            self.ask(shared, builder);
        }
    }

    /// Restarts a paused run's retries, after activity from a member, the host or the transport.
    pub(in crate::engine::protocol) fn rearm(&mut self, shared: &mut Shared, builder: &mut StepBuilder<'_>) {
        if let Some(task) = self.run_mut().map(Run::on_activity) {
            self.carry_out(task, shared, builder);
        }
    }

    /// Handles the catch-up timer.
    pub(crate) fn retry_catch_up(&mut self, shared: &mut Shared, builder: &mut StepBuilder<'_>) {
        let is_empty = self.head.is_none();
        if let Some(task) = self.run_mut().map(|run| run.on_timer(is_empty)) {
            self.carry_out(task, shared, builder);
        }
    }

    fn carry_out(&mut self, task: Task, shared: &mut Shared, builder: &mut StepBuilder<'_>) {
        let Some(run) = self.run() else { return };
        let timer = TimerId::CatchUp(*self.membership.conversation_id());
        match task {
            Task::Wait => {}
            Task::Request => {
                let packet: DirectPacket = run.request().clone().into();
                let at_ms = builder.now_ms + run.retry_delay_ms(builder.randomness);
                shared.enqueue(&self.membership, packet.into(), None, builder);
                builder.set_timer(timer, at_ms);
            }
            Task::Settle => {
                assert!(
                    !run.answered().contains(&shared.local_id),
                    "only other members answer"
                );
                builder.cancel_timer(timer);
                self.settle(shared, builder);
            }
            Task::SettleEmpty => self.settle(shared, builder),
            Task::Repeat => {
                self.schedule_retry(builder);
                self.show_settled(shared, builder);
            }
        }
    }

    /// Sets the timer for repeating the vote or successor that is sent at a settled position.
    pub(super) fn schedule_retry(&self, builder: &mut StepBuilder<'_>) {
        let Some(run) = self.run() else { return };
        let at_ms = builder.now_ms + run.retry_delay_ms(builder.randomness);
        builder.set_timer(TimerId::CatchUp(*self.membership.conversation_id()), at_ms);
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
        let task = self
            .run_mut()
            .ok_or(Ignored::NotRecovering)?
            .on_incomplete(sender)?;
        self.carry_out(task, shared, builder);
        Ok(())
    }

    fn require_asked(
        &self,
        sender: AgentId,
        request: &CatchUpRequest,
        shared: &Shared,
    ) -> Result<(), Ignored> {
        let run = self.run().ok_or(Ignored::NotRecovering)?;
        if sender == shared.local_id || request != run.request() {
            return Err(Ignored::NotAsked);
        }
        Ok(())
    }
}
