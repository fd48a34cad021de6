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

/// Returns how many seeds of `workload` run for every commit. A planted bug must be found within that many
/// seeds.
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
fn regression_seeds_pass() {
    for (seed, options) in kept_seeds::<Options>() {
        assert_passed(&simulate(seed, &options));
    }
}

// API-201, API-202, API-203, API-220, API-221, API-222, API-224, API-254, API-286, API-287, API-288, API-289,
// API-290, API-291
#[test]
fn mixed_workload_passes_seeds_1_to_16() {
    run(Workload::Mixed, 1..=16);
}

// API-250, API-252, API-253, API-254, API-256, API-257, API-258, API-259, API-261
#[test]
fn streams_workload_passes_seeds_1_to_6() {
    run(Workload::Streams, 1..=6);
}

// PUSH-216, PUSH-234, PUSH-257
#[test]
fn push_workload_passes_seeds_1_to_6() {
    run(Workload::Push, 1..=6);
}

/// Runs `seeds` with resharding enabled. Every fourth seed also moves envelope bodies to the archive.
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
fn replaying_a_seed_produces_an_identical_history() {
    for seed in [3, 11] {
        let once = simulate(seed, &Options::default());
        let again = simulate(seed, &Options::default());
        assert_eq!(once.whole_history(), again.whole_history());
        assert_eq!(once.outcome.counts, again.outcome.counts);
    }
}

#[test]
fn finds_stale_cached_pages_and_reports_the_replay_command() {
    let report = find_planted_bug(Bug::PagesCached, Workload::Mixed);
    let command = format!(
        "cargo xtask sim backend --replay {} --bug pages-cached",
        report.seed
    );
    assert!(report.to_string().contains(&command), "{report}");
}

/// The remaining seeds, split across several tests so that they run in parallel.
mod thorough {
    use super::*;
    use crate::scale;

    // API-201, API-202, API-203, API-220, API-221, API-222, API-224, API-254, API-286, API-287, API-288,
    // API-289, API-290, API-291
    #[test]
    fn mixed_workload_passes_seeds_17_to_44() {
        run(Workload::Mixed, 17..=44);
    }

    // API-201, API-202, API-203, API-220, API-221, API-222, API-224, API-254, API-286, API-287, API-288,
    // API-289, API-290, API-291
    #[test]
    fn mixed_workload_passes_seeds_45_to_72() {
        run(Workload::Mixed, 45..=72);
    }

    // API-201, API-202, API-203, API-220, API-221, API-222, API-224, API-254, API-286, API-287, API-288,
    // API-289, API-290, API-291
    #[test]
    fn mixed_workload_passes_seeds_from_73_onwards() {
        run(Workload::Mixed, 73..=seed_count(Workload::Mixed));
    }

    // API-250, API-252, API-253, API-254, API-256, API-257, API-258, API-259, API-261
    #[test]
    fn streams_workload_passes_seeds_from_7_onwards() {
        run(Workload::Streams, 7..=seed_count(Workload::Streams) * scale());
    }

    // PUSH-216, PUSH-234, PUSH-257
    #[test]
    fn push_workload_passes_seeds_from_7_onwards() {
        run(Workload::Push, 7..=seed_count(Workload::Push) * scale());
    }

    // API-201, API-202, API-203, API-220, API-222, API-254, API-289
    #[test]
    fn workloads_with_resharding_pass_seeds_from_5_onwards() {
        run_with_reshards(5..=10 * scale());
    }

    /// Defines one test per planted bug, asserting that the simulation detects it.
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
        finds_output_sent_before_writes_are_durable: Bug::OutputGateIgnored, Mixed;
        finds_a_protocol_that_does_not_wait_for_durability: Bug::DurabilityRelaxed, Mixed;
        finds_torn_transactions: Bug::TornTransactions, Mixed;
        finds_a_publish_that_is_not_stored_atomically: Bug::PublishSplit, Mixed;
        finds_a_closed_allocation_boundary_that_is_too_high: Bug::BoundaryTooHigh, Mixed;
        finds_shard_pushes_that_hide_a_gap_in_the_stream: Bug::ChainIgnored, Mixed;
        finds_envelopes_timestamped_with_the_response_time: Bug::MetadataOfTheAnswer, Mixed;
        finds_a_publish_stored_after_it_failed_with_out_of_range: Bug::StoredAfterOutOfRange, Mixed;
        finds_alarms_that_never_fire: Bug::AlarmsForgotten, Mixed;
        finds_a_coordinator_that_commits_before_all_shards_have_prepared: Bug::DecideBeforeAllPrepared, Mixed;
        finds_a_commit_decision_dropped_before_all_shards_have_applied_it: Bug::DecisionDroppedEarly, Mixed;
        finds_a_pending_publish_reported_as_aborted: Bug::PendingAnsweredAborted, Mixed;
        finds_shards_that_store_different_timestamps_for_one_publish: Bug::ServerTimePerShard, Mixed;
        finds_an_unchecked_expected_head_precondition: Bug::HeadIgnored, Mixed;
        finds_topic_heads_read_before_the_stream_is_registered: Bug::TargetBeforeRegistration, Streams;
        finds_a_stream_that_does_not_re_register_with_a_restarted_shard: Bug::ReintroduceIgnored, Streams;
        finds_queued_push_notifications_deleted_after_a_failed_handover: Bug::HandOverAssumed, Push;
    }

    // API-201, API-202, API-203, API-220, API-222, API-254, API-289
    #[test]
    fn workloads_with_resharding_pass_seeds_1_to_4() {
        run_with_reshards(1..=4);
    }
}
