//! Caches the Registry's access list: its keys, the suspended callers and recently retired devices. While the
//! Registry is down, the last list stays in use.

use std::collections::BTreeSet;

use conclave_crypto::{AgentId, PublicKey};
use conclave_limits::CallerId;
use conclave_proto::conclave::internal::v1::AccessList;

#[derive(Debug, Default)]
pub(crate) struct AccessListCache {
    /// The Registry's public signing keys. Empty until the Registry has responded.
    pub(crate) signers: Vec<PublicKey>,
    /// When a fetch of the access list last completed, successfully or not.
    tried_at_ns: Option<u64>,
    suspended: BTreeSet<String>,
    retired: BTreeSet<[u8; 16]>,
    read_at_ns: u64,
    /// The number of the most recently started fetch. Fetches are numbered so that a late response cannot
    /// overwrite a newer list.
    last_started: u64,
    last_stored: u64,
    /// The number of the latest fetch in which the Registry reported that the deployment has lost its data.
    last_lost: u64,
}

impl AccessListCache {
    pub(crate) fn is_suspended(&self, caller: &CallerId) -> bool {
        !self.suspended.is_empty()
            && caller
                .aliases()
                .any(|name| self.suspended.contains(name.as_str()))
    }

    /// Returns whether a fetch completed within the last `interval_ms`. A failed fetch counts, so that
    /// requests do not all wait for a Registry that is down.
    pub(crate) fn has_tried_within(&self, interval_ms: u64, now_ns: u64) -> bool {
        self.tried_at_ns
            .is_some_and(|tried_at_ns| now_ns.abs_diff(tried_at_ns) < interval_ms * 1_000_000)
    }

    /// Returns whether `agent` was retired within the last few minutes. `Backend::admit` queries the Registry
    /// for earlier retirements.
    pub(crate) fn is_recently_retired(&self, agent: AgentId) -> bool {
        self.retired.contains(agent.as_bytes())
    }

    /// Returns whether the Registry has reported that the deployment lost its data, and has not returned an
    /// access list since.
    pub(crate) const fn is_data_lost(&self) -> bool {
        self.last_lost > self.last_stored
    }

    /// Records that fetch `number` reported that the deployment has lost its data.
    pub(crate) fn record_data_lost(&mut self, number: u64) {
        self.last_lost = self.last_lost.max(number);
    }

    /// Starts a fetch of the access list and returns its number, or returns `None` if a fetch started within
    /// the last `interval_ms`.
    pub(crate) fn start_fetch(&mut self, interval_ms: u64, now_ns: u64) -> Option<u64> {
        // Use the absolute difference, because the clock may have been set back.
        if now_ns.abs_diff(self.read_at_ns) < interval_ms * 1_000_000 {
            return None;
        }
        self.read_at_ns = now_ns;
        self.last_started += 1;
        Some(self.last_started)
    }

    /// Stores the result of fetch `number`, unless a newer list is already cached. `list` is `None` if the
    /// fetch failed.
    pub(crate) fn finish_fetch(&mut self, number: u64, list: Option<AccessList>, now_ns: u64) {
        self.tried_at_ns = Some(now_ns);
        if let Some(list) = list.filter(|_| number > self.last_stored) {
            let keys = list.signer_keys.iter();
            self.signers = keys
                .filter_map(|key| PublicKey::from_bytes(key[..].try_into().ok()?).ok())
                .collect();
            self.suspended = list.suspended.into_iter().collect();
            self.retired = list
                .retired
                .iter()
                .filter_map(|id| id[..].try_into().ok())
                .collect();
            self.last_stored = number;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn suspending_an_ipv6_48_prefix_suspends_all_addresses_in_it() {
        let mut cache = AccessListCache::default();
        let site: CallerId = "ip:2001:db8:1:5::/48".parse().unwrap();
        assert_eq!(site.as_str(), "ip:2001:db8:1::/48");
        cache.finish_fetch(
            1,
            Some(AccessList {
                suspended: vec![site.to_string()],
                ..AccessList::default()
            }),
            0,
        );
        assert!(cache.is_suspended(&"ip:2001:db8:1:ffff::1".parse().unwrap()));
        assert!(!cache.is_suspended(&"ip:2001:db8:2::1".parse().unwrap()));
    }

    #[test]
    fn a_stale_response_or_failed_fetch_leaves_the_access_list_unchanged() {
        let mut cache = AccessListCache::default();
        let caller = CallerId::api_key("app");
        cache.finish_fetch(
            2,
            Some(AccessList {
                suspended: vec![caller.to_string()],
                ..AccessList::default()
            }),
            0,
        );
        cache.finish_fetch(1, Some(AccessList::default()), 0);
        cache.finish_fetch(3, None, 0);
        assert!(cache.is_suspended(&caller));
        cache.finish_fetch(4, Some(AccessList::default()), 0);
        assert!(!cache.is_suspended(&caller));
    }

    #[test]
    fn a_failed_fetch_counts_as_an_attempt_until_the_interval_has_passed() {
        let mut cache = AccessListCache::default();
        assert!(!cache.has_tried_within(10, 0));
        cache.finish_fetch(1, None, 100_000_000);
        let tried = [109, 110, 50].map(|now_ms| cache.has_tried_within(10, now_ms * 1_000_000));
        assert_eq!(tried, [true, false, false]);
    }

    #[test]
    fn a_fetch_starts_once_per_interval_or_when_the_clock_goes_backwards() {
        let mut cache = AccessListCache::default();
        let reads = [100, 109, 110, 50].map(|now_ms| cache.start_fetch(10, now_ms * 1_000_000));
        assert_eq!(reads, [Some(1), None, Some(2), Some(3)]);
    }
}
