//! Checks that a Subscribe stream:
//!
//! - starts with Started (API-250);
//! - acknowledges every update in order, with targets read after the update (API-252);
//! - keeps registrations separate (API-253);
//! - delivers each topic's envelopes once, in order and without gaps (API-254);
//! - does not make one registration wait for another's history (API-261);
//! - pings only when allowed (API-257), and ends only for a valid reason (API-259).

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use bytes::Bytes;
use conclave_grpc_web::Code;
use conclave_proto::xmtp::backend::v1::EnvelopeMeta;

use super::{Violation, indexes::HistoryIndexes, violation};
use crate::backend::{
    history::{History, Moment, meta_id, meta_topic, short_hex},
    subscription::{Event, SentUpdate, Subscription},
};

pub(super) fn check(history: &History, indexes: &HistoryIndexes) -> Vec<Violation> {
    let subscriptions = history.subscriptions.iter();
    subscriptions
        .flat_map(|subscription| {
            let mut replay = StreamReplay::new(indexes, history.is_output_short);
            replay.run(subscription);
            let found = replay.found.into_iter();
            found.map(move |(text, ids)| violation(format!("{text}: {subscription}"), ids))
        })
        .collect()
}

/// Describes the envelopes and acknowledgments that an open stream has not delivered yet.
pub(in crate::backend) fn describe_undelivered(
    subscription: &Subscription,
    indexes: &HistoryIndexes,
) -> Vec<String> {
    let mut replay = StreamReplay::new(indexes, false);
    replay.run(subscription);
    let late = replay.registered.iter().filter(|(topic, known)| {
        let log = indexes.logs.get(*topic).and_then(|log| log.last());
        known.last < log.map_or(0, meta_id)
    });
    let mut missing: Vec<String> = late
        .map(|(topic, known)| format!("{} stays at {}", short_hex(topic), known.last))
        .collect();
    let pending = replay.pending.iter();
    missing.extend(pending.map(|(_, asked)| format!("update {} stays unanswered", asked.id)));
    missing
}

struct Registration {
    number: u64,
    /// The id up to which every envelope has been delivered or was skipped by the starting cursor.
    last: u64,
    target: u64,
    /// The registrations that must receive a catch-up frame before this one receives its next.
    waits_for: BTreeSet<u64>,
}

impl Registration {
    fn has_history(&self) -> bool {
        self.last < self.target
    }
}

/// A stream's state, rebuilt event by event.
struct StreamReplay<'a> {
    indexes: &'a HistoryIndexes,
    is_output_short: bool,
    is_started: bool,
    registered: BTreeMap<Bytes, Registration>,
    last_number: u64,
    pending: VecDeque<(Moment, SentUpdate)>,
    /// The nonce of the server's unanswered Ping.
    pending_ping: Option<u64>,
    own_pings: VecDeque<u64>,
    is_half_closed: bool,
    found: Vec<(String, Vec<u64>)>,
}

impl<'a> StreamReplay<'a> {
    fn new(indexes: &'a HistoryIndexes, is_output_short: bool) -> Self {
        Self {
            indexes,
            is_output_short,
            is_started: false,
            registered: BTreeMap::new(),
            last_number: 0,
            pending: VecDeque::new(),
            pending_ping: None,
            own_pings: VecDeque::new(),
            is_half_closed: false,
            found: Vec::new(),
        }
    }

    fn report_violation(&mut self, text: String, ids: &[u64]) {
        self.found.push((text, ids.to_vec()));
    }

    fn run(&mut self, subscription: &Subscription) {
        for (moment, _, event) in &subscription.events {
            let is_frame = !matches!(
                event,
                Event::Sent(_) | Event::SentPing(_) | Event::SentPong(_) | Event::EndedItsHalf
            );
            if is_frame && self.is_started == matches!(event, Event::Started) {
                self.report_violation(format!("at {moment} Started is not the first frame"), &[]);
            }
            match event {
                Event::Started => self.is_started = true,
                Event::Sent(asked) => self.pending.push_back((*moment, asked.clone())),
                Event::Applied(id, targets) => self.apply(*moment, *id, targets),
                Event::Messages(metas) => self.deliver(*moment, metas),
                Event::Pinged(nonce) => {
                    if let Some(earlier) = self.pending_ping.replace(*nonce) {
                        self.report_violation(
                            format!("at {moment} a Ping came while {earlier} was unanswered"),
                            &[],
                        );
                    }
                }
                Event::SentPong(_) => self.pending_ping = None,
                Event::SentPing(nonce) => self.own_pings.push_back(*nonce),
                Event::Ponged(nonce) => {
                    if self.own_pings.pop_front() != Some(*nonce) {
                        self.report_violation(format!("at {moment} a Pong answers nothing"), &[]);
                    }
                }
                Event::EndedItsHalf => self.is_half_closed = true,
            }
        }
        self.check_end(subscription);
    }

    fn apply(&mut self, moment: Moment, id: u64, targets: &[(Bytes, u64)]) {
        let Some((sent, asked)) = self.pending.pop_front().filter(|(_, asked)| asked.id == id) else {
            return self.report_violation(format!("at {moment} Applied {id} answers another update"), &[]);
        };
        for topic in &asked.removes {
            if let Some(removed) = self.registered.remove(topic) {
                self.clear_waits_for(removed.number);
            }
        }
        let added: Vec<&(Bytes, u64)> = asked
            .adds
            .iter()
            .filter(|(topic, _)| !self.registered.contains_key(topic))
            .collect();
        let topics = |list: Vec<&Bytes>| list.iter().map(|topic| short_hex(topic)).collect::<Vec<_>>();
        let wanted = topics(added.iter().map(|(topic, _)| topic).collect());
        let got = topics(targets.iter().map(|(topic, _)| topic).collect());
        if wanted != got {
            return self.report_violation(format!("Applied {id} lists {got:?} and not {wanted:?}"), &[]);
        }
        for ((topic, cursor), (_, target)) in added.into_iter().zip(targets) {
            self.check_target(moment, sent, topic, *target);
            self.last_number += 1;
            let registered = Registration {
                number: self.last_number,
                last: *cursor,
                target: *target,
                waits_for: BTreeSet::new(),
            };
            self.registered.insert(topic.clone(), registered);
        }
    }

    /// Checks that a catch-up target is 0 or the id of an envelope on its topic, and that no client saw a
    /// later envelope before the update was sent.
    fn check_target(&mut self, moment: Moment, sent: Moment, topic: &Bytes, target: u64) {
        let log = self.indexes.logs.get(topic).map_or(&[][..], Vec::as_slice);
        let known = log.iter().find(|meta| meta_id(meta) == target);
        if target != 0 && known.is_none() {
            self.report_violation(
                format!("the target {target} of {} is no envelope", short_hex(topic)),
                &[target],
            );
        }
        let seen = |id: u64| self.indexes.first_seen.get(&id).copied();
        let above = log
            .iter()
            .map(meta_id)
            .find(|id| *id > target && seen(*id).is_some_and(|seen| seen < sent));
        if let Some(id) = above {
            let text = format!(
                "the target of {} at {moment} is {target}, and {id} was known by {sent}",
                short_hex(topic)
            );
            self.report_violation(text, &[target, id]);
        }
    }

    fn deliver(&mut self, moment: Moment, metas: &[EnvelopeMeta]) {
        let mut history_of = BTreeSet::new();
        let mut wrong = Vec::new();
        for meta in metas {
            let topic = meta_topic(meta);
            let id = meta_id(meta);
            let Some(known) = self.registered.get_mut(&topic) else {
                wrong.push((
                    format!("at {moment} {id} of {} comes unasked", short_hex(&topic)),
                    vec![id],
                ));
                continue;
            };
            let next = self.indexes.ids_between(&topic, known.last, id);
            if next != [id] {
                let text = format!(
                    "at {moment} {id} of {} follows {}, and the topic holds {next:?} there",
                    short_hex(&topic),
                    known.last
                );
                wrong.push((text, vec![id]));
            }
            if id <= known.target {
                history_of.insert(known.number);
            }
            known.last = known.last.max(id);
        }
        self.found.extend(wrong);
        for number in &history_of {
            self.clear_waits_for(*number);
        }
        self.check_fairness(moment, &history_of);
    }

    /// Removes a registration from every `waits_for` set.
    fn clear_waits_for(&mut self, number: u64) {
        for known in self.registered.values_mut() {
            known.waits_for.remove(&number);
        }
    }

    fn check_fairness(&mut self, moment: Moment, history_of: &BTreeSet<u64>) {
        // The server may already have removed a registration before it acknowledges the removal.
        let is_leaving = |topic: &Bytes| {
            let mut pending = self.pending.iter();
            pending.any(|(_, asked)| asked.removes.contains(topic))
        };
        let others = self.registered.iter().filter(|(topic, known)| {
            known.has_history() && !history_of.contains(&known.number) && !is_leaving(topic)
        });
        let behind: BTreeSet<u64> = others.map(|(_, known)| known.number).collect();
        let mut unfair = Vec::new();
        for (topic, known) in &mut self.registered {
            // Stop waiting for registrations that have caught up in the meantime, such as through pushes.
            known.waits_for.retain(|number| behind.contains(number));
            if !history_of.contains(&known.number) {
                continue;
            }
            if !known.waits_for.is_empty() {
                unfair.push(format!(
                    "at {moment} {} gets history twice before another got any",
                    short_hex(topic)
                ));
            }
            known.waits_for.clone_from(&behind);
        }
        for text in unfair {
            self.report_violation(text, &[]);
        }
    }

    fn check_end(&mut self, subscription: &Subscription) {
        let Some(code) = subscription.ended else { return };
        let is_fair = match code {
            Code::Unavailable => true,
            Code::Ok => self.is_half_closed && (self.pending.is_empty() || subscription.breaks_rules),
            Code::InvalidArgument => subscription.breaks_rules,
            // Either the client did not answer a Ping, or a shard timed out waiting for the Sequencer while
            // reading heads.
            Code::DeadlineExceeded => {
                !self.pending.is_empty()
                    || !subscription.behaviour.responds_to_pings && self.pending_ping.is_some()
            }
            Code::ResourceExhausted => self.is_output_short,
            _ => false,
        };
        if !is_fair {
            self.report_violation(format!("it ends with {code} for no reason"), &[]);
        }
    }
}
