//! Caches a precomputed multiplication table for each frequently used recipient key, which cuts the time of a
//! key agreement to a third.
//!
//! For each post, a member seals about four messages to every member. `curve25519-dalek` builds the tables
//! and multiplies with them in constant time; this module only decides which keys get a table. It stores no
//! secrets and verifies no signatures.

use crate::x25519;
use curve25519_dalek::{EdwardsPoint, edwards::EdwardsBasepointTable, traits::BasepointTable};
use std::{cell::RefCell, rc::Rc};
use zeroize::Zeroizing;

/// The capacity of the LRU cache, in recipient keys. Each key's precomputed table takes 30 KiB. In a group or
/// broadcast with more recipients than this, keys are evicted before they are used often enough to get a
/// table.
const KEYS_MAX: usize = 16;

/// The number of times a key must be used before it gets a table. Building a table costs about as much as 25
/// key agreements, so it only pays off for frequently used keys.
const USES_BEFORE_TABLE: u32 = 64;

thread_local! {
    /// The cached recipient keys and their usage, least recently used first.
    static KEYS: RefCell<Vec<([u8; 32], TableCacheEntry)>> = const { RefCell::new(Vec::new()) };
}

enum TableCacheEntry {
    /// The number of uses since the key entered the cache.
    Counted(u32),
    Busy(Rc<PrecomputedTable>),
}

/// Precomputed multiples of one recipient's public key.
pub(crate) struct PrecomputedTable {
    /// The recipient's X25519 key.
    public: [u8; 32],
    multiples: EdwardsBasepointTable,
}

impl PrecomputedTable {
    fn new(point: &EdwardsPoint) -> Self {
        Self {
            public: point.to_montgomery().to_bytes(),
            multiples: EdwardsBasepointTable::create(point),
        }
    }

    /// Computes the shared secret using the table. Equivalent to calling [`x25519::shared_secret`] with the
    /// recipient's X25519 key.
    pub(crate) fn shared_secret(&self, secret: &[u8; 32]) -> Option<Zeroizing<[u8; 32]>> {
        x25519::shared_secret_with(secret, &self.public, || {
            self.multiples.mul_base_clamped(*secret).to_montgomery()
        })
    }
}

/// Records a use of `key`, and returns its table if the key has been used often enough to have one. `point`
/// is called to decode the key when the table is built.
pub(crate) fn record_key_use(
    key: &[u8; 32],
    point: impl FnOnce() -> Option<EdwardsPoint>,
) -> Option<Rc<PrecomputedTable>> {
    KEYS.with_borrow_mut(|keys| {
        let index = keys.iter().position(|(known, _)| known == key);
        let usage = match index.map_or(TableCacheEntry::Counted(0), |index| keys.remove(index).1) {
            TableCacheEntry::Counted(USES_BEFORE_TABLE) => {
                TableCacheEntry::Busy(Rc::new(PrecomputedTable::new(&point()?)))
            }
            TableCacheEntry::Counted(uses) => TableCacheEntry::Counted(uses + 1),
            busy @ TableCacheEntry::Busy(_) => busy,
        };
        let table = match &usage {
            TableCacheEntry::Counted(_) => None,
            TableCacheEntry::Busy(table) => Some(Rc::clone(table)),
        };
        if keys.len() == KEYS_MAX {
            keys.remove(0);
        }
        keys.push((*key, usage));
        table
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::key::PublicKey;
    use curve25519_dalek::constants::{ED25519_BASEPOINT_POINT, EIGHT_TORSION};

    /// Cycles through `keys` distinct keys `rounds` times, and returns the number of tables built.
    fn tables_built(keys: usize, rounds: u32) -> usize {
        let mut built = 0;
        for key in (0..rounds).flat_map(|_| (0..=u8::MAX).take(keys)) {
            record_key_use(&[key; 32], || {
                built += 1;
                Some(ED25519_BASEPOINT_POINT)
            });
        }
        built
    }

    #[test]
    fn a_table_is_built_once_per_key_and_only_after_frequent_use() {
        assert_eq!(tables_built(KEYS_MAX, USES_BEFORE_TABLE), 0);
        assert_eq!(tables_built(KEYS_MAX, 2 * USES_BEFORE_TABLE), KEYS_MAX);
    }

    #[test]
    fn cycling_through_too_many_keys_builds_no_tables_and_keeps_the_cache_bounded() {
        assert_eq!(tables_built(KEYS_MAX + 1, 2 * USES_BEFORE_TABLE), 0);
        assert_eq!(KEYS.with_borrow(Vec::len), KEYS_MAX);
    }

    #[test]
    fn table_based_key_agreement_matches_x25519_for_mixed_order_and_negated_keys() {
        for torsion in EIGHT_TORSION {
            let point = EdwardsPoint::mul_base_clamped([9; 32]) + torsion;
            for point in [point, -point] {
                let key = PublicKey::from_bytes(point.compress().to_bytes()).unwrap();
                for _ in 0..USES_BEFORE_TABLE {
                    record_key_use(key.as_bytes(), || None);
                }
                for secret in [[0; 32], [0x5a; 32], [0xff; 32]] {
                    let by_ladder = x25519::shared_secret(&secret, &key.to_x25519().unwrap());
                    assert_eq!(key.shared_secret(&secret), by_ladder);
                }
                assert!(record_key_use(key.as_bytes(), || None).is_some());
            }
        }
    }
}
