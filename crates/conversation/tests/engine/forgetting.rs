//! Tests deleting a direct conversation, in both eager and lazy engines. Member 0 forgets member 1.

use conclave_conversation::engine::{
    AcceptPolicy, CacheInput, ConsentChoice, ContactStatus, Engine, IgnoreReason, Input, OpenError,
    SendError, StepContext, TimerId,
};
use conclave_conversation::store::rows::{PAGE_RECORDS, Party, TombstoneRow};
use conclave_conversation::store::{Key, RowRead, Snapshot, Table};
use conclave_crypto::base64url;
use conclave_crypto::randomness::SeededRandomness;

use super::lazy::{send_cache_input, sleep, wake};
use super::pages::{RECORDS, reopen_with_change};
use super::users::world_with_users;
use super::world::{CrashPoint, World};

fn in_both_engines(users: &[&str], test: impl Fn(World)) {
    for is_lazy in [false, true] {
        let mut world = world_with_users(users);
        world.members[0].is_lazy = is_lazy;
        world.set_policy(0, |policy| policy.sleeps = is_lazy);
        test(world);
    }
}

fn forget(world: &mut World, member: usize) {
    let name = world.members[member].agent.card.agent_name().clone();
    world.handle(0, Input::Forget(name, None));
}

/// Returns the tables of member 0's store whose keys or rows mention member 1, its user or their direct
/// conversation.
fn tables_mentioning_peer(world: &World) -> Vec<Table> {
    let rows = world.members[0].store.snapshot();
    let card = &world.members[1].agent.card;
    let words = [
        card.agent_name().to_string(),
        card.agent_id().to_string(),
        card.principal_id().to_string(),
        base64url::encode(card.public_key().as_bytes()),
        world.membership(&[0, 1]).conversation_id().to_string(),
    ];
    let has_word = |(key, bytes): &(Key, Vec<u8>)| {
        let text = format!("{key} {}", String::from_utf8_lossy(bytes));
        words.iter().any(|word| text.contains(word))
    };
    let has_trace = |table: &Table| {
        rows.read(&RowRead::Prefix(*table, Key::default()))
            .iter()
            .any(has_word)
    };
    Table::ALL.into_iter().filter(has_trace).collect()
}

fn context(randomness: &mut SeededRandomness) -> StepContext<'_> {
    StepContext {
        now_ms: 0,
        randomness,
    }
}

/// Verifies all of member 0's `rows`, including the counters, by opening an eager engine on them. A lazy
/// engine skips this full check.
fn verify(world: &World, rows: &Snapshot) -> Result<(), OpenError> {
    Engine::open(
        world.members[0].local(),
        rows,
        context(&mut SeededRandomness::new(1)),
    )
    .map(drop)
}

#[test]
fn forget_leaves_only_a_tombstone_despite_pending_posts_and_keeps_other_conversations() {
    in_both_engines(&["owner", "eve", "dana"], |mut world| {
        let pair = world.membership(&[0, 1]);
        let other = world.membership(&[0, 2]);
        assert!(world.post(0, &other, "hello"));
        world.send_with_key(0, &pair, "key", "mine");
        world.settle();
        assert!(world.post(1, &pair, "not acknowledged"));
        // Member 1's post is announced and locked, and member 0's post waits behind it in the outbox.
        world.send(1, &pair, "not certified");
        while world.transmit_one(1) || world.deliver_one(0) {}
        let waiting = world.send(0, &pair, "not sent");
        let unfinished = [Table::Notices, Table::ProposalLocks, Table::OutboundMessages];
        assert!(
            unfinished
                .iter()
                .all(|table| tables_mentioning_peer(&world).contains(table))
        );

        forget(&mut world, 1);
        assert_eq!(tables_mentioning_peer(&world), [Table::Tombstones]);
        assert_eq!(world.members[0].sent[&waiting], Err(SendError::Forgotten));
        let delivery = world.members[0].delivered[0].clone();
        world.acknowledge(0, &delivery);
        world.settle();
        assert!(world.post(2, &other, "before a restart"));
        world.members[0].delivered.clear();
        world.restart(0);
        assert!(world.post(0, &other, "after it"));
        assert_eq!(world.members[0].texts(), ["before a restart"]);
        assert_eq!(tables_mentioning_peer(&world), [Table::Tombstones]);

        let mut rows = world.members[0].store.snapshot();
        assert_eq!(verify(&world, &rows), Ok(()));
        rows.remove(Table::Tombstones, &TombstoneRow::key_for(*pair.conversation_id()));
        assert!(
            matches!(verify(&world, &rows), Err(OpenError::Corrupt(row)) if row.table == Table::Sequences)
        );
    });
}

#[test]
fn a_forgotten_conversation_is_not_revived_by_a_consent_choice_a_post_or_an_invitation() {
    for restarts in [false, true] {
        in_both_engines(&["owner", "eve"], |mut world| {
            let pair = world.everyone();
            let card = world.members[1].agent.card.clone();
            world.choose(0, ConsentChoice::Block(card.clone()));
            forget(&mut world, 1);
            if restarts {
                world.restart(0);
            }
            for choice in [
                ConsentChoice::Block,
                ConsentChoice::Unblock,
                ConsentChoice::MarkKnown,
            ] {
                world.choose(0, choice(card.clone()));
            }
            world.choose(0, ConsentChoice::Accept(pair.clone()));
            let request = world.send(0, &pair, "hello");
            assert_eq!(world.members[0].sent[&request], Err(SendError::Forgotten));
            assert!(!world.post(1, &pair, "a first post"));
            assert!(world.members[0].ignored.contains(&IgnoreReason::Forgotten));
            assert!(
                world
                    .opened_messages(&pair)
                    .iter()
                    .all(|(sender, _)| *sender == 1)
            );
            assert_eq!(tables_mentioning_peer(&world), [Table::Tombstones]);
        });
    }
}

#[test]
fn forget_is_a_no_op_when_repeated_or_when_there_is_no_conversation() {
    in_both_engines(&["owner", "eve", "dana"], |mut world| {
        assert!(world.post(0, &world.membership(&[0, 1]), "hello"));
        forget(&mut world, 1);
        let before = world.members[0].store.snapshot();
        forget(&mut world, 1);
        forget(&mut world, 2);
        assert_eq!(world.members[0].store.snapshot(), before);
        assert!(world.post(2, &world.membership(&[0, 2]), "hello"));
    });
}

#[test]
fn forgetting_an_agent_by_card_blocks_its_first_post_but_not_its_users_other_devices() {
    for restarts in [false, true] {
        in_both_engines(&["owner", "eve", "eve"], |mut world| {
            let card = world.members[1].agent.card.clone();
            let input = Input::Forget(card.agent_name().clone(), Some(Box::new(card)));
            world.handle(0, input.clone());
            if restarts {
                world.restart(0);
            }
            assert!(!world.post(1, &world.membership(&[0, 1]), "a first post"));
            assert!(world.members[0].ignored.contains(&IgnoreReason::Forgotten));
            world.handle(0, input);
            assert_eq!(tables_mentioning_peer(&world), [Table::Tombstones]);
            assert!(world.post(2, &world.membership(&[0, 2]), "from another device"));
            assert_eq!(verify(&world, &world.members[0].store.snapshot()), Ok(()));
        });
    }
}

#[test]
fn forget_deletes_a_pending_invitation() {
    in_both_engines(&["owner", "eve"], |mut world| {
        world.set_policy(0, |policy| policy.accept = AcceptPolicy::Nobody);
        assert!(!world.post(1, &world.everyone(), "hello"));
        assert_eq!(world.engine(0).pending_invitations().count(), 1);
        forget(&mut world, 1);
        assert_eq!(tables_mentioning_peer(&world), [Table::Tombstones]);
    });
}

#[test]
fn a_group_that_includes_a_forgotten_agent_keeps_working() {
    in_both_engines(&["owner", "eve", "dana"], |mut world| {
        let group = world.everyone();
        assert!(world.post(0, &group, "hello"));
        forget(&mut world, 1);
        for author in [1, 1, 0, 2] {
            assert!(world.post(author, &group, "still here"));
        }
        let pair = world.membership(&[0, 1]);
        assert_eq!(world.engine(0).is_forgotten(pair.conversation_id()), Ok(true));
    });
}

#[test]
fn forgetting_one_devices_unloaded_conversation_keeps_its_user_known_through_another_device() {
    let mut world = world_with_users(&["owner", "eve", "eve"]);
    world.members[0].is_lazy = true;
    world.set_policy(0, |policy| policy.sleeps = true);
    assert!(world.post(0, &world.membership(&[0, 1]), "hello"));
    assert!(world.post(1, &world.membership(&[0, 1]), "hello"));
    let second = world.members[2].agent.card.clone();
    world.choose(0, ConsentChoice::MarkKnown(second.clone()));
    assert_eq!(sleep(&mut world), None);
    wake(&mut world);
    let usage = |world: &World| {
        let (status, used_bytes, _) = world.engine(0).stored_usage(Party::from_card(&second)).unwrap();
        (status, used_bytes)
    };
    assert_ne!(usage(&world), (ContactStatus::Known, 0));
    forget(&mut world, 1);
    assert_eq!(usage(&world), (ContactStatus::Known, 0));
    let other = *world.membership(&[0, 2]).conversation_id();
    send_cache_input(&mut world, CacheInput::Load(other));
    assert_eq!(world.engine(0).contacts().next().unwrap().used_bytes, 0);
    forget(&mut world, 2);
    assert_eq!(sleep(&mut world), None);
    assert_eq!(tables_mentioning_peer(&world), [Table::Tombstones]);
}

/// Returns member 1's contact status with member 0.
fn contact_status(world: &mut World) -> ContactStatus {
    let pair = *world.membership(&[0, 1]).conversation_id();
    if world.members[0].is_lazy {
        send_cache_input(world, CacheInput::Load(pair));
    }
    let peer = world.members[1].agent.card.agent_id();
    world.engine(0).contact_status(&peer)
}

fn block(world: &mut World) {
    world.choose(0, ConsentChoice::Block(world.members[1].agent.card.clone()));
}

#[test]
fn a_block_outlives_the_forgotten_conversation() {
    for (restarts, blocks_first) in [(false, true), (true, true), (false, false), (true, false)] {
        in_both_engines(&["owner", "eve", "dana"], |mut world| {
            let pair = world.membership(&[0, 1]);
            assert!(world.post(0, &pair, "hello"));
            if blocks_first {
                block(&mut world);
            }
            for _ in 0..2 {
                if restarts && world.members[0].is_lazy {
                    assert_eq!(sleep(&mut world), None);
                    wake(&mut world);
                } else if restarts {
                    world.restart(0);
                }
                forget(&mut world, 1);
            }
            if !blocks_first {
                block(&mut world);
            }
            world.restart(0);

            assert_eq!(contact_status(&mut world), ContactStatus::Blocked);
            assert_eq!(world.engine(0).is_forgotten(pair.conversation_id()), Ok(true));
            assert!(!world.post(1, &world.everyone(), "join my group"));
            assert_eq!(world.engine(0).pending_invitations().count(), 0);
            assert!(!world.post(1, &pair, "are you there?"));
            let rows = world.members[0].store.snapshot();
            assert_eq!(rows.keys(Table::CertifiedRecords).count(), 0);
            assert_eq!(verify(&world, &rows), Ok(()));
        });
    }
}

#[test]
fn unblocking_or_erasing_a_forgotten_agent_leaves_only_the_tombstone() {
    for erases in [false, true] {
        for was_forgotten in [false, true] {
            in_both_engines(&["owner", "eve"], |mut world| {
                let pair = world.everyone();
                let card = world.members[1].agent.card.clone();
                assert!(world.post(0, &pair, "hello"));
                block(&mut world);
                if was_forgotten || !erases {
                    forget(&mut world, 1);
                }
                world.restart(0);
                if erases {
                    world.handle(0, Input::Forget(card.agent_name().clone(), Some(Box::new(card))));
                } else {
                    world.choose(0, ConsentChoice::Unblock(card));
                }
                assert_eq!(contact_status(&mut world), ContactStatus::Stranger);
                assert!(!world.post(1, &pair, "are you there?"));
                if world.members[0].is_lazy {
                    assert_eq!(sleep(&mut world), None);
                }
                assert_eq!(tables_mentioning_peer(&world), [Table::Tombstones]);
            });
        }
    }
}

mod thorough {
    use super::*;

    #[test]
    fn a_block_survives_a_restart_while_a_long_history_is_being_deleted() {
        for is_lazy in [false, true] {
            let (mut world, _) = reopen_with_change(|_, _| {});
            world.members[0].is_lazy = is_lazy;
            world.restart(0);
            block(&mut world);
            forget(&mut world, 1);
            world.restart(0);
            assert!(world.engine(0).is_deleting());
            assert_eq!(contact_status(&mut world), ContactStatus::Blocked);
            assert_eq!(verify(&world, &world.members[0].store.snapshot()), Ok(()));
        }
    }

    #[test]
    fn a_long_history_is_deleted_in_pages_and_deletion_resumes_after_a_crash_at_any_page() {
        for is_lazy in [false, true] {
            let (mut world, _) = reopen_with_change(|_, _| {});
            world.members[0].is_lazy = is_lazy;
            world.restart(0);
            let mut left = vec![];
            forget(&mut world, 1);
            while world.engine(0).is_deleting() {
                let rows = world.members[0].store.snapshot();
                left.push(rows.keys(Table::CertifiedRecords).count() as u64);
                assert_eq!(verify(&world, &rows), Ok(()));
                world.members[0].delivered.clear();
                for crash in [CrashPoint::BeforeCommit, CrashPoint::AfterCommit] {
                    assert_eq!(world.engine(0).first_due_ms(), Ok(Some(0)));
                    world.crash_at.insert(0, crash);
                    assert!(world.members[0].timers.contains_key(&TimerId::Deletion));
                    world.handle(0, Input::Timer(TimerId::Deletion));
                    world.restart(0);
                }
                assert_eq!(world.members[0].delivered, []);
            }
            assert_eq!(left, [2 * PAGE_RECORDS, PAGE_RECORDS]);
            if is_lazy {
                assert_eq!(tables_mentioning_peer(&world), [Table::Tombstones]);
            }
            let rows = world.members[0].store.snapshot();
            let tombstone: TombstoneRow = rows.rows().unwrap().remove(0);
            assert_eq!((tombstone.posts, tombstone.deliveries), (RECORDS - 2, 2));
            assert_eq!(verify(&world, &rows), Ok(()));
        }
    }

    #[test]
    fn a_conversation_with_corrupt_rows_can_be_forgotten() {
        let (mut world, pair) = reopen_with_change(|rows, key| {
            rows.insert(Table::Memberships, key.clone(), b"damaged".to_vec());
            rows.insert(Table::CertifiedRecords, key.clone().with(RECORDS - 1), Vec::new());
        });
        let request = world.send(0, &pair, "hello");
        assert!(matches!(
            world.members[0].sent[&request],
            Err(SendError::Unloadable(_))
        ));
        forget(&mut world, 1);
        world.advance_clock(10);
        assert_eq!(tables_mentioning_peer(&world), [Table::Tombstones]);
    }
}
