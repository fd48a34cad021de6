//! The conversation specification's closed values (objects with a fixed set of fields), with their canonical
//! encoding and hashes. Start at `closed_schema_value`; each of the other files defines one concept.
//!
//! Decoding only shows that a value is well formed: it has exactly the specified fields, canonical
//! identifiers and content within the limits. [`crate::verification`] and [`crate::certificates`] check
//! signatures, membership and position, and return separate verified types.

mod action;
mod catch_up;
mod certificate;
mod certified_record;
mod closed_schema_value;
mod completed_reanchor;
mod content;
pub(crate) mod content_splicing;
mod evidence_messages;
mod hashing;
mod identifiers;
mod membership_descriptor;
mod packet;
mod post_intent;
mod record;
mod router_anchor;
mod signed_statement;
mod size_limits;
mod template_encoders;
mod versions;

pub use action::{ActionCore, GenesisActionCore, GenesisActionKind, PostActionCore, PostActionKind};
pub use catch_up::{
    CatchUpIncomplete, CatchUpIncompleteKind, CatchUpItem, CatchUpPage, CatchUpPageKind, CatchUpRequest,
    CatchUpRequestKind,
};
pub use certificate::{
    ActionCertificate, ActionCertificateKind, DurabilityCertificate, DurabilityCertificateKind,
    ReanchorCertificate, ReanchorCertificateKind,
};
pub use certified_record::{
    ActionCertifiedRecord, ActionCertifiedRecordKind, CertifiedRecord, CertifiedRecordKind,
};
pub use closed_schema_value::{ClosedSchemaValue, HasKind, Null, ValueError};
pub use completed_reanchor::{CompletedReanchor, CompletedReanchorKind, RouterAnchor};
pub use content::{Content, ContentError, ContentPart};
pub use evidence_messages::EvidenceMessages;
pub use identifiers::{
    ActionHash, AnchorHash, ConversationId, DeliveryToken, MembershipHash, PostId, PostIntentHash, RecordHash,
};
pub use membership_descriptor::{
    ConversationIdentityInput, ConversationIdentityKind, MembershipDescriptor, MembershipDescriptorKind,
};
pub use packet::{ActionProposal, ActionProposalKind, DirectPacket, Plaintext, PlaintextError};
pub use post_intent::{PostIntent, PostIntentKind};
pub use record::{GenesisRecordCore, PostRecordCore, RecordCore, RecordCoreKind};
pub use router_anchor::{
    AnchorBody, GenesisAnchorBody, GenesisAnchorBodyKind, ReanchorBody, ReanchorBodyKind,
};
pub use signed_statement::{
    ActionSignatureKind, ActionSignatureStatement, CatchUpAttestationKind, CatchUpAttestationStatement,
    CatchUpItemHash, CatchUpItemKind, DurabilityVoteKind, DurabilityVoteStatement, EvidenceStatement,
    ReanchorVoteKind, ReanchorVoteStatement,
};
pub use size_limits::*;
pub use versions::HasWireVersions;

pub(crate) use closed_schema_value::{kind_literal, kind_union};
