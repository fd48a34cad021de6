//! A complete `http` or `https` URL.

use std::fmt;

use crate::{Origin, UrlError};

/// The maximum length of a URL, in characters (PUSH-253).
pub const URL_CHARS_MAX: usize = 2_048;

/// An absolute `http` or `https` URL without credentials, kept exactly as it was written.
///
/// Any part of it may contain a secret, even the host (some providers put an API key there), so `Debug` shows
/// none of it.
#[derive(Clone, PartialEq, Eq)]
pub struct HttpUrl {
    text: String,
    origin: Origin,
    /// The byte offset in `text` at which the origin ends.
    origin_end: usize,
}

impl HttpUrl {
    /// Parses a URL whose path, query and fragment may contain any printable characters except a backslash.
    ///
    /// # Errors
    /// Fails if the URL is empty or longer than [`URL_CHARS_MAX`], contains a forbidden character, has
    /// another scheme, or has an origin that [`Origin::from_url`] rejects.
    pub fn parse(text: &str) -> Result<Self, UrlError> {
        if text.is_empty() || text.chars().nth(URL_CHARS_MAX).is_some() {
            return Err(UrlError::Length);
        }
        if text.contains(|letter: char| letter.is_control() || letter.is_whitespace() || letter == '\\') {
            return Err(UrlError::Characters);
        }
        let (origin, rest) = Origin::split_from_url(text)?;
        if !matches!(origin.scheme(), "http" | "https") {
            return Err(UrlError::Scheme);
        }
        Ok(Self {
            text: text.to_owned(),
            origin,
            origin_end: text.len() - rest.len(),
        })
    }

    /// Parses the URL of a service that the operator configures, which must be sent exactly as it was
    /// written.
    ///
    /// # Errors
    /// Fails like [`parse`](Self::parse), and also if the URL is not ASCII or has a fragment.
    pub fn parse_verbatim(text: &str) -> Result<Self, UrlError> {
        let url = Self::parse(text)?;
        if !text.is_ascii() {
            return Err(UrlError::NotAscii);
        }
        if text.contains('#') {
            return Err(UrlError::Fragment);
        }
        Ok(url)
    }

    /// Returns the full URL, for making a request. Never log it, because it may contain a secret.
    #[must_use]
    pub fn expose_full_url(&self) -> &str {
        &self.text
    }

    /// Returns the scheme, host and port.
    #[must_use]
    pub fn origin(&self) -> &Origin {
        &self.origin
    }

    /// Returns the path, query and fragment as they were written. The result is empty if the URL is a bare
    /// origin.
    #[must_use]
    pub fn after_origin(&self) -> &str {
        &self.text[self.origin_end..]
    }
}

impl fmt::Debug for HttpUrl {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str("HttpUrl(…)")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parse_preserves_the_url_without_normalizing_it() {
        let url = HttpUrl::parse("https://App.example:443/a/../ü?b=1@2#c").unwrap();
        assert_eq!(url.expose_full_url(), "https://App.example:443/a/../ü?b=1@2#c");
        assert_eq!(url.after_origin(), "/a/../ü?b=1@2#c");
        assert_eq!(format!("{url:?}"), "HttpUrl(…)");
    }

    // PUSH-253
    #[test]
    fn the_length_limit_counts_characters_rather_than_bytes() {
        let start = "https://app.example/";
        let longest = format!("{start}{}", "ü".repeat(URL_CHARS_MAX - start.len()));
        assert!(HttpUrl::parse(&longest).is_ok());
        assert_eq!(HttpUrl::parse(&format!("{longest}x")), Err(UrlError::Length));
    }

    #[test]
    fn parse_verbatim_rejects_a_url_that_would_not_be_sent_as_written() {
        for (text, expected) in [
            ("", UrlError::Length),
            ("ftp://app.example", UrlError::Scheme),
            ("https://app.example/a b", UrlError::Characters),
            ("https://app.example/\n", UrlError::Characters),
            ("https://app.example/a\\b", UrlError::Characters),
            ("https://app.example/ü", UrlError::NotAscii),
            ("https://app.example/#key", UrlError::Fragment),
        ] {
            assert_eq!(HttpUrl::parse_verbatim(text), Err(expected), "{text}");
        }
    }
}
