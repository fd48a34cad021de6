//! Discovers the deployment's shard count. A Worker starts with a guess, and retries an RPC if an object
//! responds with [moved](crate::moved). Start at `Backend::rerouting`.

use std::{cell::Cell, rc::Rc};

use conclave_grpc_web::Status;

use super::Backend;
use crate::{moved, platform::Platform, routing::Routing};

/// The maximum number of attempts at one RPC when the shard count turns out to be wrong.
const RUNS_MAX: u32 = 3;

impl<P: Platform> Backend<P> {
    /// Calls `run`, and retries it with the corrected shard count if an object responds with *moved* (wrong
    /// shard count). Retrying is safe because such an object has done nothing.
    ///
    /// Each attempt gets its own backend with a fixed shard count, so that no response mixes two layouts.
    pub(super) async fn rerouting<T>(
        &self,
        run: impl AsyncFn(&Self) -> Result<T, Status>,
    ) -> Result<T, Status> {
        let mut runs = 0;
        loop {
            let backend = self.routed_by(self.shard_count());
            runs += 1;
            let result = run(&backend)
                .await
                .inspect_err(|status| backend.note_moved(status));
            if result.is_ok() || !backend.was_moved.get() || runs == RUNS_MAX {
                return result;
            }
        }
    }

    /// Returns the shard count most recently reported to this process, falling back to the configured one.
    pub(super) fn shard_count(&self) -> u32 {
        self.isolate
            .shard_count
            .get()
            .unwrap_or(self.configuration.shard_count)
    }

    pub(super) fn routed_by(&self, shard_count: u32) -> Self {
        Self {
            platform: self.platform.clone(),
            configuration: Rc::clone(&self.configuration),
            isolate: Rc::clone(&self.isolate),
            routing: Routing::initial(shard_count),
            was_moved: Cell::new(false),
            router_instance: Rc::clone(&self.router_instance),
            links: self.links.clone(),
        }
    }

    /// Records the correct shard count if `status` is a *moved* (wrong shard count) error.
    pub(super) fn note_moved(&self, status: &Status) {
        if let Some(count) = moved::count_in(status) {
            self.isolate.shard_count.set(Some(count));
            self.was_moved.set(true);
        }
    }
}
