//! Computes the protocol's six hashes and the evidence MessageId ("Canonical encoding and preimages").

use conclave_crypto::identifiers::MessageId;
use sha2::{Digest, Sha256};

use super::closed_schema_value::ClosedSchemaValue;
use super::{
    ActionCore, ActionHash, AnchorBody, AnchorHash, ConversationId, ConversationIdentityInput,
    EvidenceStatement, GenesisActionCore, GenesisAnchorBody, MembershipDescriptor, MembershipHash,
    PostActionCore, PostIntent, PostIntentHash, ReanchorBody, RecordCore, RecordHash,
};

/// Domain separator: every hash input starts with this text, the artifact's name and a zero byte.
pub(crate) const HASH_DOMAIN: &str = "org.social-harness/client/v2/";

/// Computes the specification's `H(artifact, S, v)`: a domain-separated SHA-256 hash of the value's canonical
/// bytes.
fn hash<V: ClosedSchemaValue>(artifact: &str, value: &V) -> [u8; 32] {
    domain_hasher(artifact)
        .chain_update(value.encode())
        .finalize()
        .into()
}

fn domain_hasher(artifact: &str) -> Sha256 {
    Sha256::new()
        .chain_update(HASH_DOMAIN)
        .chain_update(artifact)
        .chain_update([0])
}

impl ConversationIdentityInput {
    /// Computes the conversation id from the members' ids.
    pub fn hash(&self) -> ConversationId {
        ConversationId::from_bytes(hash("conversation", self))
    }
}

impl MembershipDescriptor {
    /// Computes the membership's hash.
    pub fn hash(&self) -> MembershipHash {
        MembershipHash::from_bytes(hash("membership", self))
    }
}

impl PostIntent {
    /// Computes the post intent's hash, which does not cover a predecessor, an anchor or any evidence.
    pub fn hash(&self) -> PostIntentHash {
        PostIntentHash::from_bytes(hash("post-intent", self))
    }
}

impl GenesisAnchorBody {
    /// Computes the anchor's hash.
    pub fn hash(&self) -> AnchorHash {
        AnchorHash::from_bytes(hash("anchor", self))
    }
}

impl ReanchorBody {
    /// Computes the anchor's hash.
    pub fn hash(&self) -> AnchorHash {
        AnchorHash::from_bytes(hash("anchor", self))
    }
}

impl AnchorBody {
    /// Computes the anchor's hash.
    pub fn hash(&self) -> AnchorHash {
        AnchorHash::from_bytes(hash("anchor", self))
    }
}

impl GenesisActionCore {
    /// Computes the action's hash, which does not cover signatures.
    pub fn hash(&self) -> ActionHash {
        ActionHash::from_bytes(hash("action", self))
    }
}

impl PostActionCore {
    /// Computes the action's hash, which does not cover signatures.
    pub fn hash(&self) -> ActionHash {
        ActionHash::from_bytes(hash("action", self))
    }
}

impl ActionCore {
    /// Computes the action's hash, which does not cover signatures.
    pub fn hash(&self) -> ActionHash {
        ActionHash::from_bytes(hash("action", self))
    }
}

impl RecordCore {
    /// Computes the record's hash, which covers the action's hash but no signatures or votes.
    pub fn hash(&self) -> RecordHash {
        RecordHash::from_bytes(hash("record", self))
    }
}

impl EvidenceStatement {
    /// Derives the MessageId that this statement must be signed under.
    pub fn evidence_message_id(&self) -> MessageId {
        self.message_id_from_encoded(&self.encode())
    }

    /// Like `evidence_message_id`, for a caller that already has the statement's canonical bytes.
    pub(crate) fn message_id_from_encoded(&self, encoded: &[u8]) -> MessageId {
        let digest: [u8; 32] = domain_hasher("evidence-message-id")
            .chain_update(self.signer_agent_id().as_bytes())
            .chain_update(encoded)
            .finalize()
            .into();
        let mut id = [0; 16];
        id.copy_from_slice(&digest[..16]);
        MessageId::from_bytes(id)
    }
}
