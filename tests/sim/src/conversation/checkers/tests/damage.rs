//! Tests the checkers of starts from copies of a store.

use conclave_conversation::engine::OpenError;

use super::*;
use crate::conversation::damage::{Condition, Start, Trial, Verdict};

fn opened(records: u64, verified: u64) -> Start {
    Start {
        verdict: Verdict::Opened {
            conversations: vec![(CONVERSATION, records, 0)],
            transitions: Vec::new(),
            effects: Vec::new(),
        },
        verified,
        signed: 0,
    }
}

fn refused(reason: &'static str, signed: u64) -> Start {
    Start {
        verdict: Verdict::Refused(OpenError::Identity(reason)),
        verified: 0,
        signed,
    }
}

fn tried(condition: Condition, usual: Start, full: Start) -> History {
    let mut history = quiet(2);
    history.trials.push(Trial {
        at_us: 0,
        member: 0,
        condition,
        usual,
        full,
    });
    history
}

#[test]
fn a_start_ends_as_the_full_check_does_and_never_opens_a_forged_store() {
    for (is_forged, usual, full, is_wrong) in [
        (false, opened(6, 0), opened(6, 0), false),
        (true, refused("one", 0), refused("one", 0), false),
        (true, opened(6, 0), opened(6, 0), true),
        (false, opened(5, 0), opened(6, 0), true),
        (false, opened(6, 0), refused("one", 0), true),
        (false, refused("one", 0), opened(6, 0), true),
        (true, refused("one", 0), refused("two", 0), true),
        (true, refused("one", 1), refused("one", 0), true),
    ] {
        let condition = Condition::Damaged {
            edits: Vec::new(),
            is_forged,
            is_under_mac: true,
        };
        let history = tried(condition, usual, full);
        assert_eq!(
            refuses(damaged_stores::check, &history),
            is_wrong,
            "{:?}",
            history.trials
        );
    }
}

#[test]
fn a_start_from_a_sound_store_verifies_no_old_record() {
    for (verified, uncovered_records, is_wrong) in [(16, 0, false), (17, 0, true), (16, 1, true)] {
        let condition = Condition::Sound {
            covered_statements: 8,
            uncovered_records,
        };
        let history = tried(condition, opened(6, verified), opened(6, 24));
        assert_eq!(refuses(verified_once::check, &history), is_wrong);
    }
}
