//! Tests that the work of a retention pass stays bounded and survives restarts, however a sender arranges the
//! epochs that determine which envelopes are spared.

use conclave_sql::native::Database;

use super::{epoch_scanner::STEP_ROWS, *};
use crate::objects::{migration, shard::schema};

const NOW_NS: u64 = 10 * EXPIRY_SLACK_MS * NS_PER_MS;
/// SQL expressions for an expiry long before [`NOW_NS`], and for one after it.
const EXPIRED: &str = "x'0000000000000001'";
const UNEXPIRED: &str = "x'1000000000000000'";

/// Creates a shard database with `count` envelopes. The other arguments are SQL expressions in terms of the
/// sequence id `i`.
fn shard_with(count: u64, topic_id: &str, epoch: &str, expiry: &str) -> Database {
    let database = Database::in_memory().expect("a database");
    migration::migrate(&database, &schema::SCHEMA).expect("the schema");
    fill(&database, count, topic_id, epoch, expiry);
    database
}

/// Inserts the envelopes for [`shard_with`], and makes a pass due.
fn fill(database: &Database, count: u64, topic_id: &str, epoch: &str, expiry: &str) {
    let fill = format!(
        "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < {count}) \
         INSERT INTO envelope (seq, topic_id, hash, server_ns, expiry_ns, is_commit_or_proposal, epoch, body) \
         SELECT i, {topic_id}, unhex(printf('%016x', i)), zeroblob(8), {expiry}, 0, {epoch}, x'07' FROM n"
    );
    database.execute(&fill, &[]).expect("filled");
    let make_due = "INSERT INTO retention (id, due_ms) VALUES (1, 1)";
    database.execute(make_due, &[]).expect("a due pass");
}

fn select_number(database: &Database, statement: &str) -> u64 {
    let rows = database.query(statement, &[]);
    only_row(rows.expect("a row")).unsigned(0).expect("a number")
}

fn count(database: &Database) -> u64 {
    select_number(database, "SELECT count(*) FROM envelope")
}

/// Starts the shard at `now_ns`, and runs up to `steps` steps. Returns whether they finished the pass.
fn start_and_run(database: &Database, now_ns: u64, steps: u64) -> bool {
    let retention = RetentionSchedule::load(database).expect("the stored state");
    let next_step_ms = now_ns / NS_PER_MS + SWEEP_PAUSE_MS;
    (0..steps).any(|_| {
        retention
            .run_deletion_step(database, now_ns, None)
            .expect("a step")
            != Some(next_step_ms)
    })
}

fn stored_due_ms(database: &Database) -> Option<u64> {
    RetentionSchedule::load(database)
        .expect("the stored state")
        .due_ms()
}

/// Runs a complete retention pass, and returns the number of SQLite instructions that each step executed.
fn run_pass(database: &Database) -> Vec<u64> {
    let retention = RetentionSchedule::default();
    let next_step_ms = NOW_NS / NS_PER_MS + SWEEP_PAUSE_MS;
    let mut steps = Vec::new();
    loop {
        let before = database.instruction_count();
        let due_ms = retention
            .run_deletion_step(database, NOW_NS, None)
            .expect("a step");
        steps.push(database.instruction_count() - before);
        if due_ms != Some(next_step_ms) {
            return steps;
        }
        assert!(steps.len() < 1_000, "the pass does not end");
    }
}

// OPS-002
#[test]
fn a_retention_pass_scans_a_long_topic_once_with_bounded_work_per_step() {
    let total = 2 * STEP_ROWS + 100;
    let baseline = run_pass(&shard_with(total, "i % 2", "0", EXPIRED));
    let highest_last = format!("1 + (i > {total} - 2)");
    let descending = format!("1 + {total} - i");
    // The envelopes alternate between two topics. Each topic keeps its newest envelope and those with its
    // highest epoch.
    for (epoch, left) in [("1", total), (&highest_last, 2), (&descending, 4), ("i", 2)] {
        let database = shard_with(total, "i % 2", epoch, EXPIRED);
        let steps = run_pass(&database);
        assert_eq!(count(&database), left, "{epoch}");
        assert!(steps.len() <= baseline.len() + 3, "{epoch}: {steps:?}");
        let step_max = 2 * baseline.iter().max().expect("a step");
        assert!(steps.iter().all(|step| *step < step_max), "{epoch}: {steps:?}");
    }
}

// OPS-002
#[test]
fn deletion_is_deferred_to_the_next_step_if_the_topic_scan_is_incomplete() {
    let total = STEP_ROWS + 100;
    let expiry = format!("iif(i = 1, {EXPIRED}, {UNEXPIRED})");
    let database = shard_with(total, "1", &format!("1 + (i = {total})"), &expiry);
    let retention = RetentionSchedule::default();
    retention
        .run_deletion_step(&database, NOW_NS, None)
        .expect("a step");
    assert_eq!(count(&database), total);
    retention
        .run_deletion_step(&database, NOW_NS, None)
        .expect("a step");
    assert_eq!(count(&database), total - 1);
}

// OPS-002
#[test]
fn scattered_rows_kept_past_expiry_do_not_add_steps_to_a_retention_pass() {
    let total = 2 * u64::from(SKIP_ROWS) - 1;
    // Every hundredth envelope has expired, and belongs to a conversation of about ten expired envelopes.
    let topic_id = "iif(i % 100 = 0, 1 + i / 1000, 0)";
    let expiry = format!("iif(i % 100 = 0, {EXPIRED}, {UNEXPIRED})");
    let database = shard_with(total, topic_id, "i % 100 = 0", &expiry);
    assert_eq!(run_pass(&database).len(), 2);
    assert_eq!(count(&database), total);
}

// OPS-002
#[test]
fn a_retention_pass_gets_past_retained_envelopes_despite_repeated_restarts() {
    let spared = 12_000;
    // The spared envelopes are on one topic each, all on one, or interleaved on several that are too long for
    // one step to scan together. The ten envelopes that follow them belong to another sender.
    for (topic_id, steps_per_start) in [("i", 14), ("1", 14), ("1", 1), ("1 + i % 3", 1)] {
        let database = shard_with(
            spared + 10,
            &format!("iif(i <= {spared}, {topic_id}, 0)"),
            &format!("i <= {spared}"),
            EXPIRED,
        );
        let starts_max = spared / u64::from(SWEEP_ROWS) + 4;
        let is_finished = (0..starts_max).any(|_| start_and_run(&database, NOW_NS, steps_per_start));
        assert!(is_finished, "the pass does not end with the topic id {topic_id}");
        assert_eq!(count(&database), spared + 1, "{topic_id}");
    }
}

// OPS-002
#[test]
fn a_resumed_retention_pass_remembers_the_next_expiry_time_it_found_before_the_restart() {
    let expiry = format!("iif(i = 1, {UNEXPIRED}, {EXPIRED})");
    let database = shard_with(u64::from(SWEEP_ROWS) + 10, "i", "1", &expiry);
    assert!(!start_and_run(&database, NOW_NS, 1));
    assert!(start_and_run(&database, NOW_NS, 1));
    assert_eq!(stored_due_ms(&database), Some(deletable_at_ms(1 << 60)));

    // The next pass starts from the first envelope, and does not inherit that expiry.
    database
        .execute("UPDATE envelope SET topic_id = 2, epoch = 0 WHERE seq = 1", &[])
        .expect("moved");
    let before = count(&database);
    assert!(start_and_run(&database, 1 << 61, 2));
    assert_eq!(count(&database), before - 1);
    assert_eq!(stored_due_ms(&database), None);
}

// OPS-002
#[test]
fn a_retention_pass_checkpoints_after_its_first_step_and_then_once_a_minute() {
    let database = shard_with(62 * u64::from(SWEEP_ROWS), "1", "1", EXPIRED);
    let retention = RetentionSchedule::load(&database).expect("the stored state");
    let rows_written = || select_number(&database, "SELECT total_changes()");
    let mut writes = Vec::new();
    for step in 0..62 {
        let before = rows_written();
        retention
            .run_deletion_step(&database, NOW_NS, None)
            .expect("a step");
        writes.extend((before..rows_written()).map(|_| step));
    }
    assert_eq!(writes, [0, 60]);
}

// OPS-002
#[test]
fn an_interrupted_scan_is_not_applied_to_a_new_topic_that_reuses_the_topic_id() {
    let database = shard_with(STEP_ROWS + 100, "1", "9", EXPIRED);
    assert!(!start_and_run(&database, NOW_NS, 1));
    let replace = format!(
        "UPDATE envelope SET seq = seq + 10000, epoch = 1, server_ns = x'{:016x}'",
        NOW_NS + 1
    );
    database.execute(&replace, &[]).expect("replaced");
    assert!(start_and_run(&database, 2 * NOW_NS, 20));
    assert_eq!(count(&database), STEP_ROWS + 100);
}

// OPS-002
#[test]
fn a_retention_pass_due_under_the_0_7_0_schema_survives_migration_and_restarts() {
    let database = Database::in_memory().expect("a database");
    for statement in include_str!("../schema_0_7_0.sql").split_terminator(";\n") {
        database.execute(statement, &[]).expect("the old schema");
    }
    let spared = u64::from(SWEEP_ROWS);
    let epoch = format!("i <= {spared}");
    fill(&database, spared + 10, &epoch, &epoch, EXPIRED);

    migration::migrate(&database, &schema::SCHEMA).expect("migrated");
    assert_eq!(stored_due_ms(&database), Some(1));
    assert!(!start_and_run(&database, NOW_NS, 1));
    assert!(start_and_run(&database, NOW_NS, 1));
    assert_eq!(count(&database), spared + 1);
}
