//! Fuzzes the decoding of invitations, in both encrypted and decrypted form.

use conclave_conversation::{
    binding::{ForgedSenderCache, Invitation, open_invitation},
    test_support::{history_versions, registry},
};

use super::outer_message::GROUP;

/// The index of the member of [`GROUP`] that receives the invitations.
pub const RECEIVER: usize = 2;

/// Decodes the input first as an encrypted invitation and then as a decrypted one.
pub fn run(data: &[u8]) {
    let receiver = GROUP.agent(RECEIVER);
    let _ = open_invitation(data, &receiver.id(), &receiver.key);
    verifies_once_signed(data);
}

/// Parses a decrypted invitation and signs it, as any stranger could, so that verification reaches its agent
/// cards. Returns whether the invitation verifies, and if so checks that the resulting membership matches it.
pub fn verifies_once_signed(data: &[u8]) -> bool {
    let Ok(mut invitation) = Invitation::parse(data) else {
        return false;
    };
    assert_eq!(invitation.encode(), data);
    let sender = GROUP.agent(0);
    let receiver = GROUP.agent(RECEIVER);
    invitation.signature = sender.key.sign(&invitation.signed_bytes(&receiver.id()));
    let Ok((membership, signer)) = invitation.verify(
        &receiver.card,
        &registry(),
        &history_versions(),
        &mut ForgedSenderCache::default(),
    ) else {
        return false;
    };
    assert_eq!(signer, sender.id());
    assert_eq!(*membership.conversation_id(), invitation.conversation_id);
    assert!(membership.contains(&signer) && membership.contains(&receiver.id()));
    true
}
