//! Checks that a lazy engine agrees with a fully loaded engine opened on the same store. The comparison
//! covers each loaded conversation, each conversation summary and each party's quota usage.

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
