//! Tests record pages, which summarize old records so that member 0 can load a conversation without reading
//! them, and the scrub (a periodic integrity check) that verifies the pages and their records.

use std::sync::LazyLock;

use conclave_conversation::engine::{
    CacheEvent, CacheInput, Engine, FatalError, Input, IntegrityScrubCursor, OpenError, SendError,
    StepContext,
};
use conclave_conversation::membership::Membership;
use conclave_conversation::store::rows::{
    CertifiedRecordRow, IdentityBindingRow, PAGE_RECORDS, RecordPageRow,
};
use conclave_conversation::store::{Key, MemoryStore, Row, Snapshot, Table};
use conclave_conversation::values::{Plaintext, PostId};
use conclave_crypto::randomness::SeededRandomness;

use super::scenario::inject_plaintext;
use super::world::World;

/// Enough records to fill two pages, plus the most recent records, which are not paged.
pub(crate) const RECORDS: u64 = 2 * PAGE_RECORDS + 4;

/// Both members' stores after `RECORDS` posts with no eviction. Member 0 sent each post with its ordinal as
/// the send key, except for one post per page, which member 1 sent. Member 0 has acknowledged member 1's post
/// on the first page, but not the one on the second.
static STORES: LazyLock<[Snapshot; 2]> = LazyLock::new(|| {
    let mut world = World::new(2);
    world.members[0].is_lazy = true;
    world.set_policy(0, |policy| policy.sleeps = true);
    let pair = world.everyone();
    for ordinal in 0..RECORDS {
        match ordinal % PAGE_RECORDS {
            5 => world.send(1, &pair, &ordinal.to_string()),
            _ => world.send_with_key(0, &pair, &ordinal.to_string(), "mine"),
        };
        world.settle();
        if ordinal == 5 {
            let delivery = world.members[0].delivered[0].clone();
            world.acknowledge(0, &delivery);
        }
    }
    [0, 1].map(|member| world.members[member].store.snapshot())
});

/// Opens both members on copies of `STORES`, after applying `change` to member 0's store. Member 0 has not
/// loaded any conversation yet.
pub(crate) fn reopen_with_change(change: impl FnOnce(&mut Snapshot, &Key)) -> (World, Membership) {
    let mut world = World::new(2);
    let pair = world.everyone();
    let mut stores = STORES.clone();
    change(&mut stores[0], &Key::single(pair.conversation_id()));
    // The new world's Router log is empty, so remove the stored cursors.
    for (member, mut rows) in stores.into_iter().enumerate() {
        for key in rows.keys(Table::TransportCursors).cloned().collect::<Vec<_>>() {
            rows.remove(Table::TransportCursors, &key);
        }
        world.members[member].store = MemoryStore::from_snapshot(rows);
        world.members[member].randomness = SeededRandomness::new(100 + member as u64);
    }
    world.members[0].is_lazy = true;
    world.set_policy(0, |policy| policy.sleeps = true);
    world.restart(1);
    (world, pair)
}

fn edit<R: Row>(rows: &mut Snapshot, key: &Key, change: impl FnOnce(&mut R)) {
    let mut row: R = rows.row(key).unwrap().unwrap();
    change(&mut row);
    rows.apply(&[row.put()]);
}

fn damage_record(rows: &mut Snapshot, conversation: &Key) {
    edit(
        rows,
        &conversation.clone().with(9_u64),
        |row: &mut CertifiedRecordRow| drop(row.packed.votes.pop()),
    );
}

/// Corrupts the first record page by replacing the id of member 0's post at ordinal 9.
fn damage_page(rows: &mut Snapshot, conversation: &Key) {
    edit(
        rows,
        &conversation.clone().with(0_u64),
        |page: &mut RecordPageRow| {
            page.records[9].post_id = PostId::from_bytes([9; 32]);
        },
    );
}

/// Restarts member 0, and returns whether it can load the conversation.
fn can_load(world: &mut World, pair: &Membership) -> bool {
    world.restart(0);
    world.handle(0, Input::Cache(CacheInput::Load(*pair.conversation_id())));
    world.engine(0).conversation(pair.conversation_id()).is_some()
}

fn page_count(world: &World) -> usize {
    world.members[0].store.snapshot().keys(Table::RecordPages).count()
}

fn open_eager_engine(world: &World) -> Result<Engine, OpenError> {
    let context = StepContext {
        now_ms: world.now_ms,
        randomness: &mut SeededRandomness::new(1),
    };
    Engine::open(
        world.members[0].local(),
        &world.members[0].store.snapshot(),
        context,
    )
    .map(|(engine, _)| engine)
}

/// Runs a full scrub (integrity check) of member 0's store. Returns the number of steps it took, and the
/// tables of the rows that it reported as damaged.
fn scrub(world: &mut World) -> (usize, Vec<Table>) {
    let mut steps = 0;
    let mut cursor = None::<IntegrityScrubCursor>;
    world.members[0].cache_events.clear();
    while steps == 0 || cursor.is_some() {
        let step = world.call_engine(0, |engine, context| {
            let (step, next) = engine
                .run_integrity_scrub_step(cursor.map(|cursor| cursor.to_string().parse().unwrap()), context);
            cursor = next;
            step
        });
        world.commit(0, step);
        steps += 1;
    }
    let reported = world.members[0].cache_events.iter().map(|event| match event {
        CacheEvent::Quarantined {
            damage: Some(OpenError::Corrupt(corruption)),
            ..
        } => corruption.table,
        other => panic!("{other:?}"),
    });
    (steps, reported.collect())
}

mod thorough {
    use super::*;

    #[test]
    fn loading_restores_send_keys_and_quota_usage_from_a_page_without_reading_its_records() {
        let (world, _) = reopen_with_change(|_, _| ());
        let whole = open_eager_engine(&world).unwrap();
        let (mut world, pair) = reopen_with_change(|rows, conversation| {
            for ordinal in 0..PAGE_RECORDS {
                rows.remove(Table::CertifiedRecords, &conversation.clone().with(ordinal));
            }
        });
        assert!(can_load(&mut world, &pair));
        let bytes = |engine: &Engine| {
            engine
                .contacts()
                .map(|view| (view.used_bytes, view.quota_bytes))
                .next()
        };
        assert_eq!(bytes(world.engine(0)).unwrap(), bytes(&whole).unwrap());
        let again = world.send_with_key(0, &pair, "9", "mine");
        let other = world.send_with_key(0, &pair, "9", "changed");
        let chain = world.chain(1, &pair);
        assert_eq!(
            world.members[0].sent[&again].as_ref().unwrap().record_hash,
            chain[9]
        );
        assert!(matches!(
            world.members[0].sent[&other],
            Err(SendError::KeyTaken { .. })
        ));
        assert!(world.post(0, &pair, "goes on"));
    }

    #[test]
    fn records_are_paged_only_after_their_deliveries_are_acknowledged() {
        let (mut world, pair) = reopen_with_change(|_, _| ());
        assert_eq!(page_count(&world), 1, "it was made without a load");
        assert!(can_load(&mut world, &pair));
        assert_eq!(
            (page_count(&world), world.members[0].texts()),
            (1, vec!["69".to_owned()])
        );
        let delivery = world.members[0].delivered[0].clone();
        world.acknowledge(0, &delivery);
        assert!(can_load(&mut world, &pair));
        assert_eq!((page_count(&world), world.members[0].delivered.len()), (2, 1));
        assert!(can_load(&mut world, &pair) && open_eager_engine(&world).is_ok());
    }

    #[test]
    fn the_integrity_scrub_runs_page_by_page_and_leaves_an_intact_store_unchanged() {
        let (mut world, _) = reopen_with_change(|_, _| ());
        let before = world.members[0].store.snapshot();
        assert_eq!(scrub(&mut world), (4, Vec::new()));
        assert_eq!(world.members[0].store.snapshot(), before);
        assert!(world.members[0].transmits.is_empty());
    }

    #[test]
    fn a_conversation_no_longer_loads_after_the_scrub_finds_a_corrupt_old_record() {
        let (mut world, pair) = reopen_with_change(damage_record);
        assert!(can_load(&mut world, &pair));
        assert_eq!(scrub(&mut world).1, [Table::CertifiedRecords]);
        assert!(!can_load(&mut world, &pair) && !can_load(&mut world, &pair));
    }

    #[test]
    fn a_corrupt_page_is_detected_by_eager_startup_and_by_the_scrub_and_is_then_rebuilt() {
        let (mut world, pair) = reopen_with_change(damage_page);
        assert!(
            matches!(open_eager_engine(&world), Err(OpenError::Corrupt(found)) if found.table == Table::RecordPages)
        );
        assert_eq!(scrub(&mut world).1, [Table::RecordPages]);
        assert!(can_load(&mut world, &pair) && open_eager_engine(&world).is_ok());
        assert_eq!(page_count(&world), 1);
    }

    #[test]
    fn our_own_post_missing_from_a_corrupt_page_is_not_mistaken_for_another_use_of_our_key() {
        for is_hidden in [true, false] {
            let (mut world, pair) = reopen_with_change(|rows, conversation| {
                if is_hidden {
                    damage_page(rows, conversation);
                }
            });
            assert!(can_load(&mut world, &pair));
            world.crash(1);
            let mut post = world.history(1, &pair)[9].record_core.post_intent().clone();
            if !is_hidden {
                post.post_id = PostId::from_bytes([8; 32]);
            }
            inject_plaintext(&mut world, &pair, 0, &Plaintext::Notice(Box::new(post)).encode());
            world.deliver_one(0);
            let rows = world.members[0].store.snapshot();
            let identity: IdentityBindingRow =
                rows.row(&IdentityBindingRow::singleton_key()).unwrap().unwrap();
            let is_unsure = matches!(world.members[0].fatal, Some(FatalError::Unloadable(_)));
            assert_eq!((is_unsure, identity.key_used_elsewhere), (is_hidden, !is_hidden));
        }
    }
}
