//! Tests the update requests that add topics to a Subscribe stream and remove them.

use super::*;

/// Returns a stream whose first update has registered `adds` and been acknowledged.
fn registered_stream(adds: &[(u8, u64)], heads: &[u64]) -> Stream {
    let mut stream = Stream::open();
    stream.update(1, adds, &[]).expect("accepted");
    stream.respond_with_heads(heads).expect("taken");
    stream.take_sent();
    stream
}

// API-250
#[test]
fn a_bidirectional_stream_sends_the_started_frame_first() {
    let mut stream = Stream {
        session: Session::new_bidirectional(&configuration(), &ShardRouting::initial(1), 0).expect("opens"),
        now_ns: 0,
    };
    assert!(stream.session.is_started());
    stream.ping(7).expect("answered");
    assert_eq!(
        stream.take_frames(),
        [ClientFrame::Started(1_000), ClientFrame::Pong(7)]
    );
}

// API-252
#[test]
fn an_update_is_acknowledged_with_the_topic_heads_before_envelopes_are_delivered() {
    let mut stream = Stream::open();
    stream.update(3, &[(2, 0), (1, 4)], &[]).expect("accepted");
    assert_eq!(stream.take_sent(), [SentToShard::Whole(vec![2, 1])]);
    // An envelope stored before the shard answers is delivered only after the acknowledgement.
    stream.receive_from_shard(push(1, 4, 6)).expect("taken");
    assert_eq!(stream.take_frames(), []);
    stream.respond_with_heads(&[0, 6]).expect("taken");
    assert_eq!(stream.take_sent(), [SentToShard::Read(1, vec![(1, 4)])]);
    stream
        .receive_from_shard(page(1, &[(1, &[6], false)]))
        .expect("taken");
    assert_eq!(
        stream.take_frames(),
        [
            ClientFrame::Applied(3, vec![(2, 0), (1, 6)]),
            ClientFrame::Messages(vec![(1, 6)])
        ]
    );
}

// API-252
#[test]
fn updates_are_acknowledged_one_at_a_time_in_arrival_order() {
    let mut stream = Stream::open();
    stream.update(1, &[(1, 0)], &[]).expect("accepted");
    stream.update(2, &[(2, 0)], &[]).expect("accepted");
    stream.update(5, &[], &[9]).expect("accepted");
    assert_eq!(stream.take_sent(), [SentToShard::Whole(vec![1])]);
    assert_eq!(stream.take_frames(), []);
    stream.respond_with_heads(&[7]).expect("taken");
    assert_eq!(stream.take_frames(), [ClientFrame::Applied(1, vec![(1, 7)])]);
    assert_eq!(
        stream.take_sent(),
        [
            SentToShard::Change(vec![2], vec![]),
            SentToShard::Read(1, vec![(1, 0)])
        ]
    );
    stream.respond_with_heads(&[0]).expect("taken");
    assert_eq!(
        stream.take_frames(),
        [
            ClientFrame::Applied(2, vec![(2, 0)]),
            ClientFrame::Applied(5, vec![])
        ]
    );
}

// API-252
#[test]
fn an_update_spanning_several_shards_is_acknowledged_after_all_of_them_respond() {
    let mut stream = Stream::open_with(&Configuration {
        shard_count: 4,
        ..configuration()
    });
    let adds: Vec<(u8, u64)> = (1..40).map(|n| (n, 0)).collect();
    stream.update(1, &adds, &[]).expect("accepted");
    assert_eq!(stream.session.take_shards_to_connect().len(), 4);
    for link_index in 0..4 {
        assert_eq!(stream.take_frames(), []);
        let heads = vec![0; stream.session.registrations.ids_on_link(link_index).len()];
        let registered = Registered {
            id: 1,
            heads,
            router_instance: "rti_x".to_owned(),
        };
        let message = FromShard {
            message: Some(Incoming::Registered(registered)),
        };
        stream
            .session
            .on_shard_message(link_index, message.encode_to_vec(), 0)
            .expect("taken");
    }
    assert_eq!(stream.take_frames(), [ClientFrame::Applied(1, adds)]);
}

// API-253
#[test]
fn adding_a_registered_topic_or_removing_an_unregistered_one_is_a_no_op() {
    let mut stream = registered_stream(&[(1, 5)], &[5]);
    stream.take_frames();
    stream.update(2, &[(1, 0), (2, 0)], &[3]).expect("accepted");
    assert_eq!(stream.take_sent(), [SentToShard::Change(vec![2], vec![])]);
    stream.respond_with_heads(&[0]).expect("taken");
    stream.update(3, &[(1, 0)], &[]).expect("accepted");
    assert_eq!(
        stream.take_frames(),
        [
            ClientFrame::Applied(2, vec![(2, 0)]),
            ClientFrame::Applied(3, vec![])
        ]
    );
    assert_eq!(stream.take_sent(), [], "nothing is read again");
    stream.receive_from_shard(push(1, 5, 8)).expect("taken");
    assert_eq!(stream.take_delivered(), [(1, 8)]);
}

// API-253
#[test]
fn no_envelopes_are_delivered_for_a_topic_after_its_removal_is_acknowledged() {
    let mut stream = registered_stream(&[(1, 0), (2, 0)], &[9, 0]);
    stream.take_frames();
    stream.receive_from_shard(push(2, 0, 4)).expect("taken");
    stream.update(2, &[], &[1, 2]).expect("accepted");
    assert_eq!(stream.take_sent(), [SentToShard::Change(vec![], vec![1, 2])]);
    // A page and a push were still in flight when the topics were removed.
    stream
        .receive_from_shard(page(1, &[(1, &[3, 9], false)]))
        .expect("taken");
    stream.receive_from_shard(push(2, 4, 6)).expect("taken");
    assert_eq!(
        stream.take_frames(),
        [
            ClientFrame::Messages(vec![(2, 4)]),
            ClientFrame::Applied(2, vec![])
        ]
    );
    assert_eq!(stream.take_sent(), []);
}

// API-253
#[test]
fn a_topic_that_is_removed_and_added_again_starts_from_the_new_cursor() {
    let mut stream = registered_stream(&[(1, 0)], &[9]);
    stream
        .receive_from_shard(page(1, &[(1, &[3, 9], false)]))
        .expect("taken");
    assert_eq!(stream.take_delivered(), [(1, 3), (1, 9)]);
    stream.update(2, &[], &[1]).expect("accepted");
    stream.update(3, &[(1, 3)], &[]).expect("accepted");
    assert_eq!(
        stream.take_sent(),
        [
            SentToShard::Change(vec![], vec![1]),
            SentToShard::Change(vec![1], vec![])
        ]
    );
    stream.respond_with_heads(&[9]).expect("taken");
    assert_eq!(stream.take_sent(), [SentToShard::Read(2, vec![(1, 3)])]);
    stream
        .receive_from_shard(page(2, &[(1, &[9], false)]))
        .expect("taken");
    assert_eq!(
        stream.take_frames(),
        [
            ClientFrame::Applied(2, vec![]),
            ClientFrame::Applied(3, vec![(1, 9)]),
            ClientFrame::Messages(vec![(1, 9)])
        ]
    );
}

// API-253, API-254
#[test]
fn a_page_read_for_an_earlier_registration_of_a_topic_is_discarded() {
    let mut stream = registered_stream(&[(1, 0)], &[9]);
    stream.take_frames();
    stream.update(2, &[], &[1]).expect("accepted");
    stream.update(3, &[(1, 5)], &[]).expect("accepted");
    stream.respond_with_heads(&[9]).expect("taken");
    // The old registration's read is still pending. The new registration starts its own read afterwards.
    stream.take_sent();
    stream
        .receive_from_shard(page(1, &[(1, &[3, 9], false)]))
        .expect("taken");
    assert_eq!(stream.take_delivered(), []);
    assert_eq!(stream.take_sent(), [SentToShard::Read(2, vec![(1, 5)])]);
    stream
        .receive_from_shard(page(2, &[(1, &[9], false)]))
        .expect("taken");
    assert_eq!(stream.take_delivered(), [(1, 9)]);
}

// API-252, API-254
#[test]
fn all_topics_are_registered_again_if_a_shard_restarts_during_an_update() {
    let mut stream = registered_stream(&[(1, 0)], &[0]);
    stream.take_frames();
    stream.update(2, &[(2, 0)], &[]).expect("accepted");
    assert_eq!(stream.take_sent(), [SentToShard::Change(vec![2], vec![])]);
    stream.reintroduce().expect("taken");
    assert_eq!(stream.take_sent(), [SentToShard::Whole(vec![1, 2])]);
    stream
        .respond_to_register(2, &[0])
        .expect("of the former run: nobody waits for it");
    assert_eq!(stream.take_frames(), []);
    stream.respond_with_heads(&[4, 6]).expect("taken");
    assert_eq!(stream.take_frames(), [ClientFrame::Applied(2, vec![(2, 6)])]);
    assert_eq!(stream.take_sent(), [SentToShard::Read(1, vec![(1, 0), (2, 0)])]);
}

// API-254
#[test]
fn an_update_waits_until_a_restarted_shard_has_reported_its_topic_heads() {
    let mut stream = registered_stream(&[(1, 0)], &[0]);
    stream.take_frames();
    stream.reintroduce().expect("taken");
    assert_eq!(stream.take_sent(), [SentToShard::Whole(vec![1])]);
    stream.update(2, &[(2, 0)], &[]).expect("accepted");
    assert_eq!(stream.take_sent(), []);
    stream.respond_with_heads(&[4]).expect("taken");
    assert_eq!(
        stream.take_sent(),
        [
            SentToShard::Change(vec![2], vec![]),
            SentToShard::Read(1, vec![(1, 0)])
        ]
    );
    assert_eq!(stream.take_frames(), []);
    stream.respond_with_heads(&[0]).expect("taken");
    assert_eq!(stream.take_frames(), [ClientFrame::Applied(2, vec![(2, 0)])]);
}

// API-254, API-261
#[test]
fn a_removed_topic_is_dropped_from_the_history_read_queue() {
    let mut stream = registered_stream(&[(1, 0), (2, 0)], &[5, 5]);
    stream.take_frames();
    stream
        .receive_from_shard(page(1, &[(1, &[1], true)]))
        .expect("the shard reached one of two");
    assert_eq!(stream.take_sent(), [SentToShard::Read(2, vec![(2, 0), (1, 1)])]);
    stream.update(2, &[], &[2]).expect("accepted");
    stream.reintroduce().expect("the read is given up");
    assert_eq!(
        stream.take_sent(),
        [
            SentToShard::Change(vec![], vec![2]),
            SentToShard::Whole(vec![1]),
            SentToShard::Read(3, vec![(1, 1)])
        ]
    );
}

// API-261
#[test]
fn a_topic_added_during_a_history_read_goes_first_in_the_next_read() {
    let mut stream = registered_stream(&[(1, 0)], &[9]);
    stream.take_frames();
    stream.update(2, &[(2, 0)], &[]).expect("accepted");
    stream.respond_with_heads(&[5]).expect("taken");
    stream.take_sent();
    stream
        .receive_from_shard(page(1, &[(1, &[3], true)]))
        .expect("taken");
    assert_eq!(stream.take_sent(), [SentToShard::Read(2, vec![(2, 0), (1, 3)])]);
    stream
        .receive_from_shard(page(2, &[(2, &[5], false), (1, &[9], false)]))
        .expect("taken");
    assert_eq!(
        stream.take_frames(),
        [
            ClientFrame::Applied(2, vec![(2, 5)]),
            ClientFrame::Messages(vec![(1, 3), (2, 5), (1, 9)])
        ]
    );
}

// API-261
#[test]
fn a_topic_added_during_backpressure_goes_first_in_the_next_history_read() {
    let mut stream = Stream::open_with(&Configuration {
        // Small enough that no history read starts while a frame is queued.
        stream_output_bytes_max: 100,
        ..configuration()
    });
    stream.update(1, &[(1, 0)], &[]).expect("accepted");
    stream.respond_with_heads(&[9]).expect("taken");
    stream.take_frames();
    stream.take_sent();
    stream
        .receive_from_shard(page(1, &[(1, &[3], true)]))
        .expect("taken");
    stream.update(2, &[(2, 0)], &[]).expect("accepted");
    stream.respond_with_heads(&[5]).expect("taken");
    stream.take_sent();
    assert_eq!(
        stream.take_frames(),
        [
            ClientFrame::Messages(vec![(1, 3)]),
            ClientFrame::Applied(2, vec![(2, 5)])
        ]
    );
    assert_eq!(stream.take_sent(), [SentToShard::Read(2, vec![(2, 0), (1, 3)])]);
}

// API-261
#[test]
fn history_reads_follow_a_single_round_robin_order_across_shards() {
    let mut stream = Stream::open_with(&Configuration {
        shard_count: 4,
        ..configuration()
    });
    let adds: Vec<(u8, u64)> = (1..9).map(|n| (n, 0)).collect();
    stream.update(1, &adds, &[]).expect("accepted");
    let shards = stream.session.take_shards_to_connect().len();
    for link_index in 0..shards {
        let heads = vec![9; stream.session.registrations.ids_on_link(link_index).len()];
        stream.receive_on_link(
            link_index,
            Incoming::Registered(Registered {
                id: 1,
                heads,
                router_instance: "rti_x".to_owned(),
            }),
        );
    }
    let mut turns = Vec::new();
    for id in 1u8..=32 {
        let asked = stream
            .session
            .take_outbox()
            .into_iter()
            .find_map(
                |(link_index, bytes)| match ToShard::decode(&bytes[..]).expect("decodes").message {
                    Some(Outgoing::Read(read)) => Some((link_index, read)),
                    _ => None,
                },
            );
        let Some((link_index, read)) = asked else { break };
        let numbers: Vec<u8> = read
            .positions
            .iter()
            .map(|position| topic_number(&position.topic))
            .collect();
        let next = u64::from(id);
        let runs: Vec<(u8, &[u64], bool)> = numbers
            .iter()
            .map(|n| (*n, std::slice::from_ref(&next), true))
            .collect();
        turns.extend(numbers.iter().copied());
        stream.receive_on_link(link_index, page(read.id, &runs));
    }
    assert!(turns.len() >= 24);
    for (at, turn) in turns.iter().enumerate().skip(8) {
        assert_eq!(turns[at - 8], *turn, "the same order, again and again: {turns:?}");
    }
}

// API-251
#[test]
fn an_invalid_update_fails_the_stream() {
    type Send = fn(&mut Stream) -> Result<(), Status>;
    let cases: [(&str, Send); 9] = [
        ("an id of 0", |stream| stream.update(0, &[], &[])),
        ("an id that does not rise", |stream| stream.update(1, &[], &[])),
        ("a topic added twice", |stream| {
            stream.update(2, &[(5, 0), (5, 0)], &[])
        }),
        ("a topic added and removed", |stream| {
            stream.update(2, &[(5, 0)], &[5])
        }),
        ("a topic removed twice", |stream| stream.update(2, &[], &[5, 5])),
        ("a cursor that is too high", |stream| {
            stream.update(2, &[(5, 1 << 63)], &[])
        }),
        ("no topic", |stream| {
            let update = wire::subscribe_request::Update {
                id: 2,
                adds: Vec::new(),
                removes: vec![wire::Topic {
                    topic: Bytes::from_static(&[0, 1]),
                }],
            };
            stream.request(wire::subscribe_request::Request::Update(update))
        }),
        ("no request", |stream| {
            stream.session.on_client_message(Bytes::new(), stream.now_ns)
        }),
        ("no frame", |stream| {
            stream
                .session
                .on_client_message(Bytes::from_static(&[0x0a, 9]), stream.now_ns)
        }),
    ];
    for (what, send) in cases {
        let mut stream = registered_stream(&[(1, 0)], &[0]);
        assert_eq!(code(send(&mut stream)), Some(Code::InvalidArgument), "{what}");
    }
    let mut stream = registered_stream(&[(1, 0)], &[0]);
    assert_eq!(code(stream.update(2, &[(5, (1 << 63) - 1)], &[])), None);
}

// API-251, API-252
#[test]
fn a_queued_invalid_update_fails_the_stream_after_the_previous_one_is_acknowledged() {
    let mut stream = Stream::open();
    stream.update(1, &[(1, 0)], &[]).expect("accepted");
    stream.update(1, &[], &[]).expect("not looked at yet");
    let failed = stream.respond_with_heads(&[0]);
    assert_eq!(code(failed), Some(Code::InvalidArgument));
    assert_eq!(stream.take_frames(), [ClientFrame::Applied(1, vec![(1, 0)])]);
}

// API-281
#[test]
fn an_update_that_exceeds_the_stream_topic_limit_is_rejected() {
    let mut configuration = configuration();
    configuration.limits.max_stream_topics = 3;
    configuration.limits.max_update_adds = 3;
    let mut stream = Stream::open_with(&configuration);
    stream
        .update(1, &[(1, 0), (2, 0), (3, 0)], &[])
        .expect("accepted");
    stream.respond_with_heads(&[0, 0, 0]).expect("taken");
    stream
        .update(2, &[(1, 0), (2, 0), (4, 0)], &[3])
        .expect("three again");
    stream.respond_with_heads(&[0]).expect("taken");
    let rejected = stream.update(3, &[(5, 0)], &[]);
    assert_eq!(code(rejected), Some(Code::InvalidArgument));
}

// API-281
#[test]
fn an_acknowledgement_over_the_response_size_limit_fails_the_stream() {
    let mut configuration = configuration();
    configuration.limits.max_response_bytes = 100;
    let mut stream = Stream::open_with(&configuration);
    let adds: Vec<(u8, u64)> = (1..40).map(|n| (n, 0)).collect();
    stream.update(1, &adds, &[]).expect("accepted");
    assert_eq!(
        code(stream.respond_with_heads(&[0; 39])),
        Some(Code::ResourceExhausted)
    );
}

// API-258
#[test]
fn updates_and_pings_are_rate_limited_but_pongs_are_not() {
    let mut configuration = configuration();
    configuration.limits.max_update_frames_per_second = 2;
    configuration.limits.max_update_burst = 5;
    configuration.limits.max_ping_frames_per_second = 1;
    configuration.limits.max_ping_burst = 3;
    let mut stream = Stream::open_with(&configuration);
    for nonce in 0..1_000 {
        stream.pong(nonce).expect("a Pong counts nowhere");
    }
    for id in 1..=5 {
        stream.update(id, &[], &[]).expect("within the burst");
    }
    for nonce in 0..3 {
        stream.ping(nonce).expect("within the burst");
    }
    stream.advance_ms(1_000);
    for id in 6..=7 {
        stream.update(id, &[], &[]).expect("two a second");
    }
    stream.ping(9).expect("one a second");
    assert_eq!(code(stream.ping(10)), Some(Code::ResourceExhausted));
    assert_eq!(code(stream.update(8, &[], &[])), Some(Code::ResourceExhausted));
}

// API-259
#[test]
fn a_half_closed_stream_finishes_after_acknowledging_pending_updates() {
    let mut stream = Stream::open();
    stream.update(1, &[(1, 0)], &[]).expect("accepted");
    stream.update(2, &[], &[1]).expect("accepted");
    stream.session.end_requests().expect("taken");
    stream.update(3, &[(2, 0)], &[]).expect("not looked at");
    assert!(!stream.session.is_finished());
    stream.respond_with_heads(&[0]).expect("taken");
    assert!(!stream.session.is_finished(), "frames wait");
    assert_eq!(
        stream.take_frames(),
        [
            ClientFrame::Applied(1, vec![(1, 0)]),
            ClientFrame::Applied(2, vec![])
        ]
    );
    assert!(stream.session.is_finished());
}

// API-257, API-259
#[test]
fn a_half_closed_stream_sends_no_pings_and_does_not_require_a_pong() {
    let mut stream = Stream::open();
    stream.update(1, &[(1, 0)], &[]).expect("accepted");
    stream.advance_ms(1_000);
    stream.session.check_keepalive(stream.now_ns).expect("silent");
    assert_eq!(stream.take_frames(), [ClientFrame::Ping(1)]);
    stream.session.end_requests().expect("taken");
    assert_eq!(stream.session.on_pong_timeout(1), Ok(true));
    stream.pong(1).expect("on a WebSocket it may still come");
    stream.advance_ms(5_000);
    stream.session.check_keepalive(stream.now_ns).expect("silent");
    assert_eq!(stream.take_frames(), []);
    stream.respond_with_heads(&[0]).expect("taken");
    assert_eq!(stream.take_frames(), [ClientFrame::Applied(1, vec![(1, 0)])]);
    assert!(stream.session.is_finished());
}

// API-259
#[test]
fn a_half_closed_stream_delivers_no_further_envelopes() {
    let mut stream = registered_stream(&[(1, 0)], &[0]);
    stream.take_frames();
    stream.session.end_requests().expect("taken");
    stream.receive_from_shard(push(1, 0, 5)).expect("taken");
    assert!(stream.session.is_finished());
}

// API-259
#[test]
fn a_stream_without_topics_stays_open() {
    let mut stream = Stream::open();
    for _ in 0..1_000 {
        stream.advance_ms(15_000);
        stream.session.check_stalls().expect("nothing waits");
        assert!(!stream.session.is_finished());
    }
}

#[test]
fn the_total_size_of_queued_updates_is_limited() {
    let mut stream = Stream::open();
    stream.update(1, &[(1, 0)], &[]).expect("accepted");
    assert!(stream.session.has_room_for_requests());
    // Unknown fields also count towards a frame's size.
    let long = |id: u8| -> Bytes {
        let body = [&[0x08, id, 0xfa, 0x01, 0x80, 0x80, 0x80, 0x01][..], &[0; 2 << 20]].concat();
        let length = u32::try_from(body.len()).expect("short");
        let mut frame = vec![0x0a];
        prost::encoding::encode_varint(length.into(), &mut frame);
        [frame, body].concat().into()
    };
    let mut rejected = None;
    for id in 2..10 {
        rejected = rejected.or(code(stream.session.on_client_message(long(id), 0)));
        assert!(!stream.session.has_room_for_requests());
    }
    assert_eq!(rejected, Some(Code::ResourceExhausted));
}
