//! Builds and runs the conversation simulation for one seed, and checks its history. The entry point is
//! `run`.

use std::collections::BTreeSet;

use conclave_conversation::{
    certificates::tolerated_faults as faults_of,
    engine::{AcceptPolicy, ResourcePolicy, RouterKind},
    membership::Membership,
    test_support,
};

use super::{
    adversary::Adversary,
    agents::agents,
    bugs::Bug,
    checkers, crowd, crypto_cache,
    damage::{self, StoreTamperer},
    faults::{Fault, FaultSet, Rates},
    history::{ConversationInfo, Event, History, TimedEvent},
    member::Member,
    router::Router,
    strangers::Strangers,
    world::{MS, SECOND, ScheduledEvent, World},
};
use crate::{Simulation, random::Random, report::Outcome, simulation::cli_name};

/// Command-line options for the conversation simulation.
#[derive(Clone, Debug, Default, PartialEq, Eq, clap::Args)]
pub struct Options {
    /// The number of members. By default it is derived from the seed.
    #[arg(long, value_name = "N")]
    pub members: Option<usize>,
    /// The number of Byzantine members. By default it is derived from the seed: usually the tolerated maximum
    /// f, and never more.
    #[arg(long, value_name = "F")]
    pub byzantine: Option<usize>,
    /// The faults to allow: all, none, or a comma-separated list of names.
    #[arg(long, value_name = "NAMES", default_value = "all")]
    pub faults: FaultSet,
    /// A scenario to include in every seed. By default scenarios are derived from the seed.
    #[arg(long, value_name = "NAME")]
    pub scenario: Option<Scenario>,
    /// A bug to plant, which the checkers must detect.
    #[arg(long, value_name = "NAME")]
    pub bug: Option<Bug>,
}

/// An optional scenario that only some seeds include.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum Scenario {
    /// Several members start the conversation at the same moment.
    Together,
    /// All members know each other from the start.
    Friends,
    /// Owners must accept each invitation, and a quota fits only one or two posts. Not combined with
    /// `friends`.
    Owners,
    /// Strangers flood a member and try to compute the topics.
    Strangers,
    /// A Byzantine member gives some members a different conversation secret, and relays messages between the
    /// two resulting topics.
    Bridge,
    /// An attacker with the conversation secret but no signing key publishes members' messages before they
    /// do, either corrupted or with false hints.
    Forger,
    /// At the end of the run, a store is copied and both endpoints run. Requires that no member is Byzantine.
    Copy,
    /// Every round trip takes the same time, and round trips are counted exactly. Requires a run without
    /// faults or Byzantine members.
    Steady,
    /// One member publishes false post notices. Requires that no member is Byzantine.
    FalseNotices,
    /// Members come online one at a time and are never online together. Requires at most four members, none
    /// of them Byzantine.
    Visits,
    /// Members are programs woken by webhooks, except possibly for one person. Has the same requirements as
    /// `visits`.
    Sleepers,
    /// One member is offline while the others post. Requires at least four members.
    Away,
    /// Members go offline in the middle of posts, envelopes expire frequently, and owners block members and
    /// let quotas run out. Requires two to seven members.
    Churn,
    /// A program with twelve peers loads its conversations on demand. Runs only when requested, and without
    /// Byzantine members.
    Crowd,
    /// Members write three times as many posts, so that MACs cover most records. Runs only when requested.
    Long,
}

/// The pattern in which members are online during a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Presence {
    /// All members stay online, except during faults.
    Online,
    /// Like `Online`, but one member is offline for a while.
    Away,
    Visits,
    Sleepers,
    Churn,
}

impl Options {
    /// Chooses when the members are online. They all stay online if the options request a planted bug or an
    /// unrelated scenario.
    fn choose_presence(&self, seed: u64, members: usize, byzantine: usize) -> Presence {
        let random = Random::new(!seed);
        let is_free = self.scenario.is_none() && self.bug.is_none();
        let has = |scenario| {
            self.scenario == Some(scenario) || (is_free && self.includes_scenario(scenario, &random))
        };
        let may_take_turns = members <= SMALL && byzantine == 0;
        if may_take_turns && has(Scenario::Visits) {
            Presence::Visits
        } else if may_take_turns && has(Scenario::Sleepers) {
            Presence::Sleepers
        } else if faults_of(members) > 0 && has(Scenario::Away) {
            Presence::Away
        } else if members <= CHURN_MEMBERS_MAX && has(Scenario::Churn) {
            Presence::Churn
        } else {
            Presence::Online
        }
    }

    fn choose_rates(&self, random: &Random) -> Rates {
        let likely = if self.faults == FaultSet::default() {
            FAULT_LIKELY
        } else {
            NAMED_FAULT_LIKELY
        };
        Rates::generate(&self.faults, likely, random)
    }

    fn store_tamperer(&self, seed: u64) -> Option<StoreTamperer> {
        self.faults
            .allows(Fault::Damage)
            .then(|| StoreTamperer::new(seed))
    }

    /// Decides whether this seed includes `scenario`, either at random or because it was requested.
    fn includes_scenario(&self, scenario: Scenario, random: &Random) -> bool {
        let thousandths = match scenario {
            Scenario::Steady => 500,
            Scenario::Together | Scenario::Friends | Scenario::Away => 350,
            Scenario::Owners
            | Scenario::Strangers
            | Scenario::Bridge
            | Scenario::Forger
            | Scenario::Copy
            | Scenario::FalseNotices => 200,
            Scenario::Churn => 150,
            Scenario::Visits | Scenario::Sleepers => 80,
            Scenario::Crowd | Scenario::Long => 0,
        };
        random.chance(thousandths) || self.scenario == Some(scenario)
    }
}

impl Simulation for Options {
    const NAME: &str = "conversation";
    const KEPT_SEEDS: &str = include_str!("../../seeds/conversation.txt");

    fn arguments(&self) -> Vec<(&'static str, Option<String>)> {
        vec![
            ("members", self.members.map(|count| count.to_string())),
            ("byzantine", self.byzantine.map(|count| count.to_string())),
            ("faults", self.faults.to_argument()),
            ("scenario", self.scenario.map(cli_name)),
            ("bug", self.bug.map(cli_name)),
        ]
    }

    fn run(&self, seed: u64) -> Outcome {
        crypto_cache::start();
        if self.scenario == Some(Scenario::Crowd) {
            run_crowd(seed, self)
        } else {
            run(seed, self)
        }
    }
}

/// Conversation sizes, each with its percentage of seeds. Large conversations are slow to simulate, so they
/// are rarer. In 20,000 seeds, each size occurs at least 1,500 times.
const SIZES: [(usize, usize); 5] = [(2, 34), (3, 26), (4, 24), (7, 8), (10, 8)];

/// The largest conversation size that gets a full-length run. The cost of a recovery is cubic in the member
/// count, so larger conversations get about half the time and half the posts. Every kind of fault and attack
/// still occurs, only less often.
const SMALL: usize = 4;

const CHURN_MEMBERS_MAX: usize = 7;

/// The default number of members in the crowd scenario.
const CROWD: usize = 13;

/// The share of seeds with the tolerated maximum of `f` Byzantine members, in thousandths. The other seeds
/// have a random lower number.
const FULLY_BYZANTINE: u64 = 850;

/// The maximum number of inputs per member while faults are enabled. A run that exceeds it is treated as
/// never becoming idle. A typical seed uses a tenth of this.
const INPUTS_MAX: u64 = 4_000;

/// The chance that a seed enables each kind of fault when all are allowed, in thousandths.
const FAULT_LIKELY: u64 = 350;
/// The chance, in thousandths, that a seed enables a fault that was requested by name. Such faults are always
/// enabled.
const NAMED_FAULT_LIKELY: u64 = 1_000;
/// The share of seeds without faults, in thousandths. Their message counts are checked exactly.
const QUIET: u64 = 80;

fn run(seed: u64, options: &Options) -> Outcome {
    let random = Random::new(seed);
    let sampled = if options.scenario == Some(Scenario::Churn) {
        2 + random.below(CHURN_MEMBERS_MAX - 1)
    } else {
        conversation_size(random.below(100))
    };
    let members = options.members.unwrap_or(sampled);
    let most = faults_of(members);
    let fewer = random.below(faults_of(members));
    let sampled = if random.chance(FULLY_BYZANTINE) {
        most
    } else {
        fewer
    };
    let byzantine = options.byzantine.unwrap_or(sampled).min(members);
    let presence = options.choose_presence(seed, members, byzantine);
    let mut world = build_world(seed, random, members, byzantine, presence, options);
    world.bug = options.bug;
    world.tamperer = options.store_tamperer(seed);
    if byzantine > 0 {
        world.adversary = Some(Adversary::generate(&world.random, seed));
    }
    let has_ended = match presence {
        Presence::Online | Presence::Away => run_online(&mut world, byzantine, presence, options),
        Presence::Churn => {
            schedule_attacks(&mut world);
            world.run_churn()
        }
        Presence::Visits => world.run_visits(),
        Presence::Sleepers => world.sleep_and_wake(),
    };
    if has_ended {
        world.finish_run();
        if byzantine == 0 && world.liar.is_none() && options.includes_scenario(Scenario::Copy, &world.random)
        {
            world.copy_store();
        }
    } else {
        world.read_stores();
    }
    build_outcome(world)
}

fn run_crowd(seed: u64, options: &Options) -> Outcome {
    let random = Random::new(seed);
    let members = options.members.unwrap_or(CROWD);
    let rates = options.choose_rates(&random);
    let mut world = crowd::build(seed, random, members, rates, options.bug);
    world.tamperer = options.store_tamperer(seed);
    if crowd::run(&mut world) {
        world.finish_run();
    } else {
        world.read_stores();
    }
    build_outcome(world)
}

/// Collects the run's statistics and runs the checkers.
fn build_outcome(world: World) -> Outcome {
    let history = world.history;
    let members = history.agents.len();
    let byzantine = history.byzantine_count();
    let records = history.end.chains.values().map(Vec::len).max().unwrap_or(0);
    let is_early = |happened: &&TimedEvent| matches!(happened.event, Event::AppliedEarly(_));
    let early = history.events.iter().filter(is_early).count();
    let mut counts = vec![
        ("records applied early".to_owned(), early as u64),
        ("records".to_owned(), records as u64),
        ("inputs".to_owned(), world.inputs),
        ("virtual ms".to_owned(), world.now_us / 1_000),
        (format!("ended in {} stages", history.end.stages), 1),
    ];
    counts.extend(damage::count_trials(&history.trials));
    if history.lazy.is_some() {
        let is_load = |happened: &&TimedEvent| matches!(happened.event, Event::Loaded(_));
        counts.push((
            "loads".to_owned(),
            history.events.iter().filter(is_load).count() as u64,
        ));
    }
    for checker in checkers::failing_beyond_f(&history) {
        counts.push((format!("broke {checker} with more than f Byzantine"), 1));
    }
    Outcome {
        setup: format!("{members:>2} members, {byzantine} Byzantine"),
        counts,
        violations: checkers::check(&history),
        history: Some(Box::new(history)),
    }
}

/// Runs the phase with faults and attacks. Returns false if the run exceeds its input limit.
fn run_online(world: &mut World, byzantine: usize, presence: Presence, options: &Options) -> bool {
    if byzantine > 0 && options.includes_scenario(Scenario::Bridge, &world.random) {
        world.build_bridge();
    }
    world.record_true_topics();
    if world.history.trip_us.is_none() && options.includes_scenario(Scenario::Strangers, &world.random) {
        world.strangers = Some(Strangers::generate(world));
        world.schedule(world.random.between(0, 2 * SECOND), ScheduledEvent::Flood);
    }
    if byzantine == 0
        && !world.history.is_exact
        && options.includes_scenario(Scenario::FalseNotices, &world.random)
    {
        world.choose_liar();
    }
    world.forgeries.has_forger = options.includes_scenario(Scenario::Forger, &world.random);
    schedule_initial_events(world, options);
    if presence == Presence::Away {
        world.plan_absence();
    }
    let members = world.members.len();
    let longest_s = if members > SMALL { 60 } else { 150 };
    let chaos_us = world.random.between(20, longest_s) * SECOND;
    world.run(chaos_us, INPUTS_MAX * members as u64)
}

/// Maps a random number below 100 to a conversation size.
fn conversation_size(sampled: usize) -> usize {
    let mut seeds = 0;
    let found = SIZES.iter().find(|(_, share)| {
        seeds += share;
        sampled < seeds
    });
    found.map_or(SIZES[0].0, |(size, _)| *size)
}

fn build_world(
    seed: u64,
    random: Random,
    members: usize,
    byzantine: usize,
    presence: Presence,
    options: &Options,
) -> World {
    let agents = agents(members);
    let is_online = matches!(presence, Presence::Online | Presence::Away);
    let is_quiet = random.chance(QUIET)
        || options.faults == FaultSet::none()
        || options.scenario == Some(Scenario::Steady);
    let is_steady = is_quiet
        && presence == Presence::Online
        && byzantine == 0
        && options.bug.is_none()
        && matches!(options.scenario, None | Some(Scenario::Steady))
        && options.includes_scenario(Scenario::Steady, &random);
    let mut rates = if is_quiet {
        Rates::none()
    } else {
        options.choose_rates(&random)
    };
    if matches!(presence, Presence::Sleepers | Presence::Churn) {
        // Disable Router restarts: a new instance has no push subscriptions, and would release the
        // conflicting locks that churn is meant to produce.
        rates.remove(Fault::Restart);
    }
    let dialect = if is_steady || !is_online || random.chance(700) {
        RouterKind::Backend
    } else {
        RouterKind::Specification
    };
    let messages_max = if !is_quiet && random.chance(250) {
        1 + random.below(3)
    } else {
        usize::MAX
    };
    let mut honest = vec![true; members];
    while honest.iter().filter(|is_honest| !**is_honest).count() < byzantine {
        honest[random.below(members)] = false;
    }
    let mut groups: Vec<Vec<usize>> = vec![(0..members).collect()];
    if members > 2 && is_online && random.chance(250) {
        // Add a second conversation of honest members, to check that neither conversation blocks the other.
        let able: Vec<usize> = (0..members).filter(|member| honest[*member]).collect();
        let size = usize::try_from(random.between(2, 3)).unwrap_or(2).min(able.len());
        let mut chosen = BTreeSet::new();
        while chosen.len() < size {
            chosen.insert(*random.pick(&able));
        }
        if size >= 2 && size < members {
            groups.push(chosen.into_iter().collect());
        }
    }
    let conversations: Vec<Membership> = groups
        .iter()
        .map(|group| {
            let cards = group.iter().map(|member| agents[*member].card.clone()).collect();
            Membership::from_cards(cards, &test_support::history_versions())
                .expect("agents form a membership")
        })
        .collect();
    // The `Away` scenario often makes the members known to each other, because engines do not look ahead in a
    // stranger's conversation.
    let are_friends = (options.includes_scenario(Scenario::Friends, &random)
        || (presence == Presence::Away && random.chance(600)))
        && options.scenario != Some(Scenario::Owners);
    let mut policy = ResourcePolicy::default();
    let has_owners = match presence {
        Presence::Online | Presence::Away => {
            !are_friends && !is_steady && options.includes_scenario(Scenario::Owners, &random)
        }
        Presence::Churn => !are_friends && random.chance(500),
        Presence::Visits | Presence::Sleepers => false,
    };
    if has_owners {
        policy.accept = AcceptPolicy::Nobody;
        policy.contact_bytes = random.between(1, 3_000);
    }
    let history = History {
        are_friends,
        has_small_quotas: policy.accept == AcceptPolicy::Nobody,
        agents: agents.iter().map(|agent| agent.id()).collect(),
        honest,
        conversations: conversations
            .iter()
            .zip(&groups)
            .map(|(membership, group)| ConversationInfo {
                id: *membership.conversation_id(),
                members: group.clone(),
            })
            .collect(),
        is_exact: is_quiet && is_online && options.scenario != Some(Scenario::FalseNotices),
        trip_us: is_steady.then(|| *random.pick(&[40 * MS, 500 * MS])),
        ..History::default()
    };
    let members = agents
        .into_iter()
        .enumerate()
        .map(|(number, agent)| {
            // A member that withholds messages needs its engine to emit them one at a time, as the
            // specification's dialect does.
            let withholds = !history.honest[number] || options.bug == Some(Bug::OnlyAuthorShares);
            let router = if withholds {
                RouterKind::Specification
            } else {
                dialect
            };
            Member::new(
                agent,
                policy,
                router,
                seed.wrapping_mul(1_000).wrapping_add(number as u64),
            )
        })
        .collect();
    World::new(
        random,
        rates,
        Router::new(dialect, messages_max),
        members,
        conversations,
        history,
    )
}

/// Schedules the opening of every endpoint, the posts, the faults and the attacks.
fn schedule_initial_events(world: &mut World, options: &Options) {
    for member in 0..world.members.len() {
        let delay = world.random.between(0, SECOND);
        world.schedule(delay, ScheduledEvent::Open { member });
    }
    let groups: Vec<Vec<usize>> = world
        .history
        .conversations
        .iter()
        .map(|known| known.members.clone())
        .collect();
    for (conversation, group) in groups.into_iter().enumerate() {
        let (most, longest) = if group.len() > SMALL {
            (4, 30 * SECOND)
        } else {
            (7, 60 * SECOND)
        };
        let is_long = options.scenario == Some(Scenario::Long);
        let posts = world.random.between(2, most) * if is_long { 3 } else { 1 };
        let mut initiators = group.clone();
        let count = if options.includes_scenario(Scenario::Together, &world.random) {
            2 + world.random.below(3)
        } else {
            1
        };
        while initiators.len() > count {
            initiators.swap_remove(world.random.below(initiators.len()));
        }
        for _ in 1..posts + initiators.len() as u64 {
            let initiator = initiators.pop();
            let member = initiator.unwrap_or_else(|| *world.random.pick(&group));
            // Random delays produce both concurrent posts and posts that follow a long silence.
            let delay = if initiator.is_some() {
                SECOND
            } else {
                world.random.between(SECOND, longest)
            };
            // Delay the posts until every member has connected and subscribed, so that setup is not counted
            // in their round trips.
            let connecting_us = 2 * world.history.trip_us.unwrap_or(0);
            world.schedule(
                connecting_us + delay,
                ScheduledEvent::Post { member, conversation },
            );
        }
    }
    if world.rates.get(Fault::Restart) > 0 && world.random.chance(400) {
        // Schedule an early restart, because the fault injector's rounds are too far apart to hit the few
        // round trips that start a conversation.
        let startup_us = 150 * MS * world.members.len() as u64;
        world.schedule(
            SECOND + world.random.between(0, startup_us),
            ScheduledEvent::Restart,
        );
    }
    world.schedule(2 * SECOND, ScheduledEvent::Chaos);
    schedule_attacks(world);
}

/// Schedules the first attack of each Byzantine member.
fn schedule_attacks(world: &mut World) {
    for member in (0..world.members.len())
        .filter(|member| !world.history.honest[*member])
        .collect::<Vec<_>>()
    {
        world.schedule(2 * SECOND, ScheduledEvent::Attack { member });
    }
}
