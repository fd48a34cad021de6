//! Checks that honest members have no fatal errors: every store opens, no commit is rejected, and no engine
//! stops.

use crate::conversation::history::{Event, History};

pub(super) fn check(history: &History) -> Vec<String> {
    let mut found = Vec::new();
    for happened in &history.events {
        if let Event::Broken { what, text } = &happened.event
            && history.honest[happened.member]
        {
            found.push(format!("{}: {what}: {text}", happened.member));
        }
    }
    found
}
