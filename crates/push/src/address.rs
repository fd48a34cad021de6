//! Parses the URLs that callers register, and the operator's lists of allowed hosts (PUSH-256).
//!
//! The runtime parses each URL again when it connects. So only a narrow form is accepted, in which every parser finds the
//! same host: no user name, escape, backslash or white space can come before the path.

use std::str::FromStr;

/// The longest URL, in characters (PUSH-253).
const URL_CHARS_MAX: usize = 2_048;
/// The longest domain name, in bytes (RFC 1035).
const DOMAIN_BYTES_MAX: usize = 253;

/// Why a URL is refused. The text follows the name of a field, and never contains the URL (PUSH-254).
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AddressError {
    /// Empty or too long.
    #[error("must have 1 to {URL_CHARS_MAX} characters")]
    Length,
    /// Not a URL of the accepted form.
    #[error("is not an absolute http or https URL with a plain host, and without a user name or password")]
    Form,
    /// Plain http.
    #[error("must use https")]
    NotHttps,
    /// An IP address, or a name for the own machine.
    #[error("must name a public domain")]
    NotPublic,
    /// The host is in no list.
    #[error("has a host that this deployment does not allow")]
    NotAllowed,
}

/// The scheme, host and port of a URL.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Origin {
    is_https: bool,
    /// In lower case.
    host: String,
    /// `None` for the scheme's own port.
    port: Option<u16>,
}

impl Origin {
    pub(crate) fn of(url: &str) -> Result<Self, AddressError> {
        if url.is_empty() || url.chars().nth(URL_CHARS_MAX).is_some() {
            return Err(AddressError::Length);
        }
        Self::read(url).ok_or(AddressError::Form)
    }

    fn read(url: &str) -> Option<Self> {
        if url.contains(|letter: char| letter.is_control() || letter.is_whitespace()) {
            return None;
        }
        let (scheme, rest) = url.split_once("://")?;
        let (is_https, own_port) = match scheme.to_ascii_lowercase().as_str() {
            "https" => (true, 443),
            "http" => (false, 80),
            _ => return None,
        };
        let authority = rest.split(['/', '?', '#']).next()?.to_ascii_lowercase();
        let (host, port) = match authority.rsplit_once(':') {
            Some((host, port)) if port.bytes().all(|byte| byte.is_ascii_digit()) => {
                (host, port.parse().ok()?)
            }
            _ => (authority.as_str(), own_port),
        };
        (host == "[::1]" || is_name(host)).then(|| Self {
            is_https,
            host: host.to_owned(),
            port: (port != own_port).then_some(port),
        })
    }

    /// Returns the host if the origin is https and names a domain. Only the network can tell where the name leads.
    pub(crate) fn public_domain(&self) -> Result<&str, AddressError> {
        if !self.is_https {
            return Err(AddressError::NotHttps);
        }
        // A URL whose last label is a number has an IPv4 address, in one of many spellings.
        let is_domain = self.host.rsplit_once('.').is_some_and(|(_, last)| {
            last.starts_with(|letter: char| letter.is_ascii_alphabetic()) && last != "localhost"
        });
        is_domain.then_some(&*self.host).ok_or(AddressError::NotPublic)
    }

    pub(crate) const fn has_own_port(&self) -> bool {
        self.port.is_none()
    }
}

impl std::fmt::Display for Origin {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let scheme = if self.is_https { "https" } else { "http" };
        write!(out, "{scheme}://{}", self.host)?;
        self.port.map_or(Ok(()), |port| write!(out, ":{port}"))
    }
}

fn is_name(host: &str) -> bool {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_');
    let is_label = |label: &str| !label.is_empty() && label.bytes().all(is_plain);
    host.len() <= DOMAIN_BYTES_MAX && host.split('.').all(is_label)
}

/// Whether `host` is `pattern`. `*.example.org` needs at least one more label, and `*` matches every host.
pub(crate) fn matches(pattern: &str, host: &str) -> bool {
    match pattern.strip_prefix('*') {
        Some(ending) => host.ends_with(ending),
        None => host == pattern,
    }
}

fn entries(list: &str) -> impl Iterator<Item = &str> {
    list.split(',').map(str::trim).filter(|_| !list.is_empty())
}

/// The domains that webhooks may have, such as `hooks.example.org, *.example.com`. The default has none.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Domains(Vec<String>);

impl Domains {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn contains(&self, host: &str) -> bool {
        self.0.iter().any(|pattern| matches(pattern, host))
    }
}

impl FromStr for Domains {
    type Err = String;

    fn from_str(list: &str) -> Result<Self, String> {
        let pattern = |entry: &str| match entry == "*" || is_name(entry.strip_prefix("*.").unwrap_or(entry)) {
            true => Ok(entry.to_ascii_lowercase()),
            false => Err(format!("{entry:?} is not like example.org, *.example.org or *")),
        };
        entries(list).map(pattern).collect::<Result<_, _>>().map(Self)
    }
}

/// Servers on the backend's own machine that both channels may reach, such as `http://127.0.0.1:9000`. The default has none.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LocalOrigins(Vec<Origin>);

impl LocalOrigins {
    /// Whether no local server can be reached.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn contains(&self, origin: &Origin) -> bool {
        self.0.contains(origin)
    }
}

impl FromStr for LocalOrigins {
    type Err = String;

    fn from_str(list: &str) -> Result<Self, String> {
        let origin = |entry: &str| {
            let is_loopback = |origin: &Origin| ["127.0.0.1", "localhost", "[::1]"].contains(&&*origin.host);
            Origin::read(entry)
                .filter(|origin| is_loopback(origin) && origin.to_string() == entry)
                .ok_or_else(|| format!("{entry:?} is not a loopback origin, such as http://127.0.0.1:9000"))
        };
        entries(list).map(origin).collect::<Result<_, _>>().map(Self)
    }
}
