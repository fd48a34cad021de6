//! Splits a cross-shard publish into one part per shard, and merges the shards' results into one response.

use std::collections::{BTreeMap, HashSet};

use conclave_grpc_web::Status;
use conclave_proto::conclave::internal::v1::{
    StoreRequest, StoreResponse, prepare_response::Prepared, store_response::Receipt,
};

use super::{
    commit_decision::{self, DecidedPublish},
    commit_queue::PublishContent,
};
use crate::{messages::shard_placement::ShardPlacement, objects::shard::Shard, platform::ObjectPlatform};

/// The parts of a publish by shard, with each envelope's position in the request.
pub(super) struct PublishPartsByShard {
    pub(super) contents: BTreeMap<u32, PublishContent>,
    pub(super) positions: BTreeMap<u32, Vec<usize>>,
    pub(super) total: usize,
}

impl<P: ObjectPlatform> Shard<P> {
    /// Splits a publish by shard. Fails unless this shard is its coordinator.
    pub(super) fn split_publish(&self, request: &StoreRequest) -> Result<PublishPartsByShard, Status> {
        let placement = ShardPlacement::compute(request, &self.deployment_record.routing()?);
        if placement.coordinator_shard() != self.index {
            return Err(Status::internal(
                "a cross-shard publish was sent to a shard that is not its coordinator",
            ));
        }
        let mut contents: BTreeMap<u32, PublishContent> = BTreeMap::new();
        let mut positions: BTreeMap<u32, Vec<usize>> = BTreeMap::new();
        let mut keys = HashSet::new();
        for (position, (envelope, shard)) in request.envelopes.iter().zip(placement.envelopes).enumerate() {
            if !keys.insert((&envelope.topic, &envelope.hash)) {
                return Err(Status::internal(
                    "a cross-shard publish contains a duplicate envelope",
                ));
            }
            contents
                .entry(shard)
                .or_default()
                .envelopes
                .push(envelope.clone());
            positions.entry(shard).or_default().push(position);
        }
        for (condition, shard) in request.preconditions.iter().zip(placement.preconditions) {
            contents
                .entry(shard)
                .or_default()
                .preconditions
                .push(condition.clone());
        }
        for (claim, shard) in request.claims.iter().zip(placement.claims) {
            contents.entry(shard).or_default().claims.push(claim.clone());
        }
        for (association, shard) in request.associations.iter().zip(placement.associations) {
            let content = contents.entry(shard).or_default();
            content.associations.push(association.clone());
        }
        Ok(PublishPartsByShard {
            contents,
            positions,
            total: request.envelopes.len(),
        })
    }
}

/// Builds one receipt per envelope, in request order.
pub(super) fn build_receipts(
    parts: &PublishPartsByShard,
    prepared: &BTreeMap<u32, Prepared>,
    decided: Option<&DecidedPublish>,
) -> Result<StoreResponse, Status> {
    let mut receipts: Vec<Option<Receipt>> = vec![None; parts.total];
    let mut next = decided.map_or(0, |decided| decided.first);
    for (shard, content) in &parts.contents {
        let found = prepared
            .get(shard)
            .map_or(&[][..], |prepared_part| &prepared_part.found);
        let positions = parts.positions.get(shard).map_or(&[][..], Vec::as_slice);
        for ((position, envelope), found) in positions.iter().zip(&content.envelopes).zip(found) {
            let receipt = match (found.stored, decided) {
                (Some(stored), _) => stored,
                (None, Some(decided)) => {
                    next += 1;
                    Receipt {
                        sequence_id: next - 1,
                        server_ns: decided.server_ns,
                        expiry_ns: commit_decision::select_expiry_ns(&decided.expiry_ns, envelope),
                    }
                }
                (None, None) => continue,
            };
            if let Some(slot) = receipts.get_mut(*position) {
                *slot = Some(receipt);
            }
        }
    }
    let new_envelopes = decided.map_or(0, |decided| (next - decided.first) as u32);
    receipts
        .into_iter()
        .collect::<Option<Vec<_>>>()
        .map(|receipts| StoreResponse {
            receipts,
            new_envelopes,
        })
        .ok_or_else(|| Status::internal("a published envelope has no receipt"))
}

/// Maps each new envelope's position in the request to its offset from the publish's first id. Ids are
/// assigned by shard, then in request order.
pub(super) fn id_offsets(
    parts: &PublishPartsByShard,
    prepared: &BTreeMap<u32, Prepared>,
) -> BTreeMap<u32, u64> {
    let new_positions = parts.positions.iter().flat_map(|(shard, positions)| {
        let found = prepared
            .get(shard)
            .map_or(&[][..], |prepared_part| &prepared_part.found);
        let new = positions
            .iter()
            .zip(found)
            .filter(|(_, found)| found.stored.is_none());
        new.map(|(position, _)| u32::try_from(*position).unwrap_or(u32::MAX))
    });
    new_positions.zip(0..).collect()
}
