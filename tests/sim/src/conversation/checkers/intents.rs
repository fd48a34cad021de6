//! Checks that a bound post (one stored for sending) is never lost: it is durable by the time the host is
//! notified, and it is either certified or still bound at the end of the run. Also checks that a send
//! succeeds only after its certified record is durable.

use std::collections::{BTreeMap, BTreeSet};

use conclave_conversation::store::Transition;
use conclave_conversation::values::{PostId, RecordHash};

use crate::conversation::history::{Event, History, abbreviate};

pub(super) fn check(history: &History) -> Vec<String> {
    let mut found = Vec::new();
    let mut bound: BTreeMap<usize, BTreeSet<PostId>> = BTreeMap::new();
    let mut certified: BTreeSet<(usize, RecordHash)> = BTreeSet::new();
    for happened in history
        .events
        .iter()
        .filter(|happened| history.honest[happened.member])
    {
        let member = happened.member;
        match &happened.event {
            Event::Durable(transitions) => {
                for transition in transitions {
                    let row = match transition {
                        Transition::BindPostIntent(bind) => {
                            bound.entry(member).or_default().insert(bind.intent.post_id);
                            continue;
                        }
                        Transition::CertifyRecord(certify) => &certify.record,
                        _ => continue,
                    };
                    certified.insert((member, row.record_hash));
                }
            }
            Event::Bound { post, .. } if !bound.get(&member).is_some_and(|bound| bound.contains(post)) => {
                found.push(format!(
                    "{member} is told that {} is bound, which is not durable",
                    abbreviate(post)
                ));
            }
            Event::Sent {
                request,
                result: Ok(sent),
            } if !certified.contains(&(member, sent.record_hash)) => {
                found.push(format!(
                    "send {} of {member} succeeds without its certified record",
                    request.0
                ));
            }
            _ => {}
        }
    }
    for (member, posts) in bound {
        let chains = history
            .end
            .chains
            .iter()
            .filter(|((_, holder), _)| *holder == member);
        let made: BTreeSet<PostId> = chains
            .flat_map(|(_, chain)| chain.iter().map(|certified| certified.post))
            .collect();
        let still: BTreeSet<PostId> = history
            .end
            .bound
            .get(&member)
            .into_iter()
            .flatten()
            .copied()
            .collect();
        for post in posts
            .iter()
            .filter(|post| !made.contains(*post) && !still.contains(*post))
        {
            found.push(format!("{member} lost its post {}", abbreviate(post)));
        }
    }
    found
}
