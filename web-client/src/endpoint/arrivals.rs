//! Stores the backend's times, because a post's own date is only its author's word, and this device may read it much later.
//!
//! A post of another member has the time of its *arrival*. A post that waits for members also has the time of its
//! conversation's last *advance*. Each row is written in the commit that it dates. `ts/owner/arrivals.ts` reads and deletes them.

use std::collections::VecDeque;

use conclave_conversation::engine::{CacheEvent, Effect, Step};
use conclave_conversation::store::Key;
use conclave_conversation::values::{ConversationId, PostIntentHash};

use super::driver::Driver;

/// The first part of each key.
const SCOPE: &str = "arrival";

/// An advance within this time of a post's stored time gets no row. A Durable Object pays for each row, and most posts
/// take all their steps at once.
const ADVANCE_MS_MIN: u64 = 5_000;

/// A post that has left [`RecentTimes`] only costs a further row.
const RECENT_TIMES_MAX: usize = 64;

/// The times that were stored last, each with its post.
#[derive(Debug, Default)]
pub(super) struct RecentTimes(VecDeque<(PostIntentHash, u64)>);

impl RecentTimes {
    fn add(&mut self, post: PostIntentHash, router_ms: u64) {
        self.0.push_front((post, router_ms));
        self.0.truncate(RECENT_TIMES_MAX);
    }

    fn has_near(&self, post: PostIntentHash, router_ms: u64) -> bool {
        let mut times = self.0.iter();
        times.any(|(dated, at_ms)| *dated == post && at_ms.abs_diff(router_ms) < ADVANCE_MS_MIN)
    }
}

impl Driver {
    /// The local values for a step's arrivals and advances.
    pub(super) fn time_rows(&mut self, step: &Step) -> Vec<(Key, Vec<u8>)> {
        let mut times = Vec::new();
        for arrival in &step.arrivals {
            self.recent_times.add(arrival.hash, arrival.router_ms);
            times.push((
                arrival.conversation_id,
                arrival.hash.to_string(),
                arrival.router_ms,
            ));
        }
        for advance in &step.advances {
            if let Some(awaited) = self.engine.awaited(&advance.conversation_id)
                && let Some(&post) = awaited.posts.first()
                && !self.recent_times.has_near(post, advance.router_ms)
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
            let address = self.address_after(step, &id)?;
            // A group's address can be long, and the hash covers the conversation anyway.
            let start = address.split(',').next()?;
            Some((
                Key::new([SCOPE, start, name.as_str()]),
                router_ms.to_string().into_bytes(),
            ))
        };
        times.into_iter().filter_map(row).collect()
    }

    /// A conversation's address, also if this very step has evicted it.
    fn address_after(&self, step: &Step, id: &ConversationId) -> Option<String> {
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
