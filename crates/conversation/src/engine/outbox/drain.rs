//! Sends one conversation's bundles and retries them (the five steps of a send in "Direct packets and Router
//! envelopes"). Start at `outcome`.
//!
//! A drain is a series of at most [`SEND_ATTEMPTS_MAX`] attempts to send one bundle. An unknown outcome or a lost
//! retry identity uses up an attempt. A conflict on an `initial` does not, because the following `retry` resolves it.
//! If the attempts run out, the messages stay pending and the next drain begins with `retry`.

use std::collections::VecDeque;

use conclave_crypto::RouterInstanceId;

use super::bundle::Bundle;
use super::echoes::Echoes;
use super::message::Message;
use crate::engine::io::timing::{GATHER_MS, SEND_ATTEMPT_SPACING_MS, SEND_ATTEMPTS_MAX, reconnect_delay};
use crate::engine::io::{
    AttemptId, Effect, Fatal, RouterFault, SendMode, SendOutcome, StepBuilder, TimerId, Transmit,
};
use crate::store::transition::{BeginOutbound, CompleteOutbound};
use crate::values::ConversationId;

/// An attempt that waits for its outcome.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Flight {
    pub(super) attempt: AttemptId,
    pub(super) since_ms: u64,
    mode: SendMode,
}

/// The send state of a queue.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Drain {
    /// The queue is empty or ready to send.
    #[default]
    Idle,
    /// The only message waits for a second one, or for its timer.
    Gathering,
    InFlight(Flight),
    /// The next attempt of this drain is ready, in this mode.
    Again(SendMode),
    /// The next attempt of this drain waits for its timer.
    Spacing,
    /// The next drain waits for its timer.
    Waiting,
}

/// The state of a drain after a send outcome.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Drained {
    /// The Router stored the bundle.
    Stored,
    /// Another attempt follows.
    GoesOn,
    /// The drain ran out of attempts: the Router is unreachable for now.
    RanOut,
}

/// One conversation's messages, in the order in which they are sent.
#[derive(Clone, Debug)]
pub(super) struct Queue {
    conversation_id: ConversationId,
    pending: VecDeque<Message>,
    /// The front of `pending`, from its first attempt on.
    bundle: Option<Bundle>,
    drain: Drain,
    /// Used attempts of this drain, the current one included.
    attempts: u32,
    /// Drains in a row that ran out of attempts.
    failures: u32,
    /// The first attempt since the Router last confirmed a bundle of this queue.
    unconfirmed_since_ms: Option<u64>,
}

impl Queue {
    pub(super) fn new(conversation_id: ConversationId) -> Self {
        Queue {
            conversation_id,
            pending: VecDeque::new(),
            bundle: None,
            drain: Drain::Idle,
            attempts: 0,
            failures: 0,
            unconfirmed_since_ms: None,
        }
    }

    pub(super) fn flight(&self) -> Option<Flight> {
        match self.drain {
            Drain::InFlight(flight) => Some(flight),
            _ => None,
        }
    }

    pub(super) fn unconfirmed_since_ms(&self) -> Option<u64> {
        self.unconfirmed_since_ms
    }

    pub(super) fn pending(&self) -> &VecDeque<Message> {
        &self.pending
    }

    pub(super) fn push(&mut self, message: Message) {
        self.pending.push_back(message);
    }

    /// Ends the drain and removes all messages.
    pub(super) fn take_all(&mut self, builder: &mut StepBuilder<'_>) -> VecDeque<Message> {
        self.reset(builder);
        self.unconfirmed_since_ms = None;
        std::mem::take(&mut self.pending)
    }

    pub(super) fn bundle(&self) -> Option<&Bundle> {
        self.bundle.as_ref()
    }

    /// Sets the bundle to send, and expects its echoes.
    pub(super) fn set_bundle(&mut self, bundle: Bundle, echoes: &mut Echoes) -> &Bundle {
        for message in self.pending.iter_mut().take(bundle.carriers().len()) {
            if let Some(echo) = message.take_echo() {
                echoes.expect(echo);
            }
        }
        self.bundle.insert(bundle)
    }

    /// The number of messages in the bundle.
    pub(super) fn bundled(&self) -> usize {
        self.bundle.as_ref().map_or(0, |bundle| bundle.carriers().len())
    }

    /// Whether the queue waits for neither an outcome nor a timer.
    pub(super) fn is_ready(&self) -> bool {
        match self.drain {
            Drain::Idle | Drain::Again(_) => !self.pending.is_empty(),
            Drain::Gathering => self.pending.len() > 1,
            Drain::InFlight(_) | Drain::Spacing | Drain::Waiting => false,
        }
    }

    /// Lets a new queue's message wait for the next, for at most [`GATHER_MS`].
    pub(super) fn gather(&mut self, builder: &mut StepBuilder<'_>) {
        self.wait(Drain::Gathering, GATHER_MS, builder);
    }

    fn wait(&mut self, drain: Drain, delay_ms: u64, builder: &mut StepBuilder<'_>) {
        self.drain = drain;
        builder.set_timer(TimerId::Drain(self.conversation_id), builder.now_ms + delay_ms);
    }

    /// Handles the drain timer.
    pub(super) fn timer(&mut self) {
        match self.drain {
            Drain::Spacing => self.drain = Drain::Again(SendMode::Retry),
            Drain::Gathering | Drain::Waiting => self.drain = Drain::Idle,
            Drain::Idle | Drain::InFlight(_) | Drain::Again(_) => {}
        }
    }

    /// Cancels any delay.
    pub(super) fn wake(&mut self, builder: &mut StepBuilder<'_>) {
        if matches!(self.drain, Drain::Gathering | Drain::Spacing | Drain::Waiting) {
            self.drain = Drain::Idle;
            builder.cancel_timer(TimerId::Drain(self.conversation_id));
        }
    }

    /// Ends the drain and forgets the bundle. Its messages stay pending.
    fn reset(&mut self, builder: &mut StepBuilder<'_>) {
        self.wake(builder);
        (self.drain, self.bundle) = (Drain::Idle, None);
    }

    /// Transmits the bundle. A drain begins with `initial` the first time, then with `retry`.
    pub(super) fn attempt(
        &mut self,
        attempt: AttemptId,
        instance: RouterInstanceId,
        builder: &mut StepBuilder<'_>,
    ) {
        self.wake(builder);
        let Some(bundle) = &self.bundle else { return };
        let mut mode = SendMode::Retry;
        let mut messages = Vec::new();
        for message in self.pending.iter_mut().take(bundle.carriers().len()) {
            if message.attempt() {
                mode = SendMode::Initial;
                builder.commit(BeginOutbound {
                    conversation_id: self.conversation_id,
                    outbound_sequence: message.sequence(),
                    outbound_id: message.id(),
                });
            }
            messages.push(message.signed().clone());
        }
        match self.drain {
            Drain::Again(again) => mode = again,
            _ => self.attempts = 1,
        }
        self.unconfirmed_since_ms.get_or_insert(builder.now_ms);
        self.drain = Drain::InFlight(Flight {
            attempt,
            since_ms: builder.now_ms,
            mode,
        });
        builder.effect(Effect::Transmit(Box::new(Transmit {
            attempt,
            mode,
            expected_router_instance_id: instance,
            conversation_id: self.conversation_id,
            envelopes: bundle.envelopes().to_vec(),
            messages,
            carriers: bundle.carriers().to_vec(),
        })));
    }

    /// Handles the outcome of the attempt in flight. After [`Drained::Stored`], call [`complete`](Self::complete).
    pub(super) fn outcome(
        &mut self,
        instance: RouterInstanceId,
        outcome: &SendOutcome,
        builder: &mut StepBuilder<'_>,
    ) -> Result<Drained, Fatal> {
        let Some(Flight { mode, .. }) = self.flight() else {
            return Ok(Drained::GoesOn);
        };
        let breach = |index: usize, what| {
            Err(Fatal::RouterContract {
                outbound_id: self.pending[index].id(),
                what,
            })
        };
        let has_attempts = self.attempts < SEND_ATTEMPTS_MAX;
        let has_several = self.bundled() > 1;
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
                for index in 0..self.bundled() {
                    if digests.get(index) != Some(&self.pending[index].signed().digest()) {
                        return breach(index, RouterFault::OtherDigest);
                    }
                }
                return Ok(Drained::Stored);
            }
            // The operator's limit for one publish may be lower than ours.
            (SendOutcome::MessageInvalid, _) if has_several => self.split(builder),
            (SendOutcome::MessageInvalid, _) => return breach(0, RouterFault::MessageInvalid),
            (SendOutcome::IdempotencyConflict, SendMode::Initial) => {
                self.drain = Drain::Again(SendMode::Retry)
            }
            (SendOutcome::IdempotencyConflict, SendMode::Retry) => {
                return breach(0, RouterFault::ConflictToRetry);
            }
            (SendOutcome::RetryIdentityUnknown, SendMode::Initial) => {
                return breach(0, RouterFault::IdentityUnknownToInitial);
            }
            (SendOutcome::RetryIdentityUnknown, SendMode::Retry) if has_attempts => {
                self.attempts += 1;
                self.drain = Drain::Again(SendMode::Initial);
            }
            (SendOutcome::TransportFailure, _) if has_attempts => {
                self.attempts += 1;
                self.wait(Drain::Spacing, SEND_ATTEMPT_SPACING_MS, builder);
            }
            (SendOutcome::TransportFailure | SendOutcome::RetryIdentityUnknown, _) => {
                // A proxy's size limit, or a link too slow for the deadline, looks like a lost connection.
                if has_several {
                    self.split(builder);
                }
                let delay_ms = reconnect_delay(self.failures, builder.randomness);
                self.wait(Drain::Waiting, delay_ms, builder);
                self.failures = self.failures.saturating_add(1);
                return Ok(Drained::RanOut);
            }
            // The engine first handles the new instance, and then decides whether to send again.
            (SendOutcome::RouterRestarted { .. }, _) => self.drain = Drain::Idle,
        }
        Ok(Drained::GoesOn)
    }

    /// Makes the bundle's messages go one by one.
    fn split(&mut self, builder: &mut StepBuilder<'_>) {
        for index in 0..self.bundled() {
            self.pending[index].split_off();
        }
        self.reset(builder);
    }

    /// Removes the bundle's messages, because the Router has stored them.
    pub(super) fn complete(&mut self, builder: &mut StepBuilder<'_>) {
        for _ in 0..self.bundled() {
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
