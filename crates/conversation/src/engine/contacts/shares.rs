//! Decides from the ledger whether a conversation is read (decision 0024). Start at `Shares::verdict`.
//!
//! A member may not skip a post, so the only way to refuse one is to stop reading its conversation.

use conclave_crypto::AgentId;

use super::ledger::{Ledger, Standing};
use crate::binding::FullNotice;
use crate::engine::io::limits::NEWCOMER_BYTES_MAX;
use crate::engine::io::{Accept, Ignored, Policy};
use crate::engine::protocol::Conversation;
use crate::engine::topics::{Verdict, Watched};
use crate::store::rows::Consent;

const DAY_MS: u64 = 86_400_000;

/// The shares of the store at one moment.
pub(super) struct Shares<'a> {
    ledger: &'a Ledger,
    policy: &'a Policy,
    local_id: AgentId,
    /// The bytes up to which one stranger's conversations are read.
    allowance: u64,
    grows_at_ms: Option<u64>,
}

impl<'a> Shares<'a> {
    pub(super) fn new(ledger: &'a Ledger, policy: &'a Policy, local_id: AgentId, now_ms: u64) -> Self {
        let (used, since_ms) = ledger.strangers();
        let age_ms = since_ms.map_or(0, |since_ms| now_ms.saturating_sub(since_ms));
        let growth = policy.strangers_bytes_per_day.saturating_mul(age_ms / DAY_MS);
        let share = policy.strangers_bytes.saturating_add(growth);
        let is_scarce = used >= share / 2;
        let allowance = if !is_scarce {
            policy.beginner_bytes
        } else if used < share {
            policy.beginner_bytes.min(NEWCOMER_BYTES_MAX)
        } else {
            0
        };
        let grows = is_scarce && used > 0 && policy.strangers_bytes_per_day > 0;
        Shares {
            ledger,
            policy,
            local_id,
            allowance,
            grows_at_ms: grows.then(|| now_ms + DAY_MS - age_ms % DAY_MS),
        }
    }

    /// When the strangers' share grows next, if that share is the limit now.
    pub(super) fn grows_at_ms(&self) -> Option<u64> {
        self.grows_at_ms
    }

    /// Decides whether an entry is read. `conversation` is `None` until it is stored.
    pub(super) fn verdict(
        &self,
        watched: &Watched,
        conversation: Option<&Conversation>,
        is_strangers: bool,
    ) -> Verdict {
        let (row, policy) = (watched.row(), self.policy);
        let is_new = !row.has_signed;
        if row.consent == Consent::Blocked
            || (is_new && self.ledger.blocked_member(watched.membership()).is_some())
        {
            return Verdict::Blocked;
        }
        if is_new && is_strangers && row.consent == Consent::Requested && policy.accept == Accept::Nobody {
            return Verdict::Waits;
        }
        // A signed post is already counted, so it may finish.
        if conversation.is_some_and(Conversation::is_locked) {
            return Verdict::Read;
        }
        let beginner = row.beginner_agent_id;
        let author = conversation
            .and_then(Conversation::head_author)
            .unwrap_or(beginner);
        if self.ledger.has_own_share(&author, watched) {
            let is_used_up = author != self.local_id && self.ledger.account(&author).is_used_up();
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
            None => unanswered_bytes < self.allowance,
        };
        if has_room {
            Verdict::Read
        } else if is_new {
            Verdict::Waits
        } else {
            Verdict::UsedUp(author)
        }
    }

    /// The stored bytes of strangers' certified posts in one conversation.
    fn strangers_bytes_in(&self, conversation: &Conversation) -> u64 {
        conversation
            .certified_bytes()
            .filter(|(author, _)| self.ledger.account(author).standing != Standing::Known)
            .map(|(_, bytes)| bytes)
            .sum()
    }
}

/// Returns the other member that says in `notice` that its share for this conversation is used up.
pub(crate) fn full_member(
    notice: &FullNotice,
    conversation: &Conversation,
    local: &AgentId,
) -> Result<AgentId, Ignored> {
    let agent_id = notice
        .signer(conversation.membership())
        .ok_or(Ignored::InvalidNotice)?;
    if agent_id == *local || notice.records < conversation.records() {
        return Err(Ignored::Duplicate);
    }
    Ok(agent_id)
}
