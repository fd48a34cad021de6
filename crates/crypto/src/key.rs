//! Ed25519 keys and signatures under the specification's strict validation profile, and the JWKs, thumbprints
//! and X25519 keys derived from them. Start at `PublicKey::verify`.

use crate::{
    base64url, canonical_json, precomputed_tables,
    test_hook::{self, CryptoOperation},
    x25519,
};
use curve25519_dalek::{EdwardsPoint, edwards::CompressedEdwardsY, scalar::Scalar};
use ed25519_dalek::{Signer, SigningKey, Verifier, VerifyingKey};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};
use sha2::{Digest, Sha256};
use std::fmt;
use zeroize::Zeroizing;

/// The prefix of a key identifier (RFC 9278).
pub const THUMBPRINT_URI_PREFIX: &str = "urn:ietf:params:oauth:jwk-thumbprint:sha-256:";

/// The length in bytes of a public JWK's canonical JSON, which is the same for every key.
const PUBLIC_JWK_BYTES_MAX: usize = 79;

/// Returns whether `text` is a well-formed key identifier: the thumbprint URI prefix followed by 32 bytes in
/// base64url.
pub(crate) fn is_thumbprint_uri(text: &str) -> bool {
    text.strip_prefix(THUMBPRINT_URI_PREFIX)
        .is_some_and(|digest| base64url::decode_array::<32>(digest).is_ok())
}

/// The encodings of the points whose order divides 8, with the sign bit cleared. Includes the two unreduced
/// encodings.
const SMALL_ORDER: [[u8; 32]; 7] = [
    [0; 32],
    repeated_byte_encoding(0x01, 0x00),
    [
        0x26, 0xe8, 0x95, 0x8f, 0xc2, 0xb2, 0x27, 0xb0, 0x45, 0xc3, 0xf4, 0x89, 0xf2, 0xef, 0x98, 0xf0, 0xd5,
        0xdf, 0xac, 0x05, 0xd3, 0xc6, 0x33, 0x39, 0xb1, 0x38, 0x02, 0x88, 0x6d, 0x53, 0xfc, 0x05,
    ],
    [
        0xc7, 0x17, 0x6a, 0x70, 0x3d, 0x4d, 0xd8, 0x4f, 0xba, 0x3c, 0x0b, 0x76, 0x0d, 0x10, 0x67, 0x0f, 0x2a,
        0x20, 0x53, 0xfa, 0x2c, 0x39, 0xcc, 0xc6, 0x4e, 0xc7, 0xfd, 0x77, 0x92, 0xac, 0x03, 0x7a,
    ],
    repeated_byte_encoding(0xec, 0xff),
    repeated_byte_encoding(0xed, 0xff),
    repeated_byte_encoding(0xee, 0xff),
];

/// Returns `first` followed by 31 copies of `rest`, with the sign bit cleared.
const fn repeated_byte_encoding(first: u8, rest: u8) -> [u8; 32] {
    let mut bytes = [rest; 32];
    bytes[0] = first;
    bytes[31] = rest & 0x7f;
    bytes
}

/// Returns whether the `y` coordinate of an encoded point, ignoring the sign bit, is below `2^255 - 19`.
fn has_canonical_y(bytes: &[u8; 32]) -> bool {
    let greatest = bytes[31] & 0x7f == 0x7f && bytes[1..31].iter().all(|byte| *byte == 0xff);
    !(greatest && bytes[0] >= 0xed)
}

fn clear_sign_bit(mut bytes: [u8; 32]) -> [u8; 32] {
    bytes[31] &= 0x7f;
    bytes
}

/// An encoded Ed25519 public key that passes strict validation: its encoding is reduced and it does not have
/// small order.
///
/// Whether the key is a point on the curve is checked only when it is used. An agent card may contain an
/// off-curve key, in which case verifying and sealing with that key always fail.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct PublicKey([u8; 32]);

/// The reason that a public key fails strict validation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PublicKeyError {
    /// The `y` coordinate is not reduced.
    #[error("the key's y coordinate is not below 2^255 - 19")]
    NotCanonical,
    /// The point's order divides 8.
    #[error("the key is a point of small order")]
    SmallOrder,
}

impl PublicKey {
    /// Validates an encoded public key.
    ///
    /// # Errors
    ///
    /// Fails if `y` is not reduced or the point has small order.
    pub fn from_bytes(bytes: [u8; 32]) -> Result<Self, PublicKeyError> {
        if SMALL_ORDER.contains(&clear_sign_bit(bytes)) {
            return Err(PublicKeyError::SmallOrder);
        }
        if !has_canonical_y(&bytes) {
            return Err(PublicKeyError::NotCanonical);
        }
        Ok(Self(bytes))
    }

    /// Returns the key's 32-byte encoding.
    pub const fn as_bytes(&self) -> &[u8; 32] {
        &self.0
    }

    /// Returns the key as a JWK.
    pub const fn jwk(self) -> PublicJwk {
        PublicJwk(self)
    }

    /// Returns the key's thumbprint: the SHA-256 of its canonical JWK (RFC 7638).
    pub fn thumbprint(&self) -> [u8; 32] {
        Sha256::digest(self.jwk().to_canonical_bytes()).into()
    }

    /// Returns the key's 88-character identifier, used as `kid` in JWS headers.
    pub fn thumbprint_uri(&self) -> String {
        format!("{THUMBPRINT_URI_PREFIX}{}", base64url::encode(&self.thumbprint()))
    }

    /// Verifies `signature` over `message` with the cofactorless equation.
    ///
    /// `ed25519-dalek` encodes `[S]B - [k]A` and compares the bytes with `R` (RFC 8032, section 5.1.7), so
    /// `R` must be canonical. The specification's strict profile allows `R` to have small order.
    /// [`PublicKey::from_bytes`] has already rejected unreduced and small-order keys.
    ///
    /// # Errors
    ///
    /// Fails if the signature is invalid or the key is not a curve point.
    pub fn verify(&self, message: &[u8], signature: &Signature) -> Result<(), SignatureVerificationError> {
        test_hook::run(CryptoOperation::Verify(&self.0, message, &signature.0), || {
            let signature = ed25519_dalek::Signature::from_bytes(&signature.0);
            // `verify_strict` is unsuitable because it rejects a small-order `R`, which the specification
            // allows.
            VerifyingKey::from_bytes(&self.0)
                .and_then(|key| key.verify(message, &signature))
                .map_err(|_| SignatureVerificationError)
        })
    }

    /// Returns the X25519 key for sealing (the point's `u` coordinate), or `None` if the key is not a curve
    /// point.
    ///
    /// A key and its negation map to the same X25519 key.
    pub fn to_x25519(&self) -> Option<[u8; 32]> {
        test_hook::run(CryptoOperation::Decode("X25519 key", &[&self.0]), || {
            Some(self.point_without_sign()?.to_montgomery().to_bytes())
        })
    }

    fn point_without_sign(&self) -> Option<EdwardsPoint> {
        CompressedEdwardsY(clear_sign_bit(self.0)).decompress()
    }

    /// Returns the X25519 shared secret of `secret` and [`PublicKey::to_x25519`], or `None` if the key is not
    /// a curve point.
    pub fn shared_secret(&self, secret: &[u8; 32]) -> Option<Zeroizing<[u8; 32]>> {
        match precomputed_tables::record_key_use(&self.0, || self.point_without_sign()) {
            Some(table) => table.shared_secret(secret),
            None => x25519::shared_secret(secret, &self.to_x25519()?),
        }
    }
}

impl fmt::Debug for PublicKey {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&base64url::encode(&self.0))
    }
}

/// A public key as a JWK (RFC 8037), with exactly the members `crv` (`Ed25519`), `kty` (`OKP`) and `x`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct PublicJwk(PublicKey);

impl PublicJwk {
    /// Returns the underlying public key.
    pub const fn public_key(self) -> PublicKey {
        self.0
    }

    /// Returns the key's identifier, used as `kid` in JWS headers.
    pub fn thumbprint_uri(&self) -> String {
        self.0.thumbprint_uri()
    }

    /// Encodes the JWK as canonical JSON. A fixed template with sorted members is enough, because nothing
    /// needs escaping.
    pub fn to_canonical_bytes(&self) -> Vec<u8> {
        let x = base64url::encode(self.0.as_bytes());
        format!(r#"{{"crv":"Ed25519","kty":"OKP","x":"{x}"}}"#).into_bytes()
    }

    /// Decodes a JWK.
    ///
    /// # Errors
    ///
    /// Fails unless `bytes` is the canonical JSON of a key that passes strict validation.
    pub fn from_canonical_bytes(bytes: &[u8]) -> Result<Self, canonical_json::CanonicalJsonError> {
        canonical_json::decode(
            bytes,
            canonical_json::Limits::for_identity_artifact(PUBLIC_JWK_BYTES_MAX),
        )
    }
}

impl From<PublicKey> for PublicJwk {
    fn from(key: PublicKey) -> Self {
        Self(key)
    }
}

/// The members of a JWK, before validation.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct JwkMembers {
    crv: String,
    kty: String,
    x: String,
}

impl Serialize for PublicJwk {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let crv = "Ed25519".to_owned();
        let kty = "OKP".to_owned();
        let x = base64url::encode(self.0.as_bytes());
        JwkMembers { crv, kty, x }.serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for PublicJwk {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let JwkMembers { crv, kty, x } = JwkMembers::deserialize(deserializer)?;
        if crv != "Ed25519" || kty != "OKP" {
            return Err(de::Error::custom(
                "a public key must have crv Ed25519 and kty OKP",
            ));
        }
        let x = base64url::decode_array(&x).map_err(de::Error::custom)?;
        PublicKey::from_bytes(x).map(Self).map_err(de::Error::custom)
    }
}

/// An encoded Ed25519 signature that passes strict validation: `R` is reduced and `S` is below the group
/// order.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct Signature([u8; 64]);

/// The reason that a signature's encoding fails strict validation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SignatureEncodingError {
    /// The `y` coordinate of `R` is not reduced.
    #[error("the signature's R is not canonical")]
    PointNotCanonical,
    /// `S` is not below the group order.
    #[error("the signature's S is not below the group order")]
    ScalarNotCanonical,
}

impl Signature {
    /// Validates an encoded signature.
    ///
    /// # Errors
    ///
    /// Fails if `R` or `S` is not reduced.
    pub fn from_bytes(bytes: [u8; 64]) -> Result<Self, SignatureEncodingError> {
        let mut point = [0; 32];
        let mut scalar = [0; 32];
        point.copy_from_slice(&bytes[..32]);
        scalar.copy_from_slice(&bytes[32..]);
        if !has_canonical_y(&point) {
            return Err(SignatureEncodingError::PointNotCanonical);
        }
        if Scalar::from_canonical_bytes(scalar).is_none().into() {
            return Err(SignatureEncodingError::ScalarNotCanonical);
        }
        Ok(Self(bytes))
    }

    /// Returns the signature's 64-byte encoding.
    pub const fn as_bytes(&self) -> &[u8; 64] {
        &self.0
    }
}

impl fmt::Debug for Signature {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&base64url::encode(&self.0))
    }
}

/// The error returned when a signature does not verify.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the signature does not match this key and message")]
pub struct SignatureVerificationError;

/// An agent's private key. Its seed is wiped when it is dropped.
#[derive(Clone)]
pub struct AgentKey {
    signing: SigningKey,
    public: PublicKey,
}

impl AgentKey {
    /// Derives the key from an RFC 8032 seed. The caller must wipe its own copy of the seed.
    ///
    /// # Panics
    ///
    /// Never panics in practice, because a public point derived from a seed always has large prime order and
    /// a reduced encoding.
    pub fn from_seed(seed: [u8; 32]) -> Self {
        let seed = Zeroizing::new(seed);
        let signing = SigningKey::from_bytes(&seed);
        let public = PublicKey::from_bytes(signing.verifying_key().to_bytes())
            .expect("a multiple of the base point passes the strict profile");
        Self { signing, public }
    }

    /// Returns the corresponding public key.
    pub const fn public_key(&self) -> PublicKey {
        self.public
    }

    /// Signs `message`. Signatures are deterministic.
    pub fn sign(&self, message: &[u8]) -> Signature {
        test_hook::run(CryptoOperation::Sign(self.public.as_bytes(), message), || {
            Signature(self.signing.sign(message).to_bytes())
        })
    }

    /// Returns the X25519 secret for [`PublicKey::to_x25519`]: the clamped first half of the seed's SHA-512.
    pub fn x25519_secret(&self) -> Zeroizing<[u8; 32]> {
        Zeroizing::new(x25519::clamp(self.signing.to_scalar_bytes()))
    }
}

impl fmt::Debug for AgentKey {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "AgentKey({:?})", self.public)
    }
}
