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

use conclave_conversation::store::{CommitError, MemoryStore, Outcome, Refusal, Row, Transition};
use conclave_conversation::test_support::sample_rows::certified_genesis;

fn apply(store: &MemoryStore, transition: impl Into<Transition>) -> Result<Outcome, Refusal> {
    let before = store.snapshot();
    match store.apply(&[transition.into()]) {
        Ok(outcomes) => {
            if outcomes[0] == Outcome::Existing {
                assert_eq!(store.snapshot(), before, "what exists is not written again");
            }
            Ok(outcomes[0])
        }
        Err(CommitError::Refused { index: 0, refusal }) => {
            assert_eq!(store.snapshot(), before, "what is refused changes nothing");
            Err(refusal)
        }
        Err(error) => panic!("{error}"),
    }
}

fn applied(store: &MemoryStore, transition: impl Into<Transition>) {
    assert_eq!(apply(store, transition), Ok(Outcome::Applied));
}

fn conflict(result: Result<Outcome, Refusal>) -> bool {
    matches!(result, Err(Refusal::Conflict(_)))
}

fn invalid(result: Result<Outcome, Refusal>) -> bool {
    matches!(result, Err(Refusal::InvalidInput(_)))
}

/// Creates a store with one conversation and its certified GENESIS.
fn store() -> MemoryStore {
    let store = MemoryStore::new();
    for transition in certified_genesis() {
        applied(&store, transition);
    }
    store
}

fn rows<R: Row>(store: &MemoryStore) -> Vec<R> {
    store.snapshot().rows().unwrap()
}
