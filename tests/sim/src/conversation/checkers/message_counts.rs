//! Checks the message counts of a run without faults. With `n` members, there are `2 + 3n` messages per post,
//! `1 + 3n` per GENESIS, and 2 for each additional proposal at the same head (1 for a GENESIS). No post has
//! more than one notice.

use std::collections::{BTreeMap, BTreeSet};

use conclave_conversation::values::ConversationId;

use crate::conversation::history::{Event, History, MessageSummary};

/// The number of messages of each kind in one conversation.
#[derive(Default)]
struct MessageCounts {
    genesis_proposals: usize,
    proposals: usize,
    heads: usize,
    signatures: usize,
    copies: usize,
    votes: usize,
    notices: usize,
    others: usize,
}

pub(super) fn check(history: &History) -> Vec<String> {
    if !history.is_exact {
        return Vec::new();
    }
    let mut seen = BTreeSet::new();
    let mut counted: BTreeMap<ConversationId, MessageCounts> = BTreeMap::new();
    for happened in &history.events[..history.exact_until] {
        let Event::Left {
            id,
            conversation,
            said,
        } = &happened.event
        else {
            continue;
        };
        if !seen.insert(*id) {
            continue;
        }
        let counted = counted.entry(*conversation).or_default();
        match said {
            MessageSummary::Proposal(action)
                if history
                    .actions
                    .get(action)
                    .is_some_and(|action| action.slot.previous.is_none()) =>
            {
                counted.genesis_proposals += 1;
            }
            MessageSummary::Proposal(_) => counted.proposals += 1,
            MessageSummary::Certified(_) => counted.heads += 1,
            MessageSummary::Signature { .. } => counted.signatures += 1,
            MessageSummary::Copy(_) => counted.copies += 1,
            MessageSummary::Vote { .. } => counted.votes += 1,
            MessageSummary::Notice(_) => counted.notices += 1,
            _ => counted.others += 1,
        }
    }
    let mut found = Vec::new();
    for known in &history.conversations {
        let Some(counted) = counted.get(&known.id) else {
            continue;
        };
        let chains = history
            .end
            .chains
            .iter()
            .filter(|((conversation, _), _)| *conversation == known.id);
        let records = chains.map(|(_, chain)| chain.len()).max().unwrap_or(0);
        let each = records * known.members.len();
        let mut require = |what: &str, is: usize, should: usize| {
            if is != should {
                found.push(format!(
                    "{is} {what} for {records} records among {} members, not {should}",
                    known.members.len()
                ));
            }
        };
        require("signatures", counted.signatures, each);
        require("copies", counted.copies, each);
        require("votes", counted.votes, each);
        require("heads", counted.heads, counted.proposals);
        // No post notices are sent in runs that use the conversation specification's Router.
        if counted.notices > 0 {
            require("notices", counted.notices, records);
        }
        require("other messages", counted.others, 0);
        if counted.genesis_proposals + counted.proposals < records {
            require(
                "proposals",
                counted.genesis_proposals + counted.proposals,
                records,
            );
        }
    }
    found
}
