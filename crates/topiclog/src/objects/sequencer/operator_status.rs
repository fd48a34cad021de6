//! Builds the operator's GetStatus response.

use conclave_proto::conclave::{internal::v1::DeploymentRecord, operator::v1::GetStatusResponse};

use super::allocator::SequenceIdAllocator;

pub(crate) fn build_status(
    record: &DeploymentRecord,
    allocator: &mut SequenceIdAllocator,
) -> GetStatusResponse {
    GetStatusResponse {
        identifier: record.identifier.clone(),
        router_instance_id: record.router_instance.clone(),
        shard_count: record.shard_count,
        closed_allocation_boundary: allocator.closed_allocation_boundary(),
        last_allocated_sequence_id: allocator.last_allocated(),
        sequencer_epoch: allocator.epoch(),
        server_version: crate::SERVER_VERSION.to_owned(),
    }
}
