//! Makes bodies move while the clients work, and checks that the archive ends with exactly the bytes that it
//! needs.
//!
//! The usual checkers notice a lost or wrong body. No client can notice a forgotten one, so this check reads
//! the disks.

use std::{collections::BTreeMap, rc::Rc};

use conclave_sql::Row;
use conclave_topiclog::{archive::ArchiveSettings, platform::ObjectName};

use super::{
    chaos,
    client::Client,
    simulation::{QUIET_MS, stop_faults},
    world::{MILLI_NS, World},
};
use crate::random::Random;

/// Longer than an unused segment is kept.
const SKIP_NS: u64 = 3 * 24 * 60 * 60 * 1_000 * MILLI_NS;
/// The virtual time that the shards get after each skip, and how often.
const WORK_MS: u64 = 5_000;
const ROUNDS: usize = 12;

const NEEDED: &str = "SELECT coalesce(name, 'an unlisted segment'), sum(archived_bytes) FROM envelope \
     LEFT JOIN segment ON id = envelope.segment AND is_used WHERE envelope.segment IS NOT NULL GROUP BY name";

/// Whether bodies move in this seed.
pub(super) fn is_simulated(seed: u64) -> bool {
    seed % 4 == 3
}

/// Settings under which every body moves after a second, in small segments and small volumes.
pub(super) fn random_settings(random: &Random) -> ArchiveSettings {
    ArchiveSettings {
        after_seconds: 1,
        body_bytes_min: 1,
        segment_bytes: random.between(200, 1_500),
        // One page more than an empty volume has.
        volume_bytes: 7 * 4_096,
        ..ArchiveSettings::default()
    }
}

/// Binds the bucket at once, later or never.
pub(super) async fn bind_bucket(world: Rc<World>) {
    if let Some(wait_ms) = *world.random.pick(&[Some(0), Some(4_000), None]) {
        world.sleep_ms(wait_ms).await;
        world.add_note("the bucket is bound");
        world.bucket.is_bound.set(true);
    }
}

/// Lets the shards delete their unused segments under faults.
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

/// Lets days pass without faults, and records what is still wrong with the archive.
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

/// Describes how the archive differs from one at rest, in which every body has moved and no other byte is
/// stored.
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
