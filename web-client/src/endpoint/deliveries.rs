//! Queues unacknowledged deliveries (other members' certified posts) for the endpoint's single subscriber.
//! Does no I/O.
//!
//! In a Durable Object, a queued delivery holds only ids, and `EndpointHandle` reads its message from the
//! store each time the host requests it.
//!
//! Deliveries arrive from the engine in commit order and stay queued until the host acknowledges them. A new
//! subscriber starts at the oldest, so it receives the backlog followed by new deliveries, without gaps or
//! duplicates.

use std::collections::vec_deque::{Iter, VecDeque};
use std::task::{Poll, Waker};

use conclave_conversation::engine::Delivery;
use conclave_conversation::values::{ConversationId, DeliveryToken};
use conclave_crypto::AgentId;

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("messages are already being read: an endpoint allows only one subscriber")]
pub(crate) struct AlreadySubscribedError;

/// Identifies a subscription to deliveries, to distinguish it from earlier ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct SubscriptionId(pub(crate) u32);

/// The queue of unacknowledged deliveries, and the subscriber that reads it.
#[derive(Debug, Default)]
pub(crate) struct DeliveryQueue {
    /// The queued deliveries, in ascending order of sequence number.
    unacknowledged: VecDeque<Delivery>,
    next_sequence: u64,
    reader: Option<Subscriber>,
    subscriptions: u32,
    is_closed: bool,
}

#[derive(Debug)]
struct Subscriber {
    id: SubscriptionId,
    /// The lowest delivery sequence number that the subscriber has not read yet.
    next: u64,
    waker: Option<Waker>,
}

impl DeliveryQueue {
    /// Starts a subscription. Fails if one is already active.
    pub(crate) fn subscribe(&mut self) -> Result<SubscriptionId, AlreadySubscribedError> {
        if self.reader.is_some() {
            return Err(AlreadySubscribedError);
        }
        self.subscriptions = self.subscriptions.wrapping_add(1);
        let id = SubscriptionId(self.subscriptions);
        self.reader = Some(Subscriber {
            id,
            next: 0,
            waker: None,
        });
        Ok(id)
    }

    /// Ends the subscription and wakes its reader.
    pub(crate) fn cancel(&mut self, id: SubscriptionId) {
        if let Some(reader) = self.reader.take_if(|reader| reader.id == id)
            && let Some(waker) = reader.waker
        {
            waker.wake();
        }
    }

    /// Polls for the next delivery. Returns `None` when the subscription has ended.
    pub(crate) fn poll_next(&mut self, id: SubscriptionId, waker: &Waker) -> Poll<Option<Delivery>> {
        let Some(reader) = self.reader.as_mut().filter(|reader| reader.id == id) else {
            return Poll::Ready(None);
        };
        if let Some(delivery) = iter_from(&self.unacknowledged, reader.next).next() {
            reader.next = delivery.delivery_sequence + 1;
            return Poll::Ready(Some(delivery.clone()));
        }
        if self.is_closed {
            return Poll::Ready(None);
        }
        reader.waker = Some(waker.clone());
        Poll::Pending
    }

    /// Returns the oldest queued delivery whose sequence number is at least `from`, without advancing the
    /// subscriber.
    pub(crate) fn peek(&self, from: u64) -> Option<Delivery> {
        iter_from(&self.unacknowledged, from).next().cloned()
    }

    /// Queues another member's post and wakes the reader.
    ///
    /// A conversation that is loaded late can produce deliveries with older sequence numbers. These are
    /// renumbered, because the reader would otherwise skip them.
    pub(crate) fn add(&mut self, mut delivery: Delivery) {
        let is_queued = |queued: &Delivery| queued.delivery_token == delivery.delivery_token;
        if delivery.delivery_sequence < self.next_sequence && self.unacknowledged.iter().any(is_queued) {
            return;
        }
        delivery.delivery_sequence = delivery.delivery_sequence.max(self.next_sequence);
        self.next_sequence = delivery.delivery_sequence + 1;
        self.unacknowledged.push_back(delivery);
        self.wake();
    }

    /// Returns whether any queued delivery is a post by `author`.
    pub(crate) fn has_delivery_from(&self, author: &AgentId) -> bool {
        self.unacknowledged
            .iter()
            .any(|delivery| delivery.author_agent_id == *author)
    }

    /// Removes a delivery that the host has acknowledged.
    pub(crate) fn remove_acknowledged(&mut self, token: &DeliveryToken) {
        // Hosts acknowledge oldest first, so this linear search is fast however long the queue is.
        let mut deliveries = self.unacknowledged.iter();
        if let Some(index) = deliveries.position(|delivery| delivery.delivery_token == *token) {
            self.unacknowledged.remove(index);
        }
    }

    /// Removes the queued deliveries of a deleted conversation.
    pub(crate) fn remove_conversation(&mut self, id: &ConversationId) {
        self.unacknowledged
            .retain(|delivery| delivery.conversation_id != *id);
    }

    /// Closes the queue, so that the subscription ends once it has read the remaining deliveries.
    pub(crate) fn close(&mut self) {
        self.is_closed = true;
        self.wake();
    }

    fn wake(&mut self) {
        if let Some(waker) = self.reader.as_mut().and_then(|reader| reader.waker.take()) {
            waker.wake();
        }
    }
}

fn iter_from(deliveries: &VecDeque<Delivery>, sequence: u64) -> Iter<'_, Delivery> {
    deliveries.range(deliveries.partition_point(|delivery| delivery.delivery_sequence < sequence)..)
}

#[cfg(test)]
#[path = "deliveries_tests.rs"]
mod tests;
