//! ChaCha20-Poly1305 (RFC 8439).
//!
//! The library is generic, so it is compiled with the settings of the crate that calls it. These functions make that this
//! crate, which the client optimises for speed.

use chacha20poly1305::{AeadInOut, ChaCha20Poly1305, KeyInit};

/// Encrypts `buffer` and appends the 16-byte tag.
///
/// # Panics
///
/// If `buffer` has 256 GiB or more.
pub fn encrypt(key: &[u8; 32], nonce: &[u8; 12], associated: &[u8], buffer: &mut Vec<u8>) {
    ChaCha20Poly1305::new(key.into())
        .encrypt_in_place(nonce.into(), associated, buffer)
        .expect("the content is far below the cipher's limit");
}

/// Reverses [`encrypt`]. Returns `None` if the tag is wrong.
pub fn decrypt(key: &[u8; 32], nonce: &[u8; 12], associated: &[u8], encrypted: &[u8]) -> Option<Vec<u8>> {
    let mut buffer = encrypted.to_vec();
    ChaCha20Poly1305::new(key.into())
        .decrypt_in_place(nonce.into(), associated, &mut buffer)
        .ok()?;
    Some(buffer)
}
