//! An idempotency key for sends: all sends with the same key produce a single post.

use serde::{Deserialize, Serialize};

/// The maximum length of a [`SendKey`], in UTF-8 bytes.
pub const SEND_KEY_BYTES_MAX: usize = 256;

/// An idempotency key with which the host identifies one of its posts within a conversation: any string of 1
/// to [`SEND_KEY_BYTES_MAX`] bytes. It stays in the local store, and is never signed or sent.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "String")]
pub struct SendKey(String);

/// The error returned when a string is empty or too long to be a [`SendKey`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("a key must be 1 to {SEND_KEY_BYTES_MAX} bytes, not {0}")]
pub struct SendKeyError(usize);

impl SendKey {
    /// Returns the key as the host supplied it.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl TryFrom<String> for SendKey {
    type Error = SendKeyError;

    fn try_from(text: String) -> Result<Self, SendKeyError> {
        match text.len() {
            1..=SEND_KEY_BYTES_MAX => Ok(SendKey(text)),
            bytes => Err(SendKeyError(bytes)),
        }
    }
}
