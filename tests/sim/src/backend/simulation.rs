//! Runs the backend simulation for one seed and checks its history. Start at `Scenario::run`.

use std::{
    cell::{Cell, RefCell},
    panic::{AssertUnwindSafe, catch_unwind},
    rc::Rc,
};

use bytes::Bytes;
use conclave_proto::xmtp::backend::v1::EnvelopeMeta;
use conclave_topiclog::Configuration;
use futures_util::FutureExt as _;

use super::{
    archive,
    bugs::Bug,
    chaos, checkers,
    checkers::{indexes::HistoryIndexes, subscriptions},
    client::{Client, PreparedPublish},
    edge::Edge,
    faults::{Fault, FaultSet, LIKELY, Rates},
    history::{History, RecordedResponse, meta_id},
    reader, reshard, subscriber,
    subscription::ClientBehaviour,
    sweep,
    workload::{self, Plan},
    world::{MILLI_NS, World},
};
use crate::{
    Simulation,
    random::Random,
    report::{Outcome, Violation},
    simulation::cli_name,
};

/// The maximum duration of fault injection, in virtual milliseconds.
const FAULTS_MS_MAX: u64 = 40_000;
/// The maximum duration of fault injection in a run with reshards, in virtual milliseconds. Both reshards
/// should finish within this time.
const RESHARD_FAULTS_MS_MAX: u64 = 240_000;
/// The time within which every request must complete once faults have stopped, in virtual milliseconds.
const SETTLE_MS_MAX: u64 = 300_000;
/// The number of steps after which the simulation is assumed to be in an infinite loop.
pub(super) const STEPS_MAX: u64 = 2_000_000;
/// The maximum number of checks, one virtual second apart, for whether the boundary and the streams have
/// caught up.
const POLLS_MAX: usize = 120;
/// The virtual time to wait before reading the final state. It is longer than any message delay.
pub(super) const QUIET_MS: u64 = 90_000;
/// A low response size limit that some seeds use, and an envelope count whose publish response exceeds that
/// limit.
const SHORT_RESPONSE_BYTES: u64 = 2_000;
const TOO_MANY_ENVELOPES: usize = 30;

/// Settings of the streams workload: the keepalive interval, the Pong timeout, and a small output buffer for
/// some seeds.
const KEEPALIVE_INTERVAL_MS: u32 = 300;
const MAX_PONG_WAIT_MS: u32 = 5_000;
const SHORT_OUTPUT_BYTES: usize = 4_000;

/// The mix of operations that the simulated clients perform.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, clap::ValueEnum)]
pub enum Workload {
    /// Clients use everything except Subscribe streams and push.
    #[default]
    Mixed,
    /// Clients publish and read from Subscribe streams.
    Streams,
    /// Clients publish and subscribe to push notifications.
    Push,
}

/// Command-line options of the backend simulation.
#[derive(Clone, Debug, Default, PartialEq, Eq, clap::Args)]
pub struct Options {
    /// The mix of operations that the clients perform.
    #[arg(long, value_enum, default_value_t)]
    pub workload: Workload,
    /// The number of shards. By default it is derived from the seed.
    #[arg(long, value_name = "N")]
    pub shards: Option<u32>,
    /// Reshard twice while the clients are running. Not supported with the push workload.
    #[arg(long, value_name = "BOOL")]
    pub reshard: Option<bool>,
    /// The faults to inject: all, none, or a comma-separated list of names.
    #[arg(long, value_name = "NAMES", default_value = "all")]
    pub faults: FaultSet,
    /// Plant a bug that the checkers must detect.
    #[arg(long, value_name = "NAME")]
    pub bug: Option<Bug>,
}

impl Simulation for Options {
    const NAME: &str = "backend";
    const KEPT_SEEDS: &str = include_str!("../../seeds/backend.txt");

    fn arguments(&self) -> Vec<(&'static str, Option<String>)> {
        let workload = (self.workload != Workload::default()).then_some(self.workload);
        vec![
            ("workload", workload.map(cli_name)),
            ("shards", self.shards.map(|count| count.to_string())),
            ("reshard", self.reshard.map(|is_on| is_on.to_string())),
            ("faults", self.faults.to_argument()),
            ("bug", self.bug.map(cli_name)),
        ]
    }

    fn run(&self, seed: u64) -> Outcome {
        match self.workload {
            Workload::Push => super::pushes::run(seed, self),
            _ => run(seed, self),
        }
    }
}

fn run(seed: u64, options: &Options) -> Outcome {
    let random = Random::new(seed);
    let shard_count = [1, 2, 4, 4, 16][random.below(5)];
    let reshards = options.reshard == Some(true);
    let shard_count = if reshards {
        *random.pick(&reshard::FIRST_COUNTS)
    } else {
        shard_count
    };
    let has_streams = options.workload == Workload::Streams;
    let is_short = random.chance(if has_streams { 600 } else { 300 });
    let rates = Rates::generate(&options.faults, LIKELY, &random);
    let mut configuration = Configuration {
        shard_count: options.shards.unwrap_or(shard_count),
        ..Configuration::default()
    };
    if reshards {
        configuration.reshard_page_rows = *random.pick(&reshard::PAGE_ROWS);
    }
    if is_short {
        configuration.limits.max_envelope_bytes = 500;
        configuration.limits.max_response_bytes = SHORT_RESPONSE_BYTES;
    }
    let moves_bodies = archive::is_simulated(seed);
    if moves_bodies {
        configuration.archive = archive::random_settings(&random);
    }
    let mut history = History::default();
    if has_streams {
        configuration.keepalive_interval_ms = KEEPALIVE_INTERVAL_MS;
        configuration.max_pong_wait_ms = MAX_PONG_WAIT_MS;
        configuration.limits.max_ping_frames_per_second = 1;
        configuration.limits.max_ping_burst = 5;
        history.is_output_short = random.chance(300);
        if history.is_output_short {
            configuration.stream_output_bytes_max = SHORT_OUTPUT_BYTES;
        }
    }
    let mut plan = Plan::generate(&random, is_short.then_some(TOO_MANY_ENVELOPES));
    // Disable expiry for the streams workload, because streams that read from the start of a topic are
    // compared with its complete log.
    plan.is_swept &= !has_streams;
    let world = World::new(configuration, rates, random, options.bug);
    let history = Rc::new(RefCell::new(history));
    let scenario = Scenario {
        edges: Rc::new((0..3).map(|_| Edge::new(&world)).collect()),
        world: Rc::clone(&world),
        history: Rc::clone(&history),
        plan: Rc::new(plan),
        workload: options.workload,
        moves_bodies,
        reshards,
    };
    // Catch a panic here, so that the report still has the history that led to it.
    let ran = catch_unwind(AssertUnwindSafe(|| scenario.run()));
    drop(scenario);
    world.clear();
    let mut history = std::mem::take(&mut *history.borrow_mut());
    history.notes = world.take_notes();
    let mut violations = checkers::check(&history);
    if let Err(panic) = ran {
        violations.insert(0, Violation::from_panic(&*panic));
    }
    let responses = history.attempts.iter().flat_map(|attempt| &attempt.response);
    let successes = responses.filter(|came| !matches!(came, RecordedResponse::Failure(..)));
    Outcome {
        setup: format!("{:>2} shards", world.configuration().shard_count),
        counts: [
            ("requests".to_owned(), history.attempts.len() as u64),
            ("requests succeeded".to_owned(), successes.count() as u64),
            ("steps".to_owned(), world.executor.steps()),
            ("virtual ms".to_owned(), world.executor.now_ns() / MILLI_NS),
        ]
        .into_iter()
        .chain(world.reshard_faults.counts())
        .collect(),
        violations,
        history: Some(Box::new(history)),
    }
}

struct Scenario {
    world: Rc<World>,
    edges: Rc<Vec<Edge>>,
    history: Rc<RefCell<History>>,
    plan: Rc<Plan>,
    workload: Workload,
    moves_bodies: bool,
    reshards: bool,
}

impl Scenario {
    fn client(&self, index: usize) -> Client {
        Client {
            world: Rc::clone(&self.world),
            edges: Rc::clone(&self.edges),
            history: Rc::clone(&self.history),
            index,
        }
    }

    fn run(&self) {
        let world = &self.world;
        world
            .executor
            .spawn(chaos::run(Rc::clone(world), Rc::clone(&self.edges)));
        if self.moves_bodies {
            world.executor.spawn(archive::bind_bucket(Rc::clone(world)));
        }
        let running = Rc::new(Cell::new(0_usize));
        if self.reshards {
            let work = reshard::run(self.client(0), Rc::clone(&self.plan));
            let running = Rc::clone(&running);
            running.set(1);
            world.executor.spawn(async move {
                work.await;
                running.set(running.get() - 1);
            });
        }
        let clients = 2 + world.random.below(4);
        for index in 0..clients {
            let operations = 4 + world.random.below(10);
            let client = self.client(index);
            let plan = Rc::clone(&self.plan);
            let work = match self.workload {
                Workload::Streams => workload::run_publisher(client, plan, 4 * operations).boxed_local(),
                _ => workload::run(client, plan, operations).boxed_local(),
            };
            let running = Rc::clone(&running);
            running.set(running.get() + 1);
            world.executor.spawn(async move {
                work.await;
                running.set(running.get() - 1);
            });
        }
        for index in clients..clients + world.random.below(3) {
            let mut topics = self.plan.topics();
            topics.retain(|_| world.random.chance(700));
            topics.extend(topics.is_empty().then(|| self.plan.destinations[0].topic()));
            world.executor.spawn(reader::run(self.client(index), topics));
        }
        if self.workload == Workload::Streams {
            for index in clients..clients + 1 + world.random.below(3) {
                let behaviour = ClientBehaviour {
                    responds_to_pings: !world.random.chance(150),
                };
                let work = subscriber::run(self.client(index), self.plan.topics(), behaviour);
                world.executor.spawn(work);
            }
        }
        let watcher = self.client(clients + 3);
        world
            .executor
            .spawn(workload::watch_boundary(watcher, Rc::clone(&self.plan)));
        let are_done = || running.get() == 0;
        self.run_for(
            if self.reshards {
                RESHARD_FAULTS_MS_MAX
            } else {
                FAULTS_MS_MAX
            },
            are_done,
        );
        stop_faults(&self.world, &self.edges);
        if !self.run_for(SETTLE_MS_MAX, are_done) {
            self.report_liveness_failure(format!("{} clients still wait for an answer", running.get()));
        }
        self.check_liveness(clients + 4);
    }

    /// Runs until `is_done` returns true or `milliseconds` of virtual time have passed. Returns whether
    /// `is_done` returned true.
    fn run_for(&self, milliseconds: u64, is_done: impl Fn() -> bool) -> bool {
        let executor = &self.world.executor;
        let end_ns = executor.now_ns() + milliseconds * MILLI_NS;
        executor.run(&self.world.random, end_ns, STEPS_MAX, is_done)
    }

    fn report_liveness_failure(&self, text: String) {
        self.history.borrow_mut().liveness_failures.push(text);
    }

    /// Checks that once faults have stopped, topics accept publishes, the boundary reaches the last sequence
    /// id, and streams catch up.
    fn check_liveness(&self, index: usize) {
        let moves_bodies = self.moves_bodies;
        let is_over = Rc::new(Cell::new(false));
        let client = self.client(index);
        let plan = Rc::clone(&self.plan);
        let over = Rc::clone(&is_over);
        self.world.executor.spawn(async move {
            // Wait for all in-flight messages to arrive.
            client.world.sleep_ms(QUIET_MS).await;
            // A stream may need a later publish to recover from a lost push. If that fault is disabled,
            // streams must already be up to date.
            if !client.world.is_fault_enabled(Fault::Stream) {
                read_logs(&client, &plan).await;
                let late = lagging_streams(&client.history.borrow());
                let mut history = client.history.borrow_mut();
                history.liveness_failures.extend(late);
                history.logs.clear();
            }
            publish_to_each(&client, &plan).await;
            read_logs(&client, &plan).await;
            wait_until_caught_up(&client).await;
            if moves_bodies {
                archive::settle_and_check(&client).await;
            }
            if plan.is_swept {
                sweep::run(&client, &plan).await;
                wait_until_caught_up(&client).await;
                if moves_bodies {
                    archive::delete_under_faults(&client).await;
                    archive::settle_and_check(&client).await;
                }
            }
            over.set(true);
        });
        if !self.run_for(2 * SETTLE_MS_MAX, || is_over.get()) {
            self.report_liveness_failure("the last publishes and reads do not end".to_owned());
        }
    }
}

/// Stops all faults and resets every clock offset to zero.
pub(super) fn stop_faults(world: &World, edges: &[Edge]) {
    world.stop_faults();
    for object in world.objects() {
        object.clock_offset_ns.set(0);
    }
    edges.iter().for_each(|edge| edge.set_clock_offset_ns(0));
}

pub(super) async fn publish_to_each(client: &Client, plan: &Plan) {
    for destination in &plan.destinations {
        let prepared: PreparedPublish = plan.prepare(client, vec![plan.envelope(*destination, false)], None);
        if let Err(status) = client.publish(&prepared).await {
            let text = format!("a topic takes no publish any more: {status}");
            client.history.borrow_mut().liveness_failures.push(text);
        }
    }
}

async fn read_logs(client: &Client, plan: &Plan) {
    let logs = read_each_topic(client, plan).await;
    client.history.borrow_mut().logs = logs;
}

/// Reads the complete log of each topic.
pub(super) async fn read_each_topic(client: &Client, plan: &Plan) -> Vec<(Bytes, Vec<EnvelopeMeta>)> {
    let mut logs = Vec::new();
    for topic in plan.all_topics() {
        let log = client.read_to_end(vec![(topic.clone(), 0)], 8).await;
        logs.push((topic, log));
    }
    logs
}

/// Waits until the boundary has reached the last sequence id and every open stream has caught up. Records a
/// liveness failure on timeout.
async fn wait_until_caught_up(client: &Client) {
    let mut missing = Vec::new();
    for _ in 0..POLLS_MAX {
        let status = client.status().await;
        missing = lagging_streams(&client.history.borrow());
        match status {
            Ok((Some(boundary), last)) if boundary >= last => {}
            other => missing.push(format!("the boundary does not reach the last id: {other:?}")),
        }
        if missing.is_empty() {
            return;
        }
        client.world.sleep_ms(1_000).await;
    }
    client.history.borrow_mut().liveness_failures.append(&mut missing);
}

fn lagging_streams(history: &History) -> Vec<String> {
    let open = history.streams.iter().filter(|stream| stream.is_open);
    let is_late = |(topic, after): &(Bytes, u64), stream: &super::history::Stream| {
        let log = history.logs.iter().find(|(known, _)| known == topic);
        let head = log.and_then(|(_, log)| log.last()).map_or(0, meta_id);
        let frames = stream.frames.iter().flat_map(|(_, metas)| metas);
        let delivered = frames
            .filter(|meta| super::history::meta_topic(meta) == *topic)
            .map(meta_id)
            .max();
        delivered.unwrap_or(*after).max(*after) < head
    };
    let late = open.filter(|stream| stream.positions.iter().any(|position| is_late(position, stream)));
    let late = late.map(|stream| format!("it stays behind: {stream}"));
    late.chain(lagging_subscriptions(history)).collect()
}

fn lagging_subscriptions(history: &History) -> Vec<String> {
    if history.subscriptions.is_empty() {
        return Vec::new();
    }
    let facts = HistoryIndexes::from_history(history);
    // Skip clients that ignore Pings, because their streams keep restarting.
    let open = history
        .subscriptions
        .iter()
        .filter(|stream| stream.is_open && stream.behaviour.responds_to_pings);
    open.flat_map(|stream| {
        let missing = subscriptions::describe_undelivered(stream, &facts).into_iter();
        missing.map(move |missing| format!("{missing}: {stream}"))
    })
    .collect()
}
