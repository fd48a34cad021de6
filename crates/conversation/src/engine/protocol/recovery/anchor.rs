//! Changes a conversation's anchor: applies a completed re-anchor, or restarts a conversation that has no record yet.

use conclave_crypto::{AgentId, RouterInstanceId};

use super::reanchor::reanchor_row;
use crate::engine::io::text::utf8;
use crate::engine::io::{Ignored, RecoveryReason, StepBuilder};
use crate::engine::protocol::conversation::foundation;
use crate::engine::protocol::{Chain, Conversation, Shared};
use crate::store::rows::AnchorRow;
use crate::store::transition::{LeaveAnchor, RestartEmpty};
use crate::values::{ClosedValue, CompletedReanchor, DirectPacket, RouterAnchor};
use crate::verification::{
    VerifiedActionCertifiedRecord, VerifiedCertifiedRecord, VerifiedCompletedReanchor, VerifiedRouterAnchor,
};

impl Conversation {
    /// Handles a completed re-anchor that a member relayed.
    pub(super) fn on_completed_reanchor(
        &mut self,
        sender: AgentId,
        value: CompletedReanchor,
        shared: &mut Shared,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), Ignored> {
        if self.chain.anchor(&value.anchor_hash).is_some() {
            return Err(Ignored::Duplicate);
        }
        let completed = VerifiedCompletedReanchor::verify(value, &self.membership, &mut shared.memory)?;
        if self.is_here(completed.body()) {
            return self.adopt(completed, shared, builder);
        }
        // The re-anchor may apply once the items before it have arrived.
        self.ask_for(sender, shared, builder);
        Ok(())
    }

    /// Adopts a completed re-anchor at the current position, then catches up from the new anchor.
    pub(super) fn adopt(
        &mut self,
        completed: VerifiedCompletedReanchor,
        shared: &mut Shared,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), Ignored> {
        if !self.is_here(completed.body()) {
            return Err(Ignored::NotGapFree);
        }
        self.leave_anchor(completed, true, builder);
        shared.advanced.push(*self.membership.conversation_id());
        self.move_on(shared, builder);
        Ok(())
    }

    /// Makes a completed re-anchor the current anchor. Drops the old anchor's lock, staged record and candidates.
    pub(super) fn leave_anchor(
        &mut self,
        completed: VerifiedCompletedReanchor,
        adopted: bool,
        builder: &mut StepBuilder<'_>,
    ) {
        let body = completed.body();
        assert!(
            self.is_here(body),
            "a re-anchor selects the current head and anchor"
        );
        let row = reanchor_row(body, Some(completed.value()));
        let anchor_row = AnchorRow {
            conversation_id: row.conversation_id,
            anchor_hash: row.anchor_hash,
            position: self.chain.anchors().len() as u64,
            previous_anchor_hash: Some(row.previous_anchor_hash),
            selected_record_hash: Some(row.selected_record_hash),
            canonical_anchor: utf8(RouterAnchor::from(completed.value().clone()).encode()),
        };
        builder.commit(LeaveAnchor {
            reanchor: row,
            anchor: anchor_row,
            released: self.head_lock(),
            adopted,
        });
        if let Some(locked) = self.locked.take() {
            self.actions.remove(&locked);
        }
        self.close_proposal(builder);
        self.candidates.clear();
        self.anchor = VerifiedRouterAnchor::from(completed);
        self.chain.push_anchor(self.anchor.clone());
        if let Some(run) = self.run_mut() {
            run.on_anchor_left();
        }
    }

    /// Sends the current anchor's completed re-anchor.
    pub(super) fn relay(&self, shared: &mut Shared, builder: &mut StepBuilder<'_>) {
        if let RouterAnchor::Completed(completed) = self.anchor.value() {
            let packet: DirectPacket = (**completed).clone().into();
            shared.enqueue(&self.membership, packet.into(), None, builder);
        }
    }

    /// Restarts an empty conversation under the new Router instance, and proposes its posts again.
    pub(super) fn restart_empty(
        &mut self,
        instance: RouterInstanceId,
        shared: &mut Shared,
        builder: &mut StepBuilder<'_>,
    ) {
        assert!(self.staged_successor().is_none(), "a staged GENESIS is kept");
        let body = self.membership.genesis_anchor(instance);
        let verified = VerifiedRouterAnchor::verify(body.into(), &self.membership, &mut shared.memory);
        let Ok(anchor) = verified else {
            return shared.fail_own_value("an own genesis anchor does not verify");
        };
        self.found_again(anchor, builder);
        self.recovered(shared, builder);
    }

    /// Stages and votes for a GENESIS that every member signed, unless another one is staged. The empty conversation's
    /// own anchor does not matter: a member that has restarted returns to the anchor of this GENESIS.
    ///
    /// The signers may not know whether this GENESIS was certified under its Router instance. So an endpoint votes for
    /// only one GENESIS across all instances, and signs no other after staging one. Two certificates would have an
    /// honest voter in common, so at most one GENESIS is ever certified.
    pub(in crate::engine::protocol) fn take_genesis(
        &mut self,
        genesis: &VerifiedActionCertifiedRecord,
        shared: &mut Shared,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), Ignored> {
        let staged = self.staged_successor().map(|own| *own.record.hash());
        if staged.is_some_and(|staged| staged != *genesis.record().hash()) {
            return Err(Ignored::LockedAndStaged);
        }
        // Checked before the anchor changes: a member that drops its lock without staging could sign a second GENESIS.
        if staged.is_none() && !self.topic.unconfirmed.is_empty() {
            return Err(Ignored::TopicUnconfirmed);
        }
        let comes_back = genesis.record().anchor_hash() != self.anchor.hash();
        if comes_back {
            self.found_again(genesis.verified_anchor(), builder);
        }
        let action_hash = self.lock_certified(genesis.record(), genesis.signatures(), builder)?;
        shared.advanced.push(*self.membership.conversation_id());
        let anchored = self.anchored_instance();
        match shared.instance {
            Some(current) if comes_back && current != anchored => {
                let reason = RecoveryReason::RouterInstanceChanged { anchored, current };
                self.begin_run(reason, None, shared, builder);
                self.show_status(builder);
            }
            _ => {}
        }
        self.evaluate(action_hash, shared, builder);
        Ok(())
    }

    /// Switches an empty conversation to the anchor of a certified GENESIS, if that differs.
    ///
    /// No other GENESIS can be certified, not even one staged here; see [`take_genesis`](Self::take_genesis).
    pub(in crate::engine::protocol) fn take_foundation(
        &mut self,
        genesis: &VerifiedCertifiedRecord,
        builder: &mut StepBuilder<'_>,
    ) {
        let RouterAnchor::Genesis(_) = genesis.action_certified().anchor() else {
            return;
        };
        if self.head.is_some() || genesis.record().anchor_hash() == self.anchor.hash() {
            return;
        }
        let anchor = genesis.action_certified().verified_anchor();
        self.found_again(anchor, builder);
    }

    /// Replaces an empty conversation's genesis anchor, and drops all state under the old one.
    fn found_again(&mut self, anchor: VerifiedRouterAnchor, builder: &mut StepBuilder<'_>) {
        let (before, after) = (
            foundation(&self.membership, &self.anchor),
            foundation(&self.membership, &anchor),
        );
        builder.commit(RestartEmpty {
            membership: before.membership,
            expected: before.anchor,
            anchor: after.anchor,
        });
        self.close_proposal(builder);
        self.actions.clear();
        self.locked = None;
        self.candidates.clear();
        self.chain = Chain::new(anchor.clone());
        self.anchor = anchor;
    }
}
