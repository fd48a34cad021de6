//! A shard's lock table: exclusive locks, in memory, on the topics and claims of prepared cross-shard
//! publishes.

use std::collections::{HashMap, HashSet};

use bytes::Bytes;
use conclave_proto::conclave::internal::v1::TransactionId;

/// A resource that can be locked.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(in crate::objects::shard) enum LockKey {
    Topic(Bytes),
    Claim(Bytes),
}

/// A transaction id. Stored big-endian and ordered by shard, incarnation, then number.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(in crate::objects::shard) struct Transaction {
    pub(super) shard: u32,
    pub(super) incarnation: u64,
    pub(super) number: u64,
}

impl Transaction {
    pub(super) fn to_bytes(self) -> [u8; 20] {
        let mut bytes = [0; 20];
        bytes[..4].copy_from_slice(&self.shard.to_be_bytes());
        bytes[4..12].copy_from_slice(&self.incarnation.to_be_bytes());
        bytes[12..].copy_from_slice(&self.number.to_be_bytes());
        bytes
    }

    pub(super) fn from_bytes(bytes: [u8; 20]) -> Self {
        let [s0, s1, s2, s3, rest @ ..] = bytes;
        let [i0, i1, i2, i3, i4, i5, i6, i7, number @ ..] = rest;
        Self {
            shard: u32::from_be_bytes([s0, s1, s2, s3]),
            incarnation: u64::from_be_bytes([i0, i1, i2, i3, i4, i5, i6, i7]),
            number: u64::from_be_bytes(number),
        }
    }

    pub(super) fn to_wire(self) -> TransactionId {
        TransactionId {
            shard: self.shard,
            incarnation: self.incarnation,
            number: self.number,
        }
    }

    pub(super) fn from_wire(wire: &TransactionId) -> Self {
        Self {
            shard: wire.shard,
            incarnation: wire.incarnation,
            number: wire.number,
        }
    }
}

/// A shard's lock table.
#[derive(Debug, Default)]
pub(in crate::objects::shard) struct LockTable {
    holder_by_key: HashMap<LockKey, Transaction>,
    holders: HashSet<Transaction>,
}

impl LockTable {
    pub(in crate::objects::shard) fn acquire(
        &mut self,
        transaction: Transaction,
        keys: impl IntoIterator<Item = LockKey>,
    ) {
        for key in keys {
            let holder = self.holder_by_key.insert(key, transaction);
            assert!(holder.is_none(), "two publishes must not lock the same key");
        }
        self.holders.insert(transaction);
    }

    pub(super) fn release(&mut self, transaction: Transaction) {
        self.holder_by_key.retain(|_, holder| *holder != transaction);
        self.holders.remove(&transaction);
    }

    /// Returns whether `transaction` currently holds its locks.
    pub(super) fn has_holder(&self, transaction: Transaction) -> bool {
        self.holders.contains(&transaction)
    }

    pub(super) fn is_locked(&self, key: &LockKey) -> bool {
        self.holder_by_key.contains_key(key)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_transaction_id_round_trips_and_its_encoding_preserves_order() {
        let one = Transaction {
            shard: 3,
            incarnation: 1 << 40,
            number: 7,
        };
        assert_eq!(Transaction::from_bytes(one.to_bytes()), one);
        assert_eq!(Transaction::from_wire(&one.to_wire()), one);
        let next = Transaction { number: 256, ..one };
        assert_eq!(one < next, one.to_bytes() < next.to_bytes());
    }

    #[test]
    fn release_frees_only_the_locks_of_the_given_transaction() {
        let transaction = |number| Transaction {
            shard: 0,
            incarnation: 1,
            number,
        };
        let key = |name: &'static str| LockKey::Topic(Bytes::from_static(name.as_bytes()));
        let mut locks = LockTable::default();
        locks.acquire(transaction(1), [key("a"), key("b")]);
        locks.acquire(
            transaction(2),
            [key("c"), LockKey::Claim(Bytes::from_static(b"a"))],
        );
        locks.release(transaction(1));
        assert!(!locks.is_locked(&key("a")) && !locks.is_locked(&key("b")));
        assert!(locks.is_locked(&key("c")) && locks.is_locked(&LockKey::Claim(Bytes::from_static(b"a"))));
    }
}
