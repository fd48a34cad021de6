//! Runs the backend simulation on fixed seeds, and checks that it finds planted bugs.

use std::ops::RangeInclusive;

use conclave_sim::{
    backend::{
        bugs::Bug,
        simulation::{Options, Workload},
    },
    kept_seeds,
    report::Report,
    simulate,
};

/// How many seeds of a workload every commit gets. A planted bug must be found within them.
const fn seed_count(workload: Workload) -> u64 {
    match workload {
        Workload::Mixed => 100,
        Workload::Streams | Workload::Push => 20,
    }
}

fn assert_passed(report: &Report) {
    assert!(report.passed(), "{report}");
}

fn run(workload: Workload, seeds: RangeInclusive<u64>) {
    let options = Options {
        workload,
        ..Options::default()
    };
    for seed in seeds {
        assert_passed(&simulate(seed, &options));
    }
}

/// Plants `bug` and returns the report of the first seed that fails.
fn find_planted_bug(bug: Bug, workload: Workload) -> Report {
    let options = Options {
        workload,
        bug: Some(bug),
        ..Options::default()
    };
    let found = (1..=seed_count(workload))
        .map(|seed| simulate(seed, &options))
        .find(|report| !report.passed());
    found.unwrap_or_else(|| panic!("{bug:?} is not found"))
}

#[test]
fn seeds_that_once_failed_hold() {
    for (seed, options) in kept_seeds::<Options>() {
        assert_passed(&simulate(seed, &options));
    }
}

// API-201, API-202, API-203, API-220, API-221, API-222, API-224, API-254, API-286, API-287, API-288, API-289,
// API-290, API-291
#[test]
fn everything_holds_in_the_first_seeds() {
    run(Workload::Mixed, 1..=16);
}

// API-250, API-252, API-253, API-254, API-256, API-257, API-258, API-259, API-261
#[test]
fn everything_holds_where_clients_follow_streams() {
    run(Workload::Streams, 1..=6);
}

// PUSH-216, PUSH-234, PUSH-257
#[test]
fn every_push_is_attempted_and_no_other() {
    run(Workload::Push, 1..=6);
}

/// Every fourth seed moves bodies to the archive.
fn run_with_reshards(seeds: RangeInclusive<u64>) {
    for seed in seeds {
        let options = Options {
            workload: if seed % 3 == 0 {
                Workload::Streams
            } else {
                Workload::Mixed
            },
            reshard: Some(true),
            ..Options::default()
        };
        assert_passed(&simulate(seed, &options));
    }
}

#[test]
fn a_seed_replays_exactly() {
    for seed in [3, 11] {
        let once = simulate(seed, &Options::default());
        let again = simulate(seed, &Options::default());
        assert_eq!(once.whole_history(), again.whole_history());
        assert_eq!(once.outcome.counts, again.outcome.counts);
    }
}

#[test]
fn finds_cached_pages_and_names_the_command_that_replays_the_seed() {
    let report = find_planted_bug(Bug::PagesCached, Workload::Mixed);
    let command = format!(
        "cargo xtask sim backend --replay {} --bug pages-cached",
        report.seed
    );
    assert!(report.to_string().contains(&command), "{report}");
}

/// The remaining seeds, in several tests so that they run in parallel.
mod thorough {
    use super::*;
    use crate::scale;

    // API-201, API-202, API-203, API-220, API-221, API-222, API-224, API-254, API-286, API-287, API-288,
    // API-289, API-290, API-291
    #[test]
    fn everything_holds_in_seeds_17_to_44() {
        run(Workload::Mixed, 17..=44);
    }

    // API-201, API-202, API-203, API-220, API-221, API-222, API-224, API-254, API-286, API-287, API-288,
    // API-289, API-290, API-291
    #[test]
    fn everything_holds_in_seeds_45_to_72() {
        run(Workload::Mixed, 45..=72);
    }

    // API-201, API-202, API-203, API-220, API-221, API-222, API-224, API-254, API-286, API-287, API-288,
    // API-289, API-290, API-291
    #[test]
    fn everything_holds_in_the_seeds_from_73() {
        run(Workload::Mixed, 73..=seed_count(Workload::Mixed));
    }

    // API-250, API-252, API-253, API-254, API-256, API-257, API-258, API-259, API-261
    #[test]
    fn everything_holds_in_more_seeds_with_streams() {
        run(Workload::Streams, 7..=seed_count(Workload::Streams) * scale());
    }

    // PUSH-216, PUSH-234, PUSH-257
    #[test]
    fn every_push_is_attempted_in_more_seeds() {
        run(Workload::Push, 7..=seed_count(Workload::Push) * scale());
    }

    // API-201, API-202, API-203, API-220, API-222, API-254, API-289
    #[test]
    fn everything_holds_in_more_seeds_with_reshards() {
        run_with_reshards(5..=10 * scale());
    }

    /// A test that a bug is found.
    macro_rules! finds {
        ($($name:ident: $bug:expr, $workload:ident;)*) => {
            $(
                #[test]
                fn $name() {
                    assert_ne!(find_planted_bug($bug, Workload::$workload).outcome.violations, []);
                }
            )*
        };
    }

    finds! {
        finds_an_ignored_output_gate: Bug::OutputGateIgnored, Mixed;
        finds_relaxed_durability: Bug::DurabilityRelaxed, Mixed;
        finds_torn_transactions: Bug::TornTransactions, Mixed;
        finds_a_publish_stored_in_parts: Bug::PublishSplit, Mixed;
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
        finds_rows_for_push_that_are_deleted_without_a_hand_over: Bug::HandOverAssumed, Push;
    }

    // API-201, API-202, API-203, API-220, API-222, API-254, API-289
    #[test]
    fn everything_holds_while_the_deployment_gets_more_shards() {
        run_with_reshards(1..=4);
    }
}
