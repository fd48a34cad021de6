//! The grammar of handles (IDENT-078), and the three checks of a claim that only a backend makes (API-296 to 298).
//!
//! [`crate::state`] has the rules that clients check too, such as who may sign a claim.

use std::{collections::BTreeSet, fmt};

/// The most claims in the log of one inbox. Claiming the same handle again counts (IDENT-080).
pub const MAX_CLAIMS_PER_INBOX: usize = 64;
/// The longest name part, in characters (IDENT-078).
pub const MAX_NAME_LENGTH: usize = 27;
/// Separates the name part from the digits.
const SEPARATOR: char = '#';
/// How many digits follow the separator.
const DIGITS: usize = 4;
/// The shortest name part of a claim, in characters, unless the deployment sets another length.
pub const DEFAULT_MIN_NAME_LENGTH: u32 = 3;
/// How long an inbox must wait between claims, in nanoseconds: seven days (API-298).
pub const CLAIM_INTERVAL_NS: u64 = 604_800_000_000_000;

/// Name parts that nobody may claim, unless the deployment sets its own list (API-297). XMTP's own backend reserves
/// the same names.
pub const DEFAULT_RESERVED_NAMES: [&str; 17] = [
    "abuse",
    "admin",
    "administrator",
    "everyone",
    "help",
    "hostmaster",
    "moderator",
    "noreply",
    "official",
    "postmaster",
    "root",
    "security",
    "staff",
    "support",
    "system",
    "webmaster",
    "xmtp",
];

/// A handle, such as `nick` or `nick#2341`. These two are different handles with the same name part.
///
/// The whole text matches `[a-z][a-z0-9_-]{0,26}(#[0-9]{4})?` (IDENT-078).
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Handle(String);

impl Handle {
    /// Parses a handle as written in a claim, where upper case is not allowed. Returns `None` if it is invalid.
    #[must_use]
    pub fn parse(text: &str) -> Option<Handle> {
        let (name, digits) = match text.split_once(SEPARATOR) {
            Some((name, digits)) => (name, Some(digits)),
            None => (text, None),
        };
        (is_name(name) && digits.is_none_or(is_number)).then(|| Handle(text.to_owned()))
    }

    /// Reads a handle as a person types it: ASCII letters of either case (API-299). `None` for any other text.
    #[must_use]
    pub fn parse_any_case(text: &str) -> Option<Handle> {
        Handle::parse(&text.to_ascii_lowercase())
    }

    /// The part before `#`, which policy applies to.
    #[must_use]
    pub fn name(&self) -> &str {
        self.0.split(SEPARATOR).next().unwrap_or(&self.0)
    }

    /// The whole handle.
    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for Handle {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&self.0)
    }
}

impl fmt::Debug for Handle {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "Handle({})", self.0)
    }
}

fn is_name(name: &str) -> bool {
    let inner = |letter: u8| matches!(letter, b'a'..=b'z' | b'0'..=b'9' | b'_' | b'-');
    name.len() <= MAX_NAME_LENGTH
        && name.starts_with(|first: char| first.is_ascii_lowercase())
        && name.bytes().all(inner)
}

fn is_number(digits: &str) -> bool {
    digits.len() == DIGITS && digits.bytes().all(|digit| digit.is_ascii_digit())
}

/// The current owner of a handle, counting stored claims and earlier updates in the same request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HandleOwner {
    /// The handle is free.
    Nobody,
    /// The inbox that claims it again.
    SameInbox,
    /// Another inbox.
    OtherInbox,
}

/// A deployment's rules for name parts. They apply only to new claims, never to stored ones (IDENT-084).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HandlePolicy {
    min_name_length: u32,
    reserved_names: BTreeSet<String>,
}

impl Default for HandlePolicy {
    fn default() -> HandlePolicy {
        HandlePolicy::new(DEFAULT_MIN_NAME_LENGTH, DEFAULT_RESERVED_NAMES)
    }
}

impl HandlePolicy {
    /// Creates a policy. `min_name_length` is the published value (CONF-069), in characters. Reserved names are
    /// compared in lower case.
    #[must_use]
    pub fn new<Name: AsRef<str>>(
        min_name_length: u32,
        reserved_names: impl IntoIterator<Item = Name>,
    ) -> HandlePolicy {
        HandlePolicy {
            min_name_length,
            reserved_names: reserved_names
                .into_iter()
                .map(|name| name.as_ref().to_ascii_lowercase())
                .collect(),
        }
    }

    /// The shortest name part of a claim, in letters.
    #[must_use]
    pub const fn min_name_length(&self) -> u32 {
        self.min_name_length
    }

    /// Checks a claim: the name is allowed (API-297), seven days have passed (API-298), the handle is free (API-296).
    ///
    /// "Taken" comes last because a client answers it by trying other digits, which cannot help with the other two.
    ///
    /// `latest_claim_ns` is the latest `server_ns` of the inbox's stored updates that carry a claim, and `now_ns` the
    /// backend's clock; both in nanoseconds since the Unix epoch.
    ///
    /// # Errors
    /// [`HandleRefusal`], the first check that fails.
    pub fn check(
        &self,
        handle: &Handle,
        owner: HandleOwner,
        latest_claim_ns: Option<u64>,
        now_ns: u64,
    ) -> Result<(), HandleRefusal> {
        // The grammar is ASCII, so bytes are characters.
        let length = u32::try_from(handle.name().len()).unwrap_or(u32::MAX);
        if length < self.min_name_length {
            return Err(HandleRefusal::TooShort {
                min: self.min_name_length,
            });
        }
        if self.reserved_names.contains(handle.name()) {
            return Err(HandleRefusal::Reserved);
        }
        if latest_claim_ns.is_some_and(|claimed_ns| claimed_ns.saturating_add(CLAIM_INTERVAL_NS) > now_ns) {
            return Err(HandleRefusal::TooSoon);
        }
        if owner == HandleOwner::OtherInbox {
            return Err(HandleRefusal::Taken);
        }
        Ok(())
    }
}

/// Why the backend rejects a handle claim. Clients do not make these checks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum HandleRefusal {
    /// Another inbox claimed it (API-296).
    #[error("another inbox has claimed the handle")]
    Taken,
    /// The name part is shorter than the deployment allows (API-297).
    #[error("the name part of the handle has fewer than {min} letters")]
    TooShort {
        /// The minimum length, in characters.
        min: u32,
    },
    /// The name part is reserved (API-297).
    #[error("the name part of the handle is reserved")]
    Reserved,
    /// The inbox's last claim is less than seven days old (API-298).
    #[error("the inbox has claimed a handle less than seven days ago")]
    TooSoon,
}

#[cfg(test)]
#[path = "handle_tests.rs"]
mod tests;
