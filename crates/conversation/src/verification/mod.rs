//! Cross-field validation: checks well-formed values against a membership. Start at `record`.
//!
//! Only verification can create the `Verified…` types, so code that receives one need not check it again.
//! Rules that depend on a member's own history (locks, staged records, the current position) belong to the
//! engine. For those rules, this module only provides a [`HistoryPosition`] to compare against.

mod action;
mod catch_up;
mod error;
mod reanchor;
mod record;
mod seen_posts;

pub use action::VerifiedAction;
pub(crate) use action::verify_intent;
pub use catch_up::{
    VerifiedCatchUpIncomplete, VerifiedCatchUpItem, VerifiedCatchUpPage, VerifiedCatchUpRequest,
};
pub use error::VerificationError;
pub use reanchor::{VerifiedCompletedReanchor, VerifiedRouterAnchor};
pub use record::{VerifiedActionCertifiedRecord, VerifiedCertifiedRecord, VerifiedRecordCore};
pub(crate) use seen_posts::{CertifiedPost, SeenPosts};

use crate::values::{AnchorHash, RecordHash};

/// A position in a conversation's history: the last record and the current anchor.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct HistoryPosition {
    /// The hash of the certified head, or `None` before GENESIS.
    pub record_hash: Option<RecordHash>,
    /// The current anchor.
    pub anchor_hash: AnchorHash,
}
