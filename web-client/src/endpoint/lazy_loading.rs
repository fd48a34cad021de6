//! Connects the engine's conversation cache to JavaScript (decision 0063). Its counterpart is
//! `ts/endpoint/conversation_cache.ts`.
//!
//! In a Durable Object, the engine loads lazily and keeps only conversations with pending work in memory, so
//! every query about a conversation first loads it through `with_conversation_at` or `with_conversation`.
//! JavaScript also reports new envelopes, runs the scrub (a periodic integrity check), and unloads everything
//! before the object sleeps.
//!
//! All other endpoints keep every conversation in memory, and never load or unload one.

use conclave_conversation::engine::{CacheEvent, CacheInput, Effect, Input, RequestId, ShellState};
use conclave_conversation::values::ConversationId;
use futures_channel::oneshot;
use wasm_bindgen::prelude::*;

use super::driver::{Driver, engine_context};
use super::endpoint_handle::EndpointHandle;
use super::opening::verification_failure;
use super::pending_calls::{PendingCalls, fatal_failure};
use crate::failure::Failure;
use crate::platform::BrowserRandomness;
use crate::transport::FeedSubscription;

/// The driver's feeds and pending calls, which the engine consults to decide whether a conversation can be
/// evicted.
struct EvictionContext<'a>(&'a FeedSubscription, &'a PendingCalls);

impl ShellState for EvictionContext<'_> {
    fn is_caught_up(&self, reader_id: u64) -> bool {
        self.0.is_caught_up(reader_id)
    }

    fn is_send_awaited(&self, request_id: RequestId) -> bool {
        self.1.sends.contains_key(&request_id)
    }
}

#[wasm_bindgen]
impl EndpointHandle {
    /// Schedules the conversation on `topic` for loading, unless it has already read the envelope with
    /// `sequence_id`. The change is durable when this resolves.
    pub async fn schedule_conversation_load(&self, topic: String, sequence_id: u64) -> Result<(), Failure> {
        let position = sequence_id;
        self.with_driver_committed(move |driver| {
            driver.handle_input(Input::Cache(CacheInput::NewEnvelope { topic, position }))
        })
        .await
    }

    /// Tells the engine that these topics now have push subscriptions.
    pub async fn mark_push_subscribed(&self, topics: Vec<String>) -> Result<(), Failure> {
        self.with_driver(|driver| driver.handle_input(Input::Cache(CacheInput::Subscribed(topics))))
            .await
    }

    /// Verifies the next small portion of the store, starting at the cursor that the previous call returned,
    /// or at the beginning if `after` is empty. Returns the next cursor, or `None` at the end. Damaged
    /// conversations are reported to the observer.
    pub async fn verify_next_store_batch(&self, after: String) -> Result<Option<String>, Failure> {
        self.with_driver_committed(move |driver| {
            let (step, next) = driver
                .engine
                .run_integrity_scrub_step(after.parse().ok(), engine_context(&mut BrowserRandomness));
            driver.batch.add(step);
            next.map(|cursor| cursor.to_string())
        })
        .await
    }

    /// Unloads every conversation before the endpoint closes. Returns the earliest time at which a
    /// conversation must be loaded again, in milliseconds since the Unix epoch.
    pub async fn unload_all(&self) -> Result<Option<f64>, Failure> {
        self.with_driver_committed(|driver| {
            let shell = EvictionContext(&driver.feeds, &driver.pending);
            driver.batch.add(
                driver
                    .engine
                    .unload_all(&shell, engine_context(&mut BrowserRandomness)),
            );
        })
        .await?;
        let due_ms = self.with_driver(|driver| driver.engine.first_due_ms()).await?;
        Ok(due_ms
            .map_err(|error| verification_failure(&error))?
            .map(|at_ms| at_ms as f64))
    }
}

impl EndpointHandle {
    /// Runs `read` in the driver's loop, and returns its result once all steps up to that point have been
    /// committed.
    pub(super) async fn with_driver_committed<T: 'static>(
        &self,
        read: impl FnOnce(&mut Driver) -> T + 'static,
    ) -> Result<T, Failure> {
        let (committed, commit) = oneshot::channel();
        let query = move |driver: &mut Driver| {
            driver.pending.choices.push(committed);
            read(driver)
        };
        let result = self.with_driver(query).await?;
        commit.await.map_err(|_| self.endpoint_ended_failure())??;
        Ok(result)
    }

    /// Like [`with_driver`](Self::with_driver), but first loads the conversation at a canonical address if it
    /// is not in memory.
    pub(super) async fn with_conversation_at<T: 'static>(
        &self,
        address: String,
        read: impl FnOnce(&mut Driver, &str) -> T + 'static,
    ) -> Result<T, Failure> {
        self.with_driver(move |driver| {
            driver.load_conversation(CacheInput::LoadAddress(address.clone()))?;
            Ok(read(driver, &address))
        })
        .await?
    }

    /// Like [`with_driver`](Self::with_driver), but first loads the conversation `id` if it is not in memory.
    pub(super) async fn with_conversation<T: 'static>(
        &self,
        id: ConversationId,
        read: impl FnOnce(&mut Driver) -> T + 'static,
    ) -> Result<T, Failure> {
        self.with_driver(move |driver| {
            driver
                .load_conversation(CacheInput::Load(id))
                .map(|()| read(driver))
        })
        .await?
    }
}

impl Driver {
    /// Loads a conversation if the engine is lazy. Fails if its rows do not verify, so that the host never
    /// mistakes a damaged conversation for a missing one.
    fn load_conversation(&mut self, wanted: CacheInput) -> Result<(), Failure> {
        if !self.engine.is_lazy() {
            return Ok(());
        }
        let step = self.step_engine(Input::Cache(wanted));
        let failure = step.effects.iter().find_map(|effect| match effect {
            Effect::Cache(CacheEvent::Quarantined { damage, .. }) => {
                damage.as_ref().map(verification_failure)
            }
            Effect::Fatal { reason } => Some(fatal_failure(reason)),
            _ => None,
        });
        self.batch.add(step);
        failure.map_or(Ok(()), Err)
    }

    pub(super) fn tick_cache(&mut self) {
        let shell = EvictionContext(&self.feeds, &self.pending);
        self.batch.add(
            self.engine
                .tick_cache(&shell, engine_context(&mut BrowserRandomness)),
        );
    }

    /// Evicts conversations if the engine's cache is over capacity. Call this between batches, so that the
    /// host has already been notified of everything that the evicted conversations have read.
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
                self.report_member_keys(&id);
                self.report_history_length(&id, false);
            }
            CacheEvent::Unloaded {
                conversation_id,
                address,
            } => {
                self.ids_by_address.borrow_mut().remove(&address);
                self.waiting_invitations.unload(&conversation_id);
                self.observer.on_unloaded(&address);
            }
            CacheEvent::Quarantined { address, damage } => {
                self.observer
                    .on_quarantined(&address, damage.map(|damage| damage.to_string()));
            }
        }
    }
}
