//! Checks that a reshard gives each shard exactly its share of the rows. Many misplaced rows are invisible to
//! clients, so these checks read the disks directly.

use conclave_sql::Row;
use conclave_topiclog::{messages::routing::ShardRouting, platform::ObjectName};
use serde_json::Value;

use super::world::World;

/// One query for each table that is split between shards. The first column is the key that determines a row's
/// shard.
const SPLIT: [&str; 5] = [
    "SELECT topic, envelope.* FROM envelope LEFT JOIN topic ON id = topic_id ORDER BY seq",
    "SELECT topic, id FROM topic ORDER BY id",
    "SELECT * FROM claim ORDER BY key",
    "SELECT * FROM association ORDER BY key, inbox",
    "SELECT * FROM push_topic ORDER BY topic",
];

/// One query for each table that is copied in full to every child shard.
const SHARED: [&str; 4] = [
    "SELECT id, volume, name, bytes, is_used, first_seq, last_seq FROM segment ORDER BY id",
    "SELECT * FROM archive",
    "SELECT * FROM retention",
    "SELECT * FROM latest_time",
];

/// Compares every child shard with its parent. Does nothing if shard 0 has already switched to the new shard
/// count or abandoned the reshard.
///
/// # Panics
/// Panics if a child is missing a row from its share or has a row outside its share.
pub(super) fn check_before_switch(world: &World, plan: &Value) {
    let read = |shard, statement| world.object(ObjectName::Shard(shard)).disk.read(statement);
    let job = read(0, "SELECT job FROM maintenance")[0].blob(0).expect("bytes");
    let job: Value = serde_json::from_slice(&job).expect("a job");
    if job["id"] != plan["id"] || job["phase"]["Resharding"]["stage"] != "Sent" {
        return;
    }
    let [from, to] = ["from", "to"].map(|name| plan[name].as_u64().expect("a count") as u32);
    let routing = ShardRouting::initial(to);
    for child in from..to {
        for statement in SPLIT.into_iter().chain(SHARED) {
            let mut share = read(child % from, statement);
            share.retain(|row| SHARED.contains(&statement) || shard_for_row(row, &routing) == child);
            assert!(
                read(child, statement) == share,
                "shard {child} of {to} differs from its parent in: {statement}"
            );
        }
    }
}

/// Returns a description of each shard that stores rows that belong to another shard when there are
/// `shard_count` shards.
pub(super) fn find_misplaced_rows(world: &World, shard_count: u32) -> Vec<String> {
    let keys = "SELECT topic FROM topic UNION ALL SELECT key FROM claim UNION ALL SELECT key FROM association \
         UNION ALL SELECT topic FROM push_topic";
    let orphans = "SELECT seq FROM envelope WHERE topic_id NOT IN (SELECT id FROM topic)";
    let routing = ShardRouting::initial(shard_count);
    let mut flaws = Vec::new();
    for shard in 0..shard_count {
        let disk = &world.object(ObjectName::Shard(shard)).disk;
        let is_foreign = |row: &Row| shard_for_row(row, &routing) != shard;
        if disk.read(keys).iter().any(is_foreign) || !disk.read(orphans).is_empty() {
            flaws.push(format!(
                "shard {shard} of {shard_count} has rows of another shard"
            ));
        }
    }
    flaws
}

fn shard_for_row(row: &Row, routing: &ShardRouting) -> u32 {
    routing.shard_for(&row.blob(0).expect("a key"))
}
