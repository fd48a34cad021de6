//! Estimates the size of certified records, for the limits on storage (decision 0024). A record must be counted before it is signed,
//! so both estimates need only the length of its content and the number of members.

use std::ops::AddAssign;

/// The two sizes of some records.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct RecordBytes {
    /// What the store keeps: one row with its key, which has the content once and two bare signatures of each member.
    pub(crate) packed: u64,
    /// The signed texts that a start rebuilds and verifies: three copies of the post, and a signature and a vote of each
    /// member.
    pub(crate) unpacked: u64,
}

impl RecordBytes {
    /// The sizes of one record.
    pub(crate) const fn of(content_bytes: usize, members: usize) -> Self {
        let content_bytes = content_bytes as u64;
        let members = members as u64;
        RecordBytes {
            packed: 300 + content_bytes + 130 * members,
            unpacked: 3_500 + 3 * content_bytes + 2_600 * members,
        }
    }
}

impl AddAssign for RecordBytes {
    fn add_assign(&mut self, other: Self) {
        self.packed += other.packed;
        self.unpacked += other.unpacked;
    }
}
