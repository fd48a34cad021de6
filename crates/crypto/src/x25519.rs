//! X25519 key agreement (RFC 7748). Rejects small-order public keys, which yield an all-zero shared secret.

use crate::test_hook::{self, CryptoOperation};
use curve25519_dalek::montgomery::MontgomeryPoint;
use zeroize::Zeroizing;

/// Clamps a secret: clears the three low bits and the top bit, and sets the second-highest bit.
pub const fn clamp(mut secret: [u8; 32]) -> [u8; 32] {
    secret[0] &= 0b1111_1000;
    secret[31] &= 0b0111_1111;
    secret[31] |= 0b0100_0000;
    secret
}

/// Returns the X25519 public key for `secret`.
pub fn public_key(secret: &[u8; 32]) -> [u8; 32] {
    test_hook::run(CryptoOperation::PublicKey(secret), || {
        MontgomeryPoint::mul_base_clamped(*secret).to_bytes()
    })
}

/// Computes the shared secret. Returns `None` if `public` has small order, since every secret would then give
/// the same result.
///
/// The top bit of `public` is ignored and an unreduced coordinate accepted, as RFC 7748 section 5 requires.
pub fn shared_secret(secret: &[u8; 32], public: &[u8; 32]) -> Option<Zeroizing<[u8; 32]>> {
    shared_secret_with(secret, public, || MontgomeryPoint(*public).mul_clamped(*secret))
}

/// Computes the shared secret like [`shared_secret`], but with a caller-supplied multiplication. `multiply`
/// must return the product of `public` and the clamped `secret`.
pub(crate) fn shared_secret_with(
    secret: &[u8; 32],
    public: &[u8; 32],
    multiply: impl FnOnce() -> MontgomeryPoint,
) -> Option<Zeroizing<[u8; 32]>> {
    test_hook::run(CryptoOperation::SharedSecret(secret, public), || {
        let shared = Zeroizing::new(multiply().to_bytes());
        (*shared != [0; 32]).then_some(shared)
    })
}
