//! Tests upgrades with two adjacent wire versions: members on different releases, history in a retired
//! version, and an outbox that is too old for the release that opens it.

use conclave_conversation::engine::{Engine, IgnoreReason, OpenError, StepContext};
use conclave_conversation::membership::Membership;
use conclave_conversation::outer_message::OuterMessageError;
use conclave_conversation::store::rows::OutboundRow;
use conclave_conversation::test_support::SECOND_VERSION;
use conclave_crypto::randomness::SeededRandomness;
use conclave_crypto::{WIRE_VERSION, WireVersion, WireVersions};

use super::scenario::{anchor, are_recovered, rows};
use super::world::{Release, World};

/// Returns the old release, which writes the first wire version and accepts both.
fn old_release() -> Release {
    Release {
        emits: WIRE_VERSION,
        live: WireVersions::from_slice(&[WIRE_VERSION, SECOND_VERSION]),
    }
}

/// Returns the new release, which writes the second wire version and accepts both.
fn new_release() -> Release {
    Release {
        emits: SECOND_VERSION,
        ..old_release()
    }
}

/// Returns a later release, which accepts the first wire version only in history.
fn later_release() -> Release {
    Release {
        emits: SECOND_VERSION,
        live: WireVersions::from_slice(&[SECOND_VERSION]),
    }
}

fn switch_release(world: &mut World, member: usize, release: Release) {
    world.crash(member);
    world.members[member].release = release;
    world.open(member);
    world.attach(member);
    world.settle();
}

/// Sets up members that alternate between the old and the new release.
fn mixed_release_world(members: usize) -> (World, Membership) {
    let mut world = World::new(members);
    for member in 0..members {
        let release = if member % 2 == 0 {
            old_release()
        } else {
            new_release()
        };
        switch_release(&mut world, member, release);
    }
    let everyone = world.everyone();
    (world, everyone)
}

fn versions(world: &World, member: usize, membership: &Membership) -> Vec<WireVersion> {
    let version =
        |entry: conclave_conversation::engine::history::HistoryEntry| entry.record_core.sharness_version();
    world
        .history(member, membership)
        .into_iter()
        .map(version)
        .collect()
}

// CONV-A11, CONV-J18
#[test]
fn members_on_different_releases_share_a_history_with_mixed_wire_versions() {
    let (mut world, everyone) = mixed_release_world(4);
    // Both members start the conversation concurrently. One GENESIS wins, and the other post follows it.
    let first = [world.send(0, &everyone, "old"), world.send(1, &everyone, "new")];
    world.run_until_idle();
    let more = [
        world.send(2, &everyone, "old again"),
        world.send(3, &everyone, "new again"),
    ];
    world.run_until_idle();
    for (member, request) in [(0, first[0]), (1, first[1]), (2, more[0]), (3, more[1])] {
        assert!(world.members[member].sent[&request].is_ok(), "member {member}");
    }
    let old = WIRE_VERSION;
    let new = SECOND_VERSION;
    let mut found = versions(&world, 0, &everyone);
    found.sort();
    let mut expected = [old, old, new, new];
    expected.sort();
    assert_eq!(found, expected);
    // A re-anchor takes its version from the head, so both releases build the same one.
    world.restart_router(1);
    world.run_until_idle();
    assert!(are_recovered(&world, &[0, 1, 2, 3], &everyone));
    for member in 1..4 {
        assert_eq!(anchor(&world, member), anchor(&world, 0));
    }
    world.check_invariants(&everyone);
}

// CONV-G16
#[test]
fn history_in_a_retired_wire_version_can_be_verified_caught_up_on_and_extended() {
    let (mut world, everyone) = mixed_release_world(4);
    world.send(0, &everyone, "of the first version");
    world.run_until_idle();
    world.send(2, &everyone, "and another");
    world.members[3].online = false;
    world.run_until_idle();
    for member in 0..4 {
        switch_release(&mut world, member, later_release());
    }
    let old = WIRE_VERSION;
    assert_eq!(versions(&world, 0, &everyone), [old, old]);
    // A member catches up on a post in the retired version.
    world.members[3].online = true;
    world.lose_unread(3, &everyone);
    world.run_until_idle();
    assert_eq!(versions(&world, 3, &everyone), [old, old]);
    let post = world.send(3, &everyone, "of the second");
    world.run_until_idle();
    assert!(world.members[3].sent[&post].is_ok());
    assert_eq!(versions(&world, 1, &everyone), [old, old, SECOND_VERSION]);
    for member in 0..4 {
        world.restart(member);
        assert_eq!(world.history(member, &everyone).len(), 3);
    }
    world.check_invariants(&everyone);
}

#[test]
fn a_message_in_a_retired_wire_version_is_ignored_and_the_other_members_continue() {
    let (mut world, everyone) = mixed_release_world(4);
    world.send(0, &everyone, "together");
    world.run_until_idle();
    for member in 1..4 {
        switch_release(&mut world, member, later_release());
    }
    let late = world.send(0, &everyone, "left behind");
    world.settle();
    assert!(!world.members[0].sent.contains_key(&late));
    let rejected =
        |reason: &IgnoreReason| matches!(reason, IgnoreReason::Outer(OuterMessageError::WrongSignature));
    assert!(world.members[1].ignored.iter().any(rejected));
    let post = world.send(1, &everyone, "without it");
    world.settle();
    assert!(world.members[1].sent[&post].is_ok());
    // Member 0 upgrades, and its post is certified.
    world.run_until_idle();
    let pending: Vec<OutboundRow> = rows(&world, 0);
    assert_eq!(pending, [], "all of it was ordered: nothing holds the upgrade up");
    switch_release(&mut world, 0, later_release());
    world.run_until_idle();
    assert_eq!(world.chain(0, &everyone).len(), 3);
    assert_eq!(world.chain(1, &everyone), world.chain(0, &everyone));
    world.check_invariants(&everyone);
}

// CONV-G15
#[test]
fn startup_rejects_an_outbox_in_a_retired_wire_version_until_the_old_release_drains_it() {
    let (mut world, everyone) = mixed_release_world(2);
    world.send(0, &everyone, "together");
    world.run_until_idle();
    world.members[0].online = false;
    world.send(0, &everyone, "still here");
    world.settle();
    world.crash(0);
    let pending: Vec<OutboundRow> = rows(&world, 0);
    assert!(!pending.is_empty());
    world.members[0].release = later_release();
    let mut randomness = SeededRandomness::new(7);
    let context = StepContext {
        now_ms: world.now_ms,
        randomness: &mut randomness,
    };
    let before_opening = world.members[0].store.snapshot();
    let rejected = Engine::open(world.members[0].local(), &before_opening, context).err();
    let Some(OpenError::OutboxTooOld { outbound_id, version }) = rejected else {
        panic!("{rejected:?}");
    };
    assert_eq!((outbound_id, version), (pending[0].outbound_id, WIRE_VERSION));
    assert_eq!(world.members[0].store.snapshot(), before_opening);
    // The earlier release sends the envelope without signing it again.
    world.members[0].online = true;
    switch_release(&mut world, 0, old_release());
    world.run_until_idle();
    assert_eq!(rows::<OutboundRow>(&world, 0), []);
    for row in &pending {
        let ordered = |ordered: &&super::world::LogEntry| ordered.contains_message(row.outbound_id);
        assert_eq!(world.router.log.iter().filter(ordered).count(), 1);
    }
    switch_release(&mut world, 0, later_release());
    assert_eq!(world.chain(0, &everyone).len(), 2);
}
