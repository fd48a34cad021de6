//! Checks that members who are never online at the same time see every sent post on their next visit. A post
//! counts as *sent* once its author ends a visit during which it was able to send. It stops counting if the
//! Router loses the post's notice, because the author then has to come online again.

use std::collections::BTreeMap;

use conclave_conversation::values::PostId;

use crate::conversation::history::{Event, History, RouterLoss, abbreviate};

pub(super) fn check(history: &History) -> Vec<String> {
    let mut found = Vec::new();
    // Maps each post to its author and whether it counts as sent.
    let mut posts: BTreeMap<PostId, (usize, bool)> = BTreeMap::new();
    let mut has_expired = false;
    for (index, happened) in history.events.iter().enumerate() {
        for (_, loss) in history.losses.iter().filter(|(before, _)| *before == index) {
            match loss {
                RouterLoss::Instance => posts.values_mut().for_each(|(_, is_sent)| *is_sent = false),
                // Stop tracking all posts so far, because an author that has already read its own notice
                // cannot detect that the notice has expired.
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
