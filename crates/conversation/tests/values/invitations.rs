use conclave_conversation::binding::{
    ForgedSenderCache, INVITATION_BYTES_MAX, Invitation, InvitationError, open_invitation, seal_invitation,
};
use conclave_conversation::membership::MembershipError;
use conclave_conversation::test_support::{Agent, Conversation, history_versions, registry};
use conclave_conversation::values::{ConversationId, MEMBERS_MAX};
use conclave_crypto::agent_name::AGENT_NAME_LENGTH_MAX;
use conclave_crypto::randomness::SeededRandomness;
use conclave_crypto::{AgentCard, EncodedAgentCard, WIRE_VERSION, canonical_json, invitation_topic};

fn invite(conversation: &Conversation, sender: &Agent, receiver: &Agent, seed: u64) -> Invitation {
    let secret = conversation.keys().secret();
    let mut randomness = SeededRandomness::new(seed);
    Invitation::sign(
        &conversation.membership,
        Some(secret),
        true,
        &sender.key,
        &receiver.id(),
        &mut randomness,
    )
}

#[test]
fn an_invitation_to_the_largest_group_can_be_opened_only_by_its_receiver() {
    let longest = |number| {
        Agent::named(
            number,
            &format!("{number:a>AGENT_NAME_LENGTH_MAX$}"),
            WIRE_VERSION,
        )
    };
    let conversation = Conversation::from_agents((0..MEMBERS_MAX).map(longest).collect());
    let sender = conversation.agent(1);
    let receiver = conversation.agent(31);
    let invitation = invite(&conversation, sender, receiver, 1);
    let sealed = seal_invitation(
        &invitation.encode(),
        &receiver.card,
        &mut SeededRandomness::new(2),
    )
    .unwrap();
    assert_eq!(sealed.topic, invitation_topic::for_agent(receiver.id()));
    assert!(
        !sealed
            .data
            .windows(32)
            .any(|bytes| bytes == sender.key.public_key().as_bytes())
    );
    assert_eq!(
        open_invitation(&sealed.data, &receiver.id(), &receiver.key),
        Ok(invitation.clone())
    );
    assert_eq!(
        invitation.verify(
            &receiver.card,
            &registry(),
            &history_versions(),
            &mut ForgedSenderCache::default()
        ),
        Ok((conversation.membership.clone(), sender.id()))
    );
    for (topic, key) in [(receiver.id(), &sender.key), (sender.id(), &receiver.key)] {
        assert_eq!(
            open_invitation(&sealed.data, &topic, key),
            Err(InvitationError::Sealed)
        );
    }
    let long = vec![9; INVITATION_BYTES_MAX + 1];
    assert_eq!(
        open_invitation(&long, &receiver.id(), &receiver.key),
        Err(InvitationError::TooLong(long.len()))
    );
}

#[test]
fn an_invitation_signature_covers_the_receiver_and_every_field() {
    let conversation = Conversation::new(3);
    let sender = conversation.agent(0);
    let receiver = conversation.agent(1);
    let invitation = invite(&conversation, sender, receiver, 1);
    assert_eq!(
        invitation.verify_signature(&conversation.agent(2).id()),
        Err(InvitationError::WrongSignature)
    );
    let content = invitation.encode();
    assert_ne!(content, invite(&conversation, sender, receiver, 2).encode());
    let fixed = content.len() - invitation.cards.len();
    for place in 0..fixed + 8 {
        let mut changed = content.clone();
        changed[place] ^= 1;
        assert!(
            Invitation::parse(&changed)
                .and_then(|read| read.verify_signature(&receiver.id()))
                .is_err()
        );
        assert_eq!(Invitation::parse(&content[..place]).is_ok(), place >= fixed);
    }
}

#[test]
fn an_invitation_is_rejected_unless_sender_and_receiver_are_distinct_members() {
    let conversation = Conversation::new(3);
    let member = conversation.agent(0);
    let stranger = &Agent::new(9);
    for (sender, receiver) in [(member, stranger), (stranger, member), (member, member)] {
        let verified = invite(&conversation, sender, receiver, 1).verify(
            &receiver.card,
            &registry(),
            &history_versions(),
            &mut ForgedSenderCache::default(),
        );
        assert_eq!(verified, Err(InvitationError::NotAMember));
    }
}

#[test]
fn a_signed_invitation_is_rejected_if_its_cards_are_not_a_valid_membership() {
    let conversation = Conversation::new(3);
    let sender = conversation.agent(0);
    let receiver = conversation.agent(1);
    let proper = invite(&conversation, sender, receiver, 1);
    let rejection = |change: &dyn Fn(&mut Invitation)| {
        let mut invitation = proper.clone();
        change(&mut invitation);
        invitation.signature = sender.key.sign(&invitation.signed_bytes(&receiver.id()));
        invitation
            .verify(
                &receiver.card,
                &registry(),
                &history_versions(),
                &mut ForgedSenderCache::default(),
            )
            .unwrap_err()
    };
    let with_cards = |change: &dyn Fn(&mut Vec<EncodedAgentCard>)| {
        let mut cards = conversation.membership.descriptor().members.clone();
        change(&mut cards);
        rejection(&|invitation| invitation.cards = canonical_json::encode(&cards))
    };
    assert_eq!(
        with_cards(&|cards| cards.reverse()),
        MembershipError::Order { index: 0 }.into()
    );
    for index in [0, 2] {
        let forged = with_cards(&|cards| {
            cards[index] = AgentCard::issue(&sender.key, cards[index].unverified_claims().clone())
                .encoded()
                .clone();
        });
        assert_eq!(forged, MembershipError::Card { index }.into());
    }
    let conversation_id = ConversationId::from_bytes([1; 32]);
    assert_eq!(
        rejection(&|invitation| invitation.conversation_id = conversation_id),
        MembershipError::ForeignConversation.into()
    );
    assert!(matches!(
        rejection(&|invitation| invitation.cards = b"{}".to_vec()),
        InvitationError::Cards(_)
    ));
}

#[test]
fn a_forged_invitation_neither_blocks_the_real_sender_nor_bypasses_card_verification() {
    let conversation = Conversation::new(2);
    let sender = conversation.agent(0);
    let receiver = conversation.agent(1);
    let proper = invite(&conversation, sender, receiver, 1);
    let mut forged = proper.clone();
    forged.salt[0] ^= 1;
    let local = &receiver.card;
    let misused = &mut ForgedSenderCache::default();
    assert_eq!(
        forged.verify(local, &registry(), &history_versions(), misused),
        Err(InvitationError::WrongSignature)
    );
    assert!(
        proper
            .verify(local, &registry(), &history_versions(), misused)
            .is_ok()
    );
    let other_registry = sender.key.public_key();
    assert_eq!(
        proper.verify(local, &other_registry, &history_versions(), misused),
        Err(MembershipError::Card { index: 0 }.into())
    );
}
