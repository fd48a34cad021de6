//! Tests the checkers with crafted invalid histories, and one valid history.

mod absence;
mod crowd;
mod damage;
mod privacy;
mod publishes;

use conclave_conversation::{
    engine::{DeliveredMessage, Delivery, Feed, RequestId, SentPost},
    store::{
        Transition,
        rows::{
            EvidenceKind, EvidenceRow, PackedAction, PackedRecord, ReanchorRow, StagedRecordRow,
            TransportCursorRow,
        },
        transition::{AdvanceCursor, CertifyRecord, MergeEvidence, PostCompletion, StageReanchor},
    },
    test_support::router_instance,
    values::{
        ActionHash, AnchorHash, ConversationId, DeliveryToken, MembershipHash, PostId, PostIntentHash,
        RecordHash,
    },
};
use conclave_crypto::MessageId;

use super::*;
use crate::conversation::{
    agents::agents,
    history::{Action, ConversationInfo, Event, MessageSummary, Slot, StoredRecord},
};

const CONVERSATION: ConversationId = ConversationId::from_bytes([1; 32]);
const ANCHOR: AnchorHash = AnchorHash::from_bytes([2; 32]);

fn record(number: u8) -> RecordHash {
    RecordHash::from_bytes([number; 32])
}

fn action(number: u8) -> ActionHash {
    ActionHash::from_bytes([number; 32])
}

fn post(number: u8) -> PostId {
    PostId::from_bytes([number; 32])
}

fn slot(previous: Option<u8>) -> Slot {
    Slot {
        conversation: CONVERSATION,
        previous: previous.map(record),
        anchor: ANCHOR,
    }
}

/// Returns an empty history with the given number of honest members.
fn empty_history(members: usize) -> History {
    let mut history = History {
        agents: agents(members).iter().map(|agent| agent.id()).collect(),
        honest: vec![true; members],
        conversations: vec![ConversationInfo {
            id: CONVERSATION,
            members: (0..members).collect(),
        }],
        ..History::default()
    };
    history.end.is_at_rest = true;
    history
}

impl History {
    /// Adds an action and a record, both identified by `number`, that `author` wrote after the record
    /// `previous`.
    fn add_record(&mut self, number: u8, author: usize, previous: Option<u8>) {
        let slot = slot(previous);
        let author = self.agents[author];
        let post = post(number);
        self.actions.insert(action(number), Action { slot, author, post });
        self.records.insert(record(number), (action(number), slot));
    }

    fn add_message(&mut self, member: usize, said: MessageSummary) {
        let id = MessageId::from_bytes([u8::try_from(self.events.len()).expect("few events"); 16]);
        let conversation = CONVERSATION;
        self.push(
            0,
            member,
            Event::Left {
                id,
                conversation,
                said,
            },
        );
    }

    fn add_durable(&mut self, member: usize, transition: Transition) {
        self.push(0, member, Event::Durable(vec![transition]));
    }

    /// Makes `member` apply the certified record `number`, with signatures and votes from `signers`.
    fn add_certified(&mut self, member: usize, number: u8, ordinal: u64, signers: &[usize]) {
        let (record_action, at) = self.records[&record(number)];
        let known = self.actions[&record_action];
        let row = StagedRecordRow {
            conversation_id: CONVERSATION,
            record_hash: record(number),
            previous_record_hash: at.previous,
            membership_hash: MembershipHash::from_bytes([0; 32]),
            anchor_hash: ANCHOR,
            action_hash: record_action,
            author_agent_id: known.author,
            post_id: known.post,
            canonical_record_core: String::new(),
        };
        let signers: Vec<_> = signers.iter().map(|signer| self.agents[*signer]).collect();
        let kinds = [
            (EvidenceKind::Action, record_action.into()),
            (EvidenceKind::Durability, record(number).into()),
        ];
        let mut evidence = Vec::new();
        for (evidence_kind, subject_id) in kinds {
            evidence.extend(signers.iter().map(|signer| EvidenceRow {
                conversation_id: CONVERSATION,
                evidence_kind,
                subject_id,
                evidence_key: *signer,
                canonical_evidence: String::new(),
            }));
        }
        let packed = PackedRecord {
            action: PackedAction::Text(Vec::new()),
            signatures: Vec::new(),
            votes: Vec::new(),
        };
        let completion = PostCompletion::LocalPost;
        self.add_durable(
            member,
            Transition::CertifyRecord(CertifyRecord {
                received_whole: true,
                record: row,
                ordinal,
                evidence,
                packed,
                completion,
            }),
        );
        self.end
            .chains
            .entry((CONVERSATION, member))
            .or_default()
            .push(StoredRecord {
                record: record(number),
                action: record_action,
                slot: at,
                author: known.author,
                post: known.post,
                text: format!("post {number}"),
                signers: signers.clone(),
                voters: signers,
            });
    }

    fn add_delivery(&mut self, member: usize, number: u8, token: u8, sequence: u64) {
        self.push(
            0,
            member,
            Event::Delivered(Delivery {
                delivery_token: DeliveryToken::from_bytes([token; 32]),
                delivery_sequence: sequence,
                conversation_id: CONVERSATION,
                record_hash: record(number),
                author_agent_id: self.actions[&action(number)].author,
                post_intent_hash: PostIntentHash::from_bytes([number; 32]),
                author_name: "author".parse().expect("a name"),
                message: DeliveredMessage::Text(format!("[\"post {number}\"]")),
            }),
        );
    }
}

fn rejects(checker: Checker, history: &History) -> bool {
    !checker(history).is_empty()
}

/// Returns a valid history in which member 0 writes two posts and both are delivered to member 1.
fn valid_history() -> History {
    let mut history = empty_history(2);
    history.add_record(10, 0, None);
    history.add_record(11, 0, Some(10));
    for (ordinal, number) in [10, 11].into_iter().enumerate() {
        history.add_certified(1, number, ordinal as u64, &[0, 1]);
        history.add_delivery(1, number, number, ordinal as u64);
    }
    history
}

#[test]
fn valid_history_passes_the_safety_checkers_other_than_post_ids() {
    let history = valid_history();
    let asked = ["post_ids"];
    for (name, checker) in ALWAYS.iter().chain(&WITHIN_F) {
        if !asked.contains(name) {
            assert_eq!(checker(&history), Vec::<String>::new(), "{name}");
        }
    }
}

#[test]
fn checkers_reject_two_certified_successors_of_the_same_record() {
    let mut history = valid_history();
    history.add_record(12, 1, Some(10));
    assert!(!rejects(agreement::check, &history));
    history.add_certified(0, 12, 1, &[0, 1]);
    assert!(rejects(agreement::check, &history));
    assert!(rejects(same_history::check, &history));
}

#[test]
fn agreement_rejects_two_successors_that_each_have_a_quorum_of_votes() {
    let mut history = valid_history();
    history.add_record(12, 1, Some(10));
    for member in 0..2 {
        for number in [11, 12] {
            let signer = history.agents[member];
            history.add_message(
                member,
                MessageSummary::Vote {
                    signer,
                    record: record(number),
                },
            );
        }
    }
    assert!(rejects(agreement::check, &history));
}

#[test]
fn thresholds_rejects_a_record_without_a_quorum_or_the_author_signature() {
    let mut history = empty_history(4);
    history.add_record(10, 0, None);
    history.add_certified(1, 10, 0, &[0, 1, 2, 3]);
    history.add_record(11, 0, Some(10));
    history.add_certified(1, 11, 1, &[0, 1, 2]);
    assert!(!rejects(thresholds::check, &history));
    let mut few = empty_history(4);
    few.add_record(11, 0, Some(10));
    few.add_certified(1, 11, 1, &[0, 1]);
    assert!(rejects(thresholds::check, &few));
    let mut authorless = empty_history(4);
    authorless.add_record(11, 0, Some(10));
    authorless.add_certified(1, 11, 1, &[1, 2, 3]);
    assert!(rejects(thresholds::check, &authorless));
}

#[test]
fn durable_before_sent_rejects_a_signature_sent_before_it_is_persisted() {
    let mut history = empty_history(2);
    history.add_record(10, 0, None);
    let signer = history.agents[1];
    history.add_message(
        1,
        MessageSummary::Signature {
            signer,
            action: action(10),
        },
    );
    assert!(rejects(durable_before_sent::check, &history));
}

#[test]
fn own_votes_rejects_a_member_signing_two_actions_for_the_same_slot() {
    let mut history = empty_history(2);
    history.add_record(10, 0, None);
    history.add_record(11, 1, None);
    let signer = history.agents[1];
    history.add_message(
        1,
        MessageSummary::Signature {
            signer,
            action: action(10),
        },
    );
    assert!(!rejects(own_votes::check, &history));
    history.add_message(
        1,
        MessageSummary::Signature {
            signer,
            action: action(11),
        },
    );
    assert!(rejects(own_votes::check, &history));
}

#[test]
fn checker_rejects_a_vote_for_the_old_router_instance_after_a_vote_to_switch_to_a_new_one() {
    let mut history = empty_history(2);
    history.add_record(11, 0, Some(10));
    let candidate = ReanchorRow {
        conversation_id: CONVERSATION,
        anchor_hash: AnchorHash::from_bytes([9; 32]),
        previous_anchor_hash: ANCHOR,
        router_instance_id: router_instance(1),
        selected_record_hash: record(10),
        canonical_body: String::new(),
        canonical_completed_reanchor: None,
    };
    let locked = None;
    history.add_durable(1, Transition::StageReanchor(StageReanchor { candidate, locked }));
    assert!(!rejects(own_votes::check, &history));
    let vote = EvidenceRow {
        conversation_id: CONVERSATION,
        evidence_kind: EvidenceKind::Durability,
        subject_id: record(11).into(),
        evidence_key: history.agents[1],
        canonical_evidence: String::new(),
    };
    let merge = MergeEvidence {
        evidence: vote,
        previous_record_hash: None,
    };
    history.add_durable(1, Transition::MergeEvidence(merge));
    assert!(rejects(own_votes::check, &history));
}

#[test]
fn fence_checker_rejects_a_proposal_sent_during_recovery() {
    let mut history = empty_history(2);
    let conversation = CONVERSATION;
    let fence = |is_fenced| Event::Fenced {
        conversation,
        is_fenced,
    };
    history.push(0, 0, fence(true));
    history.push(0, 0, fence(false));
    history.add_message(0, MessageSummary::Proposal(action(10)));
    assert!(!rejects(fence::check, &history));
    history.push(0, 0, fence(true));
    history.add_message(0, MessageSummary::Proposal(action(10)));
    assert!(rejects(fence::check, &history));
}

#[test]
fn deliveries_rejects_a_missing_or_duplicate_delivery_and_a_changed_token() {
    let mut missing = valid_history();
    missing
        .events
        .retain(|happened| !matches!(happened.event, Event::Delivered(_)));
    assert!(rejects(deliveries::check, &missing));
    let mut repeated = valid_history();
    repeated.add_delivery(1, 11, 11, 1);
    assert!(rejects(deliveries::check, &repeated));
    repeated.events.pop();
    repeated.push(0, 1, Event::Opened);
    repeated.add_delivery(1, 11, 11, 1);
    assert!(!rejects(deliveries::check, &repeated));
    repeated.push(0, 1, Event::Opened);
    repeated.add_delivery(1, 11, 12, 1);
    assert!(rejects(deliveries::check, &repeated));
}

#[test]
fn checker_rejects_reporting_a_send_as_successful_before_the_sender_stores_its_certificate() {
    let mut history = valid_history();
    let sent = |number| SentPost {
        conversation_id: CONVERSATION,
        post_id: post(number),
        record_hash: record(number),
    };
    let request = RequestId(1);
    history.push(
        0,
        1,
        Event::Sent {
            request,
            result: Ok(sent(11)),
        },
    );
    assert!(!rejects(intents::check, &history));
    history.push(
        0,
        0,
        Event::Sent {
            request,
            result: Ok(sent(11)),
        },
    );
    assert!(rejects(intents::check, &history));
}

#[test]
fn post_ids_rejects_a_certified_post_that_its_author_never_submitted() {
    assert!(rejects(post_ids::check, &valid_history()));
}

#[test]
fn message_counts_rejects_an_extra_message_in_a_fault_free_run() {
    let mut history = valid_history();
    for member in 0..2 {
        let signer = history.agents[member];
        for number in [10, 11] {
            history.add_message(
                member,
                MessageSummary::Signature {
                    signer,
                    action: action(number),
                },
            );
            history.add_message(member, MessageSummary::Copy(record(number)));
            history.add_message(
                member,
                MessageSummary::Vote {
                    signer,
                    record: record(number),
                },
            );
        }
    }
    history.add_message(0, MessageSummary::Proposal(action(10)));
    history.add_message(0, MessageSummary::Certified(record(10)));
    history.add_message(0, MessageSummary::Proposal(action(11)));
    history.is_exact = true;
    history.exact_until = history.events.len();
    assert_eq!(message_counts::check(&history), Vec::<String>::new());
    history.add_message(1, MessageSummary::Certified(record(10)));
    history.exact_until += 1;
    assert!(rejects(message_counts::check, &history));
}

#[test]
fn checker_rejects_resending_a_proposal_too_often_or_without_the_latest_record() {
    let mut headless = valid_history();
    headless.add_message(0, MessageSummary::Proposal(action(11)));
    assert!(rejects(resends::check, &headless));
    let mut often = valid_history();
    for _ in 0..9 {
        often.add_message(0, MessageSummary::Proposal(action(10)));
    }
    assert!(!rejects(resends::check, &often));
    often.add_message(0, MessageSummary::Proposal(action(10)));
    assert!(rejects(resends::check, &often));
}

#[test]
fn checkers_report_unfinished_conversations_and_fatal_errors() {
    let mut history = valid_history();
    history
        .end
        .unfinished
        .insert(CONVERSATION, vec!["0 is down".to_owned()]);
    assert!(rejects(progress::check, &history));
    let what = "startup";
    let text = String::new();
    history.push(0, 0, Event::Broken { what, text });
    assert!(rejects(unbroken::check, &history));
}

#[test]
fn cursors_rejects_a_feed_that_skips_a_message_after_a_restart() {
    let feed = Feed::Conversation(CONVERSATION);
    let handed = |history: &mut History, position| {
        let instance = router_instance(0);
        history.push(
            0,
            0,
            Event::Handed {
                feed,
                instance,
                position,
            },
        );
    };
    let mut history = empty_history(2);
    handed(&mut history, 1);
    let cursor = TransportCursorRow {
        feed,
        router_instance_id: router_instance(0),
        position: 1,
    };
    history.add_durable(0, Transition::AdvanceCursor(AdvanceCursor { cursor }));
    handed(&mut history, 2);
    history.push(0, 0, Event::Crashed);
    history.push(0, 0, Event::Opened);
    handed(&mut history, 2);
    history.push(0, 0, Event::Gap(feed));
    handed(&mut history, 5);
    assert!(!rejects(cursors::check, &history));
    // The messages were delivered, but the cursor never became durable.
    history.push(0, 0, Event::Opened);
    handed(&mut history, 3);
    assert!(rejects(cursors::check, &history));
}

#[test]
fn author_order_rejects_posts_certified_out_of_submission_order() {
    for (bound, is_rejected) in [([10, 11], false), ([11, 10], true)] {
        let mut history = valid_history();
        for number in bound {
            let request = RequestId(number.into());
            let post = post(number);
            let text = String::new();
            history.push(0, 0, Event::Bound { request, post, text });
        }
        history.add_certified(0, 10, 0, &[0, 1]);
        history.add_certified(0, 11, 1, &[0, 1]);
        assert_eq!(rejects(author_order::check, &history), is_rejected);
    }
}
