//! Chooses the messages of one conversation that leave in one atomic publish (decision 0032). Start at `Bundle::cut`.

use super::message::Message;
use crate::binding::{Publication, TopicKeys};
use crate::engine::io::RouterKind;
use crate::engine::io::limits::BUNDLE_BYTES_MAX;

/// The first messages of a queue, ready to publish. Every attempt sends the same bytes.
#[derive(Clone, Debug)]
pub(crate) struct Bundle {
    /// Invitations and topic signatures, then one envelope for each message.
    envelopes: Vec<Publication>,
    /// The number of messages.
    messages: usize,
    /// Whether one message on the topic proves that all are stored. It does not if an earlier publish had only some of
    /// them, as can happen before a crash.
    is_proved_by_echo: bool,
}

impl Bundle {
    /// Takes the longest front part of `ready` that may share a publish with `envelopes`. The first message always goes.
    pub(super) fn cut(
        mut envelopes: Vec<Publication>,
        ready: &[&Message],
        keys: &TopicKeys,
        router: RouterKind,
    ) -> Option<Self> {
        let (first, others) = ready.split_first()?;
        let wrap = |message: &Message| keys.publication(&message.signed().to_canonical_bytes());
        envelopes.push(wrap(first));
        let mut bundle = Bundle {
            envelopes,
            messages: 1,
            is_proved_by_echo: router == RouterKind::Backend && !first.is_attempted(),
        };
        if router == RouterKind::Specification || first.goes_alone() {
            return Some(bundle);
        }
        for next in others {
            // A publish has one mode for all its messages.
            if next.goes_alone() || next.is_attempted() != first.is_attempted() {
                break;
            }
            let envelope = wrap(next);
            if bundle.bytes() + envelope.data.len() > BUNDLE_BYTES_MAX {
                break;
            }
            bundle.envelopes.push(envelope);
            bundle.messages += 1;
        }
        Some(bundle)
    }

    /// All envelopes, in the order of the publish.
    pub(crate) fn envelopes(&self) -> &[Publication] {
        &self.envelopes
    }

    /// Whether the bundle was cut for the topic of `keys`.
    pub(super) fn is_for(&self, keys: &TopicKeys) -> bool {
        let last = self.envelopes.last();
        last.is_some_and(|last| last.topic == keys.topic().as_bytes())
    }

    pub(crate) fn bytes(&self) -> usize {
        self.envelopes.iter().map(|envelope| envelope.data.len()).sum()
    }

    pub(super) fn message_envelopes(&self) -> &[Publication] {
        &self.envelopes[self.envelopes.len() - self.messages..]
    }

    /// Whether a delivered envelope proves that the Router stored the bundle. A topic signature proves nothing, because
    /// other members publish it too.
    pub(super) fn is_proved_by(&self, data: &[u8]) -> bool {
        self.is_proved_by_echo && self.message_envelopes().iter().any(|own| own.data == data)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::outbox::Purpose;
    use crate::test_support::Conversation;
    use crate::values::ActionHash;

    #[test]
    fn a_bundle_stops_at_its_size_limit_but_the_first_message_always_goes() {
        let pair = Conversation::new(2);
        let (keys, signed) = (
            pair.keys(),
            pair.action_signature(0, ActionHash::from_bytes([1; 32])),
        );
        let message = Message::new(0, signed.encoded().clone(), &[], Purpose::Ordinary);
        let each = keys.seal(&message.signed().to_canonical_bytes()).len();
        for (room, messages) in [(0, 1), (2 * each - 1, 1), (2 * each, 2)] {
            let filler = Publication::new(Vec::new(), vec![0; BUNDLE_BYTES_MAX - room]);
            let bundle = Bundle::cut(vec![filler], &[&message; 3], &keys, RouterKind::Backend);
            assert_eq!(bundle.unwrap().messages, messages);
        }
    }
}
