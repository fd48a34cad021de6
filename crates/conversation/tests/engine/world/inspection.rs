//! Lets tests inspect sent messages and stored history, and inject crafted messages.

use conclave_conversation::binding::{HintedMessage, RetentionEpoch, TopicKeys, TopicSignature};
use conclave_conversation::engine::history;
use conclave_conversation::membership::Membership;
use conclave_conversation::outer_message::{open_outer_message, seal_outer_message};
use conclave_conversation::test_support::{self, Agent, wire};
use conclave_conversation::values::{DirectPacket, EvidenceStatement, Plaintext, RecordHash};
use conclave_crypto::{EncodedSignedMessage, SignedMessage, WireVersions};

use super::World;

impl World {
    /// Opens every ordered message of a conversation with the key of its sender, who is also a recipient.
    pub(crate) fn opened_messages(&self, membership: &Membership) -> Vec<(usize, Plaintext)> {
        let topic = self.keys(membership).topic();
        self.router
            .log
            .iter()
            .filter(|ordered| ordered.envelope.topic == topic.as_bytes())
            .flat_map(|ordered| &ordered.messages)
            .filter_map(|message| {
                let sender = self
                    .members
                    .iter()
                    .position(|member| member.id() == message.sender())?;
                let agent = &self.members[sender].agent;
                let live = test_support::history_versions();
                let outer = open_outer_message(message, membership, &agent.card, &agent.key, &live).ok()?;
                Some((sender, outer.plaintext))
            })
            .collect()
    }

    /// Returns the sender and kind of each ordered message of a conversation.
    pub(crate) fn message_kinds(&self, membership: &Membership) -> Vec<(usize, &'static str)> {
        self.opened_messages(membership)
            .into_iter()
            .map(|(sender, plaintext)| (sender, plaintext_kind(&plaintext)))
            .collect()
    }

    pub(crate) fn count_messages(&self, membership: &Membership, kind: &str) -> usize {
        self.message_kinds(membership)
            .iter()
            .filter(|(_, found)| *found == kind)
            .count()
    }

    /// Reads and verifies a member's history of a conversation.
    pub(crate) fn history(&self, member: usize, membership: &Membership) -> Vec<history::HistoryEntry> {
        history::read(
            &self.members[member].store.snapshot(),
            membership.conversation_id(),
            &test_support::registry(),
            &test_support::history_versions(),
        )
        .expect("a verified history")
        .map_or_else(Vec::new, |history| history.entries)
    }

    pub(crate) fn chain(&self, member: usize, membership: &Membership) -> Vec<RecordHash> {
        self.history(member, membership)
            .iter()
            .map(|entry| entry.record_hash)
            .collect()
    }

    /// Appends a message directly to the Router's log, without an engine.
    pub(crate) fn inject(&mut self, membership: &Membership, message: EncodedSignedMessage) {
        let envelope = wire::envelope(
            &self.keys(membership),
            &[self.hinted_message(membership, &message)],
        );
        self.router.append(envelope, Some(message));
    }

    /// Returns `message` in the wire form in which its sender would publish it, with its hint (an unsigned
    /// label that gives the message's kind).
    pub(crate) fn hinted_message(
        &self,
        membership: &Membership,
        message: &EncodedSignedMessage,
    ) -> HintedMessage {
        let sender = self.members.iter().find(|member| member.id() == message.sender());
        wire::hinted_message(message, membership, &sender.unwrap_or(&self.members[0]).agent)
    }

    /// Publishes the topic signature of `signer` (its promise to keep reading the topic), bypassing its
    /// engine.
    pub(crate) fn sign_topic(&mut self, signer: usize, membership: &Membership, keys: &TopicKeys) {
        let signature =
            TopicSignature::sign(membership, keys, &self.members[signer].agent.key).expect("a member");
        self.router.append(
            keys.seal_publication(RetentionEpoch::GENESIS, &signature.encode()),
            None,
        );
    }

    /// Returns the topic keys that honest members use for the conversation.
    pub(crate) fn keys(&self, membership: &Membership) -> TopicKeys {
        let mut members = self.members.iter();
        members
            .find_map(|member| TopicKeys::derive(membership, &member.agent.key))
            .expect("one of the first two")
    }

    /// Seals `plaintext` in an outer message from `sender` to all members.
    pub(crate) fn seal_outer(
        &mut self,
        sender: usize,
        membership: &Membership,
        plaintext: &[u8],
    ) -> EncodedSignedMessage {
        let this = &mut self.members[sender];
        let version = this.release.emits;
        let Agent { card, key } = &this.agent;
        seal_outer_message(plaintext, membership, card, key, version, &mut this.randomness)
            .expect("a sealed message")
            .into_encoded()
    }

    /// Seals `plaintext` like [`outer`](Self::outer), but so that the members in `away` cannot open it.
    pub(crate) fn seal_outer_except(
        &mut self,
        sender: usize,
        membership: &Membership,
        plaintext: &[u8],
        away: &[usize],
    ) -> EncodedSignedMessage {
        let whole = self.seal_outer(sender, membership, plaintext);
        let Agent { card, key } = &self.members[sender].agent;
        let verified = whole
            .verify(card, &WireVersions::for_live_messages())
            .expect("own message");
        let mut body: serde_json::Value = serde_json::from_slice(verified.body()).expect("a sealed body");
        for member in away {
            let id = self.members[*member].id();
            let index = membership
                .agent_ids()
                .iter()
                .position(|member| *member == id)
                .expect("a member");
            let key = body["recipients"][index]["encrypted_key"]
                .as_str()
                .expect("a key")
                .to_owned();
            let other = if key.starts_with('A') { "B" } else { "A" };
            body["recipients"][index]["encrypted_key"] = format!("{other}{}", &key[1..]).into();
        }
        let body = conclave_crypto::canonical_json::encode(&body);
        SignedMessage::sign(
            card,
            key,
            &membership.agent_ids(),
            verified.message_id(),
            &body,
            verified.version(),
        )
        .expect("a signed message")
        .into_encoded()
    }
}

pub(crate) fn statement(message: &EncodedSignedMessage) -> EvidenceStatement {
    use conclave_conversation::values::ClosedSchemaValue;
    let card = (0..64)
        .map(Agent::new)
        .find(|agent| agent.id() == message.sender())
        .expect("an agent")
        .card;
    let message = message
        .verify(&card, &test_support::history_versions())
        .expect("a signed statement");
    EvidenceStatement::decode_with_versions(&test_support::history_versions(), message.body())
        .expect("a statement")
}

pub(crate) fn plaintext_kind(plaintext: &Plaintext) -> &'static str {
    match plaintext {
        Plaintext::Packet(DirectPacket::ActionProposal(_)) => "proposal",
        Plaintext::Packet(DirectPacket::ActionCertifiedRecord(_)) => "copy",
        Plaintext::Packet(DirectPacket::CertifiedRecord(_)) => "head",
        Plaintext::Packet(DirectPacket::CatchUpRequest(_)) => "request",
        Plaintext::Packet(DirectPacket::CatchUpPage(_)) => "page",
        Plaintext::Packet(DirectPacket::CatchUpIncomplete(_)) => "incomplete",
        Plaintext::Packet(DirectPacket::CompletedReanchor(_)) => "completed",
        Plaintext::Notice(_) => "notice",
        Plaintext::Evidence(message) => match statement(message) {
            EvidenceStatement::ActionSignature(_) => "signature",
            EvidenceStatement::DurabilityVote(_) => "vote",
            EvidenceStatement::ReanchorVote(_) => "reanchor",
            EvidenceStatement::CatchUpAttestation(_) => "attestation",
        },
    }
}
