//! Tests the metrics that count published envelopes and streams.

use std::rc::Rc;

use conclave_proto::{
    Rpc as _,
    xmtp::backend::v1::{ClientEnvelope, subscription_service::Subscribe},
};
use conclave_topiclog::{
    Backend, CallContext, platform::ObjectName, worker::isolate::activity_metrics::MetricFamily,
};

use super::{
    client::*,
    world::{Worker, World},
};

fn counts(backend: &Backend<Worker>, family: MetricFamily) -> Vec<(&'static str, i64)> {
    let of_family = backend
        .activity_counts()
        .into_iter()
        .filter(|count| count.family == family);
    of_family.map(|count| (count.label, count.value)).collect()
}

// OPS-016
#[test]
fn metrics_count_each_published_envelope_as_stored_duplicate_or_rejected() {
    let world = World::new(4);
    let backend = world.client();
    let on = |shard| message(&group_on_shard(&world, shard, 0), "x");
    for envelopes in [
        vec![on(0), on(0)],
        vec![on(0)],
        vec![on(0), on(1), on(2)],
        vec![ClientEnvelope::default(), on(3)],
    ] {
        let _ = world.run(publish(&backend, envelopes));
    }
    assert_eq!(
        counts(&backend, MetricFamily::PublishEnvelopes),
        [("stored", 3), ("duplicate", 3), ("rejected", 2)]
    );
    assert_eq!(
        counts(&backend, MetricFamily::PublishRejections),
        [("REASON_MALFORMED_PAYLOAD", 1)]
    );
}

// OPS-016
#[test]
fn metrics_count_a_stream_as_open_until_it_ends_and_then_record_the_reason() {
    for reason in ["client", "invalid", "rate_limited", "tailer", "keepalive"] {
        let world = World::new(1);
        let backend = world.client();
        let opening = Rc::clone(&backend);
        let opened = world.run(async move {
            opening
                .open_bidi_stream(Subscribe::PATH, &CallContext::operator())
                .await
        });
        let (stream, requests) = opened.expect("a stream");
        let mut duplex = Duplex { stream, requests };
        duplex.update(1, vec![topic_query(&group_topic(&group(1)), 0)], &[]);
        duplex.frames(&world);
        assert_eq!(counts(&backend, MetricFamily::StreamSessions), [("bidi", 1)]);
        for id in 2..1_000 {
            match reason {
                "client" => duplex.requests.end(),
                "invalid" => duplex.update(1, Vec::new(), &[]),
                "rate_limited" => duplex.update(id, Vec::new(), &[]),
                "tailer" => world.crash(ObjectName::Shard(0)),
                _ => world.advance_ms(5_000),
            }
            if duplex.frames(&world).1.is_some() {
                break;
            }
        }
        drop(duplex);
        assert_eq!(counts(&backend, MetricFamily::StreamSessions), [("bidi", 0)]);
        assert_eq!(counts(&backend, MetricFamily::StreamsEnded), [(reason, 1)]);
    }
}
