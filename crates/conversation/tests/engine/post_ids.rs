//! Tests that a record that reuses a post id is rejected on every path, even if a quorum signed it.

use conclave_conversation::engine::{CorruptRowError, Engine, IgnoreReason, OpenError, StepContext, history};
use conclave_conversation::membership::Membership;
use conclave_conversation::store::rows::{
    CertifiedRecordRow, ConversationStateRow, ProposalLockRow, StagedRecordRow,
};
use conclave_conversation::store::{Row, Snapshot, Table};
use conclave_conversation::values::{ActionCore, ClosedSchemaValue};
use conclave_conversation::verification::{VerificationError, VerifiedCertifiedRecord};
use conclave_crypto::randomness::SeededRandomness;

use super::world::World;
use super::{builders, scenario};

/// A four-member conversation with one post by member 1, and a second post that reuses its id and that
/// members 1 to 3 have certified.
struct Conflict {
    world: World,
    everyone: Membership,
    action: ActionCore,
    certified: VerifiedCertifiedRecord,
}

impl Conflict {
    fn new() -> Self {
        let mut world = World::new(4);
        let everyone = world.everyone();
        let request = world.send(1, &everyone, "first");
        world.settle();
        let mut action = builders::post(&world, &everyone, 1, "changed");
        let ActionCore::Post(core) = &mut action else {
            unreachable!()
        };
        core.post_intent.post_id = world.members[1].bound[&request];
        core.post_intent_hash = core.post_intent.hash();
        let certified = builders::certified_record(&world, &everyone, &action, &[1, 2, 3]);
        (1..4).for_each(|member| world.crash(member));
        Conflict {
            world,
            everyone,
            action,
            certified,
        }
    }

    fn assert_ignored(&mut self) {
        self.world.settle();
        let ignored = std::mem::take(&mut self.world.members[0].ignored);
        assert!(ignored.contains(&IgnoreReason::PostExists), "{ignored:?}");
        assert_eq!(scenario::rows::<StagedRecordRow>(&self.world, 0).len(), 1);
    }

    /// Returns a copy of member 0's store in which the conflicting post is locked.
    fn locked_store(&self) -> Snapshot {
        let mut rows = self.world.members[0].store.snapshot();
        let previous = *self.action.previous_record_hash().unwrap();
        let lock = ProposalLockRow {
            conversation_id: *self.everyone.conversation_id(),
            predecessor_key: previous.to_string(),
            previous_record_hash: Some(previous),
            action_hash: *self.certified.record().action_hash(),
            canonical_action_core: String::from_utf8(self.action.encode()).unwrap(),
        };
        put(&mut rows, &lock);
        rows
    }

    /// Returns a copy of member 0's store in which the conflicting post is part of the certified chain.
    fn certified_store(&self) -> Snapshot {
        let mut rows = self.world.members[0].store.snapshot();
        let row = CertifiedRecordRow {
            ordinal: 1,
            record_hash: *self.certified.record().hash(),
            packed: history::pack_record(&self.certified, &self.everyone),
            ..rows.rows().unwrap().remove(0)
        };
        put(&mut rows, &row);
        let mut state = rows.rows::<ConversationStateRow>().unwrap().remove(0);
        (state.head_ordinal, state.head_record_hash) = (1, Some(row.record_hash));
        put(&mut rows, &state);
        rows
    }

    fn expect_corruption(&self, rows: &Snapshot) -> CorruptRowError {
        let context = StepContext {
            now_ms: 0,
            randomness: &mut SeededRandomness::new(1),
        };
        match Engine::open(self.world.members[0].local(), rows, context).map(|_| ()) {
            Err(OpenError::Corrupt(corruption)) => corruption,
            other => panic!("{other:?}"),
        }
    }
}

fn put<R: Row>(rows: &mut Snapshot, row: &R) {
    rows.insert(R::TABLE, row.key(), row.encode());
}

// CONV-D08
#[test]
fn a_record_with_a_reused_post_id_is_ignored_in_normal_traffic_and_during_catch_up() {
    let mut conflict = Conflict::new();
    let everyone = conflict.everyone.clone();
    let record = conflict.certified.to_value();
    let copy = record.action_certified_record.clone();
    scenario::inject(&mut conflict.world, &everyone, 2, copy.clone());
    conflict.assert_ignored();
    scenario::inject(&mut conflict.world, &everyone, 2, record.clone());
    conflict.assert_ignored();

    conflict.world.lose_unread(0, &everyone);
    conflict.world.settle();
    scenario::inject(&mut conflict.world, &everyone, 2, copy);
    conflict.assert_ignored();
    scenario::respond_with_item(&mut conflict.world, &everyone, 2, record, false);
    conflict.assert_ignored();
}

// CONV-D08, CONV-G12
#[test]
fn startup_and_history_reads_reject_a_stored_chain_that_reuses_a_post_id() {
    let conflict = Conflict::new();
    let rows = conflict.certified_store();
    let local = conflict.world.members[0].local();
    let reused = VerificationError::PostIdReused(conflict.action.post_intent().post_id).to_string();
    let read = history::read(
        &rows,
        conflict.everyone.conversation_id(),
        &local.registry,
        &local.history,
    );
    assert_eq!(read.map(|_| ()).unwrap_err().problem, reused);
    assert_eq!(conflict.expect_corruption(&rows).problem, reused);
}

// CONV-D08
#[test]
fn startup_rejects_a_locked_proposal_that_reuses_a_post_id() {
    let conflict = Conflict::new();
    let rejection = conflict.expect_corruption(&conflict.locked_store());
    assert_eq!(rejection.table, Table::ProposalLocks);
    assert!(rejection.problem.contains("post id"), "{rejection:?}");
}
