use conclave_conversation::engine::DeliveredMessage;
use conclave_conversation::values::{ConversationId, PostIntentHash, RecordHash};

use super::*;

fn delivery(sequence: u64) -> Delivery {
    Delivery {
        delivery_token: token(sequence),
        delivery_sequence: sequence,
        conversation_id: ConversationId::from_bytes([1; 32]),
        record_hash: RecordHash::from_bytes([2; 32]),
        author_agent_id: conclave_crypto::AgentId::from_bytes([3; 16]),
        author_name: "bob".parse().expect("a name"),
        post_intent_hash: PostIntentHash::from_bytes([4; 32]),
        message: DeliveredMessage::Text(String::new()),
    }
}

fn token(sequence: u64) -> DeliveryToken {
    DeliveryToken::from_bytes([sequence as u8; 32])
}

/// Reads all ready deliveries and returns their sequence numbers.
fn read(deliveries: &mut DeliveryQueue, id: SubscriptionId) -> Vec<u64> {
    let mut sequences = Vec::new();
    while let Poll::Ready(Some(delivery)) = deliveries.poll_next(id, Waker::noop()) {
        sequences.push(delivery.delivery_sequence);
    }
    sequences
}

// CONV-M10
#[test]
fn a_late_subscriber_receives_the_backlog_then_new_deliveries_without_duplicates() {
    let mut deliveries = DeliveryQueue::default();
    deliveries.add(delivery(0));
    deliveries.add(delivery(1));
    let id = deliveries.subscribe().expect("the first");
    assert_eq!(read(&mut deliveries, id), [0, 1]);
    deliveries.add(delivery(2));
    assert_eq!(read(&mut deliveries, id), [2]);
    assert!(read(&mut deliveries, id).is_empty());
}

// CONV-M08
#[test]
fn a_second_subscription_is_rejected_until_the_first_is_cancelled() {
    let mut deliveries = DeliveryQueue::default();
    let first = deliveries.subscribe().expect("the first");
    assert_eq!(deliveries.subscribe(), Err(AlreadySubscribedError));
    deliveries.cancel(first);
    assert!(deliveries.subscribe().is_ok());
    assert_eq!(deliveries.poll_next(first, Waker::noop()), Poll::Ready(None));
}

// CONV-M05
#[test]
fn unacknowledged_deliveries_are_redelivered_to_a_new_subscriber() {
    let mut deliveries = DeliveryQueue::default();
    for sequence in 0..3 {
        deliveries.add(delivery(sequence));
    }
    let first = deliveries.subscribe().expect("the first");
    assert_eq!(read(&mut deliveries, first), [0, 1, 2]);
    deliveries.remove_acknowledged(&token(1));
    deliveries.cancel(first);
    let second = deliveries.subscribe().expect("the second");
    assert_eq!(read(&mut deliveries, second), [0, 2]);
}

#[test]
fn closing_the_queue_ends_the_subscription_after_the_remaining_deliveries() {
    let mut deliveries = DeliveryQueue::default();
    let id = deliveries.subscribe().expect("the first");
    deliveries.add(delivery(0));
    deliveries.close();
    assert_eq!(read(&mut deliveries, id), [0]);
    assert_eq!(deliveries.poll_next(id, Waker::noop()), Poll::Ready(None));
}

#[test]
fn cancelling_a_stale_subscription_does_not_affect_the_current_one() {
    let mut deliveries = DeliveryQueue::default();
    let first = deliveries.subscribe().expect("the first");
    deliveries.cancel(first);
    let second = deliveries.subscribe().expect("the second");
    deliveries.cancel(first);
    deliveries.add(delivery(0));
    assert_eq!(read(&mut deliveries, second), [0]);
}
