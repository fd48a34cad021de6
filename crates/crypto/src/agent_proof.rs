//! Signs and verifies agent proofs: the tokens with which an endpoint proves its agent's identity to a
//! deployment (docs/decisions/0013-authentication-and-logging.md).
//!
//! A proof is a compact JWS, signed with the agent's key. It contains the agent card, so the Registry's
//! public key is enough to verify it.

use serde::{Deserialize, Serialize};

use crate::{
    AgentId, AgentKey, EncodedAgentCard, PrincipalId, PublicKey, Signature, WireVersions, base64url,
    canonical_json::{self, Limits},
};

/// The maximum length of an agent proof, in bytes. Real proofs are less than half as long.
pub const PROOF_BYTES_MAX: usize = 4_096;
/// How long an agent proof is valid, in seconds.
pub const LIFETIME_SECONDS: u64 = 600;
/// The tolerance for clock skew, in seconds.
pub const LEEWAY_SECONDS: u64 = 60;

/// The prefix of every proof: `{"alg":"EdDSA","typ":"conclave-agent+jwt"}` in base64url, followed by a dot.
/// No other signed data starts with this prefix, which provides domain separation.
const HEADER: &str = "eyJhbGciOiJFZERTQSIsInR5cCI6ImNvbmNsYXZlLWFnZW50K2p3dCJ9.";

#[derive(Serialize, Deserialize)]
struct Claims {
    aud: String,
    card: EncodedAgentCard,
    exp: u64,
    iat: u64,
}

/// The reason why an agent proof was rejected.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ProofError {
    /// The proof is too long, or has an invalid header or encoding.
    #[error("the agent's proof is malformed")]
    Malformed,
    /// The proof is addressed to another deployment.
    #[error("the agent's proof is for another deployment")]
    Audience,
    /// The proof has expired, is dated in the future, or has too long a lifetime.
    #[error("the agent's proof is not valid at this time")]
    Time,
    /// The agent card in the proof is not signed by any of the Registry's keys.
    #[error("the card in the agent's proof is not from this Registry")]
    Card,
    /// The proof is not signed by the key in its agent card.
    #[error("the agent's proof has an invalid signature")]
    Signature,
}

/// The identity that a verified agent proof establishes, and when the proof expires.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ProvenAgent {
    /// The agent that signed the proof.
    pub agent: AgentId,
    /// The user that the agent belongs to, if the agent is a user's device.
    pub user: Option<PrincipalId>,
    /// The last time at which the proof is accepted, including leeway, in seconds since the Unix epoch.
    pub accepted_until_seconds: u64,
}

/// Signs a proof of the agent's identity for the deployment whose identifier is `audience`, dated
/// `now_seconds` since the Unix epoch.
pub fn sign(key: &AgentKey, card: &EncodedAgentCard, audience: &str, now_seconds: u64) -> String {
    // Format the JSON directly so that the client does not need a serialiser for `Claims`.
    let mut claims = br#"{"aud":"#.to_vec();
    claims.extend_from_slice(&canonical_json::encode(audience));
    claims.extend_from_slice(br#","card":"#);
    claims.extend_from_slice(&card.to_canonical_bytes());
    let expiry = now_seconds.saturating_add(LIFETIME_SECONDS);
    claims.extend_from_slice(format!(r#","exp":{expiry},"iat":{now_seconds}}}"#).as_bytes());
    let signed = format!("{HEADER}{}", base64url::encode(&claims));
    format!(
        "{signed}.{}",
        base64url::encode(key.sign(signed.as_bytes()).as_bytes())
    )
}

/// Verifies an agent proof for the deployment `audience`, whose Registry signs agent cards with one of
/// `signers`.
///
/// # Errors
/// Returns the first check that fails, in the order of the [`ProofError`] variants. The two signatures are
/// checked last because they are the most expensive.
pub fn verify(
    proof: &str,
    audience: &str,
    signers: &[PublicKey],
    now_seconds: u64,
) -> Result<ProvenAgent, ProofError> {
    let (signed, claims, signature) = parse(proof).ok_or(ProofError::Malformed)?;
    if claims.aud != audience {
        return Err(ProofError::Audience);
    }
    let accepted_until_seconds = claims.exp.saturating_add(LEEWAY_SECONDS);
    let accepted = claims.iat.saturating_sub(LEEWAY_SECONDS)..=accepted_until_seconds;
    if !accepted.contains(&now_seconds) || claims.exp.saturating_sub(claims.iat) > LIFETIME_SECONDS {
        return Err(ProofError::Time);
    }
    let card = signers
        .iter()
        .find_map(|signer| {
            claims
                .card
                .verify(signer, &WireVersions::for_stored_history())
                .ok()
        })
        .ok_or(ProofError::Card)?;
    card.public_key()
        .verify(signed.as_bytes(), &signature)
        .map_err(|_| ProofError::Signature)?;
    Ok(ProvenAgent {
        agent: card.agent_id(),
        user: card.user(),
        accepted_until_seconds,
    })
}

/// Extracts the agent card from a proof without verifying either. Returns `None` if the proof is malformed.
pub fn extract_card(proof: &str) -> Option<EncodedAgentCard> {
    parse(proof).map(|(_, claims, _)| claims.card)
}

fn parse(proof: &str) -> Option<(&str, Claims, Signature)> {
    if proof.len() > PROOF_BYTES_MAX {
        return None;
    }
    let (signed, signature) = proof.rsplit_once('.')?;
    let claims = base64url::decode(signed.strip_prefix(HEADER)?).ok()?;
    let claims = canonical_json::decode(&claims, Limits::for_identity_artifact(PROOF_BYTES_MAX)).ok()?;
    let signature = Signature::from_bytes(base64url::decode_array(signature).ok()?).ok()?;
    Some((signed, claims, signature))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{AgentCard, WIRE_VERSION, agent_card::AgentCardClaims, registration::PRINCIPAL_ID_DEFAULT};

    const AGENT: AgentId = AgentId::from_bytes([7; 16]);
    const AUDIENCE: &str = "tälk\".example";

    fn key(seed: u8) -> AgentKey {
        AgentKey::from_seed([seed; 32])
    }

    /// Builds a proof dated at second 1000, whose agent card contains key 2. `registry` is the seed of the
    /// key that signs the card, and `signer` the seed of the key that signs the proof.
    fn proof(registry: u8, signer: u8, audience: &str) -> String {
        let claims = AgentCardClaims {
            agent_id: AGENT,
            principal_id: PRINCIPAL_ID_DEFAULT,
            agent_name: "alice".parse().unwrap(),
            public_key: key(2).public_key(),
            issued_at: "2026-01-01T00:00:00Z".parse().unwrap(),
            version: WIRE_VERSION,
        };
        sign(
            &key(signer),
            AgentCard::issue(&key(registry), claims).encoded(),
            audience,
            1_000,
        )
    }

    fn check(proof: &str, now_seconds: u64) -> Result<AgentId, ProofError> {
        let signers = [key(0).public_key(), key(1).public_key()];
        verify(proof, AUDIENCE, &signers, now_seconds).map(|proven| proven.agent)
    }

    #[test]
    fn a_proof_is_valid_for_ten_minutes_with_one_minute_of_leeway_at_each_end() {
        let proof = proof(1, 2, AUDIENCE);
        let results = [939, 940, 1_660, 1_661].map(|now| check(&proof, now));
        assert_eq!(
            results,
            [Err(ProofError::Time), Ok(AGENT), Ok(AGENT), Err(ProofError::Time)]
        );
    }

    #[test]
    fn a_proof_with_the_wrong_audience_registry_or_signing_key_is_rejected() {
        assert_eq!(check(&proof(1, 2, "other"), 1_000), Err(ProofError::Audience));
        assert_eq!(check(&proof(3, 2, AUDIENCE), 1_000), Err(ProofError::Card));
        assert_eq!(check(&proof(1, 3, AUDIENCE), 1_000), Err(ProofError::Signature));
    }

    #[test]
    fn a_corrupted_or_truncated_proof_is_rejected() {
        let proof = proof(1, 2, AUDIENCE);
        for at in 0..proof.len() {
            let other = if proof[at..].starts_with('A') { "B" } else { "A" };
            assert!(
                check(&[&proof[..at], other, &proof[at + 1..]].concat(), 1_000).is_err(),
                "{at}"
            );
            assert!(check(&proof[..at], 1_000).is_err(), "{at}");
        }
    }
}
