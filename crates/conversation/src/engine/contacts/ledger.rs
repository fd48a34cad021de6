//! Counts whose posts fill the store (decision 0024).
//!
//! The counts follow from the history, so they are not stored and cannot drift.

use conclave_crypto::{AgentCard, AgentId, PrincipalId};
use litemap::LiteMap;

use super::parties::{Parties, Party};
use crate::engine::io::limits::{OWN_BYTES_PER_EARNED_BYTE, SHARE_GROWTH_DAYS};
use crate::engine::protocol::{Conversation, Conversations};
use crate::engine::topics::{Topics, Watched};
use crate::membership::Membership;
use crate::store::rows::{Consent, WatchedConversationRow};
use crate::values::ConversationId;

pub(super) const DAY_MS: u64 = 86_400_000;

/// Estimates the stored bytes of a conversation without its records: three copies of each card, and a vote of each
/// member for each re-anchor. Re-anchors count because a quorum of strangers can make any number of them.
pub(super) const fn foundation_bytes(members: usize, reanchors: u64) -> u64 {
    let members = members as u64;
    2_000 + 2_700 * members + reanchors * (1_000 + 1_800 * members)
}

/// Each member with the bytes that it is charged for in a stored conversation. The beginner pays for the foundation.
pub(super) fn charges(
    watched: &Watched,
    conversation: &Conversation,
) -> impl Iterator<Item = (AgentId, u64)> {
    let foundation = foundation_bytes(conversation.membership().len(), conversation.reanchors());
    let posts = conversation.certified_bytes().chain(conversation.locked_bytes());
    std::iter::once((watched.row().beginner_agent_id, foundation))
        .chain(posts.filter(|(_, bytes)| *bytes > 0))
}

/// A contact's share on the day `today`, by its entry.
fn granted_bytes(entry: &WatchedConversationRow, contact_bytes: u64, today: u64) -> u64 {
    let days = today.saturating_sub(entry.created_ms / DAY_MS);
    let grown_bytes = contact_bytes.div_ceil(SHARE_GROWTH_DAYS).saturating_mul(days);
    entry
        .agreed_bytes
        .saturating_add(contact_bytes)
        .saturating_add(grown_bytes)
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
pub(super) struct Account {
    pub(super) standing: Standing,
    /// Bytes of a contact's own posts.
    pub(super) used_bytes: u64,
    /// What the owner granted to a contact, with its daily growth.
    granted_bytes: u64,
    /// Bytes of the owner's certified posts in its direct conversations with this party.
    addressed_bytes: u64,
    /// Bytes of the posts in the unanswered conversations that this agent began, except for a contact's own. They are
    /// counted apart, so that a stranger in a friend's group cannot use up the friend's share.
    pub(super) unanswered_bytes: u64,
    /// The agent posted into a conversation with us. So it knows us, and reads our direct topic. Never set for a user,
    /// whose other devices do not.
    has_posted: bool,
}

impl Account {
    /// The value of `used_bytes` at which a contact's posts wait.
    pub(super) fn share_bytes(&self) -> u64 {
        self.granted_bytes
            .saturating_add(self.addressed_bytes / OWN_BYTES_PER_EARNED_BYTE)
    }

    pub(super) fn is_used_up(&self) -> bool {
        self.used_bytes >= self.share_bytes()
    }
}

/// What a conversation was last charged.
#[derive(Debug)]
struct Bill {
    charges: Vec<(AgentId, u64)>,
    has_begun: bool,
    /// In a direct conversation: the other member, and the bytes of the owner's certified posts.
    addressed: Option<(AgentId, u64)>,
}

/// The accounts of all contacts and authors, and the strangers' total.
#[derive(Debug, Default)]
pub(super) struct Ledger {
    parties: Parties,
    accounts: LiteMap<Party, Account>,
    strangers: Strangers,
    bills: LiteMap<ConversationId, Bill>,
}

impl Ledger {
    /// The party of a member of some entry.
    pub(super) fn party(&self, agent: &AgentId) -> Party {
        self.parties.of(agent)
    }

    /// The account of a member of some entry.
    pub(super) fn account(&self, agent: &AgentId) -> Account {
        self.account_of(self.party(agent))
    }

    pub(super) fn account_of(&self, party: Party) -> Account {
        self.accounts.get(&party).copied().unwrap_or_default()
    }

    pub(super) fn has_posted(&self, agent: &AgentId) -> bool {
        self.account_of(Party::Agent(*agent)).has_posted
    }

    /// The members of all entries that are devices of a user.
    pub(super) fn devices(&self) -> impl Iterator<Item = &AgentId> {
        self.parties.devices()
    }

    pub(super) fn strangers(&self) -> Strangers {
        self.strangers
    }

    /// Returns a blocked member, if there is one.
    pub(super) fn blocked_member(&self, membership: &Membership) -> Option<AgentId> {
        let is_blocked = |card: &&AgentCard| self.account_of(Party::of(card)).standing == Standing::Blocked;
        let mut cards = membership.cards().iter();
        cards.find(is_blocked).map(AgentCard::agent_id)
    }

    fn account_mut(&mut self, party: Party) -> &mut Account {
        self.accounts.entry(party).or_default()
    }

    /// Whether an author's posts in this conversation count against a share of its own. Until the owner accepts it, the
    /// beginner pays for all posts. Otherwise a stranger could make a contact reply until that one's share is used up.
    pub(super) fn has_own_share(&self, author: &AgentId, watched: &Watched) -> bool {
        let is_beginner = self.party(author) == self.party(&watched.row().beginner_agent_id);
        watched.row().consent.is_decided()
            || (is_beginner && self.account(author).standing == Standing::Known)
    }

    pub(super) fn is_strangers(&self, watched: &Watched) -> bool {
        !self.has_own_share(&watched.row().beginner_agent_id, watched)
    }

    /// Counts everything again. A contact's share is `contact_bytes` more than the owner last agreed to, and grows each
    /// day. `today` counts the days since the clock's start.
    pub(super) fn count(
        &mut self,
        topics: &Topics,
        conversations: &Conversations,
        local: &AgentId,
        own_user: Option<PrincipalId>,
        contact_bytes: u64,
        today: u64,
    ) {
        self.strangers = Strangers::default();
        self.bills.clear();
        for (_, account) in &mut self.accounts {
            *account = Account::default();
        }
        self.parties.read(topics, local);
        if let Some(user) = own_user {
            self.decide(Party::User(user), Standing::Known, contact_bytes);
        }
        for watched in topics.iter() {
            let standing = match watched.row().consent {
                Consent::Accepted => Standing::Known,
                Consent::Blocked => Standing::Blocked,
                Consent::Invited | Consent::Admitted => continue,
            };
            if let Some(peer) = watched.peer(local) {
                self.decide(
                    Party::of(peer),
                    standing,
                    granted_bytes(watched.row(), contact_bytes, today),
                );
            }
        }
        for (id, conversation) in conversations {
            if let Some(watched) = topics.get(id) {
                self.count_one(watched, conversation, local);
            }
        }
    }

    /// Takes the owner's choice about one of a party's agents. A block of any of them counts, and so does the latest share.
    fn decide(&mut self, party: Party, standing: Standing, granted_bytes: u64) {
        let account = self.account_mut(party);
        if account.standing != Standing::Blocked {
            account.standing = standing;
        }
        account.granted_bytes = account.granted_bytes.max(granted_bytes);
    }

    /// Replaces one conversation's charges. No entry may have changed since the last [`count`](Self::count).
    pub(super) fn count_one(&mut self, watched: &Watched, conversation: &Conversation, local: &AgentId) {
        let own = conversation.certified_bytes().find(|(author, _)| author == local);
        let bill = Bill {
            charges: charges(watched, conversation).collect(),
            has_begun: conversation.has_begun(),
            addressed: watched
                .peer(local)
                .map(AgentCard::agent_id)
                .zip(own.map(|(_, bytes)| bytes)),
        };
        self.book(&bill, watched, u64::saturating_add);
        if let Some(old) = self.bills.insert(watched.id(), bill) {
            self.book(&old, watched, u64::saturating_sub);
        }
    }

    /// Adds a bill to the counts or takes it back, as `change` does.
    fn book(&mut self, bill: &Bill, watched: &Watched, change: fn(u64, u64) -> u64) {
        if let Some((peer, bytes)) = bill.addressed {
            let account = self.account_mut(self.party(&peer));
            account.addressed_bytes = change(account.addressed_bytes, bytes);
        }
        let beginner = self.party(&watched.row().beginner_agent_id);
        for &(author, bytes) in &bill.charges {
            let book = |count: &mut u64| *count = change(*count, bytes);
            self.account_mut(Party::Agent(author)).has_posted = true;
            if self.has_own_share(&author, watched) {
                book(&mut self.account_mut(self.party(&author)).used_bytes);
                continue;
            }
            book(&mut self.account_mut(beginner).unanswered_bytes);
            if self.is_strangers(watched) {
                let (strangers, created_ms) = (&mut self.strangers, watched.row().created_ms);
                book(if bill.has_begun {
                    &mut strangers.begun_bytes
                } else {
                    &mut strangers.unfinished_bytes
                });
                strangers.since_ms = Some(strangers.since_ms.unwrap_or(created_ms).min(created_ms));
            }
        }
    }
}
