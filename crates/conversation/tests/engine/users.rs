//! Tests that being known or blocked, and storage quotas, apply per user rather than per device. Member 0 is
//! the agent that accepts or blocks the others.

use conclave_conversation::engine::limits::QUOTA_GROWTH_DAYS;
use conclave_conversation::engine::{
    AcceptPolicy, ConsentChoice, ContactStatus, IgnoreReason, PushReceiver, SendError,
};
use conclave_conversation::test_support::Agent;
use conclave_crypto::user::{UserId, device_name};
use conclave_crypto::{AgentCard, PrincipalId};

use super::strangers::invite_as;
use super::world::World;

/// A quota, in bytes, that fits a few short posts from a stranger.
const SMALL: u64 = 40_000;

/// A quota, in bytes, that fits a few short posts from a known user whose device starts a conversation.
const SMALL_KNOWN: u64 = 10_000;

fn principal(user: &str) -> PrincipalId {
    user.parse::<UserId>().expect("a user id").principal_id()
}

fn device(number: usize, user: &str) -> Agent {
    let agent = Agent::new(number);
    let name = device_name(agent.id());
    agent.reissued(name, principal(user))
}

/// Creates a world in which member `i` is a device of `users[i]`.
pub(crate) fn world_with_users(users: &[&str]) -> World {
    World::from_agents(users.len(), |member, number| device(number, users[member]))
}

fn card(world: &World, member: usize) -> AgentCard {
    world.members[member].agent.card.clone()
}

fn post_to_owner(world: &mut World, author: usize) -> bool {
    world.post(author, &world.membership(&[0, author]), "hello")
}

/// Posts from `author` to member 0 until a quota blocks a post, and returns how many posts were certified.
fn fill(world: &mut World, author: usize) -> usize {
    (0..20).find(|_| !post_to_owner(world, author)).expect("a limit")
}

#[test]
fn blocking_a_device_also_blocks_the_users_other_and_new_devices() {
    let mut world = world_with_users(&["owner", "eve", "eve", "eve", "dana"]);
    assert!(world.post(0, &world.membership(&[0, 2]), "we know each other"));
    world.choose(0, ConsentChoice::Block(card(&world, 1)));
    assert!(!post_to_owner(&mut world, 2));
    world.restart(0);
    assert!(!post_to_owner(&mut world, 3));
    assert!(world.members[0].ignored.contains(&IgnoreReason::Blocked));
    assert_eq!(world.engine(0).pending_invitations().count(), 0);
    let request = world.send(0, &world.membership(&[0, 3]), "no");
    let agent_id = world.members[3].id();
    assert_eq!(
        world.members[0].sent[&request],
        Err(SendError::Blocked { agent_id })
    );
    assert!(post_to_owner(&mut world, 4));
    assert_eq!(world.members[0].texts().len(), 1);
}

#[test]
fn blocking_a_device_drops_pending_invitations_from_the_users_other_devices() {
    let mut world = world_with_users(&["owner", "eve", "eve"]);
    world.set_policy(0, |policy| policy.accept = AcceptPolicy::Nobody);
    assert!(!post_to_owner(&mut world, 2));
    assert_eq!(world.engine(0).pending_invitations().count(), 1);
    world.choose(0, ConsentChoice::Block(card(&world, 1)));
    assert_eq!(world.engine(0).pending_invitations().count(), 0);
}

#[test]
fn unblocking_or_accepting_one_device_unblocks_all_of_the_users_devices() {
    for accepts in [false, true] {
        let mut world = world_with_users(&["owner", "eve", "eve", "eve"]);
        world.choose(0, ConsentChoice::Block(card(&world, 1)));
        world.choose(0, ConsentChoice::Block(card(&world, 2)));
        let choice = if accepts {
            ConsentChoice::Accept(world.membership(&[0, 3]))
        } else {
            ConsentChoice::Unblock(card(&world, 3))
        };
        world.choose(0, choice);
        world.restart(0);
        assert!((1..4).all(|author| post_to_owner(&mut world, author)));
    }
}

#[test]
fn a_blocked_users_other_device_can_post_in_an_existing_group_but_is_marked_blocked() {
    let mut world = world_with_users(&["owner", "eve", "eve", "dana"]);
    let group = world.membership(&[0, 2, 3]);
    assert!(world.post(3, &group, "first"));
    world.choose(0, ConsentChoice::Block(card(&world, 1)));
    assert!(world.post(2, &group, "the group goes on"));
    let marked = (world.members[2].id(), ContactStatus::Blocked);
    assert!(world.engine(0).contact_statuses().contains(&marked));
}

#[test]
fn a_known_users_new_device_can_exchange_posts_without_being_accepted() {
    let mut world = world_with_users(&["owner", "dana", "dana", "eve"]);
    world.set_policy(0, |policy| policy.accept = AcceptPolicy::Nobody);
    world.choose(0, ConsentChoice::MarkKnown(card(&world, 1)));
    assert!(post_to_owner(&mut world, 2));
    assert!(world.post(0, &world.membership(&[0, 2]), "welcome back"));
    assert!(!post_to_owner(&mut world, 3));
}

#[test]
fn a_post_reaches_a_users_second_device_after_only_the_first_device_has_posted() {
    let mut world = world_with_users(&["owner", "dana", "dana"]);
    assert!(post_to_owner(&mut world, 1));
    assert!(world.post(0, &world.membership(&[0, 2]), "to the phone"));
}

#[test]
fn a_known_users_other_device_can_post_directly_after_being_included_in_a_group_post() {
    let mut world = world_with_users(&["owner", "dana", "dana", "carol"]);
    world.choose(0, ConsentChoice::MarkKnown(card(&world, 1)));
    assert!(world.post(0, &world.membership(&[0, 2, 3]), "hello"));
    assert!(post_to_owner(&mut world, 2));
}

#[test]
fn switching_to_a_new_device_does_not_reset_a_users_quota() {
    for is_known in [true, false] {
        let mut world = world_with_users(&["owner", "eve", "eve", "dana"]);
        world.set_policy(0, |policy| policy.initiator_bytes = SMALL);
        if is_known {
            world.set_policy(0, |policy| policy.contact_bytes = SMALL_KNOWN);
            world.choose(0, ConsentChoice::MarkKnown(card(&world, 1)));
        }
        assert!(fill(&mut world, 1) > 1);
        assert!(!post_to_owner(&mut world, 2));
        assert!(post_to_owner(&mut world, 3));
        // Accepting a conversation with one device renews the quota for all of that user's devices.
        world.choose(0, ConsentChoice::Accept(world.membership(&[0, 2])));
        world.settle();
        world.restart(0);
        assert!(post_to_owner(&mut world, 1));
    }
}

#[test]
fn the_quota_for_the_local_users_other_devices_grows_over_time() {
    let mut world = world_with_users(&["dana", "dana"]);
    world.set_policy(0, |policy| policy.contact_bytes = SMALL_KNOWN);
    let certified = fill(&mut world, 1);
    world.advance_clock(QUOTA_GROWTH_DAYS * 86_400_000);
    assert_eq!(
        world.chain(0, &world.everyone()).len(),
        certified + 1,
        "the post that waited"
    );
}

#[test]
fn a_strangers_devices_share_one_invitation_limit() {
    let mut world = world_with_users(&["owner"]);
    world.set_policy(0, |policy| policy.accept = AcceptPolicy::Nobody);
    for number in 50..70 {
        invite_as(&mut world, device(number, "eve"));
    }
    assert_eq!(world.engine(0).pending_invitations().count(), 16);
}

#[test]
fn the_local_users_other_device_is_known_cannot_be_blocked_and_triggers_no_push() {
    let mut world = world_with_users(&["dana", "dana", "carol"]);
    world.set_policy(0, |policy| {
        (policy.accept, policy.contact_bytes) = (AcceptPolicy::Nobody, SMALL)
    });
    // Member 0 posts more than a quota's worth, which must not be charged to its user's other device.
    for _ in 0..3 {
        assert!(world.post(0, &world.membership(&[0, 2]), &"x".repeat(20_000)));
    }
    assert!(post_to_owner(&mut world, 1));
    world.choose(0, ConsentChoice::Block(card(&world, 1)));
    assert!(post_to_owner(&mut world, 1));
    let wants_invitations = false;
    let topics = world
        .engine(0)
        .push_topics(PushReceiver::Person { wants_invitations }, |_| None);
    let carols = world.keys(&world.membership(&[0, 2])).topic();
    // The first two push topics are the invitation topic and the topic that allows invitations from Carol.
    assert!(matches!(&topics[..], [_, _, only] if only.topic == carols.as_bytes()));
}

#[test]
fn a_card_that_claims_a_users_principal_without_a_matching_device_name_is_a_stranger() {
    // A Registry that has no user accounts signs whichever principal a caller requests.
    let mut world = World::from_agents(3, |member, number| match member {
        0 => device(number, "dana"),
        1 => Agent::new(number).reissued("mallory".parse().unwrap(), principal("dana")),
        _ => Agent::new(number).reissued(device_name(Agent::new(99).id()), principal("dana")),
    });
    world.set_policy(0, |policy| policy.accept = AcceptPolicy::Nobody);
    assert!(!post_to_owner(&mut world, 1) && !post_to_owner(&mut world, 2));
    assert_eq!(world.engine(0).pending_invitations().count(), 2);
}
