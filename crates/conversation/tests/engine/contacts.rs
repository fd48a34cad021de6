//! Tests invitations, known agents and blocking. Member 0 is the agent that accepts or blocks the others.

use conclave_conversation::engine::{
    AcceptPolicy, ConsentChoice, ContactStatus, Effect, Feed, IgnoreReason, SendError,
};
use conclave_conversation::store::rows::WatchedConversationRow;
use conclave_conversation::store::{Row, Table};
use conclave_conversation::test_support::Agent;
use conclave_conversation::values::Content;
use conclave_crypto::{AgentCard, WIRE_VERSION};

use super::scenario::rows;
use super::world::World;

/// Creates a world in which member 0 accepts no invitation automatically.
fn world_without_auto_accept(members: usize) -> World {
    let mut world = World::new(members);
    world.set_policy(0, |policy| policy.accept = AcceptPolicy::Nobody);
    world
}

fn card(world: &World, member: usize) -> AgentCard {
    world.members[member].agent.card.clone()
}

fn contact_status(world: &World, member: usize) -> ContactStatus {
    world.engine(0).contact_status(&world.members[member].id())
}

/// Rewrites member 0's rows as 0.9.0 wrote them under the default policy, which never set `is_met`.
fn rewrite_rows_as_0_9_0(world: &World) {
    let old = rows::<WatchedConversationRow>(world, 0)
        .into_iter()
        .map(|mut row| {
            row.is_met = false;
            (Table::WatchedConversations, row.key(), row.encode())
        });
    world.members[0].store.put_raw_rows(old);
}

#[test]
fn an_invitation_previews_its_first_post_and_stays_pending_until_accepted() {
    let mut world = world_without_auto_accept(2);
    let pair = world.everyone();
    let conversation_id = *pair.conversation_id();
    assert!(!world.post(1, &pair, "hello"));
    world.restart(0);
    assert_eq!(
        world.members[0].notices,
        vec![Effect::InvitationPending { conversation_id }; 2]
    );
    let invitation = world.engine(0).pending_invitations().next().unwrap();
    assert_eq!(
        (invitation.initiator, invitation.should_read),
        (world.members[1].id(), false)
    );
    let mut envelopes = world.router.log.iter();
    let preview = envelopes.find_map(|ordered| {
        world
            .engine(0)
            .preview_invitation(&conversation_id, &ordered.envelope.data)
    });
    assert_eq!(preview.unwrap().content, Content::text("hello").unwrap());
    world.choose(0, ConsentChoice::Accept(pair));
    world.settle();
    assert_eq!(world.members[0].texts(), ["hello"]);
    assert_eq!(
        (
            contact_status(&world, 1),
            world.engine(0).pending_invitations().count()
        ),
        (ContactStatus::Known, 0)
    );
}

#[test]
fn admitting_an_invitation_shares_the_topic_keys_without_marking_the_sender_as_known() {
    let mut world = world_without_auto_accept(3);
    let everyone = world.everyone();
    world.crash(1);
    world.send(2, &everyone, "hello");
    world.run_until_idle();
    assert!(world.engine(2).topic_keys(everyone.conversation_id()).is_none());
    world.choose(0, ConsentChoice::Admit(*everyone.conversation_id()));
    world.settle();
    assert!(world.engine(2).topic_keys(everyone.conversation_id()).is_some());
    assert_eq!(world.engine(0).pending_invitations().count(), 0);
    assert_eq!(contact_status(&world, 2), ContactStatus::Stranger);
}

#[test]
fn a_direct_conversation_can_be_accepted_without_its_invitation() {
    let mut world = World::new(2);
    let pair = world.everyone();
    world.members[0].feeds.remove(&Feed::Invitations);
    assert!(!world.post(1, &pair, "hello"));
    world.choose(0, ConsentChoice::Accept(pair));
    world.settle();
    assert_eq!(world.members[0].texts(), ["hello"]);
}

#[test]
fn agents_that_know_each_other_start_conversations_without_the_invitation_topic() {
    let mut world = World::new(4);
    let everyone = world.everyone();
    for member in 0..4 {
        assert!(world.post(member, &everyone, "hello"));
    }
    for member in &mut world.members {
        member.feeds.remove(&Feed::Invitations);
    }
    world.send(3, &world.membership(&[0, 3]), "direct");
    assert_eq!(
        world.members[3].transmits[0].envelope_indexes,
        [0, 1],
        "only the proposal and its notice"
    );
    // Finish the first direct post. While it is pending, a group invitation would go to both the invitation
    // topic and the direct topic.
    world.settle();
    let before = world.router.log.len();
    assert!(world.post(3, &world.membership(&[0, 1, 3]), "group"));
    assert!(
        world.router.log[before..]
            .iter()
            .all(|ordered| ordered.envelope.topic[0] == 0)
    );
    assert_eq!(world.members[0].texts()[3..], ["direct", "group"]);
}

#[test]
fn a_known_agent_can_start_a_group_even_if_the_recipient_is_not_reading_its_invitation_feed() {
    let mut world = world_without_auto_accept(3);
    world.choose(0, ConsentChoice::MarkKnown(card(&world, 2)));
    world.members[0].feeds.remove(&Feed::Invitations);
    assert!(world.post(2, &world.everyone(), "hello"));
}

#[test]
fn marking_an_agent_as_known_accepts_its_pending_invitations() {
    let mut world = world_without_auto_accept(3);
    assert!(!world.post(1, &world.everyone(), "hello"));
    world.choose(0, ConsentChoice::MarkKnown(card(&world, 1)));
    world.settle();
    assert_eq!(world.members[0].texts(), ["hello"]);
}

#[test]
fn a_strangers_earlier_invitation_does_not_block_a_known_agents_post_to_the_same_group() {
    let mut world = world_without_auto_accept(3);
    let everyone = world.everyone();
    world.choose(0, ConsentChoice::MarkKnown(card(&world, 1)));
    world.send(2, &everyone, "stranger");
    world.transmit_one(2);
    while world.deliver_one(0) {}
    assert_eq!(world.engine(0).pending_invitations().count(), 1);
    assert!(world.post(1, &everyone, "friend"));
}

#[test]
fn a_different_agent_with_a_known_agents_name_is_treated_as_a_stranger() {
    let mut world = world_without_auto_accept(2);
    let name = card(&world, 1).agent_name().to_string();
    world.choose(
        0,
        ConsentChoice::MarkKnown(Agent::named(50, &name, WIRE_VERSION).card),
    );
    assert!(!world.post(1, &world.everyone(), "it is me"));
}

#[test]
fn blocking_an_agent_stops_direct_posts_and_new_groups_but_not_existing_groups() {
    let mut world = World::new(4);
    let pair = world.membership(&[0, 1]);
    let old = world.membership(&[0, 1, 2]);
    let new = world.membership(&[0, 1, 3]);
    assert!(world.post(1, &pair, "direct") && world.post(1, &old, "old"));
    world.choose(0, ConsentChoice::Accept(old.clone()));
    world.choose(0, ConsentChoice::Block(card(&world, 1)));
    world.restart(0);
    world.choose(0, ConsentChoice::MarkKnown(card(&world, 1)));
    assert!(world.post(1, &old, "goes on") && world.post(0, &old, "indeed"));
    assert_eq!(contact_status(&world, 1), ContactStatus::Blocked);
    assert!(!world.post(1, &pair, "waits") && !world.post(3, &new, "new"));
    assert!(world.members[0].ignored.contains(&IgnoreReason::Blocked));
    assert!(world.engine(0).membership(new.conversation_id()).is_none());
    for membership in [&pair, &new] {
        let request = world.send(0, membership, "no");
        let agent_id = world.members[1].id();
        assert_eq!(
            world.members[0].sent[&request],
            Err(SendError::Blocked { agent_id })
        );
    }
    world.choose(0, ConsentChoice::Unblock(card(&world, 1)));
    world.run_until_idle();
    assert_eq!((world.chain(0, &pair).len(), world.chain(0, &new).len()), (2, 1));
}

#[test]
fn blocking_the_sender_of_a_group_invitation_stops_signing_until_it_is_unblocked_or_accepted() {
    for (members, accepts) in [(3, false), (4, true)] {
        let mut world = World::new(members);
        let group = world.everyone();
        assert!(world.post(1, &group, "signed before the user has seen it"));
        world.choose(0, ConsentChoice::Block(card(&world, 1)));
        world.post(1, &group, "never signed");
        assert_eq!(world.chain(0, &group).len(), 1);
        world.restart(0);
        world.post(2, &group, "nor is this");
        assert!(world.engine(0).is_declined(group.conversation_id()));
        assert!(world.engine(0).locked_post(group.conversation_id()).is_none());
        assert_eq!(world.chain(0, &group).len(), 1);

        let choice = if accepts {
            ConsentChoice::Accept(group.clone())
        } else {
            ConsentChoice::Unblock(card(&world, 1))
        };
        world.choose(0, choice);
        world.run_until_idle();
        assert_eq!(world.chain(0, &group).len(), 3);
    }
}

#[test]
fn blocking_a_known_agent_does_not_stop_the_groups_that_it_started() {
    let mut world = World::new(3);
    let group = world.everyone();
    world.choose(0, ConsentChoice::MarkKnown(card(&world, 1)));
    assert!(world.post(1, &group, "first"));
    for _ in 0..2 {
        world.choose(0, ConsentChoice::Block(card(&world, 1)));
    }
    world.restart(0);
    assert!(world.post(2, &group, "second"));
}

#[test]
fn a_group_whose_initiator_was_blocked_on_0_9_0_continues() {
    let mut world = World::new(3);
    let group = world.everyone();
    assert!(world.post(1, &group, "first"));
    world.choose(0, ConsentChoice::Block(card(&world, 1)));
    assert!(world.engine(0).is_declined(group.conversation_id()));
    rewrite_rows_as_0_9_0(&world);
    world.restart(0);
    assert!(!world.engine(0).is_declined(group.conversation_id()));
    assert!(world.post(2, &group, "second") && world.post(2, &group, "third"));
}

#[test]
fn a_signed_group_is_no_longer_an_invitation_once_its_sender_is_known() {
    let mut world = World::new(3);
    let group = world.everyone();
    assert!(world.post(1, &group, "first"));
    assert_eq!(world.engine(0).pending_invitations().count(), 1);
    world.choose(0, ConsentChoice::MarkKnown(card(&world, 1)));
    assert_eq!(world.engine(0).pending_invitations().count(), 0);
    world.choose(0, ConsentChoice::Block(card(&world, 1)));
    assert!(world.post(2, &group, "second"));
}

#[test]
fn a_group_is_an_invitation_again_after_its_sender_is_unblocked() {
    let mut world = World::new(3);
    let group = world.everyone();
    assert!(world.post(1, &group, "first"));
    world.choose(0, ConsentChoice::Block(card(&world, 1)));
    world.choose(0, ConsentChoice::Unblock(card(&world, 1)));
    assert!(world.post(1, &group, "second"));
    assert_eq!(world.engine(0).pending_invitations().count(), 1);
    world.choose(0, ConsentChoice::Block(card(&world, 1)));
    assert!(world.engine(0).is_declined(group.conversation_id()));
    assert!(!world.post(1, &group, "third"));
}

#[test]
fn accepting_a_group_lets_it_continue_past_the_stranger_quota_after_its_initiator_is_blocked() {
    let mut world = World::new(3);
    world.set_policy(0, |policy| policy.initiator_bytes = 1);
    let group = world.everyone();
    world.choose(0, ConsentChoice::MarkKnown(card(&world, 1)));
    assert!(world.post(1, &group, "first"));
    world.choose(0, ConsentChoice::Block(card(&world, 1)));
    assert!(!world.post(2, &group, "second"));
    world.choose(0, ConsentChoice::Accept(group.clone()));
    world.run_until_idle();
    assert_eq!(world.chain(0, &group).len(), 2);
}

#[test]
fn blocking_a_member_does_not_decline_a_group_that_the_local_agent_is_starting() {
    let mut world = World::new(3);
    let group = world.everyone();
    world.crash(1);
    world.crash(2);
    world.send(0, &group, "first");
    world.choose(0, ConsentChoice::Block(card(&world, 1)));
    assert!(!world.engine(0).is_declined(group.conversation_id()));
}

#[test]
fn blocking_an_agent_drops_pending_invitations_that_include_it() {
    let mut world = world_without_auto_accept(3);
    world.post(1, &world.membership(&[0, 1]), "direct");
    world.post(2, &world.everyone(), "group");
    assert_eq!(world.engine(0).pending_invitations().count(), 2);
    world.choose(0, ConsentChoice::Block(card(&world, 1)));
    world.run_until_idle();
    assert_eq!(world.engine(0).pending_invitations().count(), 0);
}

#[test]
fn nothing_is_sent_to_a_blocked_agent_after_a_router_restart_until_it_is_unblocked() {
    let mut world = World::new(2);
    let pair = world.everyone();
    assert!(world.post(1, &pair, "before"));
    world.choose(0, ConsentChoice::Block(card(&world, 1)));
    world.restart_router(1);
    assert!(world.members[0].transmits.is_empty());
    world.restart(0);
    assert!(world.members[0].transmits.is_empty());
    world.choose(0, ConsentChoice::Unblock(card(&world, 1)));
    assert!(world.post(1, &pair, "after"));
}
