//! Chooses the messages of one conversation that leave in one atomic publish (decision 0032). Start at `Bundle::cut`.

use super::limits::BUNDLE_BYTES_MAX;
use super::outbox::Envelope;
use crate::binding::{Publication, TopicKeys};

/// What the Router promises about a publish.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum RouterKind {
    /// The Backend API: it stores several envelopes atomically and in order, and recognizes a retry by its bytes.
    #[default]
    Backend,
    /// The conversation specification's Router: it takes one message at a time, and only its answer is a receipt.
    Specification,
}

/// The first messages of a queue, ready to publish. Every attempt sends the same bytes.
#[derive(Clone, Debug)]
pub(super) struct Bundle {
    /// Invitations and topic signatures, then one envelope for each message.
    pub(super) envelopes: Vec<Publication>,
    /// The number of messages.
    pub(super) messages: usize,
    /// Whether one message on the topic proves that all are stored. It does not if an earlier publish had only some of
    /// them, as can happen before a crash.
    is_proved_by_echo: bool,
}

impl Bundle {
    /// Takes the longest front part of `ready` that may share a publish with `envelopes`. The first message always goes.
    pub(super) fn cut(
        mut envelopes: Vec<Publication>,
        ready: &[&Envelope],
        keys: &TopicKeys,
        router: RouterKind,
    ) -> Option<Self> {
        let (first, others) = ready.split_first()?;
        let wrap = |envelope: &Envelope| keys.publication(&envelope.message.to_canonical_bytes());
        envelopes.push(wrap(first));
        let mut bundle = Bundle {
            envelopes,
            messages: 1,
            is_proved_by_echo: router == RouterKind::Backend && !first.attempted,
        };
        if router == RouterKind::Specification || first.goes_alone() {
            return Some(bundle);
        }
        for next in others {
            // A publish has one mode for all its messages.
            if next.goes_alone() || next.attempted != first.attempted {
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

    pub(super) fn bytes(&self) -> usize {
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

impl Envelope {
    /// Invitations need several shards, and a catch-up answer is large. Either would delay a vote in the same publish.
    fn goes_alone(&self) -> bool {
        self.invites || self.answer_to.is_some() || self.is_split_off
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_support::Conversation;
    use crate::values::ActionHash;

    #[test]
    fn a_bundle_stops_at_its_size_limit_but_the_first_message_always_goes() {
        let pair = Conversation::new(2);
        let (keys, signed) = (
            pair.keys(),
            pair.action_signature(0, ActionHash::from_bytes([1; 32])),
        );
        let envelope = Envelope {
            sequence: 0,
            outbound_id: signed.encoded().message_id(),
            message: signed.encoded().clone(),
            invites: false,
            plaintext: None,
            is_split_off: false,
            attempted: false,
            answer_to: None,
        };
        let each = keys.seal(&envelope.message.to_canonical_bytes()).len();
        for (room, messages) in [(0, 1), (2 * each - 1, 1), (2 * each, 2)] {
            let filler = Publication {
                topic: Vec::new(),
                data: vec![0; BUNDLE_BYTES_MAX - room],
            };
            let bundle = Bundle::cut(vec![filler], &[&envelope; 3], &keys, RouterKind::Backend);
            assert_eq!(bundle.unwrap().messages, messages);
        }
    }
}
