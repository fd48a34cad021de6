//! Checks that each host receives every post from other members and none of its own.
//!
//! Deliveries must follow the order of local commits, and therefore the order of each conversation. A lazy
//! engine guarantees only the order within each conversation. Until a post is acknowledged, it is delivered
//! once each time the endpoint starts, with the same token and bytes.

use std::collections::{BTreeMap, BTreeSet};

use conclave_conversation::values::{ConversationId, DeliveryToken, RecordHash};
use conclave_conversation::{
    engine::{DeliveredMessage, Delivery},
    store::Transition,
};

use crate::conversation::history::{Event, History, abbreviate};

#[derive(Default)]
struct HostDeliveries {
    /// The first delivery of each record.
    first: BTreeMap<RecordHash, Delivery>,
    /// The records whose certification is durable.
    certified: BTreeSet<RecordHash>,
    /// The tokens whose acknowledgment is durable.
    accepted: BTreeSet<DeliveryToken>,
    /// The last delivery sequence number since the endpoint was opened. It is tracked per conversation for a
    /// lazy engine, and under the single key `None` otherwise.
    last: BTreeMap<Option<ConversationId>, u64>,
}

impl HostDeliveries {
    fn check_delivery(&mut self, delivery: &Delivery, is_lazy: bool) -> Option<&'static str> {
        let record = delivery.record_hash;
        let is_certified = self.certified.contains(&record);
        let before = self.first.entry(record).or_insert_with(|| delivery.clone());
        if *before != *delivery {
            return Some("with another token, place or content than before");
        }
        if !is_certified {
            return Some("before it is certified durably");
        }
        if self.accepted.contains(&delivery.delivery_token) {
            return Some("although it was accepted");
        }
        let last = self.last.insert(
            is_lazy.then_some(delivery.conversation_id),
            delivery.delivery_sequence,
        );
        last.is_some_and(|last| last >= delivery.delivery_sequence)
            .then_some("after a later one")
    }
}

pub(super) fn check(history: &History) -> Vec<String> {
    let mut found = Vec::new();
    let mut all: BTreeMap<usize, HostDeliveries> = BTreeMap::new();
    for happened in history
        .events
        .iter()
        .filter(|happened| history.honest[happened.member])
    {
        let given = all.entry(happened.member).or_default();
        match &happened.event {
            Event::Opened => given.last.clear(),
            Event::Delivered(delivery) => {
                if let Some(problem) = given.check_delivery(delivery, history.lazy == Some(happened.member)) {
                    let record = abbreviate(&delivery.record_hash);
                    found.push(format!("{} is given {record} {problem}", happened.member));
                }
            }
            Event::Durable(transitions) => {
                for transition in transitions {
                    match transition {
                        Transition::CertifyRecord(certify) => {
                            given.certified.insert(certify.record.record_hash);
                        }
                        Transition::AcknowledgeDelivery(acknowledge) => {
                            given.accepted.insert(acknowledge.delivery_token);
                        }
                        _ => {}
                    }
                }
            }
            _ => {}
        }
    }
    for ((_, member), chain) in &history.end.chains {
        let given = all.entry(*member).or_default();
        let mut last = None;
        for certified in chain {
            let delivery = given.first.get(&certified.record);
            let is_own = history.agent_number(&certified.author) == Some(*member);
            let name = abbreviate(&certified.record);
            match delivery {
                None if is_own => {}
                None => found.push(format!("{member} is never given {name}")),
                Some(_) if is_own => found.push(format!("{member} is given its own {name}")),
                Some(delivery) => {
                    let quoted = format!("\"{}\"", certified.text);
                    if !matches!(&delivery.message, DeliveredMessage::Text(text) if text.contains(&quoted)) {
                        found.push(format!("{member} is given {name} with another content"));
                    }
                    if last.is_some_and(|last| last >= delivery.delivery_sequence) {
                        found.push(format!(
                            "{member} is given {name} out of the order of its conversation"
                        ));
                    }
                    last = Some(delivery.delivery_sequence);
                }
            }
        }
    }
    found
}
