//! Tests of the store: its transitions, the stored form of its rows, and how it is opened.

mod conversations;
mod live_rows;
mod locks;
mod openings;
mod outbox;
mod reanchors;
mod records;
mod stored_forms;
mod transport;

use conclave_conversation::store::{
    CommitError, MemoryStore, Row, Transition, TransitionOutcome, TransitionRejection,
};
use conclave_conversation::test_support::sample_rows::certified_genesis;

fn apply(
    store: &MemoryStore,
    transition: impl Into<Transition>,
) -> Result<TransitionOutcome, TransitionRejection> {
    let before = store.snapshot();
    match store.apply(&[transition.into()]) {
        Ok(outcomes) => {
            if outcomes[0] == TransitionOutcome::Existing {
                assert_eq!(store.snapshot(), before, "what exists is not written again");
            }
            Ok(outcomes[0])
        }
        Err(CommitError::Rejected { index: 0, rejection }) => {
            assert_eq!(store.snapshot(), before, "what is refused changes nothing");
            Err(rejection)
        }
        Err(error) => panic!("{error}"),
    }
}

fn assert_applied(store: &MemoryStore, transition: impl Into<Transition>) {
    assert_eq!(apply(store, transition), Ok(TransitionOutcome::Applied));
}

fn is_conflict(result: Result<TransitionOutcome, TransitionRejection>) -> bool {
    matches!(result, Err(TransitionRejection::Conflict(_)))
}

fn is_invalid(result: Result<TransitionOutcome, TransitionRejection>) -> bool {
    matches!(result, Err(TransitionRejection::InvalidInput(_)))
}

/// Creates a store with one conversation and its certified GENESIS.
fn store() -> MemoryStore {
    let store = MemoryStore::new();
    for transition in certified_genesis() {
        assert_applied(&store, transition);
    }
    store
}

fn rows<R: Row>(store: &MemoryStore) -> Vec<R> {
    store.snapshot().rows().unwrap()
}
