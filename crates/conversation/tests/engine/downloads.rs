//! Tests that when another agent causes an endpoint to download data, the bytes are charged to that agent's
//! budget.

use conclave_conversation::binding::{
    ConversationSecret, FRAME_BYTES_MAX, INVITATION_BYTES_MAX, OutgoingEnvelope,
};
use conclave_conversation::engine::ConsentChoice;
use conclave_conversation::engine::limits::{
    ByteRate, DOWNLOADS_PER_PAYER, INVITATION_DOWNLOADS, INVITATIONS_PER_INITIATOR_MAX,
    NEWCOMER_DOWNLOAD_BYTES_MAX, STRANGERS_DOWNLOADS,
};
use conclave_conversation::membership::Membership;

use super::builders::{post, proposal};
use super::scenario::inject_plaintext;
use super::secrets::send_secret;
use super::strangers::{conversation_with, invite, junk_invitation};
use super::world::World;

const MIB: usize = 1 << 20;
const SECONDS: u64 = 20;

fn paced_world(members: usize, victim: usize) -> World {
    let mut world = World::new(members);
    world.set_policy(victim, |policy| policy.is_rate_limited = true);
    world
}

pub(crate) fn store_junk(world: &mut World, membership: &Membership, each_bytes: usize, bytes: usize) {
    let topic = world.keys(membership).topic().as_bytes().to_vec();
    for _ in 0..bytes / each_bytes {
        let topic = topic.clone();
        let data = vec![0; each_bytes];
        world.router.append(OutgoingEnvelope::new(topic, data), None);
    }
}

/// Asserts that the victim has downloaded no more than `rate` allows in [`SECONDS`], plus one envelope.
#[track_caller]
fn assert_downloads_within(world: &World, victim: usize, rate: ByteRate) {
    let bytes = world.members[victim].downloaded_bytes;
    let allowed = rate.burst_bytes + SECONDS * rate.bytes_per_second;
    assert!(bytes <= allowed + MIB as u64, "{bytes} of {allowed} bytes");
}

#[test]
fn alternating_between_two_topic_secrets_does_not_bypass_the_download_budget() {
    for (is_known, each_bytes) in [(false, MIB), (false, FRAME_BYTES_MAX), (true, MIB)] {
        let mut world = paced_world(3, 2);
        let everyone = world.everyone();
        if is_known {
            world.choose(2, ConsentChoice::MarkKnown(world.members[0].agent.card.clone()));
        }
        world.crash(0);
        store_junk(&mut world, &everyone, each_bytes, 47 * MIB);
        let secrets = [
            ConversationSecret::from_bytes([7; 32]),
            world.keys(&everyone).secret(),
        ];
        for second in 0..SECONDS as usize {
            send_secret(&mut world, 0, 2, Some(secrets[second % 2]));
            world.advance_clock(1_000);
        }
        assert_downloads_within(&world, 2, DOWNLOADS_PER_PAYER);
        assert!(world.post(2, &world.membership(&[1, 2]), "to a friend"));
        // The flooded conversation is only delayed, and its post is still certified.
        world.restart(0);
        world.send(0, &everyone, "behind the junk");
        world.run_until_idle();
        assert_eq!(world.chain(2, &everyone).len(), 1);
    }
}

/// Sets up a group with one long post, started by an agent that member 2 knows. Only member 2 is left
/// running.
fn friends_group() -> (World, Membership) {
    let mut world = paced_world(3, 2);
    let everyone = world.everyone();
    world.choose(2, ConsentChoice::MarkKnown(world.members[0].agent.card.clone()));
    assert!(world.post(0, &everyone, &"x".repeat(32_000)));
    world.crash(0);
    world.crash(1);
    (world, everyone)
}

#[test]
fn junk_that_reuses_a_valid_nonce_counts_against_the_budget_in_a_known_agents_group() {
    let (mut world, everyone) = friends_group();
    let envelopes = world.router.log.iter().map(|ordered| &ordered.envelope);
    let real = envelopes.max_by_key(|real| real.data.len()).unwrap().clone();
    for number in 0..20 * MIB / real.data.len() {
        let mut junk = real.clone();
        junk.data.truncate(real.data.len() - size_of::<usize>());
        junk.data.extend(number.to_be_bytes());
        world.router.append(junk, None);
    }
    world.settle();
    world.advance_clock(SECONDS * 1_000);
    assert_downloads_within(&world, 2, DOWNLOADS_PER_PAYER);
    world.restart(0);
    world.restart(1);
    world.send(0, &everyone, "behind the junk");
    world.run_until_idle();
    assert_eq!(world.chain(2, &everyone).len(), 2);
}

#[test]
fn junk_from_many_strangers_stays_within_their_shared_budget_and_a_new_post_still_arrives() {
    const NAMES: u64 = 120;
    let mut world = paced_world(2, 0);
    for stranger in (50..).take(NAMES as usize) {
        let membership = conversation_with(&world, &[stranger]).membership;
        let bytes = NEWCOMER_DOWNLOAD_BYTES_MAX as usize;
        store_junk(&mut world, &membership, bytes, bytes);
        invite(&mut world, &[stranger]);
        world.advance_clock(SECONDS * 1_000 / 2 / NAMES);
    }
    world.send(1, &world.everyone(), "new here");
    world.settle();
    world.advance_clock(SECONDS * 1_000 / 2);
    assert_downloads_within(&world, 0, STRANGERS_DOWNLOADS);
    world.advance_clock(NAMES * 1_000);
    assert_eq!(world.members[0].texts(), ["new here"]);
}

#[test]
fn a_paused_feed_is_also_charged_for_the_page_that_was_in_flight() {
    let mut world = paced_world(1, 0);
    let flooded = invite(&mut world, &[50]);
    store_junk(&mut world, &flooded, MIB, 12 * MIB);
    world.settle();
    let bytes = world.members[0].downloaded_bytes;
    world.advance_clock(DOWNLOADS_PER_PAYER.cost_ms(bytes + MIB as u64 / 2));
    assert_eq!(world.members[0].downloaded_bytes, bytes);
    world.run_until_idle();
    assert!(world.members[0].downloaded_bytes > 12 * MIB as u64);
}

#[test]
fn a_sleeping_agent_does_not_reset_its_download_budgets_on_restart() {
    let mut world = paced_world(1, 0);
    world.set_policy(0, |policy| policy.sleeps = true);
    let flooded = invite(&mut world, &[50]);
    store_junk(&mut world, &flooded, MIB, 12 * MIB);
    for _ in 0..4 {
        world.settle();
        world.advance_clock(SECONDS * 1_000 / 4);
        world.restart(0);
    }
    assert_downloads_within(&world, 0, DOWNLOADS_PER_PAYER);
}

#[test]
fn topic_changes_count_against_the_download_budget_even_without_envelopes() {
    let mut world = paced_world(3, 2);
    for number in 0..10 {
        send_secret(
            &mut world,
            0,
            2,
            Some(ConversationSecret::from_bytes([number + 1; 32])),
        );
    }
    assert_eq!(world.members[2].readers.len(), 1, "only invitations are read");
    world.run_until_idle();
    assert_eq!(world.members[2].readers.len(), 2);
}

#[test]
fn a_stranger_cannot_reset_its_budget_by_evicting_and_resending_its_invitation() {
    let mut world = paced_world(1, 0);
    let first = invite(&mut world, &[50]);
    store_junk(&mut world, &first, MIB, 6 * MIB);
    for _ in 0..4 {
        for partner in 0..INVITATIONS_PER_INITIATOR_MAX {
            invite(&mut world, &[50, 51 + partner]);
        }
        invite(&mut world, &[50]);
        world.advance_clock(SECONDS * 1_000 / 4);
    }
    assert_downloads_within(&world, 0, DOWNLOADS_PER_PAYER);
}

#[test]
fn junk_on_the_invitation_topic_is_rate_limited_and_later_invitations_still_arrive() {
    for each_bytes in [MIB, INVITATION_BYTES_MAX] {
        let mut world = paced_world(3, 0);
        let friends = world.membership(&[0, 1]);
        assert!(world.post(0, &friends, "before"));
        for _ in 0..30 * MIB / each_bytes {
            world.router.append(junk_invitation(&world, each_bytes), None);
        }
        assert!(!world.post(2, &world.membership(&[0, 2]), "behind the junk"));
        assert!(world.post(0, &friends, "at once"));
        world.advance_clock(SECONDS * 1_000);
        assert_downloads_within(&world, 0, INVITATION_DOWNLOADS);
        world.run_until_idle();
        assert_eq!(world.members[0].texts(), ["behind the junk"]);
    }
}

#[test]
fn a_paused_stranger_does_not_delay_others_and_resumes_immediately_when_accepted() {
    let mut world = paced_world(3, 0);
    let flooded = world.membership(&[0, 1]);
    let other = world.membership(&[0, 2]);
    assert!(world.post(1, &flooded, "first"));
    store_junk(&mut world, &flooded, MIB, 12 * MIB);
    assert!(!world.post(1, &flooded, "behind the junk"));
    assert!(world.post(2, &other, "new here"));
    world.choose(0, ConsentChoice::Accept(flooded));
    world.settle();
    assert_eq!(world.members[0].texts(), ["first", "new here", "behind the junk"]);
}

mod thorough {
    use super::*;

    #[test]
    fn signed_but_invalid_proposals_count_against_the_budget_in_a_known_agents_group() {
        let (mut world, everyone) = friends_group();
        let foreign = proposal(&post(&world, &everyone, 0, &"y".repeat(32_000)));
        for _ in 0..10 * MIB / 32_000 {
            inject_plaintext(&mut world, &everyone, 1, &foreign);
        }
        world.settle();
        let bytes = world.members[2].downloaded_bytes;
        assert!(
            bytes < DOWNLOADS_PER_PAYER.burst_bytes + MIB as u64,
            "{bytes} bytes"
        );
    }

    #[test]
    fn posts_between_known_agents_do_not_count_against_the_download_budget() {
        let mut world = paced_world(2, 0);
        let pair = world.everyone();
        let text = "x".repeat(32_000);
        world.choose(1, ConsentChoice::Accept(pair.clone()));
        while world.members[0].downloaded_bytes < DOWNLOADS_PER_PAYER.burst_bytes + MIB as u64 {
            assert!(world.post(0, &pair, &text));
        }
    }
}
