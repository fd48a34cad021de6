//! Checks that without faults a post among known agents takes its usual virtual time, whatever strangers
//! send.

use std::collections::BTreeMap;

use crate::conversation::{
    history::{Event, History},
    world::{MS, SECOND},
};

pub(super) fn check(history: &History) -> Vec<String> {
    let mut found = Vec::new();
    // `trips` has exact limits for a steady link, which may be slow.
    if history.trip_us.is_some() || !history.is_exact || !history.are_friends {
        return found;
    }
    // A first post has four envelopes of each member. Each takes at most one latency of 40 ms to deliver.
    let post_us = 500 * MS + 4 * 40 * MS * history.agents.len() as u64;
    // For each unfinished post: when it was bound, and how many posts it may wait for, itself included.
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
                // The first two name a secret at most once a second.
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
