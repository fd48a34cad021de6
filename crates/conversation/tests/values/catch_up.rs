use conclave_conversation::test_support::Conversation;
use conclave_conversation::values::*;
use conclave_conversation::verification::{
    VerificationError, VerifiedCatchUpIncomplete, VerifiedCatchUpItem, VerifiedCatchUpPage,
    VerifiedCatchUpRequest, VerifiedCertifiedRecord, VerifiedCompletedReanchor,
};
use serde_json::json;

use super::tamper;

/// A four-member history: GENESIS, a POST under the same anchor, a re-anchor at that POST, and a POST under
/// the new anchor. Agent 1 sends the catch-up requests, and agent 0 responds.
struct History {
    conversation: Conversation,
    genesis: VerifiedCertifiedRecord,
    second: VerifiedCertifiedRecord,
    reanchor: VerifiedCompletedReanchor,
    third: VerifiedCertifiedRecord,
}

fn sample_history() -> History {
    let conversation = Conversation::new(4);
    let genesis = conversation.certified_genesis(0, "one");
    let anchor = *genesis.record().anchor_hash();
    let second = conversation.post(conversation.intent(1, "two"), *genesis.record().hash(), anchor);
    let second = conversation.certified_record(second, conversation.genesis_anchor());
    let reanchor = conversation.completed_reanchor(conversation.reanchor(anchor, *second.record().hash(), 1));
    let third = conversation.post(
        conversation.intent(2, "three"),
        *second.record().hash(),
        *reanchor.anchor_hash(),
    );
    let third = conversation.certified_record(third, reanchor.value().clone());
    History {
        conversation,
        genesis,
        second,
        reanchor,
        third,
    }
}

impl History {
    fn request_after(&self, record: &VerifiedCertifiedRecord) -> CatchUpRequest {
        self.conversation
            .catch_up_request(1, Some((*record.record().hash(), *record.record().anchor_hash())))
    }

    fn page(&self, request: CatchUpRequest, item: impl Into<CatchUpItem>) -> CatchUpPage {
        self.conversation.catch_up_page(0, request, item.into())
    }

    fn verify(&self, page: CatchUpPage) -> Result<VerifiedCatchUpPage, VerificationError> {
        self.verify_from(0, page)
    }

    fn verify_from(
        &self,
        sender: usize,
        page: CatchUpPage,
    ) -> Result<VerifiedCatchUpPage, VerificationError> {
        let sender = self.conversation.agent(sender).id();
        VerifiedCatchUpPage::verify(
            page,
            &sender,
            &self.conversation.membership,
            &mut Default::default(),
        )
    }
}

// CONV-I01
#[test]
fn a_catch_up_page_with_the_first_record_is_valid_only_if_the_requester_has_no_history() {
    let history = sample_history();
    let nothing = history.conversation.catch_up_request(1, None);
    let page = history
        .verify(history.page(nothing.clone(), history.genesis.to_value()))
        .unwrap();
    assert_eq!(
        *page.item(),
        VerifiedCatchUpItem::CertifiedRecord(Box::new(history.genesis.clone()))
    );
    for item in [
        history.second.to_value().into(),
        CatchUpItem::from(history.reanchor.value().clone()),
    ] {
        let rejected = history.verify(history.page(nothing.clone(), item));
        assert!(matches!(rejected, Err(VerificationError::WrongPosition(_))));
    }
    let other = Conversation::new(3);
    let foreign = history.verify(history.page(nothing, other.certified_genesis(0, "one").to_value()));
    assert!(matches!(foreign, Err(VerificationError::ForeignMembership(_))));
    let again = history.verify(history.page(
        history.request_after(&history.genesis),
        history.genesis.to_value(),
    ));
    assert!(matches!(again, Err(VerificationError::WrongPosition(_))));
}

#[test]
fn a_catch_up_page_verifies_only_if_its_item_follows_the_requested_position() {
    let history = sample_history();
    let at_anchor = history.conversation.catch_up_request(
        1,
        Some((*history.second.record().hash(), *history.reanchor.anchor_hash())),
    );
    let items: Vec<(CatchUpRequest, CatchUpItem)> = vec![
        (
            history.request_after(&history.genesis),
            history.second.to_value().into(),
        ),
        (
            history.request_after(&history.second),
            history.reanchor.value().clone().into(),
        ),
        (at_anchor, history.third.to_value().into()),
    ];
    for (place, (request, _)) in items.iter().enumerate() {
        for (other, (_, item)) in items.iter().enumerate() {
            let page = history.verify(history.page(request.clone(), item.clone()));
            assert_eq!(page.is_ok(), place == other, "item {other} at position {place}");
        }
    }
}

// CONV-F15
#[test]
fn a_catch_up_page_is_rejected_unless_its_sender_signed_the_attestation() {
    let history = sample_history();
    let page = history.page(history.request_after(&history.genesis), history.second.to_value());
    let rejected = history.verify_from(2, page);
    assert!(matches!(rejected, Err(VerificationError::ForeignAttestation(_))));
}

#[test]
fn a_page_attestation_must_match_the_request_the_item_and_the_has_more_flag() {
    let history = sample_history();
    let page = history.page(history.request_after(&history.genesis), history.second.to_value());
    assert!(history.verify(page.clone()).is_ok());

    let mut other_hint = page.clone();
    other_hint.has_more = true;
    assert!(matches!(
        history.verify(other_hint),
        Err(VerificationError::ForeignAttestation(_))
    ));

    let mut other_request = page.clone();
    other_request.request.requester_agent_id = history.conversation.agent(2).id();
    assert!(matches!(
        history.verify(other_request),
        Err(VerificationError::ForeignAttestation(_))
    ));

    let other_item = history
        .page(history.request_after(&history.genesis), history.third.to_value())
        .attestation;
    let mut wrong = page.clone();
    wrong.attestation = other_item;
    assert!(matches!(
        history.verify(wrong),
        Err(VerificationError::ForeignAttestation(_))
    ));

    let mut no_attestation = page;
    no_attestation.attestation = history
        .conversation
        .durability_vote(0, *history.second.record().hash())
        .encoded()
        .clone();
    assert!(matches!(
        history.verify(no_attestation),
        Err(VerificationError::ForeignAttestation(_))
    ));
}

#[test]
fn an_incomplete_catch_up_reply_requires_its_sender_to_attest_that_it_has_no_item() {
    let history = sample_history();
    let conversation = &history.conversation;
    let request = history.request_after(&history.third);
    let incomplete = |attestation: conclave_conversation::certificates::VerifiedEvidence| CatchUpIncomplete {
        sharness_version: request.sharness_version,
        kind: CatchUpIncompleteKind,
        request: request.clone(),
        attestation: attestation.encoded().clone(),
    };
    let verify = |value, sender: usize| {
        let sender = conversation.agent(sender).id();
        VerifiedCatchUpIncomplete::verify(value, &sender, &conversation.membership, &mut Default::default())
    };
    let proper = incomplete(conversation.attestation(0, &request, None, false));
    assert!(verify(proper.clone(), 0).is_ok());
    assert!(verify(proper, 2).is_err());
    assert!(verify(incomplete(conversation.attestation(0, &request, None, true)), 0).is_err());
    let item = history.third.to_value().into();
    assert!(
        verify(
            incomplete(conversation.attestation(0, &request, Some(&item), false)),
            0
        )
        .is_err()
    );
}

#[test]
fn a_catch_up_request_with_a_wrong_sender_wrong_membership_or_partial_position_is_rejected() {
    let history = sample_history();
    let membership = &history.conversation.membership;
    let request = history.request_after(&history.genesis);
    let asker = history.conversation.agent(1).id();
    let other = history.conversation.agent(2).id();
    assert!(VerifiedCatchUpRequest::verify(request.clone(), &asker, membership).is_ok());
    assert!(VerifiedCatchUpRequest::verify(request.clone(), &other, membership).is_err());
    let of_another = tamper(&request, |json| {
        json["membershipHash"] = json!(MembershipHash::from_bytes([1; 32]))
    });
    assert!(VerifiedCatchUpRequest::verify(of_another, &asker, membership).is_err());
    for member in ["knownRecordHash", "knownAnchorHash"] {
        let half = tamper(&request, |json| json[member] = json!(null));
        let rejected = VerifiedCatchUpRequest::verify(half, &asker, membership);
        assert_eq!(rejected, Err(VerificationError::HalfPosition));
    }
}
