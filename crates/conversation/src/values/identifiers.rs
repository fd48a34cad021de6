//! The protocol's id and hash types: a four-character prefix and 32 bytes in canonical unpadded base64url.

use conclave_crypto::nominal_identifier;
use conclave_crypto::randomness::{Randomness, random_array};

nominal_identifier! {
    /// A conversation's id, derived only from its members' ids.
    pub struct ConversationId("cnv_", 32);

    /// The hash of a membership descriptor.
    pub struct MembershipHash("mbr_", 32);

    /// A post's id, unique per author: 32 random bytes.
    pub struct PostId("pst_", 32);

    /// The hash of a post intent.
    pub struct PostIntentHash("pit_", 32);

    /// The hash of an anchor body.
    pub struct AnchorHash("anc_", 32);

    /// The hash of an action core.
    pub struct ActionHash("ach_", 32);

    /// The hash of a record core.
    pub struct RecordHash("rch_", 32);

    /// The id of a pending delivery: 32 random bytes, opaque to the host application.
    pub struct DeliveryToken("dlv_", 32);
}

impl PostId {
    /// Generates a random post id.
    pub fn generate(randomness: &mut (impl Randomness + ?Sized)) -> Self {
        Self::from_bytes(random_array(randomness))
    }
}

impl DeliveryToken {
    /// Generates a random delivery token.
    pub fn generate(randomness: &mut (impl Randomness + ?Sized)) -> Self {
        Self::from_bytes(random_array(randomness))
    }
}
