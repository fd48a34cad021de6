//! Evicts stalled readers and unfinished transfers, to make room for a call (docs/decisions/0047-who-pays.md).
//!
//! Network buffers hide a reader's progress, so for some seconds a slow reader looks like a stalled one. A caller's own
//! readers get little patience. Those of other callers get much more, unless they fill half of their caller's quota.
//!
//! An upload's progress is visible, so a stalled one gets little patience from anybody. But it is cheap to keep a
//! transfer moving. So if the pool is still short, the caller that holds most loses one (longest queue drop).

use std::{
    cmp::Reverse,
    collections::BTreeMap,
    rc::{Rc, Weak},
};

use super::{Holder, Lease, Pool, State};

/// A reader that has taken nothing for this long is *stalled*. It is shorter than the time that a call waits for room.
const STALLED_NS: u64 = 2_000_000_000;
/// After this long, any caller may evict it. In this time, a link of 70 kB a second carries the largest frame.
const STALLED_FOR_OTHERS_NS: u64 = 30_000_000_000;

/// How much of a reader's output is freed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Eviction {
    /// A message that is half sent may stay, so that a status can follow it.
    Queue,
    /// Nothing stays.
    All,
}

/// Output that waits for a client to read it, or a [`Transfer`](super::Transfer).
///
/// Its methods run during another request, so they must do no I/O and wake no task.
pub trait Evictable {
    /// Since when the client has taken none of the waiting output, or has not moved its upload. `None` if nothing waits.
    fn unread_since_ns(&self) -> Option<u64>;

    /// When this transfer began. `None` for a reader.
    fn transfer_begun_ns(&self) -> Option<u64> {
        None
    }

    /// Frees the output, and shrinks its lease.
    fn evict(&self, eviction: Eviction);
}

/// Why something may be evicted. The least goes first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Reason {
    Stalled {
        since_ns: u64,
    },
    /// A transfer of a caller that holds more than the one that needs room would.
    HoldsMore(Reverse<u64>),
}

struct Victim {
    reason: Reason,
    units: u64,
    output: Rc<dyn Evictable>,
}

impl Lease {
    /// Lets other leases evict `output`, whose memory this lease counts.
    pub fn set_evictable(&mut self, output: Weak<dyn Evictable>) {
        self.output = Some(output);
        self.resize(self.units);
    }

    /// As [`Lease::try_resize`], but first evicts as many readers and transfers as it needs: its caller's own before
    /// those of others, and the longest stalled first. It evicts none if all their memory is not enough, and takes at
    /// `most` this much from each. A guest evicts only guests.
    #[must_use]
    pub fn try_resize_evicting(&mut self, units: u64, spare: u64, most: Eviction, now_ns: u64) -> bool {
        if self.try_resize(units, spare) {
            return true;
        }
        let Some((pool, caller)) = &self.holder else {
            return false;
        };
        let needed = units.saturating_sub(self.units).saturating_add(spare);
        let groups = pool.0.borrow().plan_eviction(caller, self.id, needed, now_ns);
        for group in &groups {
            for eviction in [Eviction::Queue, Eviction::All]
                .into_iter()
                .filter(|eviction| *eviction <= most)
            {
                for victim in group {
                    victim.output.evict(eviction);
                    if self.try_resize(units, spare) {
                        return true;
                    }
                }
            }
        }
        false
    }
}

impl State {
    /// What the lease `id` of `caller` may evict: the caller's own, and that of others.
    fn plan_eviction(&self, caller: &Holder, id: u64, needed: u64, now_ns: u64) -> [Vec<Victim>; 2] {
        let has_lasted = |since_ns: u64, duration_ns| now_ns.saturating_sub(since_ns) >= duration_ns;
        let wanted = self.held_by(caller).saturating_add(needed);
        let (mut own, mut others) = (Vec::new(), Vec::new());
        let mut readers: BTreeMap<&Holder, Vec<Victim>> = BTreeMap::new();
        for (_, entry) in self.entries.iter().filter(|(other, _)| **other != id) {
            let may_evict = entry.caller.is_guest || !caller.is_guest;
            let Some(output) = entry
                .output
                .as_ref()
                .filter(|_| may_evict)
                .and_then(Weak::upgrade)
            else {
                continue;
            };
            let (begun_ns, held) = (output.transfer_begun_ns(), self.held_by(&entry.caller));
            let reason = match (output.unread_since_ns(), begun_ns) {
                (Some(since_ns), _) if has_lasted(since_ns, STALLED_NS) => Reason::Stalled { since_ns },
                (_, Some(begun_ns)) if has_lasted(begun_ns, STALLED_NS) && held > wanted => {
                    Reason::HoldsMore(Reverse(held))
                }
                _ => continue,
            };
            let group = match begun_ns {
                _ if entry.caller == *caller => &mut own,
                Some(_) => &mut others,
                None => readers.entry(&entry.caller).or_default(),
            };
            group.push(Victim {
                reason,
                units: entry.units,
                output,
            });
        }
        for mut stalled in readers.into_values() {
            // A caller that leaves more than half of its quota unread is the cause of the shortage, and gets no patience.
            if units_of(&stalled) <= self.capacity / Pool::QUOTAS / 2 {
                stalled.retain(|reader| {
                    matches!(reader.reason, Reason::Stalled { since_ns } if has_lasted(since_ns, STALLED_FOR_OTHERS_NS))
                });
            }
            others.append(&mut stalled);
        }
        if self.room_after(caller, units_of(&own), 0) >= needed {
            others.clear();
        } else if self.room_after(caller, units_of(&own), units_of(&others)) < needed {
            return Default::default();
        }
        [own, others].map(|mut group| {
            group.sort_by_key(|victim| victim.reason);
            group
        })
    }
}

fn units_of(victims: &[Victim]) -> u64 {
    victims.iter().map(|victim| victim.units).sum()
}

#[cfg(test)]
mod tests {
    use std::cell::RefCell;

    use super::*;
    use crate::CallerId;

    const SECOND_NS: u64 = 1_000_000_000;
    /// Each caller's quota is 1,000.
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

        fn evict(&self, eviction: Eviction) {
            let kept = if eviction == Eviction::Queue { HALF_SENT } else { 0 };
            self.lease.borrow_mut().resize(kept);
        }
    }

    /// Gives a pool its `readers`, each as (caller, units, unread since). Then the caller "a" asks for `units` at
    /// `now_s`. Returns whether it got them, and what each reader has left.
    fn ask(readers: &[(&str, u64, Option<u64>)], units: u64, now_s: u64) -> (bool, Vec<u64>) {
        ask_at_most(Eviction::All, readers, units, now_s)
    }

    fn ask_at_most(
        most: Eviction,
        readers: &[(&str, u64, Option<u64>)],
        units: u64,
        now_s: u64,
    ) -> (bool, Vec<u64>) {
        let pool = Pool::new(CAPACITY);
        let lease = |name| pool.lease(Some(&CallerId::api_key(name)), 0);
        let readers = Vec::from_iter(readers.iter().map(|&(name, units, since_s)| {
            Rc::<Reader>::new_cyclic(|reader| {
                let mut lease = lease(name);
                lease.resize(units);
                lease.set_evictable(reader.clone());
                let lease = RefCell::new(lease);
                Reader { lease, since_s }
            })
        }));
        let is_served = lease("a").try_resize_evicting(units, 0, most, now_s * SECOND_NS);
        let left = readers.iter().map(|reader| reader.lease.borrow().units());
        (is_served, left.collect())
    }

    #[test]
    fn a_call_evicts_the_longest_stalled_readers_of_its_caller_and_no_more_than_it_needs() {
        let readers = [("a", 300, Some(1)), ("a", 300, Some(0)), ("a", 300, Some(9))];
        assert_eq!(ask(&readers, 100, 10), (true, vec![300, 300, 300]));
        assert_eq!(ask(&readers, 350, 10), (true, vec![300, 50, 300]));
        assert_eq!(ask(&readers, 600, 10), (true, vec![50, 50, 300]));
        assert_eq!(ask(&readers, 650, 10), (true, vec![50, 0, 300]));
        assert_eq!(ask(&readers, 701, 10), (false, vec![300, 300, 300]));
    }

    #[test]
    fn a_caller_at_its_own_quota_evicts_nobody_else() {
        let readers = [("a", 900, None), ("b", 900, Some(0))];
        assert_eq!(ask(&readers, 200, 100), (false, vec![900, 900]));
        let readers = [("a", 900, Some(0)), ("b", 900, Some(0))];
        assert_eq!(
            ask_at_most(Eviction::Queue, &readers, 990, 100),
            (false, vec![50, 900])
        );
    }

    #[test]
    fn in_a_full_pool_a_slow_reader_of_another_caller_stays_and_a_stopped_one_goes() {
        let busy = [("b", 1_000, None), ("c", 1_000, None), ("d", 500, None)];
        let readers = [&[("slow", 500, Some(0))], &busy[..]].concat();
        assert_eq!(ask(&readers, 400, 29), (false, vec![500, 1_000, 1_000, 500]));
        assert_eq!(ask(&readers, 400, 30), (true, vec![50, 1_000, 1_000, 500]));
    }

    #[test]
    fn in_a_full_pool_the_caller_pays_first_and_then_those_that_leave_most_of_a_quota_unread() {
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
}
