//! Maps topics to shards. A topic hashes to one of 1024 slots, and its shard is that slot modulo the shard
//! count.

use sha2::{Digest as _, Sha256};

/// The number of hash slots that topics are distributed over.
pub const SLOT_COUNT: u16 = 1024;

/// The maximum shard count, at which each shard has exactly one hash slot.
pub const SHARD_COUNT_MAX: u32 = SLOT_COUNT as u32;

/// Returns the hash slot of a topic: the first eight bytes of its SHA-256, read as a big-endian integer,
/// modulo [`SLOT_COUNT`].
#[must_use]
pub fn hash_slot(topic: &[u8]) -> u16 {
    let digest = Sha256::digest(topic);
    let mut first = [0; 8];
    first.copy_from_slice(&digest[..8]);
    let slot = u64::from_be_bytes(first) % u64::from(SLOT_COUNT);
    u16::try_from(slot).unwrap_or_default()
}

/// Maps topics to shards for a given shard count.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShardRouting {
    shard_count: u16,
}

impl ShardRouting {
    /// Creates the routing for a deployment with `shard_count` shards. The count is clamped to between 1 and
    /// [`SHARD_COUNT_MAX`].
    #[must_use]
    pub fn initial(shard_count: u32) -> Self {
        let shard_count = u16::try_from(shard_count.clamp(1, SHARD_COUNT_MAX)).unwrap_or(SLOT_COUNT);
        Self { shard_count }
    }

    /// Returns the number of shards.
    #[must_use]
    pub fn shard_count(&self) -> u32 {
        self.shard_count.into()
    }

    /// Returns the shard that stores `topic`.
    #[must_use]
    pub fn shard_for(&self, topic: &[u8]) -> u32 {
        match self.shard_count {
            // With a single shard, there is no need to hash the topic.
            1 => 0,
            count => (hash_slot(topic) % count).into(),
        }
    }

    /// Encodes the slot table for the deployment record: each slot's shard as two big-endian bytes, in slot
    /// order.
    #[must_use]
    pub fn to_bytes(&self) -> Vec<u8> {
        (0..SLOT_COUNT)
            .flat_map(|slot| (slot % self.shard_count).to_be_bytes())
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_slot_is_the_first_8_bytes_of_the_topic_hash_modulo_1024() {
        // The SHA-256 of empty input begins with e3b0c44298fc1c14.
        assert_eq!(u64::from(hash_slot(b"")), 0xe3b0_c442_98fc_1c14 % 1024);
    }

    #[test]
    fn topics_are_routed_to_all_existing_shards_and_no_others() {
        for count in [1, 2, 4, 16, SHARD_COUNT_MAX] {
            let routing = ShardRouting::initial(count);
            let mut seen: Vec<u32> = (0..20_000u32)
                .map(|n| routing.shard_for(&n.to_be_bytes()))
                .collect();
            seen.sort_unstable();
            seen.dedup();
            assert_eq!(seen, (0..count).collect::<Vec<_>>());
        }
    }

    #[test]
    fn the_stored_format_of_the_slot_table_is_stable() {
        assert_eq!(
            ShardRouting::initial(4).to_bytes(),
            [0, 0, 0, 1, 0, 2, 0, 3].repeat(256)
        );
    }
}
