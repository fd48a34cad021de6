//! Simulates one sleeping program with a lazy engine, many peers, and far fewer cache slots than
//! conversations (decision 0063). The entry point is `run`.
//!
//! - `host`: hosts the lazy engine the way an `AgentObject` does;
//! - `reference_engine`: opens a fully loaded engine on a copy of the store, for the checkers to compare
//!   against.

mod host;
mod reference_engine;

use std::{collections::BTreeSet, rc::Rc};

use conclave_conversation::{
    engine::{AcceptPolicy, CacheInput, ConsentChoice, Input, ResourcePolicy, RouterKind},
    membership::Membership,
    test_support::{self, Agent},
};
use conclave_crypto::{PrincipalId, user::device_name};

pub(super) use self::host::{Host, HostEvent};
use super::{
    agents::agents,
    bugs::Bug,
    faults::{Fault, Rates},
    history::{ConversationInfo, History},
    member::Member,
    router::Router,
    sleepers::WebhookFaults,
    world::{SECOND, ScheduledEvent, World},
};
use crate::random::Random;

/// The index of the member that runs the lazy engine.
pub(super) const AGENT: usize = 0;

/// The user that owns each peer device, in peer order. The remaining peers are programs.
const USERS: [u8; 7] = [1, 1, 1, 2, 2, 3, 4];

/// The duration of the phase with posts, consent choices and faults. It is long enough for the agent to sleep
/// several times.
const BUSY_US: u64 = 400 * SECOND;

/// The maximum number of engine inputs during [`BUSY_US`]. A typical seed uses a tenth of this.
const INPUTS_MAX: u64 = 60_000;

/// Builds the simulated world for a seed. Only [`AGENT`] is a member of every conversation.
pub(super) fn build(seed: u64, random: Random, members: usize, mut rates: Rates, bug: Option<Bug>) -> World {
    // Clock jumps are disabled because a sweep compares the agent's clock with the Router's.
    rates.remove(Fault::Clock);
    // If the Router lost its data every few seconds, few conversations would be idle when they are loaded.
    rates.divide(Fault::Restart, 10);
    rates.divide(Fault::Forget, 10);
    let mut agents = agents(members);
    for (number, user) in (1..members).zip(USERS) {
        let agent = Agent::new(number);
        let name = device_name(agent.id());
        agents[number] = Rc::new(agent.reissued(name, PrincipalId::from_bytes([200 + user; 16])));
    }
    let mut groups: BTreeSet<BTreeSet<usize>> = (1..members).map(|peer| [AGENT, peer].into()).collect();
    for _ in 0..3 {
        let peers = (0..random.between(2, 3)).map(|_| 1 + random.below(members - 1));
        groups.insert(peers.chain([AGENT]).collect());
    }
    let mut history = History {
        agents: agents.iter().map(|agent| agent.id()).collect(),
        honest: vec![true; members],
        lazy: Some(AGENT),
        // Set this flag because blocking a member causes notices to be dropped, just as a small quota does.
        has_small_quotas: true,
        ..History::default()
    };
    let mut conversations = Vec::new();
    for group in groups {
        let cards = group.iter().map(|member| agents[*member].card.clone()).collect();
        let membership =
            Membership::from_cards(cards, &test_support::history_versions()).expect("a membership");
        history.conversations.push(ConversationInfo {
            id: *membership.conversation_id(),
            members: group.into_iter().collect(),
        });
        conversations.push(membership);
    }
    let mut members: Vec<_> = (0..)
        .zip(agents)
        .map(|(number, agent)| {
            let seed = seed.wrapping_mul(1_000).wrapping_add(number);
            Member::new(agent, ResourcePolicy::default(), RouterKind::Backend, seed)
        })
        .collect();
    members[AGENT].policy = random_policy(&random);
    // A peer's resends would mask most of the work that the agent forgets. The peers therefore often suppress
    // resends, as sleeping programs do, unless a fault could remove their messages from the topic.
    let keeps_all = rates.get(Fault::Restart) == 0 && rates.get(Fault::Forget) == 0;
    if keeps_all && random.chance(700) {
        members.iter_mut().for_each(|member| member.policy.sleeps = true);
    }
    let host = Host::new(WebhookFaults::generate(&random));
    let router = Router::new(RouterKind::Backend, usize::MAX);
    let mut world = World::new(random, rates, router, members, conversations, history);
    (world.host, world.bug) = (Some(host), bug);
    world
}

fn random_policy(random: &Random) -> ResourcePolicy {
    let mut policy = ResourcePolicy {
        sleeps: true,
        cache_slots: 2,
        ..ResourcePolicy::default()
    };
    if random.chance(300) {
        policy.contact_bytes = random.between(1, 30_000);
        policy.initiator_bytes = random.between(10_000, 40_000);
    }
    if random.chance(200) {
        policy.accept = AcceptPolicy::Nobody;
    }
    policy
}

/// Runs the phase with posts, consent choices and faults. Returns false if the run exceeds its input limit.
pub(super) fn run(world: &mut World) -> bool {
    world.record_true_topics();
    for member in 0..world.members.len() {
        world.schedule(world.random.between(0, SECOND), ScheduledEvent::Open { member });
    }
    for _ in 0..8 {
        schedule_burst(world);
    }
    for _ in 0..20 {
        let id = *world.random.pick(&world.conversations).conversation_id();
        let question = Input::Cache(CacheInput::Load(id));
        world.schedule_host_event(world.random.between(SECOND, BUSY_US), HostEvent::Notify(question));
    }
    for _ in 0..world.random.between(0, 2) {
        // This peer stays offline until the faults stop.
        let member = 1 + world.random.below(world.members.len() - 1);
        world.schedule(
            world.random.between(0, BUSY_US),
            ScheduledEvent::Offline { member },
        );
    }
    // Only block a peer if the peers resend messages. Otherwise the peer would never repeat an invitation
    // that was rejected while it was blocked.
    if !world.members[1].policy.sleeps && world.random.chance(600) {
        let card = world.members[1 + world.random.below(world.members.len() - 1)]
            .agent
            .card
            .clone();
        let from_us = world.random.between(SECOND, BUSY_US / 2);
        let until_us = world.random.between(from_us + SECOND, BUSY_US);
        for (at_us, choice) in [
            (from_us, ConsentChoice::Block(card.clone())),
            (until_us, ConsentChoice::Unblock(card)),
        ] {
            world.schedule_host_event(at_us, HostEvent::Notify(Input::Choice(Box::new(choice))));
        }
    }
    world.schedule(2 * SECOND, ScheduledEvent::Chaos);
    world.run(BUSY_US, INPUTS_MAX)
}

/// Schedules a few posts at nearly the same time, so that their conversations compete for the cache slots.
fn schedule_burst(world: &mut World) {
    let from_us = world.random.between(2 * SECOND, BUSY_US - 10 * SECOND);
    for _ in 0..world.random.between(1, 6) {
        let conversation = world.random.below(world.conversations.len());
        let member = *world
            .random
            .pick(&world.history.conversations[conversation].members);
        let at_us = from_us + world.random.between(0, 6 * SECOND);
        world.schedule(at_us, ScheduledEvent::Post { member, conversation });
    }
}
