//! Checks the cost of a post on a constant-latency link while no other post is in flight: the exact number of
//! round trips, and the number of publishes and commits (decision 0032). Computation takes no virtual time,
//! so all measured delay comes from the protocol.

use std::collections::BTreeMap;

use conclave_conversation::{
    engine::{
        SentPost,
        timing::{COMMIT_DELAY_MS, RESEND_BASE_MS},
    },
    store::Transition,
};

use crate::conversation::{
    history::{Event, History, abbreviate},
    world::MS,
};

/// The maximum number of commits per member for any post after the first, not counting the commit that
/// acknowledges the delivery.
const COMMITS_MAX: usize = 5;

struct Post {
    author: usize,
    sent: SentPost,
    bound_us: u64,
    sent_us: u64,
    /// The time by which every member has stored the last vote.
    quiet_us: u64,
}

pub(super) fn check(history: &History) -> Vec<String> {
    let Some(trip_us) = history.trip_us else {
        return Vec::new();
    };
    let posts = posts(history, trip_us);
    let is_alone = |post: &&Post| {
        let overlaps = |other: &&Post| other.bound_us <= post.quiet_us && post.bound_us <= other.quiet_us;
        posts.iter().filter(overlaps).count() == 1
    };
    posts
        .iter()
        .filter(is_alone)
        .flat_map(|post| check_post(history, post, trip_us))
        .collect()
}

fn posts(history: &History, trip_us: u64) -> Vec<Post> {
    let mut posts = Vec::new();
    let mut bound = BTreeMap::new();
    for happened in &history.events {
        match &happened.event {
            Event::Bound { request, .. } => {
                bound.insert(request, happened.at_us);
            }
            Event::Sent {
                request,
                result: Ok(sent),
            } => posts.push(Post {
                author: happened.member,
                sent: *sent,
                bound_us: bound[request],
                sent_us: happened.at_us,
                quiet_us: happened.at_us + 2 * trip_us + COMMIT_DELAY_MS * MS,
            }),
            _ => {}
        }
    }
    posts
}

fn check_post(history: &History, post: &Post, trip_us: u64) -> Vec<String> {
    let mut found = Vec::new();
    let mut report = |problem: String| found.push(format!("{} {problem}", abbreviate(&post.sent.post_id)));
    let known = history
        .conversations
        .iter()
        .find(|known| known.id == post.sent.conversation_id);
    let members = &known.expect("a conversation of the simulation").members;
    let is_first = history.records[&post.sent.record_hash].1.previous.is_none();
    let lower = members
        .iter()
        .filter(|member| history.agents[**member] < history.agents[post.author]);
    let (trips, announcements) = match (is_first && members.len() > 2, lower.count()) {
        (false, _) => (3, 0),
        // The invited members subscribe before they sign.
        (true, 0 | 1) => (4, 0),
        // The author first requests the conversation secret, and the two members with the lowest ids both
        // respond.
        (true, _) if 2 * trip_us < RESEND_BASE_MS * MS => (5, 3),
        // A delayed receipt takes two round trips. An author that has not measured the round-trip time yet
        // repeats its request before the receipt arrives.
        (true, _) => (5, 6),
    };
    let taken_ms = (post.sent_us - post.bound_us) / MS;
    let expected_ms = trips * trip_us / MS;
    if taken_ms != expected_ms {
        report(format!(
            "takes {taken_ms} ms, and {trips} trips are {expected_ms}"
        ));
    }
    // The post's notice must show the text to every member within 1.5 round trips (decision 0060). The first
    // post is exempt, because the invited members need another round trip to subscribe.
    let has_text = |member: &usize| {
        history.events.iter().any(|happened| {
            let is_notice = |transition: &Transition| {
                matches!(transition, Transition::PutPostNotice(keep) if keep.notice.post_id == post.sent.post_id)
            };
            happened.member == *member
                && happened.at_us <= post.bound_us + 3 * trip_us / 2
                && matches!(&happened.event, Event::Durable(transitions) if transitions.iter().any(is_notice))
        })
    };
    if !is_first && !members.iter().all(has_text) {
        report("is not shown within a trip and a half".to_owned());
    }
    let mut publishes = 0;
    let mut commits = vec![0; history.agents.len()];
    let acknowledges = |transition| matches!(transition, &Transition::AcknowledgeDelivery(_));
    for happened in &history.events[..history.exact_until] {
        match &happened.event {
            _ if !(post.bound_us..=post.quiet_us).contains(&happened.at_us) => {}
            Event::Published => publishes += 1,
            Event::Durable(transitions) if !transitions.iter().any(acknowledges) => {
                commits[happened.member] += 1
            }
            _ => {}
        }
    }
    if publishes > 1 + 2 * members.len() + announcements {
        report(format!("takes {publishes} publishes"));
    }
    if !is_first && commits.iter().any(|count| *count > COMMITS_MAX) {
        report(format!("takes {commits:?} commits"));
    }
    found
}
