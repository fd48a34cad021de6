//! A client's Subscribe or SubscribeStatic stream. It runs in the Worker and connects to the shards of its topics.
//!
//! - `machine`: the state machine, without I/O. Start here;
//! - `driver`: the I/O and timers;
//! - `registering`, `registrar`: register topics with the shards;
//! - `catch_up`: delivers history and new envelopes;
//! - `charges`: applies the caller's rate limits;
//! - `memory`, `slots`: count the session's memory, and store its topics compactly;
//! - `lag`: decides whether a stream without memory waits or ends;
//! - `muting`: stops the shard's pushes on a flooded topic, until the stream has caught up;
//! - `outbox`: queues messages to the shards, with pauses for other calls;
//! - `pending_publishes`: the client's publishes that wait on the connections to the shards;
//! - `output`, `frames`: the bounded queue to the client, and the control frames;
//! - `registrations`, `updates`, `liveness`, `frame_limiter`: topics, pending updates, keepalives and rate limits.

mod catch_up;
mod charges;
mod driver;
mod frame_limiter;
mod frames;
mod lag;
mod liveness;
mod machine;
pub(crate) mod memory;
mod muting;
mod outbox;
pub mod output;
mod pending_publishes;
mod registering;
mod registrar;
mod registrations;
mod slots;
#[cfg(test)]
mod tests;
mod updates;

use std::{fmt, future::poll_fn, pin::Pin};

use bytes::Bytes;
use conclave_grpc_web::Status;
use futures_util::stream::{Stream, StreamExt as _};

use crate::{activity::OpenStream, platform::Platform};
pub(crate) use charges::Charges;
pub use driver::{Requests, ShardLinks};
pub(crate) use driver::{open_bidirectional, open_static};

// The ends of error messages by which the metrics tell why a stream ended.
pub(crate) const NOT_READING: &str = "the client does not read what is delivered";
pub(crate) const NO_PONG: &str = "the client does not answer a Ping";
pub(crate) const TOO_MANY_FRAMES: &str = "frames came than the stream may get";

/// A source of frames other than shards, such as the health Watch.
pub(crate) type Frames = Pin<Box<dyn Stream<Item = Result<Vec<u8>, Status>>>>;

/// A running stream. Dropping it closes all its shard connections immediately.
pub struct StreamSession<P: Platform> {
    source: Source<P>,
    count: Option<OpenStream>,
    router_instance: Option<String>,
}

enum Source<P: Platform> {
    Shards(driver::Driver<P>),
    Frames(Frames),
}

impl<P: Platform> StreamSession<P> {
    fn over_shards(driver: driver::Driver<P>, router_instance: Option<String>) -> Self {
        Self {
            source: Source::Shards(driver),
            count: None,
            router_instance,
        }
    }

    pub(crate) fn over_frames(frames: Frames, router_instance: Option<String>) -> Self {
        Self {
            source: Source::Frames(frames),
            count: None,
            router_instance,
        }
    }

    /// Includes this stream in the metrics.
    pub(crate) fn counted(mut self, count: OpenStream) -> Self {
        self.count = Some(count);
        self
    }

    /// The value of the response header `conclave-router-instance`, where one is known.
    #[must_use]
    pub fn router_instance(&self) -> Option<&str> {
        self.router_instance.as_deref()
    }

    /// Whether only the final status is left, so the caller can call [`StreamSession::next`] without waiting for room.
    #[must_use]
    pub fn is_spent(&self) -> bool {
        match &self.source {
            Source::Shards(driver) => driver.is_spent(),
            Source::Frames(_) => false,
        }
    }

    /// Returns the first piece of a `chunk` that a response body has made from frames. The session keeps the rest, where
    /// it can be evicted. Take it with [`StreamSession::next_piece`] before the next frame.
    #[must_use]
    pub fn first_piece(&self, chunk: Bytes) -> Bytes {
        match &self.source {
            Source::Shards(driver) => driver.first_piece(chunk),
            Source::Frames(_) => chunk,
        }
    }

    /// Returns the next piece of that chunk, or `None` after the last.
    ///
    /// # Errors
    /// RESOURCE_EXHAUSTED if the rest was evicted. No frame can follow half a frame, so the transport must break off.
    pub fn next_piece(&mut self) -> Result<Option<Bytes>, Status> {
        let Source::Shards(driver) = &self.source else {
            return Ok(None);
        };
        driver.next_piece().inspect_err(|failure| {
            self.count.iter_mut().for_each(|count| count.failed(failure));
        })
    }

    /// Yields the encoded response messages, then the error if there is one, then `None`. Cancelling the future loses
    /// no frame.
    pub async fn next(&mut self) -> Option<Result<Vec<u8>, Status>> {
        let next = match &mut self.source {
            Source::Shards(driver) => poll_fn(|context| driver.poll_next(context)).await,
            Source::Frames(frames) => frames.next().await,
        };
        if let (Some(Err(failure)), Some(count)) = (&next, &mut self.count) {
            count.failed(failure);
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
