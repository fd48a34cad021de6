//! Runs posts, crashes, feed gaps and Router restarts in random order. Once the faults stop, all members must
//! have the same history with every post in it.

use conclave_conversation::engine::{ConversationStatus, Engine, PostStage, StepContext};
use conclave_conversation::membership::Membership;
use conclave_conversation::values::PostId;
use conclave_crypto::randomness::{SeededRandomness, random_array};
use conclave_crypto::{AgentId, Randomness};

use super::world::{CrashPoint, World};

/// The number of random steps in each run.
const STEPS: usize = 250;

fn random_below(randomness: &mut dyn Randomness, below: usize) -> usize {
    usize::from(u16::from_be_bytes(random_array::<2>(randomness))) % below
}

fn run_random_faults(seed: u64, members: usize) -> (World, Membership) {
    let mut world = World::new(members);
    let everyone = world.everyone();
    world.send(0, &everyone, "genesis");
    if seed.is_multiple_of(4) {
        // Start the faults before GENESIS is certified.
    } else {
        world.settle();
    }
    let mut chance = SeededRandomness::new(seed);
    let mut instance = 0;
    for step in 0..STEPS {
        let member = random_below(&mut chance, members);
        if world.members[member].engine.is_none() {
            if random_below(&mut chance, 8) == 0 {
                world.open(member);
                world.attach(member);
            }
            continue;
        }
        match random_below(&mut chance, 100) {
            0..=2 => {
                let unfinished = world.members[member].bound.len() - world.members[member].sent.len().min(2);
                if unfinished < 4 {
                    world.send(member, &everyone, &format!("post {step}"));
                }
            }
            3 => {
                world.crash_at.insert(member, CrashPoint::BeforeCommit);
            }
            4 => {
                world.crash_at.insert(member, CrashPoint::AfterCommit);
            }
            5 if instance < 3 => {
                instance += 1;
                world.router.restart(instance);
                if random_below(&mut chance, 2) == 0 {
                    world.attach(member);
                }
            }
            6 => {
                world.fire_next_timer();
            }
            7 => world.crash(member),
            8..=50 => {
                world.transmit_one(member);
            }
            _ => {
                world.deliver_one(member);
            }
        }
    }
    (world, everyone)
}

fn assert_converged(seed: u64, members: usize) {
    let (mut world, everyone) = run_random_faults(seed, members);
    world.crash_at.clear();
    for member in 0..members {
        if world.members[member].engine.is_none() {
            world.open(member);
        }
        world.attach(member);
    }
    world.run_until_idle();
    // Reconnect, to restart retries that ran out while members were down.
    for member in 0..members {
        world.attach(member);
    }
    world.run_until_idle();
    world.check_invariants(&everyone);
    let chain = world.chain(0, &everyone);
    for member in 0..members {
        let this = &world.members[member];
        assert!(this.fatal.is_none(), "seed {seed}: {:?}", this.fatal);
        if let Some(status) = this.status.get(everyone.conversation_id()) {
            assert_eq!(
                *status,
                ConversationStatus::Recovered,
                "seed {seed} member {member}"
            );
        }
        assert_eq!(
            world.chain(member, &everyone),
            chain,
            "seed {seed} member {member}"
        );
        let unfinished: usize = this.engine.as_ref().map_or(0, |engine| {
            engine.unfinished_posts(everyone.conversation_id()).count()
        });
        assert_eq!(unfinished, 0, "seed {seed} member {member} has unfinished posts");
    }
    for member in 0..members {
        world.restart(member);
    }
    world.settle();
    world.check_invariants(&everyone);
}

#[test]
fn two_members_converge_after_random_crashes_and_router_restarts() {
    (0..2).for_each(|seed| assert_converged(seed, 2));
}

#[test]
fn three_members_converge_after_random_crashes_and_router_restarts() {
    (100..102).for_each(|seed| assert_converged(seed, 3));
}

#[test]
fn four_members_converge_after_random_crashes_and_router_restarts() {
    assert_converged(200, 4);
}

// CONV-H18
#[test]
fn restarted_members_authenticate_each_other_from_stored_cards_without_the_registry() {
    let mut world = World::new(3);
    let everyone = world.everyone();
    world.send(0, &everyone, "while the Registry answered");
    world.settle();
    // The engines restart from their stores alone, and no later input supplies an agent card.
    for member in 0..3 {
        world.restart(member);
    }
    for author in 0..3 {
        let post = world.send(author, &everyone, "while it does not");
        world.settle();
        assert!(world.members[author].sent[&post].is_ok());
    }
    let before = world.members[0].ignored.len();
    // A non-member is still rejected, even with a valid agent card.
    let stranger = conclave_conversation::test_support::Agent::new(40);
    let message = conclave_crypto::SignedMessage::sign(
        &stranger.card,
        &stranger.key,
        &everyone.agent_ids(),
        conclave_crypto::MessageId::from_bytes([1; 16]),
        b"{}",
        conclave_crypto::WIRE_VERSION,
    )
    .unwrap();
    world.inject(&everyone, message.into_encoded());
    world.settle();
    assert_eq!(world.members[0].ignored.len(), before + 1);
    assert_eq!(world.chain(2, &everyone).len(), 4);
    world.check_invariants(&everyone);
}

/// The post that is locked at the head, if any: its id, whether it is staged, its signers and its voters.
type LockedPost = Option<(PostId, bool, Vec<AgentId>, Vec<AgentId>)>;

fn head_locked_post(engine: &Engine, of: &Membership) -> LockedPost {
    let locked = engine.locked_post(of.conversation_id())?;
    assert!(!locked.is_genesis || engine.conversations().all(|view| view.records == 0));
    Some((
        locked.intent.post_id,
        locked.stage == PostStage::Stored,
        locked.signed_by,
        locked.stored_by,
    ))
}

mod thorough {
    use super::*;

    #[test]
    fn two_members_converge_after_random_faults_with_more_seeds() {
        (2..8).for_each(|seed| assert_converged(seed, 2));
    }

    #[test]
    fn three_members_converge_after_random_faults_with_more_seeds() {
        (102..105).for_each(|seed| assert_converged(seed, 3));
    }

    #[test]
    fn four_members_converge_after_random_faults_with_more_seeds() {
        (201..203).for_each(|seed| assert_converged(seed, 4));
    }

    #[test]
    fn the_in_progress_post_and_its_signers_are_unchanged_by_a_restart_at_any_step() {
        let mut world = World::new(3);
        let everyone = world.everyone();
        let mut seen: Vec<LockedPost> = Vec::new();
        for text in ["genesis", "a post"] {
            world.send(0, &everyone, text);
            for member in (0..3).cycle().take(200) {
                world.transmit_one(member);
                world.deliver_one(member);
                let this = &world.members[member];
                let engine = this.engine.as_ref().expect("an engine");
                let mut randomness = SeededRandomness::new(0);
                let context = StepContext {
                    now_ms: world.now_ms,
                    randomness: &mut randomness,
                };
                let opened = Engine::open(this.local(), &this.store.snapshot(), context);
                let (again, _) = opened.unwrap_or_else(|error| panic!("{error}"));
                assert_eq!(
                    head_locked_post(&again, &everyone),
                    head_locked_post(engine, &everyone)
                );
                seen.push(head_locked_post(engine, &everyone));
            }
            assert_eq!(
                seen.last(),
                Some(&None),
                "nothing holds the lock of a settled conversation"
            );
        }
        let has = |passes: &dyn Fn(bool, usize, usize) -> bool| {
            let mut held = seen.iter().flatten();
            held.any(|(_, is_stored, signed, stored)| passes(*is_stored, signed.len(), stored.len()))
        };
        assert!(has(&|is_stored, signed, _| !is_stored && signed > 1));
        assert!(has(&|is_stored, _, stored| is_stored && stored > 0));
    }
}
