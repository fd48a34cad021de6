//! Simulates the Router, which orders each topic's messages within one instance and expires old ones as the
//! backend does.
//!
//! The Router has two dialects. The backend dialect deduplicates by comparing bytes with the retained
//! messages and never reports a conflict. The conversation specification's dialect deduplicates by retry
//! identity (sender and message id), which it may forget.

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    rc::Rc,
};

use conclave_conversation::{
    binding::OutgoingEnvelope,
    engine::{PublishAttempt, RouterKind, SendMode, SendOutcome},
    test_support::router_instance,
};
use conclave_crypto::{AgentId, MessageId, RouterInstanceId, SignedMessageDigest};
use conclave_topiclog::{RetentionEpoch, objects::shard::retention::KEPT_HEAD_BYTES};

/// A topic name. The Router treats it as opaque bytes.
pub(super) type Topic = Vec<u8>;

/// An envelope stored in a topic's log.
#[derive(Clone, Debug)]
pub(super) struct Entry {
    pub(super) position: u64,
    /// When the entry reached the Router.
    pub(super) at_us: u64,
    pub(super) data: Rc<[u8]>,
    /// Whether the simulation created this entry as junk or as a forgery. Engines cannot see this flag.
    pub(super) is_junk: bool,
}

/// The retained entries of a topic.
#[derive(Clone, Debug, Default)]
pub(super) struct Log {
    pub(super) entries: VecDeque<Entry>,
    pub(super) last: u64,
    /// The payloads of the retained entries, used to detect duplicates.
    held: BTreeSet<Rc<[u8]>>,
}

impl Log {
    /// Returns the first retained entry after `position`.
    pub(super) fn first_after(&self, position: u64) -> Option<&Entry> {
        let index = self.entries.partition_point(|entry| entry.position <= position);
        self.entries.get(index)
    }

    /// Deletes the first `count` entries, except those that the backend's sweep would keep.
    fn expire(&mut self, count: usize, spares_latest_post: bool) {
        let epochs = self
            .entries
            .iter()
            .map(|entry| RetentionEpoch::from_frame(&entry.data));
        let highest = epochs.max().unwrap_or_default();
        let first_unexpired = self.entries.get(count).map_or(u64::MAX, |entry| entry.position);
        self.entries.retain(|entry| {
            let is_kept = entry.position >= first_unexpired
                || (entry.position == self.last && entry.data.len() <= KEPT_HEAD_BYTES as usize)
                || (spares_latest_post && RetentionEpoch::from_frame(&entry.data).is_retained(highest));
            if !is_kept {
                self.held.remove(&entry.data);
            }
            is_kept
        });
    }
}

pub(super) struct Router {
    pub(super) now_us: u64,
    /// The maximum number of messages in one publish. Larger publishes are rejected.
    messages_max: usize,
    number: u8,
    dialect: RouterKind,
    topics: BTreeMap<Topic, Log>,
    known: BTreeMap<(AgentId, MessageId), SignedMessageDigest>,
}

/// The maximum number of restarts.
const INSTANCES_MAX: u8 = 250;

impl Router {
    pub(super) fn new(dialect: RouterKind, messages_max: usize) -> Self {
        Self {
            now_us: 0,
            messages_max,
            number: 0,
            dialect,
            topics: BTreeMap::new(),
            known: BTreeMap::new(),
        }
    }

    pub(super) fn instance(&self) -> RouterInstanceId {
        router_instance(self.number)
    }

    pub(super) fn log(&self, topic: &[u8]) -> Option<&Log> {
        self.topics.get(topic)
    }

    /// Restarts the Router as a new, empty instance.
    pub(super) fn restart(&mut self) {
        if self.number < INSTANCES_MAX {
            self.number += 1;
            self.topics.clear();
            self.known.clear();
        }
    }

    /// Drops all retry identities, and expires each topic's oldest entries. `unexpired` maps a topic's length
    /// to the number of entries that have not expired. Only a planted bug turns `spares_latest_post` off.
    pub(super) fn expire(&mut self, spares_latest_post: bool, mut unexpired: impl FnMut(usize) -> usize) {
        self.known.clear();
        for log in self.topics.values_mut() {
            let length = log.entries.len();
            log.expire(length - unexpired(length), spares_latest_post);
        }
    }

    pub(super) fn append(&mut self, topic: &[u8], data: Rc<[u8]>, is_junk: bool) {
        let log = self.topics.entry(topic.to_vec()).or_default();
        log.last += 1;
        log.held.insert(Rc::clone(&data));
        log.entries.push_back(Entry {
            position: log.last,
            at_us: self.now_us,
            data,
            is_junk,
        });
    }

    /// Like [`append`](Self::append), but skips a duplicate. Returns whether the envelope was new.
    pub(super) fn publish(&mut self, OutgoingEnvelope { topic, data, .. }: &OutgoingEnvelope) -> bool {
        let is_new = !self.log(topic).is_some_and(|log| log.held.contains(&data[..]));
        if is_new {
            self.append(topic, data[..].into(), false);
        }
        is_new
    }

    /// Handles a transmission. Returns its outcome and the envelopes that were stored.
    pub(super) fn send<'a>(
        &mut self,
        transmit: &'a PublishAttempt,
    ) -> (SendOutcome, Vec<&'a OutgoingEnvelope>) {
        let router_instance_id = self.instance();
        let mut stored = Vec::new();
        if transmit.expected_router_instance_id != router_instance_id {
            return (SendOutcome::RouterRestarted { router_instance_id }, stored);
        }
        if transmit.messages.len() > self.messages_max {
            return (SendOutcome::MessageInvalid, stored);
        }
        let accepted = transmit.accepted_outcome();
        let identified = transmit
            .messages
            .first()
            .filter(|_| self.dialect == RouterKind::Specification);
        if let Some(message) = identified {
            assert_eq!(transmit.messages.len(), 1, "this dialect takes no bundles");
            let digest = message.digest();
            let key = (message.sender(), message.message_id());
            match (self.known.get(&key), transmit.mode) {
                (Some(known), SendMode::Retry) if *known == digest => return (accepted, stored),
                (Some(_), _) => return (SendOutcome::IdempotencyConflict, stored),
                (None, SendMode::Retry) => return (SendOutcome::RetryIdentityUnknown, stored),
                (None, SendMode::Initial) => self.known.insert(key, digest),
            };
        }
        // Only the message, which is the last envelope, has a retry identity.
        let (by_bytes, by_identity) = transmit
            .envelopes
            .split_at(transmit.envelopes.len() - usize::from(identified.is_some()));
        stored.extend(by_bytes.iter().filter(|envelope| self.publish(envelope)));
        for envelope in by_identity {
            self.append(&envelope.topic, envelope.data[..].into(), false);
            stored.push(envelope);
        }
        (accepted, stored)
    }
}
