//! Tests the re-anchor transitions: candidates, local votes, and the rows deleted with the old anchor.

use conclave_conversation::store::rows::*;
use conclave_conversation::store::transition::*;
use conclave_conversation::store::{MemoryStore, Outcome};
use conclave_conversation::test_support::sample_rows::*;
use conclave_conversation::values::{ActionHash, AnchorHash};

use super::{applied, apply, conflict, invalid, rows, store};

// CONV-G06
#[test]
fn after_a_candidate_away_from_an_anchor_no_own_vote_under_it_is_kept_alone_or_in_a_whole_record() {
    let store = store();
    applied(&store, locking(HEAD, "a"));
    let a = record(HEAD, "a", OTHER, "post 1");
    let locked = Some(head_lock("a"));
    applied(
        &store,
        StageReanchor {
            candidate: candidate("anc_2", "rti_2"),
            locked,
        },
    );
    assert!(conflict(apply(&store, staging(&a, 1))));
    let whole = |signers: &[&str]| CertifyRecord {
        received_whole: true,
        evidence: both(&a, signers),
        ..certifying(&a, 1, delivery(1))
    };
    assert!(conflict(apply(&store, whole(&[LOCAL, OTHER]))));
    applied(&store, whole(&[OTHER, "agt_x"]));
    assert!(conflict(apply(&store, late_vote("a", 1, LOCAL))));
    applied(&store, late_vote("a", 1, "agt_y"));
}

/// Locks and stages action `a` at the head.
fn stage_a(store: &MemoryStore) {
    applied(store, locking(HEAD, "a"));
    let a = record(HEAD, "a", OTHER, "post 1");
    applied(store, staging(&a, 1));
    for row in both(&a, &[LOCAL]) {
        applied(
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
fn a_candidate_is_staged_neither_behind_a_staged_successor_nor_beside_another_of_its_scope() {
    let store = store();
    let stage = |anchor: &str, instance: &str, locked: Option<HeadLock>| StageReanchor {
        candidate: candidate(anchor, instance),
        locked,
    };
    applied(&store, stage("anc_2", "rti_2", None));
    assert_eq!(
        apply(&store, stage("anc_2", "rti_2", None)),
        Ok(Outcome::Existing)
    );
    assert!(
        conflict(apply(&store, stage("anc_x", "rti_2", None))),
        "one a scope"
    );
    applied(&store, stage("anc_3", "rti_3", None));
    let elsewhere = ReanchorRow {
        selected_record_hash: id("record of x"),
        ..candidate("anc_4", "rti_4")
    };
    assert!(conflict(apply(
        &store,
        StageReanchor {
            candidate: elsewhere,
            locked: None
        }
    )));
    let store = super::store();
    stage_a(&store);
    assert!(
        conflict(apply(&store, stage("anc_2", "rti_2", None))),
        "the lock is named"
    );
    assert!(
        conflict(apply(&store, stage("anc_2", "rti_2", Some(head_lock("a"))))),
        "its record is staged"
    );
}

// CONV-G07
#[test]
fn a_completed_reanchor_takes_the_lock_at_its_head_and_everything_kept_about_it() {
    // First case: a locally staged re-anchor completes while the store has another candidate that would
    // replace the same anchor.
    let store = store();
    applied(&store, locking(HEAD, "a"));
    applied(
        &store,
        MergeEvidence {
            evidence: evidence(id::<ActionHash>("a"), LOCAL),
            previous_record_hash: HEAD.map(id),
        },
    );
    let chosen = candidate("anc_2", "rti_2");
    let released = Some(head_lock("a"));
    assert!(invalid(apply(&store, leave(&chosen, released.clone()))));
    for staged in [&chosen, &candidate("anc_3", "rti_3")] {
        applied(
            &store,
            StageReanchor {
                candidate: staged.clone(),
                locked: released.clone(),
            },
        );
        applied(
            &store,
            MergeEvidence {
                evidence: evidence(staged.anchor_hash, LOCAL),
                previous_record_hash: None,
            },
        );
    }
    let unstaged = evidence(id::<AnchorHash>("anc_9"), LOCAL);
    assert!(invalid(apply(
        &store,
        MergeEvidence {
            evidence: unstaged,
            previous_record_hash: None
        }
    )));
    assert!(conflict(apply(&store, leave(&chosen, None))));
    applied(&store, leave(&chosen, released.clone()));
    assert_eq!(apply(&store, leave(&chosen, released)), Ok(Outcome::Existing));
    require_only_the_genesis_is_left(&store, "anc_2");

    // Second case: a re-anchor that other members completed is adopted, while the store has a staged record
    // after the head and no re-anchor candidate.
    let store = super::store();
    stage_a(&store);
    let leave = leave(&chosen, Some(head_lock("a")));
    assert!(invalid(apply(&store, leave.clone())));
    applied(
        &store,
        LeaveAnchor {
            adopted: true,
            ..leave
        },
    );
    require_only_the_genesis_is_left(&store, "anc_2");
}

fn require_only_the_genesis_is_left(store: &MemoryStore, anchor: &str) {
    let states: Vec<ConversationStateRow> = rows(store);
    assert_eq!(states[0].current_anchor_hash, id(anchor));
    assert_eq!(states[0].head_record_hash, HEAD.map(id));
    assert_eq!(rows::<AnchorRow>(store).len(), 2);
    assert_eq!(rows::<ReanchorRow>(store), []);
    let locks: Vec<ProposalLockRow> = rows(store);
    let staged: Vec<StagedRecordRow> = rows(store);
    let obligations: Vec<ObligationRow> = rows(store);
    let evidence: Vec<EvidenceRow> = rows(store);
    let counts = (locks.len(), staged.len(), obligations.len(), evidence.len());
    assert_eq!(counts, (0, 0, 0, 0));
    assert_eq!(rows::<CertifiedRecordRow>(store).len(), 1);
}
