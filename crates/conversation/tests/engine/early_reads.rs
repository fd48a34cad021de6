//! Tests what a web page can read while its store is still being verified (decision 0085). The store belongs
//! to member 0.

use conclave_conversation::engine::history::{HistoryPage, HistoryStart};
use conclave_conversation::engine::limits::EARLY_UNDECIDED_MAX;
use conclave_conversation::engine::{
    ConsentChoice, CorruptRowError, EarlyHistoryReader, EarlyHistoryReaderBuilder,
};
use conclave_conversation::membership::Membership;
use conclave_conversation::store::rows::{CertifiedRecordRow, WatchedConversationRow};
use conclave_conversation::store::{Row, Snapshot, Table};
use conclave_conversation::values::{CatchUpItem, ConversationId};
use conclave_crypto::test_hook::verification_count;

use super::users::world_with_users;
use super::world::World;

fn reader(world: &World, rows: &Snapshot) -> EarlyHistoryReader {
    let start = EarlyHistoryReaderBuilder::start(world.members[0].local(), rows);
    start.and_then(EarlyHistoryReaderBuilder::finish).unwrap()
}

fn read(world: &World, rows: &Snapshot, after: u64, limit: usize) -> Result<HistoryPage, CorruptRowError> {
    let mut reader = reader(world, rows);
    let plan = reader.plan(*world.everyone().conversation_id(), after, limit);
    let plan = plan.unwrap();
    let mut read_results = Snapshot::new();
    for read in plan.reads() {
        read_results.add_read_result(&read, rows.read(&read));
    }
    reader.read(&plan, &read_results)
}

fn world_with_posts(posts: usize) -> World {
    let mut world = World::new(2);
    for number in 0..posts {
        assert!(world.post(number % 2, &world.everyone(), &format!("post {number}")));
    }
    world
}

fn record(world: &World, rows: &Snapshot, ordinal: u64) -> CertifiedRecordRow {
    let key = CertifiedRecordRow::key_for(*world.everyone().conversation_id(), ordinal);
    rows.row(&key).unwrap().unwrap()
}

fn put(rows: &mut Snapshot, row: &CertifiedRecordRow) {
    rows.insert(Table::CertifiedRecords, row.key(), row.encode());
}

#[test]
fn the_early_reader_returns_the_same_records_as_the_engine_even_across_a_reanchor() {
    let mut world = world_with_posts(3);
    let everyone = world.everyone();
    world.restart_router(2);
    world.run_until_idle();
    assert!(world.post(0, &everyone, "after the restore"));
    let rows = world.members[0].store.snapshot();
    for after in 0..6 {
        let start = HistoryStart::AfterRecords(after);
        let engine = &mut world.members[0].engine.as_mut().unwrap();
        let plan = engine.plan_history(everyone.conversation_id(), None, start, 10);
        let mut expected = engine.read_history(plan.unwrap(), &rows).unwrap();
        assert_eq!(expected.snapshot.end.reanchors, 1);
        expected
            .items
            .retain(|item| matches!(item, CatchUpItem::CertifiedRecord(_)));
        let early = read(&world, &rows, after, 10).unwrap();
        assert_eq!(early.items, expected.items);
        assert_eq!(early.snapshot.end.records, 4);
    }
    assert_eq!(read(&world, &rows, 1, 2).unwrap().next.records, 3);
}

#[test]
fn reading_the_last_page_costs_the_same_regardless_of_history_length() {
    let [short, long] = [3, 12].map(|posts| {
        let world = world_with_posts(posts);
        let mut rows = world.members[0].store.snapshot();
        for old in 0..posts as u64 - 2 {
            let key = record(&world, &rows, old).key();
            rows.remove(Table::CertifiedRecords, &key);
        }
        let before = verification_count();
        assert_eq!(read(&world, &rows, posts as u64 - 2, 2).unwrap().items.len(), 2);
        verification_count() - before
    });
    assert!(short > 0);
    assert_eq!(long, short);
}

// CONV-G11
#[test]
fn an_early_read_fails_if_a_record_is_modified_missing_or_out_of_order() {
    let world = world_with_posts(4);
    let sound = world.members[0].store.snapshot();
    let moved = |from, ordinal| CertifiedRecordRow {
        ordinal,
        ..record(&world, &sound, from)
    };
    let mut forged = record(&world, &sound, 2);
    forged.packed.votes = record(&world, &sound, 1).packed.votes;
    for (rows, after, problem) in [
        (vec![forged], 1, "does not verify"),
        (vec![moved(1, 2), moved(2, 1)], 1, "does not extend"),
        (vec![moved(2, 3)], 3, "not the last record"),
        (vec![moved(3, 2)], 2, "not the last record"),
    ] {
        let mut damaged = sound.clone();
        rows.iter().for_each(|row| put(&mut damaged, row));
        let error = read(&world, &damaged, after, 4).unwrap_err().to_string();
        assert!(error.contains(problem), "{error}");
    }
    let mut damaged = sound.clone();
    damaged.remove(Table::CertifiedRecords, &record(&world, &sound, 2).key());
    assert!(read(&world, &damaged, 1, 4).is_err());
}

#[test]
fn the_early_reader_omits_conversations_with_strangers_and_blocked_users() {
    let mut world = world_with_users(&["owner", "dana", "dana", "eve", "eve", "stranger", "silent"]);
    let direct = |world: &World, other| world.membership(&[0, other]);
    let group = world.membership(&[0, 1, 3]);
    for (author, membership) in [
        (0, direct(&world, 1)),
        (2, direct(&world, 2)),
        (0, direct(&world, 3)),
        (0, group.clone()),
        (5, direct(&world, 5)),
    ] {
        assert!(world.post(author, &membership, "hello"));
    }
    let card = |world: &World, member: usize| world.members[member].agent.card.clone();
    // Block Eve through her second device (member 4), which has no conversation with member 0.
    world.choose(0, ConsentChoice::Block(card(&world, 4)));
    world.choose(0, ConsentChoice::MarkKnown(card(&world, 6)));

    let reader = reader(&world, &world.members[0].store.snapshot());
    let listed: Vec<(&Membership, u64)> = reader.conversations().collect();
    let expected = [direct(&world, 1), direct(&world, 2), group];
    assert_eq!(listed.len(), expected.len());
    assert!(
        expected
            .iter()
            .all(|membership| listed.contains(&(membership, 1)))
    );
    for other in [3, 5, 6] {
        let id = *direct(&world, other).conversation_id();
        assert!(reader.plan(id, 0, 1).is_none());
    }
}

#[test]
fn the_early_reader_checks_a_limited_number_of_unanswered_groups() {
    let mut world = World::new(3);
    assert!(world.post(1, &world.everyone(), "hello"));
    let mut rows = world.members[0].store.snapshot();
    let group = rows.rows::<WatchedConversationRow>().unwrap().remove(0);
    for number in 0..=u8::MAX {
        let row = WatchedConversationRow {
            conversation_id: ConversationId::from_bytes([number; 32]),
            watch_sequence: group.watch_sequence + 1 + u64::from(number),
            is_met: true,
            ..group.clone()
        };
        rows.insert(Table::WatchedConversations, row.key(), row.encode());
    }
    let mut start = EarlyHistoryReaderBuilder::start(world.members[0].local(), &rows).unwrap();
    let steps = (0..).take_while(|_| start.advance() != Ok(true)).count();
    assert_eq!(steps, EARLY_UNDECIDED_MAX);
}

#[test]
fn the_early_reader_checks_a_limited_number_of_strangers_and_still_lists_older_conversations() {
    let mut world = world_with_users(&["owner", "dana", "dana"]);
    assert!(world.post(0, &world.membership(&[0, 1]), "hello"));
    assert!(world.post(2, &world.membership(&[0, 2]), "from my phone"));
    let mut rows = world.members[0].store.snapshot();
    let entries: Vec<WatchedConversationRow> = rows.rows().unwrap();
    let undecided = entries.iter().find(|row| !row.is_consent_decided()).unwrap();
    // Add conversation rows that lack a membership, so that each of them fails verification.
    for number in 0..=u8::MAX {
        let row = WatchedConversationRow {
            conversation_id: ConversationId::from_bytes([number; 32]),
            watch_sequence: undecided.watch_sequence + 1 + u64::from(number),
            ..undecided.clone()
        };
        rows.insert(Table::WatchedConversations, row.key(), row.encode());
    }
    let mut start = EarlyHistoryReaderBuilder::start(world.members[0].local(), &rows).unwrap();
    let steps = (0..).take_while(|_| start.advance() != Ok(true)).count();
    assert_eq!(steps, 1 + EARLY_UNDECIDED_MAX);
    assert_eq!(start.finish().unwrap().conversations().count(), 2);
}
