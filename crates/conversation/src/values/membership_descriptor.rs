//! The two encodings of a conversation's members: the unversioned identity input, and the descriptor with all
//! their agent cards.

use conclave_crypto::agent_card::EncodedAgentCard;
use conclave_crypto::identifiers::AgentId;
use conclave_crypto::wire_version::WireVersion;
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize};

use super::closed_schema_value::{ClosedSchemaValue, HasKind, closed_value, kind_literal};
use super::{ConversationId, HasWireVersions, MEMBERS_MAX, MEMBERS_MIN};

kind_literal!(ConversationIdentityKind = "conversation_identity");

/// The preimage of a [`ConversationId`]: the members' ids, without a wire version.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ConversationIdentityInput {
    /// The string literal that identifies this schema.
    pub kind: ConversationIdentityKind,
    /// 2 to 32 ids, strictly ascending by decoded bytes.
    #[serde(deserialize_with = "deserialize_member_list")]
    pub member_agent_ids: Vec<AgentId>,
}

impl HasKind for ConversationIdentityInput {
    const KIND: &'static str = "conversation_identity";
}

impl ClosedSchemaValue for ConversationIdentityInput {
    const NAME: &'static str = "ConversationIdentityInput";
}

impl HasWireVersions for ConversationIdentityInput {
    fn for_each_version(&self, _visit: &mut dyn FnMut(WireVersion)) {}
}

closed_value! {
    /// A conversation's members, listed as their signed agent cards. It has the same wire version as the
    /// first card.
    pub struct MembershipDescriptor (MembershipDescriptorKind = "membership_descriptor") {
        /// The conversation's id, which must match the id derived from the members' agent cards.
        pub conversation_id: ConversationId,
        /// 2 to 32 agent cards, strictly ascending by decoded `AgentId`.
        #[serde(deserialize_with = "deserialize_member_list")]
        pub members: Vec<EncodedAgentCard>,
    }
}

/// Deserializes an array of [`MEMBERS_MIN`] to [`MEMBERS_MAX`] entries.
fn deserialize_member_list<'de, D, T>(deserializer: D) -> Result<Vec<T>, D::Error>
where
    D: Deserializer<'de>,
    T: Deserialize<'de>,
{
    let entries = Vec::<T>::deserialize(deserializer)?;
    if (MEMBERS_MIN..=MEMBERS_MAX).contains(&entries.len()) {
        Ok(entries)
    } else {
        Err(D::Error::custom(format_args!(
            "{} members, expected {MEMBERS_MIN} to {MEMBERS_MAX}",
            entries.len()
        )))
    }
}
