//! Publish signatures, which the newest edition of XMTP's API adds (API-300). Start at `PublishSignature`.
//!
//! The identifier of a signed topic is an Ed25519 public key whose secret the group's members share. A
//! signature covers the topic and all the other fields of its envelope, so an outsider can neither write to
//! the topic nor publish an altered copy of an envelope.

use bytes::Bytes;
use conclave_proto::xmtp::backend::v1::{GroupMessage, SealedCommitLogEntry};
use ed25519_dalek::{Signature, VerifyingKey};

use crate::{
    mls::writer::encode_vectors,
    topic::{KEY_BYTES, Topic},
};

/// The length of a sealed commit-log entry's nonce, in bytes.
const NONCE_BYTES: usize = 12;
/// The minimum length of a sealed commit-log entry's ciphertext, in bytes, which is the size of its
/// authentication tag.
const CIPHERTEXT_BYTES_MIN: usize = 16;

/// The error returned when a field of a signed envelope has the wrong length. Reported as
/// REASON_MALFORMED_PAYLOAD.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the {field} must be {expected} bytes, not {actual}")]
pub struct FieldLengthError {
    field: &'static str,
    actual: usize,
    expected: &'static str,
}

/// The reason that a well-formed publish signature was rejected. Reported as REASON_INVALID_SIGNATURE.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum InvalidSignature {
    /// The topic's identifier is not the canonical encoding of a curve point, or the point has small order.
    #[error("the topic's identifier is not a usable Ed25519 key")]
    Key,
    /// The signature does not verify for this envelope under the topic's key.
    #[error("the signature does not verify against the topic's identifier")]
    Signature,
}

/// An envelope's signature under its topic's key, together with the data that it must cover. The signature is
/// well formed but has not been verified.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PublishSignature {
    topic: Topic,
    content: SignedContent,
    signature: Signature,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum SignedContent {
    Message {
        data: Bytes,
        sender_hmac: Bytes,
        should_push: bool,
    },
    Entry {
        nonce: Bytes,
        ciphertext: Bytes,
    },
}

impl PublishSignature {
    /// Extracts the signature from a group message on the signed `topic`.
    pub(crate) fn from_message(topic: Topic, message: &GroupMessage) -> Result<Self, FieldLengthError> {
        let content = SignedContent::Message {
            data: message.data.clone(),
            sender_hmac: message.sender_hmac.clone(),
            should_push: message.should_push,
        };
        Self::new(topic, content, &message.signature)
    }

    /// Extracts the signature from a sealed commit-log entry and checks the entry's field lengths. `topic`
    /// must have been derived from the entry's id.
    pub(crate) fn from_entry(topic: Topic, entry: &SealedCommitLogEntry) -> Result<Self, FieldLengthError> {
        let nonce = entry.nonce.clone();
        let ciphertext = entry.ciphertext.clone();
        if topic.signing_key().is_none() {
            return Err(wrong_length("commit log id", topic.identifier(), "32"));
        }
        if nonce.len() != NONCE_BYTES {
            return Err(wrong_length("nonce", &nonce, "12"));
        }
        if ciphertext.len() < CIPHERTEXT_BYTES_MIN {
            return Err(wrong_length("ciphertext", &ciphertext, "at least 16"));
        }
        Self::new(
            topic,
            SignedContent::Entry { nonce, ciphertext },
            &entry.signature,
        )
    }

    fn new(topic: Topic, content: SignedContent, signature: &[u8]) -> Result<Self, FieldLengthError> {
        let signature =
            Signature::from_slice(signature).map_err(|_| wrong_length("signature", signature, "64"))?;
        Ok(Self {
            topic,
            content,
            signature,
        })
    }

    /// Verifies the signature strictly: the key and `R` must be canonical and not of small order, `S` must be
    /// reduced, and the cofactorless equation must hold.
    ///
    /// # Errors
    ///
    /// Returns [`InvalidSignature`] if the topic's key is unusable or the signature does not verify.
    pub fn verify(&self) -> Result<(), InvalidSignature> {
        let key = self
            .topic
            .signing_key()
            .and_then(parse_key)
            .ok_or(InvalidSignature::Key)?;
        key.verify_strict(&self.signed_bytes(), &self.signature)
            .map_err(|_| InvalidSignature::Signature)
    }

    fn signed_bytes(&self) -> Vec<u8> {
        let topic = self.topic.as_bytes();
        match &self.content {
            SignedContent::Message {
                data,
                sender_hmac,
                should_push,
            } => encode_vectors(
                &[b"xmtp group message", topic, data, sender_hmac],
                &[u8::from(*should_push)],
            ),
            SignedContent::Entry { nonce, ciphertext } => {
                encode_vectors(&[b"xmtp commit log entry", topic, nonce, ciphertext], &[])
            }
        }
    }
}

/// Parses an Ed25519 key, rejecting small-order points and non-canonical encodings. `verify_strict` alone
/// would accept a non-canonical encoding, so the key is re-encoded and compared.
fn parse_key(bytes: [u8; KEY_BYTES]) -> Option<VerifyingKey> {
    let key = VerifyingKey::from_bytes(&bytes).ok()?;
    (key.to_edwards().compress().to_bytes() == bytes && !key.is_weak()).then_some(key)
}

fn wrong_length(field: &'static str, actual: &[u8], expected: &'static str) -> FieldLengthError {
    FieldLengthError {
        field,
        actual: actual.len(),
        expected,
    }
}

#[cfg(test)]
#[path = "signature_tests.rs"]
mod tests;
