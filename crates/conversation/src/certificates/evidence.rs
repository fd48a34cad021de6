//! Signs and verifies stable inner evidence messages: statements that a member signs and addresses to itself.

use conclave_crypto::agent_card::AgentCard;
use conclave_crypto::identifiers::AgentId;
use conclave_crypto::key::AgentKey;
use conclave_crypto::signed_message::{EncodedSignedMessage, SignedMessage};
use conclave_crypto::wire_version::WireVersions;

use super::EvidenceCache;
use crate::membership::Membership;
use crate::values::{
    ActionHash, AnchorHash, ClosedSchemaValue, ConversationId, EvidenceStatement, MembershipHash, RecordHash,
    ValueError,
};

/// The value that a statement is about. It also determines the kind of statement.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum EvidenceSubject {
    /// An action signature.
    Action(ActionHash),
    /// A durability vote.
    Record {
        /// The hash of the record that is voted for.
        record_hash: RecordHash,
        /// The conversation that the vote refers to.
        conversation_id: ConversationId,
        /// The hash of the membership that the vote refers to.
        membership_hash: MembershipHash,
    },
    /// A re-anchor vote, identified by the hash of the whole re-anchor body.
    Reanchor(AnchorHash),
    /// A catch-up attestation, which is never part of a certificate.
    CatchUp,
}

impl EvidenceSubject {
    /// Returns the statement's subject.
    pub fn from_statement(statement: &EvidenceStatement) -> Self {
        match statement {
            EvidenceStatement::ActionSignature(statement) => Self::Action(statement.action_hash),
            EvidenceStatement::DurabilityVote(statement) => Self::Record {
                record_hash: statement.record_hash,
                conversation_id: statement.conversation_id,
                membership_hash: statement.membership_hash,
            },
            EvidenceStatement::ReanchorVote(statement) => Self::Reanchor(statement.anchor_hash),
            EvidenceStatement::CatchUpAttestation(_) => Self::CatchUp,
        }
    }
}

/// Why a signed message is not valid evidence from a member.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum EvidenceError {
    /// The sender is not a member of the conversation.
    #[error("the sender is not a member")]
    NotAMember,
    /// The message is not addressed to its sender alone.
    #[error("the sender is not the sole recipient")]
    NotToItself,
    /// The body is not a canonical statement.
    #[error("the body is not a statement: {0}")]
    NoStatement(#[from] ValueError),
    /// The statement's signer is not the sender.
    #[error("the statement's signer is not the sender")]
    ForeignSigner,
    /// The MessageId is not the one derived from the statement.
    #[error("the message id does not match the statement")]
    WrongMessageId,
    /// A re-anchor vote's declared hash does not match its body.
    #[error("the anchor hash does not match the re-anchor body")]
    WrongAnchorHash,
    /// The signature does not verify against the member's agent card.
    #[error("the signature does not verify")]
    WrongSignature,
}

/// A statement with a valid signature from a member. It can only be obtained by verifying or signing.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct VerifiedEvidence {
    statement: EvidenceStatement,
    encoded: EncodedSignedMessage,
}

impl VerifiedEvidence {
    /// Signs a statement. Signing is deterministic, so the same statement always produces the same bytes.
    ///
    /// Returns `None` if the key or the statement's signer does not match `card`.
    pub fn sign(statement: EvidenceStatement, card: &AgentCard, key: &AgentKey) -> Option<Self> {
        if *statement.signer_agent_id() != card.agent_id() {
            return None;
        }
        let version = statement.sharness_version();
        let body = statement.encode();
        let message_id = statement.message_id_from_encoded(&body);
        let message = SignedMessage::sign(card, key, &[card.agent_id()], message_id, &body, version).ok()?;
        Some(Self {
            statement,
            encoded: message.into_encoded(),
        })
    }

    /// Verifies a bare 64-byte signature over `statement`, an action signature or durability vote by the
    /// holder of `card`.
    ///
    /// The signed message is rebuilt from the statement, so it satisfies the other conditions of
    /// [`verify_evidence`] by construction.
    pub(crate) fn from_signature(
        statement: EvidenceStatement,
        signature: [u8; 64],
        card: &AgentCard,
        history: &WireVersions,
        cache: &mut EvidenceCache,
    ) -> Result<Self, EvidenceError> {
        assert!(*statement.signer_agent_id() == card.agent_id());
        let encoded = rebuild_evidence(&statement, card, signature).ok_or(EvidenceError::WrongSignature)?;
        let digest = cache.is_enabled().then(|| encoded.digest());
        if digest.is_none_or(|digest| cache.statement(&digest).is_none()) {
            encoded
                .verify(card, history)
                .map_err(|_| EvidenceError::WrongSignature)?;
        }
        if let Some(digest) = digest {
            cache.insert(digest, &statement);
        }
        Ok(Self { statement, encoded })
    }

    /// Returns the statement that was signed.
    pub fn statement(&self) -> &EvidenceStatement {
        &self.statement
    }

    /// The member that signed.
    pub fn signer(&self) -> &AgentId {
        self.statement.signer_agent_id()
    }

    /// The value that the statement is about.
    pub fn subject(&self) -> EvidenceSubject {
        EvidenceSubject::from_statement(&self.statement)
    }

    /// The complete signed message, relayed and stored byte for byte.
    pub fn encoded(&self) -> &EncodedSignedMessage {
        &self.encoded
    }
}

/// Rebuilds the signed message for `statement` using the given signature, without verifying it. Returns
/// `None` if the result would be malformed.
pub(crate) fn rebuild_evidence(
    statement: &EvidenceStatement,
    card: &AgentCard,
    signature: [u8; 64],
) -> Option<EncodedSignedMessage> {
    let version = statement.sharness_version();
    let body = statement.encode();
    let message_id = statement.message_id_from_encoded(&body);
    EncodedSignedMessage::from_parts(card, &[card.agent_id()], message_id, body, version, signature)
}

/// Verifies that a signed message is a well-formed statement, signed by a member of `membership`.
///
/// # Errors
/// [`EvidenceError`] identifies which of the specification's conditions failed.
pub fn verify_evidence(
    encoded: &EncodedSignedMessage,
    membership: &Membership,
    cache: &mut EvidenceCache,
) -> Result<VerifiedEvidence, EvidenceError> {
    let card = membership
        .card(&encoded.sender())
        .ok_or(EvidenceError::NotAMember)?;
    let digest = cache.is_enabled().then(|| encoded.digest());
    if let Some(digest) = &digest
        && encoded.agent_card_digest() == card.digest()
        && membership.accepted_versions().contains(encoded.version())
        && let Some(statement) = cache.statement(digest)
        && membership
            .accepted_versions()
            .contains(statement.sharness_version())
    {
        return Ok(VerifiedEvidence {
            statement: statement.clone(),
            encoded: encoded.clone(),
        });
    }
    if encoded.recipients() != [encoded.sender()] {
        return Err(EvidenceError::NotToItself);
    }
    let message = encoded
        .verify(card, membership.accepted_versions())
        .map_err(|_| EvidenceError::WrongSignature)?;
    let statement = EvidenceStatement::decode_with_versions(membership.accepted_versions(), message.body())?;
    if *statement.signer_agent_id() != message.sender() {
        return Err(EvidenceError::ForeignSigner);
    }
    // Decoding accepts only canonical bytes, so the body equals the statement's encoding.
    if statement.message_id_from_encoded(message.body()) != message.message_id() {
        return Err(EvidenceError::WrongMessageId);
    }
    if let EvidenceStatement::ReanchorVote(vote) = &statement
        && vote.reanchor.hash() != vote.anchor_hash
    {
        return Err(EvidenceError::WrongAnchorHash);
    }
    if let Some(digest) = digest {
        cache.insert(digest, &statement);
    }
    Ok(VerifiedEvidence {
        statement,
        encoded: message.into_encoded(),
    })
}
