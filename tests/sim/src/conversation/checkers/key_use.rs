//! Checks that an endpoint stops permanently when a copy of its store has been used to post, and that it
//! never reports this condition otherwise.

use super::honest_events;
use crate::conversation::history::{Event, History};

pub(super) fn check(history: &History) -> Vec<String> {
    let mut found = Vec::new();
    for happened in honest_events(history) {
        if let Event::Retired | Event::StaysRetired = happened.event {
            found.push(format!(
                "{} gives up its key, although there is no copy",
                happened.member
            ));
        }
    }
    let Some(copied) = &history.copied else {
        return found;
    };
    let mut retired = Vec::new();
    for happened in &copied.events {
        let member = happened.member;
        match &happened.event {
            Event::Retired if copied.outdated.contains(&member) => retired.push(member),
            Event::Retired => found.push(format!(
                "{member} gives up its key, although it has all its posts"
            )),
            Event::Opened | Event::Left { .. } if retired.contains(&member) => {
                found.push(format!("{member} goes on after giving up its key"))
            }
            Event::Broken { what, text } => {
                found.push(format!("{member} breaks beside a copy: {what}: {text}"))
            }
            _ => {}
        }
    }
    // Only one of the two endpoints has to stop. If both the original and the copy post, one may stop before
    // sending its own proposal, so the other never detects it.
    if retired.is_empty() {
        found.push(format!("none of {:?} notices the copy", copied.outdated));
    }
    found
}
