//! Tests that an engine stops when a copy of its store has been used elsewhere, and that nothing else can
//! trigger that stop.

use conclave_conversation::engine::{Engine, FatalError, IgnoreReason, OpenError, StepContext};
use conclave_conversation::store::MemoryStore;
use conclave_conversation::store::rows::ProposalLockRow;
use conclave_conversation::values::DirectPacket;
use conclave_crypto::randomness::SeededRandomness;

use super::builders::{post, proposal, record_copy};
use super::scenario::{inject, inject_plaintext, rows, world_with_genesis};
use super::world::World;

/// Runs `elsewhere` on a copy of member 0's store, then opens the original again.
fn run_on_store_copy(world: &mut World, elsewhere: impl FnOnce(&mut World)) {
    let original = world.members[0].store.snapshot();
    elsewhere(world);
    world.members[0].store = MemoryStore::from_snapshot(original);
    world.restart(0);
}

fn assert_stops_without_signing(world: &mut World) {
    let locks = rows::<ProposalLockRow>(world, 0);
    world.settle();
    assert_eq!(rows::<ProposalLockRow>(world, 0), locks);
    let member = &world.members[0];
    assert_eq!(member.fatal, Some(FatalError::KeyUsedElsewhere));
    let context = StepContext {
        now_ms: world.now_ms,
        randomness: &mut SeededRandomness::new(1),
    };
    let reopened = Engine::open(member.local(), &member.store.snapshot(), context);
    assert_eq!(reopened.err(), Some(OpenError::KeyUsedElsewhere));
}

#[test]
fn a_post_from_a_store_copy_permanently_stops_the_original_even_if_the_proposal_expired() {
    for has_expired in [false, true] {
        let (mut world, pair) = world_with_genesis(2);
        run_on_store_copy(&mut world, |world| assert!(world.post(0, &pair, "from the copy")));
        if has_expired {
            world.lose_unread(0, &pair);
        }
        assert_stops_without_signing(&mut world);
    }
}

#[test]
fn a_genesis_from_a_store_copy_stops_the_original_engine_without_being_signed() {
    let (mut world, _) = world_with_genesis(3);
    let pair = world.membership(&[0, 1]);
    run_on_store_copy(&mut world, |world| assert!(world.post(0, &pair, "from the copy")));
    assert_stops_without_signing(&mut world);
}

#[test]
fn a_post_forged_in_our_name_does_not_stop_the_engine() {
    let (mut world, everyone) = world_with_genesis(4);
    let action = post(&world, &everyone, 0, "forged");
    inject_plaintext(&mut world, &everyone, 3, &proposal(&action));
    let [
        DirectPacket::ActionCertifiedRecord(mut record),
        DirectPacket::ActionCertifiedRecord(other),
    ] = [action, post(&world, &everyone, 3, "signed")]
        .map(|action| record_copy(&world, &everyone, &action, &[0, 1, 2, 3]))
    else {
        panic!("two records");
    };
    record.action_certificate.signatures = other.action_certificate.signatures;
    inject(&mut world, &everyone, 3, *record);
    world.settle();
    assert!(
        world.members[0]
            .ignored
            .ends_with(&[IgnoreReason::ForeignProposal, IgnoreReason::NotOurPost])
    );
    assert!(world.post(0, &everyone, "still here"));
}

#[test]
fn replaying_our_own_messages_does_not_stop_the_engine() {
    let mut world = World::new(3);
    let everyone = world.everyone();
    let pair = world.membership(&[0, 1]);
    // Member 0 proposes under two anchors, loses a race with member 1's concurrent proposal, and leaves one
    // post pending.
    world.crash(2);
    world.post(0, &everyone, "first");
    world.restart_router(1);
    world.restart(2);
    world.run_until_idle();
    world.send(1, &everyone, "wins");
    while world.transmit_one(1) {}
    assert!(world.post(0, &everyone, "loses"));
    world.crash(2);
    world.post(0, &everyone, "unfinished");
    world.restart(0);
    for message in world
        .router
        .log
        .clone()
        .into_iter()
        .flat_map(|ordered| ordered.messages)
    {
        world.inject(&everyone, message.clone());
        world.inject(&pair, message);
    }
    world.restart(2);
    assert!(world.post(0, &everyone, "still here"));
    assert!(world.members.iter().all(|member| member.fatal.is_none()));
}
