//! Tests which members a conversation is waiting for, and the Router timestamps from which a shell reports
//! how long it has waited. Member 0 observes, and member 1 misbehaves.

use conclave_conversation::engine::{AwaitedMessageKind, CacheInput, EngineStep};
use conclave_conversation::membership::Membership;
use conclave_conversation::values::Plaintext;

use super::builders::{intent, post, proposal, signature};
use super::lazy::{send_cache_input, sleep, with_lazy_engine};
use super::scenario::{inject_plaintext, world_with_genesis};
use super::world::World;

const BYZANTINE: usize = 1;

fn world_with_byzantine(members: usize) -> (World, Membership) {
    let (mut world, everyone) = world_with_genesis(members);
    world.crash(BYZANTINE);
    (world, everyone)
}

fn publish_notice(world: &mut World, everyone: &Membership, text: &str) {
    let notice = Plaintext::Notice(Box::new(intent(world, everyone, BYZANTINE, text)));
    inject_plaintext(world, everyone, BYZANTINE, &notice.encode());
    world.settle();
}

fn pending_members(
    world: &World,
    member: usize,
    everyone: &Membership,
) -> Option<(AwaitedMessageKind, Vec<usize>)> {
    let awaited = world.engine(member).pending_members(everyone.conversation_id())?;
    let members = (0..world.members.len()).filter(|one| awaited.members.contains(&world.members[*one].id()));
    Some((awaited.waiting_for, members.collect()))
}

/// Has member 0 read all its unread messages, and returns the resulting steps.
fn read_all(world: &mut World) -> Vec<EngineStep> {
    let mut steps = Vec::new();
    while let Some(input) = world.take_unread(0) {
        let step = world.step(0, input);
        steps.push(step.clone());
        world.commit(0, step);
    }
    steps
}

#[test]
fn pending_members_lists_only_the_author_when_it_proposes_but_never_signs() {
    let (mut world, everyone) = world_with_byzantine(4);
    assert_eq!(pending_members(&world, 0, &everyone), None);
    world.crash(3);
    let action = post(&world, &everyone, BYZANTINE, "without a notice");
    inject_plaintext(&mut world, &everyone, BYZANTINE, &proposal(&action));
    world.send(2, &everyone, "proposed just too late");
    assert_eq!(
        pending_members(&world, 2, &everyone),
        None,
        "it has not read the others yet"
    );
    world.settle();
    world.restart(0);
    for member in [0, 2] {
        assert_eq!(
            pending_members(&world, member, &everyone),
            Some((AwaitedMessageKind::Signatures, vec![BYZANTINE]))
        );
    }
}

#[test]
fn pending_members_lists_only_the_author_who_announced_a_post_but_never_proposed_it() {
    for members in [3, 4] {
        let (mut world, everyone) = world_with_byzantine(members);
        publish_notice(&mut world, &everyone, "never proposed");
        world.send(2, &everyone, "an answer");
        world.settle();
        for member in [0, 2] {
            assert_eq!(
                pending_members(&world, member, &everyone),
                Some((AwaitedMessageKind::Proposal, vec![BYZANTINE]))
            );
        }
    }
}

#[test]
fn the_wait_for_an_authors_vote_starts_at_its_signature_and_ignores_duplicates() {
    let (mut world, everyone) = world_with_byzantine(2);
    let action = post(&world, &everyone, BYZANTINE, "slow");
    let signed = signature(&world, BYZANTINE, action.hash())
        .encoded()
        .to_canonical_bytes();
    for (at_ms, plaintext) in [
        (10, &proposal(&action)),
        (20, &signed),
        (30, &proposal(&action)),
        (40, &signed),
    ] {
        world.router.now_ms = at_ms;
        inject_plaintext(&mut world, &everyone, BYZANTINE, plaintext);
    }
    let advances = read_all(&mut world)
        .into_iter()
        .flat_map(|step| step.progress_times);
    let times = Vec::from_iter(advances.map(|advance| advance.router_ms));
    assert_eq!(times, [10, 20], "a repeated message does not shorten the wait");
    assert_eq!(
        pending_members(&world, 0, &everyone),
        Some((AwaitedMessageKind::Votes, vec![BYZANTINE]))
    );
}

#[test]
fn a_proposal_that_differs_from_its_announced_post_gets_its_own_arrival_time() {
    let (mut world, everyone) = world_with_byzantine(2);
    let action = post(&world, &everyone, BYZANTINE, "3 million");
    let mut announced = intent(&world, &everyone, BYZANTINE, "5 million");
    announced.post_id = action.post_intent().post_id;
    let expected = [(announced.hash(), 10), (action.post_intent().hash(), 20)];
    for (at_ms, plaintext) in [
        (10, Plaintext::Notice(Box::new(announced)).encode()),
        (20, proposal(&action)),
    ] {
        world.router.now_ms = at_ms;
        inject_plaintext(&mut world, &everyone, BYZANTINE, &plaintext);
    }
    let arrivals = read_all(&mut world).into_iter().flat_map(|step| step.arrivals);
    assert_eq!(
        Vec::from_iter(arrivals.map(|arrival| (arrival.hash, arrival.router_ms))),
        expected
    );
}

#[test]
fn a_lazy_engine_reports_an_arrival_time_for_each_post_in_its_backlog() {
    let mut world = with_lazy_engine(World::new(4));
    let everyone = world.everyone();
    assert!(world.post(0, &everyone, "genesis"));
    world.members[0].sees_unread = true;
    sleep(&mut world);
    for number in 0..6 {
        assert!(world.post(2, &everyone, &format!("post {number}")));
    }
    world.restart(0);
    send_cache_input(&mut world, CacheInput::Load(*everyone.conversation_id()));
    let arrivals = read_all(&mut world).into_iter().flat_map(|step| step.arrivals);
    assert_eq!(arrivals.count(), 6);
}
