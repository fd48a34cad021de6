//! The deployment record: the identifier, shard count and slot table, which never change, and the Router instance,
//! which changes when storage is restored to an earlier state. Start at `ensure`.
//!
//! Shard 0 decides the record once, because it exists at every shard count. The Sequencer proposes a record to shard 0
//! and stores the answer. The other shards get the record from the Sequencer. A changed shard count is therefore always
//! detected: from 4 shards to 1 by shard 0 itself, and from 1 to 4 when the new Sequencer asks shard 0.

use std::{cell::RefCell, rc::Rc};

use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use conclave_grpc_web::Status;
use conclave_proto::conclave::{
    internal::v1::{DeploymentRecord, DeploymentRecordRequest, DeploymentRecordResponse},
    router::v1::GetInstanceResponse,
};
use conclave_sql::{Sql, SqlError};
use prost::Message as _;
use sha2::{Digest as _, Sha256};

use crate::{
    Configuration, answer,
    platform::{ObjectName, ObjectPlatform, Platform},
    routing::Routing,
    status,
};

pub(crate) const TABLE: &str =
    "CREATE TABLE deployment_record (id INTEGER PRIMARY KEY CHECK (id = 1), record BLOB NOT NULL)";

/// The prefix of every Router instance id.
pub const ROUTER_INSTANCE_PREFIX: &str = "rti_";

/// Random bytes in a Router instance id.
const ROUTER_INSTANCE_BYTES: usize = 16;

/// Timeout for fetching the record from another object, in milliseconds.
const CALL_DEADLINE_MS: u32 = 10_000;

/// An object's role, which decides where it gets the record from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Role {
    Sequencer,
    Shard(u32),
}

/// An object's copy of the deployment record.
#[derive(Debug)]
pub(crate) struct DeploymentRecordStore<P> {
    platform: P,
    configuration: Rc<Configuration>,
    role: Role,
    /// The record as it is stored and sent to other objects.
    record: RefCell<Option<Rc<DeploymentRecord>>>,
    /// The record in effect, with the Router instance of the latest restore.
    current: RefCell<Option<Rc<DeploymentRecord>>>,
}

impl<P: ObjectPlatform> DeploymentRecordStore<P> {
    /// Loads the stored record, if there is one.
    pub(crate) fn open(platform: P, configuration: Rc<Configuration>, role: Role) -> Result<Self, SqlError> {
        let record = load(platform.sql())?.map(Rc::new);
        let current = record.as_ref().map(|record| restored(record, &configuration));
        Ok(Self {
            platform,
            configuration,
            role,
            record: RefCell::new(record),
            current: RefCell::new(current),
        })
    }

    /// Returns the record and checks it against the configuration. Fetches or creates it on first use.
    pub(crate) async fn ensure(&self) -> Result<Rc<DeploymentRecord>, Status> {
        if let Some(record) = self.known() {
            return check(&record, &self.configuration).map(|()| record);
        }
        let proposed = propose(&self.platform, &self.configuration);
        let record = match self.role {
            Role::Shard(0) if self.configuration.shard_count == 1 => proposed,
            Role::Shard(_) => self.ask(ObjectName::Sequencer, proposed).await?,
            Role::Sequencer => self.ask(ObjectName::Shard(0), proposed).await?,
        };
        self.keep(record)
    }

    /// Returns the record if this object already has it.
    pub(crate) fn known(&self) -> Option<Rc<DeploymentRecord>> {
        self.current.borrow().clone()
    }

    pub(crate) fn router_instance(&self) -> Option<String> {
        self.known().map(|record| record.router_instance.clone())
    }

    /// Method "instance".
    pub(crate) async fn instance(&self) -> Result<GetInstanceResponse, Status> {
        let router_instance_id = self.ensure().await?.router_instance.clone();
        Ok(GetInstanceResponse { router_instance_id })
    }

    /// Serves the record to another object, which then checks it against its own configuration.
    pub(crate) async fn answer(&self, request: &[u8]) -> Result<DeploymentRecordResponse, Status> {
        let proposed = DeploymentRecordRequest::decode(request)
            .ok()
            .and_then(|request| request.proposed)
            .ok_or_else(|| Status::internal("a request for the deployment record does not decode"))?;
        match (self.role, self.known()) {
            (_, Some(_)) => {}
            // Shard 0 accepts the first proposal that matches its configuration.
            (Role::Shard(0), None) => {
                check(&proposed, &self.configuration)?;
                self.keep(proposed)?;
            }
            (_, None) => drop(self.ensure().await?),
        }
        Ok(DeploymentRecordResponse {
            record: self.record.borrow().as_deref().cloned(),
        })
    }

    async fn ask(&self, whom: ObjectName, proposed: DeploymentRecord) -> Result<DeploymentRecord, Status> {
        let request = DeploymentRecordRequest {
            proposed: Some(proposed),
        }
        .encode_to_vec();
        let answered = self
            .platform
            .call(whom, "deployment_record", request, CALL_DEADLINE_MS)
            .await?;
        DeploymentRecordResponse::decode(answer::decode(answered).result?)
            .ok()
            .and_then(|response| response.record)
            .ok_or_else(|| Status::internal("a response with the deployment record does not decode"))
    }

    /// Checks and stores `record`. If another record was stored meanwhile, returns that one instead.
    fn keep(&self, record: DeploymentRecord) -> Result<Rc<DeploymentRecord>, Status> {
        if let Some(known) = self.known() {
            return check(&known, &self.configuration).map(|()| known);
        }
        let record = Rc::new(record);
        check(&record, &self.configuration)?;
        store(self.platform.sql(), &record).map_err(status::from_sql_error)?;
        let current = restored(&record, &self.configuration);
        self.record.replace(Some(record));
        self.current.replace(Some(Rc::clone(&current)));
        Ok(current)
    }
}

/// Builds a new record from the configuration.
fn propose(platform: &impl Platform, configuration: &Configuration) -> DeploymentRecord {
    DeploymentRecord {
        identifier: configuration.identifier.clone(),
        shard_count: configuration.shard_count,
        router_instance: mint_router_instance(platform),
        slot_table: Routing::initial(configuration.shard_count).to_bytes().into(),
    }
}

pub(crate) fn mint_router_instance(platform: &impl Platform) -> String {
    let mut bytes = [0; ROUTER_INSTANCE_BYTES];
    platform.random(&mut bytes);
    to_router_instance(&bytes)
}

fn to_router_instance(bytes: &[u8]) -> String {
    format!("{ROUTER_INSTANCE_PREFIX}{}", URL_SAFE_NO_PAD.encode(bytes))
}

/// Derives a new Router instance after a storage restore, so that clients who saw the lost data notice. The other
/// fields do not change. The derivation is deterministic, so all objects agree without communicating.
fn restored(record: &Rc<DeploymentRecord>, configuration: &Configuration) -> Rc<DeploymentRecord> {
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

/// Rejects a configuration that differs from the record. The error shows both values.
fn check(record: &DeploymentRecord, configuration: &Configuration) -> Result<(), Status> {
    if record.identifier != configuration.identifier {
        return Err(Status::unavailable(format!(
            "this deployment was created with the identifier {:?}, and CONCLAVE_IDENTIFIER is now {:?}",
            record.identifier, configuration.identifier
        )));
    }
    if record.shard_count != configuration.shard_count {
        return Err(Status::unavailable(format!(
            "this deployment was created with {} shards, and CONCLAVE_SHARDS is now {}",
            record.shard_count, configuration.shard_count
        )));
    }
    // The Worker always routes by the initial table. This build does not support moved slots.
    if Routing::from_bytes(&record.slot_table, record.shard_count)
        != Some(Routing::initial(record.shard_count))
    {
        return Err(Status::unavailable(
            "the slot table of this deployment is not the one this build routes by",
        ));
    }
    Ok(())
}

/// Changes the Router instance in a restored database. An object without a record fetches it later, as usual.
pub(crate) fn replace_router_instance(sql: &impl Sql, router_instance: &str) -> Result<(), SqlError> {
    let Some(mut record) = load(sql)? else {
        return Ok(());
    };
    router_instance.clone_into(&mut record.router_instance);
    sql.execute(
        "UPDATE deployment_record SET record = ?",
        &[record.encode_to_vec().into()],
    )
}

fn load(sql: &impl Sql) -> Result<Option<DeploymentRecord>, SqlError> {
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
        "INSERT INTO deployment_record (id, record) VALUES (1, ?)",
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
        let current = restored(&record, &configuration);
        assert_eq!(current.shard_count, 4);
        current.router_instance.clone()
    }

    #[test]
    fn each_restore_has_a_router_instance_of_its_own_and_always_the_same() {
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
