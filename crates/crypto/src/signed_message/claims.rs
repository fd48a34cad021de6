//! Encodes and parses a signed message's payload in its fixed layout, without building a JSON tree.

use crate::{
    agent_card::AgentCard,
    base64url,
    canonical_json::{LayoutError, LayoutParser},
    identifiers::{AgentCardDigest, AgentId, MessageId},
    schema_error::{SchemaError, member_error},
    wire_constants::{SIGNED_MESSAGE_KIND, VERSION_MEMBER},
    wire_version::WireVersion,
};
use std::{fmt::Display, str::FromStr};

use super::{BODY_BYTES_MAX, RECIPIENTS_MAX};

/// The name used for a signed message in error messages.
pub(super) const ARTIFACT_NAME: &str = "signed message";

/// The fields of a message's payload.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct MessageClaims {
    pub(super) sender: AgentId,
    pub(super) agent_card_digest: AgentCardDigest,
    pub(super) recipients: Vec<AgentId>,
    pub(super) message_id: MessageId,
    pub(super) body: Vec<u8>,
    pub(super) version: WireVersion,
}

impl MessageClaims {
    /// Creates the claims for a message sent by the agent of `card`. Returns `None` if the recipients are not
    /// strictly ascending, or if their number or the body length is out of bounds.
    pub(super) fn new(
        card: &AgentCard,
        recipients: Vec<AgentId>,
        message_id: MessageId,
        body: Vec<u8>,
        version: WireVersion,
    ) -> Option<Self> {
        let is_valid = (1..=RECIPIENTS_MAX).contains(&recipients.len())
            && is_ascending(&recipients)
            && body.len() <= BODY_BYTES_MAX;
        is_valid.then(|| Self {
            sender: card.agent_id(),
            agent_card_digest: card.digest(),
            recipients,
            message_id,
            body,
            version,
        })
    }

    /// Encodes the claims as canonical JSON. A fixed template with sorted members is enough, because nothing
    /// needs escaping.
    pub(super) fn to_canonical_text(&self) -> String {
        let recipients: Vec<String> = self.recipients.iter().map(ToString::to_string).collect();
        format!(
            r#"{{"agentCardDigest":"{}","body":"{}","kind":"{SIGNED_MESSAGE_KIND}","messageId":"{}","recipientAgentIds":["{}"],"senderAgentId":"{}","{VERSION_MEMBER}":"{}"}}"#,
            self.agent_card_digest,
            base64url::encode(&self.body),
            self.message_id,
            recipients.join(r#"",""#),
            self.sender,
            self.version,
        )
    }

    /// Parses and validates a canonical payload.
    pub(super) fn parse(payload: &[u8]) -> Result<Self, SchemaError> {
        let raw = RawMessageClaims::from_canonical_bytes(payload)
            .map_err(|error| invalid_member("payload", &error))?;
        let version = parse_member(VERSION_MEMBER, raw.version)?;
        let body = base64url::decode(raw.body).map_err(|error| invalid_member("body", &error))?;
        if body.len() > BODY_BYTES_MAX {
            return Err(invalid_member("body", &format_args!("{} bytes", body.len())));
        }
        let recipients = raw
            .recipients
            .into_iter()
            .map(|text| parse_member("recipientAgentIds", text))
            .collect::<Result<Vec<AgentId>, _>>()?;
        if !is_ascending(&recipients) {
            return Err(invalid_member("recipientAgentIds", &"not strictly ascending"));
        }
        Ok(Self {
            sender: parse_member("senderAgentId", raw.sender)?,
            agent_card_digest: parse_member("agentCardDigest", raw.agent_card_digest)?,
            recipients,
            message_id: parse_member("messageId", raw.message_id)?,
            body,
            version,
        })
    }
}

/// The payload's strings, still undecoded.
struct RawMessageClaims<'a> {
    agent_card_digest: &'a str,
    body: &'a str,
    message_id: &'a str,
    recipients: Vec<&'a str>,
    sender: &'a str,
    version: &'a str,
}

impl<'a> RawMessageClaims<'a> {
    /// Splits a canonical payload with 1 to [`RECIPIENTS_MAX`] recipients into its strings.
    fn from_canonical_bytes(payload: &'a [u8]) -> Result<Self, LayoutError> {
        let mut parser = LayoutParser::new(payload);
        let agent_card_digest = parser.read_text(r#"{"agentCardDigest":""#)?;
        let body = parser.read_text(r#","body":""#)?;
        parser.expect_literal(r#","kind":""#)?;
        parser.expect_literal(SIGNED_MESSAGE_KIND)?;
        let message_id = parser.read_text(r#"","messageId":""#)?;
        let mut recipients = vec![parser.read_text(r#","recipientAgentIds":[""#)?];
        while recipients.len() < RECIPIENTS_MAX && parser.expect_literal(",").is_ok() {
            recipients.push(parser.read_text("\"")?);
        }
        let sender = parser.read_text(r#"],"senderAgentId":""#)?;
        parser.expect_literal(r#",""#)?;
        parser.expect_literal(VERSION_MEMBER)?;
        let version = parser.read_text(r#"":""#)?;
        parser.finish("}")?;
        Ok(Self {
            agent_card_digest,
            body,
            message_id,
            recipients,
            sender,
            version,
        })
    }
}

fn parse_member<T: FromStr<Err: Display>>(member: &str, text: &str) -> Result<T, SchemaError> {
    text.parse().map_err(|error| invalid_member(member, &error))
}

fn invalid_member(member: &str, problem: &dyn Display) -> SchemaError {
    member_error(ARTIFACT_NAME, member, problem)
}

/// Returns whether the recipients are sorted and distinct.
fn is_ascending(recipients: &[AgentId]) -> bool {
    recipients.is_sorted_by(|earlier, later| earlier < later)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{canonical_json, wire_version::WIRE_VERSION};
    use proptest::prelude::*;
    use serde_json::json;

    fn claims(recipients: u8, body: &[u8], version: WireVersion) -> MessageClaims {
        MessageClaims {
            sender: AgentId::from_bytes([7; 16]),
            agent_card_digest: AgentCardDigest::from_bytes([8; 32]),
            recipients: (1..=recipients)
                .map(|byte| AgentId::from_bytes([byte; 16]))
                .collect(),
            message_id: MessageId::from_bytes([9; 16]),
            body: body.to_vec(),
            version,
        }
    }

    /// Encodes `claims` with the general-purpose canonical JSON encoder, which these tests use as the
    /// reference implementation.
    fn encoded(claims: &MessageClaims) -> Vec<u8> {
        canonical_json::encode(&json!({
            "agentCardDigest": claims.agent_card_digest,
            "body": base64url::encode(&claims.body),
            "kind": SIGNED_MESSAGE_KIND,
            "messageId": claims.message_id,
            "recipientAgentIds": claims.recipients,
            "senderAgentId": claims.sender,
            VERSION_MEMBER: claims.version,
        }))
    }

    const VERSIONS: [WireVersion; 2] = [WIRE_VERSION, WireVersion::new(2027, 101, 10)];

    #[test]
    fn message_claims_round_trip_through_canonical_json() {
        for version in VERSIONS {
            for (recipients, body) in [(1, &b""[..]), (1, b"a body"), (128, b"to many")] {
                let claims = claims(recipients, body, version);
                let payload = encoded(&claims);
                assert_eq!(claims.to_canonical_text().as_bytes(), payload);
                assert_eq!(MessageClaims::parse(&payload).as_ref(), Ok(&claims));
            }
        }
    }

    #[test]
    fn parse_rejects_a_renamed_or_misplaced_version_field() {
        let text = claims(1, b"body", WIRE_VERSION).to_canonical_text();
        let member = format!(r#","{VERSION_MEMBER}":"{WIRE_VERSION}""#);
        let moved = text
            .replace(&member, "")
            .replace(r#","recipient"#, &format!(r#"{member},"recipient"#));
        for wrong in [moved, text.replace(VERSION_MEMBER, "version")] {
            assert!(MessageClaims::parse(wrong.as_bytes()).is_err(), "{wrong}");
        }
    }

    #[test]
    fn parse_rejects_a_message_with_129_recipients() {
        let many = claims(129, b"", WIRE_VERSION);
        let rejected = MessageClaims::parse(&encoded(&many));
        assert!(rejected.is_err(), "{rejected:?}");
    }

    proptest! {
        #[test]
        fn any_mutated_payload_that_parses_reencodes_byte_for_byte(
            recipients in 1_u8..4,
            body in proptest::collection::vec(any::<u8>(), 0..20),
            version in proptest::sample::select(VERSIONS.to_vec()),
            index: proptest::sample::Index,
            change in prop_oneof![
                proptest::sample::select(b"\"\\,:{}[]Aa0_- \n.".to_vec()).prop_map(Some),
                any::<u8>().prop_map(Some),
                Just(None),
            ],
            is_inserted: bool,
        ) {
            let mut payload = encoded(&claims(recipients, &body, version));
            let index = index.index(payload.len());
            match change {
                Some(byte) if is_inserted => payload.insert(index, byte),
                Some(byte) => payload[index] = byte,
                None => drop(payload.remove(index)),
            }
            if let Ok(claims) = MessageClaims::parse(&payload) {
                prop_assert_eq!(encoded(&claims), payload);
            }
        }
    }
}
