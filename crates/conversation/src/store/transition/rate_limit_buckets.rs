//! Persists the state of the rate limiters (leaky buckets). No protocol guarantee depends on that row, so it
//! is written without checking any preconditions.

use super::{ReadSet, RowRead, TransitionDecision, TransitionRejection};
use crate::store::Row;
use crate::store::rows::RateLimitBucketsRow;

/// Replace the stored state of the rate limiters (leaky buckets), or delete the row if there are no buckets.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PutRateLimitBuckets {
    /// The new row.
    pub row: RateLimitBucketsRow,
}

impl PutRateLimitBuckets {
    pub(super) fn reads(&self) -> Vec<RowRead> {
        Vec::new()
    }

    pub(super) fn decide(&self, _: &ReadSet) -> Result<TransitionDecision, TransitionRejection> {
        let row = &self.row;
        Ok(TransitionDecision::applied(vec![if row.buckets.is_empty() {
            row.delete()
        } else {
            row.put()
        }]))
    }
}
