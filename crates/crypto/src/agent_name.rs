//! Parses and validates agent names.

use std::{fmt, str::FromStr};

/// The minimum length of an agent name, in characters.
pub const AGENT_NAME_LENGTH_MIN: usize = 3;

/// The maximum length of an agent name, in characters.
pub const AGENT_NAME_LENGTH_MAX: usize = 32;

/// An agent name of 3 to 32 characters that matches `^[a-z0-9]+(-[a-z0-9]+)*$`. Input is never lowercased or
/// normalised.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct AgentName(String);

impl AgentName {
    /// Wraps `text` without validating it. Use it only for names that this crate has built to be valid.
    pub(crate) const fn new_unchecked(text: String) -> Self {
        Self(text)
    }

    /// Returns the name as a string slice.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

/// The reason why a string is not a valid agent name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AgentNameError {
    /// The name is too short or too long.
    #[error("a name must be {AGENT_NAME_LENGTH_MIN} to {AGENT_NAME_LENGTH_MAX} characters, not {characters}")]
    Length {
        /// The name's actual length, in characters.
        characters: usize,
    },
    /// The name contains a character other than `a` to `z`, `0` to `9` and `-`.
    #[error("character {offset} of the name is not one of a-z, 0-9 and -")]
    Character {
        /// The byte offset of the invalid character.
        offset: usize,
    },
    /// The name starts or ends with a hyphen, or has two hyphens in a row.
    #[error("the hyphen at {offset} must be between two letters or digits")]
    Hyphen {
        /// The byte offset of the misplaced hyphen.
        offset: usize,
    },
}

impl FromStr for AgentName {
    type Err = AgentNameError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let bytes = text.as_bytes();
        let characters = text.chars().count();
        if !(AGENT_NAME_LENGTH_MIN..=AGENT_NAME_LENGTH_MAX).contains(&characters) {
            return Err(AgentNameError::Length { characters });
        }
        let mut after_hyphen = true;
        for (offset, byte) in bytes.iter().enumerate() {
            match byte {
                b'a'..=b'z' | b'0'..=b'9' => after_hyphen = false,
                b'-' if after_hyphen || offset + 1 == bytes.len() => {
                    return Err(AgentNameError::Hyphen { offset });
                }
                b'-' => after_hyphen = true,
                _ => return Err(AgentNameError::Character { offset }),
            }
        }
        Ok(Self(text.to_owned()))
    }
}

impl fmt::Display for AgentName {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.0)
    }
}

crate::text_form!(AgentName);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_name_length_error_counts_characters_rather_than_bytes() {
        for text in ["a", "\u{e9}"] {
            let error = text.parse::<AgentName>().unwrap_err();
            assert_eq!(error.to_string(), "a name must be 3 to 32 characters, not 1");
        }
    }

    #[test]
    fn valid_agent_names_round_trip_and_invalid_ones_are_rejected() {
        for text in ["abc", "a-b", "0-0-0", "alice-agent", "a1b2c3", &"a".repeat(32)] {
            assert_eq!(
                text.parse::<AgentName>().map(|name| name.to_string()),
                Ok(text.to_owned())
            );
        }
        for text in [
            "",
            "ab",
            &"a".repeat(33),
            "Alice",
            "-ab",
            "ab-",
            "a--b",
            "a_b",
            "a b",
            "ab\n",
            "caf\u{e9}",
            "a.b",
            "---",
        ] {
            assert!(text.parse::<AgentName>().is_err(), "{text:?}");
        }
    }
}
