//! Stores the time when the feeds were last read, and reports a gap to the engine if that was too long ago.

use std::rc::Rc;

use conclave_conversation::engine::{CacheInput, Input};
use conclave_conversation::store::Key;
use conclave_conversation::values::ConversationId;
use conclave_crypto::RouterInstanceId;
use wasm_bindgen::prelude::*;

use super::driver::{Driver, Message};
use super::handle::Handle;
use crate::failure::Failure;
use crate::platform::now_ms;

/// The store key of the time when the feeds were last read. The stored name is an older word.
pub(super) const LAST_READ: &str = "attendance";

#[wasm_bindgen]
impl Handle {
    /// Notes that a sweep has compared every topic with how far it was read. A lazy engine reads only a few topics itself.
    pub async fn swept(&self) -> Result<(), Failure> {
        self.with_driver(Driver::mark_feeds_read).await
    }
}

impl Driver {
    /// Handles a connection to the Router. Reports a gap in every conversation if the endpoint was offline beyond the
    /// retention period.
    pub(super) fn on_connected(&mut self, router_instance_id: RouterInstanceId) {
        let has_gap = self.gap_detector.find_gap(now_ms());
        let until_ms = self.gap_detector.gap_until_ms();
        self.handle(Input::Cache(CacheInput::Gap { until_ms }));
        self.handle(Input::RouterInstance { router_instance_id });
        if has_gap {
            let loaded: Vec<ConversationId> = self
                .engine
                .conversations()
                .map(|view| *view.membership.conversation_id())
                .collect();
            for conversation_id in loaded {
                self.handle(Input::FeedGap { conversation_id });
            }
        }
        // A lazy engine counts from its first connection, and then from each sweep.
        if has_gap || !self.engine.is_lazy() || !self.gap_detector.has_read() {
            self.mark_feeds_read();
        }
    }

    /// Records that the feeds have been read up to now.
    pub(super) fn mark_feeds_read(&mut self) {
        if !self.gap_detector.mark_read(now_ms()) {
            return;
        }
        let (store, inbox) = (Rc::clone(&self.store), self.inbox.clone());
        let saved = self.gap_detector.encode();
        self.scope.spawn(async move {
            if let Err(failure) = store.put_local(Key::new([LAST_READ]), saved).await {
                inbox.send(Message::Ended(failure.into()));
            }
        });
    }
}
