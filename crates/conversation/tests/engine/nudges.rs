//! Tests when an engine sends a nudge (an empty envelope that wakes agents that sleep when idle), and when it
//! reports that it has no work left (decision 0060).

use conclave_conversation::binding::PushAudience;
use conclave_conversation::engine::Input;
use conclave_conversation::engine::limits::NUDGED_REPEATS_MAX;
use conclave_conversation::engine::timing::AWAKE_MS;
use conclave_conversation::membership::Membership;

use super::scenario::world_with_genesis;
use super::world::World;

fn nudge_count(world: &World) -> usize {
    let log = world.router.log.iter();
    log.filter(|ordered| ordered.envelope.push_audience == PushAudience::Programs)
        .count()
}

fn is_busy(world: &World, member: usize) -> bool {
    world
        .engine(member)
        .feed_activities()
        .any(|activity| activity.is_busy)
}

/// Sets up a conversation in which member 0 has sent and signed a new post, and every member is now offline.
fn world_with_unfinished_post(members: usize, sleeps: bool) -> (World, Membership) {
    let (mut world, everyone) = world_with_genesis(members);
    for member in 0..members {
        world.members[member].policy.sleeps = sleeps;
        world.crash(member);
    }
    world.restart(0);
    world.send(0, &everyone, "hello");
    world.settle();
    world.crash(0);
    (world, everyone)
}

/// Advances the clock by `away_ms`, opens `member`, lets it run until it is idle, and closes it. Returns the
/// number of nudges (empty envelopes that wake sleeping agents) that it sent.
fn wake_after(world: &mut World, member: usize, away_ms: u64) -> usize {
    let before = nudge_count(world);
    world.now_ms += away_ms;
    world.restart(member);
    world.settle();
    world.crash(member);
    nudge_count(world) - before
}

#[test]
fn signing_a_post_also_sends_a_wake_up_push_unless_the_post_was_announced_recently() {
    for sleeps in [false, true] {
        for (away_ms, expected) in [(AWAKE_MS - 1, 0), (AWAKE_MS, 1)] {
            let (mut world, _) = world_with_unfinished_post(2, sleeps);
            assert_eq!(wake_after(&mut world, 1, away_ms), expected, "{sleeps} {away_ms}");
        }
    }
}

#[test]
fn a_wake_up_push_is_sent_if_publishing_a_signature_takes_so_long_that_peers_may_be_asleep() {
    for (delay_ms, expected) in [(AWAKE_MS - 1, 0), (AWAKE_MS, 1)] {
        // Member 2 stays offline, so no quorum forms and no vote follows. A vote could be sent with a nudge
        // of its own (an empty envelope that wakes sleeping agents).
        let (mut world, _) = world_with_unfinished_post(3, true);
        world.restart(1);
        while world.deliver_one(1) {}
        let signature = &world.members[1].transmits[0];
        assert!(
            signature
                .envelopes
                .iter()
                .all(|sent| sent.push_audience == PushAudience::Nobody)
        );
        world.now_ms += delay_ms;
        world.settle();
        assert_eq!(nudge_count(&world), expected, "{delay_ms}");
    }
}

#[test]
fn resending_messages_triggers_a_nudge_only_if_the_sender_is_not_a_sleeping_agent() {
    for (sleeps, expected) in [(true, 0), (false, 1)] {
        let (mut world, _) = world_with_unfinished_post(3, sleeps);
        assert_eq!(wake_after(&mut world, 1, 60_000), 1);
        for member in [0, 1] {
            let before = world.router.log.len();
            assert_eq!(wake_after(&mut world, member, 60_000), expected);
            // Member 1's signature is new to member 0, but member 0's repeated messages tell member 1 nothing
            // new.
            assert_eq!(world.router.log.len() > before, !sleeps || member == 0);
        }
    }
}

#[test]
fn retries_stop_sending_nudges_after_the_repeat_limit() {
    let (mut world, everyone) = world_with_unfinished_post(2, false);
    world.restart(0);
    for _ in 0..NUDGED_REPEATS_MAX {
        world.lose_unread(0, &everyone);
        world.run_until_idle();
    }
    assert_eq!(nudge_count(&world), NUDGED_REPEATS_MAX as usize);
}

#[test]
fn a_vote_left_in_the_outbox_by_a_crash_is_still_sent_with_a_nudge() {
    let (mut world, _) = world_with_unfinished_post(2, true);
    world.now_ms += 60_000;
    world.restart(1);
    while world.deliver_one(1) {}
    world.crash(1);
    assert_eq!(wake_after(&mut world, 1, 0), 1);
}

#[test]
fn requesting_a_wake_up_push_sends_one_only_while_a_post_is_waiting_for_a_member() {
    let (mut world, _) = world_with_unfinished_post(2, true);
    world.restart(0);
    world.settle();
    world.handle(0, Input::Nudge);
    assert!(is_busy(&world, 0));
    world.settle();
    assert_eq!(nudge_count(&world), 1);
    world.restart(1);
    world.settle();
    world.handle(0, Input::Nudge);
    world.settle();
    assert_eq!(nudge_count(&world), 1);
}

#[test]
fn an_author_is_busy_until_its_signature_is_published_but_not_while_waiting_for_others() {
    let (mut world, pair) = world_with_genesis(2);
    world.crash(1);
    assert!(!is_busy(&world, 0));
    world.send(0, &pair, "hello");
    let signatures = world.count_messages(&pair, "signature");
    while world.count_messages(&pair, "signature") == signatures {
        assert!(is_busy(&world, 0));
        assert!(world.transmit_one(0) || world.deliver_one(0));
    }
    assert!(!is_busy(&world, 0));
}

#[test]
fn has_unsent_messages_includes_a_post_made_before_connecting_to_the_router() {
    let (mut world, pair) = world_with_genesis(2);
    world.crash(1);
    world.crash(0);
    world.open(0);
    assert!(!world.engine(0).has_unsent_messages());
    world.send(0, &pair, "hello");
    assert_eq!(world.engine(0).memory_use().envelopes, 0);
    assert!(world.engine(0).has_unsent_messages());
    world.attach(0);
    world.settle();
    assert!(!world.engine(0).has_unsent_messages());
}

#[test]
fn post_with_unsent_signature_returns_the_post_until_the_router_accepts_the_signature() {
    let (mut world, everyone) = world_with_genesis(4);
    let id = everyone.conversation_id();
    for member in 1..4 {
        world.crash(member);
    }
    world.send(0, &everyone, "hello");
    let post = world.engine(0).post_with_unsent_signature(id);
    assert!(post.is_some());

    assert!(world.transmit_one(0));
    while world.engine(0).locked_post(id).is_none() {
        assert!(world.deliver_one(0));
    }
    assert_eq!(world.engine(0).post_with_unsent_signature(id), post);

    world.send(0, &everyone, "queued");
    world.settle();
    assert_eq!(world.engine(0).post_with_unsent_signature(id), None);

    // A restart resends the signature, but `post_with_unsent_signature` does not report the post again,
    // because the Router already has that signature.
    world.restart(0);
    assert_eq!(world.engine(0).post_with_unsent_signature(id), None);
}

#[test]
fn has_unsent_messages_includes_a_pending_request_for_the_conversation_secret() {
    let mut world = World::new(3);
    let everyone = world.everyone();
    world.crash(0);
    world.crash(1);
    world.send(2, &everyone, "hello");
    assert_eq!(world.engine(2).memory_use().envelopes, 0);
    assert!(world.engine(2).has_unsent_messages());
    world.settle();
    assert!(!world.engine(2).has_unsent_messages());
}
