//! Checks liveness. Within a time limit after faults stop, every request is answered, every topic accepts
//! publishes, the boundary reaches the last id, and every open stream catches up.

use super::{Violation, indexes::HistoryIndexes, violation};
use crate::backend::history::History;

pub(super) fn check(history: &History, _: &HistoryIndexes) -> Vec<Violation> {
    let unended = history.liveness_failures.iter();
    unended.map(|text| violation(text.clone(), [])).collect()
}
