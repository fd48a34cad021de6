//! Checks that all members sign the same proposal to extend a given record, because they all read proposals
//! in the Router's order. Only a Byzantine member or a recovery can make them diverge.

use std::collections::BTreeMap;

use crate::conversation::history::{Event, History, MessageSummary, abbreviate};

pub(super) fn check(history: &History) -> Vec<String> {
    let is_recovery = |event: &Event| matches!(event, Event::Gap(_) | Event::Fenced { is_fenced: true, .. });
    if history.byzantine_count() > 0 || history.events.iter().any(|happened| is_recovery(&happened.event)) {
        return Vec::new();
    }
    let mut found = Vec::new();
    let mut signed = BTreeMap::new();
    for happened in &history.events {
        if let Event::Left {
            said: MessageSummary::Signature { action, .. },
            ..
        } = &happened.event
            && let Some(known) = history.actions.get(action)
            && known.slot.previous.is_some()
        {
            let first = *signed.entry(known.slot).or_insert(action);
            if first != action {
                let member = happened.member;
                let action = abbreviate(action);
                let first = abbreviate(first);
                found.push(format!("{member} signs {action}, and another member {first}"));
            }
        }
    }
    found
}
