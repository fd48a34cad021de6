//! Summaries of a conversation for the store's owner. They have no effect on the protocol.

use conclave_crypto::AgentId;

use super::conversation::Conversation;
use super::recovery::Run;
use crate::certificates::SignerMap;
use crate::engine::io::ConversationStatus;
use crate::membership::Membership;
use crate::values::{PostIntent, RecordCore};

/// A summary of a conversation for the store's owner.
#[derive(Clone, Copy, Debug)]
pub struct ConversationView<'a> {
    /// Its members.
    pub membership: &'a Membership,
    /// Whether it is recovering.
    pub status: ConversationStatus,
    /// How many certified records it has.
    pub records: u64,
    /// How many posts of the local agent are unfinished.
    pub unfinished: usize,
}

/// The uncertified post that is locked at a conversation's head.
#[derive(Clone, Debug)]
pub struct LockedPost<'a> {
    /// The post.
    pub intent: &'a PostIntent,
    /// Whether the post is a GENESIS, which every member must sign.
    pub is_genesis: bool,
    /// Whether its record is staged locally.
    pub is_stored: bool,
    /// The members known to have signed its action.
    pub signed_by: Vec<AgentId>,
    /// The members known to have stored its record.
    pub stored_by: Vec<AgentId>,
}

/// Counts of the items that one conversation keeps in memory because of other members' messages.
pub(crate) struct HeldItems {
    pub(crate) actions: usize,
    pub(crate) kept_for_later: usize,
    pub(crate) answers: usize,
}

impl Conversation {
    pub(crate) fn view(&self) -> ConversationView<'_> {
        ConversationView {
            membership: &self.membership,
            status: self.status(),
            records: self.next_ordinal,
            unfinished: self.intents.len(),
        }
    }

    pub(crate) fn locked_post(&self) -> Option<LockedPost<'_>> {
        let progress = self.locked_action()?;
        let signers = |of: &SignerMap| of.iter().map(|held| *held.signer()).collect();
        Some(LockedPost {
            intent: progress.record.core().post_intent(),
            is_genesis: matches!(progress.record.core(), RecordCore::Genesis(_)),
            is_stored: progress.staged,
            signed_by: signers(&progress.signatures),
            stored_by: signers(&progress.votes),
        })
    }

    /// Whether a message will be queued without any other member's help: the signature on the local proposal once that
    /// is read back, or an answer whose rows are being read.
    pub(crate) fn is_about_to_send(&self) -> bool {
        self.awaits_own_proposal() || !self.answering.is_empty()
    }

    pub(crate) fn held_items(&self) -> HeldItems {
        HeldItems {
            actions: self.actions.len(),
            kept_for_later: self.run().map_or(0, Run::kept_for_later),
            answers: self.answering.len(),
        }
    }
}
