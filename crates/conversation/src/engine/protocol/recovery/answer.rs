//! Answers other members' catch-up requests, even during local recovery. Start at `on_catch_up_request`.
//!
//! An item is read from the store and verified again before it is sent. So an answer takes two steps: [`Effect::Read`],
//! then the input with the rows. Per member, at most one answer is in progress and one more request is queued. Unsent
//! answers per member are limited too. A request beyond the member's budget of bytes is postponed, not dropped: the
//! member's retries may end before the budget has room.

use conclave_crypto::AgentId;

use crate::certificates::VerifiedEvidence;
use crate::engine::io::limits::{
    ANSWERS_PENDING_PER_MEMBER_MAX, REPEATED_ANSWER_INTERVAL_MS, REPEATED_ANSWERS_MAX,
};
use crate::engine::io::{Corruption, Effect, Ignored, ReadId, StepBuilder, TimerId};
use crate::engine::protocol::answer_budget::Asker;
use crate::engine::protocol::stored::{Trust, load_anchor_at, load_certified};
use crate::engine::protocol::{Conversation, Next, Shared};
use crate::store::rows::{AnchorRow, CertifiedRecordRow};
use crate::store::{Key, Read, Row, Snapshot};
use crate::values::{
    AnchorHash, CatchUpAttestationKind, CatchUpAttestationStatement, CatchUpIncomplete,
    CatchUpIncompleteKind, CatchUpItem, CatchUpItemHash, CatchUpItemKind, CatchUpPage, CatchUpPageKind,
    CatchUpRequest, DirectPacket, RouterAnchor,
};
use crate::verification::{Position, VerifiedCatchUpRequest};

/// A catch-up answer that waits for a store read.
#[derive(Clone, Debug)]
pub(in crate::engine::protocol) struct Answering {
    asker: Asker,
    request: CatchUpRequest,
    item: Next,
    /// The member's latest request received in the meantime.
    next: Option<CatchUpRequest>,
}

/// A catch-up request that waits for its sender's budget.
#[derive(Clone, Debug)]
struct Postponed {
    request: CatchUpRequest,
    position: Option<Position>,
    due_ms: u64,
}

/// The limits of one member's catch-up requests: a token bucket for repeated requests, and the request that waits.
#[derive(Clone, Debug)]
pub(in crate::engine::protocol) struct Asked {
    /// One more than the number of items before the furthest requested position.
    furthest: u64,
    repeats_left: u32,
    /// The time of the last refill of `repeats_left`.
    filled_at_ms: u64,
    postponed: Option<Postponed>,
}

impl Asked {
    fn new(now_ms: u64) -> Self {
        Asked {
            furthest: 0,
            repeats_left: REPEATED_ANSWERS_MAX,
            filled_at_ms: now_ms,
            postponed: None,
        }
    }

    /// Whether to answer a request. A new furthest position always passes, so catching up is never slowed.
    fn admits(&mut self, place: Option<u64>, now_ms: u64) -> bool {
        if let Some(place) = place.filter(|place| *place >= self.furthest) {
            self.furthest = place + 1;
            return true;
        }
        let earned = now_ms.saturating_sub(self.filled_at_ms) / REPEATED_ANSWER_INTERVAL_MS;
        self.filled_at_ms += earned * REPEATED_ANSWER_INTERVAL_MS;
        let earned = u32::try_from(earned).unwrap_or(u32::MAX);
        self.repeats_left = self.repeats_left.saturating_add(earned).min(REPEATED_ANSWERS_MAX);
        let admitted = self.repeats_left > 0;
        self.repeats_left = self.repeats_left.saturating_sub(1);
        admitted
    }
}

impl Conversation {
    /// Handles a member's request for the item after its position.
    pub(in crate::engine::protocol) fn on_catch_up_request(
        &mut self,
        sender: AgentId,
        request: CatchUpRequest,
        shared: &mut Shared,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), Ignored> {
        if sender == shared.local_id {
            return Err(Ignored::OwnRequest);
        }
        let verified = VerifiedCatchUpRequest::verify(request, &sender, &self.membership)?;
        let conversation_id = *self.membership.conversation_id();
        if shared.outbox.answers_pending(&conversation_id, &sender) >= ANSWERS_PENDING_PER_MEMBER_MAX {
            return Err(Ignored::TooManyAnswers);
        }
        let (position, request) = (verified.position(), verified.value().clone());
        if let Some(answering) = self.answering.get_mut(&sender) {
            if answering.request == request {
                return Err(Ignored::Duplicate);
            }
            answering.next = Some(request);
            return Ok(());
        }
        let asker = self.admit_request(sender, &request, position, shared, builder)?;
        match self.chain.next(position.as_ref()) {
            Some(item) => self.begin_answer(asker, request, item, builder),
            None if self.is_at(position.as_ref()) && self.staged_successor().is_some() => {
                self.show_successor(Some(sender), shared, builder);
            }
            None => self.answer_incomplete(sender, request, position, shared, builder),
        }
        Ok(())
    }

    /// Applies the member's limits to a request that is to be answered now.
    fn admit_request(
        &mut self,
        sender: AgentId,
        request: &CatchUpRequest,
        position: Option<Position>,
        shared: &mut Shared,
        builder: &mut StepBuilder<'_>,
    ) -> Result<Asker, Ignored> {
        let (place, held, now_ms) = (
            self.chain.items_before(position.as_ref()),
            self.items_held_by(&sender),
            builder.now_ms,
        );
        let asked = self.asked.entry(sender).or_insert(Asked::new(now_ms));
        let asker = match place {
            Some(place) if place >= asked.furthest.max(held) => Asker::First(sender),
            _ => Asker::Again(sender),
        };
        // A member only moves forward. So a replay of its old request must not replace the one that it waits for.
        let rank =
            |position: &Option<Position>| self.chain.items_before(position.as_ref()).unwrap_or(u64::MAX);
        let is_latest = asked
            .postponed
            .as_ref()
            .is_none_or(|waiting| rank(&waiting.position) <= rank(&position));
        let wait_ms = shared.answer_budget.wait_ms(asker, now_ms);
        if wait_ms > 0 {
            if is_latest {
                asked.postponed = Some(Postponed {
                    request: request.clone(),
                    position,
                    due_ms: now_ms + wait_ms,
                });
                self.schedule_postponed(builder);
            }
            return Err(Ignored::AnswerPostponed);
        }
        if !asked.admits(place, now_ms) {
            return Err(Ignored::RepeatedTooOften);
        }
        asked.postponed.take_if(|_| is_latest);
        Ok(asker)
    }

    /// How many items a member must have, because it signed a post after them. Unlike `furthest`, this outlasts a restart.
    fn items_held_by(&self, member: &AgentId) -> u64 {
        let signed = self
            .actions
            .values()
            .filter(|progress| progress.signatures.contains(member));
        let places = signed.filter_map(|progress| self.chain.items_before(Some(&progress.record.position())));
        places.max().unwrap_or(0)
    }

    fn schedule_postponed(&self, builder: &mut StepBuilder<'_>) {
        let postponed = self.asked.values().filter_map(|asked| asked.postponed.as_ref());
        if let Some(at_ms) = postponed.map(|waiting| waiting.due_ms).min() {
            builder.set_timer(TimerId::Answer(*self.membership.conversation_id()), at_ms);
        }
    }

    /// Handles the answer timer: treats each postponed request as if it arrived now.
    pub(crate) fn answer_postponed(&mut self, shared: &mut Shared, builder: &mut StepBuilder<'_>) {
        for member in self.membership.agent_ids() {
            let postponed = self
                .asked
                .get_mut(&member)
                .and_then(|asked| asked.postponed.take());
            // A dormant conversation has a new Router instance, where the member asks anew.
            if let Some(Postponed { request, .. }) = postponed.filter(|_| self.dormant.is_none()) {
                // A request that is still beyond the budget is postponed again.
                let _ = self.on_catch_up_request(member, request, shared, builder);
            }
        }
    }

    /// Whether a requested position equals the local position.
    fn is_at(&self, position: Option<&Position>) -> bool {
        match position {
            None => self.head.is_none(),
            Some(position) => *position == self.position(),
        }
    }

    fn begin_answer(
        &mut self,
        asker: Asker,
        request: CatchUpRequest,
        item: Next,
        builder: &mut StepBuilder<'_>,
    ) {
        let (requester, reads) = (asker.agent(), self.item_reads(item));
        self.answering.insert(
            requester,
            Answering {
                asker,
                request,
                item,
                next: None,
            },
        );
        builder.effect(Effect::Read {
            read_id: ReadId {
                conversation_id: *self.membership.conversation_id(),
                requester,
            },
            reads,
        });
    }

    /// Returns the store reads needed to load an item.
    pub(crate) fn item_reads(&self, item: Next) -> Vec<Read> {
        let id = *self.membership.conversation_id();
        let key = Key::of(id);
        let anchor_read = |hash: AnchorHash| Read::Row(AnchorRow::TABLE, key.clone().with(hash));
        match item {
            Next::Anchor(place) => self
                .chain
                .anchors()
                .get(place)
                .map(|anchor| anchor_read(*anchor.hash()))
                .into_iter()
                .collect(),
            Next::Record(ordinal) => {
                let Some(link) = self.chain.link(ordinal) else {
                    return Vec::new();
                };
                let mut reads = vec![Read::Row(CertifiedRecordRow::TABLE, key.clone().with(ordinal))];
                let anchor = self.chain.anchor_of(link);
                reads.extend(anchor.map(|anchor| anchor_read(*anchor.hash())));
                reads
            }
        }
    }

    /// Sends an answer whose rows have arrived, then handles the member's queued request.
    pub(crate) fn on_rows(
        &mut self,
        requester: AgentId,
        rows: &Snapshot,
        shared: &mut Shared,
        builder: &mut StepBuilder<'_>,
    ) {
        let Some(Answering {
            asker,
            request,
            item,
            next,
        }) = self.answering.remove(&requester)
        else {
            return;
        };
        match self.load_item(rows, item, &mut shared.trust()) {
            // The store is corrupt: send no answer and stop the engine.
            Err(corruption) => return shared.fail_own_value(corruption),
            Ok(None) => {}
            Ok(Some(loaded)) => self.answer_page(asker, request, item, loaded, shared, builder),
        }
        if let Some(next) = next
            && let Err(reason) = self.on_catch_up_request(requester, next, shared, builder)
        {
            builder.ignore(reason);
        }
    }

    /// Loads an item from `rows` and verifies it as startup does. Returns `None` if the chain has no such item.
    pub(crate) fn load_item(
        &self,
        rows: &Snapshot,
        item: Next,
        trust: &mut Trust<'_>,
    ) -> Result<Option<CatchUpItem>, Corruption> {
        match item {
            Next::Record(ordinal) => {
                let Some(link) = self.chain.link(ordinal) else {
                    return Ok(None);
                };
                let record = load_certified(rows, ordinal, &link.record_hash, &self.membership, trust)?;
                Ok(Some(record.to_value().into()))
            }
            Next::Anchor(place) => {
                let Some(anchor) = self.chain.anchors().get(place) else {
                    return Ok(None);
                };
                let anchor = load_anchor_at(rows, anchor.hash(), place as u64, &self.membership, trust)?;
                Ok(match anchor.value() {
                    RouterAnchor::Genesis(_) => None,
                    RouterAnchor::Completed(completed) => Some((**completed).clone().into()),
                })
            }
        }
    }

    fn answer_page(
        &self,
        asker: Asker,
        request: CatchUpRequest,
        next: Next,
        item: CatchUpItem,
        shared: &mut Shared,
        builder: &mut StepBuilder<'_>,
    ) {
        let (item_kind, item_hash) = item.kind_and_hash();
        let after = self.chain.after(next);
        let has_more = after.is_some_and(|after| self.chain.next(Some(&after)).is_some());
        let answer = (item_kind, Some(item_hash), has_more);
        let Some(attestation) = attest(&request, answer, shared) else {
            return;
        };
        let packet: DirectPacket = CatchUpPage {
            sharness_version: shared.local.wire_version,
            kind: CatchUpPageKind,
            request,
            item,
            has_more,
            attestation: attestation.encoded().clone(),
        }
        .into();
        shared.enqueue_answer(&self.membership, packet.into(), asker, builder);
    }

    /// Sends the local re-anchor votes for other instances at this position, then an "incomplete" answer.
    fn answer_incomplete(
        &self,
        requester: AgentId,
        request: CatchUpRequest,
        position: Option<Position>,
        shared: &mut Shared,
        builder: &mut StepBuilder<'_>,
    ) {
        if position.is_some() && self.is_at(position.as_ref()) {
            let earlier = self.candidates.iter().filter(|candidate| {
                self.is_here(&candidate.body) && Some(candidate.body.router_instance_id) != shared.instance
            });
            let votes: Vec<_> = earlier
                .filter_map(|candidate| candidate.votes.get(&shared.local_id))
                .map(|vote| vote.encoded().clone())
                .collect();
            for vote in votes {
                shared.enqueue_answer(&self.membership, vote.into(), Asker::Again(requester), builder);
            }
        }
        let answer = (CatchUpItemKind::Incomplete, None, false);
        let Some(attestation) = attest(&request, answer, shared) else {
            return;
        };
        let packet: DirectPacket = CatchUpIncomplete {
            sharness_version: shared.local.wire_version,
            kind: CatchUpIncompleteKind,
            request,
            attestation: attestation.encoded().clone(),
        }
        .into();
        shared.enqueue_answer(&self.membership, packet.into(), Asker::Again(requester), builder);
    }
}

/// Signs the attestation of an answer to `request`. Attestations are never stored.
fn attest(
    request: &CatchUpRequest,
    (item_kind, item_hash, has_more): (CatchUpItemKind, Option<CatchUpItemHash>, bool),
    shared: &mut Shared,
) -> Option<VerifiedEvidence> {
    let statement = CatchUpAttestationStatement {
        sharness_version: shared.local.wire_version,
        kind: CatchUpAttestationKind,
        signer_agent_id: shared.local_id,
        request: request.clone(),
        item_kind,
        item_hash,
        has_more,
    };
    shared.sign(statement.into())
}
