//! Dispatches a member's verified message to its handler.

use conclave_crypto::AgentId;

use super::{Conversation, Shared};
use crate::binding::{HeadMessage, HeadRole, HeadStatement, Hint};
use crate::certificates::{Subject, verify_evidence};
use crate::engine::io::{Ignored, StepBuilder};
use crate::engine::protocol::heads::Reply;
use crate::values::{DirectPacket, Plaintext};

impl Conversation {
    /// Returns whether a message with this hint is known to be redundant, so that it can be dropped without
    /// decrypting it (decision 0055).
    ///
    /// Redundant messages are common, because every member sends a copy of each record and every author
    /// resends the head. Nothing is dropped during a recovery, because a message from any member restarts its
    /// retries.
    pub(crate) fn knows(&self, hint: Hint) -> bool {
        let is_staged = |record| {
            self.voting
                .staged()
                .is_some_and(|staged| *staged.record().hash() == record)
        };
        self.is_recovered()
            && match hint {
                Hint::Copy(record) => self.chain.contains(&record) || is_staged(record),
                Hint::Head(record) => self.chain.contains(&record),
                Hint::Proposal(_) | Hint::Signature(_) | Hint::Vote(_) => self.early.covers(hint),
                Hint::Notice(..) | Hint::Other => false,
            }
    }

    /// Handles a message that `sender` signed.
    pub(crate) fn on_message(
        &mut self,
        sender: AgentId,
        plaintext: Plaintext,
        shared: &mut Shared,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), Ignored> {
        if !self.is_recovered() {
            return self.on_fenced(sender, plaintext, shared, builder);
        }
        let taken = self.on_recovered(sender, plaintext, shared, builder);
        // A duplicate message must not restart a sleeping agent's suppressed resends. Otherwise two sleeping
        // agents would trigger each other's resends every time they start.
        let is_repetition = shared.local.sleeps() && taken == Err(Ignored::Duplicate);
        if sender != shared.local_id && !is_repetition {
            self.resume_resends(shared, builder);
        }
        taken
    }

    /// Handles a member's message outside recovery.
    fn on_recovered(
        &mut self,
        sender: AgentId,
        plaintext: Plaintext,
        shared: &mut Shared,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), Ignored> {
        match plaintext {
            Plaintext::Evidence(evidence) => self.on_evidence(&evidence, shared, builder),
            Plaintext::Packet(DirectPacket::ActionProposal(proposal)) => {
                self.on_proposal(sender, *proposal, shared, builder)
            }
            Plaintext::Packet(DirectPacket::ActionCertifiedRecord(record)) => {
                self.on_action_certified(*record, shared, builder)
            }
            Plaintext::Packet(DirectPacket::CertifiedRecord(record)) => {
                self.on_certified(*record, shared, builder)
            }
            Plaintext::Packet(DirectPacket::CatchUpRequest(request)) => {
                self.on_catch_up_request(sender, *request, shared, builder)
            }
            Plaintext::Packet(
                DirectPacket::CompletedReanchor(_)
                | DirectPacket::CatchUpPage(_)
                | DirectPacket::CatchUpIncomplete(_),
            ) => Err(Ignored::NotRecovering),
            // Post notices are not protocol messages.
            Plaintext::Notice(_) => Err(Ignored::NoSubject),
        }
    }

    /// Handles a member's message during recovery.
    fn on_fenced(
        &mut self,
        sender: AgentId,
        plaintext: Plaintext,
        shared: &mut Shared,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), Ignored> {
        if sender != shared.local_id && (!self.recovery.is_parked() || self.shows_presence(&plaintext)) {
            let is_request = matches!(plaintext, Plaintext::Packet(DirectPacket::CatchUpRequest(_)));
            let task = self.recovery.on_message(is_request);
            self.carry_out(task, shared, builder);
        }
        match plaintext {
            Plaintext::Evidence(message) => {
                let evidence = verify_evidence(&message, &self.membership, &mut shared.memory)?;
                match evidence.subject() {
                    Subject::Action(_) => Err(Ignored::NotRecovered),
                    Subject::Record { record_hash, .. } => {
                        self.on_successor_vote(record_hash, evidence, shared, builder)
                    }
                    Subject::Reanchor(_) => self.on_reanchor_vote(evidence, shared, builder),
                    Subject::CatchUp => Err(Ignored::NoSubject),
                }
            }
            Plaintext::Packet(DirectPacket::ActionProposal(proposal)) => {
                if let Some(buffer) = self.recovery.buffer_mut() {
                    buffer.add_proposal(sender, *proposal);
                }
                Err(Ignored::NotRecovered)
            }
            Plaintext::Packet(DirectPacket::ActionCertifiedRecord(record)) => {
                self.on_successor(*record, shared, builder)
            }
            Plaintext::Packet(DirectPacket::CertifiedRecord(record)) => {
                self.on_certified(*record, shared, builder)
            }
            Plaintext::Packet(DirectPacket::CatchUpRequest(request)) => {
                self.on_catch_up_request(sender, *request, shared, builder)
            }
            Plaintext::Packet(DirectPacket::CatchUpPage(page)) => {
                self.on_page(sender, *page, shared, builder)
            }
            Plaintext::Packet(DirectPacket::CatchUpIncomplete(incomplete)) => {
                self.on_incomplete(sender, *incomplete, shared, builder)
            }
            Plaintext::Packet(DirectPacket::CompletedReanchor(completed)) => {
                self.on_completed_reanchor(sender, *completed, shared, builder)
            }
            // Post notices are not protocol messages.
            Plaintext::Notice(_) => Err(Ignored::NoSubject),
        }
    }

    /// Returns whether a message shows that its sender is online now. Ordinary posts do not, because a topic
    /// restored from a backup still contains old ones. Recovery messages do, because a returning member
    /// starts with a recovery of its own, and so does a certified record that is new to the local agent.
    fn shows_presence(&self, plaintext: &Plaintext) -> bool {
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
        shared: &Shared,
        builder: &mut StepBuilder<'_>,
    ) -> Result<Option<HeadMessage>, Ignored> {
        let membership = &self.membership;
        let key = &shared.local.key;
        let reply = self
            .heads
            .on_message(message, membership, shared.local_id, builder);
        Ok(match reply? {
            Reply::Nothing => None,
            Reply::Marker(random) => Some(HeadMessage::Marker(random)),
            Reply::Statement { .. } if !self.is_recovered() => return Err(Ignored::NotRecovered),
            Reply::Statement { time_ms } => {
                let head = self.certified_head();
                let pending = self.pending_posts();
                HeadStatement::sign(HeadRole::Confirmer, membership, head, pending, time_ms, key)
                    .map(HeadMessage::Answer)
            }
        })
    }
}
