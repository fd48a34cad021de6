//! Builds well-formed envelopes for clients to publish: group messages, commits, welcomes, commit-log entries
//! and identity updates, in both editions of XMTP's wire format. The simulation does not validate identity
//! updates.

use bytes::Bytes;
use conclave_proto::xmtp::{
    backend::v1::{
        ClientEnvelope, CommitLogEntry, GroupMessage, WelcomeMessage, client_envelope::Payload,
        welcome_message,
    },
    identity::associations::IdentityUpdate,
    mls::message_contents::PlaintextCommitLogEntry,
};

use super::signer::{Signer, mls_vector};

/// The MLS content types.
const APPLICATION: u8 = 1;
const COMMIT: u8 = 3;

/// The kind and identifier of the topic that an envelope is published to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Destination {
    /// A group's messages.
    Group([u8; 16]),
    /// The welcome messages for an installation.
    Installation([u8; 32]),
    /// The commit log of a group.
    CommitLog([u8; 16]),
    /// A group's signed messages, as in the newest edition of XMTP's wire format. Contains the name of the
    /// group's [`Signer`].
    SignedGroup([u8; 16]),
    /// A sealed commit log. Contains the name of the log's [`Signer`].
    SealedLog([u8; 16]),
    /// The association log of an inbox.
    Inbox([u8; 32]),
}

impl Destination {
    /// Returns this destination's topic (TOPIC-001).
    pub(super) fn topic(self) -> Bytes {
        let topic = |kind: u8, identifier: &[u8]| [&[kind][..], identifier].concat().into();
        match self {
            Self::Group(group) => topic(0, &group),
            Self::Installation(installation) => topic(1, &installation),
            Self::Inbox(inbox) => topic(2, &inbox),
            Self::CommitLog(group) => topic(4, &group),
            Self::SignedGroup(name) => topic(0, &Signer::from_name(&name).id()),
            Self::SealedLog(name) => topic(4, &Signer::from_name(&name).id()),
        }
    }

    /// Builds an envelope for this destination. Each value of `number` produces different bytes.
    pub(super) fn envelope(self, number: u64, is_commit: bool) -> ClientEnvelope {
        let payload = match self {
            Self::Group(group) => Payload::GroupMessage(message(&group, is_commit, number)),
            Self::SignedGroup(name) => {
                let signer = Signer::from_name(&name);
                Payload::GroupMessage(signer.sign_message(message(&signer.id(), is_commit, number)))
            }
            Self::SealedLog(name) => {
                Payload::SealedCommitLogEntry(Signer::from_name(&name).sealed_entry(number))
            }
            Self::Installation(installation) => {
                let v1 = welcome_message::V1 {
                    installation_key: Bytes::copy_from_slice(&installation),
                    data: Bytes::copy_from_slice(&number.to_be_bytes()),
                    ..Default::default()
                };
                Payload::WelcomeMessage(WelcomeMessage {
                    version: Some(welcome_message::Version::V1(v1)),
                })
            }
            Self::Inbox(inbox) => Payload::IdentityUpdate(IdentityUpdate {
                inbox_id: inbox.iter().map(|byte| format!("{byte:02x}")).collect(),
                client_timestamp_ns: number,
                ..Default::default()
            }),
            Self::CommitLog(group) => {
                let plaintext = PlaintextCommitLogEntry {
                    group_id: Bytes::copy_from_slice(&group),
                    commit_sequence_id: number,
                    ..Default::default()
                };
                Payload::CommitLogEntry(CommitLogEntry {
                    serialized_commit_log_entry: prost::Message::encode_to_vec(&plaintext).into(),
                    signature: None,
                })
            }
        };
        ClientEnvelope {
            payload: Some(payload),
        }
    }
}

/// Returns the epoch of a group message other than a commit, or 0 for any other envelope.
pub(super) fn envelope_epoch(envelope: &ClientEnvelope) -> u64 {
    let Some(Payload::GroupMessage(message)) = &envelope.payload else {
        return 0;
    };
    match message.data.split_last_chunk() {
        Some(([.., APPLICATION, 0, 0, 8], number)) => choose_epoch(u64::from_be_bytes(*number)),
        _ => 0,
    }
}

/// Chooses a message's epoch. As in a real conversation, epochs increase and repeat, some messages arrive
/// after one with a higher epoch, and some have no epoch. Does not use the random generator, so that it does
/// not affect the rest of a seed's run.
const fn choose_epoch(number: u64) -> u64 {
    match number % 4 {
        0 => 0,
        1 => number / 16,
        _ => number / 16 + 1,
    }
}

/// Builds an unsigned group message: an MLS PrivateMessage whose ciphertext is `number`.
fn message(group: &[u8], is_commit: bool, number: u64) -> GroupMessage {
    let content_type = if is_commit { COMMIT } else { APPLICATION };
    let data = [
        &[0, 1, 0, 2][..],
        &mls_vector(group),
        &choose_epoch(number).to_be_bytes(),
        &[content_type, 0, 0, 8],
        &number.to_be_bytes(),
    ];
    GroupMessage {
        data: data.concat().into(),
        should_push: true,
        ..GroupMessage::default()
    }
}
