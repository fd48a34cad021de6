//! Deletes a direct conversation for ever (decision 0082). The engine deletes its rows, and this file what the shell has of it.

use conclave_conversation::address::{Destination, agent_address};
use conclave_conversation::engine::{Input, SendError};
use conclave_conversation::store::Transition;
use conclave_conversation::values::ConversationId;
use conclave_crypto::{AgentCard, AgentName};
use futures_channel::oneshot;
use wasm_bindgen::prelude::*;

use super::driver::{Driver, Message};
use super::handle::{Handle, address_failure};
use super::opening::refusal;
use super::pending::send_failure;
use crate::codes::Code;
use crate::failure::Failure;
use crate::platform::reply;

#[wasm_bindgen]
impl Handle {
    /// Forgets the direct conversation with the agent at `address`, and its card. Returns when all its rows are deleted.
    /// If it `bars` the agent, a conversation that has not begun gets a tombstone too. That may need a lookup.
    pub async fn forget(&self, address: String, bars: bool) -> Result<(), Failure> {
        let destination =
            Destination::parse(&address, self.card.agent_name()).map_err(|error| address_failure(&error))?;
        let [name] = destination.others() else {
            return Err(Failure::new(
                Code::InvalidAddress,
                "an agent's address is `agent:NAME`",
            ));
        };
        let card = if bars {
            self.look_up(&destination).await?.card_named(name).cloned()
        } else {
            None
        };
        // First: the engine resumes its own work after a crash, but not this.
        self.registry.unpin(name).await?;
        let (answer, deleted) = oneshot::channel();
        self.inbox
            .send(Message::Forget(name.clone(), card.map(Box::new), answer));
        deleted.await.map_err(|_| self.ended())
    }
}

impl Handle {
    /// Fails with `forgotten` if a conversation has a tombstone.
    pub(super) async fn refuse_forgotten(&self, id: ConversationId) -> Result<(), Failure> {
        let is_forgotten = self.with_driver(move |driver| driver.engine.is_forgotten(&id));
        if is_forgotten.await?.map_err(|error| refusal(&error))? {
            return Err(send_failure(&SendError::Forgotten));
        }
        Ok(())
    }

    /// Passes on the result of a call that has looked up `destination`. The lookup must leave no card of a forgotten agent behind.
    pub(super) async fn unpin_if_forgotten<T>(
        &self,
        destination: &Destination,
        result: Result<T, Failure>,
    ) -> Result<T, Failure> {
        if let (Err(failure), [name]) = (&result, destination.others())
            && failure.code == Code::Forgotten
        {
            self.registry.unpin(name).await?;
        }
        result
    }
}

impl Driver {
    /// Call it with an empty batch: the effects of an earlier step may need the conversation.
    pub(super) fn forget(
        &mut self,
        name: AgentName,
        card: Option<Box<AgentCard>>,
        answer: oneshot::Sender<()>,
    ) {
        let address = agent_address(&name);
        let step = self.step(Input::Forget(name, card));
        for transition in &step.transitions {
            if let Transition::ForgetConversation(forget) = transition {
                self.progress.forget(&forget.conversation_id);
                self.located.borrow_mut().remove(&address);
                self.shared
                    .deliveries
                    .borrow_mut()
                    .forget(&forget.conversation_id);
                self.observer.unloaded(&address);
            }
        }
        self.batch.add(step);
        self.pending.deletions.push(answer);
    }

    /// Answers the calls of `forget` if the last commit has left nothing to delete.
    pub(super) fn answer_deletions(&mut self) {
        if !self.engine.is_deleting() {
            for answer in self.pending.deletions.drain(..) {
                reply(answer, ());
            }
        }
    }
}
