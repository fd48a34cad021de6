//! Decodes a publish request: checks its limits, admits each envelope, and finds duplicates within the
//! request (contract sections 3 and 7). Start at `AdmittedPublish::decode`.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
};

use bytes::Bytes;
use conclave_proto::xmtp::backend::v1::{PublishError, PublishRequest, publish_error::Reason};
use prost::Message as _;

use super::repeated_fields::{RepeatedFieldEntries, count_identity_actions};
use crate::{
    admission::{AdmissionError, AdmittedEnvelope, PendingValidation, count_wallet_signatures},
    limits::{self, Limits},
    topic::Topic,
    wire_format_edition::DecodedEnvelope,
};

/// The protobuf field number of `PublishRequest.envelopes`.
const ENVELOPES_FIELD_NUMBER: u32 = 1;

/// A lower bound on the size of a valid identity action, in bytes. Every action has a signature, which either
/// takes at least 64 bytes or includes a wallet identifier of more than 40.
const MIN_SIGNED_ACTION_BYTES: u64 = 32;

/// The maximum number of envelopes in a publish, unless `max_publish_topics` is higher. A publish reaches its
/// shard in one call and is written in one transaction, so this bounds how long it can block the shard.
pub const ENVELOPES_MAX: u32 = 4_096;
/// The maximum number of signed envelopes in a publish, unless `max_publish_topics` is higher. The value
/// comes from the newest edition of XMTP's API, and bounds how long signature verification can block a
/// Worker.
pub const SIGNED_ENVELOPES_MAX: u32 = 1_000;
/// The maximum number of identity actions in a publish.
const ACTIONS_MAX: usize = 16_384;
/// The estimated memory used per envelope in a publish, excluding its body, in bytes.
const ENVELOPE_MEMORY_BYTES: usize = 1_024;
/// The estimated memory used per decoded identity action, in bytes.
const ACTION_MEMORY_BYTES: usize = 256;

/// Estimates the memory that a publish request needs beyond its encoded length, in bytes, without decoding
/// any envelopes.
#[must_use]
pub fn overhead_bytes(encoded: &Bytes) -> usize {
    let entries = RepeatedFieldEntries::new(encoded.clone(), ENVELOPES_FIELD_NUMBER).map_while(Result::ok);
    let mut envelopes = 0;
    let mut actions = 0;
    for entry in entries.take(ENVELOPES_MAX as usize) {
        envelopes += 1;
        actions += count_identity_actions(&entry);
    }
    (envelopes * ENVELOPE_MEMORY_BYTES).max(actions.min(ACTIONS_MAX) * ACTION_MEMORY_BYTES)
}

/// The type URL of the gRPC status detail attached to a failed publish.
pub const PUBLISH_ERROR_TYPE_URL: &str = "type.googleapis.com/xmtp.backend.v1.PublishError";

/// A publish request whose envelopes all parse and are within the limits, in request order.
///
/// Checks that need storage or a clock happen later: the shard finds the envelopes that are already stored,
/// and then the [`pending_validation`](AdmittedEnvelope::pending_validation) payloads are validated.
#[derive(Clone, Debug, PartialEq)]
pub struct AdmittedPublish {
    envelopes: Vec<AdmittedEnvelope>,
    first_occurrences: Vec<usize>,
}

/// The reason that a publish request was rejected. None of its envelopes may be stored.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PublishFailure {
    /// The request or one of its envelopes is invalid. Reported as INVALID_ARGUMENT, with a PublishError
    /// detail (API-223).
    #[error("{message}")]
    Invalid {
        /// The lowest index of a failing envelope, or `None` when the request as a whole fails.
        index: Option<u32>,
        /// The reason code from the contract's admission table or bounds table.
        reason: Reason,
        /// A human-readable description.
        message: String,
    },
    /// The request, as received, is longer than `max_request_bytes`. Reported as OUT_OF_RANGE (API-281).
    #[error("the request is {wire_bytes} bytes, which exceeds max_request_bytes ({max})")]
    WireTooLong {
        /// The length of the request as received, in bytes.
        wire_bytes: u64,
        /// The maximum allowed length, in bytes.
        max: u64,
    },
}

impl PublishFailure {
    /// Returns the gRPC status detail, if the failure is INVALID_ARGUMENT.
    #[must_use]
    pub fn to_publish_error(&self) -> Option<PublishError> {
        match self {
            PublishFailure::Invalid {
                index,
                reason,
                message,
            } => Some(PublishError {
                index: *index,
                reason: (*reason).into(),
                message: message.clone(),
            }),
            PublishFailure::WireTooLong { .. } => None,
        }
    }

    fn too_large(index: Option<usize>, message: String) -> PublishFailure {
        PublishFailure::Invalid {
            index: index.map(to_wire_index),
            reason: Reason::TooLarge,
            message,
        }
    }

    fn malformed(index: Option<usize>, message: String) -> PublishFailure {
        PublishFailure::Invalid {
            index: index.map(to_wire_index),
            reason: Reason::MalformedPayload,
            message,
        }
    }

    /// Creates the error for an envelope that fails admission.
    #[must_use]
    pub fn not_admitted(index: usize, reason: Reason, why: impl fmt::Display) -> PublishFailure {
        PublishFailure::Invalid {
            index: Some(to_wire_index(index)),
            reason,
            message: format!("envelope {index}: {why}"),
        }
    }

    /// Returns the lowest index of a failing envelope, or `None` if the request as a whole failed.
    #[must_use]
    pub fn index(&self) -> Option<usize> {
        match self {
            PublishFailure::Invalid { index, .. } => index.and_then(|index| usize::try_from(index).ok()),
            PublishFailure::WireTooLong { .. } => None,
        }
    }
}

/// Converts an envelope index to its wire type. The index always fits, because a request is at most 25 MiB
/// and each envelope takes at least two bytes.
fn to_wire_index(index: usize) -> u32 {
    u32::try_from(index).unwrap_or(u32::MAX)
}

impl AdmittedPublish {
    /// Decodes a publish request and admits its envelopes.
    ///
    /// Envelopes are decoded one at a time, so that an error can report the failing index and decoding can
    /// stop at the first envelope that exceeds a limit.
    ///
    /// # Errors
    ///
    /// Returns [`PublishFailure`]: OUT_OF_RANGE if the request is too long on the wire, and otherwise the
    /// same errors as [`AdmittedPublish::admit`].
    pub fn decode(encoded: Bytes, limits: &Limits) -> Result<AdmittedPublish, PublishFailure> {
        match AdmittedPublish::decode_prefix(encoded, limits) {
            (publish, None) => Ok(publish),
            (_, Some(failure)) => Err(failure),
        }
    }

    /// Decodes and admits envelopes up to the first failure, and returns them along with that failure, if
    /// any.
    ///
    /// The caller needs the earlier envelopes because one of them may still fail a check against storage, and
    /// the lowest failing index must be reported (API-223).
    #[must_use]
    pub fn decode_prefix(encoded: Bytes, limits: &Limits) -> (AdmittedPublish, Option<PublishFailure>) {
        let mut builder = PublishBuilder::new(limits);
        let added = check_wire_length(encoded.len() as u64, limits).and_then(|()| builder.add_all(encoded));
        let failure = added.and_then(|()| builder.check_totals()).err();
        (builder.finish(), failure)
    }

    /// Admits the envelopes of an already decoded request, whose size on the wire was `wire_bytes`.
    ///
    /// # Errors
    ///
    /// Returns the first [`PublishFailure`] that applies:
    ///
    /// 1. OUT_OF_RANGE if the request is too long on the wire;
    /// 2. the error for the first invalid envelope, whose length is checked before its content;
    /// 3. REASON_TOO_LARGE without an index if the re-encoded request is too long or has too many topics or
    ///    envelopes.
    pub fn admit(
        request: &PublishRequest,
        wire_bytes: u64,
        limits: &Limits,
    ) -> Result<AdmittedPublish, PublishFailure> {
        check_wire_length(wire_bytes, limits)?;
        let mut builder = PublishBuilder::new(limits);
        builder.add_all(request.encode_to_vec().into())?;
        builder.check_totals()?;
        Ok(builder.finish())
    }

    /// Returns the envelopes in request order, including duplicates.
    #[must_use]
    pub fn envelopes(&self) -> &[AdmittedEnvelope] {
        &self.envelopes
    }

    /// Returns, for each envelope, the index of its first occurrence in this request. That is the envelope's
    /// own index unless it is a duplicate.
    #[must_use]
    pub fn first_occurrence_indexes(&self) -> &[usize] {
        &self.first_occurrences
    }

    /// Iterates over the first occurrence of each envelope, with its index, in request order.
    pub fn distinct_envelopes(&self) -> impl Iterator<Item = (usize, &AdmittedEnvelope)> {
        let first_occurrences = self.first_occurrences.iter();
        self.envelopes
            .iter()
            .enumerate()
            .zip(first_occurrences)
            .filter(|((index, _), first)| index == *first)
            .map(|(entry, _)| entry)
    }

    /// Returns the distinct topics of the envelopes, sorted by their bytes.
    #[must_use]
    pub fn topics(&self) -> BTreeSet<Topic> {
        self.envelopes.iter().map(|admitted| *admitted.topic()).collect()
    }

    /// Consumes the publish and returns its [`envelopes`](Self::envelopes) and
    /// [`first_occurrence_indexes`](Self::first_occurrence_indexes).
    #[must_use]
    pub fn into_parts(self) -> (Vec<AdmittedEnvelope>, Vec<usize>) {
        (self.envelopes, self.first_occurrences)
    }
}

fn check_wire_length(wire_bytes: u64, limits: &Limits) -> Result<(), PublishFailure> {
    let max = limits.max_request_bytes;
    if wire_bytes > max {
        Err(PublishFailure::WireTooLong { wire_bytes, max })
    } else {
        Ok(())
    }
}

/// Rejects an identity update that has more actions than could fit in an envelope if each one were signed. If
/// the envelope also exceeds the size limit, it is reported as too large.
///
/// Runs before decoding, because decoded actions can take over 100 times their wire size and exhaust the
/// isolate's memory.
fn check_identity_action_count(
    index: usize,
    envelope: &Bytes,
    limits: &Limits,
) -> Result<(), PublishFailure> {
    let actions = count_identity_actions(envelope) as u64;
    let max = limits.max_envelope_bytes;
    if actions <= max / MIN_SIGNED_ACTION_BYTES {
        return Ok(());
    }
    let message =
        format!("envelope {index} has {actions} actions, too many to fit in max_envelope_bytes ({max})");
    if envelope.len() as u64 > max {
        return Err(PublishFailure::too_large(Some(index), message));
    }
    Err(PublishFailure::Invalid {
        index: Some(to_wire_index(index)),
        reason: Reason::InvalidIdentityUpdate,
        message: format!("{message} if each is signed"),
    })
}

/// Collects the envelopes of a publish as they are admitted.
struct PublishBuilder<'a> {
    limits: &'a Limits,
    envelopes: Vec<AdmittedEnvelope>,
    reencoded_bytes: u64,
    actions: usize,
    signed: u32,
}

impl<'a> PublishBuilder<'a> {
    fn new(limits: &'a Limits) -> PublishBuilder<'a> {
        PublishBuilder {
            limits,
            envelopes: Vec::new(),
            reencoded_bytes: 0,
            actions: 0,
            signed: 0,
        }
    }

    fn add_all(&mut self, encoded: Bytes) -> Result<(), PublishFailure> {
        for entry in RepeatedFieldEntries::new(encoded, ENVELOPES_FIELD_NUMBER) {
            let entry = entry.map_err(|error| {
                PublishFailure::malformed(None, format!("failed to decode the publish request: {error}"))
            })?;
            let index = self.envelopes.len();
            check_identity_action_count(index, &entry, self.limits)?;
            let decoded = DecodedEnvelope::from_bytes(entry, self.limits.editions).map_err(|error| {
                PublishFailure::malformed(Some(index), format!("failed to decode envelope {index}: {error}"))
            })?;
            self.add(&decoded)?;
        }
        Ok(())
    }

    fn add(&mut self, decoded: &DecodedEnvelope) -> Result<(), PublishFailure> {
        let index = self.envelopes.len();
        let max = ENVELOPES_MAX.max(self.limits.max_publish_topics);
        if index >= max as usize {
            return Err(PublishFailure::too_large(
                None,
                format!("the request has more than {max} envelopes"),
            ));
        }
        // `self.actions` counts only the identity actions of earlier envelopes. The envelope that crosses the
        // limit is therefore still admitted, so that a single oversized identity update is reported with its
        // own error.
        if self.actions > ACTIONS_MAX {
            let message = format!("the request has more than {ACTIONS_MAX} identity actions");
            return Err(PublishFailure::too_large(None, message));
        }
        let length = decoded.envelope().encoded_len() as u64;
        let max = self.limits.max_envelope_bytes;
        if length > max {
            let message = format!(
                "envelope {index} is {length} bytes re-encoded, which exceeds max_envelope_bytes ({max})"
            );
            return Err(PublishFailure::too_large(Some(index), message));
        }
        let admitted = AdmittedEnvelope::from_decoded(decoded).map_err(|rejected: AdmissionError| {
            PublishFailure::not_admitted(index, rejected.reason(), rejected)
        })?;
        if let Some(PendingValidation::IdentityUpdate(update)) = admitted.pending_validation() {
            self.actions += update.actions.len();
            let count = count_wallet_signatures(update);
            let max = self.limits.max_scw_signatures;
            if count as u64 > u64::from(max) {
                let message = format!(
                    "envelope {index} has {count} wallet signatures, more than max_scw_signatures ({max})"
                );
                return Err(PublishFailure::too_large(Some(index), message));
            }
        }
        self.signed += u32::from(admitted.topic().signing_key().is_some());
        let max = SIGNED_ENVELOPES_MAX.max(self.limits.max_publish_topics);
        if self.signed > max {
            let message = format!("the request has more than {max} signed envelopes");
            return Err(PublishFailure::too_large(None, message));
        }
        self.reencoded_bytes += limits::entry_overhead(length) + length;
        self.envelopes.push(admitted);
        Ok(())
    }

    /// Checks the request's total size and number of topics.
    fn check_totals(&self) -> Result<(), PublishFailure> {
        let length = self.reencoded_bytes;
        let max = self.limits.max_request_bytes;
        if length > max {
            let message =
                format!("the request is {length} bytes re-encoded, which exceeds max_request_bytes ({max})");
            return Err(PublishFailure::too_large(None, message));
        }
        let topics: BTreeSet<&Topic> = self.envelopes.iter().map(AdmittedEnvelope::topic).collect();
        let topics = topics.len();
        let max = self.limits.max_publish_topics;
        if topics as u64 > u64::from(max) {
            let message = format!("the request has {topics} topics, more than max_publish_topics ({max})");
            return Err(PublishFailure::too_large(None, message));
        }
        Ok(())
    }

    fn finish(self) -> AdmittedPublish {
        AdmittedPublish {
            first_occurrences: find_first_occurrences(&self.envelopes),
            envelopes: self.envelopes,
        }
    }
}

fn find_first_occurrences(envelopes: &[AdmittedEnvelope]) -> Vec<usize> {
    let mut first_by_key = BTreeMap::new();
    envelopes
        .iter()
        .enumerate()
        .map(|(index, admitted)| {
            *first_by_key
                .entry((admitted.topic(), admitted.message_hash()))
                .or_insert(index)
        })
        .collect()
}

#[cfg(test)]
#[path = "publish_tests.rs"]
mod tests;
