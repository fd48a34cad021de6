//! Provides helpers that send operator commands as the CLI does, and tests the commands that measure and
//! delete topics.

use conclave_grpc_web::{Code, Status};
use conclave_topiclog::{
    messages::command::{CommandMessageBody, OperatorCommand},
    platform::ObjectName,
};
use serde_json::{Value, json};

use super::{
    client::*,
    world::{CallFate, World},
};

/// An in-memory backup of a deployment.
pub(crate) struct Backup {
    pub(crate) manifest: Value,
    /// The backup's pages. Each includes a checksum and the name of the object that it came from.
    pub(crate) pages: Vec<CommandMessageBody>,
}

impl World {
    pub(crate) fn command(
        &self,
        command: &'static str,
        request: CommandMessageBody,
    ) -> impl Future<Output = Result<CommandMessageBody, Status>> + use<> {
        let backend = self.client();
        async move {
            backend
                .run_command(&OperatorCommand::parse(command, &request)?)
                .await
        }
    }

    pub(crate) fn run_command(&self, command: &'static str, fields: &Value) -> Result<Value, Status> {
        self.run(self.command(command, fields.clone().into()))
            .map(|body| body.fields)
    }

    pub(crate) fn start_backup(&self) -> Value {
        self.run_command("backup-begin", &Value::Null)
            .expect("a snapshot")
    }

    /// Reads every page of a started backup and then ends the backup. Calls `meanwhile` before reading each
    /// page.
    pub(crate) fn finish_backup(
        &self,
        manifest: Value,
        mut meanwhile: impl FnMut(),
    ) -> Result<Backup, Status> {
        let mut pages = Vec::new();
        for object in manifest["objects"].as_array().expect("objects") {
            let mut request = json!({ "backup": manifest["backup"], "object": object, "cursor": "" });
            while !request["cursor"].is_null() {
                meanwhile();
                let mut page = self.run(self.command("backup-page", request.clone().into()))?;
                request["cursor"] = page.fields["cursor"].take();
                page.fields["object"] = object.clone();
                pages.push(page);
            }
        }
        self.run_command("backup-end", &manifest)?;
        Ok(Backup { manifest, pages })
    }

    pub(crate) fn back_up(&self) -> Backup {
        self.finish_backup(self.start_backup(), || {}).expect("a backup")
    }

    pub(crate) fn send_page(&self, restore: &Value, page: &CommandMessageBody) -> Result<(), Status> {
        let mut page = page.clone();
        page.fields["restore"] = restore["restore"].clone();
        self.run(self.command("restore-page", page)).map(drop)
    }

    pub(crate) fn restore(&self, backup: &Backup) -> Result<(), Status> {
        let restore = self.run_command("restore-begin", &backup.manifest)?;
        backup
            .pages
            .iter()
            .try_for_each(|page| self.send_page(&restore, page))?;
        self.run_command("restore-finish", &restore).map(drop)
    }
}

fn fill(world: &World, group: &GroupId, hundreds: u32) {
    for hundred in 0..hundreds {
        let envelopes = (0..100).map(|n| message(group, &format!("{hundred} {n}")));
        world.publish(envelopes.collect()).expect("published");
    }
}

fn topic_fields(group: &GroupId) -> Value {
    json!({ "topic": hex::encode(group_topic(group)) })
}

#[test]
fn largest_topics_reports_the_full_size_of_a_topic_measured_over_several_calls() {
    let world = World::new(1);
    for (n, hundreds) in [(1, 1), (2, 21), (3, 2)] {
        fill(&world, &group(n), hundreds);
    }
    let mut request = json!({ "object": "shard-0", "limit": 1 });
    request["cursor"] = world.run_command("largest-topics", &request).expect("a step")["cursor"].take();
    assert!(!request["cursor"].is_null());
    let last = world.run_command("largest-topics", &request).expect("a step");
    let sum = world.run_sql(
        ObjectName::Shard(0),
        "SELECT sum(length(body)) FROM envelope WHERE topic_id = 2",
    );
    let expected = json!([{ "topic": topic_fields(&group(2))["topic"], "envelopes": 2_100, "bytes": sum[0].integer(0).ok() }]);
    assert_eq!((&last["topics"], &last["cursor"]), (&expected, &Value::Null));
}

#[test]
fn deleting_a_topic_keeps_other_topics_and_later_envelopes() {
    let world = World::new(1);
    let other = world.publish_text(&group(2), "other");
    fill(&world, &group(1), 2);
    let mut request = topic_fields(&group(1));
    let mut later = Vec::new();
    while later.is_empty() || !request["cursor"].is_null() {
        request["cursor"] = world.run_command("delete-topic", &request).expect("a step")["cursor"].take();
        later.push(world.publish_text(&group(1), &format!("later {}", later.len())));
    }
    assert_eq!(stored_ids(&world.read_all(&group_topic(&group(1)))), later);
    assert_eq!(stored_ids(&world.read_all(&group_topic(&group(2)))), [other]);
}

#[test]
fn deleted_topic_reads_as_empty_and_accepts_an_in_flight_publish() {
    let world = World::new(4);
    let topic = group_topic(&group(1));
    world.publish_text(&group(1), "old");
    world.on_method("allocate", CallFate::HoldResponse);
    let running = world.start(publish(&world.client(), vec![message(&group(1), "new")]));
    world.settle();
    world
        .run_command("delete-topic", &topic_fields(&group(1)))
        .expect("deleted");
    assert_eq!(
        world
            .newest(std::slice::from_ref(&topic), true)
            .expect("an answer")
            .results,
        []
    );
    let mut stream = world.subscribe(vec![topic_query(&topic, 0)]).expect("a stream");
    assert_eq!(world.frames(&mut stream).1, None);
    world.release_responses();
    let (frames, failure) = world.frames(&mut stream);
    assert_eq!((frames.len(), failure), (1, None));
    assert_eq!(
        stored_ids(&world.read_all(&topic)),
        ids(&running.take().expect("an answer").expect("published"))
    );
}

#[test]
fn invalid_operator_command_is_rejected_without_being_forwarded() {
    let world = World::new(4);
    for (command, fields, code) in [
        (
            "delete-topic",
            json!({ "topic": hex::encode([2; 33]) }),
            Code::FailedPrecondition,
        ),
        ("delete-topic", json!({ "topic": "00" }), Code::InvalidArgument),
        ("delete-topic", json!([7]), Code::InvalidArgument),
        (
            "backup-page",
            json!({ "object": "shard-4", "backup": "any", "cursor": "" }),
            Code::InvalidArgument,
        ),
        (
            "restore-start",
            json!({ "object": "shard-0" }),
            Code::Unimplemented,
        ),
    ] {
        assert_eq!(
            world.run_command(command, &fields).map_err(|status| status.code),
            Err(code),
            "{command} {fields}"
        );
    }
    assert_eq!(
        world.total_call_count(),
        world.call_count(ObjectName::Shard(0), "layout")
    );
}

#[test]
fn status_reports_the_other_shards_while_one_is_unreachable() {
    let world = World::new(4);
    world.publish_text(&group_on_shard(&world, 1, 0), &"x".repeat(100_000));
    world.on_call(|to, _| {
        if to == ObjectName::Shard(2) {
            CallFate::LoseRequest
        } else {
            CallFate::Respond
        }
    });
    let status = world.run_command("status", &Value::Null).expect("a status");
    let shard = |number: usize| &status["objects"][1 + number];
    assert!(shard(1)["bytes"].as_u64() > shard(0)["bytes"].as_u64().map(|empty| empty + 90_000));
    assert_eq!([&shard(2)["state"], &shard(3)["state"]], ["failing", "serving"]);
}
