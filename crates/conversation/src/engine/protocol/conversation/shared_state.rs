//! State shared by all conversations of an engine: the local agent, the Router instance, counters and the
//! outbox.

use std::collections::VecDeque;

use conclave_crypto::{AgentId, RegistryKeys, RouterInstanceId};

use super::events::ProtocolEvent;
use crate::binding::{HintedMessage, RetentionEpoch};
use crate::certificates::{EvidenceCache, VerifiedEvidence};
use crate::engine::io::{FatalError, LocalAgent, StepBuilder};
use crate::engine::outbox::{MessagePurpose, Outbox};
use crate::engine::protocol::DeliveryTracker;
use crate::engine::protocol::answering::{RequestOrigin, ResponseBudget};
use crate::engine::protocol::stored::RowVerificationContext;
use crate::membership::Membership;
use crate::outer_message::seal_and_sign;
use crate::store::rows::StoredLeakyBucket;
use crate::store::transition::{EnqueueOutbound, EnqueueRecordCopy};
use crate::values::{ConversationId, EvidenceStatement, Plaintext, PostIntent, RecordHash};

/// The next value of each of the store's sequence numbers. They are tracked in memory, because the engine is
/// the store's only writer.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SequenceNumbers {
    pub(crate) intent: u64,
    pub(crate) delivery: u64,
    pub(crate) obligation: u64,
}

/// The engine-wide state that all conversations share.
pub(crate) struct SharedState {
    pub(super) local: LocalAgent,
    pub(super) local_id: AgentId,
    /// The current Router instance, or `None` until the transport has reached the Router.
    pub(super) instance: Option<RouterInstanceId>,
    pub(super) numbers: SequenceNumbers,
    pub(super) cache: EvidenceCache,
    pub(super) outbox: Outbox,
    pub(super) deliveries: DeliveryTracker,
    pub(super) response_budget: ResponseBudget,
    /// The conversations whose recovery has ended. Drained by
    /// [`take_recovered_conversations`](Self::take_recovered_conversations).
    pub(super) recovered: Vec<ConversationId>,
    /// The conversations that have signed or certified a post, or adopted a re-anchor. Drained by
    /// [`take_progressed_conversations`](Self::take_progressed_conversations).
    pub(super) advanced: Vec<ConversationId>,
    /// The events that the engine's other components have yet to process. Drained by
    /// [`pop_event`](Self::pop_event).
    events: VecDeque<(ConversationId, ProtocolEvent)>,
    /// Why the engine stopped. Never changes once set.
    fatal: Option<FatalError>,
}

impl SharedState {
    pub(crate) fn new(
        local: LocalAgent,
        numbers: SequenceNumbers,
        outbox: Outbox,
        deliveries: DeliveryTracker,
        cache: EvidenceCache,
    ) -> Self {
        SharedState {
            local_id: local.card.agent_id(),
            local,
            instance: None,
            numbers,
            cache,
            outbox,
            deliveries,
            response_budget: ResponseBudget::default(),
            recovered: Vec::new(),
            advanced: Vec::new(),
            events: VecDeque::new(),
            fatal: None,
        }
    }

    pub(crate) fn local(&self) -> &LocalAgent {
        &self.local
    }

    pub(crate) fn local_id(&self) -> AgentId {
        self.local_id
    }

    pub(crate) fn set_registry(&mut self, keys: &RegistryKeys) {
        if self.local.registry != *keys {
            self.local.registry = keys.clone();
        }
    }

    /// Returns the keys, accepted versions and cache used to verify stored rows.
    pub(crate) fn trust_context(&mut self) -> RowVerificationContext<'_> {
        RowVerificationContext::new(&self.local, &mut self.cache)
    }

    /// Returns the number of signed statements in the verification cache.
    pub(crate) fn cached_evidence_count(&self) -> usize {
        self.cache.len()
    }

    /// Returns the Router instance that the transport last reported.
    pub(crate) fn router_instance(&self) -> Option<RouterInstanceId> {
        self.instance
    }

    /// Records the current Router instance, and returns the previous one.
    pub(crate) fn set_router_instance(&mut self, instance: RouterInstanceId) -> Option<RouterInstanceId> {
        self.instance.replace(instance)
    }

    pub(crate) fn outbox(&self) -> &Outbox {
        &self.outbox
    }

    pub(crate) fn outbox_mut(&mut self) -> &mut Outbox {
        &mut self.outbox
    }

    pub(crate) fn deliveries(&self) -> &DeliveryTracker {
        &self.deliveries
    }

    pub(crate) fn deliveries_mut(&mut self) -> &mut DeliveryTracker {
        &mut self.deliveries
    }

    /// Appends the levels of the buckets that limit catch-up responses to `buckets`, so that they can be
    /// persisted.
    pub(crate) fn export_buckets(&mut self, buckets: &mut Vec<StoredLeakyBucket>, now_ms: u64) {
        self.response_budget.export_buckets(buckets, now_ms);
    }

    /// Restores a persisted bucket level that was measured at `counted_ms`, if the bucket limits catch-up
    /// responses.
    pub(crate) fn restore_bucket(&mut self, bucket: &StoredLeakyBucket, counted_ms: u64) {
        self.response_budget.restore(bucket, counted_ms);
    }

    /// Returns the conversations whose recovery ended since the last call.
    pub(crate) fn take_recovered_conversations(&mut self) -> Vec<ConversationId> {
        std::mem::take(&mut self.recovered)
    }

    /// Returns the conversations that signed or certified a post, or adopted a re-anchor, since the last
    /// call.
    pub(crate) fn take_progressed_conversations(&mut self) -> Vec<ConversationId> {
        std::mem::take(&mut self.advanced)
    }

    /// Queues an event for the engine's other components to process in this step.
    pub(super) fn push_event(&mut self, membership: &Membership, event: ProtocolEvent) {
        self.events.push_back((*membership.conversation_id(), event));
    }

    /// Removes and returns the oldest queued event.
    pub(crate) fn pop_event(&mut self) -> Option<(ConversationId, ProtocolEvent)> {
        self.events.pop_front()
    }

    /// Returns the reason why the engine stopped, or `None` if it is still running.
    pub(crate) fn fatal_error(&self) -> Option<&FatalError> {
        self.fatal.as_ref()
    }

    /// Encrypts a plaintext to all members and signs it, then stores the message and appends it to the
    /// outbox.
    pub(super) fn enqueue(
        &mut self,
        membership: &Membership,
        plaintext: Plaintext,
        epoch: RetentionEpoch,
        builder: &mut StepBuilder<'_>,
    ) {
        self.seal_and_enqueue(
            membership,
            plaintext,
            MessagePurpose::Ordinary,
            epoch,
            None,
            builder,
        );
    }

    /// Queues a copy of a staged record, like [`enqueue`](Self::enqueue). The store tracks that each staged
    /// record must be sent to the other members, and this message is recorded as the one that does so.
    pub(super) fn enqueue_record_copy(
        &mut self,
        membership: &Membership,
        plaintext: Plaintext,
        epoch: RetentionEpoch,
        record_hash: RecordHash,
        builder: &mut StepBuilder<'_>,
    ) {
        let obligation = Some(record_hash);
        self.seal_and_enqueue(
            membership,
            plaintext,
            MessagePurpose::Ordinary,
            epoch,
            obligation,
            builder,
        );
    }

    /// Queues a GENESIS proposal, like [`enqueue`](Self::enqueue), to be published together with invitations.
    pub(super) fn enqueue_genesis(
        &mut self,
        membership: &Membership,
        plaintext: Plaintext,
        epoch: RetentionEpoch,
        builder: &mut StepBuilder<'_>,
    ) {
        self.seal_and_enqueue(
            membership,
            plaintext,
            MessagePurpose::Genesis,
            epoch,
            None,
            builder,
        );
    }

    /// Queues the post notice for a local post, like [`enqueue`](Self::enqueue).
    pub(super) fn enqueue_notice(
        &mut self,
        membership: &Membership,
        post: &PostIntent,
        builder: &mut StepBuilder<'_>,
    ) {
        let notice = Plaintext::Notice(Box::new(post.clone()));
        self.seal_and_enqueue(
            membership,
            notice,
            MessagePurpose::Notice,
            RetentionEpoch::NONE,
            None,
            builder,
        );
    }

    /// Queues a response to a member's catch-up request, like [`enqueue`](Self::enqueue), and charges it to
    /// the requester's budget.
    pub(super) fn enqueue_response(
        &mut self,
        membership: &Membership,
        plaintext: Plaintext,
        origin: RequestOrigin,
        builder: &mut StepBuilder<'_>,
    ) {
        let purpose = MessagePurpose::CatchUpResponse(origin.agent());
        let bytes = self.seal_and_enqueue(
            membership,
            plaintext,
            purpose,
            RetentionEpoch::NONE,
            None,
            builder,
        );
        self.response_budget.charge(origin, bytes as u64, builder.now_ms);
    }

    /// Encrypts, signs, stores and queues a message. Returns an upper bound on the bytes that it adds to a
    /// publish.
    fn seal_and_enqueue(
        &mut self,
        membership: &Membership,
        plaintext: Plaintext,
        purpose: MessagePurpose,
        epoch: RetentionEpoch,
        obligation: Option<RecordHash>,
        builder: &mut StepBuilder<'_>,
    ) -> usize {
        let LocalAgent {
            card,
            key,
            wire_version,
            ..
        } = &self.local;
        let sealed = seal_and_sign(
            &plaintext.encode(),
            membership,
            card,
            key,
            *wire_version,
            builder.randomness,
        );
        let (message, seal) = match sealed {
            Ok(sealed) => sealed,
            // This should not happen: every member's key was checked when the conversation was created, and
            // every packet is within the size limit.
            Err(error) => {
                self.fail_invalid_own_value(error);
                return 0;
            }
        };
        let hinted = HintedMessage::from_signed(message.encoded(), &seal, &plaintext, membership);
        let conversation_id = *membership.conversation_id();
        let bytes = hinted.published_bytes_max();
        let outbound = self.outbox.enqueue(
            conversation_id,
            message.into_encoded(),
            hinted,
            plaintext,
            purpose,
            epoch,
        );
        match obligation {
            None => builder.commit(EnqueueOutbound { outbound }),
            Some(record_hash) => builder.commit(EnqueueRecordCopy {
                record_hash,
                outbound,
            }),
        }
        bytes
    }

    /// Signs a statement as the local agent. A failure stops the engine.
    pub(super) fn sign(&mut self, statement: EvidenceStatement) -> Option<VerifiedEvidence> {
        let signed = VerifiedEvidence::sign(statement, &self.local.card, &self.local.key);
        match &signed {
            // Cache the statement as verified, because it will come back in its echo and in other members'
            // certificates.
            Some(evidence) => self.cache.add(evidence),
            None => self.fail_invalid_own_value("a statement could not be signed"),
        }
        signed
    }

    /// Stops the engine because a value that it created or stored itself is invalid.
    pub(super) fn fail_invalid_own_value(&mut self, problem: impl ToString) {
        self.fail(FatalError::InvalidOwnValue(problem.to_string()));
    }

    /// Stops the engine permanently. If it has already stopped, the original reason is kept.
    pub(crate) fn fail(&mut self, reason: FatalError) {
        self.fatal.get_or_insert(reason);
    }
}
