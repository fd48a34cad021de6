//! Keeps an entry for each conversation, pending invitation and contact, and gets its members to agree on one
//! topic. Start at `WatchedConversationTable`.
//!
//! | file | purpose |
//! | - | - |
//! | `watched_conversation` | one entry: its row, its secret and its topic signatures |
//! | `conversation_setup` | decides who still needs the secret, an invitation or topic signatures |
//! | `invitation` | decides what a received invitation changes |
//! | `announcer`, `announcement_state` | decide when to publish envelopes that accompany no message |
//! | `envelopes` | builds invitations, topic signatures and announcements |
//! | `invitation_preview` | reads the first post of a pending invitation |
//! | `tombstones` | tracks forgotten conversations, which may never have an entry again |

mod announcement_state;
mod announcer;
mod conversation_setup;
mod envelopes;
mod invitation;
mod invitation_preview;
mod tombstones;
mod watched_conversation;

use std::cmp::Reverse;

use conclave_crypto::{AgentId, AgentKey};
use litemap::LiteMap;

use crate::binding::{ForgedSenderCache, Invitation};
use crate::engine::io::{IgnoreReason, LocalAgent, fetch_and_increment};
use crate::engine::protocol::Conversations;
use crate::membership::Membership;
use crate::store::rows::WatchedConversationRow;
use crate::values::ConversationId;

pub(crate) use self::announcer::{AnnounceOutcome, Announcer};
pub(crate) use self::conversation_setup::ConversationSetup;
pub(crate) use self::envelopes::EnvelopeBuilder;
pub(crate) use self::invitation::{InvitationOutcome, InvitationUpdate, has_unknown_signer};
pub(crate) use self::invitation_preview::first_post;
pub(crate) use self::tombstones::Tombstones;
pub(crate) use self::watched_conversation::{ReadStatus, WatchedConversation};

/// The `WatchedConversation` entries of all conversations, pending invitations and contacts.
#[derive(Debug)]
pub(crate) struct WatchedConversationTable {
    /// The entries by conversation id. They are boxed because an insertion shifts all later entries.
    entries: LiteMap<ConversationId, Box<WatchedConversation>>,
    /// The `watch_sequence` to assign to the next entry.
    next_sequence: u64,
    misused_cards: ForgedSenderCache,
}

impl WatchedConversationTable {
    pub(crate) fn new(
        entries: LiteMap<ConversationId, Box<WatchedConversation>>,
        next_sequence: u64,
    ) -> Self {
        WatchedConversationTable {
            entries,
            next_sequence,
            misused_cards: ForgedSenderCache::default(),
        }
    }

    pub(crate) fn get(&self, id: &ConversationId) -> Option<&WatchedConversation> {
        self.entries.get(id).map(Box::as_ref)
    }

    pub(crate) fn get_mut(&mut self, id: &ConversationId) -> Option<&mut WatchedConversation> {
        self.entries.get_mut(id).map(Box::as_mut)
    }

    /// Returns all entries, sorted by conversation id.
    pub(crate) fn iter(&self) -> impl Iterator<Item = &WatchedConversation> {
        self.entries.values().map(Box::as_ref)
    }

    /// Returns whether the host's consent and the storage quotas allow the engine to read a conversation.
    pub(crate) fn should_read(&self, id: &ConversationId) -> bool {
        self.get(id).is_some_and(WatchedConversation::should_read)
    }

    /// Returns the invitations to conversations in which the local agent has signed nothing, and on which the
    /// host has not yet decided.
    pub(crate) fn unsigned_invitations(&self, conversations: &Conversations) -> Vec<&WatchedConversation> {
        let is_pending = |watched: &&WatchedConversation| {
            !watched.row().is_consent_decided() && !conversations.contains_key(&watched.id())
        };
        self.iter().filter(is_pending).collect()
    }

    /// Sorts conversations by priority: newest first, but with strangers' conversations after all others.
    /// Unknown ids are dropped.
    pub(crate) fn sort_by_priority(&self, mut ids: Vec<ConversationId>) -> Vec<ConversationId> {
        let rank = |id: &ConversationId| {
            let watched = self.get(id)?;
            Some((!watched.is_from_stranger(), watched.row().watch_sequence))
        };
        ids.retain(|id| rank(id).is_some());
        ids.sort_by_key(|id| Reverse(rank(id)));
        ids
    }

    /// Verifies the first invitation to a conversation. Returns its membership and its sender.
    pub(crate) fn verify_first_invitation(
        &mut self,
        invitation: &Invitation,
        local: &LocalAgent,
    ) -> Result<(Membership, AgentId), IgnoreReason> {
        if invitation.cards.is_empty() {
            return Err(IgnoreReason::UnknownConversation);
        }
        Ok(invitation.verify(
            &local.card,
            &local.registry,
            &local.history,
            &mut self.misused_cards,
        )?)
    }

    /// Returns a conversation's entry, creating it if necessary. The caller must persist a new entry.
    pub(crate) fn get_or_create(
        &mut self,
        membership: &Membership,
        initiator: AgentId,
        key: &AgentKey,
        now_ms: u64,
    ) -> &mut WatchedConversation {
        let id = *membership.conversation_id();
        self.entries.entry(id).or_insert_with(|| {
            let row = WatchedConversationRow::for_invitation(
                id,
                initiator,
                fetch_and_increment(&mut self.next_sequence),
                now_ms,
            );
            Box::new(WatchedConversation::new(row, membership.clone(), key))
        })
    }

    /// Adds an entry that was loaded from the store.
    pub(crate) fn insert(&mut self, watched: WatchedConversation) {
        self.entries.insert(watched.id(), Box::new(watched));
    }

    pub(crate) fn remove(&mut self, id: &ConversationId) {
        self.entries.remove(id);
    }
}
