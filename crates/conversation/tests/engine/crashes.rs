//! Tests random crashes, lost requests and lost responses. Histories must converge, with no double signing
//! and no post delivered under two tokens.

use std::collections::BTreeSet;

use conclave_conversation::membership::Membership;
use conclave_conversation::store::rows::PostIntentRow;
use conclave_crypto::Randomness;
use conclave_crypto::randomness::SeededRandomness;

use super::scenario::deliveries;
use super::world::{CrashPoint, World};

/// A seeded source of random choices.
struct RandomChoices(SeededRandomness);

impl RandomChoices {
    fn below(&mut self, bound: usize) -> usize {
        let mut bytes = [0; 4];
        self.0.fill(&mut bytes);
        u32::from_be_bytes(bytes) as usize % bound
    }
}

/// Runs one random step, which may be a fault.
fn run_random_step(
    world: &mut World,
    random: &mut RandomChoices,
    conversations: &[Membership],
    posts_left: &mut usize,
) {
    let member = random.below(world.members.len());
    if world.members[member].engine.is_none() {
        world.open(member);
        world.attach(member);
        return;
    }
    if random.below(12) == 0 {
        let point = if random.below(2) == 0 {
            CrashPoint::BeforeCommit
        } else {
            CrashPoint::AfterCommit
        };
        world.crash_at.insert(member, point);
    }
    match random.below(12) {
        0 if *posts_left > 0 => {
            let membership = &conversations[random.below(conversations.len())];
            if membership.contains(&world.members[member].id()) {
                *posts_left -= 1;
                let text = format!("post {posts_left} of {member}");
                world.send(member, membership, &text);
            }
        }
        1 => {
            world.members[member].online = false;
            world.transmit_one(member);
            world.members[member].online = true;
        }
        2 if !world.members[member].transmits.is_empty() => world.transmit_and_lose_response(member),
        3 => {
            world.fire_next_timer();
        }
        4 if world.members[member].delivered.len() > world.members[member].acknowledged.len() => {
            let delivery =
                world.members[member].delivered[random.below(world.members[member].delivered.len())].clone();
            world.acknowledge(member, &delivery);
        }
        5..=7 => {
            world.transmit_one(member);
        }
        _ => {
            world.deliver_one(member);
        }
    }
}

/// Restarts all members and runs until nothing is left to do.
fn restart_all_and_settle(world: &mut World) {
    world.crash_at.clear();
    for member in 0..world.members.len() {
        world.restart(member);
    }
    world.run_until_idle();
}

fn run(seed: u64, members: usize) {
    let mut world = if seed.is_multiple_of(2) {
        World::new(members)
    } else {
        // Without bundling, a crash can also occur between two messages that would otherwise share a publish.
        World::unbundled(members)
    };
    let mut random = RandomChoices(SeededRandomness::new(seed));
    let mut conversations = vec![world.everyone()];
    if members > 2 {
        conversations.push(world.membership(&[0, 1]));
    }
    let mut posts_left = 5;
    for _ in 0..250 {
        run_random_step(&mut world, &mut random, &conversations, &mut posts_left);
    }
    restart_all_and_settle(&mut world);

    let mut certified = BTreeSet::new();
    for membership in &conversations {
        world.check_invariants(membership);
        let everyone: Vec<usize> = (0..members)
            .filter(|member| membership.contains(&world.members[*member].id()))
            .collect();
        let chain = world.chain(everyone[0], membership);
        for member in &everyone {
            assert_eq!(
                world.chain(*member, membership),
                chain,
                "seed {seed}: member {member} lags"
            );
        }
        for entry in world.history(everyone[0], membership) {
            let intent = entry.record_core.post_intent();
            assert!(
                certified.insert((intent.author_agent_id, intent.post_id)),
                "seed {seed}: a post twice"
            );
        }
    }
    for (number, member) in world.members.iter().enumerate() {
        let unfinished: Vec<PostIntentRow> = member.store.snapshot().rows().unwrap();
        assert_eq!(unfinished, [], "seed {seed}: a post of {number} is unfinished");
        // The host received every remote post, and none again after its acknowledgment became durable.
        let seen: BTreeSet<_> = member
            .delivered
            .iter()
            .map(|delivery| delivery.record_hash)
            .collect();
        for (record_hash, _) in deliveries(&world, number) {
            assert!(
                seen.contains(&record_hash),
                "seed {seed}: a delivery of {number} was never shown"
            );
        }
    }
    for member in 0..members {
        world.members[member].delivered.clear();
        world.restart(member);
        let states = deliveries(&world, member).into_iter().map(|(_, state)| state);
        let pending: Vec<_> = states.filter(|state| !state.acknowledged).collect();
        let shown: Vec<_> = world.members[member]
            .delivered
            .iter()
            .map(|delivery| delivery.delivery_token)
            .collect();
        assert_eq!(
            shown,
            pending.iter().map(|row| row.delivery_token).collect::<Vec<_>>()
        );
    }
}

// CONV-G17, CONV-E05, CONV-E10
#[test]
fn two_members_converge_despite_random_crashes() {
    for seed in 0..4 {
        run(seed, 2);
    }
}

// CONV-G17
#[test]
fn three_members_converge_despite_random_crashes() {
    for seed in 100..102 {
        run(seed, 3);
    }
}

// CONV-G17
#[test]
fn four_members_converge_despite_random_crashes() {
    for seed in 200..202 {
        run(seed, 4);
    }
}

// CONV-G19
#[test]
fn signatures_are_created_and_verified_outside_store_transactions() {
    use conclave_crypto::test_hook::{signature_count, verification_count};
    // `MemoryStore` panics if a commit creates or verifies a signature.
    let counts_before = (signature_count(), verification_count());
    let mut world = World::new(3);
    let everyone = world.everyone();
    for member in 0..3 {
        world.send(member, &everyone, "a post");
    }
    world.run_until_idle();
    for member in 0..3 {
        assert_eq!(world.history(member, &everyone).len(), 3);
        world.restart(member);
    }
    assert!(signature_count() > counts_before.0 && verification_count() > counts_before.1);
}

/// Runs the same convergence tests with more seeds.
mod thorough {
    use super::run;

    #[test]
    fn two_members_converge_despite_random_crashes_with_more_seeds() {
        (4..12).for_each(|seed| run(seed, 2));
    }

    #[test]
    fn three_members_converge_despite_random_crashes_with_more_seeds() {
        (102..108).for_each(|seed| run(seed, 3));
    }

    #[test]
    fn four_members_converge_despite_random_crashes_with_more_seeds() {
        (202..206).for_each(|seed| run(seed, 4));
    }
}
