//! Decides when a parent has caught up, and when it never will. Start at `Backlog::after_page`.
//!
//! Counting the changes reads all of them. So a parent counts only once in each *round* of pages.

use serde::{Deserialize, Serialize};

/// The pages of a round. With their rests they take about half a minute, so a short burst of writes spoils only one round.
const ROUND_PAGES: u32 = 100;
/// After this many rounds without a gain, the operator must decide.
const LOST_ROUNDS_MAX: u32 = 3;
/// A round gains if the backlog shrinks by one in this many of the changes that it has sent.
const GAIN_ONE_IN: u64 = 10;

/// The changed rows that a parent has not sent yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Backlog {
    /// They fit into one page, so a pause would be short.
    Short,
    /// They need more pages.
    Long(Round),
    /// They come about as fast as they leave, or faster. The next page begins a new attempt.
    Stuck { changes: u64 },
}

/// The progress since the changes were last counted.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Round {
    counted: u64,
    sent: u64,
    pages: u32,
    lost_before: u32,
}

impl Backlog {
    /// The backlog after a page with `sent` changes, if the rest does not fit into one page. Fails if `count` fails.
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
        let has_gained = changes + round.sent / GAIN_ONE_IN <= round.counted;
        Ok(match round.lost_before + u32::from(!has_gained) {
            LOST_ROUNDS_MAX => Self::Stuck { changes },
            lost => Self::new_round(changes, lost),
        })
    }

    /// Estimates how many changes are left, for the operator. It leaves out those since the last count.
    pub(crate) const fn changes(self) -> u64 {
        match self {
            Self::Short => 0,
            Self::Long(round) => round.counted.saturating_sub(round.sent),
            Self::Stuck { changes } => changes,
        }
    }

    fn new_round(counted: u64, lost_before: u32) -> Self {
        Self::Long(Round {
            counted,
            lost_before,
            ..Round::default()
        })
    }
}

#[cfg(test)]
mod tests {
    use std::convert::Infallible;

    use super::*;

    /// Whether a parent is ever stuck, if each page has ten changes and its counts give `counts`.
    fn gets_stuck(counts: &[u64]) -> bool {
        let mut backlog = Backlog::Short;
        let mut counts = counts.iter();
        while counts.len() > 0 && !matches!(backlog, Backlog::Stuck { .. }) {
            let Ok(next) = backlog.after_page(10, || Ok::<_, Infallible>(*counts.next().expect("a count")));
            backlog = next;
        }
        matches!(backlog, Backlog::Stuck { .. })
    }

    #[test]
    fn a_backlog_that_shrinks_after_a_burst_is_not_stuck() {
        assert!(!gets_stuck(&[50, 900, 1_800, 1_700, 1_600, 1_500, 600]));
    }

    #[test]
    fn a_backlog_that_grows_or_swings_or_barely_shrinks_is_stuck() {
        assert!(gets_stuck(&[50, 60, 70, 80]));
        assert!(gets_stuck(&[500, 900, 500, 900, 500, 900]));
        assert!(gets_stuck(&[9_000, 8_999, 8_998, 8_997]));
    }
}
