//! Writes one log line and updates the metrics for each request, when its response ends.
//!
//! This happens when the [`RequestRecorder`] is dropped. If no status was recorded, the client disconnected,
//! and the request counts as cancelled.

use std::{
    cell::{Cell, RefCell},
    rc::Rc,
};

use conclave_grpc_web::Code;
use conclave_operations::configuration::Settings;
use conclave_operations::telemetry::{
    CompletedRequest, Counters, Route, TraceId,
    request_log::{RequestIds, rejection_log_line},
};
use worker::console_log;

use crate::{bindings, call_metadata::CallMetadata, time::now_ms};

thread_local! {
    static COUNTERS: RefCell<Counters> = RefCell::default();
    static COUNTING_SINCE_SECONDS: Cell<Option<u64>> = const { Cell::new(None) };
}

/// Counts a successful or failed fetch of the JSON Web Key Set in the metrics.
pub(crate) fn count_key_set_fetch(is_fetched: bool) {
    COUNTERS.with_borrow_mut(|counters| counters.record_key_set_fetch(is_fetched));
}

/// Returns a snapshot of this process's counters.
pub(crate) fn counters() -> Counters {
    COUNTERS.with_borrow(Counters::clone)
}

/// Returns when this process started counting, in seconds since the Unix epoch.
pub(crate) fn counting_since_seconds() -> u64 {
    let since = COUNTING_SINCE_SECONDS.get().unwrap_or_else(|| now_ms() / 1_000);
    COUNTING_SINCE_SECONDS.set(Some(since));
    since
}

/// A shared counter of the bytes read from a request's body.
#[derive(Clone, Debug, Default)]
pub(crate) struct ReceivedBytesCounter(Rc<Cell<u64>>);

impl ReceivedBytesCounter {
    pub(crate) fn add(&self, bytes: usize) {
        self.0.set(self.0.get() + bytes as u64);
    }
}

/// Collects one request's data for the log and the metrics.
pub(crate) struct RequestRecorder {
    route: Route,
    request: RequestIds,
    /// The deployment's settings, or `None` if the configuration is invalid, which is logged separately.
    settings: Option<Rc<Settings>>,
    started_ms: u64,
    pub(crate) request_bytes: ReceivedBytesCounter,
    response_bytes: Cell<u64>,
    code: Cell<Option<Code>>,
    principal: RefCell<Option<String>>,
}

impl RequestRecorder {
    /// Returns the settings under which the request is served, or `None` if the configuration is invalid.
    pub(crate) fn settings(&self) -> Option<&Rc<Settings>> {
        self.settings.as_ref()
    }

    /// Starts recording a request.
    pub(crate) fn start(route: Route, head: &CallMetadata, settings: Option<Rc<Settings>>) -> Self {
        let started_ms = now_ms();
        counting_since_seconds();
        COUNTERS.with_borrow_mut(|counters| counters.record_started(route));
        Self {
            route,
            request: RequestIds {
                request_id: bindings::random_uuid(),
                trace_id: head
                    .header("traceparent")
                    .and_then(|value| TraceId::from_traceparent(&value)),
            },
            settings,
            started_ms,
            request_bytes: ReceivedBytesCounter::default(),
            response_bytes: Cell::new(0),
            code: Cell::new(None),
            principal: RefCell::new(None),
        }
    }

    /// Returns the id of this request, for the `x-request-id` header.
    pub(crate) fn request_id(&self) -> &str {
        &self.request.request_id
    }

    /// Records the name of the API key that authenticated the request.
    pub(crate) fn record_principal(&self, principal: String) {
        self.principal.replace(Some(principal));
    }

    /// Counts and logs a rejected credential.
    pub(crate) fn record_rejection(&self, reason: &'static str) {
        COUNTERS.with_borrow_mut(|counters| counters.record_rejection(reason));
        if let Some(settings) = self.settings_if_logging() {
            let line = rejection_log_line(&self.request, &settings.backend.identifier, reason);
            console_log!("{line}");
        }
    }

    /// Adds `bytes` to the size of the response body.
    pub(crate) fn record_sent(&self, bytes: usize) {
        self.response_bytes.set(self.response_bytes.get() + bytes as u64);
    }

    /// Records the request's final status.
    pub(crate) fn record_status(&self, code: Code) {
        self.code.set(Some(code));
    }

    fn settings_if_logging(&self) -> Option<&Settings> {
        self.settings
            .as_deref()
            .filter(|settings| settings.operations.request_logger && !self.route.is_health())
    }
}

impl Drop for RequestRecorder {
    fn drop(&mut self) {
        let completion = CompletedRequest {
            route: self.route,
            code: self.code.get().unwrap_or(Code::Cancelled),
            // Saturate, because the clock may have been set back.
            duration_ms: now_ms().saturating_sub(self.started_ms),
            request_bytes: self.request_bytes.0.get(),
            response_bytes: self.response_bytes.get(),
        };
        COUNTERS.with_borrow_mut(|counters| counters.record_handled(&completion));
        if let Some(settings) = self.settings_if_logging() {
            let principal = self.principal.borrow();
            let line = completion.log_line(&self.request, &settings.backend.identifier, principal.as_deref());
            console_log!("{line}");
        }
    }
}
