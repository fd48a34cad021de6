//! Checks that honest members make progress without outside help: if all members are honest and come back
//! online with their stores intact, every member certifies every sent post without a Router restart.
//! Endpoints may restart.
//!
//! The `progress` checker is weaker. It allows a final Router restart, which releases every lock, but the
//! real backend never does that by itself.

use std::collections::{BTreeMap, BTreeSet};

use conclave_conversation::store::Transition;

use super::durable_transitions;
use crate::conversation::history::{History, RouterLoss, abbreviate};

pub(super) fn check(history: &History) -> Vec<String> {
    let until = history.end.router_restarted_at.unwrap_or(history.events.len());
    let has_restarted = |(index, loss): &(usize, RouterLoss)| *loss == RouterLoss::Instance && *index < until;
    if history.byzantine_count() > 0 || history.has_false_notices || history.losses.iter().any(has_restarted)
    {
        return Vec::new();
    }
    let mut sent = BTreeMap::new();
    let mut certified = BTreeSet::new();
    for (_, member, transition) in durable_transitions(history).take_while(|(index, ..)| *index < until) {
        match transition {
            Transition::BindPostIntent(bind) => {
                sent.insert(bind.intent.post_id, (member, bind.intent.conversation_id));
            }
            Transition::CertifyRecord(certify) => {
                certified.insert((member, certify.record.post_id));
            }
            _ => {}
        }
    }
    let mut found = Vec::new();
    for (post, (author, conversation)) in sent {
        let known = history
            .conversations
            .iter()
            .filter(|known| known.id == conversation);
        let missing: Vec<usize> = known
            .flat_map(|known| known.members.iter().copied())
            .filter(|member| !certified.contains(&(*member, post)))
            .collect();
        if !missing.is_empty() {
            found.push(format!(
                "{} of {author} is not certified at {missing:?}",
                abbreviate(&post)
            ));
        }
    }
    found
}
