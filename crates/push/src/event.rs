//! Decides which envelopes are eligible for a push (PUSH-219), and which subscribers each one wakes
//! (PUSH-230).

use bytes::Bytes;
use conclave_crypto::{PrincipalId, invitation_topic};
use conclave_envelope::TopicKind;
use conclave_proto::{
    conclave::internal::v1::{NewEnvelope, store_response::Receipt},
    xmtp::backend::v1::{ClientEnvelope, GroupMessage, client_envelope::Payload},
};
use hmac::Mac as _;
use prost::Message;

use crate::{target::PushChannel, webhook::hmac};

pub(crate) const HMAC_KEY_BYTES: usize = 42;
pub(crate) const HMAC_KEYS_MAX: usize = 3;
const SENDER_HMAC_BYTES: usize = 32;
/// The length of an HMAC key epoch. A sender rotates its key every 30 days.
const EPOCH_NS: u64 = 2_592_000 * 1_000_000_000;
/// The maximum number of bytes hashed per envelope to find which subscriber sent it, so that the sender is
/// not notified of its own message. Once this is used up, the remaining subscribers are notified without the
/// check.
const HASHED_BYTES_MAX: usize = 16 << 20;

/// A stored envelope that is eligible for a push, reduced to what the Dispatcher needs.
#[derive(Clone, PartialEq, Message)]
pub struct PushEvent {
    #[prost(bytes = "bytes", tag = "1")]
    pub(crate) topic: Bytes,
    #[prost(uint64, tag = "2")]
    pub(crate) sequence_id: u64,
    #[prost(uint64, tag = "3")]
    server_ns: u64,
    #[prost(bool, tag = "4")]
    is_commit_or_proposal: bool,
    /// The envelope's sender HMAC, or empty if it is missing or has the wrong length.
    #[prost(bytes = "bytes", tag = "5")]
    sender_hmac: Bytes,
    /// The message data that `sender_hmac` covers. The shard only fills it in when handing the event to the
    /// Dispatcher, to avoid storing it twice.
    #[prost(bytes = "bytes", tag = "6")]
    data: Bytes,
    /// The principal id of the user who published this invitation, or empty. See `NewEnvelope::inviter`.
    #[prost(bytes = "bytes", tag = "7")]
    inviter: Bytes,
}

impl PushEvent {
    /// Returns the envelope's topic.
    #[must_use]
    pub fn topic(&self) -> &[u8] {
        &self.topic
    }

    /// Returns the event for a stored envelope, or `None` if the envelope is not eligible for a push.
    #[must_use]
    pub fn from_envelope(envelope: &NewEnvelope, receipt: &Receipt) -> Option<Self> {
        let sender_hmac = match TopicKind::from_byte(*envelope.topic.first()?)? {
            TopicKind::Welcome => None,
            TopicKind::GroupMessage => {
                let message = decode_group_message(envelope.body.clone())?;
                if !message.should_push && !envelope.is_commit_or_proposal {
                    return None;
                }
                Some(message.sender_hmac).filter(|hmac| hmac.len() == SENDER_HMAC_BYTES)
            }
            _ => return None,
        };
        Some(Self {
            topic: envelope.topic.clone(),
            sequence_id: receipt.sequence_id,
            server_ns: receipt.server_ns,
            is_commit_or_proposal: envelope.is_commit_or_proposal,
            sender_hmac: sender_hmac.unwrap_or_default(),
            data: Bytes::new(),
            inviter: envelope.inviter.clone(),
        })
    }

    /// Returns the user who published the envelope, if it is an invitation from a logged-in user.
    pub(crate) fn inviter(&self) -> Option<PrincipalId> {
        self.inviter[..].try_into().ok().map(PrincipalId::from_bytes)
    }

    /// Whether the Dispatcher needs the envelope's body to recognise its sender.
    #[must_use]
    pub fn needs_body(&self) -> bool {
        !self.sender_hmac.is_empty()
    }

    /// Attaches the message data from the envelope's stored body. Without it, the sender cannot be recognised
    /// and is woken like any other subscriber.
    pub fn add_body(&mut self, body: Bytes) {
        self.data = decode_group_message(body).unwrap_or_default().data;
    }
}

fn decode_group_message(body: Bytes) -> Option<GroupMessage> {
    match ClientEnvelope::decode(body).ok()?.payload? {
        Payload::GroupMessage(message) => Some(message),
        _ => None,
    }
}

pub(crate) fn is_welcome(topic: &[u8]) -> bool {
    topic.first() == Some(&(TopicKind::Welcome as u8))
}

/// A recipient's stored subscription to one topic.
pub(crate) struct Subscriber {
    pub(crate) channel: PushChannel,
    /// The sequence id at which the subscription starts. Only envelopes with a higher id trigger a push
    /// (PUSH-216).
    pub(crate) start: u64,
    pub(crate) include_commits: bool,
    pub(crate) epoch_base: u64,
    /// The concatenated HMAC keys of consecutive epochs, starting at `epoch_base`.
    pub(crate) keys: Bytes,
}

impl Subscriber {
    /// Returns the key from which the entries of the subscriber's allowlist of inviters are derived. Returns
    /// `None` unless the subscriber is a browser, `topic` is an invitation topic, and the subscription has a
    /// key.
    pub(crate) fn allowlist_key(&self, topic: &[u8]) -> Option<&[u8; HMAC_KEY_BYTES]> {
        let applies = self.channel == PushChannel::WebPush && invitation_topic::owner(topic).is_some();
        self.keys.first_chunk().filter(|_| applies)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum WakeDecision {
    Wake,
    /// No push is sent, because the subscriber is the envelope's sender.
    Suppress,
    Skip,
}

/// A filter that decides which subscribers an event wakes, and caps the hashing spent on recognising the
/// sender.
pub(crate) struct SubscriberFilter<'a> {
    pub(crate) event: &'a PushEvent,
    hashed_bytes: usize,
}

impl<'a> SubscriberFilter<'a> {
    pub(crate) const fn new(event: &'a PushEvent) -> Self {
        Self {
            event,
            hashed_bytes: 0,
        }
    }

    pub(crate) fn decide(&mut self, subscriber: &Subscriber) -> WakeDecision {
        let event = self.event;
        // A group message without a sender HMAC is meant for programs. Skip browsers, which would have to
        // show a notification for it.
        let is_for_programs = !is_welcome(&event.topic) && event.sender_hmac.is_empty();
        if event.sequence_id <= subscriber.start
            || (event.is_commit_or_proposal && !subscriber.include_commits)
            || (is_for_programs && subscriber.channel == PushChannel::WebPush)
        {
            return WakeDecision::Skip;
        }
        match self.is_sender(subscriber) {
            Some(true) => WakeDecision::Suppress,
            _ => WakeDecision::Wake,
        }
    }

    /// Returns whether `subscriber` sent the envelope, or `None` if the data or key is missing or the hashing
    /// budget is used up.
    fn is_sender(&mut self, subscriber: &Subscriber) -> Option<bool> {
        let event = Some(self.event).filter(|event| !event.data.is_empty())?;
        let index = (event.server_ns / EPOCH_NS).checked_sub(subscriber.epoch_base)?;
        let key = subscriber
            .keys
            .chunks(HMAC_KEY_BYTES)
            .nth(index.try_into().ok()?)?;
        self.hashed_bytes =
            Some(self.hashed_bytes + event.data.len()).filter(|sum| *sum <= HASHED_BYTES_MAX)?;
        Some(hmac(key, &event.data).verify_slice(&event.sender_hmac).is_ok())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const KEY: [u8; HMAC_KEY_BYTES] = [9; HMAC_KEY_BYTES];

    fn sent_in(epoch: u64, data: Vec<u8>) -> PushEvent {
        PushEvent {
            topic: vec![0; 17].into(),
            sequence_id: 1,
            server_ns: epoch * EPOCH_NS,
            is_commit_or_proposal: false,
            sender_hmac: hmac(&KEY, &data).finalize().into_bytes().to_vec().into(),
            data: data.into(),
            inviter: Bytes::new(),
        }
    }

    fn with_key_of_epoch_6() -> Subscriber {
        Subscriber {
            channel: PushChannel::Webhook,
            start: 0,
            include_commits: false,
            epoch_base: 5,
            keys: [[1; HMAC_KEY_BYTES], KEY].concat().into(),
        }
    }

    // PUSH-230
    #[test]
    fn a_push_to_the_sender_is_suppressed_only_by_the_key_for_the_envelope_epoch() {
        let verdicts = [4, 5, 6, 7]
            .map(|epoch| SubscriberFilter::new(&sent_in(epoch, vec![1])).decide(&with_key_of_epoch_6()));
        assert_eq!(
            verdicts,
            [
                WakeDecision::Wake,
                WakeDecision::Wake,
                WakeDecision::Suppress,
                WakeDecision::Wake
            ]
        );
    }

    // PUSH-230
    #[test]
    fn pushes_are_no_longer_suppressed_once_the_hashing_budget_is_exhausted() {
        let event = sent_in(6, vec![1; HASHED_BYTES_MAX / 2]);
        let mut filter = SubscriberFilter::new(&event);
        let verdicts = [(); 3].map(|()| filter.decide(&with_key_of_epoch_6()));
        assert_eq!(
            verdicts,
            [WakeDecision::Suppress, WakeDecision::Suppress, WakeDecision::Wake]
        );
    }
}
