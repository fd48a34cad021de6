//! Dispatches a member's verified message to its handler.

use conclave_crypto::AgentId;

use super::{Conversation, SharedState};
use crate::binding::{HeadMessage, HeadSignerRole, HeadStatement, MessageKindHint};
use crate::certificates::{EvidenceSubject, verify_evidence};
use crate::engine::io::{IgnoreReason, StepBuilder};
use crate::engine::protocol::head_exchange::HeadReply;
use crate::values::{DirectPacket, Plaintext};

impl Conversation {
    /// Returns whether a message with this hint is known to be redundant, so that it can be dropped without
    /// decrypting it (decision 0032).
    ///
    /// Redundant messages are common, because every member sends a copy of each record and every author
    /// resends the head. Nothing is dropped during a recovery, because a message from any member restarts its
    /// retries.
    pub(crate) fn is_redundant(&self, hint: MessageKindHint) -> bool {
        let is_staged = |record| {
            self.lock
                .staged_action()
                .is_some_and(|staged| *staged.record().hash() == record)
        };
        self.is_operating_normally()
            && match hint {
                MessageKindHint::Copy(record) => self.chain.contains(&record) || is_staged(record),
                MessageKindHint::Head(record) => self.chain.contains(&record),
                MessageKindHint::Proposal(_) | MessageKindHint::Signature(_) | MessageKindHint::Vote(_) => {
                    self.early.is_hint_for_early_record(hint)
                }
                MessageKindHint::Notice(..) | MessageKindHint::Other => false,
            }
    }

    /// Handles a message that `sender` signed.
    pub(crate) fn on_message(
        &mut self,
        sender: AgentId,
        plaintext: Plaintext,
        shared: &mut SharedState,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), IgnoreReason> {
        if !self.is_operating_normally() {
            return self.on_message_in_recovery(sender, plaintext, shared, builder);
        }
        let taken = self.on_normal_message(sender, plaintext, shared, builder);
        // A duplicate message must not restart a sleeping agent's suppressed resends. Otherwise two sleeping
        // agents would trigger each other's resends every time they start.
        let is_repetition = shared.local.sleeps_when_idle() && taken == Err(IgnoreReason::Duplicate);
        if sender != shared.local_id && !is_repetition {
            self.resume_resends(shared, builder);
        }
        taken
    }

    /// Handles a member's message outside recovery.
    fn on_normal_message(
        &mut self,
        sender: AgentId,
        plaintext: Plaintext,
        shared: &mut SharedState,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), IgnoreReason> {
        match plaintext {
            Plaintext::Evidence(evidence) => self.on_evidence(&evidence, shared, builder),
            Plaintext::Packet(DirectPacket::ActionProposal(proposal)) => {
                self.on_proposal(sender, *proposal, shared, builder)
            }
            Plaintext::Packet(DirectPacket::ActionCertifiedRecord(record)) => {
                self.on_action_certified(*record, shared, builder)
            }
            Plaintext::Packet(DirectPacket::CertifiedRecord(record)) => {
                self.on_certified_record(*record, shared, builder)
            }
            Plaintext::Packet(DirectPacket::CatchUpRequest(request)) => {
                self.on_catch_up_request(sender, *request, shared, builder)
            }
            Plaintext::Packet(
                DirectPacket::CompletedReanchor(_)
                | DirectPacket::CatchUpPage(_)
                | DirectPacket::CatchUpIncomplete(_),
            ) => Err(IgnoreReason::NotRecovering),
            // Post notices are not protocol messages.
            Plaintext::Notice(_) => Err(IgnoreReason::NoSubject),
        }
    }

    /// Handles a member's message during recovery.
    fn on_message_in_recovery(
        &mut self,
        sender: AgentId,
        plaintext: Plaintext,
        shared: &mut SharedState,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), IgnoreReason> {
        if sender != shared.local_id
            && (!self.recovery.are_retries_suspended() || self.proves_sender_online(&plaintext))
        {
            let is_request = matches!(plaintext, Plaintext::Packet(DirectPacket::CatchUpRequest(_)));
            let task = self.recovery.on_message(is_request);
            self.run_recovery_task(task, shared, builder);
        }
        match plaintext {
            Plaintext::Evidence(message) => {
                let evidence = verify_evidence(&message, &self.membership, &mut shared.cache)?;
                match evidence.subject() {
                    EvidenceSubject::Action(_) => Err(IgnoreReason::NotRecovered),
                    EvidenceSubject::Record { record_hash, .. } => {
                        self.on_successor_vote(record_hash, evidence, shared, builder)
                    }
                    EvidenceSubject::Reanchor(_) => self.on_reanchor_vote(evidence, shared, builder),
                    EvidenceSubject::CatchUp => Err(IgnoreReason::NoSubject),
                }
            }
            Plaintext::Packet(DirectPacket::ActionProposal(proposal)) => {
                if let Some(buffer) = self.recovery.buffer_mut() {
                    buffer.add_proposal(sender, *proposal);
                }
                Err(IgnoreReason::NotRecovered)
            }
            Plaintext::Packet(DirectPacket::ActionCertifiedRecord(record)) => {
                self.on_successor(*record, shared, builder)
            }
            Plaintext::Packet(DirectPacket::CertifiedRecord(record)) => {
                self.on_certified_record(*record, shared, builder)
            }
            Plaintext::Packet(DirectPacket::CatchUpRequest(request)) => {
                self.on_catch_up_request(sender, *request, shared, builder)
            }
            Plaintext::Packet(DirectPacket::CatchUpPage(page)) => {
                self.on_catch_up_page(sender, *page, shared, builder)
            }
            Plaintext::Packet(DirectPacket::CatchUpIncomplete(incomplete)) => {
                self.on_catch_up_incomplete(sender, *incomplete, shared, builder)
            }
            Plaintext::Packet(DirectPacket::CompletedReanchor(completed)) => {
                self.on_completed_reanchor(sender, *completed, shared, builder)
            }
            // Post notices are not protocol messages.
            Plaintext::Notice(_) => Err(IgnoreReason::NoSubject),
        }
    }

    /// Returns whether a message shows that its sender is online now. Ordinary posts do not, because a topic
    /// restored from a backup still contains old ones. Recovery messages do, because a returning member
    /// starts with a recovery of its own, and so does a certified record that is new to the local agent.
    fn proves_sender_online(&self, plaintext: &Plaintext) -> bool {
        match plaintext {
            Plaintext::Packet(
                DirectPacket::CatchUpRequest(_)
                | DirectPacket::CatchUpPage(_)
                | DirectPacket::CatchUpIncomplete(_)
                | DirectPacket::CompletedReanchor(_),
            ) => true,
            Plaintext::Packet(DirectPacket::CertifiedRecord(record)) => {
                !self.chain.contains(&record.action_certified_record.record_hash)
            }
            _ => false,
        }
    }

    /// Handles a message in the exchange by which members confirm where the history ends. Returns the message
    /// to publish in reply, if any.
    pub(crate) fn on_head_message(
        &mut self,
        message: HeadMessage,
        shared: &SharedState,
        builder: &mut StepBuilder<'_>,
    ) -> Result<Option<HeadMessage>, IgnoreReason> {
        let membership = &self.membership;
        let key = &shared.local.key;
        let reply = self
            .head_exchange
            .on_message(message, membership, shared.local_id, builder);
        Ok(match reply? {
            HeadReply::Nothing => None,
            HeadReply::Marker(random) => Some(HeadMessage::Marker(random)),
            HeadReply::Statement { .. } if !self.is_operating_normally() => {
                return Err(IgnoreReason::NotRecovered);
            }
            HeadReply::Statement { time_ms } => {
                let head = self.certified_head();
                let pending = self.pending_posts();
                HeadStatement::sign(HeadSignerRole::Confirmer, membership, head, pending, time_ms, key)
                    .map(HeadMessage::Response)
            }
        })
    }
}
