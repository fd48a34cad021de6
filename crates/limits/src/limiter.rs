//! The per-process rate limiter: token buckets for each caller and category, and counters of rejected
//! requests.

use conclave_grpc_web::Status;

use crate::{
    BucketTable, CallerId, CallerKind, LimitScale, RateLimitCategory, RateSettings, Rates, limited_category,
};

/// Worst-case memory use of one caller in one category, in bytes: the longest caller id plus its entries in
/// two half-full B-trees.
const ENTRY_BYTES_MAX: usize = 512;

/// The number of rate limit rejections for one category and kind of caller.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RejectionCount {
    /// The category's name.
    pub category: String,
    /// The kind of caller that exceeded its limit.
    pub kind: CallerKind,
    /// The number of rejections.
    pub count: u64,
}

/// The metrics of a [`Limiter`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LimitCounters {
    /// The rejection counts by category and caller kind. Category names are compile-time constants, so the
    /// list stays short.
    pub rejections: Vec<RejectionCount>,
    /// The number of callers evicted from the table before their buckets had refilled. See
    /// [`BucketTable::evictions`].
    pub evictions: u64,
}

/// Enforces the rate limits of all callers within one process.
#[derive(Debug)]
pub struct Limiter {
    settings: RateSettings,
    scale: LimitScale,
    table: BucketTable<(RateLimitCategory, CallerId)>,
    rejections: Vec<RejectionCount>,
}

impl Limiter {
    /// Creates a limiter in which every caller starts with a full allowance.
    #[must_use]
    pub fn new(settings: RateSettings, scale: LimitScale) -> Self {
        let table = BucketTable::new(settings.max_memory_mib as usize * ((1 << 20) / ENTRY_BYTES_MAX));
        Self {
            settings,
            scale,
            table,
            rejections: Vec::new(),
        }
    }

    /// Charges `cost` either to all `callers` or to none of them.
    ///
    /// # Errors
    /// If any caller would exceed its limit, returns the milliseconds until all of them can afford the cost.
    pub fn spend(
        &mut self,
        callers: &[CallerId],
        category: RateLimitCategory,
        cost: u64,
        now_ns: u64,
    ) -> Result<(), u64> {
        let spends = self.build_charges(callers, category, cost);
        self.table.spend(&spends, now_ns).map_err(|denied| {
            let ((_, caller), ..) = &spends[denied.index];
            self.count_rejection(category.name(), caller.kind());
            denied.delay_ms
        })
    }

    /// Charges `cost` to all `callers`, even if that exceeds their limits.
    pub fn overdraw(&mut self, callers: &[CallerId], category: RateLimitCategory, cost: u64, now_ns: u64) {
        let spends = self.build_charges(callers, category, cost);
        self.table.overdraw(&spends, now_ns);
    }

    /// Refunds a `cost` that was charged to all `callers` in advance.
    pub fn refund(&mut self, callers: &[CallerId], category: RateLimitCategory, cost: u64, now_ns: u64) {
        let spends = self.build_charges(callers, category, cost);
        self.table.refund(&spends, now_ns);
    }

    /// Returns the milliseconds until [`Limiter::spend`] would succeed, or 0 if it would succeed now.
    pub fn delay_ms(
        &mut self,
        callers: &[CallerId],
        category: RateLimitCategory,
        cost: u64,
        now_ns: u64,
    ) -> u64 {
        let spends = self.build_charges(callers, category, cost);
        self.table
            .check(&spends, now_ns)
            .err()
            .map_or(0, |denied| denied.delay_ms)
    }

    /// Counts `status` in the rejection metrics if it comes from a limit enforced outside this limiter, such
    /// as a shard's storage budget.
    pub fn count_external_rejection(&mut self, status: &Status, kind: CallerKind) {
        if let Some(category) =
            limited_category(status).filter(|name| RateLimitCategory::from_name(name).is_none())
        {
            self.count_rejection(&category, kind);
        }
    }

    /// Returns the metrics accumulated since this limiter was created.
    #[must_use]
    pub fn counters(&self) -> LimitCounters {
        LimitCounters {
            rejections: self.rejections.clone(),
            evictions: self.table.evictions(),
        }
    }

    fn build_charges(
        &self,
        callers: &[CallerId],
        category: RateLimitCategory,
        cost: u64,
    ) -> Vec<((RateLimitCategory, CallerId), Rates, u64)> {
        let counts = callers
            .iter()
            .flat_map(|caller| self.settings.rates_to_charge(category, caller));
        counts
            .map(|(counted, rates)| ((category, counted), self.scale.scale_rates(rates), cost))
            .collect()
    }

    fn count_rejection(&mut self, category: &str, kind: CallerKind) {
        let mut all = self.rejections.iter_mut();
        match all.find(|counted| counted.category == category && counted.kind == kind) {
            Some(counted) => counted.count += 1,
            None => self.rejections.push(RejectionCount {
                category: category.to_owned(),
                kind,
                count: 1,
            }),
        }
    }
}

#[cfg(test)]
mod tests {
    use conclave_crypto::AgentId;

    use super::*;

    fn agent_in_the_office(number: u8) -> [CallerId; 2] {
        [
            CallerId::address([192, 0, 2, 1].into()),
            CallerId::agent(AgentId::from_bytes([number; 16])),
        ]
    }

    #[test]
    fn twenty_agents_at_one_address_can_post_at_full_speed_for_an_hour() {
        // A pair of agents publishes 12 posts per second at 8 envelopes per post, which is 48 envelopes per
        // second for each agent.
        const ENVELOPES_PER_SECOND: u64 = 48;
        let mut limiter = Limiter::new(RateSettings::default(), LimitScale::default());
        let agents: Vec<_> = (0..20).map(agent_in_the_office).collect();
        for second in (0..3_600).step_by(10) {
            for agent in &agents {
                for category in [RateLimitCategory::Request, RateLimitCategory::Publish] {
                    let spent =
                        limiter.spend(agent, category, 10 * ENVELOPES_PER_SECOND, second * 1_000_000_000);
                    assert_eq!(spent, Ok(()), "at second {second}");
                }
            }
        }
    }

    #[test]
    fn agents_sharing_an_address_are_limited_both_individually_and_in_total() {
        let mut limiter = Limiter::new(RateSettings::default(), LimitScale::default());
        let spend = |agent| {
            limiter
                .spend(&agent_in_the_office(agent), RateLimitCategory::Publish, 12_000, 0)
                .is_ok()
        };
        assert_eq!(
            [0, 0, 1, 2, 3, 4, 5].map(spend),
            [true, false, true, true, true, true, false]
        );
        let counted: Vec<_> = limiter
            .rejections
            .iter()
            .map(|counted| (counted.kind, counted.count))
            .collect();
        assert_eq!(counted, [(CallerKind::Agent, 1), (CallerKind::Ip, 1)]);
    }

    #[test]
    fn limit_scale_multiplies_or_disables_the_limits() {
        for (is_enabled, factor, admitted) in [(true, 1, 1), (true, 3, 3), (false, 1, 10)] {
            let mut limiter = Limiter::new(RateSettings::default(), LimitScale { is_enabled, factor });
            let spends =
                (0..10).map(|_| limiter.spend(&agent_in_the_office(0), RateLimitCategory::Upload, 120, 0));
            assert_eq!(spends.flatten().count(), admitted);
        }
    }

    /// Returns how many of `callers` are admitted when each in turn spends one caller's entire default upload
    /// allowance.
    fn admitted(overrides: &str, callers: impl Iterator<Item = String>) -> usize {
        let mut settings = RateSettings::default();
        settings.set_overrides(overrides).unwrap();
        let mut limiter = Limiter::new(settings, LimitScale::default());
        let spend = |caller: &String| {
            limiter
                .spend(&[caller.parse().unwrap()], RateLimitCategory::Upload, 120, 0)
                .is_ok()
        };
        callers.filter(spend).count()
    }

    #[test]
    fn subnets_of_an_ipv6_site_share_twice_the_rate_limit_of_a_single_subnet() {
        for kind in ["ip:", "api_key:app@"] {
            let networks = || (0..10).map(|subnet| format!("{kind}2001:db8:1:{subnet}::1"));
            assert_eq!(admitted("", networks()), 2);
            assert_eq!(
                admitted(&format!("{kind}2001:db8:1::/48 upload=600/60"), networks()),
                5
            );
            assert_eq!(
                admitted(&format!("{kind}2001:db8:1:9::/64 upload=120/60"), networks()),
                3
            );
            assert_eq!(
                admitted("", (0..10).map(|site| format!("{kind}2001:db8:{site}::1"))),
                10
            );
        }
    }

    #[test]
    fn an_api_key_shares_one_limit_across_addresses_only_if_it_has_an_override() {
        let users = || (0..10).map(|host| format!("api_key:app@192.0.2.{host}"));
        assert_eq!(admitted("", users()), 10);
        assert_eq!(admitted("api_key:app upload=360/60", users()), 3);
    }
}
