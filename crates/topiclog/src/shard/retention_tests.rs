//! Tests that the work of a retention pass stays bounded, however a sender arranges the epochs that determine
//! which envelopes are spared.

use conclave_sql::native::Database;

use super::*;
use crate::{
    shard::{schema, sparing::STEP_ROWS},
    storage,
};

const NOW_NS: u64 = 10 * EXPIRY_SLACK_MS * NS_PER_MS;
/// SQL expressions for an expiry long before [`NOW_NS`], and for one after it.
const EXPIRED: &str = "x'0000000000000001'";
const UNEXPIRED: &str = "x'1000000000000000'";

/// Creates a shard database with `count` envelopes. The other arguments are SQL expressions in terms of the
/// sequence id `i`.
fn shard_with(count: u64, topic_id: &str, epoch: &str, expiry: &str) -> Database {
    let database = Database::in_memory().expect("a database");
    storage::migrate(&database, &schema::SCHEMA).expect("the schema");
    let fill = format!(
        "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < {count}) \
         INSERT INTO envelope (seq, topic_id, hash, server_ns, expiry_ns, is_commit_or_proposal, epoch, body) \
         SELECT i, {topic_id}, unhex(printf('%016x', i)), zeroblob(8), {expiry}, 0, {epoch}, x'07' FROM n"
    );
    database.execute(&fill, &[]).expect("filled");
    database
}

fn count(database: &Database) -> u64 {
    let rows = database.query("SELECT count(*) FROM envelope", &[]);
    only_row(rows.expect("a count")).unsigned(0).expect("a number")
}

/// Runs a complete retention pass, and returns the number of SQLite instructions that each step executed.
fn run_pass(database: &Database) -> Vec<u64> {
    let retention = Retention::default();
    let next_step_ms = NOW_NS / NS_PER_MS + SWEEP_PAUSE_MS;
    let mut steps = Vec::new();
    loop {
        let before = database.instructions();
        let due_ms = retention.sweep(database, NOW_NS, None).expect("a step");
        steps.push(database.instructions() - before);
        if due_ms != Some(next_step_ms) {
            return steps;
        }
        assert!(steps.len() < 1_000, "the pass does not end");
    }
}

// OPS-002
#[test]
fn a_pass_scans_a_long_topic_once_and_within_the_budget_of_each_step() {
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
fn a_step_defers_an_envelope_whose_topic_it_cannot_scan_to_the_end() {
    let total = STEP_ROWS + 100;
    let expiry = format!("iif(i = 1, {EXPIRED}, {UNEXPIRED})");
    let database = shard_with(total, "1", &format!("1 + (i = {total})"), &expiry);
    let retention = Retention::default();
    retention.sweep(&database, NOW_NS, None).expect("a step");
    assert_eq!(count(&database), total);
    retention.sweep(&database, NOW_NS, None).expect("a step");
    assert_eq!(count(&database), total - 1);
}

// OPS-002
#[test]
fn scattered_spared_envelopes_do_not_stop_a_pass_from_skipping_unexpired_rows() {
    let total = 2 * u64::from(SKIP_ROWS) - 1;
    // Every hundredth envelope has expired, and belongs to a conversation of about ten expired envelopes.
    let topic_id = "iif(i % 100 = 0, 1 + i / 1000, 0)";
    let expiry = format!("iif(i % 100 = 0, {EXPIRED}, {UNEXPIRED})");
    let database = shard_with(total, topic_id, "i % 100 = 0", &expiry);
    assert_eq!(run_pass(&database).len(), 2);
    assert_eq!(count(&database), total);
}
