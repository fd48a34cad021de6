//! Checks that a start which relies on MACs ends exactly as the full check does, that it refuses every forged
//! record, and that it signs nothing when it refuses. A refused start returns no step, so it cannot commit or
//! send.

use crate::conversation::{
    damage::{Condition, Trial, Verdict},
    history::History,
};

pub(super) fn check(history: &History) -> Vec<String> {
    let describe = |trial: &Trial| {
        let problem = problem_of(trial)?;
        let edits = match &trial.condition {
            Condition::Sound { .. } => "no damage".to_owned(),
            Condition::Damaged { edits, .. } => edits.join(" and "),
        };
        Some(format!("after {edits}, {trial} {problem}"))
    };
    history.trials.iter().filter_map(describe).collect()
}

fn problem_of(trial: &Trial) -> Option<String> {
    let is_forged = matches!(trial.condition, Condition::Damaged { is_forged: true, .. });
    match (&trial.usual.verdict, &trial.full.verdict) {
        (Verdict::Opened { .. }, _) if is_forged => Some("accepts a forged record".to_owned()),
        (Verdict::Refused(_), _) if trial.usual.signed > 0 => Some("signs, and then fails".to_owned()),
        (usual, full) if usual == full => None,
        (usual, full) => Some(format!("{}, but the full check {}", ending(usual), ending(full))),
    }
}

fn ending(verdict: &Verdict) -> String {
    match verdict {
        Verdict::Opened { conversations, .. } => format!("opens with {conversations:?}"),
        Verdict::Refused(error) => format!("fails ({error})"),
    }
}
