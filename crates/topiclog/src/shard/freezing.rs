//! Limits what a shard may change during a [reshard](crate::reshard). Reads and streams always go on.

use std::rc::Rc;

use conclave_grpc_web::Status;

use super::Shard;
use crate::platform::ObjectPlatform;

/// What a shard may do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Access {
    Full,
    /// Its rows are being copied, and it serves every call. Expiry and compaction rest, so that fewer changes must follow the copy.
    Copied,
    /// It also refuses writes. Only a new run can be frozen, because that has no publish under way.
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
        match self != Self::Frozen || WHILE_FROZEN.contains(&method) {
            true => Ok(()),
            false => Err(Status::unavailable(
                "the deployment is getting more shards, and stores nothing meanwhile; try again",
            )),
        }
    }
}

impl<P: ObjectPlatform> Shard<P> {
    /// Lets expiry and compaction rest for a copy, or resumes them. No client notices either. Only a restart begins or ends a freeze.
    pub(crate) fn set_access(&self, access: Access) {
        match (self.access.get(), access) {
            (Access::Full, Access::Copied) => self.access.set(access),
            (Access::Copied, Access::Full) => {
                self.access.set(access);
                self.arm_retention();
                self.arm_archiving();
            }
            _ => {}
        }
    }

    /// Whether expiry and compaction may run.
    pub(super) fn may_clean_up(&self) -> bool {
        self.access.get() == Access::Full
    }

    /// Applies this shard's decisions everywhere. It was opened frozen, so it decides no more.
    pub(crate) async fn drain(self: Rc<Self>) -> Result<(), Status> {
        self.deployment_record.ensure().await?;
        self.apply_decisions().await?;
        self.flush_finished()
    }
}
