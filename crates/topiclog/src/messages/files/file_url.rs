//! File URLs, which consist of the base URL, a slash, and the file's SHA-256 in lower-case hexadecimal
//! (ATCH-010).

use std::{fmt, str::FromStr};

use bytes::Bytes;
use conclave_url::{HttpUrl, Origin, UrlError};

/// The path prefix under which the Worker serves files.
const PATH: &str = "/files";

/// The SHA-256 of a file's contents, which is the file's only identifier.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Digest(pub [u8; 32]);

impl Digest {
    /// Parses 64 lower-case hexadecimal digits.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let mut bytes = [0; 32];
        hex::decode_to_slice(text, &mut bytes).ok()?;
        (!text.bytes().any(|digit| digit.is_ascii_uppercase())).then_some(Self(bytes))
    }

    /// Extracts the digest from a request path of the form `/files/<digest>`. Returns `None` for any other
    /// path.
    #[must_use]
    pub fn from_path(path: &str) -> Option<Self> {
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

/// A validated base URL for files, in a form that clients accept (ATCH-002).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BaseUrl(String);

/// The reason that a [`BaseUrl`] was rejected. Each message omits its subject ("must use https"), so that the
/// name of the configuration variable can be prepended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BaseUrlError {
    /// The text is not a valid `http` or `https` URL.
    #[error(transparent)]
    Url(#[from] UrlError),
    /// The URL uses plain `http`, and its host is not `localhost` or a loopback address.
    #[error("must use https, unless its host is localhost or a loopback address")]
    NotHttps,
    /// Clients would normalise the path, or could not append a file's name to it.
    #[error("must not have a query, percent-encoding, an empty or dot segment, or a trailing slash")]
    Path,
}

impl BaseUrl {
    /// Derives the base URL for files from the absolute `url` of a client's request.
    ///
    /// A proxy may have terminated TLS, so the result uses `https` unless the host is `localhost` or a
    /// loopback address.
    #[must_use]
    pub fn from_request_url(url: &str) -> Option<Self> {
        let origin = Origin::from_url(url).ok()?;
        let scheme = if origin.is_loopback() {
            origin.scheme()
        } else {
            "https"
        };
        format!("{scheme}://{}{PATH}", origin.authority()).parse().ok()
    }
}

impl FromStr for BaseUrl {
    type Err = BaseUrlError;

    fn from_str(text: &str) -> Result<Self, BaseUrlError> {
        let url = HttpUrl::parse_verbatim(text)?;
        if !url.origin().is_secure() {
            return Err(BaseUrlError::NotHttps);
        }
        if !is_plain_path(url.after_origin()) {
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

/// Returns whether `path` is empty, or consists of segments that have only the unreserved characters of
/// RFC 3986.
fn is_plain_path(path: &str) -> bool {
    let is_unreserved = |byte: u8| byte.is_ascii_alphanumeric() || b"-._~".contains(&byte);
    let is_plain = |segment: &str| !matches!(segment, "" | "." | "..") && segment.bytes().all(is_unreserved);
    match path.strip_prefix('/') {
        Some(segments) => segments.split('/').all(is_plain),
        None => path.is_empty(),
    }
}
