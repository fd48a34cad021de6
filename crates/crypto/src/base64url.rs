//! Strict base64url (RFC 4648 section 5, no padding): each byte string has exactly one encoding.

use base64::{Engine, engine::general_purpose::URL_SAFE_NO_PAD};
use serde::{Deserialize, Deserializer, de::Error as _};

/// Encodes `bytes` as unpadded base64url, in which `n` bytes take `ceil(4 n / 3)` characters.
pub fn encode(bytes: &[u8]) -> String {
    URL_SAFE_NO_PAD.encode(bytes)
}

/// Returns the length of [`encode`]'s output for this many bytes.
pub const fn encoded_length(bytes: usize) -> usize {
    // Avoids `4 * bytes`, which overflows at 1 GiB on 32-bit targets.
    bytes / 3 * 4 + (bytes % 3 * 4).div_ceil(3)
}

/// Decodes `text` as strict, unpadded base64url.
///
/// # Errors
///
/// Fails on padding, whitespace, other characters outside the alphabet, an impossible length, or nonzero
/// unused bits.
pub fn decode(text: &str) -> Result<Vec<u8>, Base64UrlError> {
    URL_SAFE_NO_PAD.decode(text).map_err(Base64UrlError::from)
}

/// Decodes `text` as the base64url encoding of exactly `N` bytes.
///
/// # Errors
///
/// Fails in the same cases as [`decode`], or if `text` encodes any other number of bytes.
pub fn decode_array<const N: usize>(text: &str) -> Result<[u8; N], Base64UrlError> {
    // Check the length first, so that oversized input is never decoded.
    if text.len() != encoded_length(N) {
        return Err(Base64UrlError::Length {
            characters: text.len(),
        });
    }
    let bytes = decode(text)?;
    bytes.try_into().map_err(|_| Base64UrlError::Length {
        characters: text.len(),
    })
}

/// [`decode`] for `#[serde(deserialize_with)]`. Rejects a string with escapes.
pub(crate) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<u8>, D::Error> {
    decode(<&str>::deserialize(deserializer)?).map_err(D::Error::custom)
}

/// [`decode_array`] for `#[serde(deserialize_with)]`. Rejects a string with escapes.
pub(crate) fn deserialize_array<'de, D: Deserializer<'de>, const N: usize>(
    deserializer: D,
) -> Result<[u8; N], D::Error> {
    decode_array(<&str>::deserialize(deserializer)?).map_err(D::Error::custom)
}

/// The reason why a string is not valid base64url of the expected length.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Base64UrlError {
    /// The input contains a character outside the base64url alphabet, such as `=` or whitespace.
    #[error("byte {byte:#04x} at {offset} is not a base64url character")]
    Character {
        /// The offset of the invalid byte.
        offset: usize,
        /// The invalid byte.
        byte: u8,
    },
    /// The input's length is impossible in base64url, or is not the expected length.
    #[error("invalid base64url length: {characters} characters")]
    Length {
        /// The input's actual length.
        characters: usize,
    },
    /// The last character has nonzero unused bits, or the input is padded.
    #[error("the last base64url character has unused bits set")]
    UnusedBits,
}

impl From<base64::DecodeError> for Base64UrlError {
    fn from(error: base64::DecodeError) -> Self {
        match error {
            base64::DecodeError::InvalidByte(offset, byte) => Self::Character { offset, byte },
            base64::DecodeError::InvalidLength(characters) => Self::Length { characters },
            base64::DecodeError::InvalidLastSymbol { .. } => Self::UnusedBits,
            // The library reports a trailing `=` as invalid padding, not as an invalid byte.
            base64::DecodeError::InvalidPadding => Self::UnusedBits,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn decode_rejects_padding_invalid_characters_and_non_canonical_encodings() {
        for text in [
            "+A", "/A", "AA==", "AA=", "A", "AAAAA", "A A", "AA\n", "\u{e4}A", "QQ==", "AB", "AAB",
        ] {
            assert!(decode(text).is_err(), "{text}");
        }
        assert_eq!(decode(""), Ok(Vec::new()));
        assert_eq!(decode("_-8"), Ok(vec![0xff, 0xef]));
    }

    #[test]
    fn decode_requires_the_unused_bits_of_the_last_character_to_be_zero() {
        const ALPHABET: &str = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
        fn legal<const N: usize>() -> String {
            let head = "A".repeat(encoded_length(N) - 1);
            ALPHABET
                .chars()
                .filter(|last| decode_array::<N>(&format!("{head}{last}")).is_ok())
                .collect()
        }
        assert_eq!(legal::<12>(), ALPHABET);
        assert_eq!(legal::<16>(), "AQgw");
        assert_eq!(legal::<32>(), "AEIMQUYcgkosw048");
        assert_eq!(legal::<40>(), "AQgw");
        assert_eq!(legal::<64>(), "AQgw");
    }

    proptest! {
        #[test]
        fn arbitrary_bytes_round_trip_through_base64url(bytes in proptest::collection::vec(any::<u8>(), 0..200)) {
            let text = encode(&bytes);
            prop_assert_eq!(text.len(), encoded_length(bytes.len()));
            prop_assert_eq!(decode(&text), Ok(bytes));
        }

        #[test]
        fn any_text_that_decodes_reencodes_to_the_same_text(text in "[A-Za-z0-9_=+/ -]{0,24}") {
            if let Ok(bytes) = decode(&text) {
                prop_assert_eq!(encode(&bytes), text);
            }
        }
    }
}
