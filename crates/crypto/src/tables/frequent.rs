//! Decides which keys are used often enough to get a table.

use crate::key::PublicKey;
use std::rc::Rc;

/// Keys whose uses are counted while they have no table.
const CANDIDATES_MAX: usize = 128;
/// Enough for the largest conversation, and some other contacts.
const TABLES_MAX: usize = 40;
/// A table is replaced only after this many uses of other keys. Otherwise many contacts in turn, or a stranger with
/// many keys, would evict each table before it has paid for itself.
const IDLE_USES_MIN: u64 = 4_096;

/// The tables of the keys in frequent use.
pub(super) struct Frequent<Table> {
    uses_before_table: u32,
    /// All uses so far. It serves as the clock.
    uses: u64,
    /// Keys and their uses, the least recently used first.
    candidates: Vec<(PublicKey, u32)>,
    tables: Vec<Kept<Table>>,
}

struct Kept<Table> {
    key: PublicKey,
    table: Rc<Table>,
    used_at: u64,
}

impl<Table> Frequent<Table> {
    pub(super) const fn new(uses_before_table: u32) -> Self {
        Self {
            uses_before_table,
            uses: 0,
            candidates: Vec::new(),
            tables: Vec::new(),
        }
    }

    /// Counts a use of `key`. Returns its table, if it has one or has now earned one and `build` succeeds.
    pub(super) fn table_of(
        &mut self,
        key: &PublicKey,
        build: fn(&PublicKey) -> Option<Table>,
    ) -> Option<Rc<Table>> {
        self.uses += 1;
        if let Some(kept) = self.tables.iter_mut().find(|kept| kept.key == *key) {
            kept.used_at = self.uses;
            return Some(Rc::clone(&kept.table));
        }
        if !self.has_earned_table(key) {
            return None;
        }
        let place = self.free_place()?;
        let table = Rc::new(build(key)?);
        if place < self.tables.len() {
            self.tables.swap_remove(place);
        }
        self.tables.push(Kept {
            key: *key,
            table: Rc::clone(&table),
            used_at: self.uses,
        });
        Some(table)
    }

    /// Counts a use of a key without a table. Its count starts again once it has earned one.
    fn has_earned_table(&mut self, key: &PublicKey) -> bool {
        let place = self.candidates.iter().position(|(candidate, _)| candidate == key);
        let earlier_uses = place.map_or(0, |place| self.candidates.remove(place).1);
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
    fn free_place(&self) -> Option<usize> {
        if self.tables.len() < TABLES_MAX {
            return Some(self.tables.len());
        }
        let is_idle = |kept: &Kept<Table>| self.uses - kept.used_at >= IDLE_USES_MIN;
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
    fn has_table(keys: &mut Frequent<PublicKey>, number: usize, times: u64) -> bool {
        let mut table = None;
        for _ in 0..times {
            table = keys.table_of(&key(number), |key| Some(*key));
        }
        table.inspect(|table| assert_eq!(**table, key(number))).is_some()
    }

    #[test]
    fn a_key_gets_its_table_only_after_enough_uses() {
        let mut keys = Frequent::new(3);
        assert!(!has_table(&mut keys, 0, 3));
        assert!(has_table(&mut keys, 0, 1));
        assert!(!has_table(&mut keys, 1, 1));
    }

    #[test]
    fn many_keys_fill_a_bounded_memory_and_take_no_table_that_is_in_use() {
        let mut keys = Frequent::new(3);
        assert!(has_table(&mut keys, 0, 4));
        for stranger in 1..5_000 {
            has_table(&mut keys, stranger, 5);
            assert!(has_table(&mut keys, 0, 1));
            assert!(keys.tables.len() <= TABLES_MAX && keys.candidates.len() <= CANDIDATES_MAX);
        }
    }

    #[test]
    fn only_an_idle_table_makes_room_for_another() {
        let mut keys = Frequent::new(3);
        assert!((0..TABLES_MAX).all(|number| has_table(&mut keys, number, 4)));
        assert!(!has_table(&mut keys, TABLES_MAX, 4));
        assert!(has_table(&mut keys, TABLES_MAX, IDLE_USES_MIN));
    }
}
