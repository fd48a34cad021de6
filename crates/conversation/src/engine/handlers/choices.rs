//! Applies the user's decisions about invitations and agents, such as accepting or blocking them. Start at
//! `choose`.

use conclave_crypto::AgentCard;

use crate::engine::Engine;
use crate::engine::contacts::{Party, Standing};
use crate::engine::io::{Accept, Choice, StepBuilder};
use crate::engine::topics::Watched;
use crate::membership::Membership;
use crate::store::rows::Consent;

impl Engine {
    pub(crate) fn choose(&mut self, choice: Choice, builder: &mut StepBuilder<'_>) {
        // Stop the engine if loading fails, so that the host never assumes a choice was persisted when it was
        // not.
        let loaded = self.ensure_loaded_for(&choice, builder);
        if self.or_stop(loaded).is_err() {
            return;
        }
        match choice {
            Choice::Accept(membership) => {
                if self.is_member(&membership) {
                    if let [first, second] = membership.cards() {
                        let is_first_local = first.agent_id() == self.shared.local_id();
                        self.unblock(Party::of(if is_first_local { second } else { first }), builder);
                    }
                    self.accept(&membership, builder);
                    self.renew_quotas(&membership, builder);
                }
            }
            Choice::Admit(id) => {
                if let Some(watched) = self.topics.get_mut(&id)
                    && watched.row().consent == Consent::Invited
                    && watched.set_consent(Consent::Admitted)
                {
                    self.save(&id, builder);
                }
            }
            Choice::Know(card) => self.know(&card, builder),
            Choice::Block(card) => self.block(&card, builder),
            Choice::Unblock(card) => self.unblock(Party::of(&card), builder),
        }
    }

    /// Returns whether `membership` contains the local agent's exact card.
    pub(super) fn is_member(&self, membership: &Membership) -> bool {
        membership.card(&self.shared.local_id()) == Some(&self.shared.local().card)
    }

    /// Accepts a conversation and marks its members as known.
    pub(super) fn accept(&mut self, membership: &Membership, builder: &mut StepBuilder<'_>) {
        self.set_consent(membership, Consent::Accepted, builder);
        for card in membership.cards() {
            self.meet(card, builder);
        }
    }

    fn know(&mut self, card: &AgentCard, builder: &mut StepBuilder<'_>) {
        if self.contacts.standing_of(Party::of(card)) != Standing::Blocked {
            self.set_contact(card, Consent::Accepted, builder);
        }
    }

    /// Marks a member of an accepted conversation as known, unless it is blocked.
    fn meet(&mut self, card: &AgentCard, builder: &mut StepBuilder<'_>) {
        let is_missing = match self.contacts.standing_of(Party::of(card)) {
            Standing::Stranger => true,
            // Each device of a known user has its own direct topic, which that device expects us to read.
            Standing::Known => card.user().is_some(),
            Standing::Blocked => false,
        };
        if is_missing && let Some(direct) = self.shared.local().direct_with(card) {
            self.make_known(&direct, builder);
        }
    }

    /// Marks the peer of a direct conversation as known. Under `Accept::OnlyChosen` this does not accept the
    /// conversation itself, which the user must still choose.
    fn make_known(&mut self, direct: &Membership, builder: &mut StepBuilder<'_>) {
        if self.shared.local().policy.accept != Accept::OnlyChosen {
            return self.set_consent(direct, Consent::Accepted, builder);
        }
        if let Some(watched) = self.entry(direct, builder.now_ms)
            && (!watched.row().is_decided() || watched.row().consent == Consent::Blocked)
        {
            watched.meet();
            self.save(direct.conversation_id(), builder);
        }
    }

    fn block(&mut self, card: &AgentCard, builder: &mut StepBuilder<'_>) {
        let party = Party::of(card);
        if party == Party::of(&self.shared.local().card) {
            return;
        }
        self.set_contact(card, Consent::Blocked, builder);
        let mut invitations = self.topics.unsigned_invitations(&self.conversations);
        let is_blocked = |member| Party::of(member) == party;
        invitations.retain(|invitation| invitation.membership().cards().iter().any(is_blocked));
        let ids: Vec<_> = invitations.into_iter().map(Watched::id).collect();
        for id in ids {
            self.drop_entry(id, builder);
        }
    }

    /// Unblocks every agent of a party.
    fn unblock(&mut self, party: Party, builder: &mut StepBuilder<'_>) {
        let local_id = self.shared.local_id();
        let is_blocked = |entry: &&Watched| {
            entry.row().consent == Consent::Blocked && entry.peer(&local_id).map(Party::of) == Some(party)
        };
        loop {
            let Some(direct) = self
                .topics
                .iter()
                .find(is_blocked)
                .map(Watched::membership)
                .cloned()
            else {
                return;
            };
            self.make_known(&direct, builder);
        }
    }

    /// Grants a fresh quota to each member whose quota is exhausted.
    fn renew_quotas(&mut self, membership: &Membership, builder: &mut StepBuilder<'_>) {
        // Accepting may have moved bytes from the strangers' quota to the members' own.
        self.contacts.count(&self.topics, &self.conversations);
        for card in membership.cards() {
            if let Some(used_bytes) = self.contacts.used_up_bytes(&card.agent_id())
                && let Some(direct) = self.shared.local().direct_with(card)
                && let Some(watched) = self.topics.get_mut(direct.conversation_id())
            {
                watched.agree_to(used_bytes);
                self.save(direct.conversation_id(), builder);
            }
        }
    }

    fn set_contact(&mut self, card: &AgentCard, consent: Consent, builder: &mut StepBuilder<'_>) {
        if let Some(direct) = self.shared.local().direct_with(card) {
            self.set_consent(&direct, consent, builder);
        }
    }

    fn set_consent(&mut self, membership: &Membership, consent: Consent, builder: &mut StepBuilder<'_>) {
        if let Some(watched) = self.entry(membership, builder.now_ms)
            && watched.set_consent(consent)
        {
            self.save(membership.conversation_id(), builder);
        }
    }

    /// Returns a conversation's entry, creating it if necessary. Returns `None` if the conversation has been
    /// forgotten.
    fn entry(&mut self, membership: &Membership, now_ms: u64) -> Option<&mut Watched> {
        if !self.may_have_entry(membership.conversation_id()) {
            return None;
        }
        let local_id = self.shared.local_id();
        let key = &self.shared.local().key;
        Some(self.topics.watch(membership, local_id, key, now_ms))
    }
}
