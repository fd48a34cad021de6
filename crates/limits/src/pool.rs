//! A non-blocking counting semaphore with a per-caller quota, for resources such as bytes of memory or
//! connections to a server. Its permits are [`Lease`]s, which expire unless they are renewed.
//!
//! One caller can hold at most a third of a [`LeasePool`]. An additional reserve serves callers that use very
//! little, so small calls still succeed while a few callers hold everything else. All
//! [guests](crate::Caller::is_guest) together can hold at most half, and never use the reserve.

mod eviction;
mod transfer_lease;

use std::{
    cell::RefCell,
    collections::BTreeMap,
    rc::{Rc, Weak},
};

use crate::CallerId;
pub use eviction::{Evictable, EvictionLevel, has_stalled};
pub use transfer_lease::TransferLease;

/// The divisor that gives the size of a pool's reserve from its capacity. The reserve is extra capacity for
/// callers that hold very little.
const RESERVE_DIVISOR: u64 = 8;
/// The divisor that gives, from a pool's capacity, the most that a caller can hold and still use the pool's
/// reserve.
const SMALL_CALLER_DIVISOR: u64 = 128;
/// The minimum interval between checks for abandoned leases. A lease that is not resized between two checks
/// is released, because the runtime can cancel a request without running its destructors, which would
/// otherwise leak the lease.
const CHECK_INTERVAL_NS: u64 = 120_000_000_000;

/// A non-blocking semaphore from which callers lease units of a resource, subject to a per-caller quota.
/// Clones share the same units.
#[derive(Clone, Debug)]
pub struct LeasePool(Rc<RefCell<PoolState>>);

#[derive(Debug, Default)]
struct PoolState {
    capacity: u64,
    used: u64,
    /// The part of `used` that guests hold.
    used_by_guests: u64,
    by_caller: BTreeMap<LeaseHolder, u64>,
    entries: BTreeMap<u64, LeaseEntry>,
    last_id: u64,
    checked_ns: u64,
}

/// The key under which a caller's leases are totalled. Includes `is_guest` so that a guest never shares a
/// quota with a caller that has a credential, even if both are identified only by the same address.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct LeaseHolder {
    id: CallerId,
    is_guest: bool,
}

#[derive(Debug)]
struct LeaseEntry {
    caller: LeaseHolder,
    units: u64,
    is_renewed: bool,
    output: Option<Weak<dyn Evictable>>,
}

impl LeasePool {
    /// The number of callers that can hold their full quota at the same time. Each quota is the pool's
    /// capacity divided by this.
    pub const QUOTAS: u64 = 3;

    /// Creates a pool of `capacity` units, plus a reserve of an eighth of that.
    #[must_use]
    pub fn new(capacity: u64) -> Self {
        Self(Rc::new(RefCell::new(PoolState {
            capacity,
            ..PoolState::default()
        })))
    }

    /// Creates an empty lease for `caller`. If `caller` is `None`, the lease is unlimited and does not count
    /// against the pool.
    #[must_use]
    pub fn lease(&self, caller: Option<&CallerId>, now_ns: u64) -> Lease {
        self.start_lease(caller, false, now_ns)
    }

    /// Like [`LeasePool::lease`], but draws from the half of the pool that all guests share.
    #[must_use]
    pub fn guest_lease(&self, caller: Option<&CallerId>, now_ns: u64) -> Lease {
        self.start_lease(caller, true, now_ns)
    }

    fn start_lease(&self, caller: Option<&CallerId>, is_guest: bool, now_ns: u64) -> Lease {
        let mut state = self.0.borrow_mut();
        state.release_abandoned(now_ns);
        state.last_id += 1;
        Lease {
            holder: caller
                .cloned()
                .map(|id| (self.clone(), LeaseHolder { id, is_guest })),
            id: state.last_id,
            units: 0,
            output: None,
        }
    }

    /// Returns the number of units that the pool was created with.
    #[must_use]
    pub fn capacity(&self) -> u64 {
        self.0.borrow().capacity
    }

    /// Returns the number of units currently leased.
    #[must_use]
    pub fn used_units(&self) -> u64 {
        self.0.borrow().used
    }
}

impl PoolState {
    /// Returns how many more units `caller` could acquire if it released `own_units` and other callers
    /// released `other_units`. If `caller` is a guest, `other_units` must be held by guests.
    fn available_after_release(&self, caller: &LeaseHolder, own_units: u64, other_units: u64) -> u64 {
        let held = self.units_held_by(caller) - own_units;
        let used = self.used - own_units - other_units;
        let free = |all: u64| match caller.is_guest {
            false => all.saturating_sub(used),
            true => (all / 2)
                .saturating_sub(self.used_by_guests - own_units - other_units)
                .min(self.capacity.saturating_sub(used)),
        };
        let within = |own: u64, all: u64| own.saturating_sub(held).min(free(all));
        let with_reserve = self.capacity.saturating_add(self.capacity / RESERVE_DIVISOR);
        within(self.capacity / LeasePool::QUOTAS, self.capacity)
            .max(within(self.capacity / SMALL_CALLER_DIVISOR, with_reserve))
    }

    fn units_held_by(&self, caller: &LeaseHolder) -> u64 {
        self.by_caller.get(caller).copied().unwrap_or(0)
    }

    fn release(&mut self, id: u64) {
        let Some(entry) = self.entries.remove(&id) else {
            return;
        };
        self.used -= entry.units;
        if entry.caller.is_guest {
            self.used_by_guests -= entry.units;
        }
        match self.by_caller.get_mut(&entry.caller) {
            Some(held) if *held > entry.units => *held -= entry.units,
            _ => drop(self.by_caller.remove(&entry.caller)),
        }
    }

    fn release_abandoned(&mut self, now_ns: u64) {
        if now_ns.abs_diff(self.checked_ns) < CHECK_INTERVAL_NS {
            return;
        }
        self.checked_ns = now_ns;
        let mut abandoned = Vec::new();
        for (id, entry) in &mut self.entries {
            if !std::mem::take(&mut entry.is_renewed) {
                abandoned.push(*id);
            }
        }
        abandoned.into_iter().for_each(|id| self.release(id));
    }
}

/// A number of units that one caller holds from a pool, released on drop. The lease may expire unless it is
/// resized at least every two minutes.
#[derive(Debug, Default)]
pub struct Lease {
    holder: Option<(LeasePool, LeaseHolder)>,
    id: u64,
    units: u64,
    output: Option<Weak<dyn Evictable>>,
}

impl Lease {
    /// Returns the number of units in this lease.
    #[must_use]
    pub const fn units(&self) -> u64 {
        self.units
    }

    /// Returns how many more units the lease's caller can currently acquire.
    #[must_use]
    pub fn available_units(&self) -> u64 {
        self.holder.as_ref().map_or(u64::MAX, |(pool, caller)| {
            pool.0.borrow().available_after_release(caller, 0, 0)
        })
    }

    /// Tries to resize the lease to `units`, and returns whether it succeeded. Shrinking always succeeds.
    /// Growing succeeds only if the caller could still acquire `headroom` more units afterwards; otherwise
    /// nothing changes.
    #[must_use]
    pub fn try_resize(&mut self, units: u64, headroom: u64) -> bool {
        let fits =
            units <= self.units || (units - self.units).saturating_add(headroom) <= self.available_units();
        if fits {
            self.resize(units);
        }
        fits
    }

    /// Resizes the lease to `units` without checking any limit, to account for a resource that is already in
    /// use.
    pub fn resize(&mut self, units: u64) {
        self.units = units;
        let Some((pool, caller)) = &self.holder else {
            return;
        };
        let mut state = pool.0.borrow_mut();
        state.release(self.id);
        if units > 0 {
            state.used += units;
            if caller.is_guest {
                state.used_by_guests += units;
            }
            *state.by_caller.entry(caller.clone()).or_default() += units;
            state.entries.insert(
                self.id,
                LeaseEntry {
                    caller: caller.clone(),
                    units,
                    is_renewed: true,
                    output: self.output.clone(),
                },
            );
        }
    }
}

impl Drop for Lease {
    fn drop(&mut self) {
        self.resize(0);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn acquire(pool: &LeasePool, name: &str, units: u64) -> Option<Lease> {
        let mut lease = pool.lease(Some(&CallerId::api_key(name)), 0);
        lease.try_resize(units, 0).then_some(lease)
    }

    #[test]
    fn a_caller_is_limited_to_a_third_of_the_pool_across_all_its_leases() {
        let pool = LeasePool::new(3_000);
        let leases: Vec<_> = std::iter::from_fn(|| acquire(&pool, "greedy", 10)).collect();
        assert_eq!(pool.used_units(), 1_000);
        assert!(acquire(&pool, "other", 1_000).is_some());
        drop(leases);
        assert_eq!(pool.used_units(), 0);
        assert!(pool.0.borrow().by_caller.is_empty());
    }

    #[test]
    fn a_full_pool_grants_small_leases_until_its_reserve_is_exhausted() {
        let pool = LeasePool::new(3_840);
        let _large = ["a", "b", "c"].map(|name| acquire(&pool, name, 1_280).expect("a quota"));
        assert!(acquire(&pool, "a", 1).is_none() && acquire(&pool, "d", 31).is_none());
        let small: Vec<_> = (0..100)
            .filter_map(|n| acquire(&pool, &n.to_string(), 30))
            .collect();
        assert_eq!(small.len(), 16);
    }

    #[test]
    fn guest_leases_always_leave_a_full_quota_and_the_reserve_for_other_callers() {
        let pool = LeasePool::new(3_840);
        let fill = || {
            let guests = (0..200).map(|n| {
                let mut lease = pool.guest_lease(Some(&CallerId::api_key(&n.to_string())), 0);
                lease.resize(lease.available_units());
                lease
            });
            guests.collect::<Vec<_>>()
        };
        let guests = fill();
        assert_eq!(pool.used_units(), (3_840 + 480) / 2);
        assert!(acquire(&pool, "0", 1_280).is_some());
        drop(guests);
        let _large = ["a", "b", "c"].map(|name| acquire(&pool, name, 1_280).expect("a quota"));
        assert!(fill().iter().all(|guest| guest.units() == 0));
    }

    #[test]
    fn try_resize_requires_spare_units_to_grow_but_not_to_shrink() {
        let mut lease = acquire(&LeasePool::new(300), "a", 50).expect("room");
        assert!(!lease.try_resize(60, 41) && lease.try_resize(60, 40));
        assert!(lease.try_resize(10, u64::MAX));
        assert_eq!(lease.available_units(), 90);
    }

    #[test]
    fn a_lease_expires_unless_it_is_renewed() {
        let pool = LeasePool::new(300);
        let abandoned = acquire(&pool, "a", 50);
        let mut renewed = acquire(&pool, "a", 7).expect("room");
        for check in 1..=2 {
            assert_eq!(pool.used_units(), 57);
            renewed.resize(7);
            drop(pool.lease(None, check * CHECK_INTERVAL_NS));
        }
        assert_eq!(pool.used_units(), 7);
        drop(abandoned);
        assert_eq!(pool.used_units(), 7);
    }
}
