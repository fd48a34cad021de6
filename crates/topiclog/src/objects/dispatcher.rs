//! The Dispatcher object, which sends push notifications. It connects [`conclave_push::Dispatcher`] to
//! storage, the alarm, the shards, the Registry and the network. Start at `send_due_pushes`.
//!
//! Delivery attempts run in the background, and each one that finishes starts the next. Webhook attempts are
//! started only by the alarm (see [`AlarmPhase`]). The alarm also wakes the object for deliveries that are
//! due later, for maintenance, and after a crash.

use std::{
    cell::{Cell, RefCell},
    collections::BTreeMap,
    rc::Rc,
};

use bytes::Bytes;
use conclave_crypto::Randomness;
use conclave_grpc_web::Status;
use conclave_limits::CallerId;
use conclave_proto::xmtp::backend::v1::RecipientState;
use conclave_push::{
    PushRequest,
    dispatcher::{self, AgentQuery, AlarmPhase, Attempt, AuditStep, DispatcherError, Outgoing},
    internal_messages::{SubscriptionUpdate, TopicHeads, WatchRequest},
    target::ATTEMPT_DEADLINE_MS,
};
use conclave_sql::SqlError;
use futures_util::future::join_all;
use prost::Message as _;

use crate::{
    Configuration,
    messages::{
        call_result::{self, EncodedResponse, decode_message, decode_request},
        command::{CommandMessageBody, OperatorCommand},
        grpc_status::from_sql_error,
        routing::ShardRouting,
        shard_count_redirect,
    },
    objects::{
        deployment_record,
        migration::{self, OpenError},
    },
    platform::{ObjectName, ObjectPlatform, Platform},
};

/// The timeout for a call to a shard, in milliseconds.
const CALL_DEADLINE_MS: u32 = 10_000;
/// The timeout for asking the Registry about agents, in milliseconds.
const REGISTRY_DEADLINE_MS: u32 = 3_000;
/// The delay before the alarm retries after a database error, in milliseconds.
const RETRY_MS: u64 = 5_000;

pub(crate) struct DispatcherObject<P> {
    platform: P,
    rules: conclave_push::Dispatcher,
    /// The cached shard count, fetched from shard 0 on first use. After a reshard, it is updated from a
    /// shard's *moved* error, which carries the new count.
    shard_count: Cell<Option<u32>>,
    randomness: RefCell<PlatformRandomness<P>>,
}

struct PlatformRandomness<P>(P);

impl<P: Platform> Randomness for PlatformRandomness<P> {
    fn fill(&mut self, bytes: &mut [u8]) {
        self.0.fill_random(bytes);
    }
}

impl<P: ObjectPlatform> DispatcherObject<P> {
    pub(crate) fn open(platform: P, configuration: &Configuration) -> Result<Rc<Self>, OpenError> {
        migration::migrate(platform.sql(), &dispatcher::SCHEMA)?;
        Ok(Rc::new(Self {
            rules: conclave_push::Dispatcher::new(
                configuration.push.clone(),
                configuration.limit_scale,
                configuration.budgets.shard_capacity_bytes(),
            ),
            shard_count: Cell::new(None),
            randomness: RefCell::new(PlatformRandomness(platform.clone())),
            platform,
        }))
    }

    /// Handles a call that arrives through [`Platform::call`], then starts any deliveries that are due.
    pub(crate) async fn handle(
        self: Rc<Self>,
        method: &str,
        request: Bytes,
    ) -> Result<EncodedResponse, Status> {
        let result = self.dispatch(method, request).await;
        self.send_due_pushes(AlarmPhase::Other);
        result.map_err(|failure| match failure {
            DispatcherError::Rejected(status) => status,
            DispatcherError::Storage(error) => from_sql_error(error),
        })
    }

    /// Runs an operator command. Only `EraseUser` is supported.
    #[inline(never)] // Keeps it out of the dispatcher (decision 0001).
    pub(crate) fn run_command(
        self: &Rc<Self>,
        command: &OperatorCommand,
    ) -> Result<CommandMessageBody, Status> {
        let OperatorCommand::EraseUser { user, .. } = command else {
            return Err(command.unimplemented_error());
        };
        let erased = self.rules.erase_account(
            self.platform.sql(),
            CallerId::user(user).as_str(),
            self.now_ms(),
            &mut *self.randomness.borrow_mut(),
        );
        self.send_due_pushes(AlarmPhase::Other);
        erased
            .map(|()| CommandMessageBody::default())
            .map_err(from_sql_error)
    }

    /// Handles the alarm: runs maintenance and the audit, and starts the deliveries that are due. Awaits
    /// nothing, because that would delay the next alarm, and with it the next webhook.
    pub(crate) fn on_alarm(self: &Rc<Self>) -> Result<(), Status> {
        let unwatched = self.rules.run_maintenance(self.platform.sql(), self.now_ms());
        let audit_step = self.rules.start_audit_step(self.platform.sql(), self.now_ms());
        self.send_due_pushes(AlarmPhase::StartOfAlarm);
        if let Some(step) = audit_step.map_err(from_sql_error)? {
            self.platform.spawn(Rc::clone(self).run_audit_step(step));
        }
        let object = Rc::clone(self);
        let unwatched = unwatched.map_err(from_sql_error)?;
        self.platform
            .spawn(async move { object.unwatch_topics(&unwatched).await });
        Ok(())
    }

    /// Tells the shards to stop watching the topics in `unwatched`. The next maintenance run retries any that
    /// fail.
    async fn unwatch_topics(self: &Rc<Self>, unwatched: &WatchRequest) {
        let responses = self.call_shards("unwatch", unwatched).await;
        for (part, _) in responses
            .iter()
            .flatten()
            .filter(|(_, response)| response.is_ok())
        {
            if self
                .rules
                .delete_released_topics(self.platform.sql(), part, self.now_ms())
                .is_ok()
            {
                self.send_due_pushes(AlarmPhase::Other);
            }
        }
    }

    async fn dispatch(
        self: &Rc<Self>,
        method: &str,
        request: Bytes,
    ) -> Result<EncodedResponse, DispatcherError> {
        let rules = &self.rules;
        let sql = self.platform.sql();
        let now_ms = self.now_ms();
        Ok(match method {
            "key" => EncodedResponse::from_message(
                &rules.get_vapid_public_key(sql, &mut *self.randomness.borrow_mut())?,
            ),
            "check" => EncodedResponse::from_message(&rules.check_recipient_owner(sql, &decode(request)?)?),
            "register" => {
                let randomness = &mut *self.randomness.borrow_mut();
                EncodedResponse::from_message(&rules.register(sql, &decode(request)?, now_ms, randomness)?)
            }
            "unregister" => {
                EncodedResponse::from_message(&rules.unregister(sql, &decode(request)?, now_ms)?)
            }
            "update" => EncodedResponse::from_message(&self.update_subscriptions(&decode(request)?).await?),
            "hand_over" => {
                EncodedResponse::from_message(&rules.enqueue_deliveries(sql, &decode(request)?, now_ms)?)
            }
            _ => {
                let message = format!("the Dispatcher has no method {method:?}");
                return Err(DispatcherError::Rejected(Status::unimplemented(message)));
            }
        })
    }

    async fn update_subscriptions(
        self: &Rc<Self>,
        update: &SubscriptionUpdate,
    ) -> Result<RecipientState, DispatcherError> {
        let running = self
            .rules
            .start_update(self.platform.sql(), update, self.now_ms())?;
        // Set the maintenance alarm, so that this update is cleaned up if it never completes.
        self.send_due_pushes(AlarmPhase::Other);
        let count = self.shard_count.get();
        let mut responses = self.call_shards("watch", running.watch_request()).await;
        if count.is_some() && count != self.shard_count.get() {
            responses = self.call_shards("watch", running.watch_request()).await;
        }
        let mut heads = BTreeMap::new();
        for (part, response) in responses.map_err(DispatcherError::Rejected)? {
            let TopicHeads { sequence_ids } = response
                .and_then(decode_message)
                .map_err(DispatcherError::Rejected)?;
            heads.extend(part.topics.into_iter().zip(sequence_ids));
        }
        self.rules
            .finish_update(self.platform.sql(), (update, running), &heads, self.now_ms())
    }

    /// Splits the topics of `watch` by shard and calls `method` on each shard concurrently. Returns each
    /// shard's part of `watch` together with its response.
    async fn call_shards(
        &self,
        method: &str,
        watch: &WatchRequest,
    ) -> Result<Vec<(WatchRequest, Result<Bytes, Status>)>, Status> {
        if watch.topics.is_empty() {
            return Ok(Vec::new());
        }
        let routing = self.routing().await?;
        let mut parts: BTreeMap<u32, Vec<Bytes>> = BTreeMap::new();
        for topic in &watch.topics {
            parts
                .entry(routing.shard_for(topic))
                .or_default()
                .push(topic.clone());
        }
        let calls = parts.into_iter().map(async |(shard, topics)| {
            let version = watch.version;
            let part = WatchRequest { version, topics };
            let mut request = part.encode_to_vec();
            shard_count_redirect::append_shard_count(&mut request, &routing);
            let call = self
                .platform
                .call(ObjectName::Shard(shard), method, request, CALL_DEADLINE_MS);
            let call_result = call.await.map_err(Status::from);
            let result = call_result.and_then(|bytes| call_result::decode(bytes).result);
            if let Some(count) = result
                .as_ref()
                .err()
                .and_then(shard_count_redirect::shard_count_from_status)
            {
                self.shard_count.set(Some(count));
            }
            (part, result)
        });
        Ok(join_all(calls).await)
    }

    async fn routing(&self) -> Result<ShardRouting, Status> {
        let shard_count = match self.shard_count.get() {
            Some(count) => count,
            None => deployment_record::fetch(&self.platform).await?.shard_count,
        };
        self.shard_count.set(Some(shard_count));
        Ok(ShardRouting::initial(shard_count))
    }

    /// Starts every delivery attempt that can start now, and sets the alarm for the rest.
    fn send_due_pushes(self: &Rc<Self>, moment: AlarmPhase) {
        let now_ms = self.now_ms();
        if let Some(at_ms) = self
            .start_attempts(now_ms, moment)
            .unwrap_or(Some(now_ms + RETRY_MS))
        {
            self.platform.set_alarm(at_ms);
        }
    }

    /// Spawns every delivery attempt that can start now, and any query that the others need. Returns when the
    /// alarm must fire next, if at all.
    fn start_attempts(self: &Rc<Self>, now_ms: u64, moment: AlarmPhase) -> Result<Option<u64>, SqlError> {
        let sql = self.platform.sql();
        let start_next = || {
            self.rules
                .start_next(sql, now_ms, moment, &mut *self.randomness.borrow_mut())
        };
        while let Some(outgoing) = start_next()? {
            let object = Rc::clone(self);
            match outgoing {
                Outgoing::Push(attempt, post) => self.platform.spawn(object.run_attempt(attempt, post)),
                Outgoing::Query(query) => self.platform.spawn(object.run_query(query)),
            }
        }
        self.rules.next_alarm_ms(sql, now_ms)
    }

    async fn run_attempt(self: Rc<Self>, attempt: Attempt, post: PushRequest) {
        let response = self.platform.post_push_request(post, ATTEMPT_DEADLINE_MS).await;
        let sql = self.platform.sql();
        self.continue_after(
            &self
                .rules
                .finish_attempt(sql, attempt, response.as_ref(), self.now_ms()),
        );
    }

    async fn run_query(self: Rc<Self>, query: AgentQuery) {
        let response = self.ask_registry(&query).await;
        self.rules
            .finish_query(&query, response.as_deref(), self.now_ms());
        self.send_due_pushes(AlarmPhase::Other);
    }

    async fn run_audit_step(self: Rc<Self>, step: AuditStep) {
        let response = self.ask_registry(step.query()).await;
        let sql = self.platform.sql();
        self.continue_after(
            &self
                .rules
                .finish_audit_step(sql, &step, response.as_deref(), self.now_ms()),
        );
    }

    /// Starts the work that is due after a write, or leaves it to the alarm if the write failed.
    fn continue_after(self: &Rc<Self>, written: &Result<(), SqlError>) {
        match written {
            Ok(()) => self.send_due_pushes(AlarmPhase::Other),
            Err(_) => self.platform.set_alarm(self.now_ms() + RETRY_MS),
        }
    }

    /// Returns the Registry's response to `query`, or `None` if the call fails.
    async fn ask_registry(&self, query: &AgentQuery) -> Option<Bytes> {
        let call = self.platform.call(
            ObjectName::Registry,
            "agent-states",
            query.encode(),
            REGISTRY_DEADLINE_MS,
        );
        // Expected: the Registry may be unreachable, or stopped for a restore. It logs its own failures, and
        // the query is repeated later.
        call_result::decode(call.await.ok()?).result.ok()
    }

    fn now_ms(&self) -> u64 {
        self.platform.now_ns() / 1_000_000
    }
}

fn decode<T: prost::Message + Default>(request: Bytes) -> Result<T, DispatcherError> {
    decode_request(request).map_err(DispatcherError::Rejected)
}
