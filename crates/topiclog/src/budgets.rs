//! The operator's limits on storage and memory (docs/limits.md). `shard::usage` and `backend::quotas` enforce them.
//!
//! A *budget* is a [`TokenBucket`] that refills in a day, and counts in milliseconds. Shards and files both use budgets.

use conclave_envelope::Limits;
use conclave_limits::{Caller, CallerId, Pool, Rate, Rates, TokenBucket};

pub(crate) const MIB: u64 = 1 << 20;
pub(crate) const DAY_MS: u64 = 24 * 60 * 60 * 1_000;
/// How long the row of a budget stays after its bucket is full, in milliseconds.
pub(crate) const ROW_KEPT_MS: u64 = 7 * DAY_MS;
/// Each tenth of a storage that is filled beyond this many halves its budgets.
pub(crate) const FREE_TENTHS: u64 = 3;

/// How many times the budgets of a storage are halved, at this fill.
pub(crate) fn halvings(filled_tenths: u64) -> u64 {
    filled_tenths.min(10).saturating_sub(FREE_TENTHS)
}

/// Returns a budget's bucket after a charge. The overdraft is capped, so no cost blocks its caller for more than a day.
pub(crate) fn charged(mut bucket: TokenBucket, cost_ms: u64, now_ms: u64) -> TokenBucket {
    bucket.take(cost_ms, now_ms);
    TokenBucket::new(bucket.full_at().min(now_ms + 2 * DAY_MS))
}

/// How much one caller may store on one shard in a day.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Budget {
    /// The size of the envelopes, in MiB. At least 1.
    pub mib: u32,
    /// The number of envelopes. At least 1.
    pub envelopes: u32,
}

/// The limits on storage and memory. They are not published.
#[derive(Clone, Debug, PartialEq)]
pub struct Budgets {
    /// For envelopes of every kind.
    pub all: Budget,
    /// For envelopes that have no expiry, and for new topics. Spared envelopes of conversations do not count.
    pub permanent: Budget,
    /// How much of each budget a caller may spend on one topic, 1 to 100.
    pub topic_percent: u32,
    /// Accounts without a budget. A call's address is charged instead, unless it is listed too.
    pub exempt: Vec<CallerId>,
    /// Limits the topics of publishes that have many.
    pub wide_publish: Rates,
    /// The size at which a shard refuses new envelopes, in MiB. At least 1.
    pub shard_mib: u32,
    /// A group's commits and proposals, and a conversation's spared envelopes, are deleted when the topic's newest
    /// message is this old, in seconds. 0 keeps them.
    pub idle_group_seconds: u32,
    /// The memory for the requests, responses and streams of one isolate, in MiB.
    pub memory_mib: u32,
}

impl Default for Budgets {
    fn default() -> Self {
        Self {
            all: Budget {
                mib: 512,
                envelopes: 500_000,
            },
            permanent: Budget {
                mib: 128,
                envelopes: 100_000,
            },
            topic_percent: 50,
            exempt: Vec::new(),
            wide_publish: Rates::of(&[Rate::new(3_000, 60)]),
            shard_mib: 9_000,
            idle_group_seconds: 0,
            memory_mib: 48,
        }
    }
}

/// Who may pay for a call, in order: its account, then its address. Never its agent, because a new agent costs nothing.
pub(crate) fn payers(caller: &Caller) -> impl Iterator<Item = CallerId> {
    let address = caller
        .address()
        .filter(|address| caller.account() != Some(address));
    caller.account().into_iter().chain(address).cloned()
}

impl Budgets {
    /// The first of `payers` that is not exempt. An IPv6 caller pays as its whole site.
    pub(crate) fn payer(&self, mut payers: impl Iterator<Item = CallerId>) -> Option<CallerId> {
        payers
            .find(|caller| !caller.names().any(|name| self.exempt.contains(&name)))
            .as_ref()
            .map(CallerId::whole_site)
    }

    /// The size at which a shard refuses new envelopes, in bytes.
    #[must_use]
    pub fn shard_bytes(&self) -> u64 {
        u64::from(self.shard_mib) * MIB
    }

    /// Creates the memory pool of an isolate. It exceeds `memory_mib` if one caller needs more to reach the published
    /// limits, because a request within them must be carried (API-282).
    #[must_use]
    pub fn memory(&self, limits: &Limits) -> Pool {
        Pool::new(self.memory_bytes(limits))
    }

    /// The size of the pool of [`Budgets::memory`].
    pub(crate) fn memory_bytes(&self, limits: &Limits) -> u64 {
        let largest_call = (4 * limits.max_request_bytes).max(3 * limits.max_response_bytes);
        // A topic takes less than 100 bytes. The rest is for the stream's output.
        let largest_stream = 160 * u64::from(limits.max_stream_topics);
        let needed = Pool::QUOTAS * largest_call.max(largest_stream);
        needed.max(u64::from(self.memory_mib) * MIB)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_exempt_key_charges_the_site_of_its_address_unless_that_is_exempt_too() {
        let caller = Caller::with_account(CallerId::api_key("app"), "ip:2001:db8:1:2::3".parse().ok());
        for (exempt, expected) in [
            (&[][..], Some("api_key:app@2001:db8:1::/48")),
            (&["api_key:app"], Some("ip:2001:db8:1::/48")),
            (&["api_key:app", "ip:2001:db8:1::/48"], None),
        ] {
            let budgets = Budgets {
                exempt: exempt
                    .iter()
                    .map(|name| name.parse().expect("a caller"))
                    .collect(),
                ..Budgets::default()
            };
            assert_eq!(
                budgets.payer(payers(&caller)).as_ref().map(CallerId::as_str),
                expected
            );
        }
    }
}
