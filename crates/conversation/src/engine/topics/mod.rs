//! Keeps an entry for each conversation, pending invitation and contact, and gets its members to agree on one
//! topic. Start at `Topics`.
//!
//! | file | purpose |
//! | - | - |
//! | `watched` | one entry: its row, its secret and its topic signatures |
//! | `beginning` | decides who still needs the secret, an invitation or topic signatures |
//! | `invitation` | decides what a received invitation changes |
//! | `announcer`, `announcing` | decide when to publish envelopes that accompany no message |
//! | `envelopes` | builds invitations, topic signatures and announcements |
//! | `preview` | reads the first post of a pending invitation |
//! | `tombstones` | tracks forgotten conversations, which may never have an entry again |

mod announcer;
mod announcing;
mod beginning;
mod envelopes;
mod invitation;
mod preview;
mod tombstones;
mod watched;

use conclave_crypto::{AgentId, AgentKey};
use litemap::LiteMap;

use crate::binding::{Invitation, MisusedCards};
use crate::engine::io::{Ignored, Local, take};
use crate::engine::protocol::Conversations;
use crate::membership::Membership;
use crate::store::rows::WatchedConversationRow;
use crate::values::ConversationId;

pub(crate) use self::announcer::{Announced, Announcer};
pub(crate) use self::beginning::Beginning;
pub(crate) use self::envelopes::Envelopes;
pub(crate) use self::invitation::{Applied, InvitationUpdate, has_unknown_signer};
pub(crate) use self::preview::first_post;
pub(crate) use self::tombstones::Tombstones;
pub(crate) use self::watched::{Verdict, Watched};

/// The `Watched` entries of all conversations, pending invitations and contacts.
#[derive(Debug)]
pub(crate) struct Topics {
    /// The entries by conversation id. They are boxed because an insertion shifts all later entries.
    entries: LiteMap<ConversationId, Box<Watched>>,
    /// The `watch_sequence` to assign to the next entry.
    next_sequence: u64,
    misused_cards: MisusedCards,
}

impl Topics {
    pub(crate) fn new(entries: LiteMap<ConversationId, Box<Watched>>, next_sequence: u64) -> Self {
        Topics {
            entries,
            next_sequence,
            misused_cards: MisusedCards::default(),
        }
    }

    pub(crate) fn get(&self, id: &ConversationId) -> Option<&Watched> {
        self.entries.get(id).map(Box::as_ref)
    }

    pub(crate) fn get_mut(&mut self, id: &ConversationId) -> Option<&mut Watched> {
        self.entries.get_mut(id).map(Box::as_mut)
    }

    /// Returns all entries, sorted by conversation id.
    pub(crate) fn iter(&self) -> impl Iterator<Item = &Watched> {
        self.entries.values().map(Box::as_ref)
    }

    /// Returns whether the host's consent and the storage quotas allow the engine to read a conversation.
    pub(crate) fn is_read(&self, id: &ConversationId) -> bool {
        self.get(id).is_some_and(Watched::is_read)
    }

    /// Returns the invitations to conversations in which the local agent has signed nothing, and on which the
    /// host has not yet decided.
    pub(crate) fn unsigned_invitations(&self, conversations: &Conversations) -> Vec<&Watched> {
        let is_pending =
            |watched: &&Watched| !watched.row().is_decided() && !conversations.contains_key(&watched.id());
        self.iter().filter(is_pending).collect()
    }

    /// Sorts conversations by priority: newest first, but with strangers' conversations after all others.
    /// Unknown ids are dropped.
    pub(crate) fn by_priority(&self, ids: Vec<ConversationId>) -> Vec<ConversationId> {
        let mut ordered: Vec<((bool, u64), ConversationId)> = Vec::new();
        for id in ids {
            let Some(watched) = self.get(&id) else {
                continue;
            };
            let rank = (!watched.is_strangers(), watched.row().watch_sequence);
            // Use an insertion sort, because each instantiation of `sort` adds kilobytes to the client.
            ordered.insert(ordered.partition_point(|(other, _)| *other > rank), (rank, id));
        }
        ordered.iter().map(|(_, id)| *id).collect()
    }

    /// Verifies the first invitation to a conversation. Returns its membership and its sender.
    pub(crate) fn verify_first(
        &mut self,
        invitation: &Invitation,
        local: &Local,
    ) -> Result<(Membership, AgentId), Ignored> {
        if invitation.cards.is_empty() {
            return Err(Ignored::UnknownConversation);
        }
        Ok(invitation.verify(
            &local.card,
            &local.registry,
            &local.history,
            &mut self.misused_cards,
        )?)
    }

    /// Returns a conversation's entry, creating it if necessary. The caller must persist a new entry.
    pub(crate) fn watch(
        &mut self,
        membership: &Membership,
        beginner: AgentId,
        key: &AgentKey,
        now_ms: u64,
    ) -> &mut Watched {
        let id = *membership.conversation_id();
        self.entries.entry(id).or_insert_with(|| {
            let row = WatchedConversationRow::invited(id, beginner, take(&mut self.next_sequence), now_ms);
            Box::new(Watched::new(row, membership.clone(), key))
        })
    }

    /// Adds an entry that was loaded from the store.
    pub(crate) fn insert(&mut self, watched: Watched) {
        self.entries.insert(watched.id(), Box::new(watched));
    }

    pub(crate) fn remove(&mut self, id: &ConversationId) {
        self.entries.remove(id);
    }
}
