//! Checks at startup that each certified record has a matching finished local post or delivery.

use std::collections::{BTreeMap, VecDeque};

use conclave_crypto::AgentId;
use litemap::LiteMap;

use super::{corrupt, require};
use crate::engine::io::text::canonical;
use crate::engine::io::{Corruption, Local};
use crate::engine::protocol::intents::Intent;
use crate::engine::protocol::send_keys::SendKeys;
use crate::membership::Membership;
use crate::projection::Message;
use crate::store::rows::{PendingDeliveryRow, PostIntentRow};
use crate::store::{Key, Snapshot, Table};
use crate::values::{ClosedValue, ConversationId, PostId, PostIntent, RecordHash};
use crate::verification::VerifiedRecordCore;

/// Groups the local posts' rows by conversation.
pub(crate) fn posts_by_conversation(
    rows: &Snapshot,
) -> Result<LiteMap<ConversationId, Vec<PostIntentRow>>, Corruption> {
    let mut posts: LiteMap<ConversationId, Vec<PostIntentRow>> = LiteMap::new();
    for row in rows.rows::<PostIntentRow>()? {
        posts.entry(row.conversation_id).or_default().push(row);
    }
    Ok(posts)
}

/// A conversation's local posts and deliveries that are not yet matched to a certified record.
pub(super) struct Completions {
    local_id: AgentId,
    intents: BTreeMap<PostId, PostIntentRow>,
    deliveries: BTreeMap<RecordHash, PendingDeliveryRow>,
    unfinished: Vec<(u64, PostIntent)>,
}

impl Completions {
    /// `posts` are the rows of the conversation's local posts. Also returns their keys.
    pub(super) fn load(
        rows: &Snapshot,
        posts: Vec<PostIntentRow>,
        membership: &Membership,
        local: &Local,
    ) -> Result<(Self, SendKeys), Corruption> {
        let local_id = local.card.agent_id();
        let (mut intents, mut unfinished) = (BTreeMap::new(), Vec::new());
        let mut keys = SendKeys::default();
        for row in posts {
            let intent = PostIntent::decode_over(&local.history, row.canonical_intent.as_bytes())
                .map_err(|error| corrupt(&row, error))?;
            let agrees = row.author_agent_id == intent.author_agent_id
                && row.post_id == intent.post_id
                && row.conversation_id == intent.conversation_id
                && row.membership_hash == intent.membership_hash
                && intent.membership_hash == *membership.hash()
                && intent.author_agent_id == local_id;
            require(&row, agrees, "a column disagrees with the intent")?;
            let is_unique = row.send_key.clone().is_none_or(|key| keys.insert(key, &intent));
            require(&row, is_unique, "another post of the conversation has its key")?;
            match &row.completed_record_hash {
                None => unfinished.push((row.intent_sequence, intent)),
                Some(_) => {
                    intents.insert(row.post_id, row);
                }
            }
        }
        conclave_crypto::sort::by_key(&mut unfinished, |(sequence, _)| *sequence);
        let mut deliveries = BTreeMap::new();
        for row in rows.below::<PendingDeliveryRow>(&Key::of(membership.conversation_id()))? {
            deliveries.insert(row.record_hash, row);
        }
        let completions = Completions {
            local_id,
            intents,
            deliveries,
            unfinished,
        };
        Ok((completions, keys))
    }

    /// Removes the record's local post or delivery, and checks that its row matches the record.
    pub(super) fn take(
        &mut self,
        certified: &VerifiedRecordCore,
        membership: &Membership,
    ) -> Result<(), Corruption> {
        let record_hash = *certified.hash();
        let intent = certified.core().post_intent();
        if intent.author_agent_id == self.local_id {
            let Some(row) = self.intents.remove(&intent.post_id) else {
                let key = Key::of(intent.author_agent_id).with(intent.post_id);
                return Err(Corruption::at(
                    Table::PostIntents,
                    &key,
                    "a certified local post is not finished",
                ));
            };
            require(
                &row,
                row.completed_record_hash == Some(record_hash),
                "the record that finished it is not certified",
            )?;
            return require(
                &row,
                row.canonical_intent == canonical(intent),
                "the record carries another post",
            );
        }
        let Some(row) = self.deliveries.remove(&record_hash) else {
            let key = Key::of(intent.conversation_id).with(record_hash);
            return Err(Corruption::at(
                Table::PendingDeliveries,
                &key,
                "a certified remote post has no delivery",
            ));
        };
        let message = Message::of_post(intent, membership, &self.local_id);
        let agrees = message.is_some_and(|message| canonical(&message) == row.canonical_message)
            && row.recipient_agent_id == self.local_id;
        require(&row, agrees, "the delivery is not the record's projection")
    }

    /// Returns the unfinished posts. Fails if a finished post or a delivery has no certified record.
    pub(super) fn unfinished(self) -> Result<VecDeque<Intent>, Corruption> {
        if let Some(row) = self.intents.values().next() {
            return Err(corrupt(row, "the record that finished it is not certified"));
        }
        if let Some(row) = self.deliveries.values().next() {
            return Err(corrupt(row, "its record is not certified"));
        }
        Ok(self
            .unfinished
            .into_iter()
            .map(|(_, intent)| Intent {
                intent,
                waiting: Vec::new(),
            })
            .collect())
    }
}
