//! A fake Router with one ordered message log.

use std::collections::BTreeMap;

use conclave_conversation::binding::OutgoingEnvelope;
use conclave_conversation::engine::{PublishAttempt, RouterKind, SendMode, SendOutcome};
use conclave_conversation::test_support::router_instance;
use conclave_crypto::{EncodedSignedMessage, MessageId, RouterInstanceId};

/// An envelope in the Router's log.
#[derive(Clone)]
pub(crate) struct LogEntry {
    /// The Router instance that ordered the envelope.
    pub(crate) instance: RouterInstanceId,
    pub(crate) position: u64,
    pub(crate) stored_ms: u64,
    pub(crate) envelope: OutgoingEnvelope,
    /// The outer messages in the envelope.
    pub(crate) messages: Vec<EncodedSignedMessage>,
}

impl LogEntry {
    pub(crate) fn contains_message(&self, id: MessageId) -> bool {
        self.messages.iter().any(|message| message.message_id() == id)
    }
}

/// A fake Router that orders envelopes and deduplicates identical ones. With `RouterKind::Specification`, it
/// instead recognises a message by its id, until `forget_retry_identities` or `restart` is called.
pub(crate) struct Router {
    pub(crate) instance: RouterInstanceId,
    pub(crate) log: Vec<LogEntry>,
    /// The world's time when an engine last ran.
    pub(crate) now_ms: u64,
    pub(super) known: BTreeMap<MessageId, EncodedSignedMessage>,
    pub(super) kind: RouterKind,
}

impl Router {
    pub(crate) fn append(
        &mut self,
        envelope: OutgoingEnvelope,
        messages: impl IntoIterator<Item = EncodedSignedMessage>,
    ) {
        let of_instance = |ordered: &&LogEntry| ordered.instance == self.instance;
        let position = self.log.iter().filter(of_instance).count() as u64 + 1;
        self.log.push(LogEntry {
            instance: self.instance,
            envelope,
            position,
            stored_ms: self.now_ms,
            messages: messages.into_iter().collect(),
        });
    }

    /// Restarts as a new instance with its own message order.
    pub(crate) fn restart(&mut self, number: u8) {
        self.instance = router_instance(number);
        self.known.clear();
    }

    /// Restarts as a new instance that is restored from a backup of the current one. The envelopes keep their
    /// positions and timestamps.
    pub(crate) fn restore(&mut self, number: u8) {
        let mut backup = self.log.clone();
        backup.retain(|ordered| ordered.instance == self.instance);
        self.restart(number);
        let instance = self.instance;
        self.log
            .extend(backup.into_iter().map(|ordered| LogEntry { instance, ..ordered }));
    }

    /// Forgets every retry identity (the message ids by which retries are recognised), simulating eviction.
    pub(crate) fn forget_retry_identities(&mut self) {
        self.known.clear();
    }

    /// Handles one transmission and returns the Router's response.
    pub(crate) fn send(&mut self, transmit: &PublishAttempt) -> SendOutcome {
        if transmit.expected_router_instance_id != self.instance {
            return SendOutcome::RouterRestarted {
                router_instance_id: self.instance,
            };
        }
        let has_identities = self.kind == RouterKind::Specification;
        for message in transmit.messages.iter().filter(|_| has_identities) {
            match (self.known.get(&message.message_id()), transmit.mode) {
                (Some(known), SendMode::Retry) if known == message => return transmit.accepted_outcome(),
                (Some(_), _) => return SendOutcome::IdempotencyConflict,
                (None, SendMode::Retry) => return SendOutcome::RetryIdentityUnknown,
                (None, SendMode::Initial) => self.known.insert(message.message_id(), message.clone()),
            };
        }
        for (index, envelope) in transmit.envelopes.iter().enumerate() {
            let carried = transmit.messages.iter().zip(&transmit.envelope_indexes);
            let carried = carried.filter(|(_, carrier)| **carrier == index);
            let messages: Vec<_> = carried.map(|(message, _)| message.clone()).collect();
            let is_it =
                |ordered: &LogEntry| ordered.instance == self.instance && ordered.envelope == *envelope;
            if (has_identities && !messages.is_empty()) || !self.log.iter().any(is_it) {
                self.append(envelope.clone(), messages);
            }
        }
        transmit.accepted_outcome()
    }
}
