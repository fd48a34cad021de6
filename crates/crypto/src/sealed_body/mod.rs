//! Encrypts a message's body to its recipients and binds it to the sender and message id. Start at `seal` and
//! `open`.
//!
//! The format is a General JWE (RFC 7516) with `ECDH-ES+A256KW` over X25519 and `A256GCM`. GCM does not
//! commit to its key, so the protected header contains a SHA-256 commitment to the salted plaintext. All
//! recipients that can open a body therefore read the same bytes.

mod compact_encoding;
mod encoding;
mod key_wrap;

use crate::{
    agent_card::AgentCard,
    identifiers::{AgentId, MessageId},
    key::AgentKey,
    randomness::{Randomness, random_array},
    signed_message::{BODY_BYTES_MAX, RECIPIENTS_MAX, SignedMessage},
    test_hook::{self, CryptoOperation},
    x25519,
};
use aes_gcm::{AeadInOut, Aes256Gcm, KeyInit};
use encoding::{EncodedSealedBody, HeaderBindings, ProtectedHeader, RecipientEntry};
use sha2::{Digest, Sha256};
use std::{borrow::Borrow, fmt, rc::Rc};
use zeroize::Zeroizing;

/// The number of random bytes prepended to the plaintext, so that the commitment reveals nothing about it.
const SALT_LENGTH: usize = 32;

/// The error returned when sealing fails: the recipient list is empty, too long or contains duplicates, a key
/// is not a curve point, or the body would be too long.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the body cannot be sealed")]
pub struct SealedBodySealingError;

/// The error returned when a sealed body cannot be decrypted. It gives no reason, and the caller must never
/// fall back to treating the body as plaintext.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("failed to decrypt the sealed body")]
pub struct SealedBodyOpeningError;

/// Returns a sealed body's size in bytes: `ceil(4 (plaintext + 32) / 3)` plus the overhead for `recipients`.
pub fn sealed_length(plaintext_length: usize, recipients: usize) -> usize {
    crate::base64url::encoded_length(plaintext_length + SALT_LENGTH) + encoding::overhead_length(recipients)
}

/// Returns the maximum plaintext length, in bytes, whose sealed body fits in [`BODY_BYTES_MAX`].
pub fn plaintext_length_max(recipients: usize) -> usize {
    let characters = BODY_BYTES_MAX.saturating_sub(encoding::overhead_length(recipients));
    (characters * 3 / 4).saturating_sub(SALT_LENGTH)
}

/// Seals `plaintext` to `recipients` (in any order) as the body of `sender`'s message `message_id`.
///
/// Reads random bytes in this order: the salt (32 bytes), the content key (32), the initialisation vector
/// (12), and one ephemeral secret (32) per recipient.
///
/// # Errors
///
/// Fails if there are 0, duplicate or more than [`RECIPIENTS_MAX`] recipients, a recipient's key is not a
/// curve point, or `plaintext` is longer than [`plaintext_length_max`].
pub fn seal<C: Borrow<AgentCard>>(
    plaintext: &[u8],
    recipients: &[C],
    sender: AgentId,
    message_id: MessageId,
    randomness: &mut (impl Randomness + ?Sized),
) -> Result<Vec<u8>, SealedBodySealingError> {
    SealingMaterial::generate(recipients, randomness)?.encrypt_body(plaintext, sender, message_id)
}

/// Wraps the content key for each recipient, using a fresh ephemeral key each time.
fn wrap_content_key(
    recipients: Vec<&AgentCard>,
    content_key: &[u8; 32],
    randomness: &mut (impl Randomness + ?Sized),
) -> Result<Vec<RecipientEntry>, SealedBodySealingError> {
    let mut entries = Vec::with_capacity(recipients.len());
    for card in recipients {
        let ephemeral = Zeroizing::new(random_array::<32>(randomness));
        let shared = card
            .public_key()
            .shared_secret(&ephemeral)
            .ok_or(SealedBodySealingError)?;
        let encrypted_key = key_wrap::wrap(&key_wrap::key_encryption_key(&shared), content_key);
        let ephemeral_key = x25519::public_key(&ephemeral);
        entries.push(RecipientEntry {
            encrypted_key,
            ephemeral_key,
        });
    }
    Ok(entries)
}

/// Recovers the content key from one recipient's entry, reversing [`wrap_content_key`].
fn unwrap_entry(
    entry: &RecipientEntry,
    key: &AgentKey,
) -> Result<Zeroizing<[u8; 32]>, SealedBodyOpeningError> {
    x25519::shared_secret(&key.x25519_secret(), &entry.ephemeral_key)
        .and_then(|shared| key_wrap::unwrap(&key_wrap::key_encryption_key(&shared), &entry.encrypted_key))
        .ok_or(SealedBodyOpeningError)
}

/// Decrypts the body of `message` as the agent identified by `local_card`.
///
/// # Errors
///
/// Fails if `local_key` does not match the card, the agent is not a recipient, or the body was not sealed to
/// the agent for this sender and message id in exactly the format that [`seal`] produces.
pub fn open(
    local_card: &AgentCard,
    local_key: &AgentKey,
    message: &SignedMessage,
) -> Result<Vec<u8>, SealedBodyOpeningError> {
    Ok(SealingMaterial::open(local_card, local_key, message)?.1)
}

/// The random components of a sealed body. Together with the plaintext, sender and message id, they fully
/// determine the body.
///
/// A seal contains the content key, so it must be kept as secret as the plaintext.
#[derive(Clone)]
pub struct SealingMaterial {
    salt: Zeroizing<[u8; SALT_LENGTH]>,
    content_key: Zeroizing<[u8; 32]>,
    iv: [u8; 12],
    entries: Vec<RecipientEntry>,
}

impl fmt::Debug for SealingMaterial {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("SealingMaterial")
    }
}

impl SealingMaterial {
    /// Generates a fresh seal for a single message. Reads random bytes in the same order as [`seal`].
    ///
    /// # Errors
    ///
    /// Fails if the recipients are invalid, as described for [`seal`].
    pub fn generate<C: Borrow<AgentCard>>(
        recipients: &[C],
        randomness: &mut (impl Randomness + ?Sized),
    ) -> Result<Self, SealedBodySealingError> {
        let mut recipients: Vec<&AgentCard> = recipients.iter().map(Borrow::borrow).collect();
        recipients.sort_by_key(|card| card.agent_id());
        let distinct = recipients.is_sorted_by(|earlier, later| earlier.agent_id() < later.agent_id());
        if !distinct || !(1..=RECIPIENTS_MAX).contains(&recipients.len()) {
            return Err(SealedBodySealingError);
        }
        let salt = Zeroizing::new(random_array(randomness));
        let content_key = Zeroizing::new(random_array(randomness));
        Ok(Self {
            iv: random_array(randomness),
            entries: wrap_content_key(recipients, &content_key, randomness)?,
            salt,
            content_key,
        })
    }

    /// Encrypts `plaintext` as the body of `sender`'s message `message_id`.
    ///
    /// Never disclose two different bodies created from the same seal, because they would share a GCM key and
    /// initialisation vector.
    ///
    /// # Errors
    ///
    /// Fails if `plaintext` is longer than [`plaintext_length_max`].
    pub fn encrypt_body(
        &self,
        plaintext: &[u8],
        sender: AgentId,
        message_id: MessageId,
    ) -> Result<Vec<u8>, SealedBodySealingError> {
        if plaintext.len() > BODY_BYTES_MAX {
            return Err(SealedBodySealingError);
        }
        // Encrypted in place, so no copy of the salt is left behind.
        let mut salted = [&self.salt[..], plaintext].concat();
        let bindings = HeaderBindings {
            commitment: Sha256::digest(&salted).into(),
            message_id,
            sender,
        };
        let protected = ProtectedHeader::new(bindings, &self.entries);
        let tag = Aes256Gcm::new((&*self.content_key).into())
            .encrypt_inout_detached(
                &self.iv.into(),
                protected.text().as_bytes(),
                salted.as_mut_slice().into(),
            )
            .map_err(|_| SealedBodySealingError)?;
        let body = EncodedSealedBody {
            ciphertext: salted,
            iv: self.iv,
            tag: tag.into(),
            protected,
            entries: self.entries.clone(),
        };
        Some(body.to_canonical_bytes())
            .filter(|body| body.len() <= BODY_BYTES_MAX)
            .ok_or(SealedBodySealingError)
    }

    /// Decrypts the body of `message` like [`open`], and also returns its seal.
    ///
    /// # Errors
    ///
    /// Fails under the same conditions as [`open`].
    pub fn open(
        local_card: &AgentCard,
        local_key: &AgentKey,
        message: &SignedMessage,
    ) -> Result<(Self, Vec<u8>), SealedBodyOpeningError> {
        // Check explicitly that the key matches the card. An Ed25519 key and its negation share one X25519
        // secret, so decryption alone would succeed for both.
        if local_card.public_key() != local_key.public_key() {
            return Err(SealedBodyOpeningError);
        }
        let parse = || EncodedSealedBody::parse(message.body()).map(Rc::new);
        let body = test_hook::run(CryptoOperation::Decode("sealed body", &[message.body()]), parse);
        let body = body.ok_or(SealedBodyOpeningError)?;
        let bindings = body.protected.bindings();
        if bindings.sender != message.sender()
            || bindings.message_id != message.message_id()
            || body.entries.len() != message.recipients().len()
        {
            return Err(SealedBodyOpeningError);
        }
        let position = message
            .recipients()
            .binary_search(&local_card.agent_id())
            .map_err(|_| SealedBodyOpeningError)?;
        let entry = body.entries.get(position).ok_or(SealedBodyOpeningError)?;
        let content_key = unwrap_entry(entry, local_key)?;
        test_hook::run(
            CryptoOperation::Decode("ciphertext", &[message.body(), &*content_key]),
            || Self::decrypt(Rc::unwrap_or_clone(body), &content_key),
        )
    }

    /// Decrypts the body and checks the plaintext against the commitment.
    fn decrypt(
        body: EncodedSealedBody,
        content_key: &[u8; 32],
    ) -> Result<(Self, Vec<u8>), SealedBodyOpeningError> {
        let commitment = body.protected.bindings().commitment;
        let mut salted = Zeroizing::new(body.ciphertext);
        Aes256Gcm::new(content_key.into())
            .decrypt_inout_detached(
                &body.iv.into(),
                body.protected.text().as_bytes(),
                salted.as_mut_slice().into(),
                &body.tag.into(),
            )
            .map_err(|_| SealedBodyOpeningError)?;
        let (salt, plaintext) = salted.split_first_chunk().ok_or(SealedBodyOpeningError)?;
        if Sha256::digest(&*salted).as_slice() != commitment.as_slice() {
            return Err(SealedBodyOpeningError);
        }
        let seal = Self {
            salt: Zeroizing::new(*salt),
            content_key: Zeroizing::new(*content_key),
            iv: body.iv,
            entries: body.entries,
        };
        Ok((seal, plaintext.to_vec()))
    }
}
