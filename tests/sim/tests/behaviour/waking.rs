//! Tests which streams a shard asks to register their topics again after it wakes from hibernation.

use std::{cell::Cell, rc::Rc};

use conclave_proto::conclave::internal::v1::from_shard::Message;
use conclave_topiclog::platform::ObjectName;

use super::{
    client::*,
    subscribe::{delivered_ids, subscribed_stream},
    world::{MessageFate, World},
};

/// Hibernates shard 0, and returns a counter of the `Reintroduce` messages that it sends to streams
/// afterwards.
fn sleep(world: &World) -> Rc<Cell<u32>> {
    world.hibernate(ObjectName::Shard(0));
    let asked = Rc::new(Cell::new(0));
    let count = Rc::clone(&asked);
    world.on_message(move |message| {
        count.set(count.get() + u32::from(matches!(message.message, Some(Message::Reintroduce(_)))));
        MessageFate::Deliver
    });
    asked
}

fn assert_arrives(world: &World, stream: &mut Duplex, group: &GroupId, text: &str) {
    let id = world.publish_text(group, text);
    assert_eq!(delivered_ids(&stream.frames(world).0)[&group_topic(group)], [id]);
}

// API-254
#[test]
fn publish_after_hibernation_re_registers_only_the_streams_of_its_topic_and_only_once() {
    let world = World::new(1);
    let mut streams: Vec<_> = (0..20).map(|n| subscribed_stream(&world, &[group(n)])).collect();
    let asked = sleep(&world);
    for (n, text, expected) in [(3, "a", 1), (3, "b", 1), (7, "c", 2)] {
        assert_arrives(&world, &mut streams[n as usize], &group(n), text);
        assert_eq!(asked.get(), expected);
    }
}

// API-254
#[test]
fn topic_filter_includes_added_topics_and_drops_removed_ones_on_re_registration() {
    let world = World::new(1);
    let mut stream = subscribed_stream(&world, &[group(1), group(2)]);
    stream.update(
        2,
        vec![topic_query(&group_topic(&group(3)), 0)],
        &[group_topic(&group(2))],
    );
    stream.frames(&world);
    for n in [3, 1] {
        sleep(&world);
        assert_arrives(&world, &mut stream, &group(n), "x");
    }
    let asked = sleep(&world);
    world.publish_text(&group(2), "x");
    assert_eq!(asked.get(), 0);
}

// API-254
#[test]
fn stream_with_too_many_topics_for_its_filter_still_receives_after_hibernation() {
    let world = World::new(1);
    let mut stream = subscribed_stream(&world, &Vec::from_iter((0..500).map(group)));
    stream.update(2, vec![topic_query(&group_topic(&group(500)), 0)], &[]);
    stream.frames(&world);
    for n in [500, 0] {
        sleep(&world);
        assert_arrives(&world, &mut stream, &group(n), "x");
    }
}
