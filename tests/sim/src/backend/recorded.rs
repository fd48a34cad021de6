//! Runs the checkers on a history that clients of a real deployment recorded.
//!
//! `tests/support/history/history.mjs` writes the JSON, and `conclave-sim check-history` reads it.

use bytes::Bytes;
use conclave_proto::xmtp::backend::v1::{Cursor, EnvelopeMeta, MessageHash, Topic, message_hash::Hash};
use serde::Deserialize;

use super::{
    checkers,
    history::{self, Attempt, History, Moment, RecordedRequest, RecordedResponse},
};
use crate::report::Violation;

/// Returns every violation in the recorded history.
///
/// # Errors
///
/// Returns an error if the input cannot be read or is not a valid history.
pub fn check(json: impl std::io::Read) -> Result<Vec<Violation>, serde_json::Error> {
    let recording: Recording = serde_json::from_reader(json)?;
    Ok(checkers::check(&recording.into()))
}

#[derive(Deserialize)]
struct Recording {
    publishes: Vec<Publish>,
    queries: Vec<Query>,
    statuses: Vec<Status>,
    streams: Vec<Stream>,
    logs: Vec<(Hex, Vec<Meta>)>,
}

#[derive(Deserialize)]
struct Publish {
    keys: Vec<(Hex, Hex)>,
    attempts: Vec<PublishAttempt>,
}

// Without `deny_unknown_fields`, a misspelt optional field would silently disable the checks that use it.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct PublishAttempt {
    invoked: Moment,
    returned: Option<Moment>,
    metas: Option<Vec<Meta>>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Query {
    invoked: Moment,
    returned: Moment,
    positions: Vec<(Hex, u64)>,
    limit: u32,
    metas: Vec<Meta>,
    has_more: bool,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
struct Status {
    invoked: Moment,
    returned: Moment,
    boundary: Option<u64>,
    last_allocated: u64,
}

#[derive(Deserialize)]
struct Stream {
    positions: Vec<(Hex, u64)>,
    targets: Vec<u64>,
    frames: Vec<Frame>,
}

#[derive(Deserialize)]
struct Frame {
    moment: Moment,
    metas: Vec<Meta>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Meta {
    id: u64,
    topic: Hex,
    hash: Hex,
    server_ns: u64,
    expiry_ns: u64,
    is_commit_or_proposal: bool,
}

#[derive(Deserialize)]
#[serde(try_from = "String")]
struct Hex(Bytes);

impl TryFrom<String> for Hex {
    type Error = hex::FromHexError;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        Ok(Self(hex::decode(text)?.into()))
    }
}

impl From<Recording> for History {
    fn from(recording: Recording) -> Self {
        let mut history = Self::default();
        // A recording does not include the client, the Worker or the time. Zero is fine, because only reports
        // use these fields.
        let mut add_attempt = |invoked, returned, request, response| {
            history.attempts.push(Attempt {
                client: 0,
                edge: 0,
                invoked_ns: 0,
                invoked,
                returned,
                request,
                response,
            });
        };
        for (number, publish) in recording.publishes.into_iter().enumerate() {
            for attempt in publish.attempts {
                let came = attempt.metas.map(metas).map(RecordedResponse::Receipts);
                add_attempt(
                    attempt.invoked,
                    attempt.returned,
                    RecordedRequest::Publish(number),
                    came,
                );
            }
            let keys = publish.keys.into_iter();
            history.publishes.push(history::Publish {
                keys: keys.map(|(topic, hash)| (topic.0, hash.0)).collect(),
                ..Default::default()
            });
        }
        for query in recording.queries {
            let asked = RecordedRequest::Query {
                positions: positions(query.positions),
                limit: query.limit,
            };
            let came = RecordedResponse::Page {
                metas: metas(query.metas),
                has_more: query.has_more,
            };
            add_attempt(query.invoked, Some(query.returned), asked, Some(came));
        }
        for status in recording.statuses {
            let came = RecordedResponse::Status {
                boundary: status.boundary,
                last_allocated: status.last_allocated,
            };
            add_attempt(
                status.invoked,
                Some(status.returned),
                RecordedRequest::Status,
                Some(came),
            );
        }
        for stream in recording.streams {
            let frames = stream.frames.into_iter();
            history.streams.push(history::Stream {
                client: 0,
                positions: positions(stream.positions),
                targets: stream.targets,
                frames: frames.map(|frame| (frame.moment, metas(frame.metas))).collect(),
                is_open: false,
                ended: None,
            });
        }
        for (topic, log) in recording.logs {
            history.logs.push((topic.0, metas(log)));
        }
        history
    }
}

fn positions(recorded: Vec<(Hex, u64)>) -> Vec<(Bytes, u64)> {
    let positions = recorded.into_iter();
    positions.map(|(topic, after)| (topic.0, after)).collect()
}

fn metas(recorded: Vec<Meta>) -> Vec<EnvelopeMeta> {
    let convert = |meta: Meta| EnvelopeMeta {
        cursor: Some(Cursor { sequence_id: meta.id }),
        topic: Some(Topic { topic: meta.topic.0 }),
        message_hash: Some(MessageHash {
            hash: Some(Hash::Sha256(meta.hash.0)),
        }),
        server_ns: meta.server_ns,
        expiry_ns: meta.expiry_ns,
        is_commit_or_proposal: meta.is_commit_or_proposal,
    };
    recorded.into_iter().map(convert).collect()
}
