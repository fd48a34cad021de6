//! Tests the store transitions that lock an action, store its signatures and supersede the lock.

use conclave_conversation::store::TransitionOutcome;
use conclave_conversation::store::rows::*;
use conclave_conversation::store::transition::*;
use conclave_conversation::test_support::sample_rows::*;
use conclave_conversation::values::{ActionHash, RecordHash};

use super::{apply, assert_applied, is_conflict, is_invalid, rows, store};

// CONV-D04
#[test]
fn locking_a_second_action_on_the_same_predecessor_conflicts() {
    let store = store();
    assert_applied(&store, lock_transition(HEAD, "a"));
    assert_eq!(
        apply(&store, lock_transition(HEAD, "a")),
        Ok(TransitionOutcome::Existing)
    );
    assert!(is_conflict(apply(&store, lock_transition(HEAD, "b"))));
}

fn supersede(certificate: Vec<EvidenceRow>) -> SupersedeLock {
    SupersedeLock {
        superseded_action_hash: id("a"),
        superseded_record_hash: id("record of a"),
        lock: lock(HEAD, "b"),
        certificate,
    }
}

// CONV-D20
#[test]
fn superseding_a_lock_replaces_its_signatures_with_the_new_certificate() {
    let store = store();
    assert_applied(&store, lock_transition(HEAD, "a"));
    let previous_record_hash = HEAD.map(id);
    for signer in [LOCAL, OTHER] {
        let evidence = evidence(id::<ActionHash>("a"), signer);
        assert_applied(
            &store,
            MergeEvidence {
                evidence,
                previous_record_hash,
            },
        );
    }
    let certificate: Vec<_> = ["agt_x", "agt_y", OTHER]
        .map(|signer| evidence(id::<ActionHash>("b"), signer))
        .to_vec();
    let mut mixed = certificate.clone();
    mixed[1] = evidence(id::<ActionHash>("a"), "agt_y");
    assert!(is_invalid(apply(&store, supersede(mixed))));
    let mut votes = certificate.clone();
    votes[1].evidence_kind = EvidenceKind::Durability;
    assert!(is_invalid(apply(&store, supersede(votes))));
    assert!(is_invalid(apply(&store, supersede(Vec::new()))));
    assert_eq!(rows::<ProposalLockRow>(&store)[0], lock(HEAD, "a"));

    assert_applied(&store, supersede(certificate.clone()));
    assert_eq!(rows::<ProposalLockRow>(&store)[0], lock(HEAD, "b"));
    let left: Vec<EvidenceRow> = rows(&store);
    assert!(left.iter().all(|row| !row.has_subject(id::<ActionHash>("a"))));
    assert_eq!(
        left.iter()
            .filter(|row| row.has_subject(id::<ActionHash>("b")))
            .count(),
        3
    );
    // Action `b` has no local signature and never will, because a restarted endpoint finds its certificate
    // already complete.
    assert!(
        left.iter()
            .all(|row| !row.has_subject(id::<ActionHash>("b")) || row.evidence_key != id(LOCAL))
    );
    assert_eq!(
        apply(&store, supersede(certificate)),
        Ok(TransitionOutcome::Existing)
    );
}

// CONV-D19, CONV-D22
#[test]
fn a_lock_cannot_be_replaced_once_its_record_is_stored_or_if_it_is_for_the_first_post() {
    let store = store();
    assert_applied(&store, lock_transition(HEAD, "a"));
    let staged = record(HEAD, "a", OTHER, "post 1");
    assert_applied(&store, stage_transition(&staged, 1));
    let certificate = vec![evidence(id::<ActionHash>("b"), OTHER)];
    assert!(is_conflict(apply(&store, supersede(certificate))));
    let genesis = SupersedeLock {
        superseded_action_hash: id("genesis"),
        superseded_record_hash: id("record of genesis"),
        lock: lock(None, "c"),
        certificate: vec![evidence(id::<ActionHash>("c"), OTHER)],
    };
    assert!(is_invalid(apply(&store, genesis)));
}

#[test]
fn merge_evidence_requires_a_stored_subject_and_rejects_conflicting_bytes() {
    let store = store();
    let previous_record_hash = HEAD.map(id);
    let merge = |evidence| MergeEvidence {
        evidence,
        previous_record_hash,
    };
    let signature = evidence(id::<ActionHash>("a"), LOCAL);
    assert!(
        is_invalid(apply(&store, merge(signature.clone()))),
        "no lock on the action"
    );
    assert_applied(&store, lock_transition(HEAD, "a"));
    assert_applied(&store, merge(signature.clone()));
    assert_eq!(
        apply(&store, merge(signature.clone())),
        Ok(TransitionOutcome::Existing)
    );
    let other_bytes = EvidenceRow {
        canonical_evidence: "signed otherwise".to_owned(),
        ..signature
    };
    assert!(is_conflict(apply(&store, merge(other_bytes))));
    let vote = evidence(id::<RecordHash>("record of a"), LOCAL);
    assert!(is_invalid(apply(&store, merge(vote.clone()))), "no staged record");
    let staged = record(HEAD, "a", OTHER, "post 1");
    assert_applied(&store, stage_transition(&staged, 1));
    assert_applied(&store, merge(vote));
}
