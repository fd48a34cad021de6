//! Checks that no member reads a conversation on a topic that strangers could compute.

use super::honest_events;
use crate::conversation::history::{Event, History, abbreviate};

pub(super) fn check(history: &History) -> Vec<String> {
    let mut found = Vec::new();
    for happened in honest_events(history) {
        if let Event::Reads { conversation, topic } = &happened.event
            && history.guessed_topics.contains(topic)
        {
            found.push(format!(
                "strangers know where {} reads {}",
                happened.member,
                abbreviate(conversation)
            ));
        }
    }
    found
}
