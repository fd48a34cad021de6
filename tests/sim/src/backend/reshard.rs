//! Simulates an operator who reshards twice while the clients are running, and who sometimes aborts the
//! reshard or runs the command twice concurrently. In half of the reshards, the operator stops rerunning the
//! command once the pause has started, unless the deployment abandons the reshard.
//!
//! The regular checkers detect lost, duplicated or reordered envelopes, and [`reshard_checks`] checks the
//! disks.

use std::{cell::Cell, rc::Rc};

use conclave_topiclog::{messages::command::OperatorCommand, platform::ObjectName};
use futures_util::future::join3;
use serde_json::{Value, json};

use super::{
    client::Client,
    edge::Edge,
    envelopes::Destination,
    reshard_checks,
    workload::{self, Plan},
    world::World,
};

/// The shard counts that a seed may start with.
pub(super) const FIRST_COUNTS: [u32; 4] = [1, 1, 2, 3];
/// The page sizes that a seed may use, in rows. They are small so that a few hundred rows span many pages.
pub(super) const PAGE_ROWS: [u32; 4] = [5, 10, 20, 50];

/// The maximum number of operations for each client that runs during a reshard.
const OPERATIONS_MAX: usize = 60;

/// Performs two reshards. The regular clients may finish earlier, so two extra clients keep writing during
/// each reshard.
pub(super) async fn run(client: Client, plan: Rc<Plan>) {
    let world = &client.world;
    let mut count = world.configuration().shard_count;
    for _ in 0..2 {
        world.sleep_ms(world.random.between(200, 3_000)).await;
        count *= if count <= 4 {
            *world.random.pick(&[2, 2, 4])
        } else {
            2
        };
        let is_done = Cell::new(false);
        let operator = async {
            reshard(world, &client.edges, count).await;
            is_done.set(true);
        };
        let writer = async {
            for _ in (0..OPERATIONS_MAX).take_while(|_| !is_done.get()) {
                world.sleep_ms(world.random.between(0, 1_500)).await;
                workload::run(client.clone(), Rc::clone(&plan), 1).await;
            }
        };
        join3(operator, writer, delete_and_publish_again(&client, &is_done)).await;
    }
    client
        .history
        .borrow_mut()
        .liveness_failures
        .extend(reshard_checks::find_misplaced_rows(world, count));
}

/// Deletes topics and republishes their envelopes, so that rows disappear and reappear with new ids. Uses
/// separate topics and a separate history, because the checkers expect complete logs.
async fn delete_and_publish_again(client: &Client, is_done: &Cell<bool>) {
    let client = Client {
        history: Rc::default(),
        ..client.clone()
    };
    let world = &client.world;
    let plan = Plan::generate(&client.world.random, None);
    for _ in (0..OPERATIONS_MAX).take_while(|_| !is_done.get()) {
        world.sleep_ms(world.random.between(0, 2_000)).await;
        let group = Destination::Group([world.random.below(3) as u8; 16]);
        if world.random.chance(400) {
            let fields = json!({ "topic": hex::encode(group.topic()) });
            let command = OperatorCommand::parse("delete-topic", &fields.into()).expect("a command");
            send_command(world, &client.edges, command).await;
        }
        let envelopes = (0..world.random.between(1, 5)).map(|number| (group, group.envelope(number, false)));
        let _ = client
            .try_publish(&plan.prepare(&client, envelopes.collect(), None))
            .await;
    }
}

async fn reshard(world: &Rc<World>, edges: &Rc<Vec<Edge>>, shards: u32) {
    let reshard = OperatorCommand::Reshard {
        shards,
        id: None,
        accepts_pause: false,
    };
    world.add_note(format!("the operator reshards to {shards}"));
    let dies = world.random.chance(500);
    loop {
        match send_command(world, edges, reshard.clone()).await["stage"].as_str() {
            Some("done") => return,
            Some(_) => {}
            None => world.reshard_faults.after_failure(world),
        }
        if dies
            && matches!(
                first_shard_state(world, edges).await.as_str(),
                Some("paused" | "pruning")
            )
        {
            world.add_note("the operator's command dies");
            wait_for_end(world, edges).await;
        } else if world.are_faults_on() && world.random.chance(200) {
            let command = match world.random.chance(200) {
                true => OperatorCommand::AbortReshard,
                false => reshard.clone(),
            };
            let other = Rc::clone(world);
            let edges = Rc::clone(edges);
            world
                .executor
                .spawn(async move { drop(send_command(&other, &edges, command).await) });
        }
        world.sleep_ms(world.random.between(0, 300)).await;
    }
}

/// Returns the state of shard 0, or null if the status command fails.
async fn first_shard_state(world: &World, edges: &[Edge]) -> Value {
    let status = send_command(world, edges, OperatorCommand::Status).await;
    let mut objects = status["objects"].as_array().into_iter().flatten();
    objects
        .find(|object| object["name"] == "shard-0")
        .map_or(Value::Null, |first| first["state"].clone())
}

/// Polls shard 0 until the reshard has finished or been abandoned, without advancing the reshard. The
/// simulation fails if this never returns.
async fn wait_for_end(world: &Rc<World>, edges: &[Edge]) {
    loop {
        world.sleep_ms(2_000).await;
        if !world.are_faults_on() {
            // A simulated alarm does not notice when the clock jumps forward. Without rescheduling, it could
            // be late by the length of the jump.
            world.object(ObjectName::Shard(0)).reschedule_alarm(world);
        }
        // "copying" also ends the wait, because a concurrent command may restart a reshard that the
        // deployment has abandoned.
        if matches!(
            first_shard_state(world, edges).await.as_str(),
            Some("serving" | "copying")
        ) {
            return;
        }
    }
}

/// Sends an operator command through a random Worker and returns the response, or null if the command fails.
async fn send_command(world: &World, edges: &[Edge], command: OperatorCommand) -> Value {
    let (cancellation, backend) = world.random.pick(edges).current();
    let Some(response) = cancellation
        .run_until_cancelled(backend.run_command(&command))
        .await
    else {
        return Value::Null;
    };
    world.add_note(format!(
        "{command:?}: {:?}",
        response.as_ref().map(|body| body.fields.to_string())
    ));
    response.map_or(Value::Null, |body| body.fields)
}
