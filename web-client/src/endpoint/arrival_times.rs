//! Persists the backend's timestamps for posts, because a post's own date is only its author's claim, and
//! this device may read the post much later.
//!
//! Each post from another member gets the time of its *arrival* at the backend. A post that is waiting for
//! members also gets the time of its conversation's last *advance* (a step towards certification). Each row
//! is written in the same commit as the change that it timestamps. `ts/owner/post_arrival_times.ts` reads and
//! deletes the rows.

use std::collections::VecDeque;

use conclave_conversation::engine::{CacheEvent, Effect, EngineStep};
use conclave_conversation::store::Key;
use conclave_conversation::values::{ConversationId, PostIntentHash};

use super::driver::Driver;

/// The key prefix of the rows that hold arrival and advance times.
const SCOPE: &str = "arrival";

/// The minimum gap between a post's stored timestamp and an advance (a step towards certification) for the
/// advance to be stored too. A Durable Object is billed per row, and most posts complete all their steps in
/// quick succession.
const ADVANCE_MS_MIN: u64 = 5_000;

/// The capacity of [`RecentArrivalTimes`]. Evicting a post only costs an extra row write.
const RECENT_TIMES_MAX: usize = 64;

/// The most recently stored timestamps and their posts, used to skip redundant writes.
#[derive(Debug, Default)]
pub(super) struct RecentArrivalTimes(VecDeque<(PostIntentHash, u64)>);

impl RecentArrivalTimes {
    fn add(&mut self, post: PostIntentHash, router_ms: u64) {
        self.0.push_front((post, router_ms));
        self.0.truncate(RECENT_TIMES_MAX);
    }

    fn has_similar_time(&self, post: PostIntentHash, router_ms: u64) -> bool {
        let mut times = self.0.iter();
        times.any(|(dated, at_ms)| *dated == post && at_ms.abs_diff(router_ms) < ADVANCE_MS_MIN)
    }
}

impl Driver {
    /// Returns the local rows that record the backend's timestamps for a step's arrivals (newly received
    /// posts) and advances (steps towards certification).
    pub(super) fn build_timestamp_rows(&mut self, step: &EngineStep) -> Vec<(Key, Vec<u8>)> {
        let mut times = Vec::new();
        for arrival in &step.arrivals {
            self.recent_times.add(arrival.hash, arrival.router_ms);
            times.push((
                arrival.conversation_id,
                arrival.hash.to_string(),
                arrival.router_ms,
            ));
        }
        for advance in &step.progress_times {
            if let Some(awaited) = self.engine.pending_members(&advance.conversation_id)
                && let Some(&post) = awaited.posts.first()
                && !self.recent_times.has_similar_time(post, advance.router_ms)
            {
                self.recent_times.add(post, advance.router_ms);
                times.push((
                    advance.conversation_id,
                    format!("{post} advance"),
                    advance.router_ms,
                ));
            }
        }
        let row = |(id, name, router_ms): (ConversationId, String, u64)| {
            let address = self.address_after_step(step, &id)?;
            // A group's address (a comma-separated list of names) can be long, so the key uses only the first
            // name in it. The post's hash already covers the conversation id.
            let start = address.split(',').next()?;
            Some((
                Key::new([SCOPE, start, name.as_str()]),
                router_ms.to_string().into_bytes(),
            ))
        };
        times.into_iter().filter_map(row).collect()
    }

    /// Returns a conversation's address, even if `step` has just evicted the conversation from memory.
    fn address_after_step(&self, step: &EngineStep, id: &ConversationId) -> Option<String> {
        if let Some((address, _)) = self.address_and_members(id) {
            return Some(address);
        }
        step.effects.iter().find_map(|effect| match effect {
            Effect::Cache(CacheEvent::Unloaded {
                conversation_id,
                address,
            }) if conversation_id == id => Some(address.clone()),
            _ => None,
        })
    }
}
