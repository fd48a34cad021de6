//! Anchor bodies, which bind a conversation to one Router instance.

use conclave_crypto::identifiers::RouterInstanceId;

use super::closed_schema_value::{closed_value, kind_union};
use super::{AnchorHash, ConversationId, MembershipHash, RecordHash};

closed_value! {
    /// The first anchor of a conversation. It uses the membership descriptor's version, never the sender's.
    pub struct GenesisAnchorBody (GenesisAnchorBodyKind = "genesis_anchor_body") {
        /// The conversation.
        pub conversation_id: ConversationId,
        /// The hash of the conversation's membership.
        pub membership_hash: MembershipHash,
        /// The Router instance that the conversation starts on, as reported by a poll without a cursor.
        pub router_instance_id: RouterInstanceId,
    }
}

closed_value! {
    /// An anchor that replaces the previous one at a certified head. It has the same wire version as that
    /// head.
    pub struct ReanchorBody (ReanchorBodyKind = "reanchor_body") {
        /// The conversation.
        pub conversation_id: ConversationId,
        /// The hash of the conversation's membership.
        pub membership_hash: MembershipHash,
        /// The hash of the anchor being replaced.
        pub previous_anchor_hash: AnchorHash,
        /// The hash of the certified head at which the new anchor is placed.
        pub selected_record_hash: RecordHash,
        /// The new Router instance.
        pub router_instance_id: RouterInstanceId,
    }
}

kind_union! {
    /// A genesis anchor body or a re-anchor body.
    pub enum AnchorBody {
        /// The first anchor.
        Genesis(GenesisAnchorBody),
        /// An anchor that moves the conversation to a new Router instance, replacing the previous anchor.
        Reanchor(ReanchorBody),
    }
}

impl AnchorBody {
    /// Returns the Router instance to which this anchor binds the conversation.
    pub fn router_instance_id(&self) -> &RouterInstanceId {
        match self {
            Self::Genesis(body) => &body.router_instance_id,
            Self::Reanchor(body) => &body.router_instance_id,
        }
    }
}
