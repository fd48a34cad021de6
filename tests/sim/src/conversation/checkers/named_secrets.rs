//! Checks that only the two members with the lowest ids can set a conversation's secret: if both are honest,
//! no honest member reads a wrong topic, even briefly.

use super::honest_events;
use crate::conversation::history::{Event, History, abbreviate};

pub(super) fn check(history: &History) -> Vec<String> {
    let mut found = Vec::new();
    for happened in honest_events(history) {
        if let Event::Reads { conversation, topic } = &happened.event
            && history
                .true_topics
                .get(conversation)
                .is_some_and(|right| right != topic)
        {
            found.push(format!(
                "{} reads {} on a topic that the first two did not name",
                happened.member,
                abbreviate(conversation)
            ));
        }
    }
    found
}
