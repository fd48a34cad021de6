//! Reads and verifies a store before its endpoint starts, in short time slices (decision 0085). Start at
//! `verify_store`.
//!
//! The certified records are read a page at a time, and each page is dropped once it has been verified.

use std::rc::Rc;

use conclave_conversation::engine::{
    EarlyHistoryReaderBuilder, Engine, EngineStep, LocalAgent, OpenError, StartupVerifier,
};
use conclave_conversation::store::{Key, Snapshot};
use futures_util::future::join;

use super::driver::engine_context;
use super::reads_during_verification::EarlyReadState;
use crate::event_observer::{Observer, OpenPhase};
use crate::platform::{BrowserRandomness, now_ms};
use crate::store::{HostStore, StoreFailure};

/// How long verification runs before yielding to the event loop. For comparison, a frame lasts 16 ms.
const SLICE_MS: u64 = 6;

/// The reason why an engine could not be started from a store.
#[derive(Debug, thiserror::Error)]
pub(super) enum VerifyError {
    #[error(transparent)]
    Unreadable(#[from] StoreFailure),
    #[error(transparent)]
    Rejected(#[from] OpenError),
}

/// Verifies every row of the store, and returns the engine with its first step. If the database supports
/// synchronous reads, returns a lazy engine instead, which verifies each conversation when it loads it.
pub(super) async fn verify_store(
    store: &Rc<HostStore>,
    mut local: LocalAgent,
    observer: &Observer,
) -> Result<(Engine, EngineStep), VerifyError> {
    if store.supports_sync_reads() {
        let source = Box::new(store.open_sync_source()?);
        return Ok(Engine::open_lazy(
            local,
            source,
            engine_context(&mut BrowserRandomness),
        )?);
    }
    let rows = store.load().await?;
    let _early = offer_early_reads(store, &rows, &local, observer).await;
    loop {
        let error = match StoreVerification::run(store, &rows, local.clone(), observer).await {
            Err(VerifyError::Rejected(error)) => error,
            outcome => return outcome,
        };
        local = StartupVerifier::fallback_config(local, &error).ok_or_else(|| error.clone())?;
        observer.log_full_check(&error.to_string());
    }
}

/// Lets the web page read posts during verification, until the returned value is dropped (decision 0085).
/// Returns `None` on any error, leaving the full verification to report it.
async fn offer_early_reads(
    store: &Rc<HostStore>,
    rows: &Snapshot,
    local: &LocalAgent,
    observer: &Observer,
) -> Option<Rc<EarlyReadState>> {
    if local.verify_all || !observer.wants_early_reads() {
        return None;
    }
    StartupVerifier::start(local.clone(), rows).ok()?;
    let mut start = EarlyHistoryReaderBuilder::start(local.clone(), rows).ok()?;
    let mut slicer = TimeSlicer::new(observer);
    while !start.advance().ok()? {
        slicer.yield_if_due(|| ()).await;
    }
    EarlyReadState::offer_to_observer(start.finish().ok()?, store, &local.card, observer)
}

/// Splits long-running work into time slices, so that a web page keeps rendering while it opens a long
/// history.
struct TimeSlicer<'a> {
    observer: &'a Observer,
    ends_ms: u64,
}

impl<'a> TimeSlicer<'a> {
    fn new(observer: &'a Observer) -> Self {
        TimeSlicer { observer, ends_ms: 0 }
    }

    /// Calls `report` and yields to the event loop if the current time slice has expired.
    async fn yield_if_due(&mut self, report: impl FnOnce()) {
        if now_ms() >= self.ends_ms {
            report();
            self.observer.yield_to_reads().await;
            self.ends_ms = now_ms() + SLICE_MS;
        }
    }
}

/// A store verification in progress.
struct StoreVerification<'a> {
    startup: StartupVerifier<'a>,
    observer: &'a Observer,
    slicer: TimeSlicer<'a>,
}

impl<'a> StoreVerification<'a> {
    /// Verifies `store`, and returns the engine with its first step. `rows` contains the store's rows except
    /// the certified records, which are read here a page at a time.
    async fn run(
        store: &HostStore,
        rows: &'a Snapshot,
        local: LocalAgent,
        observer: &'a Observer,
    ) -> Result<(Engine, EngineStep), VerifyError> {
        let mut verification = StoreVerification {
            startup: StartupVerifier::start(local, rows)?,
            observer,
            slicer: TimeSlicer::new(observer),
        };
        let mut page = store.records_after(None).await?;
        while let Some((last, _)) = page.last() {
            // Prefetch the next page while this one is being verified.
            let next = store.records_after(Some(last.clone()));
            let (next, taken) = join(next, verification.verify_page(&page)).await;
            taken?;
            page = next?;
        }
        Ok(verification.finish().await?)
    }

    async fn verify_page(&mut self, page: &[(Key, Vec<u8>)]) -> Result<(), OpenError> {
        for (key, bytes) in page {
            self.yield_if_due().await;
            self.startup.verify_record(key, bytes)?;
        }
        Ok(())
    }

    async fn finish(mut self) -> Result<(Engine, EngineStep), OpenError> {
        loop {
            self.yield_if_due().await;
            if self.startup.advance()? {
                return self.startup.finish(engine_context(&mut BrowserRandomness));
            }
        }
    }

    async fn yield_if_due(&mut self) {
        let (done, total) = self.startup.progress();
        let report = || self.observer.report_opening(OpenPhase::Verifying { done, total });
        self.slicer.yield_if_due(report).await;
    }
}
