//! Tracks whether each agent is known, blocked or a stranger, and limits how much other agents can make the
//! engine store (decision 0024). Start at `ContactTracker::reevaluate`.

mod device_user_map;
mod push_topics;
mod quotas;
mod storage_usage;
mod views;

use std::cmp::Reverse;

use conclave_crypto::{AgentCard, AgentId, PrincipalId};

use self::quotas::StorageQuotaView;
use self::storage_usage::UsageTracker;
use crate::engine::io::limits::{
    INVITATIONS_MAX, INVITATIONS_PER_CONTACT_MAX, INVITATIONS_PER_INITIATOR_MAX,
};
use crate::engine::io::timing::DAY_MS;
use crate::engine::io::{AcceptPolicy, Effect, ResourcePolicy, StepBuilder, TimerId};
use crate::engine::notices::PostNoticeTracker;
use crate::engine::protocol::{Conversation, Conversations};
use crate::engine::topics::{ReadStatus, WatchedConversation, WatchedConversationTable};
use crate::membership::Membership;
use crate::store::rows::{IndexRow, PartyUsageRow};
use crate::values::{ConversationId, PostIntent};

pub(crate) use self::device_user_map::Party;
pub use self::push_topics::{PushReceiver, PushTopic};
pub(crate) use self::quotas::verify_quota_full_notice;
pub use self::storage_usage::ContactStatus;
pub(crate) use self::views::trusted_conversations;
pub use self::views::{ContactView, PendingInvitation};

/// A change in whether the engine reads a conversation's topic (its verdict), or in whether the conversation
/// counts against the strangers' quotas.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ReadStatusChange {
    pub(crate) conversation_id: ConversationId,
    pub(crate) read_status: ReadStatus,
    pub(crate) is_from_stranger: bool,
    before: Option<ReadStatus>,
}

impl ReadStatusChange {
    /// Emits the effects that notify the host that an invitation is waiting, or that a quota has paused or
    /// released the conversation.
    pub(crate) fn report(&self, builder: &mut StepBuilder<'_>) {
        let conversation_id = self.conversation_id;
        let before = self.before;
        let now = self.read_status;
        if before == Some(now) {
            return;
        }
        let quota = |exhausted_by| Effect::Quota {
            conversation_id,
            exhausted_by,
        };
        match (before, now) {
            (_, ReadStatus::QuotaExhausted(agent)) => builder.emit(quota(Some(agent))),
            (Some(ReadStatus::QuotaExhausted(_)), _) => builder.emit(quota(None)),
            _ => {}
        }
        if now == ReadStatus::Pending {
            builder.emit(Effect::InvitationPending { conversation_id });
        }
    }
}

/// The part of the storage usage that is out of date, and that `ContactTracker::reevaluate` must recount.
#[derive(Debug)]
enum StaleUsage {
    /// Only the storage used by these conversations needs recounting.
    Bytes(Vec<ConversationId>),
    Everything,
}

/// Each agent's contact status (known, blocked or stranger) and storage usage, as of the last count.
#[derive(Debug)]
pub(crate) struct ContactTracker {
    local_id: AgentId,
    own_user: Option<PrincipalId>,
    policy: ResourcePolicy,
    tracker: UsageTracker,
    stale: StaleUsage,
    read_evaluations: u64,
}

impl ContactTracker {
    /// Creates an empty instance, which has no contacts until the first [`reevaluate`](Self::reevaluate).
    pub(crate) fn new(local: &AgentCard, policy: ResourcePolicy) -> Self {
        ContactTracker {
            local_id: local.agent_id(),
            own_user: local.user(),
            policy,
            tracker: UsageTracker::new(local, &policy),
            stale: StaleUsage::Everything,
            read_evaluations: 0,
        }
    }

    /// Marks all usage as stale, because a conversation's entry has changed or a quota has grown.
    pub(crate) fn mark_all_usage_stale(&mut self) {
        self.stale = StaleUsage::Everything;
    }

    /// Marks one conversation's storage usage as stale, because its stored size, lock or head has changed.
    pub(crate) fn mark_usage_stale(&mut self, id: ConversationId) {
        if let StaleUsage::Bytes(ids) = &mut self.stale
            && !ids.contains(&id)
        {
            ids.push(id);
        }
    }

    /// Returns how many verdicts (decisions on whether to read a conversation) have been computed so far.
    pub(crate) fn read_evaluation_count(&self) -> u64 {
        self.read_evaluations
    }

    /// Re-evaluates which conversations the engine should keep reading from the backend, if anything has
    /// [changed](Self::mark_all_usage_stale), and returns the changes that the caller must apply. If a quota
    /// is currently the limiting factor, also sets a timer for when it next grows.
    pub(crate) fn reevaluate(
        &mut self,
        topics: &WatchedConversationTable,
        conversations: &Conversations,
        builder: &mut StepBuilder<'_>,
    ) -> Vec<ReadStatusChange> {
        let mut changes = Vec::new();
        let today = builder.now_ms / DAY_MS;
        if self.tracker.set_day(today) {
            self.mark_all_usage_stale();
        }
        let entries: Vec<&WatchedConversation> =
            match std::mem::replace(&mut self.stale, StaleUsage::Bytes(Vec::new())) {
                StaleUsage::Bytes(ids) if ids.is_empty() => return changes,
                StaleUsage::Bytes(ids) => {
                    self.recount_conversations(&ids, topics, conversations, builder.now_ms)
                }
                StaleUsage::Everything => {
                    self.recount_all(topics, conversations);
                    topics.iter().collect()
                }
            };
        self.read_evaluations += entries.len() as u64;
        let quotas = StorageQuotaView::new(&self.tracker, &self.policy, self.local_id, builder.now_ms);
        let mut grows_at_ms = quotas.next_quota_increase_ms();
        for watched in entries {
            let conversation_id = watched.id();
            let before = watched.read_status();
            let is_from_stranger = self.tracker.is_from_stranger(watched);
            let read_status =
                quotas.read_status(watched, conversations.get(&conversation_id), is_from_stranger);
            if matches!(read_status, ReadStatus::QuotaExhausted(agent) if self.tracker.has_own_quota(&agent, watched))
            {
                let tomorrow_ms = (today + 1) * DAY_MS;
                grows_at_ms = Some(grows_at_ms.unwrap_or(tomorrow_ms).min(tomorrow_ms));
            }
            if (Some(read_status), is_from_stranger) != (before, watched.is_from_stranger()) {
                changes.push(ReadStatusChange {
                    conversation_id,
                    read_status,
                    is_from_stranger,
                    before,
                });
            }
        }
        if let Some(at_ms) = grows_at_ms {
            builder.set_timer(TimerId::QuotaGrowth, at_ms);
        }
        changes
    }

    /// Recounts the storage used by the conversations in `ids`. Returns the conversations for which the
    /// engine must decide again whether to keep reading: those in `ids`, or all of them if a limit was
    /// crossed.
    fn recount_conversations<'a>(
        &mut self,
        ids: &[ConversationId],
        topics: &'a WatchedConversationTable,
        conversations: &Conversations,
        now_ms: u64,
    ) -> Vec<&'a WatchedConversation> {
        let mut grown = Vec::new();
        let mut concerns_all = false;
        for id in ids {
            let (Some(watched), Some(conversation)) = (topics.get(id), conversations.get(id)) else {
                continue;
            };
            let levels = |tracker: &UsageTracker| {
                StorageQuotaView::new(tracker, &self.policy, self.local_id, now_ms)
                    .usage_levels(watched.membership())
            };
            let before = levels(&self.tracker);
            self.tracker.recount_conversation(watched, conversation);
            concerns_all |= levels(&self.tracker) != before;
            grown.push(watched);
        }
        if concerns_all {
            topics.iter().collect()
        } else {
            grown
        }
    }

    /// Returns the bytes that a received post needs if it does not fit in the strangers' quota, and `None`
    /// otherwise.
    pub(crate) fn bytes_needed_if_over_quota(
        &self,
        post: &PostIntent,
        watched: &WatchedConversation,
        conversation: Option<&Conversation>,
        now_ms: u64,
    ) -> Option<u64> {
        StorageQuotaView::new(&self.tracker, &self.policy, self.local_id, now_ms).bytes_needed_if_over_quota(
            post,
            watched,
            conversation,
        )
    }

    /// Returns whether a post notice fits in its author's quota, alongside the `open` (still uncertified)
    /// notices.
    pub(crate) fn has_room_for_notice(
        &self,
        post: &PostIntent,
        open: &PostNoticeTracker,
        topics: &WatchedConversationTable,
        now_ms: u64,
    ) -> bool {
        StorageQuotaView::new(&self.tracker, &self.policy, self.local_id, now_ms)
            .has_room_for_notice(post, open, topics)
    }

    /// Recounts every agent's contact status (known, blocked or stranger) and storage usage, without
    /// re-evaluating which conversations the engine reads.
    pub(crate) fn recount_all(&mut self, topics: &WatchedConversationTable, conversations: &Conversations) {
        self.tracker.recount_all(topics, conversations);
    }

    /// Returns a conversation's charges (the bytes that it adds to each party's usage), based on the
    /// contact statuses from the last count.
    pub(crate) fn usage_charges(
        &self,
        watched: &WatchedConversation,
        conversation: Option<&Conversation>,
        open: &PostNoticeTracker,
    ) -> Vec<PartyUsageRow> {
        let notices = open.bytes_by_author().filter(|(id, ..)| **id == watched.id());
        self.tracker.usage_charges(
            watched,
            conversation,
            notices.map(|(_, author, bytes)| (author, bytes)),
        )
    }

    /// Returns the contact status, used bytes and quota implied by a stored usage row.
    pub(crate) fn usage_from_row(&self, row: &PartyUsageRow) -> (ContactStatus, u64, u64) {
        let usage = self.tracker.usage_from_row(row);
        (usage.contact_status, usage.used_bytes, usage.quota_bytes)
    }

    /// Returns the share of a party's usage that comes from unloaded conversations, or `None` if that has not
    /// been read from the store.
    pub(crate) fn unloaded_usage(&self, party: Option<Party>) -> Option<&PartyUsageRow> {
        self.tracker.unloaded_usage(party)
    }

    /// Registers a party's stored usage row. Call it before loading the first of that party's conversations.
    pub(crate) fn add_usage(&mut self, usage: PartyUsageRow) {
        self.tracker.add_usage(usage);
    }

    /// Removes a conversation's persisted `charges` (the bytes that it adds to each party's usage) from the
    /// totals, because it has been loaded and is now counted from memory.
    pub(crate) fn on_loaded(&mut self, charges: &[PartyUsageRow]) {
        self.tracker
            .update_unloaded_usage(charges, PartyUsageRow::subtract);
        self.mark_all_usage_stale();
    }

    /// Adds a conversation's persisted `charges` (the bytes that it adds to each party's usage) to the
    /// totals, because it has been unloaded and can no longer be counted from memory.
    pub(crate) fn on_unloaded(&mut self, charges: &[PartyUsageRow]) {
        self.tracker.update_unloaded_usage(charges, PartyUsageRow::add);
    }

    /// Discards all tracked usage except that of `parties` and the strangers' total.
    pub(crate) fn retain_usage(&mut self, parties: &[Option<Party>]) {
        self.tracker.retain_usage(parties);
    }

    /// Returns the contact status of `agent`, which must be a member of a watched conversation.
    pub(crate) fn contact_status(&self, agent: &AgentId) -> ContactStatus {
        self.tracker.usage(agent).contact_status
    }

    /// Returns a party's contact status. Unlike `contact_status`, this is also correct for a device that is
    /// not yet a member of any watched conversation.
    pub(crate) fn party_status(&self, party: Party) -> ContactStatus {
        self.tracker.party_usage(party).contact_status
    }

    /// Iterates over the members of watched conversations that are devices of a user.
    pub(crate) fn devices(&self) -> impl Iterator<Item = &AgentId> {
        self.tracker.devices()
    }

    /// Returns a blocked member, if there is one.
    pub(crate) fn blocked_member(&self, membership: &Membership) -> Option<AgentId> {
        self.tracker.blocked_member(membership)
    }

    /// Returns whether `agent` has posted in a conversation with the local agent.
    pub(crate) fn has_posted(&self, agent: &AgentId) -> bool {
        self.tracker.has_posted(agent)
    }

    /// Returns the bytes that an agent's posts occupy if they have exhausted its quota, and `None` otherwise.
    pub(crate) fn exhausted_quota_bytes(&self, agent: &AgentId) -> Option<u64> {
        let usage = self.tracker.usage(agent);
        usage.is_quota_exhausted().then_some(usage.used_bytes)
    }

    /// Returns the contact that `watched` represents, or `None` unless it is the direct conversation with a
    /// known or blocked agent.
    pub(crate) fn contact_view<'a>(&self, watched: &'a WatchedConversation) -> Option<ContactView<'a>> {
        let card = watched.peer(&self.local_id)?;
        let usage = self.tracker.usage(&card.agent_id());
        (usage.contact_status != ContactStatus::Stranger).then_some(ContactView {
            card,
            contact_status: usage.contact_status,
            used_bytes: usage.used_bytes,
            quota_bytes: usage.quota_bytes,
        })
    }

    /// Returns the pools that must have space for a new invitation from `initiator`, the party starting the
    /// conversation. A pool is a size-limited set of invitations whose first post the local agent has not
    /// signed: either one party's own or, as `None`, the one shared by all strangers. A stranger's invitation
    /// moves to that stranger's own pool when the user admits it.
    pub(crate) fn invitation_pools(&self, initiator: Party) -> Vec<Option<Party>> {
        match (self.party_status(initiator), self.policy.accept) {
            (ContactStatus::Known, _) => vec![Some(initiator)],
            (_, AcceptPolicy::OnlyChosen) => vec![None, Some(initiator)],
            _ => vec![None],
        }
    }

    /// Returns whether `watched` is an invitation from a known agent that is awaiting the user's decision. It
    /// still counts in that agent's own pool of invitations, not the strangers'.
    pub(crate) fn is_invitation_from_contact(&self, watched: &WatchedConversation) -> bool {
        watched.is_from_stranger()
            && self.contact_status(&watched.row().beginner_agent_id) == ContactStatus::Known
    }

    /// Returns the invitation to evict from `pool` to make space for a new one from `initiator`, or `None` if
    /// there is space. In a party's own pool, only that party's invitations can be evicted. `candidates`
    /// lists the pool's invitations that are not loaded.
    pub(crate) fn invitation_to_drop(
        &self,
        pool: Option<Party>,
        initiator: Party,
        loaded: Vec<&WatchedConversation>,
        mut candidates: Vec<IndexRow>,
    ) -> Option<ConversationId> {
        let is_stranger = pool.is_none();
        for candidate in loaded.into_iter().filter(|candidate| {
            (candidate.is_from_stranger() && !self.is_invitation_from_contact(candidate)) == is_stranger
        }) {
            candidates.push(IndexRow {
                conversation_id: candidate.id(),
                number: candidate.row().watch_sequence,
                party: Some(self.tracker.party(&candidate.row().beginner_agent_id)),
            });
        }
        let count = |party: Option<Party>| {
            candidates
                .iter()
                .filter(|candidate| candidate.party == party)
                .count()
        };
        let own_max = if is_stranger {
            INVITATIONS_PER_INITIATOR_MAX
        } else {
            INVITATIONS_PER_CONTACT_MAX
        };
        let drops_own = count(Some(initiator)) >= own_max;
        let is_full = is_stranger && candidates.len() >= INVITATIONS_MAX;
        candidates
            .iter()
            .filter(|candidate| {
                if drops_own {
                    candidate.party == Some(initiator)
                } else {
                    is_full
                }
            })
            .max_by_key(|candidate| (count(candidate.party), Reverse(candidate.number)))
            .map(|candidate| candidate.conversation_id)
    }
}
