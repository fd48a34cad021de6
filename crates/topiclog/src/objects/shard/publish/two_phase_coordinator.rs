//! Coordinates the two-phase commit of a cross-shard publish. The coordinator is the lowest-numbered shard
//! involved. Start at `run_two_phase_commit`.
//!
//! The steps are: prepare on all shards, decide locally, apply on all shards, respond. The first attempt
//! contacts all participants in parallel and waits only for local locks. If a participant is busy, the
//! coordinator releases the remote locks and retries one shard at a time, in ascending order, waiting for
//! each. This lock order prevents deadlock (docs/decisions/0004-cross-shard-publish.md).
//!
//! A publish that is forgotten before its decision is written counts as aborted (presumed abort). The
//! coordinator reports unknown transactions as aborted, and never decides one that started before a restart.

use std::{
    cell::{Cell, RefCell},
    collections::{BTreeMap, BTreeSet},
    rc::Rc,
};

use bytes::Bytes;
use conclave_grpc_web::Status;
use conclave_limits::CallerId;
use conclave_proto::conclave::internal::v1::{
    AbortRequest, Decision, IdRange, OutcomeRequest, OutcomeResponse, PrepareRequest, PrepareResponse,
    StoreRequest, StoreResponse,
    outcome_response::{Aborted, Outcome, Pending},
    prepare_response::{Outcome as PrepareOutcome, Prepared, Refused},
};
use conclave_sql::{Sql, SqlError};
use futures_channel::oneshot;
use futures_util::future::join_all;
use prost::Message as _;

use super::{
    commit::outcome_unknown_error,
    commit_decision::{self, CoordinatorWrites, DecisionError, PendingDecision},
    commit_queue::{PublishContent, WorkItem},
    locks::Transaction,
    publish_parts::{PublishPartsByShard, build_receipts, id_offsets},
    publish_preconditions::{NO_INDEX, Rejection},
    two_phase_participant::parse_transaction,
};
use crate::{
    messages::{call_result, shard_count_redirect},
    objects::shard::Shard,
    platform::{ObjectName, ObjectPlatform},
};

/// Maximum cross-shard publishes that a shard coordinates concurrently, including both undecided and not yet
/// applied ones.
pub(in crate::objects::shard) const COORDINATED_MAX: usize = 256;
/// Maximum total bytes of the cross-shard publishes in progress. A single publish may exceed it.
const COORDINATED_BYTES_MAX: usize = 32 << 20;
/// The deadline for a call to another shard, in milliseconds. It is shorter than a client's timeout.
const SHARD_DEADLINE_MS: u32 = 5_000;

/// The transactions that this shard coordinates.
#[derive(Debug, Default)]
pub(in crate::objects::shard) struct Coordinator {
    number: Cell<u64>,
    bytes: Cell<usize>,
    /// The transactions that have started since the last restart and are not yet decided.
    undecided: RefCell<BTreeSet<Transaction>>,
    /// The transactions that are decided but not yet known to be applied on every shard.
    pub(super) decisions: RefCell<BTreeMap<Transaction, Decision>>,
    /// The transactions that have been applied on every shard. The next commit or report to the Sequencer
    /// deletes their decision records and closes their sequence ids.
    pub(super) finished: RefCell<Vec<Transaction>>,
    pub(super) is_applying: Cell<bool>,
}

impl Coordinator {
    pub(in crate::objects::shard) fn new(decisions: BTreeMap<Transaction, Decision>) -> Self {
        Self {
            decisions: RefCell::new(decisions),
            ..Self::default()
        }
    }

    pub(in crate::objects::shard) fn is_idle(&self) -> bool {
        self.decisions.borrow().is_empty() && self.finished.borrow().is_empty()
    }

    /// Deletes the decision records of finished transactions.
    pub(super) fn delete_finished(&self, sql: &impl Sql) -> Result<(), SqlError> {
        let finished = self.finished.borrow();
        finished
            .iter()
            .try_for_each(|transaction| commit_decision::delete(sql, *transaction))
    }

    /// Records a decision that the commit loop has written.
    pub(super) fn record_decision(&self, transaction: Transaction, decision: Decision) {
        let was_undecided = self.undecided.borrow_mut().remove(&transaction);
        assert!(was_undecided, "an aborted publish must not be decided");
        self.decisions.borrow_mut().insert(transaction, decision);
    }

    pub(super) fn is_undecided(&self, transaction: Transaction) -> bool {
        self.undecided.borrow().contains(&transaction)
    }

    /// Returns whether `open` contains the sequence ids of every publish that is decided but not yet applied
    /// everywhere.
    pub(in crate::objects::shard) fn are_decided_ids_within(&self, open: &[IdRange]) -> bool {
        let decisions = self.decisions.borrow();
        let mut ranges = decisions.values().filter_map(|decision| decision.ids);
        ranges.all(|range| open.contains(&range))
    }

    fn outcome(&self, transaction: Transaction, shard: u32) -> Outcome {
        if self.is_undecided(transaction) {
            return Outcome::Pending(Pending {});
        }
        let decisions = self.decisions.borrow();
        let part = decisions
            .get(&transaction)
            .and_then(|decision| decision.parts.iter().find(|part| part.shard == shard));
        match part.and_then(|part| part.apply.clone()) {
            Some(apply) => Outcome::Committed(apply),
            None => Outcome::Aborted(Aborted {}),
        }
    }
}

/// The shards' responses in one attempt at the prepare phase of a cross-shard publish.
#[derive(Default)]
struct PrepareResponses {
    prepared: BTreeMap<u32, Prepared>,
    /// The rejection with the lowest envelope index in the request, if any.
    rejection: Option<Rejection>,
    is_busy: bool,
}

impl PrepareResponses {
    fn add(&mut self, shard: u32, response: PrepareResponse) -> Result<(), Status> {
        match response.outcome {
            Some(PrepareOutcome::Prepared(prepared)) => drop(self.prepared.insert(shard, prepared)),
            Some(PrepareOutcome::Refused(Refused { index, failure })) => {
                if self.rejection.as_ref().is_none_or(|known| index < known.index) {
                    let status = call_result::from_failure(failure.unwrap_or_default());
                    self.rejection = Some(Rejection { index, status });
                }
            }
            Some(PrepareOutcome::Busy(_)) => self.is_busy = true,
            None => {
                return Err(call_result::version_mismatch(
                    "a prepare returned an unknown kind of outcome",
                ));
            }
        }
        Ok(())
    }

    /// Returns whether preparing `content` on its shard could still change the outcome of the publish. Once
    /// one shard has rejected the publish, only a rejection at a lower envelope index can.
    fn can_affect_outcome(&self, content: &PublishContent) -> bool {
        let may_be_lower = |known: &Rejection| {
            content
                .first_condition_index()
                .is_some_and(|index| index < known.index)
        };
        self.rejection.as_ref().is_none_or(may_be_lower)
    }
}

/// The result of one attempt at the prepare phase: what each shard prepared, or `None` if a shard was busy.
type PrepareAttempt = Option<BTreeMap<u32, Prepared>>;

impl<P: ObjectPlatform> Shard<P> {
    /// Handles the "store" call for a cross-shard publish. Continues even if the caller disconnects.
    pub(super) async fn coordinate_publish(
        self: &Rc<Self>,
        request: StoreRequest,
        callers: &[CallerId],
    ) -> Result<StoreResponse, Status> {
        let mut parts = self.split_publish(&request)?;
        for content in parts.contents.values_mut() {
            content.callers = callers.to_vec();
        }
        let bytes: usize = parts.contents.values().map(PublishContent::bytes).sum();
        self.reserve_capacity(bytes)?;
        let (reply, outcome) = oneshot::channel();
        let shard = Rc::clone(self);
        self.platform.spawn(async move {
            let result = shard
                .run_two_phase_commit(parts, request.expected_router_instance)
                .await;
            let left = shard.coordinator.bytes.get().saturating_sub(bytes);
            shard.coordinator.bytes.set(left);
            let _ = reply.send(result);
        });
        outcome.await.unwrap_or_else(|_| {
            Err(outcome_unknown_error(
                "the shard stopped while storing the publish",
            ))
        })
    }

    /// Handles the "outcome" call, in which a participant asks how a transaction ended.
    pub(in crate::objects::shard) fn handle_outcome(
        &self,
        request: OutcomeRequest,
    ) -> Result<OutcomeResponse, Status> {
        let transaction = parse_transaction(request.transaction.as_ref())?;
        Ok(OutcomeResponse {
            outcome: Some(self.coordinator.outcome(transaction, request.shard)),
        })
    }

    fn reserve_capacity(&self, bytes: usize) -> Result<(), Status> {
        let coordinator = &self.coordinator;
        let count = coordinator.undecided.borrow().len() + coordinator.decisions.borrow().len();
        let used_bytes = coordinator.bytes.get();
        if count >= COORDINATED_MAX || (used_bytes > 0 && used_bytes + bytes > COORDINATED_BYTES_MAX) {
            return Err(Status::unavailable(
                "this shard is coordinating too many publishes; nothing was stored",
            ));
        }
        coordinator.bytes.set(used_bytes + bytes);
        Ok(())
    }

    fn start_transaction(&self) -> Result<Transaction, Status> {
        let number = self.coordinator.number.get() + 1;
        self.coordinator.number.set(number);
        let transaction = Transaction {
            shard: self.index,
            incarnation: self.ids.incarnation()?,
            number,
        };
        self.coordinator.undecided.borrow_mut().insert(transaction);
        Ok(transaction)
    }

    /// Runs the two-phase commit of a cross-shard publish, then clears its undecided state and releases its
    /// local locks, whatever the result.
    async fn run_two_phase_commit(
        self: &Rc<Self>,
        parts: PublishPartsByShard,
        expected_router_instance: Option<String>,
    ) -> Result<StoreResponse, Status> {
        // The `home` transaction keeps this shard's own topics locked across both attempts at the prepare
        // phase.
        let home = self.start_transaction()?;
        let result = self
            .prepare_and_decide(home, &parts, expected_router_instance)
            .await;
        self.coordinator.undecided.borrow_mut().remove(&home);
        self.release_locks(home);
        result
    }

    async fn prepare_and_decide(
        self: &Rc<Self>,
        home: Transaction,
        parts: &PublishPartsByShard,
        expected_router_instance: Option<String>,
    ) -> Result<StoreResponse, Status> {
        let local = parts.contents.get(&self.index).cloned().unwrap_or_default();
        let local = self.queue_prepare(home, local, true, true).await?;
        // A caller over its budget must not cause writes on the other shards.
        if let Some(PrepareOutcome::Refused(Refused {
            index: NO_INDEX,
            failure: Some(failure),
        })) = local.outcome
        {
            return Err(call_result::from_failure(failure));
        }
        let (transaction, prepared) = match self.try_prepare_all(home, parts, &local, false).await? {
            Some(prepared) => (home, prepared),
            None => {
                let again = self.start_transaction()?;
                let prepared = self
                    .try_prepare_all(again, parts, &local, true)
                    .await?
                    .ok_or_else(|| {
                        Status::unavailable(
                            "a participating shard reported busy instead of waiting; nothing was stored",
                        )
                    })?;
                (again, prepared)
            }
        };
        let outcome = self
            .decide_and_apply((home, transaction), parts, &prepared, expected_router_instance)
            .await;
        self.coordinator.undecided.borrow_mut().remove(&transaction);
        outcome
    }

    /// Makes one attempt to prepare every shard's part of a publish, and aborts the transaction on all
    /// participants unless every part was prepared.
    async fn try_prepare_all(
        self: &Rc<Self>,
        transaction: Transaction,
        parts: &PublishPartsByShard,
        local: &PrepareResponse,
        wait: bool,
    ) -> Result<PrepareAttempt, Status> {
        let gathered = self.collect_prepares(transaction, parts, local, wait).await;
        if !matches!(gathered, Ok(Some(_))) {
            self.abort_all(transaction, parts).await;
        }
        gathered
    }

    async fn collect_prepares(
        self: &Rc<Self>,
        transaction: Transaction,
        parts: &PublishPartsByShard,
        local: &PrepareResponse,
        wait: bool,
    ) -> Result<PrepareAttempt, Status> {
        let mut responses = PrepareResponses::default();
        responses.add(self.index, local.clone())?;
        let others = parts.contents.iter().filter(|(shard, _)| **shard != self.index);
        let prepare = |shard: &u32, content: &PublishContent| {
            self.send_prepare(*shard, transaction, content.clone(), wait)
        };
        if wait {
            for (shard, content) in others {
                if responses.can_affect_outcome(content) {
                    responses.add(*shard, prepare(shard, content).await?)?;
                }
            }
        } else {
            let calls = others.clone().map(|(shard, content)| prepare(shard, content));
            for ((shard, _), response) in others.zip(join_all(calls).await) {
                responses.add(*shard, response?)?;
            }
        }
        match (responses.is_busy, responses.rejection) {
            (true, _) => Ok(None),
            (false, Some(rejection)) => Err(rejection.status),
            (false, None) => Ok(Some(responses.prepared)),
        }
    }

    async fn decide_and_apply(
        self: &Rc<Self>,
        (home, transaction): (Transaction, Transaction),
        parts: &PublishPartsByShard,
        prepared: &BTreeMap<u32, Prepared>,
        expected_router_instance: Option<String>,
    ) -> Result<StoreResponse, Status> {
        assert!(
            parts.contents.keys().all(|shard| prepared.contains_key(shard)),
            "every shard must have prepared before the decision"
        );
        let mut counts = BTreeMap::new();
        let mut local = CoordinatorWrites::default();
        let mut classes = BTreeSet::new();
        let mut associations = BTreeMap::new();
        for (shard, prepared_part) in prepared {
            let content = parts.contents.get(shard).cloned().unwrap_or_default();
            if prepared_part.found.len() != content.envelopes.len() {
                self.abort_all(transaction, parts).await;
                return Err(Status::internal(
                    "a participating shard returned results for the wrong number of envelopes",
                ));
            }
            let fresh = content.envelopes.into_iter().zip(&prepared_part.found);
            let fresh: Vec<_> = fresh
                .filter(|(_, found)| found.stored.is_none())
                .map(|(envelope, _)| envelope)
                .collect();
            classes.extend(fresh.iter().map(|envelope| envelope.retention));
            if *shard == self.index {
                local = CoordinatorWrites {
                    envelopes: fresh,
                    claims: content.claims,
                    associations: content.associations,
                };
            } else if prepared_part.holds {
                counts.insert(*shard, u32::try_from(fresh.len()).unwrap_or(u32::MAX));
                associations.insert(*shard, content.associations);
            }
        }
        let nothing_is_new = counts.is_empty()
            && prepared
                .get(&self.index)
                .is_none_or(|prepared_part| !prepared_part.holds);
        if nothing_is_new && expected_router_instance.is_none() {
            return build_receipts(parts, prepared, None);
        }
        let (reply, outcome) = oneshot::channel();
        let item = WorkItem::Decide(PendingDecision {
            transaction,
            home,
            classes,
            local,
            counts,
            offsets: id_offsets(parts, prepared),
            associations,
            earliest_ns: prepared
                .values()
                .map(|prepared_part| prepared_part.earliest_ns)
                .fold(0, u64::max),
            expected_router_instance,
            reply,
        });
        self.enqueue(item)?;
        let decided = match outcome.await {
            Ok(Ok(decided)) => decided,
            Ok(Err(DecisionError::Rejected(rejected))) => {
                self.abort_all(transaction, parts).await;
                return Err(rejected);
            }
            Ok(Err(DecisionError::Unknown(unknown))) => return Err(unknown),
            Err(_) => {
                return Err(outcome_unknown_error(
                    "the shard stopped while committing the publish",
                ));
            }
        };
        self.apply_on_all_participants(transaction, &decided.decision)
            .await?;
        build_receipts(parts, prepared, Some(&decided))
    }

    async fn abort_all(&self, transaction: Transaction, parts: &PublishPartsByShard) {
        // Forget the transaction first, so that any participant that queries its outcome is told "aborted".
        self.coordinator.undecided.borrow_mut().remove(&transaction);
        let others = parts.contents.keys().filter(|shard| **shard != self.index);
        join_all(others.map(|shard| self.send_abort(*shard, transaction))).await;
    }

    /// Sends an abort to `shard`, ignoring errors. A participant that misses the abort queries the outcome
    /// later.
    async fn send_abort(&self, shard: u32, transaction: Transaction) {
        let request = AbortRequest {
            transaction: Some(transaction.to_wire()),
        };
        let _ = self.call_shard(shard, "abort", request.encode_to_vec()).await;
    }

    async fn send_prepare(
        &self,
        shard: u32,
        transaction: Transaction,
        content: PublishContent,
        wait: bool,
    ) -> Result<PrepareResponse, Status> {
        let request = PrepareRequest {
            transaction: Some(transaction.to_wire()),
            envelopes: content.envelopes,
            preconditions: content.preconditions,
            claims: content.claims,
            associations: content.associations,
            wait,
            callers: content.callers.iter().map(CallerId::to_string).collect(),
        };
        // Attach the shard count, because a stale instance of this shard from before a reshard may still be
        // sending requests.
        let mut request = request.encode_to_vec();
        shard_count_redirect::append_shard_count(&mut request, &self.deployment_record.routing()?);
        let response = self.call_shard(shard, "prepare", request).await?;
        call_result::decode_message(response)
    }

    pub(in crate::objects::shard) async fn call_shard(
        &self,
        shard: u32,
        method: &str,
        request: Vec<u8>,
    ) -> Result<Bytes, Status> {
        let response = self
            .platform
            .call(ObjectName::Shard(shard), method, request, SHARD_DEADLINE_MS)
            .await?;
        call_result::decode(response).result
    }
}
