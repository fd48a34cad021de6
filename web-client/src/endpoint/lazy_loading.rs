//! Connects the engine's cache of conversations to JavaScript (decision 0074). `ts/endpoint/conversation_cache.ts` is the other side.
//!
//! In a Durable Object, the engine loads lazily: only the conversations with work are in memory. So every query about a conversation
//! loads it first, through `at_address` or `in_conversation`. JavaScript also reports new envelopes, runs the scrub, and unloads
//! everything before the object sleeps.
//!
//! Any other endpoint has all conversations in memory, and nothing is loaded or unloaded.

use conclave_conversation::engine::{CacheEvent, CacheInput, Effect, Input, RequestId, ShellState};
use conclave_conversation::values::ConversationId;
use futures_channel::oneshot;
use wasm_bindgen::prelude::*;

use super::driver::{Driver, context};
use super::handle::Handle;
use super::opening::refusal;
use super::pending::{Pending, fatal};
use crate::failure::Failure;
use crate::platform::BrowserRandomness;
use crate::transport::Feeds;

/// What the driver knows about the loaded conversations.
struct DriverState<'a>(&'a Feeds, &'a Pending);

impl ShellState for DriverState<'_> {
    fn is_read_to_head(&self, reading: u64) -> bool {
        self.0.is_read_to_head(reading)
    }

    fn awaits(&self, request_id: RequestId) -> bool {
        self.1.sends.contains_key(&request_id)
    }
}

#[wasm_bindgen]
impl Handle {
    /// Queues the conversation with this topic for loading, unless it has read that envelope. That is durable when this returns.
    pub async fn mark_due(&self, topic: String, sequence_id: u64) -> Result<(), Failure> {
        let position = sequence_id;
        self.committed(move |driver| driver.handle(Input::Cache(CacheInput::NewEnvelope { topic, position })))
            .await
    }

    /// Notes that these topics have push subscriptions.
    pub async fn subscribed(&self, topics: Vec<String>) -> Result<(), Failure> {
        self.with_driver(|driver| driver.handle(Input::Cache(CacheInput::Subscribed(topics))))
            .await
    }

    /// Verifies a small part of the store, after the cursor that the last call returned, or from its start if `after` is empty.
    /// Returns nothing at the end. The observer learns of a damaged conversation.
    pub async fn scrub(&self, after: String) -> Result<Option<String>, Failure> {
        self.committed(move |driver| {
            let (step, next) = driver
                .engine
                .scrub(after.parse().ok(), context(&mut BrowserRandomness));
            driver.batch.add(step);
            next.map(|cursor| cursor.to_string())
        })
        .await
    }

    /// Unloads every conversation, before the endpoint closes. Returns the earliest due time, in milliseconds since the Unix epoch.
    pub async fn unload_all(&self) -> Result<Option<f64>, Failure> {
        self.committed(|driver| {
            let shell = DriverState(&driver.feeds, &driver.pending);
            driver
                .batch
                .add(driver.engine.unload_all(&shell, context(&mut BrowserRandomness)));
        })
        .await?;
        let due_ms = self.with_driver(|driver| driver.engine.first_due_ms()).await?;
        Ok(due_ms.map_err(|error| refusal(&error))?.map(|at_ms| at_ms as f64))
    }
}

impl Handle {
    /// Runs `read` in the driver's loop, and returns its result when all earlier steps are committed.
    pub(super) async fn committed<T: 'static>(
        &self,
        read: impl FnOnce(&mut Driver) -> T + 'static,
    ) -> Result<T, Failure> {
        let (committed, commit) = oneshot::channel();
        let query = move |driver: &mut Driver| {
            driver.pending.choices.push(committed);
            read(driver)
        };
        let result = self.with_driver(query).await?;
        commit.await.map_err(|_| self.ended())??;
        Ok(result)
    }

    /// Like [`with_driver`](Self::with_driver), for a query about the conversation at a canonical address.
    pub(super) async fn at_address<T: 'static>(
        &self,
        address: String,
        read: impl FnOnce(&mut Driver, &str) -> T + 'static,
    ) -> Result<T, Failure> {
        self.with_driver(move |driver| {
            driver.load(CacheInput::LoadAddress(address.clone()))?;
            Ok(read(driver, &address))
        })
        .await?
    }

    /// Like [`with_driver`](Self::with_driver), for a query about this conversation.
    pub(super) async fn in_conversation<T: 'static>(
        &self,
        id: ConversationId,
        read: impl FnOnce(&mut Driver) -> T + 'static,
    ) -> Result<T, Failure> {
        self.with_driver(move |driver| driver.load(CacheInput::Load(id)).map(|()| read(driver)))
            .await?
    }
}

impl Driver {
    /// Fails if the rows are refused, so that the host never takes a damaged conversation for a missing one.
    fn load(&mut self, wanted: CacheInput) -> Result<(), Failure> {
        if !self.engine.is_lazy() {
            return Ok(());
        }
        let step = self.step(Input::Cache(wanted));
        let failure = step.effects.iter().find_map(|effect| match effect {
            Effect::Cache(CacheEvent::Quarantined { damage, .. }) => damage.as_ref().map(refusal),
            Effect::Fatal { reason } => Some(fatal(reason)),
            _ => None,
        });
        self.batch.add(step);
        failure.map_or(Ok(()), Err)
    }

    pub(super) fn tick_cache(&mut self) {
        let shell = DriverState(&self.feeds, &self.pending);
        self.batch
            .add(self.engine.tick_cache(&shell, context(&mut BrowserRandomness)));
    }

    /// Call it between two batches, so that the host has been told what the evicted conversations have read.
    pub(super) async fn evict_overflow(&mut self) -> Result<(), Failure> {
        if self.engine.is_cache_overfull() {
            self.tick_cache();
            self.commit().await?;
        }
        Ok(())
    }

    pub(super) fn on_cache_event(&mut self, event: CacheEvent) {
        match event {
            CacheEvent::Loaded(id) => {
                self.report_members(&id);
                for post in self.progress.see_stored(&self.engine, &id) {
                    self.report_post(&post);
                }
            }
            CacheEvent::Unloaded {
                conversation_id,
                address,
            } => {
                self.progress.forget(&conversation_id);
                self.located.borrow_mut().remove(&address);
                self.waiting_invitations.unload(&conversation_id);
                self.observer.unloaded(&address);
            }
            CacheEvent::Quarantined { address, damage } => {
                self.observer
                    .quarantined(&address, damage.map(|damage| damage.to_string()));
            }
        }
    }
}
