//! A re-anchor with its certificate, and `RouterAnchor`, the anchor that is sent with a record.

use super::closed_schema_value::{closed_value, kind_union};
use super::{AnchorBody, AnchorHash, GenesisAnchorBody, ReanchorBody, ReanchorCertificate};

closed_value! {
    /// A re-anchor that enough members have voted for. It has the same wire version as its body.
    pub struct CompletedReanchor (CompletedReanchorKind = "completed_reanchor") {
        /// The hash of the re-anchor body.
        pub anchor_hash: AnchorHash,
        /// The re-anchor body.
        pub reanchor: ReanchorBody,
        /// The members' votes for the re-anchor.
        pub certificate: ReanchorCertificate,
    }
}

kind_union! {
    /// The anchor that is sent with a record.
    pub enum RouterAnchor {
        /// The conversation's first anchor.
        Genesis(GenesisAnchorBody),
        /// A completed re-anchor.
        Completed(CompletedReanchor),
    }
}

impl RouterAnchor {
    /// Returns a copy of the anchor's body, without any votes.
    pub fn to_body(&self) -> AnchorBody {
        match self {
            Self::Genesis(body) => (**body).clone().into(),
            Self::Completed(completed) => completed.reanchor.clone().into(),
        }
    }
}
