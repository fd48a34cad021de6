//! Persists the state of the rate limiters (leaky buckets). No protocol guarantee depends on that row, so it
//! is written without checking any preconditions.

use super::{Decision, Read, ReadSet, Rejection};
use crate::store::Row;
use crate::store::rows::BucketsRow;

/// Replace the stored state of the rate limiters (leaky buckets), or delete the row if there are no buckets.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PutBuckets {
    /// The new row.
    pub row: BucketsRow,
}

impl PutBuckets {
    pub(super) fn reads(&self) -> Vec<Read> {
        Vec::new()
    }

    pub(super) fn decide(&self, _: &ReadSet) -> Result<Decision, Rejection> {
        let row = &self.row;
        Ok(Decision::applied(vec![if row.buckets.is_empty() {
            row.delete()
        } else {
            row.put()
        }]))
    }
}
