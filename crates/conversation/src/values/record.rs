//! Record cores, the entries of a certified history. Each contains an action and its hash.

use conclave_crypto::wire_version::WireVersion;
use serde::{Deserialize, Deserializer, Serialize};

use super::closed_schema_value::{ClosedSchemaValue, HasKind, closed_value_of_kind, kind_literal};
use super::{
    ActionCore, ActionHash, AnchorHash, GenesisActionCore, HasWireVersions, MembershipDescriptor,
    MembershipHash, PostActionCore, PostIntent, RecordHash,
};

kind_literal!(RecordCoreKind = "record_core");

closed_value_of_kind! {
    /// The first record of a conversation, complete with its membership.
    pub struct GenesisRecordCore (RecordCoreKind = "record_core") {
        /// The same descriptor that the action carries.
        pub membership: MembershipDescriptor,
        /// The hash of the action's genesis anchor.
        pub anchor_hash: AnchorHash,
        /// The action.
        pub action: GenesisActionCore,
        /// The action's hash.
        pub action_hash: ActionHash,
    }
}

closed_value_of_kind! {
    /// Any record after the first. It is verified against the membership from GENESIS.
    pub struct PostRecordCore (RecordCoreKind = "record_core") {
        /// The hash of the membership from GENESIS.
        pub membership_hash: MembershipHash,
        /// The anchor the record was certified under.
        pub anchor_hash: AnchorHash,
        /// The action.
        pub action: PostActionCore,
        /// The action's hash.
        pub action_hash: ActionHash,
    }
}

/// A GENESIS or POST record core. Both have the `kind` "record_core", so they are distinguished by their
/// action's `kind`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(untagged)]
pub enum RecordCore {
    /// The first record.
    Genesis(Box<GenesisRecordCore>),
    /// Any later record.
    Post(Box<PostRecordCore>),
}

impl<'de> Deserialize<'de> for RecordCore {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        use serde::de::Error;
        let value = serde_json::Value::deserialize(deserializer)?;
        let core = match value["action"]["kind"].as_str() {
            Some(GenesisActionCore::KIND) => serde_json::from_value(value).map(Self::Genesis),
            Some(PostActionCore::KIND) => serde_json::from_value(value).map(Self::Post),
            _ => Err(Error::custom(
                "the action of a record core is neither GENESIS nor POST",
            )),
        };
        core.map_err(Error::custom)
    }
}

impl ClosedSchemaValue for RecordCore {
    const NAME: &'static str = "RecordCore";

    fn encode(&self) -> Vec<u8> {
        super::template_encoders::encode_record(self)
    }
}

impl HasWireVersions for RecordCore {
    fn for_each_version(&self, visit: &mut dyn FnMut(WireVersion)) {
        match self {
            Self::Genesis(core) => core.for_each_version(visit),
            Self::Post(core) => core.for_each_version(visit),
        }
    }
}

impl RecordCore {
    /// Builds the record core for an action under an anchor. The record inherits the action's wire version,
    /// which is the author's.
    pub fn from_action(action: ActionCore, anchor_hash: AnchorHash) -> Self {
        let action_hash = action.hash();
        Self::from_hashed_action(action, action_hash, anchor_hash)
    }

    /// Like [`from_action`](Self::from_action), for a caller that has computed the action's hash.
    pub(crate) fn from_hashed_action(
        action: ActionCore,
        action_hash: ActionHash,
        anchor_hash: AnchorHash,
    ) -> Self {
        match action {
            ActionCore::Genesis(action) => Self::Genesis(Box::new(GenesisRecordCore {
                sharness_version: action.sharness_version,
                kind: RecordCoreKind,
                membership: action.membership.clone(),
                anchor_hash,
                action: *action,
                action_hash,
            })),
            ActionCore::Post(action) => Self::Post(Box::new(PostRecordCore {
                sharness_version: action.sharness_version,
                kind: RecordCoreKind,
                membership_hash: action.membership_hash,
                anchor_hash,
                action: *action,
                action_hash,
            })),
        }
    }

    /// Returns the record's wire version, which is copied from the author's post intent.
    pub fn sharness_version(&self) -> WireVersion {
        match self {
            Self::Genesis(core) => core.sharness_version,
            Self::Post(core) => core.sharness_version,
        }
    }

    /// Returns the conversation id from the record's action.
    pub fn conversation_id(&self) -> &super::ConversationId {
        match self {
            Self::Genesis(core) => &core.action.conversation_id,
            Self::Post(core) => &core.action.conversation_id,
        }
    }

    /// Returns the anchor hash that the record declares.
    pub fn anchor_hash(&self) -> &AnchorHash {
        match self {
            Self::Genesis(core) => &core.anchor_hash,
            Self::Post(core) => &core.anchor_hash,
        }
    }

    /// Returns the action hash that the record declares.
    pub fn action_hash(&self) -> &ActionHash {
        match self {
            Self::Genesis(core) => &core.action_hash,
            Self::Post(core) => &core.action_hash,
        }
    }

    /// Returns the hash of the preceding record, or `None` for a GENESIS.
    pub fn previous_record_hash(&self) -> Option<&RecordHash> {
        match self {
            Self::Genesis(_) => None,
            Self::Post(core) => Some(&core.action.previous_record_hash),
        }
    }

    /// Returns the author's post intent.
    pub fn post_intent(&self) -> &PostIntent {
        match self {
            Self::Genesis(core) => &core.action.post_intent,
            Self::Post(core) => &core.action.post_intent,
        }
    }

    /// Clones the action into an `ActionCore`.
    pub fn to_action(&self) -> ActionCore {
        match self {
            Self::Genesis(core) => core.action.clone().into(),
            Self::Post(core) => core.action.clone().into(),
        }
    }
}
