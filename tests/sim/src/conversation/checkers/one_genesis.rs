//! Checks that a conversation among honest members ends up with exactly one GENESIS, no matter how many
//! members start it. In a run without faults, this must not require a restart.

use std::collections::BTreeSet;

use conclave_conversation::store::Transition;

use super::durable_transitions;
use crate::conversation::history::{History, abbreviate};

pub(super) fn check(history: &History) -> Vec<String> {
    let mut found = Vec::new();
    for known in &history.conversations {
        let is_started = durable_transitions(history).any(|(_, _, transition)| {
            matches!(transition, Transition::BindPostIntent(bind) if bind.intent.conversation_id == known.id)
        });
        let first = |member: &usize| Some(history.end.chains.get(&(known.id, *member))?.first()?.record);
        let firsts: BTreeSet<_> = known.members.iter().map(first).collect();
        let are_honest = known.members.iter().all(|member| history.honest[*member]);
        if firsts.iter().flatten().count() > 1 {
            found.push(format!("{} has several first posts", abbreviate(&known.id)));
        } else if is_started && are_honest && firsts.contains(&None) {
            found.push(format!(
                "{} does not begin at every member",
                abbreviate(&known.id)
            ));
        }
    }
    if history.is_exact && history.end.stages > 0 {
        found.push("the members are stuck without any fault".to_owned());
    }
    found
}
