//! The entry of one conversation, pending invitation or contact: its stored row, its topic, and whether that topic is read.
//!
//! A contact's entry is that of the direct conversation with it, whether or not this conversation has begun.

use conclave_crypto::{AgentCard, AgentId, AgentKey, RouterInstanceId, base64url};

use super::announcing::{Announcing, Due};
use super::beginning::needs_topic_signatures;
use super::invitation::{Applied, InvitationUpdate};
use crate::binding::{TopicKeys, TopicSignature};
use crate::engine::io::Ignored;
use crate::engine::io::text::canonical;
use crate::engine::outbox::Purpose;
use crate::engine::protocol::TopicFacts;
use crate::membership::Membership;
use crate::store::rows::{Consent, WatchedConversationRow};
use crate::values::ConversationId;

/// Whether the engine reads a conversation, and if not, why.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Verdict {
    Read,
    /// The invitation waits for the owner or for room.
    Waits,
    /// This agent's quota is used up, or the strangers' quota if it is a stranger.
    UsedUp(AgentId),
    Blocked,
}

/// A conversation whose topic the engine reads or may read. It has protocol state only once it is stored.
#[derive(Clone, Debug)]
pub(crate) struct Watched {
    /// The stored fields, except for the membership and the topic signatures.
    row: WatchedConversationRow,
    membership: Membership,
    /// `None` until one of the first two has named the secret.
    keys: Option<TopicKeys>,
    /// The other members' verified topic signatures, until the first record is certified.
    signatures: Vec<TopicSignature>,
    /// Whether the topic is read. `None` until the end of the step that creates the entry.
    verdict: Option<Verdict>,
    /// Whether the conversation is an invitation that the owner has not admitted, accepted or answered.
    is_strangers: bool,
    /// The bytes that the next post needs, if it arrived and the store had no room for it.
    wanted_bytes: Option<u64>,
    announcing: Announcing,
}

impl Watched {
    pub(crate) fn new(row: WatchedConversationRow, membership: Membership, key: &AgentKey) -> Self {
        let named = row
            .secret
            .map(|secret| TopicKeys::new(&secret, &row.conversation_id));
        Watched {
            keys: TopicKeys::derive(&membership, key).or(named),
            announcing: Announcing::new(row.owes_secret),
            row,
            membership,
            signatures: Vec::new(),
            verdict: None,
            is_strangers: false,
            wanted_bytes: None,
        }
    }

    pub(crate) fn id(&self) -> ConversationId {
        self.row.conversation_id
    }

    /// The stored fields, except for the membership and the topic signatures.
    pub(crate) fn row(&self) -> &WatchedConversationRow {
        &self.row
    }

    /// Builds the whole row. A conversation that `is_stored` has its membership in another table.
    pub(crate) fn to_row(&self, is_stored: bool) -> WatchedConversationRow {
        let signatures = self.signatures.iter();
        WatchedConversationRow {
            canonical_membership: (!is_stored).then(|| canonical(self.membership.descriptor())),
            topic_signatures: signatures
                .map(|signature| base64url::encode(&signature.encode()))
                .collect(),
            ..self.row.clone()
        }
    }

    pub(crate) fn membership(&self) -> &Membership {
        &self.membership
    }

    /// The other member of a direct conversation; `None` for a group.
    pub(crate) fn peer(&self, local: &AgentId) -> Option<&AgentCard> {
        match self.membership.cards() {
            [first, second] => Some(if first.agent_id() == *local { second } else { first }),
            _ => None,
        }
    }

    /// The topic and its keys, once the secret is known.
    pub(crate) fn keys(&self) -> Option<&TopicKeys> {
        self.keys.as_ref()
    }

    pub(crate) fn verdict(&self) -> Option<Verdict> {
        self.verdict
    }

    pub(crate) fn is_read(&self) -> bool {
        self.verdict == Some(Verdict::Read)
    }

    /// Whether the conversation is an invitation that the owner has not admitted, accepted or answered.
    pub(crate) fn is_strangers(&self) -> bool {
        self.is_strangers
    }

    /// The bytes that the next post needs, if it waits for room.
    pub(crate) fn wanted_bytes(&self) -> Option<u64> {
        self.wanted_bytes
    }

    /// Notes that the next post waits until the store has room for `bytes`.
    pub(crate) fn wait_for_room(&mut self, bytes: u64) {
        self.wanted_bytes = Some(bytes);
    }

    /// Notes whether the conversation is read. `has_grown` says whether this step added a post to it.
    pub(crate) fn set_verdict(&mut self, verdict: Verdict, is_strangers: bool, has_grown: bool) {
        (self.verdict, self.is_strangers) = (Some(verdict), is_strangers);
        self.wanted_bytes.take_if(|_| verdict == Verdict::Read);
        // Thousands of strangers' conversations can stop at once. Only those that tried to grow are told.
        let has_tried = has_grown || self.wanted_bytes.is_some();
        let tells = matches!(verdict, Verdict::UsedUp(_)) && (!is_strangers || has_tried);
        self.announcing.set_full_notice(tells);
    }

    pub(super) fn announcing(&self) -> &Announcing {
        &self.announcing
    }

    pub(super) fn announcing_mut(&mut self) -> &mut Announcing {
        &mut self.announcing
    }

    /// Notes the owner's consent. Returns whether the row changed.
    #[must_use]
    pub(crate) fn set_consent(&mut self, consent: Consent) -> bool {
        std::mem::replace(&mut self.row.consent, consent) != consent
    }

    /// Makes the other agent of a direct conversation known, and lifts its block, without a consent to a conversation that
    /// is not signed. The row changes.
    pub(crate) fn meet(&mut self) {
        self.row.is_met = true;
        if self.row.consent == Consent::Blocked {
            self.row.consent = if self.row.has_signed {
                Consent::Admitted
            } else {
                Consent::Invited
            };
        }
    }

    /// Whether the owner has [met](Self::meet) the other agent, and neither has begun their direct conversation. Its topic is
    /// read, because that agent sends its invitations there.
    pub(crate) fn is_only_met(&self, local: &AgentId) -> bool {
        self.row.is_met && self.row.consent == Consent::Invited && self.row.beginner_agent_id == *local
    }

    /// Turns a direct conversation that [is only met](Self::is_only_met) into an invitation of `author`. The row changes.
    pub(crate) fn on_first_proposal(&mut self, author: AgentId) {
        self.row.beginner_agent_id = author;
    }

    /// Notes that the owner agrees to a contact's new quota, on top of `used_bytes`. The row changes.
    pub(crate) fn agree_to(&mut self, used_bytes: u64) {
        self.row.agreed_bytes = used_bytes;
    }

    /// Notes that a program that sleeps has asked to catch up at this Router instance. The row changes.
    pub(crate) fn on_asked(&mut self, instance: Option<RouterInstanceId>) {
        self.row.asked_instance = instance;
    }

    /// Applies what a verified invitation says.
    pub(crate) fn apply(&mut self, update: InvitationUpdate) -> Applied {
        let before = self.row.clone();
        if update.known_beginner {
            self.row.beginner_agent_id = update.sender;
        }
        if update.answer_all {
            self.row.owes_secret = true;
            self.announcing.answer_all();
        }
        if update.answer_sender {
            self.announcing.answer(update.sender);
        }
        let Some(secret) = update.secret else {
            return if self.row == before {
                Applied::Unchanged
            } else {
                Applied::Changed
            };
        };
        self.row.secret = Some(secret);
        self.signatures.clear();
        let left = self
            .keys
            .replace(TopicKeys::new(&secret, &self.row.conversation_id));
        Applied::NewSecret {
            had_topic: left.is_some(),
        }
    }

    /// Takes what is due, to announce it now.
    pub(crate) fn take_due(&mut self, is_stored: bool, now_ms: u64) -> Due {
        self.announcing.take_due(is_stored && self.keys.is_none(), now_ms)
    }

    /// Notes that an announcement needs no further attempt. Returns whether the row changed.
    #[must_use]
    pub(crate) fn on_announced(&mut self) -> bool {
        self.announcing.on_success();
        !self.announcing.owes_all() && std::mem::take(&mut self.row.owes_secret)
    }

    /// Notes that a bundle was made, so that the next GENESIS proposal carries invitations again.
    pub(crate) fn on_bundled(&mut self, purpose: Purpose, now_ms: u64) {
        self.announcing.on_bundled(purpose, now_ms);
    }

    /// Notes that a post was signed or certified: makes the secret final, and drops the topic signatures once the
    /// conversation `has_begun`. Returns whether the row changed.
    #[must_use]
    pub(crate) fn on_signed(&mut self, has_begun: bool) -> bool {
        let is_first = !std::mem::replace(&mut self.row.has_signed, true);
        let has_dropped = has_begun && !std::mem::take(&mut self.signatures).is_empty();
        is_first || has_dropped
    }

    /// The other members' verified topic signatures.
    pub(super) fn signatures(&self) -> &[TopicSignature] {
        &self.signatures
    }

    fn is_confirmed_by(&self, member: &AgentId) -> bool {
        let signer = |signature: &TopicSignature| {
            self.membership.cards()[usize::from(signature.signer_index)].agent_id()
        };
        self.signatures
            .iter()
            .any(|signature| signer(signature) == *member)
    }

    /// Verifies another member's topic signature and keeps it. The row changes.
    pub(crate) fn add_signature(
        &mut self,
        signature: TopicSignature,
        local: &AgentId,
    ) -> Result<(), Ignored> {
        let card = self.membership.cards().get(usize::from(signature.signer_index));
        let claimed = card.ok_or(Ignored::InvalidNotice)?.agent_id();
        if claimed == *local || self.is_confirmed_by(&claimed) {
            return Err(Ignored::Duplicate);
        }
        let signer = self
            .keys
            .as_ref()
            .and_then(|keys| signature.signer(&self.membership, keys));
        signer.ok_or(Ignored::InvalidNotice)?;
        self.signatures.push(signature);
        Ok(())
    }

    /// What the conversation's protocol must know. It changes with a new secret and with each topic signature.
    pub(crate) fn facts(&self, local: &AgentId) -> TopicFacts {
        let mut unconfirmed = Vec::new();
        if needs_topic_signatures(&self.membership) {
            unconfirmed = self.membership.agent_ids();
            unconfirmed.retain(|member| member != local && !self.is_confirmed_by(member));
        }
        TopicFacts {
            has_secret: self.keys.is_some(),
            unconfirmed,
        }
    }
}
