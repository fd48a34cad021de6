//! Fuzzes the envelopes of a conversation's topic, and the outer messages, signatures and notices in them.

use std::sync::LazyLock;

use conclave_conversation::{
    binding::{TopicContent, TopicKeys},
    test_support::Conversation,
};

/// The conversation for which the corpus was made.
pub static GROUP: LazyLock<Conversation> = LazyLock::new(|| Conversation::new(4));
/// The topic and keys of [`GROUP`].
pub static KEYS: LazyLock<TopicKeys> = LazyLock::new(|| GROUP.keys());

/// Reads the input as a frame, and also as content, because no fuzzer gets past the cipher. Checks that whatever
/// decodes also encodes to the same bytes.
pub fn run(data: &[u8]) {
    if let Ok(content) = KEYS.open(data) {
        assert_eq!(KEYS.open(&KEYS.seal(&content)), Ok(content));
    }
    // Input that starts like a packed message is unpacked here.
    let frame = KEYS.seal(data);
    if let Ok(content) = KEYS.open(&frame) {
        assert_eq!(KEYS.seal(&content), frame);
    }
    let encoded = match TopicContent::parse(data) {
        Ok(TopicContent::Message(message)) => message.to_canonical_bytes(),
        Ok(TopicContent::Invitation(invitation)) => invitation.encode(),
        Ok(TopicContent::Signature(signature)) => {
            let _ = signature.signer(&GROUP.membership, &KEYS);
            signature.encode()
        }
        Ok(TopicContent::Full(notice)) => {
            let _ = notice.signer(&GROUP.membership);
            notice.encode()
        }
        Ok(TopicContent::Head(message)) => message.encode(),
        Err(_) => return,
    };
    assert_eq!(encoded, data);
    assert_eq!(KEYS.open(&KEYS.seal(data)), Ok(encoded));
}
