//! Sends envelopes to the Router and retries them ("Direct packets and Router envelopes", 1 to 5). Start at `outcome`.
//!
//! Each conversation has its own queue, in stored order, with at most one envelope in flight. So a conversation's
//! messages stay in order, and no conversation waits for another.
//!
//! A drain is a series of at most [`SEND_ATTEMPTS_MAX`] attempts to send one envelope. An unknown outcome or a lost
//! retry identity uses up an attempt. A conflict on an `initial` does not, because the following `retry` resolves it.
//! If the attempts run out, the envelope stays pending and the next drain begins with `retry`.

use std::collections::{BTreeSet, VecDeque};

use conclave_crypto::{AgentId, EncodedSignedMessage, MessageId, RouterInstanceId, SignedMessageDigest};
use litemap::LiteMap;

use super::effect::{Effect, SendMode, Transmit};
use super::error::{Fatal, RouterFault};
use super::input::{SendOutcome, TimerId};
use super::step_builder::StepBuilder;
use super::text::message_text;
use super::timing::{SEND_ATTEMPT_SPACING_MS, SEND_ATTEMPTS_MAX, reconnect_delay};
use crate::binding::Publication;
use crate::membership::Membership;
use crate::store::rows::{Disposition, OutboundRow};
use crate::store::transition::{BeginOutbound, CompleteOutbound, DiscardOutbound};
use crate::values::ConversationId;

/// A signed envelope that the Router has not confirmed yet.
#[derive(Clone, Debug)]
pub(super) struct Envelope {
    pub(super) sequence: u64,
    pub(super) outbound_id: MessageId,
    pub(super) digest: SignedMessageDigest,
    pub(super) message: EncodedSignedMessage,
    /// Whether invitations are published with the message.
    pub(super) invites: bool,
    /// What is published; empty until the first drain begins.
    pub(super) publications: Vec<Publication>,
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

/// The send state of a queue's first envelope.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Drain {
    /// The queue is empty or ready to send.
    #[default]
    Idle,
    /// An attempt waits for its outcome.
    InFlight { mode: SendMode, attempts: u32 },
    /// The next attempt of this drain waits for its timer.
    Spacing { attempts: u32 },
    /// The next drain waits for its timer.
    Waiting,
}

/// The state of a drain after a send outcome.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Drained {
    /// The drain continues or has finished.
    GoesOn,
    /// The drain ran out of attempts: the Router is unreachable for now.
    RanOut,
}

#[derive(Clone, Debug, Default)]
struct Queue {
    pending: VecDeque<Envelope>,
    drain: Drain,
    /// Drains in a row that ran out of attempts.
    failures: u32,
}

/// The pending envelopes of all conversations.
#[derive(Clone, Debug, Default)]
pub(super) struct Outbox {
    queues: LiteMap<ConversationId, Queue>,
    /// Envelopes that were pending when recovery began; they wait for its end. Recovery's own messages use `queues`.
    retained: LiteMap<ConversationId, VecDeque<Envelope>>,
    /// Envelopes that were in flight when recovery began. They are not sent again until that attempt's outcome arrives,
    /// or it would be mistaken for the new attempt's. At most one entry per unfinished attempt.
    interrupted: BTreeSet<MessageId>,
}

impl Outbox {
    /// Appends an envelope to its conversation's queue.
    pub(super) fn push(&mut self, conversation: ConversationId, envelope: Envelope) {
        self.queues
            .entry(conversation)
            .or_default()
            .pending
            .push_back(envelope);
    }

    /// The envelope that a conversation sends next.
    pub(super) fn first(&self, conversation: &ConversationId) -> Option<&Envelope> {
        self.queues.get(conversation)?.pending.front()
    }

    pub(super) fn first_mut(&mut self, conversation: &ConversationId) -> Option<&mut Envelope> {
        self.queues.get_mut(conversation)?.pending.front_mut()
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
            if let (Drain::InFlight { .. }, Some(first)) = (queue.drain, queue.pending.front()) {
                self.interrupted.insert(first.outbound_id);
            }
            if matches!(queue.drain, Drain::Spacing { .. } | Drain::Waiting) {
                builder.cancel_timer(TimerId::Drain(conversation));
            }
            queue.drain = Drain::Idle;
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

    /// Returns true if recovery interrupted this attempt. Then its outcome is ignored, and the envelope may be sent
    /// again.
    pub(super) fn settle(&mut self, outbound_id: &MessageId) -> bool {
        self.interrupted.remove(outbound_id)
    }

    /// Whether a drain of the queue's first envelope can start.
    fn is_ready(&self, queue: &Queue) -> bool {
        let first = queue.pending.front();
        queue.drain == Drain::Idle
            && first.is_some_and(|first| !self.interrupted.contains(&first.outbound_id))
    }

    /// Returns the conversations that can start a drain.
    pub(super) fn to_begin(&self) -> Vec<ConversationId> {
        let ready = self.queues.iter().filter(|(_, queue)| self.is_ready(queue));
        ready.map(|(id, _)| *id).collect()
    }

    /// Starts sending a conversation's first queued envelope. The mode is `initial` the first time, then `retry`.
    pub(super) fn begin(
        &mut self,
        membership: &Membership,
        instance: RouterInstanceId,
        builder: &mut StepBuilder<'_>,
    ) {
        let conversation = *membership.conversation_id();
        let is_ready = self
            .queues
            .get(&conversation)
            .is_some_and(|queue| self.is_ready(queue));
        let Some(queue) = self.queues.get_mut(&conversation).filter(|_| is_ready) else {
            return;
        };
        let Some(first) = queue.pending.front_mut() else {
            return;
        };
        let mode = if first.attempted {
            SendMode::Retry
        } else {
            SendMode::Initial
        };
        if !first.attempted {
            first.attempted = true;
            builder.commit(BeginOutbound {
                outbound_sequence: first.sequence,
                outbound_id: first.outbound_id,
            });
        }
        queue.attempt(mode, 1, membership, instance, builder);
    }

    /// Handles the drain timer: starts the next attempt, or lets the next drain begin.
    pub(super) fn timer(
        &mut self,
        membership: &Membership,
        instance: RouterInstanceId,
        builder: &mut StepBuilder<'_>,
    ) {
        let conversation = *membership.conversation_id();
        let Some(queue) = self.queues.get_mut(&conversation) else {
            return;
        };
        match queue.drain {
            Drain::Spacing { attempts } => {
                queue.attempt(SendMode::Retry, attempts, membership, instance, builder)
            }
            Drain::Waiting => queue.drain = Drain::Idle,
            Drain::Idle | Drain::InFlight { .. } => {}
        }
    }

    /// Cancels all retry delays, because the transport has reconnected to the Router.
    pub(super) fn wake(&mut self, builder: &mut StepBuilder<'_>) {
        for (conversation, queue) in &mut self.queues {
            if matches!(queue.drain, Drain::Spacing { .. } | Drain::Waiting) {
                queue.drain = Drain::Idle;
                builder.cancel_timer(TimerId::Drain(*conversation));
            }
        }
    }

    /// Returns the conversation that has this envelope in flight.
    pub(super) fn conversation_of(&self, outbound_id: &MessageId) -> Option<ConversationId> {
        let in_flight = |queue: &Queue| {
            matches!(queue.drain, Drain::InFlight { .. })
                && queue
                    .pending
                    .front()
                    .is_some_and(|first| first.outbound_id == *outbound_id)
        };
        self.queues
            .iter()
            .find(|(_, queue)| in_flight(queue))
            .map(|(conversation, _)| *conversation)
    }

    /// Handles the outcome of the conversation's in-flight envelope.
    pub(super) fn outcome(
        &mut self,
        membership: &Membership,
        instance: RouterInstanceId,
        outcome: SendOutcome,
        builder: &mut StepBuilder<'_>,
    ) -> Result<Drained, Fatal> {
        let conversation = *membership.conversation_id();
        let Some(queue) = self.queues.get_mut(&conversation) else {
            return Ok(Drained::GoesOn);
        };
        let Drain::InFlight { mode, attempts } = queue.drain else {
            return Ok(Drained::GoesOn);
        };
        let Some(first) = queue.pending.front() else {
            return Ok(Drained::GoesOn);
        };
        let breach = |what| Fatal::RouterContract {
            outbound_id: first.outbound_id,
            what,
        };
        match (outcome, mode) {
            (
                SendOutcome::Accepted {
                    router_instance_id,
                    digest,
                },
                _,
            ) => {
                if router_instance_id != instance {
                    return Err(breach(RouterFault::OtherInstance));
                }
                if digest != first.digest {
                    return Err(breach(RouterFault::OtherDigest));
                }
                builder.commit(CompleteOutbound {
                    outbound_sequence: first.sequence,
                    outbound_id: first.outbound_id,
                });
                queue.pending.pop_front();
                queue.drain = Drain::Idle;
                queue.failures = 0;
            }
            (SendOutcome::MessageInvalid, _) => return Err(breach(RouterFault::MessageInvalid)),
            (SendOutcome::IdempotencyConflict, SendMode::Initial) => {
                queue.attempt(SendMode::Retry, attempts, membership, instance, builder);
            }
            (SendOutcome::IdempotencyConflict, SendMode::Retry) => {
                return Err(breach(RouterFault::ConflictToRetry));
            }
            (SendOutcome::RetryIdentityUnknown, SendMode::Initial) => {
                return Err(breach(RouterFault::IdentityUnknownToInitial));
            }
            (SendOutcome::RetryIdentityUnknown, SendMode::Retry) if attempts < SEND_ATTEMPTS_MAX => {
                queue.attempt(SendMode::Initial, attempts + 1, membership, instance, builder);
            }
            (SendOutcome::TransportFailure, _) if attempts < SEND_ATTEMPTS_MAX => {
                queue.drain = Drain::Spacing {
                    attempts: attempts + 1,
                };
                builder.set_timer(
                    TimerId::Drain(conversation),
                    builder.now_ms + SEND_ATTEMPT_SPACING_MS,
                );
            }
            (SendOutcome::TransportFailure | SendOutcome::RetryIdentityUnknown, _) => {
                queue.drain = Drain::Waiting;
                let at_ms = builder.now_ms + reconnect_delay(queue.failures, builder.randomness);
                queue.failures = queue.failures.saturating_add(1);
                builder.set_timer(TimerId::Drain(conversation), at_ms);
                return Ok(Drained::RanOut);
            }
            // The engine first handles the new instance, and then decides whether to send again.
            (SendOutcome::RouterRestarted { .. }, _) => queue.drain = Drain::Idle,
        }
        Ok(Drained::GoesOn)
    }
}

impl Queue {
    /// Transmits the first envelope.
    fn attempt(
        &mut self,
        mode: SendMode,
        attempts: u32,
        membership: &Membership,
        expected_router_instance_id: RouterInstanceId,
        builder: &mut StepBuilder<'_>,
    ) {
        let Some(first) = self.pending.front() else { return };
        self.drain = Drain::InFlight { mode, attempts };
        builder.effect(Effect::Transmit(Box::new(Transmit {
            outbound_id: first.outbound_id,
            mode,
            expected_router_instance_id,
            conversation_id: *membership.conversation_id(),
            envelopes: first.publications.clone(),
            digest: first.digest,
            message: Some(first.message.clone()),
        })));
    }
}
