//! A shard's transactional outbox for push notifications: queues an event for each eligible envelope on a
//! watched topic, and hands the events over to the Dispatcher (PUSH-257). Start at `enqueue_push_events`.
//!
//! An event is queued in the transaction that stores its envelope, and stays queued until the Dispatcher has
//! stored its deliveries. An envelope on a topic without push subscriptions causes no extra write and does
//! not wake the Dispatcher.

use std::{cell::Cell, rc::Rc};

use conclave_grpc_web::Status;
use conclave_push::{
    event::PushEvent,
    internal_messages::{EventBatch, TopicHeads, WatchRequest},
};
use conclave_sql::{Sql, SqlError, Value};
use prost::Message as _;

use super::{Shard, background_work::RunningGuard, read, rows::envelope_rows::InsertedEnvelope};
use crate::{
    messages::{call_result, grpc_status::from_sql_error},
    platform::{ObjectName, ObjectPlatform},
};

pub(super) const TOPIC_TABLE: &str =
    "CREATE TABLE push_topic (topic BLOB PRIMARY KEY, version INTEGER NOT NULL) WITHOUT ROWID";
pub(super) const EVENT_TABLE: &str = "CREATE TABLE push_event (seq INTEGER PRIMARY KEY, event BLOB NOT NULL)";

/// Maximum push events sent to the Dispatcher in one call.
const FLUSH_EVENTS: u32 = 256;
/// The total size of envelope bodies at which a batch of push events for the Dispatcher is cut off, in bytes.
/// The envelope that reaches the limit is included.
const FLUSH_BYTES: usize = 1 << 20;
/// The deadline for handing push events over to the Dispatcher, in milliseconds.
const FLUSH_DEADLINE_MS: u32 = 10_000;

/// The in-memory state of a shard's push outbox. `has_topics` and `has_events` are conservative: they may be
/// set even though the corresponding table is empty.
#[derive(Debug)]
pub(super) struct PushOutbox {
    has_topics: Cell<bool>,
    has_events: Cell<bool>,
    is_flushing: Cell<bool>,
}

impl PushOutbox {
    pub(super) fn load(sql: &impl Sql) -> Result<Self, SqlError> {
        let rows = sql.query(
            "SELECT EXISTS (SELECT 1 FROM push_topic), EXISTS (SELECT 1 FROM push_event)",
            &[],
        )?;
        let has_rows = |column| {
            rows.first()
                .map_or(Ok(0), |row| row.unsigned(column))
                .map(|found| found != 0)
        };
        Ok(Self {
            has_topics: Cell::new(has_rows(0)?),
            has_events: Cell::new(has_rows(1)?),
            is_flushing: Cell::new(false),
        })
    }

    pub(super) fn is_idle(&self) -> bool {
        !self.has_events.get()
    }
}

impl<P: ObjectPlatform> Shard<P> {
    /// Handles the "watch" call: starts queueing push events for the given topics, and returns their heads.
    pub(super) fn watch_push_topics(&self, request: &WatchRequest) -> Result<TopicHeads, Status> {
        self.push.has_topics.set(true);
        self.update_watched_topics(
            "INSERT INTO push_topic (topic, version) VALUES (?1, ?2) \
             ON CONFLICT (topic) DO UPDATE SET version = max(version, ?2)",
            request,
        )?;
        let sequence_ids = read::read_heads(self.platform.sql(), &request.topics).map_err(from_sql_error)?;
        Ok(TopicHeads { sequence_ids })
    }

    /// Handles the "unwatch" call: stops queueing push events for the given topics. The call may arrive after
    /// a later "watch", so topics watched with a newer version are left alone.
    pub(super) fn unwatch_push_topics(&self, request: &WatchRequest) -> Result<(), Status> {
        self.update_watched_topics("DELETE FROM push_topic WHERE topic = ? AND version <= ?", request)
    }

    fn update_watched_topics(&self, statement: &str, request: &WatchRequest) -> Result<(), Status> {
        let sql = self.platform.sql();
        let change = |topic| sql.execute(statement, &[Value::Blob(topic), Value::integer(request.version)?]);
        sql.transaction(|| request.topics.iter().cloned().try_for_each(change))
            .map_err(from_sql_error)
    }

    /// Adds the envelopes that need a push notification to the outbox. Call this in the transaction that
    /// stores them, and call `spawn_push_flush` afterwards.
    pub(super) fn enqueue_push_events(&self, fresh: &[InsertedEnvelope]) -> Result<(), SqlError> {
        if !self.push.has_topics.get() {
            return Ok(());
        }
        for stored in fresh {
            let Some(event) = PushEvent::from_envelope(&stored.envelope, &stored.receipt) else {
                continue;
            };
            let listed = self.platform.sql().query(
                "INSERT INTO push_event (seq, event) SELECT ?, ? FROM push_topic WHERE topic = +? RETURNING 1",
                &[
                    Value::integer(stored.receipt.sequence_id)?,
                    event.encode_to_vec().into(),
                    Value::Blob(stored.envelope.topic.clone()),
                ],
            )?;
            if !listed.is_empty() {
                self.push.has_events.set(true);
                self.schedule_recovery();
            }
        }
        Ok(())
    }

    /// Starts sending queued push events to the Dispatcher in the background, unless that is already in
    /// progress or the outbox is empty. After a failure, the alarm retries.
    pub(super) fn spawn_push_flush(self: &Rc<Self>) {
        if self.push.is_idle() || self.push.is_flushing.replace(true) {
            return;
        }
        let shard = Rc::clone(self);
        self.platform.spawn(async move {
            let running = RunningGuard(&shard.push.is_flushing);
            while !shard.push.is_idle() && shard.flush_push_events().await.is_ok() {}
            drop(running);
        });
    }

    async fn flush_push_events(&self) -> Result<(), Status> {
        self.commit.check_not_broken()?;
        let (ids, events) = oldest_events(self.platform.sql()).map_err(from_sql_error)?;
        if events.is_empty() {
            self.push.has_events.set(false);
            return Ok(());
        }
        let request = EventBatch { events }.encode_to_vec();
        let call = self
            .platform
            .call(ObjectName::Dispatcher, "hand_over", request, FLUSH_DEADLINE_MS);
        call_result::decode(call.await?).result?;
        // Delete by exact id rather than by range, because a cross-shard publish may have queued lower ids in
        // the meantime.
        let statement = "DELETE FROM push_event WHERE seq IN (SELECT value FROM json_each(?))";
        let ids = serde_json::Value::from(ids).to_string();
        self.platform
            .sql()
            .execute(statement, &[ids.into()])
            .map_err(from_sql_error)
    }
}

/// Reads the next batch of push events to send to the Dispatcher, along with their sequence ids.
fn oldest_events(sql: &impl Sql) -> Result<(Vec<u64>, Vec<PushEvent>), SqlError> {
    let mut ids = Vec::new();
    let mut events = Vec::new();
    let mut bytes = 0;
    let statement = "SELECT seq, event FROM push_event ORDER BY seq LIMIT ?";
    for row in sql.query(statement, &[FLUSH_EVENTS.into()])? {
        let sequence_id = row.unsigned(0)?;
        let mut event = PushEvent::decode(row.blob(1)?).map_err(|_| SqlError::Shape {
            column: 1,
            expected: "an event",
            found: "other bytes",
        })?;
        // The body may have been archived or deleted since the event was queued.
        let body = "SELECT body FROM envelope WHERE seq = ?";
        if event.needs_body()
            && let Some(stored) = sql.query(body, &[Value::integer(sequence_id)?])?.first()
        {
            let body = stored.blob(0)?;
            bytes += body.len();
            event.add_body(body);
        }
        ids.push(sequence_id);
        events.push(event);
        if bytes >= FLUSH_BYTES {
            break;
        }
    }
    Ok((ids, events))
}
