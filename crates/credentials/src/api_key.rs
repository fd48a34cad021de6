//! Stores API keys and compares bearer tokens with them in constant time (AUTH-006, AUTH-030).

use std::fmt;

use sha2::{Digest as _, Sha256};
use subtle::ConstantTimeEq as _;

use crate::bearer::TOKEN_BYTES_MAX;

/// The minimum length of an API key, in bytes. A shorter key might be guessed.
pub const API_KEY_BYTES_MIN: usize = 32;
/// The maximum length of an API key, in bytes: the same as for any bearer token.
pub const API_KEY_BYTES_MAX: usize = TOKEN_BYTES_MAX;
/// The maximum number of API keys in a deployment.
pub const API_KEY_COUNT_MAX: usize = 256;
/// The maximum length of an API key's name, in bytes.
pub const API_KEY_NAME_BYTES_MAX: usize = 64;

/// The reason why an API key is invalid or cannot be added.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ApiKeyError {
    /// The key's name is empty, too long, or contains characters that are not safe to log.
    #[error(
        "an API key name must start with a letter or digit and consist of at most {API_KEY_NAME_BYTES_MAX} \
         letters, digits, dots, underscores or hyphens"
    )]
    Name,
    /// The key's value is too short or too long.
    #[error("an API key must be {API_KEY_BYTES_MIN} to {API_KEY_BYTES_MAX} bytes long, not {length}")]
    Length {
        /// The length of the value in bytes.
        length: usize,
    },
    /// The key's value contains a byte that an HTTP header cannot carry unchanged.
    #[error("byte {offset} of the API key is not a visible ASCII character")]
    Character {
        /// The offset of the first invalid byte in the value.
        offset: usize,
    },
    /// Two keys share a value or a name, so the caller would be ambiguous.
    #[error("another API key has the same name or value")]
    Repeated,
    /// The number of keys would exceed `API_KEY_COUNT_MAX`. It is limited because each request is compared
    /// with every key.
    #[error("at most {API_KEY_COUNT_MAX} API keys can be configured")]
    TooMany,
}

/// The API keys of a deployment. Values are stored only as hashes.
#[derive(Clone, Default, PartialEq)]
pub struct ApiKeys(Vec<ApiKey>);

#[derive(Clone, PartialEq)]
struct ApiKey {
    name: String,
    hash: [u8; 32],
}

impl fmt::Debug for ApiKeys {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter
            .debug_list()
            .entries(self.0.iter().map(|key| &key.name))
            .finish()
    }
}

impl ApiKeys {
    /// Adds the API key `value` under `name`.
    ///
    /// # Errors
    /// Fails if the key is invalid or a duplicate, or if the maximum number of keys has been reached. The
    /// error never contains the value.
    pub fn add(&mut self, name: &str, value: &str) -> Result<(), ApiKeyError> {
        check_name(name)?;
        check_value(value)?;
        let hash = hash(value);
        if self.0.iter().any(|key| key.hash == hash || key.name == name) {
            return Err(ApiKeyError::Repeated);
        }
        if self.0.len() == API_KEY_COUNT_MAX {
            return Err(ApiKeyError::TooMany);
        }
        self.0.push(ApiKey {
            name: name.to_owned(),
            hash,
        });
        Ok(())
    }

    /// Returns whether there are no keys.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the names of the keys.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.0.iter().map(|key| key.name.as_str())
    }

    /// Returns the name of the key equal to `token`. Compares all keys in full, so timing reveals nothing
    /// about them.
    #[must_use]
    pub fn find_name(&self, token: &str) -> Option<&str> {
        let hash = hash(token);
        let mut found = None;
        for key in &self.0 {
            if key.hash.ct_eq(&hash).into() {
                found = Some(key.name.as_str());
            }
        }
        found
    }
}

/// Validates the value of an API key.
///
/// # Errors
/// Fails if the length is out of range, or a byte is outside 0x21 to 0x7E.
pub fn check_value(value: &str) -> Result<(), ApiKeyError> {
    let length = value.len();
    if !(API_KEY_BYTES_MIN..=API_KEY_BYTES_MAX).contains(&length) {
        return Err(ApiKeyError::Length { length });
    }
    match value.bytes().position(|byte| !byte.is_ascii_graphic()) {
        Some(offset) => Err(ApiKeyError::Character { offset }),
        None => Ok(()),
    }
}

fn check_name(name: &str) -> Result<(), ApiKeyError> {
    let is_alphanumeric = |byte: &u8| byte.is_ascii_alphanumeric();
    let fits = name.len() <= API_KEY_NAME_BYTES_MAX
        && name.as_bytes().first().is_some_and(is_alphanumeric)
        && name
            .bytes()
            .all(|byte| is_alphanumeric(&byte) || b"._-".contains(&byte));
    fits.then_some(()).ok_or(ApiKeyError::Name)
}

fn hash(value: &str) -> [u8; 32] {
    Sha256::digest(value).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    const VALUE: &str = "0123456789abcdef0123456789abcdef";

    // AUTH-006
    #[test]
    fn find_name_returns_the_name_of_the_api_key_that_exactly_matches_the_token() {
        let mut keys = ApiKeys::default();
        assert_eq!(keys.find_name(VALUE), None);
        for number in 0..5 {
            keys.add(&format!("key-{number}"), &format!("{VALUE}{number}"))
                .expect("a key");
        }
        for number in 0..5 {
            assert_eq!(
                keys.find_name(&format!("{VALUE}{number}")),
                Some(&*format!("key-{number}"))
            );
        }
        for token in [
            "",
            VALUE,
            &format!("{VALUE}5"),
            &format!("{VALUE}0 "),
            &VALUE.to_uppercase(),
        ] {
            assert_eq!(keys.find_name(token), None, "{token}");
        }
    }

    // AUTH-030
    #[test]
    fn add_rejects_an_api_key_with_an_invalid_length_or_character_or_a_duplicate() {
        let mut keys = ApiKeys::default();
        keys.add("a", VALUE).expect("the shortest");
        keys.add("b", &"x".repeat(API_KEY_BYTES_MAX))
            .expect("the longest");
        for length in [0, 31, API_KEY_BYTES_MAX + 1] {
            let rejected = keys.add("c", &"y".repeat(length));
            assert_eq!(rejected, Err(ApiKeyError::Length { length }));
        }
        for byte in ["\n", " ", "\u{7f}", "ä"] {
            let rejected = keys.add("c", &format!("{}{byte}", "y".repeat(40)));
            assert_eq!(rejected, Err(ApiKeyError::Character { offset: 40 }));
        }
        assert_eq!(keys.add("c", VALUE), Err(ApiKeyError::Repeated));
        assert_eq!(keys.add("a", &format!("{VALUE}0")), Err(ApiKeyError::Repeated));
        assert!(!format!("{keys:?}").contains(VALUE));
    }

    #[test]
    fn add_rejects_an_api_key_name_with_an_invalid_length_or_character() {
        let mut keys = ApiKeys::default();
        for (number, name) in ["a", "0", "Ops.backup-1_x", &"n".repeat(64)]
            .into_iter()
            .enumerate()
        {
            keys.add(name, &format!("{VALUE}{number}")).expect(name);
        }
        for name in ["", "-a", ".a", "_a", "a b", "a\n", "ä", "a/b", &"n".repeat(65)] {
            assert_eq!(
                keys.add(name, &format!("{VALUE}x")),
                Err(ApiKeyError::Name),
                "{name}"
            );
        }
    }

    #[test]
    fn add_rejects_an_api_key_over_the_count_limit() {
        let mut keys = ApiKeys::default();
        for number in 0..API_KEY_COUNT_MAX {
            keys.add(&format!("k{number}"), &format!("{VALUE}{number}"))
                .expect("a key");
        }
        assert_eq!(keys.add("more", VALUE), Err(ApiKeyError::TooMany));
    }
}
