//! Proposes the oldest local post, resends the proposal, and proposes again at a new head. Start at
//! `propose`.

use super::{Conversation, ProtocolEvent, SharedState};
use crate::binding::RetentionEpoch;
use crate::engine::io::{StepBuilder, TimerId};
use crate::engine::protocol::authoring::{PostDependency, ResendAction, build_action_at_head};
use crate::engine::protocol::recovery::ResumeState;
use crate::values::DirectPacket;

impl Conversation {
    /// Proposes the oldest unfinished post at the head, unless it is already proposed or the proposal cannot
    /// succeed.
    pub(super) fn propose(&mut self, shared: &mut SharedState, builder: &mut StepBuilder<'_>) {
        if self.open_proposal(shared) {
            self.send_proposal(shared, builder);
            shared.push_event(&self.membership, ProtocolEvent::NewMessage);
        }
    }

    /// Proposes the oldest unfinished post after a restart. Unlike [`propose`](Self::propose), does not queue
    /// a proposal that is still in the outbox.
    pub(super) fn resume_proposal(
        &mut self,
        resume: &ResumeState,
        shared: &mut SharedState,
        builder: &mut StepBuilder<'_>,
    ) {
        if !self.open_proposal(shared) {
            return;
        }
        match self.proposer.plaintext() {
            Some(proposal) if resume.is_in_outbox(&proposal.encode()) => {
                self.proposer.start_waiting(self.id(), builder)
            }
            _ => self.send_proposal(shared, builder),
        }
    }

    /// Proposes the oldest unfinished post, or restarts the paused recovery that is blocking it.
    pub(super) fn try_proposing(&mut self, shared: &mut SharedState, builder: &mut StepBuilder<'_>) {
        self.restart_recovery_retries(shared, builder);
        self.propose(shared, builder);
    }

    /// Proposes the oldest post again, because the conversation has moved to another topic.
    pub(crate) fn propose_again(&mut self, shared: &mut SharedState, builder: &mut StepBuilder<'_>) {
        self.proposer.close(self.id(), builder);
        shared.push_event(&self.membership, ProtocolEvent::MessagesLost);
        if self.dormancy.is_awake() {
            self.try_proposing(shared, builder);
        }
    }

    /// Sets which local post must wait for another member's post, and proposes the oldest post if this
    /// unblocks it.
    pub(crate) fn set_dependency(
        &mut self,
        dependency: Option<PostDependency>,
        shared: &mut SharedState,
        builder: &mut StepBuilder<'_>,
    ) {
        let was_waiting = self.intents.set_dependency(dependency);
        if was_waiting && self.dormancy.is_awake() {
            self.propose(shared, builder);
        }
    }

    /// Handles the resend timer, resending the open proposal if necessary. For the next `busy_ms`
    /// milliseconds, missing signatures do not indicate that the proposal was lost.
    pub(crate) fn resend(&mut self, busy_ms: u64, shared: &mut SharedState, builder: &mut StepBuilder<'_>) {
        if !self.is_operating_normally() || shared.instance.is_none() {
            return;
        }
        // If any action is locked, treat our proposal as having been read back from the topic: either it is
        // the locked action, or a competing one is, and a resend cannot displace that.
        if !self.resend_state.allows_resend(self.is_locked()) {
            return;
        }
        let id = self.id();
        match self
            .proposer
            .on_timer(&id, &shared.outbox, busy_ms, builder.now_ms)
        {
            ResendAction::No => {}
            ResendAction::Later { at_ms } => builder.set_timer(TimerId::Resend(id), at_ms),
            ResendAction::Now => self.send_proposal(shared, builder),
        }
    }

    /// Sets the resend timer again if it fired while the proposal was still in the outbox.
    pub(crate) fn rearm_resend_timer(&mut self, builder: &mut StepBuilder<'_>) {
        if self.is_operating_normally() && self.proposer.is_waiting_for_receipt() {
            self.proposer.start_waiting(self.id(), builder);
        }
    }

    /// Opens a proposal for the next local post, if it can still win the position at the head and is not
    /// already open. Returns whether it was opened.
    pub(super) fn open_proposal(&mut self, shared: &mut SharedState) -> bool {
        let can_send = self.is_operating_normally() && shared.instance.is_some() && self.topic.has_secret;
        let Some(post) = self
            .intents
            .next_to_propose()
            .filter(|_| can_send && !self.early.is_head_applied_early())
        else {
            return false;
        };
        let Some(action) = build_action_at_head(post, &self.chain, &self.membership) else {
            shared.fail_invalid_own_value("an empty conversation has no genesis anchor");
            return false;
        };
        let action_hash = action.hash();
        let is_new = self.lock.needs_proposal(&action_hash, &self.membership)
            && self.proposer.open(action, action_hash, &shared.outbox);
        if is_new {
            self.resend_state.on_proposed(shared.local.sleeps_when_idle());
        }
        is_new
    }

    pub(super) fn send_proposal(&mut self, shared: &mut SharedState, builder: &mut StepBuilder<'_>) {
        self.queue_proposal(shared, builder);
        self.proposer.on_queued(&shared.outbox);
        self.proposer.start_waiting(self.id(), builder);
    }

    /// Queues the head's certified record, followed by the open proposal. A GENESIS has no preceding record
    /// and is sent with invitations instead.
    fn queue_proposal(&self, shared: &mut SharedState, builder: &mut StepBuilder<'_>) {
        assert!(
            self.is_operating_normally(),
            "a fenced conversation proposes nothing"
        );
        let Some(proposal) = self.proposer.plaintext() else {
            return;
        };
        // If an action is locked, the topic already has a proposal for this position, which the backend
        // retains. Later copies therefore use `RetentionEpoch::NONE`, which lets them expire.
        let epoch = if self.is_locked() {
            RetentionEpoch::NONE
        } else {
            RetentionEpoch::for_post(self.chain.record_count())
        };
        let Some(head) = self.recent.head() else {
            return shared.enqueue_genesis(&self.membership, proposal.clone(), epoch, builder);
        };
        let anchor = self.chain.anchor(head.record().anchor_hash());
        let Some(record) = anchor.and_then(|anchor| head.to_certified_record(anchor, &self.membership))
        else {
            return shared.fail_invalid_own_value("failed to assemble the head");
        };
        let packet: DirectPacket = record.to_value().into();
        shared.enqueue(&self.membership, packet.into(), epoch, builder);
        shared.enqueue(&self.membership, proposal.clone(), epoch, builder);
    }
}
