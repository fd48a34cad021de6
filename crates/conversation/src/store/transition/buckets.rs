//! Stores the levels of the leaky buckets. No promise of the protocol rests on their row, so nothing is read to check it.

use super::{Decision, Read, ReadSet, Refusal};
use crate::store::Row;
use crate::store::rows::BucketsRow;

/// Replace the stored buckets. Without any, their row is deleted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeepBuckets {
    /// The new row.
    pub row: BucketsRow,
}

impl KeepBuckets {
    pub(super) fn reads(&self) -> Vec<Read> {
        Vec::new()
    }

    pub(super) fn decide(&self, _: &ReadSet) -> Result<Decision, Refusal> {
        let row = &self.row;
        Ok(Decision::applied(vec![if row.buckets.is_empty() {
            row.delete()
        } else {
            row.put()
        }]))
    }
}
