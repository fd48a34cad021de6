//! Fuzzes the envelopes of a conversation's topic, and the outer messages, signatures and notices in them.

use std::sync::LazyLock;

use conclave_conversation::{
    binding::{HintedMessage, RetentionEpoch, TopicContent, TopicKeys},
    test_support::{Conversation, history_versions},
};

/// The conversation that the corpus was generated for.
pub static GROUP: LazyLock<Conversation> = LazyLock::new(|| Conversation::new(4));
/// The topic and keys of [`GROUP`].
pub static KEYS: LazyLock<TopicKeys> = LazyLock::new(|| GROUP.keys());

/// Decodes the input as an encrypted frame, and also as decrypted content, because a fuzzer cannot produce
/// valid ciphertext. Checks that any input that decodes also encodes to the same bytes.
pub fn run(data: &[u8]) {
    if let Ok(content) = KEYS.open(data) {
        assert_eq!(KEYS.open(&KEYS.seal(RetentionEpoch::NONE, &content)), Ok(content));
    }
    let encoded = match TopicContent::parse(data) {
        Ok(TopicContent::Messages(messages)) => {
            let member = GROUP.agent(0);
            for message in &messages {
                let _ = message.open(&GROUP.membership, &member.card, &member.key, &history_versions());
            }
            HintedMessage::encode_all(&messages)
        }
        Ok(TopicContent::Invitation(invitation)) => invitation.encode(),
        Ok(TopicContent::Signature(signature)) => {
            let _ = signature.verified_signer(&GROUP.membership, &KEYS);
            signature.encode()
        }
        Ok(TopicContent::QuotaFull(notice)) => {
            let _ = notice.verified_signer(&GROUP.membership);
            notice.encode()
        }
        Ok(TopicContent::Head(message)) => message.encode(),
        Ok(TopicContent::Nudge(random)) => [&[5][..], &random].concat(),
        Err(_) => return,
    };
    assert_eq!(encoded, data);
    assert_eq!(KEYS.open(&KEYS.seal(RetentionEpoch::NONE, data)), Ok(encoded));
}
