//! Determines which shard each item of a publish belongs to.
//!
//! The Worker uses the result to choose the shard to call, and that shard uses it to split the publish. The
//! two must agree, so no other code enumerates the keys of a request.

use conclave_proto::conclave::internal::v1::StoreRequest;

use super::routing::ShardRouting;

/// The shard of each item in a [`StoreRequest`]. Each list is in the same order as the request's list of the
/// same name.
#[derive(Debug)]
pub struct ShardPlacement {
    pub(crate) envelopes: Vec<u32>,
    pub(crate) preconditions: Vec<u32>,
    pub(crate) claims: Vec<u32>,
    pub(crate) associations: Vec<u32>,
}

impl ShardPlacement {
    /// Computes the shard of every item in `request`.
    #[must_use]
    pub fn compute(request: &StoreRequest, routing: &ShardRouting) -> Self {
        // Destructure without `..`, so that adding a field is a compile error until it is handled here.
        let StoreRequest {
            envelopes,
            preconditions,
            claims,
            associations,
            expected_router_instance: _,
            callers: _,
        } = request;
        Self {
            envelopes: envelopes
                .iter()
                .map(|item| routing.shard_for(&item.topic))
                .collect(),
            preconditions: preconditions
                .iter()
                .map(|item| routing.shard_for(&item.topic))
                .collect(),
            claims: claims.iter().map(|item| routing.shard_for(&item.key)).collect(),
            associations: associations
                .iter()
                .map(|item| routing.shard_for(&item.key))
                .collect(),
        }
    }

    /// Returns the shard that receives and coordinates the publish: the lowest-numbered shard with an item,
    /// or 0 for an empty publish.
    #[must_use]
    pub fn coordinator_shard(&self) -> u32 {
        self.shards().min().unwrap_or(0)
    }

    /// Returns whether every item belongs to `shard`, which can then store the publish on its own.
    pub(crate) fn is_all_on(&self, shard: u32) -> bool {
        self.shards().all(|other| other == shard)
    }

    fn shards(&self) -> impl Iterator<Item = u32> {
        let Self {
            envelopes,
            preconditions,
            claims,
            associations,
        } = self;
        [envelopes, preconditions, claims, associations]
            .into_iter()
            .flatten()
            .copied()
    }
}
