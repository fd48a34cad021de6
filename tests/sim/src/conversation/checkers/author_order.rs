//! Checks that an honest author's posts are certified in the order in which they were bound (stored for
//! sending), despite restarts and lost proposals.

use std::collections::BTreeMap;

use crate::conversation::history::{Event, History, abbreviate};

pub(super) fn check(history: &History) -> Vec<String> {
    let mut bound_at = BTreeMap::new();
    for (index, happened) in history.events.iter().enumerate() {
        if let Event::Bound { post, .. } = &happened.event {
            let author = history.agents[happened.member];
            bound_at.entry((author, *post)).or_insert(index);
        }
    }
    let mut found = Vec::new();
    for ((_, holder), chain) in &history.end.chains {
        let indexes = chain
            .iter()
            .filter(|certified| history.honest[*holder] && certified.author == history.agents[*holder])
            .filter_map(|certified| {
                Some((bound_at.get(&(certified.author, certified.post))?, certified.post))
            });
        let mut latest = 0;
        for (&index, post) in indexes {
            if index < latest {
                found.push(format!(
                    "post {} of {holder} is certified after a later one",
                    abbreviate(&post)
                ));
            }
            latest = latest.max(index);
        }
    }
    found
}
