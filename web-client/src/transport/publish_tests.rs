use conclave_proto::xmtp::backend::v1::{Cursor, MessageHash, Topic};

use super::*;

fn instance(byte: u8) -> RouterInstanceId {
    RouterInstanceId::from_bytes([byte; 16])
}

fn envelope(data: &'static [u8]) -> ClientEnvelope {
    ClientEnvelope {
        payload: Some(Payload::GroupMessage(GroupMessage {
            data: data.into(),
            ..GroupMessage::default()
        })),
    }
}

fn receipt(topic: &[u8], hash: &[u8]) -> EnvelopeMeta {
    EnvelopeMeta {
        cursor: Some(Cursor { sequence_id: 4 }),
        topic: Some(Topic {
            topic: topic.to_vec().into(),
        }),
        message_hash: Some(MessageHash {
            hash: Some(message_hash::Hash::Sha256(hash.to_vec().into())),
        }),
        ..EnvelopeMeta::default()
    }
}

#[test]
fn classify_receipt_returns_ours_only_when_both_topic_and_hash_match() {
    let topic = [0; 17];
    let envelope = envelope(b"data");
    let hash = Sha256::digest(envelope.encode_to_vec());
    assert_eq!(
        classify_receipt(&receipt(&topic, &hash), &topic, &envelope),
        ReceiptMatch::Ours
    );
    assert_eq!(
        classify_receipt(&receipt(&topic, &[0; 32]), &topic, &envelope),
        ReceiptMatch::Stored { at: 4 }
    );
    assert_eq!(
        classify_receipt(&receipt(&[1; 33], &hash), &topic, &envelope),
        ReceiptMatch::Foreign
    );
    assert_eq!(
        classify_receipt(&EnvelopeMeta::default(), &topic, &envelope),
        ReceiptMatch::Foreign
    );
}

#[test]
fn a_failed_precondition_from_a_different_router_instance_is_reported_as_a_restart() {
    let rejected = |router_instance| CallError {
        message: String::new(),
        kind: ErrorKind::FailedPrecondition,
        router_instance,
    };
    assert_eq!(
        failure_outcome(&rejected(Some(instance(2))), &instance(1)),
        SendOutcome::RouterRestarted {
            router_instance_id: instance(2)
        }
    );
    assert_eq!(
        failure_outcome(&rejected(Some(instance(1))), &instance(1)),
        SendOutcome::TransportFailure
    );
    assert_eq!(
        failure_outcome(&rejected(None), &instance(1)),
        SendOutcome::TransportFailure
    );
}

// API-284
#[test]
fn a_rejection_is_permanent_but_other_publish_errors_are_transport_failures() {
    for (kind, outcome) in [
        (ErrorKind::Rejection, SendOutcome::MessageInvalid),
        (ErrorKind::RateLimited, SendOutcome::TransportFailure),
        (ErrorKind::Fault, SendOutcome::TransportFailure),
        (ErrorKind::Retryable, SendOutcome::TransportFailure),
    ] {
        let error = CallError {
            message: String::new(),
            kind,
            router_instance: None,
        };
        assert_eq!(failure_outcome(&error, &instance(1)), outcome);
    }
}

#[test]
fn an_invitation_is_sent_as_a_welcome_with_the_installation_key_from_its_topic() {
    let invitation = OutgoingEnvelope::new([&[1][..], &[3; 32]].concat(), b"sealed".to_vec());
    let Some(Payload::WelcomeMessage(welcome)) = to_envelope(&invitation).payload else {
        panic!("a welcome");
    };
    let Some(welcome_message::Version::V1(welcome)) = welcome.version else {
        panic!("version 1")
    };
    assert_eq!(welcome.installation_key[..], [3; 32]);
    assert_eq!(welcome.data[..], b"sealed"[..]);
    assert!(welcome.hpke_public_key.is_empty() && welcome.welcome_metadata.is_empty());
}
