//! Rate-limits registrations per caller. The token buckets are persisted, because an idle Registry is evicted
//! from memory.
//!
//! Only a successful registration writes a row, so there are never more rows than agents.

use crate::{Registry, failure::Failure};
use conclave_limits::{Rates, TokenBucket, rate_limited};
use conclave_sql::Sql;

/// The category reported in the status of a rate-limited registration.
const CATEGORY: &str = "register";

/// A caller's token buckets, as stored in the `earned` column. For each rate, it holds the time at which the
/// bucket is full again, as 8 big-endian bytes of nanoseconds.
pub(crate) struct EncodedTokenBuckets(Vec<u8>);

impl<S: Sql> Registry<S> {
    /// Checks the caller's registration rate limit, failing if it is exceeded. Returns the bucket state to
    /// store if the registration succeeds, or `None` if no limit applies.
    pub(crate) fn check_rate_limit(
        &self,
        caller: &str,
        now_ns: u64,
    ) -> Result<Option<EncodedTokenBuckets>, Failure> {
        let rates = self.configuration.rate;
        if caller.is_empty() || rates == Rates::UNLIMITED {
            return Ok(None);
        }
        let rows = self.sql.query(
            "SELECT earned FROM registration_rate WHERE caller = ?",
            &[caller.into()],
        )?;
        let stored = rows
            .first()
            .map(|row| row.blob(0))
            .transpose()?
            .unwrap_or_default();
        let mut charged = Vec::new();
        let mut wait_ns = 0;
        for (index, rate) in rates.iter().enumerate() {
            let full_at = stored.get(index * 8..).and_then(<[u8]>::first_chunk);
            let mut bucket = TokenBucket::new(full_at.map_or(0, |bytes| u64::from_be_bytes(*bytes)));
            wait_ns = rate.wait_ns(bucket, 1, now_ns).max(wait_ns);
            bucket.take(rate.refill_ns(1), now_ns);
            charged.extend(bucket.full_at().to_be_bytes());
        }
        if wait_ns > 0 {
            return Err(Failure(rate_limited(CATEGORY, wait_ns.div_ceil(1_000_000))));
        }
        Ok(Some(EncodedTokenBuckets(charged)))
    }

    pub(crate) fn erase_token_buckets(&self, caller: &str) -> Result<(), Failure> {
        Ok(self
            .sql
            .execute("DELETE FROM registration_rate WHERE caller = ?", &[caller.into()])?)
    }

    pub(crate) fn store_token_buckets(
        &self,
        caller: &str,
        charge: &EncodedTokenBuckets,
    ) -> Result<(), Failure> {
        Ok(self.sql.execute(
            "INSERT INTO registration_rate (caller, earned) VALUES (?, ?) ON CONFLICT DO UPDATE SET earned = excluded.earned",
            &[caller.into(), charge.0.as_slice().into()],
        )?)
    }
}
