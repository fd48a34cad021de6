//! Converts the host application's decision about an address (accept, block and so on) into the engine's
//! `ConsentChoice`, which identifies members by their agent cards.

use conclave_conversation::address::ParsedAddress;
use conclave_conversation::engine::ConsentChoice;
use conclave_crypto::AgentCard;
use futures_channel::oneshot;
use wasm_bindgen::prelude::*;

use super::driver::DriverMessage;
use super::endpoint_handle::{EndpointHandle, address_failure};
use crate::error_codes::Code;
use crate::failure::Failure;

/// A decision that the host application can make about a conversation, an invitation or an agent. See the
/// engine's `ConsentChoice` for details.
#[wasm_bindgen]
#[derive(Clone, Copy, Debug)]
pub enum ConsentChoiceKind {
    /// Accept a conversation: read it, and mark its members as known.
    Accept = "accept",
    /// Admit an invitation: read its conversation without marking its members as known.
    Admit = "admit",
    /// Mark an agent as known, unless it is blocked.
    Know = "know",
    /// Block an agent, ignoring its invitations and direct posts.
    Block = "block",
    /// Unblock an agent, and mark it as known.
    Unblock = "unblock",
}

#[wasm_bindgen]
impl EndpointHandle {
    /// Applies the host application's decision about the conversation, invitation or agent at `address`, and
    /// resolves once it is persisted. Admitting an invitation that no longer exists does nothing.
    pub async fn apply_consent_choice(
        &self,
        kind: ConsentChoiceKind,
        address: String,
    ) -> Result<(), Failure> {
        let choice = match kind {
            ConsentChoiceKind::Admit => self.build_admit_choice(address).await?,
            _ => Some(self.build_consent_choice(kind, &address).await?),
        };
        let Some(choice) = choice else {
            return Ok(());
        };
        let (responder, stored) = oneshot::channel();
        self.inbox
            .send(DriverMessage::Choose(Box::new(choice), responder));
        stored.await.map_err(|_| self.endpoint_ended_failure())?
    }
}

impl EndpointHandle {
    /// Builds the choice that admits the invitation at `address`, or returns `None` if there is no such
    /// invitation. Does not pin (remember) the members' agent cards, because an app's admission rule may let
    /// in any number of strangers.
    async fn build_admit_choice(&self, address: String) -> Result<Option<ConsentChoice>, Failure> {
        let members = self.with_conversation_at(address, |driver, address| {
            Some(driver.find_invitation(address)?.membership.clone())
        });
        Ok(members
            .await?
            .map(|members| ConsentChoice::Admit(*members.conversation_id())))
    }

    /// Builds the engine's `ConsentChoice` for `address`, looking up the members' agent cards as a send
    /// would.
    async fn build_consent_choice(
        &self,
        kind: ConsentChoiceKind,
        address: &str,
    ) -> Result<ConsentChoice, Failure> {
        let destination =
            ParsedAddress::parse(address, self.card.agent_name()).map_err(|error| address_failure(&error))?;
        let membership = self.resolve_membership(&destination).await?;
        let allowed = self.ensure_not_forgotten(*membership.conversation_id()).await;
        match (kind, self.unpin_if_forgotten(&destination, allowed).await) {
            // A block also covers groups, so it still applies once the direct conversation is forgotten.
            (ConsentChoiceKind::Block | ConsentChoiceKind::Unblock, Err(failure))
                if failure.code == Code::Forgotten => {}
            (_, allowed) => allowed?,
        }
        let only_other: Option<AgentCard> = match destination.other_members() {
            [name] => membership.card_named(name).cloned(),
            _ => None,
        };
        match (kind, only_other) {
            (ConsentChoiceKind::Accept, _) => Ok(ConsentChoice::Accept(membership)),
            (ConsentChoiceKind::Know, Some(card)) => Ok(ConsentChoice::MarkKnown(card)),
            (ConsentChoiceKind::Block, Some(card)) => Ok(ConsentChoice::Block(card)),
            (ConsentChoiceKind::Unblock, Some(card)) => Ok(ConsentChoice::Unblock(card)),
            _ => Err(Failure::new(
                Code::InvalidAddress,
                "an agent's address must be `agent:NAME`",
            )),
        }
    }
}
