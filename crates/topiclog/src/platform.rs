//! The traits a runtime must implement for `topiclog`: calls between objects, time, randomness, storage and sockets.
//! Start at `Platform`.
//!
//! `edge` implements them on Workers and Durable Objects; the tests and the simulation do so natively. All code is
//! single-threaded: futures are not `Send`, and state lives in cells.

use std::{
    fmt,
    future::Future,
    task::{Context, Poll},
};

use bytes::Bytes;
use conclave_limits::Pool;
pub use conclave_push::Post;
use conclave_sql::Sql;

use crate::answer::{self, Answered};

/// The objects of a deployment, by role.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum ObjectName {
    /// Allocates sequence ids. With a single shard, [`ObjectName::Shard`] 0 does this instead.
    Sequencer,
    /// Stores the topics of one shard; the number is below the shard count.
    Shard(u32),
    /// Stores the subscriptions to push notifications, and sends them.
    Dispatcher,
    /// Registers agents.
    Registry,
    /// Stores old bodies of one shard, where no bucket is bound.
    Archive {
        /// The number of the shard.
        shard: u32,
        /// The number among that shard's archive objects, from 0.
        volume: u32,
    },
    /// Lists the files, and writes and reads their pieces.
    Files,
    /// Stores pieces of files, where no bucket is bound. The number is from 0.
    FileVolume(u32),
}

impl ObjectName {
    /// Whether this is a shard or the Sequencer, and a deployment of `shard_count` shards does not use it.
    pub(crate) const fn is_surplus(self, shard_count: u32) -> bool {
        match self {
            Self::Shard(index) => index >= shard_count,
            Self::Sequencer => shard_count == 1,
            _ => false,
        }
    }

    /// The inverse of `to_string`. `None` for a name of no object.
    #[must_use]
    pub fn parse(name: &str) -> Option<Self> {
        if let Some(numbers) = name.strip_prefix("archive-") {
            let (shard, volume) = numbers.split_once('-')?;
            return Some(Self::Archive {
                shard: shard.parse().ok()?,
                volume: volume.parse().ok()?,
            });
        }
        if let Some(volume) = name.strip_prefix("files-") {
            return volume.parse().ok().map(Self::FileVolume);
        }
        match name {
            "files" => Some(Self::Files),
            "sequencer" => Some(Self::Sequencer),
            "dispatcher" => Some(Self::Dispatcher),
            "registry" => Some(Self::Registry),
            _ => name.strip_prefix("shard-")?.parse().ok().map(Self::Shard),
        }
    }

    /// The object that acts as the Sequencer of `shard_count` shards.
    pub(crate) const fn sequencer(shard_count: u32) -> Self {
        match shard_count {
            1 => Self::Shard(0),
            _ => Self::Sequencer,
        }
    }
}

/// The name under which the object is stored and backed up. It must never change.
impl fmt::Display for ObjectName {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Sequencer => out.write_str("sequencer"),
            Self::Shard(index) => write!(out, "shard-{index}"),
            Self::Dispatcher => out.write_str("dispatcher"),
            Self::Registry => out.write_str("registry"),
            Self::Archive { shard, volume } => write!(out, "archive-{shard}-{volume}"),
            Self::Files => out.write_str("files"),
            Self::FileVolume(volume) => write!(out, "files-{volume}"),
        }
    }
}

/// A transport failure in a call to an object. Application errors are encoded in the answer instead.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CallError {
    /// The answer did not come in time. The call may have run.
    #[error("the call did not answer within {deadline_ms} ms")]
    DeadlineExceeded {
        /// The deadline that passed, in milliseconds.
        deadline_ms: u32,
    },
    /// The platform lost the call. It may have run.
    #[error("the outcome of the call is unknown: {reason}")]
    OutcomeUnknown {
        /// The platform's error message.
        reason: String,
    },
}

/// The runtime services available to the Worker and to every object.
#[allow(
    async_fn_in_trait,
    reason = "everything here runs on one thread; no caller needs Send futures"
)]
pub trait Platform: Clone + 'static {
    /// An open message stream to a shard.
    type Upstream: Upstream;

    /// Whether the platform can serve requests, for example whether it has its authentication keys (OPS-005). Only
    /// health checks call this.
    async fn is_ready(&self) -> bool {
        true
    }

    /// Nanoseconds since the Unix epoch. May jump in both directions.
    fn now_ns(&self) -> u64;

    /// Fills `bytes` with unpredictable randomness.
    fn random(&self, bytes: &mut [u8]);

    /// Calls `method` on another object and returns an encoded `conclave.internal.v1.Answer`.
    ///
    /// The platform must not retry: a lost call is an error. Every method is safe to run twice.
    ///
    /// # Errors
    /// [`CallError`]: the call may or may not have run.
    async fn call(
        &self,
        to: ObjectName,
        method: &str,
        request: Vec<u8>,
        deadline_ms: u32,
    ) -> Result<Vec<u8>, CallError>;

    /// A response that is forwarded to the client unchanged.
    type Passed: Passed;

    /// Like [`Platform::call`], for a response that is only forwarded. The platform can avoid copying it.
    ///
    /// # Errors
    /// [`CallError`]: the call may or may not have run.
    async fn call_passing(
        &self,
        to: ObjectName,
        method: &str,
        request: Vec<u8>,
        deadline_ms: u32,
    ) -> Result<Answered<Self::Passed>, CallError> {
        let answered = answer::decode(self.call(to, method, request, deadline_ms).await?);
        Ok(Answered {
            result: answered.result.map(Self::Passed::from),
            router_instance: answered.router_instance,
        })
    }

    /// Opens a message stream to a shard (a WebSocket on Workers).
    ///
    /// # Errors
    /// [`CallError`] when the shard cannot be reached.
    async fn connect(&self, shard: u32) -> Result<Self::Upstream, CallError>;

    /// Resolves after `milliseconds`. Never used inside a shard, which must be able to sleep.
    ///
    /// A delay of 0 lets the platform serve other calls first.
    async fn delay(&self, milliseconds: u32);

    /// Runs `task` in the background. The task outlives the caller's request.
    fn spawn(&self, task: impl Future<Output = ()> + 'static);
}

/// An encoded response message, possibly in a buffer that the platform owns.
pub trait Passed: From<Bytes> {
    /// Its length in bytes.
    fn length(&self) -> usize;
}

impl Passed for Bytes {
    fn length(&self) -> usize {
        self.len()
    }
}

/// The Worker's end of a message stream to a shard. Dropping it must close the stream without another poll.
pub trait Upstream: 'static {
    /// Queues a message. Does nothing on a broken stream; [`Upstream::poll_receive`] reports the break.
    fn send(&self, message: Vec<u8>);

    /// Polls for the next message, or `None` if the stream has ended for any reason. If pending, wakes the latest waker
    /// on new input. A message is consumed only when it is returned, so none is lost.
    fn poll_receive(&mut self, context: &mut Context<'_>) -> Poll<Option<Vec<u8>>>;
}

/// A shard's end of a message stream. Valid while the stream is open, even if the object hibernates.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct SocketId(pub u64);

/// One object's own folder in a store of files, such as R2.
///
/// Every method has a deadline. It fails with a [`CallError`], and may then still take effect.
#[allow(async_fn_in_trait, reason = "as for Platform")]
pub trait Bucket {
    /// Writes a file, and resolves when it is durable.
    async fn put(&self, name: &str, data: Bytes) -> Result<(), CallError>;

    /// Reads `length` bytes from `start`. `None` if there is no such file.
    async fn get(&self, name: &str, start: u64, length: u64) -> Result<Option<Bytes>, CallError>;

    /// Deletes a file, if it exists.
    async fn delete(&self, name: &str) -> Result<(), CallError>;

    /// Lists up to `limit` names above `after`, in ascending order. Empty only at the end.
    async fn list(&self, after: &str, limit: u32) -> Result<Vec<String>, CallError>;
}

/// The extra runtime services of an object: storage, alarms and sockets.
///
/// The platform delays all output (answers, calls, stream messages) until every earlier write is durable, like a
/// Durable Object's output gate. If the object crashes first, the output is lost with the writes.
#[allow(async_fn_in_trait, reason = "as for Platform")]
pub trait ObjectPlatform: Platform {
    /// The object's database.
    type Sql: Sql;

    /// The object's database.
    fn sql(&self) -> &Self::Sql;

    /// The object's folder in the deployment's bucket.
    type Bucket: Bucket;

    /// The folder of the shard `lender`, or else the object's own. `None` if no bucket is bound.
    fn bucket(&self, lender: Option<u32>) -> Option<Self::Bucket>;

    /// Returns the pool of all objects that share this object's memory. The first of them supplies it as `own`.
    fn shared_memory(&self, own: Pool) -> Pool {
        own
    }

    /// Resolves when everything written so far is durable.
    ///
    /// # Errors
    /// When the writes were lost; the object is about to be restarted.
    async fn sync(&self) -> Result<(), CallError>;

    /// Schedules [`crate::host::Host::alarm`] for `at_ms` since the Unix epoch, unless an earlier alarm
    /// is set. The alarm may run late or more than once, but runs at least once.
    fn set_alarm(&self, at_ms: u64);

    /// Sends a request to another server, and returns the status of its answer. `None` if no answer came within
    /// `deadline_ms`, or the address is not public (PUSH-256).
    async fn post(&self, post: Post, deadline_ms: u32) -> Option<u16>;

    /// Sends a message on one of this object's streams. Does nothing if the stream has ended.
    fn send(&self, socket: SocketId, message: Vec<u8>);

    /// Sends one message on several streams, skipping those that have ended.
    fn send_to_all(&self, sockets: &[SocketId], message: &[u8]) {
        sockets
            .iter()
            .for_each(|socket| self.send(*socket, message.to_vec()));
    }

    /// Lists this object's open streams, including those accepted before it hibernated.
    fn sockets(&self) -> Vec<SocketId>;

    /// Replaces a stream's attachment: at most 2,000 bytes that last as long as the stream, even if the object hibernates.
    fn attach(&self, socket: SocketId, attachment: Option<&[u8]>);

    /// Returns a stream's attachment, if it has one.
    fn attachment(&self, socket: SocketId) -> Option<Vec<u8>>;

    /// Closes a stream. `reason` is for the peer's log.
    fn close(&self, socket: SocketId, reason: &str);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_object_is_found_again_by_its_name() {
        for object in [
            ObjectName::Sequencer,
            ObjectName::Dispatcher,
            ObjectName::Registry,
            ObjectName::Shard(0),
            ObjectName::Shard(1023),
            ObjectName::Archive { shard: 3, volume: 12 },
            ObjectName::Files,
            ObjectName::FileVolume(7),
        ] {
            assert_eq!(ObjectName::parse(&object.to_string()), Some(object));
        }
    }

    #[test]
    fn a_name_of_no_object_is_refused() {
        for name in ["", "shard-", "shard--1", "shard-x", "archive-1", "Sequencer"] {
            assert_eq!(ObjectName::parse(name), None, "{name}");
        }
    }
}
