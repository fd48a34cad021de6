//! The invariants that every history must satisfy, one per file.
//!
//! A checker cannot see inside the engines. It reads only the [`History`]: commits, sent messages,
//! deliveries, and the final contents of the stores.

mod agreement;
mod author_order;
mod cursors;
mod damaged_stores;
mod deliveries;
mod durable_before_sent;
mod early_records;
mod envelopes;
mod fence;
mod friends;
mod hidden_topics;
mod intents;
mod junk;
mod kept_topic;
mod key_use;
mod liveness;
mod message_counts;
mod named_secrets;
mod nothing_due;
mod notice_order;
mod one_genesis;
mod one_lock;
mod one_topic;
mod own_votes;
mod post_ids;
mod progress;
mod receipts;
mod resends;
mod rest;
mod same_as_start;
mod same_history;
mod sent_is_seen;
mod signed_stays;
mod sleepers;
mod thresholds;
mod trips;
mod unbroken;
mod verified_once;

#[cfg(test)]
mod tests;

use conclave_conversation::{certificates::tolerated_faults, store::Transition};

use super::history::{Event, History, TimedEvent};
use crate::report::Violation;

type Checker = fn(&History) -> Vec<String>;

/// The checkers of each honest member's own behaviour, which apply with any number of Byzantine members.
const ALWAYS: [(&str, Checker); 20] = [
    ("unbroken", unbroken::check),
    ("durable_before_sent", durable_before_sent::check),
    ("receipts", receipts::check),
    ("own_votes", own_votes::check),
    ("cursors", cursors::check),
    ("fence", fence::check),
    ("intents", intents::check),
    ("resends", resends::check),
    ("kept_topic", kept_topic::check),
    ("named_secrets", named_secrets::check),
    ("envelopes", envelopes::check),
    ("hidden_topics", hidden_topics::check),
    ("signed_stays", signed_stays::check),
    ("junk", junk::check),
    ("key_use", key_use::check),
    ("same_as_start", same_as_start::check),
    ("nothing_due", nothing_due::check),
    ("rest", rest::check),
    ("damaged_stores", damaged_stores::check),
    ("verified_once", verified_once::check),
];

/// The checkers that apply only if at most `f` members are Byzantine, where `f` is the number that the
/// protocol tolerates.
const WITHIN_F: [(&str, Checker); 18] = [
    ("agreement", agreement::check),
    ("thresholds", thresholds::check),
    ("same_history", same_history::check),
    ("deliveries", deliveries::check),
    ("post_ids", post_ids::check),
    ("author_order", author_order::check),
    ("notice_order", notice_order::check),
    ("sent_is_seen", sent_is_seen::check),
    ("sleepers", sleepers::check),
    ("message_counts", message_counts::check),
    ("trips", trips::check),
    ("one_topic", one_topic::check),
    ("one_genesis", one_genesis::check),
    ("one_lock", one_lock::check),
    ("early_records", early_records::check),
    ("friends", friends::check),
    ("progress", progress::check),
    ("liveness", liveness::check),
];

/// Runs every checker that applies to `history` and returns the violations.
pub(super) fn check(history: &History) -> Vec<Violation> {
    let byzantine = history.byzantine_count();
    let within = byzantine <= tolerated_faults(history.honest.len());
    let checkers = ALWAYS.iter().chain(WITHIN_F.iter().filter(|_| within));
    checkers
        .flat_map(|(checker, run)| {
            run(history).into_iter().map(|text| Violation {
                checker,
                text,
                ids: Vec::new(),
            })
        })
        .collect()
}

/// Returns the names of the checkers that fail in a run with more Byzantine members than the protocol
/// tolerates. Such failures are allowed, but are still reported.
pub(super) fn failing_beyond_f(history: &History) -> Vec<&'static str> {
    if history.byzantine_count() <= tolerated_faults(history.honest.len()) {
        return Vec::new();
    }
    let failing = WITHIN_F.iter().filter(|(_, run)| !run(history).is_empty());
    failing.map(|(checker, _)| *checker).collect()
}

/// Returns the events of honest members, in order.
fn honest_events(history: &History) -> impl Iterator<Item = &TimedEvent> {
    history
        .events
        .iter()
        .filter(|happened| history.honest[happened.member])
}

/// Returns the transitions that honest members made durable, in order, as
/// `(event index, member, transition)`.
fn durable_transitions(history: &History) -> impl Iterator<Item = (usize, usize, &Transition)> {
    let events = history.events.iter().enumerate();
    events
        .filter(|(_, happened)| history.honest[happened.member])
        .flat_map(|(index, happened)| {
            let transitions: &[Transition] = match &happened.event {
                Event::Durable(transitions) => transitions,
                _ => &[],
            };
            transitions
                .iter()
                .map(move |transition| (index, happened.member, transition))
        })
}
