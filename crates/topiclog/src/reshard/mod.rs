//! The stages and steps of a *reshard*, which multiplies the number of shards (docs/decisions/0083-reshard.md).
//!
//! A topic's shard is its slot modulo the count. So each new shard takes its rows from one old shard, its *parent*. A parent
//! sends them while it serves, and then what has changed meanwhile. Publishes pause only for the last changes.
//!
//! - `driver` orders the steps. Start there; `backlog` says when the pause may begin;
//! - `backend::reshard` runs the driver for the operator, and `host::takeover` when the operator's command has died;
//! - `host::reshard` runs a step on one object, and stores the object's stage; `host::copying` moves the rows;
//! - `shard::split` decides where a row goes, and `shard::prune` deletes it from the parent;
//! - `shard::archiving::loan` lets a new shard read archived bodies where they are.

mod backlog;
mod driver;

use bytes::Bytes;
use conclave_grpc_web::Status;
use serde::{Deserialize, Serialize, de::DeserializeOwned};

use crate::{
    answer,
    command::{self, Body},
    platform::{ObjectName, Platform},
    shard::prune,
};
pub(crate) use backlog::Backlog;
pub(crate) use driver::{Driver, Progress};

/// The most shards that a reshard leads to. A stream has a connection to each shard that has one of its topics.
pub const RESHARD_COUNT_MAX: u32 = 64;

/// The method of an object that takes a [`Request`] and returns a [`Response`].
pub(crate) const METHOD: &str = "reshard";

/// How long an object may take for one step, in milliseconds. An object that hangs prolongs the pause by this much.
const STEP_DEADLINE_MS: u32 = 15_000;
/// The same for a step that may drop whole tables.
const DROP_DEADLINE_MS: u32 = 60_000;

/// One attempt to go from one shard count to a multiple of it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Plan {
    pub(crate) id: String,
    pub(crate) from: u32,
    pub(crate) to: u32,
}

impl Plan {
    /// # Errors
    /// FAILED_PRECONDITION unless `to` is a multiple of `from`, up to [`RESHARD_COUNT_MAX`].
    pub(crate) fn new(id: String, from: u32, to: u32) -> Result<Self, Status> {
        if to <= from || !to.is_multiple_of(from) || to > RESHARD_COUNT_MAX {
            return Err(Status::failed_precondition(format!(
                "this deployment has {from} shard(s), and can only go to a multiple of that, up to {RESHARD_COUNT_MAX}"
            )));
        }
        Ok(Self { id, from, to })
    }

    /// Whether the object belongs to the deployment already.
    pub(crate) fn is_old(&self, object: ObjectName) -> bool {
        match object {
            ObjectName::Shard(index) => index < self.from,
            _ => self.from > 1,
        }
    }

    /// The new shards that take rows from `parent`.
    pub(crate) fn children(&self, parent: u32) -> impl Iterator<Item = u32> + use<> {
        (parent + self.from..self.to).step_by(self.from as usize)
    }

    /// Runs `step` on `object`.
    pub(crate) async fn run(
        &self,
        platform: &impl Platform,
        object: ObjectName,
        step: Step,
        data: Bytes,
    ) -> Result<(Response, Bytes), Status> {
        let plan = self.clone();
        let request = encode(&Request { plan, step }, data).encode();
        let deadline_ms = match step {
            Step::Revoke | Step::End => DROP_DEADLINE_MS,
            _ => STEP_DEADLINE_MS,
        };
        decode(command::call(platform, object, METHOD, request, deadline_ms).await?)
    }
}

/// How far one object is. It is stored, so every stage survives a restart.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Stage {
    /// An old object. It serves, and takes no other job.
    Joined,
    /// A parent sends its snapshot, from the encoded `BackupCursor` on. `bytes` estimates the storage that it has read.
    Sending { cursor: Vec<u8>, bytes: u64 },
    /// It sends the rows that have changed since the snapshot.
    CatchingUp(CatchUp),
    /// It serves reads, refuses writes, and sends the last changes.
    Frozen(CatchUp),
    /// It is still frozen, and its children have all their rows.
    Sent,
    /// A new object. Its program is stopped, and this many pages have arrived.
    Receiving { pages: u64 },
    /// Only shard 0: the reshard is given up, and some objects may not know it yet. It serves writes again, so that a new
    /// object that fails cannot prolong the pause.
    Revoked,
    /// An old shard serves under the new count, and still has its children's rows. From shard 0's switch on, there is no way back.
    Switched,
    /// It has deleted this many of its children's envelopes.
    Pruning { cursor: prune::Cursor, deleted: u64 },
    /// It has only its own rows.
    Pruned { deleted: u64 },
}

/// How far a parent is with the changes since its snapshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct CatchUp {
    /// The number of its next page.
    pub(crate) page: u64,
    /// Estimates the storage of the snapshot.
    pub(crate) bytes: u64,
    pub(crate) backlog: Backlog,
}

impl Stage {
    /// Whether the object is new, and serves nothing yet.
    pub(crate) const fn is_stopped(&self) -> bool {
        matches!(self, Self::Receiving { .. })
    }

    /// Whether the object serves under the new count.
    pub(crate) const fn is_switched(&self) -> bool {
        matches!(self, Self::Switched | Self::Pruning { .. } | Self::Pruned { .. })
    }

    /// Whether the object is a parent that sends its rows, and still serves every call.
    pub(crate) const fn is_copied(&self) -> bool {
        matches!(self, Self::Sending { .. } | Self::CatchingUp(_))
    }

    /// Whether the object refuses writes.
    pub(crate) const fn is_frozen(&self) -> bool {
        matches!(self, Self::Frozen(_) | Self::Sent)
    }
}

/// An object's part in a reshard that has not ended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Reshard {
    pub(crate) plan: Plan,
    pub(crate) stage: Stage,
}

/// What an object is asked to do, in the order of a reshard. Each step is safe to repeat, and to arrive late.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Step {
    /// The object enters the reshard. A new one stops.
    Join,
    /// A parent takes its snapshot, or sends its children the next page.
    Send,
    /// A new shard writes the page in the request's data.
    Receive,
    /// A parent that has sent its snapshot refuses writes.
    Freeze,
    /// A frozen parent finishes the publishes that it has decided.
    Drain,
    /// After all parents have drained: a parent sends its next page, or finds that none is left.
    Flush,
    /// The object serves under the new count. The data is shard 0's new deployment record, and `mark` is its high-water mark.
    /// Shard 0 itself needs neither, and returns both.
    Switch { mark: u64 },
    /// An old shard deletes some of its children's rows.
    Prune,
    /// Shard 0 gives up, unless it has switched.
    Revoke,
    /// The object leaves the reshard. Unless it has switched, it is as it was before.
    End,
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Request {
    pub(crate) plan: Plan,
    pub(crate) step: Step,
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Response {
    /// `None` if the object's part is over.
    pub(crate) stage: Option<Stage>,
    /// After shard 0's switch, its high-water mark. Otherwise 0.
    pub(crate) mark: u64,
}

/// Joins a [`Request`] or a [`Response`] with its data.
pub(crate) fn encode(fields: &impl Serialize, data: Bytes) -> Body {
    let fields = serde_json::to_value(fields).unwrap_or_default();
    Body { fields, data }
}

/// The inverse of [`encode`].
pub(crate) fn decode<T: DeserializeOwned>(Body { fields, data }: Body) -> Result<(T, Bytes), Status> {
    let fields =
        serde_json::from_value(fields).map_err(|_| answer::versions_differ("a reshard's step is unknown"))?;
    Ok((fields, data))
}

/// The refusal of a command that must wait for a reshard. It says what ends the wait.
pub(crate) fn unfinished(plan: &Plan, stage: &Stage) -> Status {
    let to = plan.to;
    Status::failed_precondition(match stage {
        Stage::Revoked => {
            format!("giving up a reshard to {to} shards has not finished; the deployment keeps trying")
        }
        _ if stage.is_switched() => {
            format!("a reshard to {to} shards has not finished; the deployment finishes it by itself")
        }
        _ => format!(
            "a reshard to {to} shards has not finished; if it was interrupted, run `reshard {to}` again, or `abort-reshard` to give it up"
        ),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::routing::Routing;

    #[test]
    fn every_topic_stays_on_its_shard_or_goes_to_a_child_of_it() {
        for (from, to) in [(1, 2), (1, 64), (3, 6), (4, 16), (5, 60)] {
            let plan = Plan::new(String::new(), from, to).expect("a multiple");
            for topic in (0..2_000_u32).map(u32::to_be_bytes) {
                let [old, new] = [from, to].map(|count| Routing::initial(count).shard_of(&topic));
                assert!(new == old || plan.children(old).any(|child| child == new));
            }
        }
    }

    #[test]
    fn only_a_greater_multiple_within_the_limit_is_a_plan() {
        for (from, to) in [(4, 4), (4, 2), (4, 6), (1, 65), (64, 128)] {
            assert!(Plan::new(String::new(), from, to).is_err(), "{from} to {to}");
        }
    }
}
