//! Stages a record, votes for it and certifies it ("Action validity and storage durability").
//!
//! Start at `evaluate`, which decides that a post is certified.

use super::action_progress::ActionProgress;
use super::conversation::Conversation;
use super::facts::Fact;
use super::shared::Shared;
use super::stored::pack_record;
use crate::certificates::VerifiedEvidence;
use crate::engine::io::text::canonical;
use crate::engine::io::{Delivery, Effect, Ignored, RecoveryReason, Stage, StepBuilder, take};
use crate::projection::Message;
use crate::store::rows::{DeliveryState, ObligationRow};
use crate::store::transition::{CertifyRecord, Completion, StageRecord};
use crate::values::{
    ActionHash, CertifiedRecord, DeliveryToken, DirectPacket, DurabilityVoteKind, DurabilityVoteStatement,
};
use crate::verification::VerifiedCertifiedRecord;

impl Conversation {
    /// Stages an action once it has enough signatures, and certifies it once it also has enough durability votes.
    ///
    /// After voting to re-anchor, this member stages no more records under the old anchor and votes for none. A
    /// GENESIS also waits for the topic signatures.
    pub(super) fn evaluate(
        &mut self,
        action_hash: ActionHash,
        shared: &mut Shared,
        builder: &mut StepBuilder<'_>,
    ) {
        let Some(progress) = self.actions.get(&action_hash) else {
            return;
        };
        if progress.ordinal.is_some() {
            return;
        }
        assert!(
            self.locked == Some(action_hash),
            "an uncertified action holds the lock"
        );
        if self.head.is_none() && !progress.staged && !self.topic.unconfirmed.is_empty() {
            return;
        }
        if !progress.staged && !self.has_candidate() && progress.action_complete(&self.membership) {
            self.stage(action_hash, shared, builder);
        }
        let Some(progress) = self.actions.get(&action_hash) else {
            return;
        };
        if progress.staged && progress.durable(&self.membership) {
            let Some(certified) = progress.certified(&self.anchor, &self.membership) else {
                return shared.fail_own_value("a complete record does not assemble");
            };
            self.certify(certified, false, shared, builder);
        }
    }

    /// Evaluates the locked action, after a change that may let it go on.
    pub(crate) fn evaluate_locked(&mut self, shared: &mut Shared, builder: &mut StepBuilder<'_>) {
        if let Some(locked) = self.locked {
            self.evaluate(locked, shared, builder);
        }
    }

    /// Stages a record for the first time, then sends its action-certified copy, then the durability vote.
    fn stage(&mut self, action_hash: ActionHash, shared: &mut Shared, builder: &mut StepBuilder<'_>) {
        assert!(
            !self.has_candidate(),
            "nothing is staged after a vote to re-anchor"
        );
        let Some(progress) = self.actions.get(&action_hash) else {
            return;
        };
        progress.report(Stage::ActionComplete, builder);
        // The lock may have come with the certificate, and not from a proposal.
        shared.tell(&self.membership, Fact::Locked);
        let record = progress.record.clone();
        builder.commit(StageRecord {
            record: progress.staged_row(),
            obligation: ObligationRow {
                conversation_id: *record.core().conversation_id(),
                record_hash: *record.hash(),
                obligation_sequence: take(&mut shared.numbers.obligation),
                outbound_id: None,
            },
        });
        self.send_copy(action_hash, shared, builder);
        let statement = DurabilityVoteStatement {
            sharness_version: record.sharness_version(),
            kind: DurabilityVoteKind,
            signer_agent_id: shared.local_id,
            conversation_id: *record.core().conversation_id(),
            membership_hash: *record.membership_hash(),
            record_hash: *record.hash(),
        };
        let vote = self.sign(statement.into(), &record, shared, builder);
        if let (Some(vote), Some(progress)) = (vote, self.actions.get_mut(&action_hash)) {
            progress.staged = true;
            // Cannot fail: the map's subject is this record.
            let _ = progress.votes.merge(vote);
            progress.report(Stage::Stored { by: shared.local_id }, builder);
        }
        if self
            .proposal
            .as_ref()
            .is_some_and(|open| open.action_hash == action_hash)
        {
            self.close_proposal(builder);
        }
    }

    /// Queues the action-certified copy that a member must send for each record it stages.
    pub(super) fn send_copy(
        &self,
        action_hash: ActionHash,
        shared: &mut Shared,
        builder: &mut StepBuilder<'_>,
    ) {
        let copy = self.actions.get(&action_hash).and_then(|progress| {
            let anchor = self.chain.anchor(progress.record.anchor_hash())?;
            progress.action_certified(anchor, &self.membership)
        });
        let Some(copy) = copy else {
            return shared.fail_own_value("a staged record does not assemble");
        };
        let packet: DirectPacket = copy.to_value().into();
        shared.enqueue(
            &self.membership,
            packet.into(),
            Some(*copy.record().hash()),
            builder,
        );
    }

    /// Handles a received certified record: applies it in one transition, without a local vote.
    pub(super) fn on_certified(
        &mut self,
        value: CertifiedRecord,
        shared: &mut Shared,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), Ignored> {
        if let Err(reason) = self.require_open(&value.action_certified_record, &shared.local_id) {
            if reason == Ignored::NotGapFree && self.is_recovered() {
                let verified = VerifiedCertifiedRecord::verify(value, &self.membership, &mut shared.memory)?;
                self.on_missed(*verified.record().hash(), shared, builder);
            }
            return Err(reason);
        }
        let verified = VerifiedCertifiedRecord::verify(value, &self.membership, &mut shared.memory)?;
        self.apply_certified(verified, shared, builder)
    }

    /// Applies a verified record that was received whole, on its own or in a catch-up page.
    pub(super) fn apply_certified(
        &mut self,
        verified: VerifiedCertifiedRecord,
        shared: &mut Shared,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), Ignored> {
        // After voting to leave an anchor, store no local vote under it, not even one inside a certificate.
        let forbidden = |vote: &&VerifiedEvidence| self.has_candidate() && *vote.signer() == shared.local_id;
        let votes: Vec<VerifiedEvidence> = verified
            .votes()
            .iter()
            .filter(|vote| !forbidden(vote))
            .cloned()
            .collect();
        if votes.len() < self.membership.quorum() {
            return Err(Ignored::CandidateStaged);
        }
        self.take_foundation(&verified, builder);
        let action_hash = match self.lock_certified(verified.record(), verified.signatures(), builder) {
            // The record is staged and all its signatures are known, but its votes must still be merged.
            Err(Ignored::Duplicate) => *verified.record().action_hash(),
            other => other?,
        };
        let Some(progress) = self.actions.get_mut(&action_hash) else {
            return Err(Ignored::NoSubject);
        };
        for vote in votes {
            // Existing votes stay; the certificate adds only the missing signers.
            let _ = progress.votes.merge(vote);
        }
        let Some(certified) = progress.certified(&self.anchor, &self.membership) else {
            shared.fail_own_value("a verified record does not assemble");
            return Ok(());
        };
        for vote in certified.votes().iter() {
            progress.report(Stage::Stored { by: *vote.signer() }, builder);
        }
        self.certify(certified, true, shared, builder);
        let anchored = self.anchored_instance();
        match shared.instance {
            // The adopted foundation is anchored to another Router instance.
            Some(current)
                if current != anchored
                    && self
                        .run()
                        .is_none_or(|run| run.reason() == RecoveryReason::HistoryMissing) =>
            {
                let reason = RecoveryReason::RouterInstanceChanged { anchored, current };
                self.begin_run(reason, None, shared, builder);
                self.show_status(builder);
            }
            _ => {}
        }
        Ok(())
    }

    /// Certifies a record. One transition stores the new head, all evidence, and the completion or delivery.
    fn certify(
        &mut self,
        certified: VerifiedCertifiedRecord,
        received_whole: bool,
        shared: &mut Shared,
        builder: &mut StepBuilder<'_>,
    ) {
        let action_hash = *certified.record().action_hash();
        let Some(progress) = self.actions.get(&action_hash) else {
            return;
        };
        assert!(
            received_whole || progress.staged,
            "only a staged record is promoted"
        );
        let (record, ordinal, evidence) =
            (progress.staged_row(), self.next_ordinal, progress.evidence_rows());
        let Some((completion, delivery)) = self.completion(&certified, progress, shared, builder) else {
            return shared.fail_own_value("a certified record has no projection");
        };
        builder.commit(CertifyRecord {
            record,
            ordinal,
            evidence,
            packed: pack_record(&certified, &self.membership),
            completion,
            received_whole,
        });
        progress.report(Stage::Certified { ordinal }, builder);
        builder.step.effects.extend(delivery);
        self.close_proposal(builder);
        self.advance_head(action_hash);
        shared.advanced.push(*self.membership.conversation_id());
        let post = certified.record_core().post_intent();
        shared.tell(
            &self.membership,
            Fact::Certified(post.author_agent_id, post.post_id),
        );
        self.finish_intent(&certified, builder);
        if self.is_recovered() {
            self.propose(shared, builder);
        } else {
            self.move_on(shared, builder);
        }
    }

    /// Builds the record's completion: a finished local post, or a pending delivery and its effect.
    fn completion(
        &self,
        certified: &VerifiedCertifiedRecord,
        progress: &ActionProgress,
        shared: &mut Shared,
        builder: &mut StepBuilder<'_>,
    ) -> Option<(Completion, Option<Effect>)> {
        if *progress.record.author() == shared.local_id {
            return Some((Completion::LocalPost, None));
        }
        let message = Message::for_recipient(certified, &self.membership, &shared.local_id)?;
        let delivery_token = DeliveryToken::mint(builder.randomness);
        let delivery = Delivery {
            delivery_token,
            delivery_sequence: take(&mut shared.numbers.delivery),
            conversation_id: *self.membership.conversation_id(),
            record_hash: *progress.record.hash(),
            author_agent_id: *progress.record.author(),
            post_intent_hash: certified.record_core().post_intent().hash(),
            canonical_message: canonical(&message),
        };
        let state = DeliveryState {
            delivery_token,
            delivery_sequence: delivery.delivery_sequence,
            acknowledged: false,
        };
        shared
            .deliveries
            .insert(delivery.conversation_id, self.next_ordinal, &state);
        Some((Completion::Delivery(state), Some(Effect::Deliver(delivery))))
    }
}
