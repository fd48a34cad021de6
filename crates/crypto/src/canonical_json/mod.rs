//! Canonical JSON (RFC 8785, JCS): each value has one encoding, and `decode` rejects all others.
//!
//! `serde_jcs` encodes: it sorts members in UTF-16 order and prints numbers as ECMAScript prints doubles. Strict decoding
//! is ours: [`decode`] encodes the parsed value again and compares the bytes. That one check rejects duplicate names,
//! whitespace, `1.0` and integers that a double cannot represent.

mod layout_parser;
mod tree;

pub(crate) use self::layout_parser::{LayoutError, LayoutParser};
pub use self::tree::from_tree;

use serde::{Deserialize, Serialize, de::DeserializeOwned};

/// Maximum nesting depth of this layer's artifacts. The root container counts as one level, a scalar as none.
pub const DEPTH_MAX_IDENTITY: usize = 16;

/// The greatest depth any caller may allow. Parsing and printing recurse by level, and this many levels fit the
/// smallest stack we run on (a browser's wasm stack) many times over.
pub const DEPTH_MAX_CEILING: usize = 120;

/// A longer input with the wrong schema is not encoded again only to choose its error. Encoding costs up to 800
/// instructions a byte, and a stranger chooses the input.
const EXPLAINED_BYTES_MAX: usize = 8 * 1024;

/// Size and depth limits, checked before parsing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    /// Maximum bytes of the whole text.
    pub bytes_max: usize,
    /// Maximum nesting depth, capped at [`DEPTH_MAX_CEILING`].
    pub depth_max: usize,
}

impl Limits {
    /// Returns the limits for an identity artifact of at most `bytes_max` bytes.
    pub const fn identity(bytes_max: usize) -> Self {
        Self {
            bytes_max,
            depth_max: DEPTH_MAX_IDENTITY,
        }
    }
}

/// Encodes `value` as canonical JSON.
///
/// Do not give `T` a float field, or two members of one name. `serde_jcs` reports neither mistake: inside a container it
/// writes NaN and infinity as `null`, and it keeps only the last of the two members. A [`serde_json::Value`] can contain
/// neither. Encoding recurses for each level, so the caller must limit the depth.
///
/// # Panics
///
/// If `value` has no JSON form: it is a non-finite number, a map's key cannot be written as a string, or `Serialize` fails.
/// Our types have none of these; use [`try_encode`] for a type that might.
pub fn encode<T: Serialize + ?Sized>(value: &T) -> Vec<u8> {
    try_encode(value).expect("the value has a JSON form")
}

/// Encodes `value` as canonical JSON, without panicking.
///
/// # Errors
///
/// [`CanonicalJsonError::NoJsonForm`] where [`encode`] panics.
pub fn try_encode<T: Serialize + ?Sized>(value: &T) -> Result<Vec<u8>, CanonicalJsonError> {
    serde_jcs::to_vec(value).map_err(no_json_form)
}

// Not a closure, which would be compiled again for each `T`.
fn no_json_form(error: serde_json::Error) -> CanonicalJsonError {
    CanonicalJsonError::NoJsonForm {
        message: error.to_string(),
    }
}

/// Reads JSON in any spelling, such as a stored row or an argument from the host. Use [`decode`] for bytes from other
/// agents.
///
/// # Errors
///
/// The bytes are not exactly one JSON value of type `T`, or the value has 128 levels or more.
pub fn read<'de, T: Deserialize<'de>>(bytes: &'de [u8]) -> serde_json::Result<T> {
    serde_json::from_slice(bytes)
}

/// As [`read`], for a struct. Serde alone would also read it from an array of its fields.
///
/// # Errors
///
/// As [`read`], or the outermost value is not an object.
pub fn read_object<T: DeserializeOwned>(bytes: &[u8]) -> serde_json::Result<T> {
    from_tree(read(bytes)?)
}

/// Decodes canonical JSON, and rejects any other encoding.
///
/// `T` must keep all the input's data, or the re-encoded bytes differ and decoding fails. So unknown members are
/// rejected even without `deny_unknown_fields`.
///
/// # Errors
///
/// The first check that fails. Depth and surrogates are checked before parsing. Input that
/// nests too deeply is reported as such, even if it is not JSON.
pub fn decode<T: DeserializeOwned + Serialize>(
    bytes: &[u8],
    limits: Limits,
) -> Result<T, CanonicalJsonError> {
    if bytes.len() > limits.bytes_max {
        return Err(CanonicalJsonError::TooLong {
            bytes: bytes.len(),
            bytes_max: limits.bytes_max,
        });
    }
    let text = std::str::from_utf8(bytes).map_err(|error| CanonicalJsonError::NotUtf8 {
        offset: error.valid_up_to(),
    })?;
    scan(text, limits.depth_max.min(DEPTH_MAX_CEILING))?;
    match read::<T>(bytes) {
        Ok(value) => {
            compare(bytes, &try_encode(&value)?)?;
            Ok(value)
        }
        Err(error) => Err(explain(bytes, &error)),
    }
}

/// Classifies a parse failure in this order: not JSON, then not canonical (if it is short), then wrong schema.
fn explain(bytes: &[u8], typed: &serde_json::Error) -> CanonicalJsonError {
    match read::<serde_json::Value>(bytes) {
        Err(error) => CanonicalJsonError::NotJson {
            message: error.to_string(),
        },
        Ok(value) => {
            if bytes.len() <= EXPLAINED_BYTES_MAX
                && let Err(error) = try_encode(&value).and_then(|canonical| compare(bytes, &canonical))
            {
                return error;
            }
            CanonicalJsonError::Schema {
                message: typed.to_string(),
            }
        }
    }
}

fn compare(bytes: &[u8], canonical: &[u8]) -> Result<(), CanonicalJsonError> {
    if bytes == canonical {
        return Ok(());
    }
    let offset = bytes
        .iter()
        .zip(canonical)
        .take_while(|(met, wanted)| met == wanted)
        .count();
    Err(CanonicalJsonError::NotCanonical { offset })
}

/// Checks the depth and finds lone surrogates, without recursion, before the recursive parser runs.
///
/// In valid JSON, the brackets outside strings give the exact depth. On invalid JSON, the parser fails at a depth no
/// greater than the one counted here.
fn scan(text: &str, depth_max: usize) -> Result<(), CanonicalJsonError> {
    let bytes = text.as_bytes();
    let mut depth = 0_usize;
    let mut in_string = false;
    let mut offset = 0;
    while offset < bytes.len() {
        match (in_string, bytes[offset]) {
            (true, b'\\') => {
                offset += escape_length(bytes, offset)?;
                continue;
            }
            (_, b'"') => in_string = !in_string,
            (false, b'{' | b'[') => {
                depth += 1;
                if depth > depth_max {
                    return Err(CanonicalJsonError::TooDeep { depth_max, offset });
                }
            }
            (false, b'}' | b']') => depth = depth.saturating_sub(1),
            _ => {}
        }
        offset += 1;
    }
    Ok(())
}

/// Returns the byte length of the escape at `offset`. A surrogate pair counts as one escape.
fn escape_length(bytes: &[u8], offset: usize) -> Result<usize, CanonicalJsonError> {
    match unicode_escape(bytes, offset) {
        None => Ok(2),
        Some(0xd800..=0xdbff) => match unicode_escape(bytes, offset + 6) {
            Some(0xdc00..=0xdfff) => Ok(12),
            _ => Err(CanonicalJsonError::LoneSurrogate { offset }),
        },
        Some(0xdc00..=0xdfff) => Err(CanonicalJsonError::LoneSurrogate { offset }),
        Some(_) => Ok(6),
    }
}

/// The code unit of a well-formed `\uXXXX` at `offset`.
fn unicode_escape(bytes: &[u8], offset: usize) -> Option<u16> {
    let digits = bytes.get(offset..)?.strip_prefix(b"\\u")?.get(..4)?;
    digits.iter().try_fold(0_u16, |unit, digit| {
        let value = char::from(*digit).to_digit(16)?;
        Some(unit << 4 | u16::try_from(value).ok()?)
    })
}

/// Why canonical decoding or encoding failed. Offsets are in bytes from the start.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CanonicalJsonError {
    /// The input exceeds the size limit and was not parsed.
    #[error("{bytes} bytes of JSON, at most {bytes_max} are allowed")]
    TooLong {
        /// The actual size.
        bytes: usize,
        /// The limit.
        bytes_max: usize,
    },
    /// Not UTF-8.
    #[error("not UTF-8 from byte {offset}")]
    NotUtf8 {
        /// The first invalid byte.
        offset: usize,
    },
    /// More container levels than allowed.
    #[error("more than {depth_max} levels of containers at byte {offset}")]
    TooDeep {
        /// Levels allowed.
        depth_max: usize,
        /// The bracket that exceeds the limit.
        offset: usize,
    },
    /// An escaped surrogate without its other half.
    #[error("a surrogate without its pair at byte {offset}")]
    LoneSurrogate {
        /// Where the escape starts.
        offset: usize,
    },
    /// Not exactly one JSON value, or a number outside the range of a double.
    #[error("not one JSON value: {message}")]
    NotJson {
        /// The parser's error message, with the location.
        message: String,
    },
    /// Valid JSON that is not canonical, or has data that the target type drops.
    #[error("not the canonical spelling from byte {offset}")]
    NotCanonical {
        /// The first byte that differs.
        offset: usize,
    },
    /// Canonical JSON that does not match the target type.
    #[error("not the expected value: {message}")]
    Schema {
        /// Which member is wrong, and where.
        message: String,
    },
    /// The value cannot be encoded as JSON.
    #[error("no JSON form: {message}")]
    NoJsonForm {
        /// The reason.
        message: String,
    },
}

#[cfg(test)]
mod tests;
