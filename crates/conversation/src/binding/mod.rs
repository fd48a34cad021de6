//! Maps conversations onto the backend: private topics, encrypted envelopes and invitations (decision 0023).
//!
//! Operates only on bytes, and is independent of the transport. Start at `topic` and `framing`.
//!
//! | file | purpose |
//! | - | - |
//! | `topic` | derives a conversation's secret, and from it the topic and the keys |
//! | `framing` | encrypts content into an envelope for a conversation's topic |
//! | `retention_epoch` | marks the envelopes of the latest post, which the backend does not delete |
//! | `topic_content` | the kinds of content that an envelope can carry |
//! | `message` | the outer messages in an envelope, each with its hint |
//! | `message_kind_hint` | what a member can learn about an outer message without decrypting it |
//! | `message_short_form` | sends only the parts of an outer message that a member cannot compute |
//! | `message_packing` | removes the base64url layers of an outer message, and restores them |
//! | `signed_history_head` | signed statements of where a history ends |
//! | `invitation` | signs and verifies invitations |
//! | `sealed_invitation` | encrypts an invitation to its recipient |
//! | `push_notification_flags` | marks the envelopes that trigger a push notification |
//! | `cipher` | key derivation, padding and encryption |

mod cipher;
mod framing;
mod invitation;
mod message;
mod message_kind_hint;
mod message_packing;
pub(crate) mod message_short_form;
mod push_notification_flags;
mod retention_epoch;
mod sealed_invitation;
mod signed_history_head;
mod topic;
mod topic_content;

pub(crate) use cipher::{derive_key, with_domain_separator};
pub use framing::{FRAME_BYTES_MAX, FramingError};
pub use invitation::{ForgedSenderCache, INVITATION_BYTES_MAX, Invitation, InvitationError};
pub use message::{HintedMessage, MESSAGES_PER_ENVELOPE_MAX};
pub use message_kind_hint::MessageKindHint;
pub use push_notification_flags::{PushAudience, PushKey};
pub use retention_epoch::RetentionEpoch;
pub use sealed_invitation::{open_invitation, seal_invitation};
pub use signed_history_head::{HeadMessage, HeadSignerRole, HeadStatement, HistoryHead, PendingPostSummary};
pub use topic::{ConversationSecret, ConversationTopic, TopicKeys};
pub use topic_content::{QuotaFullNotice, TopicContent, TopicSignature};

/// An envelope to publish to the backend.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OutgoingEnvelope {
    /// The topic to publish to. Its first byte is 0 for a group message and 1 for a Welcome.
    pub topic: Vec<u8>,
    /// The `data` of the group message or the Welcome.
    pub data: Vec<u8>,
    /// Which subscribers the backend wakes with a push notification.
    pub push_audience: PushAudience,
}

impl OutgoingEnvelope {
    /// Creates a publication that does not request a push notification.
    pub fn new(topic: Vec<u8>, data: Vec<u8>) -> Self {
        let push_audience = PushAudience::Nobody;
        OutgoingEnvelope {
            topic,
            data,
            push_audience,
        }
    }
}
