//! Tests which topics member 0 subscribes to for push notifications.

use conclave_conversation::binding::PushKey;
use conclave_conversation::engine::{AcceptPolicy, ConsentChoice, PushReceiver};
use conclave_conversation::membership::Membership;
use conclave_crypto::{AgentCard, PrincipalId, invitation_topic};

use super::users::world_with_users;
use super::world::World;

const PERSON: PushReceiver = PushReceiver::Person {
    wants_invitations: false,
};

fn card(world: &World, member: usize) -> AgentCard {
    world.members[member].agent.card.clone()
}

fn subscribed_topics(world: &World, receiver: PushReceiver) -> Vec<Vec<u8>> {
    let list = world.engine(0).push_topics(receiver, |_| None);
    list.into_iter().map(|push| push.topic).collect()
}

fn topic(world: &World, membership: &Membership) -> Vec<u8> {
    world.keys(membership).topic().as_bytes().to_vec()
}

fn own_invitation_topic(world: &World) -> Vec<u8> {
    invitation_topic::for_agent(world.members[0].id()).to_vec()
}

fn allowed_user_topic(world: &World, user: Option<PrincipalId>) -> Vec<u8> {
    let key = PushKey::for_topic(&world.members[0].agent.key, &own_invitation_topic(world));
    invitation_topic::allowlist_topic(key.as_bytes(), user).to_vec()
}

#[test]
fn a_strangers_conversation_triggers_pushes_for_a_bot_at_once_and_for_a_person_once_accepted() {
    let mut world = World::new(2);
    let pair = world.everyone();
    assert!(world.post(1, &pair, "hello"));
    assert!(subscribed_topics(&world, PERSON).is_empty());
    assert_eq!(
        subscribed_topics(&world, PushReceiver::Program),
        [own_invitation_topic(&world), topic(&world, &pair)]
    );
    world.choose(0, ConsentChoice::Accept(pair.clone()));
    assert_eq!(subscribed_topics(&world, PERSON), [topic(&world, &pair)]);
}

#[test]
fn enabling_invitation_pushes_adds_the_invitation_topic_but_not_a_strangers_conversation() {
    let mut world = World::new(2);
    assert!(world.post(1, &world.everyone(), "hello"));
    let wants_invitations = true;
    assert_eq!(
        subscribed_topics(&world, PushReceiver::Person { wants_invitations }),
        [own_invitation_topic(&world), allowed_user_topic(&world, None)]
    );
}

#[test]
fn a_known_users_invitations_trigger_pushes_until_the_user_is_blocked() {
    let mut world = world_with_users(&["dana", "bob", "eve"]);
    let with_bob = world.membership(&[0, 1]);
    assert!(world.post(2, &world.membership(&[0, 2]), "hello"));
    world.choose(0, ConsentChoice::MarkKnown(card(&world, 1)));
    let bob = allowed_user_topic(&world, card(&world, 1).user());
    assert_eq!(
        subscribed_topics(&world, PERSON),
        [own_invitation_topic(&world), bob, topic(&world, &with_bob)]
    );
    world.choose(0, ConsentChoice::Block(card(&world, 1)));
    assert!(subscribed_topics(&world, PERSON).is_empty());
}

#[test]
fn push_topics_include_a_contacts_direct_conversation_and_the_groups_it_starts() {
    let mut world = World::new(3);
    let pair = world.membership(&[0, 1]);
    let group = world.everyone();
    world.choose(0, ConsentChoice::MarkKnown(card(&world, 1)));
    assert_eq!(subscribed_topics(&world, PERSON), [topic(&world, &pair)]);
    assert!(world.post(1, &group, "hello"));
    assert_eq!(
        subscribed_topics(&world, PERSON),
        [topic(&world, &group), topic(&world, &pair)]
    );
}

#[test]
fn a_group_with_a_blocked_member_still_triggers_pushes_for_bots_but_not_for_people() {
    let mut world = World::new(3);
    let friend = world.membership(&[0, 1]);
    let group = world.everyone();
    assert!(world.post(0, &group, "hello"));
    let before = subscribed_topics(&world, PERSON);
    assert_eq!(before.len(), 3);
    world.choose(0, ConsentChoice::Block(card(&world, 2)));
    world.restart(0);
    assert_eq!(subscribed_topics(&world, PERSON), [topic(&world, &friend)]);
    assert_eq!(
        subscribed_topics(&world, PushReceiver::Program),
        [
            own_invitation_topic(&world),
            topic(&world, &friend),
            topic(&world, &group)
        ]
    );
    world.choose(0, ConsentChoice::Unblock(card(&world, 2)));
    assert_eq!(subscribed_topics(&world, PERSON), before);
}

#[test]
fn a_persons_choice_for_a_group_overrides_a_block_but_never_applies_to_a_bot() {
    let mut world = World::new(3);
    let group = world.everyone();
    assert!(world.post(0, &group, "hello"));
    let wakes = |world: &World, receiver, choice| {
        let list = world.engine(0).push_topics(receiver, |_| Some(choice));
        list.iter().any(|push| push.topic == topic(world, &group))
    };
    assert!(!wakes(&world, PERSON, false));
    assert!(wakes(&world, PushReceiver::Program, false));
    world.choose(0, ConsentChoice::Block(card(&world, 2)));
    assert!(wakes(&world, PERSON, true));
}

#[test]
fn push_topics_exclude_pending_invitations_and_conversations_over_quota() {
    let mut world = World::new(3);
    world.set_policy(0, |policy| {
        policy.accept = AcceptPolicy::Nobody;
        policy.contact_bytes = 1;
    });
    let waiting = world.membership(&[0, 1]);
    let used_up = world.membership(&[0, 2]);
    assert!(!world.post(1, &waiting, "a request"));
    world.choose(0, ConsentChoice::MarkKnown(card(&world, 2)));
    assert_eq!(subscribed_topics(&world, PERSON), [topic(&world, &used_up)]);
    assert!(world.post(2, &used_up, "more than my quota"));
    assert!(subscribed_topics(&world, PERSON).is_empty());
    assert_eq!(
        subscribed_topics(&world, PushReceiver::Program),
        [own_invitation_topic(&world)]
    );
}

#[test]
fn push_topics_list_contacts_before_strangers_with_a_push_key_per_conversation() {
    let mut world = World::new(3);
    let friend = world.membership(&[0, 1]);
    let stranger = world.membership(&[0, 2]);
    assert!(world.post(0, &friend, "hello") && world.post(2, &stranger, "hello"));
    let list = world.engine(0).push_topics(PushReceiver::Program, |_| None);
    let keys: Vec<_> = list
        .iter()
        .map(|push| push.key.as_ref().map(|key| *key.as_bytes()))
        .collect();
    let own = |of| Some(*PushKey::derive(&world.members[0].agent.key, &world.keys(of).topic()).as_bytes());
    assert_eq!(keys, [None, own(&friend), own(&stranger)]);
}
