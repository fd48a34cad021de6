//! Checks that an envelope directly follows its expected head, that no topic exceeds its entry limit, and
//! that ABORTED is returned only if a topic has grown (API-232, API-234).

use conclave_grpc_web::Code;

use super::{Violation, indexes::HistoryIndexes, violation};
use crate::backend::history::{
    Condition, EnvelopeKey, History, RecordedRequest, RecordedResponse, envelope_key, meta_id, short_hex,
};

pub(super) fn check(history: &History, indexes: &HistoryIndexes) -> Vec<Violation> {
    let mut found = Vec::new();
    for (number, publish) in history.publishes.iter().enumerate() {
        for condition in &publish.conditions {
            let of_topic = publish.keys.iter().filter(|key| key.0 == condition.topic);
            of_topic.for_each(|key| check_stored(number, condition, key, indexes, &mut found));
        }
    }
    for attempt in &history.attempts {
        let (RecordedRequest::Publish(number), Some(RecordedResponse::Failure(Code::Aborted, _))) =
            (&attempt.request, &attempt.response)
        else {
            continue;
        };
        let mut conditions = history.publishes[*number].conditions.iter();
        if !conditions.any(|condition| has_grown(condition, indexes)) {
            found.push(violation(format!("no topic has grown: {attempt}"), []));
        }
    }
    found
}

fn check_stored(
    number: usize,
    condition: &Condition,
    key: &EnvelopeKey,
    indexes: &HistoryIndexes,
    found: &mut Vec<Violation>,
) {
    let log = indexes.logs.get(&condition.topic).map_or(&[][..], Vec::as_slice);
    let Some(index) = log.iter().position(|meta| envelope_key(meta) == *key) else {
        return;
    };
    let before = index.checked_sub(1).map_or(0, |before| meta_id(&log[before]));
    if before != condition.expected_head {
        let text = format!(
            "publish #{number} was to follow {} on {}, and follows {before}",
            condition.expected_head,
            short_hex(&condition.topic)
        );
        found.push(violation(text, [meta_id(&log[index]), before]));
    }
    if index >= condition.entries_max as usize {
        let text = format!(
            "publish #{number} is envelope {} of {}, which may hold {}",
            index + 1,
            short_hex(&condition.topic),
            condition.entries_max
        );
        found.push(violation(text, [meta_id(&log[index])]));
    }
}

/// Returns whether the topic has an envelope after the publish's expected head.
fn has_grown(condition: &Condition, indexes: &HistoryIndexes) -> bool {
    let log = indexes.logs.get(&condition.topic).map_or(&[][..], Vec::as_slice);
    log.last()
        .is_some_and(|meta| meta_id(meta) > condition.expected_head)
}
