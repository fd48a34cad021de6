//! Attacks that lie about a conversation's secret. Members should accept a secret only from the two members
//! with the lowest ids, but every Byzantine member tries to send one.

use conclave_conversation::{
    binding::{
        ConversationSecret, Invitation, OutgoingEnvelope, RetentionEpoch, TopicKeys, TopicSignature,
        seal_invitation,
    },
    membership::Membership,
    test_support,
    values::ConversationId,
};

use crate::conversation::world::World;

/// The maximum number of times that the false secret is sent to the victims, so that the run terminates.
const LURES_MAX: usize = 20;

/// An attack that moves some honest members to a second topic. The attacker copies every envelope between the
/// two topics, so the conversation appears to work. If the attack succeeded, the victims would be cut off as
/// soon as the attacker went silent.
pub(super) struct TopicBridge {
    liar: usize,
    victims: Vec<usize>,
    true_keys: TopicKeys,
    false_keys: TopicKeys,
    lures: usize,
}

impl World {
    /// Chooses the attacker and its victims, and sends the false secret before any member starts the
    /// conversation.
    pub(in crate::conversation) fn build_bridge(&mut self) {
        let id = *self.conversations[0].conversation_id();
        let Some(liar) = self
            .byzantine_members()
            .into_iter()
            .min_by_key(|member| self.history.agents[*member])
        else {
            return;
        };
        let mut victims = self.honest_members(&id);
        victims.retain(|member| !self.conversations[0].can_derive_secret(&self.history.agents[*member]));
        while victims.len() > 1 && self.random.chance(700) {
            victims.swap_remove(self.random.below(victims.len()));
        }
        self.history
            .add_note(self.now_us, format!("{liar} builds a bridge for {victims:?}"));
        // Sometimes reuse another conversation's secret, which must not lead the victim to that
        // conversation's topic.
        let reused = victims
            .first()
            .and_then(|victim| self.direct_secret(liar, *victim));
        let invented = ConversationSecret::from_bytes(self.random_bytes(liar));
        let secret = reused.filter(|_| self.random.chance(500)).unwrap_or(invented);
        let bridge = TopicBridge {
            liar,
            victims,
            true_keys: self.true_keys(&id),
            false_keys: TopicKeys::new(&secret, &id),
            lures: 0,
        };
        if let Some(adversary) = &mut self.adversary {
            adversary.bridge = Some(bridge);
        }
        self.resend_false_secret();
    }

    fn bridge(&mut self) -> Option<&mut TopicBridge> {
        self.adversary
            .as_mut()
            .filter(|adversary| !adversary.is_silent)?
            .bridge
            .as_mut()
    }

    /// Sends the false secret to the victims again, because a member uses the most recent secret that it has
    /// received.
    pub(in crate::conversation) fn resend_false_secret(&mut self) {
        let Some(bridge) = self.bridge().filter(|bridge| bridge.lures < LURES_MAX) else {
            return;
        };
        bridge.lures += 1;
        let liar = bridge.liar;
        let keys = bridge.false_keys.clone();
        for victim in bridge.victims.clone() {
            self.send_secret(liar, victim, Some(keys.secret()), true);
        }
        self.sign_topic(&keys);
    }

    /// Copies an envelope from either of the bridge's two topics to the other.
    pub(in crate::conversation) fn relay_over_bridge(&mut self, envelope: &OutgoingEnvelope) {
        let Some(TopicBridge {
            true_keys,
            false_keys,
            ..
        }) = self.bridge()
        else {
            return;
        };
        let carry = |from: &TopicKeys, to: &TopicKeys| {
            Some(to.seal_publication(RetentionEpoch::NONE, &from.open(&envelope.data).ok()?))
        };
        if let Some(copy) = carry(true_keys, false_keys).or_else(|| carry(false_keys, true_keys)) {
            self.publish(&copy);
        }
    }

    /// Publishes every Byzantine member's signature on a topic.
    pub(super) fn sign_topic(&mut self, keys: &TopicKeys) {
        for member in self.byzantine_members() {
            if let Some(signature) =
                TopicSignature::sign(&self.conversations[0], keys, &self.members[member].agent.key)
            {
                self.publish(&keys.seal_publication(RetentionEpoch::GENESIS, &signature.encode()));
            }
        }
    }

    /// Sends each of a random set of honest members an invitation with a random secret, another
    /// conversation's secret, the real secret, or no secret.
    pub(super) fn send_misleading_secrets(&mut self, liar: usize, conversation: &ConversationId) {
        for victim in self.random_honest_subset(conversation) {
            let secret = match self.random.below(4) {
                0 => Some(ConversationSecret::from_bytes(self.random_bytes(liar))),
                1 => self.direct_secret(liar, victim),
                2 => Some(self.true_keys(conversation).secret()),
                _ => None,
            };
            self.send_secret(liar, victim, secret, self.random.chance(500));
        }
    }

    fn direct_secret(&self, liar: usize, victim: usize) -> Option<ConversationSecret> {
        let cards = [liar, victim].map(|member| self.members[member].agent.card.clone());
        let direct = Membership::from_cards(cards.into(), &test_support::history_versions()).ok()?;
        ConversationSecret::derive(&direct, &self.members[liar].agent.key)
    }

    fn send_secret(
        &mut self,
        liar: usize,
        victim: usize,
        secret: Option<ConversationSecret>,
        with_cards: bool,
    ) {
        let card = self.members[victim].agent.card.clone();
        let liar = &mut self.members[liar];
        let key = &liar.agent.key;
        let randomness = &mut liar.randomness;
        let invitation = Invitation::sign(
            &self.conversations[0],
            secret,
            with_cards,
            key,
            &card.agent_id(),
            randomness,
        );
        if let Some(envelope) = seal_invitation(&invitation.encode(), &card, randomness) {
            self.publish(&envelope);
        }
    }
}
