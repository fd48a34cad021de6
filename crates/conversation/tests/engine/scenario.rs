//! Shared test setups, and helpers that send crafted messages.

use conclave_conversation::certificates::VerifiedEvidence;
use conclave_conversation::engine::{ConversationStatus, RecoveryReason};
use conclave_conversation::membership::Membership;
use conclave_conversation::store::rows::{
    CertifiedRecordRow, ConversationStateRow, DeliveryState, OutboundRow, PostOrigin, ProposalLockRow,
    ReanchorRow, StagedRecordRow,
};
use conclave_conversation::store::{Row, Table};
use conclave_conversation::values::{
    AnchorHash, CatchUpItem, CatchUpPage, CatchUpRequest, CatchUpRequestKind, ClosedSchemaValue,
    DirectPacket, Plaintext, ReanchorBody, ReanchorBodyKind, ReanchorVoteKind, ReanchorVoteStatement,
    RecordHash,
};
use conclave_conversation::verification::VerifiedActionCertifiedRecord;
use conclave_crypto::{RouterInstanceId, WIRE_VERSION};

use super::builders;
use super::world::{World, plaintext_kind};

pub(crate) const MISSING: ConversationStatus = ConversationStatus::Recovering {
    reason: RecoveryReason::HistoryMissing,
};

/// The Router instance that every test world starts with.
pub(crate) const FIRST_INSTANCE: RouterInstanceId = RouterInstanceId::from_bytes([0; 16]);

pub(crate) fn world_with_genesis(members: usize) -> (World, Membership) {
    let mut world = World::new(members);
    let everyone = world.everyone();
    world.send(0, &everyone, "genesis");
    world.settle();
    (world, everyone)
}

/// Sets up a conversation with `posts` certified posts, of which the last member has seen only the first.
pub(crate) fn world_with_lagging_member(members: usize, posts: usize) -> (World, Membership) {
    let mut world = World::new(members);
    let everyone = world.everyone();
    world.send(0, &everyone, "post 0");
    world.settle();
    let last = members - 1;
    world.members[last].online = false;
    for number in 1..posts {
        world.send(number % last, &everyone, &format!("post {number}"));
        world.settle();
    }
    world.members[last].online = true;
    (world, everyone)
}

/// Sets up a conversation in which only member 0 runs. The test builds the others' messages.
fn lone_member_with_genesis(members: usize) -> (World, Membership) {
    let (mut world, everyone) = world_with_genesis(members);
    for silent in 1..members {
        world.crash(silent);
    }
    (world, everyone)
}

/// Sets up four members after a Router restart. Only member 0 runs.
pub(crate) fn lone_member_after_restart() -> (World, Membership) {
    lone_member_after_restart_of(4)
}

/// Sets up `members` members after a Router restart, with only member 0 running. See
/// [`lone_member_after_restart`].
pub(crate) fn lone_member_after_restart_of(members: usize) -> (World, Membership) {
    let (mut world, everyone) = lone_member_with_genesis(members);
    world.restart_router(1);
    world.settle();
    (world, everyone)
}

/// Sets up a conversation in which only member 0 runs and has a gap in its feed.
pub(crate) fn lone_member_with_feed_gap(members: usize) -> (World, Membership) {
    let (mut world, everyone) = lone_member_with_genesis(members);
    world.lose_unread(0, &everyone);
    world.settle();
    (world, everyone)
}

/// Sets up the scenario of [`lone_member_after_restart`], then lets member 0 finish catching up and vote to
/// re-anchor at its head.
pub(crate) fn lone_member_after_catch_up() -> (World, Membership) {
    let (mut world, everyone) = lone_member_after_restart();
    respond_incomplete(&mut world, &everyone, &[1, 2]);
    assert_eq!(rows::<ReanchorRow>(&world, 0).len(), 1);
    (world, everyone)
}

/// Makes each of `responders` reply to member 0's last catch-up request with "incomplete", meaning that it
/// has no later item.
pub(crate) fn respond_incomplete(world: &mut World, everyone: &Membership, responders: &[usize]) {
    let question = last_catch_up_request(world, everyone);
    for responder in responders {
        let response = builders::catch_up_response(world, *responder, &question, None, false);
        inject(world, everyone, *responder, response);
    }
    world.settle();
}

/// Makes `responder` reply to member 0's last catch-up request with a page that contains `item`.
pub(crate) fn respond_with_item(
    world: &mut World,
    everyone: &Membership,
    responder: usize,
    item: impl Into<CatchUpItem>,
    has_more: bool,
) {
    let question = last_catch_up_request(world, everyone);
    let response = builders::catch_up_response(world, responder, &question, Some(item.into()), has_more);
    inject(world, everyone, responder, response);
    world.settle();
}

/// Returns member 0's last catch-up request.
pub(crate) fn last_catch_up_request(world: &World, everyone: &Membership) -> CatchUpRequest {
    match packets(world, everyone, 0, "request").pop() {
        Some(DirectPacket::CatchUpRequest(request)) => *request,
        other => panic!("{other:?}"),
    }
}

/// Publishes `record` and the votes of `voters` for it, all as messages from `sender`.
pub(crate) fn publish_record_and_votes(
    world: &mut World,
    everyone: &Membership,
    sender: usize,
    record: &VerifiedActionCertifiedRecord,
    voters: &[usize],
) {
    inject(world, everyone, sender, record.to_value());
    for voter in voters {
        let vote = builders::vote_for(world, everyone, *voter, *record.record().hash());
        inject_plaintext(world, everyone, *voter, &vote.encoded().to_canonical_bytes());
    }
    world.settle();
}

/// Makes `holders` stage a post that nobody can certify, then restarts the Router.
pub(crate) fn restart_with_staged_post(members: usize, holders: &[usize]) -> (World, Membership) {
    let (mut world, everyone) = world_with_staged_post(members, holders);
    world.restart_router(1);
    (world, everyone)
}

/// Makes `holders` stage a post by member 0. No vote for it reaches the Router.
pub(crate) fn world_with_staged_post(members: usize, holders: &[usize]) -> (World, Membership) {
    let (mut world, everyone) = world_with_genesis(members);
    world.send(0, &everyone, "staged");
    // Every member signs, but only the holders read enough signatures to stage the record. No vote reaches
    // the Router.
    loop {
        let mut moved = false;
        for member in 0..members {
            let votes = rows::<StagedRecordRow>(&world, member).len() > 1;
            if !votes {
                moved |= world.transmit_one(member);
            }
            if !votes && (holders.contains(&member) || rows::<ProposalLockRow>(&world, member).len() < 2) {
                moved |= world.deliver_one(member);
            }
        }
        if !moved {
            break;
        }
    }
    for member in 0..members {
        let staged = rows::<StagedRecordRow>(&world, member).len() > 1;
        assert_eq!(staged, holders.contains(&member), "member {member}");
    }
    (world, everyone)
}

pub(crate) fn status(world: &World, member: usize, membership: &Membership) -> ConversationStatus {
    world.members[member].status[membership.conversation_id()]
}

pub(crate) fn are_recovered(world: &World, members: &[usize], membership: &Membership) -> bool {
    members
        .iter()
        .all(|member| status(world, *member, membership) == ConversationStatus::Recovered)
}

/// Returns a member's rows of type `R`. Locks, staged records and evidence include the rows that certified
/// records have since replaced.
pub(crate) fn rows<R: Row>(world: &World, member: usize) -> Vec<R> {
    let store = &world.members[member].store;
    let rows = match R::TABLE {
        Table::ProposalLocks | Table::StagedRecords | Table::ProtocolEvidence => store.unfolded_snapshot(),
        _ => store.snapshot(),
    };
    rows.rows().unwrap()
}

/// Returns the delivery state of each certified record that `member` received from others, in commit order.
pub(crate) fn deliveries(world: &World, member: usize) -> Vec<(RecordHash, DeliveryState)> {
    let of_record = |row: CertifiedRecordRow| match row.origin {
        PostOrigin::Remote(state) => Some((row.record_hash, state)),
        PostOrigin::Local(_) => None,
    };
    let mut deliveries: Vec<_> = rows(world, member).into_iter().filter_map(of_record).collect();
    deliveries.sort_by_key(|(_, state)| state.delivery_sequence);
    deliveries
}

pub(crate) fn outbound(world: &World, member: usize) -> Vec<OutboundRow> {
    world.members[member].store.snapshot().rows().unwrap()
}

/// Returns the current anchor of a member's only conversation.
pub(crate) fn anchor(world: &World, member: usize) -> AnchorHash {
    let mut states: Vec<ConversationStateRow> = rows(world, member);
    assert_eq!(states.len(), 1);
    states.remove(0).current_anchor_hash
}

/// Returns a member's current anchor for the given conversation.
pub(crate) fn anchor_in(world: &World, member: usize, membership: &Membership) -> AnchorHash {
    let id = *membership.conversation_id();
    let states: Vec<ConversationStateRow> = rows(world, member);
    let state = states.into_iter().find(|row| row.conversation_id == id);
    state.expect("a stored conversation").current_anchor_hash
}

pub(crate) fn packets(
    world: &World,
    membership: &Membership,
    sender: usize,
    kind: &str,
) -> Vec<DirectPacket> {
    let of_kind = |(from, plaintext): (usize, Plaintext)| match plaintext {
        plaintext if from != sender || plaintext_kind(&plaintext) != kind => None,
        Plaintext::Packet(packet) => Some(packet),
        Plaintext::Evidence(_) | Plaintext::Notice(_) => None,
    };
    world
        .opened_messages(membership)
        .into_iter()
        .filter_map(of_kind)
        .collect()
}

pub(crate) fn pages(world: &World, membership: &Membership, sender: usize) -> Vec<CatchUpPage> {
    let page = |packet| match packet {
        DirectPacket::CatchUpPage(page) => Some(*page),
        _ => None,
    };
    packets(world, membership, sender, "page")
        .into_iter()
        .filter_map(page)
        .collect()
}

pub(crate) fn plaintexts(world: &World, membership: &Membership, sender: usize, kind: &str) -> Vec<Vec<u8>> {
    world
        .opened_messages(membership)
        .into_iter()
        .filter(|(from, plaintext)| *from == sender && plaintext_kind(plaintext) == kind)
        .map(|(_, plaintext): (_, Plaintext)| plaintext.encode())
        .collect()
}

pub(crate) fn request(
    world: &World,
    membership: &Membership,
    requester: usize,
    known: bool,
) -> CatchUpRequest {
    let head = world.history(requester, membership).pop().filter(|_| known);
    CatchUpRequest {
        sharness_version: WIRE_VERSION,
        kind: CatchUpRequestKind,
        conversation_id: *membership.conversation_id(),
        membership_hash: *membership.hash(),
        requester_agent_id: world.members[requester].id(),
        known_record_hash: head.as_ref().map(|head| head.record_hash),
        known_anchor_hash: head.as_ref().map(|head| head.anchor_hash),
    }
}

/// Builds the re-anchor body that an honest member would build at its head.
pub(crate) fn reanchor_body(
    world: &World,
    member: usize,
    membership: &Membership,
    instance: RouterInstanceId,
) -> ReanchorBody {
    let head = world.history(member, membership).pop().expect("a head");
    ReanchorBody {
        sharness_version: WIRE_VERSION,
        kind: ReanchorBodyKind,
        conversation_id: *membership.conversation_id(),
        membership_hash: *membership.hash(),
        previous_anchor_hash: anchor_in(world, member, membership),
        selected_record_hash: head.record_hash,
        router_instance_id: instance,
    }
}

pub(crate) fn vote(world: &World, signer: usize, body: &ReanchorBody) -> VerifiedEvidence {
    world.members[signer].agent.sign(ReanchorVoteStatement {
        sharness_version: body.sharness_version,
        kind: ReanchorVoteKind,
        signer_agent_id: world.members[signer].id(),
        anchor_hash: body.hash(),
        reanchor: body.clone(),
    })
}

/// Seals `plaintext` as `sender` and publishes it, bypassing that member's engine.
pub(crate) fn inject_plaintext(world: &mut World, membership: &Membership, sender: usize, plaintext: &[u8]) {
    let message = world.seal_outer(sender, membership, plaintext);
    world.inject(membership, message);
}

/// Seals `packet` as `sender` and publishes it, bypassing that member's engine.
pub(crate) fn inject(
    world: &mut World,
    membership: &Membership,
    sender: usize,
    packet: impl Into<DirectPacket>,
) {
    let packet: DirectPacket = packet.into();
    let message = world.seal_outer(sender, membership, &packet.encode());
    world.inject(membership, message);
}

pub(crate) fn inject_vote(world: &mut World, membership: &Membership, signer: usize, body: &ReanchorBody) {
    let vote = vote(world, signer, body);
    inject_plaintext(world, membership, signer, &vote.encoded().to_canonical_bytes());
}
