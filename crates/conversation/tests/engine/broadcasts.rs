//! Tests an endpoint under load from its own posts: one post to many contacts, and many posts to one contact
//! (decision 0032).

use conclave_conversation::engine::limits::PROPOSAL_SLOTS_MAX;
use conclave_conversation::engine::timing::{
    DELIVERY_WAIT_MS, PROPOSAL_SLOT_MS_MAX, RESEND_POSTPONED_MS_MAX,
};
use conclave_conversation::engine::{Engine, RequestId, SendError};
use conclave_conversation::membership::Membership;

use super::bundles::world_with_proposal_in_flight;
use super::world::World;

const CONTACTS: usize = PROPOSAL_SLOTS_MAX + 4;

/// Sets up a world in which member 0 has started a direct conversation with every other member.
fn world_with_contacts() -> (World, Vec<Membership>) {
    let mut world = World::new(1 + CONTACTS);
    let pairs: Vec<_> = (1..=CONTACTS)
        .map(|other| world.membership(&[0, other]))
        .collect();
    for pair in &pairs {
        assert!(world.post(0, pair, "hello"));
    }
    world.run_until_idle();
    (world, pairs)
}

fn broadcast(world: &mut World, pairs: &[Membership]) -> Vec<RequestId> {
    pairs.iter().map(|pair| world.send(0, pair, "news")).collect()
}

/// Lets one member publish and read until it is idle.
fn run_until_idle(world: &mut World, member: usize) {
    while world.transmit_one(member) || world.deliver_one(member) {}
}

/// Advances the clock by `duration_ms`, firing timers as they fall due. Nothing is published or read.
fn advance_clock(world: &mut World, duration_ms: u64) {
    let until_ms = world.now_ms + duration_ms;
    let is_due = |world: &World| {
        let mut timers = world.members.iter().flat_map(|member| member.timers.values());
        timers.any(|at_ms| *at_ms <= until_ms)
    };
    while is_due(world) {
        world.fire_next_timer();
    }
    world.now_ms = until_ms;
}

/// Returns the indices in `pairs` of the conversations in which member 0 has a publish in flight.
fn publishing_conversations(world: &World, pairs: &[Membership]) -> Vec<usize> {
    let index = |id| {
        pairs
            .iter()
            .position(|pair| pair.conversation_id() == id)
            .unwrap()
    };
    let transmits = world.members[0].transmits.iter();
    transmits
        .map(|transmit| index(&transmit.conversation_id))
        .collect()
}

#[test]
fn a_broadcast_limits_concurrent_proposals_and_starts_the_next_when_one_is_read_back() {
    let (mut world, pairs) = world_with_contacts();
    broadcast(&mut world, &pairs);
    assert_eq!(
        publishing_conversations(&world, &pairs),
        Vec::from_iter(0..PROPOSAL_SLOTS_MAX)
    );
    while world.transmit_one(0) {}
    assert_eq!(
        publishing_conversations(&world, &pairs),
        [0; 0],
        "a receipt frees no slot"
    );
    while world.members[0].transmits.is_empty() {
        assert!(world.deliver_one(0));
    }
    assert_eq!(
        publishing_conversations(&world, &pairs),
        [0, PROPOSAL_SLOTS_MAX],
        "a signature, and the next proposal"
    );
}

#[test]
fn proposals_to_offline_members_do_not_block_the_rest_of_a_broadcast() {
    let (mut world, pairs) = world_with_contacts();
    for absent in 1..CONTACTS {
        world.crash(absent);
    }
    let requests = broadcast(&mut world, &pairs);
    // `settle` does not advance the clock, so no slot in the window of concurrent proposals is freed by a
    // timeout.
    world.settle();
    assert!(world.members[0].sent[&requests[CONTACTS - 1]].is_ok());
}

#[test]
fn a_proposal_that_is_not_read_back_releases_its_slot_after_a_timeout() {
    let (mut world, pairs) = world_with_contacts();
    broadcast(&mut world, &pairs);
    while world.transmit_one(0) {}
    advance_clock(&mut world, PROPOSAL_SLOT_MS_MAX);
    assert_eq!(
        publishing_conversations(&world, &pairs),
        Vec::from_iter(PROPOSAL_SLOTS_MAX..CONTACTS)
    );
}

#[test]
fn signing_another_members_post_does_not_need_a_proposal_slot() {
    let (mut world, pairs) = world_with_contacts();
    world.send(CONTACTS, &pairs[CONTACTS - 1], "I was first");
    world.transmit_one(CONTACTS);
    broadcast(&mut world, &pairs);
    while world.deliver_one(0) {}
    assert_eq!(
        publishing_conversations(&world, &pairs)[PROPOSAL_SLOTS_MAX..],
        [CONTACTS - 1]
    );
}

#[test]
fn a_vote_bundled_with_the_next_proposal_does_not_wait_for_a_proposal_slot() {
    let (mut world, pairs) = world_with_contacts();
    world.send(0, &pairs[0], "first");
    world.send(0, &pairs[0], "second");
    run_until_idle(&mut world, 0);
    run_until_idle(&mut world, 1);
    broadcast(&mut world, &pairs[1..]);
    // One batch certifies the first post, and proposes the second.
    while let Some(input) = world.take_unread(0) {
        let step = world.call_engine(0, |engine, context| engine.handle(input, context));
        world.commit(0, step);
    }
    let step = world.call_engine(0, Engine::start_publishes);
    world.commit(0, step);
    assert_eq!(
        publishing_conversations(&world, &pairs)[PROPOSAL_SLOTS_MAX..],
        [0]
    );
}

#[test]
fn a_broadcast_is_not_resent_when_contacts_respond_slowly_one_after_another() {
    let (mut world, pairs) = world_with_contacts();
    let requests = broadcast(&mut world, &pairs);
    run_until_idle(&mut world, 0);
    for contact in 1..=CONTACTS {
        advance_clock(&mut world, 80);
        run_until_idle(&mut world, contact);
        run_until_idle(&mut world, 0);
    }
    world.run_until_idle();
    for (pair, request) in pairs.iter().zip(requests) {
        assert!(world.members[0].sent[&request].is_ok());
        assert_eq!(
            world.count_messages(pair, "proposal"),
            2,
            "the greeting and the news"
        );
    }
}

#[test]
fn sends_waiting_for_a_proposal_slot_time_out_when_the_router_is_unresponsive() {
    let (mut world, pairs) = world_with_contacts();
    let requests = broadcast(&mut world, &pairs);
    advance_clock(&mut world, DELIVERY_WAIT_MS + PROPOSAL_SLOT_MS_MAX);
    for request in requests {
        let result = &world.members[0].sent[&request];
        assert!(matches!(result, Err(SendError::DeliveryPending { .. })));
    }
}

#[test]
fn a_post_rechecks_which_conversations_to_read_only_twice_even_with_many_conversations() {
    let (mut world, pairs) = world_with_contacts();
    for author in [0, 1] {
        let before = world.engine(0).work_counters().read_evaluations;
        assert!(world.post(author, &pairs[0], "more"));
        assert_eq!(
            world.engine(0).work_counters().read_evaluations - before,
            2,
            "one when locked, one when certified"
        );
    }
}

#[test]
fn unread_envelopes_postpone_a_resend_for_a_limited_time() {
    let (mut world, _) = world_with_proposal_in_flight(2);
    world.members[0].sees_unread = true;
    world.transmit_one(0);
    advance_clock(&mut world, RESEND_POSTPONED_MS_MAX - 1);
    assert!(world.members[0].transmits.is_empty());
    advance_clock(&mut world, 1);
    assert_eq!(world.members[0].transmits.len(), 1);
}

/// Queues many posts to one member, then runs `rounds` rounds in which each of the author's publishes takes
/// one second.
fn run_with_slow_publishes(rounds: u64) -> (World, Vec<RequestId>) {
    let mut world = World::new(2);
    let pair = world.everyone();
    let requests = (0..12).map(|_| world.send(0, &pair, "one of many")).collect();
    for _ in 0..rounds {
        advance_clock(&mut world, 1_000);
        world.transmit_one(0);
        run_until_idle(&mut world, 1);
        while world.deliver_one(0) {}
    }
    (world, requests)
}

// CONV-H11
#[test]
fn a_queued_send_does_not_time_out_while_the_router_keeps_confirming_publishes() {
    let (mut world, requests) = run_with_slow_publishes(DELIVERY_WAIT_MS / 1_000 + 2);
    assert!(!world.members[0].sent.contains_key(&requests[11]));
    world.settle();
    assert!(
        requests
            .iter()
            .all(|request| world.members[0].sent[request].is_ok())
    );
}

// CONV-H11
#[test]
fn a_queued_send_times_out_ten_seconds_after_the_first_unconfirmed_publish() {
    let (mut world, requests) = run_with_slow_publishes(3);
    advance_clock(&mut world, DELIVERY_WAIT_MS - 1);
    assert!(!world.members[0].sent.contains_key(&requests[11]));
    advance_clock(&mut world, 1);
    let result = &world.members[0].sent[&requests[11]];
    assert!(matches!(result, Err(SendError::DeliveryPending { .. })));
}
