//! Tests the verification of excerpts, which are exports of consecutive records between a header and a
//! timestamp.

use conclave_conversation::binding::HeadSignerRole;
use conclave_conversation::export::{ExportError, ExportExtent, ExportProblem, ExportStart, MetadataLine};
use conclave_conversation::test_support::{registry, registry_key};
use proptest::prelude::*;

use super::endings::{head, replace, signed_lines, statement, timestamp};
use super::{LINES, expect_rejection, file, verify_under};

// The positions of the records and the re-anchor in `LINES`.
const GENESIS: usize = 1;
const SECOND: usize = 2;
const REANCHOR: usize = 3;
const THIRD: usize = 4;

/// Builds an excerpt without its final timestamp: the header, the membership, and the entries of `LINES` at
/// the indexes in `items`.
fn without_timestamp(items: &[usize]) -> Vec<Vec<u8>> {
    let header = MetadataLine::Header {
        registry_key: registry(),
        rotations: Vec::new(),
        extent: ExportExtent::Excerpt,
        allows_checkpoints: false,
        users: Vec::new(),
    };
    let mut lines = vec![header.encode().into_bytes(), LINES[0].clone()];
    lines.extend(items.iter().map(|index| LINES[*index].clone()));
    lines
}

fn with_timestamp(mut lines: Vec<Vec<u8>>) -> Vec<Vec<u8>> {
    lines.push(timestamp(&lines, &registry_key(), &[]));
    lines
}

fn excerpt(items: &[usize]) -> Vec<Vec<u8>> {
    with_timestamp(without_timestamp(items))
}

fn verify(file: &[u8]) -> Result<(usize, usize), ExportError> {
    verify_under(registry(), ExportStart::Anywhere, file)
}

fn problem(lines: &[Vec<u8>]) -> ExportProblem {
    verify(&file(lines)).unwrap_err().problem
}

#[test]
fn an_excerpt_can_start_and_end_at_any_record() {
    assert_eq!(verify(&file(&excerpt(&[GENESIS]))), Ok((1, 0)));
    assert_eq!(verify(&file(&excerpt(&[THIRD]))), Ok((1, 0)));
    assert_eq!(verify(&file(&excerpt(&[SECOND, REANCHOR, THIRD]))), Ok((2, 1)));
}

#[test]
fn an_excerpt_is_rejected_where_a_whole_history_is_expected() {
    for items in [&[GENESIS, SECOND, REANCHOR, THIRD][..], &[SECOND]] {
        assert_eq!(
            expect_rejection(&file(&excerpt(items))),
            (1, ExportProblem::UnexpectedExcerpt)
        );
    }
}

#[test]
fn an_excerpt_without_records_or_with_a_gap_is_rejected() {
    for items in [&[][..], &[REANCHOR], &[GENESIS, THIRD], &[SECOND, THIRD]] {
        assert_eq!(problem(&excerpt(items)), ExportProblem::OutOfOrder, "{items:?}");
    }
}

#[test]
fn an_excerpt_without_a_timestamp_is_rejected() {
    let mut lines = without_timestamp(&[SECOND]);
    assert_eq!(problem(&lines), ExportProblem::Truncated);
    replace(&mut lines[0], r#""timestamped":true"#, r#""timestamped":false"#);
    assert_eq!(problem(&lines), ExportProblem::MalformedMetadata);
}

#[test]
fn a_line_after_the_timestamp_of_an_excerpt_is_rejected() {
    for (last, next) in [(GENESIS, SECOND), (SECOND, REANCHOR)] {
        let lines = excerpt(&[last]);
        let appended = [lines.clone(), vec![LINES[next].clone()]].concat();
        assert_eq!(problem(&appended), ExportProblem::OutOfOrder);
        assert_eq!(problem(&with_timestamp(lines)), ExportProblem::OutOfOrder);
    }
}

#[test]
fn an_excerpt_containing_a_members_signed_end_of_history_statement_is_rejected() {
    for role in [HeadSignerRole::Confirmer, HeadSignerRole::Exporter] {
        let mut lines = without_timestamp(&[GENESIS]);
        lines.push(statement(2, 0, role, head(1)));
        assert_eq!(problem(&with_timestamp(lines)), ExportProblem::OutOfOrder);
    }
}

#[test]
fn editing_the_header_version_does_not_convert_between_a_full_export_and_an_excerpt() {
    let mut whole = signed_lines();
    replace(&mut whole[0], ":4}", ":5}");
    assert_eq!(problem(&whole), ExportProblem::OutOfOrder);
    let mut part = excerpt(&[GENESIS]);
    replace(&mut part[0], ":5}", ":4}");
    assert_eq!(problem(&part), ExportProblem::OutOfOrder);
}

proptest! {
    #[test]
    fn changing_any_byte_of_an_excerpt_fails_verification(place in any::<prop::sample::Index>(), flipped in 1..=u8::MAX) {
        let mut bytes = file(&excerpt(&[SECOND]));
        let place = place.index(bytes.len());
        bytes[place] ^= flipped;
        prop_assert!(verify(&bytes).is_err());
    }

    #[test]
    fn appending_bytes_to_an_excerpt_fails_verification(
        appended in prop::collection::vec(any::<u8>(), 0..64),
        last in prop_oneof![Just(b'\n'), any::<u8>()],
    ) {
        let bytes = [file(&excerpt(&[SECOND])), appended, vec![last]].concat();
        prop_assert!(verify(&bytes).is_err());
    }
}

/// Checks every byte of the timestamp line. The earlier lines are already covered by the timestamp's hash.
#[test]
fn changing_any_byte_of_the_timestamp_line_fails_verification() {
    let lines = excerpt(&[SECOND]);
    let original = file(&lines);
    for place in file(&lines[..3]).len()..original.len() {
        let mut bytes = original.clone();
        bytes[place] ^= 1;
        assert!(verify(&bytes).is_err(), "byte {place}");
    }
}
