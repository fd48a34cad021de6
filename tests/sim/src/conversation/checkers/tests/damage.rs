//! Tests the checkers for startup trials, which open damaged and undamaged copies of a store.

use conclave_conversation::engine::OpenError;

use super::*;
use crate::conversation::damage::{StartupResult, StartupTrial, StartupVerdict, StoreCondition};

fn opened_startup(records: u64, verified: u64) -> StartupResult {
    StartupResult {
        verdict: StartupVerdict::Opened {
            conversations: vec![(CONVERSATION, records, 0)],
            transitions: Vec::new(),
            effects: Vec::new(),
        },
        verified,
        signed: 0,
    }
}

fn rejected_startup(reason: &'static str, signed: u64) -> StartupResult {
    StartupResult {
        verdict: StartupVerdict::Rejected(OpenError::Identity(reason)),
        verified: 0,
        signed,
    }
}

fn history_with_trial(condition: StoreCondition, usual: StartupResult, full: StartupResult) -> History {
    let mut history = empty_history(2);
    history.trials.push(StartupTrial {
        at_us: 0,
        member: 0,
        condition,
        usual,
        full,
    });
    history
}

#[test]
fn checker_rejects_a_startup_that_accepts_forged_data_or_disagrees_with_full_verification() {
    for (is_forged, usual, full, is_wrong) in [
        (false, opened_startup(6, 0), opened_startup(6, 0), false),
        (
            true,
            rejected_startup("one", 0),
            rejected_startup("one", 0),
            false,
        ),
        (true, opened_startup(6, 0), opened_startup(6, 0), true),
        (false, opened_startup(5, 0), opened_startup(6, 0), true),
        (false, opened_startup(6, 0), rejected_startup("one", 0), true),
        (false, rejected_startup("one", 0), opened_startup(6, 0), true),
        (true, rejected_startup("one", 0), rejected_startup("two", 0), true),
        (true, rejected_startup("one", 1), rejected_startup("one", 0), true),
    ] {
        let condition = StoreCondition::Damaged {
            edits: Vec::new(),
            is_forged,
            is_under_mac: true,
        };
        let history = history_with_trial(condition, usual, full);
        assert_eq!(
            rejects(damaged_stores::check, &history),
            is_wrong,
            "{:?}",
            history.trials
        );
    }
}

#[test]
fn checker_rejects_a_startup_that_verifies_too_many_signatures_or_lacks_macs_for_old_records() {
    for (verified, uncovered_records, is_wrong) in [(16, 0, false), (17, 0, true), (16, 1, true)] {
        let condition = StoreCondition::Sound {
            covered_statements: 8,
            uncovered_records,
        };
        let history = history_with_trial(condition, opened_startup(6, verified), opened_startup(6, 24));
        assert_eq!(rejects(verified_once::check, &history), is_wrong);
    }
}
