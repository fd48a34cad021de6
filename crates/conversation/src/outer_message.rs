//! Seals and opens outer messages: plaintexts sealed to all members and signed by the sender ("Direct packets
//! and Router envelopes").
//!
//! The outer signature proves a packet's sender and integrity. It never counts as evidence.

use conclave_crypto::agent_card::AgentCard;
use conclave_crypto::identifiers::{AgentId, MessageId};
use conclave_crypto::key::AgentKey;
use conclave_crypto::randomness::{Randomness, random_array};
use conclave_crypto::sealed_body::{self, SealingMaterial};
use conclave_crypto::signed_message::{EncodedSignedMessage, SignedMessage};
use conclave_crypto::wire_version::{WireVersion, WireVersions};

use crate::compact::CompactError;
use crate::membership::Membership;
use crate::values::{Plaintext, PlaintextError};

/// Why an outer message is rejected or cannot be created.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum OuterMessageError {
    /// The sender is not a member or, when sending, the membership lists a different agent card for it.
    #[error("the sender is not a member")]
    NotAMember,
    /// The recipients are not exactly the members.
    #[error("the recipients do not match the members")]
    ForeignRecipients,
    /// The signature is invalid, or the message's wire version is not one that is currently accepted.
    #[error("the outer signature does not verify")]
    WrongSignature,
    /// The body cannot be decrypted, because it was not sealed to this agent with this sender and
    /// `MessageId`.
    #[error("failed to decrypt the body")]
    Sealed,
    /// The decrypted body is not a valid protocol plaintext.
    #[error(transparent)]
    Plaintext(#[from] PlaintextError),
    /// The bytes are in neither of the two wire encodings of a message (packed or short form), or the message
    /// rebuilt from them would be too long.
    #[error("the packed or short form is malformed")]
    Form,
    /// The message uses the short wire encoding, but the compactly encoded plaintext inside it is invalid.
    #[error(transparent)]
    Summary(#[from] CompactError),
    /// The hint (an unsigned label giving the message's kind and post) does not match the message's content.
    /// Any member could have attached the wrong hint, not only the sender.
    #[error("the hint does not match the content")]
    FalseHint,
    /// Sealing or signing failed because the plaintext is too long or a key does not match its agent card.
    #[error("failed to encrypt and sign the message")]
    NotSigned,
}

/// A verified and decrypted outer message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OuterMessage {
    /// The member that sent the message.
    pub sender: AgentId,
    /// The message's id.
    pub message_id: MessageId,
    /// The content, decoded but not yet verified.
    pub plaintext: Plaintext,
}

/// Seals canonical plaintext bytes to all members under a fresh random `MessageId`, and signs the result.
///
/// `version` is the live wire version to emit. Store the complete message before sending it, because it is
/// never re-signed.
///
/// # Errors
/// [`OuterMessageError::NotAMember`], [`OuterMessageError::NotSigned`].
pub fn seal_outer_message(
    plaintext: &[u8],
    membership: &Membership,
    card: &AgentCard,
    key: &AgentKey,
    version: WireVersion,
    randomness: &mut (impl Randomness + ?Sized),
) -> Result<SignedMessage, OuterMessageError> {
    Ok(seal_and_sign(plaintext, membership, card, key, version, randomness)?.0)
}

/// Like [`seal_outer_message`], but also returns the `SealingMaterial`: the random values used to encrypt the
/// body, which must be kept as secret as the plaintext.
pub(crate) fn seal_and_sign(
    plaintext: &[u8],
    membership: &Membership,
    card: &AgentCard,
    key: &AgentKey,
    version: WireVersion,
    randomness: &mut (impl Randomness + ?Sized),
) -> Result<(SignedMessage, SealingMaterial), OuterMessageError> {
    if membership.card(&card.agent_id()) != Some(card) {
        return Err(OuterMessageError::NotAMember);
    }
    let message_id = MessageId::from_bytes(random_array(randomness));
    let seal = SealingMaterial::generate(membership.cards(), randomness)
        .map_err(|_| OuterMessageError::NotSigned)?;
    let body = seal.encrypt_body(plaintext, card.agent_id(), message_id);
    let body = body.map_err(|_| OuterMessageError::NotSigned)?;
    let signed = SignedMessage::sign(card, key, &membership.agent_ids(), message_id, &body, version);
    Ok((signed.map_err(|_| OuterMessageError::NotSigned)?, seal))
}

/// Verifies, decrypts and decodes an outer message, as a member of its conversation.
///
/// # Errors
/// Any [`OuterMessageError`] is the sender's fault, so ignore the message and continue with the next.
pub fn open_outer_message(
    message: &EncodedSignedMessage,
    membership: &Membership,
    card: &AgentCard,
    key: &AgentKey,
    live: &WireVersions,
) -> Result<OuterMessage, OuterMessageError> {
    let sender = membership
        .card(&message.sender())
        .ok_or(OuterMessageError::NotAMember)?;
    if message.recipients() != membership.agent_ids() {
        return Err(OuterMessageError::ForeignRecipients);
    }
    let message = message
        .verify(sender, live)
        .map_err(|_| OuterMessageError::WrongSignature)?;
    let plaintext = sealed_body::open(card, key, &message).map_err(|_| OuterMessageError::Sealed)?;
    let plaintext = Plaintext::decode_with_versions(membership.accepted_versions(), &plaintext)?;
    Ok(OuterMessage {
        sender: message.sender(),
        message_id: message.message_id(),
        plaintext,
    })
}
