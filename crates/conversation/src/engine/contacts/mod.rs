//! Knows the owner's relation to each agent, and limits what other agents make the engine store (decision 0024).
//! Start at `Contacts::review`.

mod ledger;
mod shares;
mod views;

use std::cmp::Reverse;

use conclave_crypto::AgentId;

use self::ledger::Ledger;
use self::shares::Shares;
use crate::engine::io::limits::{REQUESTS_MAX, REQUESTS_PER_BEGINNER_MAX, REQUESTS_PER_CONTACT_MAX};
use crate::engine::io::{Effect, Policy, StepBuilder, TimerId};
use crate::engine::protocol::{Conversation, Conversations};
use crate::engine::topics::{Topics, Verdict, Watched};
use crate::membership::Membership;
use crate::values::{ConversationId, PostIntent};

pub use self::ledger::Standing;
pub(crate) use self::shares::full_member;
pub use self::views::{ContactView, RequestView};

/// A conversation's new verdict, or its move to or from the strangers' shares.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Change {
    pub(crate) conversation_id: ConversationId,
    pub(crate) verdict: Verdict,
    pub(crate) is_strangers: bool,
    before: Option<Verdict>,
}

impl Change {
    /// Tells the owner that a request waits, or that a share stopped or released the conversation.
    pub(crate) fn report(&self, builder: &mut StepBuilder<'_>) {
        let (conversation_id, before, now) = (self.conversation_id, self.before, self.verdict);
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
}

/// The agents' standings and their use of the store, as of the last count.
#[derive(Debug)]
pub(crate) struct Contacts {
    local_id: AgentId,
    policy: Policy,
    ledger: Ledger,
    needs_review: bool,
}

impl Contacts {
    /// Knows nobody until the first [`review`](Self::review).
    pub(crate) fn new(local_id: AgentId, policy: Policy) -> Self {
        Contacts {
            local_id,
            policy,
            ledger: Ledger::default(),
            needs_review: true,
        }
    }

    /// Notes that an entry changed, that a conversation grew, or that the strangers' share did.
    pub(crate) fn on_change(&mut self) {
        self.needs_review = true;
    }

    /// Decides again which conversations are read, if anything [changed](Self::on_change). Returns the entries that the
    /// caller must update, and sets the timer for when the strangers' share grows.
    pub(crate) fn review(
        &mut self,
        topics: &Topics,
        conversations: &Conversations,
        builder: &mut StepBuilder<'_>,
    ) -> Vec<Change> {
        let mut changes = Vec::new();
        if !std::mem::take(&mut self.needs_review) {
            return changes;
        }
        self.count(topics, conversations);
        let shares = Shares::new(&self.ledger, &self.policy, self.local_id, builder.now_ms);
        if let Some(at_ms) = shares.grows_at_ms() {
            builder.set_timer(TimerId::Room, at_ms);
        }
        for watched in topics.iter() {
            let (conversation_id, before) = (watched.id(), watched.verdict());
            let is_strangers = self.ledger.is_strangers(watched);
            let verdict = shares.verdict(watched, conversations.get(&conversation_id), is_strangers);
            if (Some(verdict), is_strangers) != (before, watched.is_strangers()) {
                changes.push(Change {
                    conversation_id,
                    verdict,
                    is_strangers,
                    before,
                });
            }
        }
        changes
    }

    /// Returns the bytes that a received post needs, if the strangers' share has no room for it.
    pub(crate) fn lacks_room(
        &self,
        post: &PostIntent,
        watched: &Watched,
        conversation: Option<&Conversation>,
        now_ms: u64,
    ) -> Option<u64> {
        Shares::new(&self.ledger, &self.policy, self.local_id, now_ms).lacks_room(post, watched, conversation)
    }

    /// Counts the standings and the stored bytes again, without deciding anything.
    pub(crate) fn count(&mut self, topics: &Topics, conversations: &Conversations) {
        self.ledger
            .count(topics, conversations, &self.local_id, self.policy.contact_bytes);
    }

    pub(crate) fn standing(&self, agent: &AgentId) -> Standing {
        self.ledger.account(agent).standing
    }

    /// Returns a blocked member, if there is one.
    pub(crate) fn blocked_member(&self, membership: &Membership) -> Option<AgentId> {
        self.ledger.blocked_member(membership)
    }

    /// Whether an agent has posted into a conversation with us.
    pub(crate) fn has_posted(&self, agent: &AgentId) -> bool {
        self.ledger.account(agent).has_posted
    }

    /// The bytes that an agent's posts take, if they have used up its share.
    pub(crate) fn used_up_bytes(&self, agent: &AgentId) -> Option<u64> {
        let account = self.ledger.account(agent);
        account.is_used_up().then_some(account.used_bytes)
    }

    /// Returns `None` unless the entry is the direct conversation with a known or blocked agent.
    pub(crate) fn view<'a>(&self, watched: &'a Watched) -> Option<ContactView<'a>> {
        let card = watched.peer(&self.local_id)?;
        let account = self.ledger.account(&card.agent_id());
        (account.standing != Standing::Stranger).then_some(ContactView {
            card,
            standing: account.standing,
            used_bytes: account.used_bytes,
            share_bytes: account.share_bytes,
        })
    }

    /// Returns the one of the unsigned `requests` that must make room for one more of `beginner`. Only its own can make
    /// room for a contact's.
    pub(crate) fn request_to_drop(
        &self,
        beginner: &AgentId,
        requests: Vec<&Watched>,
    ) -> Option<ConversationId> {
        let is_stranger = self.standing(beginner) != Standing::Known;
        let mut rivals = requests;
        rivals.retain(|rival| rival.is_strangers() == is_stranger);
        let count = |agent: &AgentId| {
            rivals
                .iter()
                .filter(|rival| rival.row().beginner_agent_id == *agent)
                .count()
        };
        let own_max = if is_stranger {
            REQUESTS_PER_BEGINNER_MAX
        } else {
            REQUESTS_PER_CONTACT_MAX
        };
        let drops_own = count(beginner) >= own_max;
        let is_full = is_stranger && rivals.len() >= REQUESTS_MAX;
        let rows = rivals.iter().map(|rival| rival.row());
        rows.filter(|row| {
            if drops_own {
                row.beginner_agent_id == *beginner
            } else {
                is_full
            }
        })
        .max_by_key(|row| (count(&row.beginner_agent_id), Reverse(row.watch_sequence)))
        .map(|row| row.conversation_id)
    }
}
