//! The commit loop: a single writer with group commit. It writes all of a shard's new envelopes, except those
//! that a decided cross-shard publish applies to topics it has locked. Start at `run_commit_loop`.
//!
//! The loop takes the queued publishes as a batch, finds the new envelopes, allocates ids and inserts the
//! rows in one transaction. Once that is durable, it notifies subscribers and responds. The next batch
//! accumulates in the meantime, so no timer is needed. Ids are allocated *after* a publish arrives, so they
//! exceed the id of every envelope that was visible before (API-289). Having a single loop keeps ids
//! ascending on each topic (API-201).
//!
//! A cross-shard publish passes through the loop twice. Its parts are prepared in queue order, so they see
//! earlier publishes. Its decision then joins a batch and shares that batch's allocation and transaction.
//!
//! If a publish expects a particular Router instance, that is checked first, against the instance that
//! allocated the ids. On a mismatch the publish fails and stores nothing, even if its envelopes are
//! duplicates.

use std::{
    cell::{Cell, RefCell},
    collections::HashMap,
    rc::Rc,
};

use conclave_envelope::limits::ENVELOPE_OVERHEAD_BYTES;
use conclave_grpc_web::Status;
use conclave_limits::{CallerId, Lease, LeasePool};
use conclave_proto::conclave::internal::v1::{NewEnvelope, Retention, StoreRequest, StoreResponse};
use conclave_sql::Sql as _;
use futures_channel::oneshot;

use super::{
    commit_decision::{DecisionError, PendingDecision},
    commit_queue::{CommitLoopAction, PendingPublish, PublishContent, Queue, WorkItem},
    locks::{LockTable, Transaction},
    two_phase_participant::busy_response,
    write_batch::{BatchState, CommittedBatch, ItemOutcome, decision_items},
};
use crate::{
    messages::{grpc_status, shard_placement::ShardPlacement},
    objects::shard::{Shard, background_work::RunningGuard, rows::envelope_rows::LookupResult},
    platform::ObjectPlatform,
};

/// The state of a shard's commit loop.
#[derive(Debug, Default)]
pub(in crate::objects::shard) struct CommitLoop {
    pub(super) queue: RefCell<Queue>,
    pub(super) locks: RefCell<LockTable>,
    is_running: Cell<bool>,
    /// Whether writes have been lost. If so, in-memory state may differ from storage until the platform
    /// restarts the object.
    is_broken: Cell<bool>,
}

impl CommitLoop {
    pub(in crate::objects::shard) fn new(locks: LockTable) -> Self {
        Self {
            locks: RefCell::new(locks),
            ..Self::default()
        }
    }

    /// Records that writes were lost, which stops the commit loop and fails all calls until the shard
    /// restarts.
    pub(super) fn mark_broken(&self) {
        self.is_broken.set(true);
    }

    /// Checks that the shard can still serve calls, and returns UNAVAILABLE if it has lost writes.
    pub(in crate::objects::shard) fn check_not_broken(&self) -> Result<(), Status> {
        if self.is_broken.get() {
            return Err(Status::unavailable(
                "this shard lost writes and is about to restart",
            ));
        }
        Ok(())
    }
}

impl<P: ObjectPlatform> Shard<P> {
    /// Handles the "store" call: stores a publish's envelopes and returns their receipts, coordinating a
    /// two-phase commit if the publish spans shards.
    pub(in crate::objects::shard) async fn store(
        self: &Rc<Self>,
        request: StoreRequest,
    ) -> Result<StoreResponse, Status> {
        self.deployment_record.get_or_init().await?;
        let callers = parse_callers(&request.callers)?;
        let _memory = self.acquire_memory(&callers, &request.envelopes)?;
        if !ShardPlacement::compute(&request, &self.deployment_record.routing()?).is_all_on(self.index) {
            let _slot = self.acquire_lease(&self.cross_shard_slots, "concurrent_publishes", &callers, 1)?;
            return self.coordinate_publish(request, &callers).await;
        }
        let content = PublishContent {
            callers,
            envelopes: request.envelopes,
            preconditions: request.preconditions,
            claims: request.claims,
            associations: request.associations,
        };
        self.check_content(&content)?;
        let (reply, outcome) = oneshot::channel();
        self.enqueue(WorkItem::Publish(PendingPublish {
            content,
            expected_router_instance: request.expected_router_instance,
            reply,
        }))?;
        // The sender is only dropped if the object failed, in which case the batch may or may not have been
        // stored.
        outcome.await.unwrap_or_else(|_| {
            Err(outcome_unknown_error(
                "the shard stopped while storing the publish",
            ))
        })
    }

    /// Leases the memory that a publish occupies while it is pending. The shard needs its own limit because
    /// it receives publishes from many Workers.
    pub(super) fn acquire_memory(
        &self,
        callers: &[CallerId],
        envelopes: &[NewEnvelope],
    ) -> Result<Lease, Status> {
        let bytes = envelopes
            .iter()
            .map(|envelope| envelope.body.len() as u64 + ENVELOPE_OVERHEAD_BYTES);
        self.acquire_lease(&self.memory, "memory", callers, bytes.sum())
    }

    fn acquire_lease(
        &self,
        pool: &LeasePool,
        category: &str,
        callers: &[CallerId],
        units: u64,
    ) -> Result<Lease, Status> {
        let mut lease = pool.lease(
            callers.first().map(CallerId::ipv6_site_or_self).as_ref(),
            self.platform.now_ns(),
        );
        match lease.try_resize(units, 0) {
            true => Ok(lease),
            false => Err(grpc_status::busy_error(category)),
        }
    }

    /// Queues an item and starts the commit loop if it is not already running.
    pub(super) fn enqueue(self: &Rc<Self>, item: WorkItem) -> Result<(), Status> {
        self.commit.check_not_broken()?;
        self.commit.queue.borrow_mut().push(item)?;
        self.run_commit_loop();
        Ok(())
    }

    /// Releases a transaction's locks and retries the items that waited for them.
    pub(super) fn release_locks(self: &Rc<Self>, transaction: Transaction) {
        self.commit.locks.borrow_mut().release(transaction);
        self.usage.prepared.borrow_mut().remove(&transaction);
        self.commit.queue.borrow_mut().unpark();
        self.run_commit_loop();
    }

    /// Checks that every envelope belongs to this shard and has a hash and a body.
    pub(super) fn check_content(&self, content: &PublishContent) -> Result<(), Status> {
        content
            .envelopes
            .iter()
            .try_for_each(|envelope| self.check_envelope(envelope))
    }

    fn check_envelope(&self, envelope: &NewEnvelope) -> Result<(), Status> {
        let shard = self.deployment_record.routing()?.shard_for(&envelope.topic);
        if shard != self.index {
            return Err(Status::internal(format!(
                "an envelope for shard {shard} was sent to shard {}",
                self.index
            )));
        }
        if Retention::try_from(envelope.retention).is_err() {
            // An unknown retention class would be read as `Exempt`, so the envelope would never expire.
            return Err(Status::unimplemented(
                "an envelope has an unknown retention class",
            ));
        }
        if envelope.hash.len() != 32 || envelope.body.is_empty() {
            return Err(Status::internal(
                "an envelope to be stored is missing its body or hash",
            ));
        }
        Ok(())
    }

    /// Starts the commit loop unless it is already running. The loop outlives the request that started it.
    fn run_commit_loop(self: &Rc<Self>) {
        if self.commit.is_running.replace(true) {
            return;
        }
        let shard = Rc::clone(self);
        self.platform.spawn(async move {
            let running = RunningGuard(&shard.commit.is_running);
            while !shard.commit.is_broken.get() {
                let next = shard.commit.queue.borrow_mut().next(&shard.commit.locks.borrow());
                match next {
                    CommitLoopAction::Nothing => break,
                    CommitLoopAction::Prepare(preparing) => shard.prepare_now(preparing),
                    CommitLoopAction::Busy(preparing) => {
                        let _ = preparing.reply.send(Ok(busy_response()));
                    }
                    CommitLoopAction::Batch(batch) => shard.commit_batch(batch).await,
                }
            }
            if shard.commit.is_broken.get() {
                // Dropping the queue fails all waiting publishes with an unknown outcome.
                shard.commit.queue.take();
            }
            drop(running);
        });
    }

    async fn commit_batch(self: &Rc<Self>, batch: Vec<WorkItem>) {
        let result = self.try_commit_batch(&batch).await;
        self.ids.release_allocation();
        let outcomes = match result {
            Ok(committed) => {
                // Include the topics of duplicate envelopes when asking streams to register again, because
                // the original publish may have been stored but never pushed to them.
                let contents = batch.iter().filter_map(WorkItem::content);
                let mut topics = contents
                    .flat_map(|content| &content.envelopes)
                    .map(|new| &new.topic[..]);
                self.subscribers.reregister_matching(&self.platform, &mut topics);
                self.subscribers.broadcast(&self.platform, &committed.fresh);
                self.spawn_push_flush();
                committed.outcomes
            }
            Err(status) => batch
                .iter()
                .map(|item| self.failure_outcome(item, &status))
                .collect(),
        };
        for (item, outcome) in batch.into_iter().zip(outcomes) {
            // A disconnected caller learns the outcome by publishing again (API-224).
            match (item, outcome) {
                (WorkItem::Publish(waiting), ItemOutcome::Stored(outcome)) => {
                    let _ = waiting.reply.send(outcome);
                }
                (WorkItem::Decide(deciding), ItemOutcome::Decided(outcome)) => {
                    // The local rows are stored, so unlock the local topics without waiting for other shards.
                    if outcome.is_ok() {
                        self.release_locks(deciding.home);
                    }
                    let _ = deciding.reply.send(outcome);
                }
                _ => {}
            }
        }
    }

    fn failure_outcome(&self, item: &WorkItem, status: &Status) -> ItemOutcome {
        match item {
            WorkItem::Decide(_) if self.commit.is_broken.get() => {
                ItemOutcome::Decided(Err(DecisionError::Unknown(status.clone())))
            }
            WorkItem::Decide(_) => ItemOutcome::Decided(Err(DecisionError::Rejected(status.clone()))),
            _ => ItemOutcome::Stored(Err(status.clone())),
        }
    }

    async fn try_commit_batch(&self, batch: &[WorkItem]) -> Result<CommittedBatch, Status> {
        let record = self.deployment_record.get_or_init().await?;
        let found = self
            .find_stored_envelopes(batch)
            .map_err(grpc_status::from_sql_error)?;
        let new = found
            .values()
            .filter(|found| matches!(found, LookupResult::New { .. }))
            .count();
        let decided: usize = decision_items(batch).map(PendingDecision::id_count).sum();
        let wanted =
            u32::try_from(new + decided).map_err(|_| Status::internal("a batch has too many envelopes"))?;
        let expects = batch.iter().any(|item| match item {
            WorkItem::Publish(waiting) => waiting.expected_router_instance.is_some(),
            WorkItem::Decide(deciding) => deciding.expected_router_instance.is_some(),
            WorkItem::Prepare(_) => false,
        });
        let earliest_ns = decision_items(batch)
            .map(|deciding| deciding.earliest_ns)
            .fold(self.timestamps.earliest_ns(self.platform.now_ns()), u64::max);
        let allocation = match wanted > 0 || expects {
            true => Some(self.ids.allocate(&record, wanted, earliest_ns).await?),
            false => None,
        };
        let next = allocation.as_ref().map_or(0, |allocation| allocation.first);
        let batch_state = BatchState {
            found,
            topic_ids: HashMap::new(),
            allocation: allocation.as_ref(),
            next,
            fresh: Vec::new(),
            decisions: Vec::new(),
        };
        let (committed, decisions) = self
            .platform
            .sql()
            .transaction(|| {
                self.coordinator.delete_finished(self.platform.sql())?;
                self.insert_batch(batch, batch_state)
            })
            .map_err(grpc_status::from_sql_error)?;
        // Update the in-memory state before the next await, so that all later output reflects the commit and
        // is held back until the commit is durable.
        self.close_finished_ids();
        for (transaction, decision) in decisions {
            self.ids.keep_ids_open(transaction, decision.ids);
            self.coordinator.record_decision(transaction, decision);
            self.schedule_recovery();
        }
        self.schedule_envelope_expiry(&committed.fresh);
        self.schedule_body_archiving(&committed.fresh);
        if let Err(error) = self.platform.sync().await {
            self.commit.mark_broken();
            return Err(outcome_unknown_error(&format!(
                "the stored data may have been lost: {error}"
            )));
        }
        Ok(committed)
    }
}

pub(super) fn parse_callers(texts: &[String]) -> Result<Vec<CallerId>, Status> {
    let callers: Result<_, _> = texts.iter().map(|text| text.parse::<CallerId>()).collect();
    callers
        .map_err(|error| Status::unimplemented(format!("a publish has an unknown kind of caller: {error}")))
}

pub(super) fn outcome_unknown_error(reason: &str) -> Status {
    Status::unavailable(format!(
        "the outcome is unknown, so retry the publish with the same bytes: {reason}"
    ))
}
