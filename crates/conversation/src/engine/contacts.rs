//! Applies the owner's choices about requests and agents, and lists requests and contacts. Start at `choose`.

use conclave_crypto::{AgentCard, AgentId};

use super::run::Engine;
use super::step_builder::StepBuilder;
use crate::binding::{ConversationTopic, TopicContent, TopicKeys};
use crate::membership::Membership;
use crate::outer_message::open_outer_message;
use crate::store::rows::Consent;
use crate::values::{ConversationId, DirectPacket, Plaintext, PostIntent};

/// The owner's choice about a conversation or an agent. It needs no connection, and repeating it changes nothing.
#[derive(Clone, Debug)]
pub enum Choice {
    /// Read this conversation, even without a request. Its members become known, and those whose share of the store is
    /// used up get a new one. Accepting a direct conversation also lifts a block.
    Accept(Membership),
    /// Read this request within the strangers' shares. Its members stay strangers.
    Admit(ConversationId),
    /// Make an agent known, unless it is blocked.
    Know(AgentCard),
    /// Ignore an agent's invitations and direct posts, and sign no new group with it. Existing groups go on.
    Block(AgentCard),
    /// Make a blocked agent known.
    Unblock(AgentCard),
}

/// The owner's relation to another agent.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Standing {
    /// Neither known nor blocked.
    #[default]
    Stranger,
    /// The owner posted into a conversation with the agent, accepted one, or named the agent.
    Known,
    /// The owner blocked the agent.
    Blocked,
}

/// A conversation that a stranger began, and that the owner has neither accepted nor answered.
#[derive(Clone, Copy, Debug)]
pub struct RequestView<'a> {
    /// Its members.
    pub membership: &'a Membership,
    /// The member that sent the invitation.
    pub beginner: AgentId,
    /// When the invitation was read, in milliseconds on the context's clock.
    pub received_ms: u64,
    /// Whether the engine reads the conversation. If not, the request waits for the owner or for room.
    pub is_read: bool,
    /// Whether the local agent has signed a first post. Such a conversation is never dropped.
    pub is_signed: bool,
    /// The topic, if the secret is known; see [`Engine::preview`].
    pub topic: Option<ConversationTopic>,
}

/// A known or blocked agent.
#[derive(Clone, Copy, Debug)]
pub struct ContactView<'a> {
    /// The agent.
    pub card: &'a AgentCard,
    /// Whether it is known or blocked.
    pub standing: Standing,
    /// The estimated bytes that its posts take in the store.
    pub used_bytes: u64,
    /// The value of `used_bytes` at which its posts wait for the owner.
    pub share_bytes: u64,
}

impl Engine {
    /// The owner's relation to an agent.
    pub fn standing(&self, agent: &AgentId) -> Standing {
        self.ledger.account(agent).standing
    }

    /// Returns the strangers' conversations, sorted by id.
    pub fn requests(&self) -> impl Iterator<Item = RequestView<'_>> {
        let strangers = self
            .shared
            .watched
            .values()
            .filter(|watched| watched.is_strangers);
        strangers.map(|watched| RequestView {
            membership: &watched.membership,
            beginner: watched.row.beginner_agent_id,
            received_ms: watched.row.created_ms,
            is_read: watched.is_read(),
            is_signed: watched.row.has_signed,
            topic: watched.keys.as_ref().map(TopicKeys::topic),
        })
    }

    /// Returns the known and the blocked agents.
    pub fn contacts(&self) -> impl Iterator<Item = ContactView<'_>> {
        self.shared.watched.values().filter_map(|watched| {
            let card = watched.peer(&self.shared.local_id)?;
            let account = self.ledger.account(&card.agent_id());
            (account.standing != Standing::Stranger).then_some(ContactView {
                card,
                standing: account.standing,
                used_bytes: account.used_bytes,
                share_bytes: account.share_bytes,
            })
        })
    }

    /// Returns the first post of a request, if `data` is the envelope in which its beginner proposes it.
    ///
    /// The beginner signed the post, but the post is not certified. Nothing is stored or sent.
    pub fn preview(&self, conversation_id: &ConversationId, data: &[u8]) -> Option<PostIntent> {
        let (watched, local) = (self.shared.watched.get(conversation_id)?, &self.shared.local);
        let content = watched.keys.as_ref()?.open(data).ok()?;
        let TopicContent::Message(message) = TopicContent::parse(&content).ok()? else {
            return None;
        };
        let outer = open_outer_message(
            &message,
            &watched.membership,
            &local.card,
            &local.key,
            &local.live,
        )
        .ok()?;
        let Plaintext::Packet(DirectPacket::ActionProposal(proposal)) = outer.plaintext else {
            return None;
        };
        let (intent, beginner) = (proposal.action.post_intent(), watched.row.beginner_agent_id);
        (outer.sender == beginner && intent.author_agent_id == beginner).then(|| intent.clone())
    }

    pub(super) fn choose(&mut self, choice: Choice, builder: &mut StepBuilder<'_>) {
        match choice {
            Choice::Accept(membership) => {
                if membership.card(&self.shared.local_id) == Some(&self.shared.local.card) {
                    self.accept(&membership, builder);
                    self.renew_shares(&membership, builder);
                }
            }
            Choice::Admit(id) => {
                if let Some(watched) = self.shared.watched.get_mut(&id)
                    && watched.row.consent == Consent::Requested
                {
                    watched.row.consent = Consent::Admitted;
                    self.save(&id, builder);
                }
            }
            Choice::Know(card) => self.know(&card, builder),
            Choice::Block(card) => self.block(&card, builder),
            Choice::Unblock(card) => {
                if self.standing(&card.agent_id()) == Standing::Blocked {
                    self.set_contact(&card, Consent::Accepted, builder);
                }
            }
        }
    }

    /// Accepts a conversation and makes its members known.
    pub(super) fn accept(&mut self, membership: &Membership, builder: &mut StepBuilder<'_>) {
        self.set_consent(membership, Consent::Accepted, builder);
        for card in membership.cards() {
            self.know(card, builder);
        }
    }

    pub(super) fn know(&mut self, card: &AgentCard, builder: &mut StepBuilder<'_>) {
        if self.standing(&card.agent_id()) == Standing::Stranger {
            self.set_contact(card, Consent::Accepted, builder);
        }
    }

    fn block(&mut self, card: &AgentCard, builder: &mut StepBuilder<'_>) {
        if card.agent_id() == self.shared.local_id {
            return;
        }
        self.set_contact(card, Consent::Blocked, builder);
        let mut requests = self.unsigned_requests();
        requests.retain(|request| request.membership.contains(&card.agent_id()));
        let ids: Vec<_> = requests
            .iter()
            .map(|request| request.row.conversation_id)
            .collect();
        for id in ids {
            self.forget(id, builder);
        }
    }

    /// Gives a new share to each member whose share is used up.
    fn renew_shares(&mut self, membership: &Membership, builder: &mut StepBuilder<'_>) {
        // Accepting may have moved bytes from the strangers' share to the members' own.
        self.count_shares();
        for card in membership.cards() {
            let account = self.ledger.account(&card.agent_id());
            if account.is_used_up()
                && let Some(direct) = self.direct_with(card)
                && let Some(watched) = self.shared.watched.get_mut(direct.conversation_id())
            {
                watched.row.agreed_bytes = account.used_bytes;
                self.save(direct.conversation_id(), builder);
            }
        }
    }

    fn set_contact(&mut self, card: &AgentCard, consent: Consent, builder: &mut StepBuilder<'_>) {
        if let Some(direct) = self.direct_with(card) {
            self.set_consent(&direct, consent, builder);
        }
    }

    fn set_consent(&mut self, membership: &Membership, consent: Consent, builder: &mut StepBuilder<'_>) {
        let watched = self.watch(membership, self.shared.local_id, builder.now_ms);
        if watched.row.consent != consent {
            watched.row.consent = consent;
            self.save(membership.conversation_id(), builder);
        }
    }

    /// The membership of the direct conversation with an agent; `None` for the local agent.
    pub(super) fn direct_with(&self, card: &AgentCard) -> Option<Membership> {
        let local = &self.shared.local;
        Membership::from_cards(vec![local.card.clone(), card.clone()], &local.history).ok()
    }

    /// Returns a blocked member, if there is one.
    pub(super) fn blocked_member(&self, membership: &Membership) -> Option<AgentId> {
        let mut members = membership.cards().iter().map(AgentCard::agent_id);
        members.find(|member| self.standing(member) == Standing::Blocked)
    }
}
