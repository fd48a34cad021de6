//! Canonical JSON (RFC 8785, JCS): each value has one encoding, and `decode` rejects all others.
//!
//! Encoding uses `serde_jcs`, which sorts members in UTF-16 order and prints numbers as ECMAScript prints
//! doubles. Strict decoding is implemented here: [`decode`] re-encodes the parsed value and compares the
//! bytes. That one check rejects duplicate names, whitespace, `1.0` and integers that a double cannot
//! represent.

use serde::{Deserialize, Serialize, de::DeserializeOwned};

use crate::schema_error::SchemaError;

/// The maximum nesting depth of identity artifacts, such as agent cards. The root container counts as one
/// level, and scalars do not count.
pub const DEPTH_MAX_IDENTITY: usize = 16;

/// The highest nesting limit that any caller can set. Parsing and printing recurse once per level, and this
/// many levels fit comfortably in the smallest stack that we run on (a browser's wasm stack).
pub const DEPTH_MAX_CEILING: usize = 120;

/// The maximum size of an input with the wrong schema that is re-encoded just to choose the most precise
/// error. Encoding costs up to 800 instructions per byte, and the input is untrusted.
const EXPLAINED_BYTES_MAX: usize = 8 * 1024;

/// Size and depth limits, checked before parsing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    /// The maximum size of the whole input, in bytes.
    pub bytes_max: usize,
    /// The maximum nesting depth, capped at [`DEPTH_MAX_CEILING`].
    pub depth_max: usize,
}

impl Limits {
    /// Returns the limits for an identity artifact, such as an agent card, of at most `bytes_max` bytes.
    pub const fn for_identity_artifact(bytes_max: usize) -> Self {
        Self {
            bytes_max,
            depth_max: DEPTH_MAX_IDENTITY,
        }
    }
}

/// Encodes `value` as canonical JSON.
///
/// `T` must not have a float field, or two members with the same name. `serde_jcs` reports neither mistake:
/// inside a container it writes NaN and infinity as `null`, and it keeps only the last of two duplicate
/// members. A [`serde_json::Value`] can contain neither. Encoding recurses once per level, so the caller must
/// limit the depth.
///
/// # Panics
///
/// Panics if `value` cannot be represented as JSON: it is a non-finite number, a map key cannot be written as
/// a string, or `Serialize` fails. None of these applies to our own types; use [`try_encode`] for a type that
/// might fail.
pub fn encode<T: Serialize + ?Sized>(value: &T) -> Vec<u8> {
    try_encode(value).expect("the value has a JSON form")
}

/// Encodes `value` as canonical JSON, without panicking.
///
/// # Errors
///
/// Returns [`CanonicalJsonError::NoJsonForm`] in the cases where [`encode`] panics.
pub fn try_encode<T: Serialize + ?Sized>(value: &T) -> Result<Vec<u8>, CanonicalJsonError> {
    serde_jcs::to_vec(value).map_err(to_encode_error)
}

// A function rather than a closure, because a closure would be monomorphised for each `T`.
fn to_encode_error(error: serde_json::Error) -> CanonicalJsonError {
    CanonicalJsonError::NoJsonForm {
        message: error.to_string(),
    }
}

/// Parses JSON that need not be canonical, such as a stored row or an argument from the host application.
/// Bytes from other agents must also be compared with their encoding, as [`decode`] does.
///
/// # Errors
///
/// Fails if the bytes are not exactly one JSON value of type `T`, or if the value is nested 128 or more
/// levels deep.
pub fn parse_lenient<'de, T: Deserialize<'de>>(bytes: &'de [u8]) -> serde_json::Result<T> {
    serde_json::from_slice(bytes)
}

/// Parses a struct like [`parse_lenient`], but only from a JSON object. Serde on its own would also accept an
/// array of the struct's fields.
///
/// # Errors
///
/// Fails in the same cases as [`parse_lenient`], or if the outermost value is not an object.
pub fn parse_lenient_object<T: DeserializeOwned>(bytes: &[u8]) -> serde_json::Result<T> {
    serde_json::from_value(serde_json::Value::Object(parse_lenient(bytes)?))
}

/// Decodes canonical JSON, and rejects any other encoding.
///
/// `T` must preserve all of the input's data, or the re-encoded bytes differ and decoding fails. As a result,
/// unknown members are rejected even without `deny_unknown_fields`.
///
/// # Errors
///
/// Returns the first check that fails. Depth and surrogates are checked before parsing, so input that nests
/// too deeply is reported as such even if it is not JSON.
pub fn decode<T: DeserializeOwned + Serialize>(
    bytes: &[u8],
    limits: Limits,
) -> Result<T, CanonicalJsonError> {
    check_length(bytes, limits.bytes_max)?;
    let text = std::str::from_utf8(bytes).map_err(|error| CanonicalJsonError::NotUtf8 {
        offset: error.valid_up_to(),
    })?;
    check_depth_and_surrogates(text, limits.depth_max.min(DEPTH_MAX_CEILING))?;
    match parse_lenient::<T>(bytes) {
        Ok(value) => {
            check_canonical(bytes, &try_encode(&value)?)?;
            Ok(value)
        }
        Err(error) => Err(classify_parse_error(bytes, &error)),
    }
}

/// Decodes a format that has its own encoder, and rejects any input other than what `encode` writes. `T` can
/// therefore omit the members that are constant.
///
/// The caller must limit the length of `bytes`, and `T` must not be recursive.
pub(crate) fn decode_with_encoder<'de, T: Deserialize<'de>>(
    bytes: &'de [u8],
    encode: impl FnOnce(&T) -> Vec<u8>,
) -> Result<T, CanonicalJsonError> {
    let value = parse_lenient(bytes).map_err(to_position_error)?;
    check_canonical(bytes, &encode(&value))?;
    Ok(value)
}

/// Reports only the position, because serde's own message quotes untrusted input of any length.
fn to_position_error(error: serde_json::Error) -> CanonicalJsonError {
    let message = format!("see column {}", error.column());
    if error.is_data() {
        CanonicalJsonError::Schema { message }
    } else {
        CanonicalJsonError::NotJson { message }
    }
}

/// Classifies a parse failure, checking in this order: invalid JSON, non-canonical encoding (only for short
/// input), wrong schema.
fn classify_parse_error(bytes: &[u8], typed: &serde_json::Error) -> CanonicalJsonError {
    match parse_lenient::<serde_json::Value>(bytes) {
        Err(error) => CanonicalJsonError::NotJson {
            message: error.to_string(),
        },
        Ok(value) => {
            if bytes.len() <= EXPLAINED_BYTES_MAX
                && let Err(error) =
                    try_encode(&value).and_then(|canonical| check_canonical(bytes, &canonical))
            {
                return error;
            }
            CanonicalJsonError::Schema {
                message: typed.to_string(),
            }
        }
    }
}

pub(crate) fn check_length(bytes: &[u8], bytes_max: usize) -> Result<(), CanonicalJsonError> {
    if bytes.len() > bytes_max {
        return Err(CanonicalJsonError::TooLong {
            bytes: bytes.len(),
            bytes_max,
        });
    }
    Ok(())
}

fn check_canonical(bytes: &[u8], canonical: &[u8]) -> Result<(), CanonicalJsonError> {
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

/// Checks the nesting depth and rejects lone surrogates, without recursion, before the recursive parser runs.
///
/// In valid JSON, the brackets outside strings give the exact depth. On invalid JSON, the parser fails at a
/// depth no greater than the one counted here.
fn check_depth_and_surrogates(text: &str, depth_max: usize) -> Result<(), CanonicalJsonError> {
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

/// Returns the length in bytes of the escape sequence at `offset`. A surrogate pair counts as one sequence.
fn escape_length(bytes: &[u8], offset: usize) -> Result<usize, CanonicalJsonError> {
    match parse_unicode_escape(bytes, offset) {
        None => Ok(2),
        Some(0xd800..=0xdbff) => match parse_unicode_escape(bytes, offset + 6) {
            Some(0xdc00..=0xdfff) => Ok(12),
            _ => Err(CanonicalJsonError::LoneSurrogate { offset }),
        },
        Some(0xdc00..=0xdfff) => Err(CanonicalJsonError::LoneSurrogate { offset }),
        Some(_) => Ok(6),
    }
}

/// Returns the UTF-16 code unit of the `\uXXXX` escape at `offset`, or `None` if there is no well-formed
/// escape there.
fn parse_unicode_escape(bytes: &[u8], offset: usize) -> Option<u16> {
    let digits = bytes.get(offset..)?.strip_prefix(b"\\u")?.get(..4)?;
    digits.iter().try_fold(0_u16, |unit, digit| {
        let value = char::from(*digit).to_digit(16)?;
        Some(unit << 4 | u16::try_from(value).ok()?)
    })
}

/// The reason why canonical JSON decoding or encoding failed. Offsets are in bytes from the start of the
/// input.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CanonicalJsonError {
    /// The input exceeds the size limit and was not parsed.
    #[error("the JSON is {bytes} bytes; the limit is {bytes_max}")]
    TooLong {
        /// The size of the input, in bytes.
        bytes: usize,
        /// The maximum allowed size, in bytes.
        bytes_max: usize,
    },
    /// The input is not valid UTF-8.
    #[error("invalid UTF-8 at byte {offset}")]
    NotUtf8 {
        /// The offset of the first invalid byte.
        offset: usize,
    },
    /// The input nests arrays or objects more deeply than allowed.
    #[error("nesting exceeds {depth_max} levels at byte {offset}")]
    TooDeep {
        /// The maximum allowed nesting depth.
        depth_max: usize,
        /// The offset of the opening bracket that exceeds the limit.
        offset: usize,
    },
    /// The input contains an escaped UTF-16 surrogate that is not part of a pair.
    #[error("unpaired surrogate at byte {offset}")]
    LoneSurrogate {
        /// The offset at which the escape sequence starts.
        offset: usize,
    },
    /// The input is not exactly one JSON value, or contains a number outside the range of a double.
    #[error("invalid JSON: {message}")]
    NotJson {
        /// The parser's error message, with the location.
        message: String,
    },
    /// The input is valid JSON, but is not canonical or contains data that the target type drops.
    #[error("non-canonical JSON at byte {offset}")]
    NotCanonical {
        /// The offset of the first byte that differs from the canonical encoding.
        offset: usize,
    },
    /// The input is valid JSON, but does not match the target type.
    #[error("unexpected value: {message}")]
    Schema {
        /// A description of which member is wrong, and where.
        message: String,
    },
    /// The value cannot be encoded as JSON.
    #[error("cannot encode as JSON: {message}")]
    NoJsonForm {
        /// The serialiser's error message.
        message: String,
    },
}

impl From<SchemaError> for CanonicalJsonError {
    fn from(error: SchemaError) -> Self {
        Self::Schema {
            message: error.to_string(),
        }
    }
}

#[cfg(test)]
mod tests;
