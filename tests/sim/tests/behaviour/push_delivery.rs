//! Tests which envelopes trigger a push, how each HTTP response is handled, and the overhead of push for
//! topics that do not use it.

use conclave_crypto::{AgentId, UserId, invitation_topic};
use conclave_limits::{Caller, CallerId, LoginStatus};
use conclave_proto::{
    conclave::push::v1::{GetKeyRequest, web_push_service::GetKey},
    xmtp::backend::v1::{
        ClientEnvelope, GroupMessage, PublishRequest, Subscription, client_envelope::Payload,
        notification_service::UpdateSubscriptions, publish_service::Publish,
    },
};
use conclave_push::dispatcher::WAITING_MAX;
use conclave_topiclog::{CallContext, platform::ObjectName};
use hmac::{Hmac, KeyInit as _, Mac as _};

use super::{
    client::*,
    edition::Edition,
    recipients::*,
    world::{CallFate, World},
};

const SHARD: ObjectName = ObjectName::Shard(0);
const DISPATCHER: ObjectName = ObjectName::Dispatcher;
const KEY: [u8; 42] = [9; 42];
const GROUP: GroupId = [1; 16];
/// The topic of a group whose messages need no signature, so that a test can change their flags.
pub(super) const PLAIN_TOPIC: [u8; 17] = [0, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1];

fn plain_message(content_type: u8, text: &str, change: impl FnOnce(&mut GroupMessage)) -> ClientEnvelope {
    let mut envelope = Edition::Contract.message(&GROUP, content_type, text.as_bytes());
    if let Some(Payload::GroupMessage(message)) = &mut envelope.payload {
        change(message);
    }
    envelope
}

/// Builds a group message whose sender HMAC is computed with `KEY`.
pub(super) fn notice(text: &str) -> ClientEnvelope {
    plain_message(APPLICATION, text, |message| {
        let hmac = Hmac::<sha2::Sha256>::new_from_slice(&KEY).expect("a key");
        message.sender_hmac = hmac
            .chain_update(&message.data)
            .finalize()
            .into_bytes()
            .to_vec()
            .into();
    })
}

fn counts(world: &World) -> Vec<(String, u64)> {
    let backend = world.client();
    world.run(async move { backend.push_counts().await })
}

fn count(world: &World, name: &str) -> u64 {
    counts(world)
        .iter()
        .find(|(known, _)| known == name)
        .map_or(0, |(_, count)| *count)
}

// PUSH-216, PUSH-219, PUSH-230
#[test]
fn subscriber_receives_new_eligible_envelopes_except_those_it_sent() {
    for shards in [1, 4] {
        let world = World::with_configuration(with_webhooks(shards));
        world.publish(vec![notice("before")]).expect("published");
        let [other, with_commits, sender] = [1, 2, 3].map(|number| world.webhook(number, &PLAIN_TOPIC));
        let all = Subscription {
            include_commits: true,
            ..subscription_to(&PLAIN_TOPIC)
        };
        with_commits
            .update(vec![all, subscription_to(&[1; 33])], &[])
            .expect("updated");
        let with_key = Subscription {
            hmac_epoch_base: (world.now_ns() / 1_000_000_000 / 2_592_000) as i64,
            hmac_keys: vec![KEY.to_vec().into()],
            ..subscription_to(&PLAIN_TOPIC)
        };
        sender.update(vec![with_key], &[]).expect("updated");
        let envelopes = vec![
            notice("notice"),
            plain_message(APPLICATION, "nudge", |_| {}),
            plain_message(COMMIT, "commit", |message| message.should_push = false),
            welcome([1; 32], "welcome"),
            plain_message(APPLICATION, "vote", |message| message.should_push = false),
            welcome([2; 32], "another's"),
        ];
        let mut published = ids(&world.publish(envelopes.clone()).expect("published"));
        world.publish(envelopes).expect("duplicates");
        assert_eq!(other.pushed_ids(), published[..2]);
        assert_eq!(sender.pushed_ids(), published[1..2]);
        let mut pushed = with_commits.pushed_ids();
        pushed.sort_unstable();
        published[..4].sort_unstable();
        assert_eq!(pushed, published[..4]);
        assert_eq!(count(&world, "deliveries http suppressed"), 1);
    }
}

// PUSH-234, PUSH-235, PUSH-259
#[test]
fn webhook_response_determines_retries_and_whether_the_webhook_is_removed() {
    for (status, after_ms, attempts, outcome) in [
        (204, 0, 1, "delivered"),
        (302, 0, 1, "rejected"),
        (429, 0, 1, "rejected"),
        (503, 0, 3, "failed"),
        (200, 10_001, 3, "failed"),
        (404, 0, 3, "dead"),
        (410, 0, 3, "dead"),
    ] {
        let world = World::with_configuration(with_webhooks(1));
        let webhook = world.webhook(1, &group_topic(&GROUP));
        webhook.set_response(status, after_ms);
        let id = world.publish_text(&GROUP, "one");
        world.advance_ms(60_000);
        assert_eq!(webhook.pushed_ids(), vec![id; attempts], "{status}");
        for pair in webhook.arrivals().windows(2) {
            assert_eq!(pair[1].at_ms - pair[0].at_ms, after_ms.min(10_000) + 1_000);
            let ids = [0, 1].map(|at| {
                pair[at]
                    .post
                    .headers
                    .iter()
                    .find(|(name, _)| *name == "webhook-id")
            });
            assert_ne!(ids[0], ids[1]);
        }
        assert_eq!(
            count(&world, &format!("deliveries http {outcome}")),
            1,
            "{status}"
        );
        assert_eq!(webhook.exists(), outcome != "dead", "{status}");
    }
}

// PUSH-259
#[test]
fn webhook_is_kept_if_only_some_attempts_return_410() {
    let world = World::with_configuration(with_webhooks(1));
    let webhook = world.webhook(1, &group_topic(&GROUP));
    webhook.set_response(500, 0);
    world.publish_text(&GROUP, "one");
    webhook.set_response(410, 0);
    world.advance_ms(60_000);
    assert!(webhook.pushed_ids().len() == 3 && webhook.exists());
}

// PUSH-234
#[test]
fn late_410_from_an_old_url_does_not_remove_the_new_registration_or_drop_the_push() {
    let world = World::with_configuration(with_webhooks(1));
    let old = world.browser(1, &PLAIN_TOPIC);
    old.set_response(410, 5_000);
    world.publish(vec![notice("one")]).expect("published");
    let new = old.with_url("https://fcm.googleapis.com/new");
    new.register_web(|_| {}).expect("retargeted");
    world.advance_ms(60_000);
    assert_eq!(
        (old.arrivals().len(), new.arrivals().len(), new.exists()),
        (1, 1, true)
    );
}

// PUSH-256
#[test]
fn webhook_receives_no_pushes_after_its_domain_is_removed_from_the_allowlist() {
    let world = World::with_configuration(with_webhooks(1));
    let webhook = world.webhook(1, &group_topic(&GROUP));
    world.redeploy(super::world::with_shards(1));
    world.publish_text(&GROUP, "one");
    assert_eq!(
        (webhook.pushed_ids(), count(&world, "deliveries http rejected")),
        (vec![], 1)
    );
}

#[test]
fn browser_pushes_are_throttled_and_coalesced_without_dropping_the_last_one() {
    let world = World::with_configuration(with_webhooks(1));
    let browser = world.browser(1, &PLAIN_TOPIC);
    browser
        .update(vec![subscription_to(&[1; 33])], &[])
        .expect("updated");
    world
        .publish(vec![plain_message(APPLICATION, "nudge", |_| {})])
        .expect("published");
    let publish_thrice = |envelope: fn(&str) -> ClientEnvelope| {
        for text in ["one", "two", "three"] {
            world.advance_ms(1_000);
            world.publish(vec![envelope(text)]).expect("published");
        }
        world.crash(DISPATCHER);
        world.advance_ms(997_000);
    };
    publish_thrice(notice);
    publish_thrice(|text| welcome([1; 32], text));
    let times = Vec::from_iter(browser.arrivals().iter().map(|arrival| arrival.at_ms));
    assert_eq!(times, [1_000, 11_000, 1_001_000, 1_601_000]);
}

#[test]
fn invitation_pushes_follow_the_allowlist_and_are_not_delayed_by_strangers() {
    // With several shards, each publish below also has a post on every shard, so it goes through the prepare
    // phase of a cross-shard publish.
    for shards in [1, 4] {
        let world = World::with_configuration(with_webhooks(shards));
        let dana = AgentId::from_bytes([7; 16]);
        let topic = invitation_topic::for_agent(dana);
        let user = |id: &str| id.parse::<UserId>().expect("a user id");
        // Sends an invitation from the user `id`, and returns the number of pushes that `browser` has
        // received so far.
        let invite = |browser: &Recipient<'_>, id: &str| {
            let text = world.now_ns().to_string();
            let mut envelopes = vec![welcome(topic[1..].try_into().expect("a key"), &text)];
            envelopes.extend((0..shards).map(|shard| message(&group_on_shard(&world, shard, 0), &text)));
            let mut caller =
                Caller::with_account(CallerId::api_key("app"), None).with_login(LoginStatus::User(user(id)));
            caller.set_proven_agent(AgentId::from_bytes([8; 16]));
            let request = PublishRequest { envelopes };
            let published = call::<Publish>(&world.client(), &request, CallContext::for_caller(caller));
            world.run(published).expect("published");
            world.advance_ms(30_000);
            browser.arrivals().len()
        };
        let bob = invitation_topic::allowlist_topic(&KEY, Some(user("bob").principal_id()));
        let mut browser = world.browser(1, &bob);
        browser.caller.set_proven_agent(dana);
        let with_key = Subscription {
            hmac_keys: vec![KEY.to_vec().into()],
            ..subscription_to(&topic)
        };
        browser.update(vec![with_key], &[]).expect("updated");
        assert_eq!(["eve", "bob", "eve"].map(|id| invite(&browser, id)), [0, 1, 1]);

        let anybody = invitation_topic::allowlist_topic(&KEY, None);
        browser
            .update(vec![subscription_to(&anybody)], &[])
            .expect("updated");
        assert_eq!(["eve", "eve", "bob"].map(|id| invite(&browser, id)), [2, 2, 3]);
    }
}

#[test]
fn push_service_response_determines_retries_and_whether_the_browser_is_removed() {
    for (status, times, outcome) in [
        (410, &[0][..], "dead"),
        (403, &[0], "mismatch"),
        (503, &[0, 10_000, 20_000], "failed"),
        (429, &[0, 60_000, 120_000], "failed"),
    ] {
        let world = World::with_configuration(with_webhooks(1));
        let browser = world.browser(1, &PLAIN_TOPIC);
        browser.set_response(status, 0);
        world.publish(vec![notice("one")]).expect("published");
        world.advance_ms(600_000);
        let arrivals = Vec::from_iter(browser.arrivals().iter().map(|arrival| arrival.at_ms));
        assert_eq!((&arrivals[..], browser.exists()), (times, outcome != "dead"));
        assert_eq!(count(&world, &format!("deliveries web_push {outcome}")), 1);
    }
}

// PUSH-257
#[test]
fn push_is_delivered_despite_a_lost_call_to_the_dispatcher_and_crashes_on_both_sides() {
    for fate in [CallFate::LoseRequest, CallFate::LoseResponse] {
        let world = World::with_configuration(with_webhooks(1));
        let webhook = world.webhook(1, &group_topic(&GROUP));
        webhook.set_response(200, 8_000);
        world.on_method("hand_over", fate);
        let id = world.publish_text(&GROUP, "one");
        world.clear_faults();
        world.crash(SHARD);
        world.advance_ms(6_000);
        assert_eq!(webhook.pushed_ids(), [id], "a repeated hand-over adds no attempt");
        world.crash(DISPATCHER);
        world.advance_ms(60_000);
        assert_eq!(webhook.pushed_ids(), [id, id]);
    }
}

#[test]
fn dispatcher_calls_webhooks_only_from_its_alarm_handler() {
    let world = World::with_configuration(with_webhooks(1));
    let webhook = world.webhook(1, &group_topic(&GROUP));
    let first = world.publish_text(&GROUP, "one");
    world.delay_alarms(DISPATCHER);
    world.publish_text(&GROUP, "two");
    assert_eq!(world.alarm_in_ms(DISPATCHER), Some(0));
    assert_eq!(webhook.pushed_ids(), [first]);
}

#[test]
fn many_hanging_webhooks_of_one_caller_do_not_delay_other_callers() {
    let world = World::with_configuration(with_webhooks(1));
    let stranger = world.recipient(0);
    // Half of the hanging webhooks share a host with the first victim.
    for number in 10..50 {
        let host = if number % 2 == 0 { 1 } else { number };
        let own = world
            .recipient(number)
            .with_url(&format!("https://host-{host}.example.org/{number}/"));
        own.with_same_caller_as(&stranger)
            .with_subscription(&[1; 33])
            .set_response(200, 60_000);
    }
    let victims = [1, 2].map(|number| world.webhook(number, &group_topic(&GROUP)));
    let mut said = Vec::new();
    for text in ["one", "two", "three", "four"] {
        world.publish(vec![welcome([1; 32], text)]).expect("published");
        world.advance_ms(7_000);
        said.push(world.publish_text(&GROUP, text));
        assert!(victims.iter().all(|victim| victim.pushed_ids() == said));
    }
}

#[test]
fn webhook_host_is_limited_to_two_concurrent_requests_shared_fairly_among_callers() {
    let world = World::with_configuration(with_webhooks(1));
    let at_host = |number| {
        world
            .recipient(number)
            .with_url(&format!("https://one.example.org/{number}/"))
    };
    world
        .receivers()
        .set_response("https://one.example.org/", 200, 1_000);
    for number in 10..30 {
        at_host(number)
            .with_same_caller_as(&world.recipient(number % 2))
            .with_subscription(&[1; 33]);
    }
    let late = at_host(2).with_subscription(&group_topic(&GROUP));
    world.publish(vec![welcome([1; 32], "many")]).expect("published");
    let id = world.publish_text(&GROUP, "one");
    assert_eq!(world.receivers().arrivals("").len(), 2);
    world.advance_ms(1_000);
    assert_eq!(late.pushed_ids(), [id]);
}

#[test]
fn queue_of_a_slow_webhook_is_bounded_and_keeps_the_newest_envelope() {
    let world = World::with_configuration(with_webhooks(1));
    let webhook = world.webhook(1, &PLAIN_TOPIC);
    webhook.set_response(200, 1_000);
    let envelopes =
        (0..2 * WAITING_MAX).map(|number| plain_message(APPLICATION, &number.to_string(), |_| {}));
    let mut published = ids(&world.publish(envelopes.collect()).expect("published"));
    world.advance_ms(HOUR_MS);
    published.drain(WAITING_MAX as usize..published.len() - 1);
    let mut pushed = webhook.pushed_ids();
    pushed.sort_unstable();
    assert_eq!(pushed, published);
}

#[test]
fn push_adds_no_writes_or_calls_to_a_publish_on_a_topic_without_subscribers() {
    let cost = |world: &World, text| {
        let now = || {
            (
                world.rows_written(SHARD),
                world.total_call_count(),
                world.statement_count(),
            )
        };
        world.publish_text(&GROUP, &format!("{text}, to wake the shard"));
        let before = now();
        world.publish_text(&GROUP, text);
        let after = now();
        (after.0 - before.0, after.1 - before.1, after.2 - before.2)
    };
    let mut configuration = with_webhooks(1);
    configuration.limit_scale.is_enabled = false;
    let world = World::with_configuration(configuration);
    let (rows, calls, statements) = cost(&world, "one");
    world.webhook(1, &[1; 33]);
    let leaver = world.webhook(2, &group_topic(&GROUP));
    assert!(cost(&world, "two").0 > rows);
    leaver.unregister().expect("unregistered");
    world.advance_ms(HOUR_MS);
    assert_eq!(cost(&world, "three"), (rows, calls, statements + 1));
}

#[test]
fn maintenance_does_not_unwatch_a_topic_while_a_subscription_update_is_pending() {
    let world = World::with_configuration(with_webhooks(1));
    let webhook = world.webhook(1, &[1; 33]);
    world.on_method("watch", CallFate::HoldResponse);
    let request = webhook.update_request(vec![subscription_to(&group_topic(&GROUP))], &[]);
    let updated = world.start(call::<UpdateSubscriptions>(
        &world.client(),
        &request,
        CallContext::operator(),
    ));
    world.settle();
    world.set_clock_ns(world.now_ns() + HOUR_MS * 1_000_000);
    world.settle();
    world.release_responses();
    world.settle();
    updated.take().expect("answered").expect("updated");
    let id = world.publish_text(&GROUP, "one");
    assert_eq!(webhook.pushed_ids(), [id]);
}

// PUSH-226
#[test]
fn idle_deployment_with_subscriptions_hibernates_until_a_recipient_expires() {
    let world = World::with_configuration(with_webhooks(4));
    let [renewed, expired] = [1, 2].map(|number| world.webhook(number, &group_topic(&GROUP)));
    world.publish_text(&GROUP, "one");
    world.advance_ms(HOUR_MS + 60_000);
    assert!(renewed.exists());
    let objects = [0, 1, 2, 3]
        .map(ObjectName::Shard)
        .into_iter()
        .chain([ObjectName::Sequencer, DISPATCHER]);
    // The envelope's body moves to the archive after a day.
    world.advance_ms(3 * 24 * HOUR_MS);
    objects.clone().for_each(|object| world.hibernate(object));
    let calls = world.total_call_count();
    world.advance_ms((87 * 24 - 2) * HOUR_MS);
    assert!(world.total_call_count() == calls && !objects.clone().any(|object| world.is_awake(object)));
    world.advance_ms(2 * HOUR_MS);
    assert_eq!((renewed.exists(), expired.exists()), (true, false));
    assert_eq!(count(&world, "recipients expired"), 1);
}

#[test]
fn backup_includes_the_push_key_subscriptions_and_pending_pushes_but_no_account_salt() {
    let world = World::with_configuration(with_webhooks(2));
    let key = world.call::<GetKey>(&GetKeyRequest {}).expect("a key");
    world.webhook(1, &group_topic(&GROUP)).set_response(200, 5_000);
    let waiting = world.publish_text(&GROUP, "one");
    let restored = World::with_seed(with_webhooks(2), 2);
    restored.restore(&world.back_up()).expect("restored");
    restored.advance_ms(1_000);
    assert_eq!(restored.recipient(1).pushed_ids(), [waiting]);
    let later = restored.publish_text(&GROUP, "two");
    assert_eq!(restored.recipient(1).pushed_ids(), [waiting, later]);
    assert_eq!(restored.call::<GetKey>(&GetKeyRequest {}), Ok(key));
    assert!(
        restored
            .run_sql(DISPATCHER, "SELECT * FROM account_salt")
            .is_empty()
    );
}
