//! The proof that a conversation's old records are unchanged since they were verified (decision 0085).
//! `engine/protocol/stored/mac.rs` computes and checks it.

use serde::{Deserialize, Serialize};

conclave_crypto::nominal_identifier! {
    /// An HMAC-SHA-256 of one record's row and of the tag before it.
    pub struct MacTag("tag_", 32);
}

/// A chained MAC over the first records of a conversation. The default covers none.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ChainMac {
    /// How many records it covers.
    pub records: u64,
    /// The tag of the last of them.
    pub tag: MacTag,
}

impl ChainMac {
    /// Whether it covers no record.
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
