//! Tests the outbox: how envelopes are sent to the Router, and how each outcome is handled.

use conclave_conversation::engine::timing::{
    CONNECT_WAIT_MS, DELIVERY_WAIT_MS, RECONNECT_BASE_MS, RECONNECT_MAX_MS, SEND_ATTEMPT_SPACING_MS,
    SEND_ATTEMPTS_MAX,
};
use conclave_conversation::engine::{
    ConversationStatus, FatalError, Input, PublishAttempt, RecoveryReason, RouterFault, SendError, SendMode,
    SendOutcome, TimerId,
};
use conclave_conversation::store::rows::OutboundRow;
use conclave_conversation::test_support::router_instance;
use conclave_crypto::SignedMessageDigest;

use super::world::World;

/// Sets up a world in which member 0 has one publish in flight, containing its GENESIS proposal and that
/// post's notice.
fn world_with_publish_in_flight() -> World {
    with_publish_in_flight(World::new(2))
}

fn with_publish_in_flight(mut world: World) -> World {
    let pair = world.everyone();
    world.send(0, &pair, "hello");
    assert_eq!(world.members[0].transmits.len(), 1);
    world
}

/// A function that chooses the Router's response to a publish attempt.
type Responder = fn(&PublishAttempt) -> SendOutcome;

fn outbound(world: &World) -> Vec<OutboundRow> {
    world.members[0].store.snapshot().rows().unwrap()
}

fn drain_timer(world: &World) -> TimerId {
    TimerId::Drain(*world.everyone().conversation_id())
}

fn accepted_outcome(transmit: &PublishAttempt) -> SendOutcome {
    transmit.accepted_outcome()
}

fn lost_outcome(_: &PublishAttempt) -> SendOutcome {
    SendOutcome::TransportFailure
}

// CONV-H01
#[test]
fn an_envelope_is_sent_once_in_initial_mode_and_then_in_retry_mode_even_after_restarts() {
    let mut world = world_with_publish_in_flight();
    let row = outbound(&world).remove(0);
    assert!(row.attempted, "the first attempt is durable before it is made");
    let first = world.respond(0, lost_outcome);
    assert_eq!(first.mode, SendMode::Initial);
    for _ in 0..3 {
        world.restart(0);
        let again = world.respond(0, lost_outcome);
        assert_eq!(again.mode, SendMode::Retry);
        assert_eq!(again.messages, first.messages, "never signed again");
        assert_eq!(again.envelopes.last(), first.envelopes.last());
        assert_eq!(
            again.envelopes[0].topic, first.envelopes[0].topic,
            "the invitation is made again"
        );
        assert_eq!(
            outbound(&world)[0].canonical_signed_message,
            row.canonical_signed_message
        );
    }
    world.restart(0);
    let last = world.respond(0, accepted_outcome);
    assert!(
        outbound(&world)
            .iter()
            .all(|left| left.outbound_id != row.outbound_id)
    );
    // Repeating the outcome has no effect, because that attempt is no longer in flight.
    let before = world.members[0].store.snapshot();
    let outcome = accepted_outcome(&last);
    world.handle(
        0,
        Input::SendOutcome {
            attempt: last.attempt,
            outcome,
        },
    );
    assert_eq!(world.members[0].store.snapshot(), before);
}

// CONV-H04, CONV-H05
#[test]
fn an_acceptance_with_the_wrong_digest_or_router_instance_is_fatal_and_keeps_the_outbox() {
    let cases: [(RouterFault, Responder); 2] = [
        (RouterFault::OtherDigest, |transmit| SendOutcome::Accepted {
            router_instance_id: transmit.expected_router_instance_id,
            digests: vec![SignedMessageDigest::from_bytes([1; 32])],
        }),
        (RouterFault::OtherInstance, |transmit| SendOutcome::Accepted {
            router_instance_id: router_instance(9),
            digests: vec![transmit.messages[0].digest()],
        }),
    ];
    for (fault, outcome) in cases {
        let mut world = world_with_publish_in_flight();
        let before = outbound(&world);
        let sent = world.respond(0, outcome);
        assert_router_fault(&mut world, &sent, fault);
        assert_eq!(outbound(&world), before);
    }
}

fn assert_router_fault(world: &mut World, sent: &PublishAttempt, fault: RouterFault) {
    let reason = FatalError::RouterContract {
        outbound_id: sent.messages[0].message_id(),
        what: fault,
    };
    assert_eq!(world.members[0].fatal, Some(reason.clone()));
    assert!(world.members[0].transmits.is_empty());
    let pair = world.everyone();
    let rejected = world.send(0, &pair, "after the end");
    assert_eq!(world.members[0].sent[&rejected], Err(SendError::Stopped(reason)));
}

// CONV-H06
#[test]
fn a_retry_that_the_router_does_not_recognize_is_resent_unchanged_in_initial_mode() {
    let mut world = with_publish_in_flight(World::unbundled(2));
    let first = world.respond(0, lost_outcome);
    assert!(world.fire_next_timer());
    let retry = world.respond(0, |_| SendOutcome::RetryIdentityUnknown);
    assert_eq!(retry.mode, SendMode::Retry);
    let again = world.respond(0, accepted_outcome);
    assert_eq!(again.mode, SendMode::Initial);
    assert_eq!(again.messages, first.messages);
    assert!(outbound(&world).is_empty());
}

// CONV-H07
#[test]
fn an_idempotency_conflict_on_an_initial_send_is_retried_without_using_up_an_attempt() {
    let mut world = with_publish_in_flight(World::unbundled(2));
    world.respond(0, |_| SendOutcome::IdempotencyConflict);
    let retry = world.respond(0, |_| SendOutcome::RetryIdentityUnknown);
    assert_eq!(retry.mode, SendMode::Retry);
    // Two of the three send attempts are now used: the first send, and the fresh send that followed when the
    // Router did not recognise the retry.
    world.respond(0, |_| SendOutcome::IdempotencyConflict);
    world.respond(0, |_| SendOutcome::RetryIdentityUnknown);
    let last = world.respond(0, accepted_outcome);
    assert_eq!(last.mode, SendMode::Initial);
    assert!(outbound(&world).is_empty());
    assert_eq!(world.members[0].fatal, None);
}

// CONV-H08
#[test]
fn alternating_conflicts_and_unknown_retries_stop_at_the_attempt_limit_and_retry_later() {
    let mut world = with_publish_in_flight(World::unbundled(2));
    for _ in 0..SEND_ATTEMPTS_MAX {
        let initial = world.respond(0, |_| SendOutcome::IdempotencyConflict);
        assert_eq!(initial.mode, SendMode::Initial);
        let retry = world.respond(0, |_| SendOutcome::RetryIdentityUnknown);
        assert_eq!(retry.mode, SendMode::Retry);
    }
    assert!(world.members[0].transmits.is_empty());
    assert_eq!(outbound(&world).len(), 1, "the envelope stays pending");
    let at_ms = world.members[0].timers[&drain_timer(&world)];
    assert!(at_ms > world.now_ms);
    world.members[0]
        .timers
        .retain(|timer, _| matches!(timer, TimerId::Drain(_)));
    assert!(world.fire_next_timer());
    assert_eq!(world.respond(0, accepted_outcome).mode, SendMode::Retry);
}

// CONV-H09
#[test]
fn send_outcomes_that_violate_the_router_contract_stop_the_engine_and_keep_the_envelope() {
    let mut world = with_publish_in_flight(World::unbundled(2));
    let sent = world.respond(0, |_| SendOutcome::RetryIdentityUnknown);
    assert_router_fault(&mut world, &sent, RouterFault::IdentityUnknownToInitial);
    assert_eq!(outbound(&world).len(), 1);

    let mut world = with_publish_in_flight(World::unbundled(2));
    let sent = world.respond(0, |_| SendOutcome::MessageInvalid);
    assert_router_fault(&mut world, &sent, RouterFault::MessageInvalid);
    assert_eq!(outbound(&world).len(), 1);

    let mut world = with_publish_in_flight(World::unbundled(2));
    world.respond(0, |_| SendOutcome::IdempotencyConflict);
    let sent = world.respond(0, |_| SendOutcome::IdempotencyConflict);
    assert_router_fault(&mut world, &sent, RouterFault::ConflictToRetry);
    assert_eq!(outbound(&world).len(), 1);
}

// CONV-H10
#[test]
fn a_conversation_sends_its_envelopes_one_at_a_time_and_in_order() {
    let mut world = with_publish_in_flight(World::unbundled(2));
    world.settle();
    let pair = world.everyone();
    world.send(0, &pair, "next");
    assert_eq!(world.members[0].transmits.len(), 1, "the head first");
    let head = world.members[0].transmits[0].attempt;
    // A reconnect or a timer does not send the in-flight envelope twice.
    let router_instance_id = world.router.instance;
    world.handle(0, Input::RouterInstance { router_instance_id });
    world.handle(0, Input::Timer(drain_timer(&world)));
    assert_eq!(world.members[0].transmits.len(), 1);
    assert_eq!(world.respond(0, accepted_outcome).attempt, head);
    assert_eq!(world.members[0].transmits.len(), 1, "then the proposal");
    // A late outcome for the previous attempt does not affect the proposal that is now in flight.
    world.handle(
        0,
        Input::SendOutcome {
            attempt: head,
            outcome: SendOutcome::MessageInvalid,
        },
    );
    assert_eq!(world.members[0].fatal, None);
    assert_eq!(outbound(&world).len(), 1);
}

#[test]
fn failed_sends_are_retried_in_rounds_of_three_attempts_with_increasing_backoff() {
    let mut world = world_with_publish_in_flight();
    world.members[0].timers.clear();
    let mut attempts = 0;
    let mut waits = Vec::new();
    for _ in 0..10 {
        for attempt in 1..=SEND_ATTEMPTS_MAX {
            world.respond(0, lost_outcome);
            attempts += 1;
            let wait = world.members[0].timers[&drain_timer(&world)] - world.now_ms;
            if attempt < SEND_ATTEMPTS_MAX {
                assert_eq!(wait, SEND_ATTEMPT_SPACING_MS);
            } else {
                waits.push(wait);
            }
            assert!(world.fire_next_timer());
        }
    }
    assert_eq!(attempts, 10 * SEND_ATTEMPTS_MAX);
    assert!(waits[0] >= RECONNECT_BASE_MS * 4 / 5 && waits[0] <= RECONNECT_BASE_MS * 6 / 5);
    assert!(waits.iter().all(|wait| *wait <= RECONNECT_MAX_MS * 6 / 5));
    assert!(waits[9] >= RECONNECT_MAX_MS * 4 / 5);
    world.respond(0, accepted_outcome);
    world.settle();
}

#[test]
fn reconnecting_retries_a_failed_send_without_waiting_for_the_backoff() {
    let mut world = world_with_publish_in_flight();
    world.members[0].timers.clear();
    for _ in 1..SEND_ATTEMPTS_MAX {
        world.respond(0, lost_outcome);
        assert!(world.fire_next_timer());
    }
    world.respond(0, lost_outcome);
    assert!(world.members[0].transmits.is_empty());
    world.attach(0);
    assert_eq!(world.members[0].transmits.len(), 1);
    assert!(!world.members[0].timers.contains_key(&drain_timer(&world)));
}

// CONV-H14
#[test]
fn a_first_post_waits_for_the_router_connection_or_fails_after_a_timeout() {
    let mut world = World::detached(2);
    let pair = world.everyone();
    let request = world.send(0, &pair, "early");
    assert!(world.members[0].sent.is_empty() && world.members[0].bound.is_empty());
    world.attach(0);
    world.attach(1);
    world.settle();
    assert!(world.members[0].sent[&request].is_ok());

    let mut world = World::detached(2);
    let request = world.send(0, &pair, "too early");
    assert!(world.fire_next_timer());
    assert_eq!(world.now_ms, 1_000_000 + CONNECT_WAIT_MS);
    assert_eq!(
        world.members[0].sent[&request],
        Err(SendError::NetworkUnavailable)
    );
    world.attach(0);
    assert!(
        world.members[0].transmits.is_empty(),
        "what was given up is not sent"
    );
    assert!(world.members[0].bound.is_empty());
}

#[test]
fn a_post_to_an_existing_conversation_is_persisted_before_the_router_is_connected() {
    for has_router_restarted in [false, true] {
        let mut world = World::new(2);
        let pair = world.everyone();
        world.send(0, &pair, "first");
        world.settle();
        world.crash(0);
        if has_router_restarted {
            world.restart_router(1);
        }
        world.open(0);
        let request = world.send(0, &pair, "offline");
        let started_ms = world.now_ms;
        let post_id = world.members[0].bound[&request];
        let hash_in = |world: &World| world.engine(0).own_post_hash(pair.conversation_id(), post_id);
        let hash = hash_in(&world).unwrap();
        while !world.members[0].sent.contains_key(&request) {
            assert!(world.fire_next_timer());
        }
        assert_eq!(world.now_ms, started_ms + DELIVERY_WAIT_MS);
        assert_eq!(
            world.members[0].sent[&request],
            Err(SendError::DeliveryPending { post_id })
        );
        assert!(world.members[0].transmits.is_empty());

        world.crash(0);
        world.open(0);
        let later = world.send(0, &pair, "just before the connection");
        world.attach(0);
        world.run_until_idle();
        assert!(world.members[0].sent[&later].is_ok());
        assert_eq!(
            world.members[1].texts(),
            ["first", "offline", "just before the connection"]
        );
        assert_eq!(hash_in(&world), Some(hash));
        world.check_invariants(&pair);
    }
}

// CONV-H17
#[test]
fn a_proposal_pending_at_startup_is_published_exactly_once_after_connecting() {
    let mut world = world_with_publish_in_flight();
    world.transmit_and_lose_response(0);
    world.crash(0);
    world.open(0);
    assert!(
        world.members[0].transmits.is_empty(),
        "not before the Router is reached"
    );
    world.attach(0);
    world.settle();
    let pair = world.everyone();
    assert_eq!(world.chain(0, &pair).len(), 1);
    assert_eq!(world.chain(1, &pair), world.chain(0, &pair));
    assert_eq!(
        world.count_messages(&pair, "proposal"),
        1,
        "the pending envelope was the proposal"
    );
    world.check_invariants(&pair);
}

#[test]
fn retrying_a_publish_after_a_lost_response_does_not_duplicate_the_message() {
    let mut world = world_with_publish_in_flight();
    let pair = world.everyone();
    world.transmit_and_lose_response(0);
    world.run_until_idle();
    assert_eq!(world.count_messages(&pair, "proposal"), 1);
    assert_eq!(world.chain(1, &pair).len(), 1);
}

// CONV-H06
#[test]
fn a_duplicate_appended_after_the_router_forgets_a_message_is_harmless() {
    let mut world = with_publish_in_flight(World::unbundled(2));
    let pair = world.everyone();
    world.transmit_and_lose_response(0);
    world.router.forget_retry_identities();
    world.run_until_idle();
    assert_eq!(world.count_messages(&pair, "proposal"), 2);
    assert_eq!(world.chain(1, &pair).len(), 1);
    world.check_invariants(&pair);
}

// After a Router restart, a conversation reports that it is recovering until enough members return. Other
// conversations are unaffected.
#[test]
fn a_conversation_reports_recovering_after_a_router_restart_until_its_members_return() {
    let mut world = World::new(3);
    let everyone = world.everyone();
    let pair = world.membership(&[0, 1]);
    world.send(0, &everyone, "before");
    world.settle();
    world.crash(2);
    world.router.restart(1);
    let request = world.send(1, &everyone, "during");
    world.settle();
    let conversation = *everyone.conversation_id();
    let anchored = router_instance(0);
    let current = router_instance(1);
    let reason = RecoveryReason::RouterInstanceChanged { anchored, current };
    let recovering = ConversationStatus::Recovering { reason };
    assert_eq!(world.members[1].status[&conversation], recovering);
    world.run_until_idle();
    world.restart(1);
    world.run_until_idle();
    assert_eq!(world.members[1].status[&conversation], recovering);
    assert!(
        !world.members[1].sent.contains_key(&request),
        "a bound post waits"
    );
    let later = world.send(1, &everyone, "after");
    assert!(!world.members[1].sent.contains_key(&later), "and so does another");
    // Another conversation is not blocked.
    world.attach(0);
    let other = world.send(0, &pair, "elsewhere");
    world.settle();
    assert!(world.members[0].sent[&other].is_ok());
    assert_eq!(world.chain(1, &pair).len(), 1);
    // The third member returns.
    world.open(2);
    world.attach(2);
    world.run_until_idle();
    assert!(world.members[1].sent[&later].is_ok());
    assert_eq!(world.chain(0, &everyone).len(), 3);
    world.check_invariants(&everyone);
}

// CONV-H11
#[test]
fn an_unconfirmed_send_returns_delivery_pending_after_ten_seconds_and_still_completes() {
    let mut world = world_with_publish_in_flight();
    let pair = world.everyone();
    let request = *world.members[0].bound.keys().next().unwrap();
    let started_ms = world.now_ms;
    while !world.members[0].sent.contains_key(&request) {
        assert!(world.fire_next_timer());
    }
    assert_eq!(world.now_ms, started_ms + DELIVERY_WAIT_MS);
    let post_id = world.members[0].bound[&request];
    assert_eq!(
        world.members[0].sent[&request],
        Err(SendError::DeliveryPending { post_id })
    );
    world.settle();
    assert_eq!(world.chain(1, &pair).len(), 1);
    let ids: Vec<_> = world
        .router
        .log
        .iter()
        .map(|ordered| &ordered.envelope.data)
        .collect();
    let mut distinct = ids.clone();
    distinct.sort();
    distinct.dedup();
    assert_eq!(distinct.len(), ids.len(), "every envelope is ordered once");
    world.check_invariants(&pair);
}

// CONV-H12
#[test]
fn a_send_returns_delivery_pending_when_its_attempts_fail_and_completes_after_reconnecting() {
    let mut world = world_with_publish_in_flight();
    let pair = world.everyone();
    let request = *world.members[0].bound.keys().next().unwrap();
    let started_ms = world.now_ms;
    world.members[0].online = false;
    world.settle();
    while !world.members[0].sent.contains_key(&request) {
        assert!(world.fire_next_timer());
        world.settle();
    }
    assert!(matches!(
        world.members[0].sent[&request],
        Err(SendError::DeliveryPending { .. })
    ));
    let spaced = u64::from(SEND_ATTEMPTS_MAX - 1) * SEND_ATTEMPT_SPACING_MS;
    assert_eq!(world.now_ms, started_ms + spaced, "no longer than one drain");
    world.members[0].online = true;
    world.attach(0);
    world.settle();
    assert_eq!(world.chain(1, &pair).len(), 1);
    assert_eq!(world.count_messages(&pair, "proposal"), 1);
    world.check_invariants(&pair);
}

#[test]
fn every_combination_of_send_mode_and_outcome_leads_to_the_specified_next_step() {
    let restarted = |_: &PublishAttempt| SendOutcome::RouterRestarted {
        router_instance_id: router_instance(5),
    };
    let unknown: Responder = |_| SendOutcome::RetryIdentityUnknown;
    let conflict: Responder = |_| SendOutcome::IdempotencyConflict;
    let invalid: Responder = |_| SendOutcome::MessageInvalid;
    // Each case lists the send mode, the Router's response, the next attempt's mode, and whether the engine
    // stops.
    let cases: [(SendMode, Responder, Option<SendMode>, bool); 12] = [
        (SendMode::Initial, accepted_outcome, None, false),
        (SendMode::Retry, accepted_outcome, None, false),
        (SendMode::Initial, lost_outcome, Some(SendMode::Retry), false),
        (SendMode::Retry, lost_outcome, Some(SendMode::Retry), false),
        (SendMode::Initial, unknown, None, true),
        (SendMode::Retry, unknown, Some(SendMode::Initial), false),
        (SendMode::Initial, conflict, Some(SendMode::Retry), false),
        (SendMode::Retry, conflict, None, true),
        (SendMode::Initial, invalid, None, true),
        (SendMode::Retry, invalid, None, true),
        (SendMode::Initial, restarted, None, false),
        (SendMode::Retry, restarted, None, false),
    ];
    for (number, (mode, responder, next, stops)) in cases.into_iter().enumerate() {
        let mut world = with_publish_in_flight(World::unbundled(2));
        if mode == SendMode::Retry {
            world.restart(0);
        }
        let first = world.respond(0, responder);
        assert_eq!(first.mode, mode, "case {number}");
        if next.is_some() && world.members[0].transmits.is_empty() {
            world.fire_next_timer();
        }
        let out = world.members[0]
            .transmits
            .front()
            .filter(|out| out.messages == first.messages);
        assert_eq!(out.map(|out| out.mode), next, "case {number}");
        assert_eq!(world.members[0].fatal.is_some(), stops, "case {number}");
    }
}

/// Checks that the late outcome of an attempt that recovery interrupted is not mistaken for the next
/// attempt's outcome, where it would look like a breach of the Router's contract.
#[test]
fn a_late_outcome_of_a_send_interrupted_by_recovery_is_not_applied_to_the_next_attempt() {
    let mut world = World::new(2);
    let pair = world.everyone();
    world.send(0, &pair, "first");
    world.settle();
    world.send(0, &pair, "second");
    world.respond(0, lost_outcome);
    assert!(world.fire_next_timer());
    let interrupted = world.members[0].transmits.pop_front().expect("a retry");
    assert_eq!(interrupted.mode, SendMode::Retry);
    world.lose_unread(0, &pair);
    world.settle();
    assert_eq!(
        world.chain(0, &pair).len(),
        1,
        "nothing is offered before it is known"
    );
    let attempt = interrupted.attempt;
    let outcome = SendOutcome::RetryIdentityUnknown;
    world.handle(0, Input::SendOutcome { attempt, outcome });
    world.settle();
    assert_eq!(world.members[0].fatal, None);
    assert_eq!(world.chain(1, &pair).len(), 2);
    world.check_invariants(&pair);
}
