//! Validates SubscribeStatic requests and the Update frames of a Subscribe stream (contract sections 5 and
//! 7).

use std::collections::BTreeSet;

use bytes::Bytes;
use conclave_proto::xmtp::backend::v1::{
    SubscribeRequest, SubscribeStaticRequest, subscribe_request::Update,
};
use prost::Message as _;

use super::{
    read::{RequestFailure, TopicPosition, check_count, check_entry_count, parse_position},
    repeated_fields::{RepeatedFieldEntries, count_entries},
};
use crate::{limits::Limits, topic::Topic};

/// A validated SubscribeStatic request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SubscribeStaticPlan {
    /// The topics to subscribe to and their cursors, in request order. Never empty, and free of duplicates.
    pub positions: Vec<TopicPosition>,
}

/// A validated Update frame from a Subscribe stream.
///
/// The session must still limit the total number of topics and the rate of updates.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SubscribeUpdatePlan {
    /// The update's id, which is greater than the previous one.
    pub id: u64,
    /// Topics to register, in request order. None of them is in `removes`.
    pub adds: Vec<TopicPosition>,
    /// Topics to unregister, in request order.
    pub removes: Vec<Topic>,
}

impl SubscribeStaticPlan {
    /// Decodes and validates a SubscribeStatic request. Entries are counted before decoding, to bound memory
    /// use.
    ///
    /// # Errors
    ///
    /// Returns the same errors as [`parse_subscribe_static`], or [`RequestFailure::Undecodable`].
    pub fn decode(encoded: Bytes, limits: &Limits) -> Result<SubscribeStaticPlan, RequestFailure> {
        check_entry_count("topics", &encoded, "max_static_topics", limits.max_static_topics)?;
        parse_subscribe_static(&SubscribeStaticRequest::decode(encoded)?, limits)
    }
}

/// Validates a SubscribeStatic request.
///
/// # Errors
///
/// Returns [`RequestFailure`] if there are no topics or too many, or if a topic is malformed or listed twice
/// (API-260).
pub fn parse_subscribe_static(
    request: &SubscribeStaticRequest,
    limits: &Limits,
) -> Result<SubscribeStaticPlan, RequestFailure> {
    check_count(
        "topics",
        request.topics.len(),
        "max_static_topics",
        limits.max_static_topics,
    )?;
    if request.topics.is_empty() {
        return Err(RequestFailure::NoTopics);
    }
    let mut known = BTreeSet::new();
    let mut positions = Vec::with_capacity(request.topics.len());
    for (index, query) in request.topics.iter().enumerate() {
        let position = parse_position("topics", index, query, limits)?;
        check_unique_topic("topics", index, position.topic, &mut known)?;
        positions.push(position);
    }
    Ok(SubscribeStaticPlan { positions })
}

/// The protobuf field number of `SubscribeRequest.update`.
const UPDATE_FIELD_NUMBER: u32 = 1;
/// The protobuf field number of `Update.adds`.
const ADDS_FIELD_NUMBER: u32 = 2;
/// The protobuf field number of `Update.removes`.
const REMOVES_FIELD_NUMBER: u32 = 3;

/// Decodes a request frame from a Subscribe stream. An update's entries are counted before decoding, to bound
/// memory use.
///
/// # Errors
///
/// Returns [`RequestFailure::Undecodable`] if the frame does not decode, or [`RequestFailure::TooMany`] if an
/// update has more entries than the limits allow.
pub fn decode_frame(encoded: Bytes, limits: &Limits) -> Result<SubscribeRequest, RequestFailure> {
    let mut adds = 0;
    let mut removes = 0;
    // Protobuf merges repeated `update` fields, so add up their entries.
    for update in RepeatedFieldEntries::new(encoded.clone(), UPDATE_FIELD_NUMBER).flatten() {
        adds += count_entries(&update, ADDS_FIELD_NUMBER);
        removes += count_entries(&update, REMOVES_FIELD_NUMBER);
    }
    check_update_counts(adds, removes, limits)?;
    Ok(SubscribeRequest::decode(encoded)?)
}

fn check_update_counts(adds: usize, removes: usize, limits: &Limits) -> Result<(), RequestFailure> {
    check_count("adds", adds, "max_update_adds", limits.max_update_adds)?;
    check_count(
        "removes",
        removes,
        "max_update_removes",
        limits.max_update_removes,
    )
}

/// Validates an Update frame. `previous` is the id of the last accepted update, or 0 if there is none.
///
/// # Errors
///
/// Returns [`RequestFailure`] if the id does not increase, there are too many entries, an entry is malformed,
/// or a topic appears twice (API-251).
pub fn parse_update(
    update: &Update,
    previous: u64,
    limits: &Limits,
) -> Result<SubscribeUpdatePlan, RequestFailure> {
    if update.id <= previous {
        return Err(RequestFailure::UpdateId {
            id: update.id,
            previous,
        });
    }
    check_update_counts(update.adds.len(), update.removes.len(), limits)?;
    let mut known = BTreeSet::new();
    let mut plan = SubscribeUpdatePlan {
        id: update.id,
        adds: Vec::new(),
        removes: Vec::new(),
    };
    for (index, query) in update.adds.iter().enumerate() {
        let position = parse_position("adds", index, query, limits)?;
        check_unique_topic("adds", index, position.topic, &mut known)?;
        plan.adds.push(position);
    }
    for (index, topic) in update.removes.iter().enumerate() {
        let topic =
            Topic::from_wire(Some(topic), limits.editions).map_err(|error| RequestFailure::Topic {
                field: "removes",
                index,
                error,
            })?;
        check_unique_topic("removes", index, topic, &mut known)?;
        plan.removes.push(topic);
    }
    Ok(plan)
}

fn check_unique_topic(
    field: &'static str,
    index: usize,
    topic: Topic,
    known: &mut BTreeSet<Topic>,
) -> Result<(), RequestFailure> {
    if known.insert(topic) {
        Ok(())
    } else {
        Err(RequestFailure::RepeatedTopic { field, index })
    }
}

#[cfg(test)]
#[path = "stream_tests.rs"]
mod tests;
