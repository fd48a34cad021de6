//! Checks that a flood from strangers never makes a member drop a conversation in which it has signed an
//! action. Otherwise the member could sign a second GENESIS under the same anchor, which the `own_votes`
//! checker would report.

use std::collections::BTreeSet;

use conclave_conversation::store::Transition;

use super::honest_events;
use crate::conversation::history::{Event, History, MessageSummary, abbreviate};

pub(super) fn check(history: &History) -> Vec<String> {
    let mut found = Vec::new();
    let mut signed = BTreeSet::new();
    for happened in honest_events(history) {
        let member = happened.member;
        match &happened.event {
            Event::Left {
                conversation,
                said: MessageSummary::Signature { .. },
                ..
            } => {
                signed.insert((member, *conversation));
            }
            Event::Durable(transitions) => {
                for transition in transitions {
                    if let Transition::UnwatchConversation(dropped) = transition
                        && signed.contains(&(member, dropped.conversation_id))
                    {
                        found.push(format!(
                            "{member} drops {} after signing",
                            abbreviate(&dropped.conversation_id)
                        ));
                    }
                }
            }
            _ => {}
        }
    }
    found
}
