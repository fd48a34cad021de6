//! The operator's commands, and the steps into which the Worker splits some of them. Start at
//! [`OperatorCommand`].
//!
//! A command is sent as a name and a [`CommandMessageBody`]. The names are defined in `wire`.

mod erased_data;
mod message_body_format;
mod wire;

use std::{collections::BTreeMap, ops::RangeInclusive};

use bytes::Bytes;
use conclave_crypto::{AgentName, UserId};
use conclave_envelope::Topic;
use conclave_grpc_web::Status;
use conclave_limits::CallerId;
use serde::{Deserialize, Serialize};

use super::{call_result, files::Digest};
use crate::platform::{ObjectName, Platform};
pub use erased_data::{ERASED_BATCH_MAX, ErasedData};
pub(crate) use message_body_format::invalid_field;
pub use message_body_format::{CommandMessageBody, REQUEST_BYTES_MAX};
pub(crate) use wire::no_such_object;

/// How long a snapshot is kept if its backup is never ended, in milliseconds.
pub const SNAPSHOT_LIFETIME_MS: u64 = 24 * 60 * 60 * 1_000;

/// Returns how long an object stays paused for a backup if it is never resumed, in milliseconds. The timeout
/// grows with the shard count, because more shards take longer to reach.
#[must_use]
pub const fn pause_ms_max(shard_count: u32) -> u32 {
    3_000 + 10 * shard_count
}

/// An operator command with its arguments. Every command except [`OperatorCommand::RotateKey`] is safe to
/// retry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum OperatorCommand {
    /// Reports the state and size of every object.
    Status,

    /// Scans the next batch of a shard's envelopes, and lists the largest topics in that batch.
    LargestTopics {
        /// The shard to scan.
        object: ObjectName,
        /// The maximum number of topics to list, from 1 to 1,000.
        limit: u32,
        /// The cursor from the previous response, or all zeros for the first call.
        cursor: [u64; 4],
    },
    /// Lists the callers that have published the most bytes to a shard, or uploaded the most file data.
    LargestCallers {
        /// The shard to report on, or the files object.
        object: ObjectName,
    },
    /// Deletes the next batch of a topic's envelopes, oldest first.
    DeleteTopic {
        /// The topic to delete. It must not be an identity log.
        topic: Topic,
        /// The cursor from the previous response, or `None` for the first call.
        cursor: Option<u64>,
    },

    /// Stops serving a file, and schedules the deletion of its bytes.
    DeleteFile(Digest),

    /// Suspends the agent with this name.
    SuspendName(AgentName),
    /// Lifts the suspension of an agent name.
    ResumeName(AgentName),
    /// Suspends this caller, so that its requests are rejected.
    SuspendCaller(CallerId),
    /// Lifts the suspension of a caller.
    ResumeCaller(CallerId),
    /// Lists the suspended names and callers.
    Suspended,
    /// Lists the devices of a user.
    Devices(UserId),
    /// Permanently retires the device with this name.
    RetireDevice(AgentName),
    /// Retires all devices of a user, and lists one page of their names.
    RetireUser {
        /// The user whose devices to retire.
        user: UserId,
        /// The device name to continue after, from the previous response, or `None` for the first call.
        after: Option<AgentName>,
    },
    /// Removes a user's id from every object. All of the user's devices must already be retired.
    EraseUser {
        /// The user to erase.
        user: UserId,
        /// The number of devices that [`OperatorCommand::RetireUser`] listed. The Registry rejects the
        /// command if the user now has more.
        listed: u32,
    },
    /// Reports which of up to [`ERASED_BATCH_MAX`] devices belonged to users who have been erased.
    ErasedDevices(Vec<AgentName>),
    /// Lists up to [`ERASED_BATCH_MAX`] of the stored files that a user uploaded.
    Uploads(UserId),
    /// Records topics and files in the Registry, so that a restore can delete them again.
    RememberErased(ErasedData),
    /// Lists one batch of what [`OperatorCommand::RememberErased`] has recorded.
    ListErased {
        /// The cursor from the previous response, or 0 for the first call.
        after: u32,
    },
    /// Deletes the files, and the next batch of the topics' envelopes. During a restore, it runs on the
    /// restored data before that data is served.
    DeleteErased(ErasedData),
    /// Issues a token that authorises the registration of one agent name.
    NameToken {
        /// The agent name that the token can register.
        name: AgentName,
        /// How long the token is valid, in seconds. At least 1.
        seconds: u32,
    },
    /// Rotates the Registry's signing key.
    RotateKey {
        /// Whether to start signing with the new key immediately, instead of publishing it in advance as
        /// usual.
        now: bool,
    },

    /// Starts a backup by having every object take a snapshot at the same point in time.
    StartBackup,
    /// Reads one page of an object's snapshot.
    BackupPage {
        /// The object whose snapshot to read.
        object: ObjectName,
        /// The id of the backup.
        backup: String,
        /// The cursor from the previous response, or empty for the first call.
        cursor: Vec<u8>,
    },
    /// Ends a backup and discards its snapshots.
    EndBackup {
        /// The id of the backup to end, or `None` to end whichever backup is in progress.
        backup: Option<String>,
    },
    /// Counts what a page of the Registry's backup contains and the current Registry lacks.
    CompareRegistry {
        /// The page's checksum, in hexadecimal.
        sha256: String,
        /// An encoded `BackupPage`, or empty if the page was sent in pieces.
        page: Bytes,
    },
    /// Starts a restore: checks that the backup is compatible with the deployment, then stops every object.
    StartRestore(RestorePlan),
    /// Sends an object one piece of its next backup page. Once all pieces have been sent,
    /// [`OperatorCommand::RestorePage`] or [`OperatorCommand::CompareRegistry`] uses the page.
    RestorePiece {
        /// The object that the page belongs to.
        object: ObjectName,
        /// The id of the restore, or `None` if the page is only to be compared.
        restore: Option<String>,
        /// The byte offset of this piece within the page.
        offset: u32,
        /// The contents of the piece.
        piece: Bytes,
    },
    /// Writes the next backup page to an object that is being restored.
    RestorePage {
        /// The object that the page belongs to.
        object: ObjectName,
        /// The id of the restore.
        restore: String,
        /// The page's checksum, in hexadecimal.
        sha256: String,
        /// An encoded `BackupPage`, or empty if the page was sent in pieces.
        page: Bytes,
    },
    /// Completes a restore: checks every object, then restarts them all.
    FinishRestore {
        /// The id of the restore.
        restore: String,
        /// Whether to keep the deployment's current Registry instead of restoring it from the backup. Same as
        /// the field of [`RestorePlan`].
        keep_registry: bool,
        /// Whether the backup includes files, as in [`RestorePlan`].
        has_files: bool,
    },

    /// Advances a reshard by one step. The operator repeats the command until the response reports that the
    /// reshard is done.
    Reshard {
        /// The new shard count.
        shards: u32,
        /// The reshard's id from the previous response, or `None` for the first call, which may start a new
        /// reshard.
        id: Option<String>,
        /// Whether to pause publishing for as long as necessary if the copy cannot catch up with incoming
        /// publishes.
        accepts_pause: bool,
    },
    /// Aborts a reshard that has not yet switched to the new shard count.
    AbortReshard,

    /// An internal step that the Worker sends to an object. The operator cannot send it.
    Step(CommandStep),
}

/// One object's part in a command that involves several objects. [`crate::objects::host`] explains the order
/// of the steps.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CommandStep {
    /// Reports the object's state and size.
    Inspect,
    /// Reports the Registry's first key, its configured key, and its schema and wire versions.
    Keys,
    /// Takes a snapshot for a backup and pauses the object.
    BackupPause {
        /// The id of the backup.
        backup: String,
        /// The shard count, which determines how long the pause may last.
        shards: u32,
    },
    /// Resumes an object that was paused for a backup.
    BackupResume {
        /// The id of the backup.
        backup: String,
    },
    /// Stops the object from serving requests, for a restore, and responds with its stored [`HighWaterMarks`]
    /// marks: upper bounds on the sequence ids and shards that were in use.
    RestoreStop {
        /// The id of the restore, which is also the new Router instance.
        restore: String,
        /// The id of the backup.
        backup: String,
        /// The shard count of the backup.
        shards: u32,
        /// The high-water marks reported by the objects that have already stopped.
        high_water: HighWaterMarks,
    },
    /// Checks that the object has received all of its backup pages and can open the restored data. Empties an
    /// object that is not needed at the backup's shard count.
    RestoreCheck {
        /// The id of the restore.
        restore: String,
    },
    /// Restarts the object after a restore, so that it serves requests again.
    RestoreStart {
        /// The id of the restore.
        restore: String,
        /// The names of the objects that the receiving object must start before itself, even if the
        /// operator's command is interrupted.
        others: Vec<String>,
    },
}

/// Upper bounds on the sequence ids and shards that a deployment used before a restore. They are kept when
/// the restore replaces the deployment's data, and when a restore is left unfinished.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct HighWaterMarks {
    /// An upper bound on the sequence ids that were in use.
    pub sequence_id: u64,
    /// An upper bound on the number of shards that hold data or are stopped.
    pub shard_count: u32,
}

impl HighWaterMarks {
    /// Combines two sets of marks by taking the maximum of each.
    pub(crate) fn merge(self, other: Self) -> Self {
        Self {
            sequence_id: self.sequence_id.max(other.sequence_id),
            shard_count: self.shard_count.max(other.shard_count),
        }
    }
}

/// The parameters of a restore: the manifest fields that determine whether the backup can be restored, and
/// the operator's choice of whether to keep the Registry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RestorePlan {
    /// The id of the backup.
    pub backup: String,
    /// The identifier of the deployment that was backed up.
    pub identifier: String,
    /// The shard count of the backup.
    pub shards: u32,
    /// The schema version of each kind of object, such as `shard` or `registry`.
    pub schema_versions: BTreeMap<String, u64>,
    /// The wire version of the agent cards in the backup's Registry.
    pub wire_version: Option<String>,
    /// The thumbprint URI of the first signing key of the backup's Registry.
    pub first_key: Option<String>,
    /// The thumbprint URI of the Registry key whose seed must be present in the configuration, if there is
    /// one.
    pub configured_key: Option<String>,
    /// Whether to keep the deployment's current Registry instead of restoring it from the backup.
    pub keep_registry: bool,
    /// Whether the backup includes files. If not, the deployment keeps its current files.
    pub has_files: bool,
}

impl RestorePlan {
    /// Checks that the schema version of the backup's objects of the given `kind` is `supported`. This must
    /// happen up front, because restoring the first page deletes the current data.
    ///
    /// # Errors
    /// FAILED_PRECONDITION if that version is too old, too new or missing from the manifest.
    pub fn check_schema(&self, kind: &str, supported: &RangeInclusive<u32>) -> Result<(), Status> {
        let reason = match self.schema_versions.get(kind).copied() {
            None => format!(
                "the backup has no schema version for {kind:?}; restore it with the release that created it"
            ),
            Some(version) if version < u64::from(*supported.start()) => format!(
                "the backup has schema version {version} for {kind:?}, but this release requires at least \
                 {}; restore it with the release that created it",
                supported.start()
            ),
            Some(version) if version > u64::from(*supported.end()) => format!(
                "the backup has schema version {version} for {kind:?}, which is from a later release; upgrade the deployment first"
            ),
            Some(_) => return Ok(()),
        };
        Err(Status::failed_precondition(reason))
    }
}

impl OperatorCommand {
    /// Returns whether this call is one of a series that the command line issues, for example one per page of
    /// a backup.
    #[must_use]
    pub const fn is_repeated_cli_call(&self) -> bool {
        matches!(
            self,
            Self::LargestTopics { .. }
                | Self::LargestCallers { .. }
                | Self::DeleteTopic { cursor: Some(_), .. }
                | Self::RetireUser { after: Some(_), .. }
                | Self::ErasedDevices(_)
                | Self::Uploads(_)
                | Self::RememberErased(_)
                | Self::ListErased { .. }
                | Self::DeleteErased(_)
                | Self::BackupPage { .. }
                | Self::CompareRegistry { .. }
                | Self::RestorePiece { .. }
                | Self::RestorePage { .. }
                | Self::Reshard { id: Some(_), .. }
        )
    }
}

/// Calls a method of `object` that responds with a [`CommandMessageBody`]. Error messages are prefixed with
/// the object's name.
pub(crate) async fn call(
    platform: &impl Platform,
    object: ObjectName,
    method: &str,
    request: Vec<u8>,
    deadline_ms: u32,
) -> Result<CommandMessageBody, Status> {
    let response = platform.call(object, method, request, deadline_ms).await;
    response
        .map_err(Status::from)
        .and_then(|response| call_result::decode(response).result)
        .and_then(CommandMessageBody::decode)
        .map_err(|failure| Status::new(failure.code, format!("{object}: {}", failure.message)))
}
