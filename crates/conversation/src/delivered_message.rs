//! Converts a certified record into the message that the host receives ("Pending runtime delivery").

use conclave_crypto::wire_version::WireVersion;
use serde::{Deserialize, Serialize};

use crate::address::{agent_address, canonical_address};
use crate::membership::Membership;
use crate::values::content_splicing::{self, HasContent};
use crate::values::{
    ClosedSchemaValue, Content, GROUP_MEMBERS_MIN, HasWireVersions, PostId, PostIntent, kind_literal,
    kind_union,
};
use crate::verification::VerifiedCertifiedRecord;

kind_literal!(DirectMessageKind = "direct");
kind_literal!(GroupMessageKind = "group");

/// A post in a two-member conversation.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct DirectMessage {
    /// The literal `"direct"`, which identifies this schema.
    pub kind: DirectMessageKind,
    /// The post's id, unique per author.
    pub post_id: PostId,
    /// The other member's `agent:` address. For a received post, that is the author.
    pub address: String,
    /// The author's `agent:` address.
    pub sender: String,
    /// The post's content.
    pub content: Content,
}

/// A post in a group.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct GroupMessage {
    /// The literal `"group"`, which identifies this schema.
    pub kind: GroupMessageKind,
    /// The post's id, unique per author.
    pub post_id: PostId,
    /// The group's canonical address, which lists all members.
    pub address: String,
    /// The author's `agent:` address.
    pub sender: String,
    /// The post's content.
    pub content: Content,
    /// All members as `agent:` addresses, in the order of the group's address.
    pub members: Vec<String>,
}

macro_rules! unversioned {
    ($($name:ident = $kind:literal),+) => {$(
        impl crate::values::HasKind for $name {
            const KIND: &'static str = $kind;
        }

        impl ClosedSchemaValue for $name {
            const NAME: &'static str = stringify!($name);
        }

        impl HasWireVersions for $name {
            fn for_each_version(&self, _visit: &mut dyn FnMut(WireVersion)) {}
        }
    )+};
}

unversioned!(DirectMessage = "direct", GroupMessage = "group");

kind_union! {
    /// A certified post as it is delivered to the host: the message projection of its record.
    pub enum Message {
        /// A post in a two-member conversation.
        Direct(DirectMessage),
        /// A post in a group.
        Group(GroupMessage),
    }
    encode_with_signature = content_splicing::encode;
}

impl HasContent for Message {
    fn content_mut(&mut self) -> Option<&mut Content> {
        Some(match self {
            Self::Direct(message) => &mut message.content,
            Self::Group(message) => &mut message.content,
        })
    }
}

impl Message {
    /// Builds the message to deliver to `recipient`. Returns `None` if `recipient` is not a member or is the
    /// author, since authors do not receive their own posts.
    pub fn for_recipient(
        record: &VerifiedCertifiedRecord,
        membership: &Membership,
        recipient: &conclave_crypto::identifiers::AgentId,
    ) -> Option<Self> {
        Self::from_post(record.record_core().post_intent(), membership, recipient)
    }

    /// Like [`for_recipient`](Self::for_recipient), for a post that the caller knows to be certified.
    pub(crate) fn from_post(
        intent: &PostIntent,
        membership: &Membership,
        recipient: &conclave_crypto::identifiers::AgentId,
    ) -> Option<Self> {
        if intent.author_agent_id == *recipient || intent.conversation_id != *membership.conversation_id() {
            return None;
        }
        let author = membership.card(&intent.author_agent_id)?;
        let address = canonical_address(membership, recipient)?;
        let sender = agent_address(author.agent_name());
        let post_id = intent.post_id;
        let content = intent.content.clone();
        Some(if membership.len() < GROUP_MEMBERS_MIN {
            DirectMessage {
                kind: DirectMessageKind,
                post_id,
                address,
                sender,
                content,
            }
            .into()
        } else {
            let members = membership.names().into_iter().map(agent_address).collect();
            GroupMessage {
                kind: GroupMessageKind,
                post_id,
                address,
                sender,
                content,
                members,
            }
            .into()
        })
    }
}
