//! Checks that a lazy engine does not miss pending work. Whenever all members are idle, a full startup that
//! reads every topic must do nothing except resend messages. Without this check, restarting the peers at the
//! end of the run would trigger the missed work and hide the bug.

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
