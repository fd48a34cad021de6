use conclave_conversation::membership::{Membership, MembershipError};
use conclave_conversation::test_support::{
    Agent, Conversation, SECOND_VERSION, history_versions, registry, router_instance,
};
use conclave_conversation::values::{
    CertifiedRecord, ClosedSchemaValue, ConversationId, MembershipDescriptor,
};
use conclave_conversation::verification::VerifiedCertifiedRecord;
use conclave_crypto::agent_card::{AgentCard, AgentCardClaims};
use conclave_crypto::key::AgentKey;
use conclave_crypto::wire_version::WIRE_VERSION;

fn verify(descriptor: MembershipDescriptor) -> Result<Membership, MembershipError> {
    Membership::verify(descriptor, &registry(), &history_versions())
}

fn descriptor(members: usize) -> MembershipDescriptor {
    Conversation::new(members).membership.descriptor().clone()
}

// CONV-A08
#[test]
fn a_membership_does_not_depend_on_the_order_of_its_cards() {
    let expected = Conversation::new(5).membership;
    for rotation in 0..5 {
        let mut cards: Vec<_> = (0..5).map(|number| Agent::new(number).card).collect();
        cards.rotate_left(rotation);
        let membership = Membership::from_cards(cards, &history_versions()).unwrap();
        assert_eq!(membership, expected);
    }
    let decoded =
        Membership::decode(&expected.descriptor().encode(), &registry(), &history_versions()).unwrap();
    assert_eq!(decoded, expected);
}

// CONV-A09
#[test]
fn members_and_votes_are_sorted_by_agent_id_bytes_rather_than_text() {
    let conversation = Conversation::new(10);
    let ids = conversation.membership.agent_ids();
    let texts: Vec<String> = ids.iter().map(ToString::to_string).collect();
    assert!(
        ids.is_sorted() && !texts.is_sorted(),
        "the example tells the two orders apart"
    );

    let certified = conversation.certified_genesis(3, "hello");
    let stored = certified.to_value().encode();
    let signers: Vec<_> = certified.votes().iter().map(|vote| *vote.signer()).collect();
    assert_eq!(signers, ids);
    let read = CertifiedRecord::decode_with_versions(&history_versions(), &stored).unwrap();
    let again =
        VerifiedCertifiedRecord::verify(read, &conversation.membership, &mut Default::default()).unwrap();
    assert_eq!(again, certified);
}

// CONV-A10
#[test]
fn a_membership_descriptor_with_a_duplicate_agent_is_rejected() {
    let mut wrong = descriptor(3);
    wrong.members[1] = wrong.members[0].clone();
    assert_eq!(verify(wrong), Err(MembershipError::Order { index: 1 }));
}

// CONV-A10
#[test]
fn a_membership_descriptor_with_a_duplicate_name_is_rejected() {
    let mut agents = vec![Agent::new(0), Agent::named(1, "agent-0", WIRE_VERSION)];
    agents.sort_by_key(Agent::id);
    let cards: Vec<AgentCard> = agents.into_iter().map(|agent| agent.card).collect();
    let repeated = Err(MembershipError::RepeatedName("agent-0".parse().unwrap()));
    assert_eq!(
        Membership::from_cards(cards.clone(), &history_versions()),
        repeated
    );
    let mut wrong = descriptor(2);
    wrong.members = cards.iter().map(|card| card.encoded().clone()).collect();
    assert_eq!(verify(wrong), repeated);
}

// CONV-A10
#[test]
fn a_membership_descriptor_with_unsorted_members_is_rejected() {
    let mut wrong = descriptor(3);
    wrong.members.swap(1, 2);
    assert_eq!(verify(wrong), Err(MembershipError::Order { index: 2 }));
}

// CONV-A10
#[test]
fn a_membership_descriptor_with_a_card_from_another_registry_is_rejected() {
    let conversation = Conversation::new(3);
    let card = &conversation.agent(1).card;
    let claims = AgentCardClaims {
        agent_id: card.agent_id(),
        principal_id: card.principal_id(),
        agent_name: card.agent_name().clone(),
        public_key: card.public_key(),
        issued_at: card.issued_at(),
        version: card.version(),
    };
    let mut wrong = conversation.membership.descriptor().clone();
    wrong.members[1] = AgentCard::issue(&AgentKey::from_seed([9; 32]), claims)
        .encoded()
        .clone();
    assert_eq!(verify(wrong), Err(MembershipError::Card { index: 1 }));
}

// CONV-A10
#[test]
fn a_membership_descriptor_with_the_wrong_conversation_id_is_rejected() {
    let mut wrong = descriptor(3);
    wrong.conversation_id = ConversationId::from_bytes([1; 32]);
    assert_eq!(verify(wrong), Err(MembershipError::ForeignConversation));
}

#[test]
fn a_membership_descriptor_is_rejected_if_its_version_differs_from_its_first_card() {
    let mut wrong = descriptor(3);
    wrong.sharness_version = SECOND_VERSION;
    assert_eq!(verify(wrong), Err(MembershipError::ForeignVersion));
}

#[test]
fn from_cards_rejects_fewer_than_2_or_more_than_32_cards() {
    for members in [0, 1, 33] {
        let cards = (0..members).map(|number| Agent::new(number).card).collect();
        assert_eq!(
            Membership::from_cards(cards, &history_versions()),
            Err(MembershipError::Size(members))
        );
    }
}

// CONV-A11
#[test]
fn members_on_adjacent_wire_versions_derive_the_same_genesis_anchor() {
    for first_is_older in [true, false] {
        let versions = if first_is_older {
            [WIRE_VERSION, SECOND_VERSION]
        } else {
            [SECOND_VERSION, WIRE_VERSION]
        };
        let order: Vec<usize> = Conversation::new(4)
            .agents
            .iter()
            .map(|agent| {
                (0..4)
                    .find(|number| Agent::new(*number).id() == agent.id())
                    .unwrap()
            })
            .collect();
        let agents = order
            .iter()
            .enumerate()
            .map(|(place, number)| Agent::with_version(*number, versions[place % 2]))
            .collect();
        let conversation = Conversation::from_agents(agents);
        let membership = &conversation.membership;
        assert_eq!(
            membership.descriptor().sharness_version,
            versions[0],
            "the first card's version"
        );

        // Two members send a first post concurrently, each in the wire version that its own release writes.
        let actions: Vec<_> = versions
            .into_iter()
            .enumerate()
            .map(|(author, version)| {
                let mut intent = conversation.intent(author, "first");
                intent.sharness_version = version;
                conversation.genesis(intent)
            })
            .collect();
        assert_ne!(actions[0].hash(), actions[1].hash());
        assert_eq!(actions[0].anchor_hash(), actions[1].anchor_hash());
        let anchor = membership.genesis_anchor(router_instance(0));
        assert_eq!(anchor.sharness_version, versions[0]);
        assert_eq!(anchor.hash(), *actions[0].anchor_hash());
    }
}

#[test]
fn decoding_a_membership_descriptor_rejects_a_wire_version_that_is_not_accepted() {
    let conversation = Conversation::from_agents(
        (0..2)
            .map(|number| Agent::with_version(number, SECOND_VERSION))
            .collect(),
    );
    let bytes = conversation.membership.descriptor().encode();
    assert!(MembershipDescriptor::decode_with_versions(&history_versions(), &bytes).is_ok());
    assert!(MembershipDescriptor::decode(&bytes).is_err());
}
