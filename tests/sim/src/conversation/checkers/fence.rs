//! Checks that a member sends no posts, post notices or action signatures while the conversation is
//! recovering. Only messages for catch-up, re-anchoring and an already staged successor record are allowed.

use std::collections::BTreeSet;

use crate::conversation::history::{Event, History, MessageSummary};

pub(super) fn check(history: &History) -> Vec<String> {
    let mut found = Vec::new();
    let mut fenced = BTreeSet::new();
    for happened in history
        .events
        .iter()
        .filter(|happened| history.honest[happened.member])
    {
        let member = happened.member;
        match &happened.event {
            Event::Opened => fenced.retain(|(holder, _)| *holder != member),
            Event::Fenced {
                conversation,
                is_fenced: true,
            } => {
                fenced.insert((member, *conversation));
            }
            Event::Fenced { conversation, .. } | Event::Unloaded { conversation, .. } => {
                fenced.remove(&(member, *conversation));
            }
            Event::Left {
                conversation, said, ..
            } if fenced.contains(&(member, *conversation)) => {
                if let MessageSummary::Proposal(_)
                | MessageSummary::Signature { .. }
                | MessageSummary::Certified(_)
                | MessageSummary::Notice(_) = said
                {
                    found.push(format!("{member} sends the {said} behind the fence"));
                }
            }
            _ => {}
        }
    }
    found
}
