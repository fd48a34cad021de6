//! Tests each checker with a crafted history that has one defect.

use conclave_grpc_web::Code;
use conclave_proto::xmtp::backend::v1::{Cursor, EnvelopeMeta, MessageHash, Topic, message_hash::Hash};

use super::*;
use crate::backend::history::{
    Condition, LogsAfterExpiry, Publish, RecordedRequest, RecordedResponse, Stream,
};

fn meta(topic: u8, id: u64, hash: u8) -> EnvelopeMeta {
    EnvelopeMeta {
        cursor: Some(Cursor { sequence_id: id }),
        // Envelopes 2 and 3 belong to the same publish, so they share a timestamp.
        server_ns: if id == 3 { 2 } else { id },
        message_hash: Some(MessageHash {
            hash: Some(Hash::Sha256(vec![hash; 32].into())),
        }),
        topic: Some(Topic {
            topic: vec![topic].into(),
        }),
        ..EnvelopeMeta::default()
    }
}

/// Returns a valid history: three publishes to two topics (the second publish covers both), followed by a
/// status request, a query and a stream.
fn valid_history() -> History {
    let mut history = History::default();
    let envelopes = [
        vec![meta(1, 1, 11)],
        vec![meta(1, 2, 12), meta(2, 3, 13)],
        vec![meta(2, 5, 14)],
    ];
    for (number, metas) in envelopes.iter().enumerate() {
        history.publishes.push(Publish {
            keys: metas.iter().map(crate::backend::history::envelope_key).collect(),
            ..Publish::default()
        });
        add_attempt(
            &mut history,
            RecordedRequest::Publish(number),
            RecordedResponse::Receipts(metas.clone()),
        );
    }
    let status = RecordedResponse::Status {
        boundary: Some(5),
        last_allocated: 5,
    };
    add_attempt(&mut history, RecordedRequest::Status, status);
    add_attempt(
        &mut history,
        query(1, 0),
        page(vec![meta(1, 1, 11), meta(1, 2, 12)]),
    );
    let moment = history.now();
    history.streams.push(Stream {
        client: 0,
        positions: vec![(vec![2].into(), 0)],
        targets: vec![3],
        frames: vec![(moment, vec![meta(2, 3, 13), meta(2, 5, 14)])],
        is_open: true,
        ended: None,
    });
    history.logs = vec![
        (vec![1].into(), vec![meta(1, 1, 11), meta(1, 2, 12)]),
        (vec![2].into(), vec![meta(2, 3, 13), meta(2, 5, 14)]),
    ];
    history
}

fn add_attempt(history: &mut History, asked: RecordedRequest, came: RecordedResponse) {
    let attempt = history.record_request(0, 0, 0, asked);
    history.record_response(attempt, came);
}

fn query(topic: u8, after: u64) -> RecordedRequest {
    RecordedRequest::Query {
        positions: vec![(vec![topic].into(), after)],
        limit: 10,
    }
}

fn page(metas: Vec<EnvelopeMeta>) -> RecordedResponse {
    RecordedResponse::Page {
        metas,
        has_more: false,
    }
}

/// Applies `change` to the valid history and returns the names of the checkers that fail.
fn failing_checkers(change: impl FnOnce(&mut History)) -> Vec<&'static str> {
    let mut history = valid_history();
    change(&mut history);
    let mut names: Vec<_> = check(&history)
        .into_iter()
        .map(|violation| violation.checker)
        .collect();
    names.dedup();
    names
}

#[test]
fn all_checkers_accept_a_valid_history() {
    assert_eq!(failing_checkers(|_| {}), Vec::<&str>::new());
}

// API-287, API-288
#[test]
fn unique_ids_checker_detects_an_envelope_returned_with_the_id_of_another() {
    let twice = failing_checkers(|history| add_attempt(history, query(2, 0), page(vec![meta(2, 2, 13)])));
    assert!(twice.contains(&"unique_ids"), "{twice:?}");
}

// API-221, API-222
#[test]
fn one_copy_checker_detects_changed_metadata_duplicates_and_wrong_receipts() {
    let changed = failing_checkers(|history| {
        let other = EnvelopeMeta {
            server_ns: 8,
            ..meta(1, 1, 11)
        };
        add_attempt(
            history,
            RecordedRequest::Newest(vec![]),
            RecordedResponse::Newest(vec![other]),
        );
    });
    assert_eq!(changed, ["one_copy"]);
    let copied = failing_checkers(|history| history.logs[1].1.push(meta(2, 6, 13)));
    assert!(copied.contains(&"one_copy"), "{copied:?}");
    let swapped = failing_checkers(|history| {
        add_attempt(
            history,
            RecordedRequest::Publish(0),
            RecordedResponse::Receipts(vec![meta(1, 2, 12)]),
        );
    });
    assert_eq!(swapped, ["one_copy"]);
}

// API-201
#[test]
fn prefix_checker_detects_a_page_with_a_gap_and_an_unordered_log() {
    let gap = failing_checkers(|history| add_attempt(history, query(2, 0), page(vec![meta(2, 5, 14)])));
    assert!(gap.contains(&"prefix"), "{gap:?}");
    let backwards = failing_checkers(|history| history.logs[0].1.reverse());
    assert!(backwards.contains(&"prefix"), "{backwards:?}");
}

// API-240
#[test]
fn has_more_checker_detects_the_flag_on_a_final_or_partial_page() {
    let full = |has_more| RecordedResponse::Page {
        metas: vec![meta(1, 1, 11), meta(1, 2, 12)],
        has_more,
    };
    let asked = |limit| RecordedRequest::Query {
        positions: vec![(vec![1].into(), 0)],
        limit,
    };
    let none_left = failing_checkers(|history| add_attempt(history, asked(2), full(true)));
    assert_eq!(none_left, ["has_more"]);
    let short = failing_checkers(|history| {
        let half = RecordedResponse::Page {
            metas: vec![meta(1, 1, 11)],
            has_more: true,
        };
        add_attempt(history, asked(2), half);
    });
    assert_eq!(short, ["has_more"]);
    assert_eq!(
        failing_checkers(|history| add_attempt(history, asked(2), full(false))),
        [""; 0]
    );
}

// API-289
#[test]
fn real_time_order_checker_detects_a_later_publish_with_a_smaller_id() {
    let smaller = failing_checkers(|history| {
        history.publishes.push(Publish {
            keys: vec![crate::backend::history::envelope_key(&meta(1, 4, 15))],
            ..Publish::default()
        });
        add_attempt(
            history,
            RecordedRequest::Publish(3),
            RecordedResponse::Receipts(vec![meta(1, 4, 15)]),
        );
        history.logs[0].1.push(meta(1, 4, 15));
    });
    // The boundary checker also fails, because the id is below an earlier reported boundary and a page
    // omitted it.
    assert_eq!(smaller, ["real_time_order", "boundary"]);
}

#[test]
fn rising_times_checker_detects_a_timestamp_that_does_not_increase() {
    for server_ns in [2, 1] {
        let found = failing_checkers(|history| history.logs[1].1[1].server_ns = server_ns);
        assert!(found.contains(&"rising_times"), "{found:?}");
    }
}

// API-202
#[test]
fn read_your_writes_checker_detects_a_missing_acknowledged_envelope() {
    let missed = failing_checkers(|history| add_attempt(history, query(2, 0), page(vec![meta(2, 3, 13)])));
    assert!(missed.contains(&"read_your_writes"), "{missed:?}");
    let gone = failing_checkers(|history| drop(history.logs[1].1.pop()));
    assert!(gone.contains(&"read_your_writes"), "{gone:?}");
}

// API-220
#[test]
fn all_or_nothing_checker_detects_non_atomic_or_rejected_but_stored_publishes() {
    let part = failing_checkers(|history| drop(history.logs[0].1.pop()));
    assert!(part.contains(&"all_or_nothing"), "{part:?}");
    let times = failing_checkers(|history| history.logs[0].1[1].server_ns = 8);
    assert!(times.contains(&"all_or_nothing"), "{times:?}");
    let rejection = RecordedResponse::Failure(Code::Unimplemented, "not served".to_owned());
    let rejected = failing_checkers(|history| add_attempt(history, RecordedRequest::Publish(1), rejection));
    assert_eq!(rejected, ["all_or_nothing"]);
}

/// Returns a change that makes publish #0 expect `expected_head` and claim a handle for topic 1. If
/// `other_claims` is set, publish #2 claims the same handle for topic 2.
fn with_condition(expected_head: u64, entries_max: u32, other_claims: bool) -> impl Fn(&mut History) {
    move |history| {
        let condition = |topic: u8, expected_head| Condition {
            topic: vec![topic].into(),
            expected_head,
            entries_max,
            handle: Some(vec![9].into()),
        };
        history.publishes[0].conditions = vec![condition(1, expected_head)];
        if other_claims {
            history.publishes[2].conditions = vec![condition(2, 3)];
        }
    }
}

fn rejection(code: Code) -> RecordedResponse {
    RecordedResponse::Failure(code, "refused".to_owned())
}

/// Adds a publish to topic 1 that claims the same handle as publish #0, expects `expected_head` and is
/// rejected with `code`.
fn add_rejected_publish(history: &mut History, code: Code, expected_head: u64) {
    with_condition(0, 4, false)(history);
    let condition = Condition {
        expected_head,
        ..history.publishes[0].conditions[0].clone()
    };
    history.publishes.push(Publish {
        keys: vec![crate::backend::history::envelope_key(&meta(1, 9, 19))],
        conditions: vec![condition],
        ..Publish::default()
    });
    add_attempt(history, RecordedRequest::Publish(3), rejection(code));
}

// API-232, API-234
#[test]
fn checker_detects_a_violated_publish_precondition_and_a_wrongly_aborted_publish() {
    assert_eq!(failing_checkers(with_condition(0, 4, false)), [""; 0]);
    assert_eq!(failing_checkers(with_condition(1, 4, false)), ["expected_heads"]);
    assert_eq!(failing_checkers(with_condition(0, 0, false)), ["expected_heads"]);
    assert_eq!(
        failing_checkers(|history| add_rejected_publish(history, Code::Aborted, 1)),
        [""; 0]
    );
    assert_eq!(
        failing_checkers(|history| add_rejected_publish(history, Code::Aborted, 2)),
        ["expected_heads"]
    );
}

// API-296
#[test]
fn one_owner_checker_detects_a_shared_handle_and_a_wrongly_rejected_claim() {
    assert_eq!(failing_checkers(with_condition(0, 4, true)), ["one_owner"]);
    assert_eq!(
        failing_checkers(|history| add_rejected_publish(history, Code::InvalidArgument, 2)),
        ["one_owner"]
    );
}

/// Returns a change that makes the first topic's envelopes expire at time 50 and, at time 100, deletes all
/// but the newest. `left` can then modify the second topic's remaining log.
fn with_expired_deleted(left: impl Fn(&mut Vec<EnvelopeMeta>)) -> impl Fn(&mut History) {
    move |history| {
        history.logs[0].1.iter_mut().for_each(|meta| meta.expiry_ns = 50);
        history.attempts.clear();
        history.streams.clear();
        let mut logs = history.logs.clone();
        logs[0].1.remove(0);
        left(&mut logs[1].1);
        let newest = vec![2, 5];
        history.swept = Some(LogsAfterExpiry {
            at_ns: 100,
            logs,
            newest,
        });
    }
}

#[test]
fn retention_checker_detects_wrongly_deleted_modified_or_retained_envelopes() {
    assert_eq!(
        failing_checkers_ignoring_order(with_expired_deleted(|_| {})),
        [""; 0]
    );
    assert_eq!(
        failing_checkers_ignoring_order(with_expired_deleted(|left| left.truncate(1))),
        ["retention"]
    );
    assert_eq!(
        failing_checkers_ignoring_order(with_expired_deleted(|left| drop(left.remove(0)))),
        ["retention"]
    );
    assert_eq!(
        failing_checkers_ignoring_order(with_expired_deleted(|left| left[0].server_ns = 9)),
        ["retention"]
    );
    let late = |history: &mut History| {
        with_expired_deleted(|_| {})(history);
        let whole = history.logs[0].1.clone();
        history.swept.as_mut().expect("it is there").logs[0].1 = whole;
    };
    assert_eq!(failing_checkers_ignoring_order(late), ["retention"]);
}

#[test]
fn retention_checker_requires_keeping_the_highest_epoch_and_deleting_lower_ones() {
    // Assigns `epochs` to the first topic's two expired envelopes, and keeps the older envelope if `is_kept`
    // is true. Returns the checkers that fail.
    let with_epochs = |epochs: [u64; 2], is_kept: bool| {
        failing_checkers_ignoring_order(|history| {
            with_expired_deleted(|_| {})(history);
            let whole = history.logs[0].1.clone();
            let keys = whole.iter().map(crate::backend::history::envelope_key);
            history.epochs.extend(keys.zip(epochs));
            if is_kept {
                history.swept.as_mut().expect("it is there").logs[0].1 = whole;
            }
        })
    };
    assert_eq!(with_epochs([2, 1], true), [""; 0]);
    assert_eq!(with_epochs([1, 2], false), [""; 0]);
    assert_eq!(with_epochs([2, 2], false), ["retention"]);
    assert_eq!(with_epochs([1, 2], true), ["retention"]);
}

/// Like `failing_checkers`, but ignores `real_time_order`, which always fails for a history without requests.
fn failing_checkers_ignoring_order(change: impl Fn(&mut History)) -> Vec<&'static str> {
    let mut found = failing_checkers(change);
    found.retain(|checker| *checker != "real_time_order");
    found
}

// API-203, API-291
#[test]
fn boundary_checker_detects_a_decreasing_boundary_and_envelopes_hidden_below_it() {
    let status = |boundary| RecordedResponse::Status {
        boundary: Some(boundary),
        last_allocated: 5,
    };
    let fallen = failing_checkers(|history| add_attempt(history, RecordedRequest::Status, status(4)));
    assert_eq!(fallen, ["boundary"]);
    let hidden = failing_checkers(|history| add_attempt(history, query(2, 3), page(vec![])));
    assert!(hidden.contains(&"boundary"), "{hidden:?}");
}

// API-290
#[test]
fn checker_detects_an_envelope_stored_after_its_publish_failed_with_out_of_range() {
    let late = failing_checkers(|history| {
        let key = crate::backend::history::envelope_key(&meta(1, 9, 19));
        history.publishes.push(Publish {
            keys: vec![key],
            ..Publish::default()
        });
        let rejection = RecordedResponse::Failure(Code::OutOfRange, "too long".to_owned());
        add_attempt(history, RecordedRequest::Publish(3), rejection);
        add_attempt(history, query(1, 2), page(vec![]));
        history.logs[0].1.push(meta(1, 9, 19));
    });
    assert_eq!(late, ["out_of_range_is_settled"]);
}

// API-254
#[test]
fn streams_checker_detects_a_skipped_or_duplicate_envelope() {
    let skipped = failing_checkers(|history| drop(history.streams[0].frames[0].1.remove(0)));
    assert_eq!(skipped, ["streams"]);
    let repeated = failing_checkers(|history| history.streams[0].frames[0].1.push(meta(2, 5, 14)));
    assert_eq!(repeated, ["streams"]);
}

// API-281
#[test]
fn statuses_checker_detects_an_internal_error() {
    let rejection = RecordedResponse::Failure(Code::Internal, "broken".to_owned());
    assert_eq!(
        failing_checkers(|history| add_attempt(history, RecordedRequest::Status, rejection)),
        ["statuses"]
    );
}

#[test]
fn checkers_report_a_recorded_liveness_failure() {
    assert_eq!(
        failing_checkers(|history| history.liveness_failures.push("a client waits".to_owned())),
        ["ends"]
    );
}
