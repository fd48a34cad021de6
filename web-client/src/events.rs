//! The events that the wasm module sends to JavaScript.
//!
//! `ts/rules/events.ts` documents each field, and also declares the events that originate in TypeScript. A
//! test keeps the two files in sync.

use serde::Serialize;

/// An event for JavaScript, serialised as an `EndpointEvent`. Each `address` is a conversation's canonical
/// address, and members are written as `agent:NAME`.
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
        waiting_for: Option<RecoveryProgress>,
    },
    Rejection {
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
        /// The post's content as canonical JSON, which `ts/endpoint/events.ts` parses. If it is omitted, the
        /// observer copies it from the post's previous event.
        #[serde(skip_serializing_if = "Option::is_none")]
        content: Option<String>,
        stage: PostStage,
        signed_by: Vec<String>,
        stored_by: Vec<String>,
        signatures_needed: usize,
        votes_needed: usize,
        is_signing: bool,
    },
    Preview {
        address: String,
        /// The previewed posts, each an `Event::Post`.
        posts: Vec<Event>,
    },
    Stall {
        address: String,
        waiting_for: Option<StallDetails>,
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
#[derive(Clone, Copy, Debug, Serialize)]
#[cfg_attr(test, derive(serde::Deserialize))]
#[serde(rename_all = "kebab-case")]
pub(crate) enum PostStage {
    /// Recorded in the author's store.
    Recorded,
    /// The post's notice (its early signed announcement) has reached the backend, or has been received from
    /// its author.
    Sent,
    /// Proposed to the members.
    Proposed,
    /// Signed by enough members, and stored locally with their signatures.
    Stored,
    /// Stored by a quorum of members, and therefore final.
    Certified,
}

/// The progress of a recovery.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(serde::Deserialize))]
#[serde(rename_all = "camelCase")]
pub(crate) struct RecoveryProgress {
    pub(crate) phase: RecoveryPhase,
    pub(crate) responded: usize,
    pub(crate) needed: usize,
    pub(crate) missing: Vec<String>,
    pub(crate) retries_left: u32,
    pub(crate) paused: bool,
    pub(crate) detail: String,
}

/// The phase of a recovery, as named in the public API.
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
pub(crate) struct StallDetails {
    #[serde(rename = "for")]
    pub(crate) waiting_for: StallReason,
    pub(crate) missing: Vec<String>,
    pub(crate) behind_another: bool,
}

/// What a stalled conversation is waiting for, as named in the public API.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(serde::Deserialize))]
#[serde(rename_all = "kebab-case")]
pub(crate) enum StallReason {
    Signatures,
    Votes,
    Answers,
    ReanchorVotes,
    Proposal,
}
