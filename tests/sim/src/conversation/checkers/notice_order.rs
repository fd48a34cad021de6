//! Checks that in a conversation of fewer than four members, each post is certified after every post that its
//! author had received before writing it. Byzantine behaviour and false or lost post notices can change that
//! order, so such runs are skipped. The `progress` checker verifies that no member waits forever.

use std::collections::BTreeMap;

use conclave_conversation::{store::Transition, values::PostId};

use super::durable_transitions;
use crate::conversation::history::{History, abbreviate};

pub(super) fn check(history: &History) -> Vec<String> {
    if history.has_false_notices
        || history.has_small_quotas
        || !history.losses.is_empty()
        || history.byzantine_count() > 0
    {
        return Vec::new();
    }
    let mut received = BTreeMap::<_, Vec<PostId>>::new();
    let mut earlier = BTreeMap::new();
    for (_, member, transition) in durable_transitions(history) {
        match transition {
            Transition::PutPostNotice(keep) if keep.notice.canonical_intent.is_some() => {
                let posts = received.entry((member, keep.notice.conversation_id));
                posts.or_default().push(keep.notice.post_id);
            }
            Transition::BindPostIntent(bind) => {
                let posts = received.get(&(member, bind.intent.conversation_id));
                earlier.insert(bind.intent.post_id, posts.cloned().unwrap_or_default());
            }
            _ => {}
        }
    }
    let mut found = Vec::new();
    for known in history
        .conversations
        .iter()
        .filter(|known| known.members.len() < 4)
    {
        let chain = history.end.chains.get(&(known.id, known.members[0]));
        let posts: Vec<PostId> = chain
            .into_iter()
            .flatten()
            .map(|certified| certified.post)
            .collect();
        for (index, post) in posts.iter().enumerate() {
            for seen in earlier.get(post).into_iter().flatten() {
                if !posts[..index].contains(seen) {
                    found.push(format!(
                        "{} overtakes {}, which its author had seen",
                        abbreviate(post),
                        abbreviate(seen)
                    ));
                }
            }
        }
    }
    found
}
