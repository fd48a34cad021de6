//! Tests how a stream mutes a flooded topic at its shard, and registers it again.

use super::*;

/// Returns a stream whose topic 1 has a head of 5 and is muted, with its first history read in flight.
fn muted() -> Stream {
    let mut stream = Stream::open_with(&Configuration {
        stream_output_bytes_max: 8 << 10,
        ..configuration()
    });
    stream.update(1, &[(1, 0)], &[]).expect("accepted");
    stream.heads(&[1]).expect("taken");
    stream.frames();
    stream.sent();
    flood(&mut stream, 1);
    stream
}

/// Pushes four envelopes after `head`. Each counts as 1 KiB, so the last one mutes the topic.
fn flood(stream: &mut Stream, head: u64) {
    for previous in head..head + 4 {
        assert_eq!(stream.sent(), []);
        stream.tell(push(1, previous, previous + 1)).expect("taken");
    }
    assert_eq!(stream.sent(), [Sent::Change(vec![], vec![1])]);
}

// API-254
#[test]
fn a_muted_topic_is_registered_again_when_it_has_caught_up_and_reads_what_came_between() {
    let mut stream = muted();
    stream
        .tell(page(1, &[(1, &[1, 2, 3, 4, 5], true)]))
        .expect("taken");
    stream.frames();
    assert_eq!(stream.sent(), [Sent::Read(2, vec![(1, 5)])]);
    stream.tell(page(2, &[(1, &[6], false)])).expect("taken");
    assert_eq!(stream.sent(), [Sent::Change(vec![1], vec![])]);
    stream.heads(&[7]).expect("taken");
    assert_eq!(stream.frames(), [Shown::Messages(vec![(1, 6)])]);
    assert_eq!(stream.sent(), [Sent::Read(3, vec![(1, 6)])]);
    stream.tell(page(3, &[(1, &[7], false)])).expect("taken");
    stream.tell(push(1, 7, 8)).expect("taken");
    assert_eq!(
        (stream.delivered(), stream.sent()),
        (vec![(1, 7), (1, 8)], vec![])
    );
}

// API-252
#[test]
fn unmuting_follows_an_unanswered_update_and_does_not_send_the_whole_set() {
    let mut stream = muted();
    stream.update(2, &[(2, 0)], &[]).expect("accepted");
    stream
        .tell(page(1, &[(1, &[1, 2, 3, 4, 5], false)]))
        .expect("taken");
    stream.frames();
    assert_eq!(stream.sent(), [Sent::Change(vec![2], vec![])]);
    stream.heads(&[0]).expect("taken");
    assert_eq!(stream.sent(), [Sent::Change(vec![1], vec![])]);
    stream.heads(&[5]).expect("taken");
    assert_eq!(stream.frames(), [Shown::Applied(2, vec![(2, 0)])]);
}

// API-253
#[test]
fn a_muted_topic_that_the_client_removes_stays_removed() {
    let mut stream = muted();
    stream.update(2, &[], &[1]).expect("accepted");
    stream.sent();
    stream
        .tell(page(1, &[(1, &[1, 2, 3, 4, 5], false)]))
        .expect("taken");
    assert_eq!((stream.delivered(), stream.sent()), (vec![], vec![]));
}

#[test]
fn a_flooded_topic_is_muted_again_after_its_shard_has_restarted() {
    let mut stream = muted();
    stream.reintroduce().expect("taken");
    stream.heads(&[5]).expect("taken");
    assert_eq!(stream.sent()[0], Sent::Whole(vec![1]));
    flood(&mut stream, 5);
}
