//! Checks that an honest member marks an outbox message as complete only after the Router has accepted it.
//! The `progress` checker would miss most lost messages, because resends hide them.

use std::collections::BTreeSet;

use conclave_conversation::store::Transition;

use super::honest_events;
use crate::conversation::history::{Event, History, abbreviate};

pub(super) fn check(history: &History) -> Vec<String> {
    let mut found = Vec::new();
    let mut ordered = BTreeSet::new();
    for happened in honest_events(history) {
        if let Event::Ordered(id) = &happened.event {
            ordered.insert(id);
        }
        let Event::Durable(transitions) = &happened.event else {
            continue;
        };
        for transition in transitions {
            if let Transition::CompleteOutbound(complete) = transition
                && !ordered.contains(&complete.outbound_id)
            {
                let member = happened.member;
                let id = abbreviate(&complete.outbound_id);
                found.push(format!(
                    "{member} completes {id}, which the Router has not accepted"
                ));
            }
        }
    }
    found
}
