//! Read-only queries about a conversation, for the engine and the store owner.

use conclave_crypto::{AgentCard, AgentId};

use super::{Conversation, SharedState};
use crate::binding::{HeadStatement, HistoryHead, MessageKindHint, PendingPostSummary};
use crate::engine::io::{ConversationStatus, PostProgress, RequestId, SendKey};
use crate::engine::protocol::Chain;
use crate::engine::protocol::authoring::SendKeyEntry;
use crate::engine::protocol::durability::CertificationProgress;
use crate::engine::protocol::record_size::RecordSizeEstimate;
use crate::engine::protocol::recovery::RecoveryRun;
use crate::membership::Membership;
use crate::values::{CertifiedRecord, PostId, PostIntent, PostIntentHash, RecordHash};

/// A summary of a conversation's state, for the store owner (the code that runs the engine).
#[derive(Clone, Copy, Debug)]
pub struct ConversationView<'a> {
    /// The conversation's members.
    pub membership: &'a Membership,
    /// Whether the conversation is recovering.
    pub status: ConversationStatus,
    /// The number of certified records.
    pub records: u64,
    /// The number of local posts that are stored but not yet certified.
    pub unfinished: usize,
}

/// Counts of the items that one conversation keeps in memory because of other members' messages.
pub(crate) struct MemoryItemCounts {
    pub(crate) actions: usize,
    pub(crate) buffered: usize,
    pub(crate) responses: usize,
}

impl Conversation {
    pub(crate) fn view(&self) -> ConversationView<'_> {
        ConversationView {
            membership: &self.membership,
            status: self.recovery.status(),
            records: self.chain.record_count(),
            unfinished: self.intents.posts().len(),
        }
    }

    pub(crate) fn recent_record(&self, ordinal: u64) -> Option<CertifiedRecord> {
        let action = self.actions().find(|action| action.ordinal() == Some(ordinal))?;
        let anchor = self.chain.anchor(action.record().anchor_hash())?;
        Some(action.to_certified_record(anchor, &self.membership)?.to_value())
    }

    pub(crate) fn locked_post(&self) -> Option<PostProgress> {
        Some(self.lock.locked_action()?.post_progress())
    }

    /// Returns whether a message will be queued without any input from other members: either the signature on
    /// the local proposal, once that is read back, or a catch-up response whose rows are being read.
    pub(crate) fn is_about_to_send(&self) -> bool {
        self.is_own_proposal_in_flight() || self.responder.pending_reads() > 0
    }

    /// Returns the locked post if the local agent is its author and the Router has not confirmed the author's
    /// signature.
    pub(crate) fn post_with_unsent_signature(&self, shared: &SharedState) -> Option<&PostIntent> {
        let record = self.lock.locked_action()?.record();
        let signature = MessageKindHint::Signature(*record.action_hash());
        let is_unsent =
            *record.author() == shared.local_id && shared.outbox.is_first_copy_pending(&self.id(), signature);
        is_unsent.then(|| record.core().post_intent())
    }

    /// Returns the locked post if the local agent is its author and has voted for it, but the Router has not
    /// confirmed the vote. During a recovery no confirmation counts, because the Router may have lost the
    /// vote.
    pub(crate) fn post_with_unsent_vote(&self, shared: &SharedState) -> Option<&PostIntent> {
        let record = self.lock.staged_action()?.record();
        let vote = MessageKindHint::Vote(*record.hash());
        let is_unsent = *record.author() == shared.local_id
            && (!self.is_operating_normally() || shared.outbox.is_first_copy_pending(&self.id(), vote));
        is_unsent.then(|| record.core().post_intent())
    }

    pub(crate) fn item_counts(&self) -> MemoryItemCounts {
        MemoryItemCounts {
            actions: self.actions().count(),
            buffered: self.recovery.current_run().map_or(0, RecoveryRun::buffered_count),
            responses: self.responder.pending_reads(),
        }
    }

    /// Returns the actions held in memory: the recently certified ones, followed by the locked one.
    pub(super) fn actions(&self) -> impl Iterator<Item = &CertificationProgress> {
        self.recent.actions().iter().chain(self.lock.locked_action())
    }

    pub(crate) fn is_operating_normally(&self) -> bool {
        self.recovery.is_idle()
    }

    pub(crate) fn membership(&self) -> &Membership {
        &self.membership
    }

    pub(crate) fn chain(&self) -> &Chain {
        &self.chain
    }

    /// Returns the number of certified records.
    pub(crate) fn record_count(&self) -> u64 {
        self.chain.record_count()
    }

    /// Returns the number of completed re-anchors.
    pub(crate) fn reanchor_count(&self) -> u64 {
        self.chain.anchors().len() as u64 - 1
    }

    /// Returns whether the conversation's GENESIS has been certified.
    pub(crate) fn has_started(&self) -> bool {
        !self.chain.is_empty()
    }

    /// Returns whether an action is locked at the head.
    pub(crate) fn is_locked(&self) -> bool {
        self.lock.is_locked()
    }

    /// Returns the post that is locked at the head, if any.
    pub(crate) fn locked_intent(&self) -> Option<&PostIntent> {
        Some(self.lock.locked_action()?.record().core().post_intent())
    }

    /// Returns whether the locked action's record is staged.
    pub(crate) fn has_staged_record(&self) -> bool {
        self.lock.staged_action().is_some()
    }

    /// Returns an opaque value that changes whenever a post is locked, staged or certified.
    pub(crate) fn progress_token(&self) -> impl PartialEq + use<> {
        (self.record_count(), self.lock_progress())
    }

    /// Returns the author of the last certified post.
    pub(crate) fn head_author(&self) -> Option<AgentId> {
        self.recent.head().map(|head| *head.record().author())
    }

    /// Returns a certified post's index in the chain.
    pub(crate) fn post_ordinal(&self, author: AgentId, post_id: PostId) -> Option<u64> {
        Some(self.chain.post(author, post_id)?.ordinal)
    }

    /// Returns the hash of a certified post's intent.
    pub(crate) fn post_hash(&self, author: AgentId, post_id: PostId) -> Option<PostIntentHash> {
        Some(self.chain.post(author, post_id)?.intent)
    }

    /// Returns the members whose signature on the locked action is missing, or all members if no action is
    /// locked.
    pub(crate) fn missing_signers(&self) -> Vec<AgentId> {
        self.members_not_in(self.lock.locked_action().map(CertificationProgress::signatures))
    }

    /// Returns each member with the estimated total size of its certified posts.
    pub(crate) fn certified_bytes_by_member(&self) -> impl Iterator<Item = (AgentId, RecordSizeEstimate)> {
        let members = self.membership.cards().iter().map(AgentCard::agent_id);
        members.zip(self.chain.stored_bytes().iter().copied())
    }

    /// Returns the locked post's author and the estimated size of the post's record.
    pub(crate) fn locked_post_author_and_size(&self) -> Option<(AgentId, RecordSizeEstimate)> {
        let locked = self.lock.locked_action()?;
        Some((
            *locked.record().author(),
            locked.record_bytes(self.membership.len()),
        ))
    }

    /// Returns the hash of the last certified record.
    pub(crate) fn head_record(&self) -> Option<&RecordHash> {
        self.chain.head()
    }

    /// Returns where the certified history ends: the number of records and the hash of the last one.
    pub(crate) fn certified_head(&self) -> HistoryHead {
        self.chain.head().map_or(HistoryHead::EMPTY, |hash| HistoryHead {
            records: self.chain.record_count(),
            record_hash: *hash,
        })
    }

    /// Summarises the posts beyond the certified head: how many local posts are unfinished, and whether a
    /// record is staged.
    pub(crate) fn pending_posts(&self) -> PendingPostSummary {
        PendingPostSummary {
            unfinished: u32::try_from(self.intents.posts().len()).unwrap_or(u32::MAX),
            is_staged: self.has_staged_record(),
        }
    }

    /// Returns the members' verified statements of where the history ends, received in response to our
    /// requests made at or after `since_ms`.
    pub(crate) fn head_responses(&self, since_ms: u64) -> impl Iterator<Item = &HeadStatement> {
        self.head_exchange.responses_since(since_ms)
    }

    /// Returns the local agent's posts that are stored but not yet certified, oldest first.
    pub(crate) fn unfinished_posts(&self) -> impl Iterator<Item = &PostIntent> {
        self.intents.posts()
    }

    /// Returns the ids of all posts by the local agent `local`, certified or not.
    pub(crate) fn own_post_ids(&self, local: AgentId) -> impl Iterator<Item = PostId> {
        let unfinished = self.unfinished_posts().map(|intent| intent.post_id);
        self.chain.post_ids(local).chain(unfinished)
    }

    /// Returns the local post with this id, if it is stored but not yet certified.
    pub(crate) fn unfinished_post(&self, post_id: PostId) -> Option<&PostIntent> {
        self.unfinished_posts().find(|post| post.post_id == post_id)
    }

    /// Returns whether a local post with the same id as `post` is stored, certified or not.
    pub(super) fn has_post(&self, post: &PostIntent) -> bool {
        self.chain.post(post.author_agent_id, post.post_id).is_some()
            || self.unfinished_post(post.post_id).is_some()
    }

    /// Returns the local post that the host sent with this send key (idempotency key), if any.
    pub(crate) fn post_by_send_key(&self, key: &SendKey) -> Option<SendKeyEntry> {
        self.intents.post_by_send_key(key)
    }

    /// Returns the send requests that are waiting for one of the conversation's posts.
    pub(crate) fn waiting_requests(&self) -> impl Iterator<Item = RequestId> {
        self.intents.waiting_requests()
    }

    /// Returns whether the send request `request_id` is waiting for one of the conversation's posts.
    pub(crate) fn is_awaited_by(&self, request_id: RequestId) -> bool {
        self.intents.is_awaited_by(request_id)
    }

    /// Returns whether the local agent has proposed a post but has not yet read that proposal, or a competing
    /// one, from the topic.
    pub(crate) fn is_own_proposal_in_flight(&self) -> bool {
        self.proposer.is_open() && !self.is_locked() && self.is_operating_normally()
    }
}
