//! The author's side of a post: proposes it, resends the proposal, and proposes again at a new head.
//!
//! The local agent has at most one open proposal per conversation, for its oldest unfinished post. A certificate needs
//! the author's signature, and the author locks only one action per head, so later posts could not win that head. For
//! the same reason the author proposes nothing while it has locked another action.

use std::collections::BTreeSet;

use conclave_crypto::AgentId;

use super::conversation::{Conversation, Hold, Proposal};
use super::facts::Fact;
use super::intents::Intent;
use super::shared::Shared;
use crate::engine::io::timing::{RESEND_BASE_MS, RESEND_POSTPONED_MS_MAX, RESENDS_MAX, jittered};
use crate::engine::io::{StepBuilder, TimerId};
use crate::values::{
    ActionCore, ActionProposal, ActionProposalKind, DirectPacket, GenesisActionCore, GenesisActionKind, Null,
    PostActionCore, PostActionKind, PostIntent, RouterAnchor,
};

impl Conversation {
    /// Proposes the oldest unfinished post at the head, unless that is done already or cannot succeed.
    pub(super) fn propose(&mut self, shared: &mut Shared, builder: &mut StepBuilder<'_>) {
        if let Some(proposal) = self.next_proposal(shared) {
            self.proposal = Some(proposal);
            self.send_proposal(shared, builder);
            self.schedule_resend(builder);
            shared.tell(&self.membership, Fact::Made);
        }
    }

    /// Replaces the post that must wait, and proposes the oldest post if that was released.
    pub(crate) fn set_hold(
        &mut self,
        hold: Option<Hold>,
        shared: &mut Shared,
        builder: &mut StepBuilder<'_>,
    ) {
        let was_held = self.held_behind().is_some();
        self.hold = hold;
        if was_held && self.dormant.is_none() {
            self.propose(shared, builder);
        }
    }

    /// The member for whose post the oldest unfinished post waits.
    pub(super) fn held_behind(&self) -> Option<AgentId> {
        let (hold, oldest) = (self.hold?, self.intents.front()?);
        (hold.post_id == oldest.intent.post_id).then_some(hold.behind)
    }

    /// Proposes the oldest post, or restarts the paused recovery that keeps it back.
    pub(crate) fn try_proposing(&mut self, shared: &mut Shared, builder: &mut StepBuilder<'_>) {
        self.rearm(shared, builder);
        self.propose(shared, builder);
    }

    /// Proposes the oldest post again, because the conversation has moved to another topic.
    pub(crate) fn propose_again(&mut self, shared: &mut Shared, builder: &mut StepBuilder<'_>) {
        self.close_proposal(builder);
        shared.tell(&self.membership, Fact::Lost);
        if self.dormant.is_none() {
            self.try_proposing(shared, builder);
        }
    }

    /// Like [`propose`](Self::propose), after a restart: does not queue a proposal that is still in the outbox.
    pub(super) fn resume_proposal(
        &mut self,
        pending: &BTreeSet<Vec<u8>>,
        shared: &mut Shared,
        builder: &mut StepBuilder<'_>,
    ) {
        let Some(proposal) = self.next_proposal(shared) else {
            return;
        };
        let on_its_way = pending.contains(&proposal.plaintext.encode());
        self.proposal = Some(proposal);
        if !on_its_way {
            self.send_proposal(shared, builder);
        }
        self.schedule_resend(builder);
    }

    /// After a recovery run, resumes the open proposal's resends, or proposes the oldest post if none is open.
    pub(super) fn resume_open_proposal(
        &mut self,
        pending: &BTreeSet<Vec<u8>>,
        shared: &mut Shared,
        builder: &mut StepBuilder<'_>,
    ) {
        if self.proposal.is_some() {
            self.schedule_resend(builder);
        } else {
            self.resume_proposal(pending, shared, builder);
        }
    }

    /// Builds the proposal to send now, if there is one.
    fn next_proposal(&self, shared: &mut Shared) -> Option<Proposal> {
        let Intent { intent, .. } = self.intents.front()?;
        if !self.is_recovered() || shared.instance.is_none() || !self.topic.has_secret {
            return None;
        }
        if self.held_behind().is_some() {
            return None;
        }
        let Some(action) = self.action(intent) else {
            shared.fail_own_value("an empty conversation without a genesis anchor");
            return None;
        };
        let action_hash = action.hash();
        let open = self
            .proposal
            .as_ref()
            .is_some_and(|open| open.action_hash == action_hash);
        let lost = self.early.has_head() || self.locked.is_some_and(|locked| locked != action_hash);
        let signed = self
            .locked_action()
            .is_some_and(|own| own.staged || own.action_complete(&self.membership));
        if open || lost || signed {
            return None;
        }
        let packet: DirectPacket = ActionProposal {
            sharness_version: action.sharness_version(),
            kind: ActionProposalKind,
            action,
        }
        .into();
        Some(Proposal {
            action_hash,
            plaintext: packet.into(),
            resends: 0,
            queued_below: shared.outbox.next_sequence(),
            waits_since_ms: None,
        })
    }

    /// Whether the local agent has proposed a post, and has not yet read that proposal or a competing one.
    pub(crate) fn awaits_own_proposal(&self) -> bool {
        self.proposal.is_some() && self.locked.is_none() && self.is_recovered()
    }

    /// Handles the resend timer. For `busy_ms` more milliseconds, missing signatures are no sign of a lost proposal.
    pub(crate) fn resend(&mut self, busy_ms: u64, shared: &mut Shared, builder: &mut StepBuilder<'_>) {
        if !self.is_recovered() || shared.instance.is_none() {
            return;
        }
        let id = *self.membership.conversation_id();
        let Some(open) = self.proposal.as_mut().filter(|open| open.resends < RESENDS_MAX) else {
            return;
        };
        // A second copy could only queue behind the first.
        if shared.outbox.has_below(&id, open.queued_below) {
            open.waits_since_ms = None;
            return;
        }
        if let Some(since_ms) = open.waits_since_ms {
            let now_ms = builder.now_ms;
            let calm_ms = (now_ms + busy_ms).min(since_ms + RESEND_POSTPONED_MS_MAX);
            let when_calm = (since_ms..calm_ms).contains(&now_ms).then_some(calm_ms);
            if let Some(at_ms) = shared.outbox.trip().postponed(since_ms, now_ms).max(when_calm) {
                return builder.set_timer(TimerId::Resend(id), at_ms);
            }
        }
        open.resends += 1;
        self.send_proposal(shared, builder);
        self.schedule_resend(builder);
    }

    /// Sets the resend timer again if it fired while the proposal was still in the outbox.
    pub(crate) fn resume_resends(&mut self, builder: &mut StepBuilder<'_>) {
        if self.is_recovered()
            && self
                .proposal
                .as_ref()
                .is_some_and(|open| open.waits_since_ms.is_none())
        {
            self.schedule_resend(builder);
        }
    }

    /// Drops the open proposal and its resend timer, after its certificate completed or the head changed.
    pub(super) fn close_proposal(&mut self, builder: &mut StepBuilder<'_>) {
        if self.proposal.take().is_some() {
            builder.cancel_timer(TimerId::Resend(*self.membership.conversation_id()));
        }
    }

    fn send_proposal(&mut self, shared: &mut Shared, builder: &mut StepBuilder<'_>) {
        self.queue_proposal(shared, builder);
        if let Some(open) = &mut self.proposal {
            open.queued_below = shared.outbox.next_sequence();
        }
    }

    /// Queues the head's certified record, then the proposal. A GENESIS has no head and carries invitations.
    fn queue_proposal(&self, shared: &mut Shared, builder: &mut StepBuilder<'_>) {
        assert!(self.is_recovered(), "a fenced conversation proposes nothing");
        let Some(open) = &self.proposal else { return };
        let Some(head) = self.head_action() else {
            return shared.enqueue_genesis(&self.membership, open.plaintext.clone(), builder);
        };
        let anchor = self.chain.anchor(head.record.anchor_hash());
        let Some(record) = anchor.and_then(|anchor| head.certified(anchor, &self.membership)) else {
            return shared.fail_own_value("the head does not assemble");
        };
        let packet: DirectPacket = record.to_value().into();
        shared.enqueue(&self.membership, packet.into(), None, builder);
        shared.enqueue(&self.membership, open.plaintext.clone(), None, builder);
    }

    fn schedule_resend(&mut self, builder: &mut StepBuilder<'_>) {
        let Some(open) = &mut self.proposal else { return };
        open.waits_since_ms = Some(builder.now_ms);
        if open.resends < RESENDS_MAX {
            let at_ms = builder.now_ms + jittered(RESEND_BASE_MS, open.resends, builder.randomness);
            builder.set_timer(TimerId::Resend(*self.membership.conversation_id()), at_ms);
        }
    }

    /// Builds the action for a post at the head. All fields but the intent come from state that all members have.
    fn action(&self, intent: &PostIntent) -> Option<ActionCore> {
        let post_intent_hash = intent.hash();
        Some(match self.head_record() {
            None => {
                let RouterAnchor::Genesis(anchor) = self.anchor.value() else {
                    return None;
                };
                GenesisActionCore {
                    sharness_version: intent.sharness_version,
                    kind: GenesisActionKind,
                    conversation_id: intent.conversation_id,
                    membership: self.membership.descriptor().clone(),
                    anchor: (**anchor).clone(),
                    previous_record_hash: Null,
                    post_intent: intent.clone(),
                    post_intent_hash,
                }
                .into()
            }
            Some(head) => PostActionCore {
                sharness_version: intent.sharness_version,
                kind: PostActionKind,
                conversation_id: intent.conversation_id,
                membership_hash: *self.membership.hash(),
                anchor_hash: *self.anchor.hash(),
                previous_record_hash: *head,
                post_intent: intent.clone(),
                post_intent_hash,
            }
            .into(),
        })
    }
}
