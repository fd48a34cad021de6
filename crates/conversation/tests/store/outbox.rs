//! Tests the store transitions for the outbox, and for the obligations to send copies of a record to other
//! members.

use conclave_conversation::store::TransitionOutcome;
use conclave_conversation::store::rows::*;
use conclave_conversation::store::transition::*;
use conclave_conversation::test_support::sample_rows::*;

use super::{apply, assert_applied, is_conflict, is_invalid, rows, store};

// CONV-H01
#[test]
fn enqueuing_starting_and_completing_an_outbound_envelope_are_idempotent() {
    let store = store();
    assert_applied(&store, enqueue_transition(0));
    assert_eq!(
        apply(
            &store,
            EnqueueOutbound {
                outbound: outbound(0)
            }
        ),
        Ok(TransitionOutcome::Existing)
    );
    assert!(
        is_conflict(apply(
            &store,
            EnqueueOutbound {
                outbound: outbound(2)
            }
        )),
        "numbers have no gaps"
    );
    let start = || StartOutbound {
        conversation_id: id(CONVERSATION),
        outbound_sequence: 0,
        outbound_id: id("msg_0"),
    };
    let complete = || CompleteOutbound {
        conversation_id: id(CONVERSATION),
        outbound_sequence: 0,
        outbound_id: id("msg_0"),
    };
    assert_eq!(apply(&store, start()), Ok(TransitionOutcome::Applied), "initial");
    assert_eq!(apply(&store, start()), Ok(TransitionOutcome::Existing), "retry");
    assert_eq!(apply(&store, complete()), Ok(TransitionOutcome::Applied));
    assert_eq!(apply(&store, complete()), Ok(TransitionOutcome::Existing));
    assert!(is_invalid(apply(&store, start())));
    let unknown = CompleteOutbound {
        conversation_id: id(CONVERSATION),
        outbound_sequence: 5,
        outbound_id: id("msg_5"),
    };
    assert!(is_invalid(apply(&store, unknown)));
}

// CONV-H02, CONV-H03
#[test]
fn discarding_outbound_envelopes_is_atomic_and_lets_a_record_copy_be_enqueued_again() {
    let store = store();
    assert_applied(&store, lock_transition(HEAD, "a"));
    assert_applied(&store, stage_transition(&record(HEAD, "a", OTHER, "post 1"), 1));
    let copy = EnqueueRecordCopy {
        record_hash: id("record of a"),
        outbound: outbound(0),
    };
    assert_applied(&store, copy.clone());
    assert_eq!(apply(&store, copy), Ok(TransitionOutcome::Existing));
    let second = EnqueueRecordCopy {
        record_hash: id("record of a"),
        outbound: outbound(1),
    };
    assert!(is_conflict(apply(&store, second)), "one envelope serves it");
    assert_applied(&store, enqueue_transition(1));

    let attached: Vec<DisseminationObligationRow> = rows(&store);
    let altered = OutboundRow {
        attempted: true,
        ..outbound(1)
    };
    let with_altered = DiscardOutbound {
        outbound: vec![outbound(0), altered],
        obligations: attached.clone(),
    };
    assert!(is_conflict(apply(&store, with_altered)));
    let all = DiscardOutbound {
        outbound: vec![outbound(0), outbound(1)],
        obligations: attached,
    };
    assert_applied(&store, all);
    assert_eq!(rows::<OutboundRow>(&store), [], "nothing of them is kept");
    assert_eq!(rows::<DisseminationObligationRow>(&store)[0].outbound_id, None);
    let again = EnqueueRecordCopy {
        record_hash: id("record of a"),
        outbound: outbound(2),
    };
    assert_applied(&store, again);
    let complete = CompleteOutbound {
        conversation_id: id(CONVERSATION),
        outbound_sequence: 0,
        outbound_id: id("msg_0"),
    };
    assert_eq!(
        apply(&store, complete),
        Ok(TransitionOutcome::Existing),
        "nothing is left to complete"
    );
}
