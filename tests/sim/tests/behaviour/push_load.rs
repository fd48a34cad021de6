//! Tests push delivery under load, in virtual time: its throughput, its fairness between recipients, and that
//! no query scans a whole table.

use conclave_push::dispatcher::READ_AHEAD_MAX;
use conclave_topiclog::platform::ObjectName;

use super::{
    client::*,
    push_delivery::{PLAIN_TOPIC, notice},
    recipients::*,
    world::World,
};

const DISPATCHER: ObjectName = ObjectName::Dispatcher;
const GOOGLE: &str = "https://fcm.googleapis.com/";
const MOZILLA: &str = "https://updates.push.services.mozilla.com/";
pub(super) const OWN_AGENT: &str = "https://conclave.invalid/agent";
const GROUP: GroupId = [2; 16];
const WELCOMES: [u8; 33] = [1; 33];

pub(super) fn world() -> World {
    let mut configuration = with_webhooks(1);
    configuration.push.webhook_domains = "*.example.org, conclave.invalid".parse().expect("domains");
    World::with_configuration(configuration)
}

/// Makes `count` copies of the only recipient and its subscription. `account` is an SQL expression for each
/// copy's account, and can refer to the copy's number as `n`.
fn clone_recipient(world: &World, count: usize, account: &str) {
    let numbers =
        format!("WITH RECURSIVE copy(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM copy WHERE n < {count})");
    let id = "CAST(printf('%032d', n) AS BLOB)";
    for statement in [
        format!(
            "INSERT INTO recipient (id, account, is_web, host, lane, expires_ms, secret_hash, target) \
             SELECT {id}, {account}, is_web, host, lane, expires_ms, secret_hash, target FROM copy, recipient"
        ),
        format!("INSERT INTO subscription SELECT topic, {id}, start, 0, 0, keys FROM copy, subscription"),
    ] {
        world.run_sql(DISPATCHER, &format!("{numbers} {statement}"));
    }
}

fn publish_notice(world: &World) {
    world.publish(vec![notice("for all")]).expect("published");
}

fn request_count(world: &World, prefix: &str) -> usize {
    world.receivers().arrivals(prefix).len()
}

/// Returns the number of SQL instructions that the Dispatcher executes during `work`.
fn sql_cost(world: &World, work: impl FnOnce()) -> u64 {
    let before = world.sql_instructions(DISPATCHER);
    work();
    world.sql_instructions(DISPATCHER) - before
}

#[test]
fn responsive_push_service_receives_five_concurrent_requests_for_one_or_many_callers() {
    for account in ["account", "n"] {
        let world = world();
        world.browser(1, &PLAIN_TOPIC).set_response(201, 100);
        clone_recipient(&world, 100, account);
        publish_notice(&world);
        world.advance_ms(150);
        let before = request_count(&world, GOOGLE);
        world.advance_ms(1_000);
        assert_eq!(request_count(&world, GOOGLE) - before, 50, "{account}");
    }
}

#[test]
fn vapid_token_is_cached_per_push_service_for_an_hour() {
    let world = world();
    let [google, mozilla] = [1, 2].map(|number| world.browser(number, &PLAIN_TOPIC));
    let mozilla = mozilla.with_url(MOZILLA);
    mozilla.register_web(|_| {}).expect("retargeted");
    world.advance_ms(HOUR_MS - world.now_ns() / 1_000_000 % HOUR_MS);
    for text in ["one", "two", "three"] {
        world.publish(vec![notice(text)]).expect("published");
        world.advance_ms(HOUR_MS / 2);
    }
    let token = |browser: &Recipient, index: usize| {
        let mut headers = browser.arrivals().remove(index).post.headers.into_iter();
        headers.find(|(name, _)| *name == "authorization")
    };
    assert_eq!(token(&google, 0), token(&google, 1));
    assert_ne!(token(&google, 0), token(&google, 2));
    assert_ne!(token(&google, 0), token(&mozilla, 0));
}

#[test]
fn sql_cost_of_a_push_does_not_grow_with_the_queue_length() {
    for (is_browser, account) in [(true, "n"), (true, "account"), (false, "n"), (false, "account")] {
        let [short, long] = [50, 1_600].map(|count| {
            let world = world();
            match is_browser {
                true => world.browser(1, &PLAIN_TOPIC).set_response(201, 100),
                false => world.webhook(1, &PLAIN_TOPIC).set_response(200, 100),
            }
            clone_recipient(&world, count, account);
            publish_notice(&world);
            sql_cost(&world, || world.advance_ms(450))
        });
        assert!(
            short > 0 && long == short,
            "{is_browser} {account}: {short}, {long}"
        );
    }
}

#[test]
fn sql_cost_of_subscribing_does_not_grow_with_the_number_of_subscribers() {
    for own in [1, 70] {
        let [few, many] = [100, 1_600].map(|count| {
            let world = world();
            world.webhook(0, &PLAIN_TOPIC);
            clone_recipient(&world, count, "n");
            let caller = world.recipient(1);
            for number in 1..=own {
                let recipient = world.recipient(number).with_same_caller_as(&caller);
                recipient.register().expect("registered");
            }
            sql_cost(&world, || drop(caller.with_subscription(&PLAIN_TOPIC)))
        });
        assert_eq!(few, many, "{own}");
    }
}

#[test]
fn maintenance_removes_topics_without_subscribers_in_linear_time() {
    let [few, many] = [2_000, 8_000].map(|count| {
        let world = world();
        world.webhook(1, &PLAIN_TOPIC);
        // Insert `count` topics, and give the first quarter of them a subscriber.
        for statement in [
            format!(
                "WITH RECURSIVE copy(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM copy WHERE n < {count}) \
                 INSERT INTO topic SELECT CAST(printf('%c%032d', char(1), n) AS BLOB), 0, 0, 1 FROM copy"
            ),
            format!(
                "INSERT INTO subscription SELECT topic, x'00', 0, 0, 0, x'' FROM topic WHERE version = 0 \
                 ORDER BY topic LIMIT {count} / 4"
            ),
        ] {
            world.run_sql(DISPATCHER, &statement);
        }
        let cost = sql_cost(&world, || world.advance_ms(HOUR_MS + 60_000));
        let left = world.run_sql(DISPATCHER, "SELECT count(*), sum(is_doubtful) FROM topic");
        assert_eq!(
            (left[0].unsigned(0), left[0].unsigned(1)),
            (Ok(count / 4 + 1), Ok(0))
        );
        cost
    });
    assert!(many <= 4 * few, "{few}, {many}");
}

#[test]
fn webhooks_are_not_delayed_by_browser_pushes_even_from_the_same_caller() {
    let world = world();
    let browser = world.browser(1, &PLAIN_TOPIC);
    clone_recipient(&world, READ_AHEAD_MAX + 100, "account");
    let agents = [world.recipient(2), world.recipient(3).with_url(OWN_AGENT)].map(|agent| {
        agent
            .with_same_caller_as(&browser)
            .with_subscription(&group_topic(&GROUP))
    });
    browser.set_response(201, 100);
    publish_notice(&world);
    browser.set_response(201, 60_000);
    world.advance_ms(150);
    assert_eq!(request_count(&world, GOOGLE), 1 + 5);
    let id = world.publish_text(&GROUP, "one");
    assert!(agents.iter().all(|agent| agent.pushed_ids() == [id]));
}

#[test]
fn long_browser_push_queue_of_one_caller_does_not_starve_another_caller() {
    let world = world();
    world.browser(1, &PLAIN_TOPIC).set_response(201, 100);
    clone_recipient(&world, 1_600, "account");
    let other = world.browser(2, &WELCOMES);
    publish_notice(&world);
    world.advance_ms(150);
    world.publish(vec![welcome([1; 32], "one")]).expect("published");
    assert_eq!(other.arrivals().len(), 0);
    world.advance_ms(100);
    assert_eq!(other.arrivals().len(), 1);
}

#[test]
fn hanging_push_service_stops_blocking_other_services_after_one_timeout() {
    let world = world();
    let hanging = world.browser(1, &PLAIN_TOPIC);
    clone_recipient(&world, 100, "n");
    let other = world.browser(2, &WELCOMES).with_url(MOZILLA);
    other.register_web(|_| {}).expect("retargeted");
    hanging.set_response(201, 100);
    publish_notice(&world);
    hanging.set_response(201, 60_000);
    world.advance_ms(150);
    assert_eq!(request_count(&world, GOOGLE), 2 + 5);
    world.advance_ms(10_000);
    assert_eq!(request_count(&world, GOOGLE), 2 + 5 + 2);
    world.publish(vec![welcome([1; 32], "one")]).expect("published");
    assert_eq!(request_count(&world, MOZILLA), 1);
}

#[test]
fn hanging_external_webhooks_do_not_delay_the_deployments_own_agents_or_browsers() {
    let world = world();
    for number in 10..20 {
        world.webhook(number, &WELCOMES).set_response(200, 60_000);
    }
    let browser = world.browser(1, &PLAIN_TOPIC);
    browser.set_response(201, 60_000);
    let agent = world
        .recipient(2)
        .with_url(OWN_AGENT)
        .with_subscription(&group_topic(&GROUP));
    world.publish(vec![welcome([1; 32], "many")]).expect("published");
    publish_notice(&world);
    let id = world.publish_text(&GROUP, "one");
    assert_eq!(request_count(&world, "https://host-"), 4);
    assert_eq!((browser.arrivals().len(), agent.pushed_ids()), (1, vec![id]));
}

#[test]
fn recipient_beyond_the_read_ahead_limit_still_receives_its_push() {
    let world = world();
    let last = world.webhook(u16::MAX, &group_topic(&GROUP));
    clone_recipient(&world, READ_AHEAD_MAX + 1, "n");
    // Make the cloned recipients due before the original. Delete their subscriptions so that nothing is sent
    // to them, which keeps the test fast.
    world.run_sql(DISPATCHER, "UPDATE recipient SET due_ms = 1 WHERE id < x'ff'");
    world.run_sql(DISPATCHER, "DELETE FROM subscription WHERE recipient < x'ff'");
    let id = world.publish_text(&GROUP, "one");
    assert_eq!(last.pushed_ids(), [id]);
}

#[test]
fn queued_push_is_sent_immediately_when_its_recipient_moves_off_a_hanging_host() {
    let world = world();
    let hanging = world.webhook(1, &PLAIN_TOPIC);
    hanging.set_response(200, 60_000);
    clone_recipient(&world, 10, "n");
    let mover = world
        .recipient(2)
        .with_url(&hanging.url)
        .with_subscription(&group_topic(&GROUP));
    publish_notice(&world);
    world.advance_ms(1);
    let id = world.publish_text(&GROUP, "one");
    let moved = mover.with_url("https://new.example.org/");
    moved.register().expect("retargeted");
    world.settle();
    assert_eq!(moved.pushed_ids(), [id]);
}
