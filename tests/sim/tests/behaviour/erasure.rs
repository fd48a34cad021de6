//! Tests that erasing a user also removes their data outside the Registry.

use conclave_limits::{Caller, CallerId, LoginStatus};
use conclave_proto::xmtp::backend::v1::{PublishRequest, publish_service::Publish};
use conclave_topiclog::{CallContext, platform::ObjectName};
use serde_json::json;

use super::{
    client::*,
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
