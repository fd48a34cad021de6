//! The grammar of handles (IDENT-078), and the three checks on a claim that only the backend performs
//! (API-296 to 298).
//!
//! The rules that clients also check, such as who may sign a claim, are in [`crate::state`].

use std::{collections::BTreeSet, fmt};

/// Maximum number of handle claims in one inbox's log. Repeated claims of the same handle count too
/// (IDENT-080).
pub const MAX_CLAIMS_PER_INBOX: usize = 64;
/// Maximum length of a handle's name part (the text before `#`), in characters (IDENT-078).
pub const MAX_NAME_LENGTH: usize = 27;
/// The character that separates a handle's name part from its digits.
const SEPARATOR: char = '#';
/// The number of digits that follow the `#` in a handle.
const DIGITS: usize = 4;
/// Default minimum length of a claimed handle's name part, in characters. A deployment can override it.
pub const DEFAULT_MIN_NAME_LENGTH: u32 = 3;
/// How long an inbox must wait between handle claims, in nanoseconds: seven days (API-298).
pub const CLAIM_INTERVAL_NS: u64 = 604_800_000_000_000;

/// The names that cannot be claimed as the name part of a handle, unless the deployment configures its own
/// list (API-297). XMTP's own backend reserves the same names.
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

/// A human-readable name that an inbox can claim, such as `nick` or `nick#2341`. These two examples are
/// different handles with the same name part.
///
/// The whole text matches `[a-z][a-z0-9_-]{0,26}(#[0-9]{4})?` (IDENT-078).
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct InboxHandle(String);

impl InboxHandle {
    /// Parses a handle as written in a claim, where upper case is not allowed. Returns `None` if it is
    /// invalid.
    #[must_use]
    pub fn parse(text: &str) -> Option<InboxHandle> {
        let (name, digits) = match text.split_once(SEPARATOR) {
            Some((name, digits)) => (name, Some(digits)),
            None => (text, None),
        };
        (is_valid_name(name) && digits.is_none_or(is_number)).then(|| InboxHandle(text.to_owned()))
    }

    /// Parses a handle as a person might type it, ignoring ASCII case (API-299). Returns `None` if it is
    /// invalid.
    #[must_use]
    pub fn parse_any_case(text: &str) -> Option<InboxHandle> {
        InboxHandle::parse(&text.to_ascii_lowercase())
    }

    /// Returns the name part: the text before any `#`, to which the deployment's `HandlePolicy` applies.
    #[must_use]
    pub fn name(&self) -> &str {
        self.0.split(SEPARATOR).next().unwrap_or(&self.0)
    }

    /// Returns the whole handle, including any digits.
    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for InboxHandle {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&self.0)
    }
}

impl fmt::Debug for InboxHandle {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "Handle({})", self.0)
    }
}

fn is_valid_name(name: &str) -> bool {
    let inner = |letter: u8| matches!(letter, b'a'..=b'z' | b'0'..=b'9' | b'_' | b'-');
    name.len() <= MAX_NAME_LENGTH
        && name.starts_with(|first: char| first.is_ascii_lowercase())
        && name.bytes().all(inner)
}

fn is_number(digits: &str) -> bool {
    digits.len() == DIGITS && digits.bytes().all(|digit| digit.is_ascii_digit())
}

/// Which inbox currently owns a handle that is being claimed, counting both stored claims and earlier updates
/// in the same request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HandleOwner {
    /// The handle is free.
    Nobody,
    /// The claiming inbox already owns the handle.
    SameInbox,
    /// Another inbox owns the handle.
    OtherInbox,
}

/// A deployment's rules for the name part of a handle: a minimum length and a list of reserved names. They
/// apply only to new claims, never to stored ones (IDENT-084).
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
    /// Creates a policy. `min_name_length` is the published value (CONF-069), in characters. Reserved names
    /// are compared in lower case.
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

    /// Returns the minimum length of a claimed handle's name part, in characters.
    #[must_use]
    pub const fn min_name_length(&self) -> u32 {
        self.min_name_length
    }

    /// Checks a handle claim: the name must be allowed (API-297), seven days must have passed since the
    /// inbox's last claim (API-298), and no other inbox may own the handle (API-296).
    ///
    /// Ownership is checked last because a client reacts to "taken" by trying other digits, which would not
    /// help with the other two failures.
    ///
    /// `latest_claim_ns` is the latest `server_ns` among the inbox's stored updates that contain a claim, and
    /// `now_ns` is the backend's current time. Both are in nanoseconds since the Unix epoch.
    ///
    /// # Errors
    /// The [`HandleRejection`] for the first check that fails.
    pub fn check(
        &self,
        handle: &InboxHandle,
        owner: HandleOwner,
        latest_claim_ns: Option<u64>,
        now_ns: u64,
    ) -> Result<(), HandleRejection> {
        // Handles are ASCII, so the byte length equals the character count.
        let length = u32::try_from(handle.name().len()).unwrap_or(u32::MAX);
        if length < self.min_name_length {
            return Err(HandleRejection::TooShort {
                min: self.min_name_length,
            });
        }
        if self.reserved_names.contains(handle.name()) {
            return Err(HandleRejection::Reserved);
        }
        if latest_claim_ns.is_some_and(|claimed_ns| claimed_ns.saturating_add(CLAIM_INTERVAL_NS) > now_ns) {
            return Err(HandleRejection::TooSoon);
        }
        if owner == HandleOwner::OtherInbox {
            return Err(HandleRejection::Taken);
        }
        Ok(())
    }
}

/// The reason why the backend rejected a handle claim. Clients do not perform these checks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum HandleRejection {
    /// Another inbox has already claimed the handle (API-296).
    #[error("another inbox has claimed the handle")]
    Taken,
    /// The name part is shorter than the deployment allows (API-297).
    #[error("the name part of the handle must be at least {min} characters long")]
    TooShort {
        /// The minimum length, in characters.
        min: u32,
    },
    /// The name part is reserved (API-297).
    #[error("the name part of the handle is reserved")]
    Reserved,
    /// The inbox's last claim is less than seven days old (API-298).
    #[error("the inbox already claimed a handle in the last seven days")]
    TooSoon,
}

#[cfg(test)]
#[path = "inbox_handle_tests.rs"]
mod tests;
