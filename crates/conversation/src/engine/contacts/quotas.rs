//! Enforces the storage quotas by deciding, from each party's usage, whether a conversation is read (decision
//! 0024). Start at `StorageQuotaView::read_status`.
//!
//! A member may not skip a post, so the only way to refuse one is to stop reading its conversation.

use conclave_crypto::AgentId;

use super::storage_usage::{ContactStatus, UsageTracker, bytes_by_member, conversation_overhead_bytes};
use crate::binding::QuotaFullNotice;
use crate::engine::io::limits::{GREETING_BYTES_MAX, NEWCOMER_BYTES_MAX, NOTICE_BYTES_PER_PARTY_MAX};
use crate::engine::io::timing::DAY_MS;
use crate::engine::io::{AcceptPolicy, IgnoreReason, ResourcePolicy};
use crate::engine::notices::{PostNoticeTracker, notice_bytes};
use crate::engine::protocol::{Conversation, RecordSizeEstimate};
use crate::engine::topics::{ReadStatus, WatchedConversation, WatchedConversationTable};
use crate::membership::Membership;
use crate::values::{CONTENT_BYTES_MAX, MEMBERS_MAX, PostIntent};

/// An upper bound on the bytes that one post is charged: the longest possible first post in the largest
/// possible group.
const POST_BYTES_MAX: u64 = conversation_overhead_bytes(MEMBERS_MAX, 0)
    + RecordSizeEstimate::estimate(CONTENT_BYTES_MAX, MEMBERS_MAX).unpacked;

/// A snapshot of how storage usage compares with the quota limits. If it is unchanged after one conversation
/// grows, the decisions on whether to read the other conversations still hold.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct QuotaLevels {
    /// For each member, whether it has reached each of three limits: its own quota, and the `initiator_bytes`
    /// and `contact_bytes` limits on unanswered conversations.
    members: Vec<[bool; 3]>,
    /// The bytes used by the strangers among the members who have exceeded their initial quota. Beyond it,
    /// their quota differs between groups.
    overdrawn_bytes: Vec<u64>,
    /// The bytes used by strangers' established conversations and by their unfinished first posts. `None`
    /// until the strangers' quota runs low, because everything fits until then.
    strangers_bytes: Option<(u64, u64)>,
}

/// A view of the storage quotas at one point in time.
pub(super) struct StorageQuotaView<'a> {
    tracker: &'a UsageTracker,
    policy: &'a ResourcePolicy,
    local_id: AgentId,
    /// The current quota for all strangers' conversations that have a certified first post. Their unfinished
    /// first posts have a separate quota of the same size.
    strangers_bytes: u64,
    is_running_low: bool,
    grows_at_ms: Option<u64>,
}

impl<'a> StorageQuotaView<'a> {
    pub(super) fn new(
        tracker: &'a UsageTracker,
        policy: &'a ResourcePolicy,
        local_id: AgentId,
        now_ms: u64,
    ) -> Self {
        let strangers = tracker.strangers_usage();
        let age_ms = strangers
            .since_ms
            .map_or(0, |since_ms| now_ms.saturating_sub(since_ms));
        let growth = policy.strangers_bytes_per_day.saturating_mul(age_ms / DAY_MS);
        let strangers_bytes = policy.strangers_bytes.saturating_add(growth);
        let used = strangers.started_bytes.max(strangers.unfinished_bytes);
        let is_running_low = used + POST_BYTES_MAX > strangers_bytes / 2;
        let grows = is_running_low && used > 0 && policy.strangers_bytes_per_day > 0;
        StorageQuotaView {
            tracker,
            policy,
            local_id,
            strangers_bytes,
            is_running_low,
            grows_at_ms: grows.then(|| now_ms + DAY_MS - age_ms % DAY_MS),
        }
    }

    /// Returns when the strangers' quota next grows, if it is currently running low.
    pub(super) fn next_quota_increase_ms(&self) -> Option<u64> {
        self.grows_at_ms
    }

    /// Returns how the usage of these members and of the strangers compares with the limits. The result must
    /// cover every count that `read_status` depends on.
    pub(super) fn usage_levels(&self, membership: &Membership) -> QuotaLevels {
        let usages = membership
            .cards()
            .iter()
            .map(|card| self.tracker.usage(&card.agent_id()));
        let overdrawn = usages
            .clone()
            .filter(|usage| usage.contact_status == ContactStatus::Stranger && usage.is_quota_exhausted());
        let members = usages.map(|usage| {
            [
                usage.is_quota_exhausted(),
                usage.unanswered_bytes >= self.policy.initiator_bytes,
                usage.unanswered_bytes >= self.policy.contact_bytes,
            ]
        });
        let strangers = self.tracker.strangers_usage();
        QuotaLevels {
            members: members.collect(),
            overdrawn_bytes: overdrawn.map(|usage| usage.used_bytes).collect(),
            strangers_bytes: self
                .is_running_low
                .then_some((strangers.started_bytes, strangers.unfinished_bytes)),
        }
    }

    /// Decides whether the engine should read a watched conversation's topic, given the blocks and storage
    /// quotas. `conversation` is `None` if it is not stored yet.
    pub(super) fn read_status(
        &self,
        watched: &WatchedConversation,
        conversation: Option<&Conversation>,
        is_from_stranger: bool,
    ) -> ReadStatus {
        let row = watched.row();
        let policy = self.policy;
        let is_new = !row.has_signed;
        let is_direct = watched.peer(&self.local_id).is_some();
        if (is_new || is_direct) && self.tracker.blocked_member(watched.membership()).is_some() {
            return ReadStatus::Blocked;
        }
        if is_new && is_from_stranger && policy.accept != AcceptPolicy::WhileRoom {
            return ReadStatus::Pending;
        }
        let initiator = row.beginner_agent_id;
        // The policy may have let the engine sign a stranger's posts before the host saw the invitation.
        if watched.is_unanswered_group()
            && self.tracker.usage(&initiator).contact_status == ContactStatus::Blocked
        {
            return ReadStatus::Blocked;
        }
        // A signed post has already been counted, so it may finish. The exception is a stranger's first post,
        // which must also fit in the quota for established conversations, where it moves once certified.
        if let Some(locked) = conversation.filter(|conversation| conversation.is_locked()) {
            let may_finish = !is_from_stranger
                || locked.has_started()
                || self.fits_strangers_quota(watched, conversation, 0);
            return if may_finish {
                ReadStatus::Read
            } else {
                ReadStatus::QuotaExhausted(initiator)
            };
        }
        let author = conversation
            .and_then(Conversation::head_author)
            .unwrap_or(initiator);
        let wanted_bytes = watched.bytes_awaiting_quota().filter(|_| is_from_stranger);
        if wanted_bytes.is_none() && self.tracker.has_own_quota(&author, watched) {
            let is_used_up =
                author != self.local_id && self.tracker.usage_in(&author, watched).is_quota_exhausted();
            return if is_used_up {
                ReadStatus::QuotaExhausted(author)
            } else {
                ReadStatus::Read
            };
        }
        let unanswered_bytes = self.tracker.usage(&initiator).unanswered_bytes;
        let has_room = match conversation.filter(|_| !is_from_stranger) {
            // Apply the smaller limit per group, so that a stranger in one of a known agent's groups cannot
            // stall that agent's other groups.
            Some(group) => {
                self.bytes_used_by_strangers(group) < policy.initiator_bytes
                    && unanswered_bytes < policy.contact_bytes
            }
            None => {
                unanswered_bytes < policy.initiator_bytes
                    && self.fits_strangers_quota(watched, conversation, wanted_bytes.unwrap_or(1))
            }
        };
        if has_room {
            ReadStatus::Read
        } else if is_new {
            ReadStatus::Pending
        } else {
            ReadStatus::QuotaExhausted(author)
        }
    }

    /// Returns the bytes that a post needs if it is new, counts against the strangers' quota, and does not
    /// fit there. Returns `None` otherwise.
    pub(super) fn bytes_needed_if_over_quota(
        &self,
        post: &PostIntent,
        watched: &WatchedConversation,
        conversation: Option<&Conversation>,
    ) -> Option<u64> {
        let author = post.author_agent_id;
        // While a post is locked no other post can be signed, and the locked one must be allowed to finish.
        let is_counted =
            |stored: &Conversation| stored.is_locked() || stored.post_ordinal(author, post.post_id).is_some();
        if !self.tracker.is_from_stranger(watched)
            || self.tracker.has_own_quota(&author, watched)
            || conversation.is_some_and(is_counted)
        {
            return None;
        }
        let members = watched.membership().len();
        let foundation = conversation.map_or(conversation_overhead_bytes(members, 0), |_| 0);
        let bytes = foundation + RecordSizeEstimate::estimate(post.content.as_str().len(), members).unpacked;
        (!self.fits_strangers_quota(watched, conversation, bytes)).then_some(bytes)
    }

    /// Returns whether a post notice fits in its author's quota, after counting stored posts and the `open`
    /// (still uncertified) notices.
    ///
    /// Notices do not in turn reduce the space available to posts. A notice is cleared only when the engine
    /// reads further in its conversation, so it must never cause that reading to pause.
    pub(super) fn has_room_for_notice(
        &self,
        post: &PostIntent,
        open: &PostNoticeTracker,
        topics: &WatchedConversationTable,
    ) -> bool {
        let author = post.author_agent_id;
        let bytes = notice_bytes(post);
        let Some(watched) = topics.get(&post.conversation_id) else {
            return false;
        };
        let usage = self.tracker.usage_in(&author, watched);
        if usage.contact_status == ContactStatus::Blocked {
            return false;
        }
        let is_same = |one: &AgentId, other: &AgentId| self.tracker.party(one) == self.tracker.party(other);
        let unloaded = |party| {
            self.tracker
                .unloaded_usage(party)
                .map_or(0, |usage| usage.notice_bytes)
        };
        let own = open.bytes_by_author().filter(|(_, of, _)| is_same(of, &author));
        let party_bytes =
            own.map(|(.., bytes)| bytes).sum::<u64>() + unloaded(Some(self.tracker.party(&author))) + bytes;
        if self.policy.sleeps && party_bytes > NOTICE_BYTES_PER_PARTY_MAX {
            return false;
        }
        if self.tracker.has_own_quota(&author, watched) {
            // A notice is charged no more than its record will be, so it is dropped only if the post itself
            // would not fit either.
            let counted_bytes = if self.policy.sleeps {
                party_bytes
            } else {
                party_bytes / 2
            };
            return usage.used_bytes + counted_bytes <= usage.quota_bytes;
        }
        let initiator = watched.row().beginner_agent_id;
        let strangers = self.tracker.strangers_usage();
        let mut own_bytes = self.tracker.usage(&initiator).unanswered_bytes + bytes;
        let mut all_bytes = strangers.started_bytes.max(strangers.unfinished_bytes) + unloaded(None) + bytes;
        for (id, of, bytes) in open.bytes_by_author() {
            if let Some(other) = topics
                .get(id)
                .filter(|other| !self.tracker.has_own_quota(&of, other))
            {
                own_bytes += bytes * u64::from(is_same(&other.row().beginner_agent_id, &initiator));
                all_bytes += bytes * u64::from(self.tracker.is_from_stranger(other));
            }
        }
        own_bytes <= self.policy.initiator_bytes
            && (!self.tracker.is_from_stranger(watched)
                || own_bytes <= self.stranger_allowance_bytes(all_bytes))
    }

    /// Returns whether a stranger's conversation, grown by `more_bytes`, fits in the strangers' quota. A
    /// first post must fit in the quota for unfinished first posts to be signed, and in the quota for
    /// established conversations to be finished.
    fn fits_strangers_quota(
        &self,
        watched: &WatchedConversation,
        conversation: Option<&Conversation>,
        more_bytes: u64,
    ) -> bool {
        let strangers = self.tracker.strangers_usage();
        let own_bytes = self
            .tracker
            .usage(&watched.row().beginner_agent_id)
            .unanswered_bytes
            + more_bytes;
        let fits = |used_bytes: u64| own_bytes <= self.stranger_allowance_bytes(used_bytes + more_bytes);
        let moving_bytes = match conversation {
            Some(started) if started.has_started() => return fits(strangers.started_bytes),
            Some(unfinished) => bytes_by_member(watched, unfinished)
                .map(|(_, bytes)| bytes.unpacked)
                .sum(),
            None => 0,
        };
        fits(strangers.started_bytes + moving_bytes) && (more_bytes == 0 || fits(strangers.unfinished_bytes))
    }

    /// Returns how many bytes the conversations started by one stranger may occupy when all strangers
    /// together use `used_bytes`. The allowance shrinks as the quota fills, so an attacker needs ever more
    /// names to fill the rest.
    fn stranger_allowance_bytes(&self, used_bytes: u64) -> u64 {
        let quarter = self.strangers_bytes / 4;
        if used_bytes <= 2 * quarter {
            u64::MAX
        } else if used_bytes <= 3 * quarter {
            NEWCOMER_BYTES_MAX
        } else if used_bytes <= self.strangers_bytes {
            GREETING_BYTES_MAX
        } else {
            0
        }
    }

    /// Returns the size, once expanded for verification, of the certified posts that strangers wrote in one
    /// conversation.
    fn bytes_used_by_strangers(&self, conversation: &Conversation) -> u64 {
        conversation
            .certified_bytes_by_member()
            .filter(|(author, _)| self.tracker.usage(author).contact_status != ContactStatus::Known)
            .map(|(_, bytes)| bytes.unpacked)
            .sum()
    }
}

/// Verifies another member's announcement that its quota for this conversation is exhausted, and returns that
/// member.
pub(crate) fn verify_quota_full_notice(
    notice: &QuotaFullNotice,
    conversation: &Conversation,
    local: &AgentId,
) -> Result<AgentId, IgnoreReason> {
    let agent_id = notice
        .verified_signer(conversation.membership())
        .ok_or(IgnoreReason::InvalidNotice)?;
    if agent_id == *local || notice.records < conversation.record_count() {
        return Err(IgnoreReason::Duplicate);
    }
    Ok(agent_id)
}
