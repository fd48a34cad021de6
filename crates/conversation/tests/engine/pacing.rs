//! Tests the limits on how much of member 0's processing time strangers can use.

use conclave_conversation::binding::OutgoingEnvelope;
use conclave_conversation::engine::limits::{
    BACKLOG_BYTES_MAX, INVITATIONS_PER_SECOND_MAX, STRANGERS_ANNOUNCE_BURST, STRANGERS_ANNOUNCE_INTERVAL_MS,
    STRANGERS_BURST_MS, STRANGERS_WOKEN_MAX,
};
use conclave_conversation::engine::timing::BATCH_DELAY_MS;
use conclave_conversation::engine::{ConsentChoice, Feed, Input, TimerId};
use conclave_conversation::test_support::Agent;

use super::strangers::{invite, junk_invitation, start_conversation};
use super::world::World;

const PER_SECOND: usize = INVITATIONS_PER_SECOND_MAX as usize;

fn paced_world() -> World {
    let mut world = World::new(2);
    world.set_policy(0, |policy| policy.is_rate_limited = true);
    world
}

fn flood(world: &mut World, envelope: &OutgoingEnvelope, count: usize) {
    for _ in 0..count {
        world.router.append(envelope.clone(), None);
        world.deliver_one(0);
    }
}

/// Makes a stranger flood its conversation with member 0, while staying within its download budget. An empty
/// envelope counts as 1 ms of work and a long one as 10 ms, so the strangers' processing budget runs out with
/// 100 long envelopes still unread.
fn flood_a_conversation(world: &mut World) {
    let membership = invite(world, &[50]);
    let topic = world.keys(&membership).topic().as_bytes().to_vec();
    for (bytes, count) in [(0, STRANGERS_BURST_MS as usize - 200), (45 * 1_024, 20 + 100)] {
        let topic = topic.clone();
        let data = vec![0; bytes];
        flood(world, &OutgoingEnvelope::new(topic, data), count);
    }
}

/// Advances the clock by `duration_ms`, and returns how many envelopes member 0 ignored in that time.
fn advance_and_count_ignored(world: &mut World, duration_ms: u64) -> usize {
    let before = world.members[0].ignored.len();
    world.advance_clock(duration_ms);
    world.members[0].ignored.len() - before
}

#[test]
fn an_invitation_flood_is_processed_at_twenty_per_second_without_losing_invitations() {
    let mut world = paced_world();
    let junk = junk_invitation(&world, 300);
    flood(&mut world, &junk, 5 * PER_SECOND);
    assert_eq!(world.members[0].ignored.len(), PER_SECOND);
    assert_eq!(advance_and_count_ignored(&mut world, 2_000), 2 * PER_SECOND);
    // A backward jump of the clock does not delay the backlog.
    world.now_ms -= 500_000;
    world.handle(0, Input::Timer(TimerId::Backlog));
    assert_eq!(advance_and_count_ignored(&mut world, 1_000), PER_SECOND);
    assert!(!world.post(1, &world.everyone(), "behind the flood"));
    world.run_until_idle();
    assert_eq!(world.members[0].texts(), ["behind the flood"]);
}

#[test]
fn queued_invitations_are_processed_in_one_batch_per_second() {
    let mut world = paced_world();
    let junk = junk_invitation(&world, 300);
    flood(&mut world, &junk, 2 * PER_SECOND);
    assert_eq!(advance_and_count_ignored(&mut world, 999), 0);
    assert_eq!(advance_and_count_ignored(&mut world, 1), PER_SECOND);
}

#[test]
fn strangers_are_limited_to_a_tenth_of_processing_time_and_the_excess_is_read_later() {
    let mut world = paced_world();
    flood_a_conversation(&mut world);
    assert!(world.engine(0).memory_use().backlog_bytes <= BACKLOG_BYTES_MAX);
    assert!(world.members[0].feeds.keys().eq([&Feed::Invitations]));
    assert_eq!(advance_and_count_ignored(&mut world, 2_000), 20);
    assert_eq!(advance_and_count_ignored(&mut world, 60_000), 80);
    assert_eq!(world.engine(0).memory_use().backlog_bytes, 0);
}

#[test]
fn a_flood_from_a_stranger_does_not_delay_a_known_agent() {
    let mut world = paced_world();
    world.choose(0, ConsentChoice::MarkKnown(world.members[1].agent.card.clone()));
    flood_a_conversation(&mut world);
    assert!(world.post(1, &world.everyone(), "at once"));
}

#[test]
fn a_stranger_gets_a_fair_share_during_a_flood_and_is_not_throttled_once_accepted() {
    let mut world = paced_world();
    let pair = world.everyone();
    flood_a_conversation(&mut world);
    assert!(!world.post(1, &pair, "in turn"));
    advance_and_count_ignored(&mut world, 3_000);
    assert_eq!(world.members[0].texts(), ["in turn"]);
    assert!(!world.post(1, &pair, "at once"));
    world.choose(0, ConsentChoice::Accept(pair));
    world.settle();
    assert_eq!(world.members[0].texts(), ["in turn", "at once"]);
}

#[test]
fn outgoing_invitations_for_groups_started_by_strangers_are_rate_limited() {
    let mut world = paced_world();
    let mut higher: Vec<usize> = (50..200)
        .filter(|agent| Agent::new(*agent).id() > world.members[0].id())
        .collect();
    higher.sort_by_cached_key(|agent| std::cmp::Reverse(Agent::new(*agent).id()));
    // Member 0 has one of the two lowest ids in each group, so it must send the conversation's secret to 10
    // members.
    for agents in higher.windows(11).take(20) {
        invite(&mut world, agents);
    }
    world.settle();
    let sent = |world: &World| world.router.log.len() as u64 - 20;
    let burst = STRANGERS_ANNOUNCE_BURST.next_multiple_of(10);
    assert_eq!(sent(&world), burst);
    advance_and_count_ignored(&mut world, 20 * STRANGERS_ANNOUNCE_INTERVAL_MS);
    assert_eq!(sent(&world), burst + 20);
}

#[test]
fn an_engine_restarted_every_three_seconds_still_gets_through_a_flood_of_oversized_junk() {
    let mut world = paced_world();
    let junk = junk_invitation(&world, 100_000);
    flood(&mut world, &junk, 7 * PER_SECOND);
    assert!(!world.post(1, &world.everyone(), "behind the flood"));
    for _ in 0..3 {
        world.restart(0);
        world.settle();
        advance_and_count_ignored(&mut world, 3_000);
    }
    assert_eq!(world.chain(0, &world.everyone()).len(), 1);
}

#[test]
fn older_conversations_with_strangers_stay_dormant_until_a_member_posts() {
    let mut world = World::new(2);
    let oldest = world.everyone();
    assert!(world.post(1, &oldest, "before"));
    for stranger in 0..STRANGERS_WOKEN_MAX + 2 {
        start_conversation(&mut world, &[50 + stranger]);
    }
    // Member 0 holds back its signatures for this long while it waits for the strangers' signatures.
    advance_and_count_ignored(&mut world, BATCH_DELAY_MS);
    world.set_policy(0, |policy| policy.is_rate_limited = true);
    assert_eq!(world.members[0].transmits.len(), STRANGERS_WOKEN_MAX);
    world.settle();
    world.restart_router(1);
    assert_eq!(world.members[0].transmits.len(), STRANGERS_WOKEN_MAX);
    assert!(world.post(1, &oldest, "after"));
}
