//! Checks that no member is cut off from a conversation. A member that has signed an action never moves to
//! another topic, and still reads its topic at the end of the run. Also checks that no member reads two
//! conversations on the same topic, because a client has only one reader per topic.

use std::collections::{BTreeMap, BTreeSet};

use super::honest_events;
use crate::conversation::history::{Event, History, MessageSummary, abbreviate};

pub(super) fn check(history: &History) -> Vec<String> {
    let mut found = Vec::new();
    let mut topics = BTreeMap::new();
    let mut uses = BTreeMap::new();
    let mut signed = BTreeSet::new();
    for happened in honest_events(history) {
        let member = happened.member;
        match &happened.event {
            Event::Left {
                conversation,
                said: MessageSummary::Signature { .. },
                ..
            } => {
                signed.insert((*conversation, member));
            }
            Event::Reads { conversation, topic } => {
                let key = (*conversation, member);
                if topics.insert(key, topic) != Some(topic) && signed.contains(&key) {
                    found.push(format!(
                        "{member} moves {} to another topic after signing",
                        abbreviate(conversation)
                    ));
                }
                if *uses.entry((member, topic)).or_insert(conversation) != conversation {
                    found.push(format!(
                        "{member} reads {} on another conversation's topic",
                        abbreviate(conversation)
                    ));
                }
            }
            _ => {}
        }
    }
    let end = &history.end;
    for key @ (conversation, member) in end.chains.keys() {
        if end.is_at_rest && signed.contains(key) && end.topics.get(key) != topics.get(key).copied() {
            found.push(format!("{member} no longer reads {}", abbreviate(conversation)));
        }
    }
    found
}
