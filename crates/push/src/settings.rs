//! The operator's push settings, and the validation of URLs against them. Start at
//! `PushSettings::resolve_destination`.

use conclave_url::{HttpUrl, Origin};

use crate::{
    allowed_hosts::{self, AddressError, AllowedDomains, LocalOrigins},
    target::PushChannel,
};

/// The minimum configurable lifetime of a push recipient, in seconds (CONF-091).
pub const RECIPIENT_TTL_SECONDS_MIN: u32 = 86_400;
/// The maximum configurable number of attempts per delivery.
pub const ATTEMPTS_MAX: u32 = 10;

/// The hosts of the browser vendors' push services.
const WEB_PUSH_HOSTS: [&str; 5] = [
    "fcm.googleapis.com",
    "jmt17.google.com",
    "updates.push.services.mozilla.com",
    "*.push.apple.com",
    "*.notify.windows.com",
];

/// The operator's settings for push notifications.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PushSettings {
    /// The domains allowed in webhook URLs.
    pub webhook_domains: AllowedDomains,
    /// Whether browsers can register for Web Push.
    pub is_web_enabled: bool,
    /// Loopback origins that are allowed as push targets, for development and tests.
    pub local_origins: LocalOrigins,
    /// A `mailto:` or `https:` URL at which push services can reach the operator. The default is the app's
    /// origin.
    pub contact: Option<String>,
    /// The maximum number of attempts per delivery, from 1 to [`ATTEMPTS_MAX`].
    pub max_attempts: u32,
    /// How long a recipient lasts after its last renewal, in seconds.
    pub recipient_ttl_seconds: u32,
    /// The maximum number of subscriptions per recipient (PUSH-217).
    pub max_topics: u32,
}

impl Default for PushSettings {
    fn default() -> Self {
        Self {
            webhook_domains: AllowedDomains::default(),
            is_web_enabled: true,
            local_origins: LocalOrigins::default(),
            contact: None,
            max_attempts: 3,
            recipient_ttl_seconds: 90 * 86_400,
            max_topics: 100_000,
        }
    }
}

/// The destination of a push URL that the settings allow.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct PushDestination {
    pub(crate) origin: Origin,
    /// The host name used as the key for per-host concurrency limits, or the whole origin for a local server.
    pub(crate) host: String,
    pub(crate) is_local: bool,
}

impl PushSettings {
    pub(crate) fn is_channel_enabled(&self, channel: PushChannel) -> bool {
        match channel {
            PushChannel::Webhook => !self.webhook_domains.is_empty() || !self.local_origins.is_empty(),
            PushChannel::WebPush => self.is_web_enabled,
        }
    }

    /// Checks that the settings allow `url` for `channel`, and returns its destination. Runs at registration
    /// and again before each attempt (PUSH-256).
    pub(crate) fn resolve_destination(
        &self,
        channel: PushChannel,
        url: &str,
    ) -> Result<PushDestination, AddressError> {
        let origin = HttpUrl::parse(url)?.origin().clone();
        let is_local = self.local_origins.contains(&origin);
        let host = match is_local {
            true => origin.to_string(),
            false => allowed_hosts::public_https_domain(&origin)?.to_owned(),
        };
        let is_listed = match channel {
            PushChannel::Webhook => self.webhook_domains.contains(&host),
            PushChannel::WebPush => {
                origin.port().is_none()
                    && WEB_PUSH_HOSTS
                        .iter()
                        .any(|known| allowed_hosts::host_matches(known, &host))
            }
        };
        if !self.is_channel_enabled(channel) || !(is_local || is_listed) {
            return Err(AddressError::NotAllowed);
        }
        Ok(PushDestination {
            origin,
            host,
            is_local,
        })
    }
}

/// Parses [`PushSettings::contact`]. An empty string selects the default.
///
/// # Errors
/// Fails unless `text` is a `mailto:` or public `https:` URL. The message is worded to follow the variable's
/// name.
pub fn parse_contact(text: &str) -> Result<Option<String>, String> {
    let is_mail = text.starts_with("mailto:") && text.contains('@') && !text.contains(char::is_whitespace);
    let is_site =
        HttpUrl::parse(text).is_ok_and(|url| allowed_hosts::public_https_domain(url.origin()).is_ok());
    match text {
        "" => Ok(None),
        _ if is_mail || is_site => Ok(Some(text.to_owned())),
        _ => Err(format!("{text:?} is neither a mailto: nor a public https: URL")),
    }
}
