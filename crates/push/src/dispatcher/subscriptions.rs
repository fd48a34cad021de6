//! Runs UpdateSubscriptions in two transactions. In between, the caller asks the shards to watch the added
//! topics. Start at `Dispatcher::start_update`.
//!
//! The first transaction changes nothing that a client can see. It only records the topics as possibly
//! unused, so that maintenance releases them again if the update never completes.

use std::{
    cell::RefCell,
    collections::{BTreeMap, BTreeSet},
    rc::Rc,
};

use bytes::Bytes;
use conclave_grpc_web::Status;
use conclave_proto::xmtp::backend::v1::{RecipientState, Subscription};
use conclave_sql::{INTEGER_MAX, Sql, SqlError, Value};

use super::{
    Dispatcher, DispatcherError, maintenance, metric_counters::PushCounter, recipients::Recipient,
    resource_exhausted,
};
use crate::internal_messages::{SubscriptionUpdate, WatchRequest};

/// The maximum number of an account's recipients that can subscribe to the same topic. This bounds the work
/// that one envelope causes.
pub const ACCOUNT_SUBSCRIBERS_MAX: u64 = 64;
/// The maximum number of subscriptions per account. If the per-recipient limit is higher, that applies
/// instead.
const ACCOUNT_SUBSCRIPTIONS_MAX: u32 = 100_000;

/// The versions of the subscription updates that have started but not yet finished.
#[derive(Clone, Debug, Default)]
pub(super) struct RunningUpdates(Rc<RefCell<BTreeSet<u64>>>);

impl RunningUpdates {
    pub(super) fn oldest(&self) -> Option<u64> {
        self.0.borrow().first().copied()
    }
}

/// A subscription update that is waiting for the shards to watch its topics. Maintenance does not release
/// those topics while this value exists.
#[derive(Debug)]
pub struct RunningUpdate {
    watch: WatchRequest,
    all: RunningUpdates,
}

impl RunningUpdate {
    /// Returns the topics that the shards must be watching before the update can finish.
    #[must_use]
    pub const fn watch_request(&self) -> &WatchRequest {
        &self.watch
    }
}

impl Drop for RunningUpdate {
    fn drop(&mut self) {
        self.all.0.borrow_mut().remove(&self.watch.version);
    }
}

/// The changes that a subscription update would make.
struct SubscriptionPlan<'a> {
    recipient: Recipient,
    added: usize,
    /// The topics to remove, limited to those that the recipient is actually subscribed to.
    removed: Vec<&'a Bytes>,
}

impl SubscriptionPlan<'_> {
    fn count_after_update(&self, count: u64) -> u64 {
        (count + self.added as u64).saturating_sub(self.removed.len() as u64)
    }
}

impl Dispatcher {
    /// Validates a subscription update and returns the topics that the shards must watch. Topics that are
    /// already subscribed to are included, which repairs a shard that has lost its watch.
    ///
    /// # Errors
    /// NOT_FOUND, PERMISSION_DENIED, or RESOURCE_EXHAUSTED if a limit is reached (PUSH-217).
    pub fn start_update(
        &self,
        sql: &impl Sql,
        update: &SubscriptionUpdate,
        now_ms: u64,
    ) -> Result<RunningUpdate, DispatcherError> {
        let topics = Vec::from_iter(update.changes.adds.iter().map(|add| add.topic.clone()));
        let version = sql.transaction(|| {
            self.plan_update(sql, update)?;
            sql.execute("UPDATE state SET version = version + 1", &[])?;
            let version = latest_update_version(sql)?;
            for topic in &topics {
                sql.execute(
                    "INSERT INTO topic (topic, version, is_doubtful) VALUES (?1, ?2, 1) \
                     ON CONFLICT (topic) DO UPDATE SET version = ?2",
                    &[Value::Blob(topic.clone()), Value::integer(version)?],
                )?;
            }
            if !topics.is_empty() {
                maintenance::schedule_after(sql, now_ms)?;
            }
            Ok::<_, DispatcherError>(version)
        })?;
        self.updates.0.borrow_mut().insert(version);
        Ok(RunningUpdate {
            watch: WatchRequest { version, topics },
            all: self.updates.clone(),
        })
    }

    /// Applies the whole subscription update and renews the recipient. A new subscription starts after its
    /// topic's newest sequence id, as given in `heads`, while an existing one keeps its starting point
    /// (PUSH-216).
    ///
    /// # Errors
    /// Same as [`Dispatcher::start_update`], whose checks are repeated because other requests may have run
    /// since then.
    pub fn finish_update(
        &self,
        sql: &impl Sql,
        (update, _running): (&SubscriptionUpdate, RunningUpdate),
        heads: &BTreeMap<Bytes, u64>,
        now_ms: u64,
    ) -> Result<RecipientState, DispatcherError> {
        sql.transaction(|| {
            let plan = self.plan_update(sql, update)?;
            let recipient = &plan.recipient;
            self.record_agent(sql, recipient, &update.agent)?;
            for add in &update.changes.adds {
                let no_head =
                    || DispatcherError::Rejected(Status::internal("a shard returned no head for a topic"));
                store_subscription(sql, recipient, add, *heads.get(&add.topic).ok_or_else(no_head)?)?;
            }
            for topic in &plan.removed {
                let key = [Value::Blob(Bytes::clone(topic)), recipient.sql_key()];
                sql.execute("DELETE FROM subscription WHERE topic = ? AND recipient = ?", &key)?;
                sql.execute("DELETE FROM delivery WHERE topic = ? AND recipient = ?", &key)?;
                sql.execute("UPDATE topic SET is_doubtful = 1 WHERE topic = ?", &key[..1])?;
            }
            if !plan.removed.is_empty() {
                maintenance::schedule_after(sql, now_ms)?;
                self.reschedule(sql, recipient.id())?;
            }
            let of_account = plan.count_after_update(count_subscriptions(sql, recipient.account())?);
            sql.execute(
                "UPDATE account SET subscriptions = ? WHERE id = ?",
                &[Value::integer(of_account)?, recipient.account().into()],
            )?;
            PushCounter::Subscriptions("added").add(sql, plan.added)?;
            PushCounter::Subscriptions("removed").add(sql, plan.removed.len())?;
            Ok(self.renew_recipient(
                sql,
                recipient.sql_key(),
                plan.count_after_update(recipient.topic_count),
                now_ms,
            )?)
        })
    }

    fn plan_update<'a>(
        &self,
        sql: &impl Sql,
        update: &'a SubscriptionUpdate,
    ) -> Result<SubscriptionPlan<'a>, DispatcherError> {
        let recipient = Recipient::require(sql, &update.owner)?;
        let is_stored = |topic: &Bytes| {
            let statement = "SELECT 1 FROM subscription WHERE topic = ? AND recipient = ?";
            let rows = sql.query(statement, &[Value::Blob(topic.clone()), recipient.sql_key()]);
            rows.map(|rows| !rows.is_empty())
        };
        let mut added = 0;
        let mut removed = Vec::new();
        for (index, add) in update.changes.adds.iter().enumerate() {
            if !is_stored(&add.topic)? {
                added += 1;
                let max = self.effective_limit(ACCOUNT_SUBSCRIBERS_MAX, &update.payer);
                if has_at_least_subscribers(sql, &add.topic, recipient.account(), max)? {
                    return Err(resource_exhausted(format!(
                        "adds[{index}]: a caller can have at most {max} recipients on one topic"
                    )));
                }
            }
        }
        for topic in &update.changes.removes {
            if is_stored(topic)? {
                removed.push(topic);
            }
        }
        let plan = SubscriptionPlan {
            recipient,
            added,
            removed,
        };
        // Only check the limits when adding, so that a recipient over a lowered limit can still renew and
        // unsubscribe.
        if plan.added > 0 {
            self.check_subscription_limits(sql, &plan, update)?;
        }
        Ok(plan)
    }

    fn check_subscription_limits(
        &self,
        sql: &impl Sql,
        plan: &SubscriptionPlan,
        update: &SubscriptionUpdate,
    ) -> Result<(), DispatcherError> {
        let max = self.settings.max_topics;
        if plan.count_after_update(plan.recipient.topic_count) > u64::from(max) {
            return Err(resource_exhausted(format!(
                "a recipient can have at most {max} topics"
            )));
        }
        let max = self.effective_limit(ACCOUNT_SUBSCRIPTIONS_MAX.max(max).into(), &update.payer);
        if plan.count_after_update(count_subscriptions(sql, plan.recipient.account())?) > max {
            return Err(resource_exhausted(format!(
                "a caller can have at most {max} subscriptions"
            )));
        }
        self.check_capacity(sql)
    }
}

fn store_subscription(
    sql: &impl Sql,
    recipient: &Recipient,
    add: &Subscription,
    start: u64,
) -> Result<(), SqlError> {
    // Clamping to the largest SQL integer is harmless, because no envelope will ever have a higher epoch.
    let base = match add.hmac_keys.is_empty() {
        true => 0,
        false => add.hmac_epoch_base.min(INTEGER_MAX),
    };
    sql.execute(
        "INSERT INTO subscription (topic, recipient, start, include_commits, epoch_base, keys) \
         VALUES (?1, ?2, ?3, ?4, ?5, ?6) \
         ON CONFLICT (topic, recipient) DO UPDATE SET include_commits = ?4, epoch_base = ?5, keys = ?6",
        &[
            Value::Blob(add.topic.clone()),
            recipient.sql_key(),
            Value::integer(start)?,
            add.include_commits.into(),
            Value::integer(base)?,
            add.hmac_keys.concat().into(),
        ],
    )
}

/// Returns the version of the latest subscription update.
pub(super) fn latest_update_version(sql: &impl Sql) -> Result<u64, SqlError> {
    query_number(sql, "SELECT version FROM state", &[])
}

fn count_subscriptions(sql: &impl Sql, account: &str) -> Result<u64, SqlError> {
    query_number(
        sql,
        "SELECT subscriptions FROM account WHERE id = ?",
        &[account.into()],
    )
}

/// Returns whether at least `count` of the account's recipients subscribe to `topic`. Scans the account's
/// recipients or the topic's subscribers, whichever list is shorter.
fn has_at_least_subscribers(
    sql: &impl Sql,
    topic: &Bytes,
    account: &str,
    count: u64,
) -> Result<bool, SqlError> {
    let recipients = query_number(
        sql,
        "SELECT recipients FROM account WHERE id = ?",
        &[account.into()],
    )?;
    if recipients < count {
        return Ok(false);
    }
    let topic = Value::Blob(topic.clone());
    let statement = "SELECT count(*) FROM (SELECT 1 FROM subscription WHERE topic = ? LIMIT ?)";
    let tables =
        match query_number(sql, statement, &[topic.clone(), Value::integer(recipients)?])? < recipients {
            true => "subscription CROSS JOIN recipient",
            false => "recipient CROSS JOIN subscription",
        };
    let statement =
        format!("SELECT count(*) FROM {tables} ON id = recipient WHERE topic = ? AND account = ?");
    Ok(query_number(sql, &statement, &[topic, account.into()])? >= count)
}

fn query_number(sql: &impl Sql, statement: &str, parameters: &[Value]) -> Result<u64, SqlError> {
    let rows = sql.query(statement, parameters)?;
    rows.first().map_or(Ok(0), |row| row.unsigned(0))
}
