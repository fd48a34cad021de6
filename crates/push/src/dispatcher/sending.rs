//! Chooses the next delivery attempt, and records its outcome (PUSH-259). Start at
//! `Dispatcher::start_next`.
//!
//! Pushes are sent at least once. A delivery stays in the database until the outcome of its final attempt is
//! recorded, so at worst a crash repeats an attempt.

use bytes::Bytes;
use conclave_crypto::{Randomness, randomness::random_array};
use conclave_sql::{Sql, SqlError, Value};

use super::{
    Dispatcher,
    agent_states::{AgentQuery, AgentState, Clearance},
    concurrency_slots::{PushCandidate, RecipientLane},
    fan_out::{self, OPEN},
    metric_counters::PushCounter,
    recipients::Recipient,
};
use crate::{
    event::is_welcome,
    response::{AttemptOutcome, PushResponse},
    target::{ATTEMPT_DEADLINE_MS, PushChannel, PushRequest, PushTarget},
    webhook::Notification,
};

/// The minimum interval between two pushes to the same browser for Welcome messages (invitations to a group),
/// in milliseconds. They are throttled because anyone can publish a Welcome.
const WELCOME_COOLDOWN_MS: u64 = 10 * 60 * 1_000;
/// The delay, in milliseconds, of the watchdog alarm that retries in-flight attempts and queries if a crash
/// interrupts them.
const WATCHDOG_MS: u64 = ATTEMPT_DEADLINE_MS as u64 + 5_000;
/// The minimum delay before a failed delivery is retried, in milliseconds (PUSH-259).
const RETRY_MS: u64 = 1_000;

/// The query that selects when maintenance and the audit are next due, and when the next push is due in each
/// lane (class of recipients).
const NEXT_TIMES: &str = "SELECT chores_ms FROM state UNION ALL SELECT audit_ms FROM state \
     UNION ALL SELECT min(due_ms) FROM recipient WHERE lane = ?2 AND due_ms > ?1 \
     UNION ALL SELECT min(due_ms) FROM recipient WHERE lane = ?3 AND due_ms > ?1 \
     UNION ALL SELECT min(due_ms) FROM recipient WHERE lane = ?4 AND due_ms > ?1";

const NEXT_DELIVERY: &str = "SELECT topic, seq, attempts, misses, \
       (SELECT newest FROM topic WHERE topic.topic = delivery.topic) \
     FROM delivery WHERE recipient = ? ORDER BY due_ms, seq LIMIT 1";

/// The point at which the caller tries to start a push attempt, which determines whether webhooks may be
/// sent.
///
/// A webhook may wake an agent whose post triggers the next webhook. Cloudflare cuts off such a chain after
/// 16 invocations, and counts a Durable Object's outgoing call as part of the chain of its most recent event.
/// Only an alarm starts a new chain, so webhooks are only sent at the start of an alarm.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AlarmPhase {
    /// The alarm handler has not awaited anything yet, so webhooks may be sent.
    StartOfAlarm,
    /// Any time other than the start of an alarm. Only pushes to browsers may be sent.
    Other,
}

/// A request that the Dispatcher has started, and that the caller must send.
#[expect(
    clippy::large_enum_variant,
    reason = "each value is consumed as soon as it is returned"
)]
pub enum Outgoing {
    /// A push. Pass its response to [`Dispatcher::finish_attempt`].
    Push(Attempt, PushRequest),
    /// A query to the Registry. Pass its response to [`Dispatcher::finish_query`].
    Query(AgentQuery),
}

/// A delivery attempt in flight. Pass it to [`Dispatcher::finish_attempt`] when it finishes.
pub struct Attempt {
    /// A snapshot of the recipient from when the attempt started.
    recipient: Recipient,
    delivery: Delivery,
}

struct Delivery {
    topic: Bytes,
    seq: u64,
    attempts: u64,
    misses: u64,
}

impl Delivery {
    /// Loads the recipient's next delivery. If it is open (still coalescing envelopes), it is closed, so that
    /// a later envelope gets its own push.
    fn load_next(sql: &impl Sql, recipient: &Recipient, now_ms: u64) -> Result<Option<Self>, SqlError> {
        let rows = sql.query(NEXT_DELIVERY, &[recipient.sql_key()])?;
        let Some(row) = rows.first() else { return Ok(None) };
        let mut delivery = Self {
            topic: row.blob(0)?,
            seq: row.unsigned(1)?,
            attempts: row.unsigned(2)?,
            misses: row.unsigned(3)?,
        };
        if delivery.seq == OPEN {
            delivery.delete(sql, recipient)?;
            // A browser's delivery has no topic to take a sequence id from, so any `seq` other than `OPEN`
            // will do.
            delivery.seq = row.optional_unsigned(4)?.unwrap_or(OPEN + 1);
            fan_out::insert_delivery(sql, recipient.id(), &delivery.topic, delivery.seq, now_ms)?;
        }
        Ok(Some(delivery))
    }

    fn sql_key(&self, recipient: &Recipient) -> Result<[Value; 3], SqlError> {
        Ok([
            recipient.sql_key(),
            Value::Blob(self.topic.clone()),
            Value::integer(self.seq)?,
        ])
    }

    fn delete(&self, sql: &impl Sql, recipient: &Recipient) -> Result<(), SqlError> {
        let statement = "DELETE FROM delivery WHERE recipient = ? AND topic = ? AND seq = ?";
        sql.execute(statement, &self.sql_key(recipient)?)
    }

    fn retry(&self, sql: &impl Sql, recipient: &Recipient, due_ms: u64) -> Result<(), SqlError> {
        let state = [
            Value::integer(self.attempts)?,
            Value::integer(self.misses)?,
            Value::integer(due_ms)?,
        ];
        sql.execute(
            "UPDATE delivery SET attempts = ?, misses = ?, due_ms = ? WHERE recipient = ? AND topic = ? AND seq = ?",
            &[state, self.sql_key(recipient)?].concat(),
        )
    }

    /// Records the result of an attempt. Returns the delivery's final outcome, or `None` if it should be
    /// retried.
    fn record_attempt(
        &mut self,
        attempt_outcome: AttemptOutcome,
        max_attempts: u32,
    ) -> Option<DeliveryOutcome> {
        self.attempts += 1;
        self.misses += u64::from(attempt_outcome == AttemptOutcome::Missing);
        Some(match attempt_outcome {
            AttemptOutcome::Delivered => DeliveryOutcome::Delivered,
            AttemptOutcome::Rejected => DeliveryOutcome::Rejected,
            AttemptOutcome::Mismatch => DeliveryOutcome::Mismatch,
            AttemptOutcome::Terminal => DeliveryOutcome::Dead,
            AttemptOutcome::Transient { .. } | AttemptOutcome::Missing
                if self.attempts < u64::from(max_attempts) =>
            {
                return None;
            }
            AttemptOutcome::Missing if self.misses == self.attempts => DeliveryOutcome::Dead,
            AttemptOutcome::Transient { .. } | AttemptOutcome::Missing => DeliveryOutcome::Failed,
        })
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum DeliveryOutcome {
    Delivered,
    Failed,
    Rejected,
    Mismatch,
    Dead,
    Suppressed,
}

impl DeliveryOutcome {
    fn add_to_counter(self, sql: &impl Sql, channel: PushChannel, count: usize) -> Result<(), SqlError> {
        let outcome = match self {
            Self::Delivered => "delivered",
            Self::Failed => "failed",
            Self::Rejected => "rejected",
            Self::Mismatch => "mismatch",
            Self::Dead => "dead",
            Self::Suppressed => "suppressed",
        };
        PushCounter::Deliveries(channel, outcome).add(sql, count)
    }
}

impl Dispatcher {
    /// Starts the next attempt that is due and has a free slot, or the query to the Registry that must
    /// precede it. Call this repeatedly until it returns `None`.
    ///
    /// # Errors
    /// The database failed.
    pub fn start_next(
        &self,
        sql: &impl Sql,
        now_ms: u64,
        phase: AlarmPhase,
        randomness: &mut dyn Randomness,
    ) -> Result<Option<Outgoing>, SqlError> {
        for lane in RecipientLane::ALL {
            loop {
                self.queue(lane).refill(sql, lane, now_ms)?;
                let Some((candidate, clearance)) = self.next_candidate(lane, now_ms) else {
                    break;
                };
                let Clearance::Decided(state) = clearance else {
                    return Ok(Some(Outgoing::Query(self.start_query(&candidate, now_ms))));
                };
                if lane != RecipientLane::Browsers && phase != AlarmPhase::StartOfAlarm {
                    break;
                }
                self.queue(lane).remove(&candidate);
                let started =
                    sql.transaction(|| self.start_attempt_for(sql, &candidate, state, now_ms, randomness));
                if let Some((attempt, post)) = started.inspect_err(|_| self.clear_caches())? {
                    self.slots.borrow_mut().acquire(candidate, now_ms);
                    return Ok(Some(Outgoing::Push(attempt, post)));
                }
            }
        }
        Ok(None)
    }

    /// Records the outcome of an attempt. `response` is `None` for a timeout or a failed connection.
    ///
    /// # Errors
    /// The database failed. The attempt will be retried.
    pub fn finish_attempt(
        &self,
        sql: &impl Sql,
        attempt: Attempt,
        response: Option<&PushResponse>,
        now_ms: u64,
    ) -> Result<(), SqlError> {
        let Attempt {
            recipient: then,
            mut delivery,
        } = attempt;
        let attempt_outcome = then.channel.classify(response, now_ms);
        let (has_responded, pause_ms) = match attempt_outcome {
            AttemptOutcome::Transient { pause_ms } => (false, pause_ms),
            _ => (true, 0),
        };
        self.slots
            .borrow_mut()
            .release(&then.candidate, has_responded, now_ms);
        self.queue(then.candidate.lane).move_to_back(then.account());
        sql.transaction(|| {
            let Some(recipient) = Recipient::load(sql, then.id())? else {
                return Ok(());
            };
            // If the target changed during the attempt, the failure says nothing about the new target, so
            // send the delivery there next (PUSH-234).
            let is_same = recipient.target == then.target && recipient.secret_hash == then.secret_hash;
            if !is_same && attempt_outcome != AttemptOutcome::Delivered {
                return self.reschedule(sql, recipient.id());
            }
            match delivery.record_attempt(attempt_outcome, self.settings.max_attempts) {
                None => delivery.retry(sql, &recipient, now_ms + RETRY_MS)?,
                Some(delivery_outcome) => {
                    delivery_outcome.add_to_counter(sql, then.channel, 1)?;
                    if delivery_outcome == DeliveryOutcome::Dead {
                        return recipient.delete(sql, "dead", now_ms);
                    }
                    delivery.delete(sql, &recipient)?;
                }
            }
            self.start_cooldown(sql, &recipient, pause_ms, now_ms)
        })
        .inspect_err(|_| self.clear_caches())
    }

    /// Returns when the alarm must fire next. Call this after [`Dispatcher::start_next`] has returned
    /// `None` for `now_ms`.
    ///
    /// # Errors
    /// The database failed.
    pub fn next_alarm_ms(&self, sql: &impl Sql, now_ms: u64) -> Result<Option<u64>, SqlError> {
        if RecipientLane::ALL
            .iter()
            .any(|lane| self.next_candidate(*lane, now_ms).is_some())
        {
            return Ok(Some(now_ms));
        }
        let agent_states = self.agent_states.borrow();
        let is_busy = agent_states.is_querying() || !self.slots.borrow().is_idle();
        let mut times = vec![
            is_busy.then_some(now_ms + WATCHDOG_MS),
            agent_states.retry_at_ms(now_ms),
        ];
        let [first, second, third] = RecipientLane::ALL.map(Value::from);
        for row in sql.query(NEXT_TIMES, &[Value::integer(now_ms)?, first, second, third])? {
            times.push(row.optional_unsigned(0)?);
        }
        Ok(times.into_iter().flatten().min())
    }

    /// Returns the next queued recipient in `lane` for which the concurrency limits allow a push attempt, and
    /// which is not waiting for the Registry.
    fn next_candidate(&self, lane: RecipientLane, now_ms: u64) -> Option<(PushCandidate, Clearance)> {
        let slots = self.slots.borrow();
        if !slots.has_free_slot(lane) {
            return None;
        }
        let agent_states = self.agent_states.borrow();
        self.queue(lane)
            .iter()
            .filter(|candidate| slots.can_start(candidate, now_ms))
            .map(|candidate| (candidate, agent_states.clearance(candidate, now_ms)))
            .find(|(_, clearance)| *clearance != Clearance::Waiting)
            .map(|(candidate, clearance)| (candidate.clone(), clearance))
    }

    /// Clears the in-memory queues and cached VAPID tokens after a failed transaction. Both may be out of
    /// date, because a recipient that was dequeued is due again after the rollback, and a newly generated
    /// VAPID key has been discarded.
    fn clear_caches(&self) {
        self.vapid_tokens.borrow_mut().clear();
        for lane in RecipientLane::ALL {
            self.queue(lane).clear();
        }
    }

    /// Starts an attempt for `candidate`, whose agent is in `state`. Returns `None` if the candidate is stale
    /// or nothing can be sent.
    fn start_attempt_for(
        &self,
        sql: &impl Sql,
        candidate: &PushCandidate,
        state: AgentState,
        now_ms: u64,
        randomness: &mut dyn Randomness,
    ) -> Result<Option<(Attempt, PushRequest)>, SqlError> {
        let is_due = |found: &Recipient| {
            found.candidate == *candidate && found.due_ms.is_some_and(|due_ms| due_ms <= now_ms)
        };
        let Some(recipient) = Recipient::load(sql, &candidate.recipient)?.filter(is_due) else {
            return Ok(None);
        };
        match state {
            AgentState::Active => {}
            AgentState::Suspended => {
                return self
                    .drop_deliveries(sql, &recipient, DeliveryOutcome::Suppressed)
                    .map(|()| None);
            }
            AgentState::Retired => return recipient.delete(sql, "unregistered", now_ms).map(|()| None),
        }
        let Some(delivery) = Delivery::load_next(sql, &recipient, now_ms)? else {
            return self.reschedule(sql, recipient.id()).map(|()| None);
        };
        let Some(post) = self.build_request(sql, &recipient, &delivery, now_ms, randomness)? else {
            return self
                .drop_deliveries(sql, &recipient, DeliveryOutcome::Rejected)
                .map(|()| None);
        };
        if recipient.channel == PushChannel::WebPush {
            // Persist the cooldowns before sending the push, so that a crash cannot shorten them.
            self.start_cooldown(sql, &recipient, 0, now_ms)?;
            if is_welcome(&delivery.topic) {
                let values = [Value::integer(now_ms + WELCOME_COOLDOWN_MS)?, recipient.sql_key()];
                sql.execute("UPDATE recipient SET welcome_ms = ? WHERE id = ?", &values)?;
            }
        }
        Ok(Some((Attempt { recipient, delivery }, post)))
    }

    /// Deletes all of the recipient's pending deliveries, and counts them under `outcome`.
    fn drop_deliveries(
        &self,
        sql: &impl Sql,
        recipient: &Recipient,
        outcome: DeliveryOutcome,
    ) -> Result<(), SqlError> {
        let statement = "DELETE FROM delivery WHERE recipient = ? RETURNING 1";
        let dropped = sql.query(statement, &[recipient.sql_key()])?;
        outcome.add_to_counter(sql, recipient.channel, dropped.len())?;
        self.reschedule(sql, recipient.id())
    }

    /// Builds the HTTP request for a delivery. Returns `None` if the settings no longer allow the target
    /// (PUSH-256).
    fn build_request(
        &self,
        sql: &impl Sql,
        recipient: &Recipient,
        delivery: &Delivery,
        now_ms: u64,
        randomness: &mut dyn Randomness,
    ) -> Result<Option<PushRequest>, SqlError> {
        let allowed = PushTarget::from_bytes(&recipient.target).and_then(|target| {
            Some((
                self.settings
                    .resolve_destination(target.channel(), target.url())
                    .ok()?,
                target,
            ))
        });
        Ok(match allowed {
            None => None,
            Some((route, PushTarget::Webhook(webhook))) => {
                let notification = Notification {
                    recipient_id: recipient.id(),
                    topic: &delivery.topic,
                    sequence_id: delivery.seq,
                };
                let id = hex::encode(random_array::<16>(randomness));
                Some(webhook.build_request(&notification, id, now_ms, route.is_local))
            }
            Some((route, PushTarget::WebPush(browser))) => {
                let claims = browser.vapid_claims(&route, self.settings.contact.as_deref(), now_ms);
                browser.build_request(&route, self.vapid_token(sql, claims, randomness)?, randomness)
            }
        })
    }

    /// Starts the recipient's cooldown between pushes, which lasts at least the `pause_ms` that its server
    /// asked for. Even a cooldown of 0 moves it behind its account's other recipients.
    fn start_cooldown(
        &self,
        sql: &impl Sql,
        recipient: &Recipient,
        pause_ms: u64,
        now_ms: u64,
    ) -> Result<(), SqlError> {
        let values = [
            Value::integer(now_ms + recipient.channel.cooldown_ms().max(pause_ms))?,
            recipient.sql_key(),
        ];
        sql.execute("UPDATE recipient SET rest_ms = ? WHERE id = ?", &values)?;
        self.reschedule(sql, recipient.id())
    }
}
