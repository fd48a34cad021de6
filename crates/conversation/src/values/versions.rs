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
pub trait Versions {
    /// Calls `visit` with each wire version in the value, including those of nested agent cards and signed
    /// messages.
    fn each_version(&self, visit: &mut dyn FnMut(WireVersion));
}

macro_rules! without_version {
    ($($type:ty),+ $(,)?) => {$(
        impl Versions for $type {
            fn each_version(&self, _visit: &mut dyn FnMut(WireVersion)) {}
        }
    )+};
}

without_version! {
    bool, Null, AgentId, RouterInstanceId, ConversationId, MembershipHash, PostId, PostIntentHash, AnchorHash, ActionHash,
    RecordHash, CatchUpItemKind, CatchUpItemHash,
    // Content is the host's data: a `sharnessVersion` field inside it is not a wire version.
    Content,
}

impl<T: Versions> Versions for Vec<T> {
    fn each_version(&self, visit: &mut dyn FnMut(WireVersion)) {
        self.iter().for_each(|entry| entry.each_version(visit));
    }
}

impl<T: Versions> Versions for Option<T> {
    fn each_version(&self, visit: &mut dyn FnMut(WireVersion)) {
        self.iter().for_each(|entry| entry.each_version(visit));
    }
}

impl Versions for EvidenceMessages {
    fn each_version(&self, visit: &mut dyn FnMut(WireVersion)) {
        self.iter().for_each(|message| message.each_version(visit));
    }
}

impl Versions for EncodedAgentCard {
    fn each_version(&self, visit: &mut dyn FnMut(WireVersion)) {
        visit(self.unverified_claims().version);
    }
}

impl Versions for EncodedSignedMessage {
    fn each_version(&self, visit: &mut dyn FnMut(WireVersion)) {
        visit(self.version());
    }
}
