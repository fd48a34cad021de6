//! The four statements that members sign. One kind never substitutes for another, even if their thresholds
//! are equal.

use std::borrow::Cow;

use conclave_crypto::identifiers::AgentId;
use conclave_crypto::wire_version::WireVersion;
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize};

use super::closed_schema_value::{closed_value, deserialize_nullable, kind_union};
use super::{
    ActionHash, AnchorHash, CatchUpRequest, ConversationId, MembershipHash, ReanchorBody, RecordHash,
};

closed_value! {
    /// A member's statement: "I have checked this exact action, and I sign it and no other action with the
    /// same predecessor."
    pub struct ActionSignatureStatement (ActionSignatureKind = "action_signature") {
        /// The signing member.
        pub signer_agent_id: AgentId,
        /// The action.
        pub action_hash: ActionHash,
    }
}

closed_value! {
    /// A member's statement: "I have durably stored this exact record with a sufficient action certificate."
    pub struct DurabilityVoteStatement (DurabilityVoteKind = "durability_vote") {
        /// The voting member.
        pub signer_agent_id: AgentId,
        /// The record's conversation.
        pub conversation_id: ConversationId,
        /// The record's membership.
        pub membership_hash: MembershipHash,
        /// The record.
        pub record_hash: RecordHash,
    }
}

closed_value! {
    /// A member's statement: "I vote to replace the previous anchor with this one, at this record."
    pub struct ReanchorVoteStatement (ReanchorVoteKind = "reanchor_vote") {
        /// The voting member.
        pub signer_agent_id: AgentId,
        /// The hash of the re-anchor body.
        pub anchor_hash: AnchorHash,
        /// The re-anchor candidate being voted for.
        pub reanchor: ReanchorBody,
    }
}

closed_value! {
    /// A member's statement: "This is my response to this exact catch-up request."
    pub struct CatchUpAttestationStatement (CatchUpAttestationKind = "catch_up_attestation") {
        /// The responding member.
        pub signer_agent_id: AgentId,
        /// The request, byte for byte.
        pub request: CatchUpRequest,
        /// The kind of item in the response.
        pub item_kind: CatchUpItemKind,
        /// The item's hash, or null if the response carries no item.
        #[serde(deserialize_with = "deserialize_nullable")]
        pub item_hash: Option<CatchUpItemHash>,
        /// A hint that more items follow. Never proof that the history is complete.
        pub has_more: bool,
    }
}

/// The kind of item in a catch-up response.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum CatchUpItemKind {
    /// A `CertifiedRecord`.
    CertifiedRecord,
    /// A `CompletedReanchor`.
    CompletedReanchor,
    /// No item.
    Incomplete,
}

/// The hash of the item in a catch-up response. When encoded, the hash's prefix identifies the variant.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(untagged)]
pub enum CatchUpItemHash {
    /// The hash of a certified record.
    Record(RecordHash),
    /// The hash of a completed re-anchor.
    Anchor(AnchorHash),
}

impl<'de> Deserialize<'de> for CatchUpItemHash {
    // Not derived: serde would first copy the text into a generic tree.
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = <Cow<'de, str>>::deserialize(deserializer)?;
        let record = text.parse().map(Self::Record);
        record
            .or_else(|_| text.parse().map(Self::Anchor))
            .map_err(D::Error::custom)
    }
}

kind_union! {
    /// Any of the four kinds of statement that members sign.
    pub enum EvidenceStatement {
        /// A signature on an action.
        ActionSignature(ActionSignatureStatement),
        /// A vote for a record's durability.
        DurabilityVote(DurabilityVoteStatement),
        /// A vote for a re-anchor.
        ReanchorVote(ReanchorVoteStatement),
        /// An attestation of a catch-up response.
        CatchUpAttestation(CatchUpAttestationStatement),
    }
    encode_with_signature = super::template_encoders::encode_statement;
}

impl EvidenceStatement {
    /// Returns the wire version under which the statement was created.
    pub fn sharness_version(&self) -> WireVersion {
        match self {
            Self::ActionSignature(statement) => statement.sharness_version,
            Self::DurabilityVote(statement) => statement.sharness_version,
            Self::ReanchorVote(statement) => statement.sharness_version,
            Self::CatchUpAttestation(statement) => statement.sharness_version,
        }
    }

    /// Returns the id of the member that signs the statement.
    pub fn signer_agent_id(&self) -> &AgentId {
        match self {
            Self::ActionSignature(statement) => &statement.signer_agent_id,
            Self::DurabilityVote(statement) => &statement.signer_agent_id,
            Self::ReanchorVote(statement) => &statement.signer_agent_id,
            Self::CatchUpAttestation(statement) => &statement.signer_agent_id,
        }
    }
}
