//! The client's sending side of a Subscribe stream.

use std::{fmt, future::poll_fn, rc::Weak, task::Poll};

use bytes::Bytes;
use conclave_grpc_web::Status;

use super::{ShardLinks, SharedState, SharedStateCell};
use crate::platform::Platform;

/// Passes a client's requests to a Subscribe stream. Does nothing once the stream has ended.
pub struct RequestSender<P: Platform> {
    pub(super) shared: Weak<SharedStateCell<P>>,
}

impl<P: Platform> RequestSender<P> {
    /// Returns a handle to the stream's shard connections, for use with [`crate::Backend::with_shard_links`].
    #[must_use]
    pub fn shard_links(&self) -> ShardLinks<P> {
        ShardLinks {
            shared: self.shared.clone(),
        }
    }

    /// Handles one encoded request frame.
    pub fn push(&self, message: Bytes) {
        self.with_state(|shared| {
            let now_ns = shared.platform.now_ns();
            shared.session.on_client_message(message, now_ns)
        });
    }

    /// Returns whether the stream has ended, in which case the transport must discard any partially received
    /// frame.
    #[must_use]
    pub fn is_ended(&self) -> bool {
        self.shared
            .upgrade()
            .is_none_or(|shared| shared.borrow().is_ended)
    }

    /// Signals that the client will send no more requests. The stream ends successfully once the earlier
    /// requests have been handled (API-259).
    pub fn end(&self) {
        self.with_state(|shared| shared.session.end_requests());
    }

    /// Reports unreadable client input. The stream fails with `status` after the queued frames.
    pub fn fail(&self, status: Status) {
        self.with_state(|_| Err(status));
    }

    /// Returns whether the transport may read the client's next frame, or should apply backpressure instead.
    #[must_use]
    pub fn is_ready(&self) -> bool {
        self.shared.upgrade().is_none_or(|shared| {
            let shared = shared.borrow();
            shared.is_ended || shared.session.has_room_for_requests()
        })
    }

    /// Waits until the session can accept the client's next frame.
    pub async fn ready(&self) {
        poll_fn(|context| {
            if self.is_ready() {
                return Poll::Ready(());
            }
            if let Some(shared) = self.shared.upgrade() {
                shared.borrow_mut().requests = Some(context.waker().clone());
            }
            Poll::Pending
        })
        .await;
    }

    fn with_state(&self, act: impl FnOnce(&mut SharedState<P>) -> Result<(), Status>) {
        let Some(shared) = self.shared.upgrade() else {
            return;
        };
        let mut state = shared.borrow_mut();
        if state.is_ended {
            // Eviction wakes no task, so wake the stream's task now that the client is waiting for a
            // response.
            state.wake_task();
            return;
        }
        let now_ns = state.platform.now_ns();
        let outcome = act(&mut state).and_then(|()| state.session.check_memory(now_ns));
        state.flush();
        let links = match outcome {
            Ok(()) => Vec::new(),
            Err(failure) => state.fail(failure),
        };
        state.wake_ready_waiters();
        state.wake_task();
        drop(state);
        drop(links);
    }
}

impl<P: Platform> fmt::Debug for RequestSender<P> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_struct("RequestSender").finish_non_exhaustive()
    }
}
