//! The second phase of a two-phase commit: applies a decided publish on all participants, deletes its
//! decision record and closes its sequence ids. If the first attempts fail, the alarm retries indefinitely.
//! Start at `apply_on_all_participants`.

use std::rc::Rc;

use conclave_grpc_web::Status;
use conclave_proto::conclave::internal::v1::{ApplyRequest, Decision};
use conclave_sql::Sql as _;
use futures_util::future::join_all;
use prost::Message as _;

use super::{commit::outcome_unknown_error, locks::Transaction};
use crate::{
    messages::grpc_status,
    objects::shard::{Shard, background_work::RunningGuard},
    platform::ObjectPlatform,
};

/// How many times a commit decision is sent to a participant before retrying is left to the alarm.
const APPLY_ATTEMPTS: u32 = 2;

impl<P: ObjectPlatform> Shard<P> {
    /// Sends a decision to every participant, and marks it finished once all have applied it.
    pub(super) async fn apply_on_all_participants(
        self: &Rc<Self>,
        transaction: Transaction,
        decision: &Decision,
    ) -> Result<(), Status> {
        let calls = decision.parts.iter().filter_map(|part| {
            let apply = part.apply.as_ref()?;
            Some(self.send_apply(part.shard, apply))
        });
        let failure = join_all(calls).await.into_iter().find_map(Result::err);
        if let Some(failure) = failure {
            self.schedule_recovery();
            return Err(outcome_unknown_error(&format!(
                "the publish is stored, but not yet visible on every shard: {failure}"
            )));
        }
        if self
            .coordinator
            .decisions
            .borrow_mut()
            .remove(&transaction)
            .is_some()
        {
            self.coordinator.finished.borrow_mut().push(transaction);
        }
        Ok(())
    }

    /// Sends all unfinished commit decisions to their participants, and fails if any remains unapplied. They
    /// are sent concurrently, as the original publishes were, because clients are waiting for each one.
    pub(in crate::objects::shard) async fn apply_decisions(self: &Rc<Self>) -> Result<(), Status> {
        let decisions = self.coordinator.decisions.borrow().clone();
        let calls = decisions
            .iter()
            .map(|(transaction, decision)| self.apply_on_all_participants(*transaction, decision));
        join_all(calls).await.into_iter().collect()
    }

    /// Retries the unfinished commit decisions, unless a retry is already running. Any failure sets the alarm
    /// again.
    pub(in crate::objects::shard) async fn retry_decisions(self: &Rc<Self>) {
        if self.coordinator.is_applying.replace(true) {
            return;
        }
        let applying = RunningGuard(&self.coordinator.is_applying);
        let _ = self.apply_decisions().await;
        drop(applying);
    }

    /// Closes the sequence ids of finished cross-shard transactions, so that they are no longer reported to
    /// the Sequencer as open. Call this after deleting their decision records.
    pub(super) fn close_finished_ids(&self) {
        for transaction in self.coordinator.finished.take() {
            self.ids.close_ids(transaction);
        }
    }

    /// Deletes the decision records of finished cross-shard transactions and closes their ids, without
    /// waiting for the next commit.
    pub(in crate::objects::shard) fn delete_finished_decisions(&self) -> Result<(), Status> {
        if self.coordinator.finished.borrow().is_empty() {
            return Ok(());
        }
        let sql = self.platform.sql();
        sql.transaction(|| self.coordinator.delete_finished(sql))
            .map_err(grpc_status::from_sql_error)?;
        self.close_finished_ids();
        Ok(())
    }

    async fn send_apply(&self, shard: u32, apply: &ApplyRequest) -> Result<(), Status> {
        let mut failure = Status::unavailable("not sent");
        for _ in 0..APPLY_ATTEMPTS {
            match self.call_shard(shard, "apply", apply.encode_to_vec()).await {
                Ok(_) => return Ok(()),
                Err(error) => failure = error,
            }
        }
        Err(failure)
    }
}
