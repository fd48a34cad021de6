//! Tests that all sends with the same idempotency key produce a single post.

use conclave_conversation::engine::limits::SENDS_PER_KEY_MAX;
use conclave_conversation::engine::{Engine, OpenError, RequestId, SendError, SendKey, StepContext};
use conclave_conversation::store::Row;
use conclave_conversation::store::rows::{PostIntentRow, SEND_KEY_BYTES_MAX};
use conclave_conversation::test_support::{self, SECOND_VERSION};
use conclave_conversation::values::PostId;
use conclave_crypto::randomness::SeededRandomness;

use super::scenario::rows;
use super::world::{CrashPoint, Release, World};

fn key(text: &str) -> SendKey {
    SendKey::try_from(text.to_owned()).unwrap()
}

fn bound_post_id(world: &World, request: RequestId) -> PostId {
    world.members[0].sent[&request].as_ref().unwrap().post_id
}

#[test]
fn concurrent_sends_with_the_same_key_share_one_post_up_to_the_caller_limit() {
    // The members are not yet connected to the Router, so the sends are queued and none of them finds the key
    // already stored.
    let mut world = World::detached(2);
    let pair = world.everyone();
    let requests: Vec<_> = (0..=SENDS_PER_KEY_MAX)
        .map(|_| world.send_with_key(0, &pair, "order", "once"))
        .collect();
    (0..2).for_each(|member| world.attach(member));
    world.settle();
    let post_id = world
        .engine(0)
        .post_with_key(pair.conversation_id(), &key("order"))
        .unwrap();
    assert_eq!(
        world.members[0].sent[&requests[0]],
        Err(SendError::DeliveryPending { post_id })
    );
    assert!(
        requests[1..]
            .iter()
            .all(|request| bound_post_id(&world, *request) == post_id)
    );
    assert_eq!(world.members[1].texts(), ["once"]);
}

#[test]
fn retrying_a_keyed_send_after_a_crash_creates_only_one_post() {
    for point in [CrashPoint::BeforeCommit, CrashPoint::AfterCommit] {
        let mut world = World::new(2);
        let pair = world.everyone();
        world.crash_at.insert(0, point);
        world.send_with_key(0, &pair, "order", "once");
        world.restart(0);
        let again = world.send_with_key(0, &pair, "order", "once");
        world.settle();
        assert_eq!(world.members[1].texts(), ["once"]);
        let stored = world.history(0, &pair).remove(0).record_core;
        assert_eq!(stored.post_intent().post_id, bound_post_id(&world, again));
    }
}

#[test]
fn a_send_key_resolves_to_its_certified_post_while_offline_and_after_an_upgrade() {
    let mut world = World::new(2);
    let pair = world.everyone();
    let first = world.send_with_key(0, &pair, "order", "once");
    world.settle();
    world.crash(0);
    world.members[0].release = Release {
        emits: SECOND_VERSION,
        live: test_support::history_versions(),
    };
    world.open(0);
    let again = world.send_with_key(0, &pair, "order", "once");
    assert_eq!(bound_post_id(&world, again), bound_post_id(&world, first));
}

#[test]
fn reusing_a_send_key_for_different_content_fails_only_within_the_same_conversation() {
    let mut world = World::new(3);
    let pair = world.membership(&[0, 1]);
    let first = world.send_with_key(0, &pair, "order", "once");
    let post_id = world.members[0].bound[&first];
    for _ in 0..2 {
        let stored = world.members[0].store.snapshot();
        let other = world.send_with_key(0, &pair, "order", "twice");
        assert_eq!(
            world.members[0].sent[&other],
            Err(SendError::KeyTaken { post_id })
        );
        assert_eq!(world.members[0].store.snapshot(), stored);
        world.settle();
    }
    let elsewhere = world.send_with_key(0, &world.everyone(), "order", "twice");
    world.settle();
    assert_ne!(bound_post_id(&world, elsewhere), bound_post_id(&world, first));
}

#[test]
fn a_send_key_must_be_between_1_and_256_bytes() {
    let is_key = |text: String| SendKey::try_from(text).is_ok();
    let longest = "é".repeat(SEND_KEY_BYTES_MAX / 2);
    assert_eq!(
        [String::new(), longest.clone(), longest + "x"].map(is_key),
        [false, true, false]
    );
}

#[test]
fn startup_rejects_two_posts_with_the_same_send_key() {
    let mut world = World::new(2);
    for name in ["one", "other"] {
        world.send_with_key(0, &world.everyone(), name, "text");
    }
    let mut stored = world.members[0].store.snapshot();
    for mut row in rows::<PostIntentRow>(&world, 0) {
        row.send_key = Some(key("one"));
        stored.apply(&[row.put()]);
    }
    let context = StepContext {
        now_ms: 0,
        randomness: &mut SeededRandomness::new(1),
    };
    let opened = Engine::open(world.members[0].local(), &stored, context).map(drop);
    assert!(matches!(opened, Err(OpenError::Corrupt(corruption)) if corruption.problem.contains("its key")));
}
