//! Tests which envelopes carry a post's position as their epoch, so that the backend keeps them, and that
//! invitations, which do expire, are resent. The simulation's `liveness` checker shows that these two
//! measures are sufficient.

use conclave_conversation::binding::{OutgoingEnvelope, TopicContent};
use conclave_conversation::engine::{Feed, timing::REINVITE_AFTER_MS};
use conclave_conversation::membership::Membership;

use super::scenario::world_with_genesis;
use super::world::World;

/// Reads an envelope's epoch from its MLS framing, as the backend does.
fn envelope_epoch(envelope: &OutgoingEnvelope) -> u64 {
    u64::from_be_bytes(envelope.data[21..29].try_into().unwrap())
}

/// Returns the kind of each ordered message of a conversation, with the epoch of its envelope.
fn epochs(world: &World, membership: &Membership) -> Vec<(&'static str, u64)> {
    let log = world.router.log.iter();
    let epochs = log.flat_map(|ordered| ordered.messages.iter().map(|_| envelope_epoch(&ordered.envelope)));
    let kinds = world.message_kinds(membership).into_iter().map(|(_, kind)| kind);
    kinds.zip(epochs).collect()
}

#[test]
fn every_message_of_a_post_except_the_notice_uses_the_posts_position_as_its_epoch() {
    let mut world = World::new(2);
    let pair = world.everyone();
    for position in 1..=3 {
        let before = epochs(&world, &pair).len();
        assert!(world.post(position as usize % 2, &pair, "post"));
        let mut published = epochs(&world, &pair).split_off(before);
        published.sort_unstable();
        published.dedup();
        let mut expected = vec![
            ("copy", position),
            ("head", position),
            ("notice", 0),
            ("proposal", position),
            ("signature", position),
            ("vote", position),
        ];
        expected.retain(|(kind, _)| *kind != "head" || position > 1);
        assert_eq!(published, expected);
    }
}

#[test]
fn topic_signatures_use_the_epoch_of_the_first_post() {
    let (world, everyone) = world_with_genesis(4);
    let keys = world.keys(&everyone);
    let is_topic_signature = |envelope: &&OutgoingEnvelope| {
        let content = keys
            .open(&envelope.data)
            .and_then(|content| TopicContent::parse(&content));
        matches!(content, Ok(TopicContent::Signature(_)))
    };
    let envelopes = world.router.log.iter().map(|ordered| &ordered.envelope);
    let epochs: Vec<u64> = envelopes.filter(is_topic_signature).map(envelope_epoch).collect();
    assert_eq!(epochs, [1; 4]);
}

#[test]
fn messages_resent_after_locking_a_proposal_use_epoch_zero_so_that_they_expire() {
    let (mut world, pair) = world_with_genesis(2);
    world.crash(1);
    assert!(!world.post(0, &pair, "anybody?"));
    let before = epochs(&world, &pair).len();
    world.run_until_idle();
    world.restart(0);
    world.run_until_idle();
    let mut resent = epochs(&world, &pair).split_off(before);
    resent.sort_unstable();
    resent.dedup();
    assert_eq!(resent, [("head", 0), ("proposal", 0), ("signature", 0)]);
}

#[test]
fn a_publish_retried_after_a_restart_keeps_its_epoch() {
    let (mut world, pair) = world_with_genesis(2);
    world.send(0, &pair, "second");
    let lost = world.members[0].transmits.pop_front().unwrap();
    world.restart(0);
    let retried = &world.members[0].transmits[0];
    let proposal = &retried.envelopes[retried.envelope_indexes[0]];
    assert_eq!(*proposal, lost.envelopes[lost.envelope_indexes[0]]);
    assert_eq!(envelope_epoch(proposal), 2);
}

#[test]
fn an_envelope_uses_the_highest_epoch_of_its_messages() {
    let (mut world, everyone) = world_with_genesis(4);
    world.members[3].online = false;
    for _ in 0..2 {
        assert!(world.post(0, &everyone, "missed"));
    }
    // Member 3 reads both posts while its first signature is in flight, so its remaining messages share an
    // envelope.
    world.members[3].online = true;
    while world.deliver_one(3) {}
    assert!(world.transmit_one(3));
    let bundle = &world.members[3].transmits[0];
    assert_eq!(bundle.messages.len(), 5);
    assert_eq!(envelope_epoch(bundle.envelopes.last().unwrap()), 3);
}

/// Sets up a group in which only `initiator` is running. It has sent a first post and exhausted its resends.
fn world_with_offline_invitees(initiator: usize) -> (World, Membership) {
    let mut world = World::new(3);
    let everyone = world.everyone();
    for member in (0..3).filter(|member| *member != initiator) {
        world.crash(member);
    }
    world.send(initiator, &everyone, "first");
    world.run_until_idle();
    (world, everyone)
}

/// Covers both kinds of inviter: member 0 can derive the group's secret, and member 2 cannot.
#[test]
fn a_running_endpoint_resends_expired_invitations_when_it_reconnects_or_posts() {
    for (initiator, reconnects) in [(0, true), (0, false), (2, true), (2, false)] {
        let (mut world, everyone) = world_with_offline_invitees(initiator);
        world.now_ms += REINVITE_AFTER_MS;
        let expired = world.router.log.len() as u64;
        for member in (0..3).filter(|member| *member != initiator) {
            world.restart(member);
            world.members[member].feeds.insert(Feed::Invitations, expired);
        }
        world.run_until_idle();
        assert_eq!(world.chain(1, &everyone), []);
        if reconnects {
            world.attach(initiator);
        } else {
            world.send(initiator, &everyone, "second");
        }
        world.run_until_idle();
        assert_ne!(world.chain(1, &everyone), []);
    }
}

#[test]
fn reconnecting_resends_invitations_at_most_once_a_week() {
    let (mut world, _) = world_with_offline_invitees(0);
    let mut published_after = |waited_ms: u64| {
        world.now_ms += waited_ms;
        let before = world.router.log.len();
        world.attach(0);
        world.run_until_idle();
        world.router.log.len() - before
    };
    assert_eq!(published_after(REINVITE_AFTER_MS / 2), 0);
    assert!(published_after(REINVITE_AFTER_MS / 2) > 0);
    assert_eq!(published_after(REINVITE_AFTER_MS / 2), 0);
}
