//! The Registry's signed statement that it saw a hash before a time. See `docs/decisions/0039-evidence.md`.

use crate::{AgentKey, IssuedAt, Signature, TrustedKeys};

/// The caller chooses the hash. No card or rotation starts like this, so no hash turns a timestamp into one.
const DOMAIN: &[u8] = b"conclave/registry/v1/timestamp\0";

/// A timestamp, well formed but not verified.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Timestamp {
    /// The SHA-256 of the data.
    pub hash: [u8; 32],
    /// The Registry's clock, rounded up.
    pub time: IssuedAt,
    /// The signature over the hash and the time's text.
    pub signature: Signature,
}

impl Timestamp {
    /// Signs that `hash` existed before `time`.
    pub fn sign(hash: [u8; 32], time: IssuedAt, key: &AgentKey) -> Self {
        let signature = key.sign(&signed(&hash, time));
        Self {
            hash,
            time,
            signature,
        }
    }

    /// Whether one of `registry`'s keys made the signature.
    pub fn is_signed_by(&self, registry: &dyn TrustedKeys) -> bool {
        let signed = signed(&self.hash, self.time);
        registry
            .keys()
            .iter()
            .any(|key| key.verify(&signed, &self.signature).is_ok())
    }
}

fn signed(hash: &[u8; 32], time: IssuedAt) -> Vec<u8> {
    [DOMAIN, hash, time.to_string().as_bytes()].concat()
}
