//! Runs the operator's commands by calling the objects. The transport has already checked the operator's token.
//!
//! A command that involves all objects runs here, close to them. [`crate::host`] explains why the order of the steps of
//! a backup and a restore matters.

use conclave_envelope::{Topic, topic::TopicKind};
use conclave_grpc_web::Status;
use conclave_proto::conclave::operator::v1::GetStatusResponse;
use futures_util::future::join_all;
use serde_json::{Value, json};

use super::{Backend, CallContext, decode_message};
use crate::{
    SERVER_VERSION,
    activity::Count,
    archive::report::ShardStorage,
    command::{self, Body, METHOD_PREFIX, invalid},
    deployment_record,
    host::{self, Layout},
    platform::{ObjectName, Platform},
    routing::SHARD_COUNT_MAX,
    shard::SCHEMA_VERSION,
};

/// How long an object may take to report its state, in milliseconds.
const INSPECT_DEADLINE_MS: u32 = 4_000;
/// How long an object may take for any other command, in milliseconds. Dropping large tables is the slowest.
const COMMAND_DEADLINE_MS: u32 = 60_000;

impl<P: Platform> Backend<P> {
    /// Runs one command of the operator. Every command except `rotate-key` is safe to retry.
    ///
    /// # Errors
    /// UNIMPLEMENTED for an unknown command, INVALID_ARGUMENT for a bad field, or the failure of an object.
    pub async fn operate(&self, command: &str, request: &Body) -> Result<Body, Status> {
        match command {
            "name-token" | "suspended" => {
                self.command(ObjectName::Registry, command, request, COMMAND_DEADLINE_MS)
                    .await
            }
            "suspend-name" | "resume-name" | "suspend-caller" | "resume-caller" | "rotate-key" => {
                self.change_access(command, request).await
            }
            "status" => Ok(self.routed_for_report().await.describe().await),
            "restore-begin" => self.begin_restore(request).await,
            _ => {
                self.routed_by(self.layout().await?.shard_count)
                    .operate_on_shards(command, request)
                    .await
            }
        }
    }

    /// Asks shard 0 for the count. Commands cannot rely on *moved*, because they also run on stopped objects.
    async fn layout(&self) -> Result<Layout, Status> {
        let answer = self.platform.call(
            ObjectName::Shard(0),
            host::LAYOUT_METHOD,
            Vec::new(),
            INSPECT_DEADLINE_MS,
        );
        decode_message(crate::answer::decode(answer.await?).result?)
    }

    /// A report is most needed when shard 0 does not answer, so it then uses the last known count.
    async fn routed_for_report(&self) -> Self {
        self.routed_by(
            self.layout()
                .await
                .map_or(self.shard_count(), |layout| layout.shard_count),
        )
    }

    async fn operate_on_shards(&self, command: &str, request: &Body) -> Result<Body, Status> {
        let object = match command {
            "backup-begin" => return self.begin_backup().await,
            "backup-end" => {
                return self
                    .command_all(&self.objects(), command, request, COMMAND_DEADLINE_MS)
                    .await;
            }
            "restore-finish" => return self.finish_restore(request).await,
            "delete-topic" => self.shard_of_deletable(request)?,
            "backup-page" | "restore-page" | "largest-topics" | "largest-callers" => {
                self.object_in(request)?
            }
            _ => return Err(command::unknown(command)),
        };
        self.command(object, command, request, COMMAND_DEADLINE_MS).await
    }

    /// What each shard stores, by shard number. `None` for a shard that does not answer. Wakes every shard.
    pub async fn shard_sizes(&self) -> Vec<Option<ShardStorage>> {
        let count = self.routed_for_report().await.routing.shard_count();
        let shards = Vec::from_iter((0..count).map(ObjectName::Shard));
        self.inspect(&shards).await.iter().map(ShardStorage::of).collect()
    }

    /// The most bytes that one shard can store.
    #[must_use]
    pub fn shard_capacity_bytes(&self) -> u64 {
        self.configuration.budgets.shard_bytes()
    }

    /// The counts of this process, for the metrics.
    #[must_use]
    pub fn activity(&self) -> Vec<Count> {
        self.isolate.activity().counts()
    }

    async fn describe(&self) -> Body {
        let objects = self.inspect(&self.objects()).await;
        let status = self.ask_sequencer("status", &CallContext::operator()).await;
        let status = status.and_then(|status| decode_message::<GetStatusResponse>(&status[..]));
        let known = status.as_ref().ok();
        Body::from(json!({
            "identifier": self.configuration.identifier,
            "version": SERVER_VERSION,
            "shards": self.routing.shard_count(),
            "shardCapacityBytes": self.shard_capacity_bytes(),
            "routerInstance": known.map(|status| &status.router_instance_id),
            "lastSequenceId": known.map(|status| status.last_allocated_sequence_id),
            "closedBoundary": known.and_then(|status| status.closed_allocation_boundary),
            "error": status.as_ref().err().map(|failure| &failure.message),
            "objects": objects,
        }))
    }

    async fn inspect(&self, objects: &[ObjectName]) -> Vec<Value> {
        let reports = self
            .command_each(objects, "inspect", &Body::default(), INSPECT_DEADLINE_MS)
            .await;
        let reports = objects.iter().zip(reports).map(|(object, report)| match report {
            Ok(report) => report.fields,
            Err(failure) => json!({ "name": object.to_string(), "state": "failing", "bytes": null, "error": failure.message }),
        });
        reports.collect()
    }

    /// Makes every object take a snapshot of the same moment.
    async fn begin_backup(&self) -> Result<Body, Status> {
        // Creates the deployment record if this is the first call ever.
        self.ask_sequencer("instance", &CallContext::operator()).await?;
        // Wake the objects first, so that none is paused while another one starts or fails.
        let objects = self.objects();
        let reports = self.inspect(&objects).await;
        if let Some(error) = reports.iter().find_map(|report| report["error"].as_str()) {
            return Err(Status::unavailable(error));
        }
        let keys = self.registry_keys().await?;
        let mut id = [0; 16];
        self.platform.random(&mut id);
        let backup = Body::from(json!({ "backup": hex::encode(id), "shards": self.routing.shard_count() }));
        let deadline_ms = host::pause_ms_max(self.routing.shard_count());
        for step in ["backup-pause", "backup-resume"] {
            if let Err(failure) = self.command_all(&objects, step, &backup, deadline_ms).await {
                self.command_each(&objects, "backup-end", &backup, deadline_ms)
                    .await;
                return Err(failure);
            }
        }
        Ok(Body::from(json!({
            "backup": backup.fields["backup"],
            "identifier": self.configuration.identifier,
            "shards": self.routing.shard_count(),
            "version": SERVER_VERSION,
            "registry": keys,
            "schemaVersion": SCHEMA_VERSION,
            "takenMs": self.platform.now_ns() / 1_000_000,
            "objects": Vec::from_iter(objects.iter().map(ToString::to_string)),
        })))
    }

    /// Checks that the backup fits this deployment, then stops every object.
    async fn begin_restore(&self, request: &Body) -> Result<Body, Status> {
        let identifier = request.text("identifier")?;
        if identifier != self.configuration.identifier {
            return Err(Status::failed_precondition(format!(
                "the backup needs CONCLAVE_IDENTIFIER = {identifier:?}, but this deployment has {:?}",
                self.configuration.identifier
            )));
        }
        let (shards, layout) = (
            request.number("shards", 1..=SHARD_COUNT_MAX)?,
            self.layout().await?,
        );
        // The first health check fixes the count, so a new deployment may have one shard before its operator can act.
        if shards != layout.shard_count && !layout.is_one_empty_shard {
            return Err(Status::failed_precondition(format!(
                "the backup has {shards} shard(s), but this deployment has {}; restore into a new deployment without CONCLAVE_SHARDS",
                layout.shard_count
            )));
        }
        if request.number("schemaVersion", 1..=u32::MAX)? as usize > SCHEMA_VERSION {
            return Err(Status::failed_precondition(
                "the backup is from a later release; upgrade the deployment first",
            ));
        }
        let objects = self.routed_by(shards).objects_to_restore(request);
        if !objects.contains(&ObjectName::Registry)
            && self.registry_keys().await?["firstKey"] != request.fields["registry"]["firstKey"]
        {
            return Err(Status::failed_precondition(
                "the Registry cannot be kept, because the backup comes from a Registry with another key",
            ));
        }
        let (backup, instance) = (
            request.text("backup")?,
            deployment_record::mint_router_instance(&self.platform),
        );
        let restore = Body::from(json!({ "restore": instance, "backup": backup, "shards": shards }));
        // The Sequencer stops first and starts last. Without it, nothing is published and health is NOT_SERVING.
        for group in [&objects[..1], &objects[1..]] {
            self.command_all(group, "restore-stop", &restore, COMMAND_DEADLINE_MS)
                .await?;
        }
        Ok(restore)
    }

    async fn finish_restore(&self, request: &Body) -> Result<Body, Status> {
        let objects = self.objects_to_restore(request);
        for (group, step) in [
            (&objects[..], "restore-check"),
            (&objects[1..], "restore-start"),
            (&objects[..1], "restore-start"),
        ] {
            self.command_all(group, step, request, COMMAND_DEADLINE_MS)
                .await?;
        }
        self.ask_sequencer("instance", &CallContext::operator()).await?;
        self.refresh_access_list().await;
        Ok(json!({ "routerInstance": *self.router_instance.borrow() }).into())
    }

    /// Changes who may call. This process applies the change at once, and the others at their next refresh.
    async fn change_access(&self, command: &str, request: &Body) -> Result<Body, Status> {
        let response = self
            .command(ObjectName::Registry, command, request, COMMAND_DEADLINE_MS)
            .await?;
        self.refresh_access_list().await;
        Ok(response)
    }

    fn shard_of_deletable(&self, request: &Body) -> Result<ObjectName, Status> {
        let topic = Topic::parse(&request.hex("topic")?).map_err(|error| invalid("topic", &error))?;
        if topic.kind() == TopicKind::IdentityUpdate {
            return Err(Status::failed_precondition(
                "an inbox's identity log cannot be deleted: anybody could publish its old updates again, without its revocations",
            ));
        }
        Ok(ObjectName::Shard(self.routing.shard_of(topic.as_bytes())))
    }

    /// All objects of the deployment. The first one acts as the Sequencer.
    fn objects(&self) -> Vec<ObjectName> {
        let shards = (0..self.routing.shard_count()).map(ObjectName::Shard);
        let mut objects = Vec::from_iter(
            [self.sequencer()]
                .into_iter()
                .chain(shards)
                .chain([ObjectName::Registry]),
        );
        objects.dedup();
        objects
    }

    fn objects_to_restore(&self, request: &Body) -> Vec<ObjectName> {
        let mut objects = self.objects();
        objects.retain(|object| *object != ObjectName::Registry || request.fields["keepRegistry"] != true);
        objects
    }

    async fn registry_keys(&self) -> Result<Value, Status> {
        let request = Body::default();
        Ok(self
            .command(ObjectName::Registry, "keys", &request, INSPECT_DEADLINE_MS)
            .await?
            .fields)
    }

    fn object_in(&self, request: &Body) -> Result<ObjectName, Status> {
        let name = request.text("object")?;
        let found = self
            .objects()
            .into_iter()
            .find(|object| object.to_string() == name);
        found.ok_or_else(|| invalid("object", &format!("this deployment has no {name:?}")))
    }

    /// Sends a command to several objects at once. Waits for all of them, and fails if any fails.
    async fn command_all(
        &self,
        objects: &[ObjectName],
        command: &str,
        request: &Body,
        deadline_ms: u32,
    ) -> Result<Body, Status> {
        let responses = self.command_each(objects, command, request, deadline_ms).await;
        responses
            .into_iter()
            .find(Result::is_err)
            .unwrap_or_else(|| Ok(json!({}).into()))
    }

    async fn command_each(
        &self,
        objects: &[ObjectName],
        command: &str,
        request: &Body,
        deadline_ms: u32,
    ) -> Vec<Result<Body, Status>> {
        join_all(
            objects
                .iter()
                .map(|object| self.command(*object, command, request, deadline_ms)),
        )
        .await
    }

    /// Sends a command to one object. An error names the object.
    async fn command(
        &self,
        object: ObjectName,
        command: &str,
        request: &Body,
        deadline_ms: u32,
    ) -> Result<Body, Status> {
        let method = format!("{METHOD_PREFIX}{command}");
        let answer = self
            .platform
            .call(object, &method, request.encode(), deadline_ms)
            .await;
        let response = answer
            .map_err(Status::from)
            .and_then(|answer| crate::answer::decode(answer).result);
        response
            .and_then(Body::decode)
            .map_err(|failure| Status::new(failure.code, format!("{object}: {}", failure.message)))
    }
}
