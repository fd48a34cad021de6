//! Finds the shard of each item of a publish.
//!
//! The Worker picks the shard to call from this, and that shard splits the publish by it. The two must agree, so no
//! other code lists the keys of a request.

use conclave_proto::conclave::internal::v1::StoreRequest;

use crate::routing::Routing;

/// The shard of each item of a [`StoreRequest`]. Each list has the order of the request's list of the same name.
#[derive(Debug)]
pub struct Placement {
    pub(crate) envelopes: Vec<u32>,
    pub(crate) preconditions: Vec<u32>,
    pub(crate) claims: Vec<u32>,
    pub(crate) associations: Vec<u32>,
}

impl Placement {
    /// Places every item of `request`.
    #[must_use]
    pub fn of(request: &StoreRequest, routing: &Routing) -> Self {
        // Without `..`, so that a new field does not compile until it is handled here.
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
                .map(|item| routing.shard_of(&item.topic))
                .collect(),
            preconditions: preconditions
                .iter()
                .map(|item| routing.shard_of(&item.topic))
                .collect(),
            claims: claims.iter().map(|item| routing.shard_of(&item.key)).collect(),
            associations: associations
                .iter()
                .map(|item| routing.shard_of(&item.key))
                .collect(),
        }
    }

    /// The shard that receives and coordinates the publish: the lowest one with an item, or 0 for an empty publish.
    #[must_use]
    pub fn home(&self) -> u32 {
        self.shards().min().unwrap_or(0)
    }

    /// Whether `shard` can store the publish without any other shard.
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
