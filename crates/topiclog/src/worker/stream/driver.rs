//! Performs a session's I/O, moving messages between the state machine, the shards and the client. Start at
//! `run`.
//!
//! A background task continuously drains the shard connections, so that data for a slow client is buffered in
//! the session's bounded queue rather than by the platform. The client side takes response frames and submits
//! requests through [`RequestSender`]. Both sides share one cell. Dropping the client side closes all shard
//! connections directly, because the task may never be polled again.

mod eviction;
mod requests;
mod shard_links;

use std::{
    collections::VecDeque,
    future::{Future, poll_fn},
    pin::Pin,
    rc::Rc,
    task::{Context, Poll, Waker},
};

use bytes::Bytes;
use conclave_envelope::request::SubscribeStaticPlan;
use conclave_grpc_web::Status;
use futures_util::{
    future::{Either, select},
    stream::{FuturesUnordered, Stream as _},
};

use super::{
    StreamSession,
    memory_accounting::SessionMemory,
    rate_limit_charges::{RateLimitTimers, StreamRateLimitCharges},
    state_machine::{STALL_CHECK_MS, Session},
    timer::{Timer, start_timer},
};
use crate::{
    Configuration,
    messages::routing::ShardRouting,
    platform::{CallError, Platform, ShardStream as _},
};
use eviction::SharedStateCell;
pub use requests::RequestSender;
pub use shard_links::ShardLinks;

/// Maximum concurrent attempts to connect to shards. The production runtime allows only six requests to wait
/// for response headers at a time.
const CONCURRENT_CONNECTS: usize = 6;
/// Maximum messages received from one shard per poll, so that the other shards get a turn.
const MESSAGES_PER_POLL: usize = 64;
/// How long a static stream may take to start, in milliseconds.
const START_DEADLINE_MS: u32 = 10_000;

/// A future that resolves with the status that ends its stream.
type EndCondition = Pin<Box<dyn Future<Output = Status>>>;
type ConnectFuture<U> = Pin<Box<dyn Future<Output = (usize, Result<U, CallError>)>>>;

/// The connection to one shard. Messages are buffered until it is open.
enum LinkState<U> {
    Opening(Vec<Vec<u8>>),
    Open(U),
}

struct SharedState<P: Platform> {
    platform: P,
    session: Session,
    /// The connections to shards, indexed by link index.
    links: Vec<LinkState<P::Upstream>>,
    /// The connections that have yet to be attempted, as `(link_index, shard)` pairs.
    unconnected: VecDeque<(usize, u32)>,
    end_conditions: Vec<EndCondition>,
    /// The error to return after the queued frames.
    failure: Option<Status>,
    is_ended: bool,
    client: Option<Waker>,
    requests: Option<Waker>,
    task: Option<Waker>,
}

/// The client side of a stream, which yields its response frames.
pub(super) struct Driver<P: Platform> {
    shared: Rc<SharedStateCell<P>>,
}

/// Opens a SubscribeStatic stream. Resolves when its Started frame is ready.
pub(crate) async fn open_static<P: Platform>(
    platform: &P,
    configuration: &Configuration,
    routing: &ShardRouting,
    memory: SessionMemory,
    plan: SubscribeStaticPlan,
    charges: StreamRateLimitCharges,
    deadline_ms: Option<u32>,
) -> Result<StreamSession<P>, Status> {
    let mut session = Session::new_static(plan, configuration, routing, platform.now_ns())?;
    session.memory = memory;
    session.check_memory(platform.now_ns())?;
    let driver = start(platform, session, charges, configuration, deadline_ms);
    let limit = platform.clone();
    let deadline = Box::pin(async move { limit.delay(START_DEADLINE_MS).await });
    match select(poll_fn(|context| driver.poll_started(context)), deadline).await {
        Either::Left((started, _)) => {
            let router_instance = started?;
            Ok(StreamSession::from_driver(driver, router_instance))
        }
        Either::Right(_) => Err(Status::unavailable("a shard is not responding")),
    }
}

/// Opens a Subscribe stream, whose Started frame is available immediately.
pub(crate) fn open_bidirectional<P: Platform>(
    platform: &P,
    configuration: &Configuration,
    routing: &ShardRouting,
    memory: SessionMemory,
    router_instance: Option<String>,
    charges: StreamRateLimitCharges,
    deadline_ms: Option<u32>,
) -> Result<(StreamSession<P>, RequestSender<P>), Status> {
    let mut session = Session::new_bidirectional(configuration, routing, platform.now_ns())?;
    session.router_instance.clone_from(&router_instance);
    session.memory = memory;
    session.check_memory(platform.now_ns())?;
    let driver = start(platform, session, charges, configuration, deadline_ms);
    let requests = RequestSender {
        shared: Rc::downgrade(&driver.shared),
    };
    Ok((StreamSession::from_driver(driver, router_instance), requests))
}

fn start<P: Platform>(
    platform: &P,
    mut session: Session,
    charges: StreamRateLimitCharges,
    configuration: &Configuration,
    deadline_ms: Option<u32>,
) -> Driver<P> {
    session.charges = charges;
    let shared = Rc::new(SharedStateCell::new(SharedState {
        platform: platform.clone(),
        session,
        links: Vec::new(),
        unconnected: VecDeque::new(),
        end_conditions: Vec::new(),
        failure: None,
        is_ended: false,
        client: None,
        requests: None,
        task: None,
    }));
    let timers = Timers {
        silence: start_timer(platform, configuration.keepalive_interval_ms),
        stall_check: start_timer(platform, STALL_CHECK_MS),
        charges: RateLimitTimers::default(),
        pause: None,
        pong: None,
        max_pong_wait_ms: configuration.max_pong_wait_ms,
        deadline: deadline_ms.map(|milliseconds| start_timer(platform, milliseconds)),
    };
    let stream = Rc::downgrade(&shared);
    shared.borrow_mut().session.memory.set_evictable(stream);
    shared.borrow_mut().flush();
    platform.spawn(run(Rc::clone(&shared), timers));
    Driver { shared }
}

impl<P: Platform> Driver<P> {
    /// Polls for the next response frame. After the last frame, yields the stream's error if it failed, and
    /// then `None`.
    pub(super) fn poll_next(&self, context: &mut Context<'_>) -> Poll<Option<Result<Vec<u8>, Status>>> {
        let mut shared = self.shared.borrow_mut();
        let now_ns = shared.platform.now_ns();
        if let Some(frame) = shared.session.pop_frame(now_ns) {
            shared.flush();
            // Wake the background task if taking this frame has given it work: starting the timeout for a
            // Ping, exiting after the last frame, or timing the pause before the next history read.
            let is_last = shared.session.is_finished() || shared.is_ended;
            let needs_pause =
                shared.session.outbox.needs_pause() || shared.session.charges.read_delay_ms.is_some();
            if shared.session.pending_ping().is_some() || is_last || needs_pause {
                shared.wake_task();
            }
            return Poll::Ready(Some(Ok(frame)));
        }
        if let Some(failure) = shared.failure.take() {
            return Poll::Ready(Some(Err(failure)));
        }
        if shared.is_ended || shared.session.is_finished() {
            return Poll::Ready(None);
        }
        // The client has drained the queue, which may have triggered a history read that now needs sending.
        shared.flush();
        if shared.session.outbox.needs_pause() || shared.session.charges.read_delay_ms.is_some() {
            shared.wake_task();
        }
        shared.client = Some(context.waker().clone());
        Poll::Pending
    }

    pub(super) fn end_when(&self, condition: EndCondition) {
        let mut shared = self.shared.borrow_mut();
        shared.end_conditions.push(condition);
        shared.wake_task();
    }

    pub(super) fn split_off_first_piece(&self, chunk: Bytes) -> Bytes {
        self.shared
            .borrow_mut()
            .session
            .memory
            .split_off_first_piece(chunk)
    }

    pub(super) fn next_piece(&self) -> Result<Option<Bytes>, Status> {
        let shared = &mut *self.shared.borrow_mut();
        shared.session.memory.next_piece(shared.platform.now_ns())
    }

    /// Returns whether the stream has ended and has no frames left, so that only its final status remains to
    /// be sent.
    pub(super) fn is_drained(&self) -> bool {
        let shared = self.shared.borrow();
        shared.is_ended && !shared.session.has_frame()
    }

    /// Polls until the Started frame is queued, then returns the Router instance.
    fn poll_started(&self, context: &mut Context<'_>) -> Poll<Result<Option<String>, Status>> {
        let mut shared = self.shared.borrow_mut();
        if shared.session.is_started() {
            return Poll::Ready(Ok(shared.session.router_instance().map(str::to_owned)));
        }
        if let Some(failure) = shared.failure.take() {
            return Poll::Ready(Err(failure));
        }
        shared.client = Some(context.waker().clone());
        Poll::Pending
    }
}

impl<P: Platform> Drop for Driver<P> {
    fn drop(&mut self) {
        let (links, wakers) = {
            let mut shared = self.shared.borrow_mut();
            shared.is_ended = true;
            shared.session.drop_frames();
            let wakers = [shared.task.take(), shared.requests.take()];
            (shared.take_links(), wakers)
        };
        drop(links);
        wakers.iter().flatten().for_each(Waker::wake_by_ref);
    }
}

impl<P: Platform> SharedState<P> {
    /// Queues the session's new connections and sends its outgoing messages.
    fn flush(&mut self) {
        for shard in self.session.take_shards_to_connect() {
            self.unconnected.push_back((self.links.len(), shard));
            self.links.push(LinkState::Opening(Vec::new()));
        }
        for (link_index, message) in self.session.take_outbox() {
            match self.links.get_mut(link_index) {
                Some(LinkState::Open(upstream)) => upstream.send(message),
                Some(LinkState::Opening(unsent)) => unsent.push(message),
                None => {}
            }
        }
    }

    /// Stores a newly opened shard connection and sends its buffered messages.
    fn on_link_opened(
        &mut self,
        link_index: usize,
        opened: Result<P::Upstream, CallError>,
    ) -> Result<(), Status> {
        let upstream = opened?;
        if let Some(link @ LinkState::Opening(_)) = self.links.get_mut(link_index)
            && let LinkState::Opening(unsent) = std::mem::replace(link, LinkState::Open(upstream))
            && let LinkState::Open(upstream) = link
        {
            unsent.into_iter().for_each(|message| upstream.send(message));
        }
        Ok(())
    }

    /// Fails with the status of the first end condition that has resolved.
    fn poll_end_conditions(&mut self, context: &mut Context<'_>) -> Result<(), Status> {
        for condition in &mut self.end_conditions {
            if let Poll::Ready(status) = condition.as_mut().poll(context) {
                return Err(status);
            }
        }
        Ok(())
    }

    /// Passes incoming shard messages to the session. Returns whether more messages may be waiting.
    fn receive_shard_messages(&mut self, context: &mut Context<'_>) -> Result<bool, Status> {
        let mut may_have_more = false;
        for (link_index, link) in self.links.iter_mut().enumerate() {
            let LinkState::Open(upstream) = link else { continue };
            let mut taken = 0;
            while let Poll::Ready(message) = upstream.poll_receive(context) {
                let message =
                    message.ok_or_else(|| Status::unavailable("the connection to a shard was lost"))?;
                let now_ns = self.platform.now_ns();
                self.session.on_shard_message(link_index, message, now_ns)?;
                self.session.check_memory(now_ns)?;
                taken += 1;
                if taken == MESSAGES_PER_POLL {
                    may_have_more = true;
                    break;
                }
            }
        }
        Ok(may_have_more)
    }

    /// Ends the stream with `failure`, which the client receives after the queued frames. Returns the shard
    /// connections for the caller to drop.
    fn fail(&mut self, failure: Status) -> Vec<LinkState<P::Upstream>> {
        self.failure = Some(failure);
        self.is_ended = true;
        self.session.release_state();
        self.take_links()
    }

    /// Takes the shard connections for the caller to drop. Publishes still in flight on them fail with an
    /// unknown outcome.
    fn take_links(&mut self) -> Vec<LinkState<P::Upstream>> {
        self.session.pending_publishes.cancel_all();
        std::mem::take(&mut self.links)
    }

    fn wake_ready_waiters(&mut self) {
        if self.session.has_frame() || self.is_ended || self.session.is_finished() {
            self.client.take().iter().for_each(Waker::wake_by_ref);
        }
        if self.is_ended || self.session.has_room_for_requests() {
            self.requests.take().iter().for_each(Waker::wake_by_ref);
        }
    }

    fn wake_task(&self) {
        self.task.iter().for_each(Waker::wake_by_ref);
    }
}

struct Timers {
    silence: Timer,
    stall_check: Timer,
    charges: RateLimitTimers,
    /// The timer that runs while a busy session pauses to let other calls use the thread.
    pause: Option<Timer>,
    /// The nonce of the unanswered Ping, and its timeout.
    pong: Option<(u64, Timer)>,
    max_pong_wait_ms: u32,
    deadline: Option<Timer>,
}

impl Timers {
    /// Sends the session's outgoing messages, pausing to let other calls run whenever the outbox requires it.
    fn flush_with_pauses<P: Platform>(&mut self, shared: &mut SharedState<P>, context: &mut Context<'_>) {
        shared.flush();
        while shared.session.outbox.needs_pause() {
            let pause = self.pause.get_or_insert_with(|| start_timer(&shared.platform, 0));
            if pause.as_mut().poll(context).is_pending() {
                return;
            }
            self.pause = None;
            shared.session.outbox.end_pause();
            shared.flush();
        }
    }

    /// Polls the timers, and runs the corresponding session check for each one that has expired. An error
    /// ends the stream.
    fn poll<P: Platform>(
        &mut self,
        shared: &mut SharedState<P>,
        context: &mut Context<'_>,
    ) -> Result<(), Status> {
        while self.silence.as_mut().poll(context).is_ready() {
            let now_ns = shared.platform.now_ns();
            let wait_ms = shared.session.check_keepalive(now_ns)?;
            self.silence = start_timer(&shared.platform, wait_ms);
        }
        while self.stall_check.as_mut().poll(context).is_ready() {
            self.stall_check = start_timer(&shared.platform, STALL_CHECK_MS);
            shared.session.check_stalls()?;
            shared.session.connect_if_unlinked();
        }
        self.charges
            .poll(&mut shared.session, &shared.platform, context)?;
        let awaited = shared.session.pending_ping();
        if self.pong.as_ref().map(|(nonce, _)| *nonce) != awaited {
            self.pong = awaited.map(|nonce| (nonce, start_timer(&shared.platform, self.max_pong_wait_ms)));
        }
        while let Some((nonce, timer)) = &mut self.pong
            && timer.as_mut().poll(context).is_ready()
        {
            let goes_on = shared.session.on_pong_timeout(*nonce)?;
            let timer = start_timer(&shared.platform, self.max_pong_wait_ms);
            self.pong = goes_on.then_some((*nonce, timer));
        }
        let deadline = self.deadline.as_mut();
        if deadline.is_some_and(|timer| timer.as_mut().poll(context).is_ready()) {
            return Err(Status::deadline_exceeded(
                "the client's deadline for this stream has passed",
            ));
        }
        Ok(())
    }
}

/// Opens the pending shard connections, at most `CONCURRENT_CONNECTS` at a time.
fn open_shard_connections<P: Platform>(
    shared: &mut SharedState<P>,
    connecting: &mut FuturesUnordered<ConnectFuture<P::Upstream>>,
    context: &mut Context<'_>,
) -> Result<(), Status> {
    loop {
        while connecting.len() < CONCURRENT_CONNECTS
            && let Some((link_index, shard)) = shared.unconnected.pop_front()
        {
            let platform = shared.platform.clone();
            connecting.push(Box::pin(
                async move { (link_index, platform.connect(shard).await) },
            ));
        }
        match Pin::new(&mut *connecting).poll_next(context) {
            Poll::Ready(Some((link_index, opened))) => shared.on_link_opened(link_index, opened)?,
            Poll::Ready(None) | Poll::Pending => return Ok(()),
        }
    }
}

/// Returns whether an ended stream still has output for its client. Drops the queued output if the client
/// stalls for too long.
fn has_pending_output<P: Platform>(
    shared: &mut SharedState<P>,
    timers: &mut Timers,
    context: &mut Context<'_>,
) -> bool {
    while shared.session.has_unsent() && timers.stall_check.as_mut().poll(context).is_ready() {
        timers.stall_check = start_timer(&shared.platform, STALL_CHECK_MS);
        // Ignore this error: if the client reads again, it gets the stream's original failure.
        let _given_up = shared.session.check_client_stall();
    }
    shared.session.has_unsent()
}

/// Runs the background task until the `Driver` is dropped, or the stream has ended and no frames remain.
async fn run<P: Platform>(shared: Rc<SharedStateCell<P>>, mut timers: Timers) {
    let mut connecting = FuturesUnordered::new();
    poll_fn(|context| {
        let mut state = shared.borrow_mut();
        state.task = Some(context.waker().clone());
        if state.is_ended {
            // Eviction ends a stream without closing its shard connections, so close them here.
            let left = state.take_links();
            state.wake_ready_waiters();
            let is_done = !has_pending_output(&mut state, &mut timers, context);
            drop(state);
            drop(left);
            return if is_done { Poll::Ready(()) } else { Poll::Pending };
        }
        let outcome = state
            .poll_end_conditions(context)
            .and_then(|()| open_shard_connections(&mut state, &mut connecting, context))
            .and_then(|()| state.receive_shard_messages(context))
            .and_then(|may_have_more| timers.poll(&mut state, context).map(|()| may_have_more));
        timers.flush_with_pauses(&mut state, context);
        let mut left = Vec::new();
        match outcome {
            Ok(may_have_more) => {
                if may_have_more || !state.unconnected.is_empty() && connecting.len() < CONCURRENT_CONNECTS {
                    context.waker().wake_by_ref();
                }
                if state.session.is_finished() {
                    state.is_ended = true;
                    left = state.take_links();
                }
            }
            Err(failure) => left = state.fail(failure),
        }
        state.wake_ready_waiters();
        let is_done = state.is_ended && !has_pending_output(&mut state, &mut timers, context);
        drop(state);
        // Release the borrow before closing the connections, because closing may call back.
        drop(left);
        if is_done { Poll::Ready(()) } else { Poll::Pending }
    })
    .await;
}
