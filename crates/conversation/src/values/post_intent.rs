//! The post intent: a post's immutable id, author and content, independent of its position in the history.

use conclave_crypto::identifiers::AgentId;

use super::closed_schema_value::closed_value;
use super::{Content, ConversationId, MembershipHash, PostId};

closed_value! {
    /// An author's post before it has a place in a history ("Post intents, anchors, and action cores").
    pub struct PostIntent (PostIntentKind = "post_intent") {
        /// The conversation the post belongs to.
        pub conversation_id: ConversationId,
        /// The membership the author addressed.
        pub membership_hash: MembershipHash,
        /// The author.
        pub author_agent_id: AgentId,
        /// The post's id, unique per author.
        pub post_id: PostId,
        /// The post's content.
        pub content: Content,
    }
    encode_with_signature = super::template_encoders::encode_intent;
}
