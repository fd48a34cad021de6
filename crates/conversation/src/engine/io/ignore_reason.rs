//! The reasons for ignoring a delivered message. The cause is always the sender or timing, never a local
//! fault.

use crate::binding::{FramingError, InvitationError};
use crate::certificates::{EvidenceError, WrongSubjectError};
use crate::outer_message::OuterMessageError;
use crate::verification::VerificationError;

/// Why a delivered message was ignored.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum IgnoreReason {
    /// This feed position was already read.
    #[error("this feed position was already read")]
    AlreadyRead,
    /// The envelope came from a feed reader that the engine has already stopped.
    #[error("the feed's reader was stopped or restarted")]
    NotReading,
    /// The envelope cannot be decrypted, or its content is malformed.
    #[error(transparent)]
    Envelope(#[from] FramingError),
    /// The envelope reuses the nonce of an envelope that was already decrypted. It was dropped without being
    /// decrypted, so it may be either a duplicate or junk.
    #[error("this nonce was already seen")]
    KnownNonce,
    /// The message was already received in another envelope, because its sender retried or a member replayed
    /// it.
    #[error("the message already arrived in another envelope")]
    KnownMessage,
    /// A topic signature, or a notice that a member's storage quota is full, was not signed by the member it
    /// claims to come from.
    #[error("the topic signature or notice does not verify")]
    InvalidNotice,
    /// A GENESIS cannot be staged, because a member has not yet signed the conversation's topic.
    #[error("a member's topic signature is missing")]
    TopicUnconfirmed,
    /// The message belongs to a conversation that the engine has not stored and is not listening for.
    #[error("the conversation is unknown")]
    UnknownConversation,
    /// The conversation is recovering and does not accept this message.
    #[error("the conversation is still recovering")]
    NotRecovered,
    /// The outer message's sender, recipients, signature, seal or plaintext is invalid.
    #[error(transparent)]
    Outer(#[from] OuterMessageError),
    /// The proposal's sender is not its author.
    #[error("the proposal's sender is not its author")]
    ForeignProposal,
    /// The post notice was not sent by the post's author.
    #[error("the notice's sender is not its author")]
    ForeignNotice,
    /// The message was handled, but its post differs in content from the earlier post notice. The notice is
    /// discarded.
    #[error("the post differs from its notice and replaces it")]
    FalseNotice,
    /// The post notice was dropped because its author is blocked, has exhausted its quota, or has too many
    /// open notices. The post will appear when it is proposed.
    #[error("the notice exceeds a limit or its author is blocked")]
    NoticeDropped,
    /// The value in the packet failed verification.
    #[error(transparent)]
    Invalid(#[from] VerificationError),
    /// The message is not a valid statement from a member.
    #[error(transparent)]
    InvalidEvidence(#[from] EvidenceError),
    /// A vote's conversation or membership does not match its record.
    #[error(transparent)]
    WrongSubject(#[from] WrongSubjectError),
    /// A member's key cannot be used for sealing (encrypting messages to that member).
    #[error("a member's key cannot be used for encryption")]
    NotSealable,
    /// The action, record or re-anchor does not directly follow the conversation's latest record under its
    /// current anchor.
    #[error("it does not extend the head under the current anchor")]
    NotGapFree,
    /// A different action is already locked at the same position in the chain.
    #[error("another action is locked at its predecessor")]
    Locked,
    /// The record is rejected because a competing action is already locked and staged.
    #[error("the locked action is staged")]
    LockedAndStaged,
    /// The post is already certified, with the same or different content.
    #[error("the post already exists")]
    PostExists,
    /// A post attributed to the local agent has no stored intent, and there is no proof that the agent's key
    /// signed it.
    #[error("the post is attributed to this agent but is unknown to it")]
    NotOurPost,
    /// The value is already known.
    #[error("it is a duplicate")]
    Duplicate,
    /// This signer's statement is already stored with different signed bytes.
    #[error("a different copy of the statement is stored")]
    DifferentCopy,
    /// The signature or vote refers to an action or record that is not in memory.
    #[error("its action or record is not in memory")]
    NoSubject,
    /// The vote cannot be kept, because its record is not staged.
    #[error("the vote's record is not staged")]
    NotStaged,
    /// A catch-up response, vote or completed re-anchor arrived for a conversation that is not recovering.
    #[error("the conversation is not recovering")]
    NotRecovering,
    /// A re-anchor vote arrived, but the conversation is already anchored to the current Router instance.
    #[error("the conversation is not re-anchoring")]
    NotReanchoring,
    /// The member exceeded the rate limit for repeated catch-up requests, or for requests to sign the head.
    #[error("the member repeated a request too often")]
    RepeatedTooOften,
    /// The message is unsolicited: either a catch-up response that does not match the pending request, or a
    /// message about confirming where the history ends that is meant for another member.
    #[error("this was not requested")]
    Unsolicited,
    /// The catch-up request was sent by the local agent itself.
    #[error("the request is this agent's own")]
    OwnRequest,
    /// The response to a catch-up request is postponed, because the requesting member has exhausted its byte
    /// budget. Once the budget allows, the engine answers the request that is furthest along the history.
    #[error("the member's response budget is used up")]
    ResponsePostponed,
    /// Too many catch-up responses to this member are still waiting to be sent.
    #[error("too many responses to the member are pending")]
    TooManyResponses,
    /// The local agent has voted to re-anchor, so it no longer stages or votes for records under the old
    /// anchor.
    #[error("a re-anchor from this anchor is staged")]
    CandidateStaged,
    /// The post does not fit in the available storage quota, or the host must first agree to its
    /// conversation. The message is read again once it can be accepted.
    #[error("the post exceeds the quota or awaits admission")]
    NoRoom,
    /// The invitation comes from a blocked agent, or includes one.
    #[error("a member is blocked")]
    Blocked,
    /// The invitation is to a forgotten (permanently deleted) conversation.
    #[error("the conversation was forgotten")]
    Forgotten,
    /// The invitation failed verification.
    #[error(transparent)]
    InvalidInvitation(#[from] InvitationError),
    /// The invitation contains no new information about its conversation.
    #[error("the invitation's conversation is already known")]
    InvitationKnown,
}

impl IgnoreReason {
    /// Returns whether this reason is routine, meaning that even honest members can cause large amounts of
    /// data to be ignored for it, through concurrent or resent posts or another member's catch-up. Bytes
    /// ignored for any other reason are charged to the conversation's download budget (decision 0024).
    pub(crate) fn is_routine(&self) -> bool {
        matches!(
            self,
            IgnoreReason::AlreadyRead
                | IgnoreReason::Duplicate
                | IgnoreReason::Locked
                | IgnoreReason::LockedAndStaged
                | IgnoreReason::Unsolicited
                | IgnoreReason::NotGapFree
                | IgnoreReason::NotRecovered
                | IgnoreReason::NotRecovering
                | IgnoreReason::PostExists
        )
    }
}
