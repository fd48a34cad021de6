//! Checks that a lazy engine overlooks no work. Whenever all members are idle, a whole start that reads every
//! topic may only repeat messages. Without this check, a restart of the peers at the end would bring such
//! work back unnoticed.

use crate::conversation::history::{Event, History, abbreviate};

pub(super) fn check(history: &History) -> Vec<String> {
    let mut found = Vec::new();
    for happened in &history.events {
        if let Event::Overlooked { conversation, work } = &happened.event {
            let member = happened.member;
            let conversation = abbreviate(conversation);
            found.push(format!(
                "{member} sleeps, although it could {work} in {conversation}"
            ));
        }
    }
    found
}
