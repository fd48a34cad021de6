//! Tests the verification of exported histories, which requires only the Registry's public key.

mod checkpoints;
mod endings;
mod excerpts;
mod users;

use std::sync::LazyLock;

use conclave_conversation::export::{
    EXPORT_LINE_BYTES_MAX, ExportError, ExportLine, ExportProblem, ExportStart, ExportVerifier,
};
use conclave_conversation::membership::MembershipError;
use conclave_conversation::test_support::{Agent, Conversation, history_versions, registry};
use conclave_conversation::values::{ClosedSchemaValue, RouterAnchor};
use conclave_conversation::verification::VerificationError;
use conclave_crypto::{PublicJwk, PublicKey};
use proptest::prelude::*;

/// Builds the lines of an export: the membership, GENESIS, a post, a re-anchor, and a post under the new
/// anchor.
fn export_lines(conversation: &Conversation) -> Vec<Vec<u8>> {
    let genesis = conversation.certified_genesis(0, "hello");
    let anchor = conversation.genesis_anchor();
    let second = conversation.post(
        conversation.intent(1, "again"),
        *genesis.record().hash(),
        anchor.hash(),
    );
    let second = conversation.certified_record(second, anchor.clone());
    let head = *second.record().hash();
    let reanchor = conversation.completed_reanchor(conversation.reanchor(anchor.hash(), head, 1));
    let third = conversation.post(conversation.intent(0, "elsewhere"), head, *reanchor.anchor_hash());
    let third = conversation.certified_record(third, RouterAnchor::from(reanchor.value().clone()));
    vec![
        conversation.membership.descriptor().encode(),
        genesis.to_value().encode(),
        second.to_value().encode(),
        reanchor.value().encode(),
        third.to_value().encode(),
    ]
}

static LINES: LazyLock<Vec<Vec<u8>>> = LazyLock::new(|| export_lines(&Conversation::new(2)));

fn file(lines: &[Vec<u8>]) -> Vec<u8> {
    lines
        .iter()
        .flat_map(|line| [line, &b"\n"[..]].concat())
        .collect()
}

/// Verifies `file` with `key` as the Registry key, and returns the numbers of records and re-anchors in it.
fn verify_under(key: PublicKey, start: ExportStart, file: &[u8]) -> Result<(usize, usize), ExportError> {
    let mut verifier = ExportVerifier::new(key, history_versions(), start);
    let mut parts: Vec<&[u8]> = file.split(|byte| *byte == b'\n').collect();
    let rest = parts.pop().unwrap_or_default();
    let mut found = (0, 0);
    for part in parts {
        match verifier.verify_line(part)? {
            ExportLine::Membership | ExportLine::Metadata(..) => {}
            ExportLine::Record(_) => found.0 += 1,
            ExportLine::Reanchor(_) => found.1 += 1,
        }
    }
    verifier.verify_end(rest)?;
    Ok(found)
}

fn verify(file: &[u8]) -> Result<(usize, usize), ExportError> {
    verify_under(registry(), ExportStart::Genesis, file)
}

fn expect_rejection(file: &[u8]) -> (u64, ExportProblem) {
    let error = verify(file).unwrap_err();
    (error.line, error.problem)
}

/// Builds an export file from the entries of `LINES` at the indexes in `places`.
fn file_from_lines(places: &[usize]) -> Vec<u8> {
    file(
        &places
            .iter()
            .map(|place| LINES[*place].clone())
            .collect::<Vec<_>>(),
    )
}

#[test]
fn verifier_accepts_a_complete_history_and_reports_the_kind_of_each_line() {
    assert_eq!(verify(&file(&LINES)), Ok((3, 1)));
    let mut verifier = ExportVerifier::new(registry(), history_versions(), ExportStart::Genesis);
    for (place, line) in LINES.iter().enumerate() {
        let taken = verifier.verify_line(line).unwrap();
        assert_eq!(matches!(taken, ExportLine::Membership), place == 0);
        assert_eq!(matches!(taken, ExportLine::Reanchor(_)), place == 3);
        if let ExportLine::Record(record) = taken {
            assert_eq!(record.to_value().encode(), *line);
            assert_eq!(record.signatures().len(), 2);
            assert_eq!(verifier.position(), Some(&record.position_after()));
        }
    }
    assert_eq!(verifier.membership().unwrap().len(), 2);
}

/// An export that was recorded when the format was defined. The npm package's tests also read this fixture
/// and its Registry key.
static KEPT: &[u8] = include_bytes!("history.jsonl");
static KEPT_KEY: &[u8] = include_bytes!("registry.json");

#[test]
fn the_export_fixture_verifies_and_matches_the_current_encoding() {
    let key = PublicJwk::from_canonical_bytes(KEPT_KEY.trim_ascii()).unwrap();
    assert_eq!(
        verify_under(key.public_key(), ExportStart::Genesis, KEPT),
        Ok((3, 1))
    );
    assert!(KEPT == file(&export_lines(&Conversation::new(4))));
}

#[test]
fn an_export_with_only_the_membership_line_verifies_as_an_empty_conversation() {
    assert_eq!(verify(&file_from_lines(&[0])), Ok((0, 0)));
}

#[test]
fn a_truncated_export_verifies_only_if_it_ends_at_a_line_boundary() {
    for (lines, holds) in [(2, (1, 0)), (3, (2, 0)), (4, (2, 1)), (5, (3, 1))] {
        assert_eq!(verify(&file(&LINES[..lines])), Ok(holds));
    }
    assert_eq!(expect_rejection(b""), (1, ExportProblem::Empty));
    let whole = file(&LINES);
    assert_eq!(
        expect_rejection(&whole[..whole.len() - 1]),
        (5, ExportProblem::EndsWithinLine)
    );
    assert_eq!(
        expect_rejection(&whole[..LINES[0].len() + 20]),
        (2, ExportProblem::EndsWithinLine)
    );
}

#[test]
fn a_missing_duplicate_or_reordered_line_is_rejected_with_its_line_number() {
    for (places, line) in [
        (&[0, 2, 3, 4][..], 2),
        (&[0, 1, 3, 4], 3),
        (&[0, 1, 2, 4], 4),
        (&[0, 1, 1, 2], 3),
        (&[0, 1, 2, 3, 3], 5),
        (&[0, 1, 2, 4, 3], 4),
        (&[0, 3], 2),
    ] {
        assert_eq!(
            expect_rejection(&file_from_lines(places)),
            (line, ExportProblem::OutOfOrder),
            "{places:?}"
        );
    }
    assert!(matches!(
        expect_rejection(&file_from_lines(&[1, 0])),
        (1, ExportProblem::Membership(_))
    ));
    assert!(matches!(
        expect_rejection(&file_from_lines(&[0, 0])),
        (2, ExportProblem::Item(_))
    ));
}

// CONV-D08
#[test]
fn an_export_is_rejected_if_an_author_reuses_a_post_id_for_different_content() {
    let conversation = Conversation::new(2);
    let anchor = conversation.genesis_anchor();
    let genesis = conversation.certified_genesis(0, "hello");
    let post_id = genesis.record_core().post_intent().post_id;
    // Builds a history of GENESIS, an unrelated post, and a post that reuses the post id of GENESIS.
    let ending_with = |author, text| {
        let mut last = conversation.intent(author, text);
        last.post_id = post_id;
        let mut lines = vec![
            conversation.membership.descriptor().encode(),
            genesis.to_value().encode(),
        ];
        let mut head = *genesis.record().hash();
        for intent in [conversation.intent(0, "between"), last] {
            let record =
                conversation.certified_record(conversation.post(intent, head, anchor.hash()), anchor.clone());
            head = *record.record().hash();
            lines.push(record.to_value().encode());
        }
        file(&lines)
    };
    for start in [ExportStart::Genesis, ExportStart::Anywhere] {
        let error = verify_under(registry(), start, &ending_with(0, "changed")).unwrap_err();
        assert_eq!(
            (error.line, error.problem),
            (4, VerificationError::PostIdReused(post_id).into())
        );
    }
    assert_eq!(verify(&ending_with(1, "changed")), Ok((3, 0)), "another author");
    assert_eq!(verify(&ending_with(0, "hello")), Ok((3, 0)), "the same post");
}

#[test]
fn an_export_is_rejected_under_a_different_registry_key() {
    let stranger = Agent::new(7).key.public_key();
    let error = verify_under(stranger, ExportStart::Genesis, &file(&LINES)).unwrap_err();
    assert_eq!(
        (error.line, error.problem),
        (1, MembershipError::Card { index: 0 }.into())
    );
}

#[test]
fn a_record_from_a_different_membership_is_rejected() {
    let others = export_lines(&Conversation::new(3));
    let mixed = file(&[LINES[0].clone(), others[1].clone()]);
    assert!(matches!(
        expect_rejection(&mixed),
        (2, ExportProblem::InvalidItem(_))
    ));
}

#[test]
fn a_history_without_genesis_verifies_only_with_export_start_anywhere() {
    for places in [&[0, 2][..], &[0, 2, 3, 4], &[0, 3, 4], &[0, 4]] {
        let excerpt = file_from_lines(places);
        assert_eq!(expect_rejection(&excerpt), (2, ExportProblem::OutOfOrder));
        assert!(verify_under(registry(), ExportStart::Anywhere, &excerpt).is_ok());
    }
    // Even `ExportStart::Anywhere` does not allow a gap between records.
    let gap = file_from_lines(&[0, 1, 4]);
    assert!(verify_under(registry(), ExportStart::Anywhere, &gap).is_err());
}

#[test]
fn verifier_rejects_all_further_input_after_an_invalid_line() {
    let mut verifier = ExportVerifier::new(registry(), history_versions(), ExportStart::Genesis);
    verifier.verify_line(&LINES[0]).unwrap();
    assert_eq!(
        verifier.verify_line(&LINES[2]).unwrap_err().problem,
        ExportProblem::OutOfOrder
    );
    let after = verifier.verify_line(&LINES[1]).unwrap_err();
    assert_eq!((after.line, after.problem), (2, ExportProblem::Rejected));
    assert_eq!(
        verifier.verify_end(b"").unwrap_err().problem,
        ExportProblem::Rejected
    );
}

#[test]
fn verifier_rejects_a_line_over_the_size_limit() {
    let mut verifier = ExportVerifier::new(registry(), history_versions(), ExportStart::Genesis);
    let long = vec![b'['; EXPORT_LINE_BYTES_MAX + 1];
    assert_eq!(
        verifier.verify_line(&long).unwrap_err().problem,
        ExportProblem::TooLong
    );
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(768))]

    #[test]
    fn changing_any_byte_of_an_export_fails_verification(place: prop::sample::Index, other in 1..=255_u8) {
        let mut bytes = file(&LINES);
        let place = place.index(bytes.len());
        bytes[place] ^= other;
        prop_assert!(verify(&bytes).is_err(), "byte {}", place);
    }

    #[test]
    fn a_random_line_after_a_valid_prefix_is_rejected(after in 0..5_usize, line in prop::collection::vec(any::<u8>(), 0..200)) {
        let bytes = [file(&LINES[..after]), line, b"\n".to_vec()].concat();
        prop_assert!(verify(&bytes).is_err());
    }
}
