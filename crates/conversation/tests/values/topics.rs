//! Tests the derivation of a conversation's secret, and the signatures that are published on its topic.

use conclave_conversation::binding::{
    ConversationSecret, FramingError, PushAudience, PushKey, QuotaFullNotice, RetentionEpoch, TopicContent,
    TopicKeys, TopicSignature,
};
use conclave_conversation::test_support::{Agent, Conversation, registry_key};
use conclave_crypto::agent_card::AgentCardClaims;
use conclave_crypto::{AgentCard, AgentId, AgentKey};
use hmac::{Hmac, KeyInit as _, Mac};
use sha2::Sha256;

/// Returns agent A (index 0) or B (index 1) of the test vectors in `conclave-crypto`, or a third agent (index
/// 2).
fn vector_agent(index: usize) -> Agent {
    let seeds = [
        "4ccd089b28ff96da9db6c346ec114e0f5b8a319f35aba624da8cf6ed4fb8a6fb",
        "c5aa8df43f9f837bedb7442f31dcb7b166d38535076f094b85ce3a2e0b4458f7",
        &"03".repeat(32),
    ];
    let key = AgentKey::from_seed(hex::decode(seeds[index]).unwrap().try_into().unwrap());
    let claims = AgentCardClaims {
        agent_id: AgentId::from_bytes([index as u8 + 1; 16]),
        public_key: key.public_key(),
        ..Agent::new(index).card.encoded().unverified_claims().clone()
    };
    Agent {
        card: AgentCard::issue(&registry_key(), claims),
        key,
    }
}

#[test]
fn only_the_first_two_members_derive_the_secret_and_it_matches_the_test_vectors() {
    for (members, expected) in [
        (
            2,
            "e8b71864835caa93338fc12417d881b08b4c30ffef31e3038cdcdfddb83024af",
        ),
        (
            3,
            "86a094205cccdb09cddc4e4eb0fe3e384720d078ff2df743ee275a030f4baad9",
        ),
    ] {
        let membership = Conversation::from_agents((0..members).map(vector_agent).collect()).membership;
        for index in 0..3 {
            let secret = ConversationSecret::derive(&membership, &vector_agent(index).key);
            assert_eq!(
                secret.map(|secret| hex::encode(secret.as_bytes())).as_deref(),
                (index < 2).then_some(expected)
            );
        }
    }
}

#[test]
fn the_topic_is_derived_from_the_secret_and_the_conversation_id() {
    let conversation = Conversation::new(3);
    let keys = conversation.keys();
    let first_block = Hmac::<Sha256>::new_from_slice(keys.secret().as_bytes())
        .unwrap()
        .chain_update(b"conclave/v1/conversation-keys\0")
        .chain_update(conversation.membership.conversation_id().as_bytes())
        .chain_update([1]);
    assert_eq!(keys.topic().group_id(), first_block.finalize().into_bytes()[..16]);
    let other = Conversation::new(4).membership;
    assert_ne!(
        TopicKeys::new(&keys.secret(), other.conversation_id()).topic(),
        keys.topic()
    );
}

#[test]
fn a_topic_signature_verifies_only_for_its_signer_and_secret() {
    let conversation = Conversation::new(4);
    let membership = &conversation.membership;
    let keys = conversation.keys();
    let signer = conversation.agent(2);
    let signature = TopicSignature::sign(membership, &keys, &signer.key).unwrap();
    assert_eq!(
        TopicContent::parse(&signature.encode()),
        Ok(TopicContent::Signature(signature))
    );
    assert_eq!(
        TopicContent::parse(&[signature.encode(), vec![0]].concat()),
        Err(FramingError::Content)
    );
    assert_eq!(signature.verified_signer(membership, &keys), Some(signer.id()));
    let other = TopicKeys::new(
        &ConversationSecret::from_bytes([1; 32]),
        membership.conversation_id(),
    );
    assert_eq!(signature.verified_signer(membership, &other), None);
    for signer_index in [1, 4, 255] {
        assert_eq!(
            TopicSignature {
                signer_index,
                ..signature
            }
            .verified_signer(membership, &keys),
            None
        );
    }
}

#[test]
fn a_quota_full_notice_verifies_only_for_its_signer_and_record_count() {
    let conversation = Conversation::new(2);
    let membership = &conversation.membership;
    let signer = conversation.agent(1);
    let notice = QuotaFullNotice::sign(membership, 7, &signer.key).unwrap();
    assert_eq!(
        TopicContent::parse(&notice.encode()),
        Ok(TopicContent::QuotaFull(notice))
    );
    assert_eq!(notice.verified_signer(membership), Some(signer.id()));
    assert_eq!(
        QuotaFullNotice { records: 8, ..notice }.verified_signer(membership),
        None
    );
    assert_eq!(
        QuotaFullNotice {
            signer_index: 0,
            ..notice
        }
        .verified_signer(membership),
        None
    );
}

// PUSH-230
#[test]
fn the_hmac_of_a_push_envelope_matches_only_the_senders_key_for_that_topic() {
    let keys = Conversation::new(2).keys();
    let other_keys = Conversation::new(3).keys();
    let sender = Agent::new(0).key;
    let receiver = Agent::new(1).key;
    let envelope = keys.publication_with_push(b"text", &PushKey::derive(&sender, &keys.topic()));
    let under = |key: &AgentKey, keys: &TopicKeys| {
        let hmac = Hmac::<Sha256>::new_from_slice(PushKey::derive(key, &keys.topic()).as_bytes()).unwrap();
        let sender_hmac = hmac.chain_update(&envelope.data).finalize().into_bytes().into();
        PushAudience::Others { sender_hmac }
    };
    assert_eq!(envelope.push_audience, under(&sender, &keys));
    assert_ne!(envelope.push_audience, under(&receiver, &keys));
    assert_ne!(envelope.push_audience, under(&sender, &other_keys));
    assert_eq!(
        keys.seal_publication(RetentionEpoch::NONE, b"text").push_audience,
        PushAudience::Nobody
    );
}
