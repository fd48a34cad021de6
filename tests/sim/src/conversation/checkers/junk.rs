//! Checks that rejecting junk or a forged invitation causes no commit, no stored row and no call. A later
//! step may still store the cursor.

use conclave_conversation::store::Transition;

use super::{durable_transitions, honest_events};
use crate::conversation::history::{Event, History};

pub(super) fn check(history: &History) -> Vec<String> {
    let mut found = Vec::new();
    for happened in honest_events(history) {
        if let Event::Junk { transitions, calls } = happened.event
            && transitions + calls > 0
        {
            found.push(format!(
                "junk costs {} {transitions} transitions and {calls} calls",
                happened.member
            ));
        }
    }
    for (_, member, transition) in durable_transitions(history) {
        if let Transition::WatchConversation(watch) = transition
            && history.forged.contains(&watch.watched.conversation_id)
        {
            found.push(format!("{member} stores a forged invitation"));
        }
    }
    found
}
