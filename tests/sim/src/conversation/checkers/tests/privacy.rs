//! Tests the checkers for topics, envelopes, attacks by strangers and copied stores.

use conclave_conversation::{
    binding::ConversationSecret,
    store::{
        rows::WatchedConversationRow,
        transition::{UnwatchConversation, WatchConversation},
    },
};

use super::*;
use crate::conversation::{
    history::{CopiedStoreRun, Envelope},
    world::SECOND,
};

impl History {
    fn add_topic_read(&mut self, member: usize, topic: u8) {
        let conversation = CONVERSATION;
        let topic = vec![topic];
        self.end.topics.insert((conversation, member), topic.clone());
        self.push(0, member, Event::Reads { conversation, topic });
    }
}

/// Returns a valid history in which both members read topic 1 and member 1 has sent a signature.
fn signed_history() -> History {
    let mut history = valid_history();
    history.add_topic_read(0, 1);
    history.add_topic_read(1, 1);
    let signer = history.agents[1];
    let action = action(10);
    history.add_message(1, MessageSummary::Signature { signer, action });
    history
}

/// Asserts that `checker` accepts [`signed_history`] and rejects it once `change` has been applied.
#[track_caller]
fn assert_finds(checker: Checker, change: impl FnOnce(&mut History)) {
    let mut history = signed_history();
    assert!(!rejects(checker, &history));
    change(&mut history);
    assert!(rejects(checker, &history));
}

#[test]
fn checker_rejects_a_vote_on_the_first_post_while_members_read_different_topics() {
    for topic in [1, 2] {
        let mut history = signed_history();
        history.add_topic_read(0, topic);
        let signer = history.agents[1];
        let record = record(10);
        history.add_message(1, MessageSummary::Vote { signer, record });
        assert_eq!(rejects(one_topic::check, &history), topic == 2);
    }
}

#[test]
fn checker_rejects_a_member_that_changes_drops_or_reuses_its_topic_after_signing() {
    assert_finds(kept_topic::check, |history| history.add_topic_read(1, 2));
    assert_finds(kept_topic::check, |history| history.end.topics.clear());
    let conversation = ConversationId::from_bytes([9; 32]);
    let topic = vec![1];
    assert_finds(kept_topic::check, |history| {
        history.push(0, 1, Event::Reads { conversation, topic })
    });
}

#[test]
fn checkers_reject_reading_a_wrong_topic_or_one_that_strangers_guessed() {
    assert_finds(named_secrets::check, |history| {
        history.true_topics = [(CONVERSATION, vec![2])].into()
    });
    assert_finds(hidden_topics::check, |history| {
        history.guessed_topics = [vec![1]].into()
    });
}

#[test]
fn checker_rejects_two_first_posts_in_a_conversation_or_a_stall_in_a_fault_free_run() {
    assert_finds(one_genesis::check, |history| {
        history.add_record(12, 1, None);
        history.add_certified(0, 12, 0, &[0, 1]);
    });
    assert_finds(one_genesis::check, |history| {
        (history.is_exact, history.end.stages) = (true, 1)
    });
}

#[test]
fn envelopes_checker_rejects_changed_retries_nonce_reuse_and_identical_invitations() {
    let envelope = |[id, nonce, content, frame]: [u8; 4]| Envelope {
        id: MessageId::from_bytes([id; 16]),
        topic: vec![1],
        nonce: [nonce; 12],
        content: [content; 32],
        frame: [frame; 32],
        is_invitation: true,
    };
    for (second, is_rejected) in [
        ([1; 4], false),
        ([2; 4], false),
        ([1, 2, 1, 2], true),
        ([2, 1, 2, 2], true),
        ([2, 1, 1, 1], true),
    ] {
        let mut history = empty_history(2);
        history.envelopes = vec![envelope([1; 4]), envelope(second)];
        assert_eq!(rejects(envelopes::check, &history), is_rejected, "{second:?}");
    }
}

#[test]
fn checker_rejects_a_member_dropping_a_conversation_in_which_it_has_signed_a_proposal() {
    let dropped = UnwatchConversation {
        conversation_id: CONVERSATION,
    };
    assert_finds(signed_stays::check, |history| {
        history.add_durable(1, dropped.into())
    });
}

#[test]
fn junk_checker_rejects_junk_input_that_causes_a_commit_or_an_io_call() {
    for (transitions, calls) in [(1, 0), (0, 1)] {
        assert_finds(junk::check, |history| {
            history.push(0, 0, Event::Junk { transitions, calls })
        });
    }
}

#[test]
fn friends_checker_rejects_a_slow_post_between_known_members() {
    for seconds in [1, 2] {
        let mut history = empty_history(2);
        (history.is_exact, history.are_friends) = (true, true);
        let request = RequestId(1);
        let post = post(10);
        let text = String::new();
        history.push(0, 0, Event::Bound { request, post, text });
        let result = Ok(SentPost {
            conversation_id: CONVERSATION,
            post_id: post,
            record_hash: record(10),
        });
        history.push(seconds * SECOND, 0, Event::Sent { request, result });
        assert_eq!(rejects(friends::check, &history), seconds == 2);
    }
}

#[test]
fn checker_requires_only_the_endpoint_with_the_outdated_store_copy_to_stop_permanently() {
    assert_finds(key_use::check, |history| history.push(0, 0, Event::Retired));
    for (events, is_rejected) in [
        (vec![(0, Event::Retired), (0, Event::StaysRetired)], false),
        (vec![(0, Event::Retired), (0, Event::Opened)], true),
        (vec![(0, Event::Retired), (1, Event::Retired)], true),
        (vec![], true),
    ] {
        let mut history = empty_history(2);
        for (member, event) in events {
            history.push(0, member, event);
        }
        let outdated = vec![0];
        let events = std::mem::take(&mut history.events);
        history.copied = Some(CopiedStoreRun { outdated, events });
        assert_eq!(rejects(key_use::check, &history), is_rejected);
    }
}

#[test]
fn checker_resets_its_count_of_proposal_resends_only_when_the_conversation_secret_changes() {
    for (second, is_rejected) in [(1, true), (2, false)] {
        let mut history = valid_history();
        for secret in [1, second] {
            let watched = WatchedConversationRow {
                secret: Some(ConversationSecret::from_bytes([secret; 32])),
                ..WatchedConversationRow::for_invitation(CONVERSATION, history.agents[1], 0, 0)
            };
            let forget_cursor = true;
            let watch = WatchConversation {
                watched,
                forget_cursor,
            };
            history.push(0, 0, Event::Durable(vec![watch.into()]));
            for _ in 0..9 {
                history.add_message(0, MessageSummary::Proposal(action(10)));
            }
        }
        assert_eq!(rejects(resends::check, &history), is_rejected);
    }
}
