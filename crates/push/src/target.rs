//! Where a recipient's pushes are sent, and the request that each attempt makes (PUSH-259).

use prost::Message;

use crate::{web_push::WebPush, webhook::Webhook};

/// The timeout for one delivery attempt, in milliseconds (PUSH-259).
pub const ATTEMPT_DEADLINE_MS: u32 = 10_000;

/// An HTTP POST request that delivers a push. The platform must not follow redirects or read the response
/// body.
#[derive(Clone, PartialEq, Eq)]
pub struct PushRequest {
    /// The target URL. Keep it secret, because it lets anyone push to the recipient.
    pub url: String,
    /// The request headers, as pairs of lowercase name and value.
    pub headers: Vec<(&'static str, String)>,
    /// The request's body.
    pub body: Vec<u8>,
    /// Whether the operator has listed the URL's origin as local. Otherwise only public addresses may be
    /// reached.
    pub is_local: bool,
}

/// The URL that a recipient's pushes are sent to, with the keys to sign or encrypt them. Built by
/// [`crate::request`].
#[derive(Clone, PartialEq, prost::Oneof)]
pub enum PushTarget {
    /// A webhook, which the PUSH specification calls the HTTPS channel.
    #[prost(message, tag = "1")]
    Webhook(Webhook),
    /// A browser's push subscription.
    #[prost(message, tag = "2")]
    WebPush(WebPush),
}

#[derive(Message)]
struct StoredTarget {
    #[prost(oneof = "PushTarget", tags = "1, 2")]
    target: Option<PushTarget>,
}

impl PushTarget {
    pub(crate) fn from_bytes(bytes: &[u8]) -> Option<Self> {
        StoredTarget::decode(bytes).ok()?.target
    }

    pub(crate) fn to_bytes(&self) -> Vec<u8> {
        let mut bytes = Vec::new();
        self.encode(&mut bytes);
        bytes
    }

    pub(crate) const fn channel(&self) -> PushChannel {
        match self {
            Self::Webhook(_) => PushChannel::Webhook,
            Self::WebPush(_) => PushChannel::WebPush,
        }
    }

    pub(crate) fn url(&self) -> &str {
        match self {
            Self::Webhook(webhook) => webhook.url(),
            Self::WebPush(browser) => browser.endpoint(),
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum PushChannel {
    Webhook,
    WebPush,
}

impl PushChannel {
    pub(crate) const fn from_is_web(is_web: bool) -> Self {
        if is_web { Self::WebPush } else { Self::Webhook }
    }

    /// Returns the channel's label in the metrics.
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Webhook => "http",
            Self::WebPush => "web_push",
        }
    }

    /// Returns the minimum interval between two pushes to the same recipient, in milliseconds. Web Push is
    /// throttled because each push shows a notification.
    pub(crate) const fn cooldown_ms(self) -> u64 {
        match self {
            Self::Webhook => 0,
            Self::WebPush => 10_000,
        }
    }
}
