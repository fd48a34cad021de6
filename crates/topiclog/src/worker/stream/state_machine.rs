//! The state machine for a client's stream. It receives messages from the client and the shards, and produces
//! response frames and messages to shards. It does no I/O and has no clock. Start at `on_client_message` and
//! `on_shard_message`.
//!
//! Updates are applied one at a time. The added topics are registered with their shards, which then read and
//! report the topics' heads. The update is acknowledged once all heads have arrived (API-252). `catch_up`
//! handles delivery. SubscribeStatic is the special case of a single update, acknowledged by Started.

use bytes::Bytes;
use conclave_envelope::{
    Limits, Topic,
    request::{SubscribeStaticPlan, TopicPosition, decode_frame, parse_update},
};
use conclave_grpc_web::Status;
use conclave_proto::{
    conclave::internal::v1::{FromShard, from_shard::Message as Incoming},
    xmtp::backend::v1::subscribe_request::{Request, Update},
};
use prost::Message as _;

use super::{
    catch_up::PendingRead,
    frame_limiter::FrameLimiter,
    frames,
    lagging_topic_muting::SkippedBytesCounter,
    liveness::{KeepaliveAction, Liveness},
    memory_accounting::SessionMemory,
    outbox::Outbox,
    output_queue::{OutputQueue, StreamKind},
    pending_publishes::PendingPublishes,
    rate_limit_charges::StreamRateLimitCharges,
    topic_registrar::TopicRegistrar,
    topic_registrations::TopicRegistrations,
    update_queue::{AckKind, QueuedUpdate, UpdateQueue},
};
use crate::{
    Configuration,
    messages::{call_result, routing::ShardRouting, shard_count_redirect},
    worker::isolate::activity_metrics::{NO_PONG, TOO_MANY_FRAMES},
};

/// How often [`Session::check_stalls`] is called, in milliseconds.
pub(super) const STALL_CHECK_MS: u32 = 15_000;

#[derive(Debug)]
pub(super) struct Session {
    limits: Limits,
    pub(super) keepalive_interval_ms: u32,
    /// How many consecutive checks may find the client not reading before the stream fails.
    unread_checks_max: u32,
    pub(super) routing: ShardRouting,
    pub(super) registrations: TopicRegistrations,
    pub(super) updates: UpdateQueue,
    update_limiter: FrameLimiter,
    ping_limiter: FrameLimiter,
    pub(super) charges: StreamRateLimitCharges,
    liveness: Liveness,
    pub(super) output: OutputQueue,
    pub(super) memory: SessionMemory,
    pub(super) outbox: Outbox,
    pub(super) pending_publishes: PendingPublishes,
    pub(super) registrar: TopicRegistrar,
    pub(super) skipped: SkippedBytesCounter,
    pub(super) read: Option<PendingRead>,
    pub(super) last_read: u64,
    pub(super) is_started: bool,
    pub(super) router_instance: Option<String>,
}

impl Session {
    fn new(kind: StreamKind, configuration: &Configuration, routing: &ShardRouting, now_ns: u64) -> Self {
        let limits = configuration.limits;
        Self {
            keepalive_interval_ms: configuration.keepalive_interval_ms,
            unread_checks_max: configuration.max_pong_wait_ms / STALL_CHECK_MS + 2,
            routing: routing.clone(),
            registrations: TopicRegistrations::default(),
            updates: UpdateQueue::default(),
            update_limiter: FrameLimiter::new(
                limits.max_update_frames_per_second,
                limits.max_update_burst,
                now_ns,
            ),
            ping_limiter: FrameLimiter::new(limits.max_ping_frames_per_second, limits.max_ping_burst, now_ns),
            charges: StreamRateLimitCharges::default(),
            liveness: Liveness::new(configuration.keepalive_interval_ms, now_ns),
            output: OutputQueue::new(
                kind,
                configuration.stream_output_bytes_max,
                limits.max_response_bytes,
            ),
            memory: SessionMemory::default(),
            outbox: Outbox::default(),
            pending_publishes: PendingPublishes::default(),
            registrar: TopicRegistrar::default(),
            skipped: SkippedBytesCounter::default(),
            read: None,
            last_read: 0,
            is_started: false,
            router_instance: None,
            limits,
        }
    }

    /// Creates a SubscribeStatic session and starts registering the plan's topics.
    pub(super) fn new_static(
        plan: SubscribeStaticPlan,
        configuration: &Configuration,
        routing: &ShardRouting,
        now_ns: u64,
    ) -> Result<Self, Status> {
        let mut session = Self::new(StreamKind::Static, configuration, routing, now_ns);
        session.start_topic_update(AckKind::Started, plan.positions, &[])?;
        Ok(session)
    }

    /// Creates a Subscribe session and queues Started (API-250).
    pub(super) fn new_bidirectional(
        configuration: &Configuration,
        routing: &ShardRouting,
        now_ns: u64,
    ) -> Result<Self, Status> {
        let mut session = Self::new(StreamKind::Bidirectional, configuration, routing, now_ns);
        session
            .output
            .push_frame(frames::encode_started(session.keepalive_interval_ms))?;
        session.is_started = true;
        Ok(session)
    }

    /// Returns whether the Started frame has been queued.
    pub(super) fn is_started(&self) -> bool {
        self.is_started
    }

    /// Returns the Router instance, if a shard has reported it.
    pub(super) fn router_instance(&self) -> Option<&str> {
        self.router_instance.as_deref()
    }

    /// Takes the encoded messages to send to shards, each with the index of the link (shard connection) to
    /// send it on.
    pub(super) fn take_outbox(&mut self) -> Vec<(usize, Vec<u8>)> {
        let mut messages = self.outbox.take();
        for (_, message) in &mut messages {
            shard_count_redirect::append_shard_count(message, &self.routing);
        }
        messages
    }

    /// Takes the shards that the driver must connect to. The connections (*links*) are indexed from 0 in the
    /// order in which the shards are returned, across all calls.
    pub(super) fn take_shards_to_connect(&mut self) -> Vec<u32> {
        self.registrar.take_unconnected_shards()
    }

    pub(super) fn has_frame(&self) -> bool {
        !self.output.is_empty()
    }

    /// Returns whether the client has finished sending requests and has taken the last frame (API-259).
    pub(super) fn is_finished(&self) -> bool {
        self.updates.is_ended && self.output.is_empty()
    }

    /// Whether the transport should keep reading requests.
    pub(super) fn has_room_for_requests(&self) -> bool {
        self.updates.has_room()
    }

    /// Takes the next response frame, and starts another history read if that frees enough queue space.
    pub(super) fn pop_frame(&mut self, now_ns: u64) -> Option<Vec<u8>> {
        let frame = self.output.pop_frame();
        self.memory
            .on_frame_polled(frame.as_ref().map(|frame| frame.bytes.len()), now_ns);
        self.update_memory_lease();
        if let Some(frame) = &frame {
            self.liveness.on_frame_taken(frame.ping, now_ns);
        }
        self.start_next_read();
        frame.map(|frame| frame.bytes)
    }

    /// Handles a request frame from the client. An error ends the stream.
    pub(super) fn on_client_message(&mut self, message: Bytes, now_ns: u64) -> Result<(), Status> {
        match decode_request(message.clone(), &self.limits)? {
            Request::Update(_) | Request::Ping(_) if self.updates.is_ending => Ok(()),
            Request::Update(update) => {
                take_token(&mut self.update_limiter, "Update", now_ns)?;
                if self.updates.is_idle() {
                    self.apply_update(&update)?;
                } else if !self.updates.push(QueuedUpdate::Update(message)) {
                    return Err(Status::resource_exhausted(
                        "too many updates are waiting to be applied",
                    ));
                }
                self.apply_queued_updates()
            }
            Request::Ping(ping) => {
                take_token(&mut self.ping_limiter, "Ping", now_ns)?;
                self.output.push_frame(frames::encode_pong(ping.nonce))
            }
            Request::Pong(pong) => {
                self.liveness.on_pong(pong.nonce);
                Ok(())
            }
        }
    }

    /// Signals that the client will send no more requests. The stream ends once its pending updates are
    /// applied (API-259), or on an error.
    pub(super) fn end_requests(&mut self) -> Result<(), Status> {
        self.updates.push(QueuedUpdate::End);
        self.apply_queued_updates()
    }

    /// Handles a message from the shard at `link_index`. An error ends the stream.
    pub(super) fn on_shard_message(
        &mut self,
        link_index: usize,
        message: Vec<u8>,
        now_ns: u64,
    ) -> Result<(), Status> {
        let message = FromShard::decode(Bytes::from(message))
            .map_err(|_| Status::internal("failed to decode a message from a shard"))?
            .message
            .ok_or_else(|| call_result::version_mismatch("a shard sent an unknown kind of message"))?;
        match message {
            Incoming::Registered(registered) => self.on_registered(link_index, registered)?,
            Incoming::Page(page) => self.on_page(link_index, page, now_ns)?,
            Incoming::Push(push) => self.on_push(push, now_ns)?,
            Incoming::Reintroduce(_) => self.reregister_topics(link_index),
            Incoming::Stored(stored) => self.pending_publishes.respond(stored.id, stored.answer),
            Incoming::Failure(failure) => return Err(call_result::from_failure(failure)),
        }
        self.start_next_read();
        Ok(())
    }

    /// Queues a keepalive or Ping if one is due. Returns the milliseconds until the next check. An error ends
    /// the stream.
    pub(super) fn check_keepalive(&mut self, now_ns: u64) -> Result<u32, Status> {
        if self.has_frame() || !self.is_started || self.updates.is_ending {
            // A keepalive is useless if the client is not reading or can no longer answer.
            return Ok(self.keepalive_interval_ms);
        }
        match self.liveness.check_keepalive(now_ns) {
            KeepaliveAction::Wait(wait_ms) => return Ok(wait_ms),
            KeepaliveAction::Send => match self.output.kind() {
                StreamKind::Static => self.output.push_frame(frames::encode_keepalive())?,
                StreamKind::Bidirectional => {
                    if let Some(nonce) = self.liveness.start_ping() {
                        self.output.push_ping(frames::encode_ping(nonce), nonce)?;
                    }
                }
            },
        }
        Ok(self.keepalive_interval_ms)
    }

    /// Returns the nonce of the Ping that is awaiting the client's Pong, if any.
    pub(super) fn pending_ping(&self) -> Option<u64> {
        self.liveness.pending_ping()
    }

    /// Handles the timeout of the Ping with this nonce. Returns `true` if the timeout should be restarted,
    /// because reading requests is paused or the client has finished sending requests, and `false` if the
    /// Ping was answered.
    ///
    /// # Errors
    /// DEADLINE_EXCEEDED if the Ping is unanswered for any other reason (API-257).
    pub(super) fn on_pong_timeout(&self, nonce: u64) -> Result<bool, Status> {
        if self.liveness.pending_ping() != Some(nonce) {
            return Ok(false);
        }
        if !self.has_room_for_requests() || self.updates.is_ending {
            return Ok(true);
        }
        Err(Status::deadline_exceeded(NO_PONG))
    }

    /// Checks for stalled shards and a stalled client. Called every [`STALL_CHECK_MS`].
    ///
    /// # Errors
    /// UNAVAILABLE if a request to a shard has been pending since the previous check. RESOURCE_EXHAUSTED if
    /// the client has left frames unread for the Pong timeout.
    pub(super) fn check_stalls(&mut self) -> Result<(), Status> {
        let is_read_stalled = self
            .read
            .as_mut()
            .is_some_and(|read| std::mem::replace(&mut read.has_waited, true));
        if is_read_stalled || self.registrar.check_stalled() {
            return Err(Status::unavailable("a shard is not responding"));
        }
        self.check_client_stall()
    }

    /// Checks for a stalled client. Called every [`STALL_CHECK_MS`], even on a failed stream that still has
    /// frames.
    ///
    /// # Errors
    /// RESOURCE_EXHAUSTED if the client has left frames unread for the Pong timeout. The frames are dropped.
    pub(super) fn check_client_stall(&mut self) -> Result<(), Status> {
        self.memory.renew_lease();
        let has_frame = self.has_frame();
        if self.liveness.record_stall_check(has_frame) > self.unread_checks_max {
            return Err(self.output.fail_stalled_client());
        }
        Ok(())
    }

    /// Drops the queued frames after the client has disconnected.
    pub(super) fn drop_frames(&mut self) {
        self.output.clear();
        self.memory.release();
    }

    /// Frees a failed stream's state, except the queued frames, which the client may be slow to read.
    pub(super) fn release_state(&mut self) {
        self.registrations = TopicRegistrations::default();
        self.updates = UpdateQueue::default();
        self.read = None;
        self.outbox = Outbox::default();
        self.registrar = TopicRegistrar::default();
        self.memory.end_read();
        self.update_memory_lease();
    }

    /// Applies queued updates until one has to wait for a shard.
    pub(super) fn apply_queued_updates(&mut self) -> Result<(), Status> {
        while let Some(waiting) = self.updates.pop() {
            match waiting {
                QueuedUpdate::Update(frame) => {
                    if let Request::Update(update) = decode_request(frame, &self.limits)? {
                        self.apply_update(&update)?;
                    }
                }
                QueuedUpdate::End => self.updates.is_ended = true,
            }
        }
        self.start_next_read();
        Ok(())
    }

    fn apply_update(&mut self, update: &Update) -> Result<(), Status> {
        let plan = parse_update(update, self.updates.last_id, &self.limits)
            .map_err(|failure| Status::invalid_argument(failure.to_string()))?;
        self.updates.last_id = plan.id;
        let is_known = |topic: &Topic| self.registrations.find(topic.as_bytes()).is_some();
        let leaving = plan.removes.iter().filter(|topic| is_known(topic)).count();
        let adds: Vec<TopicPosition> = plan
            .adds
            .into_iter()
            .filter(|position| !is_known(&position.topic))
            .collect();
        let count = self.registrations.count() - leaving + adds.len();
        let max = self.limits.max_stream_topics;
        if count as u64 > u64::from(max) {
            return Err(Status::invalid_argument(format!(
                "the update would bring the stream to {count} topics, more than max_stream_topics ({max})"
            )));
        }
        self.charges.pay_update(&adds, count)?;
        self.start_topic_update(AckKind::Applied(plan.id), adds, &plan.removes)
    }
}

/// Decodes a client frame.
fn decode_request(frame: Bytes, limits: &Limits) -> Result<Request, Status> {
    decode_frame(frame, limits)
        .map_err(|failure| Status::invalid_argument(failure.to_string()))?
        .request
        .ok_or_else(|| Status::invalid_argument("the frame contains no request"))
}

fn take_token(limiter: &mut FrameLimiter, kind: &str, now_ns: u64) -> Result<(), Status> {
    if limiter.try_take_token(now_ns) {
        return Ok(());
    }
    Err(Status::resource_exhausted(format!(
        "more {kind} {}",
        TOO_MANY_FRAMES
    )))
}
