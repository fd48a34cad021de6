//! The callbacks through which the module sends events to JavaScript.

use serde::Serialize;
use wasm_bindgen::prelude::*;

use crate::endpoint::EarlyHandle;
use crate::events::Event;
use crate::failure::Failure;
use crate::platform::to_js;

#[wasm_bindgen]
extern "C" {
    /// `EventHub` in `ts/owner/event_hub.ts`.
    #[wasm_bindgen(typescript_type = "object")]
    #[derive(Clone)]
    pub type Observer;

    #[wasm_bindgen(method)]
    fn progress(this: &Observer, event: JsValue);

    #[wasm_bindgen(method)]
    pub(crate) fn online(this: &Observer);

    /// Reports that the connection is lost, why, and when the next attempt begins.
    #[wasm_bindgen(method)]
    pub(crate) fn offline(this: &Observer, detail: &str, retry_in_ms: u32);

    /// Reports how many transitions were just stored.
    #[wasm_bindgen(method)]
    pub(crate) fn stored(this: &Observer, transitions: u32);

    /// Reports that the agent at `address` has shown the key with this thumbprint URI.
    #[wasm_bindgen(method)]
    pub(crate) fn key(this: &Observer, address: &str, thumbprint: &str);

    #[wasm_bindgen(method)]
    pub(crate) fn delivered(this: &Observer);

    /// Whether a view wants the next four calls. Each becomes the `ViewEvent` of its name.
    #[wasm_bindgen(method, getter, js_name = hasViews)]
    pub(crate) fn has_views(this: &Observer) -> bool;

    #[wasm_bindgen(method)]
    pub(crate) fn arrival(this: &Observer, address: &str, hash: &str, at_ms: f64);

    #[wasm_bindgen(method)]
    pub(crate) fn record(this: &Observer, address: &str, position: f64, lines: Option<&str>);

    #[wasm_bindgen(method)]
    pub(crate) fn delivery(this: &Observer, address: &str, id: &str, sequence: f64, author: &str, hash: &str);

    #[wasm_bindgen(method)]
    pub(crate) fn invited(this: &Observer, address: &str);

    /// Reports that a contact, a block or the set of topics that are read may have changed.
    #[wasm_bindgen(method, js_name = topicsChanged)]
    pub(crate) fn topics_changed(this: &Observer);

    /// Reports that the conversation at `address` has left the memory of a lazy engine.
    #[wasm_bindgen(method)]
    pub(crate) fn unloaded(this: &Observer, address: &str);

    /// Reports that a conversation is quarantined for a day: for this damage, or because its loads end in resets.
    #[wasm_bindgen(method)]
    pub(crate) fn quarantined(this: &Observer, address: &str, damage: Option<String>);

    /// Whether any logger wants [`Self::log_ignored`]. If not, junk costs no formatting.
    #[wasm_bindgen(method, js_name = logsIgnored)]
    pub(crate) fn logs_ignored(this: &Observer) -> bool;

    /// Logs why a message was ignored. It has no `conversation` if it came on the topic for invitations.
    #[wasm_bindgen(method, js_name = logIgnored)]
    pub(crate) fn log_ignored(this: &Observer, conversation: Option<&str>, sequence_id: &str, reason: &str);

    #[wasm_bindgen(method, js_name = logPublishFailure)]
    pub(crate) fn log_publish_failure(this: &Observer, reason: &str);

    #[wasm_bindgen(method, js_name = logFailure)]
    pub(crate) fn log_js_failure(this: &Observer, work: &str, failure: JsValue);

    #[wasm_bindgen(method)]
    fn opening(this: &Observer, progress: JsValue);

    /// Whether a page waits to show the store before its check has ended.
    #[wasm_bindgen(method, js_name = wantsEarlyReads)]
    pub(crate) fn wants_early_reads(this: &Observer) -> bool;

    /// Offers early reads of the agent's store. `posts` has each conversation's address with its number of posts.
    #[wasm_bindgen(method)]
    pub(crate) fn readable(
        this: &Observer,
        name: &str,
        posts: JsValue,
        database: JsValue,
        handle: EarlyHandle,
    );

    /// Like [`Self::next_task`], but also waits a bounded time for the early reads.
    #[wasm_bindgen(method, js_name = giveWay)]
    pub(crate) async fn give_way(this: &Observer);

    /// Yields to every task that is waiting, including network and storage events.
    #[wasm_bindgen(method, js_name = nextTask)]
    pub(crate) async fn next_task(this: &Observer);

    /// Logs why a start begins again, and verifies every signature.
    #[wasm_bindgen(method, js_name = logFullCheck)]
    pub(crate) fn log_full_check(this: &Observer, reason: &str);

    /// Reports the end of the endpoint, with the failure that ended it if there was one. Called once.
    #[wasm_bindgen(method)]
    pub(crate) fn closed(this: &Observer, failure: JsValue);
}

/// The current phase of opening an endpoint.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "phase", rename_all = "lowercase")]
pub(crate) enum Phase {
    /// Backing up the store and migrating it to the current layout.
    Migrating,
    /// Verifying the store: `done` of `total` certified records.
    Verifying { done: u64, total: u64 },
    /// Registering the name.
    Registering,
    /// Ready, but not connected yet.
    Connecting,
}

impl Observer {
    pub(crate) fn report_opening(&self, phase: Phase) {
        self.opening(to_js(&phase));
    }

    /// Logs a failure that no caller gets.
    pub(crate) fn log_failure(&self, work: &'static str, failure: Failure) {
        self.log_js_failure(work, failure.into());
    }

    pub(crate) fn emit(&self, event: &Event) {
        self.progress(to_js(event));
    }
}
