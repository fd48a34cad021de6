//! Helpers that let agents without an engine write to member 0. Agents are identified by number, and the
//! first in each list is the sender.

use conclave_conversation::binding::{Invitation, OutgoingEnvelope, seal_invitation};
use conclave_conversation::membership::Membership;
use conclave_conversation::outer_message::seal_outer_message;
use conclave_conversation::test_support::{Agent, Conversation, wire};
use conclave_conversation::verification::VerifiedRecordCore;
use conclave_crypto::randomness::SeededRandomness;
use conclave_crypto::{AgentKey, WIRE_VERSION, invitation_topic};

use super::builders::proposal;
use super::world::World;

/// Returns the conversation between member 0 and the agents with these numbers.
pub(crate) fn conversation_with(world: &World, agents: &[usize]) -> Conversation {
    Conversation::from_agents(
        agents
            .iter()
            .copied()
            .map(Agent::new)
            .chain([owner(world)])
            .collect(),
    )
}

fn owner(world: &World) -> Agent {
    let Agent { key, card } = &world.members[0].agent;
    Agent {
        key: key.clone(),
        card: card.clone(),
    }
}

/// Sends member 0 an invitation from `agents[0]` to a conversation with all of `agents`, and delivers every
/// pending envelope to member 0.
pub(crate) fn invite(world: &mut World, agents: &[usize]) -> Membership {
    invite_into(world, conversation_with(world, agents), Agent::new(agents[0]).key)
}

/// Invites member 0 to its direct conversation with `sender`.
pub(crate) fn invite_as(world: &mut World, sender: Agent) -> Membership {
    let key = sender.key.clone();
    invite_into(world, Conversation::from_agents(vec![sender, owner(world)]), key)
}

pub(crate) fn invite_into(world: &mut World, conversation: Conversation, key: AgentKey) -> Membership {
    let card = &world.members[0].agent.card;
    let mut randomness = SeededRandomness::new(1_000 + world.router.log.len() as u64);
    let secret = conversation.keys().secret();
    let invitation = Invitation::sign(
        &conversation.membership,
        Some(secret),
        true,
        &key,
        &card.agent_id(),
        &mut randomness,
    );
    world.router.append(
        seal_invitation(&invitation.encode(), card, &mut randomness).unwrap(),
        None,
    );
    while world.deliver_one(0) {}
    conversation.membership
}

/// Starts a conversation as `agents[0]` by proposing a GENESIS and inviting member 0.
pub(crate) fn start_conversation(world: &mut World, agents: &[usize]) -> Membership {
    start_conversation_with(world, agents, "buy")
}

/// Starts a conversation like [`start_conversation`], with `text` as the first post.
pub(crate) fn start_conversation_with(world: &mut World, agents: &[usize], text: &str) -> Membership {
    let conversation = conversation_with(world, agents);
    let author = Agent::new(agents[0]);
    let index = conversation
        .agents
        .iter()
        .position(|agent| agent.id() == author.id())
        .unwrap();
    let genesis = VerifiedRecordCore::from_action(conversation.genesis(conversation.intent(index, text)));
    let plaintext = proposal(&genesis.core().to_action());
    let mut randomness = SeededRandomness::new(999);
    let message = seal_outer_message(
        &plaintext,
        &conversation.membership,
        &author.card,
        &author.key,
        WIRE_VERSION,
        &mut randomness,
    );
    let hinted = wire::hinted_message(message.unwrap().encoded(), &conversation.membership, &author);
    world
        .router
        .append(wire::envelope(&conversation.keys(), &[hinted]), None);
    invite(world, agents)
}

/// Returns an envelope with `bytes` bytes of junk for member 0's invitation topic.
pub(crate) fn junk_invitation(world: &World, bytes: usize) -> OutgoingEnvelope {
    OutgoingEnvelope::new(
        invitation_topic::for_agent(world.members[0].id()).to_vec(),
        vec![9; bytes],
    )
}
