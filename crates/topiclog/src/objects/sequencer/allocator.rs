//! Allocates sequence ids and tracks the *open* ones, which a shard may still use to store an envelope. Runs
//! in the Sequencer, or in shard 0 if that is the only shard. Its only I/O is SQL. Start at
//! `SequenceIdAllocator::allocate`.
//!
//! **Ids.** The next id is kept in memory, below a durable high-water mark that rises in steps of
//! [`MARK_STEP`], so most allocations write nothing. After a restart, ids continue above the mark. The
//! contract allows the resulting gap.
//!
//! The mark cannot reveal that the storage was lost or replaced by an older copy, so ids also continue above
//! the clock, at [`IDS_PER_MS`] ids per millisecond since the Unix epoch. This covers every lost id unless
//! the ids had run ahead of the clock, or the clock was set back. In those cases, ids still increase for as
//! long as the storage is intact.
//!
//! **Timestamps.** Each id is allocated with a timestamp, and timestamps increase with ids. They are kept
//! only in memory. After a restart they continue from the earliest time that the requesting shard accepts,
//! which is later than any timestamp it has stored.
//!
//! **Open ids.** A shard makes one allocation call at a time, and numbers its calls so that duplicates can be
//! detected. Each call lists the shard's open ids, and thereby closes all its other ids, including any
//! granted in a response that was lost. An idle shard makes no calls, so a status request polls the shards
//! that have open ids.
//!
//! **Restarts.** A restarted shard has a higher incarnation, and only the ids it lists stay open. A restarted
//! allocator has a higher epoch and no record of the open ids, so it computes no closed boundary until every
//! shard has sent a report *with the new epoch*. Such a report is complete, because from then on the shard
//! ignores late responses from earlier epochs.

use std::collections::BTreeSet;

use conclave_grpc_web::Status;
use conclave_proto::conclave::internal::v1::{AllocateRequest, AllocateResponse, IdRange, ShardReport};
use conclave_sql::{Sql, SqlError, Value};

use super::hybrid_clock::HybridClock;
use crate::messages::{envelope_meta::SEQUENCE_ID_MAX, grpc_status};

pub(crate) const TABLE: &str = "CREATE TABLE sequencer (id INTEGER PRIMARY KEY CHECK (id = 1), epoch INTEGER NOT NULL, mark INTEGER NOT NULL)";

/// The number of spare sequence ids reserved each time the durable high-water mark is raised. A restart
/// skips them, so this is small enough for the clock to catch up within 64 ms.
pub const MARK_STEP: u64 = 1 << 16;

/// The rate at which the clock advances the lowest new id. Ids stay behind the clock unless a deployment uses
/// more than this on average, which is about a million per second.
const IDS_PER_MS: u64 = 1 << 10;

/// The highest id that the clock can skip to, which it reaches in the year 2109. A later time is ignored, so
/// that one wrong reading cannot use up the remaining ids.
const CLOCK_ID_MAX: u64 = 1 << 52;

/// The maximum number of sequence ids that one allocation call can request.
pub const ALLOCATION_COUNT_MAX: u32 = 1 << 24;

/// What the allocator has learned about one shard since the allocator last restarted.
#[derive(Debug, Default)]
struct ShardState {
    incarnation: u64,
    /// The revision number of the latest report that the shard has sent since it last restarted.
    revision: u64,
    /// The serial number of the shard's latest known allocation call.
    call: u64,
    /// The ids granted to the shard's latest allocation call. Kept for as long as the shard may still store
    /// them or retry the call.
    granted: Option<GrantedIds>,
    /// Ids granted to earlier calls that the shard may still store.
    open: Vec<IdRange>,
    /// Whether the shard has sent a report that carries the allocator's current epoch (restart counter).
    has_reported: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct GrantedIds {
    first: u64,
    first_ns: u64,
    count: u32,
}

impl ShardState {
    fn lowest_open_id(&self) -> Option<u64> {
        let granted = self
            .granted
            .filter(|grant| grant.count > 0)
            .map(|grant| grant.first);
        self.open.iter().map(|range| range.first).chain(granted).min()
    }
}

#[derive(Debug)]
pub(crate) struct SequenceIdAllocator {
    epoch: u64,
    next: u64,
    mark: u64,
    clock: HybridClock,
    shards: Vec<ShardState>,
    /// The highest closed boundary computed so far. No new envelope can appear at or below this id.
    boundary: u64,
}

impl SequenceIdAllocator {
    /// Opens the allocator and increments its epoch (restart counter). New ids start above any that may have
    /// been allocated before the restart, even if the storage has since been rolled back.
    pub(crate) fn open(sql: &impl Sql, shard_count: u32, now_ns: u64) -> Result<Self, SqlError> {
        Self::open_above(sql, shard_count, clock_id(now_ns))
    }

    /// Opens the allocator so that new ids start above both `floor` and the stored high-water mark.
    fn open_above(sql: &impl Sql, shard_count: u32, floor: u64) -> Result<Self, SqlError> {
        let rows = sql.query("SELECT epoch, mark FROM sequencer", &[])?;
        let (epoch, mark) = match rows.first() {
            None => (0, 0),
            Some(row) => (row.unsigned(0)?, row.unsigned(1)?),
        };
        let mark = mark.max(floor);
        let mut allocator = Self {
            epoch: epoch + 1,
            next: mark + 1,
            mark,
            clock: HybridClock::default(),
            shards: (0..shard_count).map(|_| ShardState::default()).collect(),
            boundary: 0,
        };
        allocator.persist_high_water_mark(sql, mark)?;
        Ok(allocator)
    }

    /// Returns the epoch, which increases with every restart.
    pub(crate) fn epoch(&self) -> u64 {
        self.epoch
    }

    /// Returns the highest id that was allocated or skipped.
    pub(crate) fn last_allocated(&self) -> u64 {
        self.next - 1
    }

    /// Allocates sequence ids for a shard. A retry of the latest call receives the same ids. The caller must
    /// fill in the response's Router instance.
    pub(crate) fn allocate(
        &mut self,
        sql: &impl Sql,
        request: &AllocateRequest,
    ) -> Result<AllocateResponse, Status> {
        let report = request
            .report
            .as_ref()
            .ok_or_else(|| Status::internal("the allocation request has no report"))?;
        if request.count > ALLOCATION_COUNT_MAX {
            return Err(Status::internal("the allocation request asks for too many ids"));
        }
        self.check_epoch(report)?;
        let state = self.shard_mut(report.shard)?;
        if report.incarnation < state.incarnation {
            let later_incarnation = Some(state.incarnation);
            return Ok(AllocateResponse {
                epoch: self.epoch,
                later_incarnation,
                ..Default::default()
            });
        }
        let repeated = report.incarnation == state.incarnation && report.call == state.call;
        let grant = match (repeated, state.granted) {
            (true, Some(grant)) if grant.count == request.count => grant,
            (true, _) => return Err(Status::unavailable("the allocation call has already ended")),
            (false, _) if report.incarnation == state.incarnation && report.call < state.call => {
                return Err(Status::unavailable(
                    "the allocation call has been superseded by a later one",
                ));
            }
            (false, _) => self.grant_ids(sql, report, request.count, request.earliest_ns)?,
        };
        Ok(AllocateResponse {
            first: grant.first,
            first_ns: grant.first_ns,
            epoch: self.epoch,
            router_instance: String::new(),
            boundary: self.closed_allocation_boundary(),
            later_incarnation: None,
        })
    }

    /// Records a polled shard's report of its open ids (those that it may still store). Ignores an outdated
    /// report, which could list ids that are no longer open.
    pub(crate) fn apply_report(&mut self, report: &ShardReport) -> Result<(), Status> {
        self.check_epoch(report)?;
        let epoch = self.epoch;
        let state = self.shard_mut(report.shard)?;
        if (report.incarnation, report.revision) < (state.incarnation, state.revision) {
            return Ok(());
        }
        let same_call = report.incarnation == state.incarnation && report.call == state.call;
        if report.settled {
            state.granted = None;
            state.call = report.call;
        } else if !same_call {
            // The report mentions an allocation call that has not reached the allocator yet.
            state.granted = None;
            state.call = report.call.saturating_sub(1);
        }
        state.incarnation = report.incarnation;
        state.revision = report.revision;
        state.open.clone_from(&report.open);
        state.has_reported |= report.epoch == epoch;
        Ok(())
    }

    /// Returns the shards to poll before computing the closed boundary (the id at or below which no new
    /// envelope can appear): those that may still store allocated ids, or have not reported since the
    /// allocator restarted.
    pub(crate) fn shards_to_poll(&self) -> BTreeSet<u32> {
        (0u32..)
            .zip(&self.shards)
            .filter(|(_, state)| !state.has_reported || state.lowest_open_id().is_some())
            .map(|(shard, _)| shard)
            .collect()
    }

    /// Returns the closed allocation boundary (API-203), the id at or below which no new envelope can appear.
    /// Returns `None` until every shard has reported in this epoch.
    ///
    /// The boundary never decreases (API-291), because ids increase even across restarts and a closed range
    /// never reopens.
    pub(crate) fn closed_allocation_boundary(&mut self) -> Option<u64> {
        if !self.shards.iter().all(|state| state.has_reported) {
            return None;
        }
        let lowest_open = self.shards.iter().filter_map(ShardState::lowest_open_id).min();
        let computed = lowest_open.map_or(self.next - 1, |lowest| lowest - 1);
        debug_assert!(
            computed >= self.boundary,
            "the boundary moved backwards from {} to {computed}",
            self.boundary
        );
        self.boundary = self.boundary.max(computed);
        Some(self.boundary)
    }

    /// Fails if a shard's report shows that a newer allocator has replaced this one, whose view is then
    /// incomplete. A higher epoch (restart counter) reveals this, but a restarted shard forgets the epoch, so
    /// the report is also checked for ids higher than any that this allocator has issued.
    fn check_epoch(&self, report: &ShardReport) -> Result<(), Status> {
        let is_later = |range: &IdRange| range.last >= self.next;
        match report.epoch > self.epoch || report.open.iter().any(is_later) {
            true => Err(Status::unavailable(
                "this Sequencer has been superseded by a newer instance",
            )),
            false => Ok(()),
        }
    }

    fn shard_mut(&mut self, shard: u32) -> Result<&mut ShardState, Status> {
        self.shards
            .get_mut(shard as usize)
            .ok_or_else(|| Status::internal(format!("there is no shard {shard}")))
    }

    fn grant_ids(
        &mut self,
        sql: &impl Sql,
        report: &ShardReport,
        count: u32,
        earliest_ns: u64,
    ) -> Result<GrantedIds, Status> {
        let last = self.next - 1 + u64::from(count);
        if last > self.mark {
            let mark = last.saturating_add(MARK_STEP).min(SEQUENCE_ID_MAX);
            if last > mark {
                return Err(Status::internal("the sequence ids are exhausted"));
            }
            self.persist_high_water_mark(sql, mark)
                .map_err(grpc_status::from_sql_error)?;
        }
        assert!(
            last <= self.mark,
            "the stored mark must cover every id handed out"
        );
        let grant = GrantedIds {
            first: if count == 0 { 0 } else { self.next },
            first_ns: self.clock.allocate(count, earliest_ns),
            count,
        };
        self.next = last + 1;
        let epoch = self.epoch;
        let state = self.shard_mut(report.shard)?;
        if (report.incarnation, report.revision) >= (state.incarnation, state.revision) {
            state.revision = report.revision;
            state.open.clone_from(&report.open);
        }
        state.incarnation = report.incarnation;
        state.call = report.call;
        state.granted = Some(grant);
        state.has_reported |= report.epoch == epoch;
        Ok(grant)
    }

    /// Persists the epoch and the high-water mark. The platform holds back all later output until they are
    /// durable.
    fn persist_high_water_mark(&mut self, sql: &impl Sql, mark: u64) -> Result<(), SqlError> {
        sql.execute(
            "INSERT INTO sequencer (id, epoch, mark) VALUES (1, ?1, ?2) \
             ON CONFLICT (id) DO UPDATE SET epoch = ?1, mark = ?2",
            &[Value::integer(self.epoch)?, Value::integer(mark)?],
        )?;
        self.mark = mark;
        Ok(())
    }
}

/// Returns an upper bound on the ids that were allocated before `now_ns`, or 0 if that time is implausible.
fn clock_id(now_ns: u64) -> u64 {
    let id = now_ns / 1_000_000 * IDS_PER_MS;
    if id <= CLOCK_ID_MAX { id } else { 0 }
}

/// Returns the stored high-water mark, or 0 if the allocator has never been opened.
pub(crate) fn load_high_water_mark(sql: &impl Sql) -> Result<u64, SqlError> {
    let rows = sql.query("SELECT mark FROM sequencer", &[])?;
    rows.first().map_or(Ok(0), |row| row.unsigned(0))
}

/// Raises the stored high-water mark to at least `mark`, so that the next allocator to open continues above
/// it.
pub(crate) fn raise_high_water_mark(sql: &impl Sql, mark: u64) -> Result<(), SqlError> {
    SequenceIdAllocator::open_above(sql, 0, mark).map(drop)
}

#[cfg(test)]
#[path = "allocator_tests.rs"]
mod tests;
