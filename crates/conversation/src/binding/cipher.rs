//! Key derivation, padding and encryption, shared by envelopes and invitations.

use conclave_crypto::chacha;
use hkdf::Hkdf;
use sha2::Sha256;

use super::FramingError;

/// The padding block size. Plaintexts are padded to a multiple of it, so that "yes" and "no" encrypt to the
/// same length.
const BLOCK_BYTES: usize = 256;
/// The size of the length prefix that precedes the content in a plaintext.
const LENGTH_BYTES: usize = 4;
const TAG_BYTES: usize = 16;

pub(super) type Nonce = [u8; 12];

/// Concatenates the domain separator for `purpose` with `parts`.
pub(crate) fn with_domain_separator(purpose: &str, parts: &[&[u8]]) -> Vec<u8> {
    let domain: &[u8] = b"conclave/v1/";
    [domain, purpose.as_bytes(), &[0], &parts.concat()].concat()
}

/// Derives a 32-byte key with unsalted HKDF-SHA-256.
pub(crate) fn derive_key(material: &[u8; 32], info: &[u8]) -> [u8; 32] {
    let mut key = [0; 32];
    Hkdf::<Sha256>::new(None, material)
        .expand(info, &mut key)
        .expect("32 bytes are within HKDF's limit");
    key
}

/// The maximum number of bytes that [`encrypt`] adds to its content.
pub(super) const OVERHEAD_BYTES_MAX: usize = LENGTH_BYTES + BLOCK_BYTES - 1 + TAG_BYTES;

/// Returns the length of [`encrypt`]'s output for content of the given size.
pub(super) const fn encrypted_length(content_bytes: usize) -> usize {
    (LENGTH_BYTES + content_bytes).next_multiple_of(BLOCK_BYTES) + TAG_BYTES
}

/// Pads and encrypts `content`, and appends the authentication tag.
pub(super) fn encrypt(key: &[u8; 32], nonce: &Nonce, associated: &[u8], content: &[u8]) -> Vec<u8> {
    let length = encrypted_length(content.len());
    let mut buffer = Vec::with_capacity(length);
    buffer.extend_from_slice(&(content.len() as u32).to_be_bytes());
    buffer.extend_from_slice(content);
    buffer.resize(length - TAG_BYTES, 0);
    chacha::encrypt(key, nonce, associated, &mut buffer);
    buffer
}

/// Reverses [`encrypt`]. Rejects non-canonical padding, so that the same content cannot have two encrypted
/// forms.
pub(super) fn decrypt(
    key: &[u8; 32],
    nonce: &Nonce,
    associated: &[u8],
    encrypted: &[u8],
) -> Result<Vec<u8>, FramingError> {
    let buffer = chacha::decrypt(key, nonce, associated, encrypted).ok_or(FramingError::Cipher)?;
    let (length, rest) = buffer.split_first_chunk().ok_or(FramingError::Padding)?;
    let length = u32::from_be_bytes(*length) as usize;
    let (content, padding) = rest.split_at_checked(length).ok_or(FramingError::Padding)?;
    if encrypted.len() != encrypted_length(length) || padding.iter().any(|byte| *byte != 0) {
        return Err(FramingError::Padding);
    }
    Ok(content.to_vec())
}

/// Removes the first `N` bytes of `bytes` and returns them.
pub(super) fn take_array<const N: usize>(bytes: &mut &[u8]) -> Option<[u8; N]> {
    let (first, rest) = bytes.split_first_chunk()?;
    *bytes = rest;
    Some(*first)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn decrypt_accepts_only_minimal_zero_padding() {
        let open = |start: &[u8], length: usize| {
            let mut buffer = start.to_vec();
            buffer.resize(length, 0);
            chacha::encrypt(&[1; 32], &[2; 12], &[], &mut buffer);
            decrypt(&[1; 32], &[2; 12], &[], &buffer)
        };
        assert_eq!(open(&[0, 0, 0, 1, 7], 256), Ok(vec![7]));
        for wrong in [
            open(&[0, 0, 0, 1, 7], 255),
            open(&[0, 0, 0, 1, 7], 512),
            open(&[0, 0, 0, 1, 7, 1], 256),
            open(&[0xff; 4], 256),
            open(&[], 3),
        ] {
            assert_eq!(wrong, Err(FramingError::Padding));
        }
    }
}
