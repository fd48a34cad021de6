//! Fuzzes the compact form of posts, signatures and votes.

use conclave_conversation::{
    compact::{pack, unpack},
    values::Plaintext,
};

use super::outer_message::GROUP;

/// Checks that any input that unpacks also packs to the same bytes, and that the plaintext survives a round
/// trip through its text encoding.
pub fn run(data: &[u8]) {
    let membership = &GROUP.membership;
    if let Ok(plaintext) = unpack(data, membership) {
        assert_eq!(pack(&plaintext, membership).as_deref(), Some(data));
        assert_eq!(Plaintext::decode(&plaintext.encode()), Ok(plaintext));
    }
}
