//! The errors of identity update validation, and their reason codes on the wire.

use conclave_proto::xmtp::backend::v1::publish_error::Reason;

use crate::{
    inbox_handle::HandleRejection,
    signature::{SignatureError, wallet::AccountId},
    spec_interpretations::{BLOCK_NOT_FRESH, UNREADABLE_SIGNATURE},
    state::StateError,
    update::StructureError,
};

/// Why validation of an identity update failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum IdentityFailure {
    /// The update violates a rule or a limit. Reported as INVALID_ARGUMENT with the refusal's reason code.
    #[error(transparent)]
    Rejected(#[from] Rejection),
    /// A wallet signature could not be checked on its blockchain. Reported as UNAVAILABLE (API-231).
    #[error("could not check the wallet signature of {} on chain {} at block {block_number}", account.address, account.chain_id)]
    NoVerdict {
        /// The claimed signer.
        account: AccountId,
        /// The number of the block at which the signature was to be checked.
        block_number: u64,
    },
    /// A stored update cannot be decoded or applied, which means that storage is corrupt. Reported as
    /// INTERNAL.
    #[error("stored identity update {entry} is corrupt: {problem}")]
    DamagedHistory {
        /// The index of the corrupt update in the inbox's log.
        entry: usize,
        /// A description of what is wrong with the stored update.
        problem: String,
    },
}

/// The rule or limit that a rejected identity update violates.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Rejection {
    /// The inbox's log already holds the maximum number of updates (API-234).
    #[error("the inbox has reached the limit of {max} identity updates")]
    LogFull {
        /// The limit on updates per inbox.
        max: u32,
    },
    /// The request contains another update for the same inbox (API-233).
    #[error("the request has more than one identity update for the same inbox")]
    SecondOfInbox,
    /// The update is malformed.
    #[error(transparent)]
    Structure(#[from] StructureError),
    /// A signature is malformed or does not verify.
    #[error(transparent)]
    Signature(#[from] SignatureError),
    /// A smart contract wallet rejected the signature made in its name.
    #[error("a wallet rejected a signature")]
    WalletSignature,
    /// A wallet signature refers to a block that is in the future or too old (IDENT-062).
    #[error("a wallet signature refers to a block that is too old or in the future")]
    BlockNotFresh,
    /// The handle claim fails one of the checks that only the backend performs.
    #[error(transparent)]
    Handle(#[from] HandleRejection),
    /// The update cannot be applied to the current state of its inbox.
    #[error(transparent)]
    State(#[from] StateError),
}

impl Rejection {
    /// Returns the reason code for the wire.
    #[must_use]
    pub const fn reason(&self) -> Reason {
        match self {
            Rejection::LogFull { .. }
            | Rejection::SecondOfInbox
            | Rejection::Structure(_)
            | Rejection::State(_) => Reason::InvalidIdentityUpdate,
            Rejection::Signature(SignatureError::Unreadable(_)) => UNREADABLE_SIGNATURE,
            Rejection::Signature(SignatureError::Wrong(_)) | Rejection::WalletSignature => {
                Reason::InvalidSignature
            }
            Rejection::BlockNotFresh => BLOCK_NOT_FRESH,
            Rejection::Handle(HandleRejection::Taken) => Reason::HandleTaken,
            Rejection::Handle(HandleRejection::TooShort { .. } | HandleRejection::Reserved) => {
                Reason::HandleNotAllowed
            }
            Rejection::Handle(HandleRejection::TooSoon) => Reason::HandleTooSoon,
        }
    }
}

macro_rules! rejected_from {
    ($($error:ty),*) => {$(
        impl From<$error> for IdentityFailure {
            fn from(error: $error) -> IdentityFailure {
                IdentityFailure::Rejected(error.into())
            }
        }
    )*};
}

rejected_from!(StructureError, SignatureError, HandleRejection, StateError);
