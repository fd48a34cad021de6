//! The reasons for ignoring a delivered message. The cause is the sender or timing, never a local fault.

use crate::binding::{FramingError, InvitationError};
use crate::certificates::{EvidenceError, WrongSubject};
use crate::outer_message::OuterMessageError;
use crate::verification::VerificationError;

/// Why a delivered message was ignored.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Ignored {
    /// This feed position was already read.
    #[error("the feed was read past this position")]
    AlreadyRead,
    /// The envelope comes from a reader that the engine has stopped.
    #[error("the feed is not read, or is read again from its cursor")]
    NotReading,
    /// The envelope does not open, or its content is malformed.
    #[error(transparent)]
    Envelope(#[from] FramingError),
    /// The envelope has the nonce of one that was opened. It was not decrypted, so it may be a copy or junk.
    #[error("an envelope with this nonce was opened")]
    KnownNonce,
    /// The message was already read in another envelope. A sender's retry can cause this, and so can any member's replay.
    #[error("the message was read in another envelope")]
    KnownMessage,
    /// A topic signature or a full notice is not signed by the member that it names.
    #[error("the topic signature or notice does not verify")]
    InvalidNotice,
    /// A GENESIS cannot be staged, because a member has not signed this topic.
    #[error("a member's topic signature is missing")]
    TopicUnconfirmed,
    /// The conversation is neither stored nor watched.
    #[error("the conversation is unknown")]
    UnknownConversation,
    /// The conversation is recovering and does not accept this message.
    #[error("the conversation is not recovered")]
    NotRecovered,
    /// The outer message's sender, recipients, signature, seal or plaintext is invalid.
    #[error(transparent)]
    Outer(#[from] OuterMessageError),
    /// The proposal's sender is not its author.
    #[error("the proposal's sender is not its author")]
    ForeignProposal,
    /// The notice's sender is not its author.
    #[error("the notice's sender is not its author")]
    ForeignNotice,
    /// The message was handled, and showed that an earlier notice had another content. That notice is dropped.
    #[error("the post differs from its notice, and replaces it")]
    FalseNotice,
    /// The notice's author is blocked, has used up its quota, or has too many open notices. The post shows when it is
    /// proposed.
    #[error("the store has no room for the notice")]
    NoticeDropped,
    /// The packet's value does not verify.
    #[error(transparent)]
    Invalid(#[from] VerificationError),
    /// The message is not a valid statement from a member.
    #[error(transparent)]
    InvalidEvidence(#[from] EvidenceError),
    /// A vote's conversation or membership does not match its record.
    #[error(transparent)]
    WrongSubject(#[from] WrongSubject),
    /// A member's key cannot be used for sealing.
    #[error("a member's key is none that bodies can be sealed to")]
    NotSealable,
    /// The value does not extend the head under the current anchor.
    #[error("it does not extend the head under the current anchor")]
    NotGapFree,
    /// Another action is locked at the same predecessor.
    #[error("another action is locked at its predecessor")]
    Locked,
    /// The locked action is staged, so the record is refused.
    #[error("the locked action is staged")]
    LockedAndStaged,
    /// The post is already certified, with this or a different content.
    #[error("the post exists already")]
    PostExists,
    /// A post in the local agent's name has no stored intent, and nothing proves that the agent's key signed it.
    #[error("the post is in our name and not ours")]
    NotOurPost,
    /// The value is already known.
    #[error("it is known already")]
    Duplicate,
    /// This signer's statement is already stored with different signed bytes.
    #[error("another copy of the statement is kept")]
    DifferentCopy,
    /// The evidence is about an action or record that is not in memory.
    #[error("its action or record is not in memory")]
    NoSubject,
    /// The record is not staged, so its vote cannot be kept.
    #[error("the vote's record is not staged")]
    NotStaged,
    /// An answer, vote or completed re-anchor arrived for a conversation that is not recovering.
    #[error("the conversation does not recover")]
    NotRecovering,
    /// A re-anchor vote arrived, but the conversation is already anchored to the current Router instance.
    #[error("the conversation does not re-anchor")]
    NotReanchoring,
    /// The member exceeded the rate limit for repeated catch-up requests, or for requests to sign the head.
    #[error("the member repeats itself too often")]
    RepeatedTooOften,
    /// The answer does not match the pending catch-up request, or a message about heads is meant for another member.
    #[error("this was not asked")]
    NotAsked,
    /// The catch-up request is the local agent's own.
    #[error("the question is our own")]
    OwnRequest,
    /// The member has used up its budget of answer bytes. Its furthest request is answered when the budget allows.
    #[error("the member's budget for answers is used up")]
    AnswerPostponed,
    /// The limit on unsent answers to this member was reached.
    #[error("too many answers to the member are on their way")]
    TooManyAnswers,
    /// The local agent voted to leave the anchor, so it no longer stages or votes for records under it.
    #[error("a re-anchor away from the anchor is staged")]
    CandidateStaged,
    /// The strangers' storage quota has no room for the post, or the owner must first admit it. The message is read again then.
    #[error("the store has no room for the post")]
    NoRoom,
    /// The invitation comes from a blocked agent, or includes one.
    #[error("a member is blocked")]
    Blocked,
    /// The invitation is to a conversation that has a tombstone.
    #[error("the conversation is forgotten")]
    Forgotten,
    /// The invitation does not verify.
    #[error(transparent)]
    InvalidInvitation(#[from] InvitationError),
    /// The invitation says nothing new about its conversation.
    #[error("the invitation's conversation is known")]
    InvitationKnown,
}

impl Ignored {
    /// Whether honest members can cause many bytes to be ignored for this reason: posts that cross or are sent again, and
    /// the catch-up of another member. A conversation pays for the downloads of every other reason (decision 0024).
    pub(crate) fn is_routine(&self) -> bool {
        matches!(
            self,
            Ignored::AlreadyRead
                | Ignored::Duplicate
                | Ignored::Locked
                | Ignored::LockedAndStaged
                | Ignored::NotAsked
                | Ignored::NotGapFree
                | Ignored::NotRecovered
                | Ignored::NotRecovering
                | Ignored::PostExists
        )
    }
}
