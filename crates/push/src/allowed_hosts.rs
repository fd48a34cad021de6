//! The operator's lists of the hosts that pushes may be sent to (PUSH-256).

use std::str::FromStr;

use conclave_url::{HttpUrl, Origin, UrlError, is_domain_name};

/// The reason that a push URL was rejected.
///
/// Each message is worded to follow the name of a field, and never contains the URL (PUSH-254).
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AddressError {
    /// The text is not a valid `http` or `https` URL.
    #[error(transparent)]
    Url(#[from] UrlError),
    /// The URL uses plain `http`.
    #[error("must use https")]
    NotHttps,
    /// The host is an IP address or a local name.
    #[error("must have a public domain name as its host")]
    NotPublic,
    /// The host is not on any allowlist.
    #[error("has a host that this deployment does not allow")]
    NotAllowed,
}

/// Returns the host of an `https` origin with a public domain name, and rejects any other origin.
pub(crate) fn public_https_domain(origin: &Origin) -> Result<&str, AddressError> {
    if !origin.is_https() {
        return Err(AddressError::NotHttps);
    }
    origin.public_domain().ok_or(AddressError::NotPublic)
}

/// Returns whether `host` matches `pattern`. `*.example.org` matches only subdomains, and `*` matches every
/// host.
pub(crate) fn host_matches(pattern: &str, host: &str) -> bool {
    match pattern.strip_prefix('*') {
        Some(ending) => host.ends_with(ending),
        None => host == pattern,
    }
}

fn split_list(list: &str) -> impl Iterator<Item = &str> {
    list.split(',').map(str::trim).filter(|_| !list.is_empty())
}

/// The domains allowed in webhook URLs, such as `hooks.example.org, *.example.com`. Empty by default.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AllowedDomains(Vec<String>);

impl AllowedDomains {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn contains(&self, host: &str) -> bool {
        self.0.iter().any(|pattern| host_matches(pattern, host))
    }
}

impl FromStr for AllowedDomains {
    type Err = String;

    fn from_str(list: &str) -> Result<Self, String> {
        let pattern =
            |entry: &str| match entry == "*" || is_domain_name(entry.strip_prefix("*.").unwrap_or(entry)) {
                true => Ok(entry.to_ascii_lowercase()),
                false => Err(format!(
                    "{entry:?} is not of the form example.org, *.example.org or *"
                )),
            };
        split_list(list).map(pattern).collect::<Result<_, _>>().map(Self)
    }
}

/// The origins on the backend's own machine that webhooks and Web Push may be sent to, such as
/// `http://127.0.0.1:9000`. Empty by default.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LocalOrigins(Vec<Origin>);

impl LocalOrigins {
    /// Returns `true` if no local origin is allowed.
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
            let url = HttpUrl::parse(entry).ok();
            url.map(|url| url.origin().clone())
                .filter(|origin| origin.is_loopback() && origin.to_string() == entry)
                .ok_or_else(|| format!("{entry:?} is not a loopback origin, such as http://127.0.0.1:9000"))
        };
        split_list(list).map(origin).collect::<Result<_, _>>().map(Self)
    }
}
