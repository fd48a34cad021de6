//! Tests the checkers of receipts and trips.

use conclave_conversation::store::transition::CompleteOutbound;

use super::*;
use crate::conversation::world::SECOND;

#[test]
fn a_message_is_completed_only_after_the_router_accepted_it() {
    let (mut history, outbound_id) = (quiet(2), MessageId::from_bytes([1; 16]));
    history.push(0, 0, Event::Ordered(outbound_id));
    history.makes_durable(
        0,
        CompleteOutbound {
            outbound_sequence: 0,
            outbound_id,
        }
        .into(),
    );
    assert!(!refuses(receipts::check, &history));
    history.events.reverse();
    assert!(refuses(receipts::check, &history));
}

#[test]
fn a_later_post_may_not_take_another_trip_publish_or_commit() {
    let is_refused = |trips: u64, publishes, commits| {
        let (mut history, request) = (quiet(2), RequestId(1));
        history.trip_us = Some(SECOND);
        history.knows(11, 0, Some(10));
        history.push(
            0,
            0,
            Event::Bound {
                request,
                post: post(11),
                text: String::new(),
            },
        );
        (0..publishes).for_each(|_| history.push(0, 0, Event::Published));
        (0..commits).for_each(|_| history.push(0, 1, Event::Durable(Vec::new())));
        let result = Ok(SentPost {
            conversation_id: CONVERSATION,
            post_id: post(11),
            record_hash: record(11),
        });
        history.push(trips * SECOND, 0, Event::Sent { request, result });
        history.exact_until = history.events.len();
        refuses(trips::check, &history)
    };
    assert!(!is_refused(3, 5, 5));
    assert!(is_refused(4, 5, 5) && is_refused(3, 6, 5) && is_refused(3, 5, 6));
}
