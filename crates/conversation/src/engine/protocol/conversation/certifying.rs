//! Stages the locked action's record, votes for it and certifies it. Start at `try_stage_and_certify`.

use super::{Conversation, ProtocolEvent, SharedState};
use crate::binding::{HintedMessage, RetentionEpoch};
use crate::certificates::VerifiedEvidence;
use crate::engine::io::{
    Delivery, Effect, IgnoreReason, PostProgress, PostStage, RecoveryReason, StepBuilder, fetch_and_increment,
};
use crate::engine::protocol::durability::{CertificationProgress, NextCertificationStep};
use crate::engine::protocol::stored::{MacKey, pack_parts, pack_record};
use crate::store::rows::{DeliveryState, DisseminationObligationRow};
use crate::store::transition::{CertifyRecord, PostCompletion, PutChainMac, StageRecord};
use crate::values::{
    CertifiedRecord, DeliveryToken, DirectPacket, DurabilityVoteKind, DurabilityVoteStatement, Plaintext,
    RecordHash,
};
use crate::verification::VerifiedCertifiedRecord;

impl Conversation {
    /// Stages the locked action once it has enough signatures, and certifies it once it also has enough
    /// durability votes. Call this after any change that may let the action advance.
    pub(crate) fn try_stage_and_certify(&mut self, shared: &mut SharedState, builder: &mut StepBuilder<'_>) {
        while let Some(locked) = self.lock.locked_action() {
            match locked.next_action(self.may_stage_record(), &self.membership) {
                NextCertificationStep::Nothing => return,
                NextCertificationStep::Stage => self.stage_locked_record(shared, builder),
                NextCertificationStep::Certify => {
                    return match locked.to_certified_record(self.chain.current_anchor(), &self.membership) {
                        Some(certified) => self.certify(certified, false, shared, builder),
                        None => shared.fail_invalid_own_value("failed to assemble a complete record"),
                    };
                }
            }
        }
    }

    /// Returns whether the local agent may stage a record now. After voting to re-anchor, it stages no more
    /// records under the old anchor. A GENESIS must also wait for every member's topic signature.
    fn may_stage_record(&self) -> bool {
        !self.candidates.has_voted() && (self.has_started() || self.topic.unconfirmed.is_empty())
    }

    /// Stages the locked action's record for the first time, then sends its action-certified copy followed by
    /// the durability vote.
    fn stage_locked_record(&mut self, shared: &mut SharedState, builder: &mut StepBuilder<'_>) {
        assert!(
            !self.candidates.has_voted(),
            "nothing is staged after a vote to re-anchor"
        );
        let conversation_id = self.id();
        let Some(locked) = self.lock.locked_action_mut() else {
            return;
        };
        // Report the lock here too, because it may have come from a received certificate rather than a
        // proposal.
        shared.push_event(&self.membership, ProtocolEvent::Locked);
        let action_hash = *locked.record().action_hash();
        let record_hash = *locked.record().hash();
        builder.commit(StageRecord {
            record: locked.staged_row(),
            obligation: DisseminationObligationRow {
                conversation_id,
                record_hash,
                obligation_sequence: fetch_and_increment(&mut shared.numbers.obligation),
                outbound_id: None,
            },
        });
        locked.on_staged();
        let vote = DurabilityVoteStatement {
            sharness_version: locked.record().sharness_version(),
            kind: DurabilityVoteKind,
            signer_agent_id: shared.local_id,
            conversation_id,
            membership_hash: *locked.record().membership_hash(),
            record_hash,
        };
        self.send_record_copy(&record_hash, shared, builder);
        self.sign(vote.into(), shared, builder);
        if self.proposer.is_proposing(&action_hash) {
            self.proposer.close(conversation_id, builder);
        }
    }

    /// Queues a copy of a staged record with its action certificate, which each member must send for every
    /// record that it stages. Does nothing if the record is no longer in memory, because then either the
    /// conversation has switched to another anchor or later records have been certified.
    pub(super) fn send_record_copy(
        &self,
        record_hash: &RecordHash,
        shared: &mut SharedState,
        builder: &mut StepBuilder<'_>,
    ) {
        let Some(staged) = self
            .actions()
            .find(|action| action.record().hash() == record_hash)
        else {
            return;
        };
        let anchor = self.chain.anchor(staged.record().anchor_hash());
        let Some(copy) =
            anchor.and_then(|anchor| staged.to_action_certified_record(anchor, &self.membership))
        else {
            return shared.fail_invalid_own_value("failed to assemble a staged record");
        };
        let packet: DirectPacket = copy.to_value().into();
        let epoch = RetentionEpoch::for_post(staged.ordinal().unwrap_or(self.chain.record_count()));
        shared.enqueue_record_copy(&self.membership, packet.into(), epoch, *record_hash, builder);
    }

    /// Certifies the locked action. A single transition stores the new head, all evidence, and either the
    /// completion of a local post or the delivery of a remote one.
    fn certify(
        &mut self,
        certified: VerifiedCertifiedRecord,
        received_whole: bool,
        shared: &mut SharedState,
        builder: &mut StepBuilder<'_>,
    ) {
        let Some((completion, delivery)) = self.build_post_completion(&certified, shared, builder) else {
            return shared.fail_invalid_own_value("a certified record yields no message");
        };
        let Some(action) = self.lock.release() else {
            return;
        };
        assert!(
            received_whole || action.is_staged(),
            "only a staged record is promoted"
        );
        let record = certified.record();
        let ordinal = self.chain.record_count();
        builder.commit(CertifyRecord {
            record: action.staged_row(),
            ordinal,
            evidence: action.evidence_rows(),
            packed: pack_record(&certified, &self.membership),
            completion,
            received_whole,
        });
        builder.report_post(PostProgress {
            stage: PostStage::Certified,
            ..action.post_progress()
        });
        builder.step.effects.extend(delivery);

        let post = record.core().post_intent();
        let record_hash = *record.hash();
        self.chain.push_record(
            &record.core().to_action(),
            record_hash,
            *record.anchor_hash(),
            &self.membership,
        );
        if let Some(old) = self.recent.push(action, ordinal) {
            self.extend_mac(&old, shared, builder);
        }
        self.early.on_certified(&record_hash);
        self.proposer.close(self.id(), builder);
        self.intents.on_certified(post, record_hash, builder);
        shared.advanced.push(self.id());
        shared.push_event(
            &self.membership,
            ProtocolEvent::Certified(post.author_agent_id, post.post_id),
        );
        if self.is_operating_normally() {
            self.propose(shared, builder);
        } else {
            self.request_next_item(shared, builder);
        }
    }

    /// Extends the chained MAC to cover a record that no longer accepts late signatures. The record's row is
    /// rebuilt from memory, because the stored copy may have been altered.
    fn extend_mac(
        &mut self,
        old: &CertificationProgress,
        shared: &SharedState,
        builder: &mut StepBuilder<'_>,
    ) {
        if old.ordinal() != Some(self.mac.records) {
            return;
        }
        let record = old.record();
        let packed = pack_parts(record.core(), old.signatures(), old.votes(), &self.membership);
        let hashes = (record.hash(), record.anchor_hash());
        self.mac = MacKey::new(&shared.local, &self.membership).extend_mac(self.mac, hashes, &packed);
        builder.commit(PutChainMac {
            conversation_id: self.id(),
            mac: self.mac,
        });
    }

    /// Builds the outcome of certifying a record: a finished local post or, for another member's post, a
    /// pending delivery and the effect that hands it to the host.
    fn build_post_completion(
        &self,
        certified: &VerifiedCertifiedRecord,
        shared: &mut SharedState,
        builder: &mut StepBuilder<'_>,
    ) -> Option<(PostCompletion, Option<Effect>)> {
        let record = certified.record();
        if *record.author() == shared.local_id {
            return Some((PostCompletion::LocalPost, None));
        }
        let post = record.core().post_intent();
        let ordinal = self.chain.record_count();
        let message = shared
            .deliveries
            .build_message(post, ordinal, &self.membership, shared.local_id)?;
        let author_name = self.membership.card(record.author())?.agent_name().clone();
        let delivery_token = DeliveryToken::generate(builder.randomness);
        let delivery = Delivery {
            delivery_token,
            delivery_sequence: fetch_and_increment(&mut shared.numbers.delivery),
            conversation_id: self.id(),
            record_hash: *record.hash(),
            author_agent_id: *record.author(),
            author_name,
            post_intent_hash: post.hash(),
            message,
        };
        let state = DeliveryState {
            delivery_token,
            delivery_sequence: delivery.delivery_sequence,
            acknowledged: false,
        };
        shared.deliveries.insert(self.id(), ordinal, &state);
        Some((PostCompletion::Delivery(state), Some(Effect::Deliver(delivery))))
    }

    /// Handles a certified record received from a member, applying it in one transition without a local vote.
    pub(super) fn on_certified_record(
        &mut self,
        value: CertifiedRecord,
        shared: &mut SharedState,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), IgnoreReason> {
        if let Err(reason) = self.require_extends_head(&value.action_certified_record, &shared.local_id) {
            if reason == IgnoreReason::NotGapFree && self.is_operating_normally() {
                let verified = VerifiedCertifiedRecord::verify(value, &self.membership, &mut shared.cache)?;
                if self.recovery.on_missed_record(*verified.record().hash()) {
                    self.start_recovery(RecoveryReason::HistoryMissing, None, shared, builder);
                }
            }
            return Err(reason);
        }
        let verified = VerifiedCertifiedRecord::verify(value, &self.membership, &mut shared.cache)?;
        self.apply_certified_record(&verified, shared, builder)
    }

    /// Applies a verified record that arrived already certified, either on its own or in a catch-up page.
    pub(super) fn apply_certified_record(
        &mut self,
        verified: &VerifiedCertifiedRecord,
        shared: &mut SharedState,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), IgnoreReason> {
        // Once the local agent has voted to re-anchor, it must not store its own durability vote under the
        // old anchor, even if that vote arrives inside another member's certificate.
        let is_allowed =
            |vote: &&VerifiedEvidence| !self.candidates.has_voted() || *vote.signer() != shared.local_id;
        let votes: Vec<VerifiedEvidence> = verified.votes().iter().filter(is_allowed).cloned().collect();
        if votes.len() < self.membership.quorum() {
            return Err(IgnoreReason::CandidateStaged);
        }
        self.adopt_genesis_anchor(verified, builder);
        match self.lock_certified_action(verified.record(), verified.signatures(), builder) {
            // If the record is staged and all its signatures are known, its votes must still be merged.
            Ok(()) | Err(IgnoreReason::Duplicate) => {}
            Err(reason) => return Err(reason),
        }
        let locked = self.lock.locked_action_mut().ok_or(IgnoreReason::NoSubject)?;
        locked.add_certificate(votes);
        let Some(certified) = locked.to_certified_record(self.chain.current_anchor(), &self.membership)
        else {
            shared.fail_invalid_own_value("failed to assemble a verified record");
            return Ok(());
        };
        self.certify(certified, true, shared, builder);
        // An adopted GENESIS may be anchored to a different Router instance, which calls for a re-anchor.
        if !self.recovery.is_reanchoring()
            && let Some(reason) = self.reanchor_reason(shared)
        {
            self.start_recovery(reason, None, shared, builder);
        }
        Ok(())
    }

    /// Returns whether records that the other members certified without the local agent may currently be
    /// applied directly, without signing or voting for them. No such record can exist if a quorum requires
    /// every member.
    pub(crate) fn may_apply_without_voting(&self) -> bool {
        !self.membership.is_quorum_unanimous()
            && self.has_started()
            && self.dormancy.is_awake()
            && self.is_operating_normally()
    }

    /// Decrypts and verifies a message, and returns the certified record that it contains, if any. Does not
    /// change the conversation.
    pub(crate) fn open_certified_record(
        &self,
        message: &HintedMessage,
        shared: &mut SharedState,
    ) -> Option<VerifiedCertifiedRecord> {
        let local = &shared.local;
        let outer = message.open(&self.membership, &local.card, &local.key, &local.live);
        let Plaintext::Packet(DirectPacket::CertifiedRecord(record)) = outer.ok()?.plaintext else {
            return None;
        };
        VerifiedCertifiedRecord::verify(*record, &self.membership, &mut shared.cache).ok()
    }

    /// Applies `record` without signing or voting for it, provided that it extends the head and `successor`
    /// extends it. Returns whether it was applied.
    pub(crate) fn apply_without_voting(
        &mut self,
        record: &VerifiedCertifiedRecord,
        successor: &VerifiedCertifiedRecord,
        shared: &mut SharedState,
        builder: &mut StepBuilder<'_>,
    ) -> bool {
        assert!(
            self.may_apply_without_voting(),
            "recovery fetches its own records"
        );
        let is_new = self
            .require_new_post(record.record_core().post_intent(), &shared.local_id)
            .is_ok();
        if !is_new || !self.early.try_admit(record, successor, self.chain.position()) {
            return false;
        }
        let is_applied = self.apply_certified_record(record, shared, builder).is_ok();
        if !is_applied {
            self.early.clear();
        }
        is_applied
    }
}
