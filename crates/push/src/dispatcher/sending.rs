//! Chooses the next delivery attempt, and records its outcome (PUSH-259). Start at
//! `Dispatcher::begin_attempt`.
//!
//! Pushes are sent at least once. A delivery stays in the database until the outcome of its final attempt is
//! recorded, so at worst a crash repeats an attempt.

use bytes::Bytes;
use conclave_crypto::{Randomness, randomness::random_array};
use conclave_sql::{Sql, SqlError, Value};

use super::{
    Dispatcher,
    counts::Counted,
    fan_out::{self, OPEN},
    recipients::Recipient,
    slots::{Candidate, Lane},
};
use crate::{
    event::is_welcome,
    target::{ATTEMPT_DEADLINE_MS, Answer, Channel, Post, Target},
    webhook::Notification,
};

/// The minimum interval between two pushes to the same browser for Welcome messages (invitations to a group),
/// in milliseconds. They are throttled because anyone can publish a Welcome.
const WELCOME_REST_MS: u64 = 10 * 60 * 1_000;
/// The delay, in milliseconds, of the watchdog alarm that retries in-flight attempts if a crash interrupts
/// them.
const WATCHDOG_MS: u64 = ATTEMPT_DEADLINE_MS as u64 + 5_000;

/// The query that selects when maintenance is next due, and when the next push is due in each lane (class of
/// recipients).
const NEXT_TIMES: &str = "SELECT chores_ms FROM state \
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
pub enum Moment {
    /// The alarm handler has not awaited anything yet, so webhooks may be sent.
    StartOfAlarm,
    /// Any time other than the start of an alarm. Only pushes to browsers may be sent.
    Other,
}

/// A delivery attempt in flight. Pass it to [`Dispatcher::end_attempt`] when it finishes.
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
    fn next(sql: &impl Sql, recipient: &Recipient, now_ms: u64) -> Result<Option<Self>, SqlError> {
        let rows = sql.query(NEXT_DELIVERY, &[recipient.key()])?;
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
            fan_out::insert(sql, recipient.id(), &delivery.topic, delivery.seq, now_ms)?;
        }
        Ok(Some(delivery))
    }

    fn key(&self, recipient: &Recipient) -> Result<[Value; 3], SqlError> {
        Ok([
            recipient.key(),
            Value::Blob(self.topic.clone()),
            Value::integer(self.seq)?,
        ])
    }

    fn delete(&self, sql: &impl Sql, recipient: &Recipient) -> Result<(), SqlError> {
        let statement = "DELETE FROM delivery WHERE recipient = ? AND topic = ? AND seq = ?";
        sql.execute(statement, &self.key(recipient)?)
    }

    fn retry(&self, sql: &impl Sql, recipient: &Recipient, due_ms: u64) -> Result<(), SqlError> {
        let state = [
            Value::integer(self.attempts)?,
            Value::integer(self.misses)?,
            Value::integer(due_ms)?,
        ];
        sql.execute(
            "UPDATE delivery SET attempts = ?, misses = ?, due_ms = ? WHERE recipient = ? AND topic = ? AND seq = ?",
            &[state, self.key(recipient)?].concat(),
        )
    }

    /// Records the result of an attempt. Returns the delivery's final outcome, or `None` if it should be
    /// retried.
    fn count(&mut self, answer: Answer, max_attempts: u32) -> Option<Ending> {
        self.attempts += 1;
        self.misses += u64::from(answer == Answer::Missing);
        Some(match answer {
            Answer::Delivered => Ending::Delivered,
            Answer::Rejected => Ending::Rejected,
            Answer::Mismatch => Ending::Mismatch,
            Answer::Terminal => Ending::Dead,
            Answer::Transient | Answer::Missing if self.attempts < u64::from(max_attempts) => return None,
            Answer::Missing if self.misses == self.attempts => Ending::Dead,
            Answer::Transient | Answer::Missing => Ending::Failed,
        })
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Ending {
    Delivered,
    Failed,
    Rejected,
    Mismatch,
    Dead,
}

impl Ending {
    fn add(self, sql: &impl Sql, channel: Channel, count: usize) -> Result<(), SqlError> {
        let outcome = match self {
            Self::Delivered => "delivered",
            Self::Failed => "failed",
            Self::Rejected => "rejected",
            Self::Mismatch => "mismatch",
            Self::Dead => "dead",
        };
        Counted::Deliveries(channel, outcome).add(sql, count)
    }
}

impl Dispatcher {
    /// Starts the next attempt that is due and has a free slot, and returns it with the HTTP request to send.
    /// Call this repeatedly until it returns `None`.
    ///
    /// # Errors
    /// The database failed.
    pub fn begin_attempt(
        &self,
        sql: &impl Sql,
        now_ms: u64,
        moment: Moment,
        randomness: &mut dyn Randomness,
    ) -> Result<Option<(Attempt, Post)>, SqlError> {
        for lane in Lane::ALL {
            loop {
                self.queue(lane).refill(sql, lane, now_ms)?;
                let may_begin = lane == Lane::Browsers || moment == Moment::StartOfAlarm;
                let Some(candidate) = may_begin.then(|| self.next_candidate(lane, now_ms)).flatten() else {
                    break;
                };
                self.queue(lane).remove(&candidate);
                let begun = sql.transaction(|| self.begin_for(sql, &candidate, now_ms, randomness));
                if let Some(begun) = begun.inspect_err(|_| self.clear_caches())? {
                    self.slots.borrow_mut().take(candidate, now_ms);
                    return Ok(Some(begun));
                }
            }
        }
        Ok(None)
    }

    /// Records the outcome of an attempt. `status` is the HTTP status, or `None` for a timeout or a failed
    /// connection.
    ///
    /// # Errors
    /// The database failed. The attempt will be retried.
    pub fn end_attempt(
        &self,
        sql: &impl Sql,
        attempt: Attempt,
        status: Option<u16>,
        now_ms: u64,
    ) -> Result<(), SqlError> {
        let Attempt {
            recipient: then,
            mut delivery,
        } = attempt;
        let answer = then.channel.answer(status);
        self.slots
            .borrow_mut()
            .free(&then.candidate, answer != Answer::Transient, now_ms);
        self.queue(then.candidate.lane).end_turn(then.account());
        sql.transaction(|| {
            let Some(recipient) = Recipient::load(sql, then.id())? else {
                return Ok(());
            };
            // If the target changed during the attempt, the failure says nothing about the new target, so
            // send the delivery there next (PUSH-234).
            let is_same = recipient.target == then.target && recipient.secret_hash == then.secret_hash;
            if !is_same && answer != Answer::Delivered {
                return self.reschedule(sql, recipient.id());
            }
            match delivery.count(answer, self.settings.max_attempts) {
                None => delivery.retry(sql, &recipient, now_ms + then.channel.retry_ms(status))?,
                Some(ending) => {
                    ending.add(sql, then.channel, 1)?;
                    if ending == Ending::Dead {
                        return recipient.delete(sql, "dead", now_ms);
                    }
                    delivery.delete(sql, &recipient)?;
                }
            }
            self.rest(sql, &recipient, now_ms)
        })
        .inspect_err(|_| self.clear_caches())
    }

    /// Returns when the alarm must fire next. Call this after [`Dispatcher::begin_attempt`] has returned
    /// `None` for `now_ms`.
    ///
    /// # Errors
    /// The database failed.
    pub fn next_alarm_ms(&self, sql: &impl Sql, now_ms: u64) -> Result<Option<u64>, SqlError> {
        if Lane::ALL
            .iter()
            .any(|lane| self.next_candidate(*lane, now_ms).is_some())
        {
            return Ok(Some(now_ms));
        }
        let mut times = vec![(!self.slots.borrow().is_idle()).then_some(now_ms + WATCHDOG_MS)];
        let [first, second, third] = Lane::ALL.map(Value::from);
        for row in sql.query(NEXT_TIMES, &[Value::integer(now_ms)?, first, second, third])? {
            times.push(row.optional_unsigned(0)?);
        }
        Ok(times.into_iter().flatten().min())
    }

    /// Returns the next queued recipient in `lane` for which the concurrency limits allow a push attempt.
    fn next_candidate(&self, lane: Lane, now_ms: u64) -> Option<Candidate> {
        let slots = self.slots.borrow();
        let first = || {
            self.queue(lane)
                .first(|candidate| slots.admits(candidate, now_ms))
        };
        slots.has_room(lane).then(first).flatten()
    }

    /// Clears the in-memory queues and cached VAPID tokens after a failed transaction. Both may be out of
    /// date, because a recipient that was dequeued is due again after the rollback, and a newly generated
    /// VAPID key has been discarded.
    fn clear_caches(&self) {
        self.vapid_tokens.borrow_mut().clear();
        for lane in Lane::ALL {
            self.queue(lane).clear();
        }
    }

    /// Starts an attempt for `candidate`. Returns `None` if the candidate is stale or nothing can be sent.
    fn begin_for(
        &self,
        sql: &impl Sql,
        candidate: &Candidate,
        now_ms: u64,
        randomness: &mut dyn Randomness,
    ) -> Result<Option<(Attempt, Post)>, SqlError> {
        let is_due = |found: &Recipient| {
            found.candidate == *candidate && found.due_ms.is_some_and(|due_ms| due_ms <= now_ms)
        };
        let Some(recipient) = Recipient::load(sql, &candidate.recipient)?.filter(is_due) else {
            return Ok(None);
        };
        let Some(delivery) = Delivery::next(sql, &recipient, now_ms)? else {
            return self.reschedule(sql, recipient.id()).map(|()| None);
        };
        let Some(post) = self.post(sql, &recipient, &delivery, now_ms, randomness)? else {
            let dropped = sql.query(
                "DELETE FROM delivery WHERE recipient = ? RETURNING 1",
                &[recipient.key()],
            )?;
            Ending::Rejected.add(sql, recipient.channel, dropped.len())?;
            return self.reschedule(sql, recipient.id()).map(|()| None);
        };
        if recipient.channel == Channel::WebPush {
            // Persist the cooldowns before sending the push, so that a crash cannot shorten them.
            self.rest(sql, &recipient, now_ms)?;
            if is_welcome(&delivery.topic) {
                let values = [Value::integer(now_ms + WELCOME_REST_MS)?, recipient.key()];
                sql.execute("UPDATE recipient SET welcome_ms = ? WHERE id = ?", &values)?;
            }
        }
        Ok(Some((Attempt { recipient, delivery }, post)))
    }

    /// Builds the HTTP request for a delivery. Returns `None` if the settings no longer allow the target
    /// (PUSH-256).
    fn post(
        &self,
        sql: &impl Sql,
        recipient: &Recipient,
        delivery: &Delivery,
        now_ms: u64,
        randomness: &mut dyn Randomness,
    ) -> Result<Option<Post>, SqlError> {
        let allowed = Target::from_bytes(&recipient.target)
            .and_then(|target| Some((self.settings.route(target.channel(), target.url()).ok()?, target)));
        Ok(match allowed {
            None => None,
            Some((route, Target::Webhook(webhook))) => {
                let notification = Notification {
                    recipient_id: recipient.id(),
                    topic: &delivery.topic,
                    sequence_id: delivery.seq,
                };
                let id = hex::encode(random_array::<16>(randomness));
                Some(webhook.post(&notification, id, now_ms, route.is_local))
            }
            Some((route, Target::WebPush(browser))) => {
                let claims = browser.vapid_claims(&route, self.settings.contact.as_deref(), now_ms);
                browser.post(&route, self.vapid_token(sql, claims, randomness)?, randomness)
            }
        })
    }

    /// Starts the recipient's cooldown between pushes. Even a cooldown of 0 moves it behind its account's
    /// other recipients.
    fn rest(&self, sql: &impl Sql, recipient: &Recipient, now_ms: u64) -> Result<(), SqlError> {
        let values = [
            Value::integer(now_ms + recipient.channel.rest_ms())?,
            recipient.key(),
        ];
        sql.execute("UPDATE recipient SET rest_ms = ? WHERE id = ?", &values)?;
        self.reschedule(sql, recipient.id())
    }
}
