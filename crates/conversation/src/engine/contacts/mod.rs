//! Knows the owner's relation to each agent, and limits what other agents make the engine store (decision 0024).
//! Start at `Contacts::review`.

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

/// A conversation's new verdict, or its move to or from the strangers' quotas.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Change {
    pub(crate) conversation_id: ConversationId,
    pub(crate) verdict: Verdict,
    pub(crate) is_strangers: bool,
    before: Option<Verdict>,
}

impl Change {
    /// Tells the owner that an invitation waits, or that a quota stopped or released the conversation.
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

/// What the next review must count.
#[derive(Debug)]
enum Stale {
    /// The bytes of these conversations.
    Bytes(Vec<ConversationId>),
    Everything,
}

/// The agents' standings and their use of the store, as of the last count.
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
    /// Knows nobody until the first [`review`](Self::review).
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

    /// Notes that an entry changed, or that a quota grew.
    pub(crate) fn on_change(&mut self) {
        self.stale = Stale::Everything;
    }

    /// Notes that a conversation's stored bytes, its lock or its head changed.
    pub(crate) fn on_growth(&mut self, id: ConversationId) {
        if let Stale::Bytes(ids) = &mut self.stale
            && !ids.contains(&id)
        {
            ids.push(id);
        }
    }

    /// The number of verdicts so far.
    pub(crate) fn verdicts(&self) -> u64 {
        self.verdicts
    }

    /// Decides again which conversations are read, if anything [changed](Self::on_change). Returns the entries that the
    /// caller must update, and sets the timer for when a quota that is the limit now grows.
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

    /// Counts some conversations again. Returns the entries that need a verdict: theirs, or all if a limit was crossed.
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

    /// Returns the bytes that a received post needs, if the strangers' quota has no room for it.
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

    /// Whether a post's notice fits its author's quota, together with the `open` ones.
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

    /// Counts the standings and the stored bytes again, without deciding anything.
    pub(crate) fn count(&mut self, topics: &Topics, conversations: &Conversations) {
        self.tracker.count(topics, conversations);
    }

    /// An entry's charges, by the standings of the last count.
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

    /// The standing, the used bytes and the quota that a stored usage row shows.
    pub(crate) fn usage_from(&self, row: &UsageRow) -> (Standing, u64, u64) {
        let usage = self.tracker.usage_from(row);
        (usage.standing, usage.used_bytes, usage.quota_bytes)
    }

    /// What the entries that are not loaded add to a party's usage; `None` if that was not read.
    pub(crate) fn unloaded(&self, party: Option<Party>) -> Option<&UsageRow> {
        self.tracker.unloaded(party)
    }

    /// Takes a stored usage row, before the first entry of its party is loaded.
    pub(crate) fn add_usage(&mut self, usage: UsageRow) {
        self.tracker.add_usage(usage);
    }

    /// Counts an entry itself from now on, instead of its stored charges.
    pub(crate) fn on_loaded(&mut self, charges: &[UsageRow]) {
        self.tracker.move_charges(charges, UsageRow::subtract);
        self.on_change();
    }

    /// Counts an entry's stored charges from now on.
    pub(crate) fn on_unloaded(&mut self, charges: &[UsageRow]) {
        self.tracker.move_charges(charges, UsageRow::add);
    }

    /// Forgets the usage of all but these parties and the strangers.
    pub(crate) fn retain_usage(&mut self, parties: &[Option<Party>]) {
        self.tracker.retain_usage(parties);
    }

    /// The standing of a member of some entry.
    pub(crate) fn standing(&self, agent: &AgentId) -> Standing {
        self.tracker.usage(agent).standing
    }

    /// Also right for a device that no entry has yet.
    pub(crate) fn standing_of(&self, party: Party) -> Standing {
        self.tracker.usage_of(party).standing
    }

    /// The members of all entries that are devices of a user.
    pub(crate) fn devices(&self) -> impl Iterator<Item = &AgentId> {
        self.tracker.devices()
    }

    /// Returns a blocked member, if there is one.
    pub(crate) fn blocked_member(&self, membership: &Membership) -> Option<AgentId> {
        self.tracker.blocked_member(membership)
    }

    /// Whether an agent has posted into a conversation with us.
    pub(crate) fn has_posted(&self, agent: &AgentId) -> bool {
        self.tracker.has_posted(agent)
    }

    /// The bytes that an agent's posts take, if they have used up its quota.
    pub(crate) fn used_up_bytes(&self, agent: &AgentId) -> Option<u64> {
        let usage = self.tracker.usage(agent);
        usage.is_used_up().then_some(usage.used_bytes)
    }

    /// Returns `None` unless the entry is the direct conversation with a known or blocked agent.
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

    /// The pools of unsigned invitations that must have room for one more of `beginner`: its own, or that of all strangers,
    /// which is `None`. A stranger's invitation moves to that stranger's own pool when the owner admits it.
    pub(crate) fn pools_of(&self, beginner: Party) -> Vec<Option<Party>> {
        match (self.standing_of(beginner), self.policy.accept) {
            (Standing::Known, _) => vec![Some(beginner)],
            (_, Accept::OnlyChosen) => vec![None, Some(beginner)],
            _ => vec![None],
        }
    }

    /// Whether a known agent's invitation waits for the owner's choice. It is in that agent's own pool even then.
    pub(crate) fn is_known_waiting(&self, watched: &Watched) -> bool {
        watched.is_strangers() && self.standing(&watched.row().beginner_agent_id) == Standing::Known
    }

    /// Returns the one of a pool's invitations that must make room for one more of `beginner`. Only its own can make
    /// room in its own pool. `rivals` are those that are not loaded.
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
