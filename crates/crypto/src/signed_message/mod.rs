//! Signs and verifies messages: opaque bytes from one agent to up to 128 recipients.
//!
//! An [`EncodedSignedMessage`] is well formed but unverified. [`EncodedSignedMessage::verify`] checks it
//! against the sender's verified card and returns a [`SignedMessage`].

mod claims;

use crate::{
    agent_card::AgentCard,
    canonical_json::{self, CanonicalJsonError},
    identifiers::{AgentCardDigest, AgentId, MessageId, SignedMessageDigest},
    jws::{EncodedJws, RawJws},
    key::{AgentKey, PublicKey, Signature},
    schema_error::SchemaError,
    test_hook::{self, CryptoOperation},
    wire_constants::SIGNED_MESSAGE_TYP,
    wire_version::{WireVersion, WireVersions},
};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};
use std::sync::{Arc, OnceLock};

use self::claims::{ARTIFACT_NAME, MessageClaims};

/// The maximum length of a message body, in bytes.
pub const BODY_BYTES_MAX: usize = 262_144;

/// The maximum number of recipients of a message. The minimum is one.
pub const RECIPIENTS_MAX: usize = 128;

/// The maximum length in bytes of an encoded signed message, reached with the longest body and the most
/// recipients.
pub const SIGNED_MESSAGE_BYTES_MAX: usize = 471_676;

/// A well-formed message whose signature has not been verified yet.
///
/// The message is immutable and clones share their data, because the same evidence is held by certificates,
/// rows and caches.
#[derive(Clone, Debug)]
pub struct EncodedSignedMessage(Arc<MessageParts>);

#[derive(Debug)]
struct MessageParts {
    jws: EncodedJws,
    claims: MessageClaims,
    /// The SHA-256 of the canonical JWS, computed on first use.
    digest: OnceLock<SignedMessageDigest>,
    /// A key under which the signature is known to verify, cached to avoid repeating the verification.
    verified_under: OnceLock<PublicKey>,
}

impl PartialEq for EncodedSignedMessage {
    fn eq(&self, other: &Self) -> bool {
        // The claims come from the payload, so comparing the JWS is enough.
        Arc::ptr_eq(&self.0, &other.0) || self.0.jws == other.0.jws
    }
}

impl Eq for EncodedSignedMessage {}

impl EncodedSignedMessage {
    fn new(jws: EncodedJws, claims: MessageClaims) -> Self {
        Self(Arc::new(MessageParts {
            jws,
            claims,
            digest: OnceLock::new(),
            verified_under: OnceLock::new(),
        }))
    }

    fn from_raw_jws(raw: &RawJws<'_>) -> Result<Self, SchemaError> {
        test_hook::run(CryptoOperation::Decode("JWS of a message", &raw.parts()), || {
            let (jws, payload) = EncodedJws::parse(ARTIFACT_NAME, SIGNED_MESSAGE_TYP, raw)?;
            Ok(Self::new(jws, MessageClaims::parse(&payload)?))
        })
    }

    /// Returns whether the signature verifies under `key`. Only a successful result is cached.
    fn is_signed_by(&self, key: PublicKey) -> bool {
        if self.0.verified_under.get() == Some(&key) {
            return true;
        }
        let is_signed = self.0.jws.is_signed_by(&key);
        if is_signed {
            // The cache holds only the first key under which the signature verified, so the signature is
            // verified again each time for any other key.
            let _ = self.0.verified_under.set(key);
        }
        is_signed
    }

    /// Decodes a message without verifying its signature.
    ///
    /// # Errors
    ///
    /// Fails unless `bytes` is the canonical JSON of exactly one message.
    pub fn from_canonical_bytes(bytes: &[u8]) -> Result<Self, CanonicalJsonError> {
        canonical_json::check_length(bytes, SIGNED_MESSAGE_BYTES_MAX)?;
        let raw = canonical_json::decode_with_encoder(bytes, RawJws::to_canonical_bytes)?;
        Ok(Self::from_raw_jws(&raw)?)
    }

    /// Rebuilds the message that [`SignedMessage::sign`] would produce from these parts, using the given
    /// `signature` without verifying it.
    ///
    /// Returns `None` if the signature is malformed, the body is longer than [`BODY_BYTES_MAX`], or
    /// `recipients` is not 1 to [`RECIPIENTS_MAX`] ids in strictly ascending order.
    pub fn from_parts(
        card: &AgentCard,
        recipients: &[AgentId],
        message_id: MessageId,
        body: Vec<u8>,
        version: WireVersion,
        signature: [u8; 64],
    ) -> Option<Self> {
        let signature = Signature::from_bytes(signature).ok()?;
        let claims = MessageClaims::new(card, recipients.to_vec(), message_id, body, version)?;
        let payload = claims.to_canonical_text();
        let jws = EncodedJws::new(
            &card.public_key(),
            SIGNED_MESSAGE_TYP,
            payload.as_bytes(),
            |_, _| signature,
        );
        Some(Self::new(jws, claims))
    }

    /// Encodes the message as canonical JSON.
    pub fn to_canonical_bytes(&self) -> Vec<u8> {
        self.0.jws.to_canonical_bytes()
    }

    /// Returns the SHA-256 of the message's canonical JSON, including the signature.
    pub fn digest(&self) -> SignedMessageDigest {
        let digest = || SignedMessageDigest::from_bytes(self.0.jws.digest());
        *self.0.digest.get_or_init(digest)
    }

    /// Returns the claimed sender, which has not been verified.
    pub fn sender(&self) -> AgentId {
        self.0.claims.sender
    }

    /// Returns the claimed digest of the sender's agent card, which has not been verified.
    pub fn agent_card_digest(&self) -> AgentCardDigest {
        self.0.claims.agent_card_digest
    }

    /// Returns the unverified list of recipients, in strictly ascending order.
    pub fn recipients(&self) -> &[AgentId] {
        &self.0.claims.recipients
    }

    /// Returns the unverified message id, which is unique per sender.
    pub fn message_id(&self) -> MessageId {
        self.0.claims.message_id
    }

    /// Returns the body without verifying that the claimed sender signed it.
    pub fn unverified_body(&self) -> &[u8] {
        &self.0.claims.body
    }

    /// Returns the signature, which has not been verified.
    pub fn signature(&self) -> &Signature {
        self.0.jws.signature()
    }

    /// Returns the message's claimed wire version, which has not been verified.
    pub fn version(&self) -> WireVersion {
        self.0.claims.version
    }

    /// Verifies that the message refers to exactly this agent card, is signed with the card's key, and has a
    /// version in `versions`.
    ///
    /// # Errors
    ///
    /// Fails if any of the checks fails, without revealing which one.
    pub fn verify(
        &self,
        card: &AgentCard,
        versions: &WireVersions,
    ) -> Result<SignedMessage, SignedMessageVerificationError> {
        let verifies = self.0.claims.sender == card.agent_id()
            && self.0.claims.agent_card_digest == card.digest()
            && versions.contains(self.0.claims.version)
            && self.is_signed_by(card.public_key());
        if verifies {
            Ok(SignedMessage {
                encoded: self.clone(),
            })
        } else {
            Err(SignedMessageVerificationError)
        }
    }
}

impl Serialize for EncodedSignedMessage {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.0.jws.serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for EncodedSignedMessage {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let raw = RawJws::deserialize(deserializer)?;
        Self::from_raw_jws(&raw).map_err(de::Error::custom)
    }
}

/// The error returned when a message was not signed by its claimed sender, or its version is not accepted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the signed message does not verify")]
pub struct SignedMessageVerificationError;

/// The error returned when signing fails: the key does not match the agent card, the recipient list is empty,
/// too long or contains duplicates, or the body is too long.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the message cannot be signed")]
pub struct SignedMessageSigningError;

/// A message with a verified signature from its sender.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SignedMessage {
    encoded: EncodedSignedMessage,
}

impl SignedMessage {
    /// Signs `body` for `recipients`, which may be in any order.
    ///
    /// # Errors
    ///
    /// Fails if `key` does not match `card`, if `recipients` is empty, contains duplicates or has more than
    /// [`RECIPIENTS_MAX`] entries, or if the body is longer than [`BODY_BYTES_MAX`].
    pub fn sign(
        card: &AgentCard,
        key: &AgentKey,
        recipients: &[AgentId],
        message_id: MessageId,
        body: &[u8],
        version: WireVersion,
    ) -> Result<Self, SignedMessageSigningError> {
        let mut recipients = recipients.to_vec();
        recipients.sort_unstable();
        let claims = MessageClaims::new(card, recipients, message_id, body.to_vec(), version)
            .filter(|_| key.public_key() == card.public_key())
            .ok_or(SignedMessageSigningError)?;
        let jws = EncodedJws::sign(key, SIGNED_MESSAGE_TYP, claims.to_canonical_text().as_bytes());
        let encoded = EncodedSignedMessage::new(jws, claims);
        // The card's key has just created this signature, so it needs no verification.
        let _ = encoded.0.verified_under.set(key.public_key());
        Ok(Self { encoded })
    }

    /// Returns the sender's agent id.
    pub fn sender(&self) -> AgentId {
        self.encoded.0.claims.sender
    }

    /// Returns the digest of the sender's agent card.
    pub fn agent_card_digest(&self) -> AgentCardDigest {
        self.encoded.0.claims.agent_card_digest
    }

    /// Returns the recipients, in strictly ascending order.
    pub fn recipients(&self) -> &[AgentId] {
        &self.encoded.0.claims.recipients
    }

    /// Returns the message id, which is unique per sender.
    pub fn message_id(&self) -> MessageId {
        self.encoded.0.claims.message_id
    }

    /// Returns the body that the sender signed.
    pub fn body(&self) -> &[u8] {
        &self.encoded.0.claims.body
    }

    /// Returns the message's wire version.
    pub fn version(&self) -> WireVersion {
        self.encoded.0.claims.version
    }

    /// Returns the SHA-256 of the message's canonical JSON, including the signature.
    pub fn digest(&self) -> SignedMessageDigest {
        self.encoded.digest()
    }

    /// Returns the message's wire form.
    pub const fn encoded(&self) -> &EncodedSignedMessage {
        &self.encoded
    }

    /// Converts the message into its wire form.
    pub fn into_encoded(self) -> EncodedSignedMessage {
        self.encoded
    }
}
