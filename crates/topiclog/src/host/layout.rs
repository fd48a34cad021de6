//! Tells the operator's commands how many shards the deployment has, even while shard 0 is damaged or being restored.

use bytes::Bytes;
use conclave_grpc_web::Status;

use super::Host;
use crate::{
    answer,
    command::Body,
    deployment_record,
    platform::{ObjectName, ObjectPlatform, Platform},
    reshard::{self, Reshard},
};

/// The method of shard 0 that returns a [`Layout`].
pub(super) const LAYOUT_METHOD: &str = "layout";

/// How long shard 0 may take to answer, in milliseconds.
const DEADLINE_MS: u32 = 4_000;

#[derive(prost::Message)]
pub(crate) struct Layout {
    #[prost(uint32, tag = "1")]
    pub(crate) shard_count: u32,
    /// How many shards an unfinished restore stops, which can be more than its backup has. 0 if there is none.
    #[prost(uint32, tag = "2")]
    pub(crate) stopped_shard_count: u32,
    /// Shard 0's part in an unfinished reshard, as JSON. Empty if there is none.
    #[prost(bytes = "bytes", tag = "3")]
    reshard: Bytes,
}

impl Layout {
    /// Asks shard 0. Commands cannot rely on *moved*, because they also run on stopped objects.
    pub(crate) async fn fetch(platform: &impl Platform) -> Result<Self, Status> {
        let answer = platform.call(ObjectName::Shard(0), LAYOUT_METHOD, Vec::new(), DEADLINE_MS);
        answer::decode_message(answer::decode(answer.await?).result?)
    }

    pub(crate) fn reshard(&self) -> Result<Option<Reshard>, Status> {
        let decode = || reshard::decode(Body::decode(self.reshard.clone())?).map(|(reshard, _)| reshard);
        (!self.reshard.is_empty()).then(decode).transpose()
    }

    /// Refuses a command that must wait for the end of a reshard.
    pub(crate) fn without_reshard(self) -> Result<Self, Status> {
        self.reshard()?.map_or(Ok(self), |reshard| {
            Err(reshard::unfinished(&reshard.plan, &reshard.stage))
        })
    }
}

impl<P: ObjectPlatform> Host<P> {
    pub(super) fn layout(&self) -> Result<Layout, Status> {
        let job = self.job()?;
        // A restore deletes the record before it writes the backup's.
        let restoring = job.is_restore().then_some(job.shard_count);
        let shard_count = restoring
            .or_else(|| self.shard_count())
            .unwrap_or(self.configuration.shard_count);
        Ok(Layout {
            shard_count,
            stopped_shard_count: job.high_water.shard_count,
            reshard: job.reshard().map_or_else(Bytes::new, |reshard| {
                reshard::encode(reshard, Bytes::new()).encode().into()
            }),
        })
    }

    /// The count in this object's deployment record. `None` if it has none, or is damaged.
    pub(super) fn shard_count(&self) -> Option<u32> {
        Some(deployment_record::load(self.platform.sql()).ok()??.shard_count)
    }
}
