//! The workload and checks for push notifications. The entry point is `run`.
//!
//! Clients publish throughout the run, while each subscriber follows one of three scenarios. By the end,
//! delivery must have been attempted for every envelope that was stored after a matching subscription, and
//! for no other envelope (PUSH-257).
//!
//! A lost or duplicated call can arrive late, so a subscriber waits `QUIET_MS` before it sends a request that
//! undoes an earlier one.

use std::{
    cell::{Cell, RefCell},
    collections::BTreeSet,
    rc::Rc,
};

use bytes::Bytes;
use conclave_grpc_web::{Code, Status};
use conclave_proto::{
    Rpc,
    xmtp::backend::v1::{
        EnvelopeMeta, HttpDelivery, RecipientState, RegisterRequest, Subscription,
        UpdateSubscriptionsRequest,
        notification_service::{Register, UpdateSubscriptions},
        register_request::Delivery,
    },
};
use conclave_topiclog::Configuration;
use futures_util::future::{join, join_all};
use prost::Message as _;

use super::{
    chaos,
    client::{Client, may_retry},
    edge::Edge,
    envelopes::Destination,
    faults::{LIKELY, Rates},
    history::{History, meta_id},
    receivers::ReceivedRequest,
    simulation::{Options, QUIET_MS, STEPS_MAX, stop_faults},
    workload::Plan,
    world::{MILLI_NS, World},
};
use crate::{
    random::Random,
    report::{Outcome, Violation},
};

const DESTINATIONS: [Destination; 3] = [
    Destination::Group([1; 16]),
    Destination::Group([2; 16]),
    Destination::Installation([3; 32]),
];
const HOUR_NS: u64 = 3_600_000 * MILLI_NS;
/// How long faults are injected, in virtual milliseconds. `SEED_MS_MAX` is the time limit for the whole run.
const FAULTS_MS: u64 = QUIET_MS + 40_000;
const SEED_MS_MAX: u64 = 20 * QUIET_MS;

/// One push subscription, with the topic's head id from before the subscription was requested and from after
/// it was confirmed.
struct TrackedSubscription {
    subscriber: usize,
    destination: Destination,
    include_commits: bool,
    head_before: u64,
    /// The topic's head after the subscription was confirmed, or `None` once the subscription has ended and
    /// no deliveries are required.
    head_after: Option<u64>,
}

#[derive(Clone)]
struct Subscriber {
    client: Client,
    subscriptions: Rc<RefCell<Vec<TrackedSubscription>>>,
}

fn webhook_url(subscriber: usize) -> String {
    // Two subscribers share each host.
    format!("https://host-{}.example.org/{subscriber}/", subscriber / 2)
}

impl Subscriber {
    /// Subscribes to one topic in the first half of the run, and to another in the second half.
    async fn keep_subscribing(&self) {
        let first = self.client.world.random.below(DESTINATIONS.len());
        self.register("first").await;
        self.subscribe(DESTINATIONS[first]).await;
        self.wait(QUIET_MS).await;
        self.subscribe(DESTINATIONS[(first + 1) % DESTINATIONS.len()])
            .await;
    }

    /// Subscribes to a topic and later unsubscribes, so that the shard may stop watching the topic while
    /// other clients are subscribing to it.
    async fn subscribe_and_leave(&self) {
        let world = &self.client.world;
        let destination = *world.random.pick(&DESTINATIONS);
        self.register("first").await;
        self.subscribe(destination).await;
        self.wait(QUIET_MS).await;
        self.set_heads_after(None);
        self.update(Vec::new(), vec![destination.topic()]).await;
        world.skip_ns(HOUR_NS);
    }

    /// Subscribes to a topic, then registers a new URL while the old URL is responding with 410 Gone.
    async fn change_url(&self) {
        let world = &self.client.world;
        let destination = *world.random.pick(&DESTINATIONS);
        self.register("old").await;
        self.subscribe(destination).await;
        self.wait(QUIET_MS).await;
        self.set_heads_after(None);
        let old = format!("{}old", webhook_url(self.client.index));
        world
            .receivers
            .set_response(&old, 410, world.random.between(0, 5_000));
        self.wait(0).await;
        if self.register("new").await.topic_count > 0 {
            self.set_heads_after(Some(self.head(destination).await));
        }
    }

    async fn wait(&self, least_ms: u64) {
        let world = &self.client.world;
        world.sleep_ms(least_ms + world.random.between(0, 8_000)).await;
    }

    async fn register(&self, path: &str) -> RecipientState {
        let request = RegisterRequest {
            recipient_id: self.id(),
            recipient_secret: self.id(),
            delivery: Some(Delivery::Http(HttpDelivery {
                url: format!("{}{path}", webhook_url(self.client.index)),
                signing_key: self.id(),
            })),
        };
        self.call::<Register>(&request)
            .await
            .expect("a registration succeeds")
    }

    async fn subscribe(&self, destination: Destination) {
        let head_before = self.head(destination).await;
        let include_commits = self.client.world.random.chance(500);
        let add = Subscription {
            topic: destination.topic(),
            include_commits,
            ..Subscription::default()
        };
        self.update(vec![add], Vec::new()).await;
        let head_after = Some(self.head(destination).await);
        self.subscriptions.borrow_mut().push(TrackedSubscription {
            subscriber: self.client.index,
            destination,
            include_commits,
            head_before,
            head_after,
        });
    }

    async fn update(&self, adds: Vec<Subscription>, removes: Vec<Bytes>) {
        let request = UpdateSubscriptionsRequest {
            recipient_id: self.id(),
            recipient_secret: self.id(),
            adds,
            removes,
        };
        let updated = self.call::<UpdateSubscriptions>(&request).await;
        assert_eq!(
            updated.err().map(|status| status.code),
            None::<Code>,
            "an update succeeds"
        );
    }

    fn set_heads_after(&self, head: Option<u64>) {
        let mut subscriptions = self.subscriptions.borrow_mut();
        let own = subscriptions
            .iter_mut()
            .filter(|promise| promise.subscriber == self.client.index);
        own.for_each(|promise| promise.head_after = head);
    }

    async fn head(&self, destination: Destination) -> u64 {
        read_log(&self.client, destination)
            .await
            .last()
            .map_or(0, meta_id)
    }

    fn id(&self) -> Bytes {
        vec![self.client.index as u8; 32].into()
    }

    async fn call<R: Rpc<Response = RecipientState>>(
        &self,
        request: &R::Request,
    ) -> Result<RecipientState, Status> {
        let client = &self.client;
        loop {
            let edge = client.world.random.below(client.edges.len());
            let message = request.encode_to_vec().into();
            let result = client.send(edge, R::PATH, message, client.context()).await;
            client.world.add_note(format!(
                "{} of {}: {:?}",
                R::PATH,
                client.index,
                result.as_ref().map(drop)
            ));
            match result {
                Err(status) if may_retry(&status) => client.back_off().await,
                result => return Ok(RecipientState::decode(&result?[..]).expect("a response decodes")),
            }
        }
    }
}

async fn read_log(client: &Client, destination: Destination) -> Vec<EnvelopeMeta> {
    client.read_to_end(vec![(destination.topic(), 0)], 100).await
}

/// Publishes envelopes in both halves of the run. Never retries, because a retry would restart a shard that
/// has crashed.
async fn publish(client: &Client, plan: &Plan) {
    let world = &client.world;
    for pause_ms in [0, QUIET_MS - 15_000] {
        world.sleep_ms(pause_ms).await;
        for _ in 0..10 {
            world.sleep_ms(world.random.between(0, 3_000)).await;
            let envelopes = (0..=world.random.below(2))
                .map(|_| plan.envelope(*world.random.pick(&DESTINATIONS), world.random.chance(200)))
                .collect();
            let _ = client.try_publish(&plan.prepare(client, envelopes, None)).await;
        }
    }
}

/// Runs the clients, waits until the deployment is idle, and checks the push delivery attempts.
async fn run_scenario(client: impl Fn(usize) -> Client) -> Vec<Violation> {
    let publishers = [client(10), client(11)];
    let subscriptions = Rc::default();
    let world = &publishers[0].world;
    let plan = Plan::generate(&world.random, None);
    let stories = (0..2 + world.random.below(4)).map(async |index| {
        let subscriber = Subscriber {
            client: client(index),
            subscriptions: Rc::clone(&subscriptions),
        };
        // Some hosts are slow or failing, which must not cause any subscriber to miss a delivery attempt.
        let (status, after_ms) = *world.random.pick(&[(200, 0), (200, 0), (200, 700), (503, 0)]);
        world
            .receivers
            .set_response(&webhook_url(index), status, after_ms);
        match world.random.below(3) {
            0 => subscriber.keep_subscribing().await,
            1 => subscriber.subscribe_and_leave().await,
            _ => subscriber.change_url().await,
        }
    });
    join(
        join_all(stories),
        join_all(publishers.iter().map(|client| publish(client, &plan))),
    )
    .await;
    while world.are_faults_on() {
        world.sleep_ms(1_000).await;
    }
    // A clock that was running ahead may have scheduled work up to twenty minutes in the future.
    for _ in 0..2 {
        world.sleep_ms(QUIET_MS).await;
        world.skip_ns(HOUR_NS);
    }
    world.sleep_ms(QUIET_MS).await;
    let mut violations = Vec::new();
    for destination in DESTINATIONS {
        let log = read_log(&publishers[0], destination).await;
        violations.extend(check(world, destination, &log, &subscriptions.borrow()));
    }
    violations
}

fn check(
    world: &World,
    destination: Destination,
    log: &[EnvelopeMeta],
    subscriptions: &[TrackedSubscription],
) -> Vec<Violation> {
    let mut violations = Vec::new();
    for subscriber in BTreeSet::from_iter(subscriptions.iter().map(|promise| promise.subscriber)) {
        let arrivals = world.receivers.arrivals(&webhook_url(subscriber));
        let attempted = BTreeSet::from_iter(arrivals.iter().filter_map(ReceivedRequest::sequence_id));
        let promise = subscriptions
            .iter()
            .find(|promise| (promise.subscriber, promise.destination) == (subscriber, destination));
        for meta in log {
            let id = meta_id(meta);
            let promise = promise.filter(|promise| promise.include_commits || !meta.is_commit_or_proposal);
            let may = promise.is_some_and(|promise| id > promise.head_before);
            let must = promise
                .and_then(|promise| promise.head_after)
                .is_some_and(|head| id > head);
            let (checker, text) = match attempted.contains(&id) {
                false if must => ("every push is attempted", "had no attempt for"),
                true if !may => ("no other push is sent", "had not subscribed to"),
                _ => continue,
            };
            violations.push(Violation {
                checker,
                text: format!("subscriber {subscriber} {text} envelope {id}"),
                ids: vec![id],
            });
        }
    }
    violations
}

pub(super) fn run(seed: u64, options: &Options) -> Outcome {
    let random = Random::new(seed);
    let mut configuration = Configuration {
        shard_count: options.shards.unwrap_or(*random.pick(&[1, 2, 4])),
        ..Configuration::default()
    };
    configuration.push.webhook_domains = "*.example.org".parse().expect("a domain");
    configuration.push.max_attempts = *random.pick(&[1, 1, 3]);
    let rates = Rates::generate(&options.faults, LIKELY, &random);
    let world = World::new(configuration, rates, random, options.bug);
    let edges: Rc<Vec<Edge>> = Rc::new((0..3).map(|_| Edge::new(&world)).collect());
    let history = Rc::new(RefCell::new(History::default()));
    let first = Client {
        world: Rc::clone(&world),
        edges: Rc::clone(&edges),
        history: Rc::clone(&history),
        index: 0,
    };
    let executor = &world.executor;
    let verdict = Rc::new(Cell::new(None));
    let is_over = Rc::new(Cell::new(false));
    let slot = Rc::clone(&verdict);
    let over = Rc::clone(&is_over);
    executor.spawn(chaos::run(Rc::clone(&world), Rc::clone(&edges)));
    executor.spawn(async move {
        slot.set(Some(
            run_scenario(|index| Client {
                index,
                ..first.clone()
            })
            .await,
        ));
        over.set(true);
    });
    executor.run(&world.random, FAULTS_MS * MILLI_NS, STEPS_MAX, || false);
    stop_faults(&world, &edges);
    executor.run(&world.random, SEED_MS_MAX * MILLI_NS, STEPS_MAX, || is_over.get());
    world.clear();
    let mut history = history.take();
    history.notes = world.take_notes();
    let unended = Violation {
        checker: "ends",
        text: "the clients do not end".to_owned(),
        ids: Vec::new(),
    };
    Outcome {
        setup: format!("{:>2} shards", world.configuration().shard_count),
        counts: vec![
            (
                "push attempts".to_owned(),
                world.receivers.arrivals("").len() as u64,
            ),
            ("steps".to_owned(), executor.steps()),
        ],
        violations: verdict.take().unwrap_or_else(|| vec![unended]),
        history: Some(Box::new(history)),
    }
}
