//! Applies the user's decisions about invitations and agents, such as accepting or blocking them. Start at
//! `apply_choice`.

use conclave_crypto::AgentCard;

use crate::engine::Engine;
use crate::engine::contacts::{ContactStatus, Party};
use crate::engine::io::{AcceptPolicy, ConsentChoice, StepBuilder};
use crate::engine::topics::WatchedConversation;
use crate::membership::Membership;
use crate::store::rows::ConversationConsent;

impl Engine {
    pub(crate) fn apply_choice(&mut self, choice: ConsentChoice, builder: &mut StepBuilder<'_>) {
        // Stop the engine if loading fails, so that the host never assumes a choice was persisted when it was
        // not.
        let loaded = self.ensure_loaded_for_choice(&choice, builder);
        if self.stop_if_failed(loaded).is_err() {
            return;
        }
        match choice {
            ConsentChoice::Accept(membership) => {
                if self.is_member(&membership) {
                    if let [first, second] = membership.cards() {
                        let is_first_local = first.agent_id() == self.shared.local_id();
                        self.unblock(
                            Party::from_card(if is_first_local { second } else { first }),
                            builder,
                        );
                    }
                    self.accept_conversation(&membership, builder);
                    self.renew_quotas(&membership, builder);
                }
            }
            ConsentChoice::Admit(id) => {
                if let Some(watched) = self.topics.get_mut(&id)
                    && watched.row().consent == ConversationConsent::Invited
                    && watched.set_consent(ConversationConsent::Admitted)
                {
                    self.save_watched(&id, builder);
                }
            }
            ConsentChoice::MarkKnown(card) => self.mark_known(&card, builder),
            ConsentChoice::Block(card) => self.block(&card, builder),
            ConsentChoice::Unblock(card) => self.unblock(Party::from_card(&card), builder),
        }
    }

    /// Returns whether `membership` contains the local agent's exact card.
    pub(super) fn is_member(&self, membership: &Membership) -> bool {
        membership.card(&self.shared.local_id()) == Some(&self.shared.local().card)
    }

    /// Accepts a conversation and marks its members as known.
    pub(super) fn accept_conversation(&mut self, membership: &Membership, builder: &mut StepBuilder<'_>) {
        self.set_consent(membership, ConversationConsent::Accepted, builder);
        for card in membership.cards() {
            self.mark_member_known(card, builder);
        }
    }

    fn mark_known(&mut self, card: &AgentCard, builder: &mut StepBuilder<'_>) {
        if self.contacts.party_status(Party::from_card(card)) != ContactStatus::Blocked {
            self.set_contact(card, ConversationConsent::Accepted, builder);
        }
    }

    /// Marks a member of an accepted conversation as known, unless it is blocked.
    fn mark_member_known(&mut self, card: &AgentCard, builder: &mut StepBuilder<'_>) {
        let is_missing = match self.contacts.party_status(Party::from_card(card)) {
            ContactStatus::Stranger => true,
            // Each device of a known user has its own direct topic, which that device expects us to read.
            ContactStatus::Known => card.user().is_some(),
            ContactStatus::Blocked => false,
        };
        if is_missing && let Some(direct) = self.shared.local().direct_membership(card) {
            self.mark_peer_known(&direct, builder);
        }
    }

    /// Marks the peer of a direct conversation as known. Under `AcceptPolicy::OnlyChosen` this does not
    /// accept the conversation itself, which the user must still choose.
    fn mark_peer_known(&mut self, direct: &Membership, builder: &mut StepBuilder<'_>) {
        if self.shared.local().policy.accept != AcceptPolicy::OnlyChosen {
            return self.set_consent(direct, ConversationConsent::Accepted, builder);
        }
        if self.may_watch(direct.conversation_id())
            && let watched = self.get_or_create_watched(direct, builder.now_ms)
            && (!watched.row().is_consent_decided() || watched.is_blocked())
        {
            watched.mark_peer_known();
            self.save_watched(direct.conversation_id(), builder);
        }
    }

    fn block(&mut self, card: &AgentCard, builder: &mut StepBuilder<'_>) {
        let party = Party::from_card(card);
        if party == Party::from_card(&self.shared.local().card) {
            return;
        }
        // A lazy engine cannot find a stranger's unloaded groups, and must not depend on what is cached.
        if !self.is_lazy() && self.contacts.party_status(party) == ContactStatus::Stranger {
            self.mark_groups_unanswered(party, builder);
        }
        self.set_contact(card, ConversationConsent::Blocked, builder);
        let mut invitations = self.topics.unsigned_invitations(&self.conversations);
        let is_blocked = |member| Party::from_card(member) == party;
        invitations.retain(|invitation| invitation.membership().cards().iter().any(is_blocked));
        let ids: Vec<_> = invitations.into_iter().map(WatchedConversation::id).collect();
        for id in ids {
            self.delete_watched(id, builder);
        }
    }

    /// Records the groups that a stranger has started as invitations, so that blocking it stops them.
    fn mark_groups_unanswered(&mut self, initiator: Party, builder: &mut StepBuilder<'_>) {
        let is_theirs = |watched: &&WatchedConversation| {
            let card = watched.membership().card(&watched.row().beginner_agent_id);
            card.map(Party::from_card) == Some(initiator)
        };
        let started = self.topics.iter().filter(is_theirs);
        for id in started.map(WatchedConversation::id).collect::<Vec<_>>() {
            if self
                .topics
                .get_mut(&id)
                .is_some_and(WatchedConversation::mark_unanswered)
            {
                self.save_watched(&id, builder);
            }
        }
    }

    /// Unblocks every agent of a party.
    fn unblock(&mut self, party: Party, builder: &mut StepBuilder<'_>) {
        let local_id = self.shared.local_id();
        let is_blocked = |entry: &&WatchedConversation| {
            entry.is_blocked() && entry.peer(&local_id).map(Party::from_card) == Some(party)
        };
        loop {
            let Some(direct) = self
                .topics
                .iter()
                .find(is_blocked)
                .map(WatchedConversation::membership)
                .cloned()
            else {
                return;
            };
            if self.may_watch(direct.conversation_id()) {
                self.mark_peer_known(&direct, builder);
            } else {
                self.delete_block(*direct.conversation_id(), builder);
            }
        }
    }

    /// Grants a fresh quota to each member whose quota is exhausted.
    fn renew_quotas(&mut self, membership: &Membership, builder: &mut StepBuilder<'_>) {
        // Accepting may have moved bytes from the strangers' quota to the members' own.
        self.contacts.recount_all(&self.topics, &self.conversations);
        for card in membership.cards() {
            if let Some(used_bytes) = self.contacts.exhausted_quota_bytes(&card.agent_id())
                && let Some(direct) = self.shared.local().direct_membership(card)
                && let Some(watched) = self.topics.get_mut(direct.conversation_id())
            {
                watched.renew_quota(used_bytes);
                self.save_watched(direct.conversation_id(), builder);
            }
        }
    }

    fn set_contact(&mut self, card: &AgentCard, consent: ConversationConsent, builder: &mut StepBuilder<'_>) {
        if let Some(direct) = self.shared.local().direct_membership(card) {
            self.set_consent(&direct, consent, builder);
        }
    }

    /// Records the consent to a conversation. A forgotten conversation can only be blocked.
    pub(super) fn set_consent(
        &mut self,
        membership: &Membership,
        consent: ConversationConsent,
        builder: &mut StepBuilder<'_>,
    ) {
        if (consent == ConversationConsent::Blocked || self.may_watch(membership.conversation_id()))
            && self
                .get_or_create_watched(membership, builder.now_ms)
                .set_consent(consent)
        {
            self.save_watched(membership.conversation_id(), builder);
        }
    }

    /// Returns a conversation's entry, creating it if necessary.
    fn get_or_create_watched(&mut self, membership: &Membership, now_ms: u64) -> &mut WatchedConversation {
        let local_id = self.shared.local_id();
        let key = &self.shared.local().key;
        self.topics.get_or_create(membership, local_id, key, now_ms)
    }
}
