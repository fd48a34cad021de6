//! The short form: a compact encoding of a [`SealingMaterial`] plus a summary from which the recipients can
//! reconstruct the plaintext (decision 0032). It consists of:
//!
//! - the initialisation vector (12 bytes)
//! - for each recipient, the ephemeral key (32 bytes) and the wrapped content key (40 bytes)
//! - the salt and the summary (32 + n + 16 bytes), encrypted with ChaCha20-Poly1305 using nonce 0 and the key
//!   HKDF(content key, label)
//!
//! The short form does not prove who wrote it, or that all recipients read the same content. Only the
//! signature over the rebuilt body does.

use super::{
    SALT_LENGTH, SealedBodyOpeningError, SealingMaterial, encoding::RecipientEntry,
    key_wrap::WRAPPED_KEY_LENGTH, unwrap_entry,
};
use crate::{chacha, key::AgentKey};
use hkdf::Hkdf;
use sha2::Sha256;
use zeroize::Zeroizing;

const IV_LENGTH: usize = 12;
const ENTRY_LENGTH: usize = 32 + WRAPPED_KEY_LENGTH;
const TAG_LENGTH: usize = 16;
/// The nonce for encrypting a summary. A constant is safe because each key encrypts only one summary.
const NONCE: [u8; 12] = [0; 12];

impl SealingMaterial {
    /// Returns the length in bytes of a seal's short form (its compact encoding), excluding the summary.
    pub const fn short_form_length(recipients: usize) -> usize {
        IV_LENGTH + recipients * ENTRY_LENGTH + SALT_LENGTH + TAG_LENGTH
    }

    /// Encodes this seal compactly, together with an encrypted `summary` from which the recipients can
    /// reconstruct the plaintext.
    ///
    /// Never disclose two different summaries under the same seal and `label`, because they would share a key
    /// and a nonce.
    pub fn to_short_form(&self, label: &[u8], summary: &[u8]) -> Vec<u8> {
        let mut form = Vec::with_capacity(Self::short_form_length(self.entries.len()) + summary.len());
        form.extend_from_slice(&self.iv);
        for entry in &self.entries {
            form.extend_from_slice(&entry.ephemeral_key);
            form.extend_from_slice(&entry.encrypted_key);
        }
        // Allocate the full length now: reallocating would leave an unwiped copy of the salt.
        let mut hidden = Vec::with_capacity(SALT_LENGTH + summary.len() + TAG_LENGTH);
        hidden.extend_from_slice(&*self.salt);
        hidden.extend_from_slice(summary);
        chacha::encrypt(&summary_key(&self.content_key, label), &NONCE, &[], &mut hidden);
        form.extend_from_slice(&hidden);
        form
    }

    /// Decodes a seal's short form (its compact encoding) as the recipient at index `position` out of
    /// `recipients`. Returns the seal and the summary, both unverified.
    ///
    /// # Errors
    ///
    /// Fails if `form` is truncated, or was not created for this key, position and `label`.
    pub fn from_short_form(
        form: &[u8],
        label: &[u8],
        recipients: usize,
        position: usize,
        key: &AgentKey,
    ) -> Result<(Self, Vec<u8>), SealedBodyOpeningError> {
        let (iv, mut rest) = form.split_first_chunk().ok_or(SealedBodyOpeningError)?;
        let mut entries = Vec::new();
        for _ in 0..recipients {
            let (ephemeral_key, after) = rest.split_first_chunk().ok_or(SealedBodyOpeningError)?;
            let (encrypted_key, after) = after.split_first_chunk().ok_or(SealedBodyOpeningError)?;
            entries.push(RecipientEntry {
                encrypted_key: *encrypted_key,
                ephemeral_key: *ephemeral_key,
            });
            rest = after;
        }
        let content_key = unwrap_entry(entries.get(position).ok_or(SealedBodyOpeningError)?, key)?;
        let hidden = chacha::decrypt(&summary_key(&content_key, label), &NONCE, &[], rest);
        let hidden = Zeroizing::new(hidden.ok_or(SealedBodyOpeningError)?);
        let (salt, summary) = hidden.split_first_chunk().ok_or(SealedBodyOpeningError)?;
        let seal = Self {
            salt: Zeroizing::new(*salt),
            content_key,
            iv: *iv,
            entries,
        };
        Ok((seal, summary.to_vec()))
    }
}

fn summary_key(content_key: &[u8; 32], label: &[u8]) -> Zeroizing<[u8; 32]> {
    let mut key = Zeroizing::new([0; 32]);
    Hkdf::<Sha256>::new(None, content_key)
        .expand(label, &mut *key)
        .expect("32 bytes are within HKDF's limit");
    key
}
