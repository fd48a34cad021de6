//! The operator's settings for push, and the check of a URL against them. Start at `PushSettings::route`.

use conclave_url::{HttpUrl, Origin};

use crate::{
    address::{self, AddressError, Domains, LocalOrigins},
    target::Channel,
};

/// The shortest lifetime of a recipient, in seconds (CONF-091).
pub const RECIPIENT_TTL_SECONDS_MIN: u32 = 86_400;
/// The most attempts that an operator may allow for one delivery.
pub const ATTEMPTS_MAX: u32 = 10;

/// The push services of the browsers' vendors.
const WEB_PUSH_HOSTS: [&str; 5] = [
    "fcm.googleapis.com",
    "jmt17.google.com",
    "updates.push.services.mozilla.com",
    "*.push.apple.com",
    "*.notify.windows.com",
];

/// The operator's settings for push.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PushSettings {
    /// The hosts that webhooks may have.
    pub webhook_domains: Domains,
    /// Whether browsers can register.
    pub is_web_enabled: bool,
    /// Exceptions for development and tests.
    pub local_origins: LocalOrigins,
    /// A `mailto:` or `https:` URL at which push services can reach the operator. The default is the app's origin.
    pub contact: Option<String>,
    /// Attempts for one delivery, 1 to [`ATTEMPTS_MAX`].
    pub max_attempts: u32,
    /// How long a recipient lasts after its last renewal, in seconds.
    pub recipient_ttl_seconds: u32,
    /// The most subscriptions of one recipient (PUSH-217).
    pub max_topics: u32,
}

impl Default for PushSettings {
    fn default() -> Self {
        Self {
            webhook_domains: Domains::default(),
            is_web_enabled: true,
            local_origins: LocalOrigins::default(),
            contact: None,
            max_attempts: 3,
            recipient_ttl_seconds: 90 * 86_400,
            max_topics: 100_000,
        }
    }
}

/// The way to an allowed URL.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Route {
    pub(crate) origin: Origin,
    /// The name under which concurrent requests are counted.
    pub(crate) host: String,
    pub(crate) is_local: bool,
}

impl PushSettings {
    pub(crate) fn serves(&self, channel: Channel) -> bool {
        match channel {
            Channel::Webhook => !self.webhook_domains.is_empty() || !self.local_origins.is_empty(),
            Channel::WebPush => self.is_web_enabled,
        }
    }

    /// Checks a URL, at its registration and again before each attempt (PUSH-256).
    pub(crate) fn route(&self, channel: Channel, url: &str) -> Result<Route, AddressError> {
        let origin = HttpUrl::parse(url)?.origin().clone();
        let is_local = self.local_origins.contains(&origin);
        let host = match is_local {
            true => origin.to_string(),
            false => address::public_https_domain(&origin)?.to_owned(),
        };
        let is_listed = match channel {
            Channel::Webhook => self.webhook_domains.contains(&host),
            Channel::WebPush => {
                origin.port().is_none() && WEB_PUSH_HOSTS.iter().any(|known| address::matches(known, &host))
            }
        };
        if !self.serves(channel) || !(is_local || is_listed) {
            return Err(AddressError::NotAllowed);
        }
        Ok(Route {
            origin,
            host,
            is_local,
        })
    }
}

/// Parses [`PushSettings::contact`]. An empty text gives the default.
///
/// # Errors
/// The reason, worded to follow the variable's name.
pub fn parse_contact(text: &str) -> Result<Option<String>, String> {
    let is_mail = text.starts_with("mailto:") && text.contains('@') && !text.contains(char::is_whitespace);
    let is_site = HttpUrl::parse(text).is_ok_and(|url| address::public_https_domain(url.origin()).is_ok());
    match text {
        "" => Ok(None),
        _ if is_mail || is_site => Ok(Some(text.to_owned())),
        _ => Err(format!("{text:?} is neither a mailto: nor a public https: URL")),
    }
}
