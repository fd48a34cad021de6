//! Summarizes a recovery run for status reports. Has no effect on the protocol.

use crate::certificates::quorum;
use crate::engine::io::{RecoveryPhase, RecoveryState};
use crate::engine::protocol::{Conversation, Shared};

impl Conversation {
    /// Returns the state of the current run, or `None` if the conversation is not recovering.
    pub(crate) fn recovery_state(&self, shared: &Shared) -> Option<RecoveryState> {
        let run = self.run()?;
        let (phase, heard, needed, missing) = match run.answers_needed() {
            None => {
                let successor = self.staged_successor();
                let (phase, votes) = match successor {
                    Some(progress) => (RecoveryPhase::StagedSuccessor, Some(&progress.votes)),
                    None => (RecoveryPhase::Reanchor, self.reanchor_votes(shared)),
                };
                let heard = votes.map_or(0, |votes| votes.iter().count());
                (phase, heard, quorum(self.membership.len()), self.missing(votes))
            }
            Some((phase, needed)) => {
                let answered = run.answered();
                let missing = self.members(|member| *member != shared.local_id && !answered.contains(member));
                (phase, answered.len(), needed, missing)
            }
        };
        Some(RecoveryState {
            reason: run.reason(),
            phase,
            heard,
            needed,
            missing,
            retries_left: run.retries_left(),
            paused: run.is_paused(),
        })
    }
}
