//! Rebuilds the host-facing state from the certified records at startup: the finished local posts, and the
//! deliveries of other members' posts.

use std::sync::Arc;

use conclave_crypto::AgentId;

use super::{UnverifiedRecordOutline, corrupt_row_error, require_consistent, unpack_action};
use crate::engine::io::{CorruptRowError, Delivery};
use crate::engine::protocol::DeliveryTracker;
use crate::engine::protocol::authoring::{OwnPosts, SendKeyEntry};
use crate::membership::Membership;
use crate::store::rows::{CertifiedRecordRow, PostOrigin};

/// The finished local posts and the deliveries found in the certified records read so far.
pub(crate) struct CompletedPosts {
    local_id: AgentId,
    deliveries: DeliveryTracker,
    pending: Vec<Delivery>,
    local_posts: u64,
    remote_posts: u64,
}

impl CompletedPosts {
    pub(crate) fn new(local_id: AgentId) -> Self {
        CompletedPosts {
            local_id,
            deliveries: DeliveryTracker::default(),
            pending: Vec::new(),
            local_posts: 0,
            remote_posts: 0,
        }
    }

    /// Creates an empty collection like [`new`](Self::new), but for a lazy engine, which leaves the
    /// deliveries' messages in the store.
    pub(crate) fn without_messages(local_id: AgentId) -> Self {
        let mut completions = CompletedPosts::new(local_id);
        completions.deliveries.leave_messages_in_store();
        completions
    }

    /// Checks that a record's origin (local or remote) matches its author, and records its send key or its
    /// delivery.
    pub(super) fn add(
        &mut self,
        row: &CertifiedRecordRow,
        outline: &UnverifiedRecordOutline,
        membership: &Arc<Membership>,
        intents: &mut OwnPosts,
    ) -> Result<(), CorruptRowError> {
        let is_local = outline.metadata.author_agent_id == self.local_id;
        let state = match &row.origin {
            PostOrigin::Local(key) => {
                require_consistent(row, is_local, "a certified remote post has no delivery")?;
                self.local_posts += 1;
                let post_id = outline.metadata.post_id;
                let version = outline.version;
                let is_unique = key
                    .clone()
                    .is_none_or(|key| intents.add_keyed_post(key, SendKeyEntry { post_id, version }));
                return require_consistent(row, is_unique, "its key is already used by another post");
            }
            PostOrigin::Remote(state) => state,
        };
        require_consistent(row, !is_local, "a local post has a delivery")?;
        self.remote_posts += 1;
        let is_new = self.deliveries.insert(row.conversation_id, row.ordinal, state);
        require_consistent(row, is_new, "duplicate delivery token")?;
        if !state.acknowledged {
            let action = unpack_action(row, membership)?;
            let intent = action.post_intent();
            let message = self
                .deliveries
                .build_message(intent, row.ordinal, membership, self.local_id);
            let (message, author) = message
                .zip(membership.card(&intent.author_agent_id))
                .ok_or_else(|| corrupt_row_error(row, "the post yields no message"))?;
            self.pending.push(Delivery {
                delivery_token: state.delivery_token,
                delivery_sequence: state.delivery_sequence,
                conversation_id: row.conversation_id,
                record_hash: row.record_hash,
                author_agent_id: intent.author_agent_id,
                author_name: author.agent_name().clone(),
                post_intent_hash: *action.post_intent_hash(),
                message,
            });
        }
        Ok(())
    }

    /// Counts a record of a forgotten conversation that is awaiting deletion.
    pub(crate) fn count_forgotten_record(&mut self, row: &CertifiedRecordRow) {
        match row.origin {
            PostOrigin::Local(_) => self.local_posts += 1,
            PostOrigin::Remote(_) => self.remote_posts += 1,
        }
    }

    /// Returns the number of certified posts by the local agent and by other members, in that order.
    pub(crate) fn post_counts(&self) -> (u64, u64) {
        (self.local_posts, self.remote_posts)
    }

    /// Returns all deliveries by token, and the unacknowledged ones in commit order.
    pub(crate) fn into_deliveries(mut self) -> (DeliveryTracker, Vec<Delivery>) {
        self.pending.sort_by_key(|delivery| delivery.delivery_sequence);
        (self.deliveries, self.pending)
    }
}
