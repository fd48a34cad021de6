//! The origin of a URL, and what its host reveals about where it leads.

use std::{fmt, str::FromStr};

use url::{Host, ParseError, Url};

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
    pub fn of(url: &str) -> Result<Self, UrlError> {
        Self::split(url).map(|(origin, _)| origin)
    }

    /// Returns the origin of an absolute URL and the text that follows it, which is empty or starts with `/`,
    /// `?` or `#`.
    pub(crate) fn split(text: &str) -> Result<(Self, &str), UrlError> {
        let url = Url::parse(text).map_err(|error| match error {
            ParseError::RelativeUrlWithoutBase => UrlError::Scheme,
            _ => UrlError::Authority,
        })?;
        if !url.username().is_empty() || url.password().is_some() {
            return Err(UrlError::Credentials);
        }
        let host = match url.host().ok_or(UrlError::Scheme)? {
            Host::Domain(name) if !is_domain_name(name) => return Err(UrlError::Authority),
            Host::Domain(name) => Host::Domain(name.to_ascii_lowercase()),
            address => address.to_owned(),
        };
        if url.port() == Some(0) {
            return Err(UrlError::Authority);
        }
        let origin = Self {
            scheme: url.scheme().to_owned(),
            host,
            port: url.port(),
        };
        let rest = origin.strip_from(text, url.port_or_known_default())?;
        Ok((origin, rest))
    }

    /// Removes this origin from the start of `text`. Fails unless `text` spells it in the standard way, apart
    /// from the case of the host and an explicit default port.
    fn strip_from<'a>(&self, text: &'a str, port: Option<u16>) -> Result<&'a str, UrlError> {
        let scheme = format!("{}://", self.scheme);
        let rest = text.strip_prefix(&scheme).ok_or(UrlError::Scheme)?;
        let (authority, rest) = rest.split_at(rest.find(['/', '?', '#']).unwrap_or(rest.len()));
        let is_bare_host = authority.eq_ignore_ascii_case(&self.host.to_string());
        let is_host_and_port =
            port.is_some_and(|port| authority.eq_ignore_ascii_case(&format!("{}:{port}", self.host)));
        if is_bare_host || is_host_and_port {
            Ok(rest)
        } else {
            Err(UrlError::Authority)
        }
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
        match Self::split(text)? {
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
        ] {
            assert_eq!(Origin::of(url).unwrap().to_string(), expected);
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
            "bücher.example",
            "a\t.example",
            "a~b.example",
            "evil.test\\.example",
            "@app.example",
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
            assert_eq!(Origin::of(&url), Err(UrlError::Authority), "{url}");
        }
    }

    #[test]
    fn a_url_needs_a_lower_case_scheme_and_no_credentials() {
        for (url, expected) in [
            ("app.example", UrlError::Scheme),
            ("null", UrlError::Scheme),
            ("mailto:a@app.example", UrlError::Scheme),
            ("https:app.example", UrlError::Scheme),
            ("HTTPS://app.example", UrlError::Scheme),
            (" https://app.example", UrlError::Scheme),
            ("https://localhost@app.example", UrlError::Credentials),
            ("https://:password@app.example", UrlError::Credentials),
        ] {
            assert_eq!(Origin::of(url), Err(expected), "{url}");
        }
    }

    #[test]
    fn nothing_may_follow_a_bare_origin() {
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
    fn a_host_is_loopback_or_public_or_neither() {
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
            let origin = Origin::of(&format!("http://{host}")).unwrap();
            assert_eq!(origin.is_loopback(), is_loopback, "{host}");
            assert_eq!(origin.public_domain().is_some(), is_public, "{host}");
        }
    }
}
