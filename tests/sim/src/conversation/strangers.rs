//! Simulates strangers: registered agents that know every agent card and every membership, but no member's
//! private key. They flood one honest member and try to compute the members' topics. Start at
//! `attack_as_strangers`.

use std::{collections::BTreeMap, rc::Rc};

use conclave_conversation::{
    binding::{
        ConversationSecret, FRAME_BYTES_MAX, HintedMessage, Invitation, MessageKindHint, OutgoingEnvelope,
        TopicKeys, open_invitation, seal_invitation,
    },
    engine::limits::{INVITATIONS_MAX, INVITATIONS_PER_INITIATOR_MAX},
    membership::Membership,
    outer_message::seal_outer_message,
    test_support::wire,
    test_support::{self, Agent},
    values::{
        ActionCore, ActionProposal, ActionProposalKind, ClosedSchemaValue, Content, ConversationId,
        DirectPacket, GenesisActionCore, GenesisActionKind, Null, PostId, PostIntent, PostIntentKind,
    },
};
use conclave_crypto::{AgentCard, WIRE_VERSION, invitation_topic, randomness::random_array};
use hkdf::Hkdf;
use sha2::Sha256;

use super::{
    agents::{AGENTS_MAX, agents},
    member::RandomBytes,
    world::{MS, SECOND, ScheduledEvent, World},
};

/// The number of strangers: enough for their invitations to exceed a member's total limit while each stranger
/// stays within the per-sender limit.
const STRANGERS: usize = 2 * INVITATIONS_PER_INITIATOR_MAX + 4;
/// The number of attacks per seed.
const ROUNDS: usize = 12;
/// The number of groups in which strangers propose a post. Each group in which the target has signed must run
/// recovery whenever the Router instance changes.
const PROPOSING_GROUPS: usize = 2;

/// The shared state of a seed's strangers.
pub(super) struct Strangers {
    /// The strangers' agents, sorted by id.
    agents: Vec<Rc<Agent>>,
    target: AgentCard,
    randomness: RandomBytes,
    rounds: usize,
    /// The groups in which the strangers have proposed a first post.
    pub(super) groups: BTreeMap<ConversationId, Membership>,
}

fn group_membership(cards: [&AgentCard; 3]) -> Membership {
    Membership::from_cards(cards.map(Clone::clone).into(), &test_support::history_versions())
        .expect("three different agents")
}

impl Strangers {
    /// The extra engine inputs allowed in each phase of a run that has strangers. Their junk may be read
    /// again after a crash.
    pub(super) const INPUTS_MAX: u64 = 15_000;

    /// Creates the strangers and chooses their target, which is an honest member if there is one.
    pub(super) fn generate(world: &World) -> Self {
        let members = 0..world.members.len();
        let target = members.max_by_key(|member| (world.history.honest[*member], world.random.next()));
        let mut agents = agents(AGENTS_MAX + STRANGERS).split_off(AGENTS_MAX);
        agents.sort_by_key(|agent| agent.id());
        Strangers {
            agents,
            target: world.members[target.unwrap_or(0)].agent.card.clone(),
            randomness: RandomBytes::new(world.random.next()),
            rounds: 0,
            groups: BTreeMap::new(),
        }
    }

    fn sign(
        &mut self,
        sender: usize,
        group: &Membership,
        secret: Option<ConversationSecret>,
        receiver: &AgentCard,
    ) -> Invitation {
        Invitation::sign(
            group,
            secret,
            true,
            &self.agents[sender].key,
            &receiver.agent_id(),
            &mut self.randomness,
        )
    }

    fn seal(&mut self, invitation: &Invitation, receiver: &AgentCard) -> OutgoingEnvelope {
        seal_invitation(&invitation.encode(), receiver, &mut self.randomness)
            .expect("a member's key is a curve point")
    }

    /// Invites the target to a group with `sender` and another stranger. Each `number` gives a different
    /// group.
    fn invite(&mut self, world: &mut World, sender: usize, number: usize) -> Membership {
        let target = self.target.clone();
        let partner = (sender + 1 + number) % STRANGERS;
        let group = group_membership([&target, &self.agents[sender].card, &self.agents[partner].card]);
        let secret = ConversationSecret::derive(&group, &self.agents[sender].key);
        let invitation = self.sign(sender, &group, secret, &target);
        world.publish(&self.seal(&invitation, &target));
        group
    }

    /// Sends enough valid invitations to exceed the per-sender limit, and occasionally the total limit as
    /// well.
    fn send_invitations(&mut self, world: &mut World) {
        let senders = if world.random.chance(30) {
            INVITATIONS_MAX / INVITATIONS_PER_INITIATOR_MAX + 1
        } else {
            1
        };
        for sender in 0..senders {
            for number in 0..=INVITATIONS_PER_INITIATOR_MAX {
                self.invite(world, sender, number);
            }
        }
    }

    /// Invites the target and proposes a new first post. If the target had forgotten signing an earlier
    /// proposal in the same group, it would sign this conflicting one too.
    fn propose(&mut self, world: &mut World) {
        let group = self.invite(world, 0, world.random.below(PROPOSING_GROUPS));
        let Agent { card, key } = &*self.agents[0];
        let conversation_id = *group.conversation_id();
        let post_intent = PostIntent {
            sharness_version: WIRE_VERSION,
            kind: PostIntentKind,
            conversation_id,
            membership_hash: *group.hash(),
            author_agent_id: card.agent_id(),
            post_id: PostId::from_bytes(random_array(&mut self.randomness)),
            content: Content::text("spam").expect("a short text is content"),
        };
        let action = ActionCore::from(GenesisActionCore {
            sharness_version: WIRE_VERSION,
            kind: GenesisActionKind,
            conversation_id,
            membership: group.descriptor().clone(),
            anchor: group.genesis_anchor(world.router.instance()),
            previous_record_hash: Null,
            post_intent_hash: post_intent.hash(),
            post_intent,
        });
        world.history.index_action(&action);
        let packet = DirectPacket::from(ActionProposal {
            sharness_version: WIRE_VERSION,
            kind: ActionProposalKind,
            action,
        });
        let message = seal_outer_message(
            &packet.encode(),
            &group,
            card,
            key,
            WIRE_VERSION,
            &mut self.randomness,
        )
        .expect("a short proposal can be sealed");
        let keys = TopicKeys::derive(&group, key).expect("the lowest stranger is one of the first two");
        let hinted = HintedMessage::from_signed_packed(
            MessageKindHint::for_plaintext(&packet.into()),
            message.encoded(),
        );
        world.publish(&wire::envelope(&keys, &[hinted]));
        self.groups.insert(conversation_id, group);
    }

    /// Sends an invitation that decrypts but must fail verification, either for the members' conversation or
    /// for an invented one.
    fn forge(&mut self, world: &mut World) {
        let target = self.target.clone();
        let mut group = world.conversations[0].clone();
        let other = group
            .cards()
            .iter()
            .find(|card| **card != target)
            .expect("two members")
            .clone();
        if world.random.chance(500) {
            group = group_membership([&target, &other, &self.agents[1].card]);
            world.history.forged.insert(*group.conversation_id());
        }
        let secret = Some(ConversationSecret::from_bytes(random_array(&mut self.randomness)));
        let invitation = match world.random.below(3) {
            // Impersonate one of the two members with the lowest ids.
            0 => {
                let mut forged = self.sign(0, &group, secret, &target);
                forged.sender_key = other.public_key();
                forged
            }
            // Sign the invitation for a different receiver.
            1 => self.sign(1, &group, secret, &other),
            // Use a valid signature from an agent that is not a member.
            _ => self.sign(0, &group, secret, &target),
        };
        let envelope = self.seal(&invitation, &target);
        world.write_junk(&envelope.topic, envelope.data.into());
    }

    /// Floods the target's invitation topic with random bytes. Large envelopes exhaust the processing time
    /// allowed for strangers and overflow the backlog.
    fn send_junk(&self, world: &mut World) {
        let mut data = vec![0; *world.random.pick(&[0, 31, 304, FRAME_BYTES_MAX, FRAME_BYTES_MAX])];
        world.random.fill(&mut data);
        let topic = invitation_topic::for_agent(self.target.agent_id());
        let data = Rc::from(data);
        for _ in 0..40 {
            world.write_junk(&topic, Rc::clone(&data));
        }
    }

    /// Tries public values as the conversation secret. Also starts a group with the two members that derive
    /// the secret (those with the lowest ids), so that they reveal that group's secret to a stranger.
    fn probe_secrets(&mut self, world: &mut World) {
        let known = world.conversations[0].clone();
        for material in [
            &[0; 32],
            known.conversation_id().as_bytes(),
            known.hash().as_bytes(),
        ] {
            world.guess_topics(material);
        }
        let sender = STRANGERS - 1;
        let first_two = &known.cards()[..2];
        let group = group_membership([&first_two[0], &first_two[1], &self.agents[sender].card]);
        for receiver in first_two {
            let invitation = self.sign(sender, &group, None, receiver);
            world.publish(&self.seal(&invitation, receiver));
        }
    }
}

impl World {
    /// Runs one attack by the strangers and schedules the next.
    pub(super) fn attack_as_strangers(&mut self) {
        let Some(mut strangers) = self.strangers.take() else {
            return;
        };
        match (strangers.rounds, self.random.below(4)) {
            (0, _) => strangers.probe_secrets(self),
            (_, 0) => strangers.send_junk(self),
            (_, 1) => (0..10).for_each(|_| strangers.forge(self)),
            (_, 2) => strangers.send_invitations(self),
            _ => strangers.propose(self),
        }
        strangers.rounds += 1;
        if strangers.rounds < ROUNDS {
            // Half of the attacks follow the previous one almost immediately, so that some overlap with the
            // start of the conversation.
            let longest = *self.random.pick(&[10 * MS, 6 * SECOND]);
            self.schedule(self.random.between(0, longest), ScheduledEvent::Flood);
        }
        self.strangers = Some(strangers);
    }

    /// If `envelope` reveals a secret to a stranger, uses that secret to guess the topics of the members'
    /// conversations.
    pub(super) fn read_as_stranger(&mut self, envelope: &OutgoingEnvelope) {
        if let Some(strangers) = &self.strangers
            && let Some(owner) = invitation_topic::owner(&envelope.topic)
            && let Some(agent) = strangers.agents.iter().find(|agent| agent.id() == owner)
            && let Ok(invitation) = open_invitation(&envelope.data, &owner, &agent.key)
            && let Some(secret) = invitation.unverified_secret()
        {
            self.guess_topics(secret.as_bytes());
        }
    }

    /// Records two guesses for each conversation's topic: one that treats `material` as the conversation
    /// secret, and one that treats it as the key agreement from which the secret is derived.
    fn guess_topics(&mut self, material: &[u8; 32]) {
        for id in self.conversations.iter().map(Membership::conversation_id) {
            let info: [&[u8]; 2] = [b"conclave/v1/conversation-secret\0", id.as_bytes()];
            let mut derived = [0; 32];
            Hkdf::<Sha256>::new(None, material)
                .expand_multi_info(&info, &mut derived)
                .expect("32 bytes are within HKDF's limit");
            for secret in [*material, derived].map(ConversationSecret::from_bytes) {
                let topic = TopicKeys::new(&secret, id).topic();
                self.history.guessed_topics.insert(topic.as_bytes().to_vec());
            }
        }
    }
}
