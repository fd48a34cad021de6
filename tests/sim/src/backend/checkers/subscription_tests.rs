//! Tests the Subscribe checker with streams that each have one defect.

use bytes::Bytes;
use conclave_grpc_web::Code;
use conclave_proto::xmtp::backend::v1::{Cursor, EnvelopeMeta, Topic};

use super::{indexes::HistoryIndexes, subscriptions};
use crate::backend::{
    history::History,
    subscription::{ClientBehaviour, Event, SentUpdate, Subscription},
};

fn topic(n: u8) -> Bytes {
    vec![n].into()
}

fn meta(n: u8, id: u64) -> EnvelopeMeta {
    EnvelopeMeta {
        cursor: Some(Cursor { sequence_id: id }),
        topic: Some(Topic { topic: topic(n) }),
        ..EnvelopeMeta::default()
    }
}

fn update(id: u64, adds: &[(u8, u64)], removes: &[u8]) -> Event {
    Event::Sent(SentUpdate {
        id,
        adds: adds.iter().map(|(n, cursor)| (topic(*n), *cursor)).collect(),
        removes: removes.iter().map(|n| topic(*n)).collect(),
    })
}

fn applied(id: u64, targets: &[(u8, u64)]) -> Event {
    Event::Applied(
        id,
        targets.iter().map(|(n, target)| (topic(*n), *target)).collect(),
    )
}

fn messages(metas: &[(u8, u64)]) -> Event {
    Event::Messages(metas.iter().map(|(n, id)| meta(*n, *id)).collect())
}

/// Returns the events of a valid stream: topics 1 and 2 take turns catching up, then topic 1 is removed and
/// re-added with a cursor in the middle of its log.
fn valid_events() -> Vec<Event> {
    vec![
        Event::Started,
        update(1, &[(1, 0), (2, 0)], &[]),
        applied(1, &[(1, 5), (2, 6)]),
        messages(&[(1, 1)]),
        messages(&[(2, 2)]),
        messages(&[(1, 3), (1, 5)]),
        messages(&[(2, 6)]),
        Event::SentPing(77),
        Event::Ponged(77),
        update(2, &[], &[1]),
        applied(2, &[]),
        messages(&[(2, 7)]),
        update(4, &[(1, 3), (2, 0)], &[]),
        applied(4, &[(1, 5)]),
        messages(&[(1, 5)]),
        Event::Pinged(1),
        Event::SentPong(1),
        Event::Pinged(2),
        Event::SentPong(2),
    ]
}

/// Counts the violations in a stream with these events and this final status.
fn count_violations_with(events: Vec<Event>, ended: Option<Code>) -> usize {
    let mut history = History::default();
    let mut subscription = Subscription::new(
        0,
        ClientBehaviour {
            responds_to_pings: true,
        },
    );
    subscription.is_open = ended.is_none();
    subscription.ended = ended;
    for event in events {
        let moment = history.now();
        subscription.events.push((moment, 0, event));
    }
    history.subscriptions.push(subscription);
    let log = |n, ids: &[u64]| (topic(n), ids.iter().map(|id| meta(n, *id)).collect());
    history.logs = vec![log(1, &[1, 3, 5]), log(2, &[2, 6, 7])];
    subscriptions::check(&history, &HistoryIndexes::from_history(&history)).len()
}

fn count_violations(events: Vec<Event>) -> usize {
    count_violations_with(events, None)
}

/// Counts the violations after replacing one event of the valid stream.
fn violations_replacing(index: usize, event: Event) -> usize {
    let mut events = valid_events();
    events[index] = event;
    count_violations(events)
}

fn violations_removing(index: usize) -> usize {
    let mut events = valid_events();
    events.remove(index);
    count_violations(events)
}

#[test]
fn checker_accepts_a_valid_stream() {
    assert_eq!(count_violations(valid_events()), 0);
    assert_eq!(count_violations_with(valid_events(), Some(Code::Unavailable)), 0);
}

// API-250
#[test]
fn checker_detects_a_missing_or_duplicate_started_frame() {
    assert!(violations_removing(0) > 0);
    assert!(violations_replacing(3, Event::Started) > 0);
}

// API-252
#[test]
fn checker_detects_missing_or_incorrect_update_acknowledgments() {
    assert!(violations_removing(10) > 0);
    assert!(violations_replacing(10, applied(3, &[])) > 0, "another id");
    assert!(
        violations_replacing(2, applied(1, &[(2, 6), (1, 5)])) > 0,
        "another order"
    );
    assert!(violations_replacing(2, applied(1, &[(1, 5)])) > 0, "a topic less");
    assert!(
        violations_replacing(2, applied(1, &[(1, 4), (2, 6)])) > 0,
        "no envelope"
    );
    assert!(
        violations_replacing(13, applied(4, &[(1, 3)])) > 0,
        "below what was known by then"
    );
    assert!(
        violations_replacing(13, applied(4, &[(1, 5), (2, 7)])) > 0,
        "what was registered already"
    );
}

// API-253, API-254
#[test]
fn checker_detects_unrequested_missing_duplicate_or_reordered_envelopes() {
    assert!(violations_replacing(11, messages(&[(1, 5)])) > 0, "removed");
    assert!(violations_replacing(3, messages(&[(1, 3)])) > 0, "a gap");
    assert!(violations_replacing(4, messages(&[(1, 1)])) > 0, "a repeat");
    assert!(
        violations_replacing(14, messages(&[(1, 1)])) > 0,
        "below the cursor of the add"
    );
    assert!(
        violations_replacing(5, messages(&[(1, 5), (1, 3)])) > 0,
        "out of order"
    );
}

// API-261
#[test]
fn checker_detects_a_topic_that_catches_up_out_of_turn() {
    let mut events = valid_events();
    events.swap(4, 5);
    assert!(count_violations(events) > 0);
}

// API-255, API-256, API-257
#[test]
fn checker_detects_overlapping_pings_and_a_pong_with_the_wrong_nonce() {
    assert!(
        violations_removing(16) > 0,
        "a second Ping while one is unanswered"
    );
    assert!(violations_replacing(8, Event::Ponged(78)) > 0, "another nonce");
}

// API-259
#[test]
fn checker_detects_a_stream_that_ends_without_a_valid_reason() {
    for code in [
        Code::Ok,
        Code::InvalidArgument,
        Code::DeadlineExceeded,
        Code::ResourceExhausted,
        Code::Internal,
    ] {
        assert!(count_violations_with(valid_events(), Some(code)) > 0, "{code}");
    }
    let mut events = valid_events();
    events.push(Event::EndedItsHalf);
    assert_eq!(count_violations_with(events, Some(Code::Ok)), 0);
}
