//! The *audit*: a scan of all recipients that deletes those of retired devices. Start at `schedule_audit`.
//!
//! A retired device's recipient is otherwise deleted only when a push for it is due. An erased user's push
//! URLs must not stay in storage until then, so an audit follows every erasure and every restore. Its
//! position is stored, so it continues after a restart.

use bytes::Bytes;
use conclave_crypto::AgentId;
use conclave_sql::{Sql, SqlError, Value};

use super::{
    Dispatcher,
    agent_states::{AgentQuery, AgentState, QUERY_AGENTS_MAX},
    recipients::{self, Recipient},
};

/// The delay before a step that has not finished is repeated, in milliseconds.
const RETRY_MS: u64 = 60_000;

/// One page of recipients in an audit, which is waiting for the Registry's response.
#[derive(Debug)]
pub struct AuditStep {
    query: AgentQuery,
    /// The id and the agent of each recipient on the page that has an agent.
    recipients: Vec<(Bytes, AgentId)>,
    /// The id after which the next page starts, or `None` if this is the last page.
    next: Option<Bytes>,
    /// The value that this step stored in `state.audit_ms`. It changes if the audit is restarted.
    retry_ms: u64,
}

impl AuditStep {
    /// Returns the query to send to the Registry.
    #[must_use]
    pub const fn query(&self) -> &AgentQuery {
        &self.query
    }
}

/// Schedules an audit for `now_ms`, restarting any that is in progress. The caller must set the alarm.
///
/// # Errors
/// The database failed.
pub fn schedule_audit(sql: &impl Sql, now_ms: u64) -> Result<(), SqlError> {
    sql.execute(
        "UPDATE state SET audit_ms = ?, audit_after = x'' WHERE EXISTS (SELECT 1 FROM recipient)",
        &[Value::integer(now_ms)?],
    )
}

impl Dispatcher {
    /// Starts the next step of the audit, if one is due.
    ///
    /// # Errors
    /// The database failed.
    pub fn start_audit_step(&self, sql: &impl Sql, now_ms: u64) -> Result<Option<AuditStep>, SqlError> {
        let retry_ms = now_ms + RETRY_MS;
        sql.transaction(|| {
            let due = sql.query(
                "UPDATE state SET audit_ms = ? WHERE audit_ms <= ? RETURNING audit_after",
                &[Value::integer(retry_ms)?, Value::integer(now_ms)?],
            )?;
            let Some(due) = due.first() else { return Ok(None) };
            let rows = sql.query(
                "SELECT id, agent FROM recipient WHERE id > ? ORDER BY id LIMIT ?",
                &[
                    Value::Blob(due.blob(0)?),
                    Value::integer(QUERY_AGENTS_MAX as u64)?,
                ],
            )?;
            let mut recipients = Vec::new();
            for row in &rows {
                if let Some(agent) = recipients::agent_from_row(row, 1)? {
                    recipients.push((row.blob(0)?, agent));
                }
            }
            let last_of_full_page = rows.get(QUERY_AGENTS_MAX - 1);
            Ok(Some(AuditStep {
                query: AgentQuery::new(recipients.iter().map(|(_, agent)| *agent), now_ms),
                recipients,
                next: last_of_full_page.map(|row| row.blob(0)).transpose()?,
                retry_ms,
            }))
        })
    }

    /// Deletes the step's recipients that belong to retired devices, and schedules the next step. `response`
    /// is the Registry's, or `None` if the call failed, in which case the step is repeated later.
    ///
    /// # Errors
    /// The database failed. The step will be repeated.
    pub fn finish_audit_step(
        &self,
        sql: &impl Sql,
        step: &AuditStep,
        response: Option<&[u8]>,
        now_ms: u64,
    ) -> Result<(), SqlError> {
        let Some(states) = response.and_then(|response| step.query.decode_response(response)) else {
            return Ok(());
        };
        sql.transaction(|| {
            for (id, agent) in &step.recipients {
                if states.get(agent) == Some(&AgentState::Retired)
                    && let Some(recipient) = Recipient::load(sql, id)?
                    && recipient.candidate.agent == Some(*agent)
                {
                    recipient.delete(sql, "unregistered", now_ms)?;
                }
            }
            let next_ms = match step.next {
                Some(_) => Value::integer(now_ms)?,
                None => Value::Null,
            };
            let after = Value::Blob(step.next.clone().unwrap_or_default());
            sql.execute(
                "UPDATE state SET audit_ms = ?, audit_after = ? WHERE audit_ms = ?",
                &[next_ms, after, Value::integer(step.retry_ms)?],
            )
        })
    }
}
