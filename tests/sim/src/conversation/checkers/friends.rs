//! Checks that in a run without faults, a post among known agents completes within the usual virtual time,
//! regardless of what strangers send.

use std::collections::BTreeMap;

use crate::conversation::{
    history::{Event, History},
    world::{MS, SECOND},
};

pub(super) fn check(history: &History) -> Vec<String> {
    let mut found = Vec::new();
    // Skip runs with a fixed round-trip time, which may be long. The `trips` checker has exact limits for
    // those.
    if history.trip_us.is_some() || !history.is_exact || !history.are_friends {
        return found;
    }
    // A conversation's first post needs four envelopes from each member, and each envelope takes at most 40
    // ms to deliver.
    let post_us = 500 * MS + 4 * 40 * MS * history.agents.len() as u64;
    // For each pending post: the time at which it was bound, and the number of posts that it may have to wait
    // for, including itself.
    let mut open = BTreeMap::new();
    for happened in &history.events {
        match &happened.event {
            Event::Bound { request, .. } => {
                open.insert(request, (happened.at_us, open.len() as u64));
                open.values_mut().for_each(|(_, posts)| *posts += 1);
            }
            Event::Sent { request, .. } => {
                let Some((bound_us, posts)) = open.remove(request) else {
                    continue;
                };
                // Allow an extra second, because the two members that derive the conversation's secret send
                // it at most once per second.
                let taken_ms = (happened.at_us - bound_us) / MS;
                let limit_ms = (SECOND + posts * post_us) / MS;
                if taken_ms > limit_ms {
                    found.push(format!(
                        "send {} takes {taken_ms} ms, and the limit is {limit_ms}",
                        request.0
                    ));
                }
            }
            _ => {}
        }
    }
    found
}
