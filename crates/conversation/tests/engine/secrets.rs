//! Tests how members share a conversation's secret and end up on the same topic. Members 0 and 1 have the two
//! lowest ids.

use conclave_conversation::binding::{
    ConversationSecret, Invitation, RetentionEpoch, TopicKeys, seal_invitation,
};
use conclave_conversation::engine::timing::SECRET_RESEND_INTERVAL_MS;
use conclave_conversation::engine::{Feed, IgnoreReason, SendError, TimerId};
use conclave_conversation::membership::Membership;
use conclave_conversation::store::rows::{StagedRecordRow, WatchedConversationRow};
use conclave_conversation::values::{ClosedSchemaValue, DirectPacket};

use super::builders::{record_copy, signature};
use super::scenario::{inject_plaintext, packets, rows};
use super::world::{CrashPoint, World};

const WRONG: ConversationSecret = ConversationSecret::from_bytes([7; 32]);

fn group(members: usize) -> (World, Membership) {
    let world = World::new(members);
    let everyone = world.everyone();
    (world, everyone)
}

/// Delivers a crafted invitation with `secret` from `sender` to `receiver`.
pub(crate) fn send_secret(
    world: &mut World,
    sender: usize,
    receiver: usize,
    secret: Option<ConversationSecret>,
) {
    let everyone = world.everyone();
    let card = world.members[receiver].agent.card.clone();
    let from = &mut world.members[sender];
    let invitation = Invitation::sign(
        &everyone,
        secret,
        true,
        &from.agent.key,
        &card.agent_id(),
        &mut from.randomness,
    );
    world.router.append(
        seal_invitation(&invitation.encode(), &card, &mut from.randomness).unwrap(),
        None,
    );
    while world.deliver_one(receiver) {}
}

/// Makes `initiator` send the first post while `away` is offline. `away` then comes back online, but skips
/// the invitations that it missed.
fn start_without(world: &mut World, initiator: usize, away: usize) {
    world.members[away].online = false;
    assert!(!world.post(initiator, &world.everyone(), "first"));
    let end = world.router.log.len() as u64;
    world.members[away].feeds.insert(Feed::Invitations, end);
    world.members[away].online = true;
}

fn member_secret(world: &World, member: usize) -> Option<ConversationSecret> {
    world
        .engine(member)
        .topic_keys(world.everyone().conversation_id())
        .map(TopicKeys::secret)
}

fn assert_started(world: &World, posts: usize) {
    let everyone = world.everyone();
    for member in 0..everyone.len() {
        assert_eq!(member_secret(world, member), Some(world.keys(&everyone).secret()));
        assert_eq!(world.chain(member, &everyone).len(), posts, "member {member}");
        assert!(
            rows::<WatchedConversationRow>(world, member)
                .iter()
                .all(|row| row.topic_signatures.is_empty())
        );
    }
}

#[test]
fn members_that_start_a_group_concurrently_converge_on_one_topic_without_a_timeout() {
    for initiators in [&[1][..], &[3], &[0, 1], &[0, 3], &[2, 3], &[3, 2, 1, 0]] {
        let (mut world, everyone) = group(4);
        for initiator in initiators {
            world.send(*initiator, &everyone, "first");
        }
        world.settle();
        assert_started(&world, initiators.len());
        world.check_invariants(&everyone);
    }
}

#[test]
fn a_new_group_stalls_until_one_of_the_two_members_with_the_lowest_ids_is_online() {
    let (mut world, everyone) = group(4);
    world.crash(0);
    world.crash(1);
    world.send(2, &everyone, "first");
    world.run_until_idle();
    assert_eq!(
        world.members[2].stall(&everyone).unwrap().members,
        everyone.agent_ids()[..2]
    );
    world.restart(1);
    world.settle();
    assert_eq!(world.count_messages(&everyone, "signature"), 3);
    world.restart(0);
    world.settle();
    assert_started(&world, 1);
}

#[test]
fn an_offline_initiator_keeps_retrying_its_request_for_the_conversation_secret() {
    let (mut world, everyone) = group(3);
    world.members[2].online = false;
    let request = world.send(2, &everyone, "first");
    for _ in 0..100 {
        world.settle();
        world.fire_next_timer();
    }
    assert!(matches!(
        world.members[2].sent[&request],
        Err(SendError::DeliveryPending { .. })
    ));
    world.members[2].online = true;
    world.run_until_idle();
    assert_started(&world, 1);
}

#[test]
fn the_conversation_secret_is_resent_at_most_once_per_second_and_survives_a_crash() {
    let (mut world, everyone) = group(3);
    send_secret(&mut world, 2, 0, None);
    assert_eq!(world.members[0].transmits.len(), 1);
    world.restart(0);
    assert!(world.transmit_one(0));
    for _ in 0..5 {
        send_secret(&mut world, 2, 0, None);
    }
    assert!(!world.transmit_one(0));
    let timer = TimerId::Announce(*everyone.conversation_id());
    assert_eq!(
        world.members[0].timers[&timer],
        world.now_ms + SECRET_RESEND_INTERVAL_MS
    );
    world.fire_next_timer();
    assert!(world.transmit_one(0));
    world.restart(0);
    assert!(!world.transmit_one(0));
}

#[test]
fn repeated_requests_for_the_secret_are_answered_with_increasing_backoff() {
    let (mut world, _) = group(3);
    let start_ms = world.now_ms;
    for _ in 0..30 {
        send_secret(&mut world, 2, 0, None);
        world.fire_next_timer();
        assert!(world.transmit_one(0));
    }
    assert!(world.now_ms - start_ms > 1_000 * SECRET_RESEND_INTERVAL_MS);
}

#[test]
fn a_member_requests_the_secret_again_if_the_secret_arrived_before_its_invitation() {
    let (mut world, everyone) = group(4);
    send_secret(&mut world, 3, 0, None);
    world.settle();
    send_secret(&mut world, 3, 2, None);
    assert_eq!(member_secret(&world, 2), None);
    world.run_until_idle();
    assert_eq!(member_secret(&world, 2), Some(world.keys(&everyone).secret()));
}

#[test]
fn a_member_that_missed_its_invitation_and_the_secret_is_invited_again_on_resend() {
    for initiator in [0, 2] {
        let mut world = World::new(4);
        start_without(&mut world, initiator, 3);
        world.run_until_idle();
        assert_started(&world, 1);
    }
}

#[test]
fn a_secret_is_ignored_unless_its_sender_has_one_of_the_two_lowest_ids() {
    let (mut world, everyone) = group(4);
    send_secret(&mut world, 3, 2, Some(WRONG));
    assert_eq!(member_secret(&world, 2), None);
    send_secret(&mut world, 3, 0, Some(WRONG));
    world.settle();
    send_secret(&mut world, 3, 2, Some(WRONG));
    assert_eq!(member_secret(&world, 2), Some(world.keys(&everyone).secret()));
}

#[test]
fn a_changed_secret_moves_the_proposal_to_the_new_topic_which_is_read_from_the_start() {
    let (mut world, everyone) = group(3);
    let wrong = TopicKeys::new(&WRONG, everyone.conversation_id());
    start_without(&mut world, 0, 2);
    send_secret(&mut world, 1, 2, Some(WRONG));
    world.sign_topic(1, &everyone, &wrong);
    assert!(world.deliver_one(2));
    world.send(2, &everyone, "second");
    world.sign_topic(0, &everyone, &wrong);
    let late = world.to_input(2, world.router.log.last().unwrap());
    let right = world.keys(&everyone).secret();
    send_secret(&mut world, 0, 2, Some(right));
    assert_eq!(world.step(2, late).ignored, [IgnoreReason::NotReading]);
    world.settle();
    assert_started(&world, 2);
}

#[test]
fn a_member_that_has_signed_keeps_its_secret_across_engine_and_router_restarts() {
    let (mut world, everyone) = group(4);
    world.crash(1);
    world.post(0, &everyone, "first");
    world.crash(0);
    world.restart_router(1);
    world.run_until_idle();
    assert!(world.engine(2).locked_post(everyone.conversation_id()).is_none());
    world.restart(2);
    send_secret(&mut world, 1, 2, Some(WRONG));
    assert_eq!(member_secret(&world, 2), Some(world.keys(&everyone).secret()));
}

#[test]
fn a_dishonest_member_relaying_between_two_topics_cannot_make_others_store_the_first_post() {
    let (mut world, everyone) = group(4);
    let topics = [
        world.keys(&everyone),
        TopicKeys::new(&WRONG, everyone.conversation_id()),
    ];
    world.crash(1);
    start_without(&mut world, 0, 3);
    send_secret(&mut world, 1, 3, Some(WRONG));
    let Some(DirectPacket::ActionProposal(proposal)) = packets(&world, &everyone, 0, "proposal").pop() else {
        panic!("a proposal")
    };
    let signed = signature(&world, 1, proposal.action.hash())
        .encoded()
        .to_canonical_bytes();
    for plaintext in [
        signed,
        record_copy(&world, &everyone, &proposal.action, &[0, 1, 2, 3]).encode(),
    ] {
        inject_plaintext(&mut world, &everyone, 1, &plaintext);
    }
    for (from, to) in [(0, 1), (1, 0), (0, 1)] {
        world.sign_topic(1, &everyone, &topics[to]);
        for ordered in world.router.log.clone() {
            if let Ok(content) = topics[from].open(&ordered.envelope.data) {
                world
                    .router
                    .append(topics[to].seal_publication(RetentionEpoch::NONE, &content), None);
            }
        }
        world.settle();
    }
    for member in [0, 2, 3] {
        assert_eq!(
            world
                .engine(member)
                .locked_post(everyone.conversation_id())
                .unwrap()
                .signed_by
                .len(),
            4
        );
        assert!(rows::<StagedRecordRow>(&world, member).is_empty());
        assert!(
            world.members[member]
                .ignored
                .contains(&IgnoreReason::TopicUnconfirmed)
        );
    }
    // Only member 3's topic signature (its promise to keep reading the topic) is missing, so supplying it
    // lets the record be staged.
    assert_eq!(
        world
            .engine(0)
            .current_stall(everyone.conversation_id())
            .unwrap()
            .members,
        [world.members[3].id()]
    );
    world.sign_topic(3, &everyone, &topics[0]);
    world.settle();
    assert_eq!(rows::<StagedRecordRow>(&world, 0).len(), 1);
}

mod thorough {
    use super::*;

    #[test]
    fn the_first_post_of_a_new_group_survives_a_crash_or_a_router_restart() {
        for rounds in [0, 1, 2, 3, 5, 8, 13, 21] {
            for point in [
                Some(CrashPoint::BeforeCommit),
                Some(CrashPoint::AfterCommit),
                None,
            ] {
                let (mut world, everyone) = group(4);
                world.send(3, &everyone, "first");
                for member in (0..4).cycle().take(4 * rounds) {
                    let _ = world.transmit_one(member) || world.deliver_one(member);
                }
                match point {
                    Some(point) => {
                        world.crash_at.extend((0..4).map(|member| (member, point)));
                        world.settle();
                        world.crash_at.clear();
                        (0..4).for_each(|member| world.restart(member));
                    }
                    None => world.restart_router(1),
                }
                world.run_until_idle();
                assert_started(&world, 1);
            }
        }
    }
}
