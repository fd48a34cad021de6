//! Simulates expiry: advances the clock past the retention period, lets shards delete expired envelopes while
//! faults are injected, and then publishes again.

use std::{cell::RefCell, rc::Rc};

use bytes::Bytes;
use conclave_proto::xmtp::backend::v1::EnvelopeMeta;

use super::{
    chaos,
    client::Client,
    history::{History, LogsAfterExpiry, meta_id},
    simulation::{QUIET_MS, publish_to_each, read_each_topic, stop_faults},
    workload::Plan,
    world::MILLI_NS,
};

/// The number of days to advance the clock beyond the retention period. This is longer than the time for
/// which a shard keeps expired envelopes.
const DAYS_BEYOND: u64 = 2;
const DAY_NS: u64 = 24 * 60 * 60 * 1_000 * MILLI_NS;
/// The duration of fault injection, in virtual milliseconds.
const FAULTS_MS: u64 = 20_000;

/// Lets shards delete expired envelopes, sometimes concurrently with publishes. Then records the remaining
/// logs and publishes to every topic.
pub(super) async fn run(client: &Client, plan: &Rc<Plan>) {
    let world = &client.world;
    let retention = world.configuration().retention;
    let longest_s = retention.group_message.max(retention.welcome);
    world.start_faults();
    world.skip_ns(longest_s * 1_000 * MILLI_NS + DAYS_BEYOND * DAY_NS);
    world
        .executor
        .spawn(chaos::run(Rc::clone(world), Rc::clone(&client.edges)));
    let ending = Rc::clone(world);
    let edges = Rc::clone(&client.edges);
    world.executor.spawn(async move {
        ending.sleep_ms(FAULTS_MS).await;
        stop_faults(&ending, &edges);
    });
    if world.random.chance(500) {
        publish_to_each(client, plan).await;
    }
    world.sleep_ms(FAULTS_MS + QUIET_MS).await;
    // Keep these reads out of the history, because the checkers compare pages with the complete logs, and
    // expiry has left gaps in these pages.
    let unrecorded = Client {
        history: Rc::new(RefCell::new(History::default())),
        ..client.clone()
    };
    let logs = read_each_topic(&unrecorded, plan).await;
    {
        let mut history = client.history.borrow_mut();
        append_new_envelopes(&mut history, &logs);
        let newest = history.logs.iter();
        history.swept = Some(LogsAfterExpiry {
            newest: newest.map(|(_, whole)| whole.last().map_or(0, meta_id)).collect(),
            at_ns: world.wall_ns(),
            logs,
        });
    }
    publish_to_each(client, plan).await;
    let logs = read_each_topic(&unrecorded, plan).await;
    append_new_envelopes(&mut client.history.borrow_mut(), &logs);
}

/// Appends the new envelopes in `logs` to the history's complete logs.
fn append_new_envelopes(history: &mut History, logs: &[(Bytes, Vec<EnvelopeMeta>)]) {
    for ((_, whole), (_, read)) in history.logs.iter_mut().zip(logs) {
        let last = whole.last().map_or(0, meta_id);
        whole.extend(read.iter().filter(|meta| meta_id(meta) > last).cloned());
    }
}
