//! Keeps the messages that the Router has not confirmed. `drain` sends them.
//!
//! Each conversation has its own queue, in stored order, with at most one bundle in flight. So a conversation's
//! messages stay in order, and no conversation waits for another.

use std::collections::VecDeque;

use conclave_crypto::{AgentId, EncodedSignedMessage, MessageId};
use litemap::LiteMap;

use super::bundle::Bundle;
use super::drain::Queue;
use super::echoes::{Echo, Echoes};
use super::input::AttemptId;
use super::limits::BUNDLE_MESSAGES_MAX;
use super::shared::take;
use super::step_builder::StepBuilder;
use super::text::message_text;
use super::timing::Trip;
use crate::store::rows::{Disposition, OutboundRow};
use crate::store::transition::DiscardOutbound;
use crate::values::ConversationId;

/// A signed envelope that the Router has not confirmed yet.
#[derive(Clone, Debug)]
pub(super) struct Envelope {
    pub(super) sequence: u64,
    pub(super) outbound_id: MessageId,
    pub(super) message: EncodedSignedMessage,
    /// Whether invitations are published with the message.
    pub(super) invites: bool,
    /// The message's content, until it moves to the [`Echoes`]. `None` if it is large or was loaded from the store.
    pub(super) plaintext: Option<Vec<u8>>,
    /// Whether a bundle with this message failed.
    pub(super) is_split_off: bool,
    /// Whether a send was ever attempted.
    pub(super) attempted: bool,
    /// The requester, if the envelope answers a catch-up request.
    pub(super) answer_to: Option<AgentId>,
}

impl Envelope {
    /// Builds the envelope's row, exactly as stored.
    pub(super) fn row(&self, conversation: &ConversationId) -> OutboundRow {
        OutboundRow {
            outbound_sequence: self.sequence,
            outbound_id: self.outbound_id,
            conversation_id: *conversation,
            canonical_signed_message: message_text(&self.message),
            attempted: self.attempted,
            disposition: Disposition::Pending,
            wire_version: self.message.version(),
        }
    }
}

/// The pending envelopes of all conversations.
#[derive(Clone, Debug, Default)]
pub(super) struct Outbox {
    queues: LiteMap<ConversationId, Queue>,
    /// Envelopes that were pending when recovery began; they wait for its end. Recovery's own messages use `queues`.
    retained: LiteMap<ConversationId, VecDeque<Envelope>>,
    /// The attempt and sequence of each envelope that was in flight when recovery began. It is not sent again until that
    /// attempt's outcome arrives, so that two attempts do not race at the Router.
    interrupted: Vec<(AttemptId, u64)>,
    next_attempt: u64,
    pub(super) echoes: Echoes,
    pub(super) trip: Trip,
}

impl Outbox {
    /// Appends an envelope to its conversation's queue.
    pub(super) fn push(&mut self, conversation: ConversationId, envelope: Envelope) {
        self.queues
            .entry(conversation)
            .or_insert_with(|| Queue::new(conversation))
            .pending
            .push_back(envelope);
    }

    pub(super) fn queue(&mut self, conversation: &ConversationId) -> Option<&mut Queue> {
        self.queues.get_mut(conversation)
    }

    /// The bundle that a conversation is sending.
    pub(super) fn bundle(&self, conversation: &ConversationId) -> Option<&Bundle> {
        self.queues.get(conversation)?.bundle.as_ref()
    }

    /// Sets the bundle to send, and expects its echoes.
    pub(super) fn set_bundle(&mut self, conversation: &ConversationId, bundle: Bundle) {
        let Some(queue) = self.queues.get_mut(conversation) else {
            return;
        };
        for (envelope, published) in queue.pending.iter_mut().zip(bundle.message_envelopes()) {
            if let Some(plaintext) = envelope.plaintext.take() {
                self.echoes.expect(Echo {
                    data: published.data.clone(),
                    message_id: envelope.outbound_id,
                    plaintext,
                });
            }
        }
        queue.bundle = Some(bundle);
    }

    /// The first envelopes of a conversation's queue, from which the next bundle is cut.
    pub(super) fn front(&self, conversation: &ConversationId) -> Vec<&Envelope> {
        let Some(queue) = self.queues.get(conversation) else {
            return Vec::new();
        };
        let is_free = |envelope: &&Envelope| {
            self.interrupted
                .iter()
                .all(|(_, held)| *held != envelope.sequence)
        };
        queue
            .pending
            .iter()
            .take(BUNDLE_MESSAGES_MAX)
            .take_while(is_free)
            .collect()
    }

    pub(super) fn new_attempt(&mut self) -> AttemptId {
        AttemptId(take(&mut self.next_attempt))
    }

    /// Whether a conversation's queue has an envelope with a lower sequence than this.
    pub(super) fn has_below(&self, conversation: &ConversationId, sequence: u64) -> bool {
        let queue = self.queues.get(conversation);
        queue.is_some_and(|queue| queue.pending.iter().any(|envelope| envelope.sequence < sequence))
    }

    /// Counts a conversation's queued and retained envelopes.
    pub(super) fn pending(&self, conversation: &ConversationId) -> usize {
        let retained = self.retained.get(conversation).map_or(0, VecDeque::len);
        let pending = self
            .queues
            .get(conversation)
            .map_or(0, |queue| queue.pending.len());
        retained + pending
    }

    /// Whether the conversation has envelopes waiting for the Router. Retained envelopes do not count.
    pub(super) fn is_draining(&self, conversation: &ConversationId) -> bool {
        self.queues
            .get(conversation)
            .is_some_and(|queue| !queue.pending.is_empty())
    }

    /// Counts the queued catch-up answers to a member.
    pub(super) fn answers_pending(&self, conversation: &ConversationId, member: &AgentId) -> usize {
        let to_member = |envelope: &&Envelope| envelope.answer_to == Some(*member);
        self.queues
            .get(conversation)
            .map_or(0, |queue| queue.pending.iter().filter(to_member).count())
    }

    /// Holds back the conversation's pending envelopes until [`release`](Self::release).
    pub(super) fn fence(&mut self, conversation: ConversationId, builder: &mut StepBuilder<'_>) {
        let retained = self.retained.entry(conversation).or_default();
        if let Some(queue) = self.queues.get_mut(&conversation) {
            if let Some(flight) = queue.flight() {
                for envelope in queue.pending.iter().take(queue.bundled()) {
                    self.interrupted.push((flight.attempt, envelope.sequence));
                }
            }
            queue.reset(builder);
            retained.append(&mut queue.pending);
        }
    }

    /// Appends the retained envelopes to the queue, in their original order.
    pub(super) fn release(&mut self, conversation: ConversationId) {
        for envelope in self.retained.remove(&conversation).into_iter().flatten() {
            self.push(conversation, envelope);
        }
    }

    /// Discards the retained envelopes, because they belong to a previous Router instance.
    pub(super) fn discard(&mut self, conversation: ConversationId, builder: &mut StepBuilder<'_>) {
        let Some(retained) = self.retained.get_mut(&conversation) else {
            return;
        };
        let outbound: Vec<OutboundRow> = retained
            .iter()
            .map(|envelope| envelope.row(&conversation))
            .collect();
        retained.clear();
        if !outbound.is_empty() {
            builder.commit(DiscardOutbound {
                outbound,
                obligations: Vec::new(),
            });
        }
    }

    /// Notes that an attempt has ended. Returns its conversation, unless an echo or a fence made the outcome obsolete.
    pub(super) fn settle(&mut self, attempt: AttemptId) -> Option<ConversationId> {
        self.interrupted.retain(|(of, _)| *of != attempt);
        let waits = |queue: &Queue| queue.flight().is_some_and(|flight| flight.attempt == attempt);
        let found = self.queues.iter().find(|(_, queue)| waits(queue));
        found.map(|(conversation, _)| *conversation)
    }

    /// Completes a conversation's bundle, and measures how long its attempt took.
    pub(super) fn complete(&mut self, conversation: &ConversationId, builder: &mut StepBuilder<'_>) {
        let Some(queue) = self.queues.get_mut(conversation) else {
            return;
        };
        if let Some(flight) = queue.flight() {
            self.trip.measure(flight.since_ms, builder.now_ms);
        }
        queue.complete(builder);
    }

    /// Returns the conversations that can make an attempt.
    pub(super) fn to_begin(&self) -> Vec<ConversationId> {
        let ready = self.queues.iter().filter(|(_, queue)| queue.is_ready());
        ready.map(|(id, _)| *id).collect()
    }

    /// Cancels all retry delays, because the transport has reconnected to the Router.
    pub(super) fn wake(&mut self, builder: &mut StepBuilder<'_>) {
        for (_, queue) in &mut self.queues {
            queue.wake(builder);
        }
    }
}
