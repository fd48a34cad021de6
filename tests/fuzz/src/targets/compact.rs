//! Fuzzes the compact form of posts, signatures and votes.

use conclave_conversation::{
    compact::{pack, unpack},
    values::Plaintext,
};

use super::outer_message::GROUP;

/// Checks that whatever unpacks has no second compact form, and that its text decodes to the same value.
pub fn run(data: &[u8]) {
    let membership = &GROUP.membership;
    if let Ok(plaintext) = unpack(data, membership) {
        assert_eq!(pack(&plaintext, membership).as_deref(), Some(data));
        assert_eq!(Plaintext::decode(&plaintext.encode()), Ok(plaintext));
    }
}
