//! Tests that member 0 does not resend messages that are already on the topic while another member is offline
//! (decision 0063).

use conclave_conversation::engine::limits::SLEEPERS_UNFINISHED_SENDS_MAX;
use conclave_conversation::engine::timing::RESENDS_MAX;
use conclave_conversation::engine::{Input, PostStage, SendError};
use conclave_conversation::membership::Membership;

use super::scenario::{are_recovered, inject, request, world_with_genesis};
use super::users::world_with_users;
use super::world::World;

/// Sets up a conversation in which member 0 has posted while all the other members are offline.
fn world_with_peers_offline(members: usize, sleeps: bool) -> (World, Membership) {
    let (mut world, everyone) = world_with_genesis(members);
    world.set_policy(0, |policy| policy.sleeps = sleeps);
    (1..members).for_each(|member| world.crash(member));
    world.send(0, &everyone, "anybody?");
    world.run_until_idle();
    (world, everyone)
}

/// Runs `cause`, then runs the world until no timers are left. Returns the kinds of the messages that member
/// 0 published meanwhile.
fn kinds_sent_after(
    world: &mut World,
    membership: &Membership,
    cause: impl FnOnce(&mut World),
) -> Vec<&'static str> {
    let before = world.message_kinds(membership).len();
    cause(world);
    world.run_until_idle();
    let kinds = world.message_kinds(membership).into_iter().skip(before);
    kinds
        .filter_map(|(sender, kind)| (sender == 0).then_some(kind))
        .collect()
}

fn count_proposals(kinds: &[&str]) -> u32 {
    kinds.iter().filter(|kind| **kind == "proposal").count() as u32
}

/// Restarts member 0 twice, and asserts that it publishes nothing.
#[track_caller]
fn assert_publishes_nothing(world: &mut World) {
    let before = world.router.log.len();
    for _ in 0..2 {
        world.restart(0);
        world.attach(0);
        world.run_until_idle();
    }
    assert_eq!(world.router.log.len(), before);
}

#[test]
fn a_sleeping_agent_proposes_once_and_does_not_resend_on_restart() {
    let (mut world, pair) = world_with_peers_offline(2, true);
    assert_eq!(
        world.count_messages(&pair, "proposal"),
        2,
        "the first post, and this one"
    );
    assert_publishes_nothing(&mut world);
    let kinds = kinds_sent_after(&mut world, &pair, |world| world.restart(1));
    assert_eq!(kinds, ["copy", "vote"]);
    assert_eq!(world.members[1].texts().pop().unwrap(), "anybody?");
}

// CONV-D11
#[test]
fn a_sleeping_agent_resends_a_proposal_that_it_has_not_yet_seen_on_the_topic() {
    let (mut world, pair) = world_with_genesis(2);
    world.set_policy(0, |policy| policy.sleeps = true);
    world.send(0, &pair, "interrupted");
    world.restart(0);
    world.settle();
    assert_eq!(world.chain(1, &pair).len(), 2);
}

#[test]
fn a_new_post_makes_a_sleeping_agent_resend_its_pending_proposal_once() {
    let (mut world, pair) = world_with_peers_offline(2, true);
    world.restart(0);
    let kinds = kinds_sent_after(&mut world, &pair, |world| {
        world.send(0, &pair, "still there?");
    });
    assert_eq!(kinds, ["head", "proposal", "notice"]);
    assert_publishes_nothing(&mut world);
}

#[test]
fn a_sleeping_agent_rejects_sends_over_its_limit_of_unfinished_posts() {
    let (mut world, pair) = world_with_peers_offline(2, true);
    for _ in 1..SLEEPERS_UNFINISHED_SENDS_MAX {
        let request = world.send(0, &pair, "more");
        assert!(world.members[0].bound.contains_key(&request));
    }
    let request = world.send(0, &pair, "too many");
    assert_eq!(world.members[0].sent[&request], Err(SendError::TooManyUnfinished));
}

#[test]
fn expired_messages_are_resent_when_an_offline_member_returns() {
    let (mut world, pair) = world_with_peers_offline(2, true);
    world.restart(0);
    world.restart(1);
    world.lose_unread(1, &pair);
    world.settle();
    assert_eq!(world.members[1].texts().pop().unwrap(), "anybody?");
}

// CONV-D11
#[test]
fn a_non_sleeping_agent_resends_once_on_restart_and_resumes_retries_on_a_peer_message() {
    let (mut world, pair) = world_with_peers_offline(2, false);
    assert_eq!(
        count_proposals(&kinds_sent_after(&mut world, &pair, |world| world.restart(0))),
        1
    );
    let asked = request(&world, &pair, 1, true);
    let kinds = kinds_sent_after(&mut world, &pair, |world| {
        inject(world, &pair, 1, asked);
    });
    assert_eq!(count_proposals(&kinds), RESENDS_MAX);
}

#[test]
fn a_periodic_reminder_resends_proposals_to_an_offline_bot_but_not_to_a_persons_device() {
    let (mut world, pair) = world_with_peers_offline(2, true);
    world.restart(0);
    assert!(count_proposals(&kinds_sent_after(&mut world, &pair, |world| world.handle(0, Input::Nudge))) > 0);

    let mut world = world_with_users(&["owner", "dana"]);
    world.set_policy(0, |policy| policy.sleeps = true);
    world.crash(1);
    assert!(!world.post(0, &world.everyone(), "anybody?"));
    world.restart(0);
    let before = world.router.log.len();
    world.handle(0, Input::Nudge);
    world.run_until_idle();
    assert_eq!(world.router.log.len(), before);
}

#[test]
fn a_sleeping_agent_with_a_pending_post_sends_one_catch_up_request_after_a_router_restart() {
    let (mut world, pair) = world_with_peers_offline(2, true);
    world.crash(0);
    world.router.restore(1);
    assert_eq!(
        kinds_sent_after(&mut world, &pair, |world| world.restart(0)),
        ["request"]
    );
    assert_publishes_nothing(&mut world);
    world.restart(1);
    world.run_until_idle();
    assert_eq!(world.members[1].texts().pop().unwrap(), "anybody?");
    world.check_invariants(&pair);
}

#[test]
fn sleeping_agents_defer_recovery_after_a_router_restart_until_either_member_posts() {
    for author in [0, 1] {
        let (mut world, pair) = world_with_genesis(2);
        for member in [0, 1] {
            world.set_policy(member, |policy| policy.sleeps = true);
        }
        let before = world.router.log.len();
        world.restart_router(1);
        assert_publishes_nothing(&mut world);
        assert_eq!(world.router.log.len(), before);
        assert!(world.post(author, &pair, "after the restart"));
        assert!(are_recovered(&world, &[0, 1], &pair));
    }
}

#[test]
fn an_unseen_first_post_is_proposed_again_exactly_once_after_a_router_restart() {
    let mut world = World::new(2);
    let pair = world.everyone();
    world.set_policy(0, |policy| policy.sleeps = true);
    world.crash(1);
    assert!(!world.post(0, &pair, "hello"));
    assert_eq!(
        count_proposals(&kinds_sent_after(&mut world, &pair, |world| world.restart_router(1))),
        1
    );
    assert_publishes_nothing(&mut world);
    world.restart(1);
    world.run_until_idle();
    assert_eq!(world.members[1].texts(), ["hello"]);
}

#[test]
fn a_sleeping_agent_recovers_a_first_post_that_its_peer_staged_before_a_router_restart() {
    let mut world = World::new(2);
    world.set_policy(0, |policy| policy.sleeps = true);
    let direct = world.everyone();
    world.send(0, &direct, "hello");
    while world.transmit_one(0) | world.deliver_one(0) {}
    while world.deliver_one(1) {}
    let locked = world.engine(1).locked_post(direct.conversation_id());
    assert!(locked.is_some_and(|post| post.stage == PostStage::Stored));
    world.restart_router(1);
    world.run_until_idle();
    assert_eq!(world.chain(0, &direct).len(), 1);
}
