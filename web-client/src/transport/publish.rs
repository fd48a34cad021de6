//! Publishes a batch of envelopes to the Router and interprets the response.

use conclave_conversation::binding::{OutgoingEnvelope, PushAudience};
use conclave_conversation::engine::{PublishAttempt, SendOutcome};
use conclave_crypto::{RouterInstanceId, SignedMessageDigest};
use conclave_proto::xmtp::backend::v1::{
    ClientEnvelope, EnvelopeMeta, GroupMessage, PublishRequest, WelcomeMessage, client_envelope::Payload,
    message_hash, publish_service::Publish, welcome_message,
};
use prost::Message as _;
use sha2::{Digest as _, Sha256};

use super::call::{CallError, ErrorKind, Transport};
use super::query::query;

/// The first byte of a Welcome topic. The remaining bytes are the installation key.
const WELCOME_KIND: u8 = 0x01;

/// Makes one attempt to publish the envelopes of `transmit`, and returns the outcome for the engine. Fails
/// only if the deployment rejects the credential, because the engine would wrongly attribute that outcome to
/// the message.
///
/// The envelopes are published atomically (API-220), and a retry is idempotent (API-222).
pub(crate) async fn publish(
    transport: &Transport,
    transmit: PublishAttempt,
) -> Result<SendOutcome, CallError> {
    let expected = transmit.expected_router_instance_id;
    let envelopes = transmit.envelopes.iter().map(to_envelope).collect();
    let request = PublishRequest { envelopes };
    let published = transport.unary_on_instance::<Publish>(&request, Some(&expected));
    let (metas, router_instance_id) = match published.await {
        Ok((response, instance)) => (response.envelope_metas, instance.unwrap_or(expected)),
        Err(error) if error.kind == ErrorKind::CredentialRejected => return Err(error),
        Err(error) => return Ok(failure_outcome(&error, &expected)),
    };
    if metas.len() != request.envelopes.len() {
        return Ok(SendOutcome::TransportFailure);
    }
    let mut digests = Vec::new();
    let mut messages = transmit.messages.iter();
    for run in transmit.envelope_indexes.chunk_by(|one, next| one == next) {
        let index = run[0];
        let topic = &transmit.envelopes[index].topic;
        let envelope = &request.envelopes[index];
        let is_unchanged = match classify_receipt(&metas[index], topic, envelope) {
            ReceiptMatch::Ours => Some(true),
            ReceiptMatch::Stored { at } => fetch_stored_envelope(transport, topic, at)
                .await
                .map(|stored| stored == envelope.encode_to_vec()),
            ReceiptMatch::Foreign => None,
        };
        for message in messages.by_ref().take(run.len()) {
            digests.push(match is_unchanged {
                Some(true) => message.digest(),
                // The Router altered the envelope. Report this to the engine with an all-zero digest, which
                // will not match the message.
                Some(false) => SignedMessageDigest::from_bytes([0; 32]),
                None => return Ok(SendOutcome::TransportFailure),
            });
        }
    }
    Ok(SendOutcome::Accepted {
        router_instance_id,
        digests,
    })
}

/// Fetches the envelope stored at sequence id `at`, and re-encodes it for comparison with ours. Used when the
/// hash in the publish receipt differs from ours.
async fn fetch_stored_envelope(transport: &Transport, topic: &[u8], at: u64) -> Option<Vec<u8>> {
    let stored = query(transport, topic, at.checked_sub(1)?, 1).await.pop()?;
    (stored.meta?.cursor?.sequence_id == at).then_some(stored.envelope?.encode_to_vec())
}

/// Builds the envelope that the backend stores under the publication's topic.
fn to_envelope(publication: &OutgoingEnvelope) -> ClientEnvelope {
    let data = publication.data.clone().into();
    let payload = match publication.topic.as_slice() {
        [WELCOME_KIND, installation_key @ ..] => Payload::WelcomeMessage(WelcomeMessage {
            version: Some(welcome_message::Version::V1(welcome_message::V1 {
                installation_key: installation_key.to_vec().into(),
                data,
                ..welcome_message::V1::default()
            })),
        }),
        _ => Payload::GroupMessage(GroupMessage {
            data,
            should_push: publication.push_audience != PushAudience::Nobody,
            sender_hmac: match publication.push_audience {
                PushAudience::Others { sender_hmac } => sender_hmac.to_vec().into(),
                PushAudience::Nobody | PushAudience::Programs => Vec::new().into(),
            },
            ..GroupMessage::default()
        }),
    };
    ClientEnvelope {
        payload: Some(payload),
    }
}

/// How a publish receipt relates to our envelope.
#[derive(Debug, PartialEq, Eq)]
enum ReceiptMatch {
    /// The receipt's hash matches the bytes that we sent.
    Ours,
    /// The topic matches but the hash does not. The backend re-encodes envelopes, so the stored envelope must
    /// be read back and compared.
    Stored {
        /// The sequence id of the stored envelope.
        at: u64,
    },
    /// The receipt is for another topic, or has no sequence id.
    Foreign,
}

fn classify_receipt(meta: &EnvelopeMeta, topic: &[u8], envelope: &ClientEnvelope) -> ReceiptMatch {
    if meta.topic.as_ref().is_none_or(|stored| stored.topic != topic) {
        return ReceiptMatch::Foreign;
    }
    let ours = Sha256::digest(envelope.encode_to_vec());
    match (&meta.message_hash, meta.cursor) {
        (Some(hash), _) if matches!(&hash.hash, Some(message_hash::Hash::Sha256(stored)) if stored[..] == ours[..]) => {
            ReceiptMatch::Ours
        }
        (_, Some(cursor)) => ReceiptMatch::Stored {
            at: cursor.sequence_id,
        },
        (_, None) => ReceiptMatch::Foreign,
    }
}

/// Converts a failed publish to an outcome for the engine.
fn failure_outcome(error: &CallError, expected: &RouterInstanceId) -> SendOutcome {
    if let Some(router_instance_id) = error.router_instance.filter(|instance| instance != expected) {
        return SendOutcome::RouterRestarted { router_instance_id };
    }
    match error.kind {
        ErrorKind::Rejection => SendOutcome::MessageInvalid,
        _ => SendOutcome::TransportFailure,
    }
}

/// Returns a log message that explains why a publish failed, or `None` if the Router accepted it.
pub(crate) fn failure_reason(outcome: &SendOutcome) -> Option<&'static str> {
    match outcome {
        SendOutcome::Accepted { .. } => None,
        SendOutcome::RouterRestarted { .. } => Some("the deployment was restored or replaced"),
        SendOutcome::TransportFailure => Some("no valid receipt arrived"),
        SendOutcome::MessageInvalid
        | SendOutcome::IdempotencyConflict
        | SendOutcome::RetryIdentityUnknown => Some("the deployment rejected it"),
    }
}

#[cfg(test)]
#[path = "publish_tests.rs"]
mod tests;
