//! The validation of notification RPCs that needs no storage (PUSH-253). It runs in the Worker.
//!
//! A request with an unknown recipient or the wrong secret must fail for that reason, whatever else is wrong
//! with it. Each parser therefore returns the [`RecipientAuth`] separately from the result of validating the
//! rest. Statuses never quote the request (PUSH-254).

use std::collections::BTreeSet;

use bytes::Bytes;
use conclave_envelope::{
    Topic, TopicKind, WireFormatEditions, request::repeated_fields::RepeatedFieldEntries,
};
use conclave_grpc_web::Status;
use conclave_proto::{
    conclave::push::v1 as web,
    xmtp::backend::v1::{self as wire, register_request::Delivery},
};
use prost::Message;
use sha2::{Digest as _, Sha256};

use crate::{
    PushSettings,
    event::{HMAC_KEY_BYTES, HMAC_KEYS_MAX},
    internal_messages::{RecipientAuth, SubscriptionChanges},
    target::PushTarget,
    web_push::{self, WebPush},
    webhook::Webhook,
};

/// The length of a recipient's id and of its secret, in bytes.
const RECIPIENT_BYTES: usize = 32;
/// The maximum combined number of additions and removals in one subscription update (PUSH-264).
pub const CHANGES_MAX: usize = 1_000;

/// The protobuf field numbers of `UpdateSubscriptionsRequest.adds` and `removes`, and of
/// `Subscription.hmac_keys`.
const ADDS_FIELD: u32 = 3;
const REMOVES_FIELD: u32 = 4;
const KEYS_FIELD: u32 = 3;

/// A parsed request whose recipient id and secret are well formed, although the rest may be invalid.
#[derive(Debug)]
pub struct ParsedRequest<T> {
    /// The recipient that the request refers to, and the proof of ownership.
    pub owner: RecipientAuth,
    /// The rest of the request, or the error to return once the caller is known to own the recipient.
    pub content: Result<T, Status>,
}

/// Parses a `NotificationService.Register` request. Only the HTTPS (webhook) channel can be configured
/// (PUSH-210).
///
/// # Errors
/// INVALID_ARGUMENT if the request cannot be decoded, or its id or secret has the wrong length.
pub fn parse_register(message: Bytes, settings: &PushSettings) -> Result<ParsedRequest<PushTarget>, Status> {
    let request: wire::RegisterRequest = decode(message)?;
    let owner = parse_recipient_auth(request.recipient_id, &request.recipient_secret)?;
    let content = match request.delivery {
        Some(Delivery::Http(delivery)) => Webhook::parse(delivery, settings).map(PushTarget::Webhook),
        _ => Err(Status::failed_precondition(
            "this deployment only delivers over HTTPS; APNs and FCM are not supported",
        )),
    };
    Ok(ParsedRequest { owner, content })
}

/// Parses a `WebPushService.Register` request.
///
/// # Errors
/// Same as [`parse_register`].
pub fn parse_register_web(
    message: Bytes,
    settings: &PushSettings,
) -> Result<ParsedRequest<PushTarget>, Status> {
    let request: web::RegisterRequest = decode(message)?;
    let owner = parse_recipient_auth(request.recipient_id.clone(), &request.recipient_secret)?;
    let content = WebPush::parse(request, settings).map(PushTarget::WebPush);
    Ok(ParsedRequest { owner, content })
}

/// Validates a `WebPushService.GetKey` request.
///
/// # Errors
/// INVALID_ARGUMENT if the request cannot be decoded, and FAILED_PRECONDITION if Web Push is disabled.
pub fn validate_get_key(message: Bytes, settings: &PushSettings) -> Result<(), Status> {
    decode::<web::GetKeyRequest>(message)?;
    web_push::check_enabled(settings)
}

/// Parses an `Unregister` request.
///
/// # Errors
/// Same as [`parse_register`].
pub fn parse_unregister(message: Bytes) -> Result<RecipientAuth, Status> {
    let request: wire::UnregisterRequest = decode(message)?;
    parse_recipient_auth(request.recipient_id, &request.recipient_secret)
}

/// Decodes an `UpdateSubscriptions` request. Its entries are counted first, because they take far more memory
/// once decoded (PUSH-264).
///
/// # Errors
/// INVALID_ARGUMENT if the request cannot be decoded, or has too many changes or keys.
pub fn decode_update(message: Bytes) -> Result<wire::UpdateSubscriptionsRequest, Status> {
    let entries = |field| RepeatedFieldEntries::new(message.clone(), field).flatten();
    let mut changes = entries(ADDS_FIELD).chain(entries(REMOVES_FIELD));
    let mut keys = entries(ADDS_FIELD).flat_map(|add| RepeatedFieldEntries::new(add, KEYS_FIELD));
    let keys_max = CHANGES_MAX * HMAC_KEYS_MAX;
    if changes.nth(CHANGES_MAX).is_some() || keys.nth(keys_max).is_some() {
        return Err(Status::invalid_argument(format!(
            "an update can contain at most {CHANGES_MAX} adds and removes in total, and {keys_max} keys"
        )));
    }
    decode(message)
}

/// Validates a decoded `UpdateSubscriptions` request (PUSH-215).
///
/// # Errors
/// INVALID_ARGUMENT if the id or secret has the wrong length.
pub fn validate_update(
    request: wire::UpdateSubscriptionsRequest,
    editions: WireFormatEditions,
) -> Result<ParsedRequest<SubscriptionChanges>, Status> {
    let owner = parse_recipient_auth(request.recipient_id, &request.recipient_secret)?;
    let changes = SubscriptionChanges {
        adds: request.adds,
        removes: request.removes,
    };
    let content = check_changes(&changes, editions).map(|()| changes);
    Ok(ParsedRequest { owner, content })
}

fn check_changes(changes: &SubscriptionChanges, editions: WireFormatEditions) -> Result<(), Status> {
    let mut seen = BTreeSet::new();
    let mut check_topic = |topic: &Bytes| {
        let topic = wire::Topic { topic: topic.clone() };
        let topic = Topic::from_wire(Some(&topic), editions).map_err(|error| error.to_string())?;
        if !matches!(topic.kind(), TopicKind::GroupMessage | TopicKind::Welcome) {
            return Err("push is only available for group message and Welcome topics".to_owned());
        }
        match seen.insert(topic) {
            true => Ok(()),
            false => Err("the topic is listed twice".to_owned()),
        }
    };
    for (index, add) in changes.adds.iter().enumerate() {
        check_topic(&add.topic)
            .and_then(|()| check_keys(add))
            .map_err(|reason| Status::invalid_argument(format!("adds[{index}]: {reason}")))?;
    }
    for (index, topic) in changes.removes.iter().enumerate() {
        check_topic(topic)
            .map_err(|reason| Status::invalid_argument(format!("removes[{index}]: {reason}")))?;
    }
    Ok(())
}

fn check_keys(add: &wire::Subscription) -> Result<(), String> {
    if add.hmac_epoch_base < 0 {
        return Err("hmac_epoch_base is negative".to_owned());
    }
    if add.hmac_keys.len() > HMAC_KEYS_MAX || add.hmac_keys.iter().any(|key| key.len() != HMAC_KEY_BYTES) {
        return Err(format!(
            "hmac_keys must be at most {HMAC_KEYS_MAX} keys of {HMAC_KEY_BYTES} bytes"
        ));
    }
    Ok(())
}

fn parse_recipient_auth(id: Bytes, secret: &[u8]) -> Result<RecipientAuth, Status> {
    for (name, length) in [("recipient_id", id.len()), ("recipient_secret", secret.len())] {
        if length != RECIPIENT_BYTES {
            return Err(Status::invalid_argument(format!(
                "{name} must be {RECIPIENT_BYTES} bytes, not {length}"
            )));
        }
    }
    let secret_hash = Sha256::digest(secret).to_vec().into();
    Ok(RecipientAuth { id, secret_hash })
}

fn decode<T: Message + Default>(message: Bytes) -> Result<T, Status> {
    T::decode(message)
        .map_err(|error| Status::invalid_argument(format!("failed to decode the request: {error}")))
}
