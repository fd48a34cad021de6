//! Keeps each conversation's summary row up to date in the store. Start at `store_summaries`.
//!
//! A summary holds everything that the engine needs to know about an unloaded conversation: its address, its
//! topic, its charges against the quotas, and when it is due. It is written in the same commit as the change
//! that it describes, so a crash cannot leave it stale.

use conclave_crypto::base64url;

use crate::address::{agent_address, canonical_address};
use crate::engine::Engine;
use crate::engine::io::StepBuilder;
use crate::engine::topics::WatchedConversation;
use crate::store::Transition;
use crate::store::rows::{ConversationSummaryRow, Party, ReadPosition};
use crate::values::ConversationId;

impl Engine {
    /// Stores a new summary for each conversation that this step has changed, and records the activity in its
    /// cache entry.
    pub(crate) fn store_summaries(&mut self, builder: &mut StepBuilder<'_>) {
        let Some(cache) = &mut self.cache else {
            return;
        };
        let mut ids = Vec::new();
        for transition in &builder.step.transitions {
            // If a timer has queued a message since the eviction was planned, cancel the eviction.
            if let Transition::EnqueueOutbound(enqueue) = transition
                && let Some(entry) = cache.get_mut(&enqueue.outbound.conversation_id)
            {
                entry.on_use(builder.now_ms);
            }
            let Some(id) = transition.conversation_to_resummarize() else {
                continue;
            };
            if let Some(entry) = cache.get_mut(&id) {
                match transition {
                    Transition::AcknowledgeDelivery(_) | Transition::CertifyRecord(_) => {
                        entry.on_progress(builder.now_ms)
                    }
                    _ => entry.on_activity(builder.now_ms),
                }
            }
            if !ids.contains(&id) {
                ids.push(id);
            }
        }
        for id in ids {
            self.store_summary(id, builder);
        }
    }

    pub(crate) fn store_summary(&mut self, id: ConversationId, builder: &mut StepBuilder<'_>) {
        let watched = self.topics.get(&id).filter(|_| self.is_lazy());
        let summary = watched.and_then(|watched| self.summarize(watched));
        if let Some(cache) = &mut self.cache {
            cache.store_summary(id, summary, builder);
        }
    }

    /// Builds a conversation's summary. Its cache entry fills in `read_to` and `due`.
    fn summarize(&self, watched: &WatchedConversation) -> Option<ConversationSummaryRow> {
        let id = watched.id();
        let local_id = self.shared.local_id();
        let membership = watched.membership();
        let conversation = self.conversations.get(&id);
        let initiator = membership.card(&watched.row().beginner_agent_id)?;
        let peer = watched.peer(&local_id).map(Party::from_card);
        let is_invitation = conversation.is_none() && !watched.row().is_consent_decided();
        Some(ConversationSummaryRow {
            conversation_id: id,
            address: canonical_address(membership, &local_id)?,
            beginner: agent_address(initiator.agent_name()),
            keys: membership
                .cards()
                .iter()
                .filter(|card| card.agent_id() != local_id)
                .map(|card| base64url::encode(card.public_key().as_bytes()))
                .collect(),
            beginner_party: Party::from_card(initiator),
            topic: watched
                .keys()
                .map(|keys| base64url::encode(keys.topic().as_bytes())),
            peer,
            payer: (!watched.is_from_stranger()).then(|| peer.unwrap_or(Party::from_card(initiator))),
            records: conversation.map(|stored| stored.record_count()),
            unfinished: conversation.map_or(0, |stored| stored.view().unfinished as u64),
            is_read: watched.should_read(),
            invitation: is_invitation.then_some(watched.row().watch_sequence),
            is_known_waiting: self.contacts.is_invitation_from_contact(watched),
            charges: self.contacts.usage_charges(watched, conversation, &self.notices),
            read_to: ReadPosition::default(),
            due: None,
        })
    }
}
