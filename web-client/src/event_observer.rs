//! The callbacks through which the wasm module sends events to JavaScript.

use serde::Serialize;
use wasm_bindgen::prelude::*;

use crate::endpoint::EarlyReadHandle;
use crate::events::Event;
use crate::failure::Failure;
use crate::platform::to_js;

#[wasm_bindgen]
extern "C" {
    /// The JavaScript object that receives the endpoint's events: `EventHub` in `ts/owner/event_hub.ts`.
    #[wasm_bindgen(typescript_type = "object")]
    #[derive(Clone)]
    pub type Observer;

    #[wasm_bindgen(method, js_name = onEvent)]
    fn on_event(this: &Observer, event: JsValue) -> bool;

    #[wasm_bindgen(method, js_name = onOnline)]
    pub(crate) fn on_online(this: &Observer);

    /// Reports that the connection has been lost, with the reason and the delay until the next attempt.
    #[wasm_bindgen(method, js_name = onOffline)]
    pub(crate) fn on_offline(this: &Observer, detail: &str, retry_in_ms: u32);

    /// Reports how many transitions have just been committed.
    #[wasm_bindgen(method, js_name = onTransitionsCommitted)]
    pub(crate) fn on_transitions_committed(this: &Observer, transitions: u32);

    /// Reports that the agent at `address` has been seen with the key that has this thumbprint URI.
    #[wasm_bindgen(method, js_name = onAgentKeySeen)]
    pub(crate) fn on_agent_key_seen(this: &Observer, address: &str, thumbprint: &str);

    /// Reports a conversation's number of certified posts, when it is loaded and whenever a record is stored.
    #[wasm_bindgen(method, js_name = onHistoryLength)]
    pub(crate) fn on_history_length(this: &Observer, address: &str, posts: f64, has_grown: bool);

    #[wasm_bindgen(method, js_name = onDeliveriesAvailable)]
    pub(crate) fn on_deliveries_available(this: &Observer);

    /// Returns whether any conversation view is listening for `ViewEvent`s, which the observer's
    /// `on_arrival_stored`, `on_record_stored`, `on_delivery_stored` and `on_invited` methods emit.
    #[wasm_bindgen(method, getter, js_name = hasViews)]
    pub(crate) fn has_views(this: &Observer) -> bool;

    #[wasm_bindgen(method, js_name = onArrivalStored)]
    pub(crate) fn on_arrival_stored(this: &Observer, address: &str, hash: &str, at_ms: f64);

    #[wasm_bindgen(method, js_name = onRecordStored)]
    pub(crate) fn on_record_stored(this: &Observer, address: &str, position: f64, lines: Option<&str>);

    #[wasm_bindgen(method, js_name = onDeliveryStored)]
    pub(crate) fn on_delivery_stored(
        this: &Observer,
        address: &str,
        id: &str,
        sequence: f64,
        author: &str,
        hash: &str,
    );

    #[wasm_bindgen(method, js_name = onInvited)]
    pub(crate) fn on_invited(this: &Observer, address: &str);

    /// Reports that the contacts, the blocked agents or the set of subscribed topics may have changed.
    #[wasm_bindgen(method, js_name = topicsChanged)]
    pub(crate) fn topics_changed(this: &Observer);

    /// Reports that the conversation at `address` is no longer in memory, because a lazy engine has evicted
    /// it or it has been deleted.
    #[wasm_bindgen(method, js_name = onUnloaded)]
    pub(crate) fn on_unloaded(this: &Observer, address: &str);

    /// Reports that a conversation has been quarantined for a day, either because of `damage` or, if that is
    /// `None`, because loading it repeatedly resets the Durable Object.
    #[wasm_bindgen(method, js_name = onQuarantined)]
    pub(crate) fn on_quarantined(this: &Observer, address: &str, damage: Option<String>);

    /// Returns whether any logger would record [`Self::log_ignored`], so that the caller can avoid formatting
    /// log lines for junk messages.
    #[wasm_bindgen(method, js_name = logsIgnored)]
    pub(crate) fn logs_ignored(this: &Observer) -> bool;

    /// Logs why a message was ignored. `conversation` is `None` if the message arrived on the invitations
    /// topic.
    #[wasm_bindgen(method, js_name = logIgnored)]
    pub(crate) fn log_ignored(this: &Observer, conversation: Option<&str>, sequence_id: &str, reason: &str);

    #[wasm_bindgen(method, js_name = logPublishFailure)]
    pub(crate) fn log_publish_failure(this: &Observer, reason: &str);

    #[wasm_bindgen(method, js_name = logFailure)]
    pub(crate) fn log_js_failure(this: &Observer, work: &str, failure: JsValue);

    #[wasm_bindgen(method)]
    fn opening(this: &Observer, progress: JsValue);

    /// Returns whether a web page wants to show stored posts before the store's verification has finished.
    #[wasm_bindgen(method, js_name = wantsEarlyReads)]
    pub(crate) fn wants_early_reads(this: &Observer) -> bool;

    /// Offers a handle for reading the agent's store while it is still being verified. `posts` pairs each
    /// conversation's address with its number of posts.
    #[wasm_bindgen(method, js_name = onStoreReadable)]
    pub(crate) fn on_store_readable(
        this: &Observer,
        name: &str,
        posts: JsValue,
        database: JsValue,
        handle: EarlyReadHandle,
    );

    /// Like [`Self::next_task`], but also waits, for a bounded time, for any reads made through an
    /// `EarlyReadHandle` to finish.
    #[wasm_bindgen(method, js_name = yieldToReads)]
    pub(crate) async fn yield_to_reads(this: &Observer);

    /// Yields to the event loop, letting all pending tasks run, including network and storage events.
    #[wasm_bindgen(method, js_name = nextTask)]
    pub(crate) async fn next_task(this: &Observer);

    /// Logs why the store's verification is being restarted with a full check of every signature.
    #[wasm_bindgen(method, js_name = logFullCheck)]
    pub(crate) fn log_full_check(this: &Observer, reason: &str);

    /// Reports that the endpoint has ended, with the failure that caused it, if any. Called once.
    #[wasm_bindgen(method, js_name = onClosed)]
    pub(crate) fn on_closed(this: &Observer, failure: JsValue);
}

/// The current phase of opening an endpoint.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "phase", rename_all = "lowercase")]
pub(crate) enum OpenPhase {
    /// Backing up the store and migrating it to the current layout.
    Migrating,
    /// Verifying the store: `done` of `total` certified records.
    Verifying { done: u64, total: u64 },
    /// Registering the agent's name with the Registry.
    Registering,
    /// Ready, but not connected yet.
    Connecting,
}

impl Observer {
    pub(crate) fn report_opening(&self, phase: OpenPhase) {
        self.opening(to_js(&phase));
    }

    /// Logs a failure of background work, which has no caller to return it to.
    pub(crate) fn log_failure(&self, work: &'static str, failure: Failure) {
        self.log_js_failure(work, failure.into());
    }

    pub(crate) fn emit(&self, event: &Event) {
        self.try_emit(event);
    }

    /// Emits an event, or returns `false` if it is a post without content that the observer cannot fill in.
    pub(crate) fn try_emit(&self, event: &Event) -> bool {
        self.on_event(to_js(event))
    }
}
