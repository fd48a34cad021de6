//! Keeps sends in call order while their members' agent cards are looked up in the Registry.
//!
//! The engine certifies a conversation's posts in the order it receives them, but lookups can finish in any
//! order. A send therefore joins its destination's queue before awaiting anything, and the whole queue shares
//! one lookup. If that lookup fails, every queued send fails, so no gap is left in the sequence. Sends to
//! other destinations are not held up.

use std::collections::HashMap;

use conclave_conversation::address::ParsedAddress;
use conclave_conversation::engine::SendError;
use conclave_conversation::engine::limits::UNFINISHED_SENDS_MAX;

/// A send's position in its destination's queue.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum QueuePosition {
    /// The send is first in its queue, so the caller must look up the members and then call
    /// [`SendQueue::take`].
    First,
    /// The send is queued behind an earlier one that is already looking up the members.
    Behind,
}

/// The sends that are waiting for an agent card lookup, grouped by canonical address.
pub(super) struct SendQueue<T>(HashMap<String, Vec<T>>);

impl<T> SendQueue<T> {
    pub(super) fn new() -> Self {
        SendQueue(HashMap::default())
    }

    /// Queues a send. Fails if the destination already has as many queued sends as the engine would accept.
    pub(super) fn push(&mut self, destination: &ParsedAddress, send: T) -> Result<QueuePosition, SendError> {
        let sends = self.0.entry(destination.canonical()).or_default();
        let position = match sends.len() {
            0 => QueuePosition::First,
            UNFINISHED_SENDS_MAX.. => return Err(SendError::TooManyUnfinished),
            _ => QueuePosition::Behind,
        };
        sends.push(send);
        Ok(position)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Removes and returns a destination's queued sends, oldest first.
    pub(super) fn take(&mut self, destination: &ParsedAddress) -> Vec<T> {
        self.0.remove(&destination.canonical()).unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn to(address: &str) -> ParsedAddress {
        ParsedAddress::parse(address, &"alice".parse().unwrap()).unwrap()
    }

    #[test]
    fn equivalent_addresses_share_one_send_queue() {
        let mut queue = SendQueue::new();
        assert_eq!(queue.push(&to("group:bob,carol"), 1), Ok(QueuePosition::First));
        assert_eq!(queue.push(&to("agent:bob"), 2), Ok(QueuePosition::First));
        assert_eq!(
            queue.push(&to("group:carol,alice,bob"), 3),
            Ok(QueuePosition::Behind)
        );
        assert_eq!(queue.take(&to("group:bob,carol")), [1, 3]);
        assert_eq!(queue.push(&to("group:bob,carol"), 4), Ok(QueuePosition::First));
    }

    #[test]
    fn a_full_queue_rejects_sends_without_affecting_other_destinations() {
        let mut queue = SendQueue::new();
        let bob = to("agent:bob");
        for _ in 0..UNFINISHED_SENDS_MAX {
            queue.push(&bob, ()).unwrap();
        }
        assert_eq!(queue.push(&bob, ()), Err(SendError::TooManyUnfinished));
        assert_eq!(queue.push(&to("agent:carol"), ()), Ok(QueuePosition::First));
    }
}
