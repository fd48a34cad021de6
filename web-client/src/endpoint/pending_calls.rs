//! Tracks the calls that are waiting for the engine, and rejects them with the right error when the endpoint
//! ends. Does no I/O.

use std::collections::BTreeMap;

use conclave_conversation::engine::{FatalError, RequestId, SendError};
use conclave_conversation::values::{DeliveryToken, PostId, PostIntentHash};
use futures_channel::oneshot;

use super::opening::verification_failure;
use crate::error_codes::Code;
use crate::failure::{Failure, corrupt_failure};
use crate::platform::reply;

pub(super) type SendResult = Result<(PostId, PostIntentHash), Failure>;

/// The stage that a post must reach for its send to resolve. Mirrors `SendOptions.until` in
/// `ts/rules/types.ts`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum SendMilestone {
    Stored,
    Certified,
}

/// A send whose caller is still waiting for the result.
pub(super) struct PendingSend {
    pub(super) responder: oneshot::Sender<SendResult>,
    until: SendMilestone,
    /// Whether the post has been persisted locally.
    is_stored: bool,
}

impl PendingSend {
    pub(super) fn new(responder: oneshot::Sender<SendResult>, until: SendMilestone) -> Self {
        PendingSend {
            responder,
            until,
            is_stored: false,
        }
    }

    /// Records that the post has been persisted locally. Returns whether that is all the caller is waiting
    /// for.
    pub(super) fn on_stored(&mut self) -> bool {
        self.is_stored = true;
        self.until == SendMilestone::Stored
    }
}

/// The calls that are waiting for a response from the engine.
#[derive(Default)]
pub(super) struct PendingCalls {
    pub(super) sends: BTreeMap<RequestId, PendingSend>,
    /// The pending acknowledgements in request order, which is also the order in which the engine responds.
    pub(super) acknowledgments: Vec<(DeliveryToken, oneshot::Sender<Result<(), Failure>>)>,
    /// The calls that complete after the next commit, such as accept and block decisions waiting to be
    /// persisted.
    pub(super) choices: Vec<oneshot::Sender<Result<(), Failure>>>,
    /// The `forget` calls, which complete once every deleted conversation's rows are gone.
    pub(super) deletions: Vec<oneshot::Sender<()>>,
}

impl PendingCalls {
    pub(super) fn has_unstored_send(&self) -> bool {
        self.sends.values().any(|send| !send.is_stored)
    }

    /// Rejects every pending call because the endpoint has ended. `failure` is the error that ended it, if
    /// any.
    pub(super) fn fail_all(self, failure: Option<&Failure>) {
        for send in self.sends.into_values() {
            let error = if send.is_stored {
                let message =
                    "the endpoint ended before the post was certified; sending resumes when it is reopened";
                with_reason(Failure::new(Code::DeliveryPending, message), failure)
            } else {
                interrupted_failure(failure)
            };
            reply(send.responder, Err(error));
        }
        for (_, responder) in self.acknowledgments {
            reply(responder, Err(interrupted_failure(failure)));
        }
    }
}

/// Returns the error for a call that stored nothing because the endpoint ended. `failure` is the error that
/// ended it, if any.
pub(super) fn interrupted_failure(failure: Option<&Failure>) -> Failure {
    match failure {
        // Reopening the endpoint may help, but retrying a call on this instance never does.
        Some(failure) => Failure {
            is_retryable: false,
            ..failure.clone()
        },
        None => Failure::new(Code::Closed, "the endpoint ended before the call had any effect"),
    }
}

/// Sets `reason` as the cause of `failure`, and also appends it to the message, because most programs display
/// only the message.
fn with_reason(mut failure: Failure, reason: Option<&Failure>) -> Failure {
    let Some(reason) = reason else { return failure };
    failure.message = format!("{failure}: {reason}");
    failure.with_cause(reason.clone())
}

/// Converts the engine's send error to the failure that the host sees.
pub(super) fn send_failure(error: &SendError) -> Failure {
    let failure = |code| Failure::new(code, error);
    match error {
        SendError::NetworkUnavailable => failure(Code::NetworkUnavailable).retryable(),
        // Not retryable: a retry would create a second post.
        SendError::DeliveryPending { .. } => failure(Code::DeliveryPending),
        SendError::TooManyUnfinished => failure(Code::CertificationUnavailable).retryable(),
        SendError::PostDiffers { .. } | SendError::KeyTaken { .. } => failure(Code::IdempotencyConflict),
        SendError::Unloadable(error) => verification_failure(error),
        SendError::Blocked { .. } => failure(Code::Blocked),
        SendError::Forgotten => failure(Code::Forgotten),
        SendError::NotAMember
        | SendError::MembershipDiffers
        | SendError::NotSealable
        | SendError::Stopped(_) => failure(Code::CertificationUnavailable),
    }
}

/// Returns the failure for an endpoint that has seen a signature made with its own key by someone else.
pub(super) fn key_used_elsewhere_failure() -> Failure {
    let message = "a copy of this store has signed with the agent's key elsewhere. Two copies could sign \
                   conflicting posts, so this one has stopped permanently. Use the other copy. If you never \
                   made one, the key was stolen";
    Failure::new(Code::KeyUsedElsewhere, message)
}

/// Converts a fatal engine error to the failure that ends the endpoint.
pub(super) fn fatal_failure(reason: &FatalError) -> Failure {
    match reason {
        FatalError::InvalidOwnValue(_) => corrupt_failure(reason.to_string()),
        FatalError::Unloadable(error) => verification_failure(error),
        FatalError::KeyUsedElsewhere => key_used_elsewhere_failure(),
        FatalError::RouterContract { .. } => Failure::new(Code::Internal, reason),
    }
}
