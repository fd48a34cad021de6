//! Checks that merely loading a conversation sends no messages. A conversation that was evicted with no
//! pending work must stay silent until it receives an envelope, a post or consent choice from the owner, or a
//! reason to recover. Only the first day is checked, because after that the engine may also send a wake-up
//! nudge.

use std::collections::BTreeSet;

use conclave_conversation::{engine::Feed, store::Transition};

use crate::conversation::{
    history::{Event, History, abbreviate},
    sleepers::DAY,
};

pub(super) fn check(history: &History) -> Vec<String> {
    let mut found = Vec::new();
    let mut idle = BTreeSet::new();
    let events = history.events.iter().take_while(|happened| happened.at_us < DAY);
    for happened in events.filter(|happened| history.lazy == Some(happened.member)) {
        match &happened.event {
            Event::Unloaded {
                conversation,
                is_done: true,
            } => {
                idle.insert(conversation);
            }
            Event::Handed {
                feed: Feed::Conversation(conversation),
                ..
            }
            | Event::Fenced {
                conversation,
                is_fenced: true,
            } => {
                idle.remove(conversation);
            }
            Event::Durable(transitions) => {
                for transition in transitions {
                    match transition {
                        Transition::BindPostIntent(bind) => idle.remove(&bind.intent.conversation_id),
                        Transition::WatchConversation(watch) => idle.remove(&watch.watched.conversation_id),
                        Transition::ReplaceGenesisAnchor(restart) => {
                            idle.remove(&restart.anchor.conversation_id)
                        }
                        _ => false,
                    };
                }
            }
            Event::Left {
                conversation, said, ..
            } if idle.remove(conversation) => {
                let member = happened.member;
                let conversation = abbreviate(conversation);
                found.push(format!(
                    "{member} sends the {said} in {conversation} without a cause"
                ));
            }
            _ => {}
        }
    }
    found
}
