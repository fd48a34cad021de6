//! The address of a file: the base URL, a slash, and the file's SHA-256 in lower-case hexadecimal (ATCH-010).

use std::{fmt, net::IpAddr, str::FromStr};

use bytes::Bytes;

/// The path below which the Worker serves files.
const PATH: &str = "/files";

/// The SHA-256 of a file's bytes, which is its only name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Digest(pub [u8; 32]);

impl Digest {
    /// Parses 64 hexadecimal digits in lower case.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let mut bytes = [0; 32];
        hex::decode_to_slice(text, &mut bytes).ok()?;
        (!text.bytes().any(|digit| digit.is_ascii_uppercase())).then_some(Self(bytes))
    }

    /// The file that a request's path names. `None` for any other path.
    #[must_use]
    pub fn of_path(path: &str) -> Option<Self> {
        Self::parse(path.strip_prefix(PATH)?.strip_prefix('/')?)
    }

    pub(crate) fn to_bytes(self) -> Bytes {
        Bytes::copy_from_slice(&self.0)
    }
}

impl fmt::Display for Digest {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&hex::encode(self.0))
    }
}

/// A URL that clients accept as the base of the files (ATCH-002).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BaseUrl(String);

/// Why a text is no [`BaseUrl`]. Each message is worded to follow the name of a variable.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BaseUrlError {
    /// The scheme is not allowed for this host.
    #[error("is neither an https URL, nor an http URL of this machine")]
    Scheme,
    /// The host is missing or malformed, or the port is not 1 to 65535.
    #[error("has an invalid host or port, or a user")]
    Authority,
    /// The path would not stay as it is written.
    #[error("has a query, a fragment, an escape, an empty or dot segment, or a final slash")]
    Path,
}

impl BaseUrl {
    /// The base URL for a client that has called the absolute `url`. A proxy may have ended TLS, so every host except
    /// this machine gets `https`.
    #[must_use]
    pub fn of_request(url: &str) -> Option<Self> {
        let (scheme, rest) = url.split_once("://")?;
        let authority = rest.split('/').next()?;
        let with = |scheme: &str| format!("{scheme}://{authority}{PATH}").parse().ok();
        with(scheme).or_else(|| with("https"))
    }
}

impl FromStr for BaseUrl {
    type Err = BaseUrlError;

    fn from_str(text: &str) -> Result<Self, BaseUrlError> {
        let (scheme, rest) = text.split_once("://").ok_or(BaseUrlError::Scheme)?;
        let mut segments = rest.split('/');
        let is_local = is_loopback(segments.next().unwrap_or_default()).ok_or(BaseUrlError::Authority)?;
        if !matches!((scheme, is_local), ("https", _) | ("http", true)) {
            return Err(BaseUrlError::Scheme);
        }
        if !segments.all(|segment| is_unreserved(segment) && segment != "." && segment != "..") {
            return Err(BaseUrlError::Path);
        }
        Ok(Self(text.to_owned()))
    }
}

impl fmt::Display for BaseUrl {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&self.0)
    }
}

fn is_unreserved(text: &str) -> bool {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-._~".contains(&byte);
    !text.is_empty() && text.bytes().all(is_plain)
}

/// Whether a host, with an optional port, is this machine. `None` if either is malformed.
fn is_loopback(authority: &str) -> Option<bool> {
    let host = match authority.rsplit_once(':').filter(|_| !authority.ends_with(']')) {
        Some((host, port)) => {
            let is_port = is_unreserved(port) && port.parse::<u16>().is_ok_and(|port| port > 0);
            is_port.then_some(host)?
        }
        None => authority,
    };
    if let Some(bracketed) = host.strip_prefix('[') {
        let address: IpAddr = bracketed.strip_suffix(']')?.parse().ok()?;
        return address.is_ipv6().then_some(address.is_loopback());
    }
    let is_local = host == "localhost" || host.parse::<IpAddr>().is_ok_and(|address| address.is_loopback());
    is_unreserved(host).then_some(is_local)
}
