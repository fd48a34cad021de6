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
use super::{Decision, Key, Outcome, Read, ReadSet, Refusal, Row, Table, Write};
use crate::values::ConversationId;

pub use buckets::KeepBuckets;
pub use conversation::{BindIdentity, BindPostIntent, Foundation, RetireKey};
pub use delivery::AcknowledgeDelivery;
pub use evidence::{AddLateEvidence, MergeEvidence};
pub use lock::{LockGenesis, LockProposal, SupersedeLock};
pub use notice::{CloseNotice, KeepNotice};
pub use outbox::{AttachObligation, BeginOutbound, CompleteOutbound, DiscardOutbound, Enqueue};
pub use reanchor::{HeadLock, LeaveAnchor, RestartEmpty, StageReanchor};
pub use record::{CertifyRecord, Completion, DropPage, KeepMac, KeepPage, StageRecord};
pub use summary::KeepSummary;
pub use tombstone::{DeleteRecords, ForgetConversation};
pub use transport::{AdvanceCursor, UnwatchConversation, WatchConversation};

macro_rules! transitions {
    ($($name:ident,)+) => {
        /// One change of the store. Each variant holds the type of the same name.
        #[derive(Clone, Debug, PartialEq, Eq)]
        pub enum Transition {
            $(#[doc = concat!("See [`", stringify!($name), "`].")] $name($name),)+
        }

        impl Transition {
            /// The rows that [`Transition::decide`] needs.
            pub fn reads(&self) -> Vec<Read> {
                match self {
                    $(Self::$name(inner) => inner.reads(),)+
                }
            }

            /// Checks every precondition and returns the writes. After a refusal, write nothing.
            pub fn decide(&self, reads: &ReadSet) -> Result<Decision, Refusal> {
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
    KeepMac,
    KeepPage,
    DropPage,
    StageReanchor,
    LeaveAnchor,
    RestartEmpty,
    Enqueue,
    AttachObligation,
    BeginOutbound,
    CompleteOutbound,
    DiscardOutbound,
    AcknowledgeDelivery,
    AdvanceCursor,
    WatchConversation,
    UnwatchConversation,
    KeepNotice,
    CloseNotice,
    KeepBuckets,
    KeepSummary,
    ForgetConversation,
    DeleteRecords,
}

impl Transition {
    /// The conversation whose summary this transition may change, if there is one.
    pub(crate) fn changes_summary_of(&self) -> Option<ConversationId> {
        Some(match self {
            Self::BindPostIntent(bind) => bind.intent.conversation_id,
            Self::LockProposal(LockProposal { lock, .. })
            | Self::LockGenesis(LockGenesis { lock, .. })
            | Self::SupersedeLock(SupersedeLock { lock, .. }) => lock.conversation_id,
            Self::CertifyRecord(certify) => certify.record.conversation_id,
            Self::LeaveAnchor(LeaveAnchor { anchor, .. })
            | Self::RestartEmpty(RestartEmpty { anchor, .. }) => anchor.conversation_id,
            Self::WatchConversation(watch) => watch.watched.conversation_id,
            Self::KeepNotice(keep) => keep.notice.conversation_id,
            Self::UnwatchConversation(UnwatchConversation { conversation_id })
            | Self::CloseNotice(CloseNotice { conversation_id, .. })
            | Self::AcknowledgeDelivery(AcknowledgeDelivery { conversation_id, .. }) => *conversation_id,
            _ => return None,
        })
    }

    /// The certified records among the [`reads`](Self::reads).
    pub(super) fn record_reads(&self) -> Vec<Read> {
        match self {
            Self::AddLateEvidence(late) => vec![late.record_read()],
            Self::AcknowledgeDelivery(acknowledge) => vec![acknowledge.record_read()],
            Self::DeleteRecords(delete) => delete.record_reads(),
            _ => Vec::new(),
        }
    }
}

/// Decides a batch that is committed in one transaction. Each transition sees the writes of those before it.
///
/// `reads` must contain the results of all the transitions' reads. An error gives the index of
/// the refused transition; the caller must then write nothing.
pub(super) fn decide_batch(
    transitions: &[Transition],
    mut reads: ReadSet,
) -> Result<(Vec<Outcome>, Vec<Write>), (usize, Refusal)> {
    let mut outcomes = Vec::with_capacity(transitions.len());
    let mut writes = Vec::new();
    for (index, transition) in transitions.iter().enumerate() {
        let decision = transition.decide(&reads).map_err(|refusal| (index, refusal))?;
        reads.overlay(&decision.writes);
        outcomes.push(decision.outcome);
        writes.extend(decision.writes);
    }
    Ok((outcomes, last_of_each_row(writes)))
}

/// Drops the writes that a later one replaces. A batch moves its cursor once for each message, for example.
fn last_of_each_row(mut writes: Vec<Write>) -> Vec<Write> {
    let mut rows = BTreeSet::new();
    writes.reverse();
    writes.retain(|(Write::Put { table, key, .. } | Write::Delete { table, key })| {
        rows.insert(Read::Row(*table, key.clone()))
    });
    writes.reverse();
    writes
}

fn row_of<R: Row>(row: &R) -> Read {
    Read::Row(R::TABLE, row.key())
}

fn sequence_read(sequence: Sequence) -> Read {
    Read::Row(Table::Sequences, sequence.key())
}

/// Advances a sequence whose next number must be `number`. The engine is the only writer, so a mismatch means that this
/// is not the store it was opened from.
fn take_number(reads: &ReadSet, sequence: Sequence, number: u64) -> Result<Write, Refusal> {
    let next = reads
        .get::<SequenceRow>(&sequence.key())?
        .map_or(0, |row| row.next);
    if next != number {
        return Err(Refusal::Conflict("a sequence stands at another number"));
    }
    Ok(SequenceRow {
        name: sequence.name().to_owned(),
        next: number + 1,
    }
    .put())
}

/// Stores a row that never changes. A different row at its key is a conflict.
fn put_once<R: Row + PartialEq>(
    reads: &ReadSet,
    row: &R,
    conflict: &'static str,
) -> Result<Decision, Refusal> {
    match reads.get::<R>(&row.key())? {
        None => Ok(Decision::applied(vec![row.put()])),
        Some(stored) if stored == *row => Ok(Decision::existing()),
        Some(_) => Err(Refusal::Conflict(conflict)),
    }
}

/// The state of a conversation, which must exist.
fn require_state(reads: &ReadSet, id: ConversationId) -> Result<ConversationStateRow, Refusal> {
    reads
        .get(&Key::of(id))?
        .ok_or(Refusal::InvalidInput("the conversation has no foundation"))
}
