//! Checks that a static stream first sends its catch-up targets (API-260), then delivers every envelope above
//! its cursor once and in order, until it ends (API-254).

use super::{Violation, indexes::HistoryIndexes, violation};
use crate::backend::history::{History, Stream, meta_id, meta_topic, short_hex};

pub(super) fn check(history: &History, indexes: &HistoryIndexes) -> Vec<Violation> {
    let mut found = Vec::new();
    for stream in &history.streams {
        check_stream(stream, indexes, &mut found);
    }
    found
}

fn check_stream(stream: &Stream, indexes: &HistoryIndexes, found: &mut Vec<Violation>) {
    for (topic, after) in &stream.positions {
        let frames = stream.frames.iter().flat_map(|(_, metas)| metas);
        let delivered: Vec<u64> = frames
            .filter(|meta| meta_topic(meta) == *topic)
            .map(meta_id)
            .collect();
        let through = delivered.last().copied().unwrap_or(*after);
        let wanted = indexes.ids_between(topic, *after, through);
        if delivered != wanted {
            let text = format!(
                "{} delivered {delivered:?} above {after}, and the topic holds {wanted:?} there: {stream}",
                short_hex(topic)
            );
            found.push(violation(text, wanted));
        }
    }
    let has_started = !stream.targets.is_empty();
    if has_started && stream.targets.len() != stream.positions.len()
        || !has_started && !stream.frames.is_empty()
    {
        found.push(violation(
            format!("Started is missing or not of its topics: {stream}"),
            [],
        ));
    }
    for ((topic, _), target) in stream.positions.iter().zip(&stream.targets) {
        let is_known = *target == 0 || !indexes.ids_between(topic, target - 1, *target).is_empty();
        if !is_known {
            let text = format!(
                "the target {target} of {} is no envelope: {stream}",
                short_hex(topic)
            );
            found.push(violation(text, [*target]));
        }
    }
}
