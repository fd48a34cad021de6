//! Encodes and parses a signed message's payload.

use crate::{
    agent_card::AgentCard,
    base64url, canonical_json,
    identifiers::{AgentCardDigest, AgentId, MessageId},
    schema_error::{SchemaError, member_error},
    wire_constants::{SIGNED_MESSAGE_KIND, VERSION_MEMBER},
    wire_version::WireVersion,
};
use serde::Deserialize;
use std::fmt::Display;

use super::{BODY_BYTES_MAX, RECIPIENTS_MAX};

/// The name used for a signed message in error messages.
pub(super) const ARTIFACT_NAME: &str = "signed message";

/// The fields of a message's payload.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct MessageClaims {
    #[serde(rename = "senderAgentId")]
    pub(super) sender: AgentId,
    pub(super) agent_card_digest: AgentCardDigest,
    #[serde(rename = "recipientAgentIds")]
    pub(super) recipients: Vec<AgentId>,
    pub(super) message_id: MessageId,
    #[serde(deserialize_with = "base64url::deserialize")]
    pub(super) body: Vec<u8>,
    #[serde(rename = "sharnessVersion")]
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
        let claims = Self {
            sender: card.agent_id(),
            agent_card_digest: card.digest(),
            recipients,
            message_id,
            body,
            version,
        };
        claims.validate().ok()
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
        canonical_json::decode_with_encoder(payload, |claims: &Self| claims.to_canonical_text().into_bytes())
            .map_err(|error| invalid_member("payload", &error))?
            .validate()
    }

    fn validate(self) -> Result<Self, SchemaError> {
        if self.body.len() > BODY_BYTES_MAX {
            return Err(invalid_member("body", &format_args!("{} bytes", self.body.len())));
        }
        let count = self.recipients.len();
        if !(1..=RECIPIENTS_MAX).contains(&count) {
            return Err(invalid_member(
                "recipientAgentIds",
                &format_args!("{count} recipients"),
            ));
        }
        if !self.recipients.is_sorted_by(|earlier, later| earlier < later) {
            return Err(invalid_member("recipientAgentIds", &"not strictly ascending"));
        }
        Ok(self)
    }
}

fn invalid_member(member: &str, problem: &dyn Display) -> SchemaError {
    member_error(ARTIFACT_NAME, member, problem)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::wire_version::WIRE_VERSION;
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
    fn parse_rejects_a_message_with_no_recipients_or_with_129() {
        for count in [0, 129] {
            let rejected = MessageClaims::parse(&encoded(&claims(count, b"", WIRE_VERSION)));
            assert!(rejected.is_err(), "{rejected:?}");
        }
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
