//! Passes a member's verified message to the rule that handles it.

use conclave_crypto::AgentId;

use super::conversation::Conversation;
use super::shared::Shared;
use crate::engine::io::{Ignored, StepBuilder};
use crate::values::{DirectPacket, Plaintext};

impl Conversation {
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
        }
    }
}
