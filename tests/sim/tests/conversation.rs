//! Runs the conversation simulation on fixed seeds, and checks that it finds planted bugs.

use std::{collections::BTreeMap, ops::RangeInclusive};

use conclave_sim::{
    conversation::{
        bugs::Bug,
        simulation::{Options, Scenario},
    },
    kept_seeds,
    report::Report,
    simulate,
};

/// The number of seeds within which a planted bug must be found.
const SEEDS: u64 = 60;

/// The counters that must be nonzero after runs with damaged stores. A zero would mean that the runs never
/// exercised that case.
const DAMAGE_COUNTS: [&str; 4] = [
    "starts that rely on a MAC",
    "stores forged under a MAC",
    "damaged stores refused",
    "damaged stores opened",
];

fn assert_passed(report: &Report) {
    assert!(report.passed(), "{report}");
}

fn run(seeds: RangeInclusive<u64>) {
    for seed in seeds {
        assert_passed(&simulate(seed, &Options::default()));
    }
}

/// Plants `bug` and returns the report of the first seed that fails, starting at `first`.
/// `faults` names the faults that trigger the bug.
fn find_planted_bug(bug: Bug, members: usize, byzantine: usize, faults: &str, first: u64) -> Report {
    find_planted_bug_in(None, bug, members, byzantine, faults, first)
}

/// Like [`find_planted_bug`], but runs the given scenario.
fn find_planted_bug_in(
    scenario: Option<Scenario>,
    bug: Bug,
    members: usize,
    byzantine: usize,
    faults: &str,
    first: u64,
) -> Report {
    let options = Options {
        members: Some(members),
        byzantine: Some(byzantine),
        faults: faults.parse().expect("the faults are known"),
        scenario,
        bug: Some(bug),
    };
    let found = (first..first + SEEDS)
        .map(|seed| simulate(seed, &options))
        .find(|report| !report.passed());
    let found = found.unwrap_or_else(|| panic!("{bug:?} is not found"));
    // The same seed must pass without the bug, which shows that the planted bug caused the failure.
    assert_passed(&simulate(found.seed, &Options { bug: None, ..options }));
    found
}

#[test]
fn all_invariants_hold_for_the_first_seeds() {
    run(1..=4);
}

fn run_scenario(scenario: Scenario, members: usize, byzantine: usize) {
    for (seed, faults) in (1..).zip(["none", "none", "all", "restart,crash"]) {
        let options = Options {
            members: Some(members),
            byzantine: Some(byzantine),
            faults: faults.parse().expect("the faults are known"),
            scenario: Some(scenario),
            bug: None,
        };
        assert_passed(&simulate(seed, &options));
    }
}

#[test]
fn members_that_start_a_conversation_concurrently_agree_on_topic_and_first_post() {
    run_scenario(Scenario::Together, 4, 0);
}

#[test]
fn first_post_takes_at_most_five_network_trips_and_later_posts_take_three() {
    for members in [2, 4] {
        run_scenario(Scenario::Steady, members, 0);
    }
}

#[test]
fn strangers_cannot_derive_a_topic_or_block_a_conversation_by_flooding() {
    run_scenario(Scenario::Strangers, 3, 0);
}

#[test]
fn forgeries_published_before_the_genuine_messages_cause_no_extra_messages() {
    run_scenario(Scenario::Forger, 3, 0);
}

#[test]
fn member_that_was_offline_catches_up_without_voting_with_or_without_a_byzantine_member() {
    for byzantine in [0, 1] {
        let options = Options {
            members: Some(4),
            byzantine: Some(byzantine),
            faults: "none".parse().expect("the faults are known"),
            scenario: Some(Scenario::Away),
            bug: None,
        };
        let looks_ahead = |seed| {
            let report = simulate(seed, &options);
            assert_passed(&report);
            let mut counts = report.outcome.counts.iter();
            counts.any(|(name, count)| name == "records applied early" && *count > 0)
        };
        assert!((1..=SEEDS).any(looks_ahead));
    }
}

#[test]
fn copying_a_store_stops_the_endpoint_that_is_out_of_date() {
    run_scenario(Scenario::Copy, 2, 0);
}

#[test]
fn members_that_are_never_online_together_see_every_sent_post_on_their_next_visit() {
    run_scenario(Scenario::Visits, 2, 0);
}

#[test]
fn false_post_announcements_do_not_affect_which_proposal_is_signed_or_delivered() {
    run_scenario(Scenario::FalseNotices, 2, 0);
}

#[test]
fn agents_woken_by_webhooks_finish_every_post_and_then_go_idle() {
    run_scenario(Scenario::Sleepers, 3, 0);
}

#[test]
fn every_post_is_certified_when_members_disconnect_mid_post_and_envelopes_expire() {
    for members in [2, 4] {
        run_scenario(Scenario::Churn, members, 0);
    }
}

#[test]
fn finds_retention_that_deletes_the_envelopes_of_the_latest_post() {
    let report = find_planted_bug_in(Some(Scenario::Churn), Bug::LatestPostExpires, 2, 0, "none", 1);
    let mut violations = report.outcome.violations.iter();
    assert!(violations.any(|found| found.checker == "liveness"), "{report}");
}

/// Runs `seeds` in the scenario with many posts, and returns the total of each counter by name.
fn run_long(seeds: RangeInclusive<u64>, members: usize, byzantine: usize) -> BTreeMap<String, u64> {
    let options = Options {
        members: Some(members),
        byzantine: Some(byzantine),
        scenario: Some(Scenario::Long),
        ..Options::default()
    };
    let mut sums = BTreeMap::new();
    for seed in seeds {
        let report = simulate(seed, &options);
        assert_passed(&report);
        for (name, count) in report.outcome.counts {
            *sums.entry(name).or_default() += count;
        }
    }
    sums
}

#[test]
fn startup_check_and_full_check_agree_on_a_damaged_store() {
    let sums = run_long(1..=3, 2, 0);
    for name in DAMAGE_COUNTS {
        assert!(sums[name] > 0, "no {name}");
    }
}

#[test]
fn enabling_the_store_damage_fault_does_not_change_the_history_of_a_run() {
    let [with, without] = ["crash,delay,damage", "crash,delay"].map(|faults| {
        let options = Options {
            members: Some(2),
            faults: faults.parse().expect("the faults are known"),
            ..Options::default()
        };
        simulate(1, &options).whole_history()
    });
    assert_eq!(with, without);
}

#[test]
fn rerunning_a_seed_produces_the_same_history_and_counters() {
    let options = Options {
        members: Some(3),
        ..Options::default()
    };
    for seed in [3, 11] {
        let once = simulate(seed, &options);
        let again = simulate(seed, &options);
        assert_eq!(once.whole_history(), again.whole_history());
        assert_eq!(once.outcome.counts, again.outcome.counts);
    }
}

#[test]
fn failure_report_includes_the_replay_command() {
    let report = find_planted_bug(Bug::OnlyAuthorShares, 2, 0, "all", 1);
    let command = format!(
        "cargo xtask sim conversation --replay {} --members 2 --byzantine 0 --bug only-author-shares",
        report.seed
    );
    assert!(report.to_string().contains(&command), "{report}");
}

mod thorough {
    use super::*;
    use crate::scale;

    #[test]
    fn seeds_that_previously_failed_now_pass() {
        for (seed, options) in kept_seeds::<Options>() {
            assert_passed(&simulate(seed, &options));
        }
    }

    #[test]
    fn all_invariants_hold_for_additional_seeds() {
        run(5..=16 * scale());
    }

    // CONV-G11
    #[test]
    fn store_macs_stay_sound_with_late_signatures_byzantine_members_and_damage() {
        for byzantine in [0, 1] {
            let sums = run_long(1..=3 * scale(), 4, byzantine);
            for name in DAMAGE_COUNTS {
                assert!(sums[name] >= 10, "{} {name}", sums[name]);
            }
        }
    }

    #[test]
    fn agent_that_keeps_only_two_of_many_conversations_in_memory_misses_no_work() {
        let options = Options {
            scenario: Some(Scenario::Crowd),
            ..Options::default()
        };
        for seed in 1..=3 * scale() {
            assert_passed(&simulate(seed, &options));
        }
    }

    #[test]
    fn finds_bugs_planted_in_an_agent_that_loads_conversations_on_demand() {
        for (bug, faults, checker) in [
            (Bug::WebhookDroppedWhileOpen, "none", "nothing_due"),
            (Bug::SubscriptionNotMade, "none", "nothing_due"),
            (Bug::NoSweep, "restart", "nothing_due"),
            (Bug::NoAlarm, "none", "nothing_due"),
            (Bug::OlderDeliveryDropped, "none", "nothing_due"),
            (Bug::UsageNotStored, "none", "same_as_start"),
        ] {
            let report = find_planted_bug_in(Some(Scenario::Crowd), bug, 6, 0, faults, 1);
            let mut violations = report.outcome.violations.iter();
            assert!(violations.any(|found| found.checker == checker), "{report}");
        }
    }

    #[test]
    fn post_takes_no_more_network_trips_with_ten_members_than_with_two() {
        run_scenario(Scenario::Steady, 10, 0);
    }

    #[test]
    fn finds_bugs_planted_in_post_announcements_and_wake_up_nudges() {
        use Scenario::{FalseNotices, Sleepers, Visits};
        for (scenario, bug, members, faults, checker) in [
            (Visits, Bug::NoticeOnlyForFrontPost, 2, "none", "sent_is_seen"),
            (Visits, Bug::CursorWithoutNotice, 2, "none", "sent_is_seen"),
            (
                Visits,
                Bug::NoticesIgnoredInRecovery,
                4,
                "restart",
                "sent_is_seen",
            ),
            (FalseNotices, Bug::NoticeDecidesLock, 2, "none", "progress"),
            (Sleepers, Bug::NoNudge, 2, "none", "sleepers"),
            (Sleepers, Bug::NudgeWithResend, 3, "none", "sleepers"),
            (Sleepers, Bug::AlarmNotSetAgain, 2, "none", "sleepers"),
        ] {
            let report = find_planted_bug_in(Some(scenario), bug, members, 0, faults, 1);
            let mut violations = report.outcome.violations.iter();
            assert!(violations.any(|found| found.checker == checker), "{report}");
        }
    }

    /// Declares one test per planted bug. The arguments are those of `find_planted_bug`.
    macro_rules! finds {
        ($($name:ident: $bug:expr, $members:expr, $byzantine:expr, $faults:expr, $first:expr;)*) => {
            $(
                #[test]
                fn $name() {
                    assert_ne!(find_planted_bug($bug, $members, $byzantine, $faults, $first).outcome.violations, []);
                }
            )*
        };
    }

    finds! {
        finds_a_commit_treated_as_durable_too_early: Bug::DurabilityRelaxed, 2, 0, "crash", 1;
        finds_effects_that_run_before_their_transaction_commits: Bug::EffectsBeforeCommit, 2, 0, "crash,store", 12;
        finds_torn_transactions: Bug::TornTransactions, 2, 0, "crash,store", 33;
        finds_a_feed_that_resumes_past_its_durable_cursor_after_a_crash: Bug::CursorBeforeEffects, 2, 0, "crash", 7;
        finds_a_router_that_accepts_a_message_but_drops_it: Bug::AcceptedNotOrdered, 2, 0, "all", 18;
        finds_messages_delivered_out_of_order_to_one_member: Bug::OrderOfItsOwn, 3, 0, "delay", 1;
        finds_a_lock_that_is_not_released_by_a_re_anchor: Bug::LockSurvivesReanchor, 2, 0, "restart,delay,lose", 10;
        finds_signatures_and_votes_left_in_the_store_after_a_lock_is_released: Bug::ReleasedLockKeepsEvidence, 2, 0, "restart,delay,lose", 10;
        finds_a_lock_superseded_without_storing_the_full_certificate: Bug::SupersedeWithoutCertificate, 4, 1, "delay,crash", 1;
        finds_members_other_than_the_author_not_sending_their_copy_of_a_record: Bug::OnlyAuthorShares, 2, 0, "none", 1;
        finds_a_recovering_member_that_ignores_catch_up_requests: Bug::AnswersWaitForRecovery, 2, 0, "restart,crash,delay", 1;
        finds_a_new_feed_that_starts_at_the_end_of_its_topic: Bug::TopicReadFromHead, 2, 0, "none", 1;
        finds_old_signatures_kept_after_an_empty_conversation_restarts: Bug::RestartKeepsSignatures, 2, 0, "restart,delay", 1;
        finds_a_genuine_message_dropped_as_a_duplicate_of_one_with_a_false_hint: Bug::FalseHintHidesMessage, 2, 0, "none", 1;
    }

    #[test]
    fn byzantine_member_that_claims_false_epochs_does_not_violate_safety() {
        run_scenario(Scenario::Churn, 4, 1);
    }

    #[test]
    fn byzantine_member_relaying_between_two_topics_does_not_isolate_any_member() {
        run_scenario(Scenario::Bridge, 4, 1);
    }
}
