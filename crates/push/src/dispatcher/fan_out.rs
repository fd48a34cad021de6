//! Turns the envelopes that a shard hands over into deliveries, one for each subscriber (PUSH-257). Start at
//! `Dispatcher::enqueue_deliveries`.
//!
//! A push has no content, so the pushes for many envelopes can be coalesced. A recipient that cannot keep up
//! gets one *open* delivery per topic, which also covers all later envelopes until it is sent. This bounds
//! the queue without losing a wake-up. Browsers only ever get open deliveries.

use std::collections::BTreeMap;

use bytes::Bytes;
use conclave_sql::{Row, Sql, SqlError, Value};

use super::{Dispatcher, allowlist::Allowlist, metric_counters::PushCounter, recipients};
use crate::{
    event::{PushEvent, Subscriber, SubscriberFilter, WakeDecision, is_welcome},
    internal_messages::EventBatch,
    target::PushChannel,
};

/// The maximum number of pending deliveries per webhook. Beyond it, further envelopes are coalesced into one
/// additional delivery per topic.
pub const WAITING_MAX: u32 = 256;

/// The `seq` value that marks a delivery as *open*, meaning that it covers every envelope that arrives before
/// its first attempt.
pub(super) const OPEN: u64 = 0;

/// Selects the subscribers of topic `?1` that have no open (coalescing) delivery for it yet. `?2` is the
/// topic's kind byte, and `?3` caps the count of pending deliveries. If `?4` is true, browsers are selected
/// regardless, so that a known user's invitation does not wait behind a stranger's.
const SUBSCRIBERS: &str = "SELECT id, is_web, start, include_commits, epoch_base, keys, welcome_ms, \
       (SELECT count(*) FROM (SELECT 1 FROM delivery WHERE delivery.recipient = recipient.id LIMIT ?3)) \
     FROM subscription CROSS JOIN recipient ON recipient.id = subscription.recipient \
     WHERE subscription.topic = ?1 AND ((is_web AND ?4) \
       OR NOT EXISTS (SELECT 1 FROM delivery WHERE delivery.recipient = recipient.id \
         AND delivery.topic = CASE is_web WHEN 0 THEN ?1 ELSE ?2 END AND seq = 0))";

const RESCHEDULE: &str = "UPDATE recipient \
     SET due_ms = max(rest_ms, (SELECT min(due_ms) FROM delivery WHERE recipient = ?1)) \
     WHERE id = ?1 RETURNING is_web, account, host, agent, due_ms";

impl Dispatcher {
    /// Stores the deliveries for the envelopes that a shard hands over. Envelopes that were handed over
    /// before are ignored.
    ///
    /// # Errors
    /// The database failed. The shard must keep the envelopes in its outbox.
    pub fn enqueue_deliveries(
        &self,
        sql: &impl Sql,
        batch: &EventBatch,
        now_ms: u64,
    ) -> Result<(), SqlError> {
        let mut topics: BTreeMap<&[u8], Vec<&PushEvent>> = BTreeMap::new();
        for event in &batch.events {
            topics.entry(&event.topic).or_default().push(event);
        }
        sql.transaction(|| {
            let mut topics = topics.iter();
            topics.try_for_each(|(topic, events)| self.enqueue_topic_deliveries(sql, topic, events, now_ms))
        })
    }

    fn enqueue_topic_deliveries(
        &self,
        sql: &impl Sql,
        topic: &[u8],
        events: &[&PushEvent],
        now_ms: u64,
    ) -> Result<(), SqlError> {
        let rows = sql.query("SELECT newest FROM topic WHERE topic = ?", &[topic.into()])?;
        let (Some(row), Some(kind)) = (rows.first(), topic.get(..1)) else {
            return Ok(());
        };
        // A topic's ids increase and a shard always hands over its oldest envelopes first, so every id up to
        // `seen` has already been processed.
        let seen = row.unsigned(0)?;
        let fresh = events.iter().filter(|event| event.sequence_id > seen);
        let mut filters = Vec::from_iter(fresh.map(|event| SubscriberFilter::new(event)));
        let Some(last) = filters.last() else { return Ok(()) };
        sql.execute(
            "UPDATE topic SET newest = ? WHERE topic = ?",
            &[Value::integer(last.event.sequence_id)?, topic.into()],
        )?;
        let mut suppressed = BTreeMap::new();
        let has_inviter = events.iter().any(|event| event.inviter().is_some());
        let parameters = [topic.into(), kind.into(), WAITING_MAX.into(), has_inviter.into()];
        for row in sql.query(SUBSCRIBERS, &parameters)? {
            let id = row.blob(0)?;
            let subscriber = subscriber_from_row(&row)?;
            if let Some(key) = subscriber.allowlist_key(topic) {
                let start = seen.max(subscriber.start);
                let invitations = events.iter().copied().filter(|event| event.sequence_id > start);
                let allowlist = Allowlist::new(&id, key);
                if let Some((kind, due_ms)) =
                    allowlist.plan_delivery(sql, invitations, now_ms, row.unsigned(6)?)?
                {
                    insert_delivery(sql, &id, &[kind as u8], OPEN, due_ms)?;
                    self.reschedule(sql, &id)?;
                }
                continue;
            }
            let (topic, room, due_ms) = match subscriber.channel {
                PushChannel::Webhook => (topic, u64::from(WAITING_MAX) - row.unsigned(7)?, now_ms),
                PushChannel::WebPush if is_welcome(topic) => (kind, 0, now_ms.max(row.unsigned(6)?)),
                PushChannel::WebPush => (kind, 0, now_ms),
            };
            let mut added = 0;
            for filter in &mut filters {
                match filter.decide(&subscriber) {
                    WakeDecision::Skip => {}
                    WakeDecision::Suppress => *suppressed.entry(subscriber.channel).or_insert(0) += 1,
                    WakeDecision::Wake => {
                        let seq = if added < room {
                            filter.event.sequence_id
                        } else {
                            OPEN
                        };
                        insert_delivery(sql, &id, topic, seq, due_ms)?;
                        added += 1;
                        if seq == OPEN {
                            break;
                        }
                    }
                }
            }
            if added > 0 {
                self.reschedule(sql, &id)?;
            }
        }
        let mut suppressed = suppressed.into_iter();
        suppressed
            .try_for_each(|(channel, count)| PushCounter::Deliveries(channel, "suppressed").add(sql, count))
    }

    /// Recomputes when the recipient's next attempt is due. Call this after every change to its deliveries.
    pub(super) fn reschedule(&self, sql: &impl Sql, id: &Bytes) -> Result<(), SqlError> {
        let rows = sql.query(RESCHEDULE, &[Value::Blob(id.clone())])?;
        let Some(row) = rows.first() else { return Ok(()) };
        if let Some(due_ms) = row.optional_unsigned(4)? {
            let candidate = recipients::candidate_from_row(id, row)?;
            self.queue(candidate.lane).on_rescheduled(candidate, due_ms);
        }
        Ok(())
    }
}

fn subscriber_from_row(row: &Row) -> Result<Subscriber, SqlError> {
    Ok(Subscriber {
        channel: PushChannel::from_is_web(row.unsigned(1)? != 0),
        start: row.unsigned(2)?,
        include_commits: row.unsigned(3)? != 0,
        epoch_base: row.unsigned(4)?,
        keys: row.blob(5)?,
    })
}

/// Stores a new delivery for recipient `id`, with no attempts yet.
pub(super) fn insert_delivery(
    sql: &impl Sql,
    id: &Bytes,
    topic: &[u8],
    seq: u64,
    due_ms: u64,
) -> Result<(), SqlError> {
    sql.execute(
        "INSERT OR REPLACE INTO delivery (recipient, topic, seq, due_ms) VALUES (?, ?, ?, ?)",
        &[
            Value::Blob(id.clone()),
            topic.into(),
            Value::integer(seq)?,
            Value::integer(due_ms)?,
        ],
    )
}
