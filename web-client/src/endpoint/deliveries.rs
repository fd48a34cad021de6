//! Queues unacknowledged deliveries for the endpoint's single subscriber. Does no I/O.
//!
//! Deliveries arrive from the engine in commit order and stay until the host acknowledges them. A new subscriber starts
//! at the oldest, so it gets the backlog and then new deliveries, without gaps or duplicates.

use std::collections::VecDeque;
use std::task::{Poll, Waker};

use conclave_conversation::engine::Delivery;
use conclave_conversation::values::DeliveryToken;

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("messages are already being read: an endpoint has one subscriber")]
pub(crate) struct AlreadyListening;

/// Distinguishes a subscription from earlier ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct SubscriptionId(pub(crate) u32);

/// Unacknowledged deliveries and their reader.
#[derive(Debug, Default)]
pub(crate) struct Deliveries {
    /// Ascending by sequence.
    unacknowledged: VecDeque<Delivery>,
    reader: Option<Reader>,
    subscriptions: u32,
    is_closed: bool,
}

#[derive(Debug)]
struct Reader {
    id: SubscriptionId,
    /// The lowest sequence that has not been read yet.
    next: u64,
    waker: Option<Waker>,
}

impl Deliveries {
    /// Starts a subscription. Fails if one is already active.
    pub(crate) fn subscribe(&mut self) -> Result<SubscriptionId, AlreadyListening> {
        if self.reader.is_some() {
            return Err(AlreadyListening);
        }
        self.subscriptions = self.subscriptions.wrapping_add(1);
        let id = SubscriptionId(self.subscriptions);
        self.reader = Some(Reader {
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
        if let Some(delivery) = first_from(&self.unacknowledged, reader.next) {
            reader.next = delivery.delivery_sequence + 1;
            return Poll::Ready(Some(delivery.clone()));
        }
        if self.is_closed {
            return Poll::Ready(None);
        }
        reader.waker = Some(waker.clone());
        Poll::Pending
    }

    /// The oldest delivery with at least this sequence. The subscriber is not affected.
    pub(crate) fn peek(&self, from: u64) -> Option<Delivery> {
        first_from(&self.unacknowledged, from).cloned()
    }

    /// Queues another member's post and wakes the reader.
    pub(crate) fn add(&mut self, delivery: Delivery) {
        let sequence = delivery.delivery_sequence;
        // The engine delivers in ascending order, so any other delivery is a duplicate.
        if self
            .unacknowledged
            .back()
            .is_none_or(|last| last.delivery_sequence < sequence)
        {
            self.unacknowledged.push_back(delivery);
        }
        self.wake();
    }

    /// Removes a delivery that the host has acknowledged.
    pub(crate) fn acknowledged(&mut self, token: &DeliveryToken) {
        // Hosts acknowledge the oldest first, so this is quick however many wait.
        let mut deliveries = self.unacknowledged.iter();
        if let Some(place) = deliveries.position(|delivery| delivery.delivery_token == *token) {
            self.unacknowledged.remove(place);
        }
    }

    /// Marks the end of the deliveries. Queued deliveries can still be read.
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

fn first_from(deliveries: &VecDeque<Delivery>, sequence: u64) -> Option<&Delivery> {
    deliveries.get(deliveries.partition_point(|delivery| delivery.delivery_sequence < sequence))
}

#[cfg(test)]
#[path = "deliveries_tests.rs"]
mod tests;
