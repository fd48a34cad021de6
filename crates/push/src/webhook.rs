//! Webhooks, the HTTPS channel of the PUSH specification: a small JSON body, signed in the Standard Webhooks
//! format (PUSH-235).

use std::ops::RangeInclusive;

use base64::{Engine as _, engine::general_purpose::STANDARD};
use bytes::Bytes;
use conclave_grpc_web::Status;
use conclave_proto::xmtp::backend::v1::HttpDelivery;
use hmac::{Hmac, KeyInit as _, Mac as _};
use sha2::Sha256;

use crate::{
    PushSettings,
    target::{PushChannel, PushRequest},
};

const SIGNING_KEY_BYTES: RangeInclusive<usize> = 16..=64;

/// A webhook's URL, and the key used to sign requests to it.
#[derive(Clone, PartialEq, prost::Message)]
pub struct Webhook {
    #[prost(string, tag = "1")]
    url: String,
    #[prost(bytes = "bytes", tag = "2")]
    signing_key: Bytes,
}

/// The content of a webhook request.
pub(crate) struct Notification<'a> {
    pub(crate) recipient_id: &'a [u8],
    pub(crate) topic: &'a [u8],
    pub(crate) sequence_id: u64,
}

impl Webhook {
    pub(crate) fn parse(delivery: HttpDelivery, settings: &PushSettings) -> Result<Self, Status> {
        let HttpDelivery { url, signing_key } = delivery;
        if !settings.is_channel_enabled(PushChannel::Webhook) {
            return Err(Status::failed_precondition(
                "webhooks are disabled on this deployment: its operator has not allowed any domains",
            ));
        }
        settings
            .resolve_destination(PushChannel::Webhook, &url)
            .map_err(|error| Status::invalid_argument(format!("url {error}")))?;
        if !SIGNING_KEY_BYTES.contains(&signing_key.len()) {
            return Err(Status::invalid_argument(format!(
                "signing_key is {} bytes, expected {} to {}",
                signing_key.len(),
                SIGNING_KEY_BYTES.start(),
                SIGNING_KEY_BYTES.end()
            )));
        }
        Ok(Self { url, signing_key })
    }

    pub(crate) fn url(&self) -> &str {
        &self.url
    }

    /// Builds the signed request for one delivery attempt. `id` must be unique to each attempt.
    pub(crate) fn build_request(
        &self,
        notification: &Notification,
        id: String,
        now_ms: u64,
        is_local: bool,
    ) -> PushRequest {
        let body = format!(
            r#"{{"topic":"{}","sequence_id":"{}","recipient_id":"{}"}}"#,
            STANDARD.encode(notification.topic),
            notification.sequence_id,
            hex::encode(notification.recipient_id)
        );
        let timestamp = (now_ms / 1_000).to_string();
        let signature = hmac(&self.signing_key, format!("{id}.{timestamp}.{body}").as_bytes());
        let signature = format!("v1,{}", STANDARD.encode(signature.finalize().into_bytes()));
        PushRequest {
            url: self.url.clone(),
            headers: vec![
                ("content-type", "application/json".to_owned()),
                ("webhook-id", id),
                ("webhook-timestamp", timestamp),
                ("webhook-signature", signature),
            ],
            body: body.into_bytes(),
            is_local,
        }
    }
}

/// Returns the HMAC-SHA256 of `data`, ready to be finalised or verified.
pub(crate) fn hmac(key: &[u8], data: &[u8]) -> Hmac<Sha256> {
    Hmac::<Sha256>::new_from_slice(key)
        .expect("HMAC takes a key of any length")
        .chain_update(data)
}

#[cfg(test)]
mod tests {
    use super::*;

    // PUSH-235
    #[test]
    fn the_webhook_signature_matches_the_published_test_vector() {
        let webhook = Webhook {
            url: String::new(),
            signing_key: vec![7; 32].into(),
        };
        let notification = Notification {
            recipient_id: &[1, 1],
            topic: &[1, 2, 3],
            sequence_id: 9_007_199_254_740_993,
        };
        let post = webhook.build_request(&notification, "fixed-id".to_owned(), 1_700_000_000_999, false);
        let signature = "v1,IszeBLRjxb7spJ5RLi+KW0w/aK3Buioq9E6jl3MKWZw=".to_owned();
        assert!(post.headers.contains(&("webhook-signature", signature)));
    }
}
