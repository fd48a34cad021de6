//! Tests that an invitation makes the engine watch the conversation's topic without creating the
//! conversation.

use conclave_conversation::binding::{
    Invitation, InvitationError, OutgoingEnvelope, RetentionEpoch, seal_invitation,
};
use conclave_conversation::engine::limits::{INVITATIONS_MAX, INVITATIONS_PER_INITIATOR_MAX};
use conclave_conversation::engine::{ConsentChoice, Feed, IgnoreReason};
use conclave_conversation::membership::Membership;
use conclave_conversation::membership::MembershipError;
use conclave_conversation::store::rows::{ConversationStateRow, MembershipRow, WatchedConversationRow};
use conclave_conversation::test_support::Agent;
use conclave_crypto::randomness::SeededRandomness;
use conclave_crypto::test_hook::verification_count;
use conclave_crypto::{EncodedAgentCard, canonical_json};

use super::scenario::rows;
use super::strangers::{conversation_with, invite, junk_invitation, start_conversation};
use super::world::World;

fn watched_rows(world: &World, member: usize) -> Vec<WatchedConversationRow> {
    rows(world, member)
}

fn is_read(world: &World, membership: &Membership) -> bool {
    world.members[0]
        .feeds
        .contains_key(&Feed::Conversation(*membership.conversation_id()))
}

#[test]
fn an_invitation_makes_the_engine_watch_the_topic_without_creating_a_conversation() {
    let mut world = World::new(1);
    let membership = invite(&mut world, &[50]);
    assert_eq!(watched_rows(&world, 0).len(), 1);
    assert!(is_read(&world, &membership));
    assert!(rows::<MembershipRow>(&world, 0).is_empty());
    assert!(rows::<ConversationStateRow>(&world, 0).is_empty());
    assert!(world.members[0].transmits.is_empty());
    // A duplicate invitation is ignored without any signature check, and the topic is still watched after a
    // restart.
    let before = (verification_count(), world.members[0].store.snapshot());
    invite(&mut world, &[50]);
    assert_eq!(world.members[0].ignored, [IgnoreReason::InvitationKnown]);
    assert_eq!((verification_count(), world.members[0].store.snapshot()), before);
    world.restart(0);
    assert!(is_read(&world, &membership));
}

#[test]
fn the_invitation_limit_evicts_the_oldest_invitation_from_the_initiator_that_sent_the_most() {
    let mut world = World::new(1);
    let has = |world: &World, of: &Membership| world.engine(0).membership(of.conversation_id()).is_some();
    world.choose(0, ConsentChoice::MarkKnown(Agent::new(47).card));
    let friends: Vec<_> = (0..=INVITATIONS_PER_INITIATOR_MAX)
        .map(|third| invite(&mut world, &[47, 100 + third]))
        .collect();
    let signed = start_conversation(&mut world, &[48]);
    let modest = invite(&mut world, &[49]);
    let many: Vec<_> = (0..=INVITATIONS_PER_INITIATOR_MAX)
        .map(|third| invite(&mut world, &[50, 100 + third]))
        .collect();
    assert!(!has(&world, &many[0]) && has(&world, &many[1]));
    for inviter in INVITATIONS_PER_INITIATOR_MAX..INVITATIONS_MAX {
        invite(&mut world, &[1_000 + inviter]);
    }
    assert!(!has(&world, &many[1]) && has(&world, &many[2]) && is_read(&world, &modest));
    for inviter in 0..INVITATIONS_PER_INITIATOR_MAX {
        invite(&mut world, &[1_000 + inviter]);
    }
    assert!(!is_read(&world, &modest), "among equals the oldest goes");
    world.restart(0);
    assert_eq!(world.engine(0).memory_use().watched, INVITATIONS_MAX);
    assert!(is_read(&world, &signed));
    assert!(friends.iter().all(|group| has(&world, group)));
}

#[test]
fn an_invalid_invitation_is_skipped_without_a_commit() {
    let mut world = World::new(1);
    let card = world.members[0].agent.card.clone();
    let named = conversation_with(&world, &[50]).membership;
    let mut randomness = SeededRandomness::new(1);
    let own_key = Invitation::sign(
        &named,
        None,
        true,
        &Agent::new(51).key,
        &card.agent_id(),
        &mut randomness,
    );
    let mut stolen_name = own_key.clone();
    stolen_name.sender_key = Agent::new(50).key.public_key();
    let forger = Agent::new(50);
    let mut cards = named.descriptor().members.clone();
    let index = cards
        .iter()
        .position(|card| card == forger.card.encoded())
        .unwrap();
    let text = String::from_utf8(cards[index].to_canonical_bytes()).unwrap();
    let other = String::from_utf8(card.encoded().to_canonical_bytes()).unwrap();
    // Forge an agent card that claims the Registry's key but carries the signature of another card.
    let (claims, _) = text.split_once("\"signature\"").unwrap();
    let (_, signature) = other.split_once("\"signature\"").unwrap();
    let forged = format!("{claims}\"signature\"{signature}");
    cards[index] = EncodedAgentCard::from_canonical_bytes(forged.as_bytes()).unwrap();
    let mut own_card = stolen_name.clone();
    own_card.cards = canonical_json::encode(&cards);
    own_card.signature = forger.key.sign(&own_card.signed_bytes(&card.agent_id()));
    let mut seal =
        |invitation: Invitation| seal_invitation(&invitation.encode(), &card, &mut randomness).unwrap();
    for (envelope, error, cost) in [
        (junk_invitation(&world, 300), InvitationError::Sealed, 0),
        (seal(own_key), InvitationError::NotAMember, 0),
        (seal(own_card), MembershipError::Card { index }.into(), 1),
        // A real agent card is verified only the first time that it is misused.
        (seal(stolen_name.clone()), InvitationError::WrongSignature, 2),
        (seal(stolen_name), InvitationError::WrongSignature, 1),
    ] {
        world.router.append(envelope, None);
        let input = world.to_input(0, world.router.log.last().unwrap());
        let before = verification_count();
        let step = world.step(0, input.clone());
        assert_eq!(step.ignored, [error.into()]);
        assert!(step.transitions.is_empty() && step.effects.is_empty());
        assert_eq!(verification_count() - before, cost);
        assert_eq!(world.step(0, input).ignored, [IgnoreReason::AlreadyRead]);
    }
    // The next commit of any kind stores the cursor, so a restart does not read the junk again.
    world.choose(0, ConsentChoice::MarkKnown(Agent::new(52).card));
    world.restart(0);
    assert!(!world.deliver_one(0));
}

#[test]
fn a_late_envelope_from_the_old_router_instance_does_not_revert_the_current_instance() {
    let mut world = World::new(1);
    world.router.append(junk_invitation(&world, 300), None);
    let late = world.to_input(0, &world.router.log[0]);
    world.restart_router(1);
    world.handle(0, late);
    assert_eq!(world.engine(0).router_instance(), Some(world.router.instance));
}

#[test]
fn junk_and_duplicate_envelopes_cause_no_signature_checks_or_commits() {
    let mut world = World::new(2);
    let pair = world.everyone();
    assert!(world.post(0, &pair, "first"));
    let copy = world.router.log.last().unwrap().envelope.clone();
    let mut forged = world.keys(&pair).seal_publication(RetentionEpoch::NONE, b"{}");
    *forged.data.last_mut().unwrap() ^= 1;
    let before = (verification_count(), world.members[1].store.snapshot());
    for envelope in [
        OutgoingEnvelope {
            data: Vec::new(),
            ..copy.clone()
        },
        forged,
        copy,
    ] {
        world.router.append(envelope, None);
        assert!(world.deliver_one(1));
    }
    assert_eq!((verification_count(), world.members[1].store.snapshot()), before);
}

#[test]
fn a_member_that_was_offline_for_the_first_post_joins_through_its_invitation() {
    let mut world = World::new(3);
    let everyone = world.everyone();
    world.members[2].online = false;
    world.send(0, &everyone, "join us");
    world.settle();
    assert!(world.chain(0, &everyone).is_empty(), "GENESIS waits for everyone");
    world.members[2].online = true;
    world.settle();
    for member in 0..3 {
        assert_eq!(world.chain(member, &everyone).len(), 1);
    }
    assert_eq!(world.engine(2).memory_use().watched, 0);
}

// CONV-A08
#[test]
fn concurrent_first_posts_from_two_members_create_one_conversation() {
    let mut world = World::new(3);
    let everyone = world.everyone();
    let requests = [
        world.send(0, &everyone, "from 0"),
        world.send(1, &everyone, "from 1"),
    ];
    world.settle();
    assert_eq!(world.chain(0, &everyone).len(), 2);
    for (member, request) in requests.into_iter().enumerate() {
        assert!(world.members[member].sent[&request].is_ok());
    }
    let rows = |member: usize| {
        world.members[member]
            .store
            .snapshot()
            .rows::<MembershipRow>()
            .unwrap()
    };
    assert_eq!(rows(0), rows(1));
    assert_eq!(rows(1), rows(2));
    world.check_invariants(&everyone);
}
