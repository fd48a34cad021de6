//! Tests the store transitions that bind an identity, store a first post, and create or restart a
//! conversation.

use conclave_conversation::store::rows::*;
use conclave_conversation::store::transition::*;
use conclave_conversation::store::{MemoryStore, TransitionOutcome};
use conclave_conversation::test_support::sample_rows::*;

use super::{apply, assert_applied, is_conflict, is_invalid, rows};

#[test]
fn binding_an_identity_is_idempotent_and_a_different_identity_conflicts() {
    let store = MemoryStore::new();
    assert_applied(&store, identity(LOCAL));
    assert_eq!(apply(&store, identity(LOCAL)), Ok(TransitionOutcome::Existing));
    assert!(is_conflict(apply(&store, identity(OTHER))));
}

// CONV-G03
#[test]
fn a_first_post_creates_its_conversation_atomically_and_a_competing_genesis_conflicts() {
    let store = MemoryStore::new();
    let first = BindPostIntent {
        genesis_rows: Some(foundation("members")),
        intent: intent("post 1", 0),
    };
    assert!(is_invalid(apply(&store, first.clone())), "without an identity");
    assert_applied(&store, identity(LOCAL));
    let homeless = BindPostIntent {
        genesis_rows: None,
        ..first.clone()
    };
    assert!(is_invalid(apply(&store, homeless)), "without a foundation");
    assert_applied(&store, first.clone());
    let state: Vec<ConversationStateRow> = rows(&store);
    assert_eq!((state.len(), state[0].head_ordinal), (1, -1));
    assert_eq!(apply(&store, first.clone()), Ok(TransitionOutcome::Existing));
    let competing = BindPostIntent {
        genesis_rows: Some(foundation("others")),
        ..first.clone()
    };
    assert!(is_conflict(apply(&store, competing)));
    assert_eq!(rows::<MembershipRow>(&store).len(), 1);
    let mut changed = first;
    changed.intent.canonical_intent = "another content".to_owned();
    assert!(is_conflict(apply(&store, changed)));
    let foreign = PostIntentRow {
        author_agent_id: id(OTHER),
        ..intent("post 2", 1)
    };
    assert!(is_invalid(apply(
        &store,
        BindPostIntent {
            genesis_rows: None,
            intent: foreign
        }
    )));
}

// CONV-G04
#[test]
fn lock_genesis_is_idempotent_and_a_competing_genesis_conflicts() {
    let store = MemoryStore::new();
    assert_applied(&store, identity(LOCAL));
    let genesis = LockGenesis {
        genesis_rows: foundation("members"),
        lock: lock(None, "genesis"),
    };
    assert_applied(&store, genesis.clone());
    assert_eq!(apply(&store, genesis), Ok(TransitionOutcome::Existing));
    let competing = LockGenesis {
        genesis_rows: foundation("members"),
        lock: lock(None, "another"),
    };
    assert!(is_conflict(apply(&store, competing)));
    let elsewhere = LockGenesis {
        genesis_rows: foundation("others"),
        lock: lock(None, "genesis"),
    };
    assert!(is_conflict(apply(&store, elsewhere)));
    assert_eq!(rows::<ProposalLockRow>(&store), [lock(None, "genesis")]);
}

// CONV-G13
#[test]
fn replacing_the_genesis_anchor_keeps_pending_posts_and_fails_once_a_record_is_certified() {
    let restart = |anchor: &str| ReplaceGenesisAnchor {
        membership: foundation("members").membership,
        expected: foundation("members").anchor,
        anchor: AnchorRow {
            anchor_hash: id(anchor),
            canonical_anchor: format!("genesis {anchor}"),
            ..foundation("members").anchor
        },
    };
    let store = MemoryStore::new();
    assert_applied(&store, identity(LOCAL));
    assert_applied(
        &store,
        BindPostIntent {
            genesis_rows: Some(foundation("members")),
            intent: intent("post 0", 0),
        },
    );
    assert_applied(&store, lock_transition(None, "genesis"));
    let genesis = record(None, "genesis", LOCAL, "post 0");
    assert_applied(&store, stage_transition(&genesis, 0));
    for row in signatures_and_votes(&genesis, &[OTHER]) {
        assert_applied(
            &store,
            MergeEvidence {
                evidence: row,
                previous_record_hash: None,
            },
        );
    }
    assert_applied(&store, restart("anc_2"));
    assert_eq!(apply(&store, restart("anc_2")), Ok(TransitionOutcome::Existing));
    let anchors: Vec<AnchorRow> = rows(&store);
    assert_eq!((anchors.len(), anchors[0].anchor_hash), (1, id("anc_2")));
    assert_eq!(
        rows::<ConversationStateRow>(&store)[0].current_anchor_hash,
        id("anc_2")
    );
    assert_eq!(rows::<PostIntentRow>(&store), [intent("post 0", 0)]);
    let locks: Vec<ProposalLockRow> = rows(&store);
    let staged: Vec<StagedRecordRow> = rows(&store);
    let obligations: Vec<DisseminationObligationRow> = rows(&store);
    let evidence: Vec<EvidenceRow> = rows(&store);
    let counts = (locks.len(), staged.len(), obligations.len(), evidence.len());
    assert_eq!(counts, (0, 0, 0, 0));

    assert!(is_conflict(apply(&super::store(), restart("anc_2"))));
}
