//! Tells the operator's commands how many shards the deployment has, even while shard 0 is damaged or being restored.

use conclave_grpc_web::Status;
use conclave_sql::Sql as _;

use super::Host;
use crate::{deployment_record, platform::ObjectPlatform};

/// The method of shard 0 that returns a [`Layout`].
pub(crate) const LAYOUT_METHOD: &str = "layout";

#[derive(prost::Message)]
pub(crate) struct Layout {
    #[prost(uint32, tag = "1")]
    pub(crate) shard_count: u32,
    /// Whether the only shard has no topics. Such a deployment can take a backup with any count.
    #[prost(bool, tag = "2")]
    pub(crate) is_one_empty_shard: bool,
}

impl<P: ObjectPlatform> Host<P> {
    pub(super) fn layout(&self) -> Result<Layout, Status> {
        let (job, sql) = (self.job()?, self.platform.sql());
        let recorded = || Some(deployment_record::load(sql).ok()??.shard_count);
        // A restore deletes the record before it writes the backup's.
        let restoring = job.is_restore().then_some(job.shard_count);
        let shard_count = restoring
            .or_else(recorded)
            .unwrap_or(self.configuration.shard_count);
        let is_empty = || {
            sql.query("SELECT 1 FROM topic LIMIT 1", &[])
                .is_ok_and(|rows| rows.is_empty())
        };
        Ok(Layout {
            shard_count,
            is_one_empty_shard: shard_count == 1 && self.open().is_ok() && is_empty(),
        })
    }
}
