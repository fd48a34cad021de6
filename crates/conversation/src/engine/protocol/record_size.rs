//! Estimates the size of certified records for the storage limits (decision 0024). A record must be accounted
//! for before it is signed, so both estimates depend only on the content length and the number of members.

use std::ops::AddAssign;

/// The estimated size of one or more records, both as stored and as expanded for verification.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct RecordSizeEstimate {
    /// The size in the store: one row and its key, holding the content once and two raw signatures per
    /// member.
    pub(crate) packed: u64,
    /// The size of the signed texts that are rebuilt and verified at startup: three copies of the post, plus
    /// a signature and a vote per member.
    pub(crate) unpacked: u64,
}

impl RecordSizeEstimate {
    /// Estimates the size of one record.
    pub(crate) const fn estimate(content_bytes: usize, members: usize) -> Self {
        let content_bytes = content_bytes as u64;
        let members = members as u64;
        RecordSizeEstimate {
            packed: 300 + content_bytes + 130 * members,
            unpacked: 3_500 + 3 * content_bytes + 2_600 * members,
        }
    }
}

impl AddAssign for RecordSizeEstimate {
    fn add_assign(&mut self, other: Self) {
        self.packed += other.packed;
        self.unpacked += other.unpacked;
    }
}
