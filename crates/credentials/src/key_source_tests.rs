//! Tests when `KeySetCache` fetches and refreshes the key set.

use super::*;
use crate::{
    algorithm::Algorithm,
    key_set::{KeyMaterial, SigningKey},
};

const START: u64 = 1_000_000_000;

fn key_set_with(kid: &str) -> KeySet {
    KeySet::new(vec![SigningKey {
        kid: Some(kid.to_owned()),
        algorithm: Algorithm::EdDsa,
        material: KeyMaterial::Spki(Vec::new()),
    }])
    .expect("one key")
}

fn use_step(kid: &str) -> FetchStep {
    FetchStep::Use(Rc::new(key_set_with(kid)))
}

fn expect_fetch(step: FetchStep) -> FetchLease {
    match step {
        FetchStep::Fetch(lease) | FetchStep::UseAndFetch(_, lease) => lease,
        other => panic!("{other:?} is no fetch"),
    }
}

fn source_with(kid: &str) -> KeySetCache {
    let mut source = KeySetCache::new(RefreshTiming::default());
    let lease = expect_fetch(source.next_step(START));
    source.finish_fetch(lease, Some(key_set_with(kid)), START, 0);
    source
}

// AUTH-034
#[test]
fn refresh_timing_rejects_a_zero_interval_or_a_stale_limit_that_is_too_short() {
    assert!(RefreshTiming::new(300, 340).is_ok());
    assert!(RefreshTiming::new(301, 342).is_ok());
    for (refresh, stale, at_least) in [
        (300, 339, 340),
        (301, 341, 342),
        (1, 11, 12),
        (u32::MAX, u32::MAX, 4_724_464_035),
    ] {
        let rejected = RefreshTiming::new(refresh, stale);
        let error = RefreshTimingError::Stale {
            refresh_seconds: refresh,
            at_least,
        };
        assert_eq!(rejected, Err(error), "{refresh} {stale}");
    }
    assert_eq!(RefreshTiming::new(0, 3600), Err(RefreshTimingError::Refresh));
}

#[test]
fn concurrent_requests_wait_for_a_single_key_set_fetch() {
    let mut source = KeySetCache::new(RefreshTiming::default());
    let lease = expect_fetch(source.next_step(START));
    assert_eq!(source.next_step(START), FetchStep::Wait);
    assert_eq!(source.next_step(START + 9_999), FetchStep::Wait);
    assert_eq!(source.key_count(), 0);
    source.finish_fetch(lease, Some(key_set_with("a")), START + 10, 0);
    assert_eq!(source.next_step(START + 11), use_step("a"));
    assert_eq!(source.key_count(), 1);
}

// AUTH-017
#[test]
fn the_key_set_is_unavailable_after_three_failed_fetches_a_second_apart() {
    let mut source = KeySetCache::new(RefreshTiming::default());
    let mut now = START;
    for attempt in 1..=FIRST_ATTEMPTS {
        let lease = expect_fetch(source.next_step(now));
        source.finish_fetch(lease, None, now, 0);
        if attempt < FIRST_ATTEMPTS {
            assert_eq!(source.next_step(now + FIRST_RETRY_MS - 1), FetchStep::Wait);
            now += FIRST_RETRY_MS;
        }
    }
    assert_eq!(source.next_step(now), FetchStep::Unavailable);
    assert_eq!(source.next_step(now + RETRY_MS - 1), FetchStep::Unavailable);
    now += RETRY_MS;
    let lease = expect_fetch(source.next_step(now));
    assert_eq!(source.next_step(now), FetchStep::Wait, "an attempt may mend it");
    source.finish_fetch(lease, Some(key_set_with("a")), now, 0);
    assert_eq!(source.next_step(now), use_step("a"));
}

// AUTH-018
#[test]
fn a_refresh_is_due_after_the_interval_plus_jitter_and_replaces_the_key_set() {
    for (random, due) in [(0, 300_000), (u32::MAX, 329_999), (1 << 31, 315_000)] {
        let mut source = KeySetCache::new(RefreshTiming::default());
        let lease = expect_fetch(source.next_step(START));
        source.finish_fetch(lease, Some(key_set_with("a")), START, random);
        assert_eq!(source.next_step(START + due - 1), use_step("a"));
        let FetchStep::UseAndFetch(keys, lease) = source.next_step(START + due) else {
            panic!("a refresh is due");
        };
        assert_eq!(*keys, key_set_with("a"));
        assert_eq!(
            source.next_step(START + due),
            use_step("a"),
            "one refreshes, all others use"
        );
        source.finish_fetch(lease, Some(key_set_with("b")), START + due, 0);
        assert_eq!(source.next_step(START + due), use_step("b"));
        assert_eq!(
            source.first_fetched_keys().map(|keys| (**keys).clone()),
            Some(key_set_with("a"))
        );
    }
}

// AUTH-018, AUTH-019
#[test]
fn a_failed_refresh_keeps_the_old_set_until_it_is_stale() {
    let mut source = source_with("a");
    let mut now = START + 300_000;
    let mut attempts = 0;
    while now <= START + 3_600_000 {
        match source.next_step(now) {
            FetchStep::Use(keys) => assert_eq!(*keys, key_set_with("a")),
            FetchStep::UseAndFetch(keys, lease) => {
                assert_eq!(*keys, key_set_with("a"));
                source.finish_fetch(lease, None, now, 0);
                attempts += 1;
            }
            other => panic!("{other:?} at {now}"),
        }
        now += 1_000;
    }
    assert_eq!(attempts, 331, "one every 10 s");
    now = START + 3_600_001;
    let step = source.next_step(now);
    assert!(
        matches!(step, FetchStep::Unavailable | FetchStep::Fetch(_)),
        "{step:?}"
    );
    assert_eq!(source.key_count(), 0);
}

#[test]
fn after_a_long_sleep_the_cache_refetches_before_using_its_keys() {
    let mut source = source_with("a");
    let lease = expect_fetch(source.next_step(START + 340_000));
    assert_eq!(source.next_step(START + 340_000), FetchStep::Wait);
    source.finish_fetch(lease, Some(key_set_with("b")), START + 340_100, 0);
    assert_eq!(source.next_step(START + 340_100), use_step("b"));

    let mut source = source_with("a");
    let lease = expect_fetch(source.next_step(START + 1_000_000));
    source.finish_fetch(lease, None, START + 1_000_000, 0);
    assert_eq!(
        source.next_step(START + 1_000_001),
        use_step("a"),
        "the old set is kept when it fails"
    );

    let mut source = source_with("a");
    assert!(
        matches!(source.next_step(START + 4_000_000), FetchStep::Fetch(_)),
        "stale by sleeping"
    );
    assert_eq!(source.next_step(START + 4_000_000), FetchStep::Wait);
}

#[test]
fn an_unknown_key_id_triggers_an_immediate_fetch_without_blocking_known_keys() {
    let mut source = source_with("a");
    let arrival = source.request_arrival_marker();
    let lease = expect_fetch(source.next_step_for_key("b", arrival, START));
    assert_eq!(source.next_step_for_key("b", arrival, START), FetchStep::Wait);
    assert_eq!(source.next_step_for_key("a", arrival, START), use_step("a"));
    source.finish_fetch(lease, Some(key_set_with("b")), START, 0);
    assert_eq!(source.next_step_for_key("b", arrival, START), use_step("b"));
}

#[test]
fn only_a_fetch_started_after_the_request_arrived_proves_that_a_key_is_missing() {
    let mut source = source_with("a");
    let early = source.request_arrival_marker();
    let lease = expect_fetch(source.next_step_for_key("b", early, START));
    let late = source.request_arrival_marker();
    source.finish_fetch(lease, Some(key_set_with("a")), START, 0);
    assert_eq!(source.next_step_for_key("b", early, START), use_step("a"));
    let next = START + UNKNOWN_KEY_REFRESH_MS;
    assert_eq!(source.next_step_for_key("b", late, next - 1), FetchStep::Wait);
    assert!(matches!(
        source.next_step_for_key("b", late, next),
        FetchStep::Fetch(_)
    ));
}

#[test]
fn a_flood_of_unknown_key_ids_causes_only_one_fetch_per_second() {
    let mut source = source_with("a");
    let mut fetches = 0;
    for now in START..START + 10_000 {
        if let FetchStep::Fetch(lease) =
            source.next_step_for_key(&now.to_string(), source.request_arrival_marker(), now)
        {
            source.finish_fetch(lease, Some(key_set_with("a")), now, 0);
            fetches += 1;
        }
    }
    assert_eq!(fetches, 10);
}

#[test]
fn after_a_failed_fetch_an_unknown_key_id_returns_unavailable_until_a_retry_is_due() {
    let mut source = source_with("a");
    let arrival = source.request_arrival_marker();
    let lease = expect_fetch(source.next_step_for_key("b", arrival, START));
    source.finish_fetch(lease, None, START, 0);
    for now in [START, START + RETRY_MS - 1] {
        assert_eq!(
            source.next_step_for_key("b", arrival, now),
            FetchStep::Unavailable
        );
        assert_eq!(source.next_step_for_key("a", arrival, now), use_step("a"));
    }
    assert!(matches!(
        source.next_step_for_key("b", arrival, START + RETRY_MS),
        FetchStep::Fetch(_)
    ));
}

#[test]
fn a_fetch_whose_lease_expires_is_retried_and_its_late_result_is_ignored() {
    let mut source = KeySetCache::new(RefreshTiming::default());
    let lost = expect_fetch(source.next_step(START));
    assert_eq!(source.next_step(START + LEASE_MS - 1), FetchStep::Wait);
    assert_eq!(
        source.next_step(START + LEASE_MS),
        FetchStep::Wait,
        "the next attempt is a second away"
    );
    let lease = expect_fetch(source.next_step(START + LEASE_MS + FIRST_RETRY_MS));
    source.finish_fetch(
        lost,
        Some(key_set_with("late")),
        START + LEASE_MS + FIRST_RETRY_MS,
        0,
    );
    assert_eq!(source.key_count(), 0, "nobody waits for it any more");
    source.finish_fetch(
        lease,
        Some(key_set_with("a")),
        START + LEASE_MS + FIRST_RETRY_MS,
        0,
    );
    assert_eq!(source.next_step(START + LEASE_MS + FIRST_RETRY_MS), use_step("a"));
}

#[test]
fn after_a_failed_fetch_and_a_long_sleep_the_cache_refetches_before_using_its_keys() {
    let mut source = source_with("a");
    let due = START + 300_000;
    let lease = expect_fetch(source.next_step(due));
    source.finish_fetch(lease, None, due, 0);
    assert_eq!(
        source.next_step(due + 9_999),
        use_step("a"),
        "awake, and the next attempt is to come"
    );
    let woken = due + 340_000;
    let step = source.next_step(woken);
    assert!(matches!(step, FetchStep::Fetch(_)), "{step:?}");
    assert_eq!(source.next_step(woken), FetchStep::Wait);
    source.finish_fetch(expect_fetch(step), None, woken, 0);
    assert_eq!(
        source.next_step(woken),
        use_step("a"),
        "the old set is kept when it fails"
    );
}

#[test]
fn after_sleeping_through_a_fetch_the_cache_refetches_before_using_its_keys() {
    let mut source = source_with("a");
    let lost = expect_fetch(source.next_step(START + 300_000));
    let woken = START + 1_000_000;
    let step = source.next_step(woken);
    assert!(matches!(step, FetchStep::Fetch(_)), "{step:?}");
    assert_eq!(source.next_step(woken + 25), FetchStep::Wait);
    source.finish_fetch(lost, Some(key_set_with("late")), woken + 50, 0);
    assert_eq!(source.next_step(woken + 50), FetchStep::Wait);
    source.finish_fetch(expect_fetch(step), Some(key_set_with("b")), woken + 60, 0);
    assert_eq!(source.next_step(woken + 60), use_step("b"));
}

// AUTH-018
#[test]
fn a_failed_fetch_for_an_unknown_key_id_delays_the_refresh_only_by_the_retry_interval() {
    let mut source = source_with("a");
    let lease = expect_fetch(source.next_step_for_key("b", source.request_arrival_marker(), START + 295_000));
    source.finish_fetch(lease, None, START + 295_000, 0);
    assert_eq!(source.next_step(START + 304_999), use_step("a"));
    assert!(matches!(
        source.next_step(START + 305_000),
        FetchStep::UseAndFetch(_, _)
    ));
}

// AUTH-018
#[test]
fn jitter_also_applies_to_a_very_long_refresh_interval() {
    let refresh_seconds = 3_900_000_000;
    let mut source = KeySetCache::new(RefreshTiming::new(refresh_seconds, u32::MAX).expect("times"));
    let lease = expect_fetch(source.next_step(START));
    source.finish_fetch(lease, Some(key_set_with("a")), START, u32::MAX);
    let due = START + u64::from(refresh_seconds) * 1_100;
    assert_eq!(source.next_step(due - 1_000), use_step("a"));
    assert!(matches!(source.next_step(due), FetchStep::UseAndFetch(_, _)));
}
