//! Runs the backend simulation on fixed seeds, and checks that it finds planted bugs.

use conclave_sim::{
    backend::{
        bugs::Bug,
        simulation::{Options, Workload},
    },
    kept_seeds,
    report::Report,
    simulate,
};

/// The number of seeds in each test without a planted bug. The tests run in parallel.
const SEEDS_PER_TEST: u64 = 25;
/// A planted bug must be found within this many seeds, the total that the tests below run.
const SEEDS: u64 = 4 * SEEDS_PER_TEST;

fn assert_holds(report: &Report) {
    assert!(report.passed(), "{report}");
}

fn run(quarter: u64) {
    let first = quarter * SEEDS_PER_TEST + 1;
    for seed in first..first + SEEDS_PER_TEST {
        assert_holds(&simulate(seed, &Options::default()));
    }
}

/// Plants `bug` and returns the report of the first seed that fails.
fn find(bug: Bug, workload: Workload) -> Report {
    let options = Options {
        workload,
        bug: Some(bug),
        ..Options::default()
    };
    let found = (1..=SEEDS)
        .map(|seed| simulate(seed, &options))
        .find(|report| !report.passed());
    found.unwrap_or_else(|| panic!("{bug:?} is not found"))
}

#[test]
fn seeds_that_once_failed_hold() {
    for (seed, options) in kept_seeds::<Options>() {
        assert_holds(&simulate(seed, &options));
    }
}

// API-201, API-202, API-203, API-220, API-221, API-222, API-224, API-254, API-286, API-287, API-288, API-289, API-290, API-291
#[test]
fn everything_holds_in_the_first_quarter_of_the_seeds() {
    run(0);
}

// API-201, API-202, API-203, API-220, API-221, API-222, API-224, API-254, API-286, API-287, API-288, API-289, API-290, API-291
#[test]
fn everything_holds_in_the_second_quarter_of_the_seeds() {
    run(1);
}

// API-201, API-202, API-203, API-220, API-221, API-222, API-224, API-254, API-286, API-287, API-288, API-289, API-290, API-291
#[test]
fn everything_holds_in_the_third_quarter_of_the_seeds() {
    run(2);
}

// API-201, API-202, API-203, API-220, API-221, API-222, API-224, API-254, API-286, API-287, API-288, API-289, API-290, API-291
#[test]
fn everything_holds_in_the_last_quarter_of_the_seeds() {
    run(3);
}

/// Seeds of the simulation of streams.
const STREAM_SEEDS: u64 = 40;

// API-250, API-252, API-253, API-254, API-256, API-257, API-258, API-259, API-261
#[test]
fn everything_holds_where_clients_follow_streams() {
    let options = Options {
        workload: Workload::Streams,
        ..Options::default()
    };
    for seed in 1..=STREAM_SEEDS {
        assert_holds(&simulate(seed, &options));
    }
}

#[test]
fn a_seed_replays_exactly() {
    for seed in [3, 11] {
        let (once, again) = (
            simulate(seed, &Options::default()),
            simulate(seed, &Options::default()),
        );
        assert_eq!(once.whole_history(), again.whole_history());
        assert_eq!(once.outcome.counts, again.outcome.counts);
    }
}

#[test]
fn a_report_names_the_command_that_replays_it() {
    let report = find(Bug::PagesCached, Workload::Mixed);
    let command = format!(
        "cargo xtask sim backend --replay {} --bug pages-cached",
        report.seed
    );
    assert!(report.to_string().contains(&command), "{report}");
}

/// A test that a bug is found.
macro_rules! finds {
    ($($name:ident: $bug:expr, $workload:ident;)*) => {
        $(
            #[test]
            fn $name() {
                assert_ne!(find($bug, Workload::$workload).outcome.violations, []);
            }
        )*
    };
}

finds! {
    finds_an_ignored_output_gate: Bug::OutputGateIgnored, Mixed;
    finds_relaxed_durability: Bug::DurabilityRelaxed, Mixed;
    finds_torn_transactions: Bug::TornTransactions, Mixed;
    finds_a_publish_stored_in_parts: Bug::PublishSplit, Mixed;
    finds_cached_pages: Bug::PagesCached, Mixed;
    finds_a_boundary_that_is_too_high: Bug::BoundaryTooHigh, Mixed;
    finds_an_ignored_chain: Bug::ChainIgnored, Mixed;
    finds_metadata_of_the_answer: Bug::MetadataOfTheAnswer, Mixed;
    finds_a_publish_stored_after_out_of_range: Bug::StoredAfterOutOfRange, Mixed;
    finds_forgotten_alarms: Bug::AlarmsForgotten, Mixed;
    finds_a_decision_before_all_have_prepared: Bug::DecideBeforeAllPrepared, Mixed;
    finds_a_decision_that_is_dropped_early: Bug::DecisionDroppedEarly, Mixed;
    finds_a_pending_publish_called_aborted: Bug::PendingAnsweredAborted, Mixed;
    finds_a_time_per_shard: Bug::ServerTimePerShard, Mixed;
    finds_an_ignored_head: Bug::HeadIgnored, Mixed;
    finds_targets_read_before_registration: Bug::TargetBeforeRegistration, Streams;
    finds_a_restarted_shard_that_is_not_registered_with: Bug::ReintroduceIgnored, Streams;
}
