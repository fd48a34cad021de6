//! Strict parsing of the URLs and origins that the backend's settings and callers supply.
//!
//! The backend makes security decisions from a URL's host, but the runtime or a client parses the same text
//! again when it connects. If two parsers disagreed, a URL could pass the check for one host and reach
//! another. This crate therefore parses with the [`url`] crate, which implements the WHATWG URL Standard, and
//! then rejects every unusual spelling of the host that the standard would have normalised, such as `127.1`
//! or `a%2eexample`.
//!
//! - [`Origin`] is a scheme, host and port. It decides whether a host is loopback or a public domain.
//! - [`HttpUrl`] is a complete `http` or `https` URL.

mod http_url;
mod origin;

pub use self::{
    http_url::{HttpUrl, URL_CHARS_MAX},
    origin::{Origin, is_domain_name},
};

/// The reason that a URL was rejected.
///
/// Each message omits its subject, so that the name of a configuration variable or field can be prepended.
/// None quotes the URL, which may contain a secret.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum UrlError {
    /// The URL is empty, or longer than [`URL_CHARS_MAX`].
    #[error("must be 1 to {URL_CHARS_MAX} characters long")]
    Length,
    /// The URL contains whitespace, a control character or a backslash.
    #[error("must not contain whitespace, control characters or backslashes")]
    Characters,
    /// The URL contains a character outside ASCII, and is not allowed to.
    #[error("must be ASCII; percent-encode other characters")]
    NotAscii,
    /// The URL is relative, or its scheme is not allowed or not in lower case.
    #[error("must be an absolute http or https URL")]
    Scheme,
    /// The host is missing, malformed or spelled in an unusual way, or the port is not between 1 and 65535.
    #[error("has an invalid host or port")]
    Authority,
    /// The URL contains a user name or a password.
    #[error("must not contain a user name or password")]
    Credentials,
    /// The URL has a fragment, and is not allowed to.
    #[error("must not have a fragment")]
    Fragment,
    /// An origin was expected, but a path, query or fragment follows it.
    #[error("must be an origin, without a path")]
    NotAnOrigin,
}
