//! Tracks how many stored bytes each party has caused, for `quotas` to compare with its limits. Start at
//! `UsageTracker::count`.
//!
//! A conversation's *charges* say how many of its bytes count against which party, and follow from its rows. A party's
//! *usage* is the sum of its charges. Only a lazy engine stores both, so that the conversations which it has not loaded
//! count too.

use conclave_crypto::{AgentCard, AgentId, PrincipalId};
use litemap::LiteMap;

use super::parties::{Parties, Party};
use crate::engine::io::limits::{OWN_BYTES_PER_EARNED_BYTE, QUOTA_GROWTH_DAYS};
use crate::engine::io::timing::DAY_MS;
use crate::engine::io::{Accept, Policy};
use crate::engine::protocol::{Conversation, Conversations, RecordBytes};
use crate::engine::topics::{Topics, Watched};
use crate::membership::Membership;
use crate::store::rows::{Consent, UsageRow};
use crate::values::ConversationId;

/// Estimates the stored bytes of a conversation without its records: three copies of each card, and a vote of each
/// member for each re-anchor. Re-anchors count because a quorum of strangers can make any number of them.
pub(super) const fn foundation_bytes(members: usize, reanchors: u64) -> u64 {
    let members = members as u64;
    2_000 + 2_700 * members + reanchors * (1_000 + 1_800 * members)
}

/// Each member with the bytes that it is charged for in a stored conversation. The beginner pays for the foundation.
pub(super) fn member_bytes(
    watched: &Watched,
    conversation: &Conversation,
) -> impl Iterator<Item = (AgentId, RecordBytes)> {
    let bytes = foundation_bytes(conversation.membership().len(), conversation.reanchors());
    let foundation = RecordBytes {
        packed: bytes,
        unpacked: bytes,
    };
    let posts = conversation.certified_bytes().chain(conversation.locked_bytes());
    std::iter::once((watched.row().beginner_agent_id, foundation))
        .chain(posts.filter(|(_, bytes)| bytes.packed > 0))
}

/// The bytes of all strangers' conversations.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Strangers {
    /// Those in which a first post is certified.
    pub(super) begun_bytes: u64,
    /// The others. They are counted apart, because anybody can leave them behind and nothing can delete them.
    pub(super) unfinished_bytes: u64,
    /// When the oldest of them all began.
    pub(super) since_ms: Option<u64>,
}

/// The owner's relation to another agent. All devices of a user have the same one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Standing {
    /// Neither known nor blocked.
    #[default]
    Stranger,
    /// The owner posted into a conversation with the agent, accepted one, or named the agent. The own user is known too.
    Known,
    /// The owner blocked the agent.
    Blocked,
}

/// One party's standing and its use of the store.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Usage {
    pub(super) standing: Standing,
    /// Bytes of a contact's own posts.
    pub(super) used_bytes: u64,
    /// The value of `used_bytes` at which a contact's posts wait.
    pub(super) quota_bytes: u64,
    /// Unpacked bytes of the posts that have no quota of their own, in the unanswered conversations that this agent began. They
    /// are counted apart, so that a stranger in a friend's group cannot use up the friend's quota.
    pub(super) unanswered_bytes: u64,
}

impl Usage {
    pub(super) fn is_used_up(&self) -> bool {
        self.used_bytes >= self.quota_bytes
    }
}

/// Usage by party. `None` stands for all strangers.
type UsageByParty = LiteMap<Option<Party>, UsageRow>;

/// The usage of all contacts and authors, and the strangers' total.
#[derive(Debug)]
pub(super) struct UsageTracker {
    local_id: AgentId,
    own_user: Option<PrincipalId>,
    accept: Accept,
    /// A contact's first quota.
    contact_bytes: u64,
    /// Whether the agent is a program that sleeps.
    sleeps: bool,
    /// The days since the clock's start. The contacts' quotas grow with it.
    today: u64,
    parties: Parties,
    totals: UsageByParty,
    /// The part of some totals that comes from entries which are not loaded.
    unloaded: UsageByParty,
    /// What each conversation was last charged.
    charges: LiteMap<ConversationId, Vec<UsageRow>>,
    /// Whether an agent posted into a conversation with us. So it knows us, and reads our direct topic.
    has_posted: LiteMap<AgentId, bool>,
}

impl UsageTracker {
    pub(super) fn new(local: &AgentCard, policy: &Policy) -> Self {
        UsageTracker {
            local_id: local.agent_id(),
            own_user: local.user(),
            accept: policy.accept,
            contact_bytes: policy.contact_bytes,
            sleeps: policy.sleeps,
            today: 0,
            parties: Parties::default(),
            totals: LiteMap::new(),
            unloaded: LiteMap::new(),
            charges: LiteMap::new(),
            has_posted: LiteMap::new(),
        }
    }

    /// Notes the day. Returns whether it has changed, and with it the quotas.
    pub(super) fn set_day(&mut self, today: u64) -> bool {
        std::mem::replace(&mut self.today, today) != today
    }

    /// The party of a member of some entry.
    pub(super) fn party(&self, agent: &AgentId) -> Party {
        self.parties.of(agent)
    }

    /// The usage of a member of some entry.
    pub(super) fn usage(&self, agent: &AgentId) -> Usage {
        self.usage_of(self.party(agent))
    }

    pub(super) fn usage_of(&self, party: Party) -> Usage {
        match self.totals.get(&Some(party)) {
            Some(row) => self.usage_from(row),
            None => self.usage_from(&UsageRow::of(Some(party))),
        }
    }

    /// A block of any of a party's agents counts. A contact's quota is `contact_bytes` more than the owner last agreed to. It
    /// grows each day, and with the owner's own posts.
    pub(super) fn usage_from(&self, row: &UsageRow) -> Usage {
        let standing = match row.since_ms {
            _ if !row.blocked.is_empty() => Standing::Blocked,
            None if !self.is_own_user(row.party) => Standing::Stranger,
            _ => Standing::Known,
        };
        let days = row
            .since_ms
            .map_or(0, |since_ms| self.today.saturating_sub(since_ms / DAY_MS));
        let grown_bytes = self
            .contact_bytes
            .div_ceil(QUOTA_GROWTH_DAYS)
            .saturating_mul(days);
        let granted = [
            row.agreed_bytes,
            self.contact_bytes,
            grown_bytes,
            row.earned_bytes,
        ];
        Usage {
            standing,
            used_bytes: row.used_bytes,
            // A stranger's counts in an admitted conversation, and in an accepted group, where a forgotten agent is one.
            quota_bytes: granted.into_iter().fold(0, u64::saturating_add),
            unanswered_bytes: row.unanswered_bytes,
        }
    }

    fn is_own_user(&self, party: Option<Party>) -> bool {
        self.own_user.is_some() && party == self.own_user.map(Party::User)
    }

    /// The bytes that count in an agent's own quota: those that the store keeps.
    ///
    /// A program that sleeps counts the unpacked ones, as every agent does for strangers. It comes to know everybody that it
    /// answers, and must load a conversation again at each wake, so its limit is time and memory rather than space.
    fn own_bytes(&self, bytes: RecordBytes) -> u64 {
        if self.sleeps { bytes.unpacked } else { bytes.packed }
    }

    pub(super) fn has_posted(&self, agent: &AgentId) -> bool {
        self.has_posted.get(agent) == Some(&true)
    }

    /// The members of all entries that are devices of a user.
    pub(super) fn devices(&self) -> impl Iterator<Item = &AgentId> {
        self.parties.devices()
    }

    /// The other users who are known, and whose quota has room.
    pub(super) fn welcome_users(&self) -> impl Iterator<Item = PrincipalId> {
        self.totals.values().filter_map(|row| {
            let Some(Party::User(user)) = row.party else {
                return None;
            };
            let usage = self.usage_from(row);
            let is_welcome = usage.standing == Standing::Known && !usage.is_used_up();
            (is_welcome && Some(user) != self.own_user).then_some(user)
        })
    }

    pub(super) fn strangers(&self) -> Strangers {
        self.totals
            .get(&None)
            .map_or(Strangers::default(), |row| Strangers {
                begun_bytes: row.used_bytes,
                unfinished_bytes: row.unanswered_bytes,
                since_ms: row.since_ms,
            })
    }

    /// Returns a blocked member, if there is one.
    pub(super) fn blocked_member(&self, membership: &Membership) -> Option<AgentId> {
        let is_blocked = |card: &&AgentCard| self.usage_of(Party::of(card)).standing == Standing::Blocked;
        let mut cards = membership.cards().iter();
        cards.find(is_blocked).map(AgentCard::agent_id)
    }

    /// Whether an author's posts in this conversation count against a quota of its own. Until the owner accepts or admits it,
    /// both the author and the beginner must be known. Otherwise a stranger could make a contact reply until that one's quota
    /// is used up.
    pub(super) fn has_own_quota(&self, author: &AgentId, watched: &Watched) -> bool {
        let row = watched.row();
        let is_known = |agent| self.usage(agent).standing == Standing::Known;
        let awaits_choice = self.accept == Accept::OnlyChosen && !row.has_signed;
        row.consent != Consent::Invited
            || watched.is_only_met(&self.local_id)
            || (!awaits_choice && is_known(&row.beginner_agent_id) && is_known(author))
    }

    /// Whether a conversation has a stranger's limits. So has a known agent's, while it waits for the owner's choice.
    pub(super) fn is_strangers(&self, watched: &Watched) -> bool {
        !self.has_own_quota(&watched.row().beginner_agent_id, watched)
    }

    /// Counts everything again. The standings come first, because they decide who is charged.
    pub(super) fn count(&mut self, topics: &Topics, conversations: &Conversations) {
        self.charges.clear();
        // Filling empty maps in this order would take quadratic time.
        for (party, usage) in &mut self.totals {
            *usage = self.unloaded.get(party).cloned().unwrap_or(UsageRow::of(*party));
        }
        for (_, has_posted) in &mut self.has_posted {
            *has_posted = false;
        }
        self.parties.read(topics, &self.local_id);
        for watched in topics.iter() {
            let choice = self.choice(watched);
            apply_charges(&mut self.totals, choice.as_slice(), UsageRow::add);
        }
        for (id, conversation) in conversations {
            if let Some(watched) = topics.get(id) {
                self.count_one(watched, conversation);
            }
        }
        self.has_posted.retain(|_, has_posted| *has_posted);
    }

    /// Replaces one conversation's charges. No entry may have changed since the last [`count`](Self::count).
    pub(super) fn count_one(&mut self, watched: &Watched, conversation: &Conversation) {
        for (author, _) in member_bytes(watched, conversation) {
            self.has_posted.insert(author, true);
        }
        let charges = self.conversation_charges(watched, conversation);
        apply_charges(&mut self.totals, &charges, UsageRow::add);
        if let Some(old) = self.charges.insert(watched.id(), charges) {
            apply_charges(&mut self.totals, &old, UsageRow::subtract);
        }
    }

    /// All charges of an entry. `notices` are the bytes of each member's open notices.
    pub(super) fn charges(
        &self,
        watched: &Watched,
        conversation: Option<&Conversation>,
        notices: impl Iterator<Item = (AgentId, u64)>,
    ) -> Vec<UsageRow> {
        let mut charges =
            conversation.map_or(Vec::new(), |stored| self.conversation_charges(watched, stored));
        charges.extend(self.choice(watched));
        for (author, bytes) in notices.filter(|(_, bytes)| *bytes > 0) {
            charge_of(&mut charges, Some(self.party(&author))).notice_bytes += bytes;
            if self.is_strangers(watched) {
                charge_of(&mut charges, None).notice_bytes += bytes;
            }
        }
        charges
    }

    /// The owner's choice about the other agent of a direct conversation, if there is one.
    fn choice(&self, watched: &Watched) -> Option<UsageRow> {
        let row = watched.row();
        let peer = watched.peer(&self.local_id)?;
        row.is_decided().then(|| UsageRow {
            since_ms: Some(row.created_ms),
            contacts: 1,
            blocked: Vec::from_iter((row.consent == Consent::Blocked).then_some(row.conversation_id)),
            agreed_bytes: row.agreed_bytes,
            ..UsageRow::of(Some(Party::of(peer)))
        })
    }

    /// Who pays for a stored conversation's bytes.
    fn conversation_charges(&self, watched: &Watched, conversation: &Conversation) -> Vec<UsageRow> {
        let mut charges = Vec::new();
        let row = watched.row();
        let own = conversation
            .certified_bytes()
            .find(|(author, _)| *author == self.local_id);
        if let (Some(peer), Some((_, bytes))) = (watched.peer(&self.local_id), own) {
            charge_of(&mut charges, Some(Party::of(peer))).earned_bytes =
                self.own_bytes(bytes) / OWN_BYTES_PER_EARNED_BYTE;
        }
        for (author, bytes) in
            member_bytes(watched, conversation).filter(|(author, _)| *author != self.local_id)
        {
            if self.has_own_quota(&author, watched) {
                let charge = charge_of(&mut charges, Some(self.party(&author)));
                charge.used_bytes += self.own_bytes(bytes);
                // The own user is known without a choice, and its quota must grow too.
                if self.is_own_user(charge.party) {
                    charge.since_ms = Some(row.created_ms);
                }
                continue;
            }
            let bytes = bytes.unpacked;
            charge_of(&mut charges, Some(self.party(&row.beginner_agent_id))).unanswered_bytes += bytes;
            if self.is_strangers(watched) {
                let strangers = charge_of(&mut charges, None);
                strangers.since_ms = Some(row.created_ms);
                if conversation.has_begun() {
                    strangers.used_bytes += bytes;
                } else {
                    strangers.unanswered_bytes += bytes;
                }
            }
        }
        charges
    }

    /// What the entries that are not loaded add to a party's usage; `None` if that was not read.
    pub(super) fn unloaded(&self, party: Option<Party>) -> Option<&UsageRow> {
        self.unloaded.get(&party)
    }

    /// Adds a stored usage row. It must include no charge of a loaded entry.
    pub(super) fn add_usage(&mut self, usage: UsageRow) {
        self.totals.insert(usage.party, usage.clone());
        self.unloaded.insert(usage.party, usage);
    }

    /// Adds an entry's stored charges to the unloaded usage or subtracts them, as `change` does. [`count`](Self::count)
    /// must follow.
    pub(super) fn move_charges(&mut self, charges: &[UsageRow], change: fn(&mut UsageRow, &UsageRow)) {
        apply_charges(&mut self.unloaded, charges, change);
    }

    /// Forgets the usage of all but these parties and the strangers.
    pub(super) fn retain_usage(&mut self, parties: &[Option<Party>]) {
        for totals in [&mut self.totals, &mut self.unloaded] {
            totals.retain(|party, _| party.is_none() || parties.contains(party));
        }
    }
}

fn apply_charges(totals: &mut UsageByParty, charges: &[UsageRow], change: fn(&mut UsageRow, &UsageRow)) {
    for charge in charges {
        change(
            totals.entry(charge.party).or_insert(UsageRow::of(charge.party)),
            charge,
        );
    }
}

/// Finds a party's charge, or adds an empty one.
fn charge_of(charges: &mut Vec<UsageRow>, party: Option<Party>) -> &mut UsageRow {
    let index = charges
        .iter()
        .position(|charge| charge.party == party)
        .unwrap_or_else(|| {
            charges.push(UsageRow::of(party));
            charges.len() - 1
        });
    &mut charges[index]
}
