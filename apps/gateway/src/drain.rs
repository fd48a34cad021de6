//! Signals a graceful shutdown: first reject new calls, then after a timeout cancel the remaining ones.

use tokio::sync::watch;

/// The phases of a shutdown, in order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum ShutdownPhase {
    /// Normal operation.
    Serving,
    /// New calls are rejected and streams end. Responses in progress may finish.
    Draining,
    /// All remaining calls are cancelled.
    Cancelling,
}

/// A handle that shuts a gateway down.
#[derive(Clone, Debug)]
pub struct DrainHandle {
    phase: watch::Sender<ShutdownPhase>,
}

impl Default for DrainHandle {
    fn default() -> DrainHandle {
        DrainHandle::new()
    }
}

impl DrainHandle {
    /// Creates a handle for a running gateway.
    #[must_use]
    pub fn new() -> DrainHandle {
        DrainHandle {
            phase: watch::Sender::new(ShutdownPhase::Serving),
        }
    }

    /// Starts a graceful shutdown. The listener closes, and calls in flight have `Settings::drain_timeout` to
    /// finish.
    pub fn start(&self) {
        self.advance(ShutdownPhase::Draining);
    }

    /// Advances to phase `to`. Does nothing if the shutdown has already reached it.
    pub(crate) fn advance(&self, to: ShutdownPhase) {
        self.phase.send_if_modified(|phase| {
            let is_later = to > *phase;
            *phase = (*phase).max(to);
            is_later
        });
    }

    pub(crate) fn watch(&self) -> DrainWatch {
        DrainWatch {
            phase: self.phase.subscribe(),
        }
    }
}

/// Observes the shutdown phase.
#[derive(Clone, Debug)]
pub(crate) struct DrainWatch {
    phase: watch::Receiver<ShutdownPhase>,
}

impl DrainWatch {
    /// Returns whether shutdown has started, in which case new work is rejected.
    pub(crate) fn has_started(&self) -> bool {
        *self.phase.borrow() >= ShutdownPhase::Draining
    }

    /// Waits for `phase` or a later one. Never resolves if every `DrainHandle` is dropped first.
    pub(crate) async fn wait_for(mut self, phase: ShutdownPhase) {
        if self.phase.wait_for(|now| *now >= phase).await.is_err() {
            std::future::pending::<()>().await;
        }
    }
}
