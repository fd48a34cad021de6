//! Simulates Byzantine members. Each has real keys and runs a normal engine, but may withhold the engine's
//! messages, seal them to only some members, and send arbitrary extra messages under false epochs.
//!
//! All Byzantine members of a seed share their [`knowledge`] and one random plan, which ranges
//! from silence to every attack at once. `attacks`, `split`, `secrets` and `forgeries` implement the attacks,
//! and `messages` builds their messages.

mod attacks;
mod forgeries;
mod knowledge;
mod messages;
mod secrets;
mod split;

use std::rc::Rc;

use conclave_conversation::{
    binding::{HintedMessage, RetentionEpoch},
    engine::{DeliveredEnvelope, PublishAttempt},
    outer_message::OuterMessage,
    values::{ConversationId, DirectPacket, Plaintext},
};

use self::{knowledge::SharedKnowledge, secrets::TopicBridge};
use super::{
    history::MessageSummary,
    world::{MS, SECOND, ScheduledEvent, World},
};
use crate::random::Random;

pub(super) use self::forgeries::Forgeries;

/// An attack that a Byzantine member runs in addition to its engine.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Attack {
    /// Sends two conflicting proposals that extend the same head.
    Equivocate,
    /// Sends two proposals that extend the same head, and signs both, so that one may be certified while some
    /// members have locked the other.
    SplitLocks,
    /// Signs any action, votes for any record, and votes for more than one re-anchor.
    SignAll,
    /// Replays any member's earlier messages, unchanged or in a new envelope.
    Replay,
    /// Responds to catch-up requests with no item, the wrong item, or an incorrect `hasMore`.
    RespondWithJunk,
    /// Sends catch-up requests, votes for nonexistent records, and random bytes.
    Flood,
    /// Assembles certificates itself and reveals them late, to chosen members.
    RevealLate,
    /// Sends invitations with wrong conversation secrets, and requests the real secret.
    NameSecrets,
    /// Publishes honest members' messages before their senders do, either corrupted or with false hints. Also
    /// publishes unsigned short-form messages.
    Forge,
}

impl Attack {
    const ALL: [Self; 9] = [
        Self::Equivocate,
        Self::SplitLocks,
        Self::SignAll,
        Self::Replay,
        Self::RespondWithJunk,
        Self::Flood,
        Self::RevealLate,
        Self::NameSecrets,
        Self::Forge,
    ];
}

/// The plan and the shared state of a seed's Byzantine members.
pub(super) struct Adversary {
    /// The virtual time at which the attacks start. The delay gives conversations time to start.
    turns_us: u64,
    /// The fraction of their engines' messages that the Byzantine members withhold, in thousandths.
    withheld: u64,
    /// The fraction of their engines' messages that the Byzantine members seal to only some members, in
    /// thousandths.
    sealed_away: u64,
    /// Whether the Byzantine members withhold all of their engines' signatures and votes, in order to reveal
    /// certificates later.
    holds_back: bool,
    /// Whether the Byzantine members respond to every catch-up request with "incomplete".
    denies: bool,
    attacks: Vec<Attack>,
    is_silent: bool,
    knowledge: SharedKnowledge,
    bridge: Option<TopicBridge>,
    /// The random generator for the retention epochs of the adversary's envelopes. It is separate from the
    /// run's generator, so that using it does not affect any other random choice.
    epochs: Random,
}

impl Adversary {
    pub(super) fn generate(random: &Random, seed: u64) -> Self {
        let share = || {
            if random.chance(400) {
                random.between(50, 1000)
            } else {
                0
            }
        };
        let withheld = share();
        let sealed_away = share();
        let holds_back = random.chance(120);
        // Withheld signatures and votes must be revealed eventually.
        let does = |kind: &Attack| random.chance(450) || (holds_back && *kind == Attack::RevealLate);
        Adversary {
            turns_us: if random.chance(200) {
                0
            } else {
                random.between(2 * SECOND, 20 * SECOND)
            },
            withheld,
            sealed_away,
            holds_back,
            denies: random.chance(250),
            attacks: Attack::ALL.into_iter().filter(does).collect(),
            is_silent: false,
            knowledge: SharedKnowledge::default(),
            bridge: None,
            epochs: Random::new(seed.rotate_left(32)),
        }
    }
}

impl Adversary {
    /// Stops withholding messages and sending conflicting proposals, so that posts can be certified while an
    /// honest member is offline. The other attacks continue.
    pub(super) fn cooperate(&mut self) {
        (self.withheld, self.sealed_away, self.holds_back) = (0, 0, false);
        self.attacks
            .retain(|kind| !matches!(kind, Attack::Equivocate | Attack::SplitLocks));
    }

    /// Picks a false retention epoch: no epoch, the epoch of one of the first few posts, or an epoch so high
    /// that the backend lets all other epochs expire.
    fn false_epoch(&self) -> RetentionEpoch {
        match self.epochs.below(4) {
            0 => RetentionEpoch::NONE,
            1 => RetentionEpoch::for_post(u64::MAX),
            _ => RetentionEpoch::for_post(self.epochs.between(0, 12)),
        }
    }

    /// Returns whether the Byzantine members may still send extra messages.
    fn may_send(&self) -> bool {
        !self.is_silent && self.knowledge.sent_count <= ATTACK_MESSAGES_MAX
    }
}

/// The limit on the total number of extra messages from Byzantine members. It is high enough for every
/// attack, and low enough for the run to terminate.
const ATTACK_MESSAGES_MAX: usize = 150;

impl World {
    /// Lets a Byzantine member intercept its engine's message. Returns `None` if it was withheld or replaced.
    pub(super) fn intercept_outgoing(
        &mut self,
        member: usize,
        transmit: Rc<PublishAttempt>,
    ) -> Option<Rc<PublishAttempt>> {
        if self.history.honest[member] {
            return Some(transmit);
        }
        let Some(adversary) = &self.adversary else {
            return Some(transmit);
        };
        let turns_us = adversary.turns_us;
        let withheld = adversary.withheld;
        let sealed_away = adversary.sealed_away;
        if adversary.is_silent || (self.now_us >= turns_us && self.random.chance(withheld)) {
            return None;
        }
        let holds_back = adversary.holds_back;
        if holds_back
            && let Some(message) = transmit.messages.first()
            && let MessageSummary::Signature { .. } | MessageSummary::Vote { .. } =
                self.cached_summary(message, &transmit.conversation_id)
        {
            return None;
        }
        if self.now_us >= turns_us && self.random.chance(sealed_away) {
            let away = self.random_honest_subset(&transmit.conversation_id);
            if let Some(messages) = self.reseal(member, &transmit, &away) {
                for envelope in &transmit.envelopes[..transmit.envelope_indexes[0]] {
                    self.publish(envelope);
                }
                for message in messages {
                    self.append_message(&transmit.conversation_id, message);
                }
                return None;
            }
        }
        Some(transmit)
    }

    /// Falsely reports to an engine that the Router accepted its message.
    pub(super) fn fake_acceptance(&mut self, member: usize, life: u32, transmit: &PublishAttempt) {
        let id = transmit.attempt;
        let outcome = transmit.accepted_outcome();
        self.schedule(
            20 * MS,
            ScheduledEvent::Outcome {
                member,
                life,
                id,
                outcome,
            },
        );
    }

    /// Lets a Byzantine member read an envelope before its engine does.
    ///
    /// Posts that the adversary created with the member's key are hidden from the engine. They would make it
    /// stop permanently, and a stopped engine is a weaker attacker.
    pub(super) fn intercept_incoming(&mut self, member: usize, delivered: &mut DeliveredEnvelope) {
        if self.history.honest[member] {
            return;
        }
        self.filter_delivered(member, delivered, |world, id, message, outer| {
            let action = match world.summarize(&outer.plaintext) {
                MessageSummary::Proposal(action) => Some(action),
                MessageSummary::Copy(record)
                | MessageSummary::Certified(record)
                | MessageSummary::PageOfRecord(record) => {
                    world.history.records.get(&record).map(|(action, _)| *action)
                }
                _ => None,
            };
            world.observe_message(id, message, outer);
            let invented = action.zip(world.knowledge());
            !invented.is_some_and(|(action, pool)| pool.invented.contains(&(member, action)))
        });
    }

    fn observe_message(&mut self, id: &ConversationId, message: &HintedMessage, outer: OuterMessage) {
        let Some(adversary) = &mut self.adversary else {
            return;
        };
        let is_known = self
            .conversations
            .iter()
            .any(|known| known.conversation_id() == id);
        if !is_known || adversary.knowledge.has_seen(&outer) {
            return;
        }
        let denied = match &outer.plaintext {
            Plaintext::Packet(DirectPacket::CatchUpRequest(request)) if adversary.denies => {
                Some((**request).clone())
            }
            _ => None,
        };
        adversary.knowledge.learn(*id, message, outer);
        let speaks = self.now_us >= adversary.turns_us && adversary.may_send();
        if let Some(request) = denied.filter(|_| speaks) {
            self.deny_catch_up(id, &request);
        }
    }

    /// Stops all further messages from Byzantine members.
    pub(super) fn silence_adversary(&mut self) {
        if let Some(adversary) = &mut self.adversary {
            adversary.is_silent = true;
        }
    }

    /// Sends a Byzantine member's delayed message, unless the adversary has been silenced.
    pub(super) fn send_delayed(&mut self, member: usize, conversation: &ConversationId, plaintext: &[u8]) {
        if self
            .adversary
            .as_ref()
            .is_some_and(|adversary| !adversary.is_silent)
        {
            self.send_to_some(member, conversation, plaintext);
        }
    }

    pub(super) fn is_adversary_silent(&self) -> bool {
        self.adversary
            .as_ref()
            .is_some_and(|adversary| adversary.is_silent)
    }

    /// Runs one random attack by a Byzantine member and schedules the next.
    pub(super) fn run_attack(&mut self, member: usize) {
        let Some(adversary) = &self.adversary else { return };
        if !adversary.may_send() {
            return;
        }
        let turned = self.now_us >= adversary.turns_us;
        let choices = adversary.attacks.clone();
        if turned && !choices.is_empty() {
            let conversation = *self.conversations[0].conversation_id();
            match *self.random.pick(&choices) {
                Attack::Equivocate => self.equivocate(member, &conversation),
                Attack::SplitLocks => self.split_locks(member, &conversation),
                Attack::SignAll => self.sign_all(member, &conversation),
                Attack::Replay => self.replay(member, &conversation),
                Attack::RespondWithJunk => self.respond_with_junk(member, &conversation),
                Attack::Flood => self.flood(member, &conversation),
                Attack::RevealLate => self.reveal_record_late(member, &conversation),
                Attack::Forge => self.forge_summary(member, &conversation),
                Attack::NameSecrets => self.send_misleading_secrets(member, &conversation),
            }
        }
        let delay = self.random.between(100 * MS, 4 * SECOND);
        self.schedule(delay, ScheduledEvent::Attack { member });
    }
}
