//! Tests the lazy engine, which loads its conversations on demand. Member 0 runs it.

use conclave_conversation::engine::limits::{INVITATIONS_PER_INITIATOR_MAX, PARTIES_TO_FILL_CACHE};
use conclave_conversation::engine::timing::{DAY_MS, QUIET_MS, STABLE_AFTER_MS, TICK_MS};
use conclave_conversation::engine::{
    AcceptPolicy, CacheEvent, CacheInput, ConsentChoice, ContactStatus, Engine, Input, OpenError,
    ResourcePolicy, SendError,
};
use conclave_conversation::membership::Membership;
use conclave_conversation::store::rows::{ConversationSummaryRow, Party, PartyUsageRow};
use conclave_conversation::store::{Key, MemoryStore, Table};
use conclave_conversation::test_support::{Agent, Conversation};
use conclave_crypto::base64url;

use super::strangers::{invite, invite_into};
use super::users::world_with_users;
use super::world::World;

pub(crate) fn with_lazy_engine(mut world: World) -> World {
    world.members[0].is_lazy = true;
    world.set_policy(0, |policy| policy.sleeps = true);
    world
}

pub(crate) fn send_cache_input(world: &mut World, input: CacheInput) {
    world.handle(0, Input::Cache(input));
}

/// Advances the clock by `duration_ms`, one cache tick at a time. Like a real host, reports every loaded
/// topic as subscribed before each tick.
pub(crate) fn run(world: &mut World, duration_ms: u64) {
    for _ in 0..duration_ms.div_ceil(TICK_MS) {
        world.settle();
        let topics = world.members[0]
            .readers
            .keys()
            .map(|topic| base64url::encode(topic));
        let topics = topics.collect();
        send_cache_input(world, CacheInput::Subscribed(topics));
        world.advance_clock(TICK_MS);
    }
}

fn acknowledge_all(world: &mut World) {
    for delivery in world.members[0].delivered.clone() {
        if !world.members[0]
            .acknowledged
            .contains(&delivery.delivery_token.to_string())
        {
            world.acknowledge(0, &delivery);
        }
    }
}

/// Lets member 0 finish its work, then unloads its conversations and closes its engine. Returns the time at
/// which it is next due to wake, if any.
pub(crate) fn sleep(world: &mut World) -> Option<u64> {
    world.settle();
    acknowledge_all(world);
    run(world, QUIET_MS + 2 * TICK_MS);
    world.unload_all(0)
}

pub(crate) fn wake(world: &mut World) {
    world.members[0].cache_events.clear();
    world.restart(0);
    run(world, TICK_MS);
}

pub(crate) fn summary(world: &World, membership: &Membership) -> ConversationSummaryRow {
    let key = ConversationSummaryRow::key_for(*membership.conversation_id());
    world.members[0].store.snapshot().row(&key).unwrap().unwrap()
}

/// Simulates a webhook that notifies member 0 of a new envelope on the conversation's topic.
pub(crate) fn send_webhook(world: &mut World, membership: &Membership) {
    let topic = summary(world, membership).topic.unwrap();
    let position = 0;
    send_cache_input(world, CacheInput::NewEnvelope { topic, position });
}

fn load_count(world: &World) -> usize {
    let events = world.members[0].cache_events.iter();
    events
        .filter(|event| matches!(event, CacheEvent::Loaded(_)))
        .count()
}

/// Sets up a lazy member 0 that has posted to each of `peers` other members and is now asleep. Also returns
/// those direct conversations.
pub(crate) fn world_with_peers(peers: usize) -> (World, Vec<Membership>) {
    let mut world = with_lazy_engine(World::new(peers + 1));
    let directs: Vec<_> = (1..=peers).map(|peer| world.membership(&[0, peer])).collect();
    for direct in &directs {
        assert!(world.post(0, direct, "hello"));
    }
    assert_eq!(sleep(&mut world), None);
    (world, directs)
}

#[test]
fn a_woken_engine_loads_only_the_conversation_that_received_a_webhook() {
    let (mut world, directs) = world_with_peers(3);
    wake(&mut world);
    assert_eq!((load_count(&world), world.members[0].readers.len()), (0, 1));
    assert!(!world.post(2, &directs[1], "are you there?"));
    send_webhook(&mut world, &directs[1]);
    run(&mut world, TICK_MS);
    assert_eq!(
        (load_count(&world), world.members[0].texts()),
        (1, vec!["are you there?".to_owned()])
    );
    assert_eq!(sleep(&mut world), None);
    world.check_invariants(&directs[1]);
}

#[test]
fn a_webhook_for_an_already_read_envelope_does_not_load_the_conversation() {
    let (mut world, directs) = world_with_peers(1);
    wake(&mut world);
    let row = summary(&world, &directs[0]);
    let topic = row.topic.unwrap();
    let position = row.read_to.position;
    send_cache_input(&mut world, CacheInput::NewEnvelope { topic, position });
    run(&mut world, TICK_MS);
    assert_eq!(load_count(&world), 0);
}

#[test]
fn a_conversation_that_was_loaded_at_a_crash_is_reloaded_on_restart() {
    let (mut world, directs) = world_with_peers(2);
    wake(&mut world);
    world.send(0, &directs[0], "stored, and not sent");
    world.crash(0);
    wake(&mut world);
    assert_eq!((load_count(&world), world.chain(1, &directs[0]).len()), (1, 2));
}

#[test]
fn a_conversation_evicted_during_its_quiet_period_is_scheduled_to_reload_when_it_ends() {
    let (mut world, directs) = world_with_peers(1);
    wake(&mut world);
    assert!(world.post(0, &directs[0], "again"));
    assert_eq!(world.unload_all(0), Some(world.now_ms + QUIET_MS));
}

#[test]
fn a_conversation_stays_scheduled_for_loading_until_its_topic_is_subscribed() {
    let mut world = with_lazy_engine(World::new(2));
    assert!(world.post(0, &world.everyone(), "hello"));
    world.advance_clock(2 * QUIET_MS);
    assert!(world.unload_all(0).is_some());
}

#[test]
fn an_unacknowledged_delivery_is_retried_with_increasing_backoff() {
    let (mut world, directs) = world_with_peers(1);
    wake(&mut world);
    world.send(1, &directs[0], "this fails");
    send_webhook(&mut world, &directs[0]);
    let mut pauses = Vec::new();
    for _ in 0..3 {
        run(&mut world, QUIET_MS + 2 * TICK_MS);
        let due_ms = world.unload_all(0).expect("a delivery is left");
        pauses.push(due_ms - world.now_ms);
        world.now_ms = due_ms;
        wake(&mut world);
    }
    assert!(pauses[0] < pauses[1] && pauses[1] < pauses[2], "{pauses:?}");
    assert_eq!(world.members[0].texts().len(), 4);
    assert_eq!(sleep(&mut world), None);
}

#[test]
fn blocking_and_unblocking_a_user_apply_to_devices_whose_conversations_are_not_loaded() {
    let mut world = with_lazy_engine(world_with_users(&["owner", "eve", "eve", "eve"]));
    let [first, second, third] = [1, 2, 3].map(|device| world.membership(&[0, device]));
    assert!(world.post(0, &first, "hello") && world.post(0, &second, "hello"));
    world.choose(0, ConsentChoice::Block(world.members[1].agent.card.clone()));
    sleep(&mut world);
    wake(&mut world);
    assert!(!world.post(3, &third, "a new device"));
    world.send(2, &second, "an old device");
    send_webhook(&mut world, &second);
    sleep(&mut world);
    assert!(world.members[0].delivered.is_empty());
    wake(&mut world);
    world.choose(0, ConsentChoice::Unblock(world.members[2].agent.card.clone()));
    run(&mut world, TICK_MS);
    assert_eq!(world.members[0].texts(), ["an old device"]);
}

#[test]
fn a_block_stops_no_signed_group_whether_or_not_it_is_loaded() {
    for is_loaded in [false, true] {
        let mut world = with_lazy_engine(World::new(3));
        let group = world.everyone();
        world.send(1, &group, "first");
        run(&mut world, TICK_MS);
        if !is_loaded {
            sleep(&mut world);
            wake(&mut world);
        }
        world.choose(0, ConsentChoice::Block(world.members[1].agent.card.clone()));
        world.send(2, &group, "second");
        send_webhook(&mut world, &group);
        sleep(&mut world);
        assert_eq!(world.members[0].texts(), ["first", "second"]);
    }
}

#[test]
fn quota_usage_stored_by_the_lazy_engine_matches_what_an_eager_engine_computes() {
    let mut world = with_lazy_engine(world_with_users(&["owner", "dana", "dana", "eve"]));
    for (author, members) in [(0, &[0, 1][..]), (2, &[0, 2]), (3, &[0, 3]), (0, &[0, 1, 2])] {
        assert!(world.post(author, &world.membership(members), "hello"));
        sleep(&mut world);
        wake(&mut world);
    }
    let dana = &world.members[1].agent.card.clone();
    let stored = world.engine(0).stored_usage(Party::from_card(dana)).unwrap();
    let strangers: PartyUsageRow = world.members[0]
        .store
        .snapshot()
        .row(&PartyUsageRow::key_for(None))
        .unwrap()
        .unwrap();
    assert_eq!(
        strangers.used_bytes,
        summary(&world, &world.membership(&[0, 3])).charges[0].unanswered_bytes
    );

    world.members[0].store = MemoryStore::from_snapshot(world.members[0].store.snapshot());
    world.members[0].is_lazy = false;
    world.restart(0);
    let whole: &Engine = world.engine(0);
    let counted = whole.contacts().find(|view| view.card == dana).unwrap();
    assert_eq!(
        stored,
        (ContactStatus::Known, counted.used_bytes, counted.quota_bytes)
    );
}

#[test]
fn a_corrupt_conversation_is_quarantined_without_affecting_the_others() {
    let (mut world, directs) = world_with_peers(2);
    let record = Key::single(directs[0].conversation_id()).with(0_u64);
    world.members[0]
        .store
        .put_raw_rows([(Table::CertifiedRecords, record, b"damaged".to_vec())]);
    wake(&mut world);
    let request = world.send(0, &directs[0], "never signed");
    let rejected = &world.members[0].sent[&request];
    assert!(
        matches!(rejected, Err(SendError::Unloadable(OpenError::Corrupt(_)))),
        "{rejected:?}"
    );
    assert!(matches!(
        world.members[0].cache_events[..],
        [CacheEvent::Quarantined { damage: Some(_), .. }]
    ));
    assert!(world.post(0, &directs[1], "goes on"));
    let now_ms = world.now_ms;
    assert_eq!(sleep(&mut world), Some(now_ms + DAY_MS));
}

#[test]
fn sending_fails_if_the_conversation_is_missing_its_summary_or_a_pending_post() {
    for table in [Table::Summaries, Table::PostIntents] {
        let (mut world, directs) = world_with_peers(1);
        world.crash(1);
        wake(&mut world);
        world.send(0, &directs[0], "unfinished");
        sleep(&mut world);
        let mut rows = world.members[0].store.snapshot();
        for key in rows.keys(table).cloned().collect::<Vec<_>>() {
            rows.remove(table, &key);
        }
        world.members[0].store = MemoryStore::from_snapshot(rows);
        world.restart(0);
        let request = world.send(0, &directs[0], "would be signed for the same place");
        assert!(matches!(
            world.members[0].sent[&request],
            Err(SendError::Unloadable(_))
        ));
    }
}

#[test]
fn a_conversation_is_quarantined_after_repeated_crashes_right_after_loading() {
    let (mut world, directs) = world_with_peers(1);
    wake(&mut world);
    send_webhook(&mut world, &directs[0]);
    for _ in 0..6 {
        wake(&mut world);
    }
    assert!(matches!(
        world.members[0].cache_events[..],
        [CacheEvent::Quarantined { damage: None, .. }]
    ));
    send_webhook(&mut world, &directs[0]);
    run(&mut world, TICK_MS);
    assert_eq!(load_count(&world), 0);
}

/// Returns `count` distinct groups, each with members 0 and 1 and at least one other. The first 15 groups
/// take their other members from members 2 to 5, and later groups also include member 6.
fn groups(world: &World, count: usize) -> Vec<Membership> {
    let others = |bits: usize| (0..5).filter(move |bit| bits >> bit & 1 == 1).map(|bit| bit + 2);
    let group = |bits| world.membership(&[0, 1].into_iter().chain(others(bits)).collect::<Vec<_>>());
    (1..=count).map(group).collect()
}

#[test]
fn a_peer_with_many_conversations_waiting_to_load_does_not_delay_other_peers() {
    let mut world = with_lazy_engine(World::new(6));
    let per_party = ResourcePolicy::default().cache_slots / PARTIES_TO_FILL_CACHE;
    let groups = groups(&world, per_party + 2);
    let direct = world.membership(&[0, 5]);
    world.choose(0, ConsentChoice::MarkKnown(world.members[1].agent.card.clone()));
    for group in &groups {
        assert!(world.post(1, group, "hello"));
    }
    assert!(world.post(0, &direct, "hello"));
    sleep(&mut world);
    wake(&mut world);
    for conversation in groups.iter().chain([&direct]) {
        world.now_ms += 1;
        send_webhook(&mut world, conversation);
    }
    world.advance_clock(0);
    assert_eq!(load_count(&world), per_party + 1);
    assert!(world.engine(0).conversation(direct.conversation_id()).is_some());
    run(&mut world, 3 * TICK_MS);
    assert_eq!(load_count(&world), groups.len() + 1);
}

#[test]
fn unloaded_invitations_count_toward_the_per_initiator_limit() {
    let mut world = with_lazy_engine(World::new(7));
    world.set_policy(0, |policy| policy.accept = AcceptPolicy::Nobody);
    (2..7).for_each(|member| world.crash(member));
    for group in groups(&world, INVITATIONS_PER_INITIATOR_MAX + 1) {
        world.send(1, &group, "hello");
        world.settle();
        world.unload_all(0);
        world.restart(0);
    }
    let entries = world.members[0]
        .store
        .snapshot()
        .keys(Table::WatchedConversations)
        .count();
    assert_eq!(entries, INVITATIONS_PER_INITIATOR_MAX);
}

#[test]
fn the_quiet_period_after_a_post_survives_a_reload_and_a_restart() {
    let (mut world, directs) = world_with_peers(1);
    let question = CacheInput::Load(*directs[0].conversation_id());
    wake(&mut world);
    assert!(world.post(0, &directs[0], "again"));
    let due_ms = world.unload_all(0);
    wake(&mut world);
    send_cache_input(&mut world, question.clone());
    assert_eq!(world.unload_all(0), due_ms);

    world.restart(0);
    assert!(world.post(0, &directs[0], "before the reset"));
    world.restart(0);
    send_cache_input(&mut world, question);
    assert_eq!(world.unload_all(0), Some(world.now_ms + QUIET_MS));
}

#[test]
fn crashes_long_after_loading_do_not_quarantine_the_conversation() {
    let (mut world, directs) = world_with_peers(1);
    wake(&mut world);
    send_webhook(&mut world, &directs[0]);
    for _ in 0..8 {
        wake(&mut world);
        run(&mut world, STABLE_AFTER_MS);
        assert_eq!(load_count(&world), 1);
    }
}

#[test]
fn reloading_a_conversation_does_not_repeat_its_daily_nudge() {
    let (mut world, directs) = world_with_peers(1);
    world.crash(1);
    wake(&mut world);
    world.send(0, &directs[0], "unanswered");
    world.now_ms = sleep(&mut world).expect("a nudge is due");
    let before = world.router.log.len();
    wake(&mut world);
    let nudged = world.router.log.len();
    world.now_ms = world.unload_all(0).expect("the quiet time ends");
    wake(&mut world);
    assert_eq!((load_count(&world), nudged > before), (1, true));
    assert_eq!(world.router.log.len(), nudged);
}

#[test]
fn rereading_envelopes_during_recovery_does_not_start_a_quiet_period() {
    let (mut world, directs) = world_with_peers(1);
    world.crash(1);
    world.restart_router(1);
    wake(&mut world);
    world.send(0, &directs[0], "waits for the recovery");
    run(&mut world, TICK_MS);
    // Wake member 0 and reload the conversation twice. The first load sends a catch-up request.
    for _ in 0..2 {
        world.now_ms = world.unload_all(0).expect("the quiet time ends");
        wake(&mut world);
    }
    assert_eq!(load_count(&world), 1);
    assert_eq!(world.unload_all(0), Some(world.now_ms + DAY_MS));
}

#[test]
fn a_conversation_unblocked_right_after_a_cache_tick_stays_cached() {
    let mut world = with_lazy_engine(world_with_users(&["owner", "eve", "eve"]));
    let direct = world.membership(&[0, 1]);
    let card = world.members[2].agent.card.clone();
    assert!(world.post(0, &direct, "hello"));
    world.choose(0, ConsentChoice::Block(card.clone()));
    world.now_ms += QUIET_MS;
    let heads = world.heads(0);
    let tick = world.call_engine(0, |engine, context| engine.tick_cache(&heads, context));
    world.commit(0, tick);
    world.choose(0, ConsentChoice::Unblock(card));
    assert!(world.engine(0).conversation(direct.conversation_id()).is_some());
}

#[test]
fn a_pending_invitation_is_scheduled_to_reload_in_a_day_and_is_read_once_its_sender_is_known() {
    let mut world = with_lazy_engine(world_with_users(&["owner", "dana", "dana"]));
    world.set_policy(0, |policy| policy.accept = AcceptPolicy::Nobody);
    world.send(1, &world.membership(&[0, 1]), "hello");
    world.settle();
    world.crash(1);
    assert_eq!(world.unload_all(0), Some(world.now_ms + DAY_MS));
    wake(&mut world);
    world.choose(0, ConsentChoice::MarkKnown(world.members[2].agent.card.clone()));
    assert!(summary(&world, &world.membership(&[0, 1])).is_read);
}

#[test]
fn invitations_from_strangers_that_fill_the_cache_do_not_block_other_loads() {
    let (mut world, directs) = world_with_peers(1);
    world.members[0].policy.cache_slots = 2;
    wake(&mut world);
    for stranger in 10..13 {
        invite(&mut world, &[stranger]);
    }
    send_webhook(&mut world, &directs[0]);
    world.advance_clock(0);
    assert!(
        world
            .engine(0)
            .conversation(directs[0].conversation_id())
            .is_some()
    );
}

#[test]
fn an_invitation_signed_by_a_non_member_does_not_load_the_conversation() {
    let (mut world, directs) = world_with_peers(1);
    wake(&mut world);
    let conversation = Conversation::from_agents(vec![Agent::new(0), Agent::new(1)]);
    assert_eq!(
        conversation.membership.conversation_id(),
        directs[0].conversation_id()
    );
    invite_into(&mut world, conversation, Agent::new(10).key);
    assert_eq!(load_count(&world), 0);
}
