//! Parses the values of variables. Each error message is worded to follow the variable's name.

use std::{fmt::Display, str::FromStr};

use conclave_crypto::{AgentName, base64url};
use conclave_identity::InboxHandle;

/// The maximum length of a deployment's identifier, in bytes (CONF-002).
pub(crate) const IDENTIFIER_BYTES_MAX: usize = 256;

/// Parses a deployment's identifier (CONF-002).
pub(crate) fn identifier(value: &str) -> Result<String, String> {
    if value.is_empty() || value.len() > IDENTIFIER_BYTES_MAX {
        return Err(format!(
            "must be 1 to {IDENTIFIER_BYTES_MAX} bytes long, not {}",
            value.len()
        ));
    }
    if value
        .chars()
        .any(|letter| letter.is_whitespace() || letter.is_control())
    {
        return Err("contains whitespace or a control character".to_owned());
    }
    Ok(value.to_owned())
}

/// Parses an integer made only of decimal digits.
pub(crate) fn integer(value: &str) -> Result<u64, String> {
    if value.is_empty() || !value.bytes().all(|byte| byte.is_ascii_digit()) {
        return Err(format!("{value:?} is not a number"));
    }
    value
        .parse()
        .map_err(|_| format!("{value} exceeds the maximum of {}", u64::MAX))
}

/// Parses an [`integer`] from `min` to `max`, inclusive.
pub(crate) fn integer_in_range(value: &str, min: u32, max: u32) -> Result<u32, String> {
    let number = integer(value)?;
    u32::try_from(number)
        .ok()
        .filter(|number| (min..=max).contains(number))
        .ok_or_else(|| format!("must be from {min} to {max}, not {number}"))
}

/// Parses a value with its type's `FromStr` implementation. The error message quotes the value.
pub(crate) fn from_text<T: std::str::FromStr<Err: std::fmt::Display>>(value: &str) -> Result<T, String> {
    value
        .parse()
        .map_err(|error| format!("{value:?} is invalid: {error}"))
}

/// Parses `true` or `false`.
pub(crate) fn boolean(value: &str) -> Result<bool, String> {
    value
        .parse()
        .map_err(|_| format!("{value:?} is neither true nor false"))
}

const WORD_BYTES_MAX: usize = 64;

/// Parses a short string of visible ASCII characters, which may be empty.
pub(crate) fn short_ascii(value: &str) -> Result<String, String> {
    if value.len() > WORD_BYTES_MAX || !value.bytes().all(|byte| byte.is_ascii_graphic()) {
        return Err(format!(
            "must consist of at most {WORD_BYTES_MAX} visible ASCII characters"
        ));
    }
    Ok(value.to_owned())
}

/// Parses a comma-separated list, which may be empty. Each entry must be valid as the name part of a handle.
pub(crate) fn handle_names(value: &str) -> Result<Vec<String>, String> {
    let names = value.split(',').map(str::trim).filter(|_| !value.is_empty());
    names
        .map(|name| match InboxHandle::parse(name) {
            Some(handle) if handle.name() == name => Ok(name.to_owned()),
            _ => Err(format!("{name:?} is not the name part of a handle")),
        })
        .collect()
}

/// Parses a comma-separated list of agent names, which may be empty.
pub(crate) fn agent_names(value: &str) -> Result<Vec<String>, String> {
    let names = value.split(',').map(str::trim).filter(|_| !value.is_empty());
    names
        .map(|name| match name.parse::<AgentName>() {
            Ok(_) => Ok(name.to_owned()),
            Err(error) => Err(format!("{name:?}: {error}")),
        })
        .collect()
}

/// Parses a secret 32-byte seed in base64url. The decoder's error is discarded because it would reveal a
/// character of the secret.
pub(crate) fn seed(value: &str) -> Result<[u8; 32], String> {
    base64url::decode_array(value).map_err(|_| "must be 32 bytes in unpadded base64url".to_owned())
}

/// Parses the thumbprint URI of a key (RFC 9278), or an empty string for none.
pub(crate) fn thumbprint_uri(value: &str) -> Result<Option<String>, String> {
    let thumbprint = value.strip_prefix("urn:ietf:params:oauth:jwk-thumbprint:sha-256:");
    match thumbprint.map(base64url::decode_array::<32>) {
        Some(Ok(_)) => Ok(Some(value.to_owned())),
        _ if value.is_empty() => Ok(None),
        _ => Err("must be a thumbprint URI, as printed by `conclave operate backup`".to_owned()),
    }
}

/// Parses a value with its type's `FromStr` implementation, passing on the parser's error message unchanged.
pub(crate) fn from_text_with_raw_error<T: FromStr<Err: Display>>(value: &str) -> Result<T, String> {
    T::from_str(value).map_err(|error| error.to_string())
}

/// Parses one of `choices`, or an empty string for none.
pub(crate) fn one_of(value: &str, choices: &[&'static str]) -> Result<Option<&'static str>, String> {
    match choices.iter().find(|choice| **choice == value) {
        None if !value.is_empty() => Err(format!("{value:?} is not one of {}", choices.join(", "))),
        found => Ok(found.copied()),
    }
}

/// Parses a SemVer version or an empty string (CONF-067).
pub(crate) fn version(value: &str) -> Result<String, String> {
    if value.is_empty() || semver::Version::parse(value).is_ok() {
        return Ok(value.to_owned());
    }
    Err(format!("{value:?} is not a SemVer 2.0.0 version"))
}
