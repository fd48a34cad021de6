//! An in-memory, per-process cache of verdicts on wallet signatures. Losing it only costs time and rate limit
//! quota.
//!
//! A verdict is tied to a block hash, which determines the chain's state. A reorganisation can reassign a
//! recent block's number to another block, so a verdict for a recent block must be confirmed against a
//! freshly fetched header. A verdict for a *settled* block, which is too old to be reorganised, needs no
//! header.

use conclave_identity::AccountId;
use lru::LruCache;
use sha2::{Digest as _, Sha256};

use super::block_header::BlockHeader;

/// The maximum number of cached verdicts.
pub const VERDICTS_MAX: usize = 10_000;

/// The age, in seconds, at which a block that is still on its chain is considered safe from reorganisation.
/// Ethereum finalises a block in about 15 minutes, and its rollups follow within minutes.
pub const SETTLED_SECONDS: u64 = 60 * 60;

/// The key of a cached verdict: a hash of the account, block number, signed hash and signature.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct VerdictKey([u8; 32]);

impl VerdictKey {
    /// Computes the key for `account`'s signature of `hash` at the block `block_number`.
    #[must_use]
    pub fn new(account: AccountId, block_number: u64, hash: &[u8; 32], signature: &[u8]) -> VerdictKey {
        // Every field but the last has a fixed length, so different inputs never concatenate to the same
        // bytes.
        VerdictKey(
            Sha256::new()
                .chain_update(account.chain_id.to_be_bytes())
                .chain_update(account.address.as_bytes())
                .chain_update(block_number.to_be_bytes())
                .chain_update(hash)
                .chain_update(signature)
                .finalize()
                .into(),
        )
    }
}

/// The result of looking up a signature's verdict in the cache, before any node is contacted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CacheLookup {
    /// No verdict is cached.
    Miss,
    /// A verdict is cached, but its block is recent enough to have been replaced by a reorganisation.
    Unconfirmed,
    /// A final verdict is cached. The value is whether the signature is valid.
    Settled(bool),
}

#[derive(Clone, Copy, Debug)]
struct CachedVerdict {
    block_hash: [u8; 32],
    is_valid: bool,
    is_settled: bool,
}

/// An LRU cache of up to [`VERDICTS_MAX`] verdicts on wallet signatures.
#[derive(Debug)]
pub struct VerdictCache(LruCache<VerdictKey, CachedVerdict>);

impl Default for VerdictCache {
    fn default() -> Self {
        // `LruCache::new` would allocate the whole table up front, and most isolates never see a wallet
        // signature. `put` enforces the limit instead.
        Self(LruCache::unbounded())
    }
}

impl VerdictCache {
    /// Looks up a verdict without checking it against a block header.
    pub fn get(&mut self, key: VerdictKey) -> CacheLookup {
        match self.0.get(&key) {
            None => CacheLookup::Miss,
            Some(entry) if entry.is_settled => CacheLookup::Settled(entry.is_valid),
            Some(_) => CacheLookup::Unconfirmed,
        }
    }

    /// Returns the cached verdict if it was reached at the block that `header` describes, and otherwise
    /// evicts it. `header` must be freshly fetched from a node.
    pub fn revalidate(&mut self, key: VerdictKey, header: BlockHeader, now_seconds: u64) -> Option<bool> {
        let entry = self.0.pop(&key).filter(|entry| entry.block_hash == header.hash)?;
        self.put(key, header, entry.is_valid, now_seconds);
        Some(entry.is_valid)
    }

    /// Caches a verdict reached at the block that `header` describes. `header` must be freshly fetched from a
    /// node.
    pub fn put(&mut self, key: VerdictKey, header: BlockHeader, is_valid: bool, now_seconds: u64) {
        let entry = CachedVerdict {
            block_hash: header.hash,
            is_valid,
            is_settled: now_seconds.saturating_sub(header.block.timestamp_seconds) >= SETTLED_SECONDS,
        };
        self.0.put(key, entry);
        if self.0.len() > VERDICTS_MAX {
            self.0.pop_lru();
        }
    }
}

#[cfg(test)]
mod tests {
    use conclave_identity::signature::wallet::ChainBlock;

    use super::*;

    const HEADER: BlockHeader = BlockHeader {
        block: ChainBlock {
            number: 1,
            timestamp_seconds: 0,
        },
        hash: [1; 32],
    };

    fn key(number: usize) -> VerdictKey {
        let account =
            AccountId::parse("eip155:1:0x1111111111111111111111111111111111111111").expect("an account");
        VerdictKey::new(account, 1, &[2; 32], &number.to_be_bytes())
    }

    #[test]
    fn the_cache_stays_within_its_limit_and_keeps_recently_used_verdicts() {
        let mut cache = VerdictCache::default();
        assert!(cache.0.is_empty());
        for number in 0..3 * VERDICTS_MAX {
            cache.put(key(number), HEADER, number.is_multiple_of(2), SETTLED_SECONDS);
            assert_eq!(cache.get(key(0)), CacheLookup::Settled(true));
            assert!(cache.0.len() <= VERDICTS_MAX);
        }
        assert_eq!(cache.get(key(1)), CacheLookup::Miss);
        assert_eq!(cache.get(key(3 * VERDICTS_MAX - 1)), CacheLookup::Settled(false));
    }

    #[test]
    fn a_verdict_becomes_settled_only_when_its_block_is_revalidated_after_an_hour() {
        let mut cache = VerdictCache::default();
        cache.put(key(0), HEADER, true, 0);
        assert_eq!(cache.revalidate(key(0), HEADER, SETTLED_SECONDS - 1), Some(true));
        assert_eq!(cache.get(key(0)), CacheLookup::Unconfirmed);
        assert_eq!(cache.revalidate(key(0), HEADER, SETTLED_SECONDS), Some(true));
        assert_eq!(cache.get(key(0)), CacheLookup::Settled(true));
    }

    #[test]
    fn a_verdict_is_evicted_when_a_reorg_replaces_its_block() {
        let mut cache = VerdictCache::default();
        cache.put(key(0), HEADER, true, 0);
        let other = BlockHeader {
            hash: [2; 32],
            ..HEADER
        };
        assert_eq!(cache.revalidate(key(0), other, SETTLED_SECONDS), None);
        assert_eq!(cache.get(key(0)), CacheLookup::Miss);
    }

    #[test]
    fn the_cache_key_depends_on_the_chain_account_block_hash_and_signature() {
        let account = |text: &str| AccountId::parse(text).expect("an account");
        let here = account("eip155:1:0x1111111111111111111111111111111111111111");
        let keys = [
            VerdictKey::new(here, 1, &[2; 32], &[3]),
            VerdictKey::new(here, 2, &[2; 32], &[3]),
            VerdictKey::new(here, 1, &[1; 32], &[3]),
            VerdictKey::new(here, 1, &[2; 32], &[]),
            VerdictKey::new(
                account("eip155:2:0x1111111111111111111111111111111111111111"),
                1,
                &[2; 32],
                &[3],
            ),
            VerdictKey::new(
                account("eip155:1:0x2111111111111111111111111111111111111111"),
                1,
                &[2; 32],
                &[3],
            ),
        ];
        for (index, one) in keys.iter().enumerate() {
            assert!(keys[index + 1..].iter().all(|other| other != one));
        }
    }
}
