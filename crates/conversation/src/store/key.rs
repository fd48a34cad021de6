//! Row keys. They sort in the same order as IndexedDB's array keys.

use std::cmp::Ordering;
use std::fmt;

use conclave_crypto::AgentId;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::rows::{EvidenceSubjectId, Feed};
use crate::values::{AnchorHash, ConversationId, PostId, RecordHash};

/// One part of a key. In JSON it is a number or a string.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(into = "Value", try_from = "Value")]
pub enum KeyPart {
    /// A number, at most [`KeyPart::NUMBER_MAX`] so that a double represents it exactly.
    Number(u64),
    /// A string.
    Text(String),
}

impl KeyPart {
    /// The largest number in a key: 2^53 - 1, JavaScript's largest safe integer.
    pub const NUMBER_MAX: u64 = (1 << 53) - 1;
}

impl Ord for KeyPart {
    /// Orders numbers before strings, and compares strings by UTF-16 code unit.
    fn cmp(&self, other: &Self) -> Ordering {
        match (self, other) {
            (KeyPart::Number(left), KeyPart::Number(right)) => left.cmp(right),
            (KeyPart::Number(_), KeyPart::Text(_)) => Ordering::Less,
            (KeyPart::Text(_), KeyPart::Number(_)) => Ordering::Greater,
            // Fast path for our own keys: in ASCII, byte order equals UTF-16 order.
            (KeyPart::Text(left), KeyPart::Text(right)) if left.is_ascii() && right.is_ascii() => {
                left.cmp(right)
            }
            (KeyPart::Text(left), KeyPart::Text(right)) => left.encode_utf16().cmp(right.encode_utf16()),
        }
    }
}

impl PartialOrd for KeyPart {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl From<u64> for KeyPart {
    fn from(number: u64) -> Self {
        #[cfg(feature = "test-support")]
        assert!(number <= Self::NUMBER_MAX);
        KeyPart::Number(number)
    }
}

impl From<&str> for KeyPart {
    fn from(text: &str) -> Self {
        KeyPart::Text(text.to_owned())
    }
}

impl From<KeyPart> for Value {
    fn from(part: KeyPart) -> Self {
        match part {
            KeyPart::Number(number) => number.into(),
            KeyPart::Text(text) => text.into(),
        }
    }
}

impl TryFrom<Value> for KeyPart {
    type Error = &'static str;

    fn try_from(value: Value) -> Result<Self, Self::Error> {
        match (value.as_u64(), value) {
            (Some(number @ ..=Self::NUMBER_MAX), _) => Ok(KeyPart::Number(number)),
            (_, Value::String(text)) => Ok(KeyPart::Text(text)),
            _ => Err("a key part must be a string or a whole number"),
        }
    }
}

/// Implements conversion from each id type to a `KeyPart`, using the id's string form.
macro_rules! text_parts {
    ($($id:ty),+) => {$(
        impl From<$id> for KeyPart {
            fn from(id: $id) -> Self {
                KeyPart::Text(id.to_string())
            }
        }

        impl From<&$id> for KeyPart {
            fn from(id: &$id) -> Self {
                (*id).into()
            }
        }
    )+};
}
text_parts!(
    AgentId,
    AnchorHash,
    ConversationId,
    Feed,
    PostId,
    RecordHash,
    EvidenceSubjectId
);

/// A row key: a sequence of parts. A prefix sorts before the keys that extend it.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Key(Vec<KeyPart>);

impl Key {
    /// Creates a key from a sequence of parts.
    pub fn new<P: Into<KeyPart>>(parts: impl IntoIterator<Item = P>) -> Self {
        Key(parts.into_iter().map(Into::into).collect())
    }

    /// Creates a key with a single part.
    pub fn single(part: impl Into<KeyPart>) -> Self {
        Key(vec![part.into()])
    }

    /// Returns the key with `part` appended.
    #[must_use]
    pub fn with(mut self, part: impl Into<KeyPart>) -> Self {
        self.0.push(part.into());
        self
    }

    /// Returns the key's parts in order.
    pub fn parts(&self) -> &[KeyPart] {
        &self.0
    }

    /// Returns whether this key starts with all the parts of `prefix`.
    pub fn starts_with(&self, prefix: &Key) -> bool {
        self.0.starts_with(&prefix.0)
    }
}

impl fmt::Display for Key {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, part) in self.0.iter().enumerate() {
            if index > 0 {
                formatter.write_str("/")?;
            }
            match part {
                KeyPart::Number(number) => write!(formatter, "{number}")?,
                KeyPart::Text(text) => formatter.write_str(text)?,
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_sort_numbers_before_strings_and_prefixes_before_longer_keys() {
        let keys = [
            Key::new([2_u64]),
            Key::new([10_u64]),
            Key::new([""]),
            Key::new(["a"]),
            Key::new(["a"]).with(1_u64),
            Key::new(["a"]).with("b"),
            Key::new(["b"]),
        ];
        assert!(keys.is_sorted());
    }

    #[test]
    fn string_keys_compare_by_utf16_code_unit() {
        // U+1F600 is encoded with a surrogate (D83D) and so comes before U+FF01, although its code point is
        // greater.
        assert!(Key::new(["\u{1F600}"]) < Key::new(["\u{FF01}"]));
    }

    #[test]
    fn starts_with_compares_whole_key_parts_rather_than_characters() {
        assert!(Key::new(["ab", "c"]).starts_with(&Key::new(["ab"])));
        assert!(!Key::new(["ab", "c"]).starts_with(&Key::new(["a"])));
    }
}
