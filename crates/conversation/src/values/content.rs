//! A post's content: a nonempty, size-limited array of text and JSON parts. Start at `Content`.

use std::sync::Arc;

use conclave_crypto::canonical_json::{self, CanonicalJsonError, Limits};
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::Value;

use super::{CONTENT_BYTES_MAX, CONTENT_DEPTH_MAX};

/// One part of a content value.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(tag = "type", rename_all = "lowercase")]
pub enum ContentPart {
    /// Human-readable text.
    Text {
        /// The text, which is well-formed Unicode.
        text: String,
    },
    /// Any JSON value, `null` included.
    Data {
        /// The value.
        value: Value,
    },
}

impl<'de> Deserialize<'de> for ContentPart {
    // Not derived: the derived code would also accept an array, such as `["text", "hello"]`.
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let mut members = serde_json::Map::deserialize(deserializer)?;
        let kind = members.remove("type").unwrap_or_default();
        match (kind.as_str(), members.remove("text"), members.remove("value")) {
            (Some("text"), Some(Value::String(text)), None) if members.is_empty() => Ok(Self::Text { text }),
            (Some("data"), None, Some(value)) if members.is_empty() => Ok(Self::Data { value }),
            _ => Err(D::Error::custom(
                "expected a `text` part with `text` or a `data` part with `value`",
            )),
        }
    }
}

/// An error from creating or decoding a post's content.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ContentError {
    /// The content has no parts.
    #[error("content has no parts")]
    Empty,
    /// The canonical encoding is too long.
    #[error("content is {0} bytes when encoded; the limit is {CONTENT_BYTES_MAX}")]
    TooLong(usize),
    /// The parts nest too deeply.
    #[error("content nests deeper than {CONTENT_DEPTH_MAX} levels")]
    TooDeep,
    /// The bytes are not canonical content, or the parts have no canonical JSON encoding.
    #[error("invalid content: {0}")]
    Malformed(#[from] CanonicalJsonError),
}

/// A post's content: one or more parts, limited to [`CONTENT_BYTES_MAX`] canonical bytes and
/// [`CONTENT_DEPTH_MAX`] levels of nesting.
///
/// It is stored as canonical text, which is shared between clones. As a parsed tree, 32 KB of `{"":{"":…}}`
/// would take 6 MiB.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Content(Arc<str>);

impl Content {
    /// The text of [`Self::placeholder`].
    pub(super) const PLACEHOLDER: &str = "[]";

    /// Validates and normalises locally created parts.
    ///
    /// # Errors
    /// [`ContentError`] identifies the limit that was violated.
    pub fn new(parts: Vec<ContentPart>) -> Result<Self, ContentError> {
        if let Err(error) = check_shape(&parts) {
            parts.into_iter().for_each(drop_iteratively);
            return Err(error);
        }
        let bytes = canonical_json::try_encode(&parts)?;
        check_length(bytes.len())?;
        Ok(Self::from_canonical(&bytes))
    }

    fn from_canonical(bytes: &[u8]) -> Self {
        Self(str::from_utf8(bytes).expect("canonical JSON is UTF-8").into())
    }

    /// Returns an empty, and therefore invalid, content value. For use by `content_splicing` only.
    pub(super) fn placeholder() -> Self {
        Self(Self::PLACEHOLDER.into())
    }

    /// Returns the parts as canonical JSON.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Creates content with one text part.
    ///
    /// # Errors
    /// [`ContentError::TooLong`].
    pub fn text(text: impl Into<String>) -> Result<Self, ContentError> {
        Self::new(vec![ContentPart::Text { text: text.into() }])
    }

    /// Decodes the canonical bytes of a content value.
    ///
    /// # Errors
    /// [`ContentError`].
    pub fn decode(bytes: &[u8]) -> Result<Self, ContentError> {
        check_length(bytes.len())?;
        let limits = Limits {
            bytes_max: CONTENT_BYTES_MAX,
            depth_max: CONTENT_DEPTH_MAX,
        };
        let parts: Vec<ContentPart> = canonical_json::decode(bytes, limits)?;
        check_shape(&parts)?;
        Ok(Self::from_canonical(bytes))
    }

    /// Wraps bytes that are assumed to be canonical content without parsing them, for callers that only hash
    /// or measure the content. [`Self::parts`] panics if the assumption is wrong.
    pub(crate) fn from_bytes_unchecked(bytes: &[u8]) -> Result<Self, ContentError> {
        str::from_utf8(bytes).map_or_else(|_| Self::decode(bytes), |text| Ok(Self(text.into())))
    }

    /// Returns the content as canonical JSON (RFC 8785), at most [`CONTENT_BYTES_MAX`] bytes long.
    pub fn encode(&self) -> Vec<u8> {
        self.0.as_bytes().to_vec()
    }

    /// Parses the content into its parts, of which there is at least one. Numbers are normalised, so 1.0
    /// becomes 1.
    pub fn parts(&self) -> Vec<ContentPart> {
        canonical_json::parse_lenient(self.0.as_bytes()).expect("the text was made from parts")
    }
}

impl Serialize for Content {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.parts().serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Content {
    /// Reads content inside a larger value, whose decoder checks that the bytes are canonical.
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let parts = Vec::<ContentPart>::deserialize(deserializer)?;
        // The enclosing value's size limit is six times that of content, so `parts` may be far too large.
        // Encoding has a high cost per element, so reject content with too many elements before encoding it.
        let punctuation = parts.iter().map(|part| match part {
            ContentPart::Text { .. } => 0,
            ContentPart::Data { value } => punctuation_bytes(value),
        });
        if punctuation.sum::<usize>() > CONTENT_BYTES_MAX {
            return Err(D::Error::custom(
                "content has more elements than its limit allows",
            ));
        }
        Self::new(parts).map_err(D::Error::custom)
    }
}

/// Returns a lower bound on a value's canonical length, counting only brackets, commas, colons and the quotes
/// around keys.
///
/// Recursive, so `value` must come from a parser that limits the depth.
fn punctuation_bytes(value: &Value) -> usize {
    match value {
        Value::Array(items) => {
            1 + items
                .iter()
                .map(|item| 1 + punctuation_bytes(item))
                .sum::<usize>()
        }
        Value::Object(members) => {
            1 + members
                .values()
                .map(|member| 4 + punctuation_bytes(member))
                .sum::<usize>()
        }
        _ => 0,
    }
}

fn check_length(length: usize) -> Result<(), ContentError> {
    if length > CONTENT_BYTES_MAX {
        Err(ContentError::TooLong(length))
    } else {
        Ok(())
    }
}

fn check_shape(parts: &[ContentPart]) -> Result<(), ContentError> {
    if parts.is_empty() {
        return Err(ContentError::Empty);
    }
    // The content array and the part object take up two of the nesting levels.
    let left = CONTENT_DEPTH_MAX - 2;
    let too_deep =
        |part: &ContentPart| matches!(part, ContentPart::Data { value } if is_deeper_than(value, left));
    if parts.iter().any(too_deep) {
        Err(ContentError::TooDeep)
    } else {
        Ok(())
    }
}

/// Returns whether a value's arrays and objects nest more than `levels` deep. Iterative, so any depth is
/// safe.
fn is_deeper_than(value: &Value, levels: usize) -> bool {
    let mut open = vec![(value, 0)];
    while let Some((value, above)) = open.pop() {
        let mut children: Vec<&Value> = Vec::new();
        match value {
            Value::Array(items) => children.extend(items),
            Value::Object(members) => children.extend(members.values()),
            _ => continue,
        }
        if above == levels {
            return true;
        }
        open.extend(children.into_iter().map(|child| (child, above + 1)));
    }
    false
}

/// Drops a part iteratively, so that a deeply nested value cannot overflow the stack.
fn drop_iteratively(part: ContentPart) {
    let ContentPart::Data { value } = part else { return };
    let mut open = vec![value];
    while let Some(value) = open.pop() {
        match value {
            Value::Array(items) => open.extend(items),
            Value::Object(members) => open.extend(members.into_iter().map(|(_, member)| member)),
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nested_content_is_stored_as_json_text_that_clones_share() {
        let nested = format!("{}0{}", r#"{"":"#.repeat(20), "}".repeat(20));
        let text = format!(r#"[{{"type":"data","value":[{}]}}]"#, vec![nested; 300].join(","));
        let content = Content::decode(text.as_bytes()).unwrap();
        assert_eq!(&*content.0, text);
        assert!(Arc::ptr_eq(&content.0, &content.clone().0));
        assert_eq!(canonical_json::encode(&content), text.as_bytes());
    }

    #[test]
    fn content_part_parsing_requires_an_object_with_exactly_the_two_expected_fields() {
        let read = |json: &str| canonical_json::parse_lenient::<ContentPart>(json.as_bytes()).ok();
        assert_eq!(
            read(r#"{"type":"data","value":null}"#),
            Some(ContentPart::Data { value: Value::Null })
        );
        for json in [
            r#"["text","a"]"#,
            r#"{"type":"data"}"#,
            r#"{"type":"data","value":1,"more":1}"#,
            r#"{"type":"text","text":"a","more":1}"#,
            r#"{"type":"text","text":"a","value":null}"#,
        ] {
            assert_eq!(read(json), None, "{json}");
        }
    }

    #[test]
    fn content_parsing_accepts_the_densest_valid_content_and_rejects_too_many_elements() {
        let nested = format!("{}[]{}", r#"{"":"#.repeat(20), "}".repeat(20));
        let content = |count| {
            format!(
                r#"[{{"type":"data","value":[{}]}}]"#,
                vec![nested.as_str(); count].join(",")
            )
        };
        let most = (1..)
            .take_while(|count| content(*count).len() <= CONTENT_BYTES_MAX)
            .count();
        let read = |count| canonical_json::parse_lenient::<Content>(content(count).as_bytes());
        assert_eq!(read(most).expect("it fits").as_str(), content(most));
        let error = read(most + 10).expect_err("it is too long");
        assert!(error.to_string().contains("more elements"), "{error}");
    }
}
