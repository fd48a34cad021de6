//! Distinguishes a restarted Router from a different deployment at the same address.
//!
//! Both appear as a new Router instance. The engine would re-anchor every conversation to that instance, so
//! the Registry's key is first compared with the pinned key. The same request keeps the engine up to date
//! with key rotations.

use std::rc::Rc;
use std::time::Duration;

use conclave_conversation::engine::{DeliveredEnvelope, Input, SendOutcome};
use conclave_crypto::RouterInstanceId;
use conclave_crypto::registry_keys::ROTATION_NOTICE_SECONDS;
use futures_channel::oneshot;
use futures_util::future::{Either, select};
use gloo_timers::future::sleep;

use super::driver::{Driver, DriverMessage};
use super::endpoint_handle::registry_failure;
use super::registry::RegistryClient;
use crate::event_observer::Observer;
use crate::failure::Failure;
use crate::platform::{TaskScope, now_ms};
use crate::transport::FeedEvent;

/// How long the engine waits for the Registry's keys before continuing without them, because existing
/// conversations must keep working while the Registry is down.
const CHECK_TIMEOUT: Duration = Duration::from_secs(3);
/// The delay before retrying a failed request for the Registry's keys.
const RETRY_DELAY: Duration = Duration::from_secs(10);
/// The age at which the cached Registry keys are refetched. This is half the time for which a new key is
/// published before it signs, so fresh keys can verify every agent card.
const KEYS_FRESH_MS: u64 = ROTATION_NOTICE_SECONDS as u64 * 1_000 / 2;
/// The maximum number of envelopes to process while a fetch of the Registry's keys is in flight, before
/// waiting for the fetch. Each such envelope is decrypted twice, so this bounds the extra work that a flood
/// can cause.
const ENVELOPES_DURING_FETCH_MAX: u32 = 64;

/// The state of the driver's checks that the deployment still has the pinned Registry key.
pub(super) struct DeploymentCheck {
    /// Whether the next Router instance can be accepted without checking the Registry's key, because the
    /// Registry has just issued this agent's card.
    is_confirmed: bool,
    /// The latest Router instance, and the task that checks whether it belongs to the same deployment, by
    /// comparing the Registry's key with the pinned key.
    instance: Option<(RouterInstanceId, TaskScope)>,
    /// The in-flight fetch of the Registry's keys: a channel that closes when the fetch ends, and the number
    /// of envelopes processed in the meantime.
    fetch: Option<(oneshot::Receiver<Result<(), Failure>>, u32)>,
}

impl DeploymentCheck {
    pub(super) fn new(is_confirmed: bool) -> Self {
        Self {
            is_confirmed,
            instance: None,
            fetch: None,
        }
    }
}

impl Driver {
    /// Refetches the Registry's keys in the background if they are stale. Waits for the fetch only if
    /// `delivered` may need a new key, or if too many envelopes have been processed during the fetch.
    async fn refresh_registry_keys(&mut self, delivered: &DeliveredEnvelope) {
        let fetch = &mut self.deployment_check.fetch;
        if now_ms().abs_diff(self.registry.keys_requested_ms.get()) > KEYS_FRESH_MS {
            // Record the time now, because the spawned task does not run until after this batch, and each
            // remaining envelope would start another fetch.
            self.registry.keys_requested_ms.set(now_ms());
            let registry = Rc::clone(&self.registry);
            let (running, over) = oneshot::channel();
            let observer = self.observer.clone();
            self.scope.spawn(async move {
                fetch_signer(&registry, &observer).await;
                drop(running);
            });
            *fetch = Some((over, 0));
        }
        let Some((mut over, overtaken)) = fetch.take() else {
            return;
        };
        if over.try_recv().is_err() {
            return;
        }
        if overtaken < ENVELOPES_DURING_FETCH_MAX && !self.engine.may_need_new_registry_key(delivered) {
            *fetch = Some((over, overtaken + 1));
        } else {
            select(over, sleep(CHECK_TIMEOUT)).await;
        }
    }

    /// Checks the Registry's key against the pinned key if `message` reports a new Router instance. A check
    /// that takes longer than [`CHECK_TIMEOUT`] continues in the background, and ends the endpoint if it
    /// fails.
    pub(super) async fn check_deployment(&mut self, message: &DriverMessage) -> Result<(), Failure> {
        // Any envelope may be an invitation with new agent cards to verify, because known agents send
        // invitations on the direct conversation's topic.
        if let DriverMessage::Envelope(envelope) = message {
            self.refresh_registry_keys(envelope).await;
        }
        // A background fetch or a card lookup may have discovered a new Registry key.
        self.engine.trust_registry_keys(&self.registry.keys());
        let (DriverMessage::Feed(FeedEvent::Online { router_instance_id })
        | DriverMessage::Input(Input::SendOutcome {
            outcome: SendOutcome::RouterRestarted { router_instance_id },
            ..
        })) = message
        else {
            return Ok(());
        };
        let check = &mut self.deployment_check;
        if std::mem::take(&mut check.is_confirmed) {
            check.instance = Some((*router_instance_id, TaskScope::new()));
        }
        if matches!(&check.instance, Some((checked, _)) if checked == router_instance_id) {
            return Ok(());
        }
        let registry = Rc::clone(&self.registry);
        let inbox = self.inbox.clone();
        let (responder, verdict) = oneshot::channel();
        let task = TaskScope::new();
        let observer = self.observer.clone();
        task.spawn(async move {
            let jwk = loop {
                match fetch_signer(&registry, &observer).await {
                    Some(jwk) => break jwk,
                    None => sleep(RETRY_DELAY).await,
                }
            };
            if let Err(Err(late)) = responder.send(registry.require_pinned(&jwk)) {
                inbox.send(DriverMessage::Ended(late));
            }
        });
        // Replacing the previous check cancels it.
        check.instance = Some((*router_instance_id, task));
        match select(verdict, sleep(CHECK_TIMEOUT)).await {
            Either::Left((Ok(verdict), _)) => verdict,
            _ => Ok(()),
        }
    }
}

/// Calls [`RegistryClient::current_signer`] on behalf of a background task. On failure, logs the error and
/// returns `None`.
pub(super) async fn fetch_signer(registry: &RegistryClient, observer: &Observer) -> Option<Vec<u8>> {
    let fetched = registry.current_signer().await;
    fetched
        .inspect_err(|error| observer.log_failure("fetching the Registry's keys", registry_failure(error)))
        .ok()
}
