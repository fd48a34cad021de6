//! Tests how the engine reports recovery progress, and the start and end of stalls.

use conclave_conversation::engine::timing::{CATCH_UP_RETRIES_MAX, STALL_WAIT_MS};
use conclave_conversation::engine::{
    AwaitedMessageKind, ConversationStall, Input, RecoveryPhase, RecoveryReason, RecoveryState, TimerId,
};
use conclave_conversation::membership::Membership;
use conclave_conversation::test_support::router_instance;

use super::scenario::{
    inject_vote, lone_member_after_catch_up, lone_member_after_restart, reanchor_body, respond_incomplete,
    restart_with_staged_post, world_with_genesis, world_with_lagging_member, world_with_staged_post,
};
use super::world::World;

/// Advances the clock by `STALL_WAIT_MS`, and fires only the stall timers.
fn fire_stall_timers(world: &mut World, everyone: &Membership) {
    world.now_ms += STALL_WAIT_MS;
    let id = TimerId::Stall(*everyone.conversation_id());
    for member in 0..world.members.len() {
        let this = &mut world.members[member];
        if this.engine.is_some() && this.timers.get(&id).is_some_and(|at_ms| *at_ms <= world.now_ms) {
            this.timers.remove(&id);
            world.handle(member, Input::Timer(id));
        }
    }
}

fn expected_stall(
    world: &World,
    waiting_for: AwaitedMessageKind,
    members: &[usize],
    behind_another: bool,
) -> Option<ConversationStall> {
    let mut members: Vec<_> = members.iter().map(|member| world.members[*member].id()).collect();
    members.sort();
    Some(ConversationStall {
        waiting_for,
        members,
        behind_another,
    })
}

#[test]
fn a_stall_behind_another_members_locked_post_is_reported_and_later_cleared() {
    let (mut world, everyone) = world_with_genesis(4);
    world.crash(2);
    world.crash(3);
    let first = world.send(1, &everyone, "locked first");
    world.settle();
    // This post cannot be proposed while member 1's post is locked, so there is no proposal to resend.
    let own = world.send(0, &everyone, "behind it");
    world.settle();
    assert!(
        world.members[0].stalls.is_empty(),
        "waiting is normal for a while"
    );
    fire_stall_timers(&mut world, &everyone);
    assert_eq!(
        world.members[0].stall(&everyone),
        expected_stall(&world, AwaitedMessageKind::Signatures, &[2, 3], true)
    );
    // The first post's author waits for the same members, but not behind another proposal.
    assert_eq!(
        world.members[1].stall(&everyone),
        expected_stall(&world, AwaitedMessageKind::Signatures, &[2, 3], false)
    );
    world.open(2);
    world.attach(2);
    world.settle();
    assert!(world.members[1].sent[&first].is_ok() && world.members[0].sent[&own].is_ok());
    for member in [0, 1] {
        assert_eq!(world.members[member].stall(&everyone), None);
        assert_eq!(
            world.members[member].stalls.last().map(|(_, stall)| stall),
            Some(&None)
        );
    }
    assert!(world.members[2].stalls.is_empty(), "a short wait is not reported");
}

#[test]
fn a_staged_record_waiting_for_votes_reports_a_stall_with_the_missing_voters() {
    let (mut world, everyone) = world_with_staged_post(4, &[0]);
    for silent in [1, 2, 3] {
        world.crash(silent);
    }
    world.settle();
    fire_stall_timers(&mut world, &everyone);
    assert_eq!(
        world.members[0].stall(&everyone),
        expected_stall(&world, AwaitedMessageKind::Votes, &[1, 2, 3], false)
    );
    // Once a member votes, it is removed from the list of missing members.
    world.open(1);
    world.attach(1);
    world.settle();
    assert_eq!(
        world.members[0].stall(&everyone),
        expected_stall(&world, AwaitedMessageKind::Votes, &[2, 3], false)
    );
    world.open(2);
    world.attach(2);
    world.settle();
    assert_eq!(world.members[0].stall(&everyone), None);
    assert_eq!(world.chain(0, &everyone).len(), 2);
}

#[test]
fn catch_up_progress_reports_responses_missing_members_and_remaining_retries() {
    let (mut world, everyone) = world_with_lagging_member(4, 2);
    for silent in [1, 2] {
        world.crash(silent);
    }
    world.lose_unread(3, &everyone);
    let ids = |members: &[usize]| -> Vec<_> {
        let mut ids: Vec<_> = members.iter().map(|member| world.members[*member].id()).collect();
        ids.sort();
        ids
    };
    let asks = RecoveryState {
        reason: RecoveryReason::HistoryMissing,
        phase: RecoveryPhase::CatchUp,
        responded: 0,
        needed: 2,
        missing: ids(&[0, 1, 2]),
        retries_left: CATCH_UP_RETRIES_MAX,
        paused: false,
    };
    let responded = RecoveryState {
        responded: 1,
        missing: ids(&[1, 2]),
        ..asks.clone()
    };
    assert_eq!(world.members[3].recovery(&everyone), Some(asks));
    world.settle();
    assert_eq!(world.members[3].recovery(&everyone), Some(responded.clone()));
    let reported = world.members[3].recoveries.len();
    world.run_until_idle();
    let left: Vec<u32> = world.members[3].recoveries[reported..]
        .iter()
        .filter_map(|(_, state)| Some(state.as_ref()?.retries_left))
        .collect();
    let expected: Vec<u32> = (0..CATCH_UP_RETRIES_MAX).rev().chain([0]).collect();
    assert_eq!(left, expected, "each retry, and that they are spent");
    let spent = RecoveryState {
        retries_left: 0,
        paused: true,
        ..responded
    };
    assert_eq!(world.members[3].recovery(&everyone), Some(spent));
    assert_eq!(
        world.members[3].stall(&everyone),
        expected_stall(&world, AwaitedMessageKind::Responses, &[1, 2], false)
    );
    world.open(1);
    world.attach(1);
    world.attach(3);
    world.run_until_idle();
    assert_eq!(world.members[3].recovery(&everyone), None);
    assert_eq!(world.members[3].stall(&everyone), None);
    let engine = world.members[3].engine.as_ref().expect("an engine");
    assert_eq!(engine.recovery_state(everyone.conversation_id()), None);
}

#[test]
fn each_recovery_phase_reports_how_many_responses_it_has_and_needs() {
    let phase = |world: &World, everyone: &Membership| {
        let state = world.members[0].recovery(everyone).expect("a recovery");
        (state.phase, state.responded, state.needed)
    };
    let (world, everyone) = lone_member_after_catch_up();
    assert_eq!(phase(&world, &everyone), (RecoveryPhase::Reanchor, 1, 3));

    let (mut world, everyone) = lone_member_after_restart();
    assert_eq!(phase(&world, &everyone), (RecoveryPhase::CatchUp, 0, 2));
    let earlier = reanchor_body(&world, 0, &everyone, router_instance(9));
    inject_vote(&mut world, &everyone, 1, &earlier);
    world.settle();
    assert_eq!(phase(&world, &everyone), (RecoveryPhase::EveryMember, 0, 3));

    let (mut world, everyone) = restart_with_staged_post(4, &[0]);
    for silent in [1, 2, 3] {
        world.crash(silent);
    }
    world.settle();
    respond_incomplete(&mut world, &everyone, &[1, 2]);
    assert_eq!(phase(&world, &everyone), (RecoveryPhase::StagedSuccessor, 1, 3));
}

// CONV-N02
#[test]
fn a_catch_up_timer_that_fires_hours_late_uses_one_retry_and_is_rescheduled() {
    let (mut world, everyone) = world_with_lagging_member(4, 1);
    for silent in [0, 1, 2] {
        world.crash(silent);
    }
    world.lose_unread(3, &everyone);
    world.settle();
    let id = TimerId::CatchUp(*everyone.conversation_id());
    for attempt in 1..=CATCH_UP_RETRIES_MAX as usize {
        // Sleeping past all deadlines uses up only one retry.
        world.now_ms += 3_600_000;
        world.members[3].timers.remove(&id);
        world.handle(3, Input::Timer(id));
        world.settle();
        assert_eq!(world.count_messages(&everyone, "request"), 1 + attempt);
        assert!(world.members[3].timers[&id] > world.now_ms, "it is set again");
    }
    // No further attempt is made until new activity restarts the retries.
    world.members[3].timers.remove(&id);
    world.handle(3, Input::Timer(id));
    world.settle();
    assert!(!world.members[3].timers.contains_key(&id));
    assert_eq!(
        world.count_messages(&everyone, "request"),
        1 + CATCH_UP_RETRIES_MAX as usize
    );
    world.attach(3);
    world.settle();
    assert_eq!(
        world.count_messages(&everyone, "request"),
        2 + CATCH_UP_RETRIES_MAX as usize
    );
    assert!(world.members[3].timers[&id] > world.now_ms);
}
