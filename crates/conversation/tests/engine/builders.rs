//! Builds and signs messages for members that run no engine in a test.

use conclave_conversation::certificates::{EvidenceSubject, SignerMap, VerifiedEvidence};
use conclave_conversation::membership::Membership;
use conclave_conversation::values::{
    ActionCore, ActionHash, ActionProposal, ActionProposalKind, ActionSignatureKind,
    ActionSignatureStatement, AnchorHash, CatchUpAttestationKind, CatchUpAttestationStatement,
    CatchUpIncomplete, CatchUpIncompleteKind, CatchUpItem, CatchUpItemHash, CatchUpItemKind, CatchUpPage,
    CatchUpPageKind, CatchUpRequest, ClosedSchemaValue, CompletedReanchor, Content, DirectPacket,
    DurabilityVoteKind, DurabilityVoteStatement, PostActionCore, PostActionKind, PostId, PostIntent,
    PostIntentKind, ReanchorBody, RecordHash, RouterAnchor,
};
use conclave_conversation::verification::{
    VerifiedAction, VerifiedActionCertifiedRecord, VerifiedCertifiedRecord, VerifiedCompletedReanchor,
    VerifiedRecordCore, VerifiedRouterAnchor,
};
use conclave_crypto::WIRE_VERSION;

use super::scenario;
use super::world::World;

/// Builds a POST by `author` at the head of member 0's history.
pub(crate) fn post(world: &World, everyone: &Membership, author: usize, text: &str) -> ActionCore {
    let head = world.history(0, everyone).pop().expect("a head");
    post_at(
        world,
        everyone,
        author,
        text,
        (head.record_hash, head.anchor_hash),
    )
}

/// Builds a POST by `author` that extends the given record under the given anchor.
pub(crate) fn post_at(
    world: &World,
    everyone: &Membership,
    author: usize,
    text: &str,
    (record_hash, anchor_hash): (RecordHash, AnchorHash),
) -> ActionCore {
    let post_intent = intent(world, everyone, author, text);
    PostActionCore {
        sharness_version: WIRE_VERSION,
        kind: PostActionKind,
        conversation_id: *everyone.conversation_id(),
        membership_hash: *everyone.hash(),
        anchor_hash,
        previous_record_hash: record_hash,
        post_intent_hash: post_intent.hash(),
        post_intent,
    }
    .into()
}

pub(crate) fn intent(world: &World, everyone: &Membership, author: usize, text: &str) -> PostIntent {
    let mut post_id = [author as u8; 32];
    post_id[..text.len().min(32)].copy_from_slice(&text.as_bytes()[..text.len().min(32)]);
    PostIntent {
        sharness_version: WIRE_VERSION,
        kind: PostIntentKind,
        conversation_id: *everyone.conversation_id(),
        membership_hash: *everyone.hash(),
        author_agent_id: world.members[author].id(),
        post_id: PostId::from_bytes(post_id),
        content: Content::text(text).unwrap(),
    }
}

pub(crate) fn proposal(action: &ActionCore) -> Vec<u8> {
    let packet: DirectPacket = ActionProposal {
        sharness_version: WIRE_VERSION,
        kind: ActionProposalKind,
        action: action.clone(),
    }
    .into();
    packet.encode()
}

pub(crate) fn signature(world: &World, signer: usize, action_hash: ActionHash) -> VerifiedEvidence {
    world.members[signer].agent.sign(ActionSignatureStatement {
        sharness_version: WIRE_VERSION,
        kind: ActionSignatureKind,
        signer_agent_id: world.members[signer].id(),
        action_hash,
    })
}

pub(crate) fn vote_statement(
    world: &World,
    everyone: &Membership,
    signer: usize,
    record_hash: RecordHash,
) -> DurabilityVoteStatement {
    DurabilityVoteStatement {
        sharness_version: WIRE_VERSION,
        kind: DurabilityVoteKind,
        signer_agent_id: world.members[signer].id(),
        conversation_id: *everyone.conversation_id(),
        membership_hash: *everyone.hash(),
        record_hash,
    }
}

/// Builds a record copy: the packet that carries `action`'s record with the signatures of `signers`, under
/// the genesis anchor.
pub(crate) fn record_copy(
    world: &World,
    everyone: &Membership,
    action: &ActionCore,
    signers: &[usize],
) -> DirectPacket {
    let anchor = everyone.genesis_anchor(scenario::FIRST_INSTANCE);
    action_certified(world, everyone, action, signers, anchor.into())
        .to_value()
        .into()
}

/// Builds the record of `action` under `anchor`, with the signatures of `signers`.
pub(crate) fn action_certified(
    world: &World,
    everyone: &Membership,
    action: &ActionCore,
    signers: &[usize],
    anchor: RouterAnchor,
) -> VerifiedActionCertifiedRecord {
    let action = VerifiedAction::verify(action.clone(), everyone).unwrap();
    let mut signatures = SignerMap::new(EvidenceSubject::Action(*action.hash()));
    for signer in signers {
        signatures
            .merge(signature(world, *signer, *action.hash()))
            .unwrap();
    }
    let anchor = VerifiedRouterAnchor::verify(anchor, everyone, &mut Default::default()).unwrap();
    let record = VerifiedRecordCore::from_action(action);
    VerifiedActionCertifiedRecord::assemble(record, &anchor, signatures, everyone).unwrap()
}

/// Builds the certified record of `action` under the genesis anchor, with the signatures and votes of
/// `signers`.
pub(crate) fn certified_record(
    world: &World,
    everyone: &Membership,
    action: &ActionCore,
    signers: &[usize],
) -> VerifiedCertifiedRecord {
    let anchor = everyone.genesis_anchor(scenario::FIRST_INSTANCE);
    let record = action_certified(world, everyone, action, signers, anchor.into());
    let mut votes = SignerMap::new(record.record().durability_evidence_subject());
    for signer in signers {
        votes
            .merge(vote_for(world, everyone, *signer, *record.record().hash()))
            .unwrap();
    }
    VerifiedCertifiedRecord::assemble(record, votes, everyone).unwrap()
}

/// Builds a completed re-anchor with the votes of `signers`.
pub(crate) fn completed_reanchor(
    world: &World,
    everyone: &Membership,
    body: &ReanchorBody,
    signers: &[usize],
) -> CompletedReanchor {
    let mut votes = SignerMap::new(EvidenceSubject::Reanchor(body.hash()));
    for signer in signers {
        votes.merge(scenario::vote(world, *signer, body)).unwrap();
    }
    VerifiedCompletedReanchor::assemble(body.clone(), votes, everyone)
        .unwrap()
        .value()
        .clone()
}

/// Signs a durability vote for a record as member `signer`.
pub(crate) fn vote_for(
    world: &World,
    everyone: &Membership,
    signer: usize,
    record_hash: RecordHash,
) -> VerifiedEvidence {
    let statement = vote_statement(world, everyone, signer, record_hash);
    world.members[signer].agent.sign(statement)
}

/// Builds a member's catch-up response: a page with `item`, or "incomplete" if there is no item.
pub(crate) fn catch_up_response(
    world: &World,
    responder: usize,
    request: &CatchUpRequest,
    item: Option<CatchUpItem>,
    has_more: bool,
) -> DirectPacket {
    let (item_kind, item_hash) = match &item {
        Some(CatchUpItem::CertifiedRecord(record)) => (
            CatchUpItemKind::CertifiedRecord,
            Some(CatchUpItemHash::Record(
                record.action_certified_record.record_hash,
            )),
        ),
        Some(CatchUpItem::CompletedReanchor(completed)) => (
            CatchUpItemKind::CompletedReanchor,
            Some(CatchUpItemHash::Anchor(completed.anchor_hash)),
        ),
        None => (CatchUpItemKind::Incomplete, None),
    };
    let attestation = world.members[responder].agent.sign(CatchUpAttestationStatement {
        sharness_version: WIRE_VERSION,
        kind: CatchUpAttestationKind,
        signer_agent_id: world.members[responder].id(),
        request: request.clone(),
        item_kind,
        item_hash,
        has_more,
    });
    let request = request.clone();
    let attestation = attestation.encoded().clone();
    match item {
        None => CatchUpIncomplete {
            sharness_version: WIRE_VERSION,
            kind: CatchUpIncompleteKind,
            request,
            attestation,
        }
        .into(),
        Some(item) => CatchUpPage {
            sharness_version: WIRE_VERSION,
            kind: CatchUpPageKind,
            request,
            item,
            has_more,
            attestation,
        }
        .into(),
    }
}

pub(crate) fn record_hash_for(everyone: &Membership, action: &ActionCore) -> RecordHash {
    let action = VerifiedAction::verify(action.clone(), everyone).unwrap();
    *VerifiedRecordCore::from_action(action).hash()
}
