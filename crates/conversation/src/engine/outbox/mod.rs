//! Queues outgoing messages and sends them until the Router confirms them. Start at `Outbox::enqueue` and
//! `Outbox::next_publish`.
//!
//! Each conversation has its own queue, ordered as the messages were stored, with at most one bundle (a batch
//! of messages published atomically) in flight. This keeps a conversation's messages in order. Queues are
//! independent, except that new proposals share a send window (see `proposal_window`).

mod message;
mod proposal_window;
mod publish_bundle;
mod publish_echo_cache;
mod send_queue;

use std::collections::VecDeque;

use conclave_crypto::{AgentId, EncodedSignedMessage, RouterInstanceId};
use litemap::LiteMap;

use self::message::OutboxMessage;
use self::publish_echo_cache::PublishEchoCache;
use self::send_queue::SendQueue;
use crate::binding::{HintedMessage, MessageKindHint, OutgoingEnvelope, PushKey, RetentionEpoch, TopicKeys};
use crate::engine::io::limits::BUNDLE_MESSAGES_MAX;
use crate::engine::io::timing::RttEstimator;
use crate::engine::io::{AttemptId, FatalError, RouterKind, SendOutcome, StepBuilder, fetch_and_increment};
use crate::outer_message::OuterMessage;
use crate::store::rows::OutboundRow;
use crate::store::transition::DiscardOutbound;
use crate::values::{ConversationId, Plaintext};

pub(crate) use self::message::MessagePurpose;
pub(crate) use self::proposal_window::{ProposalWindow, SlotRequest};
pub(crate) use self::publish_bundle::PublishBundle;
pub(crate) use self::send_queue::SendProgress;

/// What a conversation publishes next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum NextPublish {
    /// The same envelopes as in the previous attempt. The backend deduplicates them.
    Repeated,
    /// A new bundle, whose first message has this purpose. Call [`Outbox::build_bundle`].
    New(MessagePurpose),
}

/// The pending messages of all conversations.
#[derive(Clone, Debug, Default)]
pub(crate) struct Outbox {
    /// The send queue of each conversation. A queue is removed once its last message is confirmed, so that
    /// idle conversations add no overhead.
    queues: LiteMap<ConversationId, SendQueue>,
    /// Messages that were pending when a recovery started, held back until it ends. The recovery's own
    /// messages go through `queues`.
    held_back: LiteMap<ConversationId, VecDeque<OutboxMessage>>,
    /// The attempt id and sequence number of each message that was in flight when a recovery started. The
    /// message is not resent until that attempt's outcome arrives, so that two attempts cannot race at the
    /// Router.
    interrupted: Vec<(AttemptId, u64)>,
    next_sequence: u64,
    next_attempt: u64,
    echoes: PublishEchoCache,
    rtt: RttEstimator,
    /// The time of the first send attempt since the Router last confirmed a bundle of any conversation.
    unconfirmed_since_ms: Option<u64>,
}

impl Outbox {
    /// Creates an empty outbox that numbers messages from `next_sequence`, continuing where the store left
    /// off.
    pub(crate) fn new(next_sequence: u64) -> Self {
        Outbox {
            next_sequence,
            ..Outbox::default()
        }
    }

    /// Appends a message loaded from the store to its conversation's queue.
    pub(crate) fn restore(
        &mut self,
        row: &OutboundRow,
        signed: EncodedSignedMessage,
        hinted: HintedMessage,
        purpose: MessagePurpose,
    ) {
        self.push(
            row.conversation_id,
            OutboxMessage::from_row(row, signed, hinted, purpose),
        );
    }

    /// Appends a new message to its conversation's queue. Returns the message's row, which the caller must
    /// store in the same step.
    pub(crate) fn enqueue(
        &mut self,
        conversation: ConversationId,
        signed: EncodedSignedMessage,
        hinted: HintedMessage,
        plaintext: Plaintext,
        purpose: MessagePurpose,
        epoch: RetentionEpoch,
    ) -> OutboundRow {
        let sequence = fetch_and_increment(&mut self.next_sequence);
        let message = OutboxMessage::new(sequence, signed, hinted, plaintext, purpose, epoch);
        let row = message.to_row(&conversation);
        self.push(conversation, message);
        row
    }

    fn push(&mut self, conversation: ConversationId, message: OutboxMessage) {
        let queue = self.queues.entry(conversation);
        queue
            .or_insert_with(|| SendQueue::new(conversation))
            .push(message);
    }

    /// Drops the in-memory messages of a conversation that is being unloaded. They remain in the store, and
    /// the outcome of any attempt in flight is ignored.
    pub(crate) fn remove(&mut self, conversation: &ConversationId) {
        self.queues.remove(conversation);
        self.held_back.remove(conversation);
        self.unconfirmed_since_ms.take_if(|_| self.queues.is_empty());
    }

    /// Returns the sequence number that the next message will be assigned.
    pub(crate) fn next_sequence(&self) -> u64 {
        self.next_sequence
    }

    fn queued(&self, conversation: &ConversationId) -> impl Iterator<Item = &OutboxMessage> {
        self.queues
            .get(conversation)
            .into_iter()
            .flat_map(SendQueue::pending)
    }

    /// Returns whether the conversation's queue contains a message numbered below `sequence`.
    pub(crate) fn has_sequence_below(&self, conversation: &ConversationId, sequence: u64) -> bool {
        self.queued(conversation)
            .any(|message| message.sequence() < sequence)
    }

    /// Returns whether the conversation's queue contains a post notice.
    pub(crate) fn has_notice(&self, conversation: &ConversationId) -> bool {
        self.queued(conversation)
            .any(|message| message.purpose() == MessagePurpose::Notice)
    }

    /// Returns whether the message numbered `sequence` is still pending, either queued or held back for a
    /// recovery.
    pub(crate) fn is_pending(&self, conversation: &ConversationId, sequence: u64) -> bool {
        let held_back = self.held_back.get(conversation).into_iter().flatten();
        self.queued(conversation)
            .chain(held_back)
            .any(|message| message.sequence() == sequence)
    }

    /// Returns whether the first copy of a message with this hint (a label giving its kind and post) is still
    /// pending, either queued or held back for a recovery. Resent copies, which are marked with
    /// `RetentionEpoch::NONE`, do not count.
    pub(crate) fn is_first_copy_pending(&self, conversation: &ConversationId, hint: MessageKindHint) -> bool {
        let held_back = self.held_back.get(conversation).into_iter().flatten();
        self.queued(conversation)
            .chain(held_back)
            .any(|message| message.hinted_message().hint() == hint && message.epoch() != RetentionEpoch::NONE)
    }

    /// Returns the number of unconfirmed messages in a conversation, including those held back for a
    /// recovery.
    pub(crate) fn pending_count(&self, conversation: &ConversationId) -> usize {
        let held_back = self.held_back.get(conversation).map_or(0, VecDeque::len);
        held_back
            + self
                .queues
                .get(conversation)
                .map_or(0, |queue| queue.pending().len())
    }

    /// Returns when the conversation's queued messages started waiting for the Router's confirmation. If they
    /// have not been sent yet, they are waiting behind other conversations' publishes, so this returns the
    /// time for the outbox as a whole, which any confirmation resets.
    pub(crate) fn unconfirmed_since_ms(&self, conversation: &ConversationId) -> Option<u64> {
        let queue = self.queues.get(conversation)?;
        let since_ms = queue.unconfirmed_since_ms().or(self.unconfirmed_since_ms);
        since_ms.filter(|_| self.has_unconfirmed(conversation))
    }

    /// Returns the conversation's request for a slot in the send window, or `None` if it needs no slot.
    /// Retries need none, and neither do signatures, votes or record copies, which belong to an earlier post.
    pub(crate) fn send_slot_request(&self, conversation: &ConversationId) -> Option<SlotRequest> {
        let first = self.queued(conversation).next()?;
        let is_earlier = matches!(
            first.hinted_message().hint(),
            MessageKindHint::Signature(_) | MessageKindHint::Copy(_) | MessageKindHint::Vote(_)
        );
        (!first.is_attempted() && !is_earlier).then_some(SlotRequest {
            conversation_id: *conversation,
            sequence: first.sequence(),
        })
    }

    /// Returns whether the conversation has queued messages that the Router has yet to confirm. Messages held
    /// back for a recovery do not count.
    pub(crate) fn has_unconfirmed(&self, conversation: &ConversationId) -> bool {
        self.queued(conversation).next().is_some()
    }

    /// Returns the number of queued catch-up responses to `member`.
    pub(crate) fn pending_response_count(&self, conversation: &ConversationId, member: &AgentId) -> usize {
        let to_member =
            |message: &&OutboxMessage| message.purpose() == MessagePurpose::CatchUpResponse(*member);
        self.queued(conversation).filter(to_member).count()
    }

    /// Holds back the conversation's pending messages for the duration of a recovery, until
    /// [`release_held_back`](Self::release_held_back) is called.
    pub(crate) fn hold_back(&mut self, conversation: ConversationId, builder: &mut StepBuilder<'_>) {
        let held_back = self.held_back.entry(conversation).or_default();
        if let Some(queue) = self.queues.get_mut(&conversation) {
            if let Some(flight) = queue.in_flight() {
                for message in queue.pending().iter().take(queue.bundled_count()) {
                    self.interrupted.push((flight.attempt, message.sequence()));
                }
            }
            held_back.append(&mut queue.take_all(builder));
        }
    }

    /// Returns the messages that `hold_back` held back to the end of the queue, in their original order.
    pub(crate) fn release_held_back(&mut self, conversation: ConversationId) {
        for message in self.held_back.remove(&conversation).into_iter().flatten() {
            self.push(conversation, message);
        }
    }

    /// Discards the messages that `hold_back` held back, because they were meant for a previous Router
    /// instance.
    pub(crate) fn discard_held_back(&mut self, conversation: ConversationId, builder: &mut StepBuilder<'_>) {
        let Some(held_back) = self.held_back.get_mut(&conversation) else {
            return;
        };
        let outbound: Vec<OutboundRow> = held_back
            .iter()
            .map(|message| message.to_row(&conversation))
            .collect();
        held_back.clear();
        if !outbound.is_empty() {
            builder.commit(DiscardOutbound {
                outbound,
                obligations: Vec::new(),
            });
        }
    }

    /// Briefly delays a conversation's only queued message, so that it can share a publish with the next one.
    pub(crate) fn delay_for_batching(
        &mut self,
        conversation: &ConversationId,
        builder: &mut StepBuilder<'_>,
    ) {
        if let Some(queue) = self.queues.get_mut(conversation) {
            queue.delay_for_batching(builder);
        }
    }

    /// Handles a conversation's drain timer, which ends a batching or retry delay.
    pub(crate) fn on_timer(&mut self, conversation: &ConversationId) {
        if let Some(queue) = self.queues.get_mut(conversation) {
            queue.on_timer();
        }
    }

    /// Returns the conversations that have messages to send and are not waiting for an outcome or a timer.
    pub(crate) fn ready_conversations(&self) -> Vec<ConversationId> {
        let ready = self.queues.iter().filter(|(_, queue)| queue.is_ready());
        ready.map(|(id, _)| *id).collect()
    }

    /// Cancels all retry delays, because the transport has reconnected to the Router.
    pub(crate) fn cancel_delays(&mut self, builder: &mut StepBuilder<'_>) {
        for (_, queue) in &mut self.queues {
            queue.cancel_delay(builder);
        }
    }

    /// Decides what a [ready](Self::ready_conversations) conversation publishes next on the topic that `keys`
    /// belong to. Returns `None` if it must wait.
    pub(crate) fn next_publish(
        &self,
        conversation: &ConversationId,
        keys: &TopicKeys,
    ) -> Option<NextPublish> {
        let first = self.bundle_candidates(conversation).next()?;
        Some(match self.queues.get(conversation)?.bundle() {
            Some(bundle) if bundle.is_for_topic(keys) => NextPublish::Repeated,
            _ => NextPublish::New(first.purpose()),
        })
    }

    /// Returns the messages at the front of a conversation's queue that are eligible for the next bundle.
    fn bundle_candidates(&self, conversation: &ConversationId) -> impl Iterator<Item = &OutboxMessage> {
        let is_free = |message: &&OutboxMessage| {
            self.interrupted
                .iter()
                .all(|(_, sequence)| *sequence != message.sequence())
        };
        self.queued(conversation)
            .take(BUNDLE_MESSAGES_MAX)
            .take_while(is_free)
    }

    /// Builds a conversation's next bundle from the `leading` envelopes, followed by the messages at the
    /// front of its queue.
    pub(crate) fn build_bundle(
        &mut self,
        conversation: &ConversationId,
        leading: Vec<OutgoingEnvelope>,
        keys: &TopicKeys,
        push_key: &PushKey,
        router: RouterKind,
    ) -> Option<&PublishBundle> {
        let front: Vec<_> = self.bundle_candidates(conversation).collect();
        let bundle = PublishBundle::build(leading, &front, keys, push_key, router)?;
        Some(
            self.queues
                .get_mut(conversation)?
                .set_bundle(bundle, &mut self.echoes),
        )
    }

    /// Starts an attempt to send the conversation's current bundle.
    pub(crate) fn transmit(
        &mut self,
        conversation: &ConversationId,
        instance: RouterInstanceId,
        builder: &mut StepBuilder<'_>,
    ) {
        let attempt = self.new_attempt();
        self.unconfirmed_since_ms.get_or_insert(builder.now_ms);
        if let Some(queue) = self.queues.get_mut(conversation) {
            queue.transmit(attempt, instance, builder);
        }
    }

    /// Allocates a unique id for a send attempt.
    pub(crate) fn new_attempt(&mut self) -> AttemptId {
        AttemptId(fetch_and_increment(&mut self.next_attempt))
    }

    /// Handles the outcome of a send attempt. Returns `None` if the outcome is stale, because the bundle was
    /// already confirmed by its echo or held back by `hold_back`. After [`SendProgress::Stored`], call
    /// [`complete_bundle`](Self::complete_bundle).
    pub(crate) fn on_outcome(
        &mut self,
        attempt: AttemptId,
        outcome: &SendOutcome,
        instance: RouterInstanceId,
        builder: &mut StepBuilder<'_>,
    ) -> Option<(ConversationId, Result<SendProgress, FatalError>)> {
        self.interrupted.retain(|(of, _)| *of != attempt);
        let waits = |queue: &SendQueue| queue.in_flight().is_some_and(|flight| flight.attempt == attempt);
        let (conversation, queue) = self.queues.iter_mut().find(|(_, queue)| waits(queue))?;
        Some((*conversation, queue.on_outcome(instance, outcome, builder)))
    }

    /// Returns whether an envelope read from the topic proves that the Router stored the conversation's
    /// bundle.
    pub(crate) fn confirms_bundle(&self, conversation: &ConversationId, data: &[u8]) -> bool {
        let bundle = self.queues.get(conversation).and_then(SendQueue::bundle);
        bundle.is_some_and(|bundle| bundle.is_confirmed_by(data))
    }

    /// Removes a conversation's confirmed bundle from its queue, and records the attempt's round-trip time.
    pub(crate) fn complete_bundle(&mut self, conversation: &ConversationId, builder: &mut StepBuilder<'_>) {
        let Some(queue) = self.queues.get_mut(conversation) else {
            return;
        };
        if let Some(flight) = queue.in_flight() {
            self.rtt.add_sample(flight.since_ms, builder.now_ms);
        }
        queue.complete_bundle(builder);
        if queue.pending().is_empty() {
            self.queues.remove(conversation);
        }
        self.unconfirmed_since_ms = None;
    }

    /// Returns the cached contents of a received message if it is an echo, that is, identical to a message
    /// that the engine has just published.
    pub(crate) fn take_cached_own_message(&mut self, message: &HintedMessage) -> Option<OuterMessage> {
        self.echoes.take(message)
    }

    /// Returns the round-trip time estimate for recent publishes.
    pub(crate) fn rtt(&self) -> RttEstimator {
        self.rtt
    }

    /// Records the round-trip time of a publish that bypassed the queues.
    pub(crate) fn measure_rtt(&mut self, since_ms: u64, now_ms: u64) {
        self.rtt.add_sample(since_ms, now_ms);
    }
}
