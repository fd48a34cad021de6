//! Reports the public keys seen for each agent name, and stops using the local agent's key when the agent
//! moves to another store. The TypeScript side of both features is in `ts/hosts/keys`.

use conclave_conversation::address::agent_address;
use conclave_conversation::values::ConversationId;
use conclave_crypto::AgentCard;
use wasm_bindgen::prelude::*;

use super::driver::{Driver, DriverMessage};
use super::endpoint_handle::{EndpointHandle, registry_failure};
use crate::error_codes::Code;
use crate::failure::Failure;
use crate::store::StoreFailure;

impl Driver {
    /// Reports the key of every agent in the store to the observer. Call this once, when the endpoint opens.
    pub(super) fn report_stored_keys(&self, own: &AgentCard) {
        self.report_key(own);
        self.registry.for_each_pinned(&|card| self.report_key(card));
        for view in self.engine.conversations() {
            for card in view.membership.cards() {
                self.report_key(card);
            }
        }
    }

    /// Reports the members' keys if the conversation has no certified post yet. Call this when a
    /// conversation is added. Every member signs the first post, so a changed key is reported before any post
    /// signed with that key is delivered.
    pub(super) fn report_new_member_keys(&self, id: &ConversationId) {
        if self.engine.conversation(id).is_some_and(|view| view.records == 0) {
            self.report_member_keys(id);
        }
    }

    /// Reports each member's pinned key and the key that the member uses in this stored conversation, so that
    /// the observer can detect a mismatch.
    pub(super) fn report_member_keys(&self, id: &ConversationId) {
        let Some(view) = self.engine.conversation(id) else {
            return;
        };
        for card in view.membership.cards() {
            self.report_pinned_key(card.agent_name().as_str());
            self.report_key(card);
        }
    }

    fn report_pinned_key(&self, name: &str) {
        // Logging is enough here, because an unreadable pinned card also fails the next send to that agent.
        match self.registry.pinned_card(name) {
            Ok(Some(card)) => self.report_key(&card),
            Ok(None) => {}
            Err(error) => self
                .observer
                .log_failure("reading a pinned key", registry_failure(&error)),
        }
    }

    fn report_key(&self, card: &AgentCard) {
        let address = agent_address(card.agent_name());
        self.observer
            .on_agent_key_seen(&address, &card.public_key().thumbprint_uri());
    }
}

#[wasm_bindgen]
impl EndpointHandle {
    /// Pins the card of the agent at `address`, so that later sends use it, and reports its key to the
    /// observer.
    pub async fn pin_key(&self, address: String) -> Result<(), Failure> {
        let name = address.strip_prefix("agent:").unwrap_or_default().to_owned();
        if name == self.card.agent_name().as_str() {
            return Err(Failure::new(Code::InvalidAddress, "this is the local agent"));
        }
        if self.principal(address).await?.is_none() {
            return Err(Failure::new(
                Code::UnknownAgent,
                format!("there is no agent called {name}"),
            ));
        }
        self.with_driver(move |driver| driver.report_pinned_key(&name))
            .await
    }

    /// Marks the agent as having moved out of this store, and ends the endpoint with a `moved`
    /// failure. `url` is the deployment's address, which is saved for use when the agent is imported
    /// elsewhere.
    ///
    /// The driver may still commit steps after the mark is written. This is safe because the store is not
    /// read into the transfer file until its lock has been released.
    pub async fn mark_transferred_out(&self, url: String) -> Result<(), Failure> {
        self.store.mark_transferred_out(url).await?;
        self.inbox
            .send(DriverMessage::Ended(StoreFailure::transferred_out().into()));
        Ok(())
    }
}
