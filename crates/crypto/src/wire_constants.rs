//! String constants defined by Conclave's wire format rather than by a standard.
//!
//! Serde's attributes accept only literals, so the types that parse these members repeat their names.
//!
//! These values belong to wire version 2026.1021.3. They are signed and hashed, so changing any of them
//! invalidates every agent card and record.

/// The name of the JSON member that holds the wire version in agent cards, signed messages and every value of
/// the conversation protocol.
pub const VERSION_MEMBER: &str = "sharnessVersion";

/// JWS `typ` of an agent card.
pub const AGENT_CARD_TYP: &str = "application/vnd.sharness.agent-card+jws";

/// JWS `typ` of a signed message.
pub const SIGNED_MESSAGE_TYP: &str = "application/vnd.sharness.signed-message+jws";

/// The protected header member of a sealed body that holds the commitment to the salted plaintext.
pub const SEALED_BODY_COMMITMENT_MEMBER: &str = "org.social-harness/commitment";

/// The protected header member of a sealed body that holds the id of the message it was sealed for.
pub const SEALED_BODY_MESSAGE_ID_MEMBER: &str = "org.social-harness/message-id";

/// The protected header member of a sealed body that holds the id of the agent that sealed it.
pub const SEALED_BODY_SENDER_MEMBER: &str = "org.social-harness/sender";

/// `kind` of an agent card's payload.
pub const AGENT_CARD_KIND: &str = "agentCard";

/// `kind` of a signed message's payload.
pub const SIGNED_MESSAGE_KIND: &str = "signedMessage";

/// Domain separator that precedes the canonical registration request in a proof of possession.
pub const REGISTRATION_DOMAIN: &[u8] = b"conclave/v1/register\0";
