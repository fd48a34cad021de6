//! The events that the module sends to JavaScript.
//!
//! `ts/rules/events.ts` explains each field, and has the events that TypeScript makes itself. A test compares the two files.

use serde::Serialize;

/// An `EndpointEvent`. Each `address` is a conversation's canonical address, and members are written as `agent:NAME`.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(serde::Deserialize))]
#[serde(tag = "kind", rename_all = "kebab-case", rename_all_fields = "camelCase")]
pub(crate) enum Event {
    Conversation {
        address: String,
        state: ConversationState,
        detail: Option<String>,
    },
    Recovery {
        address: String,
        waits: Option<RecoveryWait>,
    },
    Refusal {
        address: String,
        sequence_id: String,
        detail: String,
    },
    Invitation {
        address: String,
        from: String,
        members: Vec<String>,
        is_waiting: bool,
    },
    Quota {
        address: String,
        used_up_by: Option<String>,
    },
    MemberFull {
        address: String,
        member: String,
        is_full: bool,
    },
    Post {
        address: String,
        hash: String,
        post_id: String,
        author: String,
        /// Canonical JSON. `ts/endpoint/events.ts` parses it.
        content: String,
        stage: PostStage,
        signed_by: Vec<String>,
        stored_by: Vec<String>,
        signatures_needed: usize,
        votes_needed: usize,
        is_signing: bool,
    },
    Preview {
        address: String,
        /// Each is a `Post`.
        posts: Vec<Event>,
    },
    Stall {
        address: String,
        waits: Option<StallWait>,
    },
}

/// Whether a conversation can certify posts now.
#[derive(Clone, Copy, Debug, Serialize)]
#[cfg_attr(test, derive(serde::Deserialize))]
#[serde(rename_all = "kebab-case")]
pub(crate) enum ConversationState {
    Ready,
    Unavailable,
}

/// The stage that a post has reached.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[cfg_attr(test, derive(serde::Deserialize))]
#[serde(rename_all = "kebab-case")]
pub(crate) enum PostStage {
    /// Recorded in the author's store.
    Recorded,
    /// Its notice is at the backend, or was received.
    Sent,
    /// Proposed to the members.
    Proposed,
    /// Signed by enough members, and stored here.
    Stored,
    /// Stored at enough members.
    Certified,
}

/// The progress of a recovery.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(serde::Deserialize))]
#[serde(rename_all = "camelCase")]
pub(crate) struct RecoveryWait {
    pub(crate) phase: RecoveryPhase,
    pub(crate) heard: usize,
    pub(crate) needed: usize,
    pub(crate) missing: Vec<String>,
    pub(crate) retries_left: u32,
    pub(crate) paused: bool,
    pub(crate) detail: String,
}

/// The public names of the engine's phases of a recovery.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(serde::Deserialize))]
#[serde(rename_all = "kebab-case")]
pub(crate) enum RecoveryPhase {
    CatchUp,
    EveryMember,
    Reanchor,
    StagedSuccessor,
}

/// What a stalled conversation needs, and from whom.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(serde::Deserialize))]
#[serde(rename_all = "camelCase")]
pub(crate) struct StallWait {
    #[serde(rename = "for")]
    pub(crate) waiting_for: WaitingFor,
    pub(crate) missing: Vec<String>,
    pub(crate) behind_another: bool,
}

/// The public names of the engine's reasons for a stall.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(serde::Deserialize))]
#[serde(rename_all = "kebab-case")]
pub(crate) enum WaitingFor {
    Signatures,
    Votes,
    Answers,
    ReanchorVotes,
    Proposal,
}
