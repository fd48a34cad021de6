//! Keeps an entry for each conversation, pending invitation and contact, and brings its members onto one topic. Start at `Topics`.
//!
//! | file | purpose |
//! | - | - |
//! | `watched` | one entry: its row, its secret and its topic signatures |
//! | `beginning` | decides who still needs the secret, an invitation or topic signatures |
//! | `invitation` | decides what a received invitation changes |
//! | `announcer`, `announcing` | decide when to publish envelopes that accompany no message |
//! | `envelopes` | makes invitations, topic signatures and announcements |
//! | `preview` | reads the first post of a pending invitation |
//! | `tombstones` | the conversations that are forgotten, and may never have an entry again |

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

/// All entries.
#[derive(Debug)]
pub(crate) struct Topics {
    /// Boxed, because inserting moves the later entries.
    entries: LiteMap<ConversationId, Box<Watched>>,
    /// The `watch_sequence` of the next entry.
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

    /// All entries, sorted by id.
    pub(crate) fn iter(&self) -> impl Iterator<Item = &Watched> {
        self.entries.values().map(Box::as_ref)
    }

    /// Whether the owner's choices and the quotas let the engine read a conversation.
    pub(crate) fn is_read(&self, id: &ConversationId) -> bool {
        self.get(id).is_some_and(Watched::is_read)
    }

    /// The entries that nothing was signed for, and that the owner has not decided on.
    pub(crate) fn unsigned_invitations(&self, conversations: &Conversations) -> Vec<&Watched> {
        let is_pending =
            |watched: &&Watched| !watched.row().is_decided() && !conversations.contains_key(&watched.id());
        self.iter().filter(is_pending).collect()
    }

    /// Orders conversations: strangers' last, and otherwise the newest first.
    pub(crate) fn by_priority(&self, ids: Vec<ConversationId>) -> Vec<ConversationId> {
        let mut ordered: Vec<((bool, u64), ConversationId)> = Vec::new();
        for id in ids {
            let Some(watched) = self.get(&id) else {
                continue;
            };
            let rank = (!watched.is_strangers(), watched.row().watch_sequence);
            // Each use of `sort` adds kilobytes to the client.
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

    /// Returns a conversation's entry, and creates it if necessary. The caller must store a new entry.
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

    /// Adds a stored entry.
    pub(crate) fn insert(&mut self, watched: Watched) {
        self.entries.insert(watched.id(), Box::new(watched));
    }

    pub(crate) fn remove(&mut self, id: &ConversationId) {
        self.entries.remove(id);
    }
}
