//! Runs the `store_suite` cases against a host's databases, and lets tests add a migration. Built only with
//! the `store-suite` feature, and never included in the published package.
//!
//! A failing case panics, which terminates this wasm instance. The panic message is written to the page's
//! console.

use std::cell::Cell;

use conclave_conversation::store::{
    CommitError, Key, RowRead, Snapshot, Table, Transition, TransitionOutcome,
};
use conclave_conversation::test_support::store_suite::{self, CASES, Store};
use wasm_bindgen::prelude::*;

use super::requests::RowChange;
use super::{HostStore, StoreFailure};
use crate::error_codes::Code;

#[wasm_bindgen]
extern "C" {
    #[wasm_bindgen(js_namespace = console, js_name = error)]
    fn say(message: &str);

    /// Simulates the disk filling up after the first row of the next batch. Provided by the test page.
    #[wasm_bindgen(js_name = fillDiskForNextBatch)]
    fn fill_disk_for_next_batch();
}

thread_local! {
    /// Counts the stores that this page has created, to give each a unique name.
    static MADE: Cell<u32> = const { Cell::new(0) };
    /// Whether a test has called [`act_as_next_release`].
    pub(super) static IS_NEXT_RELEASE: Cell<bool> = const { Cell::new(false) };
}

/// Makes this wasm instance behave like a future release, which migrates current stores to a made-up next
/// layout.
#[wasm_bindgen(js_name = actAsNextRelease)]
pub fn act_as_next_release() {
    IS_NEXT_RELEASE.set(true);
}

/// Returns the names of all cases in the store test suite.
#[wasm_bindgen(js_name = storeSuiteCases)]
#[must_use]
pub fn store_suite_cases() -> Vec<String> {
    CASES.iter().map(|&case| case.to_owned()).collect()
}

/// Runs one case of the store test suite. Returns `false` if no case has that name.
#[wasm_bindgen(js_name = runStoreSuiteCase)]
pub async fn run_store_suite_case(case: String) -> bool {
    std::panic::set_hook(Box::new(|panic| say(&panic.to_string())));
    store_suite::run::<HostStore>(&case).await
}

impl Store for HostStore {
    async fn fresh() -> Self {
        let number = MADE.get();
        MADE.set(number + 1);
        // Creating a store never calls the observer.
        let observer = JsValue::UNDEFINED.unchecked_into();
        let opened = HostStore::open(&format!("store {number} of a case"), &observer).await;
        opened.expect("a fresh store opens").0
    }

    async fn commit(&self, transitions: Vec<Transition>) -> Result<Vec<TransitionOutcome>, CommitError> {
        self.apply(transitions, Vec::new())
            .await
            .map_err(|failure| match failure {
                StoreFailure::Rejected { index, rejection } => CommitError::Rejected { index, rejection },
                StoreFailure::Fault {
                    code: Code::QuotaExceeded,
                    ..
                } => CommitError::Failed,
                fault => panic!("the store failed by itself: {fault}"),
            })
    }

    async fn read(&self, reads: Vec<RowRead>) -> Snapshot {
        HostStore::read(self, reads).await.expect("a store answers")
    }

    async fn snapshot(&self) -> Snapshot {
        let mut rows = self.load().await.expect("a store can be loaded");
        let mut after = None;
        loop {
            let page = self.records_after(after).await.expect("records can be read");
            let Some((last, _)) = page.last() else { return rows };
            after = Some(last.clone());
            for (key, bytes) in page {
                rows.insert(Table::CertifiedRecords, key, bytes);
            }
        }
    }

    async fn put(&self, rows: Vec<(Table, Key, Vec<u8>)>) {
        self.flush().await.expect("the journal is flushed");
        let puts = rows
            .into_iter()
            .map(|(table, key, bytes)| RowChange::Put(table.name(), key, bytes));
        let written = self
            .connection
            .write(&Table::ALL.map(Table::name), puts.collect())
            .await;
        written.expect("rows can be put there by hand");
        self.load().await.expect("a store can be loaded");
    }

    fn fail_next_commit(&self) {
        fill_disk_for_next_batch();
    }
}
