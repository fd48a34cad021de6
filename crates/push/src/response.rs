//! Interprets the response to a delivery attempt: whether to retry, and how long to wait first (PUSH-259).
//! Start at `PushChannel::classify`.

use std::time::UNIX_EPOCH;

use crate::target::PushChannel;

/// The longest wait that a `Retry-After` header can impose, in milliseconds. Without a bound, one faulty
/// response could silence a recipient until it expires.
pub const RETRY_AFTER_MS_MAX: u64 = 60 * 60 * 1_000;
/// The wait after a push service throttles a push without saying for how long, in milliseconds. XMTP uses the
/// same for FCM.
const THROTTLED_MS: u64 = 60_000;

/// The parts of an HTTP response that determine the outcome of a delivery attempt.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PushResponse {
    /// The HTTP status.
    pub status: u16,
    /// The value of the `Retry-After` header, if there is one.
    pub retry_after: Option<String>,
}

impl PushResponse {
    /// Returns the wait that `Retry-After` asks for, in milliseconds, or `None` if the header is missing or
    /// invalid. Its value is a number of seconds or an HTTP date (RFC 9110, section 10.2.3).
    fn retry_after_ms(&self, now_ms: u64) -> Option<u64> {
        let text = self.retry_after.as_deref()?.trim();
        let wait_ms = if !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit()) {
            // Parsing digits can only fail by overflowing.
            text.parse().unwrap_or(u64::MAX).saturating_mul(1_000)
        } else {
            let date = httpdate::parse_http_date(text).ok()?;
            (date.duration_since(UNIX_EPOCH).ok()?.as_secs() * 1_000).saturating_sub(now_ms)
        };
        Some(wait_ms.min(RETRY_AFTER_MS_MAX))
    }
}

/// The outcome of a single delivery attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum AttemptOutcome {
    Delivered,
    /// A temporary failure that is worth retrying.
    Transient {
        /// How long the server wants no further push for this recipient, in milliseconds.
        pause_ms: u64,
    },
    /// The webhook returned 404 or 410. The delivery is retried, and the recipient is deleted if every
    /// attempt ends this way.
    Missing,
    Rejected,
    /// The push service rejected our VAPID key, which is not the recipient's fault.
    Mismatch,
    /// The browser's subscription no longer exists, so the recipient is deleted.
    Terminal,
}

impl PushChannel {
    /// Classifies the response to an attempt. `None` means a timeout or a failed connection.
    pub(crate) fn classify(self, response: Option<&PushResponse>, now_ms: u64) -> AttemptOutcome {
        let retry_after_ms = response.and_then(|response| response.retry_after_ms(now_ms));
        let transient = |default_ms| AttemptOutcome::Transient {
            pause_ms: retry_after_ms.unwrap_or(default_ms),
        };
        match (self, response.map(|response| response.status)) {
            (_, Some(200..=299)) => AttemptOutcome::Delivered,
            (_, None | Some(500..=599)) => transient(0),
            // WNS, which serves Edge, throttles with 406, and the other services with 429.
            (Self::WebPush, Some(406 | 429)) => transient(THROTTLED_MS),
            (Self::Webhook, Some(429)) if retry_after_ms.is_some() => transient(0),
            (Self::Webhook, Some(404 | 410)) => AttemptOutcome::Missing,
            (Self::WebPush, Some(404 | 410)) => AttemptOutcome::Terminal,
            (Self::WebPush, Some(401 | 403)) => AttemptOutcome::Mismatch,
            _ => AttemptOutcome::Rejected,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn retry_after_accepts_seconds_and_every_http_date_format_up_to_an_hour() {
        // Two minutes before the date in the examples of RFC 9110, section 5.6.7.
        let now_ms = (784_111_777 - 120) * 1_000;
        for (text, expected) in [
            ("120", Some(120_000)),
            ("0", Some(0)),
            ("Sun, 06 Nov 1994 08:49:37 GMT", Some(120_000)),
            ("Sunday, 06-Nov-94 08:49:37 GMT", Some(120_000)),
            ("Sun Nov  6 08:49:37 1994", Some(120_000)),
            ("Sat, 05 Nov 1994 08:49:37 GMT", Some(0)),
            ("Fri, 31 Dec 9999 23:59:59 GMT", Some(RETRY_AFTER_MS_MAX)),
            ("3601", Some(RETRY_AFTER_MS_MAX)),
            ("99999999999999999999999", Some(RETRY_AFTER_MS_MAX)),
            ("", None),
            ("-1", None),
            ("1.5", None),
            ("soon", None),
            ("Sün, 06 Nov 1994 08:49:37 GM", None),
        ] {
            let response = PushResponse {
                status: 503,
                retry_after: Some(text.to_owned()),
            };
            assert_eq!(response.retry_after_ms(now_ms), expected, "{text:?}");
        }
    }
}
