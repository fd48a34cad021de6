//! Checks that all honest members are reading the same topic whenever one of them votes for a GENESIS.

use std::collections::BTreeMap;

use super::honest_events;
use crate::conversation::history::{Event, History, MessageSummary};

pub(super) fn check(history: &History) -> Vec<String> {
    let mut found = Vec::new();
    let mut topics = BTreeMap::new();
    let is_genesis = |record| {
        history
            .records
            .get(record)
            .is_some_and(|(_, slot)| slot.previous.is_none())
    };
    for happened in honest_events(history) {
        let member = happened.member;
        match &happened.event {
            Event::Reads { conversation, topic } => {
                topics.insert((conversation, member), topic);
            }
            Event::Left {
                conversation,
                said: MessageSummary::Vote { record, .. },
                ..
            } if is_genesis(record) => {
                let known = history
                    .conversations
                    .iter()
                    .filter(|known| known.id == *conversation);
                for other in known.flat_map(|known| &known.members) {
                    if history.honest[*other]
                        && topics.get(&(conversation, *other)) != topics.get(&(conversation, member))
                    {
                        found.push(format!(
                            "{member} votes for a GENESIS on a topic that {other} does not read"
                        ));
                    }
                }
            }
            _ => {}
        }
    }
    found
}
