//! Issues and verifies agent cards. An agent card is the Registry's signed statement of an agent's name and
//! key.
//!
//! An [`EncodedAgentCard`] is well formed but unverified. [`EncodedAgentCard::verify`] checks it against a
//! trusted Registry key and returns an [`AgentCard`].

use crate::{
    agent_name::AgentName,
    base64url,
    canonical_json::{self, CanonicalJsonError, Limits},
    identifiers::{AgentCardDigest, AgentId, PrincipalId},
    issued_at::IssuedAt,
    jws::{EncodedJws, RawJws},
    key::{AgentKey, PublicJwk, PublicKey},
    registry_keys::TrustedKeys,
    schema_error::{SchemaError, member_error},
    wire_constants::{AGENT_CARD_KIND, AGENT_CARD_TYP},
    wire_version::{WireVersion, WireVersions},
};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

/// The maximum length of an agent card's canonical JSON, in bytes. A card with the longest possible name
/// takes about 950.
pub const AGENT_CARD_BYTES_MAX: usize = 2_048;

/// The term for an agent card in error messages.
const ARTIFACT_NAME: &str = "agent card";

/// The fields of an agent card, which the Registry signs.
///
/// Deserialising this type checks neither the encoding nor the `kind`. To read a card, use
/// [`EncodedAgentCard`].
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct AgentCardClaims {
    /// The id of the agent that the card describes.
    pub agent_id: AgentId,
    /// The principal that the agent acts for.
    pub principal_id: PrincipalId,
    /// The agent's name, as used in addresses.
    pub agent_name: AgentName,
    /// The key for verifying the agent's signatures and encrypting message bodies to it.
    #[serde(deserialize_with = "deserialize_key")]
    pub public_key: PublicKey,
    /// When the Registry issued the card.
    pub issued_at: IssuedAt,
    /// The wire version the card is written in.
    #[serde(rename = "sharnessVersion")]
    pub version: WireVersion,
}

impl AgentCardClaims {
    /// Encodes the claims as canonical JSON. A template is enough, because no value needs escaping and the
    /// members are written in sorted order.
    fn encode(&self) -> Vec<u8> {
        format!(
            r#"{{"agentId":"{}","agentName":"{}","issuedAt":"{}","kind":"{AGENT_CARD_KIND}","principalId":"{}","publicKey":{{"crv":"Ed25519","kty":"OKP","x":"{}"}},"sharnessVersion":"{}"}}"#,
            self.agent_id,
            self.agent_name,
            self.issued_at,
            self.principal_id,
            base64url::encode(self.public_key.as_bytes()),
            self.version,
        )
        .into_bytes()
    }

    /// Parses the claims, accepting only the exact encoding that [`encode`](Self::encode) writes.
    fn parse(bytes: &[u8]) -> Result<Self, CanonicalJsonError> {
        canonical_json::decode_with_encoder(bytes, Self::encode)
    }
}

fn deserialize_key<'de, D: Deserializer<'de>>(deserializer: D) -> Result<PublicKey, D::Error> {
    PublicJwk::deserialize(deserializer).map(PublicJwk::public_key)
}

/// A well-formed agent card whose signature has not been verified yet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EncodedAgentCard {
    jws: EncodedJws,
    claims: AgentCardClaims,
}

impl EncodedAgentCard {
    /// Decodes an agent card without verifying its signature.
    ///
    /// # Errors
    ///
    /// Fails unless the bytes are the canonical JSON of exactly one card.
    pub fn from_canonical_bytes(bytes: &[u8]) -> Result<Self, CanonicalJsonError> {
        canonical_json::decode(bytes, Limits::for_identity_artifact(AGENT_CARD_BYTES_MAX))
    }

    /// Decodes a JSON array of agent cards without verifying their signatures. The caller must limit the
    /// length of `bytes`.
    ///
    /// # Errors
    ///
    /// Fails unless the bytes are the canonical JSON of a non-empty array of cards.
    pub fn list_from_canonical_bytes(bytes: &[u8]) -> Result<Vec<Self>, CanonicalJsonError> {
        let cards = canonical_json::decode_with_encoder(bytes, |cards: &Vec<RawJws<'_>>| {
            let encoded: Vec<Vec<u8>> = cards.iter().map(RawJws::to_canonical_bytes).collect();
            [b"[", &*encoded.join(&b','), b"]"].concat()
        })?;
        if cards.is_empty() {
            let message = "the list has no cards".to_owned();
            return Err(CanonicalJsonError::Schema { message });
        }
        cards.iter().map(|raw| Ok(Self::from_raw_jws(raw)?)).collect()
    }

    fn from_raw_jws(raw: &RawJws<'_>) -> Result<Self, SchemaError> {
        let (jws, payload) = EncodedJws::parse(ARTIFACT_NAME, AGENT_CARD_TYP, raw)?;
        let claims = AgentCardClaims::parse(&payload)
            .map_err(|error| member_error(ARTIFACT_NAME, "payload", &error))?;
        Ok(Self { jws, claims })
    }

    /// Encodes the card as canonical JSON.
    pub fn to_canonical_bytes(&self) -> Vec<u8> {
        self.jws.to_canonical_bytes()
    }

    /// Returns the SHA-256 digest of the card's canonical JSON, including its signature.
    pub fn digest(&self) -> AgentCardDigest {
        AgentCardDigest::from_bytes(self.jws.digest())
    }

    /// Returns the card's fields, which have not been verified.
    pub const fn unverified_claims(&self) -> &AgentCardClaims {
        &self.claims
    }

    /// Verifies that the card is signed by one of the keys in `registry`, and that its version is in
    /// `versions`.
    ///
    /// # Errors
    ///
    /// Fails if either check fails, without revealing which.
    pub fn verify(
        &self,
        registry: &dyn TrustedKeys,
        versions: &WireVersions,
    ) -> Result<AgentCard, AgentCardVerificationError> {
        if versions.contains(self.claims.version)
            && registry.keys().iter().any(|key| self.jws.is_signed_by(key))
        {
            Ok(AgentCard {
                encoded: self.clone(),
                digest: self.digest(),
            })
        } else {
            Err(AgentCardVerificationError)
        }
    }
}

impl Serialize for EncodedAgentCard {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.jws.serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for EncodedAgentCard {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Self::from_raw_jws(&RawJws::deserialize(deserializer)?).map_err(de::Error::custom)
    }
}

/// The error for an agent card that no trusted Registry key has signed, or whose version is not accepted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the agent card does not verify")]
pub struct AgentCardVerificationError;

/// An agent card (the Registry's statement of an agent's name and key) that is known to be signed by a
/// trusted Registry key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AgentCard {
    encoded: EncodedAgentCard,
    digest: AgentCardDigest,
}

impl AgentCard {
    /// Issues a card with these claims, signed with the Registry's key.
    pub fn issue(registry_key: &AgentKey, claims: AgentCardClaims) -> Self {
        let jws = EncodedJws::sign(registry_key, AGENT_CARD_TYP, &claims.encode());
        let digest = AgentCardDigest::from_bytes(jws.digest());
        Self {
            encoded: EncodedAgentCard { jws, claims },
            digest,
        }
    }

    /// Returns the id of the agent that the card describes.
    pub const fn agent_id(&self) -> AgentId {
        self.encoded.claims.agent_id
    }

    /// Returns the principal that the agent acts for.
    pub const fn principal_id(&self) -> PrincipalId {
        self.encoded.claims.principal_id
    }

    /// Returns the agent's name, as used in addresses.
    pub const fn agent_name(&self) -> &AgentName {
        &self.encoded.claims.agent_name
    }

    /// Returns the key for verifying the agent's signatures and encrypting message bodies to it.
    pub const fn public_key(&self) -> PublicKey {
        self.encoded.claims.public_key
    }

    /// Returns when the Registry issued the card.
    pub const fn issued_at(&self) -> IssuedAt {
        self.encoded.claims.issued_at
    }

    /// Returns the wire version that the card is written in.
    pub const fn version(&self) -> WireVersion {
        self.encoded.claims.version
    }

    /// Returns the SHA-256 digest of the card's canonical JSON, including its signature.
    pub const fn digest(&self) -> AgentCardDigest {
        self.digest
    }

    /// Returns the card's wire form.
    pub const fn encoded(&self) -> &EncodedAgentCard {
        &self.encoded
    }
}
