//! Tests what a lazy, sleeping member 0 publishes after the backend is restored from a backup, which makes it
//! read its topics from the start again (decision 0063).

use conclave_conversation::engine::IgnoreReason;
use conclave_conversation::engine::timing::{DAY_MS, TICK_MS};
use conclave_conversation::membership::Membership;

use super::downloads::store_junk;
use super::lazy::{run, send_webhook, sleep, summary, wake, with_lazy_engine};
use super::world::World;

/// Long enough for several retries of a catch-up request.
const RETRYING_MS: u64 = 20 * TICK_MS;

/// Sets up a conversation that member 1 started with member 0, which has read it and is now asleep.
fn world_with_idle_conversation() -> (World, Membership) {
    let mut world = with_lazy_engine(World::new(2));
    let pair = world.everyone();
    assert!(world.post(1, &pair, "hello"));
    assert_eq!(sleep(&mut world), None);
    (world, pair)
}

/// Wakes member 0 to read the conversation's topic, and lets it sleep again. Returns the kinds of the
/// messages that it published meanwhile.
fn kinds_sent_in_a_wake(world: &mut World, membership: &Membership) -> Vec<&'static str> {
    let before = world.message_kinds(membership).len();
    wake(world);
    send_webhook(world, membership);
    run(world, RETRYING_MS);
    sleep(world);
    let kinds = world.message_kinds(membership).into_iter().skip(before);
    kinds
        .filter_map(|(sender, kind)| (sender == 0).then_some(kind))
        .collect()
}

/// Brings member 1 back online, and asserts that a new post reaches member 0.
#[track_caller]
fn assert_recovers_when_the_peer_returns(world: &mut World, pair: &Membership) {
    world.restart(1);
    world.send(1, pair, "back again");
    world.settle();
    kinds_sent_in_a_wake(world, pair);
    assert_eq!(world.members[0].texts().pop().unwrap(), "back again");
    world.check_invariants(pair);
}

#[test]
fn an_idle_conversation_publishes_nothing_after_a_restore_until_the_peer_returns() {
    let (mut world, pair) = world_with_idle_conversation();
    world.crash(1);
    world.router.restore(1);
    let restored = world.router.log.len();
    for _ in 0..2 {
        kinds_sent_in_a_wake(&mut world, &pair);
        assert_eq!(world.router.log.len(), restored);
    }
    assert_recovers_when_the_peer_returns(&mut world, &pair);
}

#[test]
fn the_messages_of_an_earlier_recovery_do_not_restart_catch_up_retries_after_a_restore() {
    let (mut world, pair) = world_with_idle_conversation();
    world.router.restore(1);
    assert_recovers_when_the_peer_returns(&mut world, &pair);
    world.crash(1);
    wake(&mut world);
    assert!(!world.post(0, &pair, "anybody?"));
    sleep(&mut world);

    world.router.restore(2);
    assert_eq!(kinds_sent_in_a_wake(&mut world, &pair), ["request"]);
    assert_recovers_when_the_peer_returns(&mut world, &pair);
    assert!(world.members[1].texts().contains(&"anybody?".to_owned()));
}

#[test]
fn a_restored_envelope_that_was_never_read_starts_a_recovery_even_if_its_timestamp_is_old() {
    let (mut world, pair) = world_with_idle_conversation();
    let read = world.router.log.len();
    assert!(!world.post(1, &pair, "unread"));
    world.crash(1);
    for unread in &mut world.router.log[read..] {
        unread.stored_ms = unread.stored_ms.saturating_sub(DAY_MS);
    }
    world.router.restore(1);
    assert!(kinds_sent_in_a_wake(&mut world, &pair).contains(&"request"));
}

#[test]
fn a_new_envelope_starts_a_recovery_even_if_the_backend_has_reused_its_position() {
    let (mut world, pair) = world_with_idle_conversation();
    world.restart_router(1);
    world.settle();
    world.crash(1);
    assert!(kinds_sent_in_a_wake(&mut world, &pair).contains(&"request"));
}

#[test]
fn restored_junk_is_still_treated_as_junk_while_a_recovery_is_postponed() {
    let (mut world, pair) = world_with_idle_conversation();
    world.crash(1);
    store_junk(&mut world, &pair, 100, 100);
    kinds_sent_in_a_wake(&mut world, &pair);
    world.router.restore(1);
    world.members[0].ignored.clear();
    assert_eq!(kinds_sent_in_a_wake(&mut world, &pair), [""; 0]);
    let is_junk = |reason: &IgnoreReason| matches!(reason, IgnoreReason::Envelope(_));
    assert!(world.members[0].ignored.iter().any(is_junk));
}

#[test]
fn a_topic_does_not_count_as_read_up_to_the_present_while_a_recovery_is_postponed() {
    let (mut world, pair) = world_with_idle_conversation();
    let read_ms = summary(&world, &pair).read_to.at_ms;
    world.crash(1);
    world.router.restore(1);
    kinds_sent_in_a_wake(&mut world, &pair);
    assert_eq!(summary(&world, &pair).read_to.at_ms, read_ms);
}
