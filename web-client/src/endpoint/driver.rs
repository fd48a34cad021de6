//! The engine's event loop: handles a batch of messages, commits once, then runs the effects. Start at
//! `Driver::run`.
//!
//! Effects run only after their step is committed, so nothing is sent before it is durable. A failed commit
//! leaves the engine's in-memory state ahead of the store, so it ends the endpoint, which must then be
//! reopened.

use std::cell::RefCell;
use std::collections::HashMap;
use std::ops::ControlFlow;
use std::rc::Rc;

use conclave_conversation::engine::{
    ConsentChoice, DeliveredEnvelope, Effect, Engine, EngineStep, Input, PublishAttempt, ReadId, RequestId,
    SendError, SendOutcome, SendRequest, StepBatch, StepContext, TimerId,
};
use conclave_conversation::store::RowRead;
use conclave_conversation::values::{ConversationId, DeliveryToken, PostId};
use conclave_crypto::{AgentCard, AgentId, AgentName};
use futures_channel::{mpsc, oneshot};
use futures_util::StreamExt as _;
use gloo_timers::callback::Timeout;

use super::arrival_times::RecentArrivalTimes;
use super::deployment_check::DeploymentCheck;
use super::endpoint_handle::SharedState;
use super::idle_state::LastReceivedTimes;
use super::invitations::changes_invitations;
use super::pending_calls::{PendingCalls, PendingSend, fatal_failure, send_failure};
use super::registry::RegistryClient;
use super::timers::{Timers, is_overdue_from_sleep};
use super::view_events::{ViewChange, view_changes};
use super::waiting_invitations::WaitingInvitations;
use crate::error_codes::Code;
use crate::event_observer::Observer;
use crate::failure::{Failure, corrupt_failure};
use crate::platform::{BrowserRandomness, TaskScope, now_ms, reply};
use crate::store::HostStore;
use crate::transport::{FeedEvent, FeedSubscription, Transport, failure_reason, publish};

/// The maximum number of messages per batch, which bounds the latency that batching adds to the first
/// message.
const BATCH_MAX: usize = 64;

/// How long the driver works before yielding to the event loop, in milliseconds. In the worst case, one task
/// takes twice this long, plus the time to handle one message.
const SLICE_MS: u64 = 12;

/// The idle time, in milliseconds, after which the driver assumes that it is in a new event loop task and
/// resets its time slice.
const NEW_TASK_MS: u64 = 100;

/// A message in the driver's queue.
pub(super) enum DriverMessage {
    /// An input to pass directly to the engine.
    Input(Input),
    /// The browser's timer has fired, so the earliest of the engine's timers may be due.
    Alarm,
    /// The page has woken up or its network has changed, so the timers and the connection need checking.
    Wake,
    /// An event from the subscription: envelopes have arrived, or the connection state has changed.
    Feed(FeedEvent),
    /// An envelope received from the subscription.
    Envelope(Box<DeliveredEnvelope>),
    /// The host application's decision about an agent or an invitation. The reply is sent once the decision
    /// is persisted.
    Choose(Box<ConsentChoice>, oneshot::Sender<Result<(), Failure>>),
    /// A request to delete the direct conversation with an agent. The reply is sent once all its rows are
    /// deleted.
    Forget(AgentName, Option<Box<AgentCard>>, oneshot::Sender<()>),
    /// A request to send a post.
    Send(SendRequest, PendingSend),
    /// The host application's acknowledgement of a delivery.
    Acknowledge(DeliveryToken, oneshot::Sender<Result<(), Failure>>),
    /// A closure to run in the driver's loop, typically to read the engine's state.
    Query(Box<dyn FnOnce(&mut Driver)>),
    /// Like `Query`, but it forces no commit, so the engine may be ahead of the store.
    Peek(Box<dyn FnOnce(&Driver)>),
    /// A failure outside the driver that must end the endpoint.
    Ended(Failure),
    /// A request to close the endpoint.
    Close,
}

/// The sending end of the driver's queue.
#[derive(Clone)]
pub(super) struct DriverSender(pub(super) mpsc::UnboundedSender<DriverMessage>);

impl DriverSender {
    /// Queues a message for the driver. If the driver has ended, the message is dropped, which cancels its
    /// reply channel.
    pub(super) fn send(&self, message: DriverMessage) {
        #[expect(clippy::let_underscore_must_use, reason = "the driver has ended")]
        let _ = self.0.unbounded_send(message);
    }
}

/// The endpoint's event loop, which owns the engine and connects it to the store, the network and the host
/// application.
pub(super) struct Driver {
    pub(super) engine: Engine,
    /// The transitions and effects accumulated since the last commit.
    pub(super) batch: StepBatch,
    pub(super) store: Rc<HostStore>,
    pub(super) transport: Transport,
    pub(super) registry: Rc<RegistryClient>,
    pub(super) deployment_check: DeploymentCheck,
    pub(super) shared: Rc<SharedState>,
    pub(super) observer: Observer,
    pub(super) recent_times: RecentArrivalTimes,
    pub(super) scope: TaskScope,
    pub(super) inbox: DriverSender,
    pub(super) feeds: Rc<FeedSubscription>,
    /// The invitations that have been reported to the host application as awaiting a decision.
    pub(super) waiting_invitations: WaitingInvitations,
    /// A cache of conversation ids by canonical address, filled as the host application queries stored
    /// conversations.
    pub(super) ids_by_address: RefCell<HashMap<String, ConversationId>>,
    pub(super) local_id: AgentId,
    pub(super) local_name: AgentName,
    pub(super) pending: PendingCalls,
    pub(super) traffic: LastReceivedTimes,
    pub(super) timers: Timers,
    /// The earliest timer deadline, and the browser timeout that is set for it.
    pub(super) alarm: Option<(u64, Timeout)>,
}

impl Driver {
    /// Runs the event loop until the endpoint is closed or fails, then rejects every pending call.
    pub(super) async fn run(mut self, messages: mpsc::UnboundedReceiver<DriverMessage>) {
        let failure = self.run_batches(messages).await.err();
        self.pending.fail_all(failure.as_ref());
        self.shared.failure.replace(failure.clone());
        self.shared.deliveries.borrow_mut().close();
        // Cancel the tasks that use the store before closing it, so that the next store owner finds it
        // unused.
        drop(self.scope);
        self.store.close();
        self.observer.on_closed(failure.into());
    }

    async fn run_batches(
        &mut self,
        mut messages: mpsc::UnboundedReceiver<DriverMessage>,
    ) -> Result<(), Failure> {
        // The time spent working since the last yield. It accumulates across batches, because awaiting a
        // message does not always yield to the event loop.
        let mut busy_ms = 0;
        loop {
            let mut first = self.next_ready_message(&mut messages);
            if first.is_none() {
                let idle_since_ms = now_ms();
                first = messages.next().await;
                if now_ms().abs_diff(idle_since_ms) >= NEW_TASK_MS {
                    busy_ms = 0;
                }
            }
            if first.is_none() {
                return Ok(());
            }
            let started_ms = now_ms();
            for _ in 0..BATCH_MAX {
                let Some(message) = first.take().or_else(|| self.next_ready_message(&mut messages)) else {
                    break;
                };
                self.check_deployment(&message).await?;
                if matches!(message, DriverMessage::Forget(..)) {
                    self.commit().await?;
                }
                if self.on_message(message)?.is_break() {
                    self.commit().await?;
                    // The changes are already durable in the store's journal, so failing to flush them to the
                    // tables loses nothing.
                    if let Err(failure) = self.store.flush().await {
                        self.observer.log_failure("flushing the journal", failure.into());
                    }
                    return Ok(());
                }
                if now_ms().abs_diff(started_ms) >= SLICE_MS || self.engine.is_cache_overfull() {
                    break;
                }
            }
            // A commit that writes to the store resumes in a later event loop task, so it counts as a yield.
            let step = self.end_batch();
            busy_ms = if step.transitions.is_empty() {
                busy_ms + now_ms().abs_diff(started_ms)
            } else {
                0
            };
            self.commit_step(step).await?;
            self.evict_overflow().await?;
            if busy_ms >= SLICE_MS {
                busy_ms = 0;
                self.observer.next_task().await;
            }
        }
    }

    /// Returns the next message that is available without waiting. Envelopes have the lowest priority, so
    /// that a flood does not delay the host's calls, and a new Router instance is handled before its
    /// envelopes.
    fn next_ready_message(
        &self,
        messages: &mut mpsc::UnboundedReceiver<DriverMessage>,
    ) -> Option<DriverMessage> {
        messages
            .try_recv()
            .ok()
            .or_else(|| self.feeds.take().map(DriverMessage::Envelope))
    }

    /// Persists all accumulated transitions, then runs their effects.
    pub(super) async fn commit(&mut self) -> Result<(), Failure> {
        self.batch.force_commit();
        let step = self.end_batch();
        self.commit_step(step).await
    }

    fn end_batch(&mut self) -> EngineStep {
        self.batch
            .end(&mut self.engine, engine_context(&mut BrowserRandomness))
    }

    async fn commit_step(&mut self, mut step: EngineStep) -> Result<(), Failure> {
        let have_invitations_changed = changes_invitations(&step);
        let changes = view_changes(&step.transitions);
        if !step.transitions.is_empty() {
            let stored = step.transitions.len() as u32;
            let mut locals = self.build_timestamp_rows(&step);
            locals.extend(self.build_citation_rows(&step));
            self.store
                .apply(std::mem::take(&mut step.transitions), locals)
                .await?;
            self.observer.on_transitions_committed(stored);
        }
        self.report_to_views(&changes, &step);
        for change in &changes {
            if let ViewChange::Record(id, _) = change {
                self.report_history_length(id, true);
            }
        }
        for effect in step.effects {
            self.run_effect(effect)?;
        }
        if have_invitations_changed {
            self.update_contact_statuses();
            self.report_invitations();
            self.observer.topics_changed();
        }
        for responder in self.pending.choices.drain(..) {
            reply(responder, Ok(()));
        }
        self.complete_deletions();
        self.set_alarm();
        Ok(())
    }

    /// Passes an input to the engine, and adds the resulting step to the batch for the next commit.
    pub(super) fn handle_input(&mut self, input: Input) {
        let step = self.step_engine(input);
        self.batch.add(step);
    }

    pub(super) fn step_engine(&mut self, input: Input) -> EngineStep {
        let step =
            self.engine
                .handle_with_unread(input, &*self.feeds, engine_context(&mut BrowserRandomness));
        self.report_ignored(&step);
        step
    }

    fn on_message(&mut self, message: DriverMessage) -> Result<ControlFlow<()>, Failure> {
        match message {
            DriverMessage::Input(input) => {
                if let Input::SendOutcome { outcome, .. } = &input
                    && let Some(reason) = failure_reason(outcome)
                {
                    self.observer.log_publish_failure(reason);
                }
                self.handle_input(input);
            }
            DriverMessage::Alarm => {
                if matches!(self.alarm, Some((at_ms, _)) if is_overdue_from_sleep(at_ms, now_ms())) {
                    self.transport.reconnect_now();
                }
                self.fire_due_timers();
            }
            DriverMessage::Wake => {
                self.transport.reconnect_now();
                self.fire_due_timers();
            }
            DriverMessage::Feed(event) => self.on_feed_event(event)?,
            DriverMessage::Envelope(envelope) => self.on_envelope(envelope),
            DriverMessage::Choose(choice, responder) => {
                self.pending.choices.push(responder);
                self.batch.force_commit();
                self.handle_input(Input::Choice(choice));
            }
            DriverMessage::Forget(name, card, responder) => self.forget(name, card, responder),
            DriverMessage::Send(request, send) => {
                self.pending.sends.insert(request.request_id, send);
                self.handle_input(Input::Send(Box::new(request)));
            }
            DriverMessage::Acknowledge(delivery_token, responder) => {
                self.pending.acknowledgments.push((delivery_token, responder));
                self.handle_input(Input::Acknowledge { delivery_token });
            }
            DriverMessage::Query(query) => {
                // Do not defer the commit, because the host may read the store next and expects it to match
                // the engine's state.
                self.batch.force_commit();
                query(self);
            }
            DriverMessage::Peek(peek) => peek(self),
            DriverMessage::Ended(failure) => return Err(failure),
            DriverMessage::Close => return Ok(ControlFlow::Break(())),
        }
        Ok(ControlFlow::Continue(()))
    }

    fn run_effect(&mut self, effect: Effect) -> Result<(), Failure> {
        match effect {
            Effect::Transmit(transmit) => self.spawn_publish(*transmit),
            Effect::Watch {
                feed,
                topic,
                after,
                reader_id,
            } => self.feeds.watch(feed, &topic, after.unwrap_or(0), reader_id),
            Effect::Unwatch { feed } => self.feeds.unwatch(feed),
            Effect::SetTimer { id, at_ms } => self.timers.set(id, at_ms),
            Effect::CancelTimer { id } => self.timers.cancel(&id),
            Effect::IntentStored {
                request_id,
                conversation_id,
                post_id,
            } => {
                if self
                    .pending
                    .sends
                    .get_mut(&request_id)
                    .is_some_and(PendingSend::on_stored)
                {
                    self.complete_send(request_id, Ok((conversation_id, post_id)));
                }
            }
            Effect::Sent { request_id, result } => {
                self.complete_send(
                    request_id,
                    result.map(|post| (post.conversation_id, post.post_id)),
                );
            }
            Effect::Deliver(delivery) => {
                self.shared.deliveries.borrow_mut().add(delivery);
                self.observer.on_deliveries_available();
            }
            Effect::Acknowledged {
                delivery_token,
                result,
            } => {
                if result.is_ok() {
                    self.shared
                        .deliveries
                        .borrow_mut()
                        .remove_acknowledged(&delivery_token);
                }
                let waiting = &mut self.pending.acknowledgments;
                if let Some(index) = waiting.iter().position(|(token, _)| *token == delivery_token) {
                    let (_, responder) = waiting.remove(index);
                    let failure = |error: conclave_conversation::engine::AcknowledgeError| {
                        Failure::new(Code::NotFound, error)
                    };
                    reply(responder, result.map_err(failure));
                }
            }
            Effect::PostChanged(post) => self.report_post(&post),
            Effect::Preview {
                conversation_id,
                posts,
            } => self.report_post_previews(&conversation_id, &posts),
            Effect::ConversationState {
                conversation_id,
                status,
            } => {
                self.report_new_member_keys(&conversation_id);
                self.report_conversation_status(&conversation_id, status);
            }
            Effect::Read { read_id, reads } => self.spawn_read(read_id, reads),
            Effect::Recovery {
                conversation_id,
                recovery,
            } => self.report_recovery(&conversation_id, recovery.as_ref()),
            Effect::Stalled {
                conversation_id,
                stall,
            } => self.report_stall(&conversation_id, stall.as_ref()),
            // Nothing to do here, because `report_invitations` reports both when an invitation starts waiting
            // and when it stops.
            Effect::InvitationPending { .. } => {}
            Effect::Quota {
                conversation_id,
                exhausted_by,
            } => self.report_quota_status(&conversation_id, exhausted_by),
            Effect::MemberQuotaFull {
                conversation_id,
                agent_id,
            } => self.report_member_quota_full(&conversation_id, agent_id),
            Effect::Cache(event) => self.on_cache_event(event),
            Effect::Fatal { reason } => return Err(fatal_failure(&reason)),
        }
        Ok(())
    }

    /// Completes a pending send with its post's id and hash, or with an error. Does nothing if the send
    /// already completed when the post was stored.
    fn complete_send(&mut self, request_id: RequestId, result: Result<(ConversationId, PostId), SendError>) {
        let Some(send) = self.pending.sends.remove(&request_id) else {
            return;
        };
        let response = result
            .map_err(|error| send_failure(&error))
            .and_then(|(id, post_id)| {
                let hash = self.engine.own_post_hash(&id, post_id);
                Ok((
                    post_id,
                    hash.ok_or_else(|| corrupt_failure("a stored post is missing"))?,
                ))
            });
        reply(send.responder, response);
    }

    /// Reads the rows that the engine requested in the background, and queues them as an input. A failed read
    /// ends the endpoint.
    fn spawn_read(&self, read_id: ReadId, reads: Vec<RowRead>) {
        let store = self.store.clone();
        let inbox = self.inbox.clone();
        self.scope.spawn(async move {
            inbox.send(match store.read(reads).await {
                Ok(rows) => DriverMessage::Input(Input::Rows {
                    read_id,
                    rows: Box::new(rows),
                }),
                Err(failure) => DriverMessage::Ended(failure.into()),
            });
        });
    }

    fn spawn_publish(&self, transmit: PublishAttempt) {
        let transport = self.transport.clone();
        let inbox = self.inbox.clone();
        let feeds = self.feeds.clone();
        let attempt = transmit.attempt;
        self.scope.spawn(async move {
            let outcome = match publish(&transport, transmit).await {
                Ok(outcome) => outcome,
                Err(error) => {
                    let detail = error.to_string();
                    return inbox.send(DriverMessage::Feed(FeedEvent::CredentialRejected { detail }));
                }
            };
            if let SendOutcome::RouterRestarted { router_instance_id } = outcome {
                // The subscription may still be connected to the old Router instance, in which case it must
                // reconnect.
                feeds.on_router_instance(router_instance_id);
            }
            inbox.send(DriverMessage::Input(Input::SendOutcome { attempt, outcome }));
        });
    }

    fn fire_due_timers(&mut self) {
        // Force the browser's timer to be set again after the commit, because its clock may have been paused.
        self.alarm = None;
        for id in self.timers.take_due(now_ms()) {
            match id {
                TimerId::Commit => self.batch.force_commit(),
                TimerId::CacheTick => self.tick_cache(),
                _ => self.handle_input(Input::Timer(id)),
            }
        }
    }

    /// Sets the browser's timer for the earliest deadline. Dropping the previous timer cancels it.
    fn set_alarm(&mut self) {
        let next_ms = self.timers.next_ms();
        if next_ms == self.alarm.as_ref().map(|(at_ms, _)| *at_ms) {
            return;
        }
        if next_ms.is_some_and(|at_ms| at_ms <= now_ms()) {
            // The deadline has passed, so bypass the browser's timer, which would cost an extra task and a
            // delay of up to 4 ms.
            self.alarm = None;
            return self.inbox.send(DriverMessage::Alarm);
        }
        self.alarm = next_ms.map(|at_ms| {
            // `setTimeout` fires immediately if the delay overflows an i32.
            let delay_ms = at_ms.saturating_sub(now_ms()).min(i32::MAX as u64) as u32;
            let inbox = self.inbox.clone();
            (
                at_ms,
                Timeout::new(delay_ms, move || inbox.send(DriverMessage::Alarm)),
            )
        });
    }
}

pub(super) fn engine_context(randomness: &mut BrowserRandomness) -> StepContext<'_> {
    StepContext {
        now_ms: now_ms(),
        randomness,
    }
}
