//! Evicts readers (streams and responses being sent to a client) and unfinished transfers, to free memory for
//! a call (docs/decisions/0047-rate-limits-and-quotas.md).
//!
//! Network buffers hide a reader's progress, so for several seconds a slow reader looks like a stalled one. A
//! caller can evict its own readers after a short grace period. Other callers' readers get a much longer one,
//! unless their unread output fills more than half of their caller's quota.
//!
//! An upload's progress is visible, so any caller can evict a stalled upload after the short grace period.
//! However, an attacker can cheaply keep a transfer moving or keep reading a stream. If the pool is still
//! short, the caller that holds the most therefore loses a transfer or reader even though it has not stalled
//! (longest queue drop).

use std::{
    collections::BTreeMap,
    rc::{Rc, Weak},
};

use super::{Lease, LeaseHolder, LeasePool, PoolState, SMALL_CALLER_DIVISOR};

/// How long a client may go without progress before its stream, response or upload counts as *stalled*.
/// Shorter than the time for which a call waits for memory.
const STALLED_NS: u64 = 2_000_000_000;
/// How long a stream or response may go unread before any caller can evict it. This is long enough to send
/// the largest frame over a 70 kB/s link.
const STALLED_FOR_OTHERS_NS: u64 = 30_000_000_000;

/// How much of a stream's or response's buffered output an eviction frees.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum EvictionLevel {
    /// Frees the queued output, but may keep a partly sent message so that a status can still follow it.
    Queue,
    /// Frees all output, including a partly sent message.
    All,
}

/// A holder of pool memory that can be evicted: either a *reader* (a stream or response that a client is
/// reading) or a [`TransferLease`](super::TransferLease).
///
/// The methods are called while another request is running, so they must not perform I/O or wake any task.
pub trait Evictable {
    /// Returns the time since which the client has made no progress in reading the pending output or sending
    /// its upload, or `None` if nothing is waiting on the client.
    fn unread_since_ns(&self) -> Option<u64>;

    /// Returns the time at which this transfer started, or `None` for a stream or response.
    fn transfer_started_ns(&self) -> Option<u64> {
        None
    }

    /// Frees buffered data to the extent given by `eviction`, and shrinks the lease accordingly.
    fn evict(&self, eviction: EvictionLevel);
}

/// Returns whether a client that last made progress at `since_ns` counts as stalled. Both times are in
/// nanoseconds.
#[must_use]
pub const fn has_stalled(since_ns: u64, now_ns: u64) -> bool {
    has_elapsed(since_ns, STALLED_NS, now_ns)
}

const fn has_elapsed(since_ns: u64, duration_ns: u64, now_ns: u64) -> bool {
    now_ns.saturating_sub(since_ns) >= duration_ns
}

/// A candidate for eviction, with the size of its lease.
struct Victim {
    units: u64,
    output: Rc<dyn Evictable>,
}

/// A competing caller, with the readers and transfers that can be evicted from it even though they have not
/// stalled.
struct CompetingCaller {
    /// The units that the caller holds, minus those of the victims already chosen.
    held: u64,
    /// The caller's remaining eviction candidates, sorted with the largest last.
    victims: Vec<Victim>,
}

impl Lease {
    /// Allows other leases to evict `output`, whose memory this lease accounts for.
    pub fn set_evictable(&mut self, output: Weak<dyn Evictable>) {
        self.output = Some(output);
        self.resize(self.units);
    }

    /// Like [`Lease::try_resize`], but evicts as many readers and transfers as necessary to make the lease
    /// fit.
    ///
    /// Stalled ones are evicted first, longest stalled first, and the caller's own before other callers'.
    /// Next come those of the caller that holds the most. Nothing is evicted if all candidates together would
    /// not free enough. `max_level` limits how much is freed from each victim, and a guest can evict only
    /// from guests.
    #[must_use]
    pub fn try_resize_evicting(
        &mut self,
        units: u64,
        headroom: u64,
        max_level: EvictionLevel,
        now_ns: u64,
    ) -> bool {
        if self.try_resize(units, headroom) {
            return true;
        }
        let Some((pool, caller)) = &self.holder else {
            return false;
        };
        let needed = units.saturating_sub(self.units).saturating_add(headroom);
        let groups = pool.0.borrow().plan_eviction(caller, self.id, needed, now_ns);
        for group in &groups {
            for eviction in [EvictionLevel::Queue, EvictionLevel::All]
                .into_iter()
                .filter(|eviction| *eviction <= max_level)
            {
                for victim in group {
                    victim.output.evict(eviction);
                    if self.try_resize(units, headroom) {
                        return true;
                    }
                }
            }
        }
        false
    }
}

impl PoolState {
    /// Chooses the victims to evict so that lease `id` of `caller` can acquire `needed` more units. Returns
    /// the caller's own victims and those of other callers, each in eviction order. Both lists are empty if
    /// eviction cannot free enough.
    fn plan_eviction(&self, caller: &LeaseHolder, id: u64, needed: u64, now_ns: u64) -> [Vec<Victim>; 2] {
        let own = self.eviction_candidates(id, |holder| holder == caller);
        let (mut own, _) = split_stalled(own.map(|(_, victim)| victim).collect(), STALLED_NS, now_ns);
        own.sort_by_key(|victim| victim.output.unread_since_ns());
        let own_units = total_units(&own);
        if self.available_after_release(caller, own_units, 0) >= needed {
            return [own, Vec::new()];
        }
        // Evicting from other callers cannot help a caller that has reached its own quota, so return early
        // instead of sorting everyone's streams on each of its calls.
        let in_reach = if caller.is_guest {
            self.used_by_guests
        } else {
            self.used
        };
        if self.available_after_release(caller, own_units, in_reach - self.units_held_by(caller)) < needed {
            return Default::default();
        }
        let (mut others, mut competitors) = self.find_stalled_victims_and_competitors(caller, id, now_ns);
        let mut other_units = total_units(&others);
        // Stop adding victims as soon as they free enough. Eviction first drops the queued output of every
        // listed victim, and only then their partly sent frames, so a surplus victim would lose its queued
        // output needlessly.
        let wanted = self.units_held_by(caller).saturating_add(needed);
        while self.available_after_release(caller, own_units, other_units) < needed {
            let largest = competitors
                .iter_mut()
                .filter(|competitor| competitor.held > wanted && !competitor.victims.is_empty())
                .max_by_key(|competitor| competitor.held);
            let Some(victim) = largest.and_then(CompetingCaller::pop_largest_victim) else {
                return Default::default();
            };
            other_units += victim.units;
            others.push(victim);
        }
        [own, others]
    }

    /// Returns what lease `id` of `caller` could evict from other callers: the stalled victims, longest
    /// stalled first, and the remaining candidates grouped by caller.
    fn find_stalled_victims_and_competitors(
        &self,
        caller: &LeaseHolder,
        id: u64,
        now_ns: u64,
    ) -> (Vec<Victim>, Vec<CompetingCaller>) {
        let is_in_reach = |holder: &LeaseHolder| holder != caller && (holder.is_guest || !caller.is_guest);
        let mut by_holder: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for (holder, victim) in self.eviction_candidates(id, is_in_reach) {
            by_holder.entry(holder).or_default().push(victim);
        }
        let mut all_stalled = Vec::new();
        let mut competitors = Vec::new();
        for (holder, victims) in by_holder {
            let stall_timeout_ns = self.stall_timeout_ns(&victims, now_ns);
            let (mut stalled, moving) = split_stalled(victims, stall_timeout_ns, now_ns);
            competitors.push(self.build_competing_caller(
                self.units_held_by(holder) - total_units(&stalled),
                moving,
                now_ns,
            ));
            all_stalled.append(&mut stalled);
        }
        all_stalled.sort_by_key(|victim| victim.output.unread_since_ns());
        (all_stalled, competitors)
    }

    /// Returns every eviction candidate, stalled or not, whose holder matches `is_wanted`, excluding lease
    /// `id` itself.
    fn eviction_candidates(
        &self,
        id: u64,
        is_wanted: impl Fn(&LeaseHolder) -> bool,
    ) -> impl Iterator<Item = (&LeaseHolder, Victim)> {
        self.entries
            .iter()
            .filter(move |(other, entry)| **other != id && is_wanted(&entry.caller))
            .filter_map(|(_, entry)| {
                let output = entry.output.as_ref()?.upgrade()?;
                let units = entry.units;
                Some((&entry.caller, Victim { units, output }))
            })
    }

    /// Returns how long the streams and responses among one caller's `victims` may go unread before other
    /// callers can evict them. If the stalled ones hold more than half of the caller's quota, that caller is
    /// causing the shortage, so it gets the short grace period (`STALLED_NS`).
    fn stall_timeout_ns(&self, victims: &[Victim], now_ns: u64) -> u64 {
        let unread = victims.iter().filter(|Victim { output, .. }| {
            let since_ns = output.unread_since_ns();
            output.transfer_started_ns().is_none()
                && since_ns.is_some_and(|since_ns| has_stalled(since_ns, now_ns))
        });
        if unread.map(|victim| victim.units).sum::<u64>() > self.capacity / LeasePool::QUOTAS / 2 {
            STALLED_NS
        } else {
            STALLED_FOR_OTHERS_NS
        }
    }

    /// Builds the `CompetingCaller` for a caller that holds `held` units, keeping only the `victims` that may
    /// be evicted without having stalled.
    ///
    /// An upload or download qualifies once it is `STALLED_NS` old. A stream or response qualifies only if
    /// the caller holds a large share of the pool, because in a pool full of ordinary users, evicting those
    /// would only make the users take turns reconnecting.
    fn build_competing_caller(&self, held: u64, mut victims: Vec<Victim>, now_ns: u64) -> CompetingCaller {
        let average = self.used / self.by_caller.len().max(1) as u64;
        let is_large = held > self.capacity / SMALL_CALLER_DIVISOR && held >= average;
        victims.retain(|victim| {
            let started_ns = victim.output.transfer_started_ns();
            started_ns.map_or(is_large, |started_ns| has_elapsed(started_ns, STALLED_NS, now_ns))
        });
        victims.sort_by_key(|victim| victim.units);
        CompetingCaller { held, victims }
    }
}

impl CompetingCaller {
    /// Removes and returns this caller's largest victim. Evicting the largest first affects the fewest
    /// clients.
    fn pop_largest_victim(&mut self) -> Option<Victim> {
        let victim = self.victims.pop()?;
        self.held -= victim.units;
        Some(victim)
    }
}

/// Partitions `victims` into those that have stalled for too long and the rest. The threshold is
/// `stall_timeout_ns` for a stream or response, and `STALLED_NS` for an upload or download.
fn split_stalled(victims: Vec<Victim>, stall_timeout_ns: u64, now_ns: u64) -> (Vec<Victim>, Vec<Victim>) {
    victims.into_iter().partition(|Victim { output, .. }| {
        let stall_timeout_ns = output
            .transfer_started_ns()
            .map_or(stall_timeout_ns, |_| STALLED_NS);
        let since_ns = output.unread_since_ns();
        since_ns.is_some_and(|since_ns| has_elapsed(since_ns, stall_timeout_ns, now_ns))
    })
}

fn total_units(victims: &[Victim]) -> u64 {
    victims.iter().map(|victim| victim.units).sum()
}

#[cfg(test)]
mod tests {
    use std::cell::RefCell;

    use super::*;
    use crate::CallerId;

    const SECOND_NS: u64 = 1_000_000_000;
    /// The test pool's capacity, which gives each caller a quota of 1,000.
    const CAPACITY: u64 = 3_000;
    const HALF_SENT: u64 = 50;

    struct Reader {
        lease: RefCell<Lease>,
        since_s: Option<u64>,
    }

    impl Evictable for Reader {
        fn unread_since_ns(&self) -> Option<u64> {
            self.since_s.map(|seconds| seconds * SECOND_NS)
        }

        fn evict(&self, eviction: EvictionLevel) {
            let kept = if eviction == EvictionLevel::Queue {
                HALF_SENT
            } else {
                0
            };
            let mut lease = self.lease.borrow_mut();
            let kept = kept.min(lease.units());
            lease.resize(kept);
        }
    }

    /// Fills a pool with `readers`, each given as (caller, units, unread since), and then has caller "a"
    /// request `units` at `now_s`. Returns whether the request succeeded and how many units each reader has
    /// left. An entry whose caller name starts with "calls" represents running calls, which cannot be
    /// evicted.
    fn ask(readers: &[(&str, u64, Option<u64>)], units: u64, now_s: u64) -> (bool, Vec<u64>) {
        ask_at_most(EvictionLevel::All, readers, units, now_s)
    }

    fn ask_at_most(
        max_level: EvictionLevel,
        readers: &[(&str, u64, Option<u64>)],
        units: u64,
        now_s: u64,
    ) -> (bool, Vec<u64>) {
        let pool = LeasePool::new(CAPACITY);
        let lease = |name| pool.lease(Some(&CallerId::api_key(name)), 0);
        let readers = Vec::from_iter(readers.iter().map(|&(name, units, since_s)| {
            Rc::<Reader>::new_cyclic(|reader| {
                let mut lease = lease(name);
                lease.resize(units);
                if !name.starts_with("calls") {
                    lease.set_evictable(reader.clone());
                }
                let lease = RefCell::new(lease);
                Reader { lease, since_s }
            })
        }));
        let is_served = lease("a").try_resize_evicting(units, 0, max_level, now_s * SECOND_NS);
        let left = readers.iter().map(|reader| reader.lease.borrow().units());
        (is_served, left.collect())
    }

    #[test]
    fn a_caller_evicts_its_own_longest_stalled_readers_first_and_only_as_needed() {
        let readers = [("a", 300, Some(1)), ("a", 300, Some(0)), ("a", 300, Some(9))];
        assert_eq!(ask(&readers, 100, 10), (true, vec![300, 300, 300]));
        assert_eq!(ask(&readers, 350, 10), (true, vec![300, 50, 300]));
        assert_eq!(ask(&readers, 600, 10), (true, vec![50, 50, 300]));
        assert_eq!(ask(&readers, 650, 10), (true, vec![50, 0, 300]));
        assert_eq!(ask(&readers, 701, 10), (false, vec![300, 300, 300]));
    }

    #[test]
    fn a_caller_at_its_quota_does_not_evict_readers_of_other_callers() {
        let readers = [("a", 900, None), ("b", 900, Some(0))];
        assert_eq!(ask(&readers, 200, 100), (false, vec![900, 900]));
        let readers = [("a", 900, Some(0)), ("b", 900, Some(0))];
        assert_eq!(
            ask_at_most(EvictionLevel::Queue, &readers, 990, 100),
            (false, vec![50, 900])
        );
    }

    #[test]
    fn a_caller_at_its_quota_does_not_inspect_readers_of_other_callers() {
        struct Untouchable;

        impl Evictable for Untouchable {
            fn unread_since_ns(&self) -> Option<u64> {
                panic!("another caller's reader was looked at");
            }

            fn evict(&self, _: EvictionLevel) {
                panic!("another caller's reader was evicted");
            }
        }

        for (since_s, is_served) in [(None, false), (Some(0), true)] {
            let pool = LeasePool::new(CAPACITY);
            let lease = |name| pool.lease(Some(&CallerId::api_key(name)), 0);
            let output: Rc<dyn Evictable> = Rc::new(Untouchable);
            let mut other = lease("b");
            other.resize(900);
            other.set_evictable(Rc::downgrade(&output));
            let _own = Rc::<Reader>::new_cyclic(|reader| {
                let mut lease = lease("a");
                lease.resize(900);
                lease.set_evictable(reader.clone());
                let lease = RefCell::new(lease);
                Reader { lease, since_s }
            });
            assert_eq!(
                lease("a").try_resize_evicting(200, 0, EvictionLevel::All, 10 * SECOND_NS),
                is_served
            );
        }
    }

    #[test]
    fn a_full_pool_evicts_a_reader_of_another_caller_once_it_has_stalled_for_30_seconds() {
        let busy = [
            ("calls 1", 1_000, None),
            ("calls 2", 1_000, None),
            ("d", 500, None),
        ];
        let readers = [&[("slow", 500, Some(0))], &busy[..]].concat();
        assert_eq!(ask(&readers, 400, 29), (false, vec![500, 1_000, 1_000, 500]));
        assert_eq!(ask(&readers, 400, 30), (true, vec![50, 1_000, 1_000, 500]));
    }

    #[test]
    fn a_full_pool_evicts_the_requesters_readers_first_then_callers_with_large_backlogs() {
        let readers = [
            ("slow", 500, Some(0)),
            ("b", 1_000, Some(1)),
            ("a", 300, Some(2)),
            ("c", 1_000, None),
            ("d", 200, None),
        ];
        assert_eq!(ask(&readers, 200, 5), (true, vec![500, 1_000, 50, 1_000, 200]));
        assert_eq!(ask(&readers, 600, 5), (true, vec![500, 50, 0, 1_000, 200]));
    }

    #[test]
    fn a_full_pool_evicts_the_largest_stream_of_the_largest_caller_even_if_it_is_active() {
        let readers = [
            ("b", 950, None),
            ("c", 300, None),
            ("c", 700, None),
            ("d", 950, None),
            ("e", 100, None),
        ];
        assert_eq!(ask(&readers, 500, 0), (true, vec![950, 300, 50, 950, 100]));
        assert_eq!(ask(&readers, 1_000, 0), (false, vec![950, 300, 700, 950, 100]));
    }

    #[test]
    fn evictions_alternate_between_the_callers_that_use_the_most_memory() {
        let readers = [[("b", 250, None); 4], [("c", 240, None); 4]].concat();
        let readers = [&readers[..], &[("calls", 1_000, None), ("d", 40, None)]].concat();
        let (is_served, left) = ask(&readers, 380, 0);
        assert!(is_served);
        assert_eq!(
            [&left[..4], &left[4..8]].map(|units| units.iter().sum::<u64>()),
            [800, 770]
        );
    }

    #[test]
    fn eviction_spares_a_smaller_caller_while_a_larger_one_holds_memory_in_partly_sent_frames() {
        let mut readers = vec![("honest", 600, None)];
        readers.extend([("b", HALF_SENT, Some(0)); 20]);
        readers.extend([("calls 1", 1_000, None), ("calls 2", 300, None), ("d", 100, None)]);
        for (max_level, is_served) in [(EvictionLevel::Queue, false), (EvictionLevel::All, true)] {
            let (served, left) = ask_at_most(max_level, &readers, 200, 5);
            assert_eq!((served, left[0]), (is_served, 600));
        }
    }

    #[test]
    fn no_stream_is_evicted_when_the_pool_is_full_of_small_callers() {
        let names = Vec::from_iter((0..168).map(|number| format!("user {number}")));
        let readers = Vec::from_iter(names.iter().map(|name| (name.as_str(), 20, None)));
        assert_eq!(ask(&readers, 16, 0), (false, vec![20; 168]));
    }
}
