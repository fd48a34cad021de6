//! Runs the operator's commands by calling the objects. The transport has already checked the operator's
//! token.
//!
//! Commands that involve every object are coordinated here, close to the objects. [`crate::objects::host`]
//! explains why the order of the steps matters in a backup and a restore.

use conclave_grpc_web::Status;
use conclave_proto::conclave::operator::v1::GetStatusResponse;
use futures_util::future::{join, join_all};
use serde_json::{Value, json};

use super::{Backend, CallContext, decode_message, restore::schema_versions};
use crate::{
    SERVER_VERSION,
    messages::{
        command::{self, CommandMessageBody, CommandStep, OperatorCommand, no_such_object},
        shard_layout::ShardLayout,
        storage_report::ShardStorageReport,
    },
    platform::{ObjectName, Platform},
    worker::isolate::activity_metrics::MetricCount,
};

/// The timeout for an object to report its state, in milliseconds.
const INSPECT_DEADLINE_MS: u32 = 4_000;
/// The timeout for an object to run an operator command other than a state report, in milliseconds. Dropping
/// large tables takes the longest.
pub(super) const COMMAND_DEADLINE_MS: u32 = 60_000;

impl<P: Platform> Backend<P> {
    /// Runs an operator command.
    ///
    /// # Errors
    /// INVALID_ARGUMENT or FAILED_PRECONDITION if the command is not valid for this deployment, or the error
    /// returned by an object.
    pub async fn run_command(&self, command: &OperatorCommand) -> Result<CommandMessageBody, Status> {
        match command {
            OperatorCommand::Status => Ok(self.with_best_effort_routing().await.status_report().await),
            OperatorCommand::NameToken { .. }
            | OperatorCommand::Suspended
            | OperatorCommand::Devices(_)
            | OperatorCommand::ErasedDevices(_)
            | OperatorCommand::RememberErased(_)
            | OperatorCommand::ListErased { .. }
            | OperatorCommand::CompareRegistry { .. } => {
                self.send_command(ObjectName::Registry, command, COMMAND_DEADLINE_MS)
                    .await
            }
            OperatorCommand::SuspendName(_)
            | OperatorCommand::ResumeName(_)
            | OperatorCommand::SuspendCaller(_)
            | OperatorCommand::ResumeCaller(_)
            | OperatorCommand::RetireDevice(_)
            | OperatorCommand::RetireUser { .. }
            | OperatorCommand::RotateKey { .. } => self.run_access_command(command).await,
            OperatorCommand::EraseUser { .. } => self.with_current_routing().await?.erase_user(command).await,
            OperatorCommand::DeleteErased(erased) => {
                self.with_current_routing().await?.delete_erased(erased).await
            }
            OperatorCommand::LargestTopics { object, .. }
            | OperatorCommand::LargestCallers { object }
            | OperatorCommand::BackupPage { object, .. }
            | OperatorCommand::RestorePiece { object, .. }
            | OperatorCommand::RestorePage { object, .. } => {
                self.with_current_routing().await?.check_object_exists(*object)?;
                self.send_command(*object, command, COMMAND_DEADLINE_MS).await
            }
            OperatorCommand::DeleteTopic { topic, .. } => {
                let routing = self.with_current_routing().await?.routing;
                let shard = ObjectName::Shard(routing.shard_for(topic.as_bytes()));
                self.send_command(shard, command, COMMAND_DEADLINE_MS).await
            }
            OperatorCommand::DeleteFile(_) | OperatorCommand::Uploads(_) => {
                self.send_command(ObjectName::Files, command, COMMAND_DEADLINE_MS)
                    .await
            }
            OperatorCommand::StartBackup => {
                let layout = self.layout().await?.check_no_reshard()?;
                self.with_routing(layout.shard_count).start_backup().await
            }
            OperatorCommand::EndBackup { .. } => {
                let objects = self.with_current_routing().await?.object_names();
                self.send_command_to_all(&objects, command, COMMAND_DEADLINE_MS)
                    .await?;
                Ok(json!({}).into())
            }
            OperatorCommand::StartRestore(plan) => self.start_restore(plan).await,
            OperatorCommand::FinishRestore {
                restore,
                keep_registry,
                has_files,
            } => self.finish_restore(restore, *keep_registry, *has_files).await,
            OperatorCommand::Reshard {
                shards,
                id,
                accepts_pause,
            } => self.reshard(*shards, id.as_deref(), *accepts_pause).await,
            OperatorCommand::AbortReshard => self.abort_reshard().await,
            OperatorCommand::Step(_) => Err(command.unimplemented_error()),
        }
    }

    pub(super) async fn layout(&self) -> Result<ShardLayout, Status> {
        ShardLayout::fetch(&self.platform).await
    }

    async fn with_current_routing(&self) -> Result<Self, Status> {
        Ok(self.with_routing(self.layout().await?.shard_count))
    }

    /// Returns a backend routed by the current shard count, for a status report. Falls back to the last known
    /// count if shard 0 does not respond, because that is when a report is needed most.
    async fn with_best_effort_routing(&self) -> Self {
        self.with_routing(
            self.layout()
                .await
                .map_or(self.shard_count(), |layout| layout.shard_count),
        )
    }

    /// Returns the storage usage of each shard, indexed by shard number, with `None` for a shard that does
    /// not respond. Wakes every shard.
    pub async fn shard_sizes(&self) -> Vec<Option<ShardStorageReport>> {
        let count = self.with_best_effort_routing().await.routing.shard_count();
        let shards = Vec::from_iter((0..count).map(ObjectName::Shard));
        self.inspect_objects(&shards)
            .await
            .iter()
            .map(ShardStorageReport::from_report)
            .collect()
    }

    /// Returns the Dispatcher's push notification counters, or an empty list if it does not respond. Wakes
    /// the Dispatcher.
    pub async fn push_counts(&self) -> Vec<(String, u64)> {
        let reports = self.inspect_objects(&[ObjectName::Dispatcher]).await;
        let counts = reports
            .iter()
            .filter_map(|report| report["counts"].as_object())
            .flatten();
        Vec::from_iter(counts.filter_map(|(name, value)| Some((name.clone(), value.as_u64()?))))
    }

    /// Returns the storage capacity of one shard, in bytes.
    #[must_use]
    pub fn shard_capacity_bytes(&self) -> u64 {
        self.configuration.budgets.shard_capacity_bytes()
    }

    /// Returns this process's activity counters, for the metrics.
    #[must_use]
    pub fn activity_counts(&self) -> Vec<MetricCount> {
        self.isolate.activity().counts()
    }

    async fn status_report(&self) -> CommandMessageBody {
        let names = self.object_names();
        // Expected: the keys are unknown if the Registry fails, and its entry in `objects` then says why.
        let (objects, keys) = join(self.inspect_objects(&names), self.registry_keys()).await;
        let status = self.call_sequencer("status", &CallContext::operator()).await;
        let status = status.and_then(|status| decode_message::<GetStatusResponse>(&status[..]));
        let known = status.as_ref().ok();
        // Skip the health check if the Sequencer has just failed to respond, because the check would call it
        // again.
        let is_serving = known.is_some() && self.is_serving(&CallContext::operator()).await;
        CommandMessageBody::from(json!({
            "identifier": self.configuration.identifier,
            "version": SERVER_VERSION,
            "shards": self.routing.shard_count(),
            "shardCapacityBytes": self.shard_capacity_bytes(),
            "routerInstance": known.map(|status| &status.router_instance_id),
            "lastSequenceId": known.map(|status| status.last_allocated_sequence_id),
            "closedBoundary": known.and_then(|status| status.closed_allocation_boundary),
            "sequencerEpoch": known.map(|status| status.sequencer_epoch),
            "serving": is_serving,
            "error": status.as_ref().err().map(|failure| &failure.message),
            "objects": objects,
            "registry": keys.ok(),
        }))
    }

    async fn inspect_objects(&self, objects: &[ObjectName]) -> Vec<Value> {
        let reports = self
            .send_command_to_each(
                objects,
                &OperatorCommand::Step(CommandStep::Inspect),
                INSPECT_DEADLINE_MS,
            )
            .await;
        let reports = objects.iter().zip(reports).map(|(object, report)| match report {
            Ok(report) => report.fields,
            Err(failure) => json!({ "name": object.to_string(), "state": "failing", "bytes": null, "error": failure.message }),
        });
        reports.collect()
    }

    /// Wakes every object, checks that it is working, and returns the list of objects. Doing this first
    /// avoids pausing some objects while another is still starting or failing.
    pub(super) async fn wake_objects(&self) -> Result<Vec<ObjectName>, Status> {
        // Creates the deployment record if this is the first call ever.
        self.call_sequencer("instance", &CallContext::operator()).await?;
        let objects = self.object_names();
        let reports = self.inspect_objects(&objects).await;
        if let Some(error) = reports.iter().find_map(|report| report["error"].as_str()) {
            return Err(Status::unavailable(error));
        }
        Ok(objects)
    }

    /// Generates a random id for a backup or a reshard.
    pub(super) fn generate_job_id(&self) -> String {
        let mut id = [0; 16];
        self.platform.fill_random(&mut id);
        hex::encode(id)
    }

    /// Starts a backup by having every object take a snapshot at the same point in time.
    async fn start_backup(&self) -> Result<CommandMessageBody, Status> {
        let objects = self.wake_objects().await?;
        let keys = self.registry_keys().await?;
        let backup = self.generate_job_id();
        let shards = self.routing.shard_count();
        let deadline_ms = command::pause_ms_max(shards);
        let pause = CommandStep::BackupPause {
            backup: backup.clone(),
            shards,
        };
        let resume = CommandStep::BackupResume {
            backup: backup.clone(),
        };
        for step in [pause, resume].map(OperatorCommand::Step) {
            if let Err(failure) = self.send_command_to_all(&objects, &step, deadline_ms).await {
                let end = OperatorCommand::EndBackup { backup: Some(backup) };
                self.send_command_to_each(&objects, &end, deadline_ms).await;
                return Err(failure);
            }
        }
        Ok(CommandMessageBody::from(json!({
            "backup": backup,
            "identifier": self.configuration.identifier,
            "shards": shards,
            "version": SERVER_VERSION,
            "registry": keys,
            "schemaVersions": schema_versions(&keys),
            "hasFiles": objects.contains(&ObjectName::Files),
            "takenMs": self.platform.now_ns() / 1_000_000,
            "objects": Vec::from_iter(objects.iter().map(ToString::to_string)),
        })))
    }

    /// Runs a Registry command that changes who may call the deployment. The change takes effect in this
    /// process immediately, and in other processes at their next access list refresh.
    pub(super) async fn run_access_command(
        &self,
        command: &OperatorCommand,
    ) -> Result<CommandMessageBody, Status> {
        let response = self
            .send_command(ObjectName::Registry, command, COMMAND_DEADLINE_MS)
            .await?;
        self.refresh_access_list().await;
        Ok(response)
    }

    /// Returns all of the deployment's Durable Objects, starting with the one that allocates sequence ids.
    pub(super) fn object_names(&self) -> Vec<ObjectName> {
        let shards = (0..self.routing.shard_count()).map(ObjectName::Shard);
        let mut objects = Vec::from_iter(
            [self.sequencer()]
                .into_iter()
                .chain(shards)
                .chain([ObjectName::Dispatcher, ObjectName::Registry]),
        );
        objects.dedup();
        objects.extend(self.configuration.files.is_enabled.then_some(ObjectName::Files));
        objects
    }

    pub(super) async fn registry_keys(&self) -> Result<Value, Status> {
        Ok(self
            .send_command(
                ObjectName::Registry,
                &OperatorCommand::Step(CommandStep::Keys),
                INSPECT_DEADLINE_MS,
            )
            .await?
            .fields)
    }

    fn check_object_exists(&self, object: ObjectName) -> Result<(), Status> {
        if object != ObjectName::Files && !self.object_names().contains(&object) {
            return Err(no_such_object(&object.to_string()));
        }
        Ok(())
    }

    /// Sends a command to several objects concurrently. Waits for all of them, and fails if any of them
    /// fails.
    pub(super) async fn send_command_to_all(
        &self,
        objects: &[ObjectName],
        command: &OperatorCommand,
        deadline_ms: u32,
    ) -> Result<(), Status> {
        let responses = self.send_command_to_each(objects, command, deadline_ms).await;
        responses.into_iter().try_for_each(|response| response.map(drop))
    }

    async fn send_command_to_each(
        &self,
        objects: &[ObjectName],
        command: &OperatorCommand,
        deadline_ms: u32,
    ) -> Vec<Result<CommandMessageBody, Status>> {
        join_all(
            objects
                .iter()
                .map(|object| self.send_command(*object, command, deadline_ms)),
        )
        .await
    }

    /// Sends a command to one object. Error messages are prefixed with the object's name.
    pub(super) async fn send_command(
        &self,
        object: ObjectName,
        command: &OperatorCommand,
        deadline_ms: u32,
    ) -> Result<CommandMessageBody, Status> {
        let (method, request) = command.to_call();
        command::call(&self.platform, object, &method, request, deadline_ms).await
    }
}
