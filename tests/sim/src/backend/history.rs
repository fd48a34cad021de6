//! Records the clients' requests and responses in order. This is the checkers' only input.

use std::{collections::BTreeMap, fmt};

use bytes::Bytes;
use conclave_grpc_web::Code;
use conclave_proto::xmtp::backend::v1::{EnvelopeMeta, message_hash::Hash};

use super::{subscription::Subscription, world::Note};

/// A logical timestamp. An event with a smaller moment happened earlier.
pub(super) type Moment = u64;

/// The idempotency key of an envelope: topic and hash.
pub(super) type EnvelopeKey = (Bytes, Bytes);

/// Everything that the clients sent and received during a simulation.
#[derive(Debug, Default)]
pub(super) struct History {
    next_moment: Moment,
    pub(super) publishes: Vec<Publish>,
    /// The epoch of each published envelope. Envelopes that are not listed have epoch 0.
    pub(super) epochs: BTreeMap<EnvelopeKey, u64>,
    pub(super) attempts: Vec<Attempt>,
    pub(super) streams: Vec<Stream>,
    pub(super) subscriptions: Vec<Subscription>,
    /// Whether the output buffer is so small that a stream can overflow it and be closed even if the client
    /// keeps reading.
    pub(super) is_output_short: bool,
    /// The complete log of each topic, read at the end.
    pub(super) logs: Vec<(Bytes, Vec<EnvelopeMeta>)>,
    /// The topics' logs after expired envelopes have been deleted, if this seed simulates expiry.
    pub(super) swept: Option<LogsAfterExpiry>,
    pub(super) liveness_failures: Vec<String>,
    pub(super) notes: Vec<Note>,
}

/// The topics' logs after expired envelopes have been deleted.
#[derive(Debug)]
pub(super) struct LogsAfterExpiry {
    /// When the logs were read, in nanoseconds since the Unix epoch.
    pub(super) at_ns: u64,
    pub(super) logs: Vec<(Bytes, Vec<EnvelopeMeta>)>,
    /// The highest id seen on each topic before the logs were read.
    pub(super) newest: Vec<u64>,
}

/// One publish request. Every attempt sends the same bytes.
#[derive(Debug, Default)]
pub(super) struct Publish {
    /// The key of each envelope, in the order of the request.
    pub(super) keys: Vec<EnvelopeKey>,
    /// Whether the publish expects the wrong Router instance, in which case it must store nothing.
    pub(super) is_misdirected: bool,
    pub(super) conditions: Vec<Condition>,
}

/// The preconditions for storing a new envelope on an identity topic.
#[derive(Clone, Debug)]
pub(super) struct Condition {
    pub(super) topic: Bytes,
    /// The id that the new envelope must directly follow.
    pub(super) expected_head: u64,
    /// The maximum number of envelopes on the topic after the publish.
    pub(super) entries_max: u32,
    /// The handle claimed for this topic's inbox.
    pub(super) handle: Option<Bytes>,
}

/// One attempt at a request, and its response if one arrived.
#[derive(Debug)]
pub(super) struct Attempt {
    pub(super) client: usize,
    pub(super) edge: usize,
    pub(super) invoked_ns: u64,
    pub(super) invoked: Moment,
    pub(super) returned: Option<Moment>,
    pub(super) request: RecordedRequest,
    pub(super) response: Option<RecordedResponse>,
}

#[derive(Clone, Debug)]
pub(super) enum RecordedRequest {
    /// A publish, identified by its index in `History::publishes`.
    Publish(usize),
    Query {
        positions: Vec<(Bytes, u64)>,
        limit: u32,
    },
    Newest(Vec<Bytes>),
    Status,
}

#[derive(Clone, Debug)]
pub(super) enum RecordedResponse {
    Receipts(Vec<EnvelopeMeta>),
    Page {
        metas: Vec<EnvelopeMeta>,
        has_more: bool,
    },
    Newest(Vec<EnvelopeMeta>),
    Status {
        boundary: Option<u64>,
        last_allocated: u64,
    },
    Failure(Code, String),
}

/// The record of one static stream, from when it opened until it ended.
#[derive(Debug)]
pub(super) struct Stream {
    pub(super) client: usize,
    pub(super) positions: Vec<(Bytes, u64)>,
    pub(super) targets: Vec<u64>,
    pub(super) frames: Vec<(Moment, Vec<EnvelopeMeta>)>,
    /// Whether the stream was still open at the end of the simulation.
    pub(super) is_open: bool,
    pub(super) ended: Option<Code>,
}

impl History {
    pub(super) fn now(&mut self) -> Moment {
        self.next_moment += 1;
        self.next_moment
    }

    /// Records that a client sends a request. Returns the attempt's index.
    pub(super) fn record_request(
        &mut self,
        client: usize,
        edge: usize,
        invoked_ns: u64,
        request: RecordedRequest,
    ) -> usize {
        let invoked = self.now();
        self.attempts.push(Attempt {
            client,
            edge,
            invoked_ns,
            invoked,
            returned: None,
            request,
            response: None,
        });
        self.attempts.len() - 1
    }

    pub(super) fn record_response(&mut self, attempt: usize, response: RecordedResponse) {
        let now = self.now();
        let attempt = &mut self.attempts[attempt];
        attempt.returned = Some(now);
        attempt.response = Some(response);
    }
}

/// Returns an envelope's sequence id, or 0 if the metadata has none. The checkers reject an id of 0.
pub(super) fn meta_id(meta: &EnvelopeMeta) -> u64 {
    meta.cursor.as_ref().map_or(0, |cursor| cursor.sequence_id)
}

pub(super) fn meta_topic(meta: &EnvelopeMeta) -> Bytes {
    meta.topic
        .as_ref()
        .map(|topic| topic.topic.clone())
        .unwrap_or_default()
}

pub(super) fn envelope_key(meta: &EnvelopeMeta) -> EnvelopeKey {
    let hash = match meta.message_hash.as_ref().and_then(|hash| hash.hash.clone()) {
        Some(Hash::Sha256(hash)) => hash,
        None => Bytes::new(),
    };
    (meta_topic(meta), hash)
}

/// Formats the first five bytes of a topic or hash as hex, which is enough to identify it in a report.
pub(super) fn short_hex(bytes: &[u8]) -> String {
    let shown = bytes.iter().take(5);
    shown.map(|byte| format!("{byte:02x}")).collect()
}

pub(super) fn format_ids(metas: &[EnvelopeMeta]) -> String {
    let shown = metas
        .iter()
        .map(|meta| format!("{}:{}", short_hex(&meta_topic(meta)), meta_id(meta)));
    shown.collect::<Vec<_>>().join(" ")
}

impl fmt::Display for Attempt {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            out,
            "[{} to {}] client {} by edge {} ",
            self.invoked,
            self.returned.map_or("?".to_owned(), |moment| moment.to_string()),
            self.client,
            self.edge
        )?;
        match &self.request {
            RecordedRequest::Publish(number) => write!(out, "publishes #{number}")?,
            RecordedRequest::Query { positions, limit } => {
                write!(out, "queries, limit {limit},")?;
                for (topic, after) in positions {
                    write!(out, " {}>{after}", short_hex(topic))?;
                }
            }
            RecordedRequest::Newest(topics) => write!(out, "asks the newest of {} topics", topics.len())?,
            RecordedRequest::Status => write!(out, "asks the status")?,
        }
        match &self.response {
            None => write!(out, ": no answer"),
            Some(RecordedResponse::Receipts(metas) | RecordedResponse::Newest(metas)) => {
                write!(out, ": {}", format_ids(metas))
            }
            Some(RecordedResponse::Page { metas, has_more }) => {
                let more = if *has_more { ", and more" } else { "" };
                write!(out, ": {}{more}", format_ids(metas))
            }
            Some(RecordedResponse::Status {
                boundary,
                last_allocated,
            }) => write!(out, ": boundary {boundary:?} of {last_allocated}"),
            Some(RecordedResponse::Failure(code, message)) => write!(out, ": {code}, {message}"),
        }
    }
}

impl fmt::Display for Stream {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "stream of client {} over", self.client)?;
        for ((topic, after), target) in self.positions.iter().zip(&self.targets) {
            write!(out, " {}>{after} to {target}", short_hex(topic))?;
        }
        for (moment, metas) in &self.frames {
            write!(out, "; [{moment}] {}", format_ids(metas))?;
        }
        match self.ended {
            Some(code) => write!(out, "; ended {code}"),
            None if self.is_open => write!(out, "; open"),
            None => write!(out, "; left"),
        }
    }
}
