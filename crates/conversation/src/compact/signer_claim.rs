//! Rebuilds the statement that a bare signature was made over.

use conclave_crypto::AgentCard;

use crate::membership::Membership;
use crate::values::{
    ActionHash, ActionSignatureKind, ActionSignatureStatement, AnchorHash, DurabilityVoteKind,
    DurabilityVoteStatement, EvidenceStatement, ReanchorBody, ReanchorVoteKind, ReanchorVoteStatement,
    RecordHash,
};

/// The claim that a signer makes. Together with the signer and the membership, it fully determines the signed
/// text.
#[derive(Clone, Copy, Debug)]
pub enum SignerClaim<'a> {
    /// A signature on the action with this hash.
    Action(ActionHash),
    /// A durability vote for the record with this hash.
    Record(RecordHash),
    /// A vote for the re-anchor with this hash and body.
    Reanchor(AnchorHash, &'a ReanchorBody),
}

impl SignerClaim<'_> {
    /// Builds the statement in which `signer` makes this claim, using the membership's wire version.
    pub(crate) fn to_statement(self, signer: &AgentCard, membership: &Membership) -> EvidenceStatement {
        let sharness_version = membership.descriptor().sharness_version;
        let signer_agent_id = signer.agent_id();
        match self {
            SignerClaim::Action(action_hash) => EvidenceStatement::from(ActionSignatureStatement {
                sharness_version,
                kind: ActionSignatureKind,
                signer_agent_id,
                action_hash,
            }),
            SignerClaim::Record(record_hash) => EvidenceStatement::from(DurabilityVoteStatement {
                sharness_version,
                kind: DurabilityVoteKind,
                signer_agent_id,
                conversation_id: *membership.conversation_id(),
                membership_hash: *membership.hash(),
                record_hash,
            }),
            SignerClaim::Reanchor(anchor_hash, body) => EvidenceStatement::from(ReanchorVoteStatement {
                sharness_version,
                kind: ReanchorVoteKind,
                signer_agent_id,
                anchor_hash,
                reanchor: body.clone(),
            }),
        }
    }
}
