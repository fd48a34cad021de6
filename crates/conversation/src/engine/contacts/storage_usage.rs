//! Tracks how many stored bytes each party is responsible for, so that `quotas` can compare them with its
//! limits. Start at `UsageTracker::recount_all`.
//!
//! A conversation's *charges* record how many of its bytes count against each party, and are derived from its
//! rows. A party's *usage* is the sum of its charges. Only a lazy engine persists the two, so that it can
//! also count the conversations that it has not loaded.

use conclave_crypto::{AgentCard, AgentId, PrincipalId};
use litemap::LiteMap;

use super::device_user_map::{DeviceUserMap, Party};
use crate::engine::io::limits::{OWN_BYTES_PER_EARNED_BYTE, QUOTA_GROWTH_DAYS};
use crate::engine::io::timing::DAY_MS;
use crate::engine::io::{AcceptPolicy, ResourcePolicy};
use crate::engine::protocol::{Conversation, Conversations, RecordSizeEstimate};
use crate::engine::topics::{WatchedConversation, WatchedConversationTable};
use crate::membership::Membership;
use crate::store::rows::{ConversationConsent, PartyUsageRow};
use crate::values::ConversationId;

/// Estimates a conversation's stored size excluding its records: three copies of each agent card, and one
/// vote per member for each re-anchor. Re-anchors are counted because a quorum of strangers can create any
/// number of them.
pub(super) const fn conversation_overhead_bytes(members: usize, reanchors: u64) -> u64 {
    let members = members as u64;
    2_000 + 2_700 * members + reanchors * (1_000 + 1_800 * members)
}

/// Iterates over a stored conversation's bytes, paired with the member that is charged for them. The member
/// that started the conversation also pays for its overhead (`conversation_overhead_bytes`).
pub(super) fn bytes_by_member(
    watched: &WatchedConversation,
    conversation: &Conversation,
) -> impl Iterator<Item = (AgentId, RecordSizeEstimate)> {
    let bytes = conversation_overhead_bytes(conversation.membership().len(), conversation.reanchor_count());
    let foundation = RecordSizeEstimate {
        packed: bytes,
        unpacked: bytes,
    };
    let posts = conversation
        .certified_bytes_by_member()
        .chain(conversation.locked_post_author_and_size());
    std::iter::once((watched.row().beginner_agent_id, foundation))
        .chain(posts.filter(|(_, bytes)| bytes.packed > 0))
}

/// The combined storage usage of all strangers' conversations.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct StrangersUsage {
    /// The bytes of strangers' conversations whose first post is certified.
    pub(super) started_bytes: u64,
    /// The bytes of strangers' conversations whose first post is not certified. They are counted separately,
    /// because anyone can abandon such a conversation and it can never be deleted.
    pub(super) unfinished_bytes: u64,
    /// When the oldest of the strangers' conversations started.
    pub(super) since_ms: Option<u64>,
}

/// The local agent's relationship with another agent. All devices of a user share the same contact status.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ContactStatus {
    /// Neither known nor blocked.
    #[default]
    Stranger,
    /// The local agent has posted in or accepted a conversation with the agent, or has explicitly marked it
    /// as known. The local user's own devices are also known.
    Known,
    /// The local agent has blocked the agent.
    Blocked,
}

/// One party's contact status and storage usage.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct PartyUsage {
    pub(super) contact_status: ContactStatus,
    /// The storage used by the posts that count against this party's own quota, in bytes.
    pub(super) used_bytes: u64,
    /// The contact's quota: its posts are held back once `used_bytes` reaches this value.
    pub(super) quota_bytes: u64,
    /// The size, once expanded for verification, of the posts in conversations that this party started and
    /// the user has not answered, excluding posts that count against their author's own quota. It is kept
    /// apart from `used_bytes`, so that a stranger in a known agent's group cannot exhaust that agent's
    /// quota.
    pub(super) unanswered_bytes: u64,
}

impl PartyUsage {
    pub(super) fn is_quota_exhausted(&self) -> bool {
        self.used_bytes >= self.quota_bytes
    }
}

/// Usage by party. `None` stands for all strangers.
type UsageByParty = LiteMap<Option<Party>, PartyUsageRow>;

/// Tracks the storage usage of every contact and author, and the strangers' total.
#[derive(Debug)]
pub(super) struct UsageTracker {
    local_id: AgentId,
    own_user: Option<PrincipalId>,
    accept: AcceptPolicy,
    /// A contact's initial quota.
    contact_bytes: u64,
    /// Whether the local agent is a program that sleeps until a webhook wakes it.
    sleeps: bool,
    /// The current day, counted from the clock's epoch. Contacts' quotas grow each day.
    today: u64,
    parties: DeviceUserMap,
    totals: UsageByParty,
    /// The share of `totals` that comes from conversations that are not loaded, for the parties where that is
    /// known.
    unloaded: UsageByParty,
    /// The most recently computed charges of each conversation: the bytes that it adds to each party's usage.
    charges: LiteMap<ConversationId, Vec<PartyUsageRow>>,
    /// Whether each agent has posted in a conversation with us, which implies that it knows us and reads our
    /// direct topic.
    has_posted: LiteMap<AgentId, bool>,
}

impl UsageTracker {
    pub(super) fn new(local: &AgentCard, policy: &ResourcePolicy) -> Self {
        UsageTracker {
            local_id: local.agent_id(),
            own_user: local.user(),
            accept: policy.accept,
            contact_bytes: policy.contact_bytes,
            sleeps: policy.sleeps,
            today: 0,
            parties: DeviceUserMap::default(),
            totals: LiteMap::new(),
            unloaded: LiteMap::new(),
            charges: LiteMap::new(),
            has_posted: LiteMap::new(),
        }
    }

    /// Sets the current day. Returns whether it has changed, in which case the quotas have too.
    pub(super) fn set_day(&mut self, today: u64) -> bool {
        std::mem::replace(&mut self.today, today) != today
    }

    /// Returns the party of `agent`, which must be a member of a watched conversation.
    pub(super) fn party(&self, agent: &AgentId) -> Party {
        self.parties.party_for(agent)
    }

    /// Returns the usage of `agent`, which must be a member of a watched conversation.
    pub(super) fn usage(&self, agent: &AgentId) -> PartyUsage {
        self.party_usage(self.party(agent))
    }

    /// Returns the usage of `agent`, with the quota that applies in `watched`. A stranger's quota in an
    /// accepted group grows from the group's start, so that deleting a contact never halts that group
    /// permanently.
    pub(super) fn usage_in(&self, agent: &AgentId, watched: &WatchedConversation) -> PartyUsage {
        let mut usage = self.usage(agent);
        let row = watched.row();
        if usage.contact_status == ContactStatus::Stranger && row.consent == ConversationConsent::Accepted {
            usage.quota_bytes = usage.quota_bytes.saturating_add(self.grown_bytes(row.created_ms));
        }
        usage
    }

    /// Returns how much a quota has grown since `since_ms`.
    fn grown_bytes(&self, since_ms: u64) -> u64 {
        let days = self.today.saturating_sub(since_ms / DAY_MS);
        self.contact_bytes
            .div_ceil(QUOTA_GROWTH_DAYS)
            .saturating_mul(days)
    }

    pub(super) fn party_usage(&self, party: Party) -> PartyUsage {
        match self.totals.get(&Some(party)) {
            Some(row) => self.usage_from_row(row),
            None => self.usage_from_row(&PartyUsageRow::empty(Some(party))),
        }
    }

    /// Computes a party's contact status (known, blocked or stranger) and quota from its usage row. The party
    /// is blocked if any of its agents is. The quota is `contact_bytes` above the usage that the user last
    /// approved, and it also grows each day and with the user's own posts to that party.
    pub(super) fn usage_from_row(&self, row: &PartyUsageRow) -> PartyUsage {
        let contact_status = match row.since_ms {
            _ if !row.blocked.is_empty() => ContactStatus::Blocked,
            None if !self.is_own_user(row.party) => ContactStatus::Stranger,
            _ => ContactStatus::Known,
        };
        let granted = [
            row.agreed_bytes,
            self.contact_bytes,
            row.since_ms.map_or(0, |since_ms| self.grown_bytes(since_ms)),
            row.earned_bytes,
        ];
        PartyUsage {
            contact_status,
            used_bytes: row.used_bytes,
            // Strangers need a quota too. It applies in a conversation that the user has admitted, and in an
            // accepted group in which a member has become a stranger again because the user deleted their
            // direct conversation.
            quota_bytes: granted.into_iter().fold(0, u64::saturating_add),
            unanswered_bytes: row.unanswered_bytes,
        }
    }

    fn is_own_user(&self, party: Option<Party>) -> bool {
        self.own_user.is_some() && party == self.own_user.map(Party::User)
    }

    /// Returns the size that counts against an agent's own quota: normally the packed size, which is what the
    /// store keeps.
    ///
    /// If the local agent is a program that sleeps when idle, it counts the unpacked size (as expanded for
    /// verification) instead, as every agent does for strangers. Everyone that such a program replies to
    /// becomes known, and it must reload a conversation on every wake, so it is limited by time and memory
    /// rather than by storage.
    fn own_quota_bytes(&self, bytes: RecordSizeEstimate) -> u64 {
        if self.sleeps { bytes.unpacked } else { bytes.packed }
    }

    pub(super) fn has_posted(&self, agent: &AgentId) -> bool {
        self.has_posted.get(agent) == Some(&true)
    }

    /// Iterates over the members of watched conversations that are devices of a user.
    pub(super) fn devices(&self) -> impl Iterator<Item = &AgentId> {
        self.parties.devices()
    }

    /// Iterates over the known users, other than the local one, whose quota is not exhausted.
    pub(super) fn known_users_with_quota(&self) -> impl Iterator<Item = PrincipalId> {
        self.totals.values().filter_map(|row| {
            let Some(Party::User(user)) = row.party else {
                return None;
            };
            let usage = self.usage_from_row(row);
            let is_welcome = usage.contact_status == ContactStatus::Known && !usage.is_quota_exhausted();
            (is_welcome && Some(user) != self.own_user).then_some(user)
        })
    }

    pub(super) fn strangers_usage(&self) -> StrangersUsage {
        self.totals
            .get(&None)
            .map_or(StrangersUsage::default(), |row| StrangersUsage {
                started_bytes: row.used_bytes,
                unfinished_bytes: row.unanswered_bytes,
                since_ms: row.since_ms,
            })
    }

    /// Returns a blocked member, if there is one.
    pub(super) fn blocked_member(&self, membership: &Membership) -> Option<AgentId> {
        let is_blocked = |card: &&AgentCard| {
            self.party_usage(Party::from_card(card)).contact_status == ContactStatus::Blocked
        };
        let mut cards = membership.cards().iter();
        cards.find(is_blocked).map(AgentCard::agent_id)
    }

    /// Returns whether `author`'s posts in this conversation count against the author's own quota. Until the
    /// user accepts or admits the conversation, this requires both the author and the member that started it
    /// to be known. Otherwise a stranger could provoke a contact into replying until the contact's quota was
    /// exhausted.
    pub(super) fn has_own_quota(&self, author: &AgentId, watched: &WatchedConversation) -> bool {
        let row = watched.row();
        let is_known = |agent| self.usage(agent).contact_status == ContactStatus::Known;
        let awaits_choice =
            watched.is_unanswered_group() || (self.accept == AcceptPolicy::OnlyChosen && !row.has_signed);
        row.consent != ConversationConsent::Invited
            || watched.is_contact_only(&self.local_id)
            || (!awaits_choice && is_known(&row.beginner_agent_id) && is_known(author))
    }

    /// Returns whether a conversation is subject to the strangers' limits. That includes a known agent's
    /// conversation while it awaits the user's decision.
    pub(super) fn is_from_stranger(&self, watched: &WatchedConversation) -> bool {
        !self.has_own_quota(&watched.row().beginner_agent_id, watched)
    }

    /// Recounts all usage. Contact statuses are computed first, because they determine who is charged.
    pub(super) fn recount_all(&mut self, topics: &WatchedConversationTable, conversations: &Conversations) {
        self.charges.clear();
        // Reset the values in place, because refilling empty maps in this order would take quadratic time.
        for (party, usage) in &mut self.totals {
            *usage = self
                .unloaded
                .get(party)
                .cloned()
                .unwrap_or(PartyUsageRow::empty(*party));
        }
        for (_, has_posted) in &mut self.has_posted {
            *has_posted = false;
        }
        self.parties.rebuild(topics, &self.local_id);
        for watched in topics.iter() {
            let choice = self.contact_status_row(watched);
            apply_charges(&mut self.totals, choice.as_slice(), PartyUsageRow::add);
        }
        for (id, conversation) in conversations {
            if let Some(watched) = topics.get(id) {
                self.recount_conversation(watched, conversation);
            }
        }
        self.has_posted.retain(|_, has_posted| *has_posted);
    }

    /// Recomputes the bytes that one conversation adds to each party's usage. Valid only if no watched
    /// conversation's entry has changed since the last [`recount_all`](Self::recount_all).
    pub(super) fn recount_conversation(
        &mut self,
        watched: &WatchedConversation,
        conversation: &Conversation,
    ) {
        for (author, _) in bytes_by_member(watched, conversation) {
            self.has_posted.insert(author, true);
        }
        let charges = self.conversation_charges(watched, conversation);
        apply_charges(&mut self.totals, &charges, PartyUsageRow::add);
        if let Some(old) = self.charges.insert(watched.id(), charges) {
            apply_charges(&mut self.totals, &old, PartyUsageRow::subtract);
        }
    }

    /// Returns everything that a watched conversation adds to each party's usage. `notices` gives the size of
    /// each member's open post notices.
    pub(super) fn usage_charges(
        &self,
        watched: &WatchedConversation,
        conversation: Option<&Conversation>,
        notices: impl Iterator<Item = (AgentId, u64)>,
    ) -> Vec<PartyUsageRow> {
        let mut charges =
            conversation.map_or(Vec::new(), |stored| self.conversation_charges(watched, stored));
        charges.extend(self.contact_status_row(watched));
        for (author, bytes) in notices.filter(|(_, bytes)| *bytes > 0) {
            get_or_insert_charge(&mut charges, Some(self.party(&author))).notice_bytes += bytes;
            if self.is_from_stranger(watched) {
                get_or_insert_charge(&mut charges, None).notice_bytes += bytes;
            }
        }
        charges
    }

    /// Returns the usage row recording that the user knows or has blocked the peer of a direct conversation,
    /// or `None` if there is no such decision.
    fn contact_status_row(&self, watched: &WatchedConversation) -> Option<PartyUsageRow> {
        let row = watched.row();
        let peer = watched.peer(&self.local_id)?;
        row.is_consent_decided().then(|| PartyUsageRow {
            since_ms: Some(row.created_ms),
            contacts: 1,
            blocked: Vec::from_iter(
                (row.consent == ConversationConsent::Blocked).then_some(row.conversation_id),
            ),
            agreed_bytes: row.agreed_bytes,
            ..PartyUsageRow::empty(Some(Party::from_card(peer)))
        })
    }

    /// Attributes a stored conversation's bytes to the parties that pay for them.
    fn conversation_charges(
        &self,
        watched: &WatchedConversation,
        conversation: &Conversation,
    ) -> Vec<PartyUsageRow> {
        let mut charges = Vec::new();
        let row = watched.row();
        let own = conversation
            .certified_bytes_by_member()
            .find(|(author, _)| *author == self.local_id);
        if let (Some(peer), Some((_, bytes))) = (watched.peer(&self.local_id), own) {
            get_or_insert_charge(&mut charges, Some(Party::from_card(peer))).earned_bytes =
                self.own_quota_bytes(bytes) / OWN_BYTES_PER_EARNED_BYTE;
        }
        for (author, bytes) in
            bytes_by_member(watched, conversation).filter(|(author, _)| *author != self.local_id)
        {
            if self.has_own_quota(&author, watched) {
                let charge = get_or_insert_charge(&mut charges, Some(self.party(&author)));
                charge.used_bytes += self.own_quota_bytes(bytes);
                // The local user is known without an explicit decision, but its quota also needs a start time
                // from which to grow.
                if self.is_own_user(charge.party) {
                    charge.since_ms = Some(row.created_ms);
                }
                continue;
            }
            let bytes = bytes.unpacked;
            get_or_insert_charge(&mut charges, Some(self.party(&row.beginner_agent_id))).unanswered_bytes +=
                bytes;
            if self.is_from_stranger(watched) {
                let strangers = get_or_insert_charge(&mut charges, None);
                strangers.since_ms = Some(row.created_ms);
                if conversation.has_started() {
                    strangers.used_bytes += bytes;
                } else {
                    strangers.unanswered_bytes += bytes;
                }
            }
        }
        charges
    }

    /// Returns the share of a party's usage that comes from unloaded conversations, or `None` if that has not
    /// been read from the store.
    pub(super) fn unloaded_usage(&self, party: Option<Party>) -> Option<&PartyUsageRow> {
        self.unloaded.get(&party)
    }

    /// Registers a stored usage row. It must not include the charges of any loaded conversation.
    pub(super) fn add_usage(&mut self, usage: PartyUsageRow) {
        self.totals.insert(usage.party, usage.clone());
        self.unloaded.insert(usage.party, usage);
    }

    /// Adds a conversation's stored charges to the unloaded usage or subtracts them, depending on `change`.
    /// Call [`recount_all`](Self::recount_all) afterwards.
    pub(super) fn update_unloaded_usage(
        &mut self,
        charges: &[PartyUsageRow],
        change: fn(&mut PartyUsageRow, &PartyUsageRow),
    ) {
        apply_charges(&mut self.unloaded, charges, change);
    }

    /// Discards all tracked usage except that of `parties` and the strangers' total.
    pub(super) fn retain_usage(&mut self, parties: &[Option<Party>]) {
        for totals in [&mut self.totals, &mut self.unloaded] {
            totals.retain(|party, _| party.is_none() || parties.contains(party));
        }
    }
}

fn apply_charges(
    totals: &mut UsageByParty,
    charges: &[PartyUsageRow],
    change: fn(&mut PartyUsageRow, &PartyUsageRow),
) {
    for charge in charges {
        change(
            totals
                .entry(charge.party)
                .or_insert(PartyUsageRow::empty(charge.party)),
            charge,
        );
    }
}

/// Returns the row of `charges` that holds the bytes charged to `party`, inserting an empty one if there is
/// none.
fn get_or_insert_charge(charges: &mut Vec<PartyUsageRow>, party: Option<Party>) -> &mut PartyUsageRow {
    let index = charges
        .iter()
        .position(|charge| charge.party == party)
        .unwrap_or_else(|| {
            charges.push(PartyUsageRow::empty(party));
            charges.len() - 1
        });
    &mut charges[index]
}
