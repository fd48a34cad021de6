//! Tests that conversations from layout 3, which had public topics, go on on private ones.

use conclave_conversation::engine::Standing;
use conclave_conversation::store::migration::Layouts;
use conclave_conversation::store::{MemoryStore, Row, SchemaRow, Snapshot};

use crate::scenario::behind;
use crate::world::World;

/// Migrates the rows of a store of layout 3.
pub(crate) fn migrated(rows: &Snapshot) -> Snapshot {
    let mut rows = rows.clone();
    rows.apply(&Layouts::RELEASED.migrate(&rows, 3).unwrap());
    rows
}

/// Treats all stores as layout 3, whose secrets and cursors the migration drops unread. The new topics are empty.
fn upgrade(world: &mut World) {
    world.router.log.clear();
    world.router.forget();
    for member in 0..world.members.len() {
        world.crash(member);
        let mut rows = world.members[member].store.snapshot();
        rows.apply(&[SchemaRow::fresh(Layouts::RELEASED, "id").put()]);
        world.members[member].store = MemoryStore::from_snapshot(migrated(&rows));
    }
}

#[test]
fn a_group_goes_on_in_any_order_of_upgrades_and_a_member_gets_what_it_had_not_read() {
    for order in [[0, 1, 2, 3], [3, 2, 1, 0]] {
        let (mut world, everyone) = behind(4, 3);
        let history = world.chain(0, &everyone);
        world.send(2, &everyone, "unsent");
        upgrade(&mut world);
        for member in order {
            world.restart(member);
            world.run_out();
        }
        assert_eq!(world.engine(0).standing(&world.members[3].id()), Standing::Known);
        assert_eq!(
            world.engine(3).standing(&world.members[0].id()),
            Standing::Stranger
        );
        assert!(world.post(3, &everyone, "private"));
        for member in 0..4 {
            world.restart(member);
            let chain = world.chain(member, &everyone);
            assert_eq!((&chain[..3], chain.len()), (&history[..], 5));
        }
    }
}

#[test]
fn a_beginning_that_the_upgrade_interrupted_is_finished() {
    for (members, beginner, away) in [(2, 0, 1), (4, 0, 3), (4, 2, 0)] {
        let mut world = World::new(members);
        let everyone = world.everyone();
        world.crash(away);
        assert!(!world.post(beginner, &everyone, "first"));
        upgrade(&mut world);
        (0..members).for_each(|member| world.restart(member));
        world.settle();
        assert_eq!(
            world.chain(away, &everyone).len(),
            1,
            "{members} members, begun by {beginner}"
        );
    }
}
