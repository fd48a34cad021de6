//! Action cores, the values that members sign: a post intent at one position of a history.

use conclave_crypto::wire_version::WireVersion;

use super::closed_schema_value::{closed_value, deserialize_null, kind_union};
use super::{
    AnchorHash, ConversationId, GenesisAnchorBody, MembershipDescriptor, MembershipHash, Null, PostIntent,
    PostIntentHash, RecordHash,
};

closed_value! {
    /// The first post of a conversation, with its membership and first anchor.
    pub struct GenesisActionCore (GenesisActionKind = "GENESIS") {
        /// The conversation.
        pub conversation_id: ConversationId,
        /// All members.
        pub membership: MembershipDescriptor,
        /// The first anchor.
        pub anchor: GenesisAnchorBody,
        /// Always `null`, because no record precedes a GENESIS.
        #[serde(deserialize_with = "deserialize_null")]
        pub previous_record_hash: Null,
        /// The post.
        pub post_intent: PostIntent,
        /// The post's hash.
        pub post_intent_hash: PostIntentHash,
    }
    encode_with_signature = super::content_splicing::encode;
}

closed_value! {
    /// A post that extends one certified record under the current anchor.
    pub struct PostActionCore (PostActionKind = "POST") {
        /// The conversation.
        pub conversation_id: ConversationId,
        /// The hash of the membership from GENESIS.
        pub membership_hash: MembershipHash,
        /// The hash of the current anchor.
        pub anchor_hash: AnchorHash,
        /// The hash of the certified head that the action extends.
        pub previous_record_hash: RecordHash,
        /// The post.
        pub post_intent: PostIntent,
        /// The post's hash.
        pub post_intent_hash: PostIntentHash,
    }
    encode_with_signature = super::template_encoders::encode_post_action;
}

kind_union! {
    /// A GENESIS or POST action.
    pub enum ActionCore {
        /// The first post.
        Genesis(GenesisActionCore),
        /// Any later post.
        Post(PostActionCore),
    }
    encode_with_signature = super::template_encoders::encode_action;
}

impl ActionCore {
    /// Returns the action's wire version, which is copied from the author's post intent.
    pub fn sharness_version(&self) -> WireVersion {
        match self {
            Self::Genesis(core) => core.sharness_version,
            Self::Post(core) => core.sharness_version,
        }
    }

    /// Returns the id of the action's conversation.
    pub fn conversation_id(&self) -> &ConversationId {
        match self {
            Self::Genesis(core) => &core.conversation_id,
            Self::Post(core) => &core.conversation_id,
        }
    }

    /// Returns the author's post intent.
    pub fn post_intent(&self) -> &PostIntent {
        match self {
            Self::Genesis(core) => &core.post_intent,
            Self::Post(core) => &core.post_intent,
        }
    }

    /// Returns the post intent hash that the action declares.
    pub fn post_intent_hash(&self) -> &PostIntentHash {
        match self {
            Self::Genesis(core) => &core.post_intent_hash,
            Self::Post(core) => &core.post_intent_hash,
        }
    }

    /// Returns the hash of the record that the action extends, or `None` for a GENESIS.
    pub fn previous_record_hash(&self) -> Option<&RecordHash> {
        match self {
            Self::Genesis(_) => None,
            Self::Post(core) => Some(&core.previous_record_hash),
        }
    }
}
