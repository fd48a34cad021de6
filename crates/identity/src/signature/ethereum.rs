//! Recovers the Ethereum account from a secp256k1 signature of a personal message (ERC-191).

use k256::ecdsa::{RecoveryId, Signature, VerifyingKey};
use sha3::{Digest as _, Keccak256};

use super::SignatureError;
use crate::identifier::{ADDRESS_BYTES, EthereumAddress, MemberIdentifier};

/// The length of a recoverable ECDSA signature (r, s and v), in bytes.
pub const SIGNATURE_BYTES: usize = 65;

/// Returns the Keccak-256 of the ERC-191 prefix, the message's length in decimal, and the message.
#[must_use]
pub fn personal_message_hash(message: &[u8]) -> [u8; 32] {
    Keccak256::new()
        .chain_update(b"\x19Ethereum Signed Message:\n")
        .chain_update(message.len().to_string())
        .chain_update(message)
        .finalize()
        .into()
}

/// Recovers the account that signed `hash`. A signature of another text recovers a different account, so the
/// caller must compare the result with the expected signer.
///
/// # Errors
/// [`SignatureError`] if the length is not 65 bytes, v is not 0, 1, 27 or 28, r or s is out of range, or
/// recovery fails.
pub(super) fn verify(hash: &[u8; 32], bytes: &[u8]) -> Result<MemberIdentifier, SignatureError> {
    let bytes: &[u8; SIGNATURE_BYTES] = bytes
        .try_into()
        .map_err(|_| SignatureError::Unreadable("an account's signature must be 65 bytes"))?;
    let [scalars @ .., v] = bytes;
    let odd = match v {
        0 | 27 => false,
        1 | 28 => true,
        _ => return Err(SignatureError::Unreadable("v is not 0, 1, 27 or 28")),
    };
    let signature =
        Signature::from_slice(scalars).map_err(|_| SignatureError::Unreadable("r or s is out of range"))?;
    let key = VerifyingKey::recover_from_prehash(hash, &signature, RecoveryId::new(odd, false))
        .map_err(|_| SignatureError::Wrong("an account's"))?;
    Ok(MemberIdentifier::Ethereum(derive_address(&key)))
}

/// Returns the Ethereum address of `key`: the last 20 bytes of the Keccak-256 of its coordinates.
fn derive_address(key: &VerifyingKey) -> EthereumAddress {
    let point = key.to_sec1_point(false);
    // Skip the tag byte of the uncompressed point.
    let hash: [u8; 32] = Keccak256::digest(&point.as_bytes()[1..]).into();
    let mut address = [0; ADDRESS_BYTES];
    address.copy_from_slice(&hash[32 - ADDRESS_BYTES..]);
    EthereumAddress::from_bytes(address)
}
