//! Tests how messages are bundled into one publish, which receipts complete a publish, and when a proposal is
//! resent (decision 0032).

use conclave_conversation::engine::limits::{BUNDLE_MESSAGES_MAX, SHARING_MESSAGE_BYTES_MAX};
use conclave_conversation::engine::timing::{BATCH_DELAY_MS, RESEND_RTTS, RTT_MS_MAX, SEND_ATTEMPTS_MAX};
use conclave_conversation::engine::{
    FatalError, Input, PublishAttempt, RouterFault, SendMode, SendOutcome, TimerId,
};
use conclave_conversation::membership::Membership;
use conclave_conversation::store::rows::OutboundRow;

use super::world::World;

/// Sets up a conversation with one certified post, in which member 0 has three messages in flight: the head
/// record, its next proposal and the post notice for that proposal.
pub(crate) fn world_with_proposal_in_flight(members: usize) -> (World, Membership) {
    let mut world = World::new(members);
    let everyone = world.everyone();
    assert!(world.post(0, &everyone, "first"));
    world.send(0, &everyone, "second");
    assert_eq!(in_flight_sizes(&world, 0), [3]);
    (world, everyone)
}

/// Returns the number of messages in each of `member`'s in-flight publishes.
pub(crate) fn in_flight_sizes(world: &World, member: usize) -> Vec<usize> {
    world.members[member]
        .transmits
        .iter()
        .map(|transmit| transmit.messages.len())
        .collect()
}

fn outbound(world: &World) -> Vec<OutboundRow> {
    world.members[0].store.snapshot().rows().unwrap()
}

fn assert_certifies(mut world: World, everyone: &Membership) {
    world.run_until_idle();
    assert_eq!(world.members[0].fatal, None);
    assert_eq!(world.chain(1, everyone).len(), 2);
    assert_eq!(
        world.count_messages(everyone, "proposal"),
        2,
        "no resend was needed"
    );
    assert_eq!(outbound(&world), []);
    world.check_invariants(everyone);
}

// CONV-H01, CONV-H10
#[test]
fn outbox_rows_of_a_bundle_are_marked_attempted_before_sending_and_removed_together() {
    let (mut world, everyone) = world_with_proposal_in_flight(2);
    let attempted: Vec<_> = outbound(&world).iter().map(|row| row.attempted).collect();
    assert_eq!(attempted, [true; 3]);
    world.transmit_one(0);
    assert_eq!(outbound(&world), []);
    assert!(
        world
            .message_kinds(&everyone)
            .ends_with(&[(0, "head"), (0, "proposal"), (0, "notice")])
    );
}

// CONV-H04
#[test]
fn a_receipt_with_the_wrong_digest_for_its_position_in_the_bundle_is_fatal() {
    let (mut world, _) = world_with_proposal_in_flight(2);
    let sent = world.respond(0, |sent| SendOutcome::Accepted {
        router_instance_id: sent.expected_router_instance_id,
        digests: vec![sent.messages[0].digest(); 3],
    });
    let outbound_id = sent.messages[1].message_id();
    let what = RouterFault::OtherDigest;
    assert_eq!(
        world.members[0].fatal,
        Some(FatalError::RouterContract { outbound_id, what })
    );
    assert_eq!(outbound(&world).len(), 3);
}

// API-284, CONV-H09
#[test]
fn a_rejected_bundle_is_split_and_only_the_rejection_of_a_single_message_is_fatal() {
    let (mut world, _) = world_with_proposal_in_flight(2);
    let rejected = world.respond(0, |_| SendOutcome::MessageInvalid);
    assert_eq!(
        world.respond(0, PublishAttempt::accepted_outcome).messages,
        rejected.messages[..1]
    );
    assert_eq!(world.members[0].fatal, None);
    assert_eq!(
        world.respond(0, |_| SendOutcome::MessageInvalid).messages,
        rejected.messages[1..2]
    );
    assert!(world.members[0].fatal.is_some());
}

#[test]
fn a_bundle_is_retried_unchanged_after_transport_failures_and_split_at_the_retry_limit() {
    let (mut world, everyone) = world_with_proposal_in_flight(2);
    let first = world.members[0].transmits[0].clone();
    for _ in 0..SEND_ATTEMPTS_MAX {
        assert_eq!(
            world.respond(0, |_| SendOutcome::TransportFailure).envelopes,
            first.envelopes
        );
        world.fire_next_timer();
    }
    assert_eq!(in_flight_sizes(&world, 0), [1]);
    assert_certifies(world, &everyone);
}

#[test]
fn reading_back_a_publish_counts_as_its_receipt_and_the_late_response_is_ignored() {
    let (mut world, everyone) = world_with_proposal_in_flight(2);
    world.router.send(&world.members[0].transmits[0]);
    while world.deliver_one(0) {}
    assert_eq!(in_flight_sizes(&world, 0), [3, 1], "the signature does not wait");
    world.respond(0, PublishAttempt::accepted_outcome);
    assert_eq!(outbound(&world).len(), 1);
    assert_certifies(world, &everyone);
}

#[test]
fn a_modified_copy_of_our_own_envelope_is_not_accepted_as_a_receipt_or_a_proposal() {
    let (mut world, everyone) = world_with_proposal_in_flight(2);
    let before = world.members[0].store.snapshot();
    let sent = &world.members[0].transmits[0];
    let mut changed = sent.envelopes[sent.envelope_indexes[1]].clone();
    *changed.data.last_mut().unwrap() ^= 1;
    world.router.append(changed, None);
    assert!(world.deliver_one(0));
    assert_eq!(world.members[0].store.snapshot(), before);
    assert_certifies(world, &everyone);
}

#[test]
fn reading_back_a_publish_from_before_a_crash_does_not_confirm_a_larger_bundle() {
    let mut world = World::new(2);
    let everyone = world.everyone();
    assert!(world.post(0, &everyone, "first"));
    // The post is too long to share an envelope, so the head record's envelope is the same with or without
    // the proposal.
    world.send(0, &everyone, &"x".repeat(SHARING_MESSAGE_BYTES_MAX));
    world.respond(0, |_| SendOutcome::MessageInvalid);
    world.transmit_and_lose_response(0);
    world.restart(0);
    assert_eq!(in_flight_sizes(&world, 0), [3]);
    assert!(world.deliver_one(0));
    assert_eq!(outbound(&world).len(), 3);
    assert_certifies(world, &everyone);
}

#[test]
fn a_publish_read_back_from_an_earlier_router_instance_does_not_count_as_a_receipt() {
    let (mut world, _) = world_with_proposal_in_flight(2);
    world.router.send(&world.members[0].transmits[0]);
    let echo = world.take_unread(0).unwrap();
    world.restart_router(1);
    assert_eq!(world.step(0, echo).transitions, []);
}

#[test]
fn recovery_keeps_an_in_flight_bundle_in_the_outbox_until_its_outcome_arrives() {
    let (mut world, everyone) = world_with_proposal_in_flight(2);
    let interrupted = world.members[0].transmits.pop_front().unwrap();
    world.lose_unread(0, &everyone);
    world.settle();
    assert_eq!(world.members[0].recovery(&everyone), None);
    assert_eq!(outbound(&world).len(), 3);
    let attempt = interrupted.attempt;
    let outcome = SendOutcome::TransportFailure;
    world.handle(0, Input::SendOutcome { attempt, outcome });
    assert_eq!(world.members[0].transmits[0].envelopes, interrupted.envelopes);
    assert_certifies(world, &everyone);
}

#[test]
fn a_bundle_does_not_mix_retries_with_new_messages_or_exceed_the_message_limit() {
    let (mut world, everyone) = world_with_proposal_in_flight(4);
    world.members[3].online = false;
    for _ in 0..5 {
        assert!(world.post(0, &everyone, "missed"));
    }
    // Member 3 reads six posts while its first signature is in flight.
    world.members[3].online = true;
    while world.deliver_one(3) {}
    world.restart(3);
    for expected in [
        (SendMode::Retry, 1),
        (SendMode::Initial, BUNDLE_MESSAGES_MAX),
        (SendMode::Initial, 1),
    ] {
        let sent = world.respond(3, PublishAttempt::accepted_outcome);
        assert_eq!((sent.mode, sent.messages.len()), expected);
    }
}

#[test]
fn catch_up_responses_are_not_bundled_with_other_messages() {
    let (mut world, everyone) = world_with_proposal_in_flight(3);
    for member in [1, 2] {
        world.lose_unread(member, &everyone);
        world.transmit_one(member);
    }
    world.router.send(&world.members[0].transmits[0]);
    while world.deliver_one(0) {}
    // The publishes are the proposal's bundle, two catch-up responses, and the signature.
    for messages in [3, 1, 1, 1] {
        assert_eq!(
            world.respond(0, PublishAttempt::accepted_outcome).messages.len(),
            messages
        );
    }
}

#[test]
fn an_invited_member_of_a_pair_waits_briefly_to_sign_and_vote_in_one_publish() {
    for author_signs in [true, false] {
        let mut world = World::new(2);
        let pair = world.everyone();
        let start_ms = world.now_ms;
        world.send(0, &pair, "first");
        world.transmit_one(0);
        while world.deliver_one(1) {}
        assert!(world.members[1].transmits.is_empty());
        if author_signs {
            world.deliver_one(0);
            world.transmit_one(0);
            world.deliver_one(1);
            assert_eq!(in_flight_sizes(&world, 1), [3]);
        } else {
            world.fire_next_timer();
            assert_eq!(
                (world.now_ms, in_flight_sizes(&world, 1)),
                (start_ms + BATCH_DELAY_MS, vec![1])
            );
        }
    }
}

#[test]
fn a_proposal_is_resent_four_round_trip_times_after_it_was_published() {
    for trip_ms in [600, 60_000] {
        let mut world = World::new(2);
        let pair = world.everyone();
        let mut since_ms = world.now_ms;
        let timer = TimerId::Resend(*pair.conversation_id());
        world.send(0, &pair, "first");
        world.members[0].timers.retain(|id, _| *id == timer);
        world.now_ms += trip_ms;
        if world.members[0].timers[&timer] < world.now_ms {
            while world.fire_next_timer() {}
            assert_eq!(outbound(&world).len(), 2, "one proposal, and its notice");
            since_ms = world.now_ms;
        }
        world.transmit_one(0);
        while world.members[0].transmits.is_empty() {
            assert!(world.fire_next_timer());
        }
        assert_eq!(world.now_ms - since_ms, RESEND_RTTS * trip_ms.min(RTT_MS_MAX));
    }
}
