//! The operator's commands, and the steps into which the Worker splits some of them. Start at [`Command`].
//!
//! A command travels as a name and a [`Body`]. `wire` has the names, and no other file needs them.

mod body;
mod wire;

use std::collections::BTreeMap;

use bytes::Bytes;
use conclave_crypto::{AgentName, UserId};
use conclave_envelope::Topic;
use conclave_grpc_web::Status;
use conclave_limits::CallerId;
use conclave_sql::Schema;
use serde::{Deserialize, Serialize};

use crate::{
    answer,
    files::Digest,
    platform::{ObjectName, Platform},
};
pub(crate) use body::invalid;
pub use body::{Body, REQUEST_BYTES_MAX};
pub(crate) use wire::no_such_object;

/// A command with its arguments. Every command except [`Command::RotateKey`] is safe to retry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Command {
    /// Reports the state and size of every object.
    Status,

    /// Measures the next envelopes of a shard, and lists the largest topics among them.
    LargestTopics {
        /// The shard.
        object: ObjectName,
        /// The most topics to list, 1 to 1,000.
        limit: u32,
        /// From the previous response. All zero at first.
        cursor: [u64; 4],
    },
    /// Lists the callers that have published the most bytes to a shard, or uploaded the most.
    LargestCallers {
        /// The shard, or the object of the files.
        object: ObjectName,
    },
    /// Deletes the oldest envelopes of a topic.
    DeleteTopic {
        /// Any topic except an identity log.
        topic: Topic,
        /// From the previous response. `None` at first.
        cursor: Option<u64>,
    },

    /// Stops serving a file, and schedules the deletion of its bytes.
    DeleteFile(Digest),

    /// Refuses the agent with this name.
    SuspendName(AgentName),
    /// Ends the suspension of a name.
    ResumeName(AgentName),
    /// Refuses this caller.
    SuspendCaller(CallerId),
    /// Ends the suspension of a caller.
    ResumeCaller(CallerId),
    /// Lists the suspended names and callers.
    Suspended,
    /// Lists the devices of a user.
    Devices(UserId),
    /// Retires the device with this name, for ever.
    RetireDevice(AgentName),
    /// Retires all devices of a user, and lists one page of their names.
    RetireUser {
        /// Whose devices.
        user: UserId,
        /// From the previous response. `None` at first.
        after: Option<AgentName>,
    },
    /// Removes a user's id from every object. All devices of the user must be retired.
    EraseUser {
        /// Whose id.
        user: UserId,
        /// How many devices [`Command::RetireUser`] has listed. The Registry refuses if there are more by now.
        listed: u32,
    },
    /// Issues a token that registers one name.
    NameToken {
        /// The name.
        name: AgentName,
        /// How long the token is valid, at least 1.
        seconds: u32,
    },
    /// Gives the Registry a new signing key.
    RotateKey {
        /// Whether the key signs at once, without the usual notice.
        now: bool,
    },

    /// Makes every object take a snapshot of the same moment.
    BackupBegin,
    /// Reads one page of an object's snapshot.
    BackupPage {
        /// Whose snapshot.
        object: ObjectName,
        /// The id of the backup.
        backup: String,
        /// From the previous response. Empty at first.
        cursor: Vec<u8>,
    },
    /// Discards the snapshots.
    BackupEnd {
        /// The id of the backup. `None` ends any backup.
        backup: Option<String>,
    },
    /// Checks that a backup fits the deployment, then stops every object.
    RestoreBegin(RestorePlan),
    /// Gives an object a part of its next page. [`Command::RestorePage`] then writes the page.
    RestorePiece {
        /// Whose page.
        object: ObjectName,
        /// The id of the restore.
        restore: String,
        /// How many bytes of the page come before this piece.
        offset: u32,
        /// The bytes.
        piece: Bytes,
    },
    /// Writes the next page of an object.
    RestorePage {
        /// Whose page.
        object: ObjectName,
        /// The id of the restore.
        restore: String,
        /// The page's checksum, in hexadecimal.
        sha256: String,
        /// An encoded `BackupPage`, or nothing if it was sent in pieces.
        page: Bytes,
    },
    /// Checks every object, then starts them.
    RestoreFinish {
        /// The id of the restore.
        restore: String,
        /// As in [`RestorePlan`].
        keep_registry: bool,
        /// As in [`RestorePlan`].
        has_files: bool,
    },

    /// Does the next part of a reshard. The operator repeats it until the response says that it is done.
    Reshard {
        /// The new count.
        shards: u32,
        /// From the previous response. `None` at first, which may begin a reshard.
        id: Option<String>,
        /// Whether to pause publishes for as long as it takes, if the copy cannot catch up with them.
        accepts_pause: bool,
    },
    /// Gives up a reshard that has not switched to the new count.
    AbortReshard,

    /// Sent by the Worker to an object. The operator cannot send it.
    Step(Step),
}

/// One object's part in a command that involves several. [`crate::host`] explains the order of the steps.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Step {
    /// Reports the object's state and size.
    Inspect,
    /// Reports the Registry's first key, its configured one, and the versions of its data.
    Keys,
    /// Takes a snapshot and pauses.
    BackupPause {
        /// The id of the backup.
        backup: String,
        /// The shard count, which sets how long the pause may last.
        shards: u32,
    },
    /// Ends the pause.
    BackupResume {
        /// The id of the backup.
        backup: String,
    },
    /// Stops the object's program, and answers with the [`HighWater`] that the object has stored.
    RestoreStop {
        /// The id of the restore, which is also the new Router instance.
        restore: String,
        /// The id of the backup.
        backup: String,
        /// The shard count of the backup.
        shards: u32,
        /// What the objects that stopped earlier have answered.
        high_water: HighWater,
    },
    /// Checks that all pages have arrived and that the program opens. Empties an object that the backup's shard count does not use.
    RestoreCheck {
        /// The id of the restore.
        restore: String,
    },
    /// Lets the program serve again.
    RestoreStart {
        /// The id of the restore.
        restore: String,
        /// The names of the objects that this one starts before itself, even if the command dies.
        others: Vec<String>,
    },
}

/// The high-water marks of a deployment that is being restored. They outlive its data, and any restore that does not finish.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct HighWater {
    /// No higher sequence id was in use.
    pub sequence_id: u64,
    /// No more shards than this have data, or are stopped.
    pub shard_count: u32,
}

impl HighWater {
    /// The higher value of each mark.
    pub(crate) fn merge(self, other: Self) -> Self {
        Self {
            sequence_id: self.sequence_id.max(other.sequence_id),
            shard_count: self.shard_count.max(other.shard_count),
        }
    }
}

/// The facts of a backup's manifest that decide whether it can be restored, and the operator's choice.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RestorePlan {
    /// The id of the backup.
    pub backup: String,
    /// The identifier of its deployment.
    pub identifier: String,
    /// Its shard count.
    pub shards: u32,
    /// The schema version of each kind of object, such as `shard` or `registry`.
    pub schema_versions: BTreeMap<String, u64>,
    /// The wire version of its Registry's cards.
    pub wire_version: Option<String>,
    /// The thumbprint URI of its Registry's first key.
    pub first_key: Option<String>,
    /// The thumbprint URI of the key whose seed must be configured, if there is one.
    pub configured_key: Option<String>,
    /// Whether the deployment keeps its own Registry.
    pub keep_registry: bool,
    /// Whether the backup has the files. Otherwise the deployment keeps its own.
    pub has_files: bool,
}

impl RestorePlan {
    /// Checks that `schema` can open the backup's objects of one `kind`. Finding that out from the pages would be too late,
    /// because the first page deletes the present data.
    ///
    /// # Errors
    /// FAILED_PRECONDITION if their version is too old, too new or unknown.
    pub fn check_schema(&self, kind: &str, schema: &Schema) -> Result<(), Status> {
        let reason = match self.schema_versions.get(kind).copied() {
            None => format!(
                "the backup has no schema version for {kind:?}; restore it with the release that made it"
            ),
            Some(version) if version < u64::from(schema.baseline) => format!(
                "the backup has schema version {version} for {kind:?}, and this release reads none before {}; restore it with the release that made it",
                schema.baseline
            ),
            Some(version) if version > u64::from(schema.current()) => format!(
                "the backup has schema version {version} for {kind:?}, which is from a later release; upgrade the deployment first"
            ),
            Some(_) => return Ok(()),
        };
        Err(Status::failed_precondition(reason))
    }
}

impl Command {
    /// Whether the command line repeats this call, for example once for each page of a backup.
    #[must_use]
    pub const fn is_one_of_many(&self) -> bool {
        matches!(
            self,
            Self::LargestTopics { .. }
                | Self::LargestCallers { .. }
                | Self::DeleteTopic { cursor: Some(_), .. }
                | Self::RetireUser { after: Some(_), .. }
                | Self::BackupPage { .. }
                | Self::RestorePiece { .. }
                | Self::RestorePage { .. }
                | Self::Reshard { id: Some(_), .. }
        )
    }
}

/// Calls a method of `object` that answers with a [`Body`]. An error names the object.
pub(crate) async fn call(
    platform: &impl Platform,
    object: ObjectName,
    method: &str,
    request: Vec<u8>,
    deadline_ms: u32,
) -> Result<Body, Status> {
    let answer = platform.call(object, method, request, deadline_ms).await;
    answer
        .map_err(Status::from)
        .and_then(|answer| answer::decode(answer).result)
        .and_then(Body::decode)
        .map_err(|failure| Status::new(failure.code, format!("{object}: {}", failure.message)))
}
