//! Connects the endpoint to its subscription in `ts/owner/topic_feed.ts`, which owns the streams, positions
//! and retries.

use std::cell::RefCell;
use std::collections::HashMap;

use conclave_conversation::engine::{DeliveredEnvelope, Feed, UnreadEnvelopes};
use conclave_crypto::RouterInstanceId;
use wasm_bindgen::prelude::*;

use super::call::Transport;

#[wasm_bindgen]
extern "C" {
    /// The JavaScript side of the endpoint's subscription: `TopicFeed` in `ts/owner/topic_feed.ts`.
    pub(super) type JsFeed;

    #[wasm_bindgen(method)]
    fn watch(this: &JsFeed, topic: &[u8], after: u64, reader_id: u64);

    #[wasm_bindgen(method)]
    fn unwatch(this: &JsFeed, reader_id: u64);

    #[wasm_bindgen(method)]
    fn take(this: &JsFeed) -> Option<JsEnvelope>;

    #[wasm_bindgen(method)]
    fn peek(this: &JsFeed, reader_id: u64, after: u64) -> Option<JsEnvelope>;

    #[wasm_bindgen(method, catch)]
    async fn newest(this: &JsFeed, reader_id: u64) -> Result<JsValue, JsValue>;

    #[wasm_bindgen(method, js_name = isReadToHead)]
    fn is_read_to_head(this: &JsFeed, reader_id: u64) -> bool;

    #[wasm_bindgen(method, js_name = sawInstance)]
    fn saw_instance(this: &JsFeed, instance: &str);

    #[wasm_bindgen(method)]
    fn close(this: &JsFeed);

    /// An event from the subscription: `FeedEvent` in `ts/owner/topic_feed.ts`. Its `kind` determines which
    /// other properties are present.
    pub(super) type JsEvent;

    #[wasm_bindgen(method, getter)]
    fn kind(this: &JsEvent) -> String;

    #[wasm_bindgen(method, getter)]
    fn instance(this: &JsEvent) -> String;

    #[wasm_bindgen(method, getter)]
    fn detail(this: &JsEvent) -> String;

    #[wasm_bindgen(method, getter, js_name = retryInMs)]
    fn retry_in_ms(this: &JsEvent) -> u32;

    #[wasm_bindgen(method, getter)]
    fn reading(this: &JsEvent) -> u64;

    /// An envelope received from the subscription: `FeedEnvelope` in `ts/owner/envelope_backlog.ts`.
    type JsEnvelope;

    #[wasm_bindgen(method, getter)]
    fn instance(this: &JsEnvelope) -> String;

    #[wasm_bindgen(method, getter)]
    fn reading(this: &JsEnvelope) -> u64;

    #[wasm_bindgen(method, getter, js_name = sequenceId)]
    fn sequence_id(this: &JsEnvelope) -> u64;

    #[wasm_bindgen(method, getter, js_name = serverNs)]
    fn server_ns(this: &JsEnvelope) -> u64;

    #[wasm_bindgen(method, getter, js_name = storedMs)]
    fn stored_ms(this: &JsEnvelope) -> f64;

    #[wasm_bindgen(method, getter)]
    fn payload(this: &JsEnvelope) -> Vec<u8>;
}

/// An event from the endpoint's subscription.
#[derive(Debug)]
pub(crate) enum FeedEvent {
    /// The subscription has connected to this Router instance.
    Online { router_instance_id: RouterInstanceId },
    /// Several connection attempts have failed. The subscription keeps retrying.
    Offline { detail: String, retry_in_ms: u32 },
    /// The deployment rejected the subscription, which has ended.
    Rejected { detail: String },
    /// The deployment has permanently rejected the credential, for example because another user has signed
    /// in.
    CredentialRejected { detail: String },
    /// New envelopes are available from [`FeedSubscription::take`].
    Readable,
    /// A feed has a large backlog of missed envelopes to catch up on.
    Behind { reader_id: u64 },
}

/// The endpoint's subscription to all its feeds (its conversations and its invitations topic). Dropping it
/// closes the subscription.
pub(crate) struct FeedSubscription {
    js: JsFeed,
    /// The event callback, kept alive for as long as JavaScript may call it.
    _listener: Closure<dyn FnMut(JsEvent)>,
    /// The watched feeds, each mapped to its reading number: the engine's id for the current subscription to
    /// that feed.
    reader_ids: RefCell<HashMap<Feed, u64>>,
    /// The watched feeds by reading number: the inverse of `reader_ids`.
    feeds: RefCell<HashMap<u64, Feed>>,
}

impl FeedSubscription {
    /// Opens the subscription. `on_event` is never called re-entrantly from a method of this type.
    pub(crate) fn open(transport: &Transport, on_event: impl Fn(FeedEvent) + 'static) -> Self {
        let listener = Closure::new(move |event: JsEvent| on_event(parse_event(&event)));
        FeedSubscription {
            js: transport.open_feed(&listener),
            _listener: listener,
            reader_ids: RefCell::default(),
            feeds: RefCell::default(),
        }
    }

    /// Starts reading a feed from just after the position `after`. A feed that is already being watched keeps
    /// its current position.
    pub(crate) fn watch(&self, feed: Feed, topic: &[u8], after: u64, reader_id: u64) {
        if self.reader_ids.borrow_mut().insert(feed, reader_id).is_none() {
            self.feeds.borrow_mut().insert(reader_id, feed);
            self.js.watch(topic, after, reader_id);
        }
    }

    /// Stops reading a feed.
    pub(crate) fn unwatch(&self, feed: Feed) {
        if let Some(reader_id) = self.reader_ids.borrow_mut().remove(&feed) {
            self.feeds.borrow_mut().remove(&reader_id);
            self.js.unwatch(reader_id);
        }
    }

    /// Removes and returns the next received envelope, serving the feeds round-robin.
    pub(crate) fn take(&self) -> Option<Box<DeliveredEnvelope>> {
        std::iter::from_fn(|| self.js.take()).find_map(|js| self.to_delivered(&js).map(Box::new))
    }

    /// Returns the feed that has this reading number (the engine's id for a subscription to it), or `None` if
    /// it is no longer watched.
    pub(crate) fn feed_for_reader(&self, reader_id: u64) -> Option<Feed> {
        self.feeds.borrow().get(&reader_id).copied()
    }

    /// Fetches the newest envelopes of a feed, oldest first. They are not consumed, so [`take`](Self::take)
    /// still returns them later.
    pub(crate) async fn fetch_newest(&self, reader_id: u64) -> Result<Vec<DeliveredEnvelope>, JsValue> {
        let envelopes: js_sys::Array = self.js.newest(reader_id).await?.unchecked_into();
        let delivered = |js: JsValue| self.to_delivered(js.unchecked_ref());
        Ok(envelopes.iter().filter_map(delivered).collect())
    }

    fn to_delivered(&self, js: &JsEnvelope) -> Option<DeliveredEnvelope> {
        let reader_id = js.reading();
        Some(DeliveredEnvelope {
            feed: self.feed_for_reader(reader_id)?,
            reader_id,
            data: js.payload(),
            position: js.sequence_id(),
            router_instance_id: js.instance().parse().ok()?,
            stored_ms: js.stored_ms() as u64,
            router_ms: js.server_ns() / 1_000_000,
        })
    }

    /// Returns whether a feed is caught up: the connection is up, and every envelope that was on the topic at
    /// subscription time or has arrived since has been taken.
    pub(crate) fn is_caught_up(&self, reader_id: u64) -> bool {
        self.js.is_read_to_head(reader_id)
    }

    /// Reconnects if the open stream is connected to a Router instance other than `instance`.
    pub(crate) fn on_router_instance(&self, instance: RouterInstanceId) {
        self.js.saw_instance(&instance.to_string());
    }
}

impl UnreadEnvelopes for FeedSubscription {
    fn peek_after(&self, reader_id: u64, position: u64) -> Option<DeliveredEnvelope> {
        self.to_delivered(&self.js.peek(reader_id, position)?)
    }
}

impl Drop for FeedSubscription {
    fn drop(&mut self) {
        self.js.close();
    }
}

fn parse_event(event: &JsEvent) -> FeedEvent {
    match event.kind().as_str() {
        "refused" => FeedEvent::Rejected {
            detail: event.detail(),
        },
        "credential-refused" => FeedEvent::CredentialRejected {
            detail: event.detail(),
        },
        "offline" => FeedEvent::Offline {
            detail: event.detail(),
            retry_in_ms: event.retry_in_ms(),
        },
        "readable" => FeedEvent::Readable,
        "behind" => FeedEvent::Behind {
            reader_id: event.reading(),
        },
        _ => match event.instance().parse() {
            Ok(router_instance_id) => FeedEvent::Online { router_instance_id },
            Err(_) => FeedEvent::Rejected {
                detail: "the deployment's Router instance id is malformed".to_owned(),
            },
        },
    }
}
