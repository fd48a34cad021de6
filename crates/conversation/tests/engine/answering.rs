//! Tests the responses to catch-up requests, and their limits.

use conclave_conversation::engine::limits::RESPONSES_PENDING_PER_MEMBER_MAX;
use conclave_conversation::engine::{ConversationStatus, IgnoreReason};
use conclave_conversation::values::{CatchUpItem, MembershipHash};

use super::scenario::{inject, outbound, pages, request, status, world_with_lagging_member};
use super::world::World;

// CONV-I02, CONV-I03
#[test]
fn catch_up_pages_return_records_and_reanchors_in_order_and_set_has_more() {
    let (mut world, everyone) = world_with_lagging_member(4, 2);
    world.crash(3);
    world.restart_router(1);
    world.settle();
    assert_eq!(status(&world, 0, &everyone), ConversationStatus::Recovered);
    let before = pages(&world, &everyone, 0).len();
    world.open(3);
    world.attach(3);
    world.settle();
    let pages = pages(&world, &everyone, 0).split_off(before);
    let shown: Vec<_> = pages
        .iter()
        .map(|page| {
            (
                matches!(page.item, CatchUpItem::CertifiedRecord(_)),
                page.has_more,
            )
        })
        .collect();
    assert_eq!(shown, [(true, true), (false, false)]);
    assert_eq!(
        pages[0].request.known_anchor_hash,
        pages[1].request.known_anchor_hash
    );
    assert_ne!(
        pages[0].request.known_record_hash,
        pages[1].request.known_record_hash
    );
    assert_eq!(status(&world, 3, &everyone), ConversationStatus::Recovered);
    world.check_invariants(&everyone);
}

// CONV-I01
#[test]
fn a_catch_up_request_without_a_known_record_returns_the_genesis() {
    let (mut world, everyone) = world_with_lagging_member(4, 2);
    let asked = request(&world, &everyone, 3, false);
    inject(&mut world, &everyone, 3, asked);
    world.settle();
    let page = pages(&world, &everyone, 0).pop().unwrap();
    let CatchUpItem::CertifiedRecord(record) = &page.item else {
        panic!("a record")
    };
    assert_eq!(
        record.action_certified_record.record_hash,
        world.chain(0, &everyone)[0]
    );
    assert!(page.has_more);
}

// CONV-I15, CONV-F14
#[test]
fn catch_up_answers_incomplete_for_an_unknown_record_and_ignores_invalid_requests() {
    let (mut world, everyone) = world_with_lagging_member(3, 2);
    let asked = request(&world, &everyone, 0, true);
    let mut elsewhere = asked.clone();
    elsewhere.known_record_hash = Some(conclave_conversation::values::RecordHash::from_bytes([7; 32]));
    inject(&mut world, &everyone, 0, elsewhere);
    world.settle();
    assert_eq!(
        world.count_messages(&everyone, "incomplete"),
        2,
        "from each other member"
    );
    let responses = world.count_messages(&everyone, "incomplete") + world.count_messages(&everyone, "page");
    // A member does not respond to a request sent on another member's behalf, a request for another
    // membership, or its own request.
    inject(&mut world, &everyone, 1, asked.clone());
    let mut foreign = asked.clone();
    foreign.membership_hash = MembershipHash::from_bytes([1; 32]);
    inject(&mut world, &everyone, 0, foreign);
    world.settle();
    assert_eq!(
        world.count_messages(&everyone, "incomplete") + world.count_messages(&everyone, "page"),
        responses
    );
    assert!(world.members[0].ignored.contains(&IgnoreReason::OwnRequest));
    assert!(world.members.iter().all(|member| member.fatal.is_none()));
}

#[test]
fn pending_catch_up_responses_are_limited_per_member() {
    let (mut world, everyone) = world_with_lagging_member(3, 1);
    world.members[0].online = false;
    let mut asked = request(&world, &everyone, 1, true);
    world.members[0].online = true;
    for number in 0..40 {
        asked.known_record_hash = Some(conclave_conversation::values::RecordHash::from_bytes(
            [number; 32],
        ));
        inject(&mut world, &everyone, 1, asked.clone());
    }
    while world.deliver_one(0) {}
    assert!(outbound(&world, 0).len() <= RESPONSES_PENDING_PER_MEMBER_MAX);
    assert!(world.members[0].ignored.contains(&IgnoreReason::TooManyResponses));
    world.settle();
    assert_eq!(outbound(&world, 0).len(), 0);
}

// CONV-I06
#[test]
fn two_recovering_members_answer_each_others_catch_up_requests() {
    let mut world = World::new(2);
    let pair = world.everyone();
    world.send(0, &pair, "hello");
    world.settle();
    for member in [0, 1] {
        world.lose_unread(member, &pair);
    }
    // The simulated feed gap drops only earlier messages, so the catch-up messages that the members send now
    // are delivered.
    world.settle();
    for member in [0, 1] {
        assert_eq!(status(&world, member, &pair), ConversationStatus::Recovered);
    }
}
