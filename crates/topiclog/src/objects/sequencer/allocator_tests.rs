use conclave_grpc_web::Code;
use conclave_sql::native::Database;

use super::*;

fn database() -> Database {
    let database = Database::in_memory().expect("a database");
    database.execute(TABLE, &[]).expect("the table");
    database
}

/// Opens an allocator with its clock at the Unix epoch, so that ids start at 1.
fn open(database: &Database) -> SequenceIdAllocator {
    SequenceIdAllocator::open(database, 2, 0).expect("opens")
}

/// A time in 2027, in milliseconds since the Unix epoch.
const NOW_MS: u64 = 1_800_000_000_000;

/// Opens an allocator at `now_ms`, allocates `count` ids, and returns the first.
fn restart_and_allocate(database: &Database, now_ms: u64, count: u32) -> u64 {
    let mut allocator = SequenceIdAllocator::open(database, 2, now_ms * 1_000_000).expect("opens");
    let epoch = allocator.epoch();
    allocate_first_id(&mut allocator, database, report(0, 1, 1, epoch), count)
}

fn copy_of(original: &Database) -> Database {
    let copy = database();
    raise_high_water_mark(&copy, load_high_water_mark(original).expect("read")).expect("written");
    copy
}

fn report(shard: u32, incarnation: u64, call: u64, epoch: u64) -> ShardReport {
    ShardReport {
        shard,
        incarnation,
        call,
        settled: false,
        open: vec![],
        epoch,
        revision: call * 10,
    }
}

fn request(report: ShardReport, count: u32) -> AllocateRequest {
    AllocateRequest {
        report: Some(report),
        count,
        ..Default::default()
    }
}

fn allocate_first_id(
    allocator: &mut SequenceIdAllocator,
    database: &Database,
    report: ShardReport,
    count: u32,
) -> u64 {
    allocator
        .allocate(database, &request(report, count))
        .expect("ids")
        .first
}

/// Makes both shards report the current epoch and no open ids.
fn report_both_shards(allocator: &mut SequenceIdAllocator) {
    for shard in 0..2 {
        let report = ShardReport {
            settled: true,
            ..report(shard, 1, 0, allocator.epoch())
        };
        allocator.apply_report(&report).expect("heard");
    }
}

// API-286, API-287
#[test]
fn sequence_ids_are_positive_and_consecutive() {
    let database = database();
    let mut allocator = open(&database);
    assert_eq!(
        allocate_first_id(&mut allocator, &database, report(0, 1, 1, 1), 3),
        1
    );
    assert_eq!(
        allocate_first_id(&mut allocator, &database, report(1, 1, 1, 1), 2),
        4
    );
    assert_eq!(
        allocate_first_id(&mut allocator, &database, report(0, 1, 2, 1), 1),
        6
    );
    assert_eq!(allocator.last_allocated(), 6);
}

// API-287, API-289
#[test]
fn a_restarted_allocator_increments_its_epoch_and_never_reuses_ids() {
    let database = database();
    let mut allocator = open(&database);
    let before = allocate_first_id(&mut allocator, &database, report(0, 1, 1, 1), 5);
    let mut allocator = open(&database);
    assert_eq!(allocator.epoch(), 2);
    assert!(allocate_first_id(&mut allocator, &database, report(0, 1, 2, 1), 1) > before + 4);
}

// API-287, API-289
#[test]
fn ids_continue_above_the_lost_ones_after_the_storage_is_rolled_back_or_emptied() {
    let live = database();
    restart_and_allocate(&live, NOW_MS, 1);
    let older = copy_of(&live);
    // A million ids in one second is just below the rate of the clock.
    let last_lost = restart_and_allocate(&live, NOW_MS + 1_000, 1_000_000) + 999_999;
    assert!(restart_and_allocate(&older, NOW_MS + 2_000, 1) > last_lost);
    assert!(restart_and_allocate(&database(), NOW_MS + 2_000, 1) > last_lost);
}

// API-287, API-289
#[test]
fn ten_restarts_a_second_do_not_put_the_ids_ahead_of_the_clock() {
    let live = database();
    let ids = (0..10).map(|restart| restart_and_allocate(&live, NOW_MS + 100 * restart, 1));
    let last_lost = ids.max().expect("ids");
    assert!(restart_and_allocate(&database(), NOW_MS + 1_000, 1) > last_lost);
}

// API-287, API-289
#[test]
fn ids_that_are_ahead_of_the_clock_continue_above_the_stored_mark() {
    let database = database();
    let last =
        restart_and_allocate(&database, NOW_MS, ALLOCATION_COUNT_MAX) + u64::from(ALLOCATION_COUNT_MAX);
    let after_burst = restart_and_allocate(&database, NOW_MS + 1, 1);
    assert!(after_burst >= last);
    assert!(restart_and_allocate(&database, NOW_MS - 3_600_000, 1) > after_burst);
}

// API-291
#[test]
fn a_boundary_taken_from_the_clock_survives_a_restart_with_an_earlier_clock() {
    let database = database();
    let boundary_at = |now_ms: u64| {
        let mut allocator = SequenceIdAllocator::open(&database, 2, now_ms * 1_000_000).expect("opens");
        report_both_shards(&mut allocator);
        allocator.closed_allocation_boundary()
    };
    assert_eq!(boundary_at(NOW_MS), Some(NOW_MS * IDS_PER_MS));
    assert_eq!(boundary_at(NOW_MS - 1_000), Some(NOW_MS * IDS_PER_MS));
}

// API-286
#[test]
fn a_clock_that_is_centuries_ahead_uses_up_no_ids() {
    let database = database();
    let before = restart_and_allocate(&database, NOW_MS, 1);
    assert_eq!(
        restart_and_allocate(&database, 5 * NOW_MS, 1),
        before + MARK_STEP + 1
    );
}

#[test]
fn allocation_writes_to_storage_only_when_raising_the_high_water_mark() {
    let database = database();
    let mut allocator = open(&database);
    let before = database.rows_written();
    allocate_first_id(&mut allocator, &database, report(0, 1, 1, 1), 1);
    let raised = database.rows_written();
    assert!(raised > before);
    for call in 2..100 {
        allocate_first_id(&mut allocator, &database, report(0, 1, call, 1), 500);
    }
    assert_eq!(database.rows_written(), raised);
    allocate_first_id(&mut allocator, &database, report(0, 1, 100, 1), 1 << 20);
    assert!(database.rows_written() > raised);
}

// API-287
#[test]
fn a_duplicate_allocation_request_returns_the_same_ids() {
    let database = database();
    let mut allocator = open(&database);
    let ids = allocate_first_id(&mut allocator, &database, report(0, 1, 1, 1), 3);
    assert_eq!(
        allocate_first_id(&mut allocator, &database, report(0, 1, 1, 1), 3),
        ids
    );
    assert_eq!(allocator.last_allocated(), 3);
}

// API-203
#[test]
fn an_allocation_request_superseded_by_a_later_call_or_report_is_rejected() {
    let database = database();
    let mut allocator = open(&database);
    allocate_first_id(&mut allocator, &database, report(0, 1, 2, 1), 1);
    let rejected = allocator.allocate(&database, &request(report(0, 1, 1, 1), 1));
    assert_eq!(rejected.expect_err("refused").code, Code::Unavailable);
    let settled = ShardReport {
        settled: true,
        ..report(0, 1, 3, 1)
    };
    allocator.apply_report(&settled).expect("heard");
    let rejected = allocator.allocate(&database, &request(report(0, 1, 3, 1), 1));
    assert_eq!(rejected.expect_err("refused").code, Code::Unavailable);
}

// API-203
#[test]
fn an_old_incarnation_of_a_restarted_shard_is_allocated_no_ids() {
    let database = database();
    let mut allocator = open(&database);
    allocate_first_id(&mut allocator, &database, report(0, 7, 1, 1), 1);
    let response = allocator
        .allocate(&database, &request(report(0, 6, 9, 1), 1))
        .expect("an answer");
    assert_eq!((response.first, response.later_incarnation), (0, Some(7)));
    assert_eq!(allocator.last_allocated(), 1);
}

// API-203
#[test]
fn allocate_fails_if_the_shard_reports_a_newer_sequencer_epoch() {
    let database = database();
    let mut allocator = open(&database);
    let rejected = allocator.allocate(&database, &request(report(0, 1, 1, 2), 1));
    assert_eq!(rejected.expect_err("refused").code, Code::Unavailable);
}

// API-203
#[test]
fn a_superseded_sequencer_rejects_reports_of_ids_allocated_by_its_successor() {
    let database = database();
    let mut allocator = open(&database);
    report_both_shards(&mut allocator);
    assert_eq!(
        allocate_first_id(&mut allocator, &database, report(0, 1, 1, 1), 4),
        1
    );
    let mut successor = open(&database);
    let lower = allocate_first_id(&mut successor, &database, report(1, 1, 1, 2), 1);
    let upper = allocate_first_id(&mut successor, &database, report(0, 1, 2, 2), 1);
    assert!(
        lower < upper,
        "the successor has a lower id open at the other shard"
    );
    let range = IdRange {
        first: upper,
        last: upper,
    };
    let later = ShardReport {
        settled: true,
        open: vec![range],
        ..report(0, 1, 2, 2)
    };
    // A restarted shard does not remember the epoch of its open ids.
    let restarted = ShardReport {
        open: vec![range],
        ..report(0, 2, 1, 1)
    };
    for report in [later, restarted] {
        let rejection = allocator.apply_report(&report).expect_err("it has a successor");
        assert_eq!(rejection.code, Code::Unavailable);
        assert!(allocator.allocate(&database, &request(report, 1)).is_err());
        assert_eq!(allocator.closed_allocation_boundary(), Some(0));
    }
}

// API-203
#[test]
fn the_allocation_watermark_stays_just_below_the_lowest_id_still_in_flight() {
    let database = database();
    let mut allocator = open(&database);
    assert_eq!(allocator.closed_allocation_boundary(), None);
    report_both_shards(&mut allocator);
    assert_eq!(allocator.closed_allocation_boundary(), Some(0));
    allocate_first_id(&mut allocator, &database, report(0, 1, 1, 1), 10);
    allocate_first_id(&mut allocator, &database, report(1, 1, 1, 1), 10);
    assert_eq!(allocator.closed_allocation_boundary(), Some(0));
    // Shard 0 makes its next call with two ids still open.
    let holding = ShardReport {
        open: vec![IdRange { first: 4, last: 5 }],
        ..report(0, 1, 2, 1)
    };
    allocate_first_id(&mut allocator, &database, holding, 1);
    assert_eq!(allocator.closed_allocation_boundary(), Some(3));
    let done = ShardReport {
        settled: true,
        ..report(0, 1, 2, 1)
    };
    allocator.apply_report(&done).expect("heard");
    assert_eq!(allocator.closed_allocation_boundary(), Some(10));
    assert_eq!(allocator.shards_to_poll(), BTreeSet::from([1]));
    let done = ShardReport {
        settled: true,
        ..report(1, 1, 1, 1)
    };
    allocator.apply_report(&done).expect("heard");
    assert_eq!(allocator.closed_allocation_boundary(), Some(21));
}

// API-203
#[test]
fn a_stale_or_interim_shard_report_does_not_advance_the_watermark_past_in_flight_ids() {
    let database = database();
    let mut allocator = open(&database);
    report_both_shards(&mut allocator);
    allocate_first_id(&mut allocator, &database, report(0, 1, 2, 1), 10);
    let late = ShardReport {
        settled: true,
        ..report(0, 1, 1, 1)
    };
    allocator.apply_report(&late).expect("ignored");
    let unsettled = report(0, 1, 2, 1);
    allocator.apply_report(&unsettled).expect("heard");
    assert_eq!(allocator.closed_allocation_boundary(), Some(0));
}

// API-291
#[test]
fn an_out_of_order_report_does_not_reopen_closed_ids() {
    let database = database();
    let mut allocator = open(&database);
    report_both_shards(&mut allocator);
    allocate_first_id(&mut allocator, &database, report(0, 1, 1, 1), 1);
    let holding = ShardReport {
        settled: true,
        open: vec![IdRange { first: 1, last: 1 }],
        revision: 11,
        ..report(0, 1, 1, 1)
    };
    let done = ShardReport {
        open: vec![],
        revision: 12,
        ..holding.clone()
    };
    allocator.apply_report(&done).expect("heard");
    assert_eq!(allocator.closed_allocation_boundary(), Some(1));
    allocator.apply_report(&holding).expect("ignored");
    assert_eq!(allocator.closed_allocation_boundary(), Some(1));
}

// API-203
#[test]
fn an_allocation_request_succeeds_even_if_the_shards_status_report_overtakes_it() {
    let database = database();
    let mut allocator = open(&database);
    report_both_shards(&mut allocator);
    allocate_first_id(&mut allocator, &database, report(0, 1, 1, 1), 5);
    allocator.apply_report(&report(0, 1, 2, 1)).expect("heard");
    assert_eq!(allocator.closed_allocation_boundary(), Some(5));
    assert_eq!(
        allocate_first_id(&mut allocator, &database, report(0, 1, 2, 1), 1),
        6
    );
}

// API-203, API-291
#[test]
fn the_boundary_is_unknown_after_a_restart_until_all_shards_report_the_new_epoch() {
    let database = database();
    drop(open(&database));
    let mut allocator = open(&database);
    for shard in 0..2 {
        // Reports from the first epoch do not count, because these shards could still accept ids from a
        // delayed response of that epoch.
        allocate_first_id(&mut allocator, &database, report(shard, 1, 1, 1), 1);
        let unaware = ShardReport {
            settled: true,
            ..report(shard, 1, 1, 1)
        };
        allocator.apply_report(&unaware).expect("heard");
    }
    assert_eq!(allocator.closed_allocation_boundary(), None);
    let holding = ShardReport {
        settled: true,
        open: vec![IdRange { first: 1, last: 1 }],
        ..report(0, 1, 1, 2)
    };
    allocator.apply_report(&holding).expect("heard");
    assert_eq!(allocator.closed_allocation_boundary(), None);
    allocator
        .apply_report(&ShardReport {
            settled: true,
            ..report(1, 1, 1, 2)
        })
        .expect("heard");
    assert_eq!(allocator.closed_allocation_boundary(), Some(0));
}

// API-286
#[test]
fn allocate_fails_once_the_maximum_sequence_id_is_reached() {
    let database = database();
    drop(open(&database));
    database
        .execute(
            "UPDATE sequencer SET mark = ?",
            &[Value::integer(SEQUENCE_ID_MAX - 2).expect("fits")],
        )
        .expect("written");
    let mut allocator = open(&database);
    assert_eq!(
        allocate_first_id(&mut allocator, &database, report(0, 1, 1, 1), 2),
        SEQUENCE_ID_MAX - 1
    );
    let rejected = allocator.allocate(&database, &request(report(0, 1, 2, 1), 1));
    assert_eq!(rejected.expect_err("used up").code, Code::Internal);
}

#[test]
fn allocate_rejects_an_unknown_shard_a_missing_report_or_an_excessive_count() {
    let database = database();
    let mut allocator = open(&database);
    assert!(
        allocator
            .allocate(&database, &request(report(2, 1, 1, 1), 1))
            .is_err()
    );
    assert!(
        allocator
            .allocate(&database, &AllocateRequest::default())
            .is_err()
    );
    assert!(
        allocator
            .allocate(&database, &request(report(0, 1, 1, 1), ALLOCATION_COUNT_MAX + 1))
            .is_err()
    );
}
