//! Lists the cipher suites that sign with Ed25519, the only scheme with 32-byte keys.

/// The code points of every cipher suite that signs with Ed25519: two from RFC 9420, followed by provisional
/// code points from drafts that installations may use.
///
/// - `0001`: X25519, AES-128-GCM, SHA-256;
/// - `0003`: X25519, ChaCha20-Poly1305, SHA-256, the suite specified by JOIN-072;
/// - `004d`: X-Wing, ChaCha20-Poly1305, SHA-256 (draft);
/// - `004e`, `004f`: ML-KEM-768 with X25519 (draft);
/// - `f042`: ML-KEM-768, AES-256-GCM, SHA-384 (draft, private range).
pub const ED25519_SUITES: [u16; 6] = [0x0001, 0x0003, 0x004d, 0x004e, 0x004f, 0xf042];

/// Returns whether a cipher suite signs with Ed25519, the only scheme that this crate verifies.
///
/// A package with an unknown suite parses but its signatures cannot be verified, so we treat it as invalid
/// rather than malformed (difference D3 from MLS libraries).
#[must_use]
pub fn signs_with_ed25519(cipher_suite: u16) -> bool {
    ED25519_SUITES.contains(&cipher_suite)
}
