//! Tests that a store whose evidence is verified in batches opens exactly when it opens without them.

use conclave_conversation::engine::{Context, Engine, EvidenceBatch, EvidenceChecker, Local, Startup};
use conclave_conversation::store::rows::{CertifiedRecordRow, EvidenceRow, StagedRecordRow};
use conclave_conversation::store::{Key, Read, Row, Snapshot, Table};
use conclave_conversation::test_support::Agent;
use conclave_conversation::values::{
    ConversationId, DurabilityVoteKind, DurabilityVoteStatement, MembershipHash,
};
use conclave_crypto::WIRE_VERSION;
use conclave_crypto::hook::verifications;
use conclave_crypto::randomness::SeededRandomness;

use super::world::World;

/// A store of four members, and its second record. That one is too old for the engine to keep its evidence in memory.
fn long_store() -> (Local, Snapshot, StagedRecordRow) {
    let mut world = World::new(4);
    let everyone = world.everyone();
    for _ in 0..6 {
        world.send(0, &everyone, "text");
        world.settle();
    }
    let rows = world.members[1].store.snapshot();
    let link = rows.rows::<CertifiedRecordRow>().unwrap().remove(1);
    let record = rows.row(&Key::of(link.conversation_id).with(link.record_hash));
    (world.members[1].local(), rows, record.unwrap().unwrap())
}

fn batches(local: &Local, rows: &Snapshot) -> Vec<EvidenceBatch> {
    let evidence = rows.read(&Read::Prefix(Table::ProtocolEvidence, Key::default()));
    evidence
        .chunks(10)
        .flat_map(|page| EvidenceBatch::split(page, rows, &local.registry))
        .collect()
}

/// Whether the store opens if only its valid batches are confirmed.
pub(crate) fn opens_in_batches(local: &Local, rows: &Snapshot) -> bool {
    let Ok(mut startup) = Startup::begin_delegating(local.clone(), rows) else {
        return false;
    };
    let mut checker = EvidenceChecker::default();
    for batch in batches(local, rows) {
        checker.begin(&batch.bytes, &local.history);
        if checker.finish() {
            startup.confirm_evidence(batch.rows);
        }
    }
    let randomness = &mut SeededRandomness::new(1);
    startup
        .finish(Context {
            now_ms: 0,
            randomness,
        })
        .is_ok()
}

/// Opens the store in both ways, which must agree.
fn opens(local: &Local, rows: &Snapshot) -> bool {
    let randomness = &mut SeededRandomness::new(1);
    let is_open = Engine::open(
        local.clone(),
        rows,
        Context {
            now_ms: 0,
            randomness,
        },
    )
    .is_ok();
    assert_eq!(opens_in_batches(local, rows), is_open);
    is_open
}

fn evidence_of(rows: &Snapshot, record: &StagedRecordRow) -> [Vec<EvidenceRow>; 2] {
    let id = record.conversation_id;
    [
        EvidenceRow::below(id, record.action_hash),
        EvidenceRow::below(id, record.record_hash),
    ]
    .map(|prefix| rows.below(&prefix).unwrap())
}

// CONV-G09, CONV-G11
#[test]
fn an_old_record_needs_its_author_and_both_quorums() {
    let (local, rows, record) = long_store();
    assert!(opens(&local, &rows));
    let [signatures, votes] = evidence_of(&rows, &record);
    let (author, others): (Vec<_>, Vec<_>) = signatures
        .into_iter()
        .partition(|row| row.evidence_key == record.author_agent_id);
    for missing in [&author[..], &others[1..], &votes[2..]] {
        let mut short = rows.clone();
        short.apply(&missing.iter().map(Row::delete).collect::<Vec<_>>());
        assert!(!opens(&local, &short));
    }
}

// CONV-G11
#[test]
fn a_valid_statement_counts_only_under_its_own_key() {
    let (local, rows, record) = long_store();
    let [signatures, votes] = evidence_of(&rows, &record);
    let same_signer = |row: &&EvidenceRow| row.evidence_key == votes[0].evidence_key;
    for other in [&votes[1], signatures.iter().find(same_signer).unwrap()] {
        let relabelled = EvidenceRow {
            canonical_evidence: other.canonical_evidence.clone(),
            ..votes[0].clone()
        };
        for row in [other, &relabelled] {
            let mut spoilt = rows.clone();
            spoilt.insert(Table::ProtocolEvidence, votes[0].key(), row.encode());
            assert!(!opens(&local, &spoilt));
        }
    }
    // This key has the same text as the real one.
    let mut twice = rows.clone();
    let parts = votes[0].key().to_string();
    twice.insert(
        Table::ProtocolEvidence,
        Key::new(parts.splitn(3, '/')),
        votes[0].encode(),
    );
    assert!(!opens(&local, &twice));
}

// CONV-G11
#[test]
fn an_old_vote_must_name_this_conversation_and_membership() {
    let (local, rows, record) = long_store();
    let [_, votes] = evidence_of(&rows, &record);
    let voter = (0..4)
        .map(Agent::new)
        .find(|agent| agent.id() == votes[0].evidence_key)
        .unwrap();
    let opens_with = |conversation_id, membership_hash| {
        let vote = voter.sign(DurabilityVoteStatement {
            sharness_version: WIRE_VERSION,
            kind: DurabilityVoteKind,
            signer_agent_id: voter.id(),
            conversation_id,
            membership_hash,
            record_hash: record.record_hash,
        });
        let row = EvidenceRow {
            canonical_evidence: String::from_utf8(vote.encoded().to_canonical_bytes()).unwrap(),
            ..votes[0].clone()
        };
        let mut changed = rows.clone();
        changed.apply(&[row.put()]);
        opens(&local, &changed)
    };
    assert!(opens_with(record.conversation_id, record.membership_hash));
    assert!(!opens_with(
        ConversationId::from_bytes([0; 32]),
        record.membership_hash
    ));
    assert!(!opens_with(
        record.conversation_id,
        MembershipHash::from_bytes([0; 32])
    ));
}

#[test]
fn a_checker_verifies_exactly_the_signatures_that_the_platform_did_not_confirm() {
    let (local, rows, _) = long_store();
    let batch = batches(&local, &rows).remove(0);
    let mut checker = EvidenceChecker::default();
    for confirmed in [0, 3, batch.rows] {
        let signatures = checker.begin(&batch.bytes, &local.history);
        signatures
            .into_iter()
            .take(confirmed)
            .for_each(|signature| signature.holds());
        let before = verifications();
        assert!(checker.finish());
        assert_eq!(verifications() - before, (batch.rows - confirmed) as u64);
    }
    assert!(!checker.finish(), "a verdict is given once");
    checker.begin(&batch.bytes[..batch.bytes.len() - 1], &local.history);
    assert!(!checker.finish());
}
