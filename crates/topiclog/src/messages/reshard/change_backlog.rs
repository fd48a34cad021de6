//! Decides when a parent shard has caught up with its changes during a reshard, and when it never will. Start
//! at `ChangeBacklogState::after_page`.
//!
//! Counting the pending changes scans all of them, so a parent counts only once per *round*, which is a fixed
//! number of pages.

use serde::{Deserialize, Serialize};

/// The number of pages sent in one round, between two counts of the backlog. With the breaks between pages, a
/// round takes about half a minute, so a short burst of writes affects only one round.
const ROUND_PAGES: u32 = 100;
/// The number of rounds of pages that may fail to shrink the backlog before the shard is considered stuck and
/// the operator must decide how to proceed.
const STALLED_ROUNDS_MAX: u32 = 3;
/// The threshold for progress: a round of pages must shrink the backlog by at least one change for every
/// `MIN_PROGRESS_DIVISOR` changes that it sends.
const MIN_PROGRESS_DIVISOR: u64 = 10;

/// The state of a parent shard's backlog during a reshard: the changed rows that it has not sent to its
/// children yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum ChangeBacklogState {
    /// The remaining changes fit in one page, so pausing publishes to send them would be brief.
    Short,
    /// The remaining changes need more than one page.
    Long(CatchUpRound),
    /// New changes arrive about as fast as they are sent, or faster. Sending another page starts a new
    /// attempt to catch up.
    Stuck { changes: u64 },
}

/// A parent shard's progress since it last counted its backlog of changes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct CatchUpRound {
    counted: u64,
    sent: u64,
    pages: u32,
    lost_before: u32,
}

impl ChangeBacklogState {
    /// Returns the backlog after sending a page with `sent` changes, given that the remaining changes do not
    /// fit in one page. Calls `count` to count them when a new round starts, and propagates its error.
    pub(crate) fn after_page<E>(self, sent: u64, count: impl FnOnce() -> Result<u64, E>) -> Result<Self, E> {
        let Self::Long(mut round) = self else {
            return Ok(Self::new_round(count()?, 0));
        };
        round.sent += sent;
        round.pages += 1;
        if round.pages < ROUND_PAGES {
            return Ok(Self::Long(round));
        }
        let changes = count()?;
        let has_gained = changes + round.sent / MIN_PROGRESS_DIVISOR <= round.counted;
        Ok(match round.lost_before + u32::from(!has_gained) {
            STALLED_ROUNDS_MAX => Self::Stuck { changes },
            lost => Self::new_round(changes, lost),
        })
    }

    /// Estimates how many changes are left to send, for reporting to the operator. Changes made since the
    /// last count are not included.
    pub(crate) const fn remaining_changes(self) -> u64 {
        match self {
            Self::Short => 0,
            Self::Long(round) => round.counted.saturating_sub(round.sent),
            Self::Stuck { changes } => changes,
        }
    }

    fn new_round(counted: u64, lost_before: u32) -> Self {
        Self::Long(CatchUpRound {
            counted,
            lost_before,
            ..CatchUpRound::default()
        })
    }
}

#[cfg(test)]
mod tests {
    use std::convert::Infallible;

    use super::*;

    /// Returns whether a parent shard ever becomes stuck when each page carries ten changes and successive
    /// counts of its backlog return `counts`.
    fn gets_stuck(counts: &[u64]) -> bool {
        let mut backlog = ChangeBacklogState::Short;
        let mut counts = counts.iter();
        while counts.len() > 0 && !matches!(backlog, ChangeBacklogState::Stuck { .. }) {
            let Ok(next) = backlog.after_page(10, || Ok::<_, Infallible>(*counts.next().expect("a count")));
            backlog = next;
        }
        matches!(backlog, ChangeBacklogState::Stuck { .. })
    }

    #[test]
    fn a_backlog_that_shrinks_after_a_burst_is_not_stuck() {
        assert!(!gets_stuck(&[50, 900, 1_800, 1_700, 1_600, 1_500, 600]));
    }

    #[test]
    fn a_backlog_that_grows_oscillates_or_barely_shrinks_is_stuck() {
        assert!(gets_stuck(&[50, 60, 70, 80]));
        assert!(gets_stuck(&[500, 900, 500, 900, 500, 900]));
        assert!(gets_stuck(&[9_000, 8_999, 8_998, 8_997]));
    }
}
