//! Admits an envelope according to the rules for its kind (contract section 3.1, API-230). Start at
//! `AdmittedEnvelope::from_decoded`.
//!
//! An envelope is parsed only to derive its topic and metadata. This module must not check membership, or
//! whether a destination exists. Key packages, identity updates and signed envelopes need further validation
//! unless they are duplicates (API-222). Detecting a duplicate requires a storage lookup, so
//! [`AdmittedEnvelope::pending_validation`] keeps their payload for later.
//!
//! The backend stores its own re-encoding of the decoded envelope (API-211). Bytes fields and enum numbers
//! are kept as received. Unknown protobuf fields are dropped, so two inputs that decode to the same value
//! have the same hash.

use bytes::Bytes;
pub use conclave_proto::conclave::internal::v1::Retention;
use conclave_proto::xmtp::{
    backend::v1::{
        CommitLogEntry, GroupMessage, SealedCommitLogEntry, WelcomeMessage, client_envelope::Payload,
        publish_error::Reason, welcome_message::Version,
    },
    identity::associations::{self, IdentityUpdate, identity_action::Kind},
    mls::message_contents::PlaintextCommitLogEntry,
};
use prost::Message as _;
use sha2::{Digest as _, Sha256};

use crate::{
    key_package::{MalformedKeyPackage, ParsedKeyPackage},
    mls::{ContentType, MalformedMls, MessageFraming},
    signature::{FieldLengthError, PublishSignature},
    topic::{Topic, TopicError, TopicKind},
    wire_format_edition::{DecodedEnvelope, WireFormatEditions},
};

/// The SHA-256 of an envelope's stored bytes (API-211).
pub type MessageHash = [u8; 32];

/// An envelope that has passed admission (the parsing required for its kind), with its topic, stored bytes,
/// hash and metadata.
#[derive(Clone, Debug, PartialEq)]
pub struct AdmittedEnvelope {
    topic: Topic,
    stored: Bytes,
    message_hash: MessageHash,
    is_commit_or_proposal: bool,
    retention: Retention,
    pending_validation: Option<PendingValidation>,
}

/// A payload that still needs validation, unless its envelope is a duplicate.
#[derive(Clone, Debug, PartialEq)]
pub enum PendingValidation {
    /// A serialised key package that parses. [`ParsedKeyPackage::validate`] checks its lifetime, credential
    /// and signatures.
    KeyPackage(Bytes),
    /// An identity update, to be validated against its inbox's history. Only its topic has been checked.
    IdentityUpdate(IdentityUpdate),
    /// The publish signature of an envelope on a signed topic, which has yet to be verified.
    Signature(Box<PublishSignature>),
}

/// The reason that an envelope fails the parsing required by the contract's admission table. Reported as
/// INVALID_ARGUMENT.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AdmissionError {
    /// The payload is missing, or is of a kind that this schema does not define.
    #[error("the envelope has no payload")]
    NoPayload,
    /// A Welcome message has no `version` set.
    #[error("the Welcome has no version")]
    NoWelcomeVersion,
    /// The payload's identifier is not valid for a topic (TOPIC-002).
    #[error(transparent)]
    Topic(#[from] TopicError),
    /// The group message's data is not a valid MLS PublicMessage or PrivateMessage.
    #[error(transparent)]
    GroupMessage(#[from] MalformedMls),
    /// The serialised entry is not a PlaintextCommitLogEntry.
    #[error("failed to decode the serialised commit-log entry")]
    CommitLogEntry,
    /// A plaintext commit-log entry targets a signed topic. Such entries have no publish signature, so
    /// accepting them would let anyone write to the topic.
    #[error("the group id of a plaintext commit-log entry must be 16 bytes, not 32")]
    PlainEntryOnSignedTopic,
    /// A field of a signed envelope has the wrong length.
    #[error(transparent)]
    Length(#[from] FieldLengthError),
    /// The key package does not parse, or its key is not valid for a topic.
    #[error(transparent)]
    KeyPackage(#[from] MalformedKeyPackage),
}

impl AdmissionError {
    /// Returns the reason code that the contract's admission table assigns to this error.
    #[must_use]
    pub const fn reason(self) -> Reason {
        Reason::MalformedPayload
    }
}

/// The metadata derived from a payload.
struct DerivedMetadata {
    topic: Topic,
    is_commit_or_proposal: bool,
    retention: Retention,
    pending_validation: Option<PendingValidation>,
}

impl AdmittedEnvelope {
    /// Parses an envelope according to its kind, and derives its topic, stored bytes and hash. The
    /// [`pending_validation`](AdmittedEnvelope::pending_validation) payload, if any, must be validated later.
    ///
    /// # Errors
    ///
    /// Returns [`AdmissionError`] if the envelope does not parse as the contract's admission table requires.
    pub fn from_decoded(decoded: &DecodedEnvelope) -> Result<AdmittedEnvelope, AdmissionError> {
        let envelope = decoded.envelope();
        let derived = match envelope.payload.as_ref().ok_or(AdmissionError::NoPayload)? {
            Payload::GroupMessage(message) => group_message_metadata(message, decoded.editions())?,
            Payload::WelcomeMessage(welcome) => welcome_metadata(welcome)?,
            Payload::CommitLogEntry(entry) => commit_log_entry_metadata(entry)?,
            Payload::SealedCommitLogEntry(entry) => sealed_entry_metadata(entry)?,
            Payload::IdentityUpdate(update) => identity_update_metadata(update)?,
            Payload::KeyPackage(package) => key_package_metadata(&package.key_package_tls_serialized)?,
        };
        assert_eq!(
            derived.topic.signing_key().is_some(),
            matches!(derived.pending_validation, Some(PendingValidation::Signature(_))),
            "every envelope on a signed topic, and no other, must have its signature verified"
        );
        let stored = Bytes::from(envelope.encode_to_vec());
        Ok(AdmittedEnvelope {
            topic: derived.topic,
            message_hash: Sha256::digest(&stored).into(),
            stored,
            is_commit_or_proposal: derived.is_commit_or_proposal,
            retention: derived.retention,
            pending_validation: derived.pending_validation,
        })
    }

    /// Returns the topic that the envelope is stored on.
    #[must_use]
    pub const fn topic(&self) -> &Topic {
        &self.topic
    }

    /// Returns the bytes to store, which are the backend's re-encoding of the decoded envelope.
    #[must_use]
    pub const fn stored_bytes(&self) -> &Bytes {
        &self.stored
    }

    /// Returns the SHA-256 of the stored bytes. Together with the topic, this hash forms the idempotency key.
    #[must_use]
    pub const fn message_hash(&self) -> &MessageHash {
        &self.message_hash
    }

    /// Returns whether the envelope is a group message that carries an MLS commit or proposal.
    #[must_use]
    pub const fn is_commit_or_proposal(&self) -> bool {
        self.is_commit_or_proposal
    }

    /// Returns the envelope's retention class, which determines how long it is kept.
    #[must_use]
    pub const fn retention(&self) -> Retention {
        self.retention
    }

    /// Returns the payload that still needs validation, if any. The caller can skip that validation if the
    /// envelope is a duplicate.
    #[must_use]
    pub const fn pending_validation(&self) -> Option<&PendingValidation> {
        self.pending_validation.as_ref()
    }

    /// Returns the length of the stored bytes.
    #[must_use]
    pub fn reencoded_bytes(&self) -> usize {
        self.stored.len()
    }
}

fn group_message_metadata(
    message: &GroupMessage,
    editions: WireFormatEditions,
) -> Result<DerivedMetadata, AdmissionError> {
    let framing = MessageFraming::parse(&message.data)?;
    let is_commit_or_proposal = match framing.content_type {
        ContentType::Application => false,
        ContentType::Proposal | ContentType::Commit => true,
    };
    let topic =
        Topic::from_identifier(TopicKind::GroupMessage, framing.group_id)?.check_supported(editions)?;
    let signature = topic
        .signing_key()
        .map(|_| PublishSignature::from_message(topic, message));
    Ok(DerivedMetadata {
        topic,
        is_commit_or_proposal,
        retention: if is_commit_or_proposal {
            Retention::Exempt
        } else if framing.lacks_sender {
            Retention::Conversation
        } else {
            Retention::GroupMessage
        },
        pending_validation: signature
            .transpose()?
            .map(Box::new)
            .map(PendingValidation::Signature),
    })
}

fn welcome_metadata(welcome: &WelcomeMessage) -> Result<DerivedMetadata, AdmissionError> {
    let installation_key = match welcome.version.as_ref().ok_or(AdmissionError::NoWelcomeVersion)? {
        Version::V1(welcome) => &welcome.installation_key,
        Version::WelcomePointer(pointer) => &pointer.installation_key,
    };
    Ok(DerivedMetadata {
        topic: Topic::from_identifier(TopicKind::Welcome, installation_key)?,
        is_commit_or_proposal: false,
        retention: Retention::Welcome,
        pending_validation: None,
    })
}

fn commit_log_entry_metadata(entry: &CommitLogEntry) -> Result<DerivedMetadata, AdmissionError> {
    let plaintext = PlaintextCommitLogEntry::decode(entry.serialized_commit_log_entry.clone())
        .map_err(|_| AdmissionError::CommitLogEntry)?;
    let topic = Topic::from_identifier(TopicKind::CommitLog, &plaintext.group_id)?;
    if topic.signing_key().is_some() {
        return Err(AdmissionError::PlainEntryOnSignedTopic);
    }
    Ok(DerivedMetadata {
        topic,
        is_commit_or_proposal: false,
        retention: Retention::Exempt,
        pending_validation: None,
    })
}

fn sealed_entry_metadata(entry: &SealedCommitLogEntry) -> Result<DerivedMetadata, AdmissionError> {
    let topic = Topic::from_identifier(TopicKind::CommitLog, &entry.commit_log_id)?;
    let signature = PublishSignature::from_entry(topic, entry)?;
    Ok(DerivedMetadata {
        topic,
        is_commit_or_proposal: false,
        retention: Retention::Exempt,
        pending_validation: Some(PendingValidation::Signature(Box::new(signature))),
    })
}

fn key_package_metadata(serialized: &Bytes) -> Result<DerivedMetadata, AdmissionError> {
    Ok(DerivedMetadata {
        topic: *ParsedKeyPackage::parse(serialized)?.topic(),
        is_commit_or_proposal: false,
        retention: Retention::KeyPackage,
        pending_validation: Some(PendingValidation::KeyPackage(serialized.clone())),
    })
}

fn identity_update_metadata(update: &IdentityUpdate) -> Result<DerivedMetadata, AdmissionError> {
    Ok(DerivedMetadata {
        topic: Topic::from_inbox_id(&update.inbox_id)?,
        is_commit_or_proposal: false,
        retention: Retention::Exempt,
        pending_validation: Some(PendingValidation::IdentityUpdate(update.clone())),
    })
}

/// Counts the ERC-6492 signatures in all signature fields of an identity update, including repeated ones.
#[must_use]
pub fn count_wallet_signatures(update: &IdentityUpdate) -> usize {
    let of_action = |kind: &Kind| match kind {
        Kind::CreateInbox(create) => [is_wallet_signature(&create.initial_identifier_signature), false],
        Kind::Add(add) => [
            is_wallet_signature(&add.existing_member_signature),
            is_wallet_signature(&add.new_member_signature),
        ],
        Kind::Revoke(revoke) => [is_wallet_signature(&revoke.recovery_identifier_signature), false],
        Kind::ChangeRecoveryAddress(change) => [
            is_wallet_signature(&change.existing_recovery_identifier_signature),
            false,
        ],
        Kind::ClaimHandle(claim) => [is_wallet_signature(&claim.signature), false],
    };
    let kinds = update.actions.iter().filter_map(|action| action.kind.as_ref());
    kinds
        .flat_map(of_action)
        .filter(|is_wallet_signature| *is_wallet_signature)
        .count()
}

fn is_wallet_signature(signature: &Option<associations::Signature>) -> bool {
    let kind = signature
        .as_ref()
        .and_then(|signature| signature.signature.as_ref());
    matches!(kind, Some(associations::signature::Signature::Erc6492(_)))
}

#[cfg(test)]
#[path = "admission_tests.rs"]
mod tests;
