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

/// Seeds within which a planted bug must be found.
const SEEDS: u64 = 60;

/// What runs with damaged stores must meet, or their checkers would have nothing to judge.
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

/// Like [`find_planted_bug`], in a scenario.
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
    // It is the bug that was found.
    assert_passed(&simulate(found.seed, &Options { bug: None, ..options }));
    found
}

#[test]
fn everything_holds_in_the_first_seeds() {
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
fn members_that_begin_at_the_same_moment_end_on_one_topic_and_one_first_post() {
    run_scenario(Scenario::Together, 4, 0);
}

#[test]
fn a_later_post_takes_three_trips_and_a_first_post_at_most_five() {
    for members in [2, 4] {
        run_scenario(Scenario::Steady, members, 0);
    }
}

#[test]
fn strangers_find_no_topic_and_stop_nobody() {
    run_scenario(Scenario::Strangers, 3, 0);
}

#[test]
fn forgeries_ahead_of_the_true_messages_cost_no_message_more() {
    run_scenario(Scenario::Forger, 3, 0);
}

#[test]
fn a_member_that_returns_applies_records_early_with_and_without_a_liar() {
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
fn a_copied_store_stops_the_endpoint_that_is_out_of_date() {
    run_scenario(Scenario::Copy, 2, 0);
}

#[test]
fn members_that_never_overlap_see_every_sent_post_at_their_next_visit() {
    run_scenario(Scenario::Visits, 2, 0);
}

#[test]
fn false_notices_change_no_lock_and_no_delivery() {
    run_scenario(Scenario::FalseNotices, 2, 0);
}

#[test]
fn programs_that_sleep_finish_every_post_and_then_fall_silent() {
    run_scenario(Scenario::Sleepers, 3, 0);
}

#[test]
fn honest_members_that_leave_in_mid_post_certify_every_post_although_envelopes_expire() {
    for members in [2, 4] {
        run_scenario(Scenario::Churn, members, 0);
    }
}

#[test]
fn finds_a_latest_post_that_expires() {
    let report = find_planted_bug_in(Some(Scenario::Churn), Bug::LatestPostExpires, 2, 0, "none", 1);
    let mut violations = report.outcome.violations.iter();
    assert!(violations.any(|found| found.checker == "liveness"), "{report}");
}

/// Runs seeds with many posts, and returns how much they count under each name.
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
fn a_start_judges_a_damaged_store_as_the_full_check_does() {
    let sums = run_long(1..=3, 2, 0);
    for name in DAMAGE_COUNTS {
        assert!(sums[name] > 0, "no {name}");
    }
}

#[test]
fn damage_changes_nothing_else_in_a_run() {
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
fn a_seed_replays_exactly() {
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
fn a_report_names_the_command_that_replays_it() {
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
    fn seeds_that_once_failed_hold() {
        for (seed, options) in kept_seeds::<Options>() {
            assert_passed(&simulate(seed, &options));
        }
    }

    #[test]
    fn everything_holds_in_more_seeds() {
        run(5..=16 * scale());
    }

    // CONV-G11
    #[test]
    fn macs_hold_through_late_signatures_lies_and_damage() {
        for byzantine in [0, 1] {
            let sums = run_long(1..=3 * scale(), 4, byzantine);
            for name in DAMAGE_COUNTS {
                assert!(sums[name] >= 10, "{} {name}", sums[name]);
            }
        }
    }

    #[test]
    fn a_program_with_two_cache_slots_loses_no_work_of_a_crowd() {
        let options = Options {
            scenario: Some(Scenario::Crowd),
            ..Options::default()
        };
        for seed in 1..=3 * scale() {
            assert_passed(&simulate(seed, &options));
        }
    }

    #[test]
    fn finds_the_mistakes_of_a_lazy_engines_host() {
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
    fn ten_members_take_no_more_trips_than_two() {
        run_scenario(Scenario::Steady, 10, 0);
    }

    #[test]
    fn finds_the_mistakes_with_notices_and_nudges() {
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

    /// Declares one test per bug. The arguments are those of `find`.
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
        finds_relaxed_durability: Bug::DurabilityRelaxed, 2, 0, "crash", 1;
        finds_effects_before_their_commit: Bug::EffectsBeforeCommit, 2, 0, "crash,store", 12;
        finds_torn_transactions: Bug::TornTransactions, 2, 0, "crash,store", 33;
        finds_a_feed_that_passes_over_what_was_lost_in_a_crash: Bug::CursorBeforeEffects, 2, 0, "crash", 7;
        finds_a_message_that_is_accepted_and_not_ordered: Bug::AcceptedNotOrdered, 2, 0, "all", 18;
        finds_an_order_of_its_own: Bug::OrderOfItsOwn, 3, 0, "delay", 1;
        finds_a_lock_that_survives_its_anchor: Bug::LockSurvivesReanchor, 2, 0, "restart,delay,lose", 10;
        finds_evidence_that_outlives_its_lock: Bug::ReleasedLockKeepsEvidence, 2, 0, "restart,delay,lose", 10;
        finds_a_lock_that_moves_without_its_certificate: Bug::SupersedeWithoutCertificate, 4, 1, "delay,crash", 1;
        finds_copies_that_only_the_author_shares: Bug::OnlyAuthorShares, 2, 0, "none", 1;
        finds_answers_that_wait_for_recovery: Bug::AnswersWaitForRecovery, 2, 0, "restart,crash,delay", 1;
        finds_a_topic_that_is_read_from_its_head: Bug::TopicReadFromHead, 2, 0, "none", 1;
        finds_signatures_that_outlive_their_beginning: Bug::RestartKeepsSignatures, 2, 0, "restart,delay", 1;
        finds_a_false_hint_that_hides_the_true_message: Bug::FalseHintHidesMessage, 2, 0, "none", 1;
    }

    #[test]
    fn false_epochs_break_no_safety_rule() {
        run_scenario(Scenario::Churn, 4, 1);
    }

    #[test]
    fn a_bridge_between_two_topics_cuts_nobody_off() {
        run_scenario(Scenario::Bridge, 4, 1);
    }
}
