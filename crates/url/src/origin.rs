//! The origin of a URL, and what its host reveals about where it leads.

use std::{fmt, str::FromStr};

use url::{Host, Url};

use crate::UrlError;

/// The maximum length of a domain name, in bytes (RFC 1035).
const DOMAIN_BYTES_MAX: usize = 253;

/// A scheme, host and port, such as `https://app.example:8443`.
///
/// Any scheme is allowed, because browser extensions and packaged apps have origins such as
/// `capacitor://localhost`. Origins compare and display as browsers send them: in lower case, and without the
/// scheme's default port.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Origin {
    scheme: String,
    host: Host,
    port: Option<u16>,
}

impl Origin {
    /// Returns the origin of an absolute URL, ignoring its path, query and fragment.
    ///
    /// # Errors
    /// Fails if the URL is relative or contains credentials, or if its scheme, host or port is invalid or
    /// unusually spelled.
    pub fn from_url(url: &str) -> Result<Self, UrlError> {
        Self::split_from_url(url).map(|(origin, _)| origin)
    }

    /// Returns the origin of an absolute URL and the text that follows it, which is empty or starts with `/`,
    /// `?` or `#`.
    ///
    /// # Errors
    /// Fails in the same cases as [`Origin::from_url`].
    pub fn split_from_url(text: &str) -> Result<(Self, &str), UrlError> {
        let (scheme, rest) = text.split_once("://").ok_or(UrlError::Scheme)?;
        let (authority, rest) = rest.split_at(rest.find(['/', '?', '#']).unwrap_or(rest.len()));
        Ok((Self::from_parts(scheme, authority)?, rest))
    }

    /// Parses the text before `://`, and the host and port that follow it.
    fn from_parts(scheme: &str, authority: &str) -> Result<Self, UrlError> {
        if authority.contains('@') {
            return Err(UrlError::Credentials);
        }
        // The parser would decode escapes and map Unicode, so reject both before it sees them.
        let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-._:[]".contains(&byte);
        if !authority.bytes().all(is_plain) {
            return Err(UrlError::Authority);
        }
        if !scheme
            .bytes()
            .all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'+' | b'-' | b'.'))
        {
            return Err(UrlError::Scheme);
        }
        let url = Url::parse(&format!("{scheme}://{}", authority.to_ascii_lowercase()))
            .map_err(|_| UrlError::Authority)?;
        let host = url.host().ok_or(UrlError::Authority)?.to_owned();

        // The parser also normalises hosts such as `127.1`, so require the spelling that it would produce.
        let is_standard = authority.eq_ignore_ascii_case(&host.to_string())
            || url
                .port_or_known_default()
                .is_some_and(|port| authority.eq_ignore_ascii_case(&format!("{host}:{port}")));
        // The hosts of other schemes are not domain names. Electron apps, for example, use `app://.`.
        let has_invalid_name =
            matches!(scheme, "http" | "https") && url.domain().is_some_and(|name| !is_domain_name(name));
        if !is_standard || has_invalid_name || url.port() == Some(0) {
            return Err(UrlError::Authority);
        }
        Ok(Self {
            scheme: scheme.to_owned(),
            host,
            port: url.port(),
        })
    }

    /// Returns the scheme, in lower case and without `://`.
    #[must_use]
    pub fn scheme(&self) -> &str {
        &self.scheme
    }

    /// Returns whether the scheme is `https`.
    #[must_use]
    pub fn is_https(&self) -> bool {
        self.scheme == "https"
    }

    /// Returns the port, or `None` if it is the scheme's default.
    #[must_use]
    pub fn port(&self) -> Option<u16> {
        self.port
    }

    /// Returns the host, followed by the port unless that is the scheme's default.
    #[must_use]
    pub fn authority(&self) -> String {
        match self.port {
            Some(port) => format!("{}:{port}", self.host),
            None => self.host.to_string(),
        }
    }

    /// Returns the host's name in lower case, or `None` if the host is an IP address.
    #[must_use]
    pub fn domain(&self) -> Option<&str> {
        match &self.host {
            Host::Domain(name) => Some(name),
            Host::Ipv4(_) | Host::Ipv6(_) => None,
        }
    }

    /// Returns whether the host is certain to be this machine: `localhost`, an address in `127.0.0.0/8`, or
    /// `[::1]`.
    ///
    /// Subdomains such as `a.localhost` do not count, because some resolvers look them up in the DNS.
    #[must_use]
    pub fn is_loopback(&self) -> bool {
        match &self.host {
            Host::Domain(name) => name == "localhost",
            Host::Ipv4(address) => address.is_loopback(),
            Host::Ipv6(address) => address.is_loopback(),
        }
    }

    /// Returns whether traffic to this origin is protected in transit: it uses TLS, or stays on this machine.
    #[must_use]
    pub fn is_secure(&self) -> bool {
        self.is_https() || self.is_loopback()
    }

    /// Returns the host if it could be a public domain name. Only the DNS can tell which address such a name
    /// leads to.
    ///
    /// Returns `None` for IP addresses, for names with a single label, and for subdomains of `localhost`.
    #[must_use]
    pub fn public_domain(&self) -> Option<&str> {
        let name = self.domain()?;
        let (_, top_level) = name.rsplit_once('.')?;
        let starts_with_letter = top_level.starts_with(|letter: char| letter.is_ascii_alphabetic());
        (starts_with_letter && top_level != "localhost").then_some(name)
    }
}

impl FromStr for Origin {
    type Err = UrlError;

    /// Parses a bare origin, as in the `Origin` header. Even a trailing slash is an error.
    fn from_str(text: &str) -> Result<Self, UrlError> {
        match Self::split_from_url(text)? {
            (origin, "") => Ok(origin),
            _ => Err(UrlError::NotAnOrigin),
        }
    }
}

impl fmt::Display for Origin {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{}://{}", self.scheme, self.authority())
    }
}

/// Returns whether `name` is a domain name of up to 253 bytes, whose labels consist of ASCII letters, digits,
/// `-` and `_`.
///
/// Internationalised names must be in their Punycode form. A trailing dot is not allowed.
#[must_use]
pub fn is_domain_name(name: &str) -> bool {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_');
    let is_label = |label: &str| !label.is_empty() && label.bytes().all(is_allowed);
    name.len() <= DOMAIN_BYTES_MAX && name.split('.').all(is_label)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_origin_is_displayed_as_a_browser_would_send_it() {
        for (url, expected) in [
            ("https://App.Example:443/a?b#c", "https://app.example"),
            ("http://app.example:443", "http://app.example:443"),
            ("https://xn--bcher-kva.example?a", "https://xn--bcher-kva.example"),
            ("http://[2001:DB8::1]:8080/", "http://[2001:db8::1]:8080"),
            ("capacitor://LocalHost", "capacitor://localhost"),
            ("app://./index.html", "app://."),
        ] {
            assert_eq!(Origin::from_url(url).unwrap().to_string(), expected);
        }
    }

    #[test]
    fn a_host_or_port_that_parsers_could_read_differently_is_rejected() {
        let too_long = format!("{}example", "a.".repeat(124));
        for authority in [
            "",
            "/app.example",
            ":443",
            "127.1",
            "0x7f.0.0.1",
            "2130706433",
            "127.0.0.1.",
            "localhost.",
            "a..example",
            "a%2eexample",
            "Bücher.example",
            "B%C3%BCcher.example",
            "a\t.example",
            "a~b.example",
            "evil.test\\.example",
            "[0:0:0:0:0:0:0:1]",
            "[::1",
            "[::1]x",
            "[app.example]",
            "app.example:",
            "app.example:0",
            "app.example:080",
            "app.example:+1",
            "app.example:1:2",
            "app.example:65536",
            &too_long,
        ] {
            let url = format!("https://{authority}/");
            assert_eq!(Origin::from_url(&url), Err(UrlError::Authority), "{url}");
        }
    }

    #[test]
    fn from_url_requires_a_lowercase_scheme_and_rejects_credentials() {
        for (url, expected) in [
            ("app.example", UrlError::Scheme),
            ("null", UrlError::Scheme),
            ("mailto:a@app.example", UrlError::Scheme),
            ("https:app.example", UrlError::Scheme),
            ("HTTPS://app.example", UrlError::Scheme),
            (" https://app.example", UrlError::Scheme),
            ("https://localhost@app.example", UrlError::Credentials),
            ("https://@app.example", UrlError::Credentials),
            ("https://:password@app.example", UrlError::Credentials),
        ] {
            assert_eq!(Origin::from_url(url), Err(expected), "{url}");
        }
    }

    #[test]
    fn parsing_an_origin_rejects_a_trailing_path_query_or_fragment() {
        assert!("https://app.example:8443".parse::<Origin>().is_ok());
        for text in [
            "https://app.example/",
            "https://app.example?",
            "https://app.example#",
        ] {
            assert_eq!(text.parse::<Origin>(), Err(UrlError::NotAnOrigin), "{text}");
        }
    }

    #[test]
    fn hosts_are_classified_as_loopback_public_or_neither() {
        for (host, is_loopback, is_public) in [
            ("localhost", true, false),
            ("LOCALHOST:8787", true, false),
            ("127.8.9.10", true, false),
            ("[::1]:8787", true, false),
            ("a.localhost", false, false),
            ("intranet", false, false),
            ("10.0.0.1", false, false),
            ("[::ffff:7f00:1]", false, false),
            ("localhost.example", false, true),
            ("127.0.0.1.example", false, true),
        ] {
            let origin = Origin::from_url(&format!("http://{host}")).unwrap();
            assert_eq!(origin.is_loopback(), is_loopback, "{host}");
            assert_eq!(origin.public_domain().is_some(), is_public, "{host}");
        }
    }
}
