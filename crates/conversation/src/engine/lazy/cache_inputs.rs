//! Notifies the conversation cache of external events: webhooks, push subscriptions and the host's queries.
//!
//! A webhook does not load its conversation immediately. It only marks it as due, so a flood of webhooks
//! cannot exhaust memory. An invitation does load its conversation, so `require_member` checks its sender
//! first.

use conclave_crypto::base64url;

use super::cache::CacheEntry;
use crate::binding::{Invitation, InvitationError};
use crate::engine::Engine;
use crate::engine::io::{CacheInput, StepBuilder};
use crate::store::rows::{ConversationSummaryRow, IndexRange};
use crate::values::ConversationId;

impl Engine {
    pub(crate) fn on_cache_input(&mut self, input: CacheInput, builder: &mut StepBuilder<'_>) {
        let (Some(cache), instance) = (&mut self.cache, self.shared.router_instance()) else {
            return;
        };
        match input {
            CacheInput::Load(id) => self.load_if_possible(&id, builder),
            CacheInput::LoadAddress(address) => {
                for id in cache.ids() {
                    let entry = cache.get_mut(&id);
                    if let Some(entry) =
                        entry.filter(|entry| entry.summary().is_some_and(|row| row.address == address))
                    {
                        entry.on_use(builder.now_ms);
                    }
                }
                self.ensure_index_loaded(IndexRange::Address(&address), builder);
            }
            CacheInput::NewEnvelope { topic, position } => {
                let is_read = |row: &ConversationSummaryRow| {
                    instance.is_some()
                        && row.read_to.instance == instance
                        && (1..=row.read_to.position).contains(&position)
                };
                let noted = cache.on_new_envelope(&topic, position, &is_read, builder);
                self.stop_on_error(noted);
            }
            CacheInput::Subscribed(topics) => {
                for topic in topics {
                    cache.on_subscribed(&topic, builder.now_ms);
                }
            }
        }
    }

    /// Returns a conversation's cache entry, if the engine is lazy and has loaded the conversation.
    pub(crate) fn cache_entry(&mut self, id: &ConversationId) -> Option<&mut CacheEntry> {
        self.cache.as_mut()?.get_mut(id)
    }

    /// Checks, using only the summary, that an invitation to an unloaded conversation was signed by a member.
    /// Anyone can compute a conversation's id, and could otherwise force the engine to load it.
    pub(crate) fn require_member(&self, invitation: &Invitation) -> Result<(), InvitationError> {
        let id = &invitation.conversation_id;
        let unloaded = self.cache.as_ref().filter(|cache| cache.get(id).is_none());
        // If the summary cannot be read, the subsequent load reports the error.
        let Some(Ok(Some(summary))) = unloaded.map(|cache| cache.summary(id)) else {
            return Ok(());
        };
        if !summary
            .keys
            .contains(&base64url::encode(invitation.sender_key.as_bytes()))
        {
            return Err(InvitationError::NotAMember);
        }
        invitation.verify_signature(&self.shared.local_id())
    }
}
