//! Tests that erasing a user also removes their data outside the Registry.

use conclave_grpc_web::Code;
use conclave_limits::{Caller, CallerId, LoginStatus};
use conclave_proto::xmtp::backend::v1::{PublishRequest, publish_service::Publish};
use conclave_topiclog::{CallContext, platform::ObjectName};
use serde_json::{Value, json};

use super::{
    archive::DAY_MS,
    client::*,
    files::{File, world_with_files},
    recipients::with_webhooks,
    world::{CallFate, World},
};

#[test]
fn retried_erasure_removes_only_that_users_usage_upload_tickets_and_push_recipients() {
    let mut configuration = with_webhooks(2);
    configuration.files.is_enabled = true;
    configuration.files.base_url = "https://talk.example/files".parse().ok();
    // Use a small budget so that every publish writes a usage row.
    configuration.budgets.all.envelopes = 100;
    let world = World::with_configuration(configuration);
    let recipients = [(1, "dana"), (2, "erin")].map(|(number, user)| {
        let login = LoginStatus::User(user.parse().expect("an id"));
        let caller = Caller::with_account(CallerId::api_key("app"), None).with_login(login);
        let context = || CallContext::for_caller(caller.clone());
        let envelopes = Vec::from_iter((0..8).map(|n| message(&group(n), user)));
        world
            .run(call::<Publish>(
                &world.client(),
                &PublishRequest { envelopes },
                context(),
            ))
            .expect("published");
        world.create_upload_as(context(), &[1; 32], 1).expect("created");
        let mut recipient = world.recipient(number);
        recipient.caller = caller;
        recipient.with_subscription(&group_topic(&group(9)))
    });
    let payers = || {
        [
            (ObjectName::Shard(0), "caller FROM usage"),
            (ObjectName::Shard(1), "caller FROM usage"),
            (ObjectName::Files, "caller FROM usage"),
            (ObjectName::Files, "payer FROM ticket"),
        ]
        .map(|(object, column)| {
            let rows = world.run_sql(object, &format!("SELECT DISTINCT {column} ORDER BY 1"));
            Vec::from_iter(rows.iter().map(|row| row.text(0).expect("a text"))).join(" ")
        })
    };
    assert_eq!(payers(), ["user:dana user:erin"; 4]);

    let erase = || world.run_command("erase-user", &json!({ "user": "dana", "listed": 0 }));
    world.on_call(|object, _| match object {
        ObjectName::Shard(1) => CallFate::LoseRequest,
        _ => CallFate::Respond,
    });
    assert!(erase().is_err());
    world.on_call(|_, _| CallFate::Respond);
    erase().expect("erased");
    assert_eq!(payers(), ["user:erin"; 4]);
    assert_eq!(
        recipients.map(|recipient| recipient.update(vec![], &[]).is_ok()),
        [false, true]
    );
}

/// Requests an upload of `file` as `user`, and returns its ticket.
fn ticket_as(world: &World, user: &str, file: &File) -> String {
    let login = LoginStatus::User(user.parse().expect("an id"));
    let caller = Caller::with_account(CallerId::api_key("app"), None).with_login(login);
    let created = world.create_upload_as(CallContext::for_caller(caller), &file.digest.0, file.bytes.len());
    created.expect("created").headers.remove(0).value
}

fn put(world: &World, ticket: &str, file: &File) -> bool {
    world.put(file.head(ticket), file.bytes.clone()).is_ok()
}

fn uploads_of(world: &World, user: &str) -> Value {
    let listed = world.run_command("uploads", &json!({ "user": user }));
    listed.expect("a list")["files"].take()
}

/// Repeats `delete-erased` until it is done, and returns the number of calls.
fn delete_erased(world: &World, erased: &Value) -> usize {
    let is_done = |_: &usize| world.run_command("delete-erased", erased).expect("a step")["isDone"] == true;
    (1..10).find(is_done).expect("an end")
}

#[test]
fn a_file_belongs_to_the_user_who_stored_it_and_not_to_one_who_uploads_it_again() {
    let world = world_with_files(false, |_| {});
    let file = File::new(1, 10);
    assert!(put(&world, &ticket_as(&world, "dana", &file), &file));
    assert!(!put(&world, &ticket_as(&world, "erin", &file), &file));
    world.upload("program", &File::new(2, 10)).expect("uploaded");
    assert_eq!(uploads_of(&world, "dana"), json!([file.digest.to_string()]));
    assert_eq!(uploads_of(&world, "erin"), json!([]));
}

#[test]
fn erasure_cancels_the_upload_tickets_of_a_user_whom_nobody_charges() {
    let mut configuration = with_webhooks(1);
    configuration.files.is_enabled = true;
    configuration.files.base_url = "https://talk.example/files".parse().ok();
    configuration.limit_scale.is_enabled = false;
    let world = World::with_configuration(configuration);
    let file = File::new(1, 10);
    let tickets = ["dana", "erin"].map(|user| ticket_as(&world, user, &file));
    let erased = world.run_command("erase-user", &json!({ "user": "dana", "listed": 0 }));
    erased.expect("erased");
    assert_eq!(tickets.map(|ticket| put(&world, &ticket, &file)), [false, true]);
}

#[test]
fn a_file_stored_before_uploaders_were_recorded_is_still_served_and_belongs_to_nobody() {
    let world = world_with_files(false, |_| {});
    let [old, new] = [1, 2].map(|seed| File::new(seed, 10));
    assert!(put(&world, &ticket_as(&world, "dana", &old), &old));
    for statement in [
        "DROP INDEX file_by_uploader",
        "ALTER TABLE file DROP COLUMN uploader",
        "ALTER TABLE ticket DROP COLUMN uploader",
        "DELETE FROM migration WHERE version > 5",
    ] {
        world.run_sql(ObjectName::Files, statement);
    }
    assert!(put(&world, &ticket_as(&world, "dana", &new), &new));
    assert!(world.is_served(&old));
    assert_eq!(uploads_of(&world, "dana"), json!([new.digest.to_string()]));
}

#[test]
fn delete_erased_empties_the_listed_topics_on_every_shard_in_bounded_steps() {
    let world = World::new(2);
    let erased = [0, 1].map(|shard| group_on_shard(&world, shard, 0));
    let other = group_on_shard(&world, 0, 1);
    let kept = world.publish_text(&other, "kept");
    for (group, count) in [(0, 100), (0, 50), (1, 1)] {
        let envelopes = (0..count).map(|n| message(&erased[group], &format!("{count} {n}")));
        world.publish(envelopes.collect()).expect("published");
    }
    let topics = erased.each_ref().map(group_topic);
    assert_eq!(
        delete_erased(&world, &json!({ "topics": topics.each_ref().map(hex::encode) })),
        2
    );
    assert!(topics.iter().all(|topic| world.read_all(topic).is_empty()));
    assert_eq!(stored_ids(&world.read_all(&group_topic(&other))), [kept]);
}

#[test]
fn an_erased_conversation_rejects_new_envelopes_but_an_erased_invitation_topic_accepts_them() {
    let world = World::new(2);
    let [erased, other] = [0, 1].map(|shard| group_on_shard(&world, shard, 0));
    world.publish_text(&erased, "before");
    world
        .publish(vec![welcome([7; 32], "before")])
        .expect("published");
    let topics = [
        hex::encode(group_topic(&erased)),
        format!("01{}", hex::encode([7; 32])),
    ];
    delete_erased(&world, &json!({ "topics": topics }));
    // The second publish spans both shards.
    for groups in [&[&erased][..], &[&erased, &other]] {
        let envelopes = groups.iter().map(|group| message(group, "late"));
        assert_eq!(
            world.publish(envelopes.collect()).expect_err("closed").code,
            Code::PermissionDenied
        );
    }
    assert!(
        [erased, other]
            .iter()
            .all(|group| world.read_all(&group_topic(group)).is_empty())
    );
    world.publish(vec![welcome([7; 32], "late")]).expect("published");
}

#[test]
fn erased_data_is_deleted_from_a_restored_backup_before_it_is_served() {
    let world = world_with_files(true, |_| {});
    let [erased, kept] = [1, 2].map(|seed| File::new(seed, 10));
    for (number, file) in [(1, &erased), (2, &kept)] {
        world.upload("app", file).expect("uploaded");
        world.publish_text(&group(number), "text");
    }
    let backup = world.back_up();
    let restore = world
        .run_command("restore-begin", &backup.manifest)
        .expect("begun");
    let batch =
        json!({ "topics": [hex::encode(group_topic(&group(1)))], "files": [erased.digest.to_string()] });
    assert!(
        world.run_command("delete-erased", &batch).is_err(),
        "no pages have arrived"
    );
    for page in &backup.pages {
        world.send_page(&restore, page).expect("a page");
    }
    delete_erased(&world, &batch);
    assert!(world.publish(vec![message(&group(3), "too early")]).is_err());
    world.run_command("restore-finish", &restore).expect("finished");
    assert_eq!(
        [1, 2].map(|number| world.read_all(&group_topic(&group(number))).len()),
        [0, 1]
    );
    assert_eq!([&erased, &kept].map(|file| world.is_served(file)), [false, true]);
    world.advance_ms(5 * DAY_MS);
    assert_eq!(world.piece_bytes(), kept.bytes.len());
}
