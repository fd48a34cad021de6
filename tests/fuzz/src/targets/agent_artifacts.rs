//! Fuzzes the decoders of agent cards, agent proofs, signed messages, public keys and base64url.

use conclave_crypto::{EncodedAgentCard, EncodedSignedMessage, PublicJwk, agent_proof, base64url};

/// Checks that any input that decodes also encodes to the same bytes.
pub fn run(data: &[u8]) {
    if let Ok(card) = EncodedAgentCard::from_canonical_bytes(data) {
        assert_eq!(card.to_canonical_bytes(), data);
    }
    if let Ok(message) = EncodedSignedMessage::from_canonical_bytes(data) {
        assert_eq!(message.to_canonical_bytes(), data);
    }
    if let Ok(key) = PublicJwk::from_canonical_bytes(data) {
        assert_eq!(key.to_canonical_bytes(), data);
    }
    let header = br#"{"alg":"EdDSA","typ":"conclave-agent+jwt"}"#;
    let proof = [&header[..], data, &[0; 64]].map(base64url::encode).join(".");
    assert!(agent_proof::verify(&proof, "", &[], 0).is_err());
    if let Ok(text) = std::str::from_utf8(data)
        && let Ok(bytes) = base64url::decode(text)
    {
        assert_eq!(base64url::encode(&bytes), text);
    }
}
