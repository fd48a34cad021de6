//! Recovers unfinished cross-shard publishes and pending push hand-overs to the Dispatcher after a restart or
//! failure. Start at `Shard::recover`.
//!
//! The alarm is set together with the write that needs it, so both become durable together. The handler
//! re-arms the alarm before it attempts any work, so a failure cannot lose the alarm. This repeats until no
//! work is left.

use std::{cell::Cell, collections::BTreeMap, rc::Rc};

use conclave_proto::conclave::internal::v1::{Decision, IdRange};
use conclave_sql::{Sql, SqlError};

use super::{
    Shard,
    background_work::{NS_PER_MS, RECOVERY_DELAY_MS},
    publish::{
        commit_decision,
        locks::{LockTable, Transaction},
        prepared_publish_tables::{self, PreparedTransaction},
    },
    retention::RetentionSchedule,
};
use crate::platform::ObjectPlatform;

/// In-memory state of the alarm.
#[derive(Debug, Default)]
pub(super) struct AlarmState {
    /// When the alarm fires, in milliseconds since the Unix epoch, if it was set since the last restart.
    due_ms: Cell<Option<u64>>,
    has_checked_recovery: Cell<bool>,
}

/// In-memory state rebuilt from the tables after a restart.
#[derive(Debug)]
pub(super) struct RecoveredState {
    pub(super) prepared: BTreeMap<Transaction, PreparedTransaction>,
    pub(super) decisions: BTreeMap<Transaction, Decision>,
    pub(super) locks: LockTable,
    pub(super) open: BTreeMap<Transaction, IdRange>,
    pub(super) retention: RetentionSchedule,
}

/// Loads the work that was unfinished before the restart.
pub(super) fn load_unfinished(sql: &impl Sql) -> Result<RecoveredState, SqlError> {
    let prepared = prepared_publish_tables::load(sql)?;
    let decisions = commit_decision::load(sql)?;
    let mut locks = LockTable::default();
    for (transaction, part) in &prepared {
        locks.acquire(*transaction, part.keys.iter().cloned());
    }
    let open = decisions
        .iter()
        .filter_map(|(transaction, decision)| Some((*transaction, decision.ids?)))
        .collect();
    Ok(RecoveredState {
        prepared,
        decisions,
        locks,
        open,
        retention: RetentionSchedule::load(sql)?,
    })
}

impl<P: ObjectPlatform> Shard<P> {
    /// Starts recovery on the first call after a restart.
    pub(super) fn recover_on_first_call(self: &Rc<Self>) {
        if self.alarm.has_checked_recovery.replace(true) {
            return;
        }
        self.schedule_retention();
        self.schedule_archiving();
        if self.is_idle() {
            return;
        }
        self.schedule_recovery();
        let shard = Rc::clone(self);
        self.platform.spawn(async move { shard.recover().await });
    }

    /// Guards unfinished work against clock jumps. Moves the alarm earlier if the clock went back. Starts
    /// recovery directly if the alarm is overdue, which a forward jump can cause.
    pub(super) fn ensure_recovery_alarm(self: &Rc<Self>) {
        if self.is_idle() {
            return;
        }
        let now_ms = self.platform.now_ns() / NS_PER_MS;
        let due_ms = self.alarm.due_ms.get();
        if due_ms.is_some_and(|due| due + RECOVERY_DELAY_MS < now_ms) {
            self.alarm.due_ms.set(None);
            self.schedule_recovery();
            let shard = Rc::clone(self);
            self.platform.spawn(async move { shard.recover().await });
        } else {
            self.schedule_recovery();
        }
    }

    /// Retries all unfinished work once.
    pub(super) async fn recover(self: &Rc<Self>) {
        self.alarm.has_checked_recovery.set(true);
        self.alarm.due_ms.set(None);
        if self.commit.check_not_broken().is_err() {
            return;
        }
        if self.delete_finished_decisions().is_err() || !self.is_idle() {
            self.schedule_recovery();
        }
        // Ask the streams to register again, in case the shard stored envelopes but crashed before pushing
        // them. This is needed only if there may be several shards, because only a cross-shard publish stores
        // envelopes while no caller is waiting. A crash during any other publish has already closed the
        // streams.
        if self
            .deployment_record
            .cached()
            .is_none_or(|record| record.shard_count > 1)
        {
            self.subscribers.reregister_all(&self.platform);
        }
        self.spawn_push_flush();
        self.delete_expired_envelopes();
        self.retry_decisions().await;
        self.query_outcomes().await;
        // On failure, the next alarm or commit retries.
        let _ = self.delete_finished_decisions();
    }

    /// Sets the recovery alarm, unless an earlier alarm is set.
    pub(super) fn schedule_recovery(&self) {
        self.schedule_alarm_at(self.platform.now_ns() / NS_PER_MS + RECOVERY_DELAY_MS);
    }

    pub(super) fn schedule_alarm_at(&self, at_ms: u64) {
        if self.alarm.due_ms.get().is_none_or(|due| due > at_ms) {
            self.alarm.due_ms.set(Some(at_ms));
            self.platform.set_alarm(at_ms);
        }
    }

    fn is_idle(&self) -> bool {
        self.participant.is_idle() && self.coordinator.is_idle() && self.push.is_idle()
    }
}
