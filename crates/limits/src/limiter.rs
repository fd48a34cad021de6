//! The rate limiter of one process: token buckets for each caller and category, and the counts of refusals.

use conclave_grpc_web::Status;

use crate::{BucketTable, CallerId, CallerKind, Category, RateSettings, Rates, Scale, limited_category};

/// The most memory for one caller in one category: its longest text, and its place in two half-empty trees.
const ENTRY_BYTES_MAX: usize = 512;

/// How often callers of one kind were refused in one category.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Rejections {
    /// The category's name.
    pub category: String,
    /// The kind of the caller that had no room.
    pub kind: CallerKind,
    /// The number of refusals.
    pub count: u64,
}

/// The metrics of a [`Limiter`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LimitCounters {
    /// The refusals. Categories are constants of this program, so the list stays short.
    pub rejections: Vec<Rejections>,
    /// See [`BucketTable::evictions`].
    pub evictions: u64,
}

/// The rate limits of one process.
#[derive(Debug)]
pub struct Limiter {
    settings: RateSettings,
    scale: Scale,
    table: BucketTable<(Category, CallerId)>,
    rejections: Vec<Rejections>,
}

impl Limiter {
    /// Creates a limiter in which nothing has been spent.
    #[must_use]
    pub fn new(settings: RateSettings, scale: Scale) -> Self {
        let table = BucketTable::new(settings.max_memory_mib as usize * ((1 << 20) / ENTRY_BYTES_MAX));
        Self {
            settings,
            scale,
            table,
            rejections: Vec::new(),
        }
    }

    /// Charges `cost` to all `callers`, or to none.
    ///
    /// # Errors
    /// The milliseconds until all of them have room.
    pub fn spend(
        &mut self,
        callers: &[CallerId],
        category: Category,
        cost: u64,
        now_ns: u64,
    ) -> Result<(), u64> {
        let spends = self.spends(callers, category, cost);
        self.table.spend(&spends, now_ns).map_err(|denied| {
            let ((_, caller), ..) = &spends[denied.index];
            self.count(category.name(), caller.kind());
            denied.delay_ms
        })
    }

    /// Charges `cost` to all `callers`, even if they have no room.
    pub fn overdraw(&mut self, callers: &[CallerId], category: Category, cost: u64, now_ns: u64) {
        let spends = self.spends(callers, category, cost);
        self.table.overdraw(&spends, now_ns);
    }

    /// Gives `cost` back to all `callers`, who have paid it in advance.
    pub fn refund(&mut self, callers: &[CallerId], category: Category, cost: u64, now_ns: u64) {
        let spends = self.spends(callers, category, cost);
        self.table.refund(&spends, now_ns);
    }

    /// The milliseconds until [`Limiter::spend`] would succeed; 0 if it would now.
    pub fn delay_ms(&mut self, callers: &[CallerId], category: Category, cost: u64, now_ns: u64) -> u64 {
        let spends = self.spends(callers, category, cost);
        self.table
            .check(&spends, now_ns)
            .err()
            .map_or(0, |denied| denied.delay_ms)
    }

    /// Adds `status` to the metrics if it comes from a limit that is counted elsewhere, such as a shard's budget.
    pub fn count_other_refusal(&mut self, status: &Status, kind: CallerKind) {
        if let Some(category) = limited_category(status).filter(|name| Category::named(name).is_none()) {
            self.count(&category, kind);
        }
    }

    /// The metrics since this limiter was created.
    #[must_use]
    pub fn counters(&self) -> LimitCounters {
        LimitCounters {
            rejections: self.rejections.clone(),
            evictions: self.table.evictions(),
        }
    }

    fn spends(
        &self,
        callers: &[CallerId],
        category: Category,
        cost: u64,
    ) -> Vec<((Category, CallerId), Rates, u64)> {
        let counts = callers
            .iter()
            .flat_map(|caller| self.settings.counts(category, caller));
        counts
            .map(|(counted, rates)| ((category, counted), self.scale.rates(rates), cost))
            .collect()
    }

    fn count(&mut self, category: &str, kind: CallerKind) {
        let mut all = self.rejections.iter_mut();
        match all.find(|counted| counted.category == category && counted.kind == kind) {
            Some(counted) => counted.count += 1,
            None => self.rejections.push(Rejections {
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
        // Two agents make 12 posts of 8 envelopes in a second.
        const ENVELOPES_PER_SECOND: u64 = 48;
        let mut limiter = Limiter::new(RateSettings::default(), Scale::default());
        let agents: Vec<_> = (0..20).map(agent_in_the_office).collect();
        for second in (0..3_600).step_by(10) {
            for agent in &agents {
                for category in [Category::Request, Category::Publish] {
                    let spent =
                        limiter.spend(agent, category, 10 * ENVELOPES_PER_SECOND, second * 1_000_000_000);
                    assert_eq!(spent, Ok(()), "at second {second}");
                }
            }
        }
    }

    #[test]
    fn one_agent_cannot_use_up_its_address_and_many_agents_cannot_exceed_it() {
        let mut limiter = Limiter::new(RateSettings::default(), Scale::default());
        let spend = |agent| {
            limiter
                .spend(&agent_in_the_office(agent), Category::Publish, 12_000, 0)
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
    fn the_scale_raises_a_limit_or_turns_it_off() {
        for (is_enabled, factor, admitted) in [(true, 1, 1), (true, 3, 3), (false, 1, 10)] {
            let mut limiter = Limiter::new(RateSettings::default(), Scale { is_enabled, factor });
            let spends = (0..10).map(|_| limiter.spend(&agent_in_the_office(0), Category::Upload, 120, 0));
            assert_eq!(spends.flatten().count(), admitted);
        }
    }

    /// How many of `callers` can each spend the whole default rate of one, after each other.
    fn admitted(overrides: &str, callers: impl Iterator<Item = String>) -> usize {
        let mut settings = RateSettings::default();
        settings.set_overrides(overrides).unwrap();
        let mut limiter = Limiter::new(settings, Scale::default());
        let spend = |caller: &String| {
            limiter
                .spend(&[caller.parse().unwrap()], Category::Upload, 120, 0)
                .is_ok()
        };
        callers.filter(spend).count()
    }

    #[test]
    fn the_networks_of_one_ipv6_site_get_twice_the_rates_of_one() {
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
    fn the_addresses_of_an_api_key_share_a_count_only_if_an_override_names_the_key() {
        let users = || (0..10).map(|host| format!("api_key:app@192.0.2.{host}"));
        assert_eq!(admitted("", users()), 10);
        assert_eq!(admitted("api_key:app upload=360/60", users()), 3);
    }
}
