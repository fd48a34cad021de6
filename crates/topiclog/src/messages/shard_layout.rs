//! Tells the operator's commands how many shards the deployment has, even while shard 0 is damaged or being
//! restored.

use bytes::Bytes;
use conclave_grpc_web::Status;

use super::{
    call_result,
    command::CommandMessageBody,
    reshard::{self, ReshardState},
};
use crate::platform::{ObjectName, Platform};

/// The name of the method on shard 0 that returns a [`ShardLayout`].
pub(crate) const LAYOUT_METHOD: &str = "layout";

/// The timeout for the layout call to shard 0, in milliseconds.
const DEADLINE_MS: u32 = 4_000;

#[derive(prost::Message)]
pub(crate) struct ShardLayout {
    #[prost(uint32, tag = "1")]
    pub(crate) shard_count: u32,
    /// The number of shards stopped by an unfinished restore, which can exceed the backup's shard count. 0 if
    /// no restore is in progress.
    #[prost(uint32, tag = "2")]
    pub(crate) stopped_shard_count: u32,
    /// Shard 0's state in an unfinished reshard, as JSON. Empty if no reshard is in progress.
    #[prost(bytes = "bytes", tag = "3")]
    pub(crate) reshard: Bytes,
}

impl ShardLayout {
    /// Fetches the deployment's layout (its shard count and any unfinished restore or reshard) from shard 0.
    /// Other calls learn the count from *moved* (wrong shard count) errors, but operator commands cannot,
    /// because they also run on stopped objects.
    pub(crate) async fn fetch(platform: &impl Platform) -> Result<Self, Status> {
        let response = platform.call(ObjectName::Shard(0), LAYOUT_METHOD, Vec::new(), DEADLINE_MS);
        call_result::decode_message(call_result::decode(response.await?).result?)
    }

    pub(crate) fn reshard_state(&self) -> Result<Option<ReshardState>, Status> {
        let decode =
            || reshard::decode(CommandMessageBody::decode(self.reshard.clone())?).map(|(reshard, _)| reshard);
        (!self.reshard.is_empty()).then(decode).transpose()
    }

    /// Returns the layout unchanged, or an error if a reshard is in progress. Used by commands that cannot
    /// run during a reshard.
    pub(crate) fn check_no_reshard(self) -> Result<Self, Status> {
        self.reshard_state()?.map_or(Ok(self), |reshard| {
            Err(reshard::unfinished_error(&reshard.plan, &reshard.stage))
        })
    }
}
