//! Checks that a feed delivers its messages in order and skips none, except those that the Router has
//! dropped. After a crash, or when a conversation is loaded, a feed must resume at its durable cursor, even
//! if later messages were already delivered. A new topic must be read from the start.

use std::collections::{BTreeMap, BTreeSet};

use conclave_conversation::{engine::Feed, store::Transition};
use conclave_crypto::RouterInstanceId;

use crate::conversation::history::{Event, History};

/// Each member's read position in each feed, as a Router instance and a position within that instance.
type FeedPositions = BTreeMap<(usize, Feed), (RouterInstanceId, u64)>;

pub(super) fn check(history: &History) -> Vec<String> {
    let mut found = Vec::new();
    let mut durable = FeedPositions::new();
    let mut handed_over = FeedPositions::new();
    let mut gaps = BTreeSet::new();
    let mut topics = BTreeMap::new();
    for happened in history
        .events
        .iter()
        .filter(|happened| history.honest[happened.member])
    {
        let member = happened.member;
        match &happened.event {
            Event::Opened => {
                handed_over.retain(|(reader, _), _| *reader != member);
                gaps.retain(|(reader, _)| *reader != member);
            }
            Event::Loaded(conversation) => {
                handed_over.remove(&(member, Feed::Conversation(*conversation)));
            }
            Event::Durable(transitions) => {
                for transition in transitions {
                    if let Transition::AdvanceCursor(advance) = transition {
                        let cursor = &advance.cursor;
                        let at = (cursor.router_instance_id, cursor.position);
                        durable.insert((member, cursor.feed), at);
                    }
                }
            }
            Event::Reads { conversation, topic } => {
                let key = (member, Feed::Conversation(*conversation));
                if topics.insert(key, topic) != Some(topic) {
                    durable.remove(&key);
                    handed_over.remove(&key);
                }
            }
            Event::Gap(feed) => {
                gaps.insert((member, *feed));
            }
            Event::Handed {
                feed,
                instance,
                position,
            } => {
                let key = (member, *feed);
                let instance = *instance;
                let of_instance = |read: &FeedPositions| {
                    let known = read.get(&key).filter(|(of, _)| *of == instance);
                    known.map(|(_, position)| *position)
                };
                let last = of_instance(&handed_over)
                    .or_else(|| of_instance(&durable))
                    .unwrap_or(0);
                if *position > last + 1 && !gaps.remove(&key) {
                    found.push(format!("{member} is handed {position} of {feed} after {last}"));
                }
                handed_over.insert(key, (instance, last.max(*position)));
            }
            _ => {}
        }
    }
    found
}
