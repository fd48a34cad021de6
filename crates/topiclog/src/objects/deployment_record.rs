//! The deployment record, which holds the identifier (never changes), the shard count and slot table (changed
//! by a reshard or a restore), and the Router instance (changes when storage is restored to an earlier
//! state). Start at `get_or_init`.
//!
//! Shard 0, which exists at every shard count, creates the record from its configuration, and the other
//! objects fetch it from there. From then on the record determines the shard count, regardless of the
//! configuration.

use std::{cell::RefCell, rc::Rc};

use conclave_grpc_web::Status;
use conclave_proto::conclave::{
    internal::v1::{DeploymentRecord, DeploymentRecordResponse},
    router::v1::GetInstanceResponse,
};
use conclave_sql::{Sql, SqlError};
use prost::Message as _;
use sha2::{Digest as _, Sha256};

use crate::{
    Configuration,
    messages::{
        call_result, grpc_status,
        router_instance::{ROUTER_INSTANCE_BYTES, generate_router_instance, to_router_instance},
        routing::ShardRouting,
        shard_count_redirect,
    },
    platform::{ObjectName, ObjectPlatform, Platform},
};

pub(crate) const TABLE: &str =
    "CREATE TABLE deployment_record (id INTEGER PRIMARY KEY CHECK (id = 1), record BLOB NOT NULL)";

/// Timeout for fetching the record from another object, in milliseconds.
const CALL_DEADLINE_MS: u32 = 10_000;

/// An object's copy of the deployment record.
#[derive(Debug)]
pub(crate) struct DeploymentRecordStore<P> {
    platform: P,
    configuration: Rc<Configuration>,
    name: ObjectName,
    /// The record as it is stored and sent to other objects.
    record: RefCell<Option<Rc<DeploymentRecord>>>,
    /// The effective record, whose Router instance reflects the latest restore, or the reason this object
    /// cannot use the record.
    current: RefCell<Option<Result<Rc<DeploymentRecord>, Status>>>,
}

impl<P: ObjectPlatform> DeploymentRecordStore<P> {
    /// Loads the stored record of the object `name`, if there is one.
    pub(crate) fn open(
        platform: P,
        configuration: Rc<Configuration>,
        name: ObjectName,
    ) -> Result<Self, SqlError> {
        let record = load(platform.sql())?.map(Rc::new);
        let current = record
            .as_ref()
            .map(|record| effective_record(record, &configuration));
        Ok(Self {
            platform,
            configuration,
            name,
            record: RefCell::new(record),
            current: RefCell::new(current),
        })
    }

    /// Returns the deployment record, fetching or creating it on first use. Fails if it does not match the
    /// configuration.
    pub(crate) async fn get_or_init(&self) -> Result<Rc<DeploymentRecord>, Status> {
        if let Some(current) = self.current.borrow().clone() {
            return current;
        }
        self.validate_and_store(match self.name {
            ObjectName::Shard(0) => create(&self.platform, &self.configuration),
            _ => fetch(&self.platform).await?,
        })
    }

    /// Fails with a [moved](shard_count_redirect::moved_error) error if the encoded `request` assumes a shard
    /// count that differs from the record's.
    pub(crate) async fn check_shard_count(&self, request: &[u8]) -> Result<(), Status> {
        let Some(named) = shard_count_redirect::parse_shard_count(request) else {
            return Ok(());
        };
        match self.get_or_init().await?.shard_count {
            count if count == named => Ok(()),
            count => Err(shard_count_redirect::moved_error(count)),
        }
    }

    /// Returns the topic routing for the record's shard count. Call [`Self::get_or_init`] first.
    pub(crate) fn routing(&self) -> Result<ShardRouting, Status> {
        let record = self
            .cached()
            .ok_or_else(|| Status::internal("the deployment record is not loaded"))?;
        Ok(ShardRouting::initial(record.shard_count))
    }

    /// Returns the deployment record if this object has already loaded it and can use it.
    pub(crate) fn cached(&self) -> Option<Rc<DeploymentRecord>> {
        self.current.borrow().clone()?.ok()
    }

    pub(crate) fn router_instance(&self) -> Option<String> {
        self.cached().map(|record| record.router_instance.clone())
    }

    /// Handles the "instance" method, which returns the current Router instance id.
    pub(crate) async fn get_instance(&self) -> Result<GetInstanceResponse, Status> {
        let router_instance_id = self.get_or_init().await?.router_instance.clone();
        Ok(GetInstanceResponse { router_instance_id })
    }

    /// Serves the record to another object, which then checks it against its own configuration.
    pub(crate) async fn serve_record(&self) -> Result<DeploymentRecordResponse, Status> {
        self.get_or_init().await?;
        Ok(DeploymentRecordResponse {
            record: self.record.borrow().as_deref().cloned(),
        })
    }

    /// Validates and stores `record`. If another record has been stored in the meantime, returns that one
    /// instead.
    fn validate_and_store(&self, record: DeploymentRecord) -> Result<Rc<DeploymentRecord>, Status> {
        if let Some(current) = self.current.borrow().clone() {
            return current;
        }
        let record = Rc::new(record);
        let current = effective_record(&record, &self.configuration)?;
        // This object is not needed at the record's shard count, so the caller must have guessed the count
        // wrong. Store no record, so that the object can join the deployment later.
        if self.name.is_surplus(record.shard_count) {
            return Err(shard_count_redirect::moved_error(record.shard_count));
        }
        store(self.platform.sql(), &record).map_err(grpc_status::from_sql_error)?;
        self.record.replace(Some(record));
        self.current.replace(Some(Ok(Rc::clone(&current))));
        Ok(current)
    }
}

/// Fetches the deployment record from shard 0.
pub(crate) async fn fetch(platform: &impl Platform) -> Result<DeploymentRecord, Status> {
    let answered = platform
        .call(
            ObjectName::Shard(0),
            "deployment_record",
            Vec::new(),
            CALL_DEADLINE_MS,
        )
        .await?;
    DeploymentRecordResponse::decode(call_result::decode(answered).result?)
        .ok()
        .and_then(|response| response.record)
        .ok_or_else(|| Status::internal("failed to decode the deployment record in a response"))
}

/// Builds a new record from the configuration.
fn create(platform: &impl Platform, configuration: &Configuration) -> DeploymentRecord {
    DeploymentRecord {
        identifier: configuration.identifier.clone(),
        shard_count: configuration.shard_count,
        router_instance: generate_router_instance(platform),
        slot_table: ShardRouting::initial(configuration.shard_count).to_bytes().into(),
    }
}

/// Returns `record` with a new Router instance derived from the configured restore label, if there is one, so
/// that clients that saw the lost data can detect the restore. The other fields are unchanged. The derivation
/// is deterministic, so all objects agree without communicating.
fn apply_restore_label(record: &Rc<DeploymentRecord>, configuration: &Configuration) -> Rc<DeploymentRecord> {
    if configuration.restored.is_empty() {
        return Rc::clone(record);
    }
    let hash = Sha256::new()
        .chain_update(&record.router_instance)
        .chain_update([0])
        .chain_update(&configuration.restored)
        .finalize();
    Rc::new(DeploymentRecord {
        router_instance: to_router_instance(&hash[..ROUTER_INSTANCE_BYTES]),
        ..(**record).clone()
    })
}

/// Returns the effective record under `configuration`. Fails if the two identifiers differ, with a message
/// that shows both, or if the slot table does not match this build's routing.
fn effective_record(
    record: &Rc<DeploymentRecord>,
    configuration: &Configuration,
) -> Result<Rc<DeploymentRecord>, Status> {
    if record.identifier != configuration.identifier {
        return Err(Status::unavailable(format!(
            "this deployment was created with the identifier {:?}, but CONCLAVE_IDENTIFIER is now {:?}",
            record.identifier, configuration.identifier
        )));
    }
    if record.slot_table != ShardRouting::initial(record.shard_count).to_bytes() {
        return Err(Status::unavailable(
            "this deployment's slot table does not match the one that this build uses for routing",
        ));
    }
    Ok(apply_restore_label(record, configuration))
}

/// Replaces the Router instance in a restored database. Does nothing if the object has no record yet, because
/// it will fetch one later as usual.
pub(crate) fn replace_router_instance(sql: &impl Sql, router_instance: &str) -> Result<(), SqlError> {
    let Some(mut record) = load(sql)? else {
        return Ok(());
    };
    router_instance.clone_into(&mut record.router_instance);
    store(sql, &record)
}

/// Stores `record` with a new shard count. The object must restart afterwards.
pub(crate) fn store_with_shard_count(
    sql: &impl Sql,
    record: DeploymentRecord,
    shard_count: u32,
) -> Result<(), SqlError> {
    let record = DeploymentRecord {
        shard_count,
        slot_table: ShardRouting::initial(shard_count).to_bytes().into(),
        ..record
    };
    store(sql, &record)
}

pub(crate) fn load(sql: &impl Sql) -> Result<Option<DeploymentRecord>, SqlError> {
    let rows = sql.query("SELECT record FROM deployment_record", &[])?;
    let Some(row) = rows.first() else { return Ok(None) };
    DeploymentRecord::decode(row.blob(0)?)
        .map(Some)
        .map_err(|_| SqlError::Shape {
            column: 0,
            expected: "a deployment record",
            found: "other bytes",
        })
}

fn store(sql: &impl Sql, record: &DeploymentRecord) -> Result<(), SqlError> {
    sql.execute(
        "INSERT OR REPLACE INTO deployment_record (id, record) VALUES (1, ?)",
        &[record.encode_to_vec().into()],
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    fn instance_after(restored_as: &str) -> String {
        let record = Rc::new(DeploymentRecord {
            router_instance: "rti_AAAAAAAAAAAAAAAAAAAAAA".to_owned(),
            shard_count: 4,
            ..DeploymentRecord::default()
        });
        let configuration = Configuration {
            restored: restored_as.to_owned(),
            ..Configuration::default()
        };
        let current = apply_restore_label(&record, &configuration);
        assert_eq!(current.shard_count, 4);
        current.router_instance.clone()
    }

    #[test]
    fn each_restore_label_yields_a_distinct_deterministic_router_instance() {
        let created = instance_after("");
        assert_eq!(created, "rti_AAAAAAAAAAAAAAAAAAAAAA");
        let instances = [created, instance_after("1"), instance_after("2")];
        for (at, instance) in instances.iter().enumerate() {
            assert_eq!(instance.len(), instances[0].len());
            assert!(!instances[..at].contains(instance));
        }
        assert_eq!(instance_after("1"), instances[1]);
    }
}
