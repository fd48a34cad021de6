//! Reads and verifies a store before its endpoint starts, in short time slices (decision 0053). Start at `verify_store`.
//!
//! The certified records are read a page at a time, and each page is dropped when it is verified. For a long history, other
//! threads verify the records where the platform has them (`ts/endpoint/owner/stored_records`), and this code checks only their chain.

use std::collections::VecDeque;
use std::rc::Rc;

use conclave_conversation::engine::{Engine, Local, OpenError, RecordBatch, RecordChecker, Startup, Step};
use conclave_conversation::store::Key;
use conclave_crypto::WireVersions;
use futures_util::future::join;
use wasm_bindgen_futures::JsFuture;

use super::driver::context;
use crate::observer::{Observer, Phase};
use crate::platform::{BrowserRandomness, now_ms};
use crate::store::{HostStore, StoreFailure};

/// How long verification runs before it yields to the page. A frame is 16 ms.
const SLICE_MS: u64 = 6;

/// A history of fewer bytes is verified before other threads would be ready. These are about 470 short posts of two members.
const BYTES_BEFORE_THREADS: u64 = 256 * 1024;

/// The most batches that wait for another thread's verdict: six for each of eight threads.
const DELEGATED_MAX: usize = 48;

/// Why a store gives no engine.
#[derive(Debug, thiserror::Error)]
pub(super) enum Unverified {
    #[error(transparent)]
    Unreadable(#[from] StoreFailure),
    #[error(transparent)]
    Refused(#[from] OpenError),
}

/// Verifies every row of the store, and returns the engine with its first step. Where the database answers at once, the
/// engine is lazy, and verifies each conversation when it needs it.
pub(super) async fn verify_store(
    store: &Rc<HostStore>,
    local: Local,
    observer: &Observer,
) -> Result<(Engine, Step), Unverified> {
    if store.answers_at_once() {
        let source = Box::new(store.source()?);
        return Ok(Engine::open_lazy(local, source, context(&mut BrowserRandomness))?);
    }
    let rows = store.load().await?;
    let mut page = store.records_after(None).await?;
    let mut verification = Verification {
        startup: Startup::begin(local, &rows)?,
        observer,
        slice_ends_ms: 0,
        delegated: VecDeque::new(),
        checker: RecordChecker::default(),
    };
    let has_threads = verification.is_long(&page) && observer.start_checkers().await == true;
    while let Some((last, _)) = page.last() {
        // The database reads the next page meanwhile.
        let next = store.records_after(Some(last.clone()));
        let (next, taken) = join(next, verification.take_page(&page, has_threads)).await;
        taken?;
        page = next?;
    }
    Ok(verification.finish().await?)
}

/// A startup in progress.
struct Verification<'a> {
    startup: Startup<'a>,
    observer: &'a Observer,
    slice_ends_ms: u64,
    /// The batches that other threads have, oldest first, each with its verdict.
    delegated: VecDeque<(RecordBatch, JsFuture)>,
    checker: RecordChecker,
}

impl Verification<'_> {
    /// Estimates from the first page whether other threads are worth their start.
    fn is_long(&self, page: &[(Key, Vec<u8>)]) -> bool {
        let (_, total) = self.startup.progress();
        let bytes: usize = page.iter().map(|(_, row)| row.len()).sum();
        total.saturating_mul((bytes / page.len().max(1)) as u64) >= BYTES_BEFORE_THREADS
    }

    async fn take_page(&mut self, mut page: &[(Key, Vec<u8>)], has_threads: bool) -> Result<(), OpenError> {
        while let Some(((key, bytes), rest)) = page.split_first() {
            self.pause_if_due().await;
            if !has_threads {
                self.startup.verify_record(key, bytes)?;
                page = rest;
            } else if let Some(batch) = self.startup.delegate(&mut page)? {
                let verdict = self.observer.check_records(batch.bytes());
                self.delegated.push_back((batch, verdict.into()));
                self.confirm_down_to(DELEGATED_MAX - 1).await?;
            }
        }
        Ok(())
    }

    /// Waits for verdicts until at most `left` batches have none.
    async fn confirm_down_to(&mut self, left: usize) -> Result<(), OpenError> {
        while self.delegated.len() > left
            && let Some((batch, verdict)) = self.delegated.pop_front()
        {
            if !verdict.await.is_ok_and(|verdict| verdict == true) {
                // The thread has failed, or a row is wrong. Only a check here can tell, and name the row.
                self.checker.check(batch.bytes(), &WireVersions::history())?;
            }
            self.startup.confirm(batch);
            self.pause_if_due().await;
        }
        Ok(())
    }

    async fn finish(mut self) -> Result<(Engine, Step), OpenError> {
        self.confirm_down_to(0).await?;
        loop {
            self.pause_if_due().await;
            if self.startup.advance()? {
                return self.startup.finish(context(&mut BrowserRandomness));
            }
        }
    }

    /// Reports the progress and yields at the end of a slice, so that a page that opens a long history keeps painting.
    async fn pause_if_due(&mut self) {
        if now_ms() >= self.slice_ends_ms {
            let (done, total) = self.startup.progress();
            self.observer.report_opening(Phase::Verifying { done, total });
            self.observer.next_task().await;
            self.slice_ends_ms = now_ms() + SLICE_MS;
        }
    }
}
