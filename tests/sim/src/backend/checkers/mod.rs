//! The invariants that every history must satisfy, one per file.
//!
//! A checker reads only the [`History`] and the indexes built from it ([`indexes`]). Like a client, it cannot
//! see inside the deployment.

mod all_or_nothing;
mod boundary;
mod ends;
mod expected_heads;
mod has_more;
pub(super) mod indexes;
mod one_copy;
mod one_owner;
mod out_of_range_is_settled;
mod prefix;
mod read_your_writes;
mod real_time_order;
mod retention;
mod rising_times;
mod statuses;
mod streams;
#[cfg(test)]
mod subscription_tests;
pub(super) mod subscriptions;
mod unique_ids;

#[cfg(test)]
mod tests;

use super::history::History;
use crate::report::Violation;
use indexes::HistoryIndexes;

type Checker = fn(&History, &HistoryIndexes) -> Vec<Violation>;

/// All checkers, each named after its file.
const CHECKERS: [(&str, Checker); 17] = [
    ("unique_ids", unique_ids::check),
    ("one_copy", one_copy::check),
    ("prefix", prefix::check),
    ("has_more", has_more::check),
    ("real_time_order", real_time_order::check),
    ("rising_times", rising_times::check),
    ("read_your_writes", read_your_writes::check),
    ("all_or_nothing", all_or_nothing::check),
    ("expected_heads", expected_heads::check),
    ("one_owner", one_owner::check),
    ("boundary", boundary::check),
    ("out_of_range_is_settled", out_of_range_is_settled::check),
    ("retention", retention::check),
    ("streams", streams::check),
    ("subscriptions", subscriptions::check),
    ("statuses", statuses::check),
    ("ends", ends::check),
];

pub(super) fn check(history: &History) -> Vec<Violation> {
    let facts = HistoryIndexes::from_history(history);
    CHECKERS
        .into_iter()
        .flat_map(|(name, checker)| {
            let found = checker(history, &facts).into_iter();
            found.map(move |violation| Violation {
                checker: name,
                ..violation
            })
        })
        .collect()
}

/// Creates a violation. `check` fills in the checker's name.
fn violation(text: String, ids: impl Into<Vec<u64>>) -> Violation {
    Violation {
        checker: "",
        text,
        ids: ids.into(),
    }
}
