//! A non-blocking counting semaphore with per-client quotas, used to limit connections, calls and upload
//! bytes.
//!
//! A client can acquire more units only while it holds fewer than are still free. A greedy client therefore
//! stops at about half of what was available, however small the resource is.

use std::{
    collections::HashMap,
    net::Ipv6Addr,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use crate::address::ClientKey;

/// How many per-client quotas all the clients in one IPv6 /48 network share between them.
pub(crate) const QUOTAS_PER_SITE: u32 = 2;

/// An entity that usage is charged to: a client, or the IPv6 /48 network that contains it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum QuotaOwner {
    Client(ClientKey),
    Site(Ipv6Addr),
}

/// Returns the holders that a client's usage is charged to, each with its limit as a multiple of the
/// per-client quota.
fn quota_owners(client: Option<ClientKey>) -> impl Iterator<Item = (QuotaOwner, usize)> {
    let site = client
        .and_then(ClientKey::site_network)
        .map(|site| (QuotaOwner::Site(site), QUOTAS_PER_SITE as usize));
    client
        .map(|client| (QuotaOwner::Client(client), 1))
        .into_iter()
        .chain(site)
}

/// A shared pool of one resource, with a total limit and a per-client quota.
#[derive(Clone, Debug)]
pub(crate) struct QuotaPool(Arc<Mutex<PoolCounts>>);

#[derive(Debug)]
struct PoolCounts {
    free: usize,
    client_max: usize,
    /// The units in use by each holder. Holders that use none have no entry.
    used: HashMap<QuotaOwner, usize>,
}

impl QuotaPool {
    pub(crate) fn new(total: usize, client_max: usize) -> QuotaPool {
        QuotaPool(Arc::new(Mutex::new(PoolCounts {
            free: total,
            client_max,
            used: HashMap::new(),
        })))
    }

    /// Returns a permit that holds no units yet. A `client` of `None` means a trusted proxy, which is subject
    /// only to the total limit.
    pub(crate) fn empty_permit(&self, client: Option<ClientKey>) -> Permit {
        Permit {
            pool: self.clone(),
            client,
            units: 0,
        }
    }

    /// Takes one unit, if the client's quota allows it.
    pub(crate) fn try_acquire(&self, client: Option<ClientKey>) -> Option<Permit> {
        let mut permit = self.empty_permit(client);
        permit.try_grow(1).then_some(permit)
    }

    fn lock(&self) -> MutexGuard<'_, PoolCounts> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Units acquired from a `QuotaPool`. Dropping the permit releases them.
#[derive(Debug)]
pub(crate) struct Permit {
    pool: QuotaPool,
    client: Option<ClientKey>,
    units: usize,
}

impl Permit {
    /// Takes more units. Returns `false` and takes none if the client's quota does not allow it.
    pub(crate) fn try_grow(&mut self, units: usize) -> bool {
        let mut counts = self.pool.lock();
        if units > counts.free {
            return false;
        }
        let client = self.client.filter(|_| units > 0);
        for (owner, quotas) in quota_owners(client) {
            let used = counts.used.get(&owner).copied().unwrap_or(0);
            if used >= counts.free || used + units > counts.client_max.saturating_mul(quotas) {
                return false;
            }
        }
        for (owner, _) in quota_owners(client) {
            *counts.used.entry(owner).or_default() += units;
        }
        counts.free -= units;
        self.units += units;
        true
    }
}

impl Drop for Permit {
    fn drop(&mut self) {
        let mut counts = self.pool.lock();
        counts.free += self.units;
        for (owner, _) in quota_owners(self.client) {
            let Some(used) = counts.used.get_mut(&owner) else {
                continue;
            };
            *used -= self.units;
            if *used == 0 {
                counts.used.remove(&owner);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::{iter, net::IpAddr};

    use super::*;

    fn client(number: u8) -> ClientKey {
        IpAddr::from([10, 0, 0, number]).into()
    }

    #[test]
    fn clients_in_one_ipv6_site_share_a_limit_of_twice_the_client_quota() {
        let pool = QuotaPool::new(100, 10);
        let take = |site, subnet| {
            pool.try_acquire(Some(
                IpAddr::from([0x2001, 0xdb8, site, subnet, 0, 0, 0, 1_u16]).into(),
            ))
        };
        let taken: Vec<_> = (0..256).filter_map(|subnet| take(1, subnet)).collect();
        assert_eq!(taken.len(), 20);
        assert!(take(2, 0).is_some());
        drop(taken);
        assert!(pool.lock().used.is_empty());
    }

    #[test]
    fn greedy_clients_cannot_exhaust_the_pool_and_dropped_permits_are_released() {
        let pool = QuotaPool::new(100, 30);
        let take_all = |client| iter::from_fn(|| pool.try_acquire(client)).collect::<Vec<_>>();
        let taken = [1, 2, 3, 4].map(|number| take_all(Some(client(number))));
        assert_eq!(taken.each_ref().map(Vec::len), [30, 30, 20, 10]);
        drop(taken);
        assert!(pool.lock().used.is_empty());
        assert_eq!(take_all(None).len(), 100);
    }
}
