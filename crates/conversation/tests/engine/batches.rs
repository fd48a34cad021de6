//! Tests which engine steps share a commit, and which commits are deferred (decision 0032).

use conclave_conversation::engine::timing::COMMIT_DELAY_MS;
use conclave_conversation::engine::{StepBatch, TimerId};

use super::bundles::{in_flight_sizes, world_with_proposal_in_flight};
use super::world::World;

/// Feeds member 3 its unread messages as one batch. Returns whether the batch commits anything.
fn read_all(world: &mut World, batch: &mut StepBatch) -> bool {
    while let Some(input) = world.take_unread(3) {
        batch.add(world.call_engine(3, |engine, context| engine.handle(input, context)));
    }
    let step = world.call_engine(3, |engine, context| batch.end(engine, context));
    let commits = !step.transitions.is_empty();
    world.commit(3, step);
    commits
}

fn sign(world: &mut World, member: usize) {
    while world.deliver_one(member) {}
    world.transmit_one(member);
}

/// Sets up a world in which member 3 has signed a proposal and has read the author's signature, but has
/// deferred committing that step.
fn world_with_deferred_commit() -> (World, StepBatch) {
    let mut world = world_with_proposal_in_flight(4).0;
    let mut batch = StepBatch::default();
    world.transmit_one(0);
    assert!(read_all(&mut world, &mut batch));
    world.transmit_one(3);
    sign(&mut world, 0);
    world.members[3].progress.clear();
    assert!(!read_all(&mut world, &mut batch));
    assert_eq!(world.members[3].progress, []);
    (world, batch)
}

#[test]
fn messages_produced_by_one_batch_are_sent_in_one_publish() {
    let (mut world, _) = world_with_proposal_in_flight(4);
    world.transmit_one(0);
    sign(&mut world, 0);
    sign(&mut world, 1);
    read_all(&mut world, &mut StepBatch::default());
    assert_eq!(in_flight_sizes(&world, 3), [3], "signature, copy and vote");
}

#[test]
fn a_signature_that_does_not_complete_a_quorum_is_committed_with_the_next_publish() {
    let (mut world, mut batch) = world_with_deferred_commit();
    sign(&mut world, 1);
    assert!(read_all(&mut world, &mut batch));
    assert_eq!(in_flight_sizes(&world, 3), [2]);
    assert!(!world.members[3].timers.contains_key(&TimerId::Commit));
    // Reopening the store verifies that the staged record has all its signatures.
    world.restart(3);
}

#[test]
fn later_batches_do_not_postpone_the_deadline_of_a_deferred_commit() {
    let (mut world, mut batch) = world_with_deferred_commit();
    let due_ms = world.now_ms + COMMIT_DELAY_MS;
    world.now_ms += 1;
    assert!(!read_all(&mut world, &mut batch));
    assert_eq!(world.members[3].timers[&TimerId::Commit], due_ms);
    batch.force_commit();
    assert!(read_all(&mut world, &mut batch));
    assert_eq!(world.members[3].progress.len(), 1);
}

#[test]
fn a_message_whose_commit_was_deferred_is_read_again_after_a_crash() {
    let (mut world, _) = world_with_deferred_commit();
    world.restart(3);
    while world.deliver_one(3) {}
    let locked = world.engine(3).locked_post(world.everyone().conversation_id());
    assert!(locked.unwrap().signed_by.contains(&world.members[0].id()));
}
