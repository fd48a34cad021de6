//! The epoch: the frame field that tells the backend which envelopes belong to a conversation's latest post.
//!
//! Members lock the same proposal only because they all read the same proposal first, and a lock never
//! expires. If retention deleted that proposal, a returning member could lock a different one at the same
//! position, and the conversation would stall. The backend therefore keeps the envelopes with the highest
//! epoch on their topic (decision 0023).

use serde::{Deserialize, Serialize};

/// The position of the post that an envelope helps to certify, counted from 1, or 0 if the envelope may
/// expire.
///
/// Only the first copy of a message carries the position, so that resends do not accumulate at the backend.
/// Receivers accept any epoch, because it affects only what the backend deletes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(transparent)]
pub struct RetentionEpoch(u64);

impl RetentionEpoch {
    /// The epoch of an envelope that expires normally.
    pub const NONE: Self = Self(0);

    /// The epoch of a conversation's first post, and of the topic signatures that the post requires.
    pub const GENESIS: Self = Self::for_post(0);

    /// Returns the epoch of the post at the zero-based index `ordinal` in the history.
    pub const fn for_post(ordinal: u64) -> Self {
        Self(ordinal.saturating_add(1))
    }

    pub(super) const fn from_be_bytes(bytes: [u8; 8]) -> Self {
        Self(u64::from_be_bytes(bytes))
    }

    pub(super) const fn to_be_bytes(self) -> [u8; 8] {
        self.0.to_be_bytes()
    }
}
