//! Tests that the compact form of a message restores the original bytes exactly, and has only one encoding
//! for each value.

use conclave_conversation::compact::{CompactErrorKind, pack, unpack};
use conclave_conversation::test_support::{Conversation, SECOND_VERSION};
use conclave_conversation::values::*;

/// Returns the five plaintexts that the last member sends for its own post after GENESIS. If `is_reanchored`
/// is set, the two copies of the record carry the re-anchor certificate.
fn plaintexts(group: &Conversation, is_reanchored: bool) -> [Plaintext; 5] {
    let last = group.agents.len() - 1;
    let head = *group.certified_genesis(0, "first").record().hash();
    let mut anchor = RouterAnchor::from(group.genesis_anchor());
    if is_reanchored {
        let body = group.reanchor(anchor.to_body().hash(), head, 1);
        anchor = group.completed_reanchor(body).into_value().into();
    }
    let action = group.post(group.intent(last, "später"), head, anchor.to_body().hash());
    let record = group.certified_record(action.clone(), anchor);
    let signature = group.action_signature(last, *action.hash());
    let vote = group.durability_vote(last, *record.record().hash());
    [
        Plaintext::Evidence(Box::new(signature.encoded().clone())),
        Plaintext::Evidence(Box::new(vote.encoded().clone())),
        proposal(action.into_core()),
        Plaintext::Packet(record.action_certified_record().to_value().into()),
        Plaintext::Packet(record.to_value().into()),
    ]
}

fn proposal(action: ActionCore) -> Plaintext {
    let proposal = ActionProposal {
        sharness_version: action.sharness_version(),
        kind: ActionProposalKind,
        action,
    };
    Plaintext::Packet(proposal.into())
}

#[test]
fn every_message_of_a_post_round_trips_through_the_compact_form() {
    for (members, is_reanchored) in [(2, false), (4, true), (9, true)] {
        let group = Conversation::new(members);
        for plaintext in plaintexts(&group, is_reanchored) {
            let bytes = pack(&plaintext, &group.membership).expect("a compact form");
            let rebuilt = unpack(&bytes, &group.membership).unwrap();
            assert_eq!(rebuilt.encode(), plaintext.encode());
        }
    }
}

#[test]
fn a_compact_two_member_record_has_87_bytes_besides_its_signatures_and_content() {
    let group = Conversation::new(2);
    let [.., record] = plaintexts(&group, false);
    let content = record.post().unwrap().content.encode().len();
    let bytes = pack(&record, &group.membership).unwrap();
    assert_eq!(bytes.len(), 4 * 64 + content + 87);
}

#[test]
fn pack_returns_none_for_a_value_that_would_not_round_trip() {
    let group = Conversation::new(2);
    let genesis = group.certified_genesis(0, "first");
    let head = *genesis.record().hash();
    let anchor = group.genesis_anchor().hash();
    let of_next_version = PostIntent {
        sharness_version: SECOND_VERSION,
        ..group.intent(0, "second")
    };
    let [.., Plaintext::Packet(DirectPacket::CertifiedRecord(mut misnamed))] = plaintexts(&group, false)
    else {
        unreachable!()
    };
    misnamed.durability_certificate.record_hash = head;
    let [.., of_others] = plaintexts(&Conversation::new(3), false);
    for plaintext in [
        Plaintext::Packet(genesis.to_value().into()),
        Plaintext::Packet(group.catch_up_request(0, None).into()),
        proposal(group.post(of_next_version, head, anchor).into_core()),
        Plaintext::Packet(DirectPacket::CertifiedRecord(misnamed)),
        of_others,
    ] {
        assert_eq!(pack(&plaintext, &group.membership), None, "{plaintext:?}");
    }
}

#[test]
fn unpack_rejects_malformed_bytes_with_the_matching_error_kind() {
    let group = Conversation::new(2);
    let [.., record] = plaintexts(&group, false);
    let bytes = pack(&record, &group.membership).unwrap();
    let problem = |bytes: &[u8]| unpack(bytes, &group.membership).unwrap_err().problem;
    let with = |place: usize, byte: u8| {
        let mut bytes = bytes.clone();
        bytes[place] = byte;
        problem(&bytes)
    };
    let author = 18;
    let content = 85;
    let votes = bytes.len() - 129;
    assert_eq!(with(0, 6), CompactErrorKind::UnknownKind(6));
    assert_eq!(with(1, 2), CompactErrorKind::UnknownKind(2));
    assert_eq!(with(author, 2), CompactErrorKind::NoMember(2));
    assert!(matches!(with(content, b' '), CompactErrorKind::Content(_)));
    assert_eq!(with(votes, 0b111), CompactErrorKind::NoMember(2));
    assert_eq!(with(votes, 0), CompactErrorKind::NoSigner);
    assert_eq!(with(bytes.len() - 1, 0xff), CompactErrorKind::Signature);
    assert_eq!(problem(&[&bytes[..], &[0]].concat()), CompactErrorKind::Trailing);
    for length in 0..bytes.len() {
        assert_eq!(problem(&bytes[..length]), CompactErrorKind::Truncated, "{length}");
    }
}

#[test]
fn a_compact_form_with_any_byte_changed_does_not_unpack_to_the_original_plaintext() {
    let group = Conversation::new(2);
    for plaintext in plaintexts(&group, true) {
        let bytes = pack(&plaintext, &group.membership).unwrap();
        for place in 0..bytes.len() {
            let mut changed = bytes.clone();
            changed[place] ^= 1 << (place % 8);
            assert_ne!(unpack(&changed, &group.membership).as_ref(), Ok(&plaintext));
        }
    }
}
