//! Chooses which of a conversation's messages are sent together in one atomic publish, called a bundle
//! (decision 0032). Start at `PublishBundle::build`.

use super::message::{MessagePurpose, OutboxMessage};
use crate::binding::{HintedMessage, OutgoingEnvelope, PushKey, RetentionEpoch, TopicKeys};
use crate::engine::io::RouterKind;
use crate::engine::io::limits::BUNDLE_BYTES_MAX;

/// A batch of messages from the front of a queue, ready to be published atomically. Every attempt sends the
/// same bytes.
#[derive(Clone, Debug)]
pub(crate) struct PublishBundle {
    /// The envelopes to publish: any invitations and topic signatures, then the messages, which usually share
    /// one envelope.
    envelopes: Vec<OutgoingEnvelope>,
    /// For each message, the index of the envelope that carries it.
    envelope_indexes: Vec<usize>,
    /// Whether reading one of the message envelopes back from the topic proves that the whole bundle was
    /// stored. It does not if an earlier publish, such as one before a crash, may have contained only some of
    /// the messages.
    is_confirmed_by_echo: bool,
}

impl PublishBundle {
    /// Builds a bundle from `envelopes` and the longest prefix of `ready` that can share a publish with them.
    /// The first message is always included.
    pub(super) fn build(
        mut envelopes: Vec<OutgoingEnvelope>,
        ready: &[&OutboxMessage],
        keys: &TopicKeys,
        push_key: &PushKey,
        router: RouterKind,
    ) -> Option<Self> {
        let (first, others) = ready.split_first()?;
        let mut bytes = total_bytes(&envelopes) + first.hinted_message().published_bytes_max();
        let joins = |next: &&&OutboxMessage| {
            bytes += next.hinted_message().published_bytes_max();
            router == RouterKind::Backend
                && next.can_bundle_with(first)
                // The send mode (`initial` or `retry`) applies to every message in a publish.
                && next.is_attempted() == first.is_attempted()
                && bytes <= BUNDLE_BYTES_MAX
        };
        let messages = &ready[..=others.iter().take_while(joins).count()];
        let mut envelope_indexes = Vec::new();
        for run in messages.chunk_by(|one, next| one.shares_envelope() && next.shares_envelope()) {
            envelope_indexes.resize(envelope_indexes.len() + run.len(), envelopes.len());
            let content = HintedMessage::encode_all(run.iter().map(|message| message.hinted_message()));
            let epoch = run.iter().map(|message| message.epoch()).max();
            envelopes.push(match run[0].purpose() {
                MessagePurpose::Notice => keys.publication_with_push(&content, push_key),
                _ => keys.seal_publication(epoch.unwrap_or(RetentionEpoch::NONE), &content),
            });
        }
        Some(PublishBundle {
            envelopes,
            envelope_indexes,
            is_confirmed_by_echo: router == RouterKind::Backend && !first.is_attempted(),
        })
    }

    /// Returns all of the bundle's envelopes, in publish order.
    pub(crate) fn envelopes(&self) -> &[OutgoingEnvelope] {
        &self.envelopes
    }

    /// Returns whether the bundle was built for the topic that `keys` belong to.
    pub(super) fn is_for_topic(&self, keys: &TopicKeys) -> bool {
        let last = self.envelopes.last();
        last.is_some_and(|last| last.topic == keys.topic().as_bytes())
    }

    pub(crate) fn bytes(&self) -> usize {
        total_bytes(&self.envelopes)
    }

    /// Returns, for each message, the index of the envelope that carries it.
    pub(crate) fn envelope_indexes(&self) -> &[usize] {
        &self.envelope_indexes
    }

    fn message_envelopes(&self) -> &[OutgoingEnvelope] {
        &self.envelopes[self.envelope_indexes[0]..]
    }

    /// Returns whether an envelope read from the topic proves that the Router stored this bundle. A topic
    /// signature proves nothing, because other members publish it too.
    pub(super) fn is_confirmed_by(&self, data: &[u8]) -> bool {
        self.is_confirmed_by_echo && self.message_envelopes().iter().any(|own| own.data == data)
    }
}

fn total_bytes(envelopes: &[OutgoingEnvelope]) -> usize {
    envelopes.iter().map(|envelope| envelope.data.len()).sum()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::binding::{FRAME_BYTES_MAX, MessageKindHint};
    use crate::engine::io::limits::{BUNDLE_MESSAGES_MAX, SHARING_MESSAGE_BYTES_MAX};
    use crate::test_support::{Agent, Conversation};
    use crate::values::ActionHash;

    fn message(form_bytes: usize) -> OutboxMessage {
        let action = ActionHash::from_bytes([1; 32]);
        let signed = Conversation::new(2).action_signature(0, action).encoded().clone();
        let hinted = HintedMessage::new(MessageKindHint::Signature(action), vec![0; form_bytes]);
        OutboxMessage::new(
            0,
            signed.clone(),
            hinted,
            signed.into(),
            MessagePurpose::Ordinary,
            RetentionEpoch::NONE,
        )
    }

    fn cut(leading: Vec<OutgoingEnvelope>, ready: &[&OutboxMessage]) -> PublishBundle {
        let keys = Conversation::new(2).keys();
        let push_key = PushKey::derive(&Agent::new(0).key, &keys.topic());
        PublishBundle::build(leading, ready, &keys, &push_key, RouterKind::Backend).unwrap()
    }

    #[test]
    fn a_bundle_stops_at_its_size_limit_but_always_includes_the_first_message() {
        let message = message(500);
        let each = message.hinted_message().published_bytes_max();
        for (room, envelope_indexes) in [(0, &[1][..]), (2 * each - 1, &[1]), (2 * each, &[1, 1])] {
            let filler = OutgoingEnvelope::new(Vec::new(), vec![0; BUNDLE_BYTES_MAX - room]);
            assert_eq!(
                cut(vec![filler], &[&message; 3]).envelope_indexes,
                envelope_indexes
            );
        }
    }

    #[test]
    fn a_long_message_gets_its_own_envelope_so_that_envelopes_stay_within_the_size_limit() {
        let [short, long] = [0, 1].map(|more| message(SHARING_MESSAGE_BYTES_MAX + more));
        let bundle = cut(Vec::new(), &[&short, &short, &long, &long, &short]);
        assert_eq!(bundle.envelope_indexes, [0, 0, 1, 2, 3]);
        assert!(bundle.envelopes[1].data.len() <= long.hinted_message().published_bytes_max());
        let fullest = cut(Vec::new(), &[&short; BUNDLE_MESSAGES_MAX]);
        assert!(fullest.envelopes.len() == 1 && fullest.bytes() <= FRAME_BYTES_MAX);
    }
}
