//! An operator who reshards twice while the clients work, and sometimes gives up or runs the command in two places. In half of the
//! reshards, the command is never run again once shard 0 has switched.
//!
//! The usual checkers notice a lost, repeated or reordered envelope. No client can notice a row that stays on the wrong shard, so
//! `flaws` reads the disks.

use std::rc::Rc;

use conclave_topiclog::{command::Command, platform::ObjectName, routing::Routing};
use serde_json::Value;

use super::{edge::Edge, world::World};

/// The shard counts that a seed may start with. Each can grow fourfold twice.
pub(super) const FIRST_COUNTS: [u32; 4] = [1, 1, 2, 3];

/// Runs until both reshards are done, and returns the last count.
pub(super) async fn run(world: Rc<World>, edges: Rc<Vec<Edge>>) -> u32 {
    let mut count = world.configuration().shard_count;
    for _ in 0..2 {
        world.sleep_ms(world.random.between(200, 6_000)).await;
        count *= *world.random.pick(&[2, 2, 4]);
        let reshard = Command::Reshard {
            shards: count,
            id: None,
        };
        world.note(format!("the operator reshards to {count}"));
        let dies = world.random.chance(500);
        while send(&world, &edges, reshard.clone()).await["stage"] != "done" {
            if dies && send(&world, &edges, Command::Status).await["shards"] == count {
                world.note("the operator's command dies");
                wait_for_end(&world, &edges).await;
                break;
            }
            if world.are_faults_on() && world.random.chance(200) {
                let command = world
                    .random
                    .pick(&[Command::AbortReshard, reshard.clone()])
                    .clone();
                let (other, edges) = (Rc::clone(&world), Rc::clone(&edges));
                world
                    .executor
                    .spawn(async move { drop(send(&other, &edges, command).await) });
            }
            world.sleep_ms(world.random.between(0, 300)).await;
        }
    }
    count
}

/// Only watches. The simulation fails if this never returns.
async fn wait_for_end(world: &Rc<World>, edges: &[Edge]) {
    let is_out = |object: &Value| object["name"] == "shard-0" && object["state"] == "serving";
    loop {
        world.sleep_ms(2_000).await;
        if !world.are_faults_on() {
            // A simulated alarm misses a forward jump of the clock, and could otherwise be late by all of it.
            world.object(ObjectName::Shard(0)).hear_of_skipped_time(world);
        }
        let status = send(world, edges, Command::Status).await;
        if status["objects"]
            .as_array()
            .is_some_and(|objects| objects.iter().any(is_out))
        {
            return;
        }
    }
}

/// Returns the answer, or null after any failure.
async fn send(world: &World, edges: &[Edge], command: Command) -> Value {
    let (cancellation, backend) = world.random.pick(edges).current();
    let Some(answer) = cancellation.run_until_cancelled(backend.operate(&command)).await else {
        return Value::Null;
    };
    world.note(format!(
        "{command:?}: {:?}",
        answer.as_ref().map(|body| body.fields.to_string())
    ));
    answer.map_or(Value::Null, |body| body.fields)
}

/// Describes the rows that a shard has although `shard_count` gives them to another.
pub(super) fn flaws(world: &World, shard_count: u32) -> Vec<String> {
    let keys = "SELECT topic FROM topic UNION ALL SELECT key FROM claim UNION ALL SELECT key FROM association \
         UNION ALL SELECT topic FROM push_topic";
    let orphans = "SELECT seq FROM envelope WHERE topic_id NOT IN (SELECT id FROM topic)";
    let (routing, mut flaws) = (Routing::initial(shard_count), Vec::new());
    for shard in 0..shard_count {
        let disk = &world.object(ObjectName::Shard(shard)).disk;
        let is_foreign = |row: &conclave_sql::Row| routing.shard_of(&row.blob(0).expect("a key")) != shard;
        if disk.read(keys).iter().any(is_foreign) || !disk.read(orphans).is_empty() {
            flaws.push(format!(
                "shard {shard} of {shard_count} has rows of another shard"
            ));
        }
    }
    flaws
}
