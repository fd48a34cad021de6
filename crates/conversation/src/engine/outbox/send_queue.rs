//! Sends one conversation's bundles and retries them (the five steps of a send in "Direct packets and Router
//! envelopes"). Start at `on_outcome`.
//!
//! A *drain* is a series of at most [`SEND_ATTEMPTS_MAX`] attempts to send one bundle. An unknown outcome or
//! a lost retry identity uses up an attempt. A conflict in `initial` mode does not, because the `retry` that
//! follows resolves it. If the attempts run out, the messages stay pending and the next drain starts in
//! `retry` mode.

use std::collections::VecDeque;

use conclave_crypto::RouterInstanceId;

use super::message::OutboxMessage;
use super::publish_bundle::PublishBundle;
use super::publish_echo_cache::PublishEchoCache;
use crate::engine::io::timing::{
    BATCH_DELAY_MS, SEND_ATTEMPT_SPACING_MS, SEND_ATTEMPTS_MAX, reconnect_delay_ms,
};
use crate::engine::io::{
    AttemptId, Effect, FatalError, PublishAttempt, RouterFault, SendMode, SendOutcome, StepBuilder, TimerId,
};
use crate::store::transition::{CompleteOutbound, StartOutbound};
use crate::values::ConversationId;

/// A send attempt that is in flight.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct InFlightAttempt {
    pub(super) attempt: AttemptId,
    pub(super) since_ms: u64,
    mode: SendMode,
}

/// The send state of a queue.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum SendState {
    /// The queue is empty or ready to send.
    #[default]
    Idle,
    /// The queue's only message is delayed until a second one can be batched with it or the timer fires.
    Batching,
    InFlight(InFlightAttempt),
    /// The bundle is ready to be sent again, in this mode.
    ReadyToRetry(SendMode),
    /// The queue is pausing between two attempts to send the same bundle.
    BetweenAttempts,
    /// The attempts ran out, and the queue is backing off before it starts a new series.
    BackingOff,
}

/// The state of a drain (a series of attempts to send one bundle) after a send outcome.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SendProgress {
    /// The Router stored the bundle.
    Stored,
    /// The bundle is not confirmed yet, and another attempt will follow.
    Retrying,
    /// The drain ran out of attempts: the Router is unreachable for now.
    AttemptsExhausted,
}

/// One conversation's messages, in the order in which they are sent.
#[derive(Clone, Debug)]
pub(super) struct SendQueue {
    conversation_id: ConversationId,
    pending: VecDeque<OutboxMessage>,
    /// The bundle built from the front of `pending`, kept from its first send attempt onwards.
    bundle: Option<PublishBundle>,
    state: SendState,
    /// The number of attempts used in the current drain, including the one in progress.
    attempts: u32,
    /// The number of consecutive drains that ran out of attempts, which determines the backoff.
    failures: u32,
    /// The time of the first send attempt since the Router last confirmed a bundle from this queue.
    unconfirmed_since_ms: Option<u64>,
}

impl SendQueue {
    pub(super) fn new(conversation_id: ConversationId) -> Self {
        SendQueue {
            conversation_id,
            pending: VecDeque::new(),
            bundle: None,
            state: SendState::Idle,
            attempts: 0,
            failures: 0,
            unconfirmed_since_ms: None,
        }
    }

    pub(super) fn in_flight(&self) -> Option<InFlightAttempt> {
        match self.state {
            SendState::InFlight(flight) => Some(flight),
            _ => None,
        }
    }

    pub(super) fn unconfirmed_since_ms(&self) -> Option<u64> {
        self.unconfirmed_since_ms
    }

    pub(super) fn pending(&self) -> &VecDeque<OutboxMessage> {
        &self.pending
    }

    pub(super) fn push(&mut self, message: OutboxMessage) {
        self.pending.push_back(message);
    }

    /// Stops sending, and removes and returns all pending messages.
    pub(super) fn take_all(&mut self, builder: &mut StepBuilder<'_>) -> VecDeque<OutboxMessage> {
        self.reset(builder);
        self.unconfirmed_since_ms = None;
        std::mem::take(&mut self.pending)
    }

    pub(super) fn bundle(&self) -> Option<&PublishBundle> {
        self.bundle.as_ref()
    }

    /// Sets the bundle to send, and registers its messages in `echoes` so that they are recognised when read
    /// back.
    pub(super) fn set_bundle(
        &mut self,
        bundle: PublishBundle,
        echoes: &mut PublishEchoCache,
    ) -> &PublishBundle {
        for message in self.pending.iter_mut().take(bundle.envelope_indexes().len()) {
            if let Some(echo) = message.take_echo_cache_entry() {
                echoes.insert(echo);
            }
        }
        self.bundle.insert(bundle)
    }

    /// Returns the number of messages in the current bundle, or 0 if there is none.
    pub(super) fn bundled_count(&self) -> usize {
        self.bundle
            .as_ref()
            .map_or(0, |bundle| bundle.envelope_indexes().len())
    }

    /// Returns whether the queue has messages to send and is not waiting for an outcome or a timer.
    pub(super) fn is_ready(&self) -> bool {
        match self.state {
            SendState::Idle | SendState::ReadyToRetry(_) => !self.pending.is_empty(),
            SendState::Batching => self.pending.len() > 1,
            SendState::InFlight(_) | SendState::BetweenAttempts | SendState::BackingOff => false,
        }
    }

    /// Delays the first message of a new queue by up to [`BATCH_DELAY_MS`], so that it can share a publish
    /// with the next one.
    pub(super) fn delay_for_batching(&mut self, builder: &mut StepBuilder<'_>) {
        self.start_delay(SendState::Batching, BATCH_DELAY_MS, builder);
    }

    fn start_delay(&mut self, state: SendState, delay_ms: u64, builder: &mut StepBuilder<'_>) {
        self.state = state;
        builder.set_timer(TimerId::Drain(self.conversation_id), builder.now_ms + delay_ms);
    }

    /// Handles the drain timer, which ends a batching or retry delay.
    pub(super) fn on_timer(&mut self) {
        match self.state {
            SendState::BetweenAttempts => self.state = SendState::ReadyToRetry(SendMode::Retry),
            SendState::Batching | SendState::BackingOff => self.state = SendState::Idle,
            SendState::Idle | SendState::InFlight(_) | SendState::ReadyToRetry(_) => {}
        }
    }

    /// Cancels any batching or retry delay.
    pub(super) fn cancel_delay(&mut self, builder: &mut StepBuilder<'_>) {
        if matches!(
            self.state,
            SendState::Batching | SendState::BetweenAttempts | SendState::BackingOff
        ) {
            self.state = SendState::Idle;
            builder.cancel_timer(TimerId::Drain(self.conversation_id));
        }
    }

    /// Stops sending the current bundle and discards it. Its messages stay pending.
    fn reset(&mut self, builder: &mut StepBuilder<'_>) {
        self.cancel_delay(builder);
        (self.state, self.bundle) = (SendState::Idle, None);
    }

    /// Transmits the current bundle. The first drain starts in `initial` mode, and later drains in `retry`
    /// mode.
    pub(super) fn transmit(
        &mut self,
        attempt: AttemptId,
        instance: RouterInstanceId,
        builder: &mut StepBuilder<'_>,
    ) {
        self.cancel_delay(builder);
        let Some(bundle) = &self.bundle else { return };
        let mut mode = SendMode::Retry;
        let mut messages = Vec::new();
        for message in self.pending.iter_mut().take(bundle.envelope_indexes().len()) {
            if message.mark_attempted() {
                mode = SendMode::Initial;
                builder.commit(StartOutbound {
                    conversation_id: self.conversation_id,
                    outbound_sequence: message.sequence(),
                    outbound_id: message.id(),
                });
            }
            messages.push(message.signed_message().clone());
        }
        match self.state {
            SendState::ReadyToRetry(again) => mode = again,
            _ => self.attempts = 1,
        }
        self.unconfirmed_since_ms.get_or_insert(builder.now_ms);
        self.state = SendState::InFlight(InFlightAttempt {
            attempt,
            since_ms: builder.now_ms,
            mode,
        });
        builder.emit(Effect::Transmit(Box::new(PublishAttempt {
            attempt,
            mode,
            expected_router_instance_id: instance,
            conversation_id: self.conversation_id,
            envelopes: bundle.envelopes().to_vec(),
            messages,
            envelope_indexes: bundle.envelope_indexes().to_vec(),
        })));
    }

    /// Handles the outcome of the attempt in flight. After [`SendProgress::Stored`], call
    /// [`complete_bundle`](Self::complete_bundle).
    pub(super) fn on_outcome(
        &mut self,
        instance: RouterInstanceId,
        outcome: &SendOutcome,
        builder: &mut StepBuilder<'_>,
    ) -> Result<SendProgress, FatalError> {
        let Some(InFlightAttempt { mode, .. }) = self.in_flight() else {
            return Ok(SendProgress::Retrying);
        };
        let breach = |index: usize, what| {
            Err(FatalError::RouterContract {
                outbound_id: self.pending[index].id(),
                what,
            })
        };
        let has_attempts = self.attempts < SEND_ATTEMPTS_MAX;
        let has_several = self.bundled_count() > 1;
        match (outcome, mode) {
            (
                SendOutcome::Accepted {
                    router_instance_id,
                    digests,
                },
                _,
            ) => {
                if *router_instance_id != instance {
                    return breach(0, RouterFault::OtherInstance);
                }
                for index in 0..self.bundled_count() {
                    if digests.get(index) != Some(&self.pending[index].signed_message().digest()) {
                        return breach(index, RouterFault::OtherDigest);
                    }
                }
                return Ok(SendProgress::Stored);
            }
            // The operator's limit on the size of a publish may be lower than ours, so retry the messages
            // individually.
            (SendOutcome::MessageInvalid, _) if has_several => self.split_bundle(builder),
            (SendOutcome::MessageInvalid, _) => return breach(0, RouterFault::MessageInvalid),
            (SendOutcome::IdempotencyConflict, SendMode::Initial) => {
                self.state = SendState::ReadyToRetry(SendMode::Retry)
            }
            (SendOutcome::IdempotencyConflict, SendMode::Retry) => {
                return breach(0, RouterFault::ConflictToRetry);
            }
            (SendOutcome::RetryIdentityUnknown, SendMode::Initial) => {
                return breach(0, RouterFault::IdentityUnknownToInitial);
            }
            (SendOutcome::RetryIdentityUnknown, SendMode::Retry) if has_attempts => {
                self.attempts += 1;
                self.state = SendState::ReadyToRetry(SendMode::Initial);
            }
            (SendOutcome::TransportFailure, _) if has_attempts => {
                self.attempts += 1;
                self.start_delay(SendState::BetweenAttempts, SEND_ATTEMPT_SPACING_MS, builder);
            }
            (SendOutcome::TransportFailure | SendOutcome::RetryIdentityUnknown, _) => {
                // A proxy's size limit, or a link too slow for the deadline, looks like a lost connection, so
                // retry the messages individually.
                if has_several {
                    self.split_bundle(builder);
                }
                let delay_ms = reconnect_delay_ms(self.failures, builder.randomness);
                self.start_delay(SendState::BackingOff, delay_ms, builder);
                self.failures = self.failures.saturating_add(1);
                return Ok(SendProgress::AttemptsExhausted);
            }
            // The engine first handles the new instance, and then decides whether to send again.
            (SendOutcome::RouterRestarted { .. }, _) => self.state = SendState::Idle,
        }
        Ok(SendProgress::Retrying)
    }

    /// Breaks up the current bundle, so that each of its messages is sent on its own.
    fn split_bundle(&mut self, builder: &mut StepBuilder<'_>) {
        for index in 0..self.bundled_count() {
            self.pending[index].mark_send_alone();
        }
        self.reset(builder);
    }

    /// Removes the bundle's messages, because the Router has stored them.
    pub(super) fn complete_bundle(&mut self, builder: &mut StepBuilder<'_>) {
        for _ in 0..self.bundled_count() {
            let Some(message) = self.pending.pop_front() else {
                break;
            };
            builder.commit(CompleteOutbound {
                conversation_id: self.conversation_id,
                outbound_sequence: message.sequence(),
                outbound_id: message.id(),
            });
        }
        (self.failures, self.unconfirmed_since_ms) = (0, None);
        self.reset(builder);
    }
}
