//! Fuzzes invitations, sealed and opened.

use conclave_conversation::{
    binding::{ForgedSenderCache, Invitation, open_invitation},
    test_support::{history_versions, registry},
};

use super::outer_message::GROUP;

/// The member of [`GROUP`] that receives the invitations.
pub const RECEIVER: usize = 2;

/// Reads the input as a sealed invitation, and also as an opened one.
pub fn run(data: &[u8]) {
    let receiver = GROUP.agent(RECEIVER);
    let _ = open_invitation(data, &receiver.id(), &receiver.key);
    verifies_once_signed(data);
}

/// Signs an opened invitation, as any stranger could, so that its cards are read. Checks that a verified
/// membership is the one that the invitation names, and returns whether there is one.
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
