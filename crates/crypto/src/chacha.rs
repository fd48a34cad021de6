//! ChaCha20-Poly1305 (RFC 8439).
//!
//! The cipher library is generic, so it is compiled with the settings of whichever crate calls it. These
//! non-generic wrappers put its code in this crate, which the client build optimises for speed.

use chacha20poly1305::{AeadInOut, ChaCha20Poly1305, KeyInit};

/// Encrypts `buffer` in place and appends the 16-byte tag.
///
/// # Panics
///
/// Panics if `buffer` is 256 GiB or larger.
pub fn encrypt(key: &[u8; 32], nonce: &[u8; 12], associated: &[u8], buffer: &mut Vec<u8>) {
    ChaCha20Poly1305::new(key.into())
        .encrypt_in_place(nonce.into(), associated, buffer)
        .expect("the content is far below the cipher's limit");
}

/// Decrypts the output of [`encrypt`]. Returns `None` if authentication fails.
pub fn decrypt(key: &[u8; 32], nonce: &[u8; 12], associated: &[u8], encrypted: &[u8]) -> Option<Vec<u8>> {
    let mut buffer = encrypted.to_vec();
    ChaCha20Poly1305::new(key.into())
        .decrypt_in_place(nonce.into(), associated, &mut buffer)
        .ok()?;
    Some(buffer)
}
