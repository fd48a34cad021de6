use proptest::prelude::*;

use super::*;

fn content(topics: &[&str], bytes: usize) -> PublishContent {
    let envelopes = topics
        .iter()
        .map(|topic| NewEnvelope {
            topic: Bytes::copy_from_slice(topic.as_bytes()),
            body: vec![0; bytes].into(),
            ..Default::default()
        })
        .collect();
    PublishContent {
        envelopes,
        ..Default::default()
    }
}

fn publish(content: PublishContent) -> WorkItem {
    WorkItem::Publish(PendingPublish {
        content,
        expected_router_instance: None,
        reply: oneshot::channel().0,
    })
}

fn transaction(number: u64) -> Transaction {
    Transaction {
        shard: 0,
        incarnation: 1,
        number,
    }
}

fn prepare(number: u64, topics: &[&str], wait: bool) -> WorkItem {
    WorkItem::Prepare(PendingPrepare {
        transaction: transaction(number),
        content: content(topics, 1),
        wait,
        is_coordinator: false,
        reply: oneshot::channel().0,
    })
}

/// Describes the next work item. For a batch, lists the first topic of each publish.
fn describe_next(queue: &mut Queue, locks: &LockTable) -> String {
    match queue.next(locks) {
        CommitLoopAction::Nothing => "nothing".to_owned(),
        CommitLoopAction::Prepare(one) => format!("prepare {}", one.transaction.number),
        CommitLoopAction::Busy(one) => format!("busy {}", one.transaction.number),
        CommitLoopAction::Batch(items) => items
            .iter()
            .filter_map(|item| item.content()?.envelopes.first())
            .map(|envelope| String::from_utf8_lossy(&envelope.topic).into_owned())
            .collect::<Vec<_>>()
            .join(" "),
    }
}

fn lock_table(names: &[&str]) -> LockTable {
    let mut locks = LockTable::default();
    let keys = names
        .iter()
        .map(|name| LockKey::Topic(Bytes::copy_from_slice(name.as_bytes())));
    locks.acquire(transaction(99), keys.collect::<Vec<_>>());
    locks
}

#[test]
fn a_batch_is_limited_by_count_and_bytes_but_contains_at_least_one_publish() {
    let mut queue = Queue::default();
    for (envelopes, bytes) in [
        (1, 9 << 20),
        (600, 1),
        (400, 1),
        (1, 1),
        (1, 7 << 20),
        (1, 2 << 20),
    ] {
        assert!(queue.push(publish(content(&vec!["t"; envelopes], bytes))).is_ok());
    }
    let locks = LockTable::default();
    let sizes: Vec<usize> = std::iter::from_fn(|| match queue.next(&locks) {
        CommitLoopAction::Batch(items) => Some(items.len()),
        _ => None,
    })
    .collect();
    assert_eq!(sizes, [1, 2, 2, 1]);
    assert_eq!(queue.bytes, 0);
}

#[test]
fn a_full_queue_rejects_a_publish_even_if_all_queued_publishes_are_waiting_for_a_lock() {
    let mut queue = Queue::default();
    assert!(
        queue.push(publish(content(&["t"], 40 << 20))).is_ok(),
        "an empty queue takes anything"
    );
    assert!(queue.push(publish(content(&["t"], 1))).is_err());
    queue.next(&LockTable::default());
    for _ in 0..QUEUE_PUBLISHES_MAX {
        assert!(queue.push(publish(content(&["t"], 1))).is_ok());
    }
    assert_eq!(describe_next(&mut queue, &lock_table(&["t"])), "nothing");
    assert!(queue.push(publish(content(&["u"], 1))).is_err());
}

#[test]
fn a_publish_to_a_locked_topic_waits_without_blocking_unrelated_topics() {
    let mut queue = Queue::default();
    for item in [
        publish(content(&["a"], 1)),
        publish(content(&["b", "a"], 1)),
        publish(content(&["c"], 1)),
        publish(content(&["b"], 1)),
    ] {
        assert!(queue.push(item).is_ok());
    }
    let locks = lock_table(&["a"]);
    // The last publish waits too, because an earlier parked one needs its topic.
    assert_eq!(describe_next(&mut queue, &locks), "c");
    assert_eq!(describe_next(&mut queue, &locks), "nothing");
    assert!(queue.push(publish(content(&["b"], 1))).is_ok());
    queue.unpark();
    assert_eq!(describe_next(&mut queue, &LockTable::default()), "a b b b");
}

#[test]
fn prepares_run_in_arrival_order_and_either_wait_or_report_busy_on_a_lock_conflict() {
    let mut queue = Queue::default();
    for item in [
        publish(content(&["x"], 1)),
        prepare(1, &["x"], true),
        prepare(2, &["a", "y"], false),
        prepare(3, &["a"], true),
        prepare(4, &["z"], false),
    ] {
        assert!(queue.push(item).is_ok());
    }
    let locks = lock_table(&["a"]);
    for expected in ["x", "prepare 1", "busy 2", "prepare 4", "nothing"] {
        assert_eq!(describe_next(&mut queue, &locks), expected);
    }
    queue.remove_prepares(transaction(3));
    queue.unpark();
    assert_eq!(describe_next(&mut queue, &LockTable::default()), "nothing");
    assert_eq!(queue.bytes, 0);
}

/// Returns a publish of `count` envelopes by the caller `name`, on a topic of the same name.
fn publish_by(name: &str, count: usize) -> WorkItem {
    publish(PublishContent {
        callers: vec![CallerId::api_key(name)],
        ..content(&vec![name; count], 1)
    })
}

#[test]
fn small_publishes_are_batched_ahead_of_a_backlog_from_another_caller() {
    let mut queue = Queue::default();
    for (name, count) in [("big", 900), ("big", 900), ("a", 1), ("b", 2)] {
        assert!(queue.push(publish_by(name, count)).is_ok());
    }
    for expected in ["a b", "big", "big"] {
        assert_eq!(describe_next(&mut queue, &LockTable::default()), expected);
    }
}

#[test]
fn small_publishes_cannot_starve_a_large_one() {
    let mut queue = Queue::default();
    assert!(queue.push(publish_by("big", 900)).is_ok());
    let served = (0..100).position(|_| {
        assert!(queue.push(publish_by("small", 100)).is_ok());
        describe_next(&mut queue, &LockTable::default()) == "big"
    });
    assert_eq!(served, Some(8));
}

#[test]
fn a_full_queue_rejects_the_caller_that_filled_it_but_accepts_others() {
    let mut queue = Queue::default();
    while queue.push(publish_by("flood", 1)).is_ok() {}
    assert!(queue.push(publish_by("other", 1)).is_ok());
    assert!(queue.push(publish_by("flood", 1)).is_err());
    assert_eq!(queue.waiting.len(), QUEUE_PUBLISHES_MAX);
    assert!(describe_next(&mut queue, &LockTable::default()).starts_with("flood other"));
}

proptest! {
    // API-201
    #[test]
    fn publishes_to_each_topic_stay_in_arrival_order_under_arbitrary_locking(
        script in proptest::collection::vec((0usize..4, 0usize..4, 0usize..6), 1..60),
    ) {
        const NAMES: [&str; 4] = ["a", "b", "c", "d"];
        let mut queue = Queue::default();
        let mut out: Vec<(usize, usize)> = Vec::new();
        let mut taken = |next: CommitLoopAction| {
            if let CommitLoopAction::Batch(items) = next {
                for envelope in items.iter().filter_map(WorkItem::content).flat_map(|content| &content.envelopes) {
                    let topic = usize::from(envelope.topic[0] - b'a');
                    out.push((topic, usize::from(envelope.hash[0])));
                }
            }
        };
        for (number, (one, two, event)) in script.into_iter().enumerate() {
            let mut both = content(&[NAMES[one], NAMES[two]], 1);
            for envelope in &mut both.envelopes {
                envelope.hash = vec![u8::try_from(number).expect("few")].into();
            }
            prop_assert!(queue.push(publish(both)).is_ok());
            match event {
                0 | 1 => taken(queue.next(&lock_table(&[NAMES[event]]))),
                2 => queue.unpark(),
                3 => taken(queue.next(&lock_table(&[NAMES[one], NAMES[(one + 1) % 4]]))),
                _ => {}
            }
        }
        queue.unpark();
        loop {
            let next = queue.next(&LockTable::default());
            if matches!(next, CommitLoopAction::Nothing) {
                break;
            }
            taken(next);
        }
        for topic in 0..4 {
            let order: Vec<usize> = out.iter().filter(|(of, _)| *of == topic).map(|(_, n)| *n).collect();
            prop_assert!(order.is_sorted());
        }
        prop_assert_eq!(queue.bytes, 0);
    }
}
