//! Tests the verification of a store at startup.

use conclave_conversation::engine::{CorruptRowError, LocalAgent, OpenError, history};
use conclave_conversation::store::rows::{
    AnchorRow, CertifiedRecordRow, ConversationStateRow, EvidenceKind, EvidenceRow, MembershipRow,
    OutboundRow, PackedAction, PostIntentRow, PostOrigin, ProposalLockRow, StagedRecordRow, StatementForm,
};
use conclave_conversation::store::{Row, Snapshot, Table};
use conclave_conversation::test_support::{self, Agent, SECOND_VERSION};
use conclave_conversation::values::{
    ActionHash, AnchorHash, ConversationId, DurabilityVoteKind, DurabilityVoteStatement, MembershipHash,
    PostId, RecordHash,
};
use conclave_crypto::{AgentId, MessageId, WIRE_VERSION, WireVersions};

use super::world::World;

/// Builds a store that holds a four-member conversation with two certified posts, one staged record and
/// pending envelopes.
fn populated_store() -> (World, LocalAgent, Snapshot) {
    let mut world = World::new(4);
    let everyone = world.everyone();
    for text in ["one", "two"] {
        world.send(0, &everyone, text);
        world.settle();
    }
    world.send(1, &everyone, "three");
    while world.transmit_one(1) {}
    for member in 0..4 {
        while world.deliver_one(member) {}
    }
    for member in 0..3 {
        world.transmit_one(member);
    }
    while world.deliver_one(1) {}
    let local = world.members[1].local();
    let snapshot = world.members[1].store.snapshot();
    (world, local, snapshot)
}

fn open(local: &LocalAgent, rows: &Snapshot) -> Result<(), OpenError> {
    super::macs::open_both_ways(local, rows)
}

/// Returns a copy of `rows` with `change` applied to the first row that matches `pick`.
fn with_changed_row<R: Row>(
    rows: &Snapshot,
    pick: impl Fn(&R) -> bool,
    change: impl FnOnce(&mut R),
) -> Snapshot {
    let mut row = rows
        .rows::<R>()
        .unwrap()
        .into_iter()
        .find(pick)
        .expect("such a row");
    let mut copy = without_row(rows, &row);
    change(&mut row);
    copy.insert(R::TABLE, row.key(), row.encode());
    copy
}

fn any_row<R>(_: &R) -> bool {
    true
}

/// Returns a copy of `rows` without `row`.
fn without_row<R: Row>(rows: &Snapshot, row: &R) -> Snapshot {
    let mut copy = rows.clone();
    copy.apply(&[row.delete()]);
    copy
}

fn corrupt_table(local: &LocalAgent, rows: &Snapshot) -> Table {
    match open(local, rows) {
        Err(OpenError::Corrupt(CorruptRowError { table, .. })) => table,
        other => panic!("{other:?}"),
    }
}

// CONV-G09
#[test]
fn startup_accepts_a_consistent_store() {
    let (world, local, rows) = populated_store();
    open(&local, &rows).unwrap();
    for member in 0..4 {
        open(
            &world.members[member].local(),
            &world.members[member].store.snapshot(),
        )
        .unwrap();
    }
    let staged: Vec<StagedRecordRow> = rows.rows().unwrap();
    assert_eq!(
        (staged.len(), rows.rows::<CertifiedRecordRow>().unwrap().len()),
        (1, 2)
    );
    assert!(!rows.rows::<OutboundRow>().unwrap().is_empty());
}

// CONV-G11, CONV-G10
#[test]
fn startup_rejects_a_row_whose_fields_do_not_match_its_content() {
    let (_, local, rows) = populated_store();
    let other = RecordHash::from_bytes([0; 32]);

    let membership = with_changed_row::<MembershipRow>(&rows, any_row, |row| {
        row.membership_hash = MembershipHash::from_bytes([0; 32])
    });
    assert_eq!(corrupt_table(&local, &membership), Table::Memberships);
    let state = with_changed_row::<ConversationStateRow>(&rows, any_row, |row| row.head_ordinal += 1);
    assert_eq!(corrupt_table(&local, &state), Table::ConversationState);
    let state =
        with_changed_row::<ConversationStateRow>(&rows, any_row, |row| row.head_record_hash = Some(other));
    assert_eq!(corrupt_table(&local, &state), Table::ConversationState);
    let anchor = with_changed_row::<AnchorRow>(&rows, any_row, |row| row.selected_record_hash = Some(other));
    assert_eq!(
        corrupt_table(&local, &anchor),
        Table::Anchors,
        "a genesis anchor selects no record"
    );
    let record = with_changed_row::<StagedRecordRow>(&rows, any_row, |row| {
        row.author_agent_id = AgentId::from_bytes([0; 16])
    });
    assert_eq!(corrupt_table(&local, &record), Table::StagedRecords);
    let record =
        with_changed_row::<StagedRecordRow>(&rows, any_row, |row| row.post_id = PostId::from_bytes([0; 32]));
    assert_eq!(corrupt_table(&local, &record), Table::StagedRecords);
    let lock = with_changed_row::<ProposalLockRow>(&rows, any_row, |row| {
        row.action_hash = ActionHash::from_bytes([0; 32])
    });
    assert_eq!(corrupt_table(&local, &lock), Table::ProposalLocks);
    let intent = with_changed_row::<PostIntentRow>(&rows, any_row, |row| {
        row.membership_hash = MembershipHash::from_bytes([0; 32])
    });
    assert_eq!(corrupt_table(&local, &intent), Table::PostIntents);
    let outbound = with_changed_row::<OutboundRow>(&rows, any_row, |row| {
        row.outbound_id = MessageId::from_bytes([0; 16])
    });
    assert_eq!(corrupt_table(&local, &outbound), Table::OutboundMessages);
}

// CONV-G11
#[test]
fn startup_rejects_a_certified_row_that_does_not_match_its_record() {
    let (world, local, rows) = populated_store();
    let first: CertifiedRecordRow = rows.rows().unwrap().remove(0);
    let rejects = |local: &LocalAgent, rows: &Snapshot, change: &dyn Fn(&mut CertifiedRecordRow)| {
        let spoilt = with_changed_row::<CertifiedRecordRow>(rows, |row| row.ordinal == 1, change);
        corrupt_table(local, &spoilt) == Table::CertifiedRecords
    };
    let changes: [&dyn Fn(&mut CertifiedRecordRow); 8] = [
        &|row| row.record_hash = RecordHash::from_bytes([0; 32]),
        &|row| row.anchor_hash = AnchorHash::from_bytes([0; 32]),
        &|row| row.conversation_id = ConversationId::from_bytes([0; 32]),
        &|row| row.ordinal = 2,
        &|row| row.origin = PostOrigin::Local(None),
        &|row| row.origin = first.origin.clone(),
        &|row| row.packed.action = first.packed.action.clone(),
        &|row| match &mut row.packed.action {
            // Flip one bit of the post id.
            PackedAction::Post(post) => post[1] ^= 1,
            PackedAction::Text(_) => panic!("a later post is packed"),
        },
    ];
    for (number, change) in changes.iter().enumerate() {
        assert!(rejects(&local, &rows, change), "change {number}");
    }
    let author = &world.members[0];
    let delivered = |row: &mut CertifiedRecordRow| row.origin = first.origin.clone();
    assert!(rejects(&author.local(), &author.store.snapshot(), &delivered));
}

// CONV-G11
#[test]
fn startup_rejects_a_leftover_row_that_a_certified_record_has_replaced() {
    let mut world = World::new(2);
    world.send(0, &world.everyone(), "one");
    let store = world.members[0].store.clone();
    let intent: PostIntentRow = store.snapshot().rows().unwrap().remove(0);
    world.settle();
    let unfolded = store.unfolded_snapshot();
    for write in [
        intent.put(),
        unfolded.rows::<ProposalLockRow>().unwrap()[0].put(),
        unfolded.rows::<StagedRecordRow>().unwrap()[0].put(),
        unfolded.rows::<EvidenceRow>().unwrap()[0].put(),
    ] {
        let mut rows = store.snapshot();
        let table = write.target().0;
        rows.apply(&[write]);
        assert_eq!(corrupt_table(&world.members[0].local(), &rows), table);
    }
}

// CONV-G11
#[test]
fn startup_rejects_a_store_with_a_missing_row() {
    let (_, local, rows) = populated_store();
    fn each<R: Row>(local: &LocalAgent, rows: &Snapshot) {
        for row in rows.rows::<R>().unwrap() {
            assert!(
                open(local, &without_row(rows, &row)).is_err(),
                "without {} of {}",
                row.key(),
                R::TABLE.name()
            );
        }
    }
    each::<MembershipRow>(&local, &rows);
    each::<ConversationStateRow>(&local, &rows);
    each::<AnchorRow>(&local, &rows);
    each::<CertifiedRecordRow>(&local, &rows);
    each::<PostIntentRow>(&local, &rows);
    each::<ProposalLockRow>(&local, &rows);
}

// CONV-G08, CONV-G12
#[test]
fn startup_and_history_reads_reject_evidence_stored_under_the_wrong_signer() {
    let (world, local, rows) = populated_store();
    let everyone = world.everyone();
    let stranger = Agent::new(40).id();
    for kind in [EvidenceKind::Action, EvidenceKind::Durability] {
        let filed = with_changed_row::<EvidenceRow>(
            &rows,
            |row| row.evidence_kind == kind,
            |row| row.evidence_key = stranger,
        );
        assert_eq!(corrupt_table(&local, &filed), Table::ProtocolEvidence);
        let swap = |row: &mut CertifiedRecordRow| {
            let statements = match kind {
                EvidenceKind::Action => &mut row.packed.signatures,
                _ => &mut row.packed.votes,
            };
            let (first, others) = statements.split_first_mut().unwrap();
            std::mem::swap(&mut first.form, &mut others[0].form);
        };
        let filed = with_changed_row(&rows, any_row, swap);
        assert_eq!(corrupt_table(&local, &filed), Table::CertifiedRecords);
        let read = history::read(
            &filed,
            everyone.conversation_id(),
            &local.registry,
            &local.history,
        );
        assert_eq!(read.unwrap_err().table, Table::CertifiedRecords);
    }
}

// CONV-G09
#[test]
fn startup_rejects_a_vote_for_a_different_conversation_or_membership() {
    let (world, local, rows) = populated_store();
    let everyone = world.everyone();
    let head = rows
        .rows::<CertifiedRecordRow>()
        .unwrap()
        .pop()
        .unwrap()
        .record_hash;
    let voter = &world.members[2].agent;
    let index = everyone.index_of(&voter.id()).unwrap();
    let filed = |conversation_id, membership_hash, index: usize, is_text| {
        let vote = voter.sign(DurabilityVoteStatement {
            sharness_version: WIRE_VERSION,
            kind: DurabilityVoteKind,
            signer_agent_id: voter.id(),
            conversation_id,
            membership_hash,
            record_hash: head,
        });
        let form = match is_text {
            true => StatementForm::Text(vote.encoded().to_canonical_bytes()),
            false => StatementForm::Signature(*vote.encoded().signature().as_bytes()),
        };
        with_changed_row::<CertifiedRecordRow>(
            &rows,
            |row| row.record_hash == head,
            |row| row.packed.votes[index].form = form,
        )
    };
    let id = *everyone.conversation_id();
    let hash = *everyone.hash();
    for is_text in [false, true] {
        for spoilt in [
            filed(*world.membership(&[1, 2]).conversation_id(), hash, index, is_text),
            filed(id, MembershipHash::from_bytes([1; 32]), index, is_text),
            filed(id, hash, (index + 1) % 4, is_text),
        ] {
            assert_eq!(corrupt_table(&local, &spoilt), Table::CertifiedRecords);
        }
        open(&local, &filed(id, hash, index, is_text)).unwrap();
    }
}

// CONV-G11
#[test]
fn reading_history_fails_on_a_corrupt_or_missing_record() {
    let (world, local, rows) = populated_store();
    let everyone = world.everyone();
    let read = |rows: &Snapshot| {
        history::read(rows, everyone.conversation_id(), &local.registry, &local.history)
            .map(|history| history.map_or(0, |history| history.entries.len()))
            .map_err(|corruption| corruption.table)
    };
    assert_eq!(read(&rows), Ok(2));
    assert_eq!(read(&Snapshot::new()), Ok(0));
    let record = with_changed_row::<CertifiedRecordRow>(&rows, any_row, |row| {
        row.anchor_hash = AnchorHash::from_bytes([0; 32])
    });
    assert_eq!(read(&record), Err(Table::CertifiedRecords));
    let link = rows.rows::<CertifiedRecordRow>().unwrap().remove(0);
    assert_eq!(read(&without_row(&rows, &link)), Err(Table::CertifiedRecords));
    // A snapshot with only the rows that `history::reads` selects is enough to read the history.
    let mut partial = Snapshot::new();
    for query in history::reads(everyone.conversation_id()) {
        let conclave_conversation::store::RowRead::Prefix(table, _) = &query else {
            panic!("a prefix")
        };
        for (key, bytes) in rows.read(&query) {
            partial.insert(*table, key, bytes);
        }
    }
    assert_eq!(read(&partial), Ok(2));
}

#[test]
fn startup_rejects_a_store_that_belongs_to_another_agent_or_key() {
    let (world, local, rows) = populated_store();
    let other = world.members[0].local();
    assert!(matches!(open(&other, &rows), Err(OpenError::Identity(_))));
    let mixed = LocalAgent {
        key: other.key.clone(),
        ..local
    };
    assert!(matches!(open(&mixed, &rows), Err(OpenError::Identity(_))));
}

// CONV-G15
#[test]
fn startup_rejects_a_pending_envelope_with_a_retired_or_mislabelled_wire_version() {
    let (_, local, rows) = populated_store();
    let later = LocalAgent {
        wire_version: SECOND_VERSION,
        live: WireVersions::from_slice(&[SECOND_VERSION]),
        history: test_support::history_versions(),
        ..local.clone()
    };
    assert!(matches!(open(&later, &rows), Err(OpenError::OutboxTooOld { .. })));
    let mislabelled =
        with_changed_row::<OutboundRow>(&rows, |_| true, |row| row.wire_version = SECOND_VERSION);
    assert_eq!(corrupt_table(&local, &mislabelled), Table::OutboundMessages);
}

// CONV-G16
#[test]
fn history_in_a_retired_wire_version_can_still_be_verified_and_read() {
    let (world, _, _) = populated_store();
    let everyone = world.everyone();
    let mut settled = world;
    settled.settle();
    let local = settled.members[1].local();
    let later = LocalAgent {
        wire_version: SECOND_VERSION,
        live: WireVersions::from_slice(&[SECOND_VERSION]),
        ..local
    };
    let rows = settled.members[1].store.snapshot();
    open(&later, &rows).unwrap();
    let read = history::read(&rows, everyone.conversation_id(), &later.registry, &later.history)
        .unwrap()
        .unwrap();
    assert_eq!(read.entries.len(), 3);
}
