//! Counts publishes, streams and wallet verifications in one process, with the labels of the OPS catalogue (OPS-016).
//!
//! Every label is a constant, so callers can neither grow the table nor put their data in it.

use std::{cell::RefCell, rc::Rc};

use conclave_envelope::request::publish::PUBLISH_ERROR_TYPE_URL;
use conclave_grpc_web::{Code, Status};
use conclave_limits::limited_category;
use conclave_proto::xmtp::backend::v1::PublishError;
use prost::Message as _;

use crate::session;

/// The subject of a count.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Family {
    /// Envelopes in publishes, by outcome.
    PublishEnvelopes,
    /// Invalid publishes, by reason.
    PublishRejections,
    /// Open streams, by kind.
    StreamSessions,
    /// Ended streams, by reason.
    StreamsEnded,
    /// Wallet signatures that were checked on a chain, by result.
    WalletVerifications,
}

/// One value of a family.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Count {
    /// The family.
    pub family: Family,
    /// The value of the family's only label.
    pub label: &'static str,
    /// The count.
    pub value: i64,
}

/// The counts of one process. Clones share them.
#[derive(Clone, Debug, Default)]
pub struct Activity(Rc<RefCell<Vec<Count>>>);

impl Activity {
    /// Every count that has had an event.
    #[must_use]
    pub fn counts(&self) -> Vec<Count> {
        self.0.borrow().clone()
    }

    /// Counts a publish of `envelopes`. `stored` is the number of new ones, or the failure.
    pub(crate) fn published(&self, envelopes: usize, stored: Result<u32, &Status>) {
        match stored {
            Ok(stored) => {
                self.add(Family::PublishEnvelopes, "stored", stored.into());
                self.add(
                    Family::PublishEnvelopes,
                    "duplicate",
                    envelopes as i64 - i64::from(stored),
                );
            }
            Err(failure) => {
                self.add(Family::PublishEnvelopes, "rejected", envelopes as i64);
                if let Some(Ok(error)) = failure.detail(PUBLISH_ERROR_TYPE_URL).map(PublishError::decode) {
                    self.add(Family::PublishRejections, error.reason().as_str_name(), 1);
                }
            }
        }
    }

    /// Counts a wallet signature. `None` means that the chain gave no verdict.
    pub(crate) fn wallet_checked(&self, is_valid: Option<bool>) {
        let result = match is_valid {
            Some(true) => "valid",
            Some(false) => "invalid",
            None => "error",
        };
        self.add(Family::WalletVerifications, result, 1);
    }

    /// Counts a stream of `kind`, `bidi` or `static`, as open until the result is dropped.
    pub(crate) fn stream_opened(&self, kind: &'static str) -> OpenStream {
        self.add(Family::StreamSessions, kind, 1);
        OpenStream {
            activity: self.clone(),
            kind,
            reason: "client",
        }
    }

    fn add(&self, family: Family, label: &'static str, value: i64) {
        let mut counts = self.0.borrow_mut();
        match counts
            .iter_mut()
            .find(|count| count.family == family && count.label == label)
        {
            Some(count) => count.value += value,
            None if value != 0 => counts.push(Count { family, label, value }),
            None => {}
        }
    }
}

/// Counts the end of a stream when it is dropped.
#[derive(Debug)]
pub(crate) struct OpenStream {
    activity: Activity,
    kind: &'static str,
    reason: &'static str,
}

impl OpenStream {
    /// Records why the stream ends. Several reasons share a status code, so the message tells them apart.
    pub(crate) fn failed(&mut self, failure: &Status) {
        let says = |text| failure.message.ends_with(text);
        let is_over_rate = limited_category(failure).is_some_and(|category| category != "memory");
        self.reason = match failure.code {
            Code::ResourceExhausted if says(session::NOT_READING) => "backpressure",
            Code::ResourceExhausted if says(session::TOO_MANY_FRAMES) || is_over_rate => "rate_limited",
            Code::ResourceExhausted => "capacity",
            Code::DeadlineExceeded if says(session::NO_PONG) => "keepalive",
            Code::DeadlineExceeded | Code::Cancelled => "client",
            Code::Unavailable => "tailer",
            Code::Internal | Code::DataLoss => "database",
            _ => "invalid",
        };
    }
}

impl Drop for OpenStream {
    fn drop(&mut self) {
        self.activity.add(Family::StreamSessions, self.kind, -1);
        self.activity.add(Family::StreamsEnded, self.reason, 1);
    }
}
