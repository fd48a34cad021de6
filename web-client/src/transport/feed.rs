//! Connects the endpoint to its subscription in `ts/owner/feed.ts`, which owns the streams, positions and
//! retries.

use std::cell::RefCell;
use std::collections::HashMap;

use conclave_conversation::engine::{Delivered, Feed, Unread};
use conclave_crypto::RouterInstanceId;
use wasm_bindgen::prelude::*;

use super::call::Transport;

#[wasm_bindgen]
extern "C" {
    /// The JavaScript side of the endpoint's subscription: `Feed` in `ts/owner/feed.ts`.
    pub(super) type JsFeed;

    #[wasm_bindgen(method)]
    fn watch(this: &JsFeed, topic: &[u8], after: u64, reading: u64);

    #[wasm_bindgen(method)]
    fn unwatch(this: &JsFeed, reading: u64);

    #[wasm_bindgen(method)]
    fn take(this: &JsFeed) -> Option<JsEnvelope>;

    #[wasm_bindgen(method)]
    fn peek(this: &JsFeed, reading: u64, after: u64) -> Option<JsEnvelope>;

    #[wasm_bindgen(method, catch)]
    async fn newest(this: &JsFeed, reading: u64) -> Result<JsValue, JsValue>;

    #[wasm_bindgen(method, js_name = isReadToHead)]
    fn is_read_to_head(this: &JsFeed, reading: u64) -> bool;

    #[wasm_bindgen(method, js_name = sawInstance)]
    fn saw_instance(this: &JsFeed, instance: &str);

    #[wasm_bindgen(method)]
    fn close(this: &JsFeed);

    /// An event from the subscription: `FeedEvent` in `ts/owner/feed.ts`. Its `kind` determines which other
    /// properties are present.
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

    /// An envelope received from the subscription: `FeedEnvelope` in `ts/owner/backlog.ts`.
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
    Refused { detail: String },
    /// The deployment has permanently rejected the credential, for example because another user has signed
    /// in.
    CredentialRefused { detail: String },
    /// New envelopes are available from [`Feeds::take`].
    Readable,
    /// A feed has a large backlog of missed envelopes to catch up on.
    Behind { reading: u64 },
}

/// The endpoint's subscription to all its feeds (its conversations and its invitations topic). Dropping it
/// closes the subscription.
pub(crate) struct Feeds {
    js: JsFeed,
    /// The event callback, kept alive for as long as JavaScript may call it.
    _listener: Closure<dyn FnMut(JsEvent)>,
    /// The watched feeds, each mapped to its reading number: the engine's id for the current subscription to
    /// that feed.
    readings: RefCell<HashMap<Feed, u64>>,
    /// The watched feeds by reading number: the inverse of `readings`.
    feeds: RefCell<HashMap<u64, Feed>>,
}

impl Feeds {
    /// Opens the subscription. `on_event` is never called re-entrantly from a method of this type.
    pub(crate) fn open(transport: &Transport, on_event: impl Fn(FeedEvent) + 'static) -> Self {
        let listener = Closure::new(move |event: JsEvent| on_event(parse(&event)));
        Feeds {
            js: transport.open_feed(&listener),
            _listener: listener,
            readings: RefCell::default(),
            feeds: RefCell::default(),
        }
    }

    /// Starts reading a feed from just after the position `after`. A feed that is already being watched keeps
    /// its current position.
    pub(crate) fn watch(&self, feed: Feed, topic: &[u8], after: u64, reading: u64) {
        if self.readings.borrow_mut().insert(feed, reading).is_none() {
            self.feeds.borrow_mut().insert(reading, feed);
            self.js.watch(topic, after, reading);
        }
    }

    /// Stops reading a feed.
    pub(crate) fn unwatch(&self, feed: Feed) {
        if let Some(reading) = self.readings.borrow_mut().remove(&feed) {
            self.feeds.borrow_mut().remove(&reading);
            self.js.unwatch(reading);
        }
    }

    /// Removes and returns the next received envelope, serving the feeds round-robin.
    pub(crate) fn take(&self) -> Option<Box<Delivered>> {
        std::iter::from_fn(|| self.js.take()).find_map(|js| self.delivered(&js).map(Box::new))
    }

    /// Returns the feed that has this reading number (the engine's id for a subscription to it), or `None` if
    /// it is no longer watched.
    pub(crate) fn feed_of(&self, reading: u64) -> Option<Feed> {
        self.feeds.borrow().get(&reading).copied()
    }

    /// Fetches the newest envelopes of a feed, oldest first. They are not consumed, so [`take`](Self::take)
    /// still returns them later.
    pub(crate) async fn newest(&self, reading: u64) -> Result<Vec<Delivered>, JsValue> {
        let envelopes: js_sys::Array = self.js.newest(reading).await?.unchecked_into();
        let delivered = |js: JsValue| self.delivered(js.unchecked_ref());
        Ok(envelopes.iter().filter_map(delivered).collect())
    }

    fn delivered(&self, js: &JsEnvelope) -> Option<Delivered> {
        let reading = js.reading();
        Some(Delivered {
            feed: self.feed_of(reading)?,
            reading,
            data: js.payload(),
            position: js.sequence_id(),
            router_instance_id: js.instance().parse().ok()?,
            stored_ms: js.stored_ms() as u64,
            router_ms: js.server_ns() / 1_000_000,
        })
    }

    /// Returns whether a feed is caught up: the connection is up, and every envelope that was on the topic at
    /// subscription time or has arrived since has been taken.
    pub(crate) fn is_read_to_head(&self, reading: u64) -> bool {
        self.js.is_read_to_head(reading)
    }

    /// Reconnects if the open stream is connected to a Router instance other than `instance`.
    pub(crate) fn saw_instance(&self, instance: RouterInstanceId) {
        self.js.saw_instance(&instance.to_string());
    }
}

impl Unread for Feeds {
    fn after(&self, reading: u64, position: u64) -> Option<Delivered> {
        self.delivered(&self.js.peek(reading, position)?)
    }
}

impl Drop for Feeds {
    fn drop(&mut self) {
        self.js.close();
    }
}

fn parse(event: &JsEvent) -> FeedEvent {
    match event.kind().as_str() {
        "refused" => FeedEvent::Refused {
            detail: event.detail(),
        },
        "credential-refused" => FeedEvent::CredentialRefused {
            detail: event.detail(),
        },
        "offline" => FeedEvent::Offline {
            detail: event.detail(),
            retry_in_ms: event.retry_in_ms(),
        },
        "readable" => FeedEvent::Readable,
        "behind" => FeedEvent::Behind {
            reading: event.reading(),
        },
        _ => match event.instance().parse() {
            Ok(router_instance_id) => FeedEvent::Online { router_instance_id },
            Err(_) => FeedEvent::Refused {
                detail: "the deployment's Router instance id is malformed".to_owned(),
            },
        },
    }
}
