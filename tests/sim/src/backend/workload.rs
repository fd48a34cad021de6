//! Generates the clients' requests: mostly publishes to a few hot topics, including many duplicates, mixed
//! with every kind of read.

use std::{cell::RefCell, rc::Rc};

use bytes::Bytes;
use conclave_proto::xmtp::backend::v1::{ClientEnvelope, PublishRequest};
use futures_util::future::join;

use super::{
    client::{Client, PreparedPublish, envelope_hash},
    envelopes::{Destination, envelope_epoch},
    history::Publish,
    identity_races,
};
use crate::random::Random;

/// The number of inboxes and handles that clients compete for. Both are small, so that conflicts are likely.
const INBOXES: usize = 3;
const HANDLES: usize = 2;

/// The topics and publishes that all clients of a simulation share.
pub(super) struct Plan {
    pub(super) destinations: Vec<Destination>,
    /// The inboxes that clients compete for in [`super::identity_races`].
    pub(super) inboxes: Vec<Destination>,
    pub(super) handles: Vec<Bytes>,
    prepared: RefCell<Vec<PreparedPublish>>,
    next_number: std::cell::Cell<u64>,
    /// The number of envelopes that makes a publish response too large, if this seed uses a low limit.
    pub(super) too_many: Option<usize>,
    /// Whether the run ends with a phase in which envelopes expire.
    pub(super) is_swept: bool,
}

impl Plan {
    /// Creates a random plan with a few destinations, mostly groups. A third of the groups are signed, as in
    /// the newest edition of XMTP's wire format.
    pub(super) fn generate(random: &Random, too_many: Option<usize>) -> Self {
        let count = random.between(2, 7);
        let destination = |_| {
            let mut bytes = [0; 32];
            random.fill(&mut bytes);
            let mut group = [0; 16];
            group.copy_from_slice(&bytes[..16]);
            let is_signed = bytes[31].is_multiple_of(3);
            match random.below(6) {
                0 if is_signed => Destination::SealedLog(group),
                0 => Destination::CommitLog(group),
                1 => Destination::Installation(bytes),
                _ if is_signed => Destination::SignedGroup(group),
                _ => Destination::Group(group),
            }
        };
        let inbox = || {
            let mut bytes = [0; 32];
            random.fill(&mut bytes);
            Destination::Inbox(bytes)
        };
        Self {
            destinations: (0..count).map(destination).collect(),
            inboxes: (0..INBOXES).map(|_| inbox()).collect(),
            handles: (0..HANDLES)
                .map(|_| Bytes::copy_from_slice(&random.next().to_be_bytes()))
                .collect(),
            prepared: RefCell::default(),
            next_number: std::cell::Cell::new(1),
            too_many,
            is_swept: random.chance(250),
        }
    }

    /// Returns the topics that all clients publish to.
    pub(super) fn topics(&self) -> Vec<Bytes> {
        self.destinations
            .iter()
            .map(|destination| destination.topic())
            .collect()
    }

    /// Returns all topics, including those of the inboxes.
    pub(super) fn all_topics(&self) -> Vec<Bytes> {
        let destinations = self.destinations.iter().chain(&self.inboxes);
        destinations.map(|destination| destination.topic()).collect()
    }

    /// Creates a unique envelope for `destination`.
    pub(super) fn envelope(
        &self,
        destination: Destination,
        is_commit: bool,
    ) -> (Destination, ClientEnvelope) {
        let number = self.next_number.replace(self.next_number.get() + 1);
        (destination, destination.envelope(number, is_commit))
    }

    /// Builds a publish request for `envelopes` and records it in the history.
    pub(super) fn prepare(
        &self,
        client: &Client,
        envelopes: Vec<(Destination, ClientEnvelope)>,
        expected_router_instance: Option<String>,
    ) -> PreparedPublish {
        let keys: Vec<_> = envelopes
            .iter()
            .map(|(destination, envelope)| (destination.topic(), envelope_hash(envelope)))
            .collect();
        let number = {
            let mut history = client.history.borrow_mut();
            let epochs = envelopes.iter().map(|(_, envelope)| envelope_epoch(envelope));
            history.epochs.extend(keys.iter().cloned().zip(epochs));
            history.publishes.push(Publish {
                keys,
                is_misdirected: expected_router_instance.is_some(),
                conditions: Vec::new(),
            });
            history.publishes.len() - 1
        };
        let prepared = PreparedPublish {
            number,
            request: PublishRequest {
                envelopes: envelopes.into_iter().map(|(_, envelope)| envelope).collect(),
            },
            expected_router_instance,
        };
        self.prepared.borrow_mut().push(prepared.clone());
        prepared
    }
}

/// Runs one client's random operations.
pub(super) async fn run(client: Client, plan: Rc<Plan>, operations: usize) {
    for _ in 0..operations {
        let random = &client.world.random;
        if random.chance(700) {
            let pause_ms = random.between(0, 120);
            client.world.sleep_ms(pause_ms).await;
        }
        match random.below(24) {
            0..=3 => publish_one(&client, &plan).await,
            4 | 5 => publish_batch(&client, &plan).await,
            6..=8 => publish_spanning(&client, &plan).await,
            9 | 10 => publish_twice_at_once(&client, &plan).await,
            11 | 12 => publish_again(&client, &plan).await,
            13 => publish_mixed(&client, &plan).await,
            14 => publish_misdirected(&client, &plan).await,
            15 => publish_too_long(&client, &plan).await,
            16 => client.query_newest(plan.topics()).await,
            17 => drop(client.status().await),
            18..=21 => identity_races::run(&client, &plan).await,
            _ => read(&client, &plan).await,
        }
    }
}

/// Runs a client that only publishes. It starts with a burst, so that streams have history to catch up on.
pub(super) async fn run_publisher(client: Client, plan: Rc<Plan>, operations: usize) {
    for operation in 0..operations {
        let random = &client.world.random;
        if operation > operations / 3 {
            let pause_ms = random.between(0, 700);
            client.world.sleep_ms(pause_ms).await;
        }
        match random.below(8) {
            0..=2 => publish_one(&client, &plan).await,
            3..=5 => publish_batch(&client, &plan).await,
            6 => publish_spanning(&client, &plan).await,
            _ => publish_again(&client, &plan).await,
        }
    }
}

/// Repeatedly reads the boundary, then queries the envelopes since the previous boundary.
pub(super) async fn watch_boundary(client: Client, plan: Rc<Plan>) {
    let mut last = 0;
    while client.world.are_faults_on() {
        let pause_ms = client.world.random.between(1, 300);
        client.world.sleep_ms(pause_ms).await;
        let Ok((Some(boundary), _)) = client.status().await else {
            continue;
        };
        let positions: Vec<_> = plan.all_topics().into_iter().map(|topic| (topic, last)).collect();
        let limit = if plan.too_many.is_none() { 500 } else { 7 };
        if client.query(&positions, limit).await.is_ok() {
            last = boundary;
        }
    }
}

/// Picks a random destination, with a bias towards the first so that it becomes a hot topic.
fn pick_destination(client: &Client, plan: &Plan) -> Destination {
    let random = &client.world.random;
    if random.chance(500) {
        plan.destinations[0]
    } else {
        *random.pick(&plan.destinations)
    }
}

fn random_is_commit(client: &Client) -> bool {
    client.world.random.chance(200)
}

async fn publish_one(client: &Client, plan: &Plan) {
    let envelope = plan.envelope(pick_destination(client, plan), random_is_commit(client));
    let prepared = plan.prepare(client, vec![envelope], None);
    let _ = client.publish(&prepared).await;
}

/// Publishes several envelopes to one topic, sometimes with a duplicate.
async fn publish_batch(client: &Client, plan: &Plan) {
    let destination = pick_destination(client, plan);
    let count = client.world.random.between(2, 6);
    let mut envelopes: Vec<_> = (0..count)
        .map(|_| plan.envelope(destination, random_is_commit(client)))
        .collect();
    if client.world.random.chance(300) {
        let copy = envelopes[0].clone();
        envelopes.push(copy);
    }
    let prepared = plan.prepare(client, envelopes, None);
    let _ = client.publish(&prepared).await;
}

/// Publishes a commit together with envelopes for other topics. Sometimes also publishes one of these
/// envelopes in a separate, concurrent request.
async fn publish_spanning(client: &Client, plan: &Plan) {
    let mut envelopes = vec![plan.envelope(plan.destinations[0], true)];
    for destination in &plan.destinations[1..] {
        if client.world.random.chance(600) {
            envelopes.push(plan.envelope(*destination, false));
        }
    }
    let part = client.world.random.pick(&envelopes).clone();
    let prepared = plan.prepare(client, envelopes, None);
    if client.world.random.chance(300) {
        let part = plan.prepare(client, vec![part], None);
        let _ = join(client.publish(&prepared), client.publish(&part)).await;
    } else {
        let _ = client.publish(&prepared).await;
    }
}

/// Sends the same publish twice, concurrently.
async fn publish_twice_at_once(client: &Client, plan: &Plan) {
    let mut envelopes = vec![plan.envelope(pick_destination(client, plan), false)];
    if client.world.random.chance(500) {
        envelopes.push(plan.envelope(pick_destination(client, plan), false));
    }
    let prepared = plan.prepare(client, envelopes, None);
    let _ = join(client.publish(&prepared), client.publish(&prepared)).await;
}

/// Resends an earlier publish from any client. The original request may still be in flight.
async fn publish_again(client: &Client, plan: &Plan) {
    let earlier = {
        let all = plan.prepared.borrow();
        let allowed: Vec<&PreparedPublish> = all
            .iter()
            .filter(|prepared| is_repeatable(plan, prepared))
            .collect();
        match allowed.is_empty() {
            true => return,
            false => (*client.world.random.pick(&allowed)).clone(),
        }
    };
    let _ = client.publish(&earlier).await;
}

/// Returns whether a publish may be resent. This excludes misdirected publishes, which store nothing, and
/// oversized ones, which must not be resent.
fn is_repeatable(plan: &Plan, prepared: &PreparedPublish) -> bool {
    prepared.expected_router_instance.is_none()
        && plan
            .too_many
            .is_none_or(|too_many| prepared.request.envelopes.len() < too_many)
}

/// Publishes a new envelope together with one from an earlier publish.
async fn publish_mixed(client: &Client, plan: &Plan) {
    let fresh = plan.envelope(pick_destination(client, plan), false);
    let earlier = {
        let all = plan.prepared.borrow();
        let allowed: Vec<&PreparedPublish> = all
            .iter()
            .filter(|prepared| is_repeatable(plan, prepared))
            .collect();
        if allowed.is_empty() {
            return;
        }
        let chosen = client.world.random.pick(&allowed);
        let index = client.world.random.below(chosen.request.envelopes.len());
        let topic = client.history.borrow().publishes[chosen.number].keys[index]
            .0
            .clone();
        let at = plan.destinations.iter().find(|known| known.topic() == topic);
        at.map(|at| (*at, chosen.request.envelopes[index].clone()))
    };
    let prepared = plan.prepare(client, earlier.into_iter().chain([fresh]).collect(), None);
    let _ = client.publish(&prepared).await;
}

async fn publish_misdirected(client: &Client, plan: &Plan) {
    let envelope = plan.envelope(pick_destination(client, plan), false);
    let prepared = plan.prepare(client, vec![envelope], Some("rti_of_another".to_owned()));
    let _ = client.publish(&prepared).await;
}

async fn publish_too_long(client: &Client, plan: &Plan) {
    let Some(too_many) = plan.too_many else {
        return publish_one(client, plan).await;
    };
    let destination = pick_destination(client, plan);
    let envelopes = (0..too_many).map(|_| plan.envelope(destination, false)).collect();
    let prepared = plan.prepare(client, envelopes, None);
    let _ = client.publish(&prepared).await;
}

/// Reads a random subset of the topics: either one page from random positions, or everything from the start.
async fn read(client: &Client, plan: &Plan) {
    let random = &client.world.random;
    let mut positions: Vec<(Bytes, u64)> = plan
        .topics()
        .into_iter()
        .filter(|_| random.chance(600))
        .map(|topic| (topic, 0))
        .collect();
    if positions.is_empty() {
        positions.push((plan.destinations[0].topic(), 0));
    }
    let limit = match plan.too_many {
        None => u32::try_from(random.between(1, 60)).unwrap_or(1),
        Some(_) => u32::try_from(random.between(1, 7)).unwrap_or(1),
    };
    if random.chance(500) {
        for (_, after) in &mut positions {
            *after = random.between(0, 80);
        }
        let _ = client.query(&positions, limit).await;
    } else {
        client.read_to_end(positions, limit).await;
    }
}
