//! Registers, renews and deletes recipients. Start at `Dispatcher::register`.

use bytes::Bytes;
use conclave_crypto::{AgentId, Randomness};
use conclave_grpc_web::Status;
use conclave_proto::xmtp::backend::v1::{self as wire, RecipientState};
use conclave_sql::{Row, Sql, SqlError, Value};
use p256::elliptic_curve::subtle::ConstantTimeEq as _;

use super::{
    Dispatcher, DispatcherError, audit,
    concurrency_slots::{PushCandidate, RecipientLane},
    maintenance,
    metric_counters::PushCounter,
    resource_exhausted, secrets,
};
use crate::{
    internal_messages::{ChargedCaller, RecipientAuth, RecipientRegistration},
    target::PushChannel,
};

/// The maximum number of push recipients per account.
pub const ACCOUNT_RECIPIENTS_MAX: u64 = 1_000;

/// A push recipient (a webhook or a browser), as stored in the database.
pub(super) struct Recipient {
    pub(super) candidate: PushCandidate,
    pub(super) secret_hash: Bytes,
    pub(super) channel: PushChannel,
    pub(super) target: Bytes,
    pub(super) topic_count: u64,
    /// When the next attempt is due, or `None` if no delivery is pending.
    pub(super) due_ms: Option<u64>,
}

/// Builds a `PushCandidate` from a row whose first columns are `is_web, account, host, agent`.
pub(super) fn candidate_from_row(id: &Bytes, row: &Row) -> Result<PushCandidate, SqlError> {
    let host = row.text(2)?;
    Ok(PushCandidate {
        recipient: id.clone(),
        lane: RecipientLane::for_recipient(PushChannel::from_is_web(row.unsigned(0)? != 0), host),
        account: row.text(1)?.to_owned(),
        host: host.to_owned(),
        agent: agent_from_row(row, 3)?,
    })
}

/// Reads `recipient.agent` from the given column of a row.
pub(super) fn agent_from_row(row: &Row, column: usize) -> Result<Option<AgentId>, SqlError> {
    match row.blob(column)?.is_empty() {
        true => Ok(None),
        false => row.array(column).map(AgentId::from_bytes).map(Some),
    }
}

impl Recipient {
    pub(super) fn load(sql: &impl Sql, id: &Bytes) -> Result<Option<Self>, SqlError> {
        let statement = "SELECT is_web, account, host, agent, target, topic_count, secret_hash, due_ms \
             FROM recipient WHERE id = ?";
        let rows = sql.query(statement, &[Value::Blob(id.clone())])?;
        let Some(row) = rows.first() else { return Ok(None) };
        Ok(Some(Self {
            candidate: candidate_from_row(id, row)?,
            secret_hash: row.blob(6)?,
            channel: PushChannel::from_is_web(row.unsigned(0)? != 0),
            target: row.blob(4)?,
            topic_count: row.unsigned(5)?,
            due_ms: row.optional_unsigned(7)?,
        }))
    }

    /// Loads the recipient that `owner` identifies, if it exists. Fails if the secret does not match.
    fn find(sql: &impl Sql, owner: &RecipientAuth) -> Result<Option<Self>, DispatcherError> {
        match Self::load(sql, &owner.id)? {
            Some(found) if !bool::from(found.secret_hash.ct_eq(&owner.secret_hash)) => Err(
                DispatcherError::Rejected(Status::permission_denied("the recipient secret does not match")),
            ),
            found => Ok(found),
        }
    }

    pub(super) fn require(sql: &impl Sql, owner: &RecipientAuth) -> Result<Self, DispatcherError> {
        Self::find(sql, owner)?
            .ok_or_else(|| DispatcherError::Rejected(Status::not_found("recipient not found")))
    }

    pub(super) fn id(&self) -> &Bytes {
        &self.candidate.recipient
    }

    pub(super) fn account(&self) -> &str {
        &self.candidate.account
    }

    pub(super) fn sql_key(&self) -> Value {
        Value::Blob(self.id().clone())
    }

    /// Deletes the recipient along with its subscriptions and pending deliveries. `action` is the reason
    /// recorded in the metrics.
    pub(super) fn delete(&self, sql: &impl Sql, action: &'static str, now_ms: u64) -> Result<(), SqlError> {
        for statement in [
            "UPDATE topic SET is_doubtful = 1 WHERE topic IN (SELECT topic FROM subscription WHERE recipient = ?)",
            "DELETE FROM subscription WHERE recipient = ?",
            "DELETE FROM delivery WHERE recipient = ?",
            "DELETE FROM recipient WHERE id = ?",
        ] {
            sql.execute(statement, &[self.sql_key()])?;
        }
        sql.execute(
            "UPDATE account SET recipients = recipients - 1, subscriptions = subscriptions - ? WHERE id = ?",
            &[Value::integer(self.topic_count)?, self.account().into()],
        )?;
        sql.execute(
            "DELETE FROM account WHERE id = ? AND recipients = 0",
            &[self.account().into()],
        )?;
        maintenance::schedule_after(sql, now_ms)?;
        PushCounter::Recipients(action).add(sql, 1)
    }
}

impl Dispatcher {
    /// Checks that the recipient exists and that the caller owns it, without changing anything.
    ///
    /// # Errors
    /// NOT_FOUND or PERMISSION_DENIED (PUSH-253).
    pub fn check_recipient_owner(
        &self,
        sql: &impl Sql,
        owner: &RecipientAuth,
    ) -> Result<(), DispatcherError> {
        Recipient::require(sql, owner).map(drop)
    }

    /// Creates a recipient, or renews an existing one and replaces its target while keeping its subscriptions
    /// (PUSH-255).
    ///
    /// # Errors
    /// PERMISSION_DENIED if the secret does not match, and RESOURCE_EXHAUSTED if the account or the database
    /// is full.
    pub fn register(
        &self,
        sql: &impl Sql,
        call: &RecipientRegistration,
        now_ms: u64,
        randomness: &mut dyn Randomness,
    ) -> Result<RecipientState, DispatcherError> {
        let target = call.target.as_ref().and_then(|target| {
            let route = self
                .settings
                .resolve_destination(target.channel(), target.url())
                .ok()?;
            Some((target.channel(), route.host, target.to_bytes()))
        });
        // The Worker has already validated the target, but it may be running with older or newer settings.
        let (channel, host, target) = target.ok_or_else(|| {
            DispatcherError::Rejected(Status::unavailable("the push settings are being updated"))
        })?;
        let id = Value::Blob(call.owner.id.clone());
        sql.transaction(|| {
            let known = Recipient::find(sql, &call.owner)?;
            let account = match &known {
                Some(known) => known.account().to_owned(),
                None => self.reserve_recipient_quota(sql, &call.payer, randomness)?,
            };
            sql.execute(
                "INSERT INTO recipient (id, account, secret_hash, is_web, host, target, lane, agent, \
                 expires_ms) VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, 0) \
                 ON CONFLICT (id) DO UPDATE SET is_web = ?4, host = ?5, target = ?6, lane = ?7",
                &[
                    id.clone(),
                    account.into(),
                    Value::Blob(call.owner.secret_hash.clone()),
                    (channel == PushChannel::WebPush).into(),
                    host.as_str().into(),
                    target[..].into(),
                    RecipientLane::for_recipient(channel, &host).into(),
                    Value::Blob(call.agent.clone()),
                ],
            )?;
            if let Some(known) = &known {
                self.record_agent(sql, known, &call.agent)?;
            }
            if let Some(known) = known.as_ref().filter(|known| known.target != target) {
                // The two channels store deliveries in different formats, so pending ones are dropped if the
                // channel changes.
                let statement = match known.channel == channel {
                    true => {
                        "UPDATE delivery SET attempts = 0, misses = 0 WHERE recipient = ? AND attempts > 0"
                    }
                    false => "DELETE FROM delivery WHERE recipient = ?",
                };
                sql.execute(statement, &[known.sql_key()])?;
                // A pause that the old target asked for does not apply to the new one.
                sql.execute(
                    "UPDATE recipient SET rest_ms = min(rest_ms, ?) WHERE id = ?",
                    &[Value::integer(now_ms + channel.cooldown_ms())?, known.sql_key()],
                )?;
                self.reschedule(sql, known.id())?;
            }
            PushCounter::Recipients("registered").add(sql, 1)?;
            let topic_count = known.map_or(0, |known| known.topic_count);
            Ok(self.renew_recipient(sql, id.clone(), topic_count, now_ms)?)
        })
    }

    /// Deletes a recipient and its subscriptions (PUSH-207).
    ///
    /// # Errors
    /// Same as [`Dispatcher::check_recipient_owner`].
    pub fn unregister(
        &self,
        sql: &impl Sql,
        owner: &RecipientAuth,
        now_ms: u64,
    ) -> Result<(), DispatcherError> {
        sql.transaction(|| Ok(Recipient::require(sql, owner)?.delete(sql, "unregistered", now_ms)?))
    }

    /// Deletes all recipients that `account` has registered. Backups omit the account salt, so this also
    /// schedules an audit, which finds restored recipients by their retired devices.
    ///
    /// # Errors
    /// The database failed.
    pub fn erase_account(
        &self,
        sql: &impl Sql,
        account: &str,
        now_ms: u64,
        randomness: &mut dyn Randomness,
    ) -> Result<(), SqlError> {
        sql.transaction(|| {
            let account = secrets::hashed_account_id(sql, account, randomness)?;
            for row in sql.query("SELECT id FROM recipient WHERE account = ?", &[account.into()])? {
                if let Some(recipient) = Recipient::load(sql, &row.blob(0)?)? {
                    recipient.delete(sql, "unregistered", now_ms)?;
                }
            }
            audit::schedule_audit(sql, now_ms)
        })
    }

    /// Stores `agent` as the recipient's agent. An empty id changes nothing, so a recipient cannot evade a
    /// retirement by renewing without a proof.
    pub(super) fn record_agent(
        &self,
        sql: &impl Sql,
        recipient: &Recipient,
        agent: &[u8],
    ) -> Result<(), SqlError> {
        let is_stored = recipient
            .candidate
            .agent
            .is_some_and(|stored| stored.as_bytes() == agent);
        if agent.is_empty() || is_stored {
            return Ok(());
        }
        sql.execute(
            "UPDATE recipient SET agent = ? WHERE id = ?",
            &[agent.into(), recipient.sql_key()],
        )?;
        // The recipient's entry in the queue includes its agent, so it must be queued again.
        self.reschedule(sql, recipient.id())
    }

    /// Extends the recipient's expiry, stores its topic count, and returns its new state.
    pub(super) fn renew_recipient(
        &self,
        sql: &impl Sql,
        id: Value,
        topic_count: u64,
        now_ms: u64,
    ) -> Result<RecipientState, SqlError> {
        let expires_ms = now_ms + u64::from(self.settings.recipient_ttl_seconds) * 1_000;
        sql.execute(
            "UPDATE recipient SET expires_ms = ?, topic_count = ? WHERE id = ?",
            &[Value::integer(expires_ms)?, Value::integer(topic_count)?, id],
        )?;
        maintenance::schedule_after(sql, expires_ms)?;
        Ok(RecipientState {
            topic_count,
            channel: wire::Channel::Http.into(),
            expires_at_ns: i64::try_from(expires_ms.saturating_mul(1_000_000)).unwrap_or(i64::MAX),
        })
    }

    /// Returns the effective limit for `payer`: the default `count` scaled by the operator's settings, or
    /// `u64::MAX` if the payer is exempt.
    pub(super) fn effective_limit(&self, count: u64, payer: &ChargedCaller) -> u64 {
        match payer.is_exempt {
            true => u64::MAX,
            false => self.scale.scale_count(count),
        }
    }

    pub(super) fn check_capacity(&self, sql: &impl Sql) -> Result<(), DispatcherError> {
        match sql.size_bytes()? < self.capacity_bytes {
            true => Ok(()),
            false => Err(resource_exhausted(
                "the deployment's push storage is full".to_owned(),
            )),
        }
    }

    /// Counts a new recipient against the payer's limit, and returns the payer's hashed account id.
    fn reserve_recipient_quota(
        &self,
        sql: &impl Sql,
        payer: &ChargedCaller,
        randomness: &mut dyn Randomness,
    ) -> Result<String, DispatcherError> {
        self.check_capacity(sql)?;
        let account = secrets::hashed_account_id(sql, &payer.account, randomness)?;
        let rows = sql.query(
            "SELECT recipients FROM account WHERE id = ?",
            &[account.as_str().into()],
        )?;
        let max = self.effective_limit(ACCOUNT_RECIPIENTS_MAX, payer);
        if rows.first().map_or(Ok(0), |row| row.unsigned(0))? >= max {
            return Err(resource_exhausted(format!(
                "a caller can have at most {max} recipients"
            )));
        }
        sql.execute(
            "INSERT INTO account (id, recipients) VALUES (?, 1) \
             ON CONFLICT (id) DO UPDATE SET recipients = recipients + 1",
            &[account.as_str().into()],
        )?;
        Ok(account)
    }
}
