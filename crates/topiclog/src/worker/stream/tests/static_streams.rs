//! Tests SubscribeStatic, and the delivery logic shared by both kinds of stream.

use conclave_proto::conclave::internal::v1::Failure;

use super::*;
use crate::{
    configuration::OUTPUT_BYTES_MAX,
    worker::stream::output_queue::{OutputQueue, StreamKind},
};

fn started_stream(cursors: &[u64], heads: &[u64]) -> Stream {
    let mut stream = Stream::open_static(cursors);
    let topics = (1u8..).take(cursors.len()).collect();
    assert_eq!(stream.take_sent(), [SentToShard::Whole(topics)]);
    stream.respond_with_heads(heads).expect("taken");
    assert!(stream.session.is_started());
    stream
}

// API-260
#[test]
fn no_frame_is_sent_before_the_started_frame() {
    let mut stream = Stream::open_static(&[0]);
    stream.receive_from_shard(push(1, 0, 5)).expect("taken");
    assert!(!stream.session.has_frame());
    stream.respond_with_heads(&[5]).expect("taken");
    assert_eq!(stream.take_frames(), [ClientFrame::StaticStarted(vec![(1, 5)])]);
    assert_eq!(stream.session.router_instance(), Some("rti_x"));
}

// API-254
#[test]
fn consecutive_pushes_are_delivered_and_a_gap_triggers_a_history_read() {
    let mut stream = started_stream(&[7], &[5]);
    stream.take_sent();
    for (previous, id) in [(5, 8), (8, 9), (8, 9), (5, 8), (0, 6)] {
        stream.receive_from_shard(push(1, previous, id)).expect("taken");
    }
    assert_eq!(stream.take_delivered(), [(1, 8), (1, 9)]);
    stream.receive_from_shard(push(1, 11, 12)).expect("taken");
    stream.receive_from_shard(push(1, 12, 14)).expect("taken");
    assert_eq!(stream.take_delivered(), []);
    assert_eq!(stream.take_sent(), [SentToShard::Read(1, vec![(1, 9)])]);
    stream
        .receive_from_shard(page(1, &[(1, &[11, 12, 14], false)]))
        .expect("taken");
    stream.receive_from_shard(push(1, 14, 15)).expect("taken");
    assert_eq!(stream.take_delivered(), [(1, 11), (1, 12), (1, 14), (1, 15)]);
    assert_eq!(stream.take_sent(), []);
}

// API-254
#[test]
fn a_duplicate_page_or_a_page_for_an_abandoned_read_is_ignored() {
    let mut stream = started_stream(&[0], &[3]);
    assert_eq!(stream.take_sent(), [SentToShard::Read(1, vec![(1, 0)])]);
    stream.reintroduce().expect("taken");
    assert_eq!(
        stream.take_sent(),
        [SentToShard::Whole(vec![1]), SentToShard::Read(2, vec![(1, 0)])]
    );
    stream
        .receive_from_shard(page(1, &[(1, &[1, 2, 3], false)]))
        .expect("taken");
    stream
        .receive_from_shard(page(2, &[(1, &[1, 2], true)]))
        .expect("taken");
    stream
        .receive_from_shard(page(2, &[(1, &[1, 2], true)]))
        .expect("taken");
    assert_eq!(stream.take_sent(), [SentToShard::Read(3, vec![(1, 2)])]);
    stream
        .receive_from_shard(page(3, &[(1, &[3], false)]))
        .expect("taken");
    assert_eq!(stream.take_delivered(), [(1, 1), (1, 2), (1, 3)]);
}

// API-254
#[test]
fn a_stream_catches_up_to_the_heads_reported_by_a_restarted_shard() {
    let mut stream = started_stream(&[0, 0], &[0, 0]);
    stream.reintroduce().expect("taken");
    assert_eq!(stream.take_sent(), [SentToShard::Whole(vec![1, 2])]);
    stream.respond_with_heads(&[4, 0]).expect("taken");
    assert_eq!(stream.take_sent(), [SentToShard::Read(1, vec![(1, 0)])]);
    stream
        .receive_from_shard(page(1, &[(1, &[4], false)]))
        .expect("taken");
    assert_eq!(stream.take_delivered(), [(1, 4)]);
}

// API-261
#[test]
fn topics_that_need_catch_up_are_read_in_round_robin_order() {
    let mut stream = started_stream(&[0, 0, 0], &[9, 3, 1]);
    assert_eq!(
        stream.take_sent(),
        [SentToShard::Read(1, vec![(1, 0), (2, 0), (3, 0)])]
    );
    // The shard read only two of the three topics.
    stream
        .receive_from_shard(page(1, &[(1, &[1], true), (2, &[3], false)]))
        .expect("taken");
    // The unread topic goes before the topic that already had a turn.
    assert_eq!(stream.take_sent(), [SentToShard::Read(2, vec![(3, 0), (1, 1)])]);
    stream
        .receive_from_shard(page(2, &[(3, &[1], false), (1, &[9], false)]))
        .expect("taken");
    assert_eq!(stream.take_sent(), []);
    assert_eq!(stream.take_delivered(), [(1, 1), (2, 3), (3, 1), (1, 9)]);
}

// API-281
#[test]
fn an_invalid_or_failed_shard_response_fails_the_stream() {
    let code_of = |message| code(started_stream(&[0], &[3]).receive_from_shard(message));
    assert_eq!(
        code_of(page(1, &[(1, &[], false)])),
        Some(Code::Unavailable),
        "a missing envelope may have been deleted, so the client should resume"
    );
    assert_eq!(
        code_of(page(1, &[(1, &[1, 3, 2], false)])),
        Some(Code::Internal),
        "out of order"
    );
    assert_eq!(code_of(page(1, &[])), Some(Code::Internal), "no run");
    let mut stream = Stream::open_static(&[0]);
    assert_eq!(
        code(stream.respond_with_heads(&[1, 2])),
        Some(Code::Internal),
        "too many heads"
    );
    let failure = Failure {
        code: 14,
        message: "created otherwise".to_owned(),
        ..Default::default()
    };
    assert_eq!(code_of(Incoming::Failure(failure)), Some(Code::Unavailable));
    let mut stream = started_stream(&[0], &[3]);
    assert_eq!(
        code(stream.session.on_shard_message(0, vec![0xff], 0)),
        Some(Code::Internal)
    );
    let of_a_later_version = started_stream(&[0], &[3])
        .session
        .on_shard_message(0, vec![15 << 3, 1], 0);
    assert_eq!(code(of_a_later_version), Some(Code::Unavailable));
}

// API-281
#[test]
fn a_stream_fails_if_a_shard_does_not_respond_to_a_read_or_registration() {
    for mut stream in [Stream::open_static(&[0]), started_stream(&[0], &[3])] {
        assert_eq!(code(stream.session.check_stalls()), None);
        assert_eq!(code(stream.session.check_stalls()), Some(Code::Unavailable));
    }
    let mut stream = started_stream(&[0], &[0]);
    for _ in 0..100 {
        assert_eq!(code(stream.session.check_stalls()), None);
        stream.take_frames();
    }
}

// API-281
#[test]
fn a_started_frame_over_the_response_size_limit_fails_the_stream() {
    let mut stream = Stream::open_static(&[0; 50]);
    stream.session.output = OutputQueue::new(StreamKind::Static, OUTPUT_BYTES_MAX, 1_000);
    assert_eq!(
        code(stream.respond_with_heads(&[1; 50])),
        Some(Code::ResourceExhausted)
    );
}
