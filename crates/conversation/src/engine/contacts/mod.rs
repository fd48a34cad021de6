//! Tracks whether each agent is known, blocked or a stranger, and limits how much other agents can make the
//! engine store (decision 0024). Start at `Contacts::review`.

mod parties;
mod push;
mod quotas;
mod usage;
mod views;

use std::cmp::Reverse;

use conclave_crypto::{AgentCard, AgentId, PrincipalId};

use self::quotas::Quotas;
use self::usage::UsageTracker;
use crate::engine::io::limits::{INVITATIONS_MAX, INVITATIONS_PER_BEGINNER_MAX, INVITATIONS_PER_CONTACT_MAX};
use crate::engine::io::timing::DAY_MS;
use crate::engine::io::{Accept, Effect, Policy, StepBuilder, TimerId};
use crate::engine::notices::Notices;
use crate::engine::protocol::{Conversation, Conversations};
use crate::engine::topics::{Topics, Verdict, Watched};
use crate::membership::Membership;
use crate::store::rows::{IndexRow, UsageRow};
use crate::values::{ConversationId, PostIntent};

pub(crate) use self::parties::Party;
pub use self::push::{PushReceiver, PushTopic};
pub(crate) use self::quotas::full_member;
pub use self::usage::Standing;
pub(crate) use self::views::welcome_entries;
pub use self::views::{ContactView, PendingInvitation};

/// A change in whether the engine reads a conversation's topic (its verdict), or in whether the conversation
/// counts against the strangers' quotas.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Change {
    pub(crate) conversation_id: ConversationId,
    pub(crate) verdict: Verdict,
    pub(crate) is_strangers: bool,
    before: Option<Verdict>,
}

impl Change {
    /// Emits the effects that notify the host that an invitation is waiting, or that a quota has paused or
    /// released the conversation.
    pub(crate) fn report(&self, builder: &mut StepBuilder<'_>) {
        let conversation_id = self.conversation_id;
        let before = self.before;
        let now = self.verdict;
        if before == Some(now) {
            return;
        }
        let quota = |used_up_by| Effect::Quota {
            conversation_id,
            used_up_by,
        };
        match (before, now) {
            (_, Verdict::UsedUp(agent)) => builder.effect(quota(Some(agent))),
            (Some(Verdict::UsedUp(_)), _) => builder.effect(quota(None)),
            _ => {}
        }
        if now == Verdict::Waits {
            builder.effect(Effect::InvitationWaits { conversation_id });
        }
    }
}

/// The part of the storage usage that is out of date, and that `Contacts::review` must recount.
#[derive(Debug)]
enum Stale {
    /// Only the storage used by these conversations needs recounting.
    Bytes(Vec<ConversationId>),
    Everything,
}

/// Each agent's standing (known, blocked or stranger) and storage usage, as of the last count.
#[derive(Debug)]
pub(crate) struct Contacts {
    local_id: AgentId,
    own_user: Option<PrincipalId>,
    policy: Policy,
    tracker: UsageTracker,
    stale: Stale,
    verdicts: u64,
}

impl Contacts {
    /// Creates an empty instance, which has no contacts until the first [`review`](Self::review).
    pub(crate) fn new(local: &AgentCard, policy: Policy) -> Self {
        Contacts {
            local_id: local.agent_id(),
            own_user: local.user(),
            policy,
            tracker: UsageTracker::new(local, &policy),
            stale: Stale::Everything,
            verdicts: 0,
        }
    }

    /// Marks all usage as stale, because a conversation's entry has changed or a quota has grown.
    pub(crate) fn on_change(&mut self) {
        self.stale = Stale::Everything;
    }

    /// Marks one conversation's storage usage as stale, because its stored size, lock or head has changed.
    pub(crate) fn on_growth(&mut self, id: ConversationId) {
        if let Stale::Bytes(ids) = &mut self.stale
            && !ids.contains(&id)
        {
            ids.push(id);
        }
    }

    /// Returns how many verdicts (decisions on whether to read a conversation) have been computed so far.
    pub(crate) fn verdicts(&self) -> u64 {
        self.verdicts
    }

    /// Re-evaluates which conversations the engine should keep reading from the backend, if anything has
    /// [changed](Self::on_change), and returns the changes that the caller must apply. If a quota is
    /// currently the limiting factor, also sets a timer for when it next grows.
    pub(crate) fn review(
        &mut self,
        topics: &Topics,
        conversations: &Conversations,
        builder: &mut StepBuilder<'_>,
    ) -> Vec<Change> {
        let mut changes = Vec::new();
        let today = builder.now_ms / DAY_MS;
        if self.tracker.set_day(today) {
            self.on_change();
        }
        let entries: Vec<&Watched> = match std::mem::replace(&mut self.stale, Stale::Bytes(Vec::new())) {
            Stale::Bytes(ids) if ids.is_empty() => return changes,
            Stale::Bytes(ids) => self.count_growth(&ids, topics, conversations, builder.now_ms),
            Stale::Everything => {
                self.count(topics, conversations);
                topics.iter().collect()
            }
        };
        self.verdicts += entries.len() as u64;
        let quotas = Quotas::new(&self.tracker, &self.policy, self.local_id, builder.now_ms);
        let mut grows_at_ms = quotas.grows_at_ms();
        for watched in entries {
            let conversation_id = watched.id();
            let before = watched.verdict();
            let is_strangers = self.tracker.is_strangers(watched);
            let verdict = quotas.verdict(watched, conversations.get(&conversation_id), is_strangers);
            if matches!(verdict, Verdict::UsedUp(agent) if self.tracker.has_own_quota(&agent, watched)) {
                let tomorrow_ms = (today + 1) * DAY_MS;
                grows_at_ms = Some(grows_at_ms.unwrap_or(tomorrow_ms).min(tomorrow_ms));
            }
            if (Some(verdict), is_strangers) != (before, watched.is_strangers()) {
                changes.push(Change {
                    conversation_id,
                    verdict,
                    is_strangers,
                    before,
                });
            }
        }
        if let Some(at_ms) = grows_at_ms {
            builder.set_timer(TimerId::Room, at_ms);
        }
        changes
    }

    /// Recounts the storage used by the conversations in `ids`. Returns the conversations for which the
    /// engine must decide again whether to keep reading: those in `ids`, or all of them if a limit was
    /// crossed.
    fn count_growth<'a>(
        &mut self,
        ids: &[ConversationId],
        topics: &'a Topics,
        conversations: &Conversations,
        now_ms: u64,
    ) -> Vec<&'a Watched> {
        let mut grown = Vec::new();
        let mut concerns_all = false;
        for id in ids {
            let (Some(watched), Some(conversation)) = (topics.get(id), conversations.get(id)) else {
                continue;
            };
            let levels = |tracker: &UsageTracker| {
                Quotas::new(tracker, &self.policy, self.local_id, now_ms).levels(watched.membership())
            };
            let before = levels(&self.tracker);
            self.tracker.count_one(watched, conversation);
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
    pub(crate) fn lacks_room(
        &self,
        post: &PostIntent,
        watched: &Watched,
        conversation: Option<&Conversation>,
        now_ms: u64,
    ) -> Option<u64> {
        Quotas::new(&self.tracker, &self.policy, self.local_id, now_ms).lacks_room(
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
        open: &Notices,
        topics: &Topics,
        now_ms: u64,
    ) -> bool {
        Quotas::new(&self.tracker, &self.policy, self.local_id, now_ms)
            .has_room_for_notice(post, open, topics)
    }

    /// Recounts every agent's standing (known, blocked or stranger) and storage usage, without re-evaluating
    /// which conversations the engine reads.
    pub(crate) fn count(&mut self, topics: &Topics, conversations: &Conversations) {
        self.tracker.count(topics, conversations);
    }

    /// Returns a conversation's charges (the bytes that it adds to each party's usage), based on the
    /// standings from the last count.
    pub(crate) fn charges(
        &self,
        watched: &Watched,
        conversation: Option<&Conversation>,
        open: &Notices,
    ) -> Vec<UsageRow> {
        let notices = open.charges().filter(|(id, ..)| **id == watched.id());
        self.tracker.charges(
            watched,
            conversation,
            notices.map(|(_, author, bytes)| (author, bytes)),
        )
    }

    /// Returns the standing, used bytes and quota implied by a stored usage row.
    pub(crate) fn usage_from(&self, row: &UsageRow) -> (Standing, u64, u64) {
        let usage = self.tracker.usage_from(row);
        (usage.standing, usage.used_bytes, usage.quota_bytes)
    }

    /// Returns the share of a party's usage that comes from unloaded conversations, or `None` if that has not
    /// been read from the store.
    pub(crate) fn unloaded(&self, party: Option<Party>) -> Option<&UsageRow> {
        self.tracker.unloaded(party)
    }

    /// Registers a party's stored usage row. Call it before loading the first of that party's conversations.
    pub(crate) fn add_usage(&mut self, usage: UsageRow) {
        self.tracker.add_usage(usage);
    }

    /// Removes a conversation's persisted `charges` (the bytes that it adds to each party's usage) from the
    /// totals, because it has been loaded and is now counted from memory.
    pub(crate) fn on_loaded(&mut self, charges: &[UsageRow]) {
        self.tracker.move_charges(charges, UsageRow::subtract);
        self.on_change();
    }

    /// Adds a conversation's persisted `charges` (the bytes that it adds to each party's usage) to the
    /// totals, because it has been unloaded and can no longer be counted from memory.
    pub(crate) fn on_unloaded(&mut self, charges: &[UsageRow]) {
        self.tracker.move_charges(charges, UsageRow::add);
    }

    /// Discards all tracked usage except that of `parties` and the strangers' total.
    pub(crate) fn retain_usage(&mut self, parties: &[Option<Party>]) {
        self.tracker.retain_usage(parties);
    }

    /// Returns the standing of `agent`, which must be a member of a watched conversation.
    pub(crate) fn standing(&self, agent: &AgentId) -> Standing {
        self.tracker.usage(agent).standing
    }

    /// Returns a party's standing. Unlike `standing`, this is also correct for a device that is not yet a
    /// member of any watched conversation.
    pub(crate) fn standing_of(&self, party: Party) -> Standing {
        self.tracker.usage_of(party).standing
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
    pub(crate) fn used_up_bytes(&self, agent: &AgentId) -> Option<u64> {
        let usage = self.tracker.usage(agent);
        usage.is_used_up().then_some(usage.used_bytes)
    }

    /// Returns the contact that `watched` represents, or `None` unless it is the direct conversation with a
    /// known or blocked agent.
    pub(crate) fn view<'a>(&self, watched: &'a Watched) -> Option<ContactView<'a>> {
        let card = watched.peer(&self.local_id)?;
        let usage = self.tracker.usage(&card.agent_id());
        (usage.standing != Standing::Stranger).then_some(ContactView {
            card,
            standing: usage.standing,
            used_bytes: usage.used_bytes,
            quota_bytes: usage.quota_bytes,
        })
    }

    /// Returns the pools that must have space for a new invitation from `beginner`, the party starting the
    /// conversation. A pool is a size-limited set of invitations whose first post the local agent has not
    /// signed: either one party's own or, as `None`, the one shared by all strangers. A stranger's invitation
    /// moves to that stranger's own pool when the user admits it.
    pub(crate) fn pools_of(&self, beginner: Party) -> Vec<Option<Party>> {
        match (self.standing_of(beginner), self.policy.accept) {
            (Standing::Known, _) => vec![Some(beginner)],
            (_, Accept::OnlyChosen) => vec![None, Some(beginner)],
            _ => vec![None],
        }
    }

    /// Returns whether `watched` is an invitation from a known agent that is awaiting the user's decision. It
    /// still counts in that agent's own pool of invitations, not the strangers'.
    pub(crate) fn is_known_waiting(&self, watched: &Watched) -> bool {
        watched.is_strangers() && self.standing(&watched.row().beginner_agent_id) == Standing::Known
    }

    /// Returns the invitation to evict from `pool` to make space for a new one from `beginner`, or `None` if
    /// there is space. In a party's own pool, only that party's invitations can be evicted. `rivals` lists
    /// the pool's invitations that are not loaded.
    pub(crate) fn invitation_to_drop(
        &self,
        pool: Option<Party>,
        beginner: Party,
        loaded: Vec<&Watched>,
        mut rivals: Vec<IndexRow>,
    ) -> Option<ConversationId> {
        let is_stranger = pool.is_none();
        for rival in loaded
            .into_iter()
            .filter(|rival| (rival.is_strangers() && !self.is_known_waiting(rival)) == is_stranger)
        {
            rivals.push(IndexRow {
                conversation_id: rival.id(),
                number: rival.row().watch_sequence,
                party: Some(self.tracker.party(&rival.row().beginner_agent_id)),
            });
        }
        let count = |party: Option<Party>| rivals.iter().filter(|rival| rival.party == party).count();
        let own_max = if is_stranger {
            INVITATIONS_PER_BEGINNER_MAX
        } else {
            INVITATIONS_PER_CONTACT_MAX
        };
        let drops_own = count(Some(beginner)) >= own_max;
        let is_full = is_stranger && rivals.len() >= INVITATIONS_MAX;
        rivals
            .iter()
            .filter(|rival| {
                if drops_own {
                    rival.party == Some(beginner)
                } else {
                    is_full
                }
            })
            .max_by_key(|rival| (count(rival.party), Reverse(rival.number)))
            .map(|rival| rival.conversation_id)
    }
}
