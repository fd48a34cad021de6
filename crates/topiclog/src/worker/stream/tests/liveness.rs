//! Tests keepalives, Pings and Pongs.

use super::*;

// API-255
#[test]
fn a_ping_is_sent_only_after_the_stream_is_idle_for_the_keepalive_interval() {
    let mut stream = Stream::open();
    stream.advance_ms(400);
    stream.ping(1).expect("answered");
    stream.take_frames();
    stream.advance_ms(600);
    assert_eq!(
        stream.session.check_keepalive(stream.now_ns),
        Ok(400),
        "not silent yet"
    );
    stream.advance_ms(400);
    assert_eq!(stream.session.check_keepalive(stream.now_ns), Ok(1_000));
    let Some(ClientFrame::Ping(nonce)) = stream.take_frames().pop() else {
        panic!("no Ping")
    };
    stream.pong(nonce).expect("taken");
    stream.advance_ms(1_000);
    assert_eq!(stream.session.check_keepalive(stream.now_ns), Ok(1_000));
    assert!(matches!(stream.take_frames()[..], [ClientFrame::Ping(next)] if next != nonce));
}

// API-255
#[test]
fn an_idle_static_stream_sends_a_keepalive_frame() {
    let mut stream = Stream::open_static(&[0]);
    stream.advance_ms(5_000);
    stream
        .session
        .check_keepalive(stream.now_ns)
        .expect("nothing yet");
    assert_eq!(stream.take_frames(), [], "not before Started");
    stream.respond_with_heads(&[0]).expect("taken");
    stream.take_frames();
    stream.advance_ms(1_000);
    stream.session.check_keepalive(stream.now_ns).expect("silent");
    assert_eq!(stream.take_frames(), [ClientFrame::Keepalive]);
}

// API-255, API-257
#[test]
fn no_second_ping_is_sent_while_one_is_unanswered() {
    let mut stream = Stream::open();
    stream.advance_ms(1_000);
    stream.session.check_keepalive(stream.now_ns).expect("silent");
    assert_eq!(stream.take_frames(), [ClientFrame::Ping(1)]);
    stream.advance_ms(1_000);
    stream.pong(77).expect("an answer to something else");
    stream.session.check_keepalive(stream.now_ns).expect("silent");
    assert_eq!(stream.take_frames(), []);
    stream.pong(1).expect("taken");
    stream.advance_ms(1_000);
    stream.session.check_keepalive(stream.now_ns).expect("silent");
    assert_eq!(stream.take_frames(), [ClientFrame::Ping(2)]);
}

// API-256
#[test]
fn a_ping_is_answered_by_a_pong_with_the_same_nonce() {
    let mut stream = Stream::open();
    for nonce in [0, 7, u64::MAX] {
        stream.ping(nonce).expect("answered");
        assert_eq!(stream.take_frames(), [ClientFrame::Pong(nonce)]);
    }
}

// API-257
#[test]
fn a_pong_timeout_fails_the_stream_only_if_a_sent_ping_is_still_unanswered() {
    let mut stream = Stream::open();
    stream.advance_ms(1_000);
    stream.session.check_keepalive(stream.now_ns).expect("silent");
    assert_eq!(stream.session.pending_ping(), None, "it waits for the client");
    stream.take_frames();
    assert_eq!(stream.session.pending_ping(), Some(1));
    stream.pong(2).expect("an answer to something else");
    assert_eq!(
        stream.session.on_pong_timeout(1).map_err(|status| status.code),
        Err(Code::DeadlineExceeded)
    );
    stream.pong(1).expect("taken");
    assert_eq!(stream.session.pending_ping(), None);
    assert_eq!(stream.session.on_pong_timeout(1), Ok(false));
}

// API-281
#[test]
fn a_stream_fails_if_the_client_reads_no_frames_for_the_pong_timeout() {
    let mut configuration = configuration();
    configuration.max_pong_wait_ms = 60_000;
    let mut stream = Stream::open_with(&configuration);
    stream.ping(1).expect("answered");
    let looks = std::iter::repeat_with(|| code(stream.session.check_stalls()))
        .take_while(Option::is_none)
        .count();
    assert_eq!(looks, 6, "at least a minute in looks 15 seconds apart");
    assert_eq!(
        code(stream.session.check_stalls()),
        None,
        "what nobody read was forgotten"
    );
    for _ in 0..100 {
        stream.ping(1).ok();
        assert_eq!(code(stream.session.check_stalls()), None);
        stream.take_frames();
    }
}
