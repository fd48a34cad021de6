//! A bounded cache of precomputed tables, by public key, with an admission policy based on frequency.
//!
//! Building a table is costly, so a key is admitted only after a number of uses. An LRU list counts the uses of the keys
//! that have no table. A full cache evicts an idle table, or else admits no key.

use crate::key::PublicKey;
use std::rc::Rc;

/// Keys whose uses are counted while they have no table.
const CANDIDATES_MAX: usize = 128;
/// Enough for the largest conversation, and some other contacts.
const TABLES_MAX: usize = 40;
/// A table is evicted only after this many uses of other keys. Otherwise many contacts in turn, or a stranger with
/// many keys, would evict each table before it has paid for itself.
const IDLE_USES_MIN: u64 = 4_096;

/// The tables of the keys in frequent use.
pub(super) struct TableCache<Table> {
    uses_before_table: u32,
    /// All uses so far. It serves as a logical clock.
    uses: u64,
    /// Keys and their uses, the least recently used first.
    candidates: Vec<(PublicKey, u32)>,
    tables: Vec<CacheEntry<Table>>,
}

struct CacheEntry<Table> {
    key: PublicKey,
    table: Rc<Table>,
    used_at: u64,
}

impl<Table> TableCache<Table> {
    pub(super) const fn new(uses_before_table: u32) -> Self {
        Self {
            uses_before_table,
            uses: 0,
            candidates: Vec::new(),
            tables: Vec::new(),
        }
    }

    /// Counts a use of `key`. Returns its table, if it has one or is now admitted and `build` succeeds.
    pub(super) fn table_of(
        &mut self,
        key: &PublicKey,
        build: fn(&PublicKey) -> Option<Table>,
    ) -> Option<Rc<Table>> {
        self.uses += 1;
        if let Some(entry) = self.tables.iter_mut().find(|entry| entry.key == *key) {
            entry.used_at = self.uses;
            return Some(Rc::clone(&entry.table));
        }
        if !self.admits(key) {
            return None;
        }
        let slot = self.free_slot()?;
        let table = Rc::new(build(key)?);
        if slot < self.tables.len() {
            self.tables.swap_remove(slot);
        }
        self.tables.push(CacheEntry {
            key: *key,
            table: Rc::clone(&table),
            used_at: self.uses,
        });
        Some(table)
    }

    /// Counts a use of a key without a table. Returns whether the key has enough uses, and then resets its count.
    fn admits(&mut self, key: &PublicKey) -> bool {
        let index = self.candidates.iter().position(|(candidate, _)| candidate == key);
        let earlier_uses = index.map_or(0, |index| self.candidates.remove(index).1);
        if earlier_uses == self.uses_before_table {
            return true;
        }
        if self.candidates.len() == CANDIDATES_MAX {
            self.candidates.remove(0);
        }
        self.candidates.push((*key, earlier_uses + 1));
        false
    }

    /// The index after the last table, or that of an idle one.
    fn free_slot(&self) -> Option<usize> {
        if self.tables.len() < TABLES_MAX {
            return Some(self.tables.len());
        }
        let is_idle = |entry: &CacheEntry<Table>| self.uses - entry.used_at >= IDLE_USES_MIN;
        self.tables.iter().position(is_idle)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key(number: usize) -> PublicKey {
        let mut bytes = [2; 32];
        bytes[..8].copy_from_slice(&(number as u64).to_le_bytes());
        PublicKey::from_bytes(bytes).unwrap()
    }

    /// Uses a key `times` times. Returns whether the last use had the key's own table.
    fn has_table(cache: &mut TableCache<PublicKey>, number: usize, times: u64) -> bool {
        let mut table = None;
        for _ in 0..times {
            table = cache.table_of(&key(number), |key| Some(*key));
        }
        table.inspect(|table| assert_eq!(**table, key(number))).is_some()
    }

    #[test]
    fn a_key_gets_its_table_only_after_enough_uses() {
        let mut cache = TableCache::new(3);
        assert!(!has_table(&mut cache, 0, 3));
        assert!(has_table(&mut cache, 0, 1));
        assert!(!has_table(&mut cache, 1, 1));
    }

    #[test]
    fn many_keys_fill_a_bounded_memory_and_take_no_table_that_is_in_use() {
        let mut cache = TableCache::new(3);
        assert!(has_table(&mut cache, 0, 4));
        for stranger in 1..5_000 {
            has_table(&mut cache, stranger, 5);
            assert!(has_table(&mut cache, 0, 1));
            assert!(cache.tables.len() <= TABLES_MAX && cache.candidates.len() <= CANDIDATES_MAX);
        }
    }

    #[test]
    fn only_an_idle_table_makes_room_for_another() {
        let mut cache = TableCache::new(3);
        assert!((0..TABLES_MAX).all(|number| has_table(&mut cache, number, 4)));
        assert!(!has_table(&mut cache, TABLES_MAX, 4));
        assert!(has_table(&mut cache, TABLES_MAX, IDLE_USES_MIN));
    }
}
