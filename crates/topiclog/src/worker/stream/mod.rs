//! A client's Subscribe or SubscribeStatic stream. It runs in the Worker and connects to the shards that
//! store its topics.
//!
//! - `state_machine`: the state machine, without I/O. Start here;
//! - `driver`: the I/O and timers, using `timer`;
//! - `topic_updates`, `topic_registrar`: register topics with the shards;
//! - `catch_up`: delivers history and new envelopes;
//! - `rate_limit_charges`: applies the caller's rate limits;
//! - `memory_accounting`, `registration_slab`: account for the session's memory, and store its topics
//!   compactly;
//! - `lag_tracker`: decides whether a stream that is short of memory waits or ends;
//! - `lagging_topic_muting`: stops a shard's pushes on a flooded topic until the stream has caught up;
//! - `outbox`: queues messages to the shards, yielding periodically so that other calls can run;
//! - `pending_publishes`: the client's publishes that are pending on the shard connections;
//! - `output_queue`, `frames`: the bounded queue to the client, and the control frames;
//! - `topic_registrations`, `update_queue`, `liveness`, `frame_limiter`: topics, pending updates, keepalives
//!   and rate limits.

mod catch_up;
mod driver;
mod frame_limiter;
mod frames;
mod lag_tracker;
mod lagging_topic_muting;
mod liveness;
pub(crate) mod memory_accounting;
mod outbox;
pub mod output_queue;
mod pending_publishes;
mod rate_limit_charges;
mod registration_slab;
mod state_machine;
#[cfg(test)]
mod tests;
mod timer;
mod topic_registrar;
mod topic_registrations;
mod topic_updates;
mod update_queue;

use std::{fmt, future::poll_fn, pin::Pin};

use bytes::Bytes;
use conclave_grpc_web::Status;
use futures_util::stream::{Stream, StreamExt as _};

use crate::{platform::Platform, worker::isolate::activity_metrics::StreamMetricsGuard};
pub use driver::{RequestSender, ShardLinks};
pub(crate) use driver::{open_bidirectional, open_static};
pub(crate) use rate_limit_charges::StreamRateLimitCharges;

/// A stream of encoded response frames that does not come from the shards, such as the health service's
/// Watch.
pub(crate) type FrameStream = Pin<Box<dyn Stream<Item = Result<Vec<u8>, Status>>>>;

/// A running response stream to a client. Dropping it closes all its shard connections immediately.
pub struct StreamSession<P: Platform> {
    source: FrameSource<P>,
    count: Option<StreamMetricsGuard>,
    router_instance: Option<String>,
}

enum FrameSource<P: Platform> {
    Shards(driver::Driver<P>),
    Frames(FrameStream),
}

impl<P: Platform> StreamSession<P> {
    fn from_driver(driver: driver::Driver<P>, router_instance: Option<String>) -> Self {
        Self {
            source: FrameSource::Shards(driver),
            count: None,
            router_instance,
        }
    }

    pub(crate) fn from_frames(frames: FrameStream, router_instance: Option<String>) -> Self {
        Self {
            source: FrameSource::Frames(frames),
            count: None,
            router_instance,
        }
    }

    /// Includes this stream in the metrics.
    pub(crate) fn with_metrics(mut self, count: StreamMetricsGuard) -> Self {
        self.count = Some(count);
        self
    }

    /// Ends the stream with the status that `condition` resolves to, even if the client is not reading. Has
    /// no effect on a stream whose frames do not come from the shards.
    pub(crate) fn end_when(&self, condition: impl Future<Output = Status> + 'static) {
        if let FrameSource::Shards(driver) = &self.source {
            driver.end_when(Box::pin(condition));
        }
    }

    /// Returns the value for the `conclave-router-instance` response header, if it is known.
    #[must_use]
    pub fn router_instance(&self) -> Option<&str> {
        self.router_instance.as_deref()
    }

    /// Returns whether only the final status remains, in which case the caller can call
    /// [`StreamSession::next`] regardless of backpressure.
    #[must_use]
    pub fn is_drained(&self) -> bool {
        match &self.source {
            FrameSource::Shards(driver) => driver.is_drained(),
            FrameSource::Frames(_) => false,
        }
    }

    /// Splits off and returns the first piece of `chunk`, which the response body has assembled from this
    /// stream's frames. The session holds the remainder, so that it can be evicted under memory pressure.
    /// Drain the remainder with [`StreamSession::next_piece`] before taking the next frame.
    #[must_use]
    pub fn split_off_first_piece(&self, chunk: Bytes) -> Bytes {
        match &self.source {
            FrameSource::Shards(driver) => driver.split_off_first_piece(chunk),
            FrameSource::Frames(_) => chunk,
        }
    }

    /// Returns the next piece of the chunk that was passed to `split_off_first_piece`, or `None` once all of
    /// it has been returned.
    ///
    /// # Errors
    /// RESOURCE_EXHAUSTED if the remainder was evicted. Nothing can follow a truncated frame, so the
    /// transport must abort the response.
    pub fn next_piece(&mut self) -> Result<Option<Bytes>, Status> {
        let FrameSource::Shards(driver) = &self.source else {
            return Ok(None);
        };
        driver.next_piece().inspect_err(|failure| {
            self.count
                .iter_mut()
                .for_each(|count| count.record_failure(failure));
        })
    }

    /// Yields the encoded response messages, then the error if there is one, then `None`. Cancel-safe:
    /// dropping the future never loses a frame.
    pub async fn next(&mut self) -> Option<Result<Vec<u8>, Status>> {
        let next = match &mut self.source {
            FrameSource::Shards(driver) => poll_fn(|context| driver.poll_next(context)).await,
            FrameSource::Frames(frames) => frames.next().await,
        };
        if let (Some(Err(failure)), Some(count)) = (&next, &mut self.count) {
            count.record_failure(failure);
        }
        next
    }
}

impl<P: Platform> fmt::Debug for StreamSession<P> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_struct("StreamSession")
            .field("router_instance", &self.router_instance)
            .finish_non_exhaustive()
    }
}
