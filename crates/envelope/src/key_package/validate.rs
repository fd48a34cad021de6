//! Validates a parsed key package (JOIN-004, JOIN-007, JOIN-008; RFC 9420, sections 7.3 and 10.1).
//!
//! All failures share one reason code, so the cheap checks run first. The backend has no group state, so it
//! skips the RFC's checks against a group's suite, version, required capabilities and members. It does not
//! check that the inbox exists or owns the key (API-230).
//!
//! We accept package extensions that are not listed in the capabilities (difference D1 from MLS libraries).
//! Section 10 of the RFC disallows them, but API-235 forbids rejecting a package on that ground.

use std::collections::BTreeSet;

use conclave_proto::xmtp::identity::MlsCredential;
use ed25519_dalek::{Signature, VerifyingKey};
use prost::Message as _;

use super::{
    cipher_suite::signs_with_ed25519,
    parse::{LeafNode, LeafNodeSource, ParsedKeyPackage},
};
use crate::{mls::writer::encode_vectors, topic::Topic};

/// The version number of MLS 1.0, the only version defined.
const VERSION_MLS_10: u16 = 1;
/// The credential type `basic` (RFC 9420, section 5.3).
const CREDENTIAL_BASIC: u16 = 1;
/// The highest default extension type. Every client supports types 1 to this value without listing them (RFC
/// 9420, section 7.2).
const LAST_DEFAULT_EXTENSION: u16 = 5;

/// The reason that a parsed key package fails validation. Reported as REASON_INVALID_KEY_PACKAGE.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum InvalidKeyPackage {
    /// The version is not MLS 1.0. We parse any version number, and reject it during validation as RFC 9420
    /// section 10.1 requires (difference D8 from MLS libraries).
    #[error("unsupported key package version {0}; expected 1")]
    Version(u16),
    /// The cipher suite is not one that is known to sign with Ed25519.
    #[error("the key package's cipher suite {0:#06x} does not use Ed25519 signatures")]
    CipherSuite(u16),
    /// The leaf node's source is an update or a commit rather than a key package.
    #[error("the key package's leaf node source is not key_package")]
    LeafNodeSource,
    /// The init key equals the encryption key.
    #[error("the key package's init key must differ from its encryption key")]
    SameKey,
    /// The package is not valid yet, or has expired (JOIN-008).
    #[error(
        "the key package is only valid from {not_before} until {not_after} (exclusive), but the current \
         time is {now}"
    )]
    Lifetime {
        /// The start of the lifetime (inclusive), in seconds since the Unix epoch.
        not_before: u64,
        /// The end of the lifetime (exclusive), in seconds since the Unix epoch.
        not_after: u64,
        /// The time of the check, in seconds since the Unix epoch.
        now: u64,
    },
    /// The leaf node has an extension that is not listed in its capabilities.
    #[error("the leaf node's extension {0:#06x} is not listed in its capabilities")]
    UnlistedExtension(u16),
    /// The credential is not basic, or does not decode as an `MlsCredential` (JOIN-004).
    #[error("the key package's credential is not a basic credential with an inbox id")]
    Credential,
    /// The signature key is not a point on the curve.
    #[error("the key package's signature key is not a valid Ed25519 key")]
    SignatureKey,
    /// The leaf node's signature does not verify.
    #[error("the leaf node's signature is invalid")]
    LeafNodeSignature,
    /// The package's signature does not verify.
    #[error("the key package's signature is invalid")]
    KeyPackageSignature,
}

/// A key package that has passed validation and may be stored.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ValidKeyPackage {
    topic: Topic,
    inbox_id: String,
}

impl ValidKeyPackage {
    /// Returns the topic that the key package belongs to.
    #[must_use]
    pub const fn topic(&self) -> &Topic {
        &self.topic
    }

    /// Returns the credential's inbox id, which can be any string (API-235). The inbox is not guaranteed to
    /// exist or to own the key.
    #[must_use]
    pub fn inbox_id(&self) -> &str {
        &self.inbox_id
    }
}

impl ParsedKeyPackage<'_> {
    /// Validates the package at the time `now_seconds`, in seconds since the Unix epoch.
    ///
    /// # Errors
    ///
    /// Returns [`InvalidKeyPackage`] for the first check that fails.
    pub fn validate(&self, now_seconds: u64) -> Result<ValidKeyPackage, InvalidKeyPackage> {
        if self.version != VERSION_MLS_10 {
            return Err(InvalidKeyPackage::Version(self.version));
        }
        if !signs_with_ed25519(self.cipher_suite) {
            return Err(InvalidKeyPackage::CipherSuite(self.cipher_suite));
        }
        check_lifetime(self.leaf.source, now_seconds)?;
        if self.init_key == self.leaf.encryption_key {
            return Err(InvalidKeyPackage::SameKey);
        }
        check_leaf_extensions(&self.leaf)?;
        let inbox_id = read_credential(&self.leaf)?;
        self.check_signatures()?;
        Ok(ValidKeyPackage {
            topic: self.topic,
            inbox_id,
        })
    }

    /// Verifies the leaf and package signatures over the received bytes, using the leaf's key. MLS vectors
    /// have only one encoding, so re-serialising would produce the same bytes.
    fn check_signatures(&self) -> Result<(), InvalidKeyPackage> {
        let key = self
            .leaf
            .signature_key
            .try_into()
            .ok()
            .and_then(|bytes| VerifyingKey::from_bytes(bytes).ok())
            .ok_or(InvalidKeyPackage::SignatureKey)?;
        let leaf = self.bytes.get(self.leaf.signed.clone()).unwrap_or_default();
        if !is_valid_signature(&key, "LeafNodeTBS", leaf, self.leaf.signature) {
            return Err(InvalidKeyPackage::LeafNodeSignature);
        }
        let package = self.bytes.get(self.signed.clone()).unwrap_or_default();
        if !is_valid_signature(&key, "KeyPackageTBS", package, self.signature) {
            return Err(InvalidKeyPackage::KeyPackageSignature);
        }
        Ok(())
    }
}

/// Checks that the leaf node's source is a key package whose lifetime includes `now`. No clock skew is
/// allowed, because producers backdate their packages, and there is no maximum lifetime (API-235).
fn check_lifetime(source: LeafNodeSource, now: u64) -> Result<(), InvalidKeyPackage> {
    match source {
        LeafNodeSource::KeyPackage {
            not_before,
            not_after,
        } if not_before <= now && now < not_after => Ok(()),
        LeafNodeSource::KeyPackage {
            not_before,
            not_after,
        } => Err(InvalidKeyPackage::Lifetime {
            not_before,
            not_after,
            now,
        }),
        LeafNodeSource::Other => Err(InvalidKeyPackage::LeafNodeSource),
    }
}

/// Checks that the leaf's extensions are listed in its capabilities, as RFC 9420 section 7.3, and therefore
/// JOIN-007, requires. MLS libraries skip this check (difference D2). To match them, remove the call to this
/// function.
fn check_leaf_extensions(leaf: &LeafNode<'_>) -> Result<(), InvalidKeyPackage> {
    let mut to_be_listed = leaf
        .extension_types
        .iter()
        .filter(|kind| !(1..=LAST_DEFAULT_EXTENSION).contains(*kind))
        .peekable();
    if to_be_listed.peek().is_none() {
        return Ok(());
    }
    let (listed, _) = leaf.capable_extensions.as_chunks::<2>();
    let listed: BTreeSet<u16> = listed.iter().map(|bytes| u16::from_be_bytes(*bytes)).collect();
    match to_be_listed.find(|kind| !listed.contains(kind)) {
        Some(kind) => Err(InvalidKeyPackage::UnlistedExtension(*kind)),
        None => Ok(()),
    }
}

fn read_credential(leaf: &LeafNode<'_>) -> Result<String, InvalidKeyPackage> {
    if leaf.credential_type != CREDENTIAL_BASIC {
        return Err(InvalidKeyPackage::Credential);
    }
    MlsCredential::decode(leaf.credential)
        .map(|credential| credential.inbox_id)
        .map_err(|_| InvalidKeyPackage::Credential)
}

/// Returns whether `signature` is a valid SignWithLabel signature (RFC 9420, section 5.1.2). Rejects
/// small-order keys and nonces, and non-canonical encodings.
fn is_valid_signature(key: &VerifyingKey, label: &str, content: &[u8], signature: &[u8]) -> bool {
    let Ok(signature) = Signature::from_slice(signature) else {
        return false;
    };
    let label = format!("MLS 1.0 {label}");
    key.verify_strict(&encode_vectors(&[label.as_bytes(), content], &[]), &signature)
        .is_ok()
}
