//! Catch-up packets: the request for a history's next item, and the two possible responses.

use conclave_crypto::identifiers::AgentId;
use conclave_crypto::signed_message::EncodedSignedMessage;

use super::closed_schema_value::{closed_value, deserialize_nullable, kind_union};
use super::{AnchorHash, CertifiedRecord, CompletedReanchor, ConversationId, MembershipHash, RecordHash};

closed_value! {
    /// A request for the history item that follows the requester's position. The two known hashes are either
    /// both null (before GENESIS) or both set.
    pub struct CatchUpRequest (CatchUpRequestKind = "catch_up_request") {
        /// The conversation.
        pub conversation_id: ConversationId,
        /// The hash of the conversation's membership.
        pub membership_hash: MembershipHash,
        /// The requesting member.
        pub requester_agent_id: AgentId,
        /// The requester's last certified record.
        #[serde(deserialize_with = "deserialize_nullable")]
        pub known_record_hash: Option<RecordHash>,
        /// The requester's current anchor.
        #[serde(deserialize_with = "deserialize_nullable")]
        pub known_anchor_hash: Option<AnchorHash>,
    }
}

kind_union! {
    /// The next item of a history, as returned in a catch-up response.
    pub enum CatchUpItem {
        /// A certified record that extends the requester's position.
        CertifiedRecord(CertifiedRecord),
        /// A completed re-anchor at the requester's position.
        CompletedReanchor(CompletedReanchor),
    }
    encode_with_signature = super::content_splicing::encode;
}

closed_value! {
    /// A catch-up response that carries the next item of the history.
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
    /// A catch-up response from a member that has no next item to supply.
    pub struct CatchUpIncomplete (CatchUpIncompleteKind = "catch_up_incomplete") {
        /// The request, byte for byte.
        pub request: CatchUpRequest,
        /// The responder's signed `CatchUpAttestationStatement`.
        pub attestation: EncodedSignedMessage,
    }
}
