//! Decides when to send a keepalive or Ping, and tracks whether the client responds. The caller supplies the
//! time.

/// The action to take when the keepalive timer fires.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum KeepaliveAction {
    /// Send a keepalive or Ping, and check again after a full interval.
    Send,
    /// Check again after this many milliseconds.
    Wait(u32),
}

const NANOS_PER_MILLI: u64 = 1_000_000;

#[derive(Debug)]
pub(super) struct Liveness {
    interval_ms: u32,
    /// When the client took its last frame, in nanoseconds since the Unix epoch.
    taken_ns: u64,
    last_nonce: u64,
    ping: Option<Ping>,
    /// The number of consecutive stall checks that have found queued frames since the client last took a
    /// frame.
    unread_checks: u32,
}

/// A Ping that the client has not yet answered.
#[derive(Clone, Copy, Debug)]
struct Ping {
    nonce: u64,
    /// Whether the Ping has left the output queue. The client cannot reply until it has.
    is_sent: bool,
}

impl Liveness {
    pub(super) fn new(interval_ms: u32, now_ns: u64) -> Self {
        Self {
            interval_ms,
            taken_ns: now_ns,
            last_nonce: 0,
            ping: None,
            unread_checks: 0,
        }
    }

    /// Records that the client took a frame. `ping` is the nonce if the frame was a Ping.
    pub(super) fn on_frame_taken(&mut self, ping: Option<u64>, now_ns: u64) {
        self.taken_ns = now_ns;
        self.unread_checks = 0;
        if let Some(open) = self.ping.as_mut().filter(|open| Some(open.nonce) == ping) {
            open.is_sent = true;
        }
    }

    /// Decides whether a keepalive is due. Call it only when no frame is queued (API-255).
    pub(super) fn check_keepalive(&self, now_ns: u64) -> KeepaliveAction {
        let silent_ms = now_ns.saturating_sub(self.taken_ns) / NANOS_PER_MILLI;
        match u32::try_from(silent_ms) {
            Ok(silent_ms) if silent_ms < self.interval_ms => {
                KeepaliveAction::Wait(self.interval_ms - silent_ms)
            }
            _ => KeepaliveAction::Send,
        }
    }

    /// Records a new Ping and returns its nonce, or returns `None` if an earlier Ping is still unanswered
    /// (API-257).
    pub(super) fn start_ping(&mut self) -> Option<u64> {
        if self.ping.is_some() {
            return None;
        }
        self.last_nonce += 1;
        self.ping = Some(Ping {
            nonce: self.last_nonce,
            is_sent: false,
        });
        Some(self.last_nonce)
    }

    /// Records a Pong.
    pub(super) fn on_pong(&mut self, nonce: u64) {
        self.ping.take_if(|ping| ping.nonce == nonce);
    }

    /// Returns the nonce of the Ping that was sent but not answered.
    pub(super) fn pending_ping(&self) -> Option<u64> {
        self.ping.filter(|ping| ping.is_sent).map(|ping| ping.nonce)
    }

    /// Records a periodic check. Returns how many consecutive checks found the client not reading.
    pub(super) fn record_stall_check(&mut self, has_frame: bool) -> u32 {
        self.unread_checks = if has_frame { self.unread_checks + 1 } else { 0 };
        self.unread_checks
    }
}
