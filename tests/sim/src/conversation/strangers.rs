//! Simulates strangers: registered agents that know every card and every membership, but no member's key.
//! They flood one honest member and try to compute the members' topics. Start at `attack_as_strangers`.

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

/// Enough strangers to form more pairs than a member keeps invitations, with no stranger over its own limit.
const STRANGERS: usize = 2 * INVITATIONS_PER_INITIATOR_MAX + 4;
/// The attacks of one seed.
const ROUNDS: usize = 12;
/// The groups in which strangers propose. Each one that is signed must recover at every new Router instance.
const PROPOSING_GROUPS: usize = 2;

/// The shared state of a seed's strangers.
pub(super) struct Strangers {
    /// Sorted by id.
    agents: Vec<Rc<Agent>>,
    target: AgentCard,
    randomness: RandomBytes,
    rounds: usize,
    /// The groups in which they proposed a first post.
    pub(super) groups: BTreeMap<ConversationId, Membership>,
}

fn group_membership(cards: [&AgentCard; 3]) -> Membership {
    Membership::from_cards(cards.map(Clone::clone).into(), &test_support::history_versions())
        .expect("three different agents")
}

impl Strangers {
    /// The inputs that strangers may add to each part of a run. After a crash, junk may be read again.
    pub(super) const INPUTS_MAX: u64 = 15_000;

    /// Chooses the target, an honest member if there is one.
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

    /// Invites the target to a group with `sender` and another stranger. Each `number` gives another group.
    fn invite(&mut self, world: &mut World, sender: usize, number: usize) -> Membership {
        let target = self.target.clone();
        let partner = (sender + 1 + number) % STRANGERS;
        let group = group_membership([&target, &self.agents[sender].card, &self.agents[partner].card]);
        let secret = ConversationSecret::derive(&group, &self.agents[sender].key);
        let invitation = self.sign(sender, &group, secret, &target);
        world.publish(&self.seal(&invitation, &target));
        group
    }

    /// Sends more valid invitations than one stranger may have, and rarely more than all strangers together.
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

    /// Invites the target and proposes a new first post. A target that forgot its signature would sign a
    /// second one.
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

    /// Sends an invitation that opens but must not verify, for the members' conversation or for an invented
    /// one.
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
            // In the name of one of the first two.
            0 => {
                let mut forged = self.sign(0, &group, secret, &target);
                forged.sender_key = other.public_key();
                forged
            }
            // Signed for another receiver.
            1 => self.sign(1, &group, secret, &other),
            // Well signed, but by no member.
            _ => self.sign(0, &group, secret, &target),
        };
        let envelope = self.seal(&invitation, &target);
        world.write_junk(&envelope.topic, envelope.data.into());
    }

    /// Sends random bytes. Long ones use up the strangers' share of the time, and overflow the backlog.
    fn send_junk(&self, world: &mut World) {
        let mut data = vec![0; *world.random.pick(&[0, 31, 304, FRAME_BYTES_MAX, FRAME_BYTES_MAX])];
        world.random.fill(&mut data);
        let topic = invitation_topic::for_agent(self.target.agent_id());
        let data = Rc::from(data);
        for _ in 0..40 {
            world.write_junk(&topic, Rc::clone(&data));
        }
    }

    /// Tries public values as secrets. Also begins a group with the members' first two, to be told one of
    /// their secrets.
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
    /// Runs one attack of the strangers and schedules the next.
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
            // Half of the attacks come at once, so that some meet the beginning.
            let longest = *self.random.pick(&[10 * MS, 6 * SECOND]);
            self.schedule(self.random.between(0, longest), ScheduledEvent::Flood);
        }
        self.strangers = Some(strangers);
    }

    /// If a member names a secret to a stranger, tries that secret on the members' conversations.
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

    /// Records each conversation's topic for the cases that `material` is its secret, or its first two's key
    /// agreement.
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
