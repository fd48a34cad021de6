//! Tests history reads: verified pages within one snapshot, and failures on corrupt rows.

use conclave_conversation::engine::CorruptRowError;
use conclave_conversation::engine::history::{
    HistoryCursor, HistoryError, HistoryPage, HistorySnapshot, HistoryStart,
};
use conclave_conversation::export::{ExportLine, ExportStart, ExportVerifier};
use conclave_conversation::membership::Membership;
use conclave_conversation::store::rows::{
    AnchorRow, CertifiedRecordRow, ConversationStateRow, MembershipRow, PackedAction, StatementForm,
};
use conclave_conversation::store::{MemoryStore, Row, Snapshot, Table};
use conclave_conversation::test_support::{self, Agent, SECOND_VERSION};
use conclave_conversation::values::{CatchUpItem, ClosedSchemaValue, MembershipHash, PostId, RecordHash};
use conclave_crypto::WireVersions;

use super::scenario::{are_recovered, inject, pages, request, world_with_lagging_member};
use super::world::{Release, World};

const FROM_START: HistoryStart = HistoryStart::AfterRecords(0);

/// Certifies posts from each member in turn. The Router restarts after the second post.
fn world_with_history(members: usize, posts: usize) -> (World, Membership) {
    let mut world = World::new(members);
    let everyone = world.everyone();
    for number in 0..posts {
        if number == 2 {
            world.restart_router(1);
            world.run_until_idle();
        }
        world.send(number % members, &everyone, &format!("post {number}"));
        world.run_until_idle();
    }
    (world, everyone)
}

/// Runs the store reads that a history plan asks for against member 0's store.
fn read_rows(world: &World, reads: &[conclave_conversation::store::RowRead]) -> Snapshot {
    world.members[0].store.read(reads)
}

fn read_page(
    world: &mut World,
    everyone: &Membership,
    snapshot: Option<HistorySnapshot>,
    start: HistoryStart,
    items_max: usize,
) -> Result<HistoryPage, HistoryError> {
    let id = everyone.conversation_id();
    let engine = world.members[0].engine.as_ref().unwrap();
    let plan = engine.plan_history(id, snapshot, start, items_max)?;
    let rows = read_rows(world, plan.store_reads());
    let engine = world.members[0].engine.as_mut().unwrap();
    Ok(engine.read_history(plan, &rows).expect("a page that verifies"))
}

/// Reads all items of a snapshot, in pages of at most `items_max`.
fn read_all_items(
    world: &mut World,
    everyone: &Membership,
    first: HistoryPage,
    items_max: usize,
) -> Vec<CatchUpItem> {
    let mut items = first.items;
    let snapshot = first.snapshot;
    let mut next = first.next;
    while next != snapshot.end {
        let start = HistoryStart::Cursor(next);
        let page = read_page(world, everyone, Some(snapshot), start, items_max).unwrap();
        assert_eq!((page.start, page.snapshot), (next, snapshot));
        assert!((1..=items_max).contains(&page.items.len()));
        next = page.next;
        items.extend(page.items);
    }
    items
}

fn hashes(items: &[CatchUpItem]) -> Vec<RecordHash> {
    let hash = |item: &CatchUpItem| match item {
        CatchUpItem::CertifiedRecord(record) => Some(record.action_certified_record.record_hash),
        CatchUpItem::CompletedReanchor(_) => None,
    };
    items.iter().filter_map(hash).collect()
}

#[test]
fn history_pages_of_any_size_return_every_record_and_reanchor_once_and_in_order() {
    let (mut world, everyone) = world_with_history(3, 5);
    let chain = world.chain(0, &everyone);
    for items_max in 1..=7 {
        let first = read_page(&mut world, &everyone, None, FROM_START, items_max).unwrap();
        assert_eq!(
            first.snapshot.end,
            HistoryCursor {
                records: 5,
                reanchors: 1
            }
        );
        let items = read_all_items(&mut world, &everyone, first, items_max);
        assert_eq!(hashes(&items), chain, "in pages of {items_max}");
        let reanchors: Vec<_> = items
            .iter()
            .enumerate()
            .filter(|(_, item)| matches!(item, CatchUpItem::CompletedReanchor(_)))
            .map(|(index, _)| index)
            .collect();
        assert_eq!(reanchors, [2]);
    }
}

#[test]
fn a_history_snapshot_excludes_records_and_reanchors_certified_after_it() {
    let (mut world, everyone) = world_with_history(2, 3);
    let before = world.chain(0, &everyone);
    let first = read_page(&mut world, &everyone, None, FROM_START, 1).unwrap();
    world.send(1, &everyone, "later");
    world.run_until_idle();
    world.restart_router(2);
    world.run_until_idle();
    assert!(are_recovered(&world, &[0, 1], &everyone));
    let items = read_all_items(&mut world, &everyone, first, 1);
    assert_eq!(hashes(&items), before);
    assert_eq!(items.len(), before.len() + 1, "one re-anchor was complete then");
    // A snapshot stays valid across a restart, because it is only a position in an append-only chain.
    let first = read_page(&mut world, &everyone, None, FROM_START, 1).unwrap();
    world.restart(0);
    let items = read_all_items(&mut world, &everyone, first, 2);
    assert_eq!((hashes(&items).len(), items.len()), (4, 6));
}

#[test]
fn a_history_page_can_start_from_a_record_hash_a_record_count_or_a_post_id() {
    let (mut world, everyone) = world_with_history(2, 4);
    let history = world.history(0, &everyone);
    for (ordinal, entry) in history.iter().enumerate() {
        let after = HistoryStart::After(entry.record_hash);
        let by_hash = read_page(&mut world, &everyone, None, after, 10).unwrap();
        let after = HistoryStart::AfterRecords(ordinal as u64 + 1);
        let by_number = read_page(&mut world, &everyone, None, after, 10).unwrap();
        let rest: Vec<_> = history[ordinal + 1..]
            .iter()
            .map(|entry| entry.record_hash)
            .collect();
        assert_eq!(hashes(&by_hash.items), rest);
        assert_eq!(by_hash.items, by_number.items);
        let intent = entry.record_core.post_intent();
        for author in [None, Some(intent.author_agent_id)] {
            let at = HistoryStart::Post(intent.post_id, author);
            let one = read_page(&mut world, &everyone, None, at, 1).unwrap();
            assert_eq!(hashes(&one.items), [entry.record_hash]);
            assert_eq!(one.start.records, ordinal as u64);
        }
        let stranger = HistoryStart::Post(intent.post_id, Some(Agent::new(40).id()));
        let error = read_page(&mut world, &everyone, None, stranger, 1).unwrap_err();
        assert_eq!(error, HistoryError::UnknownPost);
    }
    let behind = read_page(&mut world, &everyone, None, HistoryStart::AfterRecords(99), 10).unwrap();
    assert!(behind.items.is_empty());
    for (start, error) in [
        (
            HistoryStart::After(RecordHash::from_bytes([1; 32])),
            HistoryError::UnknownRecord,
        ),
        (
            HistoryStart::Post(PostId::from_bytes([1; 32]), None),
            HistoryError::UnknownPost,
        ),
    ] {
        assert_eq!(
            read_page(&mut world, &everyone, None, start, 1).unwrap_err(),
            error
        );
    }
    let pair = world.membership(&[0, 1]);
    let nobody = test_support::Conversation::new(5).membership;
    assert!(read_page(&mut world, &pair, None, FROM_START, 1).is_ok());
    assert_eq!(
        read_page(&mut world, &nobody, None, FROM_START, 1).unwrap_err(),
        HistoryError::UnknownConversation
    );
}

#[test]
fn reading_history_rejects_a_snapshot_that_does_not_match_the_conversation() {
    let (mut world, everyone) = world_with_history(3, 3);
    let pair = world.membership(&[0, 1]);
    world.send(0, &pair, "to one alone");
    world.run_until_idle();
    let of_pair = read_page(&mut world, &pair, None, FROM_START, 1)
        .unwrap()
        .snapshot;
    let own = read_page(&mut world, &everyone, None, FROM_START, 1)
        .unwrap()
        .snapshot;
    let mut longer = own;
    longer.end.records += 1;
    let mut headless = own;
    headless.head = None;
    let mut reanchored = own;
    reanchored.end.reanchors += 1;
    for snapshot in [of_pair, longer, headless, reanchored] {
        let read = read_page(&mut world, &everyone, Some(snapshot), FROM_START, 1);
        assert_eq!(read.unwrap_err(), HistoryError::ForeignSnapshot, "{snapshot:?}");
    }
}

#[test]
fn a_history_page_reads_only_the_store_rows_that_it_needs() {
    let (world, everyone) = world_with_history(2, 6);
    let id = everyone.conversation_id();
    let reads = |world: &World, start, items_max| {
        let engine = world.members[0].engine.as_ref().unwrap();
        engine
            .plan_history(id, None, start, items_max)
            .unwrap()
            .store_reads()
            .len()
    };
    // Two reads for membership and state, and two per record: its row and its anchor.
    assert_eq!(reads(&world, FROM_START, 1), 2 + 2);
    assert_eq!(reads(&world, HistoryStart::AfterRecords(3), 2), 2 + 2 * 2);
}

/// Returns a copy of `rows` in which the first row that matches `pick` has been changed or removed.
fn with_changed_row<R: Row>(
    rows: &Snapshot,
    pick: impl Fn(&R) -> bool,
    change: impl FnOnce(&mut R) -> bool,
) -> Snapshot {
    let row = rows.rows::<R>().unwrap().into_iter().find(|row| pick(row));
    let mut row = row.expect("such a row");
    let mut copy = rows.clone();
    copy.apply(&[row.delete()]);
    if change(&mut row) {
        copy.insert(R::TABLE, row.key(), row.encode());
    }
    copy
}

// CONV-G11, CONV-G12
#[test]
fn a_corrupt_row_fails_only_the_history_pages_that_need_it_and_the_error_identifies_it() {
    let (mut world, everyone) = world_with_history(2, 4);
    let chain = world.chain(0, &everyone);
    let second = chain[1];
    let rows = world.members[0].store.snapshot();
    let mut read = |rows: &Snapshot, after: u64, items_max| -> Result<usize, CorruptRowError> {
        let engine = world.members[0].engine.as_mut().unwrap();
        let start = HistoryStart::AfterRecords(after);
        let plan = engine.plan_history(everyone.conversation_id(), None, start, items_max);
        engine
            .read_history(plan.unwrap(), rows)
            .map(|page| page.items.len())
    };
    // Fill the evidence cache with a valid read. Corrupt rows must still fail afterwards.
    assert_eq!(read(&rows, 0, 10), Ok(5));

    let records: Vec<CertifiedRecordRow> = rows.rows().unwrap();
    let spoilt = |change: &dyn Fn(&mut CertifiedRecordRow)| {
        let mut row = records[1].clone();
        change(&mut row);
        let mut rows = rows.clone();
        rows.apply(&[row.put()]);
        rows
    };
    let bad = [
        (
            "a post of another author",
            spoilt(&|row| match &mut row.packed.action {
                PackedAction::Post(post) => post[0] ^= 1,
                PackedAction::Text(_) => panic!("a later post is packed"),
            }),
        ),
        (
            "no post",
            spoilt(&|row| row.packed.action = PackedAction::Post(Vec::new())),
        ),
        (
            "another record in its place",
            spoilt(&|row| {
                *row = CertifiedRecordRow {
                    ordinal: 1,
                    ..records[0].clone()
                }
            }),
        ),
        (
            "no row",
            with_changed_row::<CertifiedRecordRow>(&rows, |row| row.ordinal == 1, |_| false),
        ),
        (
            "a vote filed under a stranger",
            spoilt(&|row| row.packed.votes[1].member = 2),
        ),
        (
            "a vote whose bytes changed",
            spoilt(&|row| match &mut row.packed.votes[0].form {
                StatementForm::Signature(signature) => signature[0] ^= 1,
                StatementForm::Text(_) => panic!("a vote is packed"),
            }),
        ),
        (
            "a vote about another record",
            spoilt(&|row| row.packed.votes[0] = records[0].packed.votes[0].clone()),
        ),
        ("a vote too few", spoilt(&|row| row.packed.votes.truncate(1))),
    ];
    for (what, rows) in &bad {
        let corruption = read(rows, 0, 10).unwrap_err();
        let named = (Table::CertifiedRecords, records[1].key().to_string());
        assert_eq!((corruption.table, corruption.key), named, "{what}");
        assert_eq!(read(rows, 2, 10), Ok(3), "{what}: what follows it is read");
    }

    // A corrupt genesis anchor makes the records under it unreadable, but the re-anchor and the later records
    // can still be read.
    let first_anchor = with_changed_row::<AnchorRow>(
        &rows,
        |row| row.position == 0,
        |row| {
            row.selected_record_hash = Some(second);
            true
        },
    );
    assert_eq!(read(&first_anchor, 0, 1).unwrap_err().table, Table::Anchors);
    assert_eq!(read(&first_anchor, 2, 10), Ok(3));
    let misplaced = with_changed_row::<AnchorRow>(
        &rows,
        |row| row.position == 1,
        |row| {
            row.position = 2;
            true
        },
    );
    assert_eq!(read(&misplaced, 2, 10).unwrap_err().table, Table::Anchors);
    assert_eq!(read(&misplaced, 0, 2), Ok(2));

    // A corrupt membership or state row makes every page fail.
    let membership = with_changed_row::<MembershipRow>(
        &rows,
        |_| true,
        |row| {
            row.membership_hash = MembershipHash::from_bytes([0; 32]);
            true
        },
    );
    let cards = with_changed_row::<MembershipRow>(
        &rows,
        |_| true,
        |row| {
            row.canonical_membership.push(' ');
            true
        },
    );
    for rows in [membership, cards] {
        assert_eq!(read(&rows, 0, 1).unwrap_err().table, Table::Memberships);
    }
    let behind = with_changed_row::<ConversationStateRow>(
        &rows,
        |_| true,
        |row| {
            row.head_ordinal -= 1;
            true
        },
    );
    assert_eq!(read(&behind, 0, 1).unwrap_err().table, Table::ConversationState);
}

// CONV-G11
#[test]
fn the_engine_stops_instead_of_answering_a_catch_up_request_from_a_corrupt_row() {
    for is_bad in [false, true] {
        let (mut world, everyone) = world_with_lagging_member(4, 3);
        let rows = world.members[0].store.snapshot();
        let second = world.chain(0, &everyone)[1];
        if is_bad {
            let spoil = |row: &mut CertifiedRecordRow| row.packed.votes.pop().is_some();
            let rows = with_changed_row::<CertifiedRecordRow>(&rows, |row| row.record_hash == second, spoil);
            world.members[0].store = MemoryStore::from_snapshot(rows);
        }
        let asked = request(&world, &everyone, 3, true);
        let before = pages(&world, &everyone, 0).len();
        inject(&mut world, &everyone, 3, asked);
        world.settle();
        assert_eq!(world.members[0].fatal.is_some(), is_bad);
        assert_eq!(pages(&world, &everyone, 0).len() == before, is_bad);
    }
}

// CONV-G16
#[test]
fn history_pages_in_a_retired_wire_version_can_still_be_read() {
    let (mut world, everyone) = world_with_history(2, 3);
    let chain = world.chain(0, &everyone);
    world.crash(0);
    world.members[0].release = Release {
        emits: SECOND_VERSION,
        live: WireVersions::from_slice(&[SECOND_VERSION]),
    };
    world.open(0);
    let first = read_page(&mut world, &everyone, None, FROM_START, 10).unwrap();
    assert_eq!(hashes(&first.items), chain);
}

#[test]
fn encoded_history_items_verify_as_the_lines_of_an_export() {
    let (mut world, everyone) = world_with_history(4, 5);
    let first = read_page(&mut world, &everyone, None, FROM_START, 2).unwrap();
    let descriptor = first.membership.descriptor().encode();
    let items = read_all_items(&mut world, &everyone, first, 2);
    let mut verifier = ExportVerifier::new(
        test_support::registry(),
        test_support::history_versions(),
        ExportStart::Genesis,
    );
    verifier.verify_line(&descriptor).unwrap();
    let records = items
        .iter()
        .filter_map(|item| match verifier.verify_line(&item.encode()) {
            Ok(ExportLine::Record(record)) => Some(*record.record().hash()),
            Ok(ExportLine::Reanchor(_)) => None,
            other => panic!("{other:?}"),
        });
    assert_eq!(records.collect::<Vec<_>>(), world.chain(0, &everyone));
    verifier.verify_end(b"").unwrap();
}
