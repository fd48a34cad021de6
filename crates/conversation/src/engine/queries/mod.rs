//! Answers the shell's queries by delegating to the relevant part of the engine. No query produces a step.

mod memory_use;
mod outstanding_work;
mod pending_members;

use conclave_crypto::{AgentId, RouterInstanceId};

use crate::binding::{Invitation, TopicContent, TopicKeys, open_invitation};
use crate::engine::Engine;
use crate::engine::contacts::{ContactStatus, ContactView, PendingInvitation, PushReceiver, PushTopic};
use crate::engine::history::{
    HistoryError, HistoryPage, HistoryPlan, HistorySnapshot, HistoryStart, SignedHeads,
};
use crate::engine::io::{
    ConversationStall, CorruptRowError, DeliveredEnvelope, Feed, PostProgress, RecoveryState, SendKey,
};
use crate::engine::notices::AnnouncedPost;
use crate::engine::protocol::{Conversation, ConversationView};
use crate::engine::topics::{ReadStatus, WatchedConversation, first_post, has_unknown_signer};
use crate::membership::Membership;
use crate::store::Snapshot;
use crate::values::{CertifiedRecord, ConversationId, PostId, PostIntent, PostIntentHash};

pub use self::memory_use::{MemoryUse, WorkCounters};
pub use self::outstanding_work::FeedActivity;
pub use self::pending_members::PendingMembers;

impl Engine {
    /// Returns the stored conversations, sorted by id.
    pub fn conversations(&self) -> impl Iterator<Item = ConversationView<'_>> {
        self.conversations.values().map(Conversation::view)
    }

    /// Returns one stored conversation.
    pub fn conversation(&self, conversation_id: &ConversationId) -> Option<ConversationView<'_>> {
        self.conversations.get(conversation_id).map(Conversation::view)
    }

    /// Returns the local agent's posts that are stored but not yet certified, oldest first.
    pub fn unfinished_posts(&self, conversation_id: &ConversationId) -> impl Iterator<Item = &PostIntent> {
        let conversation = self.conversations.get(conversation_id);
        conversation.into_iter().flat_map(Conversation::unfinished_posts)
    }

    /// Returns every member's posts that are announced but not yet certified, in the order in which this
    /// store first saw them. Posts by blocked authors are omitted, because the author might never propose
    /// them and they would then be shown forever.
    pub fn announced_posts(
        &self,
        conversation_id: &ConversationId,
    ) -> impl Iterator<Item = AnnouncedPost<'_>> {
        let conversation = self.conversations.get(conversation_id).into_iter();
        conversation
            .flat_map(|conversation| self.notices.posts(conversation))
            .filter(|open| self.contact_status(&open.intent.author_agent_id) != ContactStatus::Blocked)
    }

    /// Returns the id of the local post, certified or not, that was sent to a conversation with the
    /// idempotency key `key`.
    pub fn post_with_key(&self, conversation_id: &ConversationId, key: &SendKey) -> Option<PostId> {
        Some(
            self.conversations
                .get(conversation_id)?
                .post_by_send_key(key)?
                .post_id,
        )
    }

    /// Returns the hash of a local post, whether or not it is certified.
    pub fn own_post_hash(&self, conversation_id: &ConversationId, post_id: PostId) -> Option<PostIntentHash> {
        let conversation = self.conversations.get(conversation_id)?;
        let certified = conversation.post_hash(self.shared.local_id(), post_id);
        certified.or_else(|| conversation.unfinished_post(post_id).map(PostIntent::hash))
    }

    /// Returns one of a conversation's most recent records, with all the signatures and votes received so
    /// far. Older records must be read from the store.
    pub fn recent_record(&self, conversation_id: &ConversationId, ordinal: u64) -> Option<CertifiedRecord> {
        self.conversations.get(conversation_id)?.recent_record(ordinal)
    }

    /// Returns the post that is locked at a conversation's head, if any.
    pub fn locked_post(&self, conversation_id: &ConversationId) -> Option<PostProgress> {
        self.conversations.get(conversation_id)?.locked_post()
    }

    /// Returns which messages a conversation is currently waiting for and from which members, or `None` if it
    /// is idle.
    ///
    /// Waiting is normal while a post is in progress. [`Effect::Stalled`](crate::engine::Effect::Stalled)
    /// reports a wait that lasts too long.
    pub fn current_stall(&self, conversation_id: &ConversationId) -> Option<ConversationStall> {
        self.conversations
            .get(conversation_id)?
            .current_stall(&self.shared)
    }

    /// Returns a conversation's recovery state, or `None` if it is not recovering.
    pub fn recovery_state(&self, conversation_id: &ConversationId) -> Option<RecoveryState> {
        self.conversations
            .get(conversation_id)?
            .recovery_state(&self.shared)
    }

    /// Returns the Router instance most recently reported by the transport.
    pub fn router_instance(&self) -> Option<RouterInstanceId> {
        self.shared.router_instance()
    }

    /// Returns the membership of a stored conversation, a pending invitation or the direct conversation with
    /// a contact.
    pub fn membership(&self, conversation_id: &ConversationId) -> Option<&Membership> {
        self.topics
            .get(conversation_id)
            .map(WatchedConversation::membership)
    }

    /// Returns a conversation's topic and keys, or `None` until the engine has the conversation's secret.
    pub fn topic_keys(&self, conversation_id: &ConversationId) -> Option<&TopicKeys> {
        self.topics.get(conversation_id)?.keys()
    }

    /// Returns the id of the feed's current reader, as given in its
    /// [`Effect::Watch`](crate::engine::Effect::Watch), or `None` if the feed is not being read.
    pub fn reader_id(&self, feed: Feed) -> Option<u64> {
        self.feeds.reader_id(feed)
    }

    /// Returns whether the host treats `agent` as known, blocked or a stranger.
    pub fn contact_status(&self, agent: &AgentId) -> ContactStatus {
        self.contacts.contact_status(agent)
    }

    /// Returns the contact status of every known or blocked agent that shares a conversation or invitation
    /// with the local agent, or is one of its contacts. An agent may appear twice.
    pub fn contact_statuses(&self) -> Vec<(AgentId, ContactStatus)> {
        let mut contact_statuses = Vec::new();
        for view in self.contacts() {
            contact_statuses.push((view.card.agent_id(), view.contact_status));
        }
        for device in self.contacts.devices() {
            match self.contact_status(device) {
                ContactStatus::Stranger => {}
                contact_status => contact_statuses.push((*device, contact_status)),
            }
        }
        contact_statuses
    }

    /// Returns the pending invitations (conversations started by strangers), sorted by id.
    pub fn pending_invitations(&self) -> impl Iterator<Item = PendingInvitation<'_>> {
        self.topics.iter().filter_map(PendingInvitation::from_watched)
    }

    /// Returns the contacts: the agents that are known or blocked.
    pub fn contacts(&self) -> impl Iterator<Item = ContactView<'_>> {
        self.topics
            .iter()
            .filter_map(|watched| self.contacts.contact_view(watched))
    }

    /// Returns the topics whose push notifications should wake the agent, most important first.
    ///
    /// `wants_push` returns a person's own choice for a conversation. Without one, strangers' conversations
    /// and those with a blocked member are left out.
    pub fn push_topics(
        &self,
        receiver: PushReceiver,
        wants_push: impl Fn(&Membership) -> Option<bool>,
    ) -> Vec<PushTopic> {
        self.contacts
            .push_topics(receiver, wants_push, &self.topics, &self.shared.local().key)
    }

    /// Returns whether a group is an unanswered invitation whose sender is blocked, so that the engine
    /// neither reads nor signs its posts.
    pub fn is_declined(&self, conversation_id: &ConversationId) -> bool {
        self.topics.get(conversation_id).is_some_and(|watched| {
            watched.is_unanswered_group() && watched.read_status() == Some(ReadStatus::Blocked)
        })
    }

    /// Returns the agent whose exhausted storage quota has stopped the engine from reading a conversation, if
    /// any. See [`Effect::Quota`](crate::engine::Effect::Quota).
    pub fn agent_with_exhausted_quota(&self, conversation_id: &ConversationId) -> Option<AgentId> {
        match self.topics.get(conversation_id)?.read_status()? {
            ReadStatus::QuotaExhausted(agent) => Some(agent),
            _ => None,
        }
    }

    /// Returns the first post of a pending invitation, if `data` is the envelope in which the conversation's
    /// initiator proposes it.
    ///
    /// The post is signed by the initiator but not certified. Nothing is stored or sent.
    pub fn preview_invitation(&self, conversation_id: &ConversationId, data: &[u8]) -> Option<PostIntent> {
        first_post(self.topics.get(conversation_id)?, data, self.shared.local())
    }

    /// Signs a stored conversation's head, and returns it along with the other members' responses to
    /// [head requests](crate::engine::Input::RequestHeads) made at or after `since_ms`. Both times are in
    /// milliseconds since the Unix epoch.
    pub fn sign_head(&self, id: &ConversationId, since_ms: u64, now_ms: u64) -> Option<SignedHeads> {
        SignedHeads::sign_and_collect(
            self.conversations.get(id)?,
            &self.shared.local().key,
            since_ms,
            now_ms,
        )
    }

    /// Plans the store reads for a page of history with at most `items_max` items from `start`. Takes a new
    /// snapshot if `snapshot` is `None`.
    ///
    /// # Errors
    /// [`HistoryError`] if the conversation, the start or the snapshot is unknown.
    pub fn plan_history(
        &self,
        conversation_id: &ConversationId,
        snapshot: Option<HistorySnapshot>,
        start: HistoryStart,
        items_max: usize,
    ) -> Result<HistoryPlan, HistoryError> {
        let conversation = self
            .conversations
            .get(conversation_id)
            .ok_or(HistoryError::UnknownConversation)?;
        HistoryPlan::new(conversation, snapshot, start, items_max)
    }

    /// Builds and verifies a page of history from the results of the plan's [reads](HistoryPlan::reads).
    /// Extra rows are ignored.
    ///
    /// # Errors
    /// [`CorruptRowError`] for the first row that is inconsistent or fails verification.
    pub fn read_history(
        &mut self,
        plan: HistoryPlan,
        rows: &Snapshot,
    ) -> Result<HistoryPage, CorruptRowError> {
        plan.build_page(rows, &self.conversations, &mut self.shared.trust_context())
    }

    /// Returns whether an envelope is an invitation containing an agent card that no trusted Registry key has
    /// signed. The engine would drop such an invitation, so a shell that is fetching keys should finish doing
    /// so before delivering it. The check costs as much as handling the invitation, and is not rate limited.
    pub fn may_need_new_registry_key(&self, delivered: &DeliveredEnvelope) -> bool {
        self.parse_invitation(delivered)
            .is_some_and(|invitation| has_unknown_signer(&invitation, self.shared.local()))
    }

    fn parse_invitation(
        &self,
        DeliveredEnvelope { feed, data, .. }: &DeliveredEnvelope,
    ) -> Option<Invitation> {
        let Feed::Conversation(id) = feed else {
            return open_invitation(data, &self.shared.local_id(), &self.shared.local().key).ok();
        };
        match TopicContent::parse(&self.topic_keys(id)?.open(data).ok()?).ok()? {
            TopicContent::Invitation(invitation) => Some(invitation),
            _ => None,
        }
    }
}
