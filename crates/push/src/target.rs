//! Where a recipient's pushes go, the request that an attempt sends, and what its answer means (PUSH-259).

use prost::Message;

use crate::{web_push::WebPush, webhook::Webhook};

/// How long one attempt may take, in milliseconds (PUSH-259).
pub const ATTEMPT_DEADLINE_MS: u32 = 10_000;

/// One HTTP POST. The platform must follow no redirect, and must not read the answer's body.
#[derive(Clone, PartialEq, Eq)]
pub struct Post {
    /// Secret: it lets anybody push to the recipient.
    pub url: String,
    /// Names in lower case, and values.
    pub headers: Vec<(&'static str, String)>,
    /// The request's body.
    pub body: Vec<u8>,
    /// Whether the operator has listed the URL's origin as local. Otherwise only public addresses may be reached.
    pub is_local: bool,
}

/// A recipient's address and keys. [`crate::request`] builds it.
#[derive(Clone, PartialEq, prost::Oneof)]
pub enum Target {
    /// PUSH's HTTPS channel.
    #[prost(message, tag = "1")]
    Webhook(Webhook),
    /// A browser's push subscription.
    #[prost(message, tag = "2")]
    WebPush(WebPush),
}

#[derive(Message)]
struct Stored {
    #[prost(oneof = "Target", tags = "1, 2")]
    target: Option<Target>,
}

impl Target {
    pub(crate) fn from_bytes(bytes: &[u8]) -> Option<Self> {
        Stored::decode(bytes).ok()?.target
    }

    pub(crate) fn to_bytes(&self) -> Vec<u8> {
        let mut bytes = Vec::new();
        self.encode(&mut bytes);
        bytes
    }

    pub(crate) const fn channel(&self) -> Channel {
        match self {
            Self::Webhook(_) => Channel::Webhook,
            Self::WebPush(_) => Channel::WebPush,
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
pub(crate) enum Channel {
    Webhook,
    WebPush,
}

/// What one answer says.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Answer {
    Delivered,
    /// Worth another attempt.
    Transient,
    /// Like `Transient`, but the recipient is dead if every attempt ends so.
    Missing,
    Rejected,
    /// The service does not accept our key. That is not the recipient's fault.
    Mismatch,
    /// The recipient is dead.
    Terminal,
}

impl Channel {
    pub(crate) const fn of(is_web: bool) -> Self {
        if is_web { Self::WebPush } else { Self::Webhook }
    }

    /// The label in the metrics.
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Webhook => "http",
            Self::WebPush => "web_push",
        }
    }

    /// The least time between two pushes to one recipient, in milliseconds. Each Web Push shows a notification.
    pub(crate) const fn rest_ms(self) -> u64 {
        match self {
            Self::Webhook => 0,
            Self::WebPush => 10_000,
        }
    }

    /// The wait before a delivery is tried again after this HTTP status, in milliseconds. A push service that throttles us gets
    /// the minute that XMTP gives to FCM. `Retry-After` is not read.
    pub(crate) const fn retry_ms(self, status: Option<u16>) -> u64 {
        match (self, status) {
            (Self::WebPush, Some(429)) => 60_000,
            _ => 1_000,
        }
    }

    /// Reads an HTTP status. `None` is a timeout or a failed connection.
    pub(crate) const fn answer(self, status: Option<u16>) -> Answer {
        match (self, status) {
            (_, Some(200..=299)) => Answer::Delivered,
            (_, None | Some(500..=599)) | (Self::WebPush, Some(429)) => Answer::Transient,
            (Self::Webhook, Some(404 | 410)) => Answer::Missing,
            (Self::WebPush, Some(404 | 410)) => Answer::Terminal,
            (Self::WebPush, Some(401 | 403)) => Answer::Mismatch,
            _ => Answer::Rejected,
        }
    }
}
