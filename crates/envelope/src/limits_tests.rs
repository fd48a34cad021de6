//! Tests the defaults, the constraints between limits, and expiry times.

use conclave_proto::xmtp::backend::v1::{self as wire, subscribe_response, subscribe_static_response};
use prost::Message as _;

use super::*;

#[test]
fn the_default_limits_are_valid_and_convert_to_the_wire_format_unchanged() {
    let limits = Limits::default();
    assert_eq!(limits.validate(), Ok(()));
    let wire = limits.to_wire();
    assert_eq!(wire.max_envelope_bytes, 1_048_576);
    assert_eq!((wire.max_query_limit, wire.default_query_limit), (1000, 100));
    assert_eq!((wire.max_static_topics, wire.max_ping_burst), (10_000, 100));
    assert_eq!(Limits::KEYS.len(), 20);
}

#[test]
fn validate_rejects_zero_for_every_limit() {
    for key in Limits::KEYS {
        let mut limits = Limits::default();
        assert_eq!(limits.set(key, 0), Some(Ok(())));
        assert_eq!(limits.validate().expect_err("zero").key, *key);
    }
}

#[test]
fn set_updates_a_limit_by_name_and_rejects_unknown_names_and_oversized_values() {
    let mut limits = Limits::default();
    assert_eq!(limits.set("max_query_topics", 7), Some(Ok(())));
    assert_eq!(limits.max_query_topics, 7);
    assert!(
        matches!(limits.set("max_query_topics", 1 << 32), Some(Err(error)) if error.key == "max_query_topics")
    );
    assert_eq!(limits.set("max_envelopes", 1), None);
}

// API-282
#[test]
fn request_and_response_size_limits_must_not_exceed_the_transport_ceiling() {
    for key in ["max_request_bytes", "max_response_bytes"] {
        let mut limits = Limits::default();
        assert_eq!(limits.set(key, TRANSPORT_CEILING_BYTES), Some(Ok(())));
        assert_eq!(limits.validate(), Ok(()), "the ceiling itself is carried");
        assert_eq!(limits.set(key, TRANSPORT_CEILING_BYTES + 1), Some(Ok(())));
        assert_eq!(limits.validate().expect_err("over the ceiling").key, key);
    }
}

#[test]
fn max_envelope_bytes_must_fit_in_a_request_a_response_and_a_stream_frame() {
    let check = |limits: Limits| limits.validate().map_err(|error| error.key);
    let base = Limits {
        max_envelope_bytes: 127,
        max_request_bytes: 129,
        ..Limits::default()
    };
    assert_eq!(check(base), Ok(()));
    assert_eq!(
        check(Limits {
            max_envelope_bytes: 128,
            ..base
        }),
        Err("max_envelope_bytes")
    );
    assert_eq!(
        check(Limits {
            max_envelope_bytes: 128,
            max_request_bytes: 131,
            ..base
        }),
        Ok(())
    );
    let base = Limits {
        max_envelope_bytes: 1000,
        max_response_bytes: 1256,
        max_update_adds: 1,
        max_static_topics: 1,
        ..Limits::default()
    };
    assert_eq!(check(base), Ok(()));
    assert_eq!(
        check(Limits {
            max_envelope_bytes: 1001,
            ..base
        }),
        Err("max_envelope_bytes")
    );
    let largest = Limits {
        max_envelope_bytes: 2_096_896,
        ..Limits::default()
    };
    assert_eq!(check(largest), Ok(()));
    assert_eq!(
        check(Limits {
            max_envelope_bytes: 2_096_897,
            ..largest
        }),
        Err("max_envelope_bytes")
    );
    assert_eq!(
        check(Limits {
            max_envelope_bytes: u64::MAX,
            ..largest
        }),
        Err("max_envelope_bytes")
    );
}

#[test]
fn validate_rejects_count_limits_that_contradict_each_other() {
    let limits = Limits {
        default_query_limit: 1001,
        ..Limits::default()
    };
    assert_eq!(
        limits.validate().expect_err("above the maximum").key,
        "default_query_limit"
    );
    let limits = Limits {
        max_stream_topics: 9_999,
        ..Limits::default()
    };
    assert_eq!(
        limits.validate().expect_err("more than a stream holds").key,
        "max_update_adds"
    );
}

// API-212
#[test]
fn expiry_is_the_storage_time_plus_the_retention_period_of_the_class() {
    let retention = RetentionSeconds {
        group_message: 1,
        conversation: None,
        welcome: 2,
        key_package: 3,
    };
    for (class, expiry) in [
        (Retention::Exempt, 0),
        (Retention::GroupMessage, 1_000_000_005),
        (Retention::Conversation, 1_000_000_005),
        (Retention::Welcome, 2_000_000_005),
        (Retention::KeyPackage, 3_000_000_005),
    ] {
        assert_eq!(retention.expiry_ns(class, 5), Ok(expiry), "{class:?}");
    }
}

#[test]
fn an_expiry_time_that_overflows_i64_is_an_error() {
    let retention = RetentionSeconds {
        group_message: MAX_RETENTION_SECONDS,
        ..RetentionSeconds::default()
    };
    let spare = i64::MAX as u64 - MAX_RETENTION_SECONDS * NANOS_PER_SECOND;
    assert_eq!(
        retention.expiry_ns(Retention::GroupMessage, spare),
        Ok(i64::MAX as u64)
    );
    assert_eq!(
        retention.expiry_ns(Retention::GroupMessage, spare + 1),
        Err(ExpiryOverflow)
    );
    assert_eq!(retention.expiry_ns(Retention::Exempt, u64::MAX), Ok(0));
    assert_eq!(retention.validate(spare), Ok(()));
    assert_eq!(
        retention.validate(spare + 1).expect_err("overflows").key,
        "group_message_seconds"
    );
}

#[test]
fn a_retention_period_must_be_between_one_second_and_the_maximum() {
    for (seconds, valid) in [
        (0, false),
        (1, true),
        (MAX_RETENTION_SECONDS, true),
        (MAX_RETENTION_SECONDS + 1, false),
    ] {
        let retention = RetentionSeconds {
            welcome: seconds,
            ..RetentionSeconds::default()
        };
        assert_eq!(retention.validate(0).is_ok(), valid, "{seconds}");
    }
}

/// Returns the encoded lengths of the largest possible Applied frame and static Started frame for `count`
/// topics.
fn longest_frames(count: u32) -> [u64; 2] {
    let target = wire::CatchupTarget {
        topic: Some(wire::Topic {
            topic: vec![1; 1 + crate::topic::KEY_BYTES].into(),
        }),
        through_sequence_id: MAX_SEQUENCE_ID,
    };
    let targets = vec![target; count as usize];
    let applied = subscribe_response::Applied {
        id: u64::MAX,
        added_targets: targets.clone(),
    };
    let applied = wire::SubscribeResponse {
        response: Some(subscribe_response::Response::Applied(applied)),
    };
    let started = subscribe_static_response::Started {
        keepalive_interval_ms: u32::MAX,
        targets,
    };
    let started = wire::SubscribeStaticResponse {
        response: Some(subscribe_static_response::Response::Started(started)),
    };
    [applied.encoded_len() as u64, started.encoded_len() as u64]
}

// CONF-096
#[test]
fn max_response_bytes_must_fit_the_largest_applied_and_static_started_frames() {
    assert_eq!(longest_frames(100_000)[0], 4_900_016);
    assert_eq!(longest_frames(10_000)[1], 490_010);
    for count in [6, 334, 335, 10_000, 100_000] {
        let [applied, started] = longest_frames(count);
        for (max_update_adds, max_static_topics, bytes) in [(count, 1, applied), (1, count, started)] {
            let mut limits = Limits {
                max_envelope_bytes: 1,
                max_response_bytes: bytes,
                max_update_adds,
                max_static_topics,
                ..Limits::default()
            };
            assert_eq!(limits.validate(), Ok(()));
            limits.max_response_bytes -= 1;
            assert_eq!(
                limits.validate().expect_err("one byte short").key,
                "max_response_bytes"
            );
        }
    }
}
