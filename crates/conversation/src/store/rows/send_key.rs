//! An idempotency key: all sends under one key make one post.

use serde::{Deserialize, Serialize};

/// The most bytes of a [`SendKey`], in UTF-8.
pub const SEND_KEY_BYTES_MAX: usize = 256;

/// The host's name for one of its posts in one conversation: any text of 1 to [`SEND_KEY_BYTES_MAX`] bytes. It stays in
/// the store, and is never signed or sent.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "String")]
pub struct SendKey(String);

/// A text is too short or too long for a [`SendKey`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("a key has 1 to {SEND_KEY_BYTES_MAX} bytes, not {0}")]
pub struct SendKeyError(usize);

impl SendKey {
    /// The host's text.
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
