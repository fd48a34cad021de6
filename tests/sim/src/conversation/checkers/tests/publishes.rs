//! Tests the checkers for publish receipts and round-trip counts.

use conclave_conversation::store::{
    rows::NoticeRow,
    transition::{CompleteOutbound, PutPostNotice},
};

use super::*;
use crate::conversation::world::SECOND;

#[test]
fn checker_rejects_marking_an_outgoing_message_as_sent_before_the_router_accepts_it() {
    let mut history = empty_history(2);
    let outbound_id = MessageId::from_bytes([1; 16]);
    history.push(0, 0, Event::Ordered(outbound_id));
    history.add_durable(
        0,
        CompleteOutbound {
            conversation_id: conclave_conversation::values::ConversationId::from_bytes([1; 32]),
            outbound_sequence: 0,
            outbound_id,
        }
        .into(),
    );
    assert!(!rejects(receipts::check, &history));
    history.events.reverse();
    assert!(rejects(receipts::check, &history));
}

#[test]
fn checker_rejects_a_post_announced_late_or_costing_extra_round_trips_publishes_or_commits() {
    let is_rejected = |trips: u64, publishes, commits, shown_trips: u64| {
        let mut history = empty_history(2);
        let request = RequestId(1);
        history.trip_us = Some(SECOND);
        history.add_record(11, 0, Some(10));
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
        (1..commits).for_each(|_| history.push(0, 1, Event::Durable(Vec::new())));
        for (member, at_us) in [(0, 0), (1, shown_trips * SECOND)] {
            let notice = NoticeRow {
                conversation_id: CONVERSATION,
                notice_sequence: 0,
                author_agent_id: history.agents[0],
                post_id: post(11),
                canonical_intent: None,
                outbound_sequence: None,
                is_passed_over: false,
            };
            history.push(
                at_us,
                member,
                Event::Durable(vec![PutPostNotice { notice }.into()]),
            );
        }
        let result = Ok(SentPost {
            conversation_id: CONVERSATION,
            post_id: post(11),
            record_hash: record(11),
        });
        history.push(trips * SECOND, 0, Event::Sent { request, result });
        history.exact_until = history.events.len();
        rejects(trips::check, &history)
    };
    assert!(!is_rejected(3, 5, 5, 1));
    assert!(is_rejected(4, 5, 5, 1) && is_rejected(3, 6, 5, 1) && is_rejected(3, 5, 6, 1));
    assert!(is_rejected(3, 5, 5, 2));
}
