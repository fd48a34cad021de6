//! The shard's side of sequence id allocation: requests ids, and tracks and reports the *open* ones, which
//! are allocated but may not be stored everywhere yet. Start at `IdTracker::allocate`.
//!
//! The commit loop makes one call at a time. A response from an epoch older than the latest known one is
//! discarded, because the shard may already have sent the restarted Sequencer a report without those ids (see
//! [`crate::objects::sequencer`]).

use std::{cell::RefCell, collections::BTreeMap};

use conclave_grpc_web::Status;
use conclave_proto::conclave::internal::v1::{
    AllocateRequest, AllocateResponse, DeploymentRecord, IdRange, ReportRequest, ShardReport,
};
use conclave_sql::{Sql, SqlError, Value};
use prost::Message as _;

use super::locks::Transaction;
use crate::{
    messages::{call_result, grpc_status},
    objects::sequencer::allocator::SequenceIdAllocator,
    platform::{CallError, ObjectName, ObjectPlatform},
};

pub(in crate::objects::shard) const TABLE: &str =
    "CREATE TABLE incarnation (id INTEGER PRIMARY KEY CHECK (id = 1), value INTEGER NOT NULL)";

/// How long a shard waits for the Sequencer to allocate ids, in milliseconds.
const ALLOCATE_DEADLINE_MS: u32 = 5_000;

/// Maximum attempts to allocate ids for one batch. Retrying is safe, because the ids in a lost response are
/// never used.
const ALLOCATE_ATTEMPTS: u32 = 3;

/// The ids allocated for one batch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct AllocatedIdRange {
    /// The first id of the range.
    pub(super) first: u64,
    /// The timestamp assigned to the first id, in nanoseconds since the Unix epoch.
    first_ns: u64,
    /// The Router instance at the time of allocation.
    pub(super) router_instance: String,
}

impl AllocatedIdRange {
    /// Returns the timestamp of the publish whose first id is `sequence_id`. Timestamps increase with ids.
    pub(super) fn server_ns(&self, sequence_id: u64) -> u64 {
        self.first_ns.saturating_add(sequence_id - self.first)
    }
}

#[derive(Debug, Default)]
struct TrackerState {
    /// A counter that increases with every restart of the shard. It is 0 after a restart until it is first
    /// needed.
    incarnation: u64,
    call: u64,
    settled: bool,
    epoch: u64,
    allocated: Option<IdRange>,
    /// The ids of decided cross-shard publishes that are not yet known to be applied on all shards.
    open: BTreeMap<Transaction, IdRange>,
    /// The revision of the state reported to the Sequencer, incremented whenever that state changes.
    revision: u64,
    /// The local id allocator, which replaces the Sequencer if this is the only shard.
    local: Option<SequenceIdAllocator>,
}

#[derive(Debug)]
pub(in crate::objects::shard) struct IdTracker<P> {
    platform: P,
    shard: u32,
    state: RefCell<TrackerState>,
}

impl<P: ObjectPlatform> IdTracker<P> {
    /// Creates the id allocation state for `shard`. `open` contains the sequence ids from the stored decision
    /// records of unfinished cross-shard publishes.
    pub(in crate::objects::shard) fn new(
        platform: P,
        shard: u32,
        open: BTreeMap<Transaction, IdRange>,
    ) -> Self {
        Self {
            platform,
            shard,
            state: RefCell::new(TrackerState {
                settled: true,
                open,
                ..TrackerState::default()
            }),
        }
    }

    /// Allocates `count` sequence ids, with timestamps no earlier than `earliest_ns`. The ids are reported to
    /// the Sequencer as open (not yet stored) until [`IdTracker::release_allocation`] is called.
    pub(super) async fn allocate(
        &self,
        record: &DeploymentRecord,
        count: u32,
        earliest_ns: u64,
    ) -> Result<AllocatedIdRange, Status> {
        let mut failure = Status::unavailable("no ids were allocated");
        for _ in 0..ALLOCATE_ATTEMPTS {
            let request = self.start_allocate_call(record, count, earliest_ns)?;
            match self.call_allocator(record, &request).await {
                Ok(Ok(response)) => {
                    if let Some(allocation) = self.on_allocate_response(response, count)? {
                        return Ok(allocation);
                    }
                }
                Ok(Err(rejected)) => {
                    self.finish_allocate_call();
                    return Err(rejected);
                }
                Err(lost) => {
                    self.finish_allocate_call();
                    failure = Status::unavailable(format!("no ids were allocated: {lost}"));
                }
            }
        }
        Err(failure)
    }

    /// Stops reporting the latest allocation as open. Call this once its ids have been stored or will never
    /// be used.
    pub(super) fn release_allocation(&self) {
        let mut state = self.state.borrow_mut();
        state.allocated = None;
        state.revision += 1;
    }

    /// Keeps reporting the ids of a decided cross-shard publish as open (not yet stored everywhere) until
    /// [`IdTracker::close_ids`] is called.
    pub(super) fn keep_ids_open(&self, transaction: Transaction, ids: Option<IdRange>) {
        let mut state = self.state.borrow_mut();
        state.open.extend(ids.map(|ids| (transaction, ids)));
        state.revision += 1;
    }

    /// Stops reporting a cross-shard publish's ids as open. Call this once it is applied on all shards and
    /// its decision record is deleted.
    pub(super) fn close_ids(&self, transaction: Transaction) {
        let mut state = self.state.borrow_mut();
        state.open.remove(&transaction);
        state.revision += 1;
    }

    /// Returns the incarnation, which increases with every restart of the shard.
    pub(super) fn incarnation(&self) -> Result<u64, Status> {
        self.ensure_incarnation()?;
        Ok(self.state.borrow().incarnation)
    }

    /// Returns the report of open (allocated but unfinished) ids for the Sequencer. From then on, allocations
    /// from epochs before the request's are ignored.
    pub(in crate::objects::shard) fn report_open_ids(
        &self,
        request: ReportRequest,
    ) -> Result<ShardReport, Status> {
        self.ensure_incarnation()?;
        let mut state = self.state.borrow_mut();
        state.epoch = state.epoch.max(request.epoch);
        state.revision += 1;
        Ok(self.build_report(&state))
    }

    /// Reports the open ids to the local allocator, then runs `action` on it. Single-shard deployments only.
    pub(in crate::objects::shard) fn with_local_allocator<T>(
        &self,
        action: impl FnOnce(&mut SequenceIdAllocator) -> T,
    ) -> Result<T, Status> {
        self.ensure_incarnation()?;
        self.open_local_allocator()?;
        let mut state = self.state.borrow_mut();
        if let Some(local) = &state.local {
            state.epoch = local.epoch();
        }
        state.revision += 1;
        let report = self.build_report(&state);
        let local = state
            .local
            .as_mut()
            .ok_or_else(|| Status::internal("there is no local allocator"))?;
        local.apply_report(&report)?;
        Ok(action(local))
    }

    fn start_allocate_call(
        &self,
        record: &DeploymentRecord,
        count: u32,
        earliest_ns: u64,
    ) -> Result<AllocateRequest, Status> {
        self.ensure_incarnation()?;
        let mut state = self.state.borrow_mut();
        state.call += 1;
        state.settled = false;
        state.revision += 1;
        Ok(AllocateRequest {
            report: Some(self.build_report(&state)),
            identifier: record.identifier.clone(),
            shard_count: record.shard_count,
            count,
            earliest_ns,
        })
    }

    async fn call_allocator(
        &self,
        record: &DeploymentRecord,
        request: &AllocateRequest,
    ) -> Result<Result<AllocateResponse, Status>, CallError> {
        if record.shard_count == 1 {
            return Ok(self.allocate_locally(record, request));
        }
        let encoded = request.encode_to_vec();
        let response = self
            .platform
            .call(ObjectName::Sequencer, "allocate", encoded, ALLOCATE_DEADLINE_MS)
            .await?;
        Ok(call_result::decode(response)
            .result
            .and_then(call_result::decode_message))
    }

    fn allocate_locally(
        &self,
        record: &DeploymentRecord,
        request: &AllocateRequest,
    ) -> Result<AllocateResponse, Status> {
        self.open_local_allocator()?;
        let mut state = self.state.borrow_mut();
        let local = state
            .local
            .as_mut()
            .ok_or_else(|| Status::internal("there is no local allocator"))?;
        let response = local.allocate(self.platform.sql(), request)?;
        Ok(AllocateResponse {
            router_instance: record.router_instance.clone(),
            ..response
        })
    }

    /// Marks the current allocation call as finished. Any response that arrives later is ignored.
    fn finish_allocate_call(&self) {
        let mut state = self.state.borrow_mut();
        state.settled = true;
        state.revision += 1;
    }

    /// Handles the response to an id allocation request. Returns `None` if the response is unusable and the
    /// call must be retried.
    fn on_allocate_response(
        &self,
        response: AllocateResponse,
        count: u32,
    ) -> Result<Option<AllocatedIdRange>, Status> {
        self.finish_allocate_call();
        let mut state = self.state.borrow_mut();
        if response.epoch < state.epoch {
            return Ok(None);
        }
        state.epoch = state.epoch.max(response.epoch);
        if let Some(later) = response.later_incarnation {
            // The Sequencer has seen a higher incarnation (restart count) of this shard, so continue above it
            // in case this shard's storage was restored to an earlier state. If instead a newer instance has
            // replaced this one, storage rejects the write.
            state.incarnation = later + 1;
            state.call = 0;
            self.persist_incarnation(state.incarnation)
                .map_err(grpc_status::from_sql_error)?;
            return Ok(None);
        }
        if count > 0 {
            if response.first == 0 {
                return Err(Status::internal("the allocation response contains no ids"));
            }
            let last = response.first + u64::from(count) - 1;
            state.allocated = Some(IdRange {
                first: response.first,
                last,
            });
        }
        Ok(Some(AllocatedIdRange {
            first: response.first,
            first_ns: response.first_ns,
            router_instance: response.router_instance,
        }))
    }

    fn build_report(&self, state: &TrackerState) -> ShardReport {
        ShardReport {
            shard: self.shard,
            incarnation: state.incarnation,
            call: state.call,
            settled: state.settled,
            open: state
                .allocated
                .iter()
                .chain(state.open.values())
                .copied()
                .collect(),
            epoch: state.epoch,
            revision: state.revision,
        }
    }

    fn open_local_allocator(&self) -> Result<(), Status> {
        let mut state = self.state.borrow_mut();
        if state.local.is_none() {
            let opened = SequenceIdAllocator::open(self.platform.sql(), 1, self.platform.now_ns())
                .map_err(grpc_status::from_sql_error)?;
            state.epoch = opened.epoch();
            state.local = Some(opened);
        }
        Ok(())
    }

    /// Increments the stored incarnation (the shard's restart counter) once per restart. The new value is
    /// durable before any call that uses it is sent.
    fn ensure_incarnation(&self) -> Result<(), Status> {
        let mut state = self.state.borrow_mut();
        if state.incarnation == 0 {
            let previous = self.load_incarnation().map_err(grpc_status::from_sql_error)?;
            self.persist_incarnation(previous + 1)
                .map_err(grpc_status::from_sql_error)?;
            state.incarnation = previous + 1;
        }
        Ok(())
    }

    fn load_incarnation(&self) -> Result<u64, SqlError> {
        let rows = self.platform.sql().query("SELECT value FROM incarnation", &[])?;
        rows.first().map_or(Ok(0), |row| row.unsigned(0))
    }

    fn persist_incarnation(&self, incarnation: u64) -> Result<(), SqlError> {
        self.platform.sql().execute(
            "INSERT INTO incarnation (id, value) VALUES (1, ?1) ON CONFLICT (id) DO UPDATE SET value = ?1",
            &[Value::integer(incarnation)?],
        )
    }
}
