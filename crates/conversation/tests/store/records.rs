//! Tests the store transitions that stage and certify a record and acknowledge its delivery.

use conclave_conversation::store::rows::*;
use conclave_conversation::store::transition::*;
use conclave_conversation::store::{MemoryStore, TransitionOutcome};
use conclave_conversation::test_support::sample_rows::*;

use super::{apply, assert_applied, is_conflict, is_invalid, rows, store};

#[test]
fn staging_a_record_requires_the_current_head_the_current_anchor_and_a_matching_lock() {
    let store = store();
    let a = record(HEAD, "a", OTHER, "post 1");
    let stage = |record: &StagedRecordRow| stage_transition(record, 1);
    assert!(is_invalid(apply(&store, stage(&a))), "no lock");
    assert_applied(&store, lock_transition(HEAD, "a"));
    assert!(
        is_conflict(apply(&store, stage(&record(HEAD, "b", OTHER, "post 2")))),
        "another lock"
    );
    let elsewhere = StagedRecordRow {
        anchor_hash: id("anc_2"),
        ..a.clone()
    };
    assert!(is_conflict(apply(&store, stage(&elsewhere))));
    assert!(is_conflict(apply(
        &store,
        stage(&record(Some("record of x"), "a", OTHER, "post 1"))
    )));
    assert_applied(&store, stage(&a));
    assert_eq!(apply(&store, stage(&a)), Ok(TransitionOutcome::Existing));
}

// CONV-E14
#[test]
fn certifying_a_remote_record_stores_its_delivery_atomically() {
    let store = store();
    assert_applied(&store, lock_transition(HEAD, "a"));
    let a = record(HEAD, "a", OTHER, "post 1");
    assert!(
        is_invalid(apply(&store, certify_transition(&a, 1, delivery(1)))),
        "not staged"
    );
    assert_applied(&store, stage_transition(&a, 1));
    assert!(is_invalid(apply(
        &store,
        certify_transition(&a, 1, PostCompletion::LocalPost)
    )));
    assert_eq!(rows::<CertifiedRecordRow>(&store).len(), 1);
    assert_applied(&store, certify_transition(&a, 1, delivery(1)));
    let state: Vec<ConversationStateRow> = rows(&store);
    assert_eq!(state[0].head_record_hash, Some(a.record_hash));
    assert_eq!(state[0].head_ordinal, 1);
    assert_eq!(PostCompletion::Delivery(delivery_at(&store, 1)), delivery(1));
}

fn delivery_at(store: &MemoryStore, ordinal: usize) -> DeliveryState {
    match rows::<CertifiedRecordRow>(store)[ordinal].origin {
        PostOrigin::Remote(state) => state,
        PostOrigin::Local(_) => panic!("a local post"),
    }
}

#[test]
fn certifying_a_record_deletes_its_pending_rows_and_must_keep_every_stored_signature() {
    let store = store();
    let a = record(HEAD, "a", OTHER, "post 1");
    assert_applied(&store, lock_transition(HEAD, "a"));
    assert_applied(&store, stage_transition(&a, 1));
    for evidence in signatures_and_votes(&a, &[OTHER]) {
        assert_applied(
            &store,
            MergeEvidence {
                evidence,
                previous_record_hash: HEAD.map(id),
            },
        );
    }
    let without_other = CertifyRecord {
        evidence: signatures_and_votes(&a, &[LOCAL, "agt_x"]),
        ..certify_transition(&a, 1, delivery(1))
    };
    assert!(is_conflict(apply(&store, without_other)));
    let mut packed_short = certify_transition(&a, 1, delivery(1));
    packed_short.packed.votes.pop();
    assert!(is_invalid(apply(&store, packed_short)));
    assert_applied(&store, certify_transition(&a, 1, delivery(1)));
    assert_eq!(rows::<ProposalLockRow>(&store), []);
    assert_eq!(rows::<StagedRecordRow>(&store), []);
    assert_eq!(rows::<DisseminationObligationRow>(&store), []);
    assert_eq!(rows::<EvidenceRow>(&store), []);
}

// CONV-D04
#[test]
fn a_predecessor_with_a_certified_successor_cannot_be_locked_again() {
    let store = store();
    let genesis = LockGenesis {
        genesis_rows: foundation("members"),
        lock: lock(None, "another"),
    };
    assert!(is_conflict(apply(&store, genesis)));
    assert!(is_conflict(apply(&store, lock_transition(None, "another"))));
}

// CONV-M09, CONV-M02
#[test]
fn recertifying_a_record_keeps_its_delivery_token_and_a_different_record_conflicts() {
    let store = store();
    let again = |action| certify_transition(&record(None, action, OTHER, "post 0"), 0, delivery(1));
    assert_eq!(apply(&store, again("genesis")), Ok(TransitionOutcome::Existing));
    assert_eq!(delivery_at(&store, 0).delivery_token, id("dlv_0"));
    assert!(is_conflict(apply(&store, again("another"))));
}

#[test]
fn certifying_our_own_post_deletes_its_pending_row_keeps_its_send_key_and_queues_no_delivery() {
    let store = store();
    let a = record(HEAD, "a", LOCAL, "mine");
    let whole = |completion| CertifyRecord {
        received_whole: true,
        ..certify_transition(&a, 1, completion)
    };
    assert_applied(&store, lock_transition(HEAD, "a"));
    assert!(
        is_conflict(apply(&store, whole(PostCompletion::LocalPost))),
        "no intent"
    );
    let send_key = SendKey::try_from("order 7".to_owned()).ok();
    let intent = PostIntentRow {
        send_key: send_key.clone(),
        ..intent("mine", 0)
    };
    assert_applied(
        &store,
        BindPostIntent {
            genesis_rows: None,
            intent,
        },
    );
    assert!(is_invalid(apply(&store, whole(delivery(1)))));
    assert_applied(&store, whole(PostCompletion::LocalPost));
    assert_eq!(rows::<PostIntentRow>(&store), []);
    assert_eq!(
        rows::<CertifiedRecordRow>(&store)[1].origin,
        PostOrigin::Local(send_key)
    );
    assert_eq!(
        apply(&store, whole(PostCompletion::LocalPost)),
        Ok(TransitionOutcome::Existing)
    );
    assert_eq!(rows::<DisseminationObligationRow>(&store), [], "nothing is owed");
}

#[test]
fn certifying_a_record_requires_the_next_ordinal_and_delivery_number() {
    let store = store();
    assert_applied(&store, lock_transition(HEAD, "a"));
    let a = record(HEAD, "a", OTHER, "post 1");
    let whole = |ordinal, number| CertifyRecord {
        received_whole: true,
        ..certify_transition(&a, ordinal, delivery(number))
    };
    assert!(is_conflict(apply(&store, whole(0, 1))), "the place of GENESIS");
    assert!(is_conflict(apply(&store, whole(2, 1))), "beyond the end");
    assert!(
        is_conflict(apply(&store, whole(1, 7))),
        "another number than the next"
    );
    assert_applied(&store, whole(1, 1));
}

#[test]
fn a_late_vote_is_inserted_in_member_order_and_cannot_be_overwritten() {
    let store = store();
    let vote = late_vote("genesis", 0, "agt_x");
    assert!(is_invalid(apply(&store, late_vote("genesis", 1, "agt_x"))));
    assert!(is_invalid(apply(&store, late_vote("another", 0, "agt_x"))));
    assert_applied(&store, vote.clone());
    let packed = rows::<CertifiedRecordRow>(&store).remove(0).packed;
    assert_eq!(packed.signatures, [0, 2].map(packed_statement));
    assert_eq!(packed.votes, [0, 1, 2].map(packed_statement));
    assert_eq!(apply(&store, vote.clone()), Ok(TransitionOutcome::Existing));
    let mut other_bytes = vote;
    other_bytes.statement.form = StatementForm::Text(b"signed otherwise".to_vec());
    assert!(is_conflict(apply(&store, other_bytes)));
}

// CONV-M03
#[test]
fn acknowledging_a_delivery_requires_its_token_and_is_idempotent() {
    let store = store();
    let acknowledge = |ordinal, token: &str| AcknowledgeDelivery {
        conversation_id: id(CONVERSATION),
        ordinal,
        delivery_token: id(token),
    };
    assert!(is_conflict(apply(&store, acknowledge(0, "dlv_9"))));
    assert!(is_invalid(apply(&store, acknowledge(1, "dlv_0"))));
    assert_applied(&store, acknowledge(0, "dlv_0"));
    assert!(delivery_at(&store, 0).acknowledged);
    assert_eq!(
        apply(&store, acknowledge(0, "dlv_0")),
        Ok(TransitionOutcome::Existing)
    );
}
