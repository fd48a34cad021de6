//! Verifies signatures of installations: Ed25519ph with a context (RFC 8032, section 5.1).

use conclave_proto::xmtp::identity::associations::RecoverableEd25519Signature;
use ed25519_dalek::{Signature, VerifyingKey};
use sha2::Sha512;

use super::SignatureError;
use crate::identifier::MemberIdentifier;

/// The Ed25519ph context string with which installations sign identity updates.
pub const CONTEXT: &[u8] = b"IDENTITY UPDATE SIGNATURE";

/// Verifies an installation's signature over a prehashed text, and returns the signer. Uses cofactorless
/// verification and accepts small-order keys, to match other validators of the log.
///
/// # Errors
/// [`SignatureError`] if the key is not a 32-byte curve point, or the signature is not 64 bytes long or does
/// not verify.
pub(super) fn verify(
    prehash: &Sha512,
    signature: &RecoverableEd25519Signature,
) -> Result<MemberIdentifier, SignatureError> {
    let key = signature
        .public_key
        .as_ref()
        .try_into()
        .ok()
        .and_then(|bytes| VerifyingKey::from_bytes(bytes).ok())
        .ok_or(SignatureError::Unreadable(
            "an installation's key is not an Ed25519 key",
        ))?;
    let parsed = Signature::from_slice(&signature.bytes)
        .map_err(|_| SignatureError::Unreadable("an installation's signature must be 64 bytes"))?;
    key.verify_prehashed(prehash.clone(), Some(CONTEXT), &parsed)
        .map_err(|_| SignatureError::Wrong("an installation's"))?;
    Ok(MemberIdentifier::installation(&signature.public_key))
}
