//! Signs the statements of approvals, and verifies the signatures in them. `apps/approvals/docs/receipt-format.md` has the format, and
//! `apps/approvals/src/statements/rules/` has the rules.

use conclave_crypto::{AgentKey, PublicKey, Signature, base64url};
use wasm_bindgen::prelude::*;

/// The `typ` in a statement's header. Nothing else that an agent's key signs begins with that header, so no payload can
/// turn a statement into a vote, a message or a proof of login.
const TYP: &str = "application/conclave-approval+jws";

/// Returns a compact JWS over `payload`, without the payload (RFC 7515, appendix F).
pub(crate) fn sign(key: &AgentKey, payload: &[u8]) -> String {
    let key_id = key.public_key().thumbprint_uri();
    let header = format!(r#"{{"alg":"Ed25519","kid":"{key_id}","typ":"{TYP}"}}"#);
    let header = base64url::encode(header.as_bytes());
    let signature = key.sign(format!("{header}.{}", base64url::encode(payload)).as_bytes());
    format!("{header}..{}", base64url::encode(signature.as_bytes()))
}

/// Whether the Ed25519 key `key` made `signature` over `message`. All three are base64url.
///
/// Unlike a conversation, this refuses an `R` of small order. Some libraries accept such a signature and others do not, so
/// its signer could make two checkers disagree on one receipt.
#[wasm_bindgen]
pub fn is_signed(key: &str, message: &str, signature: &str) -> bool {
    verify(key, message, signature).is_some()
}

fn verify(key: &str, message: &str, signature: &str) -> Option<()> {
    let key = PublicKey::from_bytes(base64url::decode_array(key).ok()?).ok()?;
    let signature = Signature::from_bytes(base64url::decode_array(signature).ok()?).ok()?;
    // `R` must pass the same test as a key.
    PublicKey::from_bytes(*signature.as_bytes().first_chunk()?).ok()?;
    key.verify(&base64url::decode(message).ok()?, &signature).ok()
}
