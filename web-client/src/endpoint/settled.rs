//! Tells `ts/owner/` whether the endpoint has something left to do, and for how long it has had nothing.

use conclave_conversation::engine::{Activity, Input};
use wasm_bindgen::prelude::*;

use super::driver::Driver;
use super::handle::Handle;
use crate::failure::Failure;
use crate::platform::now_ms;

/// When the last envelopes came, in milliseconds since the Unix epoch.
pub(super) struct Traffic {
    /// On any topic.
    all_ms: u64,
    /// In a conversation that is no stranger's.
    known_ms: u64,
}

impl Traffic {
    /// Nothing is known about the time before the opening, so the quiet time begins now.
    pub(super) fn new() -> Self {
        let now_ms = now_ms();
        Traffic {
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
impl Handle {
    /// The milliseconds since the last envelope, or `None` while something is left to read or to send. All events about
    /// earlier envelopes are reported before the answer.
    pub async fn quiet_ms(&self, with_strangers: bool) -> Result<Option<f64>, Failure> {
        // A send that is no longer queued here is ahead of the query in the driver's inbox.
        let is_looking_up = self.is_looking_up();
        let quiet_ms = self
            .committed(move |driver| driver.quiet_ms(with_strangers))
            .await?;
        Ok(quiet_ms.filter(|_| !is_looking_up).map(|ms| ms as f64))
    }

    /// Whether closing now would leave something unsent, or a send without its stored post. Messages that a recovery holds
    /// back count only if `with_retained` is set.
    pub async fn has_unsent(&self, with_retained: bool) -> Result<bool, Failure> {
        if self.is_looking_up() {
            return Ok(true);
        }
        self.with_driver(move |driver| {
            let has_messages = if with_retained {
                driver.engine.has_unsent()
            } else {
                driver.engine.has_sendable()
            };
            has_messages || driver.pending.has_unstored_send()
        })
        .await
    }

    /// Queues a nudge in each conversation that waits for a member.
    pub async fn nudge(&self) -> Result<(), Failure> {
        self.with_driver(|driver| {
            driver.handle(Input::Nudge);
            // The programs need time to wake, even if the publish is answered before its echo arrives.
            driver.traffic.on_envelope(false);
        })
        .await
    }
}

impl Driver {
    fn quiet_ms(&self, with_strangers: bool) -> Option<u64> {
        self.engine.router_instance()?;
        if self.engine.has_due_work(with_strangers, now_ms()) {
            return None;
        }
        let is_done = |activity: Activity| {
            (activity.is_strangers && !with_strangers)
                || (!activity.is_busy
                    && self
                        .engine
                        .reading(activity.feed)
                        .is_none_or(|reading| self.feeds.is_read_to_head(reading)))
        };
        let Traffic { all_ms, known_ms } = self.traffic;
        let since_ms = if with_strangers { all_ms } else { known_ms };
        // A clock that went back must not hold the caller for as long.
        self.engine
            .activity()
            .all(is_done)
            .then(|| now_ms().abs_diff(since_ms))
    }
}
