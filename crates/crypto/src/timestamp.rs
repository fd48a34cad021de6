//! The Registry's signed statement that it saw a hash before a time, and of the signers' states at that time.
//! See `docs/decisions/0039-evidence.md`.

use crate::{AgentKey, IssuedAt, Signature, TrustedKeys};

/// The caller chooses the hash. No card or rotation starts like this, so no hash turns a timestamp into one.
const DOMAIN: &[u8] = b"conclave/registry/v1/timestamp\0";

/// A timestamp, well formed but not verified.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Timestamp {
    /// The SHA-256 of the data.
    pub hash: [u8; 32],
    /// The Registry's clock, rounded up.
    pub time: IssuedAt,
    /// The canonical JSON of the states of the agents that the caller has named.
    /// `web-client/ts/rules/evidence/signer_states.ts` decides what they mean for a file.
    pub states: String,
    /// The signature over the hash, the time's text and the states.
    pub signature: Signature,
}

impl Timestamp {
    /// Signs that `hash` existed before `time`, and that the agents then had these `states`.
    pub fn sign(hash: [u8; 32], time: IssuedAt, states: String, key: &AgentKey) -> Self {
        let signature = key.sign(&signed(&hash, time, &states));
        Self {
            hash,
            time,
            states,
            signature,
        }
    }

    /// Whether one of `registry`'s keys made the signature.
    pub fn is_signed_by(&self, registry: &dyn TrustedKeys) -> bool {
        let signed = signed(&self.hash, self.time, &self.states);
        registry
            .keys()
            .iter()
            .any(|key| key.verify(&signed, &self.signature).is_ok())
    }
}

/// A time's text has a fixed length, so no byte can move between it and the states.
fn signed(hash: &[u8; 32], time: IssuedAt, states: &str) -> Vec<u8> {
    [DOMAIN, hash, time.to_string().as_bytes(), states.as_bytes()].concat()
}
