//! Tests where an export may have checkpoints, and which records they date.

use conclave_conversation::binding::HeadSignerRole;
use conclave_conversation::export::{
    CHECKPOINT_DIGESTS_MAX, Checkpoint, ExportExtent, ExportLine, ExportProblem, ExportStart, ExportVerifier,
    MetadataLine, SignatureDigest, checkpoint_hash, record_digests, stored_digests,
};
use conclave_conversation::store::rows::{
    CertifiedRecordRow, PackedAction, PackedRecord, PackedStatement, PostOrigin, StatementForm,
};
use conclave_conversation::test_support::{Agent, Conversation, history_versions, registry, registry_key};
use conclave_conversation::values::{CertifiedRecord, ClosedSchemaValue};
use conclave_crypto::registry_keys::sign_rotation;
use conclave_crypto::timestamp::Timestamp;
use conclave_crypto::{AgentKey, IssuedAt, canonical_json};
use serde_json::Value;
use sha2::{Digest, Sha256};

use super::endings::{head, replace, statement, timestamp};
use super::{LINES, export_lines, file, verify_under};

const WHOLE: ExportExtent = ExportExtent::Whole { is_timestamped: true };

fn header(extent: ExportExtent, allows_checkpoints: bool) -> Vec<u8> {
    let header = MetadataLine::Header {
        registry_key: registry(),
        rotations: Vec::new(),
        extent,
        allows_checkpoints,
        users: Vec::new(),
    };
    header.encode().into_bytes()
}

/// Returns the digests of the record on `line`, in the order of the members.
fn digests(line: &[u8]) -> Vec<SignatureDigest> {
    record_digests(&CertifiedRecord::decode_with_versions(&history_versions(), line).unwrap()).collect()
}

fn checkpoint_by(signed: &[SignatureDigest], key: &AgentKey, rotations: &[u8]) -> Vec<u8> {
    let time = IssuedAt::from_unix_seconds(1_792_584_000).unwrap();
    let states = r#"{"agt_a":{"since":null,"state":"retired"}}"#.to_owned();
    let checkpoint = Checkpoint {
        signed: signed.to_vec(),
        timestamp: Timestamp::sign(checkpoint_hash(signed), time, states, key),
        rotations: rotations.to_vec(),
    };
    MetadataLine::Checkpoint(checkpoint).encode().into_bytes()
}

fn checkpoint(signed: &[SignatureDigest]) -> Vec<u8> {
    checkpoint_by(signed, &registry_key(), &[])
}

/// Appends a timestamp to `lines`, and verifies them.
fn verify_timestamped(mut lines: Vec<Vec<u8>>) -> Result<(), ExportProblem> {
    lines.push(timestamp(&lines, &registry_key(), &[]));
    let result = verify_under(registry(), ExportStart::Anywhere, &file(&lines));
    result.map(|_| ()).map_err(|error| error.problem)
}

/// Verifies an excerpt of the first record that has `line` after its history.
fn verify_with(line: Vec<u8>) -> Result<(), ExportProblem> {
    let header = header(ExportExtent::Excerpt, true);
    verify_timestamped(vec![header, LINES[0].clone(), LINES[1].clone(), line])
}

#[test]
fn a_checkpoint_dates_a_record_only_if_it_lists_signatures_that_would_certify_it() {
    let lines = export_lines(&Conversation::new(4));
    // The first record needs all four members. The second needs three, including its author, member 1.
    let [first, second] = [1, 2].map(|line| digests(&lines[line]));
    let mut verifier = ExportVerifier::new(registry(), history_versions(), ExportStart::Genesis);
    for line in [header(WHOLE, true)].iter().chain(&lines) {
        verifier.verify_line(line).unwrap();
    }
    for (signed, expected) in [
        ([&second[..], &first].concat(), vec![(0, 0b1111), (1, 0b1111)]),
        (first[..3].to_vec(), vec![]),
        (second[..3].to_vec(), vec![(1, 0b0111)]),
        (vec![second[3], [7; 32], second[1], second[2]], vec![(1, 0b1110)]),
        (vec![second[0], second[2], second[3]], vec![]),
        (vec![second[0], second[1], second[1]], vec![]),
        (vec![second[0], second[1], first[2]], vec![]),
    ] {
        let Ok(ExportLine::Metadata(_, dated)) = verifier.verify_line(&checkpoint(&signed)) else {
            panic!("the checkpoint was rejected");
        };
        let dated: Vec<_> = dated
            .iter()
            .map(|record| (record.index, record.signers))
            .collect();
        assert_eq!(dated, expected);
    }
}

#[test]
fn a_checkpoint_has_the_documented_digests_hash_and_spelling() {
    let record = CertifiedRecord::decode_with_versions(&history_versions(), &LINES[1]).unwrap();
    let inner = &record.action_certified_record;
    let messages = inner.action_certificate.signatures.as_slice();
    let signed = digests(&LINES[1]);
    let input = [
        &inner.record_hash.as_bytes()[..],
        messages[1].signature().as_bytes(),
    ]
    .concat();
    assert_eq!(signed[1][..], Sha256::digest(input)[..]);
    let input = [&b"conclave/v1/export-checkpoint\0"[..], &signed[0], &signed[1]].concat();
    assert_eq!(checkpoint_hash(&signed)[..], Sha256::digest(input)[..]);

    let line = checkpoint(&signed);
    let value: Value = serde_json::from_slice(&line).unwrap();
    assert_eq!(canonical_json::encode(&value), line);
    let fields: Vec<_> = value.as_object().unwrap().keys().collect();
    assert_eq!(
        fields,
        ["kind", "rotations", "signature", "signed", "states", "time"]
    );
}

#[test]
fn both_stored_forms_of_a_signature_have_the_digest_that_it_has_in_an_export() {
    let genesis = Conversation::new(2).certified_genesis(0, "hello");
    let messages: Vec<_> = genesis
        .signatures()
        .iter()
        .map(|signed| signed.encoded())
        .collect();
    let forms = [
        StatementForm::Signature(*messages[0].signature().as_bytes()),
        StatementForm::Text(messages[1].to_canonical_bytes()),
    ];
    let row = CertifiedRecordRow {
        conversation_id: genesis.record_core().post_intent().conversation_id,
        ordinal: 0,
        record_hash: *genesis.record().hash(),
        anchor_hash: *genesis.record().anchor_hash(),
        origin: PostOrigin::Local(None),
        packed: PackedRecord {
            action: PackedAction::Text(Vec::new()),
            signatures: (0..)
                .zip(forms)
                .map(|(member, form)| PackedStatement { member, form })
                .collect(),
            votes: Vec::new(),
        },
    };
    assert!(stored_digests(&row).eq(record_digests(&genesis.to_value())));
}

#[test]
fn checkpoints_are_allowed_only_directly_after_the_history_and_from_version_6() {
    let line = checkpoint(&digests(&LINES[1]));
    let heads = [
        statement(2, 1, HeadSignerRole::Confirmer, head(2)),
        statement(2, 0, HeadSignerRole::Exporter, head(3)),
    ];
    for (extent, heads) in [(WHOLE, &heads[..]), (ExportExtent::Excerpt, &[])] {
        for allows_checkpoints in [true, false] {
            let lines = [&[header(extent, allows_checkpoints)][..], &LINES[..], heads].concat();
            assert_eq!(verify_timestamped(lines.clone()), Ok(()));
            for place in 0..=lines.len() {
                let mut lines = lines.clone();
                lines.splice(place..place, [line.clone(), line.clone()]);
                let is_allowed = allows_checkpoints && place == 1 + LINES.len();
                let expected = if is_allowed {
                    Ok(())
                } else {
                    Err(ExportProblem::OutOfOrder)
                };
                assert_eq!(
                    verify_timestamped(lines),
                    expected,
                    "{extent:?}, before line {place}"
                );
            }
        }
    }
}

#[test]
fn a_checkpoint_is_rejected_after_the_timestamp_and_in_a_bare_history() {
    let line = checkpoint(&digests(&LINES[1]));
    let mut excerpt = vec![
        header(ExportExtent::Excerpt, true),
        LINES[0].clone(),
        LINES[1].clone(),
    ];
    excerpt.push(timestamp(&excerpt, &registry_key(), &[]));
    for mut lines in [excerpt, LINES.clone()] {
        lines.push(line.clone());
        let error = verify_under(registry(), ExportStart::Anywhere, &file(&lines)).unwrap_err();
        assert_eq!(error.problem, ExportProblem::OutOfOrder);
    }
}

#[test]
fn a_checkpoint_must_be_signed_by_the_registry_or_by_a_key_that_it_rotated_to() {
    let signed = digests(&LINES[1]);
    let other = Agent::new(7).key;
    let rotation = sign_rotation(&registry_key(), &other.public_key());
    assert_eq!(verify_with(checkpoint_by(&signed, &other, &rotation)), Ok(()));
    let own_rotation = sign_rotation(&other, &other.public_key());
    for rotations in [&[][..], &own_rotation] {
        let line = checkpoint_by(&signed, &other, rotations);
        assert_eq!(verify_with(line), Err(ExportProblem::ForeignCheckpoint));
    }
}

#[test]
fn a_checkpoint_with_a_changed_state_time_or_byte_is_rejected_even_under_a_new_timestamp() {
    let line = checkpoint(&digests(&LINES[1]));
    for (from, to) in [("retired", "active"), ("2026-", "2025-")] {
        let mut changed = line.clone();
        replace(&mut changed, from, to);
        assert_eq!(verify_with(changed), Err(ExportProblem::ForeignCheckpoint));
    }
    for place in 0..line.len() {
        let mut changed = line.clone();
        changed[place] ^= 1;
        assert!(verify_with(changed).is_err(), "byte {place}");
    }
}

#[test]
fn a_checkpoint_lists_between_1_and_1024_digests() {
    for (count, expected) in [
        (0, Err(ExportProblem::MalformedMetadata)),
        (1, Ok(())),
        (CHECKPOINT_DIGESTS_MAX, Ok(())),
        (CHECKPOINT_DIGESTS_MAX + 1, Err(ExportProblem::MalformedMetadata)),
    ] {
        assert_eq!(
            verify_with(checkpoint(&vec![[7; 32]; count])),
            expected,
            "{count}"
        );
    }
}
