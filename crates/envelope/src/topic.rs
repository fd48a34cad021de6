//! Parses and builds topics. A topic is a kind byte followed by an identifier (TOPIC-001).
//!
//! A group's message topic and commit-log topic are identified either by a 16-byte group id, or by a 32-byte
//! key that must sign every envelope on the topic.

use std::fmt;

use bytes::Bytes;
use conclave_proto::xmtp::backend::v1 as wire;

use crate::wire_format_edition::WireFormatEditions;

/// The length in bytes of a group id as the Backend API contract defines it, without publish signatures.
pub const GROUP_ID_BYTES: usize = 16;
/// The length in bytes of an installation key, an inbox id or a signed topic's identifier.
pub const KEY_BYTES: usize = 32;

/// The maximum length of a topic in bytes: a kind byte plus a key.
const MAX_TOPIC_BYTES: usize = 1 + KEY_BYTES;

/// The kind of a topic. The discriminant is the kind byte, whose meaning must never change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[repr(u8)]
pub enum TopicKind {
    /// A group's messages, identified by the group id.
    GroupMessage = 0x00,
    /// The Welcome messages for an installation, identified by the installation key.
    Welcome = 0x01,
    /// An inbox's association log, identified by the inbox id.
    IdentityUpdate = 0x02,
    /// An installation's key packages, identified by the installation key.
    KeyPackage = 0x03,
    /// A group's commit log, identified by the group id.
    CommitLog = 0x04,
}

impl TopicKind {
    /// All topic kinds, ordered by kind byte.
    pub const ALL: [TopicKind; 5] = [
        TopicKind::GroupMessage,
        TopicKind::Welcome,
        TopicKind::IdentityUpdate,
        TopicKind::KeyPackage,
        TopicKind::CommitLog,
    ];

    /// Returns the kind for a kind byte, or `None` if it is unknown.
    #[must_use]
    pub fn from_byte(byte: u8) -> Option<TopicKind> {
        TopicKind::ALL.get(usize::from(byte)).copied()
    }

    /// Returns the identifier length in bytes that the Backend API contract defines for this kind. Signed
    /// topics have a 32-byte key instead.
    #[must_use]
    pub const fn identifier_bytes(self) -> usize {
        match self {
            TopicKind::GroupMessage | TopicKind::CommitLog => GROUP_ID_BYTES,
            TopicKind::Welcome | TopicKind::IdentityUpdate | TopicKind::KeyPackage => KEY_BYTES,
        }
    }

    /// Returns whether topics of this kind also have a signed form, whose identifier is a signing key.
    const fn may_be_signed(self) -> bool {
        matches!(self, TopicKind::GroupMessage | TopicKind::CommitLog)
    }

    /// Returns the valid identifier lengths for this kind, for use in error messages.
    const fn identifier_lengths(self) -> &'static str {
        if self.may_be_signed() { "16 or 32" } else { "32" }
    }

    /// Returns the name of this kind's identifier, such as "group id", for use in error messages.
    #[must_use]
    pub const fn identifier_name(self) -> &'static str {
        match self {
            TopicKind::GroupMessage | TopicKind::CommitLog => "group id",
            TopicKind::Welcome | TopicKind::KeyPackage => "installation key",
            TopicKind::IdentityUpdate => "inbox id",
        }
    }
}

impl fmt::Display for TopicKind {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(match self {
            TopicKind::GroupMessage => "group message",
            TopicKind::Welcome => "welcome",
            TopicKind::IdentityUpdate => "identity update",
            TopicKind::KeyPackage => "key package",
            TopicKind::CommitLog => "commit log",
        })
    }
}

/// The reason that a topic (TOPIC-003) or a topic's identifier (TOPIC-002) is malformed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TopicError {
    /// The topic is empty, or the `Topic` message is missing.
    #[error("the topic is empty")]
    Empty,
    /// The first byte is not a known kind.
    #[error("unknown topic kind {0:#04x}")]
    UnknownKind(u8),
    /// The identifier is too short or too long for its kind.
    #[error("the {} of this {kind} topic must be {} bytes, not {actual}", kind.identifier_name(), kind.identifier_lengths())]
    IdentifierLength {
        /// The kind of the topic.
        kind: TopicKind,
        /// The actual length of the identifier, in bytes.
        actual: usize,
    },
    /// The topic is a signed topic (one whose identifier is a signing key), but the deployment supports only
    /// the wire format of the Backend API contract, which has no such topics.
    #[error("the group id is 32 bytes, but this deployment only supports 16-byte group ids")]
    SignedNotServed,
    /// An inbox id is not 64 hexadecimal characters.
    #[error("the inbox id must be 64 hexadecimal characters")]
    InboxId,
}

/// A well-formed topic. Topics are ordered by their bytes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Topic {
    kind: TopicKind,
    /// The kind byte and the identifier, padded with zeros.
    padded: [u8; MAX_TOPIC_BYTES],
    /// The identifier's length, which distinguishes a 16-byte identifier from a 32-byte one with the same
    /// prefix followed by zeros. Compared last, so that the shorter one sorts first.
    identifier_bytes: u8,
}

impl Topic {
    /// Parses a topic, signed or unsigned, from its kind byte and identifier.
    ///
    /// # Errors
    ///
    /// Returns [`TopicError`] if `bytes` is empty, the kind is unknown or the identifier has the wrong length
    /// (TOPIC-003).
    pub fn parse(bytes: &[u8]) -> Result<Topic, TopicError> {
        let (&kind, identifier) = bytes.split_first().ok_or(TopicError::Empty)?;
        let kind = TopicKind::from_byte(kind).ok_or(TopicError::UnknownKind(kind))?;
        Topic::from_identifier(kind, identifier)
    }

    /// Parses a request's `Topic` message. A missing message counts as an empty topic.
    ///
    /// # Errors
    ///
    /// Returns the same errors as [`Topic::parse`], or [`TopicError::SignedNotServed`] for a signed topic
    /// that `editions` does not allow.
    pub fn from_wire(topic: Option<&wire::Topic>, editions: WireFormatEditions) -> Result<Topic, TopicError> {
        Topic::parse(topic.map_or(&[], |topic| &topic.topic))?.check_supported(editions)
    }

    /// Returns the topic unchanged, or an error if it is a signed topic and `editions` does not allow those.
    pub(crate) fn check_supported(self, editions: WireFormatEditions) -> Result<Topic, TopicError> {
        match (editions, self.signing_key()) {
            (WireFormatEditions::Contract, Some(_)) => Err(TopicError::SignedNotServed),
            _ => Ok(self),
        }
    }

    /// Creates a topic from its kind and identifier (TOPIC-001).
    ///
    /// # Errors
    ///
    /// Returns [`TopicError::IdentifierLength`] if the identifier has the wrong length for the kind
    /// (TOPIC-002).
    pub fn from_identifier(kind: TopicKind, identifier: &[u8]) -> Result<Topic, TopicError> {
        let is_signed = kind.may_be_signed() && identifier.len() == KEY_BYTES;
        if !is_signed && identifier.len() != kind.identifier_bytes() {
            return Err(TopicError::IdentifierLength {
                kind,
                actual: identifier.len(),
            });
        }
        let mut padded = [0; MAX_TOPIC_BYTES];
        padded[0] = kind as u8;
        padded[1..=identifier.len()].copy_from_slice(identifier);
        Ok(Topic {
            kind,
            padded,
            identifier_bytes: identifier.len() as u8,
        })
    }

    /// Returns the identity topic for a hexadecimal inbox id, in upper or lower case.
    ///
    /// # Errors
    ///
    /// Returns [`TopicError::InboxId`] if `inbox_id` is not 64 hexadecimal characters (TOPIC-002).
    pub fn from_inbox_id(inbox_id: &str) -> Result<Topic, TopicError> {
        let mut identifier = [0; KEY_BYTES];
        hex::decode_to_slice(inbox_id, &mut identifier).map_err(|_| TopicError::InboxId)?;
        Topic::from_identifier(TopicKind::IdentityUpdate, &identifier)
    }

    /// Returns the topic's kind.
    #[must_use]
    pub const fn kind(&self) -> TopicKind {
        self.kind
    }

    /// Returns the topic's identifier, without the kind byte.
    #[must_use]
    pub fn identifier(&self) -> &[u8] {
        &self.as_bytes()[1..]
    }

    /// Returns the topic's wire encoding: the kind byte followed by the identifier.
    #[must_use]
    pub fn as_bytes(&self) -> &[u8] {
        &self.padded[..=usize::from(self.identifier_bytes)]
    }

    /// Returns the Ed25519 key that must sign every envelope on this topic, or `None` if the topic requires
    /// no signature.
    #[must_use]
    pub fn signing_key(&self) -> Option<[u8; KEY_BYTES]> {
        self.identifier()
            .try_into()
            .ok()
            .filter(|_| self.kind.may_be_signed())
    }

    /// Converts the topic to its protobuf message.
    #[must_use]
    pub fn to_wire(&self) -> wire::Topic {
        wire::Topic {
            topic: Bytes::copy_from_slice(self.as_bytes()),
        }
    }
}

/// Formats the topic in hexadecimal.
impl fmt::Display for Topic {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&hex::encode(self.as_bytes()))
    }
}

impl fmt::Debug for Topic {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "Topic({self})")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_topic_kind_round_trips_with_the_expected_prefix_byte_and_length() {
        let expected = [
            (TopicKind::GroupMessage, 0x00, 17),
            (TopicKind::Welcome, 0x01, 33),
            (TopicKind::IdentityUpdate, 0x02, 33),
            (TopicKind::KeyPackage, 0x03, 33),
            (TopicKind::CommitLog, 0x04, 17),
            (TopicKind::GroupMessage, 0x00, 33),
            (TopicKind::CommitLog, 0x04, 33),
        ];
        for (kind, byte, length) in expected {
            let identifier = vec![0xab; length - 1];
            let topic = Topic::from_identifier(kind, &identifier).expect("well formed");
            assert_eq!((topic.as_bytes()[0], topic.as_bytes().len()), (byte, length));
            assert_eq!((topic.kind(), topic.identifier()), (kind, &identifier[..]));
            assert_eq!(Topic::parse(topic.as_bytes()), Ok(topic));
            assert_eq!(
                Topic::from_wire(Some(&topic.to_wire()), WireFormatEditions::Both),
                Ok(topic)
            );
            let is_signed = length == 33 && [0x00, 0x04].contains(&byte);
            assert_eq!(topic.signing_key(), is_signed.then_some([0xab; 32]));
            assert_eq!(
                Topic::from_wire(Some(&topic.to_wire()), WireFormatEditions::Contract),
                if is_signed {
                    Err(TopicError::SignedNotServed)
                } else {
                    Ok(topic)
                }
            );
        }
    }

    #[test]
    fn parse_rejects_an_empty_topic_an_unknown_kind_and_a_wrong_identifier_length() {
        assert_eq!(Topic::parse(&[]), Err(TopicError::Empty));
        assert_eq!(
            Topic::from_wire(None, WireFormatEditions::Both),
            Err(TopicError::Empty)
        );
        assert_eq!(Topic::parse(&[5; 33]), Err(TopicError::UnknownKind(5)));
        for kind in TopicKind::ALL {
            for length in (0..40).filter(|length| ![kind.identifier_bytes(), KEY_BYTES].contains(length)) {
                let bytes = [&[kind as u8][..], &vec![1; length]].concat();
                assert_eq!(
                    Topic::parse(&bytes),
                    Err(TopicError::IdentifierLength { kind, actual: length })
                );
            }
        }
    }

    #[test]
    fn a_short_topic_is_not_equal_to_the_same_topic_padded_with_zeros() {
        let short = Topic::from_identifier(TopicKind::GroupMessage, &[7; 16]).expect("well formed");
        let long = Topic::parse(&[short.as_bytes(), &[0; 16]].concat()).expect("well formed");
        assert_ne!(short, long);
        assert!(short < long);
    }

    #[test]
    fn from_inbox_id_accepts_exactly_64_hex_digits_in_either_case() {
        let lower = Topic::from_inbox_id(&"0f".repeat(32)).expect("hexadecimal");
        assert_eq!(Topic::from_inbox_id(&"0F".repeat(32)), Ok(lower));
        assert_eq!(lower.identifier(), [0x0f; 32]);
        for bad in [
            "",
            "0f",
            &"0f".repeat(31),
            &"0f".repeat(33),
            &"0f".repeat(32)[1..],
            &format!("{}0", "0f".repeat(32)),
            &format!("0x{}", "0f".repeat(31)),
            &"0g".repeat(32),
            &"é".repeat(32),
            &"+1".repeat(32),
        ] {
            assert_eq!(Topic::from_inbox_id(bad), Err(TopicError::InboxId), "{bad}");
        }
    }

    proptest::proptest! {
        #[test]
        fn topics_are_ordered_by_their_bytes(a in topic_bytes(), b in topic_bytes()) {
            let (Ok(left), Ok(right)) = (Topic::parse(&a), Topic::parse(&b)) else { panic!("well formed") };
            proptest::prop_assert_eq!(left.cmp(&right), a.cmp(&b));
        }

        #[test]
        fn parse_either_rejects_arbitrary_bytes_or_preserves_them(bytes in proptest::collection::vec(0u8..7, 0..40)) {
            if let Ok(topic) = Topic::parse(&bytes) {
                proptest::prop_assert_eq!(topic.as_bytes(), &bytes[..]);
            }
        }
    }

    fn topic_bytes() -> impl proptest::strategy::Strategy<Value = Vec<u8>> {
        use proptest::strategy::Strategy as _;
        (
            0usize..5,
            proptest::collection::vec(0u8..3, KEY_BYTES),
            proptest::bool::ANY,
        )
            .prop_map(|(kind, identifier, is_long)| {
                let kind = TopicKind::ALL[kind];
                let length = if is_long {
                    KEY_BYTES
                } else {
                    kind.identifier_bytes()
                };
                [&[kind as u8][..], &identifier[..length]].concat()
            })
    }
}
