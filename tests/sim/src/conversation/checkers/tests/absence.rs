//! Tests the checkers for look-ahead, where an engine applies records early from envelopes it has not
//! processed yet.

use conclave_conversation::store::{rows::DisseminationObligationRow, transition::StageRecord};

use super::*;

#[test]
fn checker_rejects_applying_a_record_without_voting_before_its_successor_is_stored() {
    let mut history = empty_history(4);
    let successor = StageRecord {
        record: StagedRecordRow {
            conversation_id: CONVERSATION,
            record_hash: record(11),
            previous_record_hash: Some(record(10)),
            membership_hash: MembershipHash::from_bytes([0; 32]),
            anchor_hash: ANCHOR,
            action_hash: action(11),
            author_agent_id: history.agents[0],
            post_id: post(11),
            canonical_record_core: String::new(),
        },
        obligation: DisseminationObligationRow {
            conversation_id: CONVERSATION,
            record_hash: record(11),
            obligation_sequence: 0,
            outbound_id: None,
        },
    };
    history.add_durable(0, successor.into());
    history.push(0, 3, Event::AppliedEarly(record(10)));
    assert!(!rejects(early_records::check, &history));
    history.push(0, 3, Event::AppliedEarly(record(11)));
    assert!(rejects(early_records::check, &history));
}

#[test]
fn checker_rejects_members_signing_competing_proposals_unless_one_member_is_byzantine() {
    let mut history = empty_history(4);
    for (member, number) in [(0, 11), (3, 12)] {
        history.add_record(number, member, Some(10));
        let signer = history.agents[member];
        let action = action(number);
        history.add_message(member, MessageSummary::Signature { signer, action });
    }
    assert!(rejects(one_lock::check, &history));
    history.honest[1] = false;
    assert!(!rejects(one_lock::check, &history));
}
