//! String constants that the wire version defines, rather than a standard.
//!
//! These belong to version 2026.1021.3. They are signed and hashed, so changing one invalidates every card and record.

/// The member that names the wire version, in cards, messages and every value of a conversation.
pub const VERSION_MEMBER: &str = "sharnessVersion";

/// JWS `typ` of an agent card.
pub const AGENT_CARD_TYP: &str = "application/vnd.sharness.agent-card+jws";

/// JWS `typ` of a signed message.
pub const SIGNED_MESSAGE_TYP: &str = "application/vnd.sharness.signed-message+jws";

/// Protected member of a sealed body: the commitment to its salted plaintext.
pub const SEALED_BODY_COMMITMENT_MEMBER: &str = "org.social-harness/commitment";

/// Protected member of a sealed body: the message it was sealed for.
pub const SEALED_BODY_MESSAGE_ID_MEMBER: &str = "org.social-harness/message-id";

/// Protected member of a sealed body: the agent that sealed it.
pub const SEALED_BODY_SENDER_MEMBER: &str = "org.social-harness/sender";

/// `kind` of an agent card's payload.
pub const AGENT_CARD_KIND: &str = "agentCard";

/// `kind` of a signed message's payload.
pub const SIGNED_MESSAGE_KIND: &str = "signedMessage";

/// Domain separator that precedes the canonical registration request in a proof of possession.
pub const REGISTRATION_DOMAIN: &[u8] = b"conclave/v1/register\0";
