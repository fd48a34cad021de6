//! Checks that a start from an undamaged store verifies only the last few records of each conversation. So
//! the MAC that the engine extends while it runs must cover all older records, and must match their rows.

use crate::conversation::{
    damage::{StartupVerdict, StoreCondition},
    history::History,
};

pub(super) fn check(history: &History) -> Vec<String> {
    let mut found = Vec::new();
    for trial in &history.trials {
        let (
            StoreCondition::Sound {
                covered_statements,
                uncovered_records,
            },
            StartupVerdict::Opened { .. },
        ) = (&trial.condition, &trial.usual.verdict)
        else {
            continue;
        };
        // A start that falls back verifies more than the full check alone.
        let usual = trial.usual.verified;
        let full = trial.full.verified;
        if usual + covered_statements > full {
            found.push(format!(
                "{trial} verifies {usual} signatures of {full}, although MACs cover {covered_statements}"
            ));
        }
        // A lazy engine resumes no MAC.
        if *uncovered_records > 0 && history.lazy != Some(trial.member) {
            found.push(format!(
                "{trial} finds {uncovered_records} old records without a MAC"
            ));
        }
    }
    found
}
