//! Tests the transitions that stage and certify a record and acknowledge its delivery.

use conclave_conversation::store::Outcome;
use conclave_conversation::store::rows::*;
use conclave_conversation::store::transition::*;
use conclave_conversation::test_support::sample_rows::*;

use super::{applied, apply, conflict, invalid, rows, store};

#[test]
fn a_record_is_staged_at_the_head_under_the_current_anchor_by_its_lock_alone() {
    let store = store();
    let a = record(HEAD, "a", OTHER, "post 1");
    let stage = |record: &StagedRecordRow| staging(record, 1);
    assert!(invalid(apply(&store, stage(&a))), "no lock");
    applied(&store, locking(HEAD, "a"));
    assert!(
        conflict(apply(&store, stage(&record(HEAD, "b", OTHER, "post 2")))),
        "another lock"
    );
    let elsewhere = StagedRecordRow {
        anchor_hash: id("anc_2"),
        ..a.clone()
    };
    assert!(conflict(apply(&store, stage(&elsewhere))));
    assert!(conflict(apply(
        &store,
        stage(&record(Some("record of x"), "a", OTHER, "post 1"))
    )));
    applied(&store, stage(&a));
    assert_eq!(apply(&store, stage(&a)), Ok(Outcome::Existing));
}

// CONV-E14
#[test]
fn a_remote_record_is_certified_with_its_delivery_or_not_at_all() {
    let store = store();
    applied(&store, locking(HEAD, "a"));
    let a = record(HEAD, "a", OTHER, "post 1");
    applied(&store, staging(&a, 1));
    let promote = |completion| CertifyRecord {
        received_whole: false,
        record: a.clone(),
        ordinal: 1,
        evidence: both(&a, &[LOCAL, OTHER]),
        completion,
    };
    assert!(invalid(apply(&store, promote(Completion::LocalPost))));
    let of_another = delivery(&record(None, "genesis", OTHER, "post 0"), 1, "hello");
    assert!(invalid(apply(&store, promote(Completion::Delivery(of_another)))));
    assert_eq!(rows::<CertifiedRecordRow>(&store).len(), 1);
    applied(&store, promote(Completion::Delivery(delivery(&a, 1, "a"))));
    let state: Vec<ConversationStateRow> = rows(&store);
    assert_eq!(state[0].head_record_hash, Some(a.record_hash));
    assert_eq!(state[0].head_ordinal, 1);
    assert_eq!(rows::<PendingDeliveryRow>(&store).len(), 2);
}

// CONV-M09, CONV-M02
#[test]
fn the_same_record_again_keeps_its_token_and_another_projection_of_it_is_a_conflict() {
    let store = store();
    let genesis = record(None, "genesis", OTHER, "post 0");
    let again = |message: &str| CertifyRecord {
        received_whole: false,
        record: genesis.clone(),
        ordinal: 0,
        evidence: both(&genesis, &[LOCAL, OTHER]),
        completion: Completion::Delivery(PendingDeliveryRow {
            delivery_token: id("dlv_another"),
            ..delivery(&genesis, 0, message)
        }),
    };
    assert_eq!(apply(&store, again("hello")), Ok(Outcome::Existing));
    assert_eq!(rows::<PendingDeliveryRow>(&store)[0].delivery_token, id("dlv_0"));
    assert!(conflict(apply(&store, again("goodbye"))));
}

#[test]
fn a_local_record_finishes_its_post_and_is_not_delivered() {
    let store = store();
    applied(
        &store,
        BindPostIntent {
            foundation: None,
            intent: intent("mine", 0),
        },
    );
    applied(&store, locking(HEAD, "a"));
    let a = record(HEAD, "a", LOCAL, "mine");
    let whole = |completion| CertifyRecord {
        received_whole: true,
        record: a.clone(),
        ordinal: 1,
        evidence: both(&a, &[LOCAL, OTHER]),
        completion,
    };
    assert!(invalid(apply(
        &store,
        whole(Completion::Delivery(delivery(&a, 1, "mine")))
    )));
    applied(&store, whole(Completion::LocalPost));
    assert_eq!(
        rows::<PostIntentRow>(&store)[0].completed_record_hash,
        Some(a.record_hash)
    );
    assert_eq!(apply(&store, whole(Completion::LocalPost)), Ok(Outcome::Existing));
    assert!(
        rows::<ObligationRow>(&store)
            .iter()
            .all(|row| row.record_hash != a.record_hash),
        "nothing is owed"
    );
}

#[test]
fn a_record_takes_the_next_place_of_the_chain_and_no_other() {
    let store = store();
    applied(&store, locking(HEAD, "a"));
    let a = record(HEAD, "a", OTHER, "post 1");
    let whole = |ordinal, number| CertifyRecord {
        received_whole: true,
        record: a.clone(),
        ordinal,
        evidence: both(&a, &[LOCAL, OTHER]),
        completion: Completion::Delivery(delivery(&a, number, "a")),
    };
    assert!(conflict(apply(&store, whole(0, 1))), "the place of GENESIS");
    assert!(conflict(apply(&store, whole(2, 1))), "beyond the end");
    assert!(
        conflict(apply(&store, whole(1, 7))),
        "another number than the next"
    );
    applied(&store, whole(1, 1));
}

// CONV-M03
#[test]
fn a_delivery_is_acknowledged_by_its_own_token_once() {
    let store = store();
    let acknowledge = |record: &str, token: &str| AcknowledgeDelivery {
        conversation_id: id(CONVERSATION),
        record_hash: id(record),
        delivery_token: id(token),
    };
    assert!(conflict(apply(&store, acknowledge("record of genesis", "dlv_9"))));
    assert!(invalid(apply(&store, acknowledge("record of nothing", "dlv_0"))));
    applied(&store, acknowledge("record of genesis", "dlv_0"));
    assert_eq!(
        apply(&store, acknowledge("record of genesis", "dlv_0")),
        Ok(Outcome::Existing)
    );
}
