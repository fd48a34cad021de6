//! Tests how one of four members (member 3) reads the posts that it missed while offline (decision 0032).

use conclave_conversation::binding::{HintedMessage, MessageKindHint};
use conclave_conversation::engine::limits::LOOK_AHEAD_OPENED_MAX;
use conclave_conversation::engine::{ConsentChoice, Feed, Input, PublishAttempt, StepBatch};
use conclave_conversation::membership::Membership;
use conclave_conversation::store::Transition;
use conclave_conversation::test_support::wire;
use conclave_conversation::values::{
    ActionCore, ClosedSchemaValue, DirectPacket, EvidenceMessages, RecordHash,
};

use super::builders::{certified_record, post, record_hash_for, signature, vote_for};
use super::world::World;

const AWAY: usize = 3;

/// Sets up a four-member conversation with one post. Member 3 has accepted the conversation and gone offline.
fn world_with_member_away() -> (World, Membership) {
    let mut world = World::new(4);
    let everyone = world.everyone();
    assert!(world.post(0, &everyone, "first"));
    world.choose(AWAY, ConsentChoice::Accept(everyone.clone()));
    world.members[AWAY].sees_unread = true;
    world.crash(AWAY);
    (world, everyone)
}

fn post_while_away(world: &mut World, everyone: &Membership, posts: usize) {
    for number in 0..posts {
        assert!(world.post(0, everyone, &format!("post {number}")));
    }
}

/// Brings member 3 back online, and returns the kinds of the messages that it sends while catching up.
fn return_and_catch_up(world: &mut World, everyone: &Membership) -> Vec<&'static str> {
    let before = world.message_kinds(everyone).len();
    world.restart(AWAY);
    while world.deliver_one(AWAY) {}
    world.settle();
    let sent = world.message_kinds(everyone).split_off(before);
    let own = sent.into_iter().filter(|(sender, _)| *sender == AWAY);
    own.map(|(_, kind)| kind).collect()
}

/// Delivers envelopes to member 3 up to and including the next one on the group's topic.
fn read_one(world: &mut World) {
    let feed = Feed::Conversation(*world.everyone().conversation_id());
    let position = world.members[AWAY].feeds[&feed];
    while world.members[AWAY].feeds[&feed] == position {
        assert!(world.deliver_one(AWAY));
    }
}

/// Returns the kinds of the messages that a member sends when it takes part in certifying `posts` posts in
/// the normal way.
fn usual_message_kinds(posts: usize) -> Vec<&'static str> {
    ["signature", "copy", "vote"].repeat(posts)
}

fn assert_caught_up(world: &mut World, everyone: &Membership) {
    assert_eq!(world.chain(AWAY, everyone), world.chain(0, everyone));
    world.check_invariants(everyone);
}

fn inject(world: &mut World, everyone: &Membership, sender: usize, packet: impl Into<DirectPacket>) {
    let message = world.seal_outer(sender, everyone, &packet.into().encode());
    world.inject(everyone, message);
}

fn inject_false_head(world: &mut World, everyone: &Membership, record: RecordHash, salt: u8) {
    let junk = HintedMessage::new(MessageKindHint::Head(record), vec![salt; 200]);
    let envelope = wire::envelope(&world.keys(everyone), &[junk.clone(), junk]);
    world.router.append(envelope, None);
}

#[test]
fn a_returning_member_opens_one_message_per_missed_post_and_signs_only_the_last_two() {
    let opened = [4, 10].map(|posts| {
        let (mut world, everyone) = world_with_member_away();
        post_while_away(&mut world, &everyone, posts);
        assert_eq!(return_and_catch_up(&mut world, &everyone), usual_message_kinds(2));
        assert_caught_up(&mut world, &everyone);
        let texts = (0..posts).map(|number| format!("post {number}"));
        assert!(world.members[AWAY].texts().ends_with(&Vec::from_iter(texts)));
        world.engine(AWAY).work_counters().opened
    });
    assert_eq!(opened[1] - opened[0], 6);
}

#[test]
fn look_ahead_opens_no_extra_messages_when_a_member_is_only_slightly_behind() {
    let opened = [false, true].map(|sees_unread| {
        let (mut world, everyone) = world_with_member_away();
        world.members[AWAY].sees_unread = sees_unread;
        post_while_away(&mut world, &everyone, 2);
        assert_eq!(return_and_catch_up(&mut world, &everyone), usual_message_kinds(2));
        world.engine(AWAY).work_counters().opened
    });
    assert_eq!(opened[0], opened[1]);
}

#[test]
fn missed_posts_are_stored_in_a_single_commit() {
    let (mut world, everyone) = world_with_member_away();
    post_while_away(&mut world, &everyone, 8);
    world.restart(AWAY);
    let mut batch = StepBatch::default();
    let transitions = loop {
        let input = world.take_unread(AWAY).unwrap();
        let unread = world.unread(AWAY);
        batch.add(world.call_engine(AWAY, |engine, context| {
            engine.handle_with_unread(input, &unread, context)
        }));
        let step = world.call_engine(AWAY, |engine, context| batch.end(engine, context));
        if !step.transitions.is_empty() {
            break step.transitions;
        }
    };
    let count = |is_it: fn(&Transition) -> bool| transitions.iter().filter(|next| is_it(next)).count();
    assert_eq!(count(|next| matches!(next, Transition::CertifyRecord(_))), 6);
    assert!(count(|next| matches!(next, Transition::AdvanceCursor(_))) <= 7);
    world.members[AWAY].store.apply(&transitions).unwrap();
    return_and_catch_up(&mut world, &everyone);
    assert_caught_up(&mut world, &everyone);
}

#[test]
fn a_returning_member_does_not_propose_its_post_at_heads_known_to_be_outdated() {
    let (mut world, everyone) = world_with_member_away();
    post_while_away(&mut world, &everyone, 8);
    world.restart(AWAY);
    read_one(&mut world);
    let request = world.send(AWAY, &everyone, "I am back");
    world.settle();
    assert!(world.members[AWAY].sent[&request].is_ok());
    let kinds = world.message_kinds(&everyone);
    let proposals = kinds.iter().filter(|sent| **sent == (AWAY, "proposal"));
    assert_eq!(proposals.count(), 2, "after each of the last two posts");
    assert_caught_up(&mut world, &everyone);
}

/// Checks that a returning member still votes for the last record. Dishonest member 2 completes that record
/// with its own vote and those of members 0 and 1, but shows it only to member 3, so the others still need
/// member 3's vote.
#[test]
fn a_returning_member_still_votes_for_the_last_record_when_the_others_need_its_vote() {
    let (mut world, everyone) = world_with_member_away();
    post_while_away(&mut world, &everyone, 2);
    world.byzantine.push(2);
    world.crash(2);
    let request = world.send(0, &everyone, "last");
    world.settle();
    let locked = world.engine(0).locked_post(everyone.conversation_id()).unwrap();
    let mut action = post(&world, &everyone, 0, "last");
    let ActionCore::Post(core) = &mut action else {
        unreachable!()
    };
    (core.post_intent_hash, core.post_intent) = (locked.intent.hash(), locked.intent.clone());
    let signature = signature(&world, 2, action.hash());
    let message = world.seal_outer(2, &everyone, &signature.encoded().to_canonical_bytes());
    world.inject(&everyone, message);
    world.settle();
    let whole: DirectPacket = certified_record(&world, &everyone, &action, &[0, 1, 2])
        .to_value()
        .into();
    let message = world.seal_outer_except(2, &everyone, &whole.encode(), &[0, 1]);
    world.inject(&everyone, message);
    world.settle();
    assert!(!world.members[0].sent.contains_key(&request));
    assert_eq!(return_and_catch_up(&mut world, &everyone), usual_message_kinds(1));
    assert!(world.members[0].sent[&request].is_ok());
    assert_caught_up(&mut world, &everyone);
}

#[test]
fn a_returning_member_signs_the_first_of_two_competing_proposals() {
    let (mut world, everyone) = world_with_member_away();
    post_while_away(&mut world, &everyone, 3);
    let first = world.send(1, &everyone, "first to arrive");
    world.send(2, &everyone, "second to arrive");
    world.settle();
    assert_eq!(return_and_catch_up(&mut world, &everyone), usual_message_kinds(2));
    let post_id = world.members[1].bound[&first];
    let away = &world.members[AWAY];
    let mut reports = away.progress.iter();
    assert!(reports.any(|post| post.intent.post_id == post_id && post.signed_by == [away.id()]));
    assert_caught_up(&mut world, &everyone);
}

#[test]
fn look_ahead_ignores_a_record_without_a_quorum_of_votes() {
    let (mut world, everyone) = world_with_member_away();
    post_while_away(&mut world, &everyone, 2);
    let action = post(&world, &everyone, 2, "forged");
    let mut forged = certified_record(&world, &everyone, &action, &[0, 1, 2]).to_value();
    let own = vote_for(&world, &everyone, 2, record_hash_for(&everyone, &action));
    forged.durability_certificate.votes = EvidenceMessages::new(vec![own.encoded().clone()]).unwrap();
    let last = *world.chain(0, &everyone).last().unwrap();
    let head = world.history(0, &everyone).pop().unwrap().record_core.to_action();
    assert_eq!(record_hash_for(&everyone, &head), last);
    let head = certified_record(&world, &everyone, &head, &[0, 1, 2]).to_value();
    inject(&mut world, &everyone, 2, head);
    inject(&mut world, &everyone, 2, forged);
    assert_eq!(return_and_catch_up(&mut world, &everyone), usual_message_kinds(1));
    assert_eq!(world.chain(AWAY, &everyone).last(), Some(&last));
}

#[test]
fn a_forged_head_record_costs_one_extra_opened_message_and_does_not_hide_the_real_one() {
    const FALSE_HEADS: usize = 4;
    let opened = [false, true].map(|lies| {
        let (mut world, everyone) = world_with_member_away();
        for salt in 0..FALSE_HEADS as u8 {
            post_while_away(&mut world, &everyone, 1);
            let head = *world.chain(0, &everyone).last().unwrap();
            if lies {
                inject_false_head(&mut world, &everyone, head, salt);
            }
        }
        post_while_away(&mut world, &everyone, 3);
        assert_eq!(return_and_catch_up(&mut world, &everyone), usual_message_kinds(2));
        assert_caught_up(&mut world, &everyone);
        world.engine(AWAY).work_counters().opened
    });
    assert_eq!(opened[1] - opened[0], FALSE_HEADS as u64);
}

#[test]
fn look_ahead_opens_a_bounded_number_of_forged_head_records_per_step() {
    let (mut world, everyone) = world_with_member_away();
    post_while_away(&mut world, &everyone, 1);
    for salt in 0..40 {
        inject_false_head(&mut world, &everyone, RecordHash::from_bytes([salt; 32]), salt);
    }
    world.restart(AWAY);
    read_one(&mut world);
    let opened = world.engine(AWAY).work_counters().opened;
    // The limit applies to the messages opened while looking ahead. The envelope that was actually delivered
    // may account for one more.
    assert!((LOOK_AHEAD_OPENED_MAX..=LOOK_AHEAD_OPENED_MAX + 1).contains(&(opened as usize)));
}

#[test]
fn a_returning_member_resumes_skipping_ahead_after_a_proposal_sent_without_the_prior_record() {
    let (mut world, everyone) = world_with_member_away();
    post_while_away(&mut world, &everyone, 3);
    let request = world.send(0, &everyone, "without a head");
    let transmit = world.respond(0, PublishAttempt::accepted_outcome);
    world.inject(&everyone, transmit.messages[1].clone());
    world.settle();
    assert!(world.members[0].sent[&request].is_ok());
    post_while_away(&mut world, &everyone, 6);
    assert_eq!(
        return_and_catch_up(&mut world, &everyone),
        usual_message_kinds(2 + 2)
    );
    assert_caught_up(&mut world, &everyone);
}

#[test]
fn a_returning_member_hits_its_quota_at_the_same_record_whether_or_not_it_looks_ahead() {
    let records = [false, true].map(|sees_unread| {
        let (mut world, everyone) = world_with_member_away();
        world.members[AWAY].sees_unread = sees_unread;
        post_while_away(&mut world, &everyone, 2);
        // Set the quota so that the posts made so far use it up exactly.
        world.choose(1, ConsentChoice::Accept(everyone.clone()));
        let used_bytes = world.engine(1).contacts().map(|contact| contact.used_bytes).max();
        world.members[AWAY].policy.contact_bytes = used_bytes.unwrap();
        post_while_away(&mut world, &everyone, 6);
        return_and_catch_up(&mut world, &everyone);
        assert_eq!(
            world
                .engine(AWAY)
                .agent_with_exhausted_quota(everyone.conversation_id()),
            Some(world.members[0].id())
        );
        let records = world.chain(AWAY, &everyone).len();
        while world
            .engine(AWAY)
            .agent_with_exhausted_quota(everyone.conversation_id())
            .is_some()
        {
            world.choose(AWAY, ConsentChoice::Accept(everyone.clone()));
            world.settle();
        }
        assert_caught_up(&mut world, &everyone);
        records
    });
    assert_eq!(records, [3, 3]);
}

#[test]
fn look_ahead_is_disabled_in_a_strangers_conversation() {
    let mut world = World::new(4);
    let everyone = world.everyone();
    assert!(world.post(0, &everyone, "first"));
    world.members[AWAY].sees_unread = true;
    world.crash(AWAY);
    post_while_away(&mut world, &everyone, 4);
    assert_eq!(return_and_catch_up(&mut world, &everyone), usual_message_kinds(4));
}

#[test]
fn look_ahead_is_disabled_during_recovery() {
    let (mut world, everyone) = world_with_member_away();
    post_while_away(&mut world, &everyone, 4);
    world.restart(AWAY);
    let conversation_id = *everyone.conversation_id();
    world.handle(AWAY, Input::FeedGap { conversation_id });
    read_one(&mut world);
    assert_eq!(world.chain(AWAY, &everyone).len(), 1);
    world.run_until_idle();
    assert_caught_up(&mut world, &everyone);
}

mod thorough {
    use super::*;

    #[test]
    fn a_crash_while_reading_missed_posts_neither_loses_nor_duplicates_a_post() {
        for envelopes in [1, 2, 3, 10, 20] {
            let (mut world, everyone) = world_with_member_away();
            post_while_away(&mut world, &everyone, 5);
            world.restart(AWAY);
            for _ in 0..envelopes {
                read_one(&mut world);
            }
            return_and_catch_up(&mut world, &everyone);
            assert_caught_up(&mut world, &everyone);
        }
    }
}
