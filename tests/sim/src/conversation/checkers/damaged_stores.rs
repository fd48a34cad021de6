//! Checks that a normal startup, which relies on the store's MACs, has exactly the same result as a startup
//! with full verification. It must also reject every forged record, and sign nothing when it rejects the
//! store. A failed startup returns no step, so it cannot commit or send anything.

use crate::conversation::{
    damage::{StartupTrial, StartupVerdict, StoreCondition},
    history::History,
};

pub(super) fn check(history: &History) -> Vec<String> {
    let describe = |trial: &StartupTrial| {
        let problem = check_trial(trial)?;
        let edits = match &trial.condition {
            StoreCondition::Sound { .. } => "no damage".to_owned(),
            StoreCondition::Damaged { edits, .. } => edits.join(" and "),
        };
        Some(format!("after {edits}, {trial} {problem}"))
    };
    history.trials.iter().filter_map(describe).collect()
}

fn check_trial(trial: &StartupTrial) -> Option<String> {
    let is_forged = matches!(trial.condition, StoreCondition::Damaged { is_forged: true, .. });
    match (&trial.usual.verdict, &trial.full.verdict) {
        (StartupVerdict::Opened { .. }, _) if is_forged => Some("accepts a forged record".to_owned()),
        (StartupVerdict::Rejected(_), _) if trial.usual.signed > 0 => {
            Some("signs, and then fails".to_owned())
        }
        (usual, full) if usual == full => None,
        (usual, full) => Some(format!(
            "{}, but the full check {}",
            describe_verdict(usual),
            describe_verdict(full)
        )),
    }
}

fn describe_verdict(verdict: &StartupVerdict) -> String {
    match verdict {
        StartupVerdict::Opened { conversations, .. } => format!("opens with {conversations:?}"),
        StartupVerdict::Rejected(error) => format!("fails ({error})"),
    }
}
