//! Visits the wire versions of a value and all nested values, so that the decoder can check them.

use conclave_crypto::agent_card::EncodedAgentCard;
use conclave_crypto::identifiers::{AgentId, RouterInstanceId};
use conclave_crypto::signed_message::EncodedSignedMessage;
use conclave_crypto::wire_version::WireVersion;

use super::{
    ActionHash, AnchorHash, CatchUpItemHash, CatchUpItemKind, Content, ConversationId, EvidenceMessages,
    MembershipHash, Null, PostId, PostIntentHash, RecordHash,
};

/// A value that may contain wire versions.
pub trait HasWireVersions {
    /// Calls `visit` with each wire version in the value, including those of nested agent cards and signed
    /// messages.
    fn for_each_version(&self, visit: &mut dyn FnMut(WireVersion));
}

macro_rules! without_version {
    ($($type:ty),+ $(,)?) => {$(
        impl HasWireVersions for $type {
            fn for_each_version(&self, _visit: &mut dyn FnMut(WireVersion)) {}
        }
    )+};
}

without_version! {
    bool, Null, AgentId, RouterInstanceId, ConversationId, MembershipHash, PostId, PostIntentHash, AnchorHash, ActionHash,
    RecordHash, CatchUpItemKind, CatchUpItemHash,
    // Content is the host's data: a `sharnessVersion` field inside it is not a wire version.
    Content,
}

impl<T: HasWireVersions> HasWireVersions for Vec<T> {
    fn for_each_version(&self, visit: &mut dyn FnMut(WireVersion)) {
        self.iter().for_each(|entry| entry.for_each_version(visit));
    }
}

impl<T: HasWireVersions> HasWireVersions for Option<T> {
    fn for_each_version(&self, visit: &mut dyn FnMut(WireVersion)) {
        self.iter().for_each(|entry| entry.for_each_version(visit));
    }
}

impl HasWireVersions for EvidenceMessages {
    fn for_each_version(&self, visit: &mut dyn FnMut(WireVersion)) {
        self.iter().for_each(|message| message.for_each_version(visit));
    }
}

impl HasWireVersions for EncodedAgentCard {
    fn for_each_version(&self, visit: &mut dyn FnMut(WireVersion)) {
        visit(self.unverified_claims().version);
    }
}

impl HasWireVersions for EncodedSignedMessage {
    fn for_each_version(&self, visit: &mut dyn FnMut(WireVersion)) {
        visit(self.version());
    }
}
