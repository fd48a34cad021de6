//! Discovers the deployment's shard count. A Worker starts with a guess, and retries an RPC if an object
//! responds with [moved](crate::messages::shard_count_redirect). Start at `Backend::run_with_rerouting`.

use std::{cell::Cell, rc::Rc};

use conclave_grpc_web::Status;

use super::Backend;
use crate::{
    messages::{routing::ShardRouting, shard_count_redirect},
    platform::Platform,
};

/// The maximum number of attempts at one RPC when the shard count turns out to be wrong.
const ATTEMPTS_MAX: u32 = 3;

impl<P: Platform> Backend<P> {
    /// Calls `run`, and retries it with the corrected shard count if an object responds with *moved* (wrong
    /// shard count). Retrying is safe because such an object has done nothing.
    ///
    /// Each attempt gets its own backend with a fixed shard count, so that no response mixes two layouts.
    pub(super) async fn run_with_rerouting<T>(
        &self,
        run: impl AsyncFn(&Self) -> Result<T, Status>,
    ) -> Result<T, Status> {
        let mut runs = 0;
        loop {
            let backend = self.with_routing(self.shard_count());
            runs += 1;
            let result = run(&backend)
                .await
                .inspect_err(|status| backend.update_shard_count(status));
            if result.is_ok() || !backend.has_stale_routing.get() || runs == ATTEMPTS_MAX {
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

    pub(super) fn with_routing(&self, shard_count: u32) -> Self {
        Self {
            platform: self.platform.clone(),
            configuration: Rc::clone(&self.configuration),
            isolate: Rc::clone(&self.isolate),
            routing: ShardRouting::initial(shard_count),
            has_stale_routing: Cell::new(false),
            router_instance: Rc::clone(&self.router_instance),
            links: self.links.clone(),
        }
    }

    /// Records the correct shard count if `status` is a *moved* (wrong shard count) error.
    pub(super) fn update_shard_count(&self, status: &Status) {
        if let Some(count) = shard_count_redirect::shard_count_from_status(status) {
            self.isolate.shard_count.set(Some(count));
            self.has_stale_routing.set(true);
        }
    }
}
