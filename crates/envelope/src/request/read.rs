//! Validates Query and QueryNewest requests and turns them into plans (contract sections 4 and 7).

use std::collections::BTreeMap;

use bytes::Bytes;
use conclave_proto::xmtp::backend::v1::{QueryNewestRequest, QueryRequest, TopicQuery};
use prost::Message as _;

use super::repeated_fields::count_entries;
use crate::{
    limits::{Limits, MAX_SEQUENCE_ID},
    topic::{Topic, TopicError, TopicKind},
};

/// The protobuf field number shared by `QueryRequest.queries`, `QueryNewestRequest.topics` and
/// `SubscribeStaticRequest.topics`.
const ENTRIES_FIELD_NUMBER: u32 = 1;

/// A topic and the sequence id after which to read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TopicPosition {
    /// The topic to read.
    pub topic: Topic,
    /// The sequence id after which to read, from 0 to [`MAX_SEQUENCE_ID`]. A cursor of 0 reads from the start
    /// of the topic.
    pub cursor: u64,
}

/// A validated Query request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReadPlan {
    /// The distinct topics in order of first appearance, each with the lowest cursor requested for it
    /// (API-242).
    pub positions: Vec<TopicPosition>,
    /// The effective page size: the maximum number of envelopes to return across all topics (API-241).
    pub limit: u32,
}

/// A validated QueryNewest request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct QueryNewestPlan {
    /// The distinct topics, in order of first appearance.
    pub topics: Vec<Topic>,
    /// Whether each result includes the envelope as well as its metadata.
    pub include_full_envelope: bool,
}

/// The reason that a read or stream request was rejected. Every variant is reported as INVALID_ARGUMENT.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RequestFailure {
    /// The request does not decode.
    #[error("failed to decode the request: {0}")]
    Undecodable(#[from] prost::DecodeError),
    /// The request has more entries than a limit allows. Entries are counted before repeated topics are
    /// merged.
    #[error("{field} has {count} entries, more than {limit} ({max})")]
    TooMany {
        /// The name of the request field that has too many entries.
        field: &'static str,
        /// The number of entries in the field.
        count: usize,
        /// The name of the limit that was exceeded.
        limit: &'static str,
        /// The maximum number of entries allowed.
        max: u32,
    },
    /// An entry has a malformed topic (TOPIC-003).
    #[error("{field} {index}: {error}")]
    Topic {
        /// The name of the request field that contains the entry.
        field: &'static str,
        /// The index of the entry.
        index: usize,
        /// The reason that the topic is malformed.
        error: TopicError,
    },
    /// A cursor is greater than [`MAX_SEQUENCE_ID`].
    #[error("{field} {index}: the cursor is greater than 9223372036854775807")]
    Cursor {
        /// The name of the request field that contains the entry.
        field: &'static str,
        /// The index of the entry.
        index: usize,
    },
    /// A Query request includes a key package topic, which cannot be paged (API-243).
    #[error("queries {index}: key package topics cannot be paged; use QueryNewest")]
    KeyPackageTopic {
        /// The index of the entry.
        index: usize,
    },
    /// A SubscribeStatic request has no topics (API-260).
    #[error("topics is empty")]
    NoTopics,
    /// A stream request lists the same topic twice (API-251, API-260).
    #[error("{field} {index}: the topic appears more than once")]
    RepeatedTopic {
        /// The name of the request field that contains the repeated topic.
        field: &'static str,
        /// The index of the entry that repeats the topic.
        index: usize,
    },
    /// An Update frame's id is 0, or is not greater than the previous update's id (API-251).
    #[error("the update id must be greater than {previous}, but is {id}")]
    UpdateId {
        /// The id of the rejected update.
        id: u64,
        /// The id of the previous update, or 0 if there was none.
        previous: u64,
    },
}

impl ReadPlan {
    /// Decodes and validates a Query request. Entries are counted before decoding, to bound memory use.
    ///
    /// # Errors
    ///
    /// Returns the same errors as [`parse_queries`], or [`RequestFailure::Undecodable`].
    pub fn decode(encoded: Bytes, limits: &Limits) -> Result<ReadPlan, RequestFailure> {
        check_entry_count("queries", &encoded, "max_query_topics", limits.max_query_topics)?;
        parse_queries(&QueryRequest::decode(encoded)?, limits)
    }
}

impl QueryNewestPlan {
    /// Decodes and validates a QueryNewest request. Entries are counted before decoding, to bound memory use.
    ///
    /// # Errors
    ///
    /// Returns the same errors as [`parse_query_newest`], or [`RequestFailure::Undecodable`].
    pub fn decode(encoded: Bytes, limits: &Limits) -> Result<QueryNewestPlan, RequestFailure> {
        let (limit, max) = if limits.max_newest_metadata_topics >= limits.max_newest_full_topics {
            ("max_newest_metadata_topics", limits.max_newest_metadata_topics)
        } else {
            ("max_newest_full_topics", limits.max_newest_full_topics)
        };
        check_entry_count("topics", &encoded, limit, max)?;
        parse_query_newest(&QueryNewestRequest::decode(encoded)?, limits)
    }
}

/// Validates a Query request and merges its repeated topics.
///
/// # Errors
///
/// Returns [`RequestFailure`] if there are too many entries, or if an entry is malformed or refers to a key
/// package topic.
pub fn parse_queries(request: &QueryRequest, limits: &Limits) -> Result<ReadPlan, RequestFailure> {
    check_count(
        "queries",
        request.queries.len(),
        "max_query_topics",
        limits.max_query_topics,
    )?;
    let mut positions: Vec<TopicPosition> = Vec::with_capacity(request.queries.len());
    let mut slot_by_topic = BTreeMap::new();
    for (index, query) in request.queries.iter().enumerate() {
        let position = parse_position("queries", index, query, limits)?;
        if position.topic.kind() == TopicKind::KeyPackage {
            return Err(RequestFailure::KeyPackageTopic { index });
        }
        let slot = *slot_by_topic.entry(position.topic).or_insert(positions.len());
        match positions.get_mut(slot) {
            Some(known) => known.cursor = known.cursor.min(position.cursor),
            None => positions.push(position),
        }
    }
    Ok(ReadPlan {
        positions,
        limit: effective_limit(request.limit, limits),
    })
}

/// Validates a QueryNewest request and merges its repeated topics.
///
/// # Errors
///
/// Returns [`RequestFailure`] if a topic is malformed or there are too many topics. The limit depends on
/// `include_full_envelope`.
pub fn parse_query_newest(
    request: &QueryNewestRequest,
    limits: &Limits,
) -> Result<QueryNewestPlan, RequestFailure> {
    let (limit, max) = if request.include_full_envelope {
        ("max_newest_full_topics", limits.max_newest_full_topics)
    } else {
        ("max_newest_metadata_topics", limits.max_newest_metadata_topics)
    };
    check_count("topics", request.topics.len(), limit, max)?;
    let mut topics = Vec::with_capacity(request.topics.len());
    let mut known = BTreeMap::new();
    for (index, topic) in request.topics.iter().enumerate() {
        let topic =
            Topic::from_wire(Some(topic), limits.editions).map_err(|error| RequestFailure::Topic {
                field: "topics",
                index,
                error,
            })?;
        if known.insert(topic, index).is_none() {
            topics.push(topic);
        }
    }
    Ok(QueryNewestPlan {
        topics,
        include_full_envelope: request.include_full_envelope,
    })
}

/// Returns the page size for a Query: the default if `requested` is 0, otherwise `requested` capped at the
/// maximum (API-241).
fn effective_limit(requested: u32, limits: &Limits) -> u32 {
    match requested {
        0 => limits.default_query_limit,
        requested => requested.min(limits.max_query_limit),
    }
}

pub(super) fn check_count(
    field: &'static str,
    count: usize,
    limit: &'static str,
    max: u32,
) -> Result<(), RequestFailure> {
    if count as u64 > u64::from(max) {
        return Err(RequestFailure::TooMany {
            field,
            count,
            limit,
            max,
        });
    }
    Ok(())
}

/// Checks that a request has at most `max` entries, without decoding it. The entries are always in protobuf
/// field 1.
pub(super) fn check_entry_count(
    field: &'static str,
    encoded: &Bytes,
    limit: &'static str,
    max: u32,
) -> Result<(), RequestFailure> {
    check_count(field, count_entries(encoded, ENTRIES_FIELD_NUMBER), limit, max)
}

pub(super) fn parse_position(
    field: &'static str,
    index: usize,
    query: &TopicQuery,
    limits: &Limits,
) -> Result<TopicPosition, RequestFailure> {
    let topic = Topic::from_wire(query.topic.as_ref(), limits.editions)
        .map_err(|error| RequestFailure::Topic { field, index, error })?;
    let cursor = query.cursor.as_ref().map_or(0, |cursor| cursor.sequence_id);
    if cursor > MAX_SEQUENCE_ID {
        return Err(RequestFailure::Cursor { field, index });
    }
    Ok(TopicPosition { topic, cursor })
}

#[cfg(test)]
#[path = "read_tests.rs"]
mod tests;
