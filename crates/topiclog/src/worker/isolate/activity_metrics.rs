//! Per-process metrics for publishes, streams and wallet verifications, using the labels from the OPS
//! catalogue (OPS-016).
//!
//! Every label is a constant, so clients can neither grow the table nor inject their own data into it.

use std::{cell::RefCell, rc::Rc};

use conclave_envelope::request::publish::PUBLISH_ERROR_TYPE_URL;
use conclave_grpc_web::{Code, Status};
use conclave_limits::limited_category;
use conclave_proto::xmtp::backend::v1::PublishError;
use prost::Message as _;

// Error message suffixes that the metrics match on to classify why a stream ended.
pub(crate) const NOT_READING: &str = "the client is not reading the stream fast enough";
pub(crate) const NO_PONG: &str = "the client did not respond to a Ping";
pub(crate) const TOO_MANY_FRAMES: &str = "frames were sent than the stream's rate limit allows";
pub(crate) const RECONNECT: &str = "reconnect to continue";

/// A metric family: a set of counters that differ only in their label.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MetricFamily {
    /// Envelopes submitted for publishing, by outcome.
    PublishEnvelopes,
    /// Invalid publishes, by reason.
    PublishRejections,
    /// Open streams, by kind.
    StreamSessions,
    /// Ended streams, by reason.
    StreamsEnded,
    /// Wallet signatures verified on chain, by result.
    WalletVerifications,
}

/// The value of a metric for one label.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MetricCount {
    /// The metric family that this counter belongs to.
    pub family: MetricFamily,
    /// The value of the family's only label.
    pub label: &'static str,
    /// The counter's current value.
    pub value: i64,
}

/// The metric counters of one process. Clones share the same counters.
#[derive(Clone, Debug, Default)]
pub struct ActivityMetrics(Rc<RefCell<Vec<MetricCount>>>);

impl ActivityMetrics {
    /// Returns every counter that has recorded at least one event.
    #[must_use]
    pub fn counts(&self) -> Vec<MetricCount> {
        self.0.borrow().clone()
    }

    /// Records the outcome of a publish. `envelopes` is the number submitted, and `stored` is either how many
    /// of them were new or the error.
    pub(crate) fn record_publish(&self, envelopes: usize, stored: Result<u32, &Status>) {
        match stored {
            Ok(stored) => {
                self.add(MetricFamily::PublishEnvelopes, "stored", stored.into());
                self.add(
                    MetricFamily::PublishEnvelopes,
                    "duplicate",
                    envelopes as i64 - i64::from(stored),
                );
            }
            Err(failure) => {
                self.add(MetricFamily::PublishEnvelopes, "rejected", envelopes as i64);
                if let Some(Ok(error)) = failure.detail(PUBLISH_ERROR_TYPE_URL).map(PublishError::decode) {
                    self.add(MetricFamily::PublishRejections, error.reason().as_str_name(), 1);
                }
            }
        }
    }

    /// Records the result of a wallet signature verification. `None` means that the chain returned no
    /// verdict.
    pub(crate) fn record_wallet_check(&self, is_valid: Option<bool>) {
        let result = match is_valid {
            Some(true) => "valid",
            Some(false) => "invalid",
            None => "error",
        };
        self.add(MetricFamily::WalletVerifications, result, 1);
    }

    /// Counts a stream as open until the returned guard is dropped. `kind` is `bidi` or `static`.
    pub(crate) fn track_stream(&self, kind: &'static str) -> StreamMetricsGuard {
        self.add(MetricFamily::StreamSessions, kind, 1);
        StreamMetricsGuard {
            activity: self.clone(),
            kind,
            reason: "client",
        }
    }

    fn add(&self, family: MetricFamily, label: &'static str, value: i64) {
        let mut counts = self.0.borrow_mut();
        match counts
            .iter_mut()
            .find(|count| count.family == family && count.label == label)
        {
            Some(count) => count.value += value,
            None if value != 0 => counts.push(MetricCount { family, label, value }),
            None => {}
        }
    }
}

/// A guard for an open stream that records the stream's end in the metrics when dropped.
#[derive(Debug)]
pub(crate) struct StreamMetricsGuard {
    activity: ActivityMetrics,
    kind: &'static str,
    reason: &'static str,
}

impl StreamMetricsGuard {
    /// Records why the stream failed. Several reasons share a status code, so they are distinguished by the
    /// status message.
    pub(crate) fn record_failure(&mut self, failure: &Status) {
        let says = |text| failure.message.ends_with(text);
        let is_over_rate = limited_category(failure).is_some_and(|category| category != "memory");
        self.reason = match failure.code {
            Code::ResourceExhausted if says(NOT_READING) => "backpressure",
            Code::ResourceExhausted if says(TOO_MANY_FRAMES) || is_over_rate => "rate_limited",
            Code::ResourceExhausted => "capacity",
            Code::DeadlineExceeded if says(NO_PONG) => "keepalive",
            Code::DeadlineExceeded | Code::Cancelled => "client",
            Code::Unavailable if says(RECONNECT) => "client",
            Code::Unavailable => "tailer",
            Code::Internal | Code::DataLoss => "database",
            _ => "invalid",
        };
    }
}

impl Drop for StreamMetricsGuard {
    fn drop(&mut self) {
        self.activity.add(MetricFamily::StreamSessions, self.kind, -1);
        self.activity.add(MetricFamily::StreamsEnded, self.reason, 1);
    }
}
