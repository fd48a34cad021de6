//! The MAC that proves that a conversation's older records have not changed since they were verified
//! (decision 0085). It is computed and checked in `engine/protocol/stored/mac.rs`.

use serde::{Deserialize, Serialize};

conclave_crypto::nominal_identifier! {
    /// An HMAC-SHA-256 over one record's row and the previous record's tag.
    pub struct MacTag("tag_", 32);
}

/// A chained MAC over the first records of a conversation. The default value covers no records.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ChainMac {
    /// The number of records that the MAC covers.
    pub records: u64,
    /// The tag of the last record covered.
    pub tag: MacTag,
}

impl ChainMac {
    /// Returns whether the MAC covers no records.
    pub fn is_empty(&self) -> bool {
        self.records == 0
    }
}

impl Default for ChainMac {
    fn default() -> Self {
        ChainMac {
            records: 0,
            tag: MacTag::from_bytes([0; 32]),
        }
    }
}
