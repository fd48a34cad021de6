//! Tests streams with the maximum number of topics (contract section 5).

use conclave_proto::xmtp::backend::v1::{
    SubscribeResponse, SubscribeStaticResponse, TopicQuery, subscribe_response::Response,
    subscribe_static_response::Response as StaticResponse,
};

use super::{client::*, world::World};

fn queries(count: u32) -> Vec<TopicQuery> {
    (0..count)
        .map(|n| topic_query(&group_topic(&group(n)), 0))
        .collect()
}

// API-252, API-254
#[test]
fn stream_accepts_100_000_topics_and_delivers_new_envelopes_on_them() {
    let mut configuration = super::world::with_shards(16);
    configuration.limits.max_update_adds = 100_000;
    let world = World::with_configuration(configuration);
    let count = world.configuration().limits.max_stream_topics;
    assert_eq!(count, 100_000);
    let old = world.publish_text(&group(99_999), "old");
    let mut stream = world.open_duplex();
    stream.update(1, queries(count), &[]);
    let (frames, ended) = stream.frames(&world);
    assert_eq!(ended, None);
    let Some(SubscribeResponse {
        response: Some(Response::Applied(applied)),
    }) = frames.get(1)
    else {
        panic!("no acknowledgement")
    };
    assert_eq!(applied.added_targets.len(), 100_000);
    assert_eq!(applied.added_targets[99_999].through_sequence_id, old);
    let shown = super::subscribe::delivered_ids(&frames);
    assert_eq!(shown[&group_topic(&group(99_999))], [old]);
    for n in [0, 54_321, 99_999] {
        let id = world.publish_text(&group(n), "new");
        let shown = super::subscribe::delivered_ids(&stream.frames(&world).0);
        assert_eq!(shown[&group_topic(&group(n))], [id]);
    }
}

// API-260
#[test]
fn static_stream_accepts_10_000_topics() {
    let world = World::new(16);
    let count = world.configuration().limits.max_static_topics;
    let mut stream = world.subscribe(queries(count)).expect("a stream");
    let (frames, _) = world.frames(&mut stream);
    let Some(SubscribeStaticResponse {
        response: Some(StaticResponse::Started(started)),
    }) = frames.first()
    else {
        panic!("it did not start")
    };
    assert_eq!(started.targets.len(), 10_000);
}
