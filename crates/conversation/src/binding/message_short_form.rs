//! The short form of an outer message, which carries only what the receiver cannot compute. The receiver
//! rebuilds the signed message from it (decision 0032).
//!
//! | bytes | content |
//! | - | - |
//! | 1 | `0x81` |
//! | 1 | the sender's index in the membership |
//! | 16 | the message id |
//! | 64 | the outer signature |
//! | the rest | the [`SealingMaterial`]'s short form, with the [`compact`] plaintext as its summary |
//!
//! The signature covers the rebuilt ciphertext and its commitment, so all members that accept a given form
//! read the same plaintext, even if a dishonest sender wrapped different keys for them.

use conclave_crypto::sealed_body::SealingMaterial;
use conclave_crypto::test_hook::{self, CryptoOperation};
use conclave_crypto::{AgentCard, AgentKey, EncodedSignedMessage, MessageId, WireVersions};

use super::cipher::take_array;
use crate::compact::{self, CompactError};
use crate::membership::Membership;
use crate::outer_message::{OuterMessage, OuterMessageError};
use crate::values::Plaintext;

/// The first byte of a short form.
pub(super) const SHORT: u8 = 0x81;

const SIGNATURE_BYTES: usize = 64;
const HEADER_BYTES: usize = 1 + 1 + 16 + SIGNATURE_BYTES;

/// The domain separation label for encrypting the summary (the compact plaintext). Change it whenever the
/// compact encoding changes: messages in the outbox are shortened again after an upgrade, and two different
/// summaries must never be encrypted under the same key.
const LABEL: &[u8] = b"conclave/v1/short-form-1\0";

/// Returns the short form of `signed`, or `None` if [`open`] could not rebuild the message exactly.
pub(super) fn shorten(
    signed: &EncodedSignedMessage,
    seal: &SealingMaterial,
    plaintext: &Plaintext,
    membership: &Membership,
) -> Option<Vec<u8>> {
    let sender = membership.index_of(&signed.sender())?;
    let follows_from_membership = signed.version() == membership.descriptor().sharness_version
        && signed.agent_card_digest() == membership.cards()[sender].digest()
        && signed.recipients() == membership.agent_ids();
    if !follows_from_membership {
        return None;
    }
    let summary = compact::pack(plaintext, membership)?;
    let sender = u8::try_from(sender).ok()?;
    let signature = signed.signature().as_bytes();
    Some(encode(sender, signed.message_id(), signature, seal, &summary))
}

/// Encodes a short form from its fields.
pub(crate) fn encode(
    sender: u8,
    message_id: MessageId,
    signature: &[u8; SIGNATURE_BYTES],
    seal: &SealingMaterial,
    summary: &[u8],
) -> Vec<u8> {
    let hidden = seal.to_short_form(LABEL, summary);
    [&[SHORT, sender][..], message_id.as_bytes(), signature, &hidden].concat()
}

/// Rebuilds and verifies a message from its short form, given without the leading kind byte. Apart from
/// `key`, nothing that differs between receiving members affects the result.
pub(super) fn open(
    mut form: &[u8],
    membership: &Membership,
    card: &AgentCard,
    key: &AgentKey,
    live: &WireVersions,
) -> Result<OuterMessage, OuterMessageError> {
    let (Some([sender]), Some(message_id), Some(signature)) = (
        take_array(&mut form),
        take_array(&mut form),
        take_array(&mut form),
    ) else {
        return Err(OuterMessageError::Form);
    };
    let message_id = MessageId::from_bytes(message_id);
    let sender = membership.cards().get(usize::from(sender));
    let sender = sender.ok_or(OuterMessageError::NotAMember)?;
    let position = membership.index_of(&card.agent_id());
    let position = position.ok_or(OuterMessageError::Sealed)?;
    let (seal, summary) = SealingMaterial::from_short_form(form, LABEL, membership.len(), position, key)
        .map_err(|_| OuterMessageError::Sealed)?;
    let (plaintext, text) = unpack_summary(&summary, membership)?;
    let body = seal.encrypt_body(&text, sender.agent_id(), message_id);
    let body = body.map_err(|_| OuterMessageError::Form)?;
    let recipients = membership.agent_ids();
    let version = membership.descriptor().sharness_version;
    EncodedSignedMessage::from_parts(sender, &recipients, message_id, body, version, signature)
        .and_then(|signed| signed.verify(sender, live).ok())
        .ok_or(OuterMessageError::WrongSignature)?;
    Ok(OuterMessage {
        sender: sender.agent_id(),
        message_id,
        plaintext,
    })
}

/// Unpacks a compact summary, and returns the plaintext together with its canonical encoding.
fn unpack_summary(summary: &[u8], membership: &Membership) -> Result<(Plaintext, Vec<u8>), CompactError> {
    let operation = CryptoOperation::Decode("summary", &[summary, membership.hash().as_bytes()]);
    test_hook::run(operation, || {
        let plaintext = compact::unpack(summary, membership)?;
        let text = plaintext.encode();
        Ok((plaintext, text))
    })
}

/// Returns an upper bound on the number of signed statements in a short form of `form_bytes` bytes. A record
/// has at most three certificates, including its anchor's.
pub(super) fn statement_count_max(form_bytes: usize, members: usize) -> usize {
    let summary_bytes = form_bytes.saturating_sub(HEADER_BYTES + SealingMaterial::short_form_length(members));
    (summary_bytes / SIGNATURE_BYTES).min(3 * members)
}
