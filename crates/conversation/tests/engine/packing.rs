//! Tests the size and the packed format of the row that stores a certified post.

use conclave_conversation::store::rows::{CertifiedRecordRow, PackedAction, StatementForm};
use conclave_conversation::store::{Key, RowRead, Snapshot, Table};
use conclave_conversation::test_support::SECOND_VERSION;
use conclave_conversation::values::{DurabilityVoteKind, DurabilityVoteStatement};

use super::scenario::{inject_plaintext, rows};
use super::world::World;

/// Returns the number of rows and their total size in bytes, excluding keys.
fn size(rows: &Snapshot) -> (usize, usize) {
    let all = Table::ALL
        .map(|table| rows.read(&RowRead::Prefix(table, Key::default())))
        .concat();
    (all.len(), all.iter().map(|(_, bytes)| bytes.len()).sum())
}

#[test]
fn a_100_byte_post_is_stored_as_one_row_of_at_most_310_bytes_plus_130_per_member() {
    for members in [2, 4] {
        let mut world = World::new(members);
        let everyone = world.everyone();
        let mut post = || {
            world.send(0, &everyone, &"x".repeat(100));
            world.settle();
            [0, 1].map(|member| size(&world.members[member].store.snapshot()))
        };
        post();
        for ((rows_before, bytes_before), (rows, bytes)) in post().into_iter().zip(post()) {
            assert_eq!(rows - rows_before, 1);
            // The bound allows for the counters and the cursor growing by a digit.
            assert!(
                bytes - bytes_before <= 310 + 130 * members,
                "{}",
                bytes - bytes_before
            );
        }
    }
}

// CONV-G16
#[test]
fn the_first_post_is_stored_as_plain_text_and_so_is_a_late_vote_in_another_wire_version() {
    let mut world = World::new(4);
    let everyone = world.everyone();
    world.send(0, &everyone, "first");
    world.settle();
    world.crash(3);
    world.send(0, &everyone, "second");
    world.settle();
    let voter = world.members[3].id();
    let vote = world.members[3].agent.sign(DurabilityVoteStatement {
        sharness_version: SECOND_VERSION,
        kind: DurabilityVoteKind,
        signer_agent_id: voter,
        conversation_id: *everyone.conversation_id(),
        membership_hash: *everyone.hash(),
        record_hash: world.chain(0, &everyone)[1],
    });
    let text = vote.encoded().to_canonical_bytes();
    inject_plaintext(&mut world, &everyone, 3, &text);
    world.settle();
    world.restart(0);

    let [first, second] = &rows::<CertifiedRecordRow>(&world, 0)[..] else {
        panic!("two records")
    };
    assert!(matches!(first.packed.action, PackedAction::Text(_)));
    assert!(matches!(second.packed.action, PackedAction::Post(_)));
    let forms = second.packed.votes.iter().map(|vote| &vote.form);
    let texts: Vec<_> = forms
        .filter(|form| matches!(form, StatementForm::Text(_)))
        .collect();
    assert_eq!(texts, [&StatementForm::Text(text)]);
    assert_eq!(
        world.history(0, &everyone)[1].durability_votes[&voter],
        *vote.encoded()
    );
}
