//! The operator's limits on storage and memory (docs/limits.md). `objects::shard::publish::storage_usage` and
//! `worker::rpc::quotas` enforce them.
//!
//! A *budget* is a [`TokenBucket`] that takes a day to refill, with costs expressed in milliseconds of refill
//! time. Both shards and files use budgets.

use conclave_envelope::Limits;
use conclave_limits::{Caller, CallerId, LeasePool, Rate, Rates, TokenBucket};

pub(crate) const MIB: u64 = 1 << 20;
pub(crate) const DAY_MS: u64 = 24 * 60 * 60 * 1_000;
/// How long a caller's budget row is kept after its token bucket has fully refilled, in milliseconds.
pub(crate) const ROW_RETENTION_MS: u64 = 7 * DAY_MS;
/// How many tenths of the storage capacity can be used before budgets shrink. Each further tenth halves them.
pub(crate) const FREE_TENTHS: u64 = 3;

/// Returns how many times to halve the budgets when `filled_tenths` tenths of the storage capacity are in
/// use.
pub(crate) fn budget_halving_count(filled_tenths: u64) -> u64 {
    filled_tenths.min(10).saturating_sub(FREE_TENTHS)
}

/// Returns a budget's token bucket after charging it `cost_ms`. The overdraft is capped so that no charge can
/// block a caller for more than a day.
pub(crate) fn charge_bucket(mut bucket: TokenBucket, cost_ms: u64, now_ms: u64) -> TokenBucket {
    bucket.take(cost_ms, now_ms);
    TokenBucket::new(bucket.full_at().min(now_ms + 2 * DAY_MS))
}

/// The amount that one caller may store on one shard per day.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DailyStorageBudget {
    /// The total size of the envelopes, in MiB. At least 1.
    pub mib: u32,
    /// The number of envelopes. At least 1.
    pub envelopes: u32,
}

/// The limits on storage and memory. They are not published to clients.
#[derive(Clone, Debug, PartialEq)]
pub struct ResourceBudgets {
    /// The daily budget for envelopes of every kind.
    pub all: DailyStorageBudget,
    /// The daily budget for envelopes that never expire, and for new topics. The envelopes of a
    /// conversation's latest post do not count towards it, even though they are kept past their expiry.
    pub permanent: DailyStorageBudget,
    /// The percentage of each budget that a caller may spend on a single topic, from 1 to 100.
    pub topic_percent: u32,
    /// The accounts that are exempt from budgets. Their calls are charged to the caller's IP address instead,
    /// unless that is listed too.
    pub exempt: Vec<CallerId>,
    /// The rate limit on publishes that span many topics, counted in topics.
    pub wide_publish: Rates,
    /// The size at which a shard refuses new envelopes, in MiB. At least 1.
    pub shard_mib: u32,
    /// How long a topic must go without a new message before its otherwise permanent envelopes are deleted,
    /// in seconds. These are a group's commits and proposals, and the envelopes of a conversation's latest
    /// post. 0 keeps them indefinitely.
    pub idle_group_seconds: u32,
    /// The memory for the requests, responses and streams of one isolate, in MiB.
    pub memory_mib: u32,
}

impl Default for ResourceBudgets {
    fn default() -> Self {
        Self {
            all: DailyStorageBudget {
                mib: 512,
                envelopes: 500_000,
            },
            permanent: DailyStorageBudget {
                mib: 128,
                envelopes: 100_000,
            },
            topic_percent: 50,
            exempt: Vec::new(),
            wide_publish: Rates::from_slice(&[Rate::new(3_000, 60)]),
            shard_mib: 9_000,
            idle_group_seconds: 0,
            memory_mib: 48,
        }
    }
}

/// Returns the candidates to charge for a call, in order of preference: its account, then its IP address. The
/// agent is never a candidate, because new agents are free to create.
pub(crate) fn candidate_payers(caller: &Caller) -> impl Iterator<Item = CallerId> {
    let address = caller
        .address()
        .filter(|address| caller.account() != Some(address));
    caller.account().into_iter().chain(address).cloned()
}

impl ResourceBudgets {
    /// Returns the first of `payers` that is not exempt from budgets. An IPv6 caller is charged as its whole
    /// site (its /48 network).
    pub(crate) fn payer(&self, mut payers: impl Iterator<Item = CallerId>) -> Option<CallerId> {
        payers
            .find(|caller| !caller.aliases().any(|name| self.exempt.contains(&name)))
            .as_ref()
            .map(CallerId::ipv6_site_or_self)
    }

    /// Returns the size at which a shard rejects new envelopes, in bytes.
    #[must_use]
    pub fn shard_capacity_bytes(&self) -> u64 {
        u64::from(self.shard_mib) * MIB
    }

    /// Creates an isolate's memory pool. The pool is larger than `memory_mib` if a single caller would need
    /// more to reach the published limits, because any request within those limits must be accepted
    /// (API-282).
    #[must_use]
    pub fn new_memory_pool(&self, limits: &Limits) -> LeasePool {
        LeasePool::new(self.memory_bytes(limits))
    }

    /// Returns the size of the pool that [`ResourceBudgets::new_memory_pool`] creates, in bytes.
    pub(crate) fn memory_bytes(&self, limits: &Limits) -> u64 {
        let largest_call = (4 * limits.max_request_bytes).max(3 * limits.max_response_bytes);
        // Each topic uses less than 100 of these 160 bytes. The rest is for the stream's output.
        let largest_stream = 160 * u64::from(limits.max_stream_topics);
        let needed = LeasePool::QUOTAS * largest_call.max(largest_stream);
        needed.max(u64::from(self.memory_mib) * MIB)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_exempt_api_key_shifts_charges_to_the_callers_network_unless_the_network_is_exempt() {
        let caller = Caller::with_account(CallerId::api_key("app"), "ip:2001:db8:1:2::3".parse().ok());
        for (exempt, expected) in [
            (&[][..], Some("api_key:app@2001:db8:1::/48")),
            (&["api_key:app"], Some("ip:2001:db8:1::/48")),
            (&["api_key:app", "ip:2001:db8:1::/48"], None),
        ] {
            let budgets = ResourceBudgets {
                exempt: exempt
                    .iter()
                    .map(|name| name.parse().expect("a caller"))
                    .collect(),
                ..ResourceBudgets::default()
            };
            assert_eq!(
                budgets
                    .payer(candidate_payers(&caller))
                    .as_ref()
                    .map(CallerId::as_str),
                expected
            );
        }
    }
}
