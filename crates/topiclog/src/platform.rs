//! The traits a runtime must implement for `topiclog`: calls between objects, time, randomness, storage and
//! sockets. Start at `Platform`.
//!
//! `edge` implements them on Workers and Durable Objects; the tests and the simulation do so natively. All
//! code is single-threaded: futures are not `Send`, and state lives in cells.

use std::{
    fmt,
    future::Future,
    task::{Context, Poll},
};

use bytes::Bytes;
use conclave_grpc_web::Status;
use conclave_limits::LeasePool;
pub use conclave_push::{PushRequest, PushResponse};
use conclave_sql::Sql;

/// The result of a call to a Durable Object, in decoded form.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CallResult<R = Bytes> {
    /// The encoded response, or the application's error.
    pub result: Result<R, Status>,
    /// The latest Router instance known to the Durable Object, if any. This id changes whenever the backend
    /// is restored.
    pub router_instance: Option<String>,
}

/// Identifies one of a deployment's Durable Objects by its role.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum ObjectName {
    /// Allocates sequence ids. With a single shard, [`ObjectName::Shard`] 0 does this instead.
    Sequencer,
    /// Stores the topics of one shard. The index is less than the shard count.
    Shard(u32),
    /// Stores push subscriptions and sends push notifications.
    Dispatcher,
    /// Registers agents.
    Registry,
    /// Stores one shard's archived envelope bodies when no storage bucket is bound.
    Archive {
        /// The index of the shard that the archive belongs to.
        shard: u32,
        /// The zero-based index of this object among the shard's archive objects.
        volume: u32,
    },
    /// Keeps the index of uploaded files, and reads and writes their contents.
    Files,
    /// Stores pieces of uploaded files when no storage bucket is bound. Volumes are numbered from 0.
    FileVolume(u32),
}

impl ObjectName {
    /// Returns whether this is a shard or Sequencer that a deployment with `shard_count` shards does not use.
    pub(crate) const fn is_surplus(self, shard_count: u32) -> bool {
        match self {
            Self::Shard(index) => index >= shard_count,
            Self::Sequencer => shard_count == 1,
            _ => false,
        }
    }

    /// Parses a name produced by `to_string`. Returns `None` if it is not a valid object name.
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

    /// Returns the object that allocates sequence ids in a deployment with `shard_count` shards.
    pub(crate) const fn sequencer(shard_count: u32) -> Self {
        match shard_count {
            1 => Self::Shard(0),
            _ => Self::Sequencer,
        }
    }
}

/// Formats the name under which the object is stored and backed up. These names must never change.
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

/// A transport failure in a call to an object. Application errors are encoded in the response instead.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CallError {
    /// The call timed out. It may still have run.
    #[error("the call timed out after {deadline_ms} ms")]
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
    type Upstream: ShardStream;

    /// Returns whether the platform is ready to serve requests, for example whether it has its authentication
    /// keys (OPS-005). Used only by health checks.
    async fn is_ready(&self) -> bool {
        true
    }

    /// Returns the current time, in nanoseconds since the Unix epoch. The clock may jump in either direction.
    fn now_ns(&self) -> u64;

    /// Fills `bytes` with unpredictable random data.
    fn fill_random(&self, bytes: &mut [u8]);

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
    type EncodedBody: EncodedBody;

    /// Like [`Platform::call`], but for a response that is forwarded to the client unchanged, so the platform
    /// can avoid copying it. A platform that cannot do so passes the answer to
    /// `call_result::decode_passthrough`.
    ///
    /// # Errors
    /// [`CallError`]: the call may or may not have run.
    async fn call_passthrough(
        &self,
        to: ObjectName,
        method: &str,
        request: Vec<u8>,
        deadline_ms: u32,
    ) -> Result<CallResult<Self::EncodedBody>, CallError>;

    /// Opens a message stream to a shard (a WebSocket on Workers).
    ///
    /// # Errors
    /// [`CallError`] when the shard cannot be reached.
    async fn connect(&self, shard: u32) -> Result<Self::Upstream, CallError>;

    /// Resolves after `milliseconds`. Never used inside a shard, which must be able to hibernate.
    ///
    /// A delay of 0 yields, so that the platform can serve other calls first.
    async fn delay(&self, milliseconds: u32);

    /// Runs `task` in the background. The task outlives the caller's request.
    fn spawn(&self, task: impl Future<Output = ()> + 'static);
}

/// An encoded response message, possibly in a buffer that the platform owns.
pub trait EncodedBody: From<Bytes> {
    /// Returns the length of the encoded response, in bytes.
    fn length(&self) -> usize;
}

impl EncodedBody for Bytes {
    fn length(&self) -> usize {
        self.len()
    }
}

/// The Worker's end of a message stream to a shard. Dropping it must close the stream without another poll.
pub trait ShardStream: 'static {
    /// Queues a message for the shard. Does nothing if the stream is broken, which
    /// [`ShardStream::poll_receive`] reports instead.
    fn send(&self, message: Vec<u8>);

    /// Polls for the next message, yielding `None` if the stream has ended for any reason. After returning
    /// `Pending`, wakes the most recent waker when input arrives. A message is consumed only when it is
    /// returned, so none is lost.
    fn poll_receive(&mut self, context: &mut Context<'_>) -> Poll<Option<Vec<u8>>>;
}

/// A shard's end of a message stream. Valid while the stream is open, even if the object hibernates.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct SocketId(pub u64);

/// An object's own folder in a blob store such as R2.
///
/// Every method has a timeout. An operation that fails with a [`CallError`] may still take effect.
#[allow(async_fn_in_trait, reason = "as for Platform")]
pub trait BlobBucket {
    /// Writes a file, and resolves when it is durable.
    async fn put(&self, name: &str, data: Bytes) -> Result<(), CallError>;

    /// Reads `length` bytes of a file, starting at offset `start`. Returns `None` if the file does not exist.
    async fn get(&self, name: &str, start: u64, length: u64) -> Result<Option<Bytes>, CallError>;

    /// Deletes a file, if it exists.
    async fn delete(&self, name: &str) -> Result<(), CallError>;

    /// Lists up to `limit` file names that sort after `after`, in ascending order. The result is empty only
    /// when no names remain.
    async fn list(&self, after: &str, limit: u32) -> Result<Vec<String>, CallError>;
}

/// The extra runtime services of an object: storage, alarms and sockets.
///
/// The platform delays all output (answers, calls, stream messages) until every earlier write is durable,
/// like a Durable Object's output gate. If the object crashes first, the output is lost with the writes.
#[allow(async_fn_in_trait, reason = "as for Platform")]
pub trait ObjectPlatform: Platform {
    /// The object's database.
    type Sql: Sql;

    /// Returns the object's database.
    fn sql(&self) -> &Self::Sql;

    /// The object's folder in the deployment's bucket.
    type Bucket: BlobBucket;

    /// Returns this object's folder in the deployment's bucket or, if `lender` is given, the folder of the
    /// shard with that index. Returns `None` if no bucket is bound.
    fn bucket(&self, lender: Option<u32>) -> Option<Self::Bucket>;

    /// Returns the memory pool common to all objects that share memory with this one. The first of them to
    /// call this supplies the pool as `own`.
    fn shared_memory_pool(&self, own: LeasePool) -> LeasePool {
        own
    }

    /// Resolves when everything written so far is durable.
    ///
    /// # Errors
    /// Fails if the writes were lost, in which case the object is about to be restarted.
    async fn sync(&self) -> Result<(), CallError>;

    /// Schedules [`crate::objects::host::ObjectProgramHost::on_alarm`] for `at_ms` since the Unix epoch,
    /// unless an earlier alarm is set. The alarm may run late or more than once, but runs at least once.
    fn set_alarm(&self, at_ms: u64);

    /// Sends a POST request to an external server, and returns its response. Returns `None` if no response
    /// arrives within `deadline_ms`, or if the address is not public (PUSH-256).
    async fn post_push_request(&self, post: PushRequest, deadline_ms: u32) -> Option<PushResponse>;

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

    /// Replaces a stream's attachment: at most 2,000 bytes that last as long as the stream, even if the
    /// object hibernates.
    fn set_attachment(&self, socket: SocketId, attachment: Option<&[u8]>);

    /// Returns a stream's attachment, if it has one.
    fn attachment(&self, socket: SocketId) -> Option<Vec<u8>>;

    /// Closes a stream. `reason` is for the peer's log.
    fn close(&self, socket: SocketId, reason: &str);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn object_names_round_trip_through_display_and_parse() {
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
    fn an_invalid_object_name_is_rejected() {
        for name in ["", "shard-", "shard--1", "shard-x", "archive-1", "Sequencer"] {
            assert_eq!(ObjectName::parse(name), None, "{name}");
        }
    }
}
