//! Tests `Effect::PostChanged`, from which the host learns everything that it shows about a post's progress.

use conclave_conversation::engine::PostStage::{Announced, Certified, Proposed, Recorded, Sent, Stored};
use conclave_conversation::engine::{PostStage, StepBatch};
use conclave_conversation::values::ConversationId;

use super::deviating::world_with_superseded_lock;
use super::lazy::with_lazy_engine;
use super::notices::{post, publish_notice, text};
use super::scenario::world_with_genesis;
use super::world::World;

/// Asserts the text, stage, signature count and vote count of a member's reports, and clears them.
#[track_caller]
fn assert_reports(world: &mut World, member: usize, expected: &[(&str, PostStage, usize, usize)]) {
    let posts = std::mem::take(&mut world.members[member].progress);
    let texts: Vec<_> = posts.iter().map(|post| text(&post.intent)).collect();
    let reports = std::iter::zip(&texts, &posts).map(|(text, post)| {
        (
            text.as_str(),
            post.stage,
            post.signed_by.len(),
            post.stored_by.len(),
        )
    });
    assert_eq!(reports.collect::<Vec<_>>(), expected);
}

fn clear_reports(world: &mut World) {
    for member in &mut world.members {
        member.progress.clear();
    }
}

/// Feeds a member all its unread messages as one batch.
fn read_as_batch(world: &mut World, member: usize) {
    let mut batch = StepBatch::default();
    while let Some(input) = world.take_unread(member) {
        batch.add(world.call_engine(member, |engine, context| engine.handle(input, context)));
    }
    let step = world.call_engine(member, |engine, context| batch.end(engine, context));
    world.commit(member, step);
}

#[test]
fn a_received_post_is_reported_with_each_signature_and_vote_until_it_is_certified() {
    let (mut world, pair) = world_with_genesis(2);
    assert!(world.members[1].progress.iter().all(|post| post.is_genesis));
    clear_reports(&mut world);
    assert!(world.post(0, &pair, "hi"));
    assert!(world.members[1].progress.iter().all(|post| !post.is_genesis));
    let expected = [
        ("hi", Proposed, 1, 0),
        ("hi", Proposed, 2, 0),
        ("hi", Stored, 2, 1),
        ("hi", Stored, 2, 2),
        ("hi", Certified, 2, 2),
    ];
    assert_reports(&mut world, 1, &expected);
}

#[test]
fn late_signatures_and_votes_do_not_report_a_certified_post_again() {
    let (mut world, everyone) = world_with_genesis(4);
    clear_reports(&mut world);
    assert!(world.post(0, &everyone, "hi"));
    for member in &world.members {
        let certified = member.progress.iter().position(|post| post.stage == Certified);
        assert_eq!(certified, Some(member.progress.len() - 1));
    }
}

#[test]
fn a_local_post_is_reported_when_its_signature_becomes_unsent_and_when_it_is_confirmed() {
    let (mut world, pair) = world_with_genesis(2);
    let is_signing = |world: &World| {
        world
            .engine(0)
            .post_with_unsent_signature(pair.conversation_id())
            .is_some()
    };
    world.crash(1);
    clear_reports(&mut world);
    world.send(0, &pair, "hi");
    assert!(is_signing(&world));
    assert_reports(&mut world, 0, &[("hi", Recorded, 0, 0); 2]);

    world.transmit_one(0);
    while world.deliver_one(0) {}
    assert!(is_signing(&world));
    assert_reports(&mut world, 0, &[("hi", Sent, 0, 0), ("hi", Proposed, 1, 0)]);

    world.transmit_one(0);
    assert!(!is_signing(&world));
    assert_reports(&mut world, 0, &[("hi", Proposed, 1, 0)]);
}

/// Returns a group of three in which member 0 has just voted for its own post, and has not published that
/// vote. Member 2 has signed the post and gone offline without voting.
fn world_with_unsent_vote() -> (World, ConversationId) {
    let (mut world, everyone) = world_with_genesis(3);
    let id = *everyone.conversation_id();
    world.crash(1);
    world.send(0, &everyone, "hi");
    world.settle();
    assert_eq!(world.engine(0).post_with_unsent_vote(&id), None);
    world.crash(0);
    world.crash(2);
    world.restart(1);
    world.settle();
    world.open(0);
    world.attach(0);
    while world
        .engine(0)
        .locked_post(&id)
        .is_some_and(|post| post.stage != Stored)
    {
        assert!(world.deliver_one(0) || world.transmit_one(0));
    }
    (world, id)
}

#[test]
fn a_local_post_is_reported_when_its_vote_is_confirmed() {
    let (mut world, id) = world_with_unsent_vote();
    let post = world.engine(0).locked_post(&id).map(|post| post.intent.post_id);
    assert_eq!(world.engine(0).post_with_unsent_vote(&id), post);
    world.crash(0);
    world.open(0);
    assert_eq!(world.engine(0).post_with_unsent_vote(&id), post);

    world.attach(0);
    clear_reports(&mut world);
    while world.transmit_one(0) {}
    assert_eq!(world.engine(0).post_with_unsent_vote(&id), None);
    assert_reports(&mut world, 0, &[("hi", Stored, 3, 1)]);
    world.restart(0);
    assert_eq!(world.engine(0).post_with_unsent_vote(&id), None);
}

#[test]
fn a_confirmed_vote_counts_as_unsent_during_a_recovery() {
    let (mut world, id) = world_with_unsent_vote();
    world.settle();
    assert_eq!(world.engine(0).post_with_unsent_vote(&id), None);
    clear_reports(&mut world);
    world.restart_router(1);
    world.settle();
    assert!(world.engine(0).post_with_unsent_vote(&id).is_some());
    assert_reports(&mut world, 0, &[("hi", Stored, 3, 2)]);
}

#[test]
fn a_vote_for_another_members_post_is_never_reported_as_unsent() {
    let (mut world, pair) = world_with_genesis(2);
    let id = pair.conversation_id();
    world.crash(1);
    world.send(0, &pair, "hi");
    world.settle();
    world.open(1);
    world.attach(1);
    while world.deliver_one(1) {}
    assert_eq!(
        world.engine(1).locked_post(id).map(|post| post.stage),
        Some(Stored)
    );
    assert!(world.engine(1).has_unsent_messages());
    assert_eq!(world.engine(1).post_with_unsent_vote(id), None);
}

#[test]
fn uncertified_posts_are_reported_in_order_when_their_conversation_is_opened_or_loaded() {
    for is_lazy in [false, true] {
        let mut world = World::new(2);
        if is_lazy {
            world = with_lazy_engine(world);
        }
        let pair = world.everyone();
        assert!(world.post(0, &pair, "genesis"));
        world.crash(1);
        world.send(0, &pair, "locked");
        world.send(0, &pair, "queued");
        let announced = post(&world, &pair, 1, 1, "announced");
        publish_notice(&mut world, &pair, 1, &announced);
        world.settle();
        world.send(0, &pair, "unsent");
        world.crash(0);
        clear_reports(&mut world);
        world.open(0);
        if is_lazy {
            assert_reports(&mut world, 0, &[]);
            world.attach(0);
            world.send(0, &pair, "loads the conversation");
            world.members[0].progress.truncate(4);
        }
        let expected = [
            ("locked", Proposed, 1, 0),
            ("queued", Sent, 0, 0),
            ("announced", Announced, 0, 0),
            ("unsent", Recorded, 0, 0),
        ];
        assert_reports(&mut world, 0, &expected);
    }
}

#[test]
fn a_batch_merges_the_reports_of_a_post_but_keeps_the_content_that_its_author_replaced() {
    let (mut world, pair) = world_with_genesis(2);
    clear_reports(&mut world);
    let lie = post(&world, &pair, 0, 1, "open?");
    publish_notice(&mut world, &pair, 0, &lie);
    world.members[0]
        .feeds
        .values_mut()
        .for_each(|read| *read = world.router.log.len() as u64);
    world.send_as(Some(lie.post_id), 0, &pair, "approve?");
    world.transmit_one(0);
    while world.deliver_one(0) {}
    world.transmit_one(0);
    read_as_batch(&mut world, 1);
    assert_reports(
        &mut world,
        1,
        &[("open?", Announced, 0, 0), ("approve?", Stored, 2, 1)],
    );
}

#[test]
fn a_post_that_lost_its_lock_collects_new_signatures_when_it_is_proposed_again() {
    let (mut world, everyone) = world_with_genesis(4);
    for member in 1..4 {
        world.crash(member);
    }
    world.send(0, &everyone, "hi");
    world.settle();
    clear_reports(&mut world);
    world.restart_router(1);
    for member in 1..4 {
        world.restart(member);
    }
    world.run_until_idle();
    let reports = &world.members[0].progress;
    assert_eq!((reports[0].stage, reports[0].signed_by.len()), (Proposed, 0));
    assert!(reports.is_sorted_by_key(|post| post.stage));
    assert_eq!(reports.last().map(|post| post.stage), Some(Certified));
}

#[test]
fn a_post_that_supersedes_a_lock_is_reported_with_its_certificate() {
    let (world, _, _, winner) = world_with_superseded_lock();
    let latest = world.members[2].progress.last().expect("a report");
    assert_eq!((&latest.intent, latest.stage), (winner.post_intent(), Stored));
    assert_eq!(latest.signed_by.len(), 3);
}
