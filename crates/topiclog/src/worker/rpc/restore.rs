//! Coordinates the steps of a restore (docs/decisions/0030-backup-and-operator-commands.md). Start at
//! `Backend::start_restore`.
//!
//! The deployment adopts the backup's shard count. A shard or Sequencer that is not needed at that count is
//! *surplus*. It is stopped with the other objects and restarted empty, because it would otherwise serve
//! stale data to a Worker that still uses the old count.

use std::ops::RangeInclusive;

use conclave_grpc_web::Status;
use serde_json::{Value, json};

use super::{Backend, CallContext, operator_commands::COMMAND_DEADLINE_MS};
use crate::{
    messages::{
        command::{CommandMessageBody, CommandStep, HighWaterMarks, OperatorCommand, RestorePlan},
        router_instance::generate_router_instance,
        schema_versions,
    },
    platform::{ObjectName, Platform},
};

/// The kinds of object in a backup, each with its name in the manifest, a representative object and its
/// supported schema versions. The Registry's schema is defined in another crate, so the transport checks that
/// one.
const SCHEMAS: [(&str, ObjectName, RangeInclusive<u32>); 4] = [
    ("shard", ObjectName::Shard(0), schema_versions::SHARD),
    ("sequencer", ObjectName::Sequencer, schema_versions::SEQUENCER),
    ("dispatcher", ObjectName::Dispatcher, schema_versions::DISPATCHER),
    ("files", ObjectName::Files, schema_versions::FILES),
];

/// Returns the schema versions to record in a new backup's manifest. `registry` is the Registry's response to
/// [`CommandStep::Keys`].
pub(super) fn schema_versions(registry: &Value) -> Value {
    let mut versions = Value::from_iter(SCHEMAS.map(|(kind, _, supported)| (kind, *supported.end())));
    versions["registry"] = registry["schemaVersion"].clone();
    versions
}

impl<P: Platform> Backend<P> {
    /// Starts a restore: checks that the backup is compatible with this deployment, then stops every object.
    pub(super) async fn start_restore(&self, plan: &RestorePlan) -> Result<CommandMessageBody, Status> {
        let mut objects = self
            .with_routing(plan.shards)
            .objects_to_restore(plan.keep_registry, plan.has_files);
        self.check_backup_compatible(plan, &objects).await?;
        let layout = self.layout().await?.check_no_reshard()?;
        let restore = generate_router_instance(&self.platform);
        let stop = |high_water| {
            OperatorCommand::Step(CommandStep::RestoreStop {
                restore: restore.clone(),
                backup: plan.backup.clone(),
                shards: plan.shards,
                high_water,
            })
        };
        let mut high_water = HighWaterMarks {
            sequence_id: 0,
            shard_count: layout.shard_count.max(plan.shards),
        };
        // Stop the object that allocates sequence ids first, because without it nothing can be published and
        // the health check reports NOT_SERVING. Always stop the Sequencer too, because it knows the shard
        // count even if shard 0 has lost its data.
        //
        // Each of these objects reports high-water marks (upper bounds on the sequence ids and the shard
        // count). Shard 0 stores them before any other shard stops, and the object that restarts last keeps
        // them until the end, so if this restore is interrupted, the next one can find every stopped shard.
        for object in [
            ObjectName::sequencer(layout.shard_count),
            ObjectName::Sequencer,
            ObjectName::Shard(0),
        ] {
            let stopped = self
                .send_command(object, &stop(high_water), COMMAND_DEADLINE_MS)
                .await?;
            high_water = HighWaterMarks::parse(&stopped)?;
        }
        objects.extend(surplus_objects(plan.shards, high_water.shard_count));
        self.send_command_to_all(&objects, &stop(high_water), COMMAND_DEADLINE_MS)
            .await?;
        Ok(json!({ "restore": restore, "backup": plan.backup, "shards": plan.shards, "hasFiles": plan.has_files }).into())
    }

    /// Completes a restore: checks the restored objects, empties the surplus ones (those unused at the
    /// backup's shard count), and restarts them all.
    pub(super) async fn finish_restore(
        &self,
        restore: &str,
        keep_registry: bool,
        has_files: bool,
    ) -> Result<CommandMessageBody, Status> {
        let layout = self.layout().await?;
        let backend = self.with_routing(layout.shard_count);
        let objects = backend.objects_to_restore(keep_registry, has_files);
        let surplus = surplus_objects(layout.shard_count, layout.stopped_shard_count);
        let check = OperatorCommand::Step(CommandStep::RestoreCheck {
            restore: restore.to_owned(),
        });
        let start = OperatorCommand::Step(CommandStep::RestoreStart {
            restore: restore.to_owned(),
            others: Vec::from_iter(objects[1..].iter().chain(&surplus).map(ToString::to_string)),
        });
        for (group, step) in [
            (&objects[..], &check),
            (&surplus[..], &check),
            (&objects[..1], &start),
        ] {
            self.send_command_to_all(group, step, COMMAND_DEADLINE_MS).await?;
        }
        backend
            .call_sequencer("instance", &CallContext::operator())
            .await?;
        self.refresh_access_list().await;
        Ok(json!({ "routerInstance": *self.router_instance.borrow() }).into())
    }

    async fn check_backup_compatible(
        &self,
        plan: &RestorePlan,
        objects: &[ObjectName],
    ) -> Result<(), Status> {
        if plan.identifier != self.configuration.identifier {
            return Err(Status::failed_precondition(format!(
                "the backup requires CONCLAVE_IDENTIFIER = {:?}, but this deployment has {:?}",
                plan.identifier, self.configuration.identifier
            )));
        }
        for (kind, object, supported) in SCHEMAS {
            if objects.contains(&object) {
                plan.check_schema(kind, &supported)?;
            }
        }
        if plan.keep_registry && self.registry_keys().await?["firstKey"].as_str() != plan.first_key.as_deref()
        {
            return Err(Status::failed_precondition(
                "the Registry cannot be kept, because the backup comes from a Registry with a different key",
            ));
        }
        Ok(())
    }

    /// Returns the Durable Objects to restore from the backup's pages, starting with the one that allocates
    /// sequence ids.
    fn objects_to_restore(&self, keep_registry: bool, has_files: bool) -> Vec<ObjectName> {
        let mut objects = self.object_names();
        objects.retain(|object| *object != ObjectName::Registry || !keep_registry);
        // Restore files whenever the backup contains them, regardless of the settings, because the operator
        // may enable files later.
        objects.retain(|object| *object != ObjectName::Files);
        objects.extend(has_files.then_some(ObjectName::Files));
        objects
    }
}

/// Returns the stopped objects that a backup with `shard_count` shards contains no data for.
fn surplus_objects(shard_count: u32, stopped_shard_count: u32) -> Vec<ObjectName> {
    let stopped = (0..stopped_shard_count)
        .map(ObjectName::Shard)
        .chain([ObjectName::Sequencer]);
    stopped.filter(|object| object.is_surplus(shard_count)).collect()
}
