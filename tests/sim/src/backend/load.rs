//! Measures publish latency when many shards share one Sequencer (decision 0004). The entry point is
//! [`LoadOptions::run`].
//!
//! The real Worker, shard and Sequencer code runs in virtual time, without faults. Calls arrive as a Poisson
//! process, whether or not earlier calls have completed. Only the network, the disks and the Sequencer take
//! time.

use std::{
    cell::RefCell,
    fmt,
    num::{NonZeroU32, NonZeroUsize},
    rc::Rc,
};

use conclave_limits::{Caller, CallerId};
use conclave_proto::{
    Rpc,
    conclave::router::v1::router_service::GetInstance,
    xmtp::backend::v1::{PublishRequest, publish_service::Publish},
};
use conclave_topiclog::{Backend, CallContext, Configuration};
use prost::Message as _;

use super::{
    edge::Worker,
    envelopes::Destination,
    faults::Rates,
    speeds::Speeds,
    world::{MILLI_NS, World},
};
use crate::random::Random;

/// The number of publishes per user per day: ten posts, each of which takes nine publishes in a group of
/// four.
const PUBLISHES_A_DAY: u64 = 10 * 9;
/// The number of Sequencer calls per client startup. A client calls `GetInstance` and opens a stream, and
/// both fetch the Router instance from the Sequencer.
const CALLS_A_START: u64 = 2;
/// The ratio of the peak rate to the daily mean rate.
const PEAK_FACTOR: u64 = 5;
const SECOND_NS: u64 = 1_000 * MILLI_NS;
const DAY_NS: u64 = 86_400 * SECOND_NS;

/// The parameters of a load simulation. The defaults are the assumptions in decision 0004.
#[derive(Clone, Debug, clap::Parser)]
pub struct LoadOptions {
    /// The user counts to simulate. Each gets a separate run at the daily peak rate.
    #[arg(long, value_delimiter = ',', default_value = "1000,200000,1000000")]
    users: Vec<NonZeroU32>,
    /// How many times per day each user starts the client.
    #[arg(long, default_value_t = 0)]
    starts: u8,
    #[arg(long, default_value_t = 64, value_parser = clap::value_parser!(u32).range(2..=64))]
    shards: u32,
    /// The number of calls that the Sequencer can serve per second.
    #[arg(long, default_value = "1000")]
    sequencer_rate: NonZeroU32,
    /// The time until a write is durable, in milliseconds.
    #[arg(long, default_value_t = 10)]
    disk_ms: u16,
    /// The number of publishes to measure, after a warm-up of half as many.
    #[arg(long, default_value = "20000")]
    publishes: NonZeroUsize,
    /// The random seed. The same seed gives the same results.
    #[arg(long, default_value_t = 1)]
    seed: u64,
}

impl LoadOptions {
    /// Runs the simulation once for each user count.
    pub fn run(&self) -> impl Iterator<Item = LoadReport> {
        self.users.iter().map(|users| self.run_with(users.get()))
    }

    fn run_with(&self, users: u32) -> LoadReport {
        let configuration = Configuration {
            shard_count: self.shards,
            ..Configuration::default()
        };
        let world = World::new(configuration, Rates::none(), Random::new(self.seed), None);
        let service_ns = SECOND_NS / u64::from(self.sequencer_rate.get());
        let speeds = world
            .speeds
            .get_or_init(|| Speeds::new(u64::from(self.disk_ms) * MILLI_NS, service_ns));
        let traffic = Traffic::start(&world, users, self.starts);
        let count = self.publishes.get();

        traffic.collect_timed_calls(count / 2);
        speeds.take_totals();
        let started_ns = world.executor.now_ns();
        let mut timed_calls = traffic.collect_timed_calls(count);
        let served = speeds.take_totals();
        let seconds = (world.executor.now_ns() - started_ns) as f64 / SECOND_NS as f64;
        world.clear();

        timed_calls.sort_by_key(|timed_call| timed_call.wait_ns);
        let in_ms = |nanoseconds: u64| nanoseconds as f64 / MILLI_NS as f64;
        let percentile_ms = |percent: usize| in_ms(timed_calls[(count - 1) * percent / 100].wait_ns);
        LoadReport {
            users,
            publish_rate: count as f64 / seconds,
            sequencer_rate: served.calls as f64 / seconds,
            batch: count as f64 / served.allocations as f64,
            sequencer_ms: in_ms(served.allocations_ns) / served.allocations as f64,
            median_ms: percentile_ms(50),
            p99_ms: percentile_ms(99),
            longest_ms: percentile_ms(100),
            failures: timed_calls
                .iter()
                .filter(|timed_call| !timed_call.is_success)
                .count(),
        }
    }
}

/// The latency of a call, measured in the Worker, and whether the call succeeded.
struct TimedCall {
    wait_ns: u64,
    is_success: bool,
}

/// The load generator, which makes the calls of all simulated users.
struct Traffic {
    world: Rc<World>,
    backend: Backend<Worker>,
    users: u64,
    /// The completed publishes. Other calls are not recorded.
    timed_calls: RefCell<Vec<TimedCall>>,
}

impl Traffic {
    fn start(world: &Rc<World>, users: u32, starts: u8) -> Rc<Self> {
        let traffic = Rc::new(Self {
            world: Rc::clone(world),
            backend: Backend::new(Worker::new(world, Rc::default()), world.configuration()),
            users: users.into(),
            timed_calls: RefCell::default(),
        });
        let calls_a_day = PUBLISHES_A_DAY + CALLS_A_START * u64::from(starts);
        world.executor.spawn(Rc::clone(&traffic).generate(calls_a_day));
        traffic
    }

    /// Runs until `count` more publishes have completed, and returns their timings. Every publish has a
    /// deadline, so this terminates even under overload.
    fn collect_timed_calls(&self, count: usize) -> Vec<TimedCall> {
        let World { executor, random, .. } = &*self.world;
        executor.run(random, u64::MAX, u64::MAX, || {
            self.timed_calls.borrow().len() == count
        });
        self.timed_calls.take()
    }

    async fn generate(self: Rc<Self>, calls_a_day: u64) {
        let World { executor, random, .. } = &*self.world;
        let mean_gap_ns = DAY_NS / (self.users * calls_a_day * PEAK_FACTOR);
        loop {
            executor.sleep_ns(random.exponential(mean_gap_ns)).await;
            let is_publish = random.between(1, calls_a_day) <= PUBLISHES_A_DAY;
            let traffic = Rc::clone(&self);
            executor.spawn(async move {
                if is_publish {
                    traffic.publish().await;
                } else {
                    traffic.call(GetInstance::PATH, Vec::new()).await;
                }
            });
        }
    }

    /// Publishes to a random topic. This is pessimistic: the publishes of a real post share a topic, so they
    /// are batched together more often.
    async fn publish(&self) {
        let mut group = [0; 16];
        self.world.random.fill(&mut group);
        let request = PublishRequest {
            envelopes: vec![Destination::Group(group).envelope(0, false)],
        };
        let timed_call = self.call(Publish::PATH, request.encode_to_vec()).await;
        self.timed_calls.borrow_mut().push(timed_call);
    }

    async fn call(&self, path: &str, request: Vec<u8>) -> TimedCall {
        let user = CallerId::api_key(&self.world.random.between(1, self.users).to_string());
        let context = CallContext::for_caller(Caller::with_account(user, None));
        let started_ns = self.world.executor.now_ns();
        let length = request.len();
        let reply = self
            .backend
            .handle_unary(path, request.into(), length, &context)
            .await;
        TimedCall {
            wait_ns: self.world.executor.now_ns() - started_ns,
            is_success: reply.result.is_ok(),
        }
    }
}

/// The result of one run, in virtual time. It displays as a row of a Markdown table.
#[derive(Clone, Copy, Debug)]
pub struct LoadReport {
    /// The number of users.
    pub users: u32,
    /// The number of publishes completed per second.
    pub publish_rate: f64,
    /// The number of calls that reached the Sequencer per second.
    pub sequencer_rate: f64,
    /// The mean number of publishes in a batch.
    pub batch: f64,
    /// The mean time that a batch's call spends at the Sequencer, including time in the queue.
    pub sequencer_ms: f64,
    /// The median publish latency, from arrival at the Worker to the response.
    pub median_ms: f64,
    /// The 99th percentile of publish latency.
    pub p99_ms: f64,
    /// The maximum publish latency.
    pub longest_ms: f64,
    /// The number of publishes that failed. They are included in the other figures.
    pub failures: usize,
}

impl LoadReport {
    /// The header of the Markdown table.
    pub const HEAD: &str = "| users | publishes/s | calls/s to the Sequencer | publishes in a batch | \
        a batch at the Sequencer | a publish: median | p99 | longest | failed |\n|---|---|---|---|---|---|---|---|---|";
}

impl fmt::Display for LoadReport {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            out,
            "| {} | {:.0} | {:.0} | {:.1} | {:.0} ms | {:.0} ms | {:.0} ms | {:.0} ms | {} |",
            self.users,
            self.publish_rate,
            self.sequencer_rate,
            self.batch,
            self.sequencer_ms,
            self.median_ms,
            self.p99_ms,
            self.longest_ms,
            self.failures
        )
    }
}
