//! Distinguishes a restarted Router from a different deployment at the same address.
//!
//! Both show up as a new Router instance. The engine would move every conversation to that instance, so the Registry's
//! key is compared with the pinned key first. The same call keeps the engine up to date with key rotations.

use std::rc::Rc;
use std::time::Duration;

use conclave_conversation::engine::{Delivered, Input, SendOutcome};
use conclave_crypto::RouterInstanceId;
use conclave_crypto::registry_keys::ROTATION_NOTICE_SECONDS;
use futures_channel::oneshot;
use futures_util::future::{Either, select};
use gloo_timers::future::sleep;

use super::driver::{Driver, Message};
use super::handle::registry_failure;
use super::registry::Registry;
use crate::failure::Failure;
use crate::observer::Observer;
use crate::platform::{Scope, now_ms};
use crate::transport::FeedEvent;

/// How long the engine waits for the check. Existing conversations must work while the Registry is down.
const CHECK_WAIT: Duration = Duration::from_secs(3);
/// The pause before a Registry that did not answer is asked again.
const RETRY_PAUSE: Duration = Duration::from_secs(10);
/// The age at which the known keys are fetched again. Within the notice period, no card can have an unknown key.
const KEYS_FRESH_MS: u64 = ROTATION_NOTICE_SECONDS as u64 * 1_000 / 2;
/// How many envelopes may overtake one fetch of the keys. Each is opened twice, and a flood must not multiply that work.
const OVERTAKING_MAX: u32 = 64;

/// The driver's checks of the Registry's keys.
pub(super) struct DeploymentCheck {
    /// The Registry has just issued the agent's card, so the first Router instance needs no check.
    is_confirmed: bool,
    /// The latest Router instance, and the task that checks its deployment.
    instance: Option<(RouterInstanceId, Scope)>,
    /// Closes when a fetch of the keys is over. The number counts the envelopes that have overtaken the fetch.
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
    /// Fetches the Registry's keys in the background if they are old. Waits for them only if the envelope may need one.
    async fn refresh_registry_keys(&mut self, delivered: &Delivered) {
        let fetch = &mut self.deployment_check.fetch;
        if now_ms().abs_diff(self.registry.keys_asked_ms.get()) > KEYS_FRESH_MS {
            // The task starts only after this batch of envelopes.
            self.registry.keys_asked_ms.set(now_ms());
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
        if overtaken < OVERTAKING_MAX && !self.engine.may_need_new_key(delivered) {
            *fetch = Some((over, overtaken + 1));
        } else {
            select(over, sleep(CHECK_WAIT)).await;
        }
    }

    /// Checks the Registry's key if `message` names a new Router instance. A check that takes longer than [`CHECK_WAIT`]
    /// continues in the background, and ends the endpoint when it fails.
    pub(super) async fn check_deployment(&mut self, message: &Message) -> Result<(), Failure> {
        // Any envelope may be an invitation: known agents send theirs on the direct topic.
        if let Message::Envelope(envelope) = message {
            self.refresh_registry_keys(envelope).await;
        }
        // That fetch or a lookup may have found a new key.
        self.engine.trust(&self.registry.keys());
        let (Message::Feed(FeedEvent::Online { router_instance_id })
        | Message::Input(Input::SendOutcome {
            outcome: SendOutcome::RouterRestarted { router_instance_id },
            ..
        })) = message
        else {
            return Ok(());
        };
        let check = &mut self.deployment_check;
        if std::mem::take(&mut check.is_confirmed) {
            check.instance = Some((*router_instance_id, Scope::new()));
        }
        if matches!(&check.instance, Some((checked, _)) if checked == router_instance_id) {
            return Ok(());
        }
        let registry = Rc::clone(&self.registry);
        let inbox = self.inbox.clone();
        let (answer, verdict) = oneshot::channel();
        let task = Scope::new();
        let observer = self.observer.clone();
        task.spawn(async move {
            let jwk = loop {
                match fetch_signer(&registry, &observer).await {
                    Some(jwk) => break jwk,
                    None => sleep(RETRY_PAUSE).await,
                }
            };
            if let Err(Err(late)) = answer.send(registry.require_pinned(&jwk)) {
                inbox.send(Message::Ended(late));
            }
        });
        // Replacing the previous check cancels it.
        check.instance = Some((*router_instance_id, task));
        match select(verdict, sleep(CHECK_WAIT)).await {
            Either::Left((Ok(verdict), _)) => verdict,
            _ => Ok(()),
        }
    }
}

/// [`Registry::current_signer`] for background work, which can only log a failure.
pub(super) async fn fetch_signer(registry: &Registry, observer: &Observer) -> Option<Vec<u8>> {
    let fetched = registry.current_signer().await;
    fetched
        .inspect_err(|error| observer.log_failure("fetching the Registry's keys", registry_failure(error)))
        .ok()
}
