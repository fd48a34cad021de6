//! Passes a member's verified message to the rule that handles it.

use conclave_crypto::AgentId;

use super::conversation::Conversation;
use super::shared::Shared;
use crate::binding::Hint;
use crate::engine::io::{Ignored, StepBuilder};
use crate::values::{DirectPacket, Plaintext};

impl Conversation {
    /// Whether a message with this hint can bring nothing that is needed, so that it is dropped unopened (decision 0055).
    ///
    /// Every member sends a copy of each record, and every author the head. A recovery drops nothing, because any member's
    /// message restarts its retries.
    pub(crate) fn knows(&self, hint: Hint) -> bool {
        let is_staged = |record| {
            self.staged_successor()
                .is_some_and(|staged| *staged.record.hash() == record)
        };
        self.is_recovered()
            && match hint {
                Hint::Copy(record) => self.chain.holds(&record) || is_staged(record),
                Hint::Head(record) => self.chain.holds(&record),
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
            // A notice is no message of the protocol.
            Plaintext::Notice(_) => Err(Ignored::NoSubject),
        }
    }
}
