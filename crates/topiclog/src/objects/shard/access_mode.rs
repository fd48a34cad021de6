//! Restricts what a shard may change during a [reshard](crate::messages::reshard). Reads and streams always
//! continue.

use std::rc::Rc;

use conclave_grpc_web::Status;

use super::Shard;
use crate::platform::ObjectPlatform;

/// The operations that a shard permits, which are restricted during a reshard.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum AccessMode {
    Full,
    /// The shard's rows are being copied to new shards. It serves every call, but expiry and compaction are
    /// suspended so that fewer changes have to be sent after the copy.
    Copying,
    /// The shard rejects writes, and expiry and compaction are suspended. A shard can only be frozen as it
    /// starts, because it then has no publish in flight.
    Frozen,
}

/// The methods that a frozen shard still serves: those that only read, or that complete a publish from before
/// the freeze. A newly added method is rejected until it is listed here.
const ALLOWED_WHILE_FROZEN: [&str; 12] = [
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

impl AccessMode {
    pub(super) fn check(self, method: &str) -> Result<(), Status> {
        match self != Self::Frozen || ALLOWED_WHILE_FROZEN.contains(&method) {
            true => Ok(()),
            false => Err(Status::unavailable(
                "publishes are paused while the deployment adds shards; try again",
            )),
        }
    }
}

impl<P: ObjectPlatform> Shard<P> {
    /// Suspends expiry and compaction while a reshard copies the shard's rows, or resumes them. Neither is
    /// visible to clients. Transitions to or from `Frozen` are ignored, because they require a restart.
    pub(crate) fn set_access(&self, access: AccessMode) {
        match (self.access.get(), access) {
            (AccessMode::Full, AccessMode::Copying) => self.access.set(access),
            (AccessMode::Copying, AccessMode::Full) => {
                self.access.set(access);
                self.schedule_retention();
                self.schedule_archiving();
            }
            _ => {}
        }
    }

    /// Whether expiry and compaction may run.
    pub(super) fn may_expire_or_compact(&self) -> bool {
        self.access.get() == AccessMode::Full
    }

    /// Applies this shard's outstanding commit decisions on all participants. The shard must have been opened
    /// frozen, so that it makes no new decisions.
    pub(crate) async fn drain(self: Rc<Self>) -> Result<(), Status> {
        self.deployment_record.get_or_init().await?;
        self.apply_decisions().await?;
        self.delete_finished_decisions()
    }
}
