//! A shard's lookups: whether envelopes are already stored, and which inbox an identifier or handle belongs
//! to (API-222, API-270, API-299). Each call does all its reads with no await in between.

use bytes::Bytes;
use conclave_grpc_web::Status;
use conclave_proto::conclave::internal::v1::{
    FindRequest, FindResponse, ResolveRequest, ResolveResponse, find_request::Key,
};
use conclave_sql::{Sql, SqlError, Value};

use crate::{
    messages::grpc_status,
    objects::shard::{
        Shard,
        publish::publish_preconditions,
        rows::{
            envelope_rows::{self, LookupResult},
            identity_associations,
            json_parameters::{topics_to_json, unknown_topic_error},
        },
    },
    platform::ObjectPlatform,
};

impl<P: ObjectPlatform> Shard<P> {
    /// Handles the "find" call: returns whether each of the given envelopes is already stored.
    pub(in crate::objects::shard) async fn handle_find(
        &self,
        request: FindRequest,
    ) -> Result<FindResponse, Status> {
        self.deployment_record.get_or_init().await?;
        let is_stored = |key: &Key| {
            envelope_rows::find(self.platform.sql(), &key.topic, &key.hash)
                .map(|found| matches!(found, LookupResult::Stored(_)))
        };
        let is_stored = request
            .keys
            .iter()
            .map(is_stored)
            .collect::<Result<_, SqlError>>();
        is_stored
            .map(|is_stored| FindResponse { is_stored })
            .map_err(grpc_status::from_sql_error)
    }

    /// Handles the "resolve" call: returns the inbox that each of the given handles and identifiers belongs
    /// to.
    pub(in crate::objects::shard) async fn handle_resolve(
        &self,
        request: ResolveRequest,
    ) -> Result<ResolveResponse, Status> {
        self.deployment_record.get_or_init().await?;
        let sql = self.platform.sql();
        let resolve = || {
            Ok(ResolveResponse {
                owners: look_up(sql, publish_preconditions::OWNERS, &request.claims)?,
                inboxes: look_up(sql, identity_associations::LATEST, &request.associations)?,
            })
        };
        resolve().map_err(grpc_status::from_sql_error)
    }
}

/// Runs `statement` over `keys`, and returns one value per key, in order. The value is empty if the key was
/// not found.
fn look_up(sql: &impl Sql, statement: &str, keys: &[Bytes]) -> Result<Vec<Bytes>, SqlError> {
    let mut found = vec![Bytes::new(); keys.len()];
    if keys.is_empty() {
        return Ok(found);
    }
    for row in sql.query(statement, &[Value::from(topics_to_json(keys))])? {
        let index = usize::try_from(row.unsigned(0)?).unwrap_or(usize::MAX);
        let slot = found.get_mut(index).ok_or_else(unknown_topic_error)?;
        *slot = row.blob(1)?;
    }
    Ok(found)
}
