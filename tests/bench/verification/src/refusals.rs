//! The cases in which a member's engine refuses an envelope: the whole step, from the bytes to its empty result.

use std::hint::black_box;

use conclave_conversation::{
    binding::{FramingError, Invitation, InvitationError, TopicKeys, seal_invitation},
    engine::{Choice, Context, Delivered, Effect, Engine, Feed, Ignored, Input, Local, Step, TimerId},
    membership::MembershipError,
    store::MemoryStore,
    test_support::{Conversation, registry, router_instance},
};
use conclave_crypto::{AgentKey, Signature, randomness::SeededRandomness, x25519};

use crate::cases::Case;

const JUNK: [u8; 4096] = [9; 4096];

/// What the attacker sends.
#[derive(Clone, Copy)]
pub(crate) enum Attack {
    /// A well-framed envelope that does not open. Only a member or the operator knows where to write it.
    ConversationJunk,
    /// Bytes on the invitation topic that do not open.
    InvitationJunk,
    /// An invitation with another agent's real card, but without its signature.
    ForgedSignature,
    /// A well-signed invitation whose sender's card names the Registry's key, but lacks its signature.
    ForgedCard,
}

pub(crate) struct Refusal {
    attack: Attack,
    engine: Engine,
    delivered: Delivered,
    /// The check at which the envelope must fail. An earlier one would make the case look cheap.
    reason: Ignored,
    keys: TopicKeys,
    key: AgentKey,
    signature: Signature,
}

fn handle(engine: &mut Engine, input: Input) -> Step {
    let randomness = &mut SeededRandomness::new(1);
    engine.handle(
        input,
        Context {
            now_ms: 1,
            randomness,
        },
    )
}

impl Refusal {
    pub(crate) fn new(attack: Attack) -> Self {
        let (pair, randomness) = (Conversation::new(2), &mut SeededRandomness::new(0));
        let (sender, receiver, keys) = (pair.agent(0), pair.agent(1), pair.keys());
        let mut local = Local::new(receiver.card.clone(), receiver.key.clone(), registry());
        local.policy.is_paced = false;
        let (mut engine, _) = Engine::open(
            local,
            &MemoryStore::new().snapshot(),
            Context {
                now_ms: 1,
                randomness,
            },
        )
        .expect("an empty store opens");
        let router_instance_id = router_instance(0);
        handle(&mut engine, Input::RouterInstance { router_instance_id });
        let mut invitation = Invitation::sign(
            &pair.membership,
            None,
            true,
            &sender.key,
            &receiver.id(),
            randomness,
        );
        let mut seal = |invitation: Invitation| {
            seal_invitation(&invitation.encode(), &receiver.card, randomness)
                .expect("a valid key")
                .data
        };
        let mut feed = Feed::Invitations;
        let (data, reason) = match attack {
            Attack::ConversationJunk => {
                handle(
                    &mut engine,
                    Input::Choice(Box::new(Choice::Know(sender.card.clone()))),
                );
                feed = Feed::Conversation(*pair.membership.conversation_id());
                let mut frame = keys.seal(&JUNK);
                frame[JUNK.len()] ^= 1;
                (frame, FramingError::Cipher.into())
            }
            Attack::InvitationJunk => (JUNK.to_vec(), InvitationError::Sealed.into()),
            Attack::ForgedSignature => {
                invitation.salt[0] ^= 1;
                (seal(invitation), InvitationError::WrongSignature.into())
            }
            Attack::ForgedCard => {
                const FIELD: &[u8] = br#""signature":""#;
                let field = invitation
                    .cards
                    .windows(FIELD.len())
                    .position(|bytes| bytes == FIELD);
                let digit = &mut invitation.cards[field.expect("a signed card") + FIELD.len()];
                *digit = if *digit == b'A' { b'B' } else { b'A' };
                invitation.signature = sender.key.sign(&invitation.signed_bytes(&receiver.id()));
                (
                    seal(invitation),
                    InvitationError::from(MembershipError::Card { index: 0 }).into(),
                )
            }
        };
        let reading = engine.reading(feed).expect("the feed is read");
        let delivered = Delivered {
            feed,
            reading,
            data,
            position: 0,
            router_instance_id,
            stored_ms: 0,
        };
        let (key, signature) = (receiver.key.clone(), receiver.key.sign(&delivered.data));
        Refusal {
            attack,
            engine,
            delivered,
            reason,
            keys,
            key,
            signature,
        }
    }
}

impl Case for Refusal {
    fn floor(&mut self) {
        let data = black_box(&self.delivered.data);
        let signatures = match self.attack {
            Attack::ConversationJunk => return assert!(self.keys.open(data).is_err()),
            Attack::InvitationJunk => 0,
            Attack::ForgedSignature | Attack::ForgedCard => 1,
        };
        let ephemeral = data.first_chunk().expect("a key's length");
        black_box(x25519::shared_secret(&self.key.x25519_secret(), ephemeral));
        for _ in 0..signatures {
            self.key
                .public_key()
                .verify(data, &self.signature)
                .expect("a valid signature");
        }
    }

    fn act(&mut self) {
        self.delivered.position += 1;
        let step = handle(
            &mut self.engine,
            Input::Delivered(Box::new(self.delivered.clone())),
        );
        assert_eq!(step.ignored, std::slice::from_ref(&self.reason));
        // A long flood also sets the timer that stores the feed's cursor.
        let is_cursor_timer = |effect: &Effect| {
            matches!(
                effect,
                Effect::SetTimer {
                    id: TimerId::InvitationCursor,
                    ..
                }
            )
        };
        assert!(step.transitions.is_empty() && step.effects.iter().all(is_cursor_timer));
    }
}
