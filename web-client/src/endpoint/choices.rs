//! Turns the host's choice about an address into the engine's `Choice`, which names members by their cards.

use conclave_conversation::address::Destination;
use conclave_conversation::engine::Choice;
use conclave_crypto::AgentCard;
use futures_channel::oneshot;
use wasm_bindgen::prelude::*;

use super::driver::Message;
use super::handle::{Handle, address_failure};
use crate::codes::Code;
use crate::failure::Failure;

/// What the host chooses. `Choice` in the engine explains each.
#[wasm_bindgen]
#[derive(Clone, Copy, Debug)]
pub enum ChoiceKind {
    /// For a conversation.
    Accept = "accept",
    /// For an invitation.
    Admit = "admit",
    /// For an agent.
    Know = "know",
    /// For an agent.
    Block = "block",
    /// For an agent.
    Unblock = "unblock",
}

#[wasm_bindgen]
impl Handle {
    /// Resolves when the choice is stored. Admitting an invitation that is gone does nothing.
    pub async fn choose(&self, kind: ChoiceKind, address: String) -> Result<(), Failure> {
        let choice = match kind {
            ChoiceKind::Admit => self.admission(address).await?,
            _ => Some(self.choice_with_cards(kind, &address).await?),
        };
        let Some(choice) = choice else {
            return Ok(());
        };
        let (answer, stored) = oneshot::channel();
        self.inbox.send(Message::Choose(Box::new(choice), answer));
        stored.await.map_err(|_| self.ended())?
    }
}

impl Handle {
    /// Pins no card, because an app's rule may admit any number of strangers.
    async fn admission(&self, address: String) -> Result<Option<Choice>, Failure> {
        let members = self.at_address(address, |driver, address| {
            Some(driver.invitation_at(address)?.membership.clone())
        });
        Ok(members
            .await?
            .map(|members| Choice::Admit(*members.conversation_id())))
    }

    /// Looks up the members at `address`, as a send would.
    async fn choice_with_cards(&self, kind: ChoiceKind, address: &str) -> Result<Choice, Failure> {
        let destination =
            Destination::parse(address, self.card.agent_name()).map_err(|error| address_failure(&error))?;
        let membership = self.look_up(&destination).await?;
        let allowed = self.refuse_forgotten(*membership.conversation_id()).await;
        self.unpin_if_forgotten(&destination, allowed).await?;
        let only_other: Option<AgentCard> = match destination.others() {
            [name] => membership.card_named(name).cloned(),
            _ => None,
        };
        match (kind, only_other) {
            (ChoiceKind::Accept, _) => Ok(Choice::Accept(membership)),
            (ChoiceKind::Know, Some(card)) => Ok(Choice::Know(card)),
            (ChoiceKind::Block, Some(card)) => Ok(Choice::Block(card)),
            (ChoiceKind::Unblock, Some(card)) => Ok(Choice::Unblock(card)),
            _ => Err(Failure::new(
                Code::InvalidAddress,
                "an agent's address is `agent:NAME`",
            )),
        }
    }
}
