//! State shared by all requests in one process. Losing it costs time, and resets the rate limits and metrics.
//!
//! - `quotas`: the pools of memory and connections;
//! - [`activity_metrics`]: counts events for the metrics.

pub mod activity_metrics;
pub(super) mod quotas;

use std::{
    cell::{Cell, OnceCell, RefCell},
    rc::Rc,
};

use conclave_identity::StateCache;
use conclave_wallet::blockchain_verifier::{ChainVerifier, NoChainVerifier};

use crate::{Configuration, worker::callers::CallerState};
use activity_metrics::ActivityMetrics;
use quotas::IsolateQuotas;

/// Size of the cache of verified association states, in bytes. Enough for a few thousand inboxes.
const STATE_CACHE_BYTES: usize = 8 << 20;

/// The state shared by every [`crate::Backend`] in a process: caches, rate limits, metrics and the client for
/// EVM chains.
#[derive(Debug)]
pub struct IsolateState {
    callers: Rc<OnceCell<Rc<RefCell<CallerState>>>>,
    activity: ActivityMetrics,
    states: Rc<RefCell<StateCache>>,
    chains: Rc<dyn ChainVerifier>,
    /// The process's quotas. Initialised on the first call, when the configuration is available.
    pub(crate) quotas: Rc<OnceCell<IsolateQuotas>>,
    /// The deployment's shard count, as learned from an object that rejected a request routed by the wrong
    /// count. While this is `None`, requests are routed by the configured count.
    pub(crate) shard_count: Cell<Option<u32>>,
}

impl IsolateState {
    /// Creates an isolate with an empty cache and the given chains.
    #[must_use]
    pub fn new(chains: Rc<dyn ChainVerifier>) -> Self {
        Self {
            callers: Rc::default(),
            activity: ActivityMetrics::default(),
            states: Rc::new(RefCell::new(StateCache::new(STATE_CACHE_BYTES))),
            chains,
            quotas: Rc::default(),
            shard_count: Cell::new(None),
        }
    }

    /// Returns the state to use after the configuration has changed from `old` to `new`. It shares with this
    /// state every part whose settings are unchanged, so that rotating a secret neither refills the rate
    /// limits nor forgets the memory in use. Calls that started earlier can keep using this state.
    #[must_use]
    pub fn reconfigured(
        &self,
        old: &Configuration,
        new: &Configuration,
        chains: Rc<dyn ChainVerifier>,
    ) -> Self {
        let mut state = Self::new(chains);
        state.activity = self.activity.clone();
        let has_same_scale = old.limit_scale == new.limit_scale;
        // An agent's proof is valid for only one identifier.
        if has_same_scale && old.rates == new.rates && old.identifier == new.identifier {
            state.callers = Rc::clone(&self.callers);
        }
        if has_same_scale && old.budgets.memory_bytes(&old.limits) == new.budgets.memory_bytes(&new.limits) {
            state.quotas = Rc::clone(&self.quotas);
        }
        if old.chains == new.chains {
            state.states = Rc::clone(&self.states);
        }
        state
    }

    pub(crate) fn caller_state(&self, configuration: &Configuration) -> &Rc<RefCell<CallerState>> {
        self.callers
            .get_or_init(|| Rc::new(RefCell::new(CallerState::new(configuration))))
    }

    /// Returns the cache of verified association states. Never borrow it across an await.
    #[must_use]
    pub fn state_cache(&self) -> &RefCell<StateCache> {
        &self.states
    }

    /// Returns the activity counters that the metrics report.
    #[must_use]
    pub const fn activity(&self) -> &ActivityMetrics {
        &self.activity
    }

    /// Returns the client that checks wallet signatures on the deployment's EVM chains.
    #[must_use]
    pub fn chain_verifier(&self) -> &dyn ChainVerifier {
        &*self.chains
    }
}

impl Default for IsolateState {
    /// Creates an isolate with an empty cache and no chains.
    fn default() -> Self {
        Self::new(Rc::new(NoChainVerifier))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the names of the parts that are still shared after `change` is applied to the configuration.
    fn parts_kept_after(change: impl FnOnce(&mut Configuration)) -> Vec<&'static str> {
        let old = Configuration::default();
        let mut new = old.clone();
        change(&mut new);
        let before = IsolateState::default();
        let after = before.reconfigured(&old, &new, Rc::new(NoChainVerifier));
        let parts = [
            ("callers", Rc::ptr_eq(&before.callers, &after.callers)),
            ("quotas", Rc::ptr_eq(&before.quotas, &after.quotas)),
            ("states", Rc::ptr_eq(&before.states, &after.states)),
        ];
        parts
            .into_iter()
            .filter(|part| part.1)
            .map(|part| part.0)
            .collect()
    }

    #[test]
    fn a_new_configuration_replaces_only_the_parts_that_depend_on_the_change() {
        assert_eq!(
            parts_kept_after(|new| new.socket_calls += 1),
            ["callers", "quotas", "states"]
        );
        assert_eq!(
            parts_kept_after(|new| new.identifier.push('x')),
            ["quotas", "states"]
        );
        assert_eq!(
            parts_kept_after(|new| new.rates.max_memory_mib += 1),
            ["quotas", "states"]
        );
        assert_eq!(parts_kept_after(|new| new.limit_scale.factor += 1), ["states"]);
        assert_eq!(
            parts_kept_after(|new| new.budgets.memory_mib += 1_000),
            ["callers", "states"]
        );
        assert_eq!(
            parts_kept_after(|new| new.chains.set(1, "https://node.example").expect("a valid URL")),
            ["callers", "quotas"]
        );
    }
}
