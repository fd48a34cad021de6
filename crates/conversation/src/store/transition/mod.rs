//! The transitions: the atomic changes that a store supports. Start at `Transition` and `decide_batch`.

mod buckets;
mod conversation;
mod delivery;
mod evidence;
mod lock;
mod notice;
mod outbox;
mod reanchor;
mod record;
mod summary;
mod tombstone;
mod transport;

use std::collections::BTreeSet;

use super::rows::{ConversationStateRow, Sequence, SequenceRow};
use super::{Decision, Key, Outcome, Read, ReadSet, Rejection, Row, Table, Write};
use crate::values::ConversationId;

pub use buckets::PutBuckets;
pub use conversation::{BindIdentity, BindPostIntent, GenesisRows, RetireKey};
pub use delivery::AcknowledgeDelivery;
pub use evidence::{AddLateEvidence, MergeEvidence};
pub use lock::{LockGenesis, LockProposal, SupersedeLock};
pub use notice::{CloseNotice, PutNotice};
pub use outbox::{AttachObligation, CompleteOutbound, DiscardOutbound, Enqueue, StartOutbound};
pub use reanchor::{HeadLock, RestartEmpty, StageReanchor, SwitchAnchor};
pub use record::{CertifyRecord, DropPage, PostCompletion, PutMac, PutPage, StageRecord};
pub use summary::PutSummary;
pub use tombstone::{DeleteRecords, ForgetConversation};
pub use transport::{AdvanceCursor, UnwatchConversation, WatchConversation};

macro_rules! transitions {
    ($($name:ident,)+) => {
        /// One atomic change to the store. Each variant wraps the type of the same name.
        #[derive(Clone, Debug, PartialEq, Eq)]
        pub enum Transition {
            $(#[doc = concat!("See [`", stringify!($name), "`].")] $name($name),)+
        }

        impl Transition {
            /// Returns the reads whose results [`Transition::decide`] needs.
            pub fn reads(&self) -> Vec<Read> {
                match self {
                    $(Self::$name(inner) => inner.reads(),)+
                }
            }

            /// Checks every precondition and returns the writes. If the transition is refused, the caller
            /// must write nothing.
            pub fn decide(&self, reads: &ReadSet) -> Result<Decision, Rejection> {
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
    PutMac,
    PutPage,
    DropPage,
    StageReanchor,
    SwitchAnchor,
    RestartEmpty,
    Enqueue,
    AttachObligation,
    StartOutbound,
    CompleteOutbound,
    DiscardOutbound,
    AcknowledgeDelivery,
    AdvanceCursor,
    WatchConversation,
    UnwatchConversation,
    PutNotice,
    CloseNotice,
    PutBuckets,
    PutSummary,
    ForgetConversation,
    DeleteRecords,
}

impl Transition {
    /// Returns the conversation whose summary this transition may change, if any.
    pub(crate) fn affected_summary(&self) -> Option<ConversationId> {
        Some(match self {
            Self::BindPostIntent(bind) => bind.intent.conversation_id,
            Self::LockProposal(LockProposal { lock, .. })
            | Self::LockGenesis(LockGenesis { lock, .. })
            | Self::SupersedeLock(SupersedeLock { lock, .. }) => lock.conversation_id,
            Self::CertifyRecord(certify) => certify.record.conversation_id,
            Self::SwitchAnchor(SwitchAnchor { anchor, .. })
            | Self::RestartEmpty(RestartEmpty { anchor, .. }) => anchor.conversation_id,
            Self::WatchConversation(watch) => watch.watched.conversation_id,
            Self::PutNotice(keep) => keep.notice.conversation_id,
            Self::UnwatchConversation(UnwatchConversation { conversation_id })
            | Self::CloseNotice(CloseNotice { conversation_id, .. })
            | Self::AcknowledgeDelivery(AcknowledgeDelivery { conversation_id, .. }) => *conversation_id,
            _ => return None,
        })
    }

    /// Returns the subset of [`reads`](Self::reads) that fetches certified records.
    pub(super) fn record_reads(&self) -> Vec<Read> {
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
) -> Result<(Vec<Outcome>, Vec<Write>), (usize, Rejection)> {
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
fn keep_last_write_per_row(mut writes: Vec<Write>) -> Vec<Write> {
    let mut rows = BTreeSet::new();
    writes.reverse();
    writes.retain(|(Write::Put { table, key, .. } | Write::Delete { table, key })| {
        rows.insert(Read::Row(*table, key.clone()))
    });
    writes.reverse();
    writes
}

fn row_read<R: Row>(row: &R) -> Read {
    Read::Row(R::TABLE, row.key())
}

fn sequence_read(sequence: Sequence) -> Read {
    Read::Row(Table::Sequences, sequence.key())
}

/// Returns the write that advances `sequence` past `number`, which must be its next number. The engine is the
/// only writer, so a mismatch means that this is not the store from which the engine loaded its state.
fn advance_sequence(reads: &ReadSet, sequence: Sequence, number: u64) -> Result<Write, Rejection> {
    let next = reads
        .get::<SequenceRow>(&sequence.key())?
        .map_or(0, |row| row.next);
    if next != number {
        return Err(Rejection::Conflict("unexpected sequence number"));
    }
    Ok(SequenceRow {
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
) -> Result<Decision, Rejection> {
    match reads.get::<R>(&row.key())? {
        None => Ok(Decision::applied(vec![row.put()])),
        Some(stored) if stored == *row => Ok(Decision::already_applied()),
        Some(_) => Err(Rejection::Conflict(conflict)),
    }
}

/// Returns a conversation's state row, or refuses the transition if the conversation is not stored.
fn require_state(reads: &ReadSet, id: ConversationId) -> Result<ConversationStateRow, Rejection> {
    reads
        .get(&Key::single(id))?
        .ok_or(Rejection::InvalidInput("the conversation has no foundation"))
}
