//! Defers the work that a conversation has after the engine opens or the Router's instance changes.
//!
//! That work sends messages. So the conversation stays *dormant* until the engine decides to wake it.

use std::collections::BTreeSet;

use crate::values::RecordHash;

/// What a dormant conversation must do when it wakes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Work {
    /// Send again what a restart may have interrupted.
    Resume,
    /// Catch up, and re-anchor if the Router's instance is not the anchor's.
    Recover,
}

/// Decides which messages are sent again after a restart.
#[derive(Clone, Debug, Default)]
pub(crate) struct Resume {
    owed: Vec<RecordHash>,
    /// The plaintexts of the messages that are in the outbox already.
    pending: BTreeSet<Vec<u8>>,
}

impl Resume {
    /// The staged records whose action-certified copy has not been queued.
    pub(crate) fn owed(&self) -> &[RecordHash] {
        &self.owed
    }

    /// Whether a message is in the outbox, so that it must not be queued again.
    pub(crate) fn is_pending(&self, plaintext: &[u8]) -> bool {
        self.pending.contains(plaintext)
    }

    /// Notes that the outbox was discarded.
    pub(super) fn forget_pending(&mut self) {
        self.pending.clear();
    }
}

/// The work that one conversation has deferred.
#[derive(Clone, Debug, Default)]
pub(crate) struct Dormancy {
    /// `None` while the conversation is awake.
    work: Option<Work>,
    /// Present from the engine's start until the conversation first wakes or recovers.
    resume: Option<Resume>,
}

impl Dormancy {
    /// `owed` are the staged records whose action-certified copy has not been queued.
    pub(crate) fn after_restart(owed: Vec<RecordHash>) -> Self {
        let pending = BTreeSet::new();
        Dormancy {
            work: None,
            resume: Some(Resume { owed, pending }),
        }
    }

    /// Notes at startup that a message is still in the outbox.
    pub(crate) fn restore_pending(&mut self, plaintext: Vec<u8>) {
        self.resume.get_or_insert_default().pending.insert(plaintext);
    }

    /// Becomes dormant. Replaces the work that was deferred before.
    pub(crate) fn defer(&mut self, work: Work) {
        self.work = Some(work);
    }

    /// Returns the work that was deferred, if there is any.
    pub(crate) fn wake(&mut self) -> Option<Work> {
        self.work.take()
    }

    /// The work that is deferred.
    pub(crate) fn work(&self) -> Option<Work> {
        self.work
    }

    pub(crate) fn take_resume(&mut self) -> Option<Resume> {
        self.resume.take()
    }

    pub(crate) fn is_awake(&self) -> bool {
        self.work.is_none()
    }
}
