//! Catch-up packets: the request for a history's next item, and the two possible answers.

use conclave_crypto::identifiers::AgentId;
use conclave_crypto::signed_message::EncodedSignedMessage;

use super::closed::{closed_value, kind_union, required_nullable};
use super::{AnchorHash, CertifiedRecord, CompletedReanchor, ConversationId, MembershipHash, RecordHash};

closed_value! {
    /// Requests the item after a position. Both known hashes are null (before GENESIS) or neither is.
    pub struct CatchUpRequest (CatchUpRequestKind = "catch_up_request") {
        /// The conversation.
        pub conversation_id: ConversationId,
        /// Its membership.
        pub membership_hash: MembershipHash,
        /// The requesting member.
        pub requester_agent_id: AgentId,
        /// The requester's last certified record.
        #[serde(deserialize_with = "required_nullable")]
        pub known_record_hash: Option<RecordHash>,
        /// The requester's current anchor.
        #[serde(deserialize_with = "required_nullable")]
        pub known_anchor_hash: Option<AnchorHash>,
    }
}

kind_union! {
    /// The one next item of a history.
    pub enum CatchUpItem {
        /// A record that extends the position.
        CertifiedRecord(CertifiedRecord),
        /// A re-anchor at the position.
        CompletedReanchor(CompletedReanchor),
    }
    encode_with = super::splice::encode;
}

closed_value! {
    /// The answer that carries an item.
    pub struct CatchUpPage (CatchUpPageKind = "catch_up_page") {
        /// The request, byte for byte.
        pub request: CatchUpRequest,
        /// The next item.
        pub item: CatchUpItem,
        /// A hint that more items follow. Never proof that the history is complete.
        pub has_more: bool,
        /// The responder's signed `CatchUpAttestationStatement`.
        pub attestation: EncodedSignedMessage,
    }
}

closed_value! {
    /// The answer of a member that can supply no next item.
    pub struct CatchUpIncomplete (CatchUpIncompleteKind = "catch_up_incomplete") {
        /// The request, byte for byte.
        pub request: CatchUpRequest,
        /// The responder's signed `CatchUpAttestationStatement`.
        pub attestation: EncodedSignedMessage,
    }
}
