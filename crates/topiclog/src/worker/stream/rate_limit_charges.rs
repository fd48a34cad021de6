//! Charges a stream's caller for rent, updates and catch-up reads (RATE-030 to RATE-034), and for live
//! delivery (docs/decisions/0047-rate-limits-and-quotas.md). *Rent* is the rate-limit category `stream_rent`:
//! a charge for each minute that the stream is open.

use std::task::Context;

use conclave_envelope::request::TopicPosition;
use conclave_grpc_web::Status;
use conclave_limits::{RateLimitCategory, TransferKind, rate_limited};

use super::{
    state_machine::Session,
    timer::{Timer, start_timer},
};
use crate::{platform::Platform, worker::callers::CallerMeter};

/// The period covered by one payment of rent (the recurring charge for an open stream), in milliseconds.
const RENT_PERIOD_MS: u32 = 60_000;
const TOPICS_PER_RENT_UNIT: usize = 1_000;
/// The maximum debt that a caller can run up on the rate limit for skipped envelopes, expressed as the
/// milliseconds needed to repay it. The debt is capped because someone else may have sent the envelopes, and
/// one publish is charged once for every stream that it reaches.
const SKIPPED_OVERDRAFT_MS_MAX: u64 = 4_000;

/// The rate-limit accounting of one stream. The default value charges nothing.
#[derive(Debug, Default)]
pub(crate) struct StreamRateLimitCharges {
    meter: CallerMeter,
    /// The units of rent (the per-minute charge for an open stream) already paid in the current period.
    paid: usize,
    /// The delay before the next catch-up read is attempted, in milliseconds. Set while catch-up is waiting
    /// for the rate limit, for memory, or for other streams' reads.
    pub(super) read_delay_ms: Option<u32>,
}

impl StreamRateLimitCharges {
    /// Checks that the caller may subscribe to a new stream's initial `topics`, and pays the first period's
    /// rent (the per-minute charge for an open stream).
    pub(crate) fn open(meter: CallerMeter, topics: &[TopicPosition]) -> Result<Self, Status> {
        let mut charges = Self {
            meter,
            ..Self::default()
        };
        charges.check_new_topics(topics)?;
        charges.pay_per_minute_fee(topics.len())?;
        Ok(charges)
    }

    /// Pays the stream's rent (the per-minute charge for staying open) for the next period. An error ends the
    /// stream.
    fn pay_next_period(&mut self, topic_count: usize) -> Result<(), Status> {
        self.paid = 0;
        self.pay_per_minute_fee(topic_count)
    }

    /// Checks and pays for an update that adds the `new` topics and leaves the stream with `topic_count` in
    /// total. An error ends the stream.
    pub(super) fn pay_update(&mut self, new: &[TopicPosition], topic_count: usize) -> Result<(), Status> {
        self.check_new_topics(new)?;
        self.pay_per_minute_fee(topic_count)?;
        // If this is rate limited, report a delay long enough for two requests, because the client must
        // reopen the stream and then resend the update.
        self.meter
            .spend_with_retry_cost(RateLimitCategory::Request, usize::from(!new.is_empty()), 2)
    }

    /// Pays for one catch-up read. If the caller is rate limited, sets `read_delay_ms` and returns `false`
    /// instead.
    pub(super) fn pay_read(&mut self) -> bool {
        let delay_ms = [
            RateLimitCategory::Transfer(TransferKind::Read),
            RateLimitCategory::Request,
        ]
        .into_iter()
        .find_map(|category| self.meter.try_spend(category, 1).err());
        self.read_delay_ms = delay_ms.map(|delay_ms| u32::try_from(delay_ms).unwrap_or(u32::MAX));
        delay_ms.is_none()
    }

    /// Pays for the `bytes` that a catch-up read returned.
    pub(super) fn pay_page(&self, bytes: usize) {
        self.meter.overdraw(TransferKind::Read, bytes / 1_024);
    }

    /// Pays for the live delivery of a new envelope of size `bytes`. Once the live limit is exhausted, the
    /// envelope is charged to the read limit instead, since delivering it saves a read.
    ///
    /// Returns `false` if both limits are exhausted, in which case the topic must catch up by reading. A
    /// flooded topic therefore stays behind, which leaves the live limit for the caller's other topics.
    pub(super) fn pay_delivery(&self, bytes: usize) -> bool {
        self.try_pay_transfer(TransferKind::Live, bytes) || self.try_pay_transfer(TransferKind::Read, bytes)
    }

    /// Charges `bytes` to the rate limit for `flow` if the limit allows it, and returns whether it did.
    pub(super) fn try_pay_transfer(&self, flow: TransferKind, bytes: usize) -> bool {
        let paid = self
            .meter
            .try_spend(RateLimitCategory::Transfer(flow), bytes.div_ceil(1_024));
        paid.is_ok()
    }

    /// Charges the caller's rate limit for `bytes` of new envelopes that a shard pushed but the stream
    /// skipped. An error ends the stream, because [muting](super::lagging_topic_muting) would stop the pushes
    /// for only one topic of one stream at a time.
    pub(super) fn pay_skipped_bytes(&self, bytes: usize) -> Result<(), Status> {
        let category = RateLimitCategory::Transfer(TransferKind::Skipped);
        let kib = bytes.div_ceil(1_024);
        self.meter.spend(category, kib).inspect_err(|_| {
            if self.meter.delay_ms(category, 1) < SKIPPED_OVERDRAFT_MS_MAX {
                self.meter.overdraw(TransferKind::Skipped, kib);
            }
        })
    }

    /// Checks that the caller may subscribe to the `new` topics. New topics are rejected while the rate limit
    /// for skipped envelopes is exhausted, because the caller could otherwise reopen every stream that was
    /// ended for exceeding that limit.
    fn check_new_topics(&self, new: &[TopicPosition]) -> Result<(), Status> {
        self.meter
            .check_may_read(new.iter().map(|position| &position.topic))?;
        let category = RateLimitCategory::Transfer(TransferKind::Skipped);
        match self.meter.delay_ms(category, usize::from(!new.is_empty())) {
            0 => Ok(()),
            delay_ms => Err(rate_limited(category.name(), delay_ms)),
        }
    }

    fn pay_per_minute_fee(&mut self, topic_count: usize) -> Result<(), Status> {
        let rent = 1 + topic_count.div_ceil(TOPICS_PER_RENT_UNIT);
        self.meter.spend_with_retry_cost(
            RateLimitCategory::StreamRent,
            rent.saturating_sub(self.paid),
            rent,
        )?;
        self.paid = self.paid.max(rent);
        Ok(())
    }
}

/// The timers for a stream's next rent payment (its per-minute charge) and for a delayed catch-up read.
#[derive(Default)]
pub(super) struct RateLimitTimers {
    rent: Option<Timer>,
    read: Option<Timer>,
}

impl RateLimitTimers {
    /// Polls both timers: pays the stream's per-minute rent when it is due, and resumes catch-up once the
    /// read delay has elapsed. An error ends the stream.
    pub(super) fn poll(
        &mut self,
        session: &mut Session,
        platform: &impl Platform,
        context: &mut Context<'_>,
    ) -> Result<(), Status> {
        let mut has_passed = |timer: &mut Option<Timer>, milliseconds| {
            timer.get_or_insert_with(|| start_timer(platform, milliseconds));
            timer
                .take_if(|timer| timer.as_mut().poll(context).is_ready())
                .is_some()
        };
        while session.charges.meter.has_payer() && has_passed(&mut self.rent, RENT_PERIOD_MS) {
            session.charges.pay_next_period(session.registrations.count())?;
        }
        while let Some(delay_ms) = session.charges.read_delay_ms
            && has_passed(&mut self.read, delay_ms)
        {
            session.charges.read_delay_ms = None;
            session.resume_reads(platform.now_ns())?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::{cell::RefCell, rc::Rc};

    use conclave_limits::{Caller, CallerId};

    use super::*;
    use crate::{Configuration, worker::callers::CallerState};

    #[test]
    fn a_page_beyond_the_transfer_limit_delays_the_next_read() {
        let mut configuration = Configuration::default();
        configuration.rates.set("TRANSFER", "60/60").expect("valid rates");
        let callers = Rc::new(RefCell::new(CallerState::new(&configuration)));
        let caller = Caller::with_account(CallerId::api_key("app"), None);
        let mut charges =
            StreamRateLimitCharges::open(CallerMeter::new(&callers, &caller, || 0), &[]).expect("opens");
        assert!(charges.pay_read());
        charges.pay_page(100 << 10);
        assert_eq!((charges.pay_read(), charges.read_delay_ms), (false, Some(42_000)));
    }

    #[test]
    fn a_flood_of_undelivered_data_briefly_throttles_the_subscriber_but_not_other_addresses() {
        let callers = Rc::new(RefCell::new(CallerState::new(&Configuration::default())));
        let meter = |address: &str| {
            let caller = Caller::anonymous(CallerId::address(address.parse().expect("an address")));
            CallerMeter::new(&callers, &caller, || 0)
        };
        let charges = StreamRateLimitCharges::open(meter("2001:db8:1:1::1"), &[]).expect("opens");
        let ended = (0..1_000).filter(|_| charges.pay_skipped_bytes(4 << 20).is_err());
        assert!(ended.count() > 900);
        let wait_ms =
            |address| meter(address).delay_ms(RateLimitCategory::Transfer(TransferKind::Skipped), 1);
        assert!((SKIPPED_OVERDRAFT_MS_MAX..5_000).contains(&wait_ms("2001:db8:1:1::1")));
        assert_eq!(wait_ms("2001:db8:1:2::1"), 0);
    }
}
