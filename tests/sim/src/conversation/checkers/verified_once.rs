//! Checks that starting from an undamaged store verifies only the last few records of each conversation. This
//! requires the MAC, which the engine extends as it runs, to cover all older records and to match their
//! stored rows.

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
        // This comparison also detects a startup that fell back to full verification, because such a startup
        // verifies more signatures than one that uses full verification from the beginning.
        let usual = trial.usual.verified;
        let full = trial.full.verified;
        if usual + covered_statements > full {
            found.push(format!(
                "{trial} verifies {usual} signatures of {full}, although MACs cover {covered_statements}"
            ));
        }
        // An engine that loads conversations on demand does not add missing MACs to old records at startup.
        if *uncovered_records > 0 && history.lazy != Some(trial.member) {
            found.push(format!(
                "{trial} finds {uncovered_records} old records without a MAC"
            ));
        }
    }
    found
}
