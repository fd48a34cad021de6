//! Notifies conversation views of what a commit has stored, so that they need not read it back and verify it
//! again.
//!
//! `ViewEvent` in `ts/owner/raw_events.ts` documents each event. No events are built until a view has
//! subscribed to them.

use conclave_conversation::address::agent_address;
use conclave_conversation::engine::{Effect, EngineStep};
use conclave_conversation::store::Transition;
use conclave_conversation::values::{ClosedSchemaValue as _, ConversationId};

use super::driver::Driver;

/// A change that conversation views must be notified of. It is extracted from a step's transitions before the
/// commit consumes them.
#[derive(PartialEq)]
pub(super) enum ViewChange {
    /// The record at this position is new, or has gained a signature or a vote.
    Record(ConversationId, u64),
    /// The engine has started watching this conversation, which may be a new invitation.
    Watched(ConversationId),
}

/// Returns the changes in `transitions` that views must be notified of, without duplicates.
pub(super) fn view_changes(transitions: &[Transition]) -> Vec<ViewChange> {
    let mut changes = Vec::new();
    for transition in transitions {
        let change = match transition {
            Transition::CertifyRecord(new) => ViewChange::Record(new.record.conversation_id, new.ordinal),
            Transition::AddLateEvidence(late) => ViewChange::Record(late.conversation_id, late.ordinal),
            Transition::WatchConversation(watch) => ViewChange::Watched(watch.watched.conversation_id),
            _ => continue,
        };
        if !changes.contains(&change) {
            changes.push(change);
        }
    }
    changes
}

impl Driver {
    /// Notifies conversation views of what a step has committed. Call this before emitting the step's other
    /// events, because a view must have a certified post's record by the time the post is removed from
    /// `Endpoint.state`.
    pub(super) fn report_to_views(&self, changes: &[ViewChange], step: &EngineStep) {
        if !self.observer.has_views() {
            return;
        }
        for arrival in &step.arrivals {
            if let Some((address, _)) = self.address_and_members(&arrival.conversation_id) {
                let hash = arrival.hash.to_string();
                self.observer
                    .on_arrival_stored(&address, &hash, arrival.router_ms as f64);
            }
        }
        for change in changes {
            self.report_change(change);
        }
        for effect in &step.effects {
            if let Effect::Deliver(delivery) = effect
                && let Some((address, _)) = self.address_and_members(&delivery.conversation_id)
            {
                self.observer.on_delivery_stored(
                    &address,
                    &delivery.delivery_token.to_string(),
                    delivery.delivery_sequence as f64,
                    &agent_address(&delivery.author_name),
                    &delivery.post_intent_hash.to_string(),
                );
            }
        }
    }

    fn report_change(&self, change: &ViewChange) {
        let (ViewChange::Record(id, _) | ViewChange::Watched(id)) = change;
        let Some((address, membership)) = self.address_and_members(id) else {
            return;
        };
        match *change {
            ViewChange::Record(_, position) => {
                let lines = self.engine.recent_record(id, position).and_then(|record| {
                    let mut lines = membership.descriptor().encode();
                    lines.push(b'\n');
                    lines.extend(record.encode());
                    String::from_utf8(lines).ok()
                });
                self.observer
                    .on_record_stored(&address, position as f64, lines.as_deref());
            }
            ViewChange::Watched(_) => {
                let mut invitations = self.engine.pending_invitations();
                if invitations.any(|invitation| invitation.membership.conversation_id() == id) {
                    self.observer.on_invited(&address);
                }
            }
        }
    }
}
