//! Runs the engine: handles a batch of messages, commits once, then runs the effects. Start at `Driver::run`.
//!
//! Effects run only after their step is committed, so nothing is sent before it is durable. A failed commit ends the
//! endpoint: the engine's memory is then ahead of the store, and the endpoint must be reopened.

use std::cell::RefCell;
use std::collections::HashMap;
use std::ops::ControlFlow;
use std::rc::Rc;

use conclave_conversation::engine::{
    Batch, Choice, Context, Delivered, Effect, Engine, Input, ReadId, RequestId, SendError, SendOutcome,
    SendRequest, Step, TimerId, Transmit,
};
use conclave_conversation::store::Read;
use conclave_conversation::values::{ConversationId, DeliveryToken, PostId};
use conclave_crypto::{AgentCard, AgentId, AgentName};
use futures_channel::{mpsc, oneshot};
use futures_util::StreamExt as _;
use gloo_timers::callback::Timeout;

use super::arrivals::RecentTimes;
use super::deployment_check::DeploymentCheck;
use super::handle::Shared;
use super::invitations::changes_invitations;
use super::pending::{Pending, PendingSend, fatal, send_failure};
use super::progress::ProgressTracker;
use super::registry::Registry;
use super::settled::Traffic;
use super::timers::{Timers, has_slept};
use super::view_events::changes_of;
use super::waiting_invitations::WaitingInvitations;
use crate::codes::Code;
use crate::failure::{Failure, corrupt};
use crate::observer::Observer;
use crate::platform::{BrowserRandomness, Scope, now_ms, reply};
use crate::store::HostStore;
use crate::transport::{FeedEvent, Feeds, Transport, publish, why_not_accepted};

/// The maximum number of messages per batch. Limits how long the first message waits for the last.
const BATCH_MAX: usize = 64;

/// How long the driver works before it yields, in milliseconds. One task of the event loop can take twice as long, plus one message.
const SLICE_MS: u64 = 12;

/// After a wait of this many milliseconds the thread is in a new task, so earlier work is no reason to yield.
const NEW_TASK_MS: u64 = 100;

/// A message in the driver's queue.
pub(super) enum Message {
    /// An input of the engine.
    Input(Input),
    /// The earliest of the engine's timers may be due.
    Alarm,
    /// The page woke up or its network changed: check the timers and the connection.
    Wake,
    /// The feed received envelopes, or its connection changed.
    Feed(FeedEvent),
    /// An envelope that was taken from the feed.
    Envelope(Box<Delivered>),
    /// The host decides about an agent or an invitation. It is answered when that is stored.
    Choose(Box<Choice>, oneshot::Sender<Result<(), Failure>>),
    /// The host deletes a direct conversation. It is answered when all rows are gone.
    Forget(AgentName, Option<Box<AgentCard>>, oneshot::Sender<()>),
    /// The host sends a post.
    Send(SendRequest, PendingSend),
    /// The host accepted a delivery.
    Acknowledge(DeliveryToken, oneshot::Sender<Result<(), Failure>>),
    /// The host reads from the engine.
    Query(Box<dyn FnOnce(&mut Driver)>),
    /// A failure outside the driver ends the endpoint.
    Ended(Failure),
    /// The host closes the endpoint.
    Close,
}

/// The sending end of the driver's queue.
#[derive(Clone)]
pub(super) struct Inbox(pub(super) mpsc::UnboundedSender<Message>);

impl Inbox {
    /// Queues a message. If the driver has ended, the message is dropped, which cancels any wait for its answer.
    pub(super) fn send(&self, message: Message) {
        #[expect(clippy::let_underscore_must_use, reason = "the driver has ended")]
        let _ = self.0.unbounded_send(message);
    }
}

/// The engine and everything it is connected to.
pub(super) struct Driver {
    pub(super) engine: Engine,
    /// The transitions and effects since the last commit.
    pub(super) batch: Batch,
    pub(super) store: Rc<HostStore>,
    pub(super) transport: Transport,
    pub(super) registry: Rc<Registry>,
    pub(super) deployment_check: DeploymentCheck,
    pub(super) shared: Rc<Shared>,
    pub(super) observer: Observer,
    pub(super) progress: ProgressTracker,
    pub(super) recent_times: RecentTimes,
    pub(super) scope: Scope,
    pub(super) inbox: Inbox,
    pub(super) feeds: Rc<Feeds>,
    /// The invitations that were reported as waiting.
    pub(super) waiting_invitations: WaitingInvitations,
    /// The stored conversations that the host has asked for, by address.
    pub(super) located: RefCell<HashMap<String, ConversationId>>,
    pub(super) local_id: AgentId,
    pub(super) local_name: AgentName,
    pub(super) pending: Pending,
    pub(super) traffic: Traffic,
    pub(super) timers: Timers,
    /// The browser's timer for the earliest deadline, and that deadline.
    pub(super) alarm: Option<(u64, Timeout)>,
}

impl Driver {
    /// Runs until the endpoint is closed or fails, then answers every waiting call.
    pub(super) async fn run(mut self, messages: mpsc::UnboundedReceiver<Message>) {
        let failure = self.run_batches(messages).await.err();
        self.pending.fail_all(failure.as_ref());
        self.shared.failure.replace(failure.clone());
        self.shared.deliveries.borrow_mut().close();
        // Cancel the tasks that use the store, then close it: the next owner must find it free.
        drop(self.scope);
        self.store.close();
        self.observer.closed(failure.into());
    }

    async fn run_batches(&mut self, mut messages: mpsc::UnboundedReceiver<Message>) -> Result<(), Failure> {
        // The work since the last yield. Awaiting a message does not always end the event loop's task.
        let mut busy_ms = 0;
        loop {
            let mut first = self.next_ready(&mut messages);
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
                let Some(message) = first.take().or_else(|| self.next_ready(&mut messages)) else {
                    break;
                };
                self.check_deployment(&message).await?;
                if matches!(message, Message::Forget(..)) {
                    self.commit().await?;
                }
                if self.on_message(message)?.is_break() {
                    self.commit().await?;
                    // The journal is durable already, so a failure loses nothing.
                    if let Err(failure) = self.store.flush().await {
                        self.observer.log_failure("flushing the journal", failure.into());
                    }
                    return Ok(());
                }
                if now_ms().abs_diff(started_ms) >= SLICE_MS || self.engine.is_cache_overfull() {
                    break;
                }
            }
            // A commit that writes waits for the store in a later task.
            let step = self.end_batch();
            busy_ms = if step.transitions.is_empty() {
                busy_ms + now_ms().abs_diff(started_ms)
            } else {
                0
            };
            self.carry_out(step).await?;
            self.evict_overflow().await?;
            if busy_ms >= SLICE_MS {
                busy_ms = 0;
                self.observer.next_task().await;
            }
        }
    }

    /// Envelopes come last. So a flood does not delay the host, and a new Router instance is handled before its envelopes.
    fn next_ready(&self, messages: &mut mpsc::UnboundedReceiver<Message>) -> Option<Message> {
        messages
            .try_recv()
            .ok()
            .or_else(|| self.feeds.take().map(Message::Envelope))
    }

    /// Stores all collected transitions, then runs their effects.
    pub(super) async fn commit(&mut self) -> Result<(), Failure> {
        self.batch.hurry();
        let step = self.end_batch();
        self.carry_out(step).await
    }

    fn end_batch(&mut self) -> Step {
        self.batch.end(&mut self.engine, context(&mut BrowserRandomness))
    }

    async fn carry_out(&mut self, mut step: Step) -> Result<(), Failure> {
        let have_invitations_changed = changes_invitations(&step);
        let new_posts = self.progress.see_transitions(&step.transitions);
        let changes = changes_of(&step.transitions);
        if !step.transitions.is_empty() {
            let stored = step.transitions.len() as u32;
            let times = self.time_rows(&step);
            self.store
                .apply(std::mem::take(&mut step.transitions), times)
                .await?;
            self.observer.stored(stored);
        }
        self.report_to_views(&changes, &step);
        for post in &new_posts {
            self.report_new_members(&post.0);
            self.report_replaced_notice(post, &step.effects);
            self.report_post(post);
        }
        for effect in step.effects {
            self.run_effect(effect)?;
        }
        for post in self.progress.signing_changes(&self.engine) {
            self.report_post(&post);
        }
        if have_invitations_changed {
            self.update_standings();
            self.report_invitations();
            self.observer.topics_changed();
        }
        for answer in self.pending.choices.drain(..) {
            reply(answer, Ok(()));
        }
        self.answer_deletions();
        self.set_alarm();
        Ok(())
    }

    /// Gives the engine an input, and collects its output for the next commit.
    pub(super) fn handle(&mut self, input: Input) {
        let step = self.step(input);
        self.batch.add(step);
    }

    pub(super) fn step(&mut self, input: Input) -> Step {
        let step = self
            .engine
            .handle_before(input, &*self.feeds, context(&mut BrowserRandomness));
        self.report_ignored(&step);
        step
    }

    fn on_message(&mut self, message: Message) -> Result<ControlFlow<()>, Failure> {
        match message {
            Message::Input(input) => {
                if let Input::SendOutcome { outcome, .. } = &input
                    && let Some(reason) = why_not_accepted(outcome)
                {
                    self.observer.log_publish_failure(reason);
                }
                self.handle(input);
            }
            Message::Alarm => {
                if matches!(self.alarm, Some((at_ms, _)) if has_slept(at_ms, now_ms())) {
                    self.transport.reconnect_now();
                }
                self.fire_due_timers();
            }
            Message::Wake => {
                self.transport.reconnect_now();
                self.fire_due_timers();
            }
            Message::Feed(event) => self.on_feed_event(event)?,
            Message::Envelope(envelope) => self.on_envelope(envelope),
            Message::Choose(choice, answer) => {
                self.pending.choices.push(answer);
                self.batch.hurry();
                self.handle(Input::Choice(choice));
            }
            Message::Forget(name, card, answer) => self.forget(name, card, answer),
            Message::Send(request, send) => {
                self.pending.sends.insert(request.request_id, send);
                self.handle(Input::Send(Box::new(request)));
            }
            Message::Acknowledge(delivery_token, answer) => {
                self.pending.acknowledgments.push((delivery_token, answer));
                self.handle(Input::Acknowledge { delivery_token });
            }
            Message::Query(query) => {
                // The host may read the store next, and must find there what the engine knows.
                self.batch.hurry();
                query(self);
            }
            Message::Ended(failure) => return Err(failure),
            Message::Close => return Ok(ControlFlow::Break(())),
        }
        Ok(ControlFlow::Continue(()))
    }

    fn run_effect(&mut self, effect: Effect) -> Result<(), Failure> {
        match effect {
            Effect::Transmit(transmit) => self.transmit(*transmit),
            Effect::Watch {
                feed,
                topic,
                after,
                reading,
            } => self.feeds.watch(feed, &topic, after.unwrap_or(0), reading),
            Effect::Unwatch { feed } => self.feeds.unwatch(feed),
            Effect::SetTimer { id, at_ms } => self.timers.set(id, at_ms),
            Effect::CancelTimer { id } => self.timers.cancel(&id),
            Effect::Bound {
                request_id,
                conversation_id,
                post_id,
            } => {
                if self
                    .pending
                    .sends
                    .get_mut(&request_id)
                    .is_some_and(PendingSend::on_bound)
                {
                    self.answer_send(request_id, Ok((conversation_id, post_id)));
                }
            }
            Effect::Sent { request_id, result } => {
                self.answer_send(
                    request_id,
                    result.map(|post| (post.conversation_id, post.post_id)),
                );
            }
            Effect::Deliver(delivery) => {
                self.shared.deliveries.borrow_mut().add(delivery);
                self.observer.delivered();
            }
            Effect::Acknowledged {
                delivery_token,
                result,
            } => {
                if result.is_ok() {
                    self.shared.deliveries.borrow_mut().acknowledged(&delivery_token);
                }
                let waiting = &mut self.pending.acknowledgments;
                if let Some(index) = waiting.iter().position(|(token, _)| *token == delivery_token) {
                    let (_, answer) = waiting.remove(index);
                    let failure = |error: conclave_conversation::engine::AcknowledgeError| {
                        Failure::new(Code::NotFound, error)
                    };
                    reply(answer, result.map_err(failure));
                }
            }
            Effect::Notice(intent) => {
                if let Some(post) = self.progress.see_notice(&intent) {
                    self.report_post(&post);
                }
            }
            Effect::Preview {
                conversation_id,
                posts,
            } => self.report_preview(&conversation_id, &posts),
            Effect::Progress {
                conversation_id,
                author_agent_id,
                post_id,
                stage,
            } => {
                let post = (conversation_id, author_agent_id, post_id);
                self.progress.see_stage(&post, stage);
                self.report_post(&post);
            }
            Effect::ConversationState {
                conversation_id,
                status,
            } => self.report_conversation(&conversation_id, status),
            Effect::Read { read_id, reads } => self.read(read_id, reads),
            Effect::Recovery {
                conversation_id,
                recovery,
            } => self.report_recovery(&conversation_id, recovery.as_ref()),
            Effect::Stalled {
                conversation_id,
                stall,
            } => self.report_stall(&conversation_id, stall.as_ref()),
            // `report_invitations` reports the start of a wait together with its end.
            Effect::InvitationWaits { .. } => {}
            Effect::Quota {
                conversation_id,
                used_up_by,
            } => self.report_quota(&conversation_id, used_up_by),
            Effect::MemberFull {
                conversation_id,
                agent_id,
            } => self.report_full_member(&conversation_id, agent_id),
            Effect::Cache(event) => self.on_cache_event(event),
            Effect::Fatal { reason } => return Err(fatal(&reason)),
        }
        Ok(())
    }

    /// Answers a send with its post or its error, unless it was answered when the post was stored.
    fn answer_send(&mut self, request_id: RequestId, result: Result<(ConversationId, PostId), SendError>) {
        let Some(send) = self.pending.sends.remove(&request_id) else {
            return;
        };
        let answer = result
            .map_err(|error| send_failure(&error))
            .and_then(|(id, post_id)| {
                let hash = self.engine.own_post_hash(&id, post_id);
                Ok((post_id, hash.ok_or_else(|| corrupt("a stored post is missing"))?))
            });
        reply(send.answer, answer);
    }

    /// Reads the rows that the engine requested. A failed read ends the endpoint.
    fn read(&self, read_id: ReadId, reads: Vec<Read>) {
        let store = self.store.clone();
        let inbox = self.inbox.clone();
        self.scope.spawn(async move {
            inbox.send(match store.read(reads).await {
                Ok(rows) => Message::Input(Input::Rows {
                    read_id,
                    rows: Box::new(rows),
                }),
                Err(failure) => Message::Ended(failure.into()),
            });
        });
    }

    fn transmit(&self, transmit: Transmit) {
        let transport = self.transport.clone();
        let inbox = self.inbox.clone();
        let feeds = self.feeds.clone();
        let attempt = transmit.attempt;
        self.scope.spawn(async move {
            let outcome = match publish(&transport, transmit).await {
                Ok(outcome) => outcome,
                Err(error) => {
                    let detail = error.to_string();
                    return inbox.send(Message::Feed(FeedEvent::CredentialRefused { detail }));
                }
            };
            if let SendOutcome::RouterRestarted { router_instance_id } = outcome {
                // The stream may still be connected to the old instance.
                feeds.saw_instance(router_instance_id);
            }
            inbox.send(Message::Input(Input::SendOutcome { attempt, outcome }));
        });
    }

    fn fire_due_timers(&mut self) {
        // Set the browser's timer again after the commit, because its clock may have been paused.
        self.alarm = None;
        for id in self.timers.due(now_ms()) {
            match id {
                TimerId::Commit => self.batch.hurry(),
                TimerId::CacheTick => self.tick_cache(),
                _ => self.handle(Input::Timer(id)),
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
            // The browser's timer would cost a task, and a wait of up to 4 ms.
            self.alarm = None;
            return self.inbox.send(Message::Alarm);
        }
        self.alarm = next_ms.map(|at_ms| {
            // `setTimeout` fires at once if the delay does not fit an i32.
            let delay_ms = at_ms.saturating_sub(now_ms()).min(i32::MAX as u64) as u32;
            let inbox = self.inbox.clone();
            (at_ms, Timeout::new(delay_ms, move || inbox.send(Message::Alarm)))
        });
    }
}

pub(super) fn context(randomness: &mut BrowserRandomness) -> Context<'_> {
    Context {
        now_ms: now_ms(),
        randomness,
    }
}
