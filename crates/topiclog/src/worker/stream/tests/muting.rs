//! Tests how a stream mutes a flooded topic by unregistering it from its shard, and later registers it again.

use super::*;

/// Returns a stream whose topic 1 has a head of 5 and is muted, with its first history read in flight.
fn muted_stream() -> Stream {
    let mut stream = Stream::open_with(&Configuration {
        stream_output_bytes_max: 8 << 10,
        ..configuration()
    });
    stream.update(1, &[(1, 0)], &[]).expect("accepted");
    stream.respond_with_heads(&[1]).expect("taken");
    stream.take_frames();
    stream.take_sent();
    flood(&mut stream, 1);
    stream
}

/// Pushes four envelopes after `head`. Each counts as 1 KiB, so the last one mutes the topic.
fn flood(stream: &mut Stream, head: u64) {
    for previous in head..head + 4 {
        assert_eq!(stream.take_sent(), []);
        stream
            .receive_from_shard(push(1, previous, previous + 1))
            .expect("taken");
    }
    assert_eq!(stream.take_sent(), [SentToShard::Change(vec![], vec![1])]);
}

// API-254
#[test]
fn a_muted_topic_is_registered_again_after_catch_up_without_losing_envelopes() {
    let mut stream = muted_stream();
    stream
        .receive_from_shard(page(1, &[(1, &[1, 2, 3, 4, 5], true)]))
        .expect("taken");
    stream.take_frames();
    assert_eq!(stream.take_sent(), [SentToShard::Read(2, vec![(1, 5)])]);
    stream
        .receive_from_shard(page(2, &[(1, &[6], false)]))
        .expect("taken");
    assert_eq!(stream.take_sent(), [SentToShard::Change(vec![1], vec![])]);
    stream.respond_with_heads(&[7]).expect("taken");
    assert_eq!(stream.take_frames(), [ClientFrame::Messages(vec![(1, 6)])]);
    assert_eq!(stream.take_sent(), [SentToShard::Read(3, vec![(1, 6)])]);
    stream
        .receive_from_shard(page(3, &[(1, &[7], false)]))
        .expect("taken");
    stream.receive_from_shard(push(1, 7, 8)).expect("taken");
    assert_eq!(
        (stream.take_delivered(), stream.take_sent()),
        (vec![(1, 7), (1, 8)], vec![])
    );
}

// API-252
#[test]
fn unmuting_waits_for_a_pending_update_and_registers_only_the_muted_topic() {
    let mut stream = muted_stream();
    stream.update(2, &[(2, 0)], &[]).expect("accepted");
    stream
        .receive_from_shard(page(1, &[(1, &[1, 2, 3, 4, 5], false)]))
        .expect("taken");
    stream.take_frames();
    assert_eq!(stream.take_sent(), [SentToShard::Change(vec![2], vec![])]);
    stream.respond_with_heads(&[0]).expect("taken");
    assert_eq!(stream.take_sent(), [SentToShard::Change(vec![1], vec![])]);
    stream.respond_with_heads(&[5]).expect("taken");
    assert_eq!(stream.take_frames(), [ClientFrame::Applied(2, vec![(2, 0)])]);
}

// API-253
#[test]
fn a_muted_topic_is_not_registered_again_after_the_client_removes_it() {
    let mut stream = muted_stream();
    stream.update(2, &[], &[1]).expect("accepted");
    stream.take_sent();
    stream
        .receive_from_shard(page(1, &[(1, &[1, 2, 3, 4, 5], false)]))
        .expect("taken");
    assert_eq!((stream.take_delivered(), stream.take_sent()), (vec![], vec![]));
}

#[test]
fn a_flooded_topic_is_muted_again_after_its_shard_has_restarted() {
    let mut stream = muted_stream();
    stream.reintroduce().expect("taken");
    stream.respond_with_heads(&[5]).expect("taken");
    assert_eq!(stream.take_sent()[0], SentToShard::Whole(vec![1]));
    flood(&mut stream, 5);
}
