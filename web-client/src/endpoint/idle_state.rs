//! Reports to `ts/owner/` whether the endpoint has outstanding work, and how long it has been idle.

use conclave_conversation::engine::{FeedActivity, Input};
use wasm_bindgen::prelude::*;

use super::driver::Driver;
use super::endpoint_handle::EndpointHandle;
use crate::failure::Failure;
use crate::platform::now_ms;

/// The times at which envelopes were last received, in milliseconds since the Unix epoch.
pub(super) struct LastReceivedTimes {
    /// When an envelope was last received on any topic.
    all_ms: u64,
    /// When an envelope was last received, not counting invitations and strangers' conversations.
    known_ms: u64,
}

impl LastReceivedTimes {
    /// Starts measuring idle time from now, because nothing is known about traffic before the endpoint
    /// opened.
    pub(super) fn new() -> Self {
        let now_ms = now_ms();
        LastReceivedTimes {
            all_ms: now_ms,
            known_ms: now_ms,
        }
    }

    pub(super) fn on_envelope(&mut self, is_strangers: bool) {
        self.all_ms = now_ms();
        if !is_strangers {
            self.known_ms = self.all_ms;
        }
    }
}

#[wasm_bindgen]
impl EndpointHandle {
    /// Returns the number of milliseconds since the last envelope, or `None` while there is still something
    /// to read or send. Strangers' traffic counts only if `with_strangers` is set. All events for earlier
    /// envelopes are emitted before this resolves.
    pub async fn idle_ms(&self, with_strangers: bool) -> Result<Option<f64>, Failure> {
        // Check before querying the driver. Any send that has already left the lookup queue is ahead of the
        // query in the driver's inbox, so none is missed.
        let is_looking_up = self.has_pending_card_lookup();
        let quiet_ms = self
            .with_driver_committed(move |driver| driver.idle_ms(with_strangers))
            .await?;
        Ok(quiet_ms.filter(|_| !is_looking_up).map(|ms| ms as f64))
    }

    /// Returns whether closing the endpoint now would leave a message unsent, or interrupt a send before its
    /// post is stored. Messages that are held back while their conversation is recovering count only if
    /// `with_retained` is set.
    pub async fn has_unsent_work(&self, with_retained: bool) -> Result<bool, Failure> {
        if self.has_pending_card_lookup() {
            return Ok(true);
        }
        self.with_driver(move |driver| {
            let has_messages = if with_retained {
                driver.engine.has_unsent_messages()
            } else {
                driver.engine.has_sendable_messages()
            };
            has_messages || driver.pending.has_unstored_send()
        })
        .await
    }

    /// Returns whether closing the endpoint now would interrupt a send before its post is stored.
    pub async fn has_unstored_send(&self) -> Result<bool, Failure> {
        if self.has_pending_card_lookup() {
            return Ok(true);
        }
        self.with_driver(|driver| driver.pending.has_unstored_send())
            .await
    }

    /// Queues a nudge (an empty envelope that wakes sleeping agents) in each conversation that is waiting for
    /// a member.
    pub async fn nudge_sleeping_agents(&self) -> Result<(), Failure> {
        self.with_driver(|driver| {
            driver.handle_input(Input::Nudge);
            // Reset the idle time to give the sleeping agents time to wake, even if the publish completes
            // before the nudge is echoed back.
            driver.traffic.on_envelope(false);
        })
        .await
    }
}

impl Driver {
    fn idle_ms(&self, with_strangers: bool) -> Option<u64> {
        self.engine.router_instance()?;
        if self.engine.has_due_work(with_strangers, now_ms()) {
            return None;
        }
        let is_done = |activity: FeedActivity| {
            (activity.is_from_stranger && !with_strangers)
                || (!activity.is_busy
                    && self
                        .engine
                        .reader_id(activity.feed)
                        .is_none_or(|reader_id| self.feeds.is_caught_up(reader_id)))
        };
        let LastReceivedTimes { all_ms, known_ms } = self.traffic;
        let since_ms = if with_strangers { all_ms } else { known_ms };
        // Use the absolute difference, so that a clock that was set back does not make the caller wait until
        // it catches up.
        self.engine
            .feed_activities()
            .all(is_done)
            .then(|| now_ms().abs_diff(since_ms))
    }
}
