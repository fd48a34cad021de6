//! Makes one member publish false post notices. Its engine is otherwise honest, so all of the protocol's
//! guarantees must still hold.

use conclave_conversation::{
    binding::MessageKindHint,
    engine::DeliveredEnvelope,
    outer_message::seal_outer_message,
    test_support::wire,
    values::{Content, Plaintext, PostId, PostIntent, PostIntentKind},
};
use conclave_crypto::{WIRE_VERSION, randomness::random_array};

use super::world::{MS, SECOND, ScheduledEvent, World};

/// The maximum number of false notices in one run.
const LIES_MAX: usize = 6;

/// The member that publishes false notices, and the notices it has published so far.
pub(super) struct Liar {
    member: usize,
    notices: Vec<PostIntent>,
}

impl World {
    /// Picks the member that will publish false notices, and schedules its first one.
    pub(super) fn choose_liar(&mut self) {
        self.liar = Some(Liar {
            member: self.random.below(self.members.len()),
            notices: Vec::new(),
        });
        self.history.has_false_notices = true;
        self.schedule(2 * SECOND, ScheduledEvent::FalseNotice);
    }

    /// Publishes one false notice in the first conversation, and schedules the next.
    pub(super) fn send_false_notice(&mut self) {
        let Some(liar) = self.liar.as_ref().filter(|liar| liar.notices.len() < LIES_MAX) else {
            return;
        };
        let member = liar.member;
        let earlier = liar.notices.clone();
        let membership = &self.conversations[0];
        let mut post = PostIntent {
            sharness_version: WIRE_VERSION,
            kind: PostIntentKind,
            conversation_id: *membership.conversation_id(),
            membership_hash: *membership.hash(),
            author_agent_id: self.members[member].agent.id(),
            post_id: PostId::from_bytes(random_array(&mut self.members[member].randomness)),
            content: Content::text("a lie").expect("a short text is content"),
        };
        let is_proposed = match self.random.below(5) {
            // The post is never proposed.
            0 => false,
            1 => {
                post.author_agent_id = *self.random.pick(&self.history.agents);
                false
            }
            2 if !earlier.is_empty() => {
                post = self.random.pick(&earlier).clone();
                false
            }
            _ => self.members[member].engine.is_some(),
        };
        self.publish_lie(member, &post);
        if is_proposed {
            self.post_as(Some(post.post_id), member, 0);
        }
        self.schedule(
            self.random.between(100 * MS, 10 * SECOND),
            ScheduledEvent::FalseNotice,
        );
    }

    fn publish_lie(&mut self, member: usize, post: &PostIntent) {
        let keys = self.true_keys(&post.conversation_id);
        let membership = &self.conversations[0];
        let this = &mut self.members[member];
        let plaintext = Plaintext::Notice(Box::new(post.clone()));
        let card = &this.agent.card;
        let key = &this.agent.key;
        let signed = seal_outer_message(
            &plaintext.encode(),
            membership,
            card,
            key,
            WIRE_VERSION,
            &mut this.randomness,
        )
        .expect("a member can seal");
        let envelope = wire::envelope(
            &keys,
            &[wire::hinted_message(signed.encoded(), membership, &this.agent)],
        );
        if let Some(liar) = &mut self.liar {
            liar.notices.push(post.clone());
        }
        self.history
            .add_note(self.now_us, format!("{member} lies in a notice"));
        self.publish(&envelope);
    }

    /// Filters all notices out of an envelope delivered to the lying member. Its own false notices would stop
    /// its engine as if its key had been stolen, and the other members' notices would make it wait for their
    /// posts, which a real attacker would not do.
    pub(super) fn hide_notices_from_liar(&mut self, member: usize, delivered: &mut DeliveredEnvelope) {
        if self.liar.as_ref().is_some_and(|liar| liar.member == member) {
            self.change_delivered(member, delivered, |_, _, messages| {
                messages.retain(|message| !matches!(message.hint(), MessageKindHint::Notice(..)));
            });
        }
    }

    /// Makes the lying member post once more. It could stall a small conversation simply by staying silent,
    /// but it must not be able to keep posting while preventing the others from posting.
    pub(super) fn let_liar_post(&mut self) {
        if let Some(liar) = &self.liar {
            self.post(liar.member, 0);
        }
    }
}
