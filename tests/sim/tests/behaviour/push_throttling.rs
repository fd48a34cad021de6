//! Tests that pushes avoid a service's throttling where they can, and respect it otherwise.
//!
//! The simulated responses follow these documents:
//!
//! - Firebase, "FCM Throttling and Quotas";
//! - Microsoft, "Push notification service request and response headers", for WNS;
//! - Apple, "Sending web push notifications in web apps and browsers".

use conclave_push::RETRY_AFTER_MS_MAX;
use conclave_sim::backend::receivers::ReceivedRequest;
use conclave_topiclog::platform::ObjectName;

use super::{
    push_delivery::{PLAIN_TOPIC, notice},
    recipients::*,
    world::World,
};

const FCM: &str = "https://fcm.googleapis.com/fcm/send/1";
const WNS: &str = "https://wns2-par02p.notify.windows.com/w/?token=1";
const APPLE: &str = "https://web.push.apple.com/1";
const WEBHOOK: &str = "https://hooks.example.org/1";

fn world() -> World {
    World::with_configuration(with_webhooks(1))
}

fn subscribe<'a>(world: &'a World, url: &str) -> Recipient<'a> {
    let recipient = world.webhook(1, &PLAIN_TOPIC).with_url(url);
    match url {
        WEBHOOK => recipient.register(),
        _ => recipient.register_web(|_| {}),
    }
    .expect("retargeted");
    recipient
}

fn post(world: &World, text: &str) {
    world.publish(vec![notice(text)]).expect("published");
}

fn arrival_times(recipient: &Recipient) -> Vec<u64> {
    Vec::from_iter(recipient.arrivals().iter().map(|arrival| arrival.at_ms))
}

fn header<'a>(request: &'a ReceivedRequest, wanted: &str) -> Option<&'a str> {
    let found = request.post.headers.iter().find(|(name, _)| *name == wanted);
    found.map(|(_, value)| value.as_str())
}

/// Returns when FCM would deliver each request to a device. Firebase allows a burst of 20 collapsible
/// messages, and then one every three minutes. It does not document that `Topic` makes a push collapsible,
/// but that is the header's purpose (RFC 8030, section 5.4).
fn fcm_delivery_times(requests: &[ReceivedRequest]) -> Vec<u64> {
    const REFILL_MS: u64 = 180_000;
    let mut full_at_ms = 0;
    Vec::from_iter(requests.iter().map(|request| {
        if header(request, "topic").is_none() {
            return request.at_ms;
        }
        full_at_ms = request.at_ms.max(full_at_ms) + REFILL_MS;
        request.at_ms.max(full_at_ms.saturating_sub(20 * REFILL_MS))
    }))
}

#[test]
fn no_header_makes_a_push_service_delay_the_pushes_of_a_busy_conversation() {
    let world = world();
    let phone = subscribe(&world, FCM);
    for number in 0..30 {
        post(&world, &number.to_string());
        world.advance_ms(10_000);
    }
    let requests = phone.arrivals();
    assert_eq!(
        fcm_delivery_times(&requests),
        Vec::from_iter((0..30).map(|number| number * 10_000))
    );
    // Apple attempts immediate delivery only at this urgency.
    assert!(
        requests
            .iter()
            .all(|request| header(request, "urgency") == Some("high"))
    );
}

#[test]
fn a_throttled_push_is_retried_when_retry_after_says_within_an_hour() {
    for (url, status, retry_after, retry_ms) in [
        // WNS throttles with 406, and asks senders to follow `Retry-After` for 406 and 503.
        (WNS, 406, Some("90"), 90_000),
        (WNS, 406, None, 60_000),
        (WNS, 503, Some("300"), 300_000),
        (FCM, 429, Some("20"), 20_000),
        (FCM, 429, Some("0"), 10_000),
        (FCM, 429, Some("soon"), 60_000),
        (
            APPLE,
            429,
            Some("Fri, 31 Dec 9999 23:59:59 GMT"),
            RETRY_AFTER_MS_MAX,
        ),
        (WEBHOOK, 503, Some("30"), 30_000),
        (WEBHOOK, 429, Some("30"), 30_000),
    ] {
        let world = world();
        let recipient = subscribe(&world, url);
        world.receivers().set_throttled(url, status, retry_after);
        post(&world, "one");
        recipient.set_response(201, 0);
        world.advance_ms(2 * HOUR_MS);
        assert_eq!(arrival_times(&recipient), [0, retry_ms], "{url} {status}");
    }
}

#[test]
fn retry_after_also_holds_back_later_posts_after_the_last_attempt_and_a_restart() {
    for url in [WNS, WEBHOOK] {
        let mut configuration = with_webhooks(1);
        configuration.push.max_attempts = 1;
        let world = World::with_configuration(configuration);
        let recipient = subscribe(&world, url);
        world.receivers().set_throttled(url, 503, Some("120"));
        post(&world, "one");
        world.hibernate(ObjectName::Dispatcher);
        post(&world, "two");
        world.advance_ms(HOUR_MS);
        assert_eq!(arrival_times(&recipient), [0, 120_000], "{url}");
    }
}

#[test]
fn retry_after_does_not_hold_back_pushes_to_a_new_url() {
    let world = world();
    let old = subscribe(&world, WNS);
    world.receivers().set_throttled(WNS, 406, Some("3600"));
    post(&world, "one");
    let new = old.with_url(FCM);
    new.register_web(|_| {}).expect("retargeted");
    world.advance_ms(HOUR_MS);
    assert_eq!(arrival_times(&new), [10_000]);
}
