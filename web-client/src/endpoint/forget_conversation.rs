//! Permanently deletes a direct conversation (decision 0082). The engine deletes its rows, and this module
//! clears the related state outside the engine.

use conclave_conversation::address::{ParsedAddress, agent_address};
use conclave_conversation::engine::{Input, SendError};
use conclave_conversation::store::Transition;
use conclave_conversation::values::ConversationId;
use conclave_crypto::{AgentCard, AgentName, base64url, invitation_topic};
use futures_channel::oneshot;
use wasm_bindgen::prelude::*;

use super::driver::{Driver, DriverMessage};
use super::endpoint_handle::{EndpointHandle, address_failure};
use super::opening::verification_failure;
use super::pending_calls::send_failure;
use crate::error_codes::Code;
use crate::failure::Failure;
use crate::platform::reply;

#[wasm_bindgen]
impl EndpointHandle {
    /// Permanently deletes the direct conversation with the agent at `address`, and unpins that agent's card.
    /// Resolves once all the conversation's rows are deleted.
    ///
    /// If `writes_tombstone` is set, a block is deleted too, and a conversation that has not started yet is
    /// barred from ever starting, by writing a tombstone for it. This may require a Registry lookup.
    pub async fn forget(&self, address: String, writes_tombstone: bool) -> Result<(), Failure> {
        let (destination, name) = self.parse_peer(&address)?;
        let card = if writes_tombstone {
            self.resolve_membership(&destination)
                .await?
                .card_named(&name)
                .cloned()
        } else {
            None
        };
        // Unpin first, because the engine resumes its own deletion after a crash, but nothing would retry the
        // unpinning.
        self.registry.unpin(&name).await?;
        let (responder, deleted) = oneshot::channel();
        self.inbox
            .send(DriverMessage::Forget(name, card.map(Box::new), responder));
        deleted.await.map_err(|_| self.endpoint_ended_failure())
    }

    /// Returns the topics, in base64url, on which the local agent publishes to the agent at `address` alone:
    /// that agent's invitation topic, and the topic of their direct conversation, even if it is forgotten.
    /// Pins the agent's card, which may require a Registry lookup.
    pub async fn peer_topics(&self, address: String) -> Result<Vec<String>, Failure> {
        let (destination, name) = self.parse_peer(&address)?;
        let membership = self.resolve_membership(&destination).await?;
        let Some(card) = membership.card_named(&name).cloned() else {
            return Ok(Vec::new());
        };
        let mut topics = vec![base64url::encode(&invitation_topic::for_agent(card.agent_id()))];
        let direct = self
            .with_driver(move |driver| driver.engine.direct_topic(&card))
            .await?;
        topics.extend(direct.map(|topic| base64url::encode(topic.as_bytes())));
        Ok(topics)
    }
}

impl EndpointHandle {
    /// Parses the address of a single other agent, and returns it with that agent's name.
    fn parse_peer(&self, address: &str) -> Result<(ParsedAddress, AgentName), Failure> {
        let destination =
            ParsedAddress::parse(address, self.card.agent_name()).map_err(|error| address_failure(&error))?;
        let [name] = destination.other_members() else {
            return Err(Failure::new(
                Code::InvalidAddress,
                "an agent's address must be `agent:NAME`",
            ));
        };
        let name = name.clone();
        Ok((destination, name))
    }

    /// Fails with `forgotten` if the conversation has been permanently deleted (has a tombstone).
    pub(super) async fn ensure_not_forgotten(&self, id: ConversationId) -> Result<(), Failure> {
        let is_forgotten = self.with_driver(move |driver| driver.engine.is_forgotten(&id));
        if is_forgotten
            .await?
            .map_err(|error| verification_failure(&error))?
        {
            return Err(send_failure(&SendError::Forgotten));
        }
        Ok(())
    }

    /// Returns `result`, first unpinning the agent card of `destination` if the call failed with `forgotten`.
    /// Looking up a destination pins its card, and no card of a forgotten agent may remain in the store.
    pub(super) async fn unpin_if_forgotten<T>(
        &self,
        destination: &ParsedAddress,
        result: Result<T, Failure>,
    ) -> Result<T, Failure> {
        if let (Err(failure), [name]) = (&result, destination.other_members())
            && failure.code == Code::Forgotten
        {
            self.registry.unpin(name).await?;
        }
        result
    }
}

impl Driver {
    /// Starts deleting the direct conversation with `name`, and replies on `responder` once its rows are
    /// gone. The driver must have no uncommitted engine steps, because their effects may still need the
    /// conversation.
    pub(super) fn forget(
        &mut self,
        name: AgentName,
        card: Option<Box<AgentCard>>,
        responder: oneshot::Sender<()>,
    ) {
        let address = agent_address(&name);
        let step = self.step_engine(Input::Forget(name, card));
        for transition in &step.transitions {
            if let Transition::ForgetConversation(forget) = transition {
                self.ids_by_address.borrow_mut().remove(&address);
                self.shared
                    .deliveries
                    .borrow_mut()
                    .remove_conversation(&forget.conversation_id);
                self.observer.on_unloaded(&address);
            }
        }
        self.batch.add(step);
        self.pending.deletions.push(responder);
    }

    /// Completes the pending `forget` calls if no rows remain to be deleted after the last commit.
    pub(super) fn complete_deletions(&mut self) {
        if !self.engine.is_deleting() {
            for responder in self.pending.deletions.drain(..) {
                reply(responder, ());
            }
        }
    }
}
