//! Tests that pushes to retired and suspended agents stop, and that an erased user's recipients are deleted.
//! `crates/registry` tests which states the real Registry reports.

use conclave_crypto::{AgentId, invitation_topic};
use conclave_proto::conclave::registry::v1::device::State;
use conclave_push::dispatcher::{QUERY_AGENTS_MAX, STATE_LIFETIME_MS};
use conclave_topiclog::platform::ObjectName;
use serde_json::json;

use super::{
    client::*,
    operator::Backup,
    push_delivery::{PLAIN_TOPIC, notice},
    push_load::{self, OWN_AGENT},
    recipients::*,
    world::{CallFate, World},
};

const DISPATCHER: ObjectName = ObjectName::Dispatcher;
const QUERY: &str = "agent-states";

fn world() -> World {
    World::with_configuration(with_webhooks(1))
}

fn agent(number: u16) -> AgentId {
    AgentId::from_bytes(u128::from(number).to_be_bytes())
}

/// Returns an unregistered recipient whose calls prove that they come from `agent(number)`.
fn proven(world: &World, number: u16) -> Recipient<'_> {
    let mut recipient = world.recipient(number);
    recipient.caller.set_proven_agent(agent(number));
    recipient
}

fn webhook(world: &World, number: u16) -> Recipient<'_> {
    proven(world, number).with_subscription(&PLAIN_TOPIC)
}

fn browser(world: &World, number: u16) -> Recipient<'_> {
    let browser = proven(world, number).with_url(&format!("https://fcm.googleapis.com/{number}/"));
    browser.register_web(|_| {}).expect("registered");
    let adds = vec![subscription_to(&PLAIN_TOPIC)];
    browser.update(adds, &[]).expect("subscribed");
    browser
}

/// Changes an agent's state in the Registry, without any call to the Dispatcher.
fn set_state(world: &World, number: u16, state: State) {
    let id = hex::encode(agent(number).as_bytes());
    for statement in [
        "CREATE TABLE IF NOT EXISTS agent_state (agent BLOB PRIMARY KEY, state INTEGER)",
        &format!("REPLACE INTO agent_state VALUES (x'{id}', {})", state as u8),
    ] {
        world.run_sql(ObjectName::Registry, statement);
    }
}

fn post(world: &World, text: &str) {
    world.publish(vec![notice(text)]).expect("published");
}

/// Counts the stored recipients, without renewing any.
fn stored_count(world: &World) -> u64 {
    let rows = world.run_sql(DISPATCHER, "SELECT count(*) FROM recipient");
    rows[0].unsigned(0).expect("a count")
}

fn query_count(world: &World) -> usize {
    world.call_count(ObjectName::Registry, QUERY)
}

fn restore_keeping_registry(world: &World, mut backup: Backup) {
    backup.pages.retain(|page| page.fields["object"] != "registry");
    backup.manifest["keepRegistry"] = true.into();
    let mut restore = world
        .run_command("restore-begin", &backup.manifest)
        .expect("begun");
    for page in &backup.pages {
        world.send_page(&restore, page).expect("sent");
    }
    restore["keepRegistry"] = true.into();
    world.run_command("restore-finish", &restore).expect("finished");
}

fn erase_a_user(world: &World) {
    let request = json!({ "user": "dana", "listed": 0 });
    world.run_command("erase-user", &request).expect("erased");
}

#[test]
fn pushes_to_a_retired_device_stop_within_ten_seconds_and_its_recipient_is_deleted() {
    for subscribe in [webhook, browser] {
        let world = world();
        let recipients = [1, 2].map(|number| subscribe(&world, number));
        post(&world, "before");
        set_state(&world, 1, State::Retired);
        world.advance_ms(STATE_LIFETIME_MS);
        post(&world, "after");
        let outcomes = recipients.map(|recipient| (recipient.arrivals().len(), recipient.exists()));
        assert_eq!(outcomes, [(1, false), (2, true)]);
    }
}

#[test]
fn a_pending_retry_is_not_sent_to_a_device_that_has_been_retired() {
    let world = world();
    let phone = browser(&world, 1);
    phone.set_response(429, 0);
    post(&world, "one");
    set_state(&world, 1, State::Retired);
    world.advance_ms(HOUR_MS);
    assert_eq!((phone.arrivals().len(), phone.exists()), (1, false));
}

#[test]
fn a_suspended_agent_gets_no_pushes_until_it_is_resumed() {
    for subscribe in [webhook, browser] {
        let world = world();
        let recipient = subscribe(&world, 1);
        set_state(&world, 1, State::Suspended);
        post(&world, "while suspended");
        set_state(&world, 1, State::Active);
        world.advance_ms(HOUR_MS);
        assert_eq!(recipient.arrivals().len(), 0);
        post(&world, "resumed");
        assert_eq!(recipient.arrivals().len(), 1);
    }
}

#[test]
fn a_recipient_gains_its_agent_at_any_renewal_and_keeps_it_after_calls_without_a_proof() {
    for renews_by_registering in [false, true] {
        let world = world();
        let anonymous = world.webhook(1, &PLAIN_TOPIC);
        match renews_by_registering {
            true => proven(&world, 1).register(),
            false => proven(&world, 1).update(Vec::new(), &[]),
        }
        .expect("renewed");
        let anonymous = anonymous.with_subscription(&PLAIN_TOPIC);
        set_state(&world, 1, State::Retired);
        post(&world, "one");
        assert_eq!((anonymous.arrivals().len(), anonymous.exists()), (0, false));
    }
}

#[test]
fn a_queued_push_is_still_sent_after_its_recipient_gains_an_agent() {
    let world = world();
    let anonymous = world.webhook(1, &PLAIN_TOPIC);
    // This recipient has the same caller and host, so its slow response keeps the other one in the queue.
    let slow = world.recipient(2).with_url("https://host-1.example.org/slow");
    slow.with_same_caller_as(&anonymous)
        .with_subscription(&[1; 33])
        .set_response(200, 5_000);
    world.publish(vec![welcome([1; 32], "one")]).expect("published");
    post(&world, "queued");
    assert!(proven(&world, 1).exists() && anonymous.arrivals().is_empty());
    world.advance_ms(5_000);
    assert_eq!(anonymous.arrivals().len(), 1);
}

#[test]
fn while_the_registry_fails_only_the_browsers_of_agents_wait_for_it() {
    for fate in [CallFate::LoseRequest, CallFate::LoseResponse] {
        let world = world();
        let recipients = [
            browser(&world, 1),
            browser(&world, 2),
            world.browser(3, &PLAIN_TOPIC),
            webhook(&world, 4),
        ];
        let counts = || recipients.each_ref().map(|recipient| recipient.arrivals().len());
        set_state(&world, 1, State::Retired);
        world.on_method(QUERY, fate);
        post(&world, "one");
        world.advance_ms(60_000);
        assert_eq!(counts(), [0, 0, 1, 1]);
        world.clear_faults();
        world.advance_ms(15_000);
        assert_eq!(counts(), [0, 1, 1, 1]);
    }
}

#[test]
fn a_push_is_sent_although_the_dispatcher_crashes_while_it_asks_the_registry() {
    let world = world();
    let phone = browser(&world, 1);
    world.on_method(QUERY, CallFate::HoldResponse);
    post(&world, "one");
    world.clear_faults();
    world.crash(DISPATCHER);
    assert_eq!(phone.arrivals().len(), 0);
    world.advance_ms(15_000);
    assert_eq!(phone.arrivals().len(), 1);
}

#[test]
fn the_registry_is_asked_once_for_many_pushes_and_never_while_none_is_due() {
    let world = world();
    for number in 1..=20 {
        webhook(&world, number);
    }
    world.advance_ms(24 * HOUR_MS);
    assert_eq!(query_count(&world), 0);
    post(&world, "one");
    post(&world, "two");
    world.advance_ms(24 * HOUR_MS);
    assert_eq!(
        (world.receivers().arrivals("").len(), query_count(&world)),
        (40, 1)
    );
}

#[test]
fn a_webhook_to_the_workers_own_agent_does_not_wait_for_the_registry() {
    let world = push_load::world();
    let own = proven(&world, 1)
        .with_url(OWN_AGENT)
        .with_subscription(&PLAIN_TOPIC);
    post(&world, "one");
    assert_eq!((own.arrivals().len(), query_count(&world)), (1, 0));
}

#[test]
fn restoring_an_older_backup_deletes_the_recipients_of_devices_retired_since() {
    let world = world();
    let [retired, suspended] = [1, 2].map(|number| browser(&world, number));
    let backup = world.back_up();
    set_state(&world, 1, State::Retired);
    set_state(&world, 2, State::Suspended);
    restore_keeping_registry(&world, backup);
    world.settle();
    assert_eq!((retired.exists(), suspended.exists()), (false, true));
}

#[test]
fn erasure_deletes_recipients_from_a_backup_despite_failures_and_restarts() {
    let world = world();
    let count = QUERY_AGENTS_MAX as u16 + 2;
    for number in 1..=count {
        proven(&world, number).register().expect("registered");
    }
    // Backups omit the salt, so afterwards no recipient can be found by its account.
    world.restore(&world.back_up()).expect("restored");
    world.settle();
    for number in [1, count] {
        set_state(&world, number, State::Retired);
    }
    // Only every second query succeeds, so the audit can end only if it continues from its stored position.
    let mut is_lost = false;
    world.on_call(move |_, method| {
        is_lost ^= method == QUERY;
        match method == QUERY && is_lost {
            true => CallFate::LoseRequest,
            false => CallFate::Respond,
        }
    });
    erase_a_user(&world);
    for _ in 0..3 {
        world.hibernate(DISPATCHER);
        world.advance_ms(60_000);
    }
    assert_eq!(stored_count(&world), u64::from(count) - 2);
    let queries = query_count(&world);
    world.advance_ms(24 * HOUR_MS);
    assert_eq!(query_count(&world), queries);
}

#[test]
fn an_erasure_restarts_an_audit_whose_answer_is_out_of_date() {
    let world = world();
    browser(&world, 1);
    world.on_method(QUERY, CallFate::HoldResponse);
    erase_a_user(&world);
    world.advance_ms(1);
    world.on_method(QUERY, CallFate::LoseRequest);
    set_state(&world, 1, State::Retired);
    erase_a_user(&world);
    world.release_responses();
    world.settle();
    world.clear_faults();
    world.advance_ms(60_000);
    assert_eq!(stored_count(&world), 0);
}

#[test]
fn a_recipient_stored_by_release_0_8_0_belongs_to_the_owner_of_its_invitation_topic() {
    let world = world();
    let recipients = [1, 2, 3].map(|number| browser(&world, number));
    for (number, recipient) in (1..=2).zip(&recipients) {
        let adds = vec![subscription_to(&invitation_topic::for_agent(agent(number)))];
        recipient.update(adds, &[]).expect("subscribed");
    }
    let other_welcomes = vec![subscription_to(&[1; 33])];
    recipients[2].update(other_welcomes, &[]).expect("subscribed");
    // Releases 0.7.0 and 0.8.0 both have schema version 3.
    for statement in [
        "DROP INDEX recipient_by_due",
        "CREATE INDEX recipient_by_due ON recipient (lane, due_ms, id, account, host) \
         WHERE due_ms IS NOT NULL",
        "ALTER TABLE recipient DROP COLUMN agent",
        "ALTER TABLE state DROP COLUMN audit_ms",
        "ALTER TABLE state DROP COLUMN audit_after",
        "DELETE FROM migration WHERE version > 3",
    ] {
        world.run_sql(DISPATCHER, statement);
    }
    set_state(&world, 1, State::Retired);
    assert!(world.recipient(3).exists());
    world.settle();
    let rows = world.run_sql(DISPATCHER, "SELECT agent FROM recipient ORDER BY id");
    let agents = Vec::from_iter(rows.iter().map(|row| row.blob(0).expect("a blob")));
    assert_eq!(agents, [&agent(2).as_bytes()[..], &[]]);
    post(&world, "one");
    assert_eq!(recipients.map(|recipient| recipient.arrivals().len()), [0, 1, 1]);
}
