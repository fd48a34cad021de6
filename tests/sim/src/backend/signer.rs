//! Signs envelopes for the newest edition of XMTP's wire format. This module shares no code with the
//! backend's verifier, so that a shared bug cannot go unnoticed.

use bytes::Bytes;
use conclave_proto::xmtp::backend::v1::{GroupMessage, SealedCommitLogEntry};
use ed25519_dalek::{Signer as _, SigningKey};
use sha2::{Digest as _, Sha256};

/// The signing key of a topic whose envelopes must be signed.
pub struct Signer(SigningKey);

impl Signer {
    /// Derives a key from `name`.
    #[must_use]
    pub fn from_name(name: &[u8]) -> Self {
        Self(SigningKey::from_bytes(&Sha256::digest(name).into()))
    }

    /// Returns the public key, which is also the topic's identifier.
    #[must_use]
    pub fn id(&self) -> [u8; 32] {
        self.0.verifying_key().to_bytes()
    }

    /// Signs a message whose MLS group id is [`Signer::id`].
    #[must_use]
    pub fn sign_message(&self, message: GroupMessage) -> GroupMessage {
        let signed = [
            mls_vector(b"xmtp group message"),
            self.topic(0),
            mls_vector(&message.data),
            mls_vector(&message.sender_hmac),
            vec![message.should_push.into()],
        ];
        GroupMessage {
            signature: self.sign(&signed),
            ..message
        }
    }

    /// Builds a signed entry for the commit log whose id is [`Signer::id`]. Each `number` produces a distinct
    /// entry.
    #[must_use]
    pub fn sealed_entry(&self, number: u64) -> SealedCommitLogEntry {
        let nonce = [7; 12];
        let ciphertext = u128::from(number).to_be_bytes();
        let signed = [
            mls_vector(b"xmtp commit log entry"),
            self.topic(4),
            mls_vector(&nonce),
            mls_vector(&ciphertext),
        ];
        SealedCommitLogEntry {
            commit_log_id: self.id().to_vec().into(),
            nonce: nonce.to_vec().into(),
            ciphertext: ciphertext.to_vec().into(),
            signature: self.sign(&signed),
        }
    }

    fn topic(&self, kind: u8) -> Vec<u8> {
        mls_vector(&[&[kind][..], &self.id()].concat())
    }

    fn sign(&self, parts: &[Vec<u8>]) -> Bytes {
        self.0.sign(&parts.concat()).to_bytes().to_vec().into()
    }
}

/// Returns `bytes` with an MLS length prefix (RFC 9420, section 2.1.2).
#[must_use]
pub fn mls_vector(bytes: &[u8]) -> Vec<u8> {
    let length = bytes.len() as u64;
    let prefix = match length {
        0..64 => length.to_be_bytes()[7..].to_vec(),
        64..16_384 => (0x4000 | length).to_be_bytes()[6..].to_vec(),
        _ => (0x8000_0000 | length).to_be_bytes()[4..].to_vec(),
    };
    [&prefix, bytes].concat()
}
