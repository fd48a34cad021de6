//! Keeps a shard's topics unchanged while a [reshard](crate::reshard) copies them. Reads and streams go on.

use std::rc::Rc;

use conclave_grpc_web::Status;

use super::Shard;
use crate::platform::ObjectPlatform;

/// What a shard serves in one run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Access {
    Full,
    Frozen,
}

/// The methods that read, or that finish a publish from before the freeze. A new method is refused until it is listed.
const WHILE_FROZEN: [&str; 12] = [
    "page",
    "newest",
    "find",
    "resolve",
    "apply",
    "abort",
    "outcome",
    "report",
    "borrows",
    "deployment_record",
    "instance",
    "status",
];

impl Access {
    pub(super) fn check(self, method: &str) -> Result<(), Status> {
        match self == Self::Full || WHILE_FROZEN.contains(&method) {
            true => Ok(()),
            false => Err(Status::unavailable(
                "the deployment is getting more shards, and stores nothing meanwhile; try again",
            )),
        }
    }
}

impl<P: ObjectPlatform> Shard<P> {
    /// Applies this shard's decisions everywhere. It was opened frozen, so it decides no more.
    pub(crate) async fn drain(self: Rc<Self>) -> Result<(), Status> {
        self.deployment_record.ensure().await?;
        let decisions = self.coordinator.decisions.borrow().clone();
        for (transaction, decision) in decisions {
            self.apply_everywhere(transaction, &decision).await?;
        }
        self.flush_finished()
    }
}
