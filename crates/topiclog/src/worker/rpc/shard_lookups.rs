//! Parallel lookups across shards: whether envelopes are already stored, and which inbox a handle or
//! identifier belongs to.

use std::collections::{BTreeMap, HashMap};

use bytes::Bytes;
use conclave_envelope::AdmittedEnvelope;
use conclave_grpc_web::Status;
use conclave_proto::conclave::internal::v1::{
    FindRequest, FindResponse, ResolveRequest, ResolveResponse, find_request::Key,
};
use futures_util::future::try_join_all;
use prost::Message as _;

use super::{Backend, CallContext, decode_message};
use crate::platform::{ObjectName, Platform};

impl<P: Platform> Backend<P> {
    /// Returns, for each envelope, whether it is already stored.
    pub(super) async fn are_envelopes_stored(
        &self,
        envelopes: &[&AdmittedEnvelope],
        context: &CallContext,
    ) -> Result<Vec<bool>, Status> {
        let mut by_shard: BTreeMap<u32, (Vec<usize>, FindRequest)> = BTreeMap::new();
        for (index, admitted) in envelopes.iter().enumerate() {
            let topic = admitted.topic().as_bytes();
            let (indexes, request) = by_shard.entry(self.routing.shard_for(topic)).or_default();
            indexes.push(index);
            request.keys.push(Key {
                topic: Bytes::copy_from_slice(topic),
                hash: Bytes::copy_from_slice(admitted.message_hash()),
            });
        }
        let calls = by_shard
            .into_iter()
            .map(|(shard, (indexes, request))| async move {
                let shard = ObjectName::Shard(shard);
                let response = self.call(shard, "find", request.encode_to_vec(), context).await?;
                let FindResponse { is_stored } = decode_message(response)?;
                Ok::<_, Status>((indexes, is_stored))
            });
        let mut found = vec![false; envelopes.len()];
        for (indexes, is_stored) in try_join_all(calls).await? {
            for (index, is_stored) in indexes.into_iter().zip(is_stored) {
                found[index] = is_stored;
            }
        }
        Ok(found)
    }

    /// Looks up the inbox for each handle key in `claims` and each identifier key in `associations`. Keys
    /// without an inbox are omitted from the result.
    pub(super) async fn resolve_inboxes(
        &self,
        claims: &[Bytes],
        associations: &[Bytes],
        context: &CallContext,
    ) -> Result<HashMap<Bytes, Bytes>, Status> {
        let mut by_shard: BTreeMap<u32, ResolveRequest> = BTreeMap::new();
        for key in claims {
            let shard = by_shard.entry(self.routing.shard_for(key)).or_default();
            shard.claims.push(key.clone());
        }
        for key in associations {
            let shard = by_shard.entry(self.routing.shard_for(key)).or_default();
            shard.associations.push(key.clone());
        }
        let calls = by_shard.into_iter().map(|(shard, request)| async move {
            let shard = ObjectName::Shard(shard);
            let answer = self
                .call(shard, "resolve", request.encode_to_vec(), context)
                .await?;
            let response: ResolveResponse = decode_message(answer)?;
            let found = request.claims.into_iter().zip(response.owners);
            Ok::<_, Status>(found.chain(request.associations.into_iter().zip(response.inboxes)))
        });
        let found = try_join_all(calls).await?.into_iter().flatten();
        Ok(found.filter(|(_, inbox)| !inbox.is_empty()).collect())
    }
}
