//! Tests the export lines that attest where a history ends and when it existed.

use conclave_conversation::binding::{HeadSignerRole, HeadStatement, HistoryHead, PendingPostSummary};
use conclave_conversation::export::{ExportExtent, ExportProblem, ExportStart, MetadataLine};
use conclave_conversation::test_support::{Conversation, registry, registry_key};
use conclave_crypto::registry_keys::sign_rotation;
use conclave_crypto::timestamp::Timestamp;
use conclave_crypto::{AgentKey, IssuedAt, canonical_json};
use serde_json::Value;
use sha2::{Digest, Sha256};

use super::{LINES, expect_rejection, file, verify, verify_under};

const NOW_SECONDS: u64 = 1_792_584_000;
// Indexes of the lines that `signed_lines` returns.
const LAST_RECORD: usize = 5;
const CONFIRMATION: usize = 6;
const ENDING: usize = 7;
const TIMESTAMP: usize = 8;

pub(super) fn head(records: u64) -> HistoryHead {
    let line: Value = serde_json::from_slice(&LINES[[1, 2, 4][records as usize - 1]]).unwrap();
    let hash = line["actionCertifiedRecord"]["recordHash"].as_str().unwrap();
    HistoryHead {
        records,
        record_hash: hash.parse().unwrap(),
    }
}

pub(super) fn statement(members: usize, signer: usize, role: HeadSignerRole, head: HistoryHead) -> Vec<u8> {
    let membership = Conversation::new(members).membership;
    let pair = Conversation::new(2);
    let signed = HeadStatement::sign(
        role,
        &membership,
        head,
        PendingPostSummary {
            unfinished: 1,
            is_staged: true,
        },
        NOW_SECONDS * 1_000,
        &pair.agent(signer).key,
    );
    MetadataLine::Head(role, signed.unwrap()).encode().into_bytes()
}

pub(super) fn timestamp(lines: &[Vec<u8>], key: &AgentKey, rotations: &[u8]) -> Vec<u8> {
    timestamp_with(lines, key, rotations, "{}")
}

fn timestamp_with(lines: &[Vec<u8>], key: &AgentKey, rotations: &[u8], states: &str) -> Vec<u8> {
    let time = IssuedAt::from_unix_seconds(NOW_SECONDS).unwrap();
    let signed = Timestamp::sign(Sha256::digest(file(lines)).into(), time, states.to_owned(), key);
    MetadataLine::Timestamp(signed, rotations.to_vec())
        .encode()
        .into_bytes()
}

/// Builds the lines of a signed, timestamped export with three records, in which the other member has
/// confirmed only the first two.
pub(super) fn signed_lines() -> Vec<Vec<u8>> {
    let header = MetadataLine::Header {
        registry_key: registry(),
        rotations: Vec::new(),
        extent: ExportExtent::Whole { is_timestamped: true },
        allows_checkpoints: false,
        users: Vec::new(),
    };
    let mut lines = vec![header.encode().into_bytes()];
    lines.extend(LINES.iter().cloned());
    lines.push(statement(2, 1, HeadSignerRole::Confirmer, head(2)));
    lines.push(statement(2, 0, HeadSignerRole::Exporter, head(3)));
    lines.push(timestamp(&lines, &registry_key(), &[]));
    lines
}

fn problem_after(change: impl FnOnce(&mut Vec<Vec<u8>>)) -> ExportProblem {
    let mut lines = signed_lines();
    change(&mut lines);
    expect_rejection(&file(&lines)).1
}

pub(super) fn replace(line: &mut Vec<u8>, from: &str, to: &str) {
    *line = String::from_utf8_lossy(line).replace(from, to).into_bytes();
}

#[test]
fn a_signed_export_verifies_and_every_line_is_canonical_json() {
    let lines = signed_lines();
    assert_eq!(verify(&file(&lines)), Ok((3, 1)));
    for line in &lines {
        assert_eq!(
            canonical_json::encode(&serde_json::from_slice::<Value>(line).unwrap()),
            *line
        );
    }
}

#[test]
fn changing_or_removing_the_agent_statuses_in_an_exports_timestamp_line_is_rejected() {
    const STATES: &str = r#"{"agt_a":{"since":"2026-10-20T12:00:00Z","state":"retired"}}"#;
    let mut lines = signed_lines();
    lines[TIMESTAMP] = timestamp_with(&lines[..TIMESTAMP], &registry_key(), &[], STATES);
    assert_eq!(verify(&file(&lines)), Ok((3, 1)));
    let states = format!(r#""states":{STATES},"#);
    let version = r#","version":4"#;
    for (changes, problem) in [
        (vec![("retired", "active")], ExportProblem::ForeignTimestamp),
        (vec![("10-20", "10-22")], ExportProblem::ForeignTimestamp),
        (vec![(STATES, "{}")], ExportProblem::ForeignTimestamp),
        (
            vec![(states.as_str(), ""), (version, "")],
            ExportProblem::OlderFormat,
        ),
        (vec![(states.as_str(), "")], ExportProblem::MalformedMetadata),
        (
            vec![(r#""since":"#, r#""since": "#)],
            ExportProblem::MalformedMetadata,
        ),
        (vec![(":4}", ":5}")], ExportProblem::NewerFormat),
    ] {
        let mut lines = lines.clone();
        for (from, to) in &changes {
            replace(&mut lines[TIMESTAMP], from, to);
        }
        assert_eq!(expect_rejection(&file(&lines)).1, problem, "{changes:?}");
    }
}

#[test]
fn changing_or_removing_the_pending_post_summary_in_a_confirmation_is_rejected() {
    for (from, to) in [
        (r#""unfinished":1"#, r#""unfinished":0"#),
        (r#""staged":true"#, r#""staged":false"#),
    ] {
        let problem = problem_after(|lines| replace(&mut lines[CONFIRMATION], from, to));
        assert_eq!(problem, ExportProblem::ForeignEnding);
    }
    let problem = problem_after(|lines| {
        replace(&mut lines[CONFIRMATION], r#""staged":true,"#, "");
        replace(&mut lines[CONFIRMATION], r#","unfinished":1"#, "");
    });
    assert_eq!(problem, ExportProblem::MalformedMetadata);
}

#[test]
fn a_stray_line_at_the_end_of_an_export_is_reported_as_malformed() {
    let problem = problem_after(|lines| lines.push(b"Sent from my phone".to_vec()));
    assert_eq!(problem.code(), "malformed");
}

#[test]
fn an_export_truncated_after_any_line_is_rejected() {
    for kept in 1..=TIMESTAMP {
        assert_eq!(
            problem_after(|lines| lines.truncate(kept)),
            ExportProblem::Truncated
        );
    }
}

#[test]
fn an_export_with_a_line_removed_is_rejected() {
    for (line, problem) in [
        (0, ExportProblem::OutOfOrder),
        (LAST_RECORD, ExportProblem::RecordsRemoved { signed: 3, found: 2 }),
        (CONFIRMATION, ExportProblem::ForeignTimestamp),
        (ENDING, ExportProblem::OutOfOrder),
    ] {
        assert_eq!(problem_after(|lines| drop(lines.remove(line))), problem);
    }
}

#[test]
fn a_closing_statement_signed_for_a_different_conversation_or_last_record_is_rejected() {
    for (members, head) in [
        (3, head(3)),
        (2, head(2)),
        (
            2,
            HistoryHead {
                records: 3,
                ..head(2)
            },
        ),
    ] {
        let ending = statement(members, 0, HeadSignerRole::Exporter, head);
        assert_eq!(
            problem_after(|lines| lines[ENDING] = ending),
            ExportProblem::ForeignEnding
        );
    }
}

#[test]
fn a_metadata_line_with_a_changed_time_role_or_format_is_rejected() {
    for (line, from, to, problem) in [
        (CONFIRMATION, "2026-", "2027-", ExportProblem::ForeignEnding),
        (ENDING, "2026-", "2027-", ExportProblem::ForeignEnding),
        (ENDING, "_ending", "_confirmation", ExportProblem::ForeignEnding),
        (ENDING, "}", r#","x":1}"#, ExportProblem::MalformedMetadata),
        (TIMESTAMP, "2026-", "2025-", ExportProblem::ForeignTimestamp),
        (0, ":4}", ":3}", ExportProblem::OlderFormat),
        (0, ":4}", ":8}", ExportProblem::NewerFormat),
    ] {
        assert_eq!(
            problem_after(|lines| replace(&mut lines[line], from, to)),
            problem
        );
    }
}

#[test]
fn duplicate_metadata_lines_and_records_after_a_confirmation_are_rejected() {
    for line in [0, CONFIRMATION, ENDING, TIMESTAMP] {
        assert_eq!(
            problem_after(|lines| lines.insert(line, lines[line].clone())),
            ExportProblem::OutOfOrder
        );
    }
    assert_eq!(
        problem_after(|lines| lines.swap(LAST_RECORD, CONFIRMATION)),
        ExportProblem::OutOfOrder
    );
}

#[test]
fn a_timestamp_signed_by_a_newer_registry_key_requires_the_key_rotation() {
    let mut lines = signed_lines();
    let newer = AgentKey::from_seed([7; 32]);
    lines[TIMESTAMP] = timestamp(&lines[..TIMESTAMP], &newer, &[]);
    assert_eq!(expect_rejection(&file(&lines)).1, ExportProblem::ForeignTimestamp);
    let rotation = sign_rotation(&registry_key(), &newer.public_key());
    lines[TIMESTAMP] = timestamp(&lines[..TIMESTAMP], &newer, &rotation);
    assert_eq!(verify(&file(&lines)), Ok((3, 1)));
}

#[test]
fn an_export_is_rejected_if_its_header_names_an_untrusted_registry_key() {
    let trusted = AgentKey::from_seed([7; 32]).public_key();
    let error = verify_under(trusted, ExportStart::Genesis, &file(&signed_lines())).unwrap_err();
    assert_eq!((error.line, error.problem), (1, ExportProblem::OtherRegistry));
}
