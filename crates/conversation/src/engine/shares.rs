//! Counts whose posts fill the store, and decides which conversations are read (decision 0024). Start at `review`.
//!
//! The counts follow from the history, so they are not stored and cannot drift. A member may not skip a post, so the
//! only way to refuse one is to stop reading its conversation.

use conclave_crypto::AgentId;
use litemap::LiteMap;

use super::action_progress::ActionProgress;
use super::contacts::Standing;
use super::conversation::Conversation;
use super::effect::Effect;
use super::input::{Feed, TimerId};
use super::limits::NEWCOMER_BYTES_MAX;
use super::policy::Accept;
use super::run::Engine;
use super::step_builder::StepBuilder;
use super::watched::Watched;
use crate::store::rows::Consent;
use crate::values::ConversationId;

const DAY_MS: u64 = 86_400_000;

/// Estimates the stored bytes of a record: three copies of its post, and a signature and a vote of each member.
pub(super) fn record_bytes(progress: &ActionProgress, members: usize) -> u64 {
    (3_500 + 3 * progress.content_bytes + 2_600 * members) as u64
}

/// Estimates the stored bytes of a conversation without its records: three copies of each card, and a vote of each
/// member for each re-anchor. Re-anchors count because a quorum of strangers can make any number of them.
fn foundation_bytes(conversation: &Conversation) -> u64 {
    let (members, reanchors) = (
        conversation.membership.len(),
        conversation.chain.anchors().len() - 1,
    );
    (2_000 + 2_700 * members + reanchors * (1_000 + 1_800 * members)) as u64
}

/// Whether the engine reads a conversation, and if not, why.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Verdict {
    Read,
    /// The request waits for the owner or for room.
    Waits,
    /// This agent's share is used up, or the strangers' share if it is a stranger.
    UsedUp(AgentId),
    Blocked,
}

/// One agent's standing and its use of the store.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Account {
    pub(super) standing: Standing,
    /// Bytes of a contact's own posts.
    pub(super) used_bytes: u64,
    pub(super) share_bytes: u64,
    /// Bytes of strangers' posts in the unanswered conversations that this agent began. They are counted apart, so that
    /// a stranger in a friend's group cannot use up the friend's share.
    unanswered_bytes: u64,
    /// The agent posted into a conversation with us. So it knows us, and reads our direct topic.
    pub(super) has_posted: bool,
}

impl Account {
    pub(super) fn is_used_up(&self) -> bool {
        self.used_bytes >= self.share_bytes
    }
}

/// The accounts of all contacts and authors, and the strangers' total.
#[derive(Debug, Default)]
pub(super) struct Ledger {
    accounts: LiteMap<AgentId, Account>,
    strangers_bytes: u64,
    /// When the oldest stored conversation of a stranger began.
    strangers_since_ms: Option<u64>,
}

impl Ledger {
    pub(super) fn account(&self, agent: &AgentId) -> Account {
        self.accounts.get(agent).copied().unwrap_or_default()
    }

    fn account_mut(&mut self, agent: AgentId) -> &mut Account {
        self.accounts.entry(agent).or_default()
    }

    /// Whether an author's posts in this conversation count against a share of its own.
    fn has_own_share(&self, author: &AgentId, watched: &Watched) -> bool {
        watched.row.consent.is_decided() || self.account(author).standing == Standing::Known
    }

    fn is_strangers(&self, watched: &Watched) -> bool {
        !self.has_own_share(&watched.row.beginner_agent_id, watched)
    }

    fn charge(&mut self, author: AgentId, bytes: u64, watched: &Watched) {
        self.account_mut(author).has_posted = true;
        if self.has_own_share(&author, watched) {
            self.account_mut(author).used_bytes += bytes;
            return;
        }
        self.account_mut(watched.row.beginner_agent_id).unanswered_bytes += bytes;
        if self.is_strangers(watched) {
            self.strangers_bytes += bytes;
            let created_ms = watched.row.created_ms;
            self.strangers_since_ms = Some(self.strangers_since_ms.unwrap_or(created_ms).min(created_ms));
        }
    }
}

impl Engine {
    /// The agent because of whose share a conversation is not read; see [`Effect::Share`].
    pub fn used_up_by(&self, conversation_id: &ConversationId) -> Option<AgentId> {
        match self.shared.watched.get(conversation_id)?.verdict? {
            Verdict::UsedUp(agent) => Some(agent),
            _ => None,
        }
    }

    /// Decides again which conversations are read, if the step changed an entry, locked a post or certified one.
    pub(super) fn review(&mut self, builder: &mut StepBuilder<'_>) {
        let advanced = std::mem::take(&mut self.shared.advanced);
        for id in &advanced {
            self.keep_beginning(id, builder);
        }
        if !std::mem::take(&mut self.needs_review) && advanced.is_empty() {
            return;
        }
        self.count_shares();
        let allowance = self.beginner_allowance(builder);
        let mut changes = Vec::new();
        for (id, watched) in &self.shared.watched {
            let is_strangers = self.ledger.is_strangers(watched);
            let verdict = self.verdict(watched, is_strangers, allowance);
            if (Some(verdict), is_strangers) != (watched.verdict, watched.is_strangers) {
                changes.push((*id, verdict, is_strangers));
            }
        }
        let mut opened = Vec::new();
        for (id, verdict, is_strangers) in changes {
            let Some(watched) = self.shared.watched.get_mut(&id) else {
                continue;
            };
            report(id, watched.verdict.replace(verdict), verdict, builder);
            watched.is_strangers = is_strangers;
            // Thousands of strangers' conversations can stop at once. Only the one that filled the share is told.
            watched.announcing.due.full_notice =
                matches!(verdict, Verdict::UsedUp(_)) && (!is_strangers || advanced.contains(&id));
            self.to_announce.push(id);
            // Waiting envelopes are read again from the cursor, so an accepted conversation waits for no stranger.
            let feed = Feed::Conversation(id);
            if self.backlog.remove(feed) || verdict != Verdict::Read {
                self.stop_reading(feed, builder);
            }
            if verdict == Verdict::Read {
                opened.push(id);
            }
        }
        self.open_topics(opened, builder);
    }

    /// Counts the ledger again from the conversations in memory.
    pub(super) fn count_shares(&mut self) {
        let (ledger, shared) = (&mut self.ledger, &self.shared);
        (ledger.strangers_bytes, ledger.strangers_since_ms) = (0, None);
        for (_, account) in &mut ledger.accounts {
            *account = Account::default();
        }
        for watched in shared.watched.values() {
            let standing = match watched.row.consent {
                Consent::Accepted => Standing::Known,
                Consent::Blocked => Standing::Blocked,
                Consent::Requested | Consent::Admitted => continue,
            };
            if let Some(peer) = watched.peer(&shared.local_id) {
                let account = ledger.account_mut(peer.agent_id());
                account.standing = standing;
                account.share_bytes = watched
                    .row
                    .agreed_bytes
                    .saturating_add(shared.local.policy.contact_bytes);
            }
        }
        for (id, conversation) in &self.conversations {
            let Some(watched) = shared.watched.get(id) else {
                continue;
            };
            let cards = conversation.membership.cards();
            ledger.charge(
                watched.row.beginner_agent_id,
                foundation_bytes(conversation),
                watched,
            );
            for (card, bytes) in cards.iter().zip(&conversation.stored_bytes) {
                if *bytes > 0 {
                    ledger.charge(card.agent_id(), *bytes, watched);
                }
            }
            if let Some(locked) = conversation.locked_action() {
                ledger.charge(
                    *locked.record.author(),
                    record_bytes(locked, cards.len()),
                    watched,
                );
            }
        }
    }

    /// The bytes up to which one stranger's conversations are read. If the strangers' share is the limit, sets the timer
    /// for the day on which it grows.
    fn beginner_allowance(&self, builder: &mut StepBuilder<'_>) -> u64 {
        let (policy, used) = (&self.shared.local.policy, self.ledger.strangers_bytes);
        let age_ms = self
            .ledger
            .strangers_since_ms
            .map_or(0, |since_ms| builder.now_ms.saturating_sub(since_ms));
        let growth = policy.strangers_bytes_per_day.saturating_mul(age_ms / DAY_MS);
        let share = policy.strangers_bytes.saturating_add(growth);
        if used < share / 2 {
            return policy.beginner_bytes;
        }
        if used > 0 && policy.strangers_bytes_per_day > 0 {
            builder.set_timer(TimerId::Room, builder.now_ms + DAY_MS - age_ms % DAY_MS);
        }
        if used < share {
            policy.beginner_bytes.min(NEWCOMER_BYTES_MAX)
        } else {
            0
        }
    }

    /// The stored bytes of strangers' certified posts in one conversation.
    fn strangers_bytes_in(&self, conversation: &Conversation) -> u64 {
        let authors = conversation
            .membership
            .cards()
            .iter()
            .zip(&conversation.stored_bytes);
        authors
            .filter(|(card, _)| self.standing(&card.agent_id()) != Standing::Known)
            .map(|(_, bytes)| bytes)
            .sum()
    }

    fn verdict(&self, watched: &Watched, is_strangers: bool, allowance: u64) -> Verdict {
        let (row, policy) = (&watched.row, &self.shared.local.policy);
        let is_new = !row.has_signed;
        if row.consent == Consent::Blocked || (is_new && self.blocked_member(&watched.membership).is_some()) {
            return Verdict::Blocked;
        }
        if is_new && is_strangers && row.consent == Consent::Requested && policy.accept == Accept::Nobody {
            return Verdict::Waits;
        }
        let conversation = self.conversations.get(&row.conversation_id);
        // A signed post is already counted, so it may finish.
        if conversation.is_some_and(|conversation| conversation.locked.is_some()) {
            return Verdict::Read;
        }
        let head = conversation.and_then(|conversation| conversation.head_action());
        let beginner = row.beginner_agent_id;
        let author = head.map_or(beginner, |head| *head.record.author());
        if self.ledger.has_own_share(&author, watched) {
            let is_used_up = author != self.shared.local_id && self.ledger.account(&author).is_used_up();
            return if is_used_up {
                Verdict::UsedUp(author)
            } else {
                Verdict::Read
            };
        }
        let unanswered_bytes = self.ledger.account(&beginner).unanswered_bytes;
        let has_room = match conversation.filter(|_| !is_strangers) {
            // A stranger in one group of a friend must not stop the friend's other groups.
            Some(group) => {
                self.strangers_bytes_in(group) < policy.beginner_bytes
                    && unanswered_bytes < policy.contact_bytes
            }
            None => unanswered_bytes < allowance,
        };
        if has_room {
            Verdict::Read
        } else if is_new {
            Verdict::Waits
        } else {
            Verdict::UsedUp(author)
        }
    }
}

/// Tells the owner that a request waits, or that a share stopped or released a conversation.
fn report(
    conversation_id: ConversationId,
    before: Option<Verdict>,
    now: Verdict,
    builder: &mut StepBuilder<'_>,
) {
    if before == Some(now) {
        return;
    }
    let share = |used_up_by| Effect::Share {
        conversation_id,
        used_up_by,
    };
    match (before, now) {
        (_, Verdict::UsedUp(agent)) => builder.effect(share(Some(agent))),
        (Some(Verdict::UsedUp(_)), _) => builder.effect(share(None)),
        _ => {}
    }
    if now == Verdict::Waits {
        builder.effect(Effect::Request { conversation_id });
    }
}
