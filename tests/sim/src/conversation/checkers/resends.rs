//! Checks that, between endpoint restarts, a proposal is resent no more often than the resend schedule
//! allows. Also checks that each transmission is preceded by the certified record that the proposal extends.
//! A new conversation secret restarts the schedule on the new topic.

use std::collections::{BTreeMap, BTreeSet};

use conclave_conversation::{engine::timing::RESENDS_MAX, store::Transition};

use crate::conversation::history::{Event, History, MessageSummary, abbreviate};

pub(super) fn check(history: &History) -> Vec<String> {
    let mut found = Vec::new();
    let mut seen = BTreeSet::new();
    let mut lives: BTreeMap<usize, usize> = BTreeMap::new();
    let mut heads: BTreeMap<(usize, String), usize> = BTreeMap::new();
    let mut extending: BTreeMap<(usize, String), usize> = BTreeMap::new();
    let mut proposed: BTreeMap<(usize, String), usize> = BTreeMap::new();
    let mut secrets = BTreeMap::new();
    let mut moves = BTreeMap::new();
    for happened in history
        .events
        .iter()
        .filter(|happened| history.honest[happened.member])
    {
        let member = happened.member;
        let (id, conversation, said) = match &happened.event {
            // A lazy engine starts each conversation separately, so each load restarts the schedule. The
            // `rest` checker verifies that every load has a cause.
            Event::Loaded(conversation) => {
                *moves.entry((member, conversation)).or_insert(0) += 1;
                continue;
            }
            Event::Opened if history.lazy != Some(member) => {
                *lives.entry(member).or_default() += 1;
                continue;
            }
            // Detect topic changes from the stored secret rather than from `Event::Reads`, because a member
            // whose quota is exhausted proposes on a topic that it does not read.
            Event::Durable(transitions) => {
                for transition in transitions {
                    if let Transition::WatchConversation(watch) = transition
                        && let Some(secret) = watch.watched.secret
                    {
                        let key = (member, &watch.watched.conversation_id);
                        if secrets.insert(key, secret).is_some_and(|before| before != secret) {
                            *moves.entry(key).or_insert(0) += 1;
                        }
                    }
                }
                continue;
            }
            Event::Left {
                id,
                conversation,
                said,
            } => (id, conversation, said),
            _ => continue,
        };
        if !seen.insert(*id) {
            continue;
        }
        match said {
            MessageSummary::Certified(record) => *heads.entry((member, record.to_string())).or_default() += 1,
            MessageSummary::Proposal(action) => {
                let Some(known) = history.actions.get(action) else {
                    continue;
                };
                if history.agent_number(&known.author) != Some(member) {
                    found.push(format!("{member} proposes another's post"));
                }
                let times = proposed.entry((member, action.to_string())).or_default();
                *times += 1;
                let starts = lives.get(&member).copied().unwrap_or(1)
                    + moves.get(&(member, conversation)).copied().unwrap_or(0);
                let most = (1 + RESENDS_MAX as usize) * starts;
                if *times > most {
                    found.push(format!(
                        "{member} proposes {} {times} times, and the limit is {most}",
                        abbreviate(action)
                    ));
                }
                if let Some(previous) = known.slot.previous {
                    let head = (member, previous.to_string());
                    let shown = heads.get(&head).copied().unwrap_or(0);
                    let times = extending.entry(head).or_default();
                    *times += 1;
                    if *times > shown {
                        found.push(format!(
                            "{member} proposes {} without its head before it",
                            abbreviate(action)
                        ));
                    }
                }
            }
            _ => {}
        }
    }
    found
}
