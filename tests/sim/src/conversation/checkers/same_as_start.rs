//! Checks that a lazy engine knows what a whole start on the same store would: of each loaded conversation,
//! of each summary, and of each party's usage.

use crate::conversation::history::{Event, History};

pub(super) fn check(history: &History) -> Vec<String> {
    let mut found = Vec::new();
    for happened in &history.events {
        if let Event::Differs { what, lazy, whole } = &happened.event {
            found.push(format!("{what} is {lazy}, and after a whole start {whole}"));
        }
    }
    found
}
