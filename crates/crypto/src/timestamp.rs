//! Timestamps signed by the Registry. Each attests that the Registry saw a hash before a given time, and
//! records the status of the signers at that time. See `docs/decisions/0039-exports-and-reports.md`.

use crate::{AgentKey, IssuedAt, Signature, TrustedKeys};

/// The domain separator for a timestamp's signed bytes. The signed bytes of an agent card or key rotation
/// never start with it, so a caller cannot forge either one by choosing the hash.
const DOMAIN: &[u8] = b"conclave/registry/v1/timestamp\0";

/// The Registry's signed statement that a hash existed before a given time. The value is well formed, but its
/// signature has not been verified.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Timestamp {
    /// The SHA-256 of the timestamped data.
    pub hash: [u8; 32],
    /// The Registry's clock time at signing, rounded up.
    pub time: IssuedAt,
    /// The status (such as active, retired or suspended) of each agent that the caller listed, as canonical
    /// JSON. `web-client/ts/rules/evidence/signer_states.ts` decides how these states affect an exported
    /// file.
    pub states: String,
    /// The Registry's signature over the hash, the formatted time and the states.
    pub signature: Signature,
}

impl Timestamp {
    /// Signs a statement that `hash` existed before `time`, and that the agents had the given `states` at
    /// that time.
    pub fn sign(hash: [u8; 32], time: IssuedAt, states: String, key: &AgentKey) -> Self {
        let signature = key.sign(&signing_input(&hash, time, &states));
        Self {
            hash,
            time,
            states,
            signature,
        }
    }

    /// Returns whether the signature verifies under one of `registry`'s keys.
    pub fn is_signed_by(&self, registry: &dyn TrustedKeys) -> bool {
        let signed = signing_input(&self.hash, self.time, &self.states);
        registry
            .keys()
            .iter()
            .any(|key| key.verify(&signed, &self.signature).is_ok())
    }
}

/// Returns the bytes that a timestamp's signature covers. The formatted time has a fixed length, so the
/// boundary between it and `states` is unambiguous.
fn signing_input(hash: &[u8; 32], time: IssuedAt, states: &str) -> Vec<u8> {
    [DOMAIN, hash, time.to_string().as_bytes(), states.as_bytes()].concat()
}
