//! Tests request validation and per-caller limits in the notification RPCs.

use conclave_crypto::{AgentId, invitation_topic};
use conclave_grpc_web::Code;
use conclave_proto::{
    conclave::push::v1::{GetKeyRequest, RegisterRequest, web_push_service::GetKey},
    xmtp::backend::v1::{
        ApnsDelivery, Channel, FcmDelivery, HttpDelivery, Subscription, register_request::Delivery,
    },
};
use conclave_push::{
    dispatcher::{ACCOUNT_RECIPIENTS_MAX, ACCOUNT_SUBSCRIBERS_MAX},
    request::CHANGES_MAX,
};
use conclave_topiclog::platform::ObjectName;

use super::{client::*, recipients::*, world::World};

// PUSH-207, PUSH-255
#[test]
fn registering_again_keeps_subscriptions_and_unregistering_deletes_them() {
    let world = World::with_configuration(with_webhooks(1));
    let first = world.webhook(1, &group_topic(&group(1)));
    world.advance_ms(HOUR_MS);
    let second = first.with_url("https://hooks.EXAMPLE.com:8443/a?b#c");
    let state = second.register().expect("retargeted");
    assert_eq!((state.topic_count, state.channel()), (1, Channel::Http));
    assert_eq!(
        state.expires_at_ns as u64,
        world.now_ns() + 90 * 24 * HOUR_MS * 1_000_000
    );
    let id = world.publish_text(&group(1), "one");
    assert_eq!((first.pushed_ids(), second.pushed_ids()), (vec![], vec![id]));
    second.unregister().expect("unregistered");
    assert_eq!(error_code(second.unregister()), Code::NotFound);
    assert_eq!(second.register().expect("new").topic_count, 0);
    world.publish_text(&group(1), "two");
    assert_eq!(second.pushed_ids(), [id]);
}

// PUSH-253, PUSH-264
#[test]
fn notification_rpcs_report_errors_in_the_documented_order_of_precedence() {
    let world = World::with_configuration(with_webhooks(1));
    let owner = world.webhook(1, &group_topic(&group(1)));
    let unknown = world.recipient(2);
    let mut thief = owner.clone();
    let mut short = owner.clone();
    thief.secret = vec![6; 32].into();
    short.secret.truncate(31);
    let codes = |call: &dyn Fn(&Recipient) -> Code| [&short, &unknown, &thief, &owner].map(call);
    let invalid = Code::InvalidArgument;
    let denied = Code::PermissionDenied;
    let too_many = |who: &Recipient| error_code(who.update(vec![subscription_to(&[]); CHANGES_MAX], &[&[]]));
    assert_eq!(codes(&too_many), [invalid; 4]);
    let with_keys = Subscription {
        hmac_keys: vec![Default::default(); 3_001],
        ..subscription_to(&[])
    };
    assert_eq!(
        codes(&|who| error_code(who.update(vec![with_keys.clone()], &[]))),
        [invalid; 4]
    );
    let bad_topics = |who: &Recipient| error_code(who.update(vec![subscription_to(&[]); CHANGES_MAX], &[]));
    assert_eq!(codes(&bad_topics), [invalid, Code::NotFound, denied, invalid]);
    assert_eq!(
        codes(&|who| error_code(who.with_url("").register())),
        [invalid, invalid, denied, invalid]
    );
    assert_eq!(
        codes(&|who| error_code(who.unregister())),
        [invalid, Code::NotFound, denied, Code::Ok]
    );
}

// PUSH-210
#[test]
fn registering_for_an_unconfigured_channel_fails_with_failed_precondition() {
    let world = World::with_configuration(with_webhooks(1));
    let token = || "token".to_owned();
    for delivery in [
        Delivery::Apns(ApnsDelivery { token: token() }),
        Delivery::Fcm(FcmDelivery { token: token() }),
    ] {
        assert_eq!(
            error_code(world.recipient(1).register_with(delivery)),
            Code::FailedPrecondition
        );
    }
    let mut configuration = super::world::with_shards(1);
    configuration.push.is_web_enabled = false;
    let world = World::with_configuration(configuration);
    let recipient = world.recipient(1);
    assert_eq!(error_code(recipient.register()), Code::FailedPrecondition);
    assert_eq!(
        error_code(recipient.register_web(|_| {})),
        Code::FailedPrecondition
    );
    assert_eq!(
        error_code(world.call::<GetKey>(&GetKeyRequest {})),
        Code::FailedPrecondition
    );
}

// PUSH-254, PUSH-256
#[test]
fn webhook_registration_requires_https_and_an_allowed_public_domain() {
    let long = format!("https://a.example.org/{}", "x".repeat(2_027));
    let unlisted = [
        "https://example.org/",
        "https://aexample.org/",
        "https://a.example.org.evil.test/",
    ];
    let unsafe_urls = [
        "http://a.example.org/",
        "https://user:word@a.example.org/",
        "https://a.example.org@evil.test/",
        "https://evil.test\\.example.org/",
        "https://evil.test%2f.example.org/",
        "https://a.example.org/\0",
        "https://a.example.org:99999/",
        "https://localhost/",
        "https://a.localhost/",
        "https://127.0.0.1/",
        "https://2130706433/",
        "https://0x7f.0x1/",
        "https://127.0.0.1./",
        "https://[::1]/",
        "https://[::ffff:127.0.0.1]/",
        "http://127.0.0.1:9001/",
        "http://127.0.0.1:9000@evil.test/",
        &long,
    ];
    for (domains, rejected) in [("*.example.org", &unlisted[..]), ("*", &unsafe_urls)] {
        let mut configuration = with_webhooks(1);
        configuration.push.webhook_domains = domains.parse().expect("domains");
        configuration.push.local_origins = "http://127.0.0.1:9000".parse().expect("an origin");
        let world = World::with_configuration(configuration);
        let recipient = world.recipient(1);
        for url in rejected {
            let status = recipient.with_url(url).register().expect_err(url);
            assert_eq!(status.code, Code::InvalidArgument, "{url}");
            assert!(!status.message.contains("://"), "{status}");
        }
        for (url, is_local) in [(&long[..2_048], false), ("http://127.0.0.1:9000/hook", true)] {
            let recipient = recipient.with_url(url).with_subscription(&group_topic(&group(1)));
            world.publish_text(&group(1), &is_local.to_string());
            assert_eq!(recipient.arrivals()[0].post.is_local, is_local);
        }
        let with_key = |length| {
            let url = recipient.url.clone();
            let signing_key = vec![1; length].into();
            error_code(recipient.register_with(Delivery::Http(HttpDelivery { url, signing_key }))) == Code::Ok
        };
        assert_eq!([15, 16, 64, 65].map(with_key), [false, true, true, false]);
    }
}

#[test]
fn browser_registration_rejects_an_unknown_push_service_and_invalid_fields() {
    let world = World::with_configuration(with_webhooks(1));
    let browser = world.recipient(1).with_url("https://web.push.apple.com/token");
    let faults: [fn(&mut RegisterRequest); 9] = [
        |request| request.endpoint = "https://a.example.org/".to_owned(),
        |request| request.endpoint = "https://fcm.googleapis.com:8443/".to_owned(),
        |request| request.endpoint = "http://fcm.googleapis.com/".to_owned(),
        |request| request.p256dh = vec![4; 65].into(),
        |request| request.auth.truncate(15),
        |request| request.title.clear(),
        |request| request.title = "x".repeat(257),
        |request| request.navigate = "javascript:alert(1)".to_owned(),
        |request| request.navigate = format!("https://app.example/{}", "ü".repeat(2_000)),
    ];
    for (index, fault) in faults.into_iter().enumerate() {
        assert_eq!(
            error_code(browser.register_web(fault)),
            Code::InvalidArgument,
            "{index}"
        );
    }
    assert!(!browser.exists());
    assert_eq!(error_code(browser.register_web(|_| {})), Code::Ok);
}

// PUSH-215, PUSH-217
#[test]
fn subscription_update_is_atomic() {
    let mut configuration = with_webhooks(4);
    configuration.push.max_topics = 2;
    let world = World::with_configuration(configuration);
    let [one, two, three] = [1, 2, 3].map(|n| group_topic(&group(n)));
    let recipient = world.webhook(1, &one);
    let with_keys = |base, lengths: &[usize]| Subscription {
        hmac_epoch_base: base,
        hmac_keys: lengths.iter().map(|length| vec![1; *length].into()).collect(),
        ..subscription_to(&three)
    };
    for bad in [
        subscription_to(&[2; 33]),
        subscription_to(&[0; 5]),
        subscription_to(&one),
        subscription_to(&two),
        with_keys(-1, &[]),
        with_keys(0, &[41]),
        with_keys(0, &[42; 4]),
    ] {
        assert_eq!(
            error_code(recipient.update(vec![subscription_to(&two), bad], &[&one])),
            Code::InvalidArgument
        );
    }
    assert_eq!(
        error_code(recipient.update(vec![subscription_to(&two), subscription_to(&three)], &[])),
        Code::ResourceExhausted
    );
    let ids = [1, 2].map(|n| world.publish_text(&group(n), "before"));
    assert_eq!(recipient.pushed_ids(), ids[..1]);
    let state = recipient.update(
        vec![subscription_to(&two), with_keys(i64::MAX, &[42; 3])],
        &[&one, &[1; 33]],
    );
    assert_eq!(state.expect("updated").topic_count, 2);
    let later = [1, 2, 3].map(|n| world.publish_text(&group(n), "after"));
    assert_eq!(recipient.pushed_ids(), [ids[0], later[1], later[2]]);
}

#[test]
fn full_dispatcher_rejects_new_recipients_but_renews_and_serves_existing_ones() {
    let mut configuration = with_webhooks(1);
    let world = World::with_configuration(configuration.clone());
    let known = world.webhook(1, &group_topic(&group(1)));
    world.run_sql(
        ObjectName::Dispatcher,
        "CREATE TABLE ballast AS SELECT zeroblob(1 << 20)",
    );
    configuration.budgets.shard_mib = 1;
    world.redeploy(configuration);
    assert_eq!(error_code(world.recipient(2).register()), Code::ResourceExhausted);
    assert_eq!(
        error_code(known.update(vec![subscription_to(&[1; 33])], &[])),
        Code::ResourceExhausted
    );
    known.register().expect("renewed");
    let id = world.publish_text(&group(1), "one");
    assert_eq!(known.pushed_ids(), [id]);
}

#[test]
fn subscribing_to_an_invitation_topic_requires_authenticating_as_its_agent() {
    let world = World::with_configuration(with_webhooks(1));
    let mut recipient = world.webhook(1, &[1; 33]);
    let agent = AgentId::from_bytes([7; 16]);
    let add = || vec![subscription_to(&invitation_topic::for_agent(agent))];
    assert_eq!(error_code(recipient.update(add(), &[])), Code::PermissionDenied);
    recipient.caller.set_proven_agent(agent);
    assert_eq!(error_code(recipient.update(add(), &[])), Code::Ok);
}

#[test]
fn recipient_and_subscriber_limits_apply_per_caller() {
    let world = World::with_configuration(with_webhooks(1));
    let stranger = world.recipient(0);
    let topic = group_topic(&group(1));
    let own = |number: u64| world.recipient(number as u16).with_same_caller_as(&stranger);
    for number in 0..ACCOUNT_RECIPIENTS_MAX {
        own(number).register().expect("registered");
    }
    for number in 0..ACCOUNT_SUBSCRIBERS_MAX {
        own(number)
            .update(vec![subscription_to(&topic)], &[])
            .expect("subscribed");
    }
    let unregistered = own(ACCOUNT_RECIPIENTS_MAX);
    let unsubscribed = own(ACCOUNT_SUBSCRIBERS_MAX);
    assert_eq!(error_code(unregistered.register()), Code::ResourceExhausted);
    assert_eq!(
        error_code(unsubscribed.update(vec![subscription_to(&topic)], &[])),
        Code::ResourceExhausted
    );
    world.webhook(5_000, &topic);
    assert_eq!(own(0).register().expect("renewed").topic_count, 1);
    own(0).unregister().expect("unregistered");
    unregistered.with_subscription(&topic);
}
