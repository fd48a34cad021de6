//! State shared by all conversations of an engine: the local agent, the Router instance, counters and the outbox.

use std::collections::BTreeMap;

use conclave_crypto::{AgentId, RouterInstanceId};
use litemap::LiteMap;

use super::Local;
use super::error::Fatal;
use super::limits::ECHO_BYTES_MAX;
use super::outbox::{Envelope, Outbox};
use super::step_builder::StepBuilder;
use super::watched::Watched;
use crate::certificates::{EvidenceMemory, VerifiedEvidence};
use crate::membership::Membership;
use crate::outer_message::seal_outer_message;
use crate::store::transition::{AttachObligation, Enqueue};
use crate::values::{ConversationId, DeliveryToken, EvidenceStatement, RecordHash};

/// The next number of each sequence of the store, counted here because the engine is the store's only writer.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Numbers {
    pub(super) intent: u64,
    pub(super) delivery: u64,
    pub(super) outbound: u64,
    pub(super) obligation: u64,
    pub(super) watch: u64,
}

/// Returns the counter's value and increments it.
pub(super) fn take(number: &mut u64) -> u64 {
    let taken = *number;
    *number += 1;
    taken
}

/// A pending or acknowledged delivery to the host.
#[derive(Clone, Copy, Debug)]
pub(super) struct DeliveryEntry {
    pub(super) conversation_id: ConversationId,
    pub(super) record_hash: RecordHash,
    pub(super) acknowledged: bool,
}

pub(super) struct Shared {
    pub(super) local: Local,
    pub(super) local_id: AgentId,
    /// None until the transport has reached the Router.
    pub(super) instance: Option<RouterInstanceId>,
    pub(super) numbers: Numbers,
    pub(super) memory: EvidenceMemory,
    pub(super) outbox: Outbox,
    pub(super) deliveries: BTreeMap<DeliveryToken, DeliveryEntry>,
    /// Conversations whose recovery ended in this step. The step also stores their cursors.
    pub(super) recovered: Vec<ConversationId>,
    /// Conversations in which this step signed or certified a post, or adopted a re-anchor.
    pub(super) advanced: Vec<ConversationId>,
    /// Every conversation, request and contact. Boxed, because inserting moves the later entries.
    pub(super) watched: LiteMap<ConversationId, Box<Watched>>,
    /// Why the engine stopped. Never changes once set.
    pub(super) fatal: Option<Fatal>,
}

impl Shared {
    /// Whether the owner's choices and the shares let the engine read a conversation.
    pub(super) fn is_read(&self, id: &ConversationId) -> bool {
        self.watched.get(id).is_some_and(|watched| watched.is_read())
    }

    /// Seals a plaintext to all members, stores the envelope and appends it to the outbox.
    pub(super) fn enqueue(
        &mut self,
        membership: &Membership,
        plaintext: &[u8],
        obligation: Option<RecordHash>,
        builder: &mut StepBuilder<'_>,
    ) {
        self.put_on_its_way(membership, plaintext, false, obligation, None, builder);
    }

    /// Like [`enqueue`](Self::enqueue), for a GENESIS proposal, which is published together with invitations.
    pub(super) fn enqueue_genesis(
        &mut self,
        membership: &Membership,
        plaintext: &[u8],
        builder: &mut StepBuilder<'_>,
    ) {
        self.put_on_its_way(membership, plaintext, true, None, None, builder);
    }

    /// Like [`enqueue`](Self::enqueue), for an answer to a member's catch-up request.
    pub(super) fn enqueue_answer(
        &mut self,
        membership: &Membership,
        plaintext: &[u8],
        requester: AgentId,
        builder: &mut StepBuilder<'_>,
    ) {
        self.put_on_its_way(membership, plaintext, false, None, Some(requester), builder);
    }

    fn put_on_its_way(
        &mut self,
        membership: &Membership,
        plaintext: &[u8],
        invites: bool,
        obligation: Option<RecordHash>,
        answer_to: Option<AgentId>,
        builder: &mut StepBuilder<'_>,
    ) {
        let Local {
            card,
            key,
            wire_version,
            ..
        } = &self.local;
        let sealed = seal_outer_message(
            plaintext,
            membership,
            card,
            key,
            *wire_version,
            builder.randomness,
        );
        let message = match sealed {
            Ok(message) => message,
            // Unexpected: all members' keys were checked when the conversation began, and every packet fits.
            Err(error) => return self.fail_own_value(error),
        };
        let envelope = Envelope {
            sequence: take(&mut self.numbers.outbound),
            outbound_id: message.message_id(),
            message: message.into_encoded(),
            invites,
            plaintext: (plaintext.len() <= ECHO_BYTES_MAX).then(|| plaintext.to_vec()),
            is_split_off: false,
            attempted: false,
            answer_to,
        };
        let outbound = envelope.row(membership.conversation_id());
        match obligation {
            None => builder.commit(Enqueue { outbound }),
            Some(record_hash) => builder.commit(AttachObligation {
                record_hash,
                outbound,
            }),
        }
        self.outbox.push(*membership.conversation_id(), envelope);
    }

    /// Signs a statement as the local agent. A failure stops the engine.
    pub(super) fn sign(&mut self, statement: EvidenceStatement) -> Option<VerifiedEvidence> {
        let signed = VerifiedEvidence::sign(statement, &self.local.card, &self.local.key);
        match &signed {
            // The statement comes back in its echo and in other members' certificates.
            Some(evidence) => self.memory.add(evidence),
            None => self.fail_own_value("a statement could not be signed"),
        }
        signed
    }

    /// Stops the engine because a value that it made or stored itself is invalid.
    pub(super) fn fail_own_value(&mut self, problem: impl ToString) {
        self.fail(Fatal::OwnValue(problem.to_string()));
    }

    /// Stops the engine permanently. Keeps the first reason.
    pub(super) fn fail(&mut self, reason: Fatal) {
        self.fatal.get_or_insert(reason);
    }
}
