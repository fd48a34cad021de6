//! Keeps the last few certified records in memory, so that late signatures and votes can be added to them.

use super::{CertificationPhase, CertificationProgress};
use crate::certificates::EvidenceSubject;
use crate::engine::io::limits::RETAINED_ACTIONS_MAX;

/// The most recently certified actions, oldest first, ending with the head.
#[derive(Clone, Debug, Default)]
pub(crate) struct RecentActions(Vec<CertificationProgress>);

impl RecentActions {
    /// Appends the new head, which was certified at `ordinal`. If the list is full, evicts and returns the
    /// oldest action.
    pub(crate) fn push(
        &mut self,
        mut head: CertificationProgress,
        ordinal: u64,
    ) -> Option<CertificationProgress> {
        head.phase = CertificationPhase::Certified { ordinal };
        let oldest = (self.0.len() >= RETAINED_ACTIONS_MAX).then(|| self.0.remove(0));
        self.0.push(head);
        oldest
    }

    pub(crate) fn head(&self) -> Option<&CertificationProgress> {
        self.0.last()
    }

    pub(crate) fn actions(&self) -> &[CertificationProgress] {
        &self.0
    }

    /// Returns the recent action that a statement's `subject` refers to, if any.
    pub(crate) fn find_by_subject(
        &mut self,
        subject: &EvidenceSubject,
    ) -> Option<&mut CertificationProgress> {
        self.0.iter_mut().find(|action| action.matches_subject(subject))
    }
}
