//! Matches shard responses to the publishes that were sent over a session's connections.

use std::collections::BTreeMap;

use bytes::Bytes;
use futures_channel::oneshot;

/// The publishes that are awaiting a response from a shard. The transport limits how many can be in flight.
#[derive(Debug, Default)]
pub(super) struct PendingPublishes {
    waiting: BTreeMap<u64, oneshot::Sender<Bytes>>,
    last_id: u64,
}

impl PendingPublishes {
    /// Registers a new publish, and returns its id and a receiver for its response.
    pub(super) fn register(&mut self) -> (u64, oneshot::Receiver<Bytes>) {
        // Drop the publishes that have timed out.
        self.waiting.retain(|_, caller| !caller.is_canceled());
        let (sender, receiver) = oneshot::channel();
        self.last_id += 1;
        self.waiting.insert(self.last_id, sender);
        (self.last_id, receiver)
    }

    /// Passes a shard's response to the caller of publish `id`, unless that caller has stopped waiting.
    pub(super) fn respond(&mut self, id: u64, response: Bytes) {
        if let Some(caller) = self.waiting.remove(&id) {
            let _ = caller.send(response);
        }
    }

    /// Cancels all pending publishes, which notifies their callers that no response will arrive.
    pub(super) fn cancel_all(&mut self) {
        self.waiting.clear();
    }
}
