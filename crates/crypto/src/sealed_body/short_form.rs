//! Writes a [`Seal`] as bytes, together with a summary from which the recipients can compute the plaintext (decision 0055).
//!
//! | bytes | content |
//! | - | - |
//! | 12 | the initialisation vector |
//! | 72 for each recipient | its ephemeral key (32) and its wrapped content key (40) |
//! | 32 + n + 16 | the salt and the summary, under ChaCha20-Poly1305 with nonce 0 and the key HKDF(content key, label) |
//!
//! Nothing here proves who wrote the bytes, or that all recipients read the same. Only the signature over the rebuilt body does.

use super::{
    SALT_LENGTH, Seal, SealedBodyOpeningError, encoding::Entry, key_wrap::WRAPPED_KEY_LENGTH, unwrap_entry,
};
use crate::{chacha, key::AgentKey};
use hkdf::Hkdf;
use sha2::Sha256;
use zeroize::Zeroizing;

const IV_LENGTH: usize = 12;
const ENTRY_LENGTH: usize = 32 + WRAPPED_KEY_LENGTH;
const TAG_LENGTH: usize = 16;
/// Each key encrypts one summary.
const NONCE: [u8; 12] = [0; 12];

impl Seal {
    /// The bytes of a short form besides its summary.
    pub const fn short_form_length(recipients: usize) -> usize {
        IV_LENGTH + recipients * ENTRY_LENGTH + SALT_LENGTH + TAG_LENGTH
    }

    /// Writes the short form. Never disclose two different summaries under one seal and `label`: they share a key and a nonce.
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

    /// Reads a short form as the recipient at index `position` of `recipients`. Returns the seal and the summary, both unverified.
    ///
    /// # Errors
    ///
    /// Fails if the bytes are too few, or were not made for this key, position and `label`.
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
            entries.push(Entry {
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
