//! Keeps the messages that the Router has not confirmed, and sends them. Start at `Outbox::enqueue` and `Outbox::next`.
//!
//! Each conversation has its own queue, in stored order, with at most one bundle in flight. So a conversation's
//! messages stay in order. Only a new proposal waits for other conversations, in `window`.

mod bundle;
mod drain;
mod echoes;
mod message;
mod window;

use std::collections::VecDeque;

use conclave_crypto::{AgentId, EncodedSignedMessage, RouterInstanceId};
use litemap::LiteMap;

use self::drain::Queue;
use self::echoes::Echoes;
use self::message::Message;
use crate::binding::{Epoch, Hint, HintedMessage, Publication, PushKey, TopicKeys};
use crate::engine::io::limits::BUNDLE_MESSAGES_MAX;
use crate::engine::io::timing::RttEstimator;
use crate::engine::io::{AttemptId, Fatal, RouterKind, SendOutcome, StepBuilder, take};
use crate::outer_message::OuterMessage;
use crate::store::rows::OutboundRow;
use crate::store::transition::DiscardOutbound;
use crate::values::{ConversationId, Plaintext};

pub(crate) use self::bundle::Bundle;
pub(crate) use self::drain::Drained;
pub(crate) use self::message::Purpose;
pub(crate) use self::window::{ProposalWindow, SlotRequest};

/// What a conversation publishes next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum NextPublish {
    /// The same envelopes as in the last attempt, which the backend stores once.
    Repeated,
    /// A new bundle, whose first message has this purpose. Call [`Outbox::cut`].
    New(Purpose),
}

/// The pending messages of all conversations.
#[derive(Clone, Debug, Default)]
pub(crate) struct Outbox {
    /// A queue is removed when its last message is confirmed, so that idle conversations cost no time.
    queues: LiteMap<ConversationId, Queue>,
    /// Messages that were pending when recovery began; they wait for its end. Recovery's own messages use `queues`.
    retained: LiteMap<ConversationId, VecDeque<Message>>,
    /// The attempt and sequence of each message that was in flight when recovery began. It is not sent again until that
    /// attempt's outcome arrives, so that two attempts do not race at the Router.
    interrupted: Vec<(AttemptId, u64)>,
    next_sequence: u64,
    next_attempt: u64,
    echoes: Echoes,
    rtt: RttEstimator,
    /// The first attempt since the Router last confirmed any bundle.
    unconfirmed_since_ms: Option<u64>,
}

impl Outbox {
    /// Creates an empty outbox that continues the store's numbering.
    pub(crate) fn new(next_sequence: u64) -> Self {
        Outbox {
            next_sequence,
            ..Outbox::default()
        }
    }

    /// Appends a stored message to its conversation's queue.
    pub(crate) fn restore(
        &mut self,
        row: &OutboundRow,
        signed: EncodedSignedMessage,
        hinted: HintedMessage,
        purpose: Purpose,
    ) {
        self.push(
            row.conversation_id,
            Message::restored(row, signed, hinted, purpose),
        );
    }

    /// Appends a new message to its conversation's queue. Returns the row that the same step must store.
    pub(crate) fn enqueue(
        &mut self,
        conversation: ConversationId,
        signed: EncodedSignedMessage,
        hinted: HintedMessage,
        plaintext: Plaintext,
        purpose: Purpose,
        epoch: Epoch,
    ) -> OutboundRow {
        let sequence = take(&mut self.next_sequence);
        let message = Message::new(sequence, signed, hinted, plaintext, purpose, epoch);
        let row = message.row(&conversation);
        self.push(conversation, message);
        row
    }

    fn push(&mut self, conversation: ConversationId, message: Message) {
        let queue = self.queues.entry(conversation);
        queue.or_insert_with(|| Queue::new(conversation)).push(message);
    }

    /// Forgets a conversation that is unloaded. Its stored messages stay, and the outcome of its attempt is ignored.
    pub(crate) fn remove(&mut self, conversation: &ConversationId) {
        self.queues.remove(conversation);
        self.retained.remove(conversation);
        self.unconfirmed_since_ms.take_if(|_| self.queues.is_empty());
    }

    /// The sequence that the next message gets.
    pub(crate) fn next_sequence(&self) -> u64 {
        self.next_sequence
    }

    fn queued(&self, conversation: &ConversationId) -> impl Iterator<Item = &Message> {
        self.queues.get(conversation).into_iter().flat_map(Queue::pending)
    }

    /// Whether a conversation's queue has a message with a lower sequence than this.
    pub(crate) fn has_below(&self, conversation: &ConversationId, sequence: u64) -> bool {
        self.queued(conversation)
            .any(|message| message.sequence() < sequence)
    }

    /// Whether a notice is about to leave.
    pub(crate) fn has_notice(&self, conversation: &ConversationId) -> bool {
        self.queued(conversation)
            .any(|message| message.purpose() == Purpose::Notice)
    }

    /// Whether the message with this sequence is queued or retained.
    pub(crate) fn has(&self, conversation: &ConversationId, sequence: u64) -> bool {
        let retained = self.retained.get(conversation).into_iter().flatten();
        self.queued(conversation)
            .chain(retained)
            .any(|message| message.sequence() == sequence)
    }

    /// Whether the first copy of a message with this hint is queued or retained. Resends have no epoch, and do not count.
    pub(crate) fn has_first_copy(&self, conversation: &ConversationId, hint: Hint) -> bool {
        let retained = self.retained.get(conversation).into_iter().flatten();
        self.queued(conversation)
            .chain(retained)
            .any(|message| message.hinted().hint() == hint && message.epoch() != Epoch::NONE)
    }

    /// Counts a conversation's queued and retained messages.
    pub(crate) fn pending(&self, conversation: &ConversationId) -> usize {
        let retained = self.retained.get(conversation).map_or(0, VecDeque::len);
        retained
            + self
                .queues
                .get(conversation)
                .map_or(0, |queue| queue.pending().len())
    }

    /// Since when the Router has left a conversation's queued messages unconfirmed. Messages that have not left yet wait
    /// for other publishes, so for them any confirmation counts.
    pub(crate) fn unconfirmed_since_ms(&self, conversation: &ConversationId) -> Option<u64> {
        let queue = self.queues.get(conversation)?;
        let since_ms = queue.unconfirmed_since_ms().or(self.unconfirmed_since_ms);
        since_ms.filter(|_| self.is_draining(conversation))
    }

    /// Returns a conversation's request for a slot in the send window. It needs none for a retry, or for a message about an
    /// earlier post.
    pub(crate) fn slot_request(&self, conversation: &ConversationId) -> Option<SlotRequest> {
        let first = self.queued(conversation).next()?;
        let is_earlier = matches!(
            first.hinted().hint(),
            Hint::Signature(_) | Hint::Copy(_) | Hint::Vote(_)
        );
        (!first.is_attempted() && !is_earlier).then_some(SlotRequest {
            conversation_id: *conversation,
            sequence: first.sequence(),
        })
    }

    /// Whether the conversation has messages waiting for the Router. Retained messages do not count.
    pub(crate) fn is_draining(&self, conversation: &ConversationId) -> bool {
        self.queued(conversation).next().is_some()
    }

    /// Counts the queued catch-up answers to a member.
    pub(crate) fn answers_pending(&self, conversation: &ConversationId, member: &AgentId) -> usize {
        let to_member = |message: &&Message| message.purpose() == Purpose::Answer(*member);
        self.queued(conversation).filter(to_member).count()
    }

    /// Holds back the conversation's pending messages until [`release`](Self::release).
    pub(crate) fn fence(&mut self, conversation: ConversationId, builder: &mut StepBuilder<'_>) {
        let retained = self.retained.entry(conversation).or_default();
        if let Some(queue) = self.queues.get_mut(&conversation) {
            if let Some(flight) = queue.flight() {
                for message in queue.pending().iter().take(queue.bundled()) {
                    self.interrupted.push((flight.attempt, message.sequence()));
                }
            }
            retained.append(&mut queue.take_all(builder));
        }
    }

    /// Appends the retained messages to the queue, in their original order.
    pub(crate) fn release(&mut self, conversation: ConversationId) {
        for message in self.retained.remove(&conversation).into_iter().flatten() {
            self.push(conversation, message);
        }
    }

    /// Discards the retained messages, because they belong to a previous Router instance.
    pub(crate) fn discard(&mut self, conversation: ConversationId, builder: &mut StepBuilder<'_>) {
        let Some(retained) = self.retained.get_mut(&conversation) else {
            return;
        };
        let outbound: Vec<OutboundRow> = retained
            .iter()
            .map(|message| message.row(&conversation))
            .collect();
        retained.clear();
        if !outbound.is_empty() {
            builder.commit(DiscardOutbound {
                outbound,
                obligations: Vec::new(),
            });
        }
    }

    /// Lets a conversation's only message wait a moment for the next, so that both leave in one publish.
    pub(crate) fn gather(&mut self, conversation: &ConversationId, builder: &mut StepBuilder<'_>) {
        if let Some(queue) = self.queues.get_mut(conversation) {
            queue.gather(builder);
        }
    }

    /// Handles a conversation's drain timer.
    pub(crate) fn on_timer(&mut self, conversation: &ConversationId) {
        if let Some(queue) = self.queues.get_mut(conversation) {
            queue.timer();
        }
    }

    /// Returns the conversations that can make an attempt.
    pub(crate) fn ready(&self) -> Vec<ConversationId> {
        let ready = self.queues.iter().filter(|(_, queue)| queue.is_ready());
        ready.map(|(id, _)| *id).collect()
    }

    /// Cancels all retry delays, because the transport has reconnected to the Router.
    pub(crate) fn wake(&mut self, builder: &mut StepBuilder<'_>) {
        for (_, queue) in &mut self.queues {
            queue.wake(builder);
        }
    }

    /// Decides what a [ready](Self::ready) conversation publishes on the topic of `keys`. `None` if it must wait.
    pub(crate) fn next(&self, conversation: &ConversationId, keys: &TopicKeys) -> Option<NextPublish> {
        let first = self.front(conversation).next()?;
        Some(match self.queues.get(conversation)?.bundle() {
            Some(bundle) if bundle.is_for(keys) => NextPublish::Repeated,
            _ => NextPublish::New(first.purpose()),
        })
    }

    /// The first messages of a conversation's queue, from which the next bundle is cut.
    fn front(&self, conversation: &ConversationId) -> impl Iterator<Item = &Message> {
        let is_free = |message: &&Message| {
            self.interrupted
                .iter()
                .all(|(_, sequence)| *sequence != message.sequence())
        };
        self.queued(conversation)
            .take(BUNDLE_MESSAGES_MAX)
            .take_while(is_free)
    }

    /// Makes a conversation's next bundle: the `leading` envelopes, then the first messages of its queue.
    pub(crate) fn cut(
        &mut self,
        conversation: &ConversationId,
        leading: Vec<Publication>,
        keys: &TopicKeys,
        push_key: &PushKey,
        router: RouterKind,
    ) -> Option<&Bundle> {
        let front: Vec<_> = self.front(conversation).collect();
        let bundle = Bundle::cut(leading, &front, keys, push_key, router)?;
        Some(
            self.queues
                .get_mut(conversation)?
                .set_bundle(bundle, &mut self.echoes),
        )
    }

    /// Transmits a conversation's bundle.
    pub(crate) fn transmit(
        &mut self,
        conversation: &ConversationId,
        instance: RouterInstanceId,
        builder: &mut StepBuilder<'_>,
    ) {
        let attempt = self.new_attempt();
        self.unconfirmed_since_ms.get_or_insert(builder.now_ms);
        if let Some(queue) = self.queues.get_mut(conversation) {
            queue.attempt(attempt, instance, builder);
        }
    }

    /// Returns an id that no other transmission has.
    pub(crate) fn new_attempt(&mut self) -> AttemptId {
        AttemptId(take(&mut self.next_attempt))
    }

    /// Handles an attempt's outcome. Returns `None` if an echo or a fence made it obsolete. After
    /// [`Drained::Stored`], call [`complete`](Self::complete).
    pub(crate) fn on_outcome(
        &mut self,
        attempt: AttemptId,
        outcome: &SendOutcome,
        instance: RouterInstanceId,
        builder: &mut StepBuilder<'_>,
    ) -> Option<(ConversationId, Result<Drained, Fatal>)> {
        self.interrupted.retain(|(of, _)| *of != attempt);
        let waits = |queue: &Queue| queue.flight().is_some_and(|flight| flight.attempt == attempt);
        let (conversation, queue) = self.queues.iter_mut().find(|(_, queue)| waits(queue))?;
        Some((*conversation, queue.outcome(instance, outcome, builder)))
    }

    /// Whether a delivered envelope proves that the Router stored the conversation's bundle.
    pub(crate) fn is_receipt(&self, conversation: &ConversationId, data: &[u8]) -> bool {
        let bundle = self.queues.get(conversation).and_then(Queue::bundle);
        bundle.is_some_and(|bundle| bundle.is_proved_by(data))
    }

    /// Completes a conversation's bundle, and measures how long its attempt took.
    pub(crate) fn complete(&mut self, conversation: &ConversationId, builder: &mut StepBuilder<'_>) {
        let Some(queue) = self.queues.get_mut(conversation) else {
            return;
        };
        if let Some(flight) = queue.flight() {
            self.rtt.measure(flight.since_ms, builder.now_ms);
        }
        queue.complete(builder);
        if queue.pending().is_empty() {
            self.queues.remove(conversation);
        }
        self.unconfirmed_since_ms = None;
    }

    /// Returns what a delivered message says, if the engine has just published exactly this message.
    pub(crate) fn take_echo(&mut self, message: &HintedMessage) -> Option<OuterMessage> {
        self.echoes.take(message)
    }

    /// How long publishes have recently taken.
    pub(crate) fn rtt(&self) -> RttEstimator {
        self.rtt
    }

    /// Counts the duration of a publish that bypassed the queues.
    pub(crate) fn measure_rtt(&mut self, since_ms: u64, now_ms: u64) {
        self.rtt.measure(since_ms, now_ms);
    }
}
