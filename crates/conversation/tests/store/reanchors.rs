//! Tests the store transitions for re-anchoring: staging candidates, storing local votes, and deleting the
//! rows of the old anchor.

use conclave_conversation::store::rows::*;
use conclave_conversation::store::transition::*;
use conclave_conversation::store::{MemoryStore, TransitionOutcome};
use conclave_conversation::test_support::sample_rows::*;
use conclave_conversation::values::{ActionHash, AnchorHash};

use super::{apply, assert_applied, is_conflict, is_invalid, rows, store};

// CONV-G06
#[test]
fn a_pending_router_switch_blocks_our_own_votes_on_records_but_not_other_members_votes() {
    let store = store();
    assert_applied(&store, lock_transition(HEAD, "a"));
    let a = record(HEAD, "a", OTHER, "post 1");
    let locked = Some(head_lock("a"));
    assert_applied(
        &store,
        StageReanchor {
            candidate: candidate("anc_2", "rti_2"),
            locked,
        },
    );
    assert!(is_conflict(apply(&store, stage_transition(&a, 1))));
    let whole = |signers: &[&str]| CertifyRecord {
        received_whole: true,
        evidence: signatures_and_votes(&a, signers),
        ..certify_transition(&a, 1, delivery(1))
    };
    assert!(is_conflict(apply(&store, whole(&[LOCAL, OTHER]))));
    assert_applied(&store, whole(&[OTHER, "agt_x"]));
    assert!(is_conflict(apply(&store, late_vote("a", 1, LOCAL))));
    assert_applied(&store, late_vote("a", 1, "agt_y"));
}

/// Locks and stages action `a` at the head, and stores the local signature and vote for it.
fn stage_a(store: &MemoryStore) {
    assert_applied(store, lock_transition(HEAD, "a"));
    let a = record(HEAD, "a", OTHER, "post 1");
    assert_applied(store, stage_transition(&a, 1));
    for row in signatures_and_votes(&a, &[LOCAL]) {
        assert_applied(
            store,
            MergeEvidence {
                evidence: row,
                previous_record_hash: HEAD.map(id),
            },
        );
    }
}

// CONV-G05
#[test]
fn storing_a_router_switch_proposal_conflicts_with_a_competing_one_or_an_uncertified_record() {
    let store = store();
    let stage = |anchor: &str, instance: &str, locked: Option<HeadLock>| StageReanchor {
        candidate: candidate(anchor, instance),
        locked,
    };
    assert_applied(&store, stage("anc_2", "rti_2", None));
    assert_eq!(
        apply(&store, stage("anc_2", "rti_2", None)),
        Ok(TransitionOutcome::Existing)
    );
    assert!(
        is_conflict(apply(&store, stage("anc_x", "rti_2", None))),
        "one a scope"
    );
    assert_applied(&store, stage("anc_3", "rti_3", None));
    let elsewhere = ReanchorRow {
        selected_record_hash: id("record of x"),
        ..candidate("anc_4", "rti_4")
    };
    assert!(is_conflict(apply(
        &store,
        StageReanchor {
            candidate: elsewhere,
            locked: None
        }
    )));
    let store = super::store();
    stage_a(&store);
    assert!(
        is_conflict(apply(&store, stage("anc_2", "rti_2", None))),
        "the lock is named"
    );
    assert!(
        is_conflict(apply(&store, stage("anc_2", "rti_2", Some(head_lock("a"))))),
        "its record is staged"
    );
}

// CONV-G07
#[test]
fn completing_a_router_switch_deletes_the_proposal_lock_and_all_related_rows() {
    // First case: a locally staged re-anchor completes while the store has another candidate that would
    // replace the same anchor.
    let store = store();
    assert_applied(&store, lock_transition(HEAD, "a"));
    assert_applied(
        &store,
        MergeEvidence {
            evidence: evidence(id::<ActionHash>("a"), LOCAL),
            previous_record_hash: HEAD.map(id),
        },
    );
    let chosen = candidate("anc_2", "rti_2");
    let released = Some(head_lock("a"));
    assert!(is_invalid(apply(&store, leave_anchor(&chosen, released.clone()))));
    for staged in [&chosen, &candidate("anc_3", "rti_3")] {
        assert_applied(
            &store,
            StageReanchor {
                candidate: staged.clone(),
                locked: released.clone(),
            },
        );
        assert_applied(
            &store,
            MergeEvidence {
                evidence: evidence(staged.anchor_hash, LOCAL),
                previous_record_hash: None,
            },
        );
    }
    let unstaged = evidence(id::<AnchorHash>("anc_9"), LOCAL);
    assert!(is_invalid(apply(
        &store,
        MergeEvidence {
            evidence: unstaged,
            previous_record_hash: None
        }
    )));
    assert!(is_conflict(apply(&store, leave_anchor(&chosen, None))));
    assert_applied(&store, leave_anchor(&chosen, released.clone()));
    assert_eq!(
        apply(&store, leave_anchor(&chosen, released)),
        Ok(TransitionOutcome::Existing)
    );
    assert_only_genesis_remains(&store, "anc_2");

    // Second case: a re-anchor that other members completed is adopted, while the store has a staged record
    // after the head and no re-anchor candidate.
    let store = super::store();
    stage_a(&store);
    let leave = leave_anchor(&chosen, Some(head_lock("a")));
    assert!(is_invalid(apply(&store, leave.clone())));
    assert_applied(
        &store,
        SwitchAnchor {
            adopted: true,
            ..leave
        },
    );
    assert_only_genesis_remains(&store, "anc_2");
}

fn assert_only_genesis_remains(store: &MemoryStore, anchor: &str) {
    let states: Vec<ConversationStateRow> = rows(store);
    assert_eq!(states[0].current_anchor_hash, id(anchor));
    assert_eq!(states[0].head_record_hash, HEAD.map(id));
    assert_eq!(rows::<AnchorRow>(store).len(), 2);
    assert_eq!(rows::<ReanchorRow>(store), []);
    let locks: Vec<ProposalLockRow> = rows(store);
    let staged: Vec<StagedRecordRow> = rows(store);
    let obligations: Vec<DisseminationObligationRow> = rows(store);
    let evidence: Vec<EvidenceRow> = rows(store);
    let counts = (locks.len(), staged.len(), obligations.len(), evidence.len());
    assert_eq!(counts, (0, 0, 0, 0));
    assert_eq!(rows::<CertifiedRecordRow>(store).len(), 1);
}
