//! GetInboxIds: resolves identifiers and handles to inboxes (contract section 6, API-270, API-299).

use std::collections::BTreeSet;

use bytes::Bytes;
use conclave_envelope::request::decode_inbox_id_lookup;
use conclave_grpc_web::Status;
use conclave_identity::{LookupError, LookupKey};
use conclave_proto::xmtp::backend::v1::{GetInboxIdsResponse, get_inbox_ids_response::Response};
use prost::Message as _;

use super::{Backend, CallContext, identity_storage_keys, query::invalid_request};
use crate::platform::Platform;

impl<P: Platform> Backend<P> {
    pub(super) async fn get_inbox_ids(
        &self,
        message: Bytes,
        context: &CallContext,
    ) -> Result<Vec<u8>, Status> {
        let request = decode_inbox_id_lookup(message, &self.configuration.limits)
            .map_err(|error| invalid_request(&error))?;
        let mut claims = BTreeSet::new();
        let mut associations = BTreeSet::new();
        let mut keys = Vec::with_capacity(request.requests.len());
        for (index, entry) in request.requests.iter().enumerate() {
            let lookup = LookupKey::parse(&entry.identifier, entry.identifier_kind).map_err(
                |error: LookupError| Status::invalid_argument(format!("requests {index}: {error}")),
            )?;
            keys.push(match lookup {
                LookupKey::Handle(handle) => {
                    Some(identity_storage_keys::for_handle(&handle)).inspect(|key| {
                        claims.insert(key.clone());
                    })
                }
                LookupKey::Identifier(identifier) => Some(identity_storage_keys::for_identifier(&identifier))
                    .inspect(|key| {
                        associations.insert(key.clone());
                    }),
                LookupKey::Nothing => None,
            });
        }
        let claims = Vec::from_iter(claims);
        let associations = Vec::from_iter(associations);
        let found = self.resolve_inboxes(&claims, &associations, context).await?;
        let responses = request
            .requests
            .into_iter()
            .zip(keys)
            .map(|(entry, key)| Response {
                identifier: entry.identifier,
                identifier_kind: entry.identifier_kind,
                inbox_id: key.and_then(|key| found.get(&key)).map(hex::encode),
            });
        Ok(GetInboxIdsResponse {
            responses: responses.collect(),
        }
        .encode_to_vec())
    }
}
