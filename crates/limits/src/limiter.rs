//! Counts what every caller spends in one process.

use conclave_grpc_web::Status;

use crate::{CallerId, CallerKind, Category, RateSettings, Rates, Scale, Table, limited_category};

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
    /// See [`Table::evictions`].
    pub evictions: u64,
}

/// The rate limits of one process.
#[derive(Debug)]
pub struct Limiter {
    settings: RateSettings,
    scale: Scale,
    table: Table<(Category, CallerId)>,
    rejections: Vec<Rejections>,
}

impl Limiter {
    /// Creates a limiter in which nothing has been spent.
    #[must_use]
    pub fn new(settings: RateSettings, scale: Scale) -> Self {
        let table = Table::new(settings.max_memory_mib as usize * ((1 << 20) / ENTRY_BYTES_MAX));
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
            self.count(category.name(), callers[denied.index].kind());
            denied.delay_ms
        })
    }

    /// Charges `cost` to all `callers`, even if they have no room.
    pub fn owe(&mut self, callers: &[CallerId], category: Category, cost: u64, now_ns: u64) {
        let spends = self.spends(callers, category, cost);
        self.table.owe(&spends, now_ns);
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
        let spend = |caller: &CallerId| {
            let rates = self.scale.rates(self.settings.rates(category, caller));
            ((category, caller.clone()), rates, cost)
        };
        callers.iter().map(spend).collect()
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
}
