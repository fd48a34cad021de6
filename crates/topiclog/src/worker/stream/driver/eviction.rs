//! Evicts a stream when another call needs its memory. The memory pool chooses which stream to evict.

use std::{cell::RefCell, ops::Deref};

use conclave_limits::{Evictable, EvictionLevel, has_stalled};

use super::SharedState;
use crate::{messages::grpc_status::busy_error, platform::Platform};

/// A stream's state, shared by its client side, its background task and the isolate's memory pool.
pub(super) struct SharedStateCell<P: Platform>(RefCell<SharedState<P>>);

impl<P: Platform> SharedStateCell<P> {
    pub(super) fn new(shared: SharedState<P>) -> Self {
        Self(RefCell::new(shared))
    }
}

impl<P: Platform> Deref for SharedStateCell<P> {
    type Target = RefCell<SharedState<P>>;

    fn deref(&self) -> &Self::Target {
        &self.0
    }
}

impl<P: Platform> Evictable for SharedStateCell<P> {
    fn unread_since_ns(&self) -> Option<u64> {
        self.try_borrow().ok()?.session.memory.unread_since_ns()
    }

    /// Fails the stream and frees its queued output.
    ///
    /// The shard connections stay open, because only the request that opened them may close them. The
    /// stream's task does so on the next message, request or timer.
    fn evict(&self, eviction: EvictionLevel) {
        let Ok(mut shared) = self.try_borrow_mut() else {
            return;
        };
        let not_reading = shared.session.output.fail_stalled_client();
        let failure = match shared.session.memory.unread_since_ns() {
            Some(since_ns) if has_stalled(since_ns, shared.platform.now_ns()) => not_reading,
            _ => busy_error("memory"),
        };
        shared.failure.get_or_insert(failure);
        shared.is_ended = true;
        shared.session.release_state();
        if eviction == EvictionLevel::All {
            shared.session.memory.release();
        }
    }
}
