//! The transitions: the atomic changes that a store supports. Start at `Transition` and `decide_batch`.

mod conversation;
mod conversation_summary;
mod cursors_and_watches;
mod delivery;
mod evidence;
mod outbox;
mod post_notice;
mod proposal_lock;
mod rate_limit_buckets;
mod reanchor;
mod record;
mod tombstone;

use std::collections::BTreeSet;

use super::rows::{ConversationStateRow, SequenceCounterRow, SequenceKind};
use super::{
    Key, ReadSet, Row, RowRead, RowWrite, Table, TransitionDecision, TransitionOutcome, TransitionRejection,
};
use crate::values::ConversationId;

pub use conversation::{BindIdentity, BindPostIntent, GenesisRows, RetireKey};
pub use conversation_summary::PutConversationSummary;
pub use cursors_and_watches::{AdvanceCursor, UnwatchConversation, WatchConversation};
pub use delivery::AcknowledgeDelivery;
pub use evidence::{AddLateEvidence, MergeEvidence};
pub use outbox::{CompleteOutbound, DiscardOutbound, EnqueueOutbound, EnqueueRecordCopy, StartOutbound};
pub use post_notice::{ClosePostNotice, PutPostNotice};
pub use proposal_lock::{LockGenesis, LockProposal, SupersedeLock};
pub use rate_limit_buckets::PutRateLimitBuckets;
pub use reanchor::{HeadLock, ReplaceGenesisAnchor, StageReanchor, SwitchAnchor};
pub use record::{CertifyRecord, DeleteRecordPage, PostCompletion, PutChainMac, PutRecordPage, StageRecord};
pub use tombstone::{DeleteRecords, ForgetConversation};

macro_rules! transitions {
    ($($name:ident,)+) => {
        /// One atomic change to the store. Each variant wraps the type of the same name.
        #[derive(Clone, Debug, PartialEq, Eq)]
        pub enum Transition {
            $(#[doc = concat!("See [`", stringify!($name), "`].")] $name($name),)+
        }

        impl Transition {
            /// Returns the reads whose results [`Transition::decide`] needs.
            pub fn reads(&self) -> Vec<RowRead> {
                match self {
                    $(Self::$name(inner) => inner.reads(),)+
                }
            }

            /// Checks every precondition and returns the writes. If the transition is refused, the caller
            /// must write nothing.
            pub fn decide(&self, reads: &ReadSet) -> Result<TransitionDecision, TransitionRejection> {
                match self {
                    $(Self::$name(inner) => inner.decide(reads),)+
                }
            }
        }

        $(impl From<$name> for Transition {
            fn from(inner: $name) -> Self {
                Self::$name(inner)
            }
        })+
    };
}

transitions! {
    BindIdentity,
    RetireKey,
    BindPostIntent,
    LockProposal,
    LockGenesis,
    SupersedeLock,
    MergeEvidence,
    AddLateEvidence,
    StageRecord,
    CertifyRecord,
    PutChainMac,
    PutRecordPage,
    DeleteRecordPage,
    StageReanchor,
    SwitchAnchor,
    ReplaceGenesisAnchor,
    EnqueueOutbound,
    EnqueueRecordCopy,
    StartOutbound,
    CompleteOutbound,
    DiscardOutbound,
    AcknowledgeDelivery,
    AdvanceCursor,
    WatchConversation,
    UnwatchConversation,
    PutPostNotice,
    ClosePostNotice,
    PutRateLimitBuckets,
    PutConversationSummary,
    ForgetConversation,
    DeleteRecords,
}

impl Transition {
    /// Returns the conversation whose summary this transition may change, if any.
    pub(crate) fn conversation_to_resummarize(&self) -> Option<ConversationId> {
        Some(match self {
            Self::BindPostIntent(bind) => bind.intent.conversation_id,
            Self::LockProposal(LockProposal { lock, .. })
            | Self::LockGenesis(LockGenesis { lock, .. })
            | Self::SupersedeLock(SupersedeLock { lock, .. }) => lock.conversation_id,
            Self::CertifyRecord(certify) => certify.record.conversation_id,
            Self::SwitchAnchor(SwitchAnchor { anchor, .. })
            | Self::ReplaceGenesisAnchor(ReplaceGenesisAnchor { anchor, .. }) => anchor.conversation_id,
            Self::WatchConversation(watch) => watch.watched.conversation_id,
            Self::PutPostNotice(keep) => keep.notice.conversation_id,
            Self::UnwatchConversation(UnwatchConversation { conversation_id })
            | Self::ClosePostNotice(ClosePostNotice { conversation_id, .. })
            | Self::AcknowledgeDelivery(AcknowledgeDelivery { conversation_id, .. }) => *conversation_id,
            _ => return None,
        })
    }

    /// Returns the subset of [`reads`](Self::reads) that fetches certified records.
    pub(super) fn record_reads(&self) -> Vec<RowRead> {
        match self {
            Self::AddLateEvidence(late) => vec![late.record_read()],
            Self::AcknowledgeDelivery(acknowledge) => vec![acknowledge.record_read()],
            Self::DeleteRecords(delete) => delete.record_reads(),
            _ => Vec::new(),
        }
    }
}

/// Validates a batch of transitions that is committed in one transaction, and returns their outcomes and
/// writes. Each transition sees the writes of the earlier ones.
///
/// `reads` must contain the results of all the transitions' reads. An error carries the index of the refused
/// transition, and the caller must then write nothing.
pub(super) fn decide_batch(
    transitions: &[Transition],
    mut reads: ReadSet,
) -> Result<(Vec<TransitionOutcome>, Vec<RowWrite>), (usize, TransitionRejection)> {
    let mut outcomes = Vec::with_capacity(transitions.len());
    let mut writes = Vec::new();
    for (index, transition) in transitions.iter().enumerate() {
        let decision = transition
            .decide(&reads)
            .map_err(|rejection| (index, rejection))?;
        reads.overlay(&decision.writes);
        outcomes.push(decision.outcome);
        writes.extend(decision.writes);
    }
    Ok((outcomes, keep_last_write_per_row(writes)))
}

/// Keeps only the last write to each row, because a batch may write a row many times. For example, it updates
/// its cursor once per message.
fn keep_last_write_per_row(mut writes: Vec<RowWrite>) -> Vec<RowWrite> {
    let mut rows = BTreeSet::new();
    writes.reverse();
    writes.retain(
        |(RowWrite::Put { table, key, .. } | RowWrite::Delete { table, key })| {
            rows.insert(RowRead::Row(*table, key.clone()))
        },
    );
    writes.reverse();
    writes
}

fn row_read<R: Row>(row: &R) -> RowRead {
    RowRead::Row(R::TABLE, row.key())
}

fn sequence_read(sequence: SequenceKind) -> RowRead {
    RowRead::Row(Table::Sequences, sequence.key())
}

/// Returns the write that advances `sequence` past `number`, which must be its next number. The engine is the
/// only writer, so a mismatch means that this is not the store from which the engine loaded its state.
fn advance_sequence(
    reads: &ReadSet,
    sequence: SequenceKind,
    number: u64,
) -> Result<RowWrite, TransitionRejection> {
    let next = reads
        .get::<SequenceCounterRow>(&sequence.key())?
        .map_or(0, |row| row.next);
    if next != number {
        return Err(TransitionRejection::Conflict("unexpected sequence number"));
    }
    Ok(SequenceCounterRow {
        name: sequence.name().to_owned(),
        next: number + 1,
    }
    .put())
}

/// Stores an immutable row. Fails with a conflict if a different row already has its key.
fn put_once<R: Row + PartialEq>(
    reads: &ReadSet,
    row: &R,
    conflict: &'static str,
) -> Result<TransitionDecision, TransitionRejection> {
    match reads.get::<R>(&row.key())? {
        None => Ok(TransitionDecision::applied(vec![row.put()])),
        Some(stored) if stored == *row => Ok(TransitionDecision::already_applied()),
        Some(_) => Err(TransitionRejection::Conflict(conflict)),
    }
}

/// Returns a conversation's state row, or refuses the transition if the conversation is not stored.
fn require_state(reads: &ReadSet, id: ConversationId) -> Result<ConversationStateRow, TransitionRejection> {
    reads
        .get(&Key::single(id))?
        .ok_or(TransitionRejection::InvalidInput(
            "the conversation has no foundation",
        ))
}
