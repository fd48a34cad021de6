//! Shard 0's side of the call that fetches the deployment's [`ShardLayout`].

use bytes::Bytes;
use conclave_grpc_web::Status;

use super::ObjectProgramHost;
use crate::{
    messages::{reshard, shard_layout::ShardLayout},
    objects::deployment_record,
    platform::ObjectPlatform,
};

impl<P: ObjectPlatform> ObjectProgramHost<P> {
    pub(super) fn shard_layout(&self) -> Result<ShardLayout, Status> {
        let job = self.maintenance_job()?;
        // During a restore, take the count from the job, because the deployment record is deleted before the
        // backup's copy is written.
        let restoring = job.is_restore().then_some(job.shard_count);
        let shard_count = restoring
            .or_else(|| self.shard_count())
            .unwrap_or(self.configuration.shard_count);
        Ok(ShardLayout {
            shard_count,
            stopped_shard_count: job.high_water.shard_count,
            reshard: job.reshard_state().map_or_else(Bytes::new, |reshard| {
                reshard::encode(reshard, Bytes::new()).encode().into()
            }),
        })
    }

    /// Returns the shard count in this object's deployment record, or `None` if the record is missing or
    /// unreadable.
    pub(super) fn shard_count(&self) -> Option<u32> {
        Some(deployment_record::load(self.platform.sql()).ok()??.shard_count)
    }
}
