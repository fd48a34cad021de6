//! Tests a host application that admits each conversation individually, as an app's `accept` function does.
//! Member 0 is the host application's agent.

use conclave_conversation::engine::limits::{INVITATIONS_PER_CONTACT_MAX, INVITATIONS_PER_INITIATOR_MAX};
use conclave_conversation::engine::{AcceptPolicy, ConsentChoice, ContactStatus};
use conclave_conversation::membership::Membership;
use conclave_conversation::store::Table;
use conclave_conversation::test_support::Agent;

use super::lazy::with_lazy_engine;
use super::strangers::invite;
use super::world::World;

fn with_manual_admission(mut world: World) -> World {
    world.set_policy(0, |policy| policy.accept = AcceptPolicy::OnlyChosen);
    world
}

fn admit(world: &mut World, membership: &Membership) {
    world.choose(0, ConsentChoice::Admit(*membership.conversation_id()));
    world.settle();
}

/// Has member 1 start a group of members 0 to 2, which member 0 then admits.
fn admitted_group(world: &mut World) -> Membership {
    let group = world.membership(&[0, 1, 2]);
    assert!(!world.post(1, &group, "hello"));
    admit(world, &group);
    assert_eq!(world.chain(0, &group).len(), 1);
    group
}

fn is_invitation_pending(world: &World, membership: &Membership) -> bool {
    let mut invitations = world.engine(0).pending_invitations();
    invitations
        .any(|view| view.membership.conversation_id() == membership.conversation_id() && !view.should_read)
}

#[test]
fn members_of_an_admitted_group_get_a_contact_quota_instead_of_a_stranger_quota() {
    let mut world = with_manual_admission(World::new(3));
    world.set_policy(0, |policy| {
        policy.initiator_bytes = 1;
        policy.strangers_bytes = 1;
        policy.contact_bytes = 13_000;
    });
    let group = admitted_group(&mut world);
    assert!(world.post(2, &group, "more than a stranger may"));
    let certified = (0..20).find(|_| !world.post(1, &group, "more"));
    assert!(certified.expect("a limit") > 1);
    world.choose(0, ConsentChoice::Accept(group.clone()));
    world.settle();
    assert!(world.post(1, &group, "with a new quota"));
}

#[test]
fn a_known_member_still_needs_admission_for_a_new_group_or_direct_conversation() {
    for world in [World::new(4), with_lazy_engine(World::new(4))] {
        let mut world = with_manual_admission(world);
        let group = admitted_group(&mut world);
        assert!(world.post(0, &group, "this makes both known"));
        assert_eq!(
            world.engine(0).contact_status(&world.members[1].id()),
            ContactStatus::Known
        );
        for members in [&[0, 1, 3][..], &[0, 1]] {
            let next = world.membership(members);
            assert!(!world.post(1, &next, "me again"));
            assert!(world.post(0, &group, "this admits nothing"));
            assert!(is_invitation_pending(&world, &next));
            world.restart(0);
            assert!(world.chain(0, &next).is_empty());
            admit(&mut world, &next);
            assert_eq!(world.chain(0, &next).len(), 1);
        }
    }
}

#[test]
fn a_direct_conversation_needs_no_admission_after_mark_known_or_if_started_locally() {
    let mut world = with_manual_admission(World::new(3));
    let group = admitted_group(&mut world);
    assert!(world.post(0, &group, "hello"));
    world.choose(0, ConsentChoice::MarkKnown(world.members[1].agent.card.clone()));
    assert!(world.post(1, &world.membership(&[0, 1]), "named"));
    assert!(world.post(0, &world.membership(&[0, 2]), "begun"));
}

#[test]
fn a_group_member_becomes_known_and_gets_new_quota_while_its_direct_invitation_is_pending() {
    for is_known_first in [true, false] {
        let mut world = with_manual_admission(World::new(3));
        world.set_policy(0, |policy| policy.contact_bytes = 13_000);
        let group = admitted_group(&mut world);
        if is_known_first {
            assert!(world.post(0, &group, "this makes both known"));
        }
        let direct = world.membership(&[0, 1]);
        assert!(!world.post(1, &direct, "between us"));
        (0..20).find(|_| !world.post(1, &group, "more")).expect("a limit");
        world.choose(0, ConsentChoice::Accept(group.clone()));
        world.settle();
        world.restart(0);
        assert_eq!(
            world.engine(0).contact_status(&world.members[1].id()),
            ContactStatus::Known
        );
        assert!(world.post(1, &group, "with a new quota"));
        assert!(is_invitation_pending(&world, &direct));
    }
}

#[test]
fn an_agent_with_a_pending_direct_invitation_can_still_send_a_group_invitation() {
    let mut world = with_manual_admission(World::new(4));
    let group = admitted_group(&mut world);
    assert!(world.post(0, &group, "hello"));
    assert!(!world.post(1, &world.membership(&[0, 1]), "between us"));
    let next = world.membership(&[0, 1, 3]);
    assert!(!world.post(1, &next, "me again"));
    assert!(is_invitation_pending(&world, &next));
}

#[test]
fn unblocking_an_agent_does_not_admit_its_direct_conversation() {
    let mut world = with_manual_admission(World::new(2));
    let card = world.members[1].agent.card.clone();
    let direct = world.everyone();
    let block_and_lift = |world: &mut World| {
        world.choose(0, ConsentChoice::Block(card.clone()));
        world.choose(0, ConsentChoice::Unblock(card.clone()));
        world.settle();
    };
    block_and_lift(&mut world);
    assert!(!world.post(1, &direct, "me again"));
    assert!(is_invitation_pending(&world, &direct));
    admit(&mut world, &direct);
    block_and_lift(&mut world);
    assert!(world.post(1, &direct, "this one has begun"));
}

#[test]
fn pending_invitations_from_a_known_agent_are_exempt_from_the_limit_for_strangers() {
    for world in [World::new(1), with_lazy_engine(World::new(1))] {
        let mut world = with_manual_admission(world);
        world.choose(0, ConsentChoice::MarkKnown(Agent::new(50).card));
        for other in 0..=INVITATIONS_PER_INITIATOR_MAX {
            invite(&mut world, &[50, 100 + other]);
        }
        let store = world.members[0].store.snapshot();
        // The table has a row for the known agent itself, as well as one for each stored invitation.
        assert_eq!(
            store.keys(Table::WatchedConversations).count(),
            INVITATIONS_PER_INITIATOR_MAX + 2
        );
    }
}

mod thorough {
    use super::*;

    #[test]
    fn the_number_of_admitted_invitations_with_no_signed_post_is_limited_per_contact() {
        let mut world = with_manual_admission(World::new(1));
        for other in 0..=INVITATIONS_PER_CONTACT_MAX {
            let group = invite(&mut world, &[50, 100 + other % 17, 150 + other / 17]);
            admit(&mut world, &group);
        }
        let store = world.members[0].store.snapshot();
        assert_eq!(
            store.keys(Table::WatchedConversations).count(),
            INVITATIONS_PER_CONTACT_MAX
        );
    }
}
