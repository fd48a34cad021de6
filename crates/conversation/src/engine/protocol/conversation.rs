//! The engine's in-memory state of one conversation. Start at `Conversation`.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use conclave_crypto::{AgentCard, AgentId, RouterInstanceId};
use litemap::LiteMap;

use super::action_progress::{ActionProgress, record_bytes};
use super::chain::Chain;
use super::dormancy::{Dormant, Resume};
use super::early::EarlyRecords;
use super::heads::Heads;
use super::intents::Intent;
use super::recovery::{Answering, Asked, Candidate, Run};
use super::send_keys::SendKeys;
use super::stall::Reported;
use crate::engine::io::limits::RETAINED_ACTIONS_MAX;
use crate::engine::io::text::{canonical, utf8};
use crate::engine::io::{ConversationStatus, Ignored};
use crate::membership::Membership;
use crate::store::rows::{AnchorRow, MembershipRow};
use crate::store::transition::Foundation;
use crate::values::{
    ActionCore, ActionHash, AnchorHash, ClosedValue, ConversationId, Plaintext, PostId, PostIntent,
    PostIntentHash, RecordHash,
};
use crate::verification::{CertifiedPost, Position, VerifiedRouterAnchor};

/// The stored conversations.
pub(crate) type Conversations = LiteMap<ConversationId, Conversation>;

/// All that the protocol knows about a conversation's topic.
#[derive(Clone, Debug)]
pub(crate) struct TopicFacts {
    /// Whether the local agent can publish on the topic. Until then it proposes nothing.
    pub(crate) has_secret: bool,
    /// The members that have yet to confirm that they use this topic. Until all have, no GENESIS is staged.
    pub(crate) unconfirmed: Vec<AgentId>,
}

/// A local post that must not be proposed yet. It never keeps the local agent from locking or signing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Hold {
    pub(crate) post_id: PostId,
    /// The member whose earlier post must be certified first.
    pub(crate) behind: AgentId,
}

/// The local agent's open proposal.
#[derive(Clone, Debug)]
pub(super) struct Proposal {
    pub(super) action_hash: ActionHash,
    /// The proposal. Every resend carries exactly this.
    pub(super) plaintext: Plaintext,
    /// The number of resends so far.
    pub(super) resends: u32,
    /// The latest copy's sequence in the outbox is lower than this.
    pub(super) queued_below: u64,
    /// When the wait for the next resend began. `None` while that wait is suspended until the Router's next receipt.
    pub(super) waits_since_ms: Option<u64>,
}

/// All that a conversation keeps in memory of a certified record, once the record is no longer among the last few.
pub(super) struct CertifiedFacts {
    record_hash: RecordHash,
    anchor_hash: AnchorHash,
    author: AgentId,
    post_id: PostId,
    intent_hash: PostIntentHash,
    content_bytes: usize,
}

impl CertifiedFacts {
    pub(super) fn new(action: &ActionCore, record_hash: RecordHash, anchor_hash: AnchorHash) -> Self {
        let intent = action.post_intent();
        CertifiedFacts {
            record_hash,
            anchor_hash,
            author: intent.author_agent_id,
            post_id: intent.post_id,
            intent_hash: *action.post_intent_hash(),
            content_bytes: intent.content.encode().len(),
        }
    }
}

/// The in-memory state of a stored conversation.
#[derive(Clone, Debug)]
pub(crate) struct Conversation {
    pub(super) membership: Membership,
    pub(super) topic: TopicFacts,
    /// The current anchor.
    pub(super) anchor: VerifiedRouterAnchor,
    /// The head's action. Its progress always stays in memory.
    pub(super) head: Option<ActionHash>,
    /// The next record's index in the chain.
    pub(super) next_ordinal: u64,
    /// The action locked at the head.
    pub(super) locked: Option<ActionHash>,
    /// The progress of the locked action and of the most recently certified actions.
    pub(super) actions: LiteMap<ActionHash, ActionProgress>,
    /// The certified actions whose progress is still in memory, the head last.
    retained: VecDeque<ActionHash>,
    /// The latest records, if they were applied before their messages were read.
    pub(super) early: EarlyRecords,
    /// Every certified post.
    pub(super) posts: BTreeMap<(AgentId, PostId), CertifiedPost>,
    /// The local agent's unfinished posts, oldest first.
    pub(super) intents: VecDeque<Intent>,
    /// The keys that the host gave to local posts.
    pub(super) send_keys: SendKeys,
    /// The oldest unfinished post that must wait for another member's.
    pub(super) hold: Option<Hold>,
    /// The open proposal for the oldest unfinished post.
    pub(super) proposal: Option<Proposal>,
    /// The work that is put off since the last connection to a Router instance.
    pub(super) dormant: Option<Dormant>,
    /// The messages to resend because the engine was opened, until the conversation wakes.
    pub(super) resume: Option<Resume>,
    /// The recovery in progress. The conversation is fenced until it ends.
    pub(super) recovery: Option<Box<Run>>,
    /// The certified records and the anchors, in order.
    pub(super) chain: Chain,
    /// The staged candidates for a re-anchor away from the current anchor.
    pub(super) candidates: Vec<Candidate>,
    /// Catch-up answers that wait for a store read, at most one per requester.
    pub(super) answering: LiteMap<AgentId, Answering>,
    /// The rate-limit state of each member's catch-up requests.
    pub(super) asked: LiteMap<AgentId, Asked>,
    /// The estimated unpacked bytes of each member's certified posts, in the membership's order.
    stored_bytes: Vec<u64>,
    /// The last record that started a recovery run by revealing missing history.
    pub(super) missed: Option<RecordHash>,
    /// The members whose votes have already restarted the catch-up of this empty conversation.
    pub(super) missed_by: BTreeSet<AgentId>,
    /// The stall and recovery state last reported to the shell.
    pub(super) reported: Reported,
    /// The requests and answers about where the history ends.
    pub(super) heads: Heads,
}

impl Conversation {
    /// Creates a conversation that has only its foundation: the membership and the genesis anchor. It proposes and
    /// stages nothing before [`set_topic`](Self::set_topic).
    pub(super) fn founded(membership: Membership, anchor: VerifiedRouterAnchor) -> Self {
        Conversation {
            stored_bytes: vec![0; membership.len()],
            topic: TopicFacts {
                has_secret: false,
                unconfirmed: membership.agent_ids(),
            },
            membership,
            chain: Chain::new(anchor.clone()),
            anchor,
            head: None,
            next_ordinal: 0,
            locked: None,
            actions: LiteMap::new(),
            retained: VecDeque::new(),
            early: EarlyRecords::default(),
            posts: BTreeMap::new(),
            intents: VecDeque::new(),
            send_keys: SendKeys::default(),
            hold: None,
            proposal: None,
            dormant: None,
            resume: None,
            recovery: None,
            candidates: Vec::new(),
            answering: LiteMap::new(),
            asked: LiteMap::new(),
            missed: None,
            missed_by: BTreeSet::new(),
            reported: Reported::default(),
            heads: Heads::default(),
        }
    }

    /// Replaces the facts about the topic. Call this when the conversation is new, and whenever they change before
    /// the first record.
    pub(crate) fn set_topic(&mut self, topic: TopicFacts) {
        self.topic = topic;
    }

    pub(crate) fn membership(&self) -> &Membership {
        &self.membership
    }

    pub(crate) fn chain(&self) -> &Chain {
        &self.chain
    }

    /// The number of certified records.
    pub(crate) fn records(&self) -> u64 {
        self.next_ordinal
    }

    /// The number of completed re-anchors.
    pub(crate) fn reanchors(&self) -> u64 {
        self.chain.anchors().len() as u64 - 1
    }

    /// Whether a GENESIS is certified.
    pub(crate) fn has_begun(&self) -> bool {
        self.head.is_some()
    }

    /// Whether an action is locked at the head.
    pub(crate) fn is_locked(&self) -> bool {
        self.locked.is_some()
    }

    /// The post that is locked at the head.
    pub(crate) fn locked_intent(&self) -> Option<&PostIntent> {
        Some(self.locked_action()?.record.core().post_intent())
    }

    /// Whether the locked action's record is staged.
    pub(crate) fn is_staged(&self) -> bool {
        self.staged_successor().is_some()
    }

    /// The author of the last certified post.
    pub(crate) fn head_author(&self) -> Option<AgentId> {
        self.head_action().map(|head| *head.record.author())
    }

    /// The index in the chain of a certified post.
    pub(crate) fn ordinal_of(&self, author: AgentId, post_id: PostId) -> Option<u64> {
        Some(self.posts.get(&(author, post_id))?.ordinal)
    }

    /// The PostIntentHash of a certified post.
    pub(crate) fn hash_of(&self, author: AgentId, post_id: PostId) -> Option<PostIntentHash> {
        Some(self.posts.get(&(author, post_id))?.intent)
    }

    /// The members whose signature on the locked action is missing; all members if none is locked.
    pub(crate) fn missing_signers(&self) -> Vec<AgentId> {
        self.missing(self.locked_action().map(|locked| &locked.signatures))
    }

    /// Each member, with the estimated unpacked bytes of its certified posts.
    pub(crate) fn certified_bytes(&self) -> impl Iterator<Item = (AgentId, u64)> {
        let members = self.membership.cards().iter().map(AgentCard::agent_id);
        members.zip(self.stored_bytes.iter().copied())
    }

    /// The locked post's author, with the estimated bytes that the post will take.
    pub(crate) fn locked_bytes(&self) -> Option<(AgentId, u64)> {
        let locked = self.locked_action()?;
        Some((
            *locked.record.author(),
            locked.record_bytes(self.membership.len()),
        ))
    }

    /// Whether a stored membership is byte for byte this conversation's.
    pub(crate) fn has_membership_row(&self, row: &MembershipRow) -> bool {
        foundation(&self.membership, &self.anchor).membership == *row
    }

    /// Returns the position that the next record must extend.
    pub(super) fn position(&self) -> Position {
        Position {
            record_hash: self.head_record().copied(),
            anchor_hash: *self.anchor.hash(),
        }
    }

    /// The head's record.
    pub(crate) fn head_record(&self) -> Option<&RecordHash> {
        self.head_action().map(|progress| progress.record.hash())
    }

    /// Returns the progress of the head's action.
    pub(super) fn head_action(&self) -> Option<&ActionProgress> {
        self.actions.get(self.head.as_ref()?)
    }

    /// Returns the progress of the locked action.
    pub(super) fn locked_action(&self) -> Option<&ActionProgress> {
        self.actions.get(self.locked.as_ref()?)
    }

    /// Returns the record's action hash, if the action's progress is in memory.
    pub(super) fn action_of(&self, record: &RecordHash) -> Option<ActionHash> {
        self.actions
            .iter()
            .find(|(_, progress)| progress.record.hash() == record)
            .map(|(action, _)| *action)
    }

    /// The Router instance of the current anchor.
    pub(super) fn anchored_instance(&self) -> RouterInstanceId {
        *self.anchor.value().to_body().router_instance_id()
    }

    pub(crate) fn is_recovered(&self) -> bool {
        self.recovery.is_none()
    }

    pub(super) fn status(&self) -> ConversationStatus {
        match &self.recovery {
            None => ConversationStatus::Recovered,
            Some(run) => ConversationStatus::Recovering { reason: run.reason() },
        }
    }

    /// Rejects a post id that is already certified, and a post in the local agent's name without a stored intent.
    pub(super) fn require_new_post(&self, intent: &PostIntent, local: &AgentId) -> Result<(), Ignored> {
        if self.posts.contains_key(&(intent.author_agent_id, intent.post_id)) {
            return Err(Ignored::PostExists);
        }
        let bound = || self.intents.iter().any(|held| held.intent == *intent);
        if intent.author_agent_id == *local && !bound() {
            return Err(Ignored::NotOurPost);
        }
        Ok(())
    }

    /// Appends a certified record to the indexes of the chain and of the posts.
    pub(super) fn index_record(&mut self, facts: &CertifiedFacts) {
        self.chain.push_record(facts.record_hash, facts.anchor_hash);
        if let Some(place) = self.membership.index_of(&facts.author) {
            self.stored_bytes[place] += record_bytes(facts.content_bytes, self.membership.len());
        }
        let made = CertifiedPost {
            intent: facts.intent_hash,
            ordinal: self.next_ordinal,
        };
        self.posts.insert((facts.author, facts.post_id), made);
        self.next_ordinal += 1;
    }

    /// Moves the head to a newly certified action. Evicts the oldest action's progress if over the limit.
    pub(super) fn advance_head(&mut self, action_hash: ActionHash) {
        let Some(progress) = self.actions.get_mut(&action_hash) else {
            return;
        };
        progress.staged = true;
        progress.ordinal = Some(self.next_ordinal);
        let record = &progress.record;
        let facts = CertifiedFacts::new(&record.core().to_action(), *record.hash(), *record.anchor_hash());
        self.early.on_certified(record.hash());
        self.index_record(&facts);
        self.head = Some(action_hash);
        self.locked = None;
        self.retained.push_back(action_hash);
        if self.retained.len() > RETAINED_ACTIONS_MAX
            && let Some(oldest) = self.retained.pop_front()
        {
            self.actions.remove(&oldest);
        }
    }
}

/// Builds the rows of a conversation's foundation: its membership and genesis anchor.
pub(super) fn foundation(membership: &Membership, anchor: &VerifiedRouterAnchor) -> Foundation {
    let conversation_id = *membership.conversation_id();
    Foundation {
        membership: MembershipRow {
            conversation_id,
            membership_hash: *membership.hash(),
            canonical_membership: canonical(membership.descriptor()),
        },
        anchor: AnchorRow {
            conversation_id,
            anchor_hash: *anchor.hash(),
            position: 0,
            previous_anchor_hash: None,
            selected_record_hash: None,
            canonical_anchor: utf8(anchor.value().encode()),
        },
    }
}

/// Whether messages can be sealed to every member. A card's key might not be a curve point.
pub(crate) fn sealable(membership: &Membership) -> bool {
    membership
        .cards()
        .iter()
        .all(|card| card.public_key().x25519().is_some())
}
