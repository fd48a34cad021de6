//! Checks that members who never overlap see every sent post at their next visit. A post is *sent* once its
//! author has left a conversation in which it could send. That ends when the Router loses the notice: the
//! author must then come again.

use std::collections::BTreeMap;

use conclave_conversation::values::PostId;

use crate::conversation::history::{Event, History, RouterLoss, abbreviate};

pub(super) fn check(history: &History) -> Vec<String> {
    let mut found = Vec::new();
    // For each post: its author, and whether it is sent.
    let mut posts: BTreeMap<PostId, (usize, bool)> = BTreeMap::new();
    let mut has_expired = false;
    for (index, happened) in history.events.iter().enumerate() {
        for (_, loss) in history.losses.iter().filter(|(before, _)| *before == index) {
            match loss {
                RouterLoss::Instance => posts.values_mut().for_each(|(_, is_sent)| *is_sent = false),
                // An author that had read its own notice does not learn that it has expired.
                RouterLoss::Expiry => (posts, has_expired) = (BTreeMap::new(), true),
            }
        }
        let member = happened.member;
        match &happened.event {
            Event::Bound { post, .. } => {
                posts.insert(*post, (member, false));
            }
            Event::Settled(standing) => {
                // A member whose invitation has expired cannot find the topic.
                let can_read = standing.is_stored || !has_expired;
                for (post, (author, is_sent)) in &mut posts {
                    if *author == member {
                        *is_sent |= standing.can_send && standing.unfinished.contains(post);
                    } else if *is_sent && can_read && !standing.shown.contains(post) {
                        found.push(format!("{member} leaves without seeing {}", abbreviate(post)));
                    }
                }
            }
            _ => {}
        }
    }
    found
}
