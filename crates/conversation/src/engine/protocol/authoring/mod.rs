//! The author's side of a post. [`OwnPosts`] decides which local post is next, and [`Proposer`] when its
//! proposal is sent.
//!
//! The local agent has at most one open proposal per conversation, for its oldest unfinished post. A
//! certificate needs the author's signature, and the author locks only one action per head, so a later post
//! could not be certified at that head anyway.
//!
//! ```text
//!     Idle ── open ──▶ Queued ─────── start_waiting ───────▶ Waiting ── close ──▶ Idle
//!                         ▲                                     │
//!                         └── the timer finds it in the outbox ─┘
//! ```

mod own_posts;
mod send_key_index;

use super::chain::Chain;
use crate::engine::io::timing::{RESEND_BASE_MS, RESEND_POSTPONED_MS_MAX, RESENDS_MAX, backoff_ms};
use crate::engine::io::{StepBuilder, TimerId};
use crate::engine::outbox::Outbox;
use crate::membership::Membership;
use crate::values::{
    ActionCore, ActionHash, ActionProposal, ActionProposalKind, ConversationId, DirectPacket,
    GenesisActionCore, GenesisActionKind, Null, Plaintext, PostActionCore, PostActionKind, PostIntent,
    RouterAnchor,
};

pub(super) use self::own_posts::OwnPosts;
pub(crate) use self::own_posts::PostDependency;
pub(super) use self::send_key_index::SendKeyEntry;

#[derive(Clone, Debug)]
struct Proposal {
    action_hash: ActionHash,
    /// The proposal message. Every resend carries exactly the same plaintext.
    plaintext: Plaintext,
    resends: u32,
    /// An exclusive upper bound on the outbox sequence number of the proposal's latest copy.
    queued_below: u64,
}

#[derive(Clone, Debug, Default)]
enum ProposerPhase {
    /// No proposal is open.
    #[default]
    Idle,
    /// The proposal is still in the outbox. The resend timer stays off until the Router next confirms a
    /// publish.
    Queued(Box<Proposal>),
    /// The proposal is waiting for signatures, and is resent if they do not arrive.
    Waiting { proposal: Box<Proposal>, since_ms: u64 },
}

/// What the conversation must do when the resend timer fires.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[must_use]
pub(super) enum ResendAction {
    No,
    /// Set the timer again for `at_ms`, because the signatures may just be slow to arrive.
    Later {
        at_ms: u64,
    },
    Now,
}

/// Tracks the local agent's open proposal and schedules its resends.
#[derive(Clone, Debug, Default)]
pub(super) struct Proposer {
    phase: ProposerPhase,
}

impl Proposer {
    /// Opens a proposal for `action`, replacing any other. Returns `false` if that proposal is already open.
    pub(super) fn open(&mut self, action: ActionCore, action_hash: ActionHash, outbox: &Outbox) -> bool {
        if self.is_proposing(&action_hash) {
            return false;
        }
        let packet: DirectPacket = ActionProposal {
            sharness_version: action.sharness_version(),
            kind: ActionProposalKind,
            action,
        }
        .into();
        self.phase = ProposerPhase::Queued(Box::new(Proposal {
            action_hash,
            plaintext: packet.into(),
            resends: 0,
            queued_below: outbox.next_sequence(),
        }));
        true
    }

    /// Records that a copy of the proposal has just been appended to the outbox.
    pub(super) fn on_queued(&mut self, outbox: &Outbox) {
        if let Some(open) = self.proposal_mut() {
            open.queued_below = outbox.next_sequence();
        }
    }

    /// Starts waiting for signatures, and sets the resend timer unless the resend limit has been reached.
    pub(super) fn start_waiting(&mut self, id: ConversationId, builder: &mut StepBuilder<'_>) {
        let Some(proposal) = self.take_proposal() else {
            return;
        };
        let since_ms = builder.now_ms;
        if proposal.resends < RESENDS_MAX {
            let at_ms = since_ms + backoff_ms(RESEND_BASE_MS, proposal.resends, builder.randomness);
            builder.set_timer(TimerId::Resend(id), at_ms);
        }
        self.phase = ProposerPhase::Waiting { proposal, since_ms };
    }

    /// Decides whether to resend the proposal when the resend timer fires. For the next `busy_ms`
    /// milliseconds, missing signatures do not indicate that the proposal was lost.
    pub(super) fn on_timer(
        &mut self,
        id: &ConversationId,
        outbox: &Outbox,
        busy_ms: u64,
        now_ms: u64,
    ) -> ResendAction {
        let Some(open) = self.proposal().filter(|open| open.resends < RESENDS_MAX) else {
            return ResendAction::No;
        };
        // The previous copy is still in the outbox, so another would only queue behind it.
        if outbox.has_sequence_below(id, open.queued_below) {
            self.phase = self
                .take_proposal()
                .map_or(ProposerPhase::Idle, ProposerPhase::Queued);
            return ResendAction::No;
        }
        if let ProposerPhase::Waiting { since_ms, .. } = self.phase {
            let calm_ms = (now_ms + busy_ms).min(since_ms + RESEND_POSTPONED_MS_MAX);
            let when_calm = (since_ms..calm_ms).contains(&now_ms).then_some(calm_ms);
            if let Some(at_ms) = outbox.rtt().postpone_until_ms(since_ms, now_ms).max(when_calm) {
                return ResendAction::Later { at_ms };
            }
        }
        if let Some(open) = self.proposal_mut() {
            open.resends += 1;
        }
        ResendAction::Now
    }

    /// Drops the open proposal and cancels its resend timer. Call this once the proposal has enough
    /// signatures, or the conversation's head or anchor has changed.
    pub(super) fn close(&mut self, id: ConversationId, builder: &mut StepBuilder<'_>) {
        if self.take_proposal().is_some() {
            builder.cancel_timer(TimerId::Resend(id));
        }
    }

    pub(super) fn is_open(&self) -> bool {
        self.proposal().is_some()
    }

    /// Returns whether resends are on hold until the Router confirms a publish, because the timer fired while
    /// the proposal was still in the outbox.
    pub(super) fn is_waiting_for_receipt(&self) -> bool {
        matches!(self.phase, ProposerPhase::Queued(_))
    }

    /// Returns whether the open proposal is for the action with this hash.
    pub(super) fn is_proposing(&self, action_hash: &ActionHash) -> bool {
        self.proposal()
            .is_some_and(|open| open.action_hash == *action_hash)
    }

    /// Returns the message to send for the open proposal, if there is one.
    pub(super) fn plaintext(&self) -> Option<&Plaintext> {
        self.proposal().map(|open| &open.plaintext)
    }

    fn proposal(&self) -> Option<&Proposal> {
        match &self.phase {
            ProposerPhase::Idle => None,
            ProposerPhase::Queued(proposal) | ProposerPhase::Waiting { proposal, .. } => Some(proposal),
        }
    }

    fn proposal_mut(&mut self) -> Option<&mut Proposal> {
        match &mut self.phase {
            ProposerPhase::Idle => None,
            ProposerPhase::Queued(proposal) | ProposerPhase::Waiting { proposal, .. } => Some(proposal),
        }
    }

    fn take_proposal(&mut self) -> Option<Box<Proposal>> {
        match std::mem::take(&mut self.phase) {
            ProposerPhase::Idle => None,
            ProposerPhase::Queued(proposal) | ProposerPhase::Waiting { proposal, .. } => Some(proposal),
        }
    }
}

/// Builds the action that appends a post at the head of `chain`. Every field except the intent is derived
/// from state that all members share.
///
/// Returns `None` if the chain is empty but its anchor is not a genesis anchor.
pub(super) fn build_action_at_head(
    intent: &PostIntent,
    chain: &Chain,
    membership: &Membership,
) -> Option<ActionCore> {
    let post_intent_hash = intent.hash();
    let anchor = chain.current_anchor();
    Some(match chain.head() {
        None => {
            let RouterAnchor::Genesis(anchor) = anchor.value() else {
                return None;
            };
            GenesisActionCore {
                sharness_version: intent.sharness_version,
                kind: GenesisActionKind,
                conversation_id: intent.conversation_id,
                membership: membership.descriptor().clone(),
                anchor: (**anchor).clone(),
                previous_record_hash: Null,
                post_intent: intent.clone(),
                post_intent_hash,
            }
            .into()
        }
        Some(head) => PostActionCore {
            sharness_version: intent.sharness_version,
            kind: PostActionKind,
            conversation_id: intent.conversation_id,
            membership_hash: *membership.hash(),
            anchor_hash: *anchor.hash(),
            previous_record_hash: *head,
            post_intent: intent.clone(),
            post_intent_hash,
        }
        .into(),
    })
}
