//! The conformance tests that every store must pass: atomic commits, key order and large reads.
//!
//! This crate's tests run them in memory, and `tests/browser/store_suite.test.mjs` runs them against
//! IndexedDB. All stores share the code for the transition rules, so `tests/store` checks those rules only
//! once.

use super::sample_rows::*;
use crate::store::rows::CertifiedRecordRow;
use crate::store::transition::EnqueueRecordCopy;
use crate::store::{
    CommitError, Key, Row, RowRead, Snapshot, Table, Transition, TransitionOutcome, TransitionRejection,
};
use crate::values::ConversationId;

/// The store operations that the conformance tests need.
pub trait Store: Sized {
    /// Creates an empty store.
    fn fresh() -> impl Future<Output = Self>;

    /// Commits a batch.
    fn commit(
        &self,
        transitions: Vec<Transition>,
    ) -> impl Future<Output = Result<Vec<TransitionOutcome>, CommitError>>;

    /// Performs the reads on one consistent state of the store.
    fn read(&self, reads: Vec<RowRead>) -> impl Future<Output = Snapshot>;

    /// Copies all rows.
    fn snapshot(&self) -> impl Future<Output = Snapshot>;

    /// Writes rows directly, bypassing the transitions.
    fn put(&self, rows: Vec<(Table, Key, Vec<u8>)>) -> impl Future<Output = ()>;

    /// Makes the next commit fail, as on a full disk.
    fn fail_next_commit(&self);
}

macro_rules! suite {
    ($($case:ident,)+) => {
        /// The names of all test cases in the suite.
        pub const CASES: &[&str] = &[$(stringify!($case)),+];

        /// Runs one case on fresh stores. Returns false if no case has that name.
        ///
        /// # Panics
        /// If the store fails the case.
        pub async fn run<S: Store>(case: &str) -> bool {
            match case {
                $(stringify!($case) => $case::<S>().await,)+
                _ => return false,
            }
            true
        }

        #[cfg(test)]
        mod in_memory {
            $(#[test]
            fn $case() {
                super::memory::run(super::$case::<crate::store::MemoryStore>());
            })+
        }
    };
}

suite! {
    a_batch_is_committed_whole_or_not_at_all_and_each_transition_sees_those_before_it,
    a_commit_that_fails_writes_nothing_and_the_same_batch_can_be_committed_after_it,
    a_row_that_this_crate_did_not_write_is_corruption_and_not_a_rejection,
    a_read_and_a_copy_show_the_latest_commit,
    a_prefix_answers_with_every_row_below_it_and_with_no_neighbour,
    a_copy_of_everything_holds_every_row_of_a_large_table_once,
}

async fn store<S: Store>() -> S {
    let store = S::fresh().await;
    assert_eq!(
        store.commit(certified_genesis()).await.unwrap(),
        [TransitionOutcome::Applied; 4]
    );
    store
}

fn batch() -> Vec<Transition> {
    let a = record(HEAD, "a", OTHER, "post 1");
    vec![
        lock_transition(HEAD, "a").into(),
        stage_transition(&a, 1).into(),
        EnqueueRecordCopy {
            record_hash: a.record_hash,
            outbound: outbound(0),
        }
        .into(),
        enqueue_transition(1).into(),
    ]
}

pub(crate) async fn a_batch_is_committed_whole_or_not_at_all_and_each_transition_sees_those_before_it<
    S: Store,
>() {
    let store = store::<S>().await;
    let before = store.snapshot().await;
    let mut spoilt = batch();
    spoilt.push(lock_transition(HEAD, "b").into());
    assert!(matches!(
        store.commit(spoilt).await,
        Err(CommitError::Rejected { index: 4, .. })
    ));
    assert_eq!(store.snapshot().await, before);
    assert_eq!(
        store.commit(batch()).await.unwrap(),
        [TransitionOutcome::Applied; 4]
    );
    assert_eq!(
        store.commit(batch()).await.unwrap(),
        [TransitionOutcome::Existing; 4]
    );
}

// CONV-N03
pub(crate) async fn a_commit_that_fails_writes_nothing_and_the_same_batch_can_be_committed_after_it<
    S: Store,
>() {
    let store = store::<S>().await;
    let before = store.snapshot().await;
    store.fail_next_commit();
    assert_eq!(store.commit(batch()).await, Err(CommitError::Failed));
    assert_eq!(store.snapshot().await, before);
    assert_eq!(
        store.commit(batch()).await.unwrap(),
        [TransitionOutcome::Applied; 4]
    );
}

pub(crate) async fn a_row_that_this_crate_did_not_write_is_corruption_and_not_a_rejection<S: Store>() {
    let store = store::<S>().await;
    let key = Key::single(id::<ConversationId>(CONVERSATION));
    let row = (Table::ConversationState, key, b"{\"head\":1}".to_vec());
    store.put(vec![row]).await;
    let before = store.snapshot().await;
    let result = store.commit(vec![lock_transition(HEAD, "a").into()]).await;
    assert!(matches!(
        result,
        Err(CommitError::Rejected {
            index: 0,
            rejection: TransitionRejection::Corrupt(_)
        })
    ));
    assert_eq!(store.snapshot().await, before);
}

pub(crate) async fn a_read_and_a_copy_show_the_latest_commit<S: Store>() {
    let store = store::<S>().await;
    let mut transitions = batch();
    transitions.push(late_vote("genesis", 0, OTHER).into());
    store.commit(transitions).await.unwrap();
    let locked = lock(HEAD, "a");
    let record = CertifiedRecordRow::key_for(id(CONVERSATION), 0);
    let reads = vec![
        RowRead::Row(Table::ProposalLocks, locked.key()),
        RowRead::Row(Table::CertifiedRecords, record.clone()),
    ];
    for rows in [store.read(reads).await, store.snapshot().await] {
        assert_eq!(rows.row(&locked.key()), Ok(Some(locked.clone())));
        let row: CertifiedRecordRow = rows.row(&record).unwrap().unwrap();
        assert_eq!(row.packed.votes.len(), 3);
    }
}

/// Creates a store with a row at each of these keys.
async fn store_with_keys<S: Store>(table: Table, keys: &[Key]) -> S {
    let store = S::fresh().await;
    let rows = keys
        .iter()
        .map(|key| (table, key.clone(), key.to_string().into_bytes()));
    store.put(rows.collect()).await;
    store
}

pub(crate) async fn a_prefix_answers_with_every_row_below_it_and_with_no_neighbour<S: Store>() {
    let below = [
        Key::new(["b"]).with(2_u64),
        Key::new(["b"]).with(10_u64),
        Key::new(["b"]).with(""),
        Key::new(["b"]).with("\u{1F600}"),
        Key::new(["b"]).with("\u{FF01}"),
    ];
    let beside = [
        Key::new(["a"]).with("b"),
        Key::new(["ba"]).with(1_u64),
        Key::new(["c"]),
    ];
    let keys = [&below[..], &beside[..]].concat();
    let store = store_with_keys::<S>(Table::CertifiedRecords, &keys).await;
    let read = RowRead::Prefix(Table::CertifiedRecords, Key::new(["b"]));
    let found = store.read(vec![read]).await;
    assert_eq!(
        found.keys(Table::CertifiedRecords).collect::<Vec<_>>(),
        below.each_ref()
    );
    let row = RowRead::Row(Table::CertifiedRecords, below[1].clone());
    let other_table = RowRead::Prefix(Table::Anchors, Key::new(["b"]));
    let found = store.read(vec![row, other_table]).await;
    assert_eq!(
        found.bytes(Table::CertifiedRecords, &below[1]),
        Some(&b"b/10"[..])
    );
    assert_eq!(found.keys(Table::CertifiedRecords).count(), 1);
    assert_eq!(found.keys(Table::Anchors).count(), 0);
}

pub(crate) async fn a_copy_of_everything_holds_every_row_of_a_large_table_once<S: Store>() {
    let keys: Vec<Key> = (0_u64..1300).map(|number| Key::new(["x"]).with(number)).collect();
    for table in [Table::StagedRecords, Table::CertifiedRecords] {
        let snapshot = store_with_keys::<S>(table, &keys).await.snapshot().await;
        assert_eq!(
            snapshot.keys(table).collect::<Vec<_>>(),
            keys.iter().collect::<Vec<_>>()
        );
        assert_eq!(snapshot.bytes(table, &keys[1299]), Some(&b"x/1299"[..]));
    }
}

#[cfg(test)]
mod memory {
    use std::pin::pin;
    use std::task::{Context, Poll, Waker};

    use super::*;
    use crate::store::{Failpoint, MemoryStore};

    impl Store for MemoryStore {
        async fn fresh() -> Self {
            MemoryStore::new()
        }

        async fn commit(&self, transitions: Vec<Transition>) -> Result<Vec<TransitionOutcome>, CommitError> {
            self.apply(&transitions)
        }

        async fn read(&self, reads: Vec<RowRead>) -> Snapshot {
            MemoryStore::read(self, &reads)
        }

        async fn snapshot(&self) -> Snapshot {
            MemoryStore::snapshot(self)
        }

        async fn put(&self, rows: Vec<(Table, Key, Vec<u8>)>) {
            self.put_raw_rows(rows);
        }

        fn fail_next_commit(&self) {
            self.set_failpoint(Failpoint::NextCommit);
        }
    }

    /// Runs a test case to completion with a single poll, which is enough because the in-memory store never
    /// waits.
    pub(crate) fn run(case: impl Future<Output = ()>) {
        let polled = pin!(case).poll(&mut Context::from_waker(Waker::noop()));
        assert_eq!(polled, Poll::Ready(()));
    }
}
