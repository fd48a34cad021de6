//! The entry for one conversation, pending invitation or contact: its stored row, its topic, and whether the
//! engine reads that topic.
//!
//! A contact is represented by the entry for the direct conversation with it, whether or not that
//! conversation has started.

use conclave_crypto::{AgentCard, AgentId, AgentKey, RouterInstanceId, base64url};

use super::announcement_state::{AnnouncementState, PendingAnnouncement};
use super::conversation_setup::needs_topic_signatures;
use super::invitation::{InvitationOutcome, InvitationUpdate};
use crate::binding::{TopicKeys, TopicSignature};
use crate::engine::io::IgnoreReason;
use crate::engine::io::canonical_text::to_canonical_text;
use crate::engine::outbox::MessagePurpose;
use crate::engine::protocol::TopicState;
use crate::membership::Membership;
use crate::store::rows::{ConversationConsent, WatchedConversationRow};
use crate::values::{ConversationId, GROUP_MEMBERS_MIN};

/// Whether the engine reads a conversation, and if not, why.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ReadStatus {
    Read,
    /// The invitation is waiting for the host's decision or for storage space.
    Pending,
    /// This agent's storage quota is exhausted. For a stranger, that is the quota shared by all strangers.
    QuotaExhausted(AgentId),
    Blocked,
}

/// A conversation whose topic the engine reads or may read. It has protocol state only once it is stored.
#[derive(Clone, Debug)]
pub(crate) struct WatchedConversation {
    /// The stored fields, except for the membership and the topic signatures.
    row: WatchedConversationRow,
    membership: Membership,
    /// The topic and its keys, or `None` until the conversation's secret is known. The two members with the
    /// lowest ids compute the secret and send it to the rest.
    keys: Option<TopicKeys>,
    /// The other members' verified topic signatures, kept until the first record is certified.
    signatures: Vec<TopicSignature>,
    /// Whether the engine reads the topic, and if not, why. `None` until the end of the step that creates the
    /// entry.
    read_status: Option<ReadStatus>,
    /// Whether the limits for strangers apply, because the host has neither agreed to the conversation nor
    /// posted in it. If a known agent started the conversation, they apply only while the policy requires the
    /// host's explicit decision.
    is_from_stranger: bool,
    /// The size in bytes of the next post, if it arrived when the store had no space for it.
    needed_bytes: Option<u64>,
    announcements: AnnouncementState,
}

impl WatchedConversation {
    pub(crate) fn new(row: WatchedConversationRow, membership: Membership, key: &AgentKey) -> Self {
        let named = row
            .secret
            .map(|secret| TopicKeys::new(&secret, &row.conversation_id));
        WatchedConversation {
            keys: TopicKeys::derive(&membership, key).or(named),
            announcements: AnnouncementState::new(row.owes_secret),
            row,
            membership,
            signatures: Vec::new(),
            read_status: None,
            is_from_stranger: false,
            needed_bytes: None,
        }
    }

    pub(crate) fn id(&self) -> ConversationId {
        self.row.conversation_id
    }

    /// Returns the stored fields, except for the membership and the topic signatures.
    pub(crate) fn row(&self) -> &WatchedConversationRow {
        &self.row
    }

    /// Builds the complete row to persist. The membership is omitted if `is_stored`, because a stored
    /// conversation keeps it in another table.
    pub(crate) fn to_row(&self, is_stored: bool) -> WatchedConversationRow {
        let signatures = self.signatures.iter();
        WatchedConversationRow {
            canonical_membership: (!is_stored).then(|| to_canonical_text(self.membership.descriptor())),
            topic_signatures: signatures
                .map(|signature| base64url::encode(&signature.encode()))
                .collect(),
            ..self.row.clone()
        }
    }

    pub(crate) fn membership(&self) -> &Membership {
        &self.membership
    }

    /// Returns the other member of a direct conversation, or `None` for a group.
    pub(crate) fn peer(&self, local: &AgentId) -> Option<&AgentCard> {
        match self.membership.cards() {
            [first, second] => Some(if first.agent_id() == *local { second } else { first }),
            _ => None,
        }
    }

    /// Returns the topic and its keys, or `None` until the conversation's secret is known.
    pub(crate) fn keys(&self) -> Option<&TopicKeys> {
        self.keys.as_ref()
    }

    pub(crate) fn read_status(&self) -> Option<ReadStatus> {
        self.read_status
    }

    pub(crate) fn should_read(&self) -> bool {
        self.read_status == Some(ReadStatus::Read)
    }

    /// Returns whether the limits for strangers apply, because the host has neither agreed to the
    /// conversation nor posted in it. If a known agent started the conversation, they apply only while the
    /// policy requires the host's explicit decision.
    pub(crate) fn is_from_stranger(&self) -> bool {
        self.is_from_stranger
    }

    /// Returns the size in bytes of the next post, if that post is waiting for storage space.
    pub(crate) fn bytes_awaiting_quota(&self) -> Option<u64> {
        self.needed_bytes
    }

    /// Records that the next post must wait until the store has space for `bytes` more bytes.
    pub(crate) fn set_bytes_awaiting_quota(&mut self, bytes: u64) {
        self.needed_bytes = Some(bytes);
    }

    /// Sets whether the engine reads the conversation, and schedules a notice to the members if a quota has
    /// stopped it. `has_grown` indicates whether this step added a post to the conversation.
    pub(crate) fn set_read_status(
        &mut self,
        read_status: ReadStatus,
        is_from_stranger: bool,
        has_grown: bool,
    ) {
        (self.read_status, self.is_from_stranger) = (Some(read_status), is_from_stranger);
        self.needed_bytes.take_if(|_| read_status == ReadStatus::Read);
        // Thousands of strangers' conversations can run out of quota at the same moment, so send the
        // quota-full notice only in those where a member tried to add a post.
        let has_tried = has_grown || self.needed_bytes.is_some();
        let tells = matches!(read_status, ReadStatus::QuotaExhausted(_)) && (!is_from_stranger || has_tried);
        self.announcements.set_quota_full_notice(tells);
    }

    pub(super) fn announcements(&self) -> &AnnouncementState {
        &self.announcements
    }

    pub(super) fn announcements_mut(&mut self) -> &mut AnnouncementState {
        &mut self.announcements
    }

    /// Sets the host's consent to the conversation. Returns whether the row changed.
    #[must_use]
    pub(crate) fn set_consent(&mut self, consent: ConversationConsent) -> bool {
        std::mem::replace(&mut self.row.consent, consent) != consent
    }

    /// Returns whether this is a direct conversation in which the host has blocked the other agent.
    pub(crate) fn is_blocked(&self) -> bool {
        self.row.consent == ConversationConsent::Blocked
    }

    fn is_group(&self) -> bool {
        self.membership.len() >= GROUP_MEMBERS_MIN
    }

    /// Returns whether this group was an invitation when the host blocked its initiator, and has not been
    /// accepted since. It stays one after the initiator is unblocked, which makes that agent known.
    pub(crate) fn is_unanswered_group(&self) -> bool {
        self.is_group() && self.row.is_unanswered()
    }

    /// Records that a signed group is still an invitation, if the limits for strangers apply to it. Returns
    /// whether the row changed.
    #[must_use]
    pub(crate) fn mark_unanswered(&mut self) -> bool {
        let is_invited = self.is_from_stranger && self.row.consent == ConversationConsent::Invited;
        self.is_group() && is_invited && self.row.has_signed && !std::mem::replace(&mut self.row.is_met, true)
    }

    /// Marks the other agent of a direct conversation as known, and unblocks it. If nothing in the
    /// conversation has been signed yet, this does not count as the host's consent to the conversation
    /// itself. Modifies the row, which the caller must persist.
    pub(crate) fn mark_peer_known(&mut self) {
        self.row.is_met = true;
        if self.is_blocked() {
            self.row.consent = if self.row.has_signed {
                ConversationConsent::Admitted
            } else {
                ConversationConsent::Invited
            };
        }
    }

    /// Returns whether the other agent has been [marked as known](Self::mark_peer_known), but neither side
    /// has started the direct conversation. Its topic is still read, because that agent sends its invitations
    /// there.
    pub(crate) fn is_contact_only(&self, local: &AgentId) -> bool {
        self.row.is_met
            && self.row.consent == ConversationConsent::Invited
            && self.row.beginner_agent_id == *local
    }

    /// Turns a direct conversation that [neither side had started](Self::is_contact_only) into an invitation
    /// from `author`. Modifies the row, which the caller must persist.
    pub(crate) fn on_first_proposal(&mut self, author: AgentId) {
        self.row.beginner_agent_id = author;
    }

    /// Records that the host has granted a contact a new storage quota on top of the `used_bytes` already in
    /// use. Modifies the row, which the caller must persist.
    pub(crate) fn renew_quota(&mut self, used_bytes: u64) {
        self.row.agreed_bytes = used_bytes;
    }

    /// Records that the local agent has requested a catch-up on this Router instance, so that a program that
    /// sleeps does not repeat the request on every wake. Modifies the row, which the caller must persist.
    pub(crate) fn on_catch_up_requested(&mut self, instance: Option<RouterInstanceId>) {
        self.row.asked_instance = instance;
    }

    /// Applies the changes from a verified invitation.
    pub(crate) fn apply_invitation(&mut self, update: InvitationUpdate) -> InvitationOutcome {
        let before = self.row.clone();
        if update.has_known_initiator {
            // Another member, who is known, is starting the same group, so it is no longer an invitation.
            if self.is_unanswered_group() && self.row.beginner_agent_id != update.sender {
                self.row.is_met = false;
            }
            self.row.beginner_agent_id = update.sender;
        }
        if update.send_secret_to_all {
            self.row.owes_secret = true;
            self.announcements.send_secret_to_all();
        }
        if update.send_secret_to_sender {
            self.announcements.send_secret_to(update.sender);
        }
        let Some(secret) = update.secret else {
            return if self.row == before {
                InvitationOutcome::Unchanged
            } else {
                InvitationOutcome::Changed
            };
        };
        self.row.secret = Some(secret);
        self.signatures.clear();
        let left = self
            .keys
            .replace(TopicKeys::new(&secret, &self.row.conversation_id));
        InvitationOutcome::NewSecret {
            had_topic: left.is_some(),
        }
    }

    /// Returns and clears the pending announcement contents, for publishing now.
    pub(crate) fn take_due_announcement(&mut self, is_stored: bool, now_ms: u64) -> PendingAnnouncement {
        self.announcements
            .take_due(is_stored && self.keys.is_none(), now_ms)
    }

    /// Records that an announcement is complete and needs no retry. Returns whether the row changed.
    #[must_use]
    pub(crate) fn on_announced(&mut self) -> bool {
        self.announcements.on_success();
        !self.announcements.must_send_secret_to_all() && std::mem::take(&mut self.row.owes_secret)
    }

    /// Records that a bundle of outbox messages was built, so that the next GENESIS proposal includes
    /// invitations again.
    pub(crate) fn on_bundle_built(&mut self, purpose: MessagePurpose, now_ms: u64) {
        self.announcements.on_bundle_built(purpose, now_ms);
    }

    /// Records that a post was signed or certified, which makes the secret final. Also drops the topic
    /// signatures if the conversation `has_started`. Returns whether the row changed.
    #[must_use]
    pub(crate) fn on_post_signed(&mut self, has_started: bool) -> bool {
        let is_first = !std::mem::replace(&mut self.row.has_signed, true);
        let has_dropped = has_started && !std::mem::take(&mut self.signatures).is_empty();
        is_first || has_dropped
    }

    /// Returns the other members' verified topic signatures.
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

    /// Verifies and adds another member's topic signature. Modifies the row, which the caller must persist.
    pub(crate) fn add_signature(
        &mut self,
        signature: TopicSignature,
        local: &AgentId,
    ) -> Result<(), IgnoreReason> {
        let card = self.membership.cards().get(usize::from(signature.signer_index));
        let claimed = card.ok_or(IgnoreReason::InvalidNotice)?.agent_id();
        if claimed == *local || self.is_confirmed_by(&claimed) {
            return Err(IgnoreReason::Duplicate);
        }
        let signer = self
            .keys
            .as_ref()
            .and_then(|keys| signature.verified_signer(&self.membership, keys));
        signer.ok_or(IgnoreReason::InvalidNotice)?;
        self.signatures.push(signature);
        Ok(())
    }

    /// Returns the topic state that the protocol needs: whether the secret is known, and whose topic
    /// signatures are missing. It changes with each new secret or topic signature.
    pub(crate) fn topic_state(&self, local: &AgentId) -> TopicState {
        let mut unconfirmed = Vec::new();
        if needs_topic_signatures(&self.membership) {
            unconfirmed = self.membership.agent_ids();
            unconfirmed.retain(|member| member != local && !self.is_confirmed_by(member));
        }
        TopicState {
            has_secret: self.keys.is_some(),
            unconfirmed,
        }
    }
}
