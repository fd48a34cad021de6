//! Matches a shard's answers to the publishes that were sent on a session's connections.

use std::collections::BTreeMap;

use bytes::Bytes;
use futures_channel::oneshot;

/// The publishes that wait for an answer. The transport limits how many run at once.
#[derive(Debug, Default)]
pub(super) struct PendingPublishes {
    waiting: BTreeMap<u64, oneshot::Sender<Bytes>>,
    last_id: u64,
}

impl PendingPublishes {
    /// Returns the id of a new publish, and its future answer.
    pub(super) fn begin(&mut self) -> (u64, oneshot::Receiver<Bytes>) {
        // These have passed their deadline.
        self.waiting.retain(|_, caller| !caller.is_canceled());
        let (sender, receiver) = oneshot::channel();
        self.last_id += 1;
        self.waiting.insert(self.last_id, sender);
        (self.last_id, receiver)
    }

    /// Passes an answer to its caller, unless it comes too late.
    pub(super) fn answer(&mut self, id: u64, answer: Bytes) {
        if let Some(caller) = self.waiting.remove(&id) {
            let _ = caller.send(answer);
        }
    }

    /// Tells every caller that no answer will come.
    pub(super) fn abandon(&mut self) {
        self.waiting.clear();
    }
}
