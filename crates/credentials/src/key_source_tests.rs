//! Tests when the key set is fetched.

use super::*;
use crate::{
    algorithm::Algorithm,
    key_set::{KeyMaterial, SigningKey},
};

const START: u64 = 1_000_000_000;

fn set(kid: &str) -> KeySet {
    KeySet::new(vec![SigningKey {
        kid: Some(kid.to_owned()),
        algorithm: Algorithm::EdDsa,
        material: KeyMaterial::Spki(Vec::new()),
    }])
    .expect("one key")
}

fn using(kid: &str) -> Step {
    Step::Use(Rc::new(set(kid)))
}

fn fetch(step: Step) -> Lease {
    match step {
        Step::Fetch(lease) | Step::UseAndFetch(_, lease) => lease,
        other => panic!("{other:?} is no fetch"),
    }
}

fn source_with(kid: &str) -> KeySource {
    let mut source = KeySource::new(Timing::default());
    let lease = fetch(source.step(START));
    source.settle(lease, Some(set(kid)), START, 0);
    source
}

// AUTH-034
#[test]
fn times_that_contradict_each_other_are_refused() {
    assert!(Timing::new(300, 340).is_ok());
    assert!(Timing::new(301, 342).is_ok());
    for (refresh, stale, at_least) in [
        (300, 339, 340),
        (301, 341, 342),
        (1, 11, 12),
        (u32::MAX, u32::MAX, 4_724_464_035),
    ] {
        let refused = Timing::new(refresh, stale);
        let error = TimingError::Stale {
            refresh_seconds: refresh,
            at_least,
        };
        assert_eq!(refused, Err(error), "{refresh} {stale}");
    }
    assert_eq!(Timing::new(0, 3600), Err(TimingError::Refresh));
}

#[test]
fn one_request_fetches_and_the_others_wait_for_it() {
    let mut source = KeySource::new(Timing::default());
    let lease = fetch(source.step(START));
    assert_eq!(source.step(START), Step::Wait);
    assert_eq!(source.step(START + 9_999), Step::Wait);
    assert_eq!(source.key_count(), 0);
    source.settle(lease, Some(set("a")), START + 10, 0);
    assert_eq!(source.step(START + 11), using("a"));
    assert_eq!(source.key_count(), 1);
}

// AUTH-017
#[test]
fn a_source_that_cannot_be_fetched_is_unavailable_after_three_attempts_a_second_apart() {
    let mut source = KeySource::new(Timing::default());
    let mut now = START;
    for attempt in 1..=FIRST_ATTEMPTS {
        let lease = fetch(source.step(now));
        source.settle(lease, None, now, 0);
        if attempt < FIRST_ATTEMPTS {
            assert_eq!(source.step(now + FIRST_RETRY_MS - 1), Step::Wait);
            now += FIRST_RETRY_MS;
        }
    }
    assert_eq!(source.step(now), Step::Unavailable);
    assert_eq!(source.step(now + RETRY_MS - 1), Step::Unavailable);
    now += RETRY_MS;
    let lease = fetch(source.step(now));
    assert_eq!(source.step(now), Step::Wait, "an attempt may mend it");
    source.settle(lease, Some(set("a")), now, 0);
    assert_eq!(source.step(now), using("a"));
}

// AUTH-018
#[test]
fn a_refresh_is_due_after_its_time_and_a_random_tenth_and_replaces_the_whole_set() {
    for (random, due) in [(0, 300_000), (u32::MAX, 329_999), (1 << 31, 315_000)] {
        let mut source = KeySource::new(Timing::default());
        let lease = fetch(source.step(START));
        source.settle(lease, Some(set("a")), START, random);
        assert_eq!(source.step(START + due - 1), using("a"));
        let Step::UseAndFetch(keys, lease) = source.step(START + due) else {
            panic!("a refresh is due");
        };
        assert_eq!(*keys, set("a"));
        assert_eq!(
            source.step(START + due),
            using("a"),
            "one refreshes, all others use"
        );
        source.settle(lease, Some(set("b")), START + due, 0);
        assert_eq!(source.step(START + due), using("b"));
        assert_eq!(source.first_keys().map(|keys| (**keys).clone()), Some(set("a")));
    }
}

// AUTH-018, AUTH-019
#[test]
fn a_failed_refresh_keeps_the_old_set_until_it_is_stale() {
    let mut source = source_with("a");
    let mut now = START + 300_000;
    let mut attempts = 0;
    while now <= START + 3_600_000 {
        match source.step(now) {
            Step::Use(keys) => assert_eq!(*keys, set("a")),
            Step::UseAndFetch(keys, lease) => {
                assert_eq!(*keys, set("a"));
                source.settle(lease, None, now, 0);
                attempts += 1;
            }
            other => panic!("{other:?} at {now}"),
        }
        now += 1_000;
    }
    assert_eq!(attempts, 331, "one every 10 s");
    now = START + 3_600_001;
    let step = source.step(now);
    assert!(matches!(step, Step::Unavailable | Step::Fetch(_)), "{step:?}");
    assert_eq!(source.key_count(), 0);
}

#[test]
fn a_process_that_slept_fetches_before_it_uses_its_keys_again() {
    let mut source = source_with("a");
    let lease = fetch(source.step(START + 340_000));
    assert_eq!(source.step(START + 340_000), Step::Wait);
    source.settle(lease, Some(set("b")), START + 340_100, 0);
    assert_eq!(source.step(START + 340_100), using("b"));

    let mut source = source_with("a");
    let lease = fetch(source.step(START + 1_000_000));
    source.settle(lease, None, START + 1_000_000, 0);
    assert_eq!(
        source.step(START + 1_000_001),
        using("a"),
        "the old set is kept when it fails"
    );

    let mut source = source_with("a");
    assert!(
        matches!(source.step(START + 4_000_000), Step::Fetch(_)),
        "stale by sleeping"
    );
    assert_eq!(source.step(START + 4_000_000), Step::Wait);
}

#[test]
fn an_unknown_key_is_fetched_at_once_and_known_keys_do_not_wait() {
    let mut source = source_with("a");
    let arrival = source.arrival();
    let lease = fetch(source.step_for_key("b", arrival, START));
    assert_eq!(source.step_for_key("b", arrival, START), Step::Wait);
    assert_eq!(source.step_for_key("a", arrival, START), using("a"));
    source.settle(lease, Some(set("b")), START, 0);
    assert_eq!(source.step_for_key("b", arrival, START), using("b"));
}

#[test]
fn only_a_fetch_that_began_after_the_request_proves_that_a_key_is_missing() {
    let mut source = source_with("a");
    let early = source.arrival();
    let lease = fetch(source.step_for_key("b", early, START));
    let late = source.arrival();
    source.settle(lease, Some(set("a")), START, 0);
    assert_eq!(source.step_for_key("b", early, START), using("a"));
    let next = START + UNKNOWN_KEY_REFRESH_MS;
    assert_eq!(source.step_for_key("b", late, next - 1), Step::Wait);
    assert!(matches!(source.step_for_key("b", late, next), Step::Fetch(_)));
}

#[test]
fn a_flood_of_invented_key_ids_causes_one_fetch_a_second() {
    let mut source = source_with("a");
    let mut fetches = 0;
    for now in START..START + 10_000 {
        if let Step::Fetch(lease) = source.step_for_key(&now.to_string(), source.arrival(), now) {
            source.settle(lease, Some(set("a")), now, 0);
            fetches += 1;
        }
    }
    assert_eq!(fetches, 10);
}

#[test]
fn an_unknown_key_is_unavailable_from_a_failed_fetch_until_the_retry() {
    let mut source = source_with("a");
    let arrival = source.arrival();
    let lease = fetch(source.step_for_key("b", arrival, START));
    source.settle(lease, None, START, 0);
    for now in [START, START + RETRY_MS - 1] {
        assert_eq!(source.step_for_key("b", arrival, now), Step::Unavailable);
        assert_eq!(source.step_for_key("a", arrival, now), using("a"));
    }
    assert!(matches!(
        source.step_for_key("b", arrival, START + RETRY_MS),
        Step::Fetch(_)
    ));
}

#[test]
fn a_fetch_that_is_never_settled_is_made_by_another() {
    let mut source = KeySource::new(Timing::default());
    let lost = fetch(source.step(START));
    assert_eq!(source.step(START + LEASE_MS - 1), Step::Wait);
    assert_eq!(
        source.step(START + LEASE_MS),
        Step::Wait,
        "the next attempt is a second away"
    );
    let lease = fetch(source.step(START + LEASE_MS + FIRST_RETRY_MS));
    source.settle(lost, Some(set("late")), START + LEASE_MS + FIRST_RETRY_MS, 0);
    assert_eq!(source.key_count(), 0, "nobody waits for it any more");
    source.settle(lease, Some(set("a")), START + LEASE_MS + FIRST_RETRY_MS, 0);
    assert_eq!(source.step(START + LEASE_MS + FIRST_RETRY_MS), using("a"));
}

#[test]
fn a_process_that_slept_after_a_failed_attempt_fetches_before_it_uses_its_keys_again() {
    let mut source = source_with("a");
    let due = START + 300_000;
    let lease = fetch(source.step(due));
    source.settle(lease, None, due, 0);
    assert_eq!(
        source.step(due + 9_999),
        using("a"),
        "awake, and the next attempt is to come"
    );
    let woken = due + 340_000;
    let step = source.step(woken);
    assert!(matches!(step, Step::Fetch(_)), "{step:?}");
    assert_eq!(source.step(woken), Step::Wait);
    source.settle(fetch(step), None, woken, 0);
    assert_eq!(
        source.step(woken),
        using("a"),
        "the old set is kept when it fails"
    );
}

#[test]
fn a_process_that_slept_through_its_own_fetch_fetches_before_it_uses_its_keys_again() {
    let mut source = source_with("a");
    let lost = fetch(source.step(START + 300_000));
    let woken = START + 1_000_000;
    let step = source.step(woken);
    assert!(matches!(step, Step::Fetch(_)), "{step:?}");
    assert_eq!(source.step(woken + 25), Step::Wait);
    source.settle(lost, Some(set("late")), woken + 50, 0);
    assert_eq!(source.step(woken + 50), Step::Wait);
    source.settle(fetch(step), Some(set("b")), woken + 60, 0);
    assert_eq!(source.step(woken + 60), using("b"));
}

// AUTH-018
#[test]
fn an_unknown_key_does_not_put_off_the_attempts_that_are_due() {
    let mut source = source_with("a");
    let lease = fetch(source.step_for_key("b", source.arrival(), START + 295_000));
    source.settle(lease, None, START + 295_000, 0);
    assert_eq!(source.step(START + 304_999), using("a"));
    assert!(matches!(source.step(START + 305_000), Step::UseAndFetch(_, _)));
}

// AUTH-018
#[test]
fn the_longest_time_between_refreshes_has_a_delay_too() {
    let refresh_seconds = 3_900_000_000;
    let mut source = KeySource::new(Timing::new(refresh_seconds, u32::MAX).expect("times"));
    let lease = fetch(source.step(START));
    source.settle(lease, Some(set("a")), START, u32::MAX);
    let due = START + u64::from(refresh_seconds) * 1_100;
    assert_eq!(source.step(due - 1_000), using("a"));
    assert!(matches!(source.step(due), Step::UseAndFetch(_, _)));
}
