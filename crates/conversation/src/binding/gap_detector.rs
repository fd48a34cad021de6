//! Detects that messages may have expired unread. No I/O.
//!
//! The backend does not report that a cursor is older than its oldest envelope. But each envelope carries its expiry,
//! and all conversation envelopes have the same retention time. So the client stores when it last read, and treats an
//! absence longer than the retention time as a gap in every feed.

use conclave_crypto::canonical_json;
use serde::{Deserialize, Serialize};

/// Milliseconds between saves of the last read time, so that it is not written for every message.
pub const SAVED_EVERY_MS: u64 = 600_000;

/// Nanoseconds per millisecond.
const NS_OF_MS: u64 = 1_000_000;

/// When the feeds were last read, and how long the backend keeps envelopes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct GapDetector {
    /// In milliseconds of the client's clock.
    followed_until_ms: u64,
    /// The shortest retention time seen on an envelope; `None` if unknown or unlimited.
    kept_for_ms: Option<u64>,
    /// When the last absence beyond the retention time ended. A conversation that is loaded later has missed as much.
    gap_until_ms: u64,
    /// The value of `followed_until_ms` at the last save.
    #[serde(skip)]
    saved_ms: u64,
}

impl GapDetector {
    /// Decodes the saved state. Invalid bytes give the default state.
    pub fn decode(bytes: &[u8]) -> Self {
        canonical_json::read_object(bytes).unwrap_or_default()
    }

    /// Encodes the state for saving.
    pub fn encode(&self) -> Vec<u8> {
        // A struct of numbers: its encoding cannot fail.
        serde_json::to_vec(self).unwrap_or_default()
    }

    /// Learns the retention time from a conversation envelope's arrival time and expiry (0: never expires).
    pub fn see_envelope(&mut self, server_ns: u64, expiry_ns: u64) {
        if expiry_ns > server_ns {
            let kept_ms = (expiry_ns - server_ns) / NS_OF_MS;
            self.kept_for_ms = Some(self.kept_for_ms.map_or(kept_ms, |before| before.min(kept_ms)));
        }
    }

    /// Records that the feeds are read up to `now_ms`. Returns true if the state should be saved.
    pub fn mark_read(&mut self, now_ms: u64) -> bool {
        self.followed_until_ms = self.followed_until_ms.max(now_ms);
        let is_due = self.followed_until_ms >= self.saved_ms.saturating_add(SAVED_EVERY_MS);
        if is_due {
            self.saved_ms = self.followed_until_ms;
        }
        is_due
    }

    /// Whether the feeds were ever read.
    pub fn has_read(&self) -> bool {
        self.followed_until_ms > 0
    }

    /// Whether the endpoint [may have missed](Self::may_have_missed) an envelope. If so, remembers the time.
    pub fn find_gap(&mut self, now_ms: u64) -> bool {
        let has_gap = self.may_have_missed(now_ms);
        if has_gap {
            self.gap_until_ms = now_ms;
        }
        has_gap
    }

    /// When the last gap was found, or 0.
    pub fn gap_until_ms(&self) -> u64 {
        self.gap_until_ms
    }

    /// Whether an envelope may have expired since the last read.
    pub fn may_have_missed(&self, now_ms: u64) -> bool {
        self.kept_for_ms
            .is_some_and(|kept_ms| now_ms.saturating_sub(self.followed_until_ms) >= kept_ms)
    }
}
