//! Reads and verifies a store before its endpoint starts, in short time slices (decision 0019).
//!
//! Signatures and votes take most of the time. `ts/owner/stored_evidence` verifies them, on other threads where it can, while this
//! code reads more rows and verifies the chain.

use conclave_conversation::engine::{Context, Engine, EvidenceBatch, Local, OpenError, Startup, Step};
use conclave_conversation::store::Snapshot;
use js_sys::Promise;
use wasm_bindgen_futures::JsFuture;

use crate::observer::{Observer, Phase};
use crate::platform::{BrowserRandomness, now_ms};
use crate::store::{HostStore, StoreFailure};

/// How long verification runs before it yields to the page. A frame is 16 ms.
const SLICE_MS: u64 = 6;

/// A batch of evidence that is being verified.
struct Delegated {
    rows: usize,
    is_valid: Promise,
}

/// A store's rows, not verified yet.
pub(super) struct Unverified {
    rows: Snapshot,
    batches: Vec<Delegated>,
}

impl Unverified {
    /// Reads all rows, and begins to verify the evidence among them.
    pub(super) async fn read(
        store: &HostStore,
        local: &Local,
        observer: &Observer,
    ) -> Result<Self, StoreFailure> {
        let mut batches = Vec::new();
        let rows = store
            .load(|page, memberships| {
                for EvidenceBatch { rows, bytes } in EvidenceBatch::split(page, memberships, &local.registry)
                {
                    let is_valid = observer.check_evidence(&bytes);
                    batches.push(Delegated { rows, is_valid });
                }
            })
            .await?;
        Ok(Self { rows, batches })
    }

    /// Verifies the rows in slices, so that a page that opens a long history keeps painting.
    pub(super) async fn verify(self, local: Local, observer: &Observer) -> Result<(Engine, Step), OpenError> {
        let mut startup = Startup::begin_delegating(local.clone(), &self.rows)?;
        let batch_count = self.batches.len() as u64;
        let mut batches = self.batches;
        batches.reverse();
        let mut slice_ends_ms = 0;
        loop {
            let (done, total) = startup.progress();
            // The chain does not run ahead of the evidence, so that the reported progress is true for both.
            let allowed = batch_count * (total - done) / total.max(1);
            if batches.len() as u64 > allowed
                && let Some(batch) = batches.pop()
            {
                if JsFuture::from(batch.is_valid)
                    .await
                    .is_ok_and(|verdict| verdict == true)
                {
                    startup.confirm_evidence(batch.rows);
                } else {
                    // A batch does not say which row is wrong. Verifying everything here finds it.
                    batches.clear();
                    startup = Startup::begin(local.clone(), &self.rows)?;
                }
                continue;
            }
            if now_ms() >= slice_ends_ms {
                observer.report_opening(Phase::Verifying { done, total });
                observer.next_task().await;
                slice_ends_ms = now_ms() + SLICE_MS;
            }
            if startup.advance()? {
                return startup.finish(Context {
                    now_ms: now_ms(),
                    randomness: &mut BrowserRandomness,
                });
            }
        }
    }
}
