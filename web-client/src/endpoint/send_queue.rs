//! Keeps sends in the order of their calls while the Registry is asked for their members' cards.
//!
//! The engine certifies a conversation's posts in the order it receives them, but lookups finish in any order. So a send joins
//! its destination's queue before it waits for anything, and the whole queue shares one lookup. A lookup that fails then fails
//! all of them, and leaves no gap. Other destinations do not wait.

use std::collections::HashMap;

use conclave_conversation::address::Destination;
use conclave_conversation::engine::SendError;
use conclave_conversation::engine::limits::UNFINISHED_SENDS_MAX;

/// A send's position in its destination's queue.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Position {
    /// The caller must look the members up, and then call [`SendQueue::take`].
    First,
    /// An earlier send is looking the members up.
    Behind,
}

/// The sends that wait for a lookup, by canonical address.
pub(super) struct SendQueue<T>(HashMap<String, Vec<T>>);

impl<T> SendQueue<T> {
    pub(super) fn new() -> Self {
        SendQueue(HashMap::default())
    }

    /// Queues a send. Fails when the destination has as many as the engine would accept.
    pub(super) fn push(&mut self, destination: &Destination, send: T) -> Result<Position, SendError> {
        let sends = self.0.entry(destination.canonical()).or_default();
        let position = match sends.len() {
            0 => Position::First,
            UNFINISHED_SENDS_MAX.. => return Err(SendError::TooManyUnfinished),
            _ => Position::Behind,
        };
        sends.push(send);
        Ok(position)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Removes a destination's sends, oldest first.
    pub(super) fn take(&mut self, destination: &Destination) -> Vec<T> {
        self.0.remove(&destination.canonical()).unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn to(address: &str) -> Destination {
        Destination::parse(address, &"alice".parse().unwrap()).unwrap()
    }

    #[test]
    fn every_spelling_of_an_address_shares_one_queue() {
        let mut queue = SendQueue::new();
        assert_eq!(queue.push(&to("group:bob,carol"), 1), Ok(Position::First));
        assert_eq!(queue.push(&to("agent:bob"), 2), Ok(Position::First));
        assert_eq!(queue.push(&to("group:carol,alice,bob"), 3), Ok(Position::Behind));
        assert_eq!(queue.take(&to("group:bob,carol")), [1, 3]);
        assert_eq!(queue.push(&to("group:bob,carol"), 4), Ok(Position::First));
    }

    #[test]
    fn a_full_queue_refuses_sends_to_its_own_destination_only() {
        let mut queue = SendQueue::new();
        let bob = to("agent:bob");
        for _ in 0..UNFINISHED_SENDS_MAX {
            queue.push(&bob, ()).unwrap();
        }
        assert_eq!(queue.push(&bob, ()), Err(SendError::TooManyUnfinished));
        assert_eq!(queue.push(&to("agent:carol"), ()), Ok(Position::First));
    }
}
