//! Checks that each send has a unique `PostId`, and that each post is certified at most once, with the
//! content that its author submitted. No post may be certified in the name of an honest author who did not
//! submit it.

use std::collections::{BTreeMap, BTreeSet};

use conclave_conversation::{
    store::Transition,
    values::{ClosedSchemaValue, ContentPart, PostId, PostIntent},
};

use super::durable_transitions;
use crate::conversation::history::{Event, History, abbreviate};

pub(super) fn check(history: &History) -> Vec<String> {
    let mut found = Vec::new();
    let mut bound: BTreeMap<PostId, String> = BTreeMap::new();
    for (_, member, transition) in durable_transitions(history) {
        let Transition::BindPostIntent(bind) = transition else {
            continue;
        };
        let text = PostIntent::decode(bind.intent.canonical_intent.as_bytes())
            .ok()
            .and_then(post_text);
        let before = bound.insert(bind.intent.post_id, text.unwrap_or_default());
        if before.is_some() {
            found.push(format!(
                "{member} binds two posts as {}",
                abbreviate(&bind.intent.post_id)
            ));
        }
    }
    let mut requests: BTreeMap<PostId, u64> = BTreeMap::new();
    for happened in &history.events {
        if let Event::Bound { request, post, text } = &happened.event
            && history.honest[happened.member]
        {
            let before = *requests.entry(*post).or_insert(request.0);
            if before != request.0 {
                found.push(format!(
                    "sends {before} and {} share {}",
                    request.0,
                    abbreviate(post)
                ));
            }
            if bound.get(post).is_some_and(|kept| kept != text) {
                found.push(format!(
                    "{} is bound with another content than was sent",
                    abbreviate(post)
                ));
            }
        }
    }
    for ((_, member), chain) in &history.end.chains {
        let mut seen = BTreeSet::new();
        for certified in chain {
            let name = abbreviate(&certified.post);
            if !seen.insert((certified.author, certified.post)) {
                found.push(format!("{member} holds {name} twice"));
            }
            if history.is_honest(&certified.author) {
                match bound.get(&certified.post) {
                    None => found.push(format!("{member} holds {name}, which its author never bound")),
                    Some(text) if *text != certified.text => {
                        found.push(format!(
                            "{member} holds {name} with another content than its author bound"
                        ));
                    }
                    Some(_) => {}
                }
            }
        }
    }
    found
}

fn post_text(intent: PostIntent) -> Option<String> {
    match intent.content.parts().as_slice() {
        [ContentPart::Text { text }] => Some(text.clone()),
        _ => None,
    }
}
