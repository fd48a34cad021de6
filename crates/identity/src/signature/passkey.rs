//! Verifies signatures of passkeys: WebAuthn assertions over P-256.
//!
//! An assertion only proves possession of the key. The ceremony type, relying party, flags, counter and
//! origin may have any value.

use conclave_proto::xmtp::identity::associations::RecoverablePasskeySignature;
use p256::ecdsa::{Signature, VerifyingKey, signature::Verifier as _};
use serde::Deserialize;
use sha2::{Digest as _, Sha256};

use super::SignatureError;
use crate::identifier::MemberIdentifier;

/// The valid lengths of a passkey's public key, in bytes: a compressed or an uncompressed SEC1 point. A key
/// of any other length cannot become a member.
pub const KEY_BYTES: [usize; 2] = [33, 65];

/// The required fields of the WebAuthn client data JSON. Other fields are ignored.
#[derive(Deserialize)]
struct ClientData<'a> {
    #[serde(borrow)]
    challenge: std::borrow::Cow<'a, str>,
    #[serde(borrow, rename = "origin")]
    _origin: std::borrow::Cow<'a, str>,
}

/// Verifies an assertion for a challenge.
///
/// # Errors
/// [`SignatureError`] if the client data is not a UTF-8 JSON object with this challenge and an origin, the
/// key is not a curve point, or the signature is not DER or does not verify.
pub(super) fn verify(
    challenge: &str,
    signature: &RecoverablePasskeySignature,
) -> Result<MemberIdentifier, SignatureError> {
    let client_data = read_client_data(&signature.client_data_json).ok_or(SignatureError::Unreadable(
        "a passkey's client data is not valid WebAuthn JSON",
    ))?;
    if client_data.challenge != challenge {
        return Err(SignatureError::Wrong("a passkey's"));
    }
    let key = read_key(&signature.public_key)
        .ok_or(SignatureError::Unreadable("a passkey's key is not a P-256 point"))?;
    let parsed = Signature::from_der(&signature.signature)
        .map_err(|_| SignatureError::Unreadable("a passkey's signature is not DER-encoded"))?;
    let signed = [
        &signature.authenticator_data[..],
        &Sha256::digest(&signature.client_data_json),
    ]
    .concat();
    key.verify(&signed, &parsed)
        .map_err(|_| SignatureError::Wrong("a passkey's"))?;
    Ok(MemberIdentifier::passkey(&signature.public_key))
}

fn read_client_data(json: &[u8]) -> Option<ClientData<'_>> {
    // Check for UTF-8 and a JSON object first, because serde does not validate the encoding of fields that it
    // skips, and would accept an array as a struct.
    let json = str::from_utf8(json).ok()?;
    json.trim_ascii_start()
        .starts_with('{')
        .then(|| serde_json::from_str(json).ok())
        .flatten()
}

/// Parses a compressed or uncompressed SEC1 point. The `p256` crate accepts further encodings, which are
/// rejected here to match other validators.
fn read_key(bytes: &[u8]) -> Option<VerifyingKey> {
    let [compressed, whole] = KEY_BYTES;
    let length = match bytes.first()? {
        2 | 3 => compressed,
        4 => whole,
        _ => return None,
    };
    (bytes.len() == length)
        .then(|| VerifyingKey::from_sec1_bytes(bytes).ok())
        .flatten()
}
