//! Makes the shards archive envelope bodies while the clients are running, and checks that the archive ends
//! up with exactly the bytes that envelopes still refer to.
//!
//! The regular checkers detect a lost or corrupted body. A leaked body is invisible to clients, so this check
//! reads the disks directly.

use std::{collections::BTreeMap, rc::Rc};

use conclave_sql::Row;
use conclave_topiclog::{configuration::ArchiveSettings, platform::ObjectName};

use super::{
    chaos,
    client::Client,
    simulation::{QUIET_MS, stop_faults},
    world::{MILLI_NS, World},
};
use crate::random::Random;

/// How far each time skip advances the clock. This is longer than an unused segment is retained.
const SKIP_NS: u64 = 3 * 24 * 60 * 60 * 1_000 * MILLI_NS;
/// How long the shards are left to run after each time skip, in virtual milliseconds. There are up to
/// `ROUNDS` skips.
const WORK_MS: u64 = 5_000;
const ROUNDS: usize = 12;

const NEEDED: &str = "SELECT coalesce(name, 'an unlisted segment'), sum(archived_bytes) FROM envelope \
     LEFT JOIN segment ON id = envelope.segment AND is_used WHERE envelope.segment IS NOT NULL GROUP BY name";

/// Returns whether this seed simulates archiving.
pub(super) fn is_simulated(seed: u64) -> bool {
    seed % 4 == 3
}

/// Returns settings that archive every body after one second, using small segments and small volumes.
pub(super) fn random_settings(random: &Random) -> ArchiveSettings {
    ArchiveSettings {
        after_seconds: 1,
        body_bytes_min: 1,
        segment_bytes: random.between(200, 1_500),
        // One page more than the size of an empty volume.
        volume_bytes: 7 * 4_096,
        ..ArchiveSettings::default()
    }
}

/// Makes the bucket available to the objects immediately, after a delay or never, chosen at random.
pub(super) async fn bind_bucket(world: Rc<World>) {
    if let Some(wait_ms) = *world.random.pick(&[Some(0), Some(4_000), None]) {
        world.sleep_ms(wait_ms).await;
        world.add_note("the bucket is bound");
        world.bucket.is_bound.set(true);
    }
}

/// Skips ahead so that the shards delete their unused segments while faults are being injected.
pub(super) async fn delete_under_faults(client: &Client) {
    let world = &client.world;
    world.start_faults();
    world.skip_ns(SKIP_NS);
    world
        .executor
        .spawn(chaos::run(Rc::clone(world), Rc::clone(&client.edges)));
    world.sleep_ms(WORK_MS).await;
    stop_faults(world, &client.edges);
    world.sleep_ms(QUIET_MS).await;
}

/// Skips several days at a time, without faults, until the archive is consistent. Records any problems that
/// remain as liveness failures.
pub(super) async fn settle_and_check(client: &Client) {
    for _ in 0..ROUNDS {
        client.world.skip_ns(SKIP_NS);
        client.world.sleep_ms(WORK_MS).await;
        if find_problems(&client.world).is_empty() {
            return;
        }
    }
    client
        .history
        .borrow_mut()
        .liveness_failures
        .extend(find_problems(&client.world));
}

/// Describes how the archive differs from its expected final state, in which every eligible body is archived
/// and no other bytes are stored.
pub(super) fn find_problems(world: &World) -> Vec<String> {
    let waiting = format!(
        "SELECT seq FROM envelope JOIN topic ON id = topic_id WHERE length(body) >= {} AND substr(topic, 1, 1) != x'02' \
         AND (expiry_ns = zeroblob(8) OR expiry_ns > x'{:016x}')",
        world.configuration().archive.body_bytes_min,
        world.wall_ns()
    );
    let size = |row: Row| {
        (
            row.text(0).expect("a name").to_owned(),
            row.unsigned(1).expect("a size"),
        )
    };
    let mut flaws = Vec::new();
    let mut needed = BTreeMap::new();
    let mut stored = BTreeMap::new();
    for object in world.objects() {
        let disk = &object.disk;
        if matches!(object.name, ObjectName::Archive { .. }) && disk.has_table("chunk") {
            stored.extend(
                disk.read("SELECT name, sum(length(data)) FROM chunk GROUP BY name")
                    .into_iter()
                    .map(size),
            );
        }
        if disk.has_table("archive") {
            needed.extend(disk.read(NEEDED).into_iter().map(size));
            if !disk.read(&waiting).is_empty() {
                flaws.push(format!("{} keeps bodies that should have moved", object.name));
            }
            if disk.read("SELECT bytes FROM archive")
                != disk.read("SELECT coalesce(sum(archived_bytes), 0) FROM envelope")
            {
                flaws.push(format!(
                    "{} counts other bytes in its archive than it needs",
                    object.name
                ));
            }
        }
    }
    for (name, data) in world.bucket.folders.borrow().values().flatten() {
        stored.insert(name.clone(), data.len() as u64);
    }
    if let Some(name) = needed
        .keys()
        .chain(stored.keys())
        .find(|name| needed.get(*name) != stored.get(*name))
    {
        flaws.push(format!(
            "the segment {name} has {:?} bytes, and envelopes need {:?}",
            stored.get(name),
            needed.get(name)
        ));
    }
    flaws
}
