//! The registration request, and the signature by which an agent proves that it owns the submitted key.

use crate::{
    agent_name::AgentName,
    canonical_json,
    identifiers::{OperationId, PrincipalId},
    key::{AgentKey, PublicKey, Signature},
    wire_constants::REGISTRATION_DOMAIN,
};
use serde_json::json;

/// The fields that an agent signs to register. The Registry also compares them to recognise retries.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RegistrationRequest {
    /// The idempotency key, which lets a retry receive the same response.
    pub operation_id: OperationId,
    /// The requested name.
    pub agent_name: AgentName,
    /// The principal that the agent acts for.
    pub principal_id: PrincipalId,
    /// The key to be registered.
    pub public_key: PublicKey,
}

/// The principal id of an agent that does not specify one: sixteen zero bytes.
pub const PRINCIPAL_ID_DEFAULT: PrincipalId = PrincipalId::from_bytes([0; 16]);

impl RegistrationRequest {
    /// Encodes the request as a canonical JSON object with exactly these members, shown here with an added
    /// line break:
    ///
    /// ```json
    /// {"agentName":"…","operationId":"opn_…","principalId":"prn_…",
    /// "publicKey":{"crv":"Ed25519","kty":"OKP","x":"…"}}
    /// ```
    ///
    /// `principalId` is always present. A request without a principal uses [`PRINCIPAL_ID_DEFAULT`].
    pub fn to_canonical_bytes(&self) -> Vec<u8> {
        canonical_json::encode(&json!({
            "operationId": self.operation_id,
            "agentName": self.agent_name,
            "principalId": self.principal_id,
            "publicKey": self.public_key.jwk(),
        }))
    }

    /// Returns the proof of possession: `key`'s signature over [`registration_preimage`].
    pub fn prove(&self, key: &AgentKey) -> Signature {
        key.sign(&registration_preimage(self))
    }

    /// Returns whether `proof` is the submitted key's signature over exactly this request.
    pub fn is_proven_by(&self, proof: &Signature) -> bool {
        self.public_key
            .verify(&registration_preimage(self), proof)
            .is_ok()
    }
}

/// Returns the bytes that the proof signs: [`REGISTRATION_DOMAIN`], then the canonical request.
pub fn registration_preimage(request: &RegistrationRequest) -> Vec<u8> {
    let mut preimage = REGISTRATION_DOMAIN.to_vec();
    preimage.extend(request.to_canonical_bytes());
    preimage
}
