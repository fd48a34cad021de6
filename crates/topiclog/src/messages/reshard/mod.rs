//! The stages and steps of a *reshard*, which multiplies the number of shards
//! (docs/decisions/0083-online-resharding.md).
//!
//! A topic's shard is its slot modulo the shard count, so each new shard (a *child*) takes all its rows from
//! one old shard, its *parent*. A parent sends its rows while it continues to serve, and then sends whatever
//! has changed in the meantime. Publishes are paused only for the final changes.
//!
//! - `driver` sequences the steps. Start there; `change_backlog` decides when the pause can start;
//! - `worker::rpc::reshard` runs the driver for the operator's command, and
//!   `objects::host::abandoned_job_takeover` runs it if that command dies;
//! - `objects::host::reshard` runs a step on one object, and copies and prunes the rows;
//! - `objects::shard::archiving::borrowed_segments` lets a new shard read archived bodies from its parent's
//!   archive.

mod change_backlog;
mod driver;

use bytes::Bytes;
use conclave_grpc_web::Status;
use serde::{Deserialize, Serialize, de::DeserializeOwned};

use super::{
    call_result,
    command::{self, CommandMessageBody},
};
use crate::platform::{ObjectName, Platform};
pub(crate) use change_backlog::ChangeBacklogState;
pub(crate) use driver::{Driver, Progress};

/// The maximum shard count that a reshard can reach. It is limited because a stream needs a connection to
/// every shard that stores one of its topics.
pub const RESHARD_COUNT_MAX: u32 = 64;

/// The name of the object method that runs a reshard step. It takes a [`StepRequest`] and returns a
/// [`StepResponse`].
pub(crate) const METHOD: &str = "reshard";

/// The timeout for one reshard step on an object, in milliseconds. An object that hangs extends the pause on
/// publishes by this much.
const STEP_DEADLINE_MS: u32 = 15_000;
/// The timeout for a reshard step that may drop entire tables, in milliseconds.
const DROP_DEADLINE_MS: u32 = 60_000;

/// One attempt to reshard from the shard count `from` to `to`, which is a multiple of it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Plan {
    pub(crate) id: String,
    pub(crate) from: u32,
    pub(crate) to: u32,
}

impl Plan {
    /// Creates a plan to reshard from `from` shards to `to` shards.
    ///
    /// # Errors
    /// FAILED_PRECONDITION unless `to` is a larger multiple of `from` and at most [`RESHARD_COUNT_MAX`].
    pub(crate) fn new(id: String, from: u32, to: u32) -> Result<Self, Status> {
        if to <= from || !to.is_multiple_of(from) || to > RESHARD_COUNT_MAX {
            return Err(Status::failed_precondition(format!(
                "this deployment has {from} shard(s); the new count must be a larger multiple of that, up \
                 to {RESHARD_COUNT_MAX}"
            )));
        }
        Ok(Self { id, from, to })
    }

    /// Returns whether `object` was already part of the deployment before this reshard.
    pub(crate) fn is_preexisting_object(&self, object: ObjectName) -> bool {
        match object {
            ObjectName::Shard(index) => index < self.from,
            _ => self.from > 1,
        }
    }

    /// Returns the new shards that take their rows from `parent`.
    pub(crate) fn children(&self, parent: u32) -> impl Iterator<Item = u32> + use<> {
        (parent + self.from..self.to).step_by(self.from as usize)
    }

    /// Runs `step` on `object`.
    pub(crate) async fn run_step(
        &self,
        platform: &impl Platform,
        object: ObjectName,
        step: Step,
        data: Bytes,
    ) -> Result<(StepResponse, Bytes), Status> {
        let plan = self.clone();
        let request = encode(&StepRequest { plan, step }, data).encode();
        let deadline_ms = match step {
            Step::Revoke | Step::End => DROP_DEADLINE_MS,
            _ => STEP_DEADLINE_MS,
        };
        decode(command::call(platform, object, METHOD, request, deadline_ms).await?)
    }
}

/// One object's progress through a reshard. The stage is persisted, so it survives a restart.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Stage {
    /// An existing object has joined the reshard. It continues to serve, but accepts no other job, such as a
    /// backup.
    Joined,
    /// A parent shard is sending its snapshot. `cursor` is the encoded `BackupCursor` of the next page, and
    /// `bytes` estimates how much storage has been read so far.
    Sending { cursor: Vec<u8>, bytes: u64 },
    /// A parent shard is sending the rows that have changed since its snapshot.
    CatchingUp(CatchUpProgress),
    /// A parent shard is sending its final changes. It serves reads but rejects writes.
    Frozen(CatchUpProgress),
    /// A parent shard has sent its children all their rows, and still rejects writes.
    Sent,
    /// A new object is receiving its data, with its program stopped. `pages` is the number of pages received
    /// so far.
    Receiving { pages: u64 },
    /// The reshard has been aborted, but some objects may not have been told yet. Only shard 0 enters this
    /// stage. It accepts writes again, so that a failing new object cannot prolong the pause.
    Revoked,
    /// A parent shard is serving under the new shard count, but still holds its children's rows. Once shard 0
    /// has switched, the reshard can no longer be aborted.
    Switched,
    /// A parent shard is deleting the rows that now belong to its children. `deleted` is the number of
    /// envelopes deleted so far.
    Pruning { cursor: PruneCursor, deleted: u64 },
    /// A parent shard has finished deleting its children's rows, and now holds only its own.
    Pruned { deleted: u64 },
}

/// The position at which the next step of pruning after a reshard resumes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum PruneCursor {
    /// Resume in the `envelope` table, after the sequence id `after`.
    Envelopes { after: u64 },
    /// Resume in `table`, after the key `after`.
    Keys { table: String, after: Vec<u8> },
}

impl Default for PruneCursor {
    fn default() -> Self {
        Self::Envelopes { after: 0 }
    }
}

/// A parent shard's progress in sending the changes made since its snapshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct CatchUpProgress {
    /// The number of the next page to send.
    pub(crate) page: u64,
    /// The estimated storage size of the snapshot, in bytes.
    pub(crate) bytes: u64,
    pub(crate) backlog: ChangeBacklogState,
}

impl Stage {
    /// Returns whether the object is new and not serving yet.
    pub(crate) const fn is_stopped(&self) -> bool {
        matches!(self, Self::Receiving { .. })
    }

    /// Returns whether the object is serving under the new shard count.
    pub(crate) const fn is_switched(&self) -> bool {
        matches!(self, Self::Switched | Self::Pruning { .. } | Self::Pruned { .. })
    }

    /// Returns whether the object is a parent shard that is sending its rows while still serving reads and
    /// writes.
    pub(crate) const fn is_being_copied(&self) -> bool {
        matches!(self, Self::Sending { .. } | Self::CatchingUp(_))
    }

    /// Returns whether the object is rejecting writes.
    pub(crate) const fn is_frozen(&self) -> bool {
        matches!(self, Self::Frozen(_) | Self::Sent)
    }
}

/// An object's state in an unfinished reshard.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ReshardState {
    pub(crate) plan: Plan,
    pub(crate) stage: Stage,
}

/// A reshard step for one object to run, listed in the order in which the steps occur. Every step is safe to
/// repeat or to deliver late.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Step {
    /// Makes the object join the reshard. A new object stops its program.
    Join,
    /// Makes a parent shard take its snapshot, or send the next page to its children.
    Send,
    /// Makes a new shard write the page contained in the request's data.
    Receive,
    /// Makes a parent shard that has sent its snapshot start rejecting writes.
    Freeze,
    /// Makes a frozen parent shard complete the publishes that it has already decided to commit.
    Drain,
    /// Makes a frozen parent shard send its next page of changes, or record that none are left. Sent only
    /// after all parents have drained.
    Flush,
    /// Makes the object serve under the new shard count. The request's data is shard 0's new deployment
    /// record, and `mark` is shard 0's high-water mark for sequence ids. Shard 0 itself ignores both, and
    /// returns them in its response.
    Switch { mark: u64 },
    /// Makes a parent shard delete a batch of the rows that now belong to its children.
    Prune,
    /// Makes shard 0 abort the reshard, unless it has already switched to the new shard count.
    Revoke,
    /// Makes the object leave the reshard. An object that has not switched is rolled back to its previous
    /// state.
    End,
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct StepRequest {
    pub(crate) plan: Plan,
    pub(crate) step: Step,
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct StepResponse {
    /// The object's stage after the step, or `None` if it is no longer part of the reshard.
    pub(crate) stage: Option<Stage>,
    /// Shard 0's high-water mark for sequence ids, in its response to `Switch`. Otherwise 0.
    pub(crate) mark: u64,
}

/// Encodes a [`StepRequest`] or [`StepResponse`] together with its binary data.
pub(crate) fn encode(fields: &impl Serialize, data: Bytes) -> CommandMessageBody {
    let fields = serde_json::to_value(fields).unwrap_or_default();
    CommandMessageBody { fields, data }
}

/// Decodes a body built by [`encode`] into the request or response and its binary data.
pub(crate) fn decode<T: DeserializeOwned>(
    CommandMessageBody { fields, data }: CommandMessageBody,
) -> Result<(T, Bytes), Status> {
    let fields =
        serde_json::from_value(fields).map_err(|_| call_result::version_mismatch("unknown reshard step"))?;
    Ok((fields, data))
}

/// Builds the error for a command that cannot run until a reshard has finished. The message tells the
/// operator how the reshard can end.
pub(crate) fn unfinished_error(plan: &Plan, stage: &Stage) -> Status {
    let to = plan.to;
    Status::failed_precondition(match stage {
        Stage::Revoked => {
            format!("a reshard to {to} shards is still being aborted; the deployment will keep retrying")
        }
        _ if stage.is_switched() => {
            format!("a reshard to {to} shards has not finished; the deployment will finish it on its own")
        }
        _ => format!(
            "a reshard to {to} shards has not finished; if it was interrupted, run `reshard {to}` again, or \
             `abort-reshard` to abort it"
        ),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::messages::routing::ShardRouting;

    #[test]
    fn a_reshard_keeps_each_topic_on_its_shard_or_moves_it_to_a_child_shard() {
        for (from, to) in [(1, 2), (1, 64), (3, 6), (4, 16), (5, 60)] {
            let plan = Plan::new(String::new(), from, to).expect("a multiple");
            for topic in (0..2_000_u32).map(u32::to_be_bytes) {
                let [old, new] = [from, to].map(|count| ShardRouting::initial(count).shard_for(&topic));
                assert!(new == old || plan.children(old).any(|child| child == new));
            }
        }
    }

    #[test]
    fn a_new_shard_count_must_be_a_larger_multiple_within_the_limit() {
        for (from, to) in [(4, 4), (4, 2), (4, 6), (1, 65), (64, 128)] {
            assert!(Plan::new(String::new(), from, to).is_err(), "{from} to {to}");
        }
    }
}
