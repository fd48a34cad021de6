//! Distinguishes a restarted Router from a different deployment at the same address.
//!
//! Both show up as a new Router instance. The engine would move every conversation to that instance, so the Registry's
//! key is compared with the pinned key first. The same call keeps the engine up to date with key rotations.

use std::rc::Rc;
use std::time::Duration;

use conclave_conversation::engine::{Input, SendOutcome};
use conclave_crypto::registry_keys::ROTATION_NOTICE_SECONDS;
use futures_channel::oneshot;
use futures_util::future::{Either, select};
use gloo_timers::future::sleep;

use super::driver::{Driver, Message};
use crate::failure::Failure;
use crate::platform::{Scope, now_ms};
use crate::transport::FeedEvent;

/// How long the engine waits for the check. Existing conversations must work while the Registry is down.
const CHECK_WAIT: Duration = Duration::from_secs(3);
/// The pause before a Registry that did not answer is asked again.
const RETRY_PAUSE: Duration = Duration::from_secs(10);
/// The age at which the known keys are fetched again. Within the notice period, no card can have an unknown key.
const KEYS_FRESH_MS: u64 = ROTATION_NOTICE_SECONDS as u64 * 1_000 / 2;

impl Driver {
    /// Gives the engine the Registry's keys, and fetches them first if they are old. Call it before an invitation, whose
    /// cards may be signed with a new key.
    pub(super) async fn refresh_registry_keys(&mut self) {
        if now_ms().abs_diff(self.registry.keys_asked_ms.get()) > KEYS_FRESH_MS {
            // Invitations with known keys must work while the Registry is down.
            select(Box::pin(self.registry.current_signer()), sleep(CHECK_WAIT)).await;
        }
        self.engine.trust(&self.registry.keys());
    }

    /// Checks the Registry's key if `message` names a new Router instance. A check that takes longer than [`CHECK_WAIT`]
    /// continues in the background, and ends the endpoint when it fails.
    pub(super) async fn check_deployment(&mut self, message: &Message) -> Result<(), Failure> {
        // Any envelope may be an invitation: known agents send theirs on the direct topic.
        if matches!(message, Message::Envelope(_)) {
            self.refresh_registry_keys().await;
        }
        // A lookup may have found a new key.
        self.engine.trust(&self.registry.keys());
        let (Message::Feed(FeedEvent::Online { router_instance_id })
        | Message::Input(Input::SendOutcome {
            outcome: SendOutcome::RouterRestarted { router_instance_id },
            ..
        })) = message
        else {
            return Ok(());
        };
        if matches!(&self.deployment_check, Some((checked, _)) if checked == router_instance_id) {
            return Ok(());
        }
        let (registry, inbox) = (Rc::clone(&self.registry), self.inbox.clone());
        let (answer, verdict) = oneshot::channel();
        let task = Scope::new();
        task.spawn(async move {
            let jwk = loop {
                match registry.current_signer().await {
                    Ok(jwk) => break jwk,
                    Err(_) => sleep(RETRY_PAUSE).await,
                }
            };
            if let Err(Err(late)) = answer.send(registry.require_pinned(&jwk)) {
                inbox.send(Message::Ended(late));
            }
        });
        // Replacing the previous check cancels it.
        self.deployment_check = Some((*router_instance_id, task));
        match select(verdict, sleep(CHECK_WAIT)).await {
            Either::Left((Ok(verdict), _)) => verdict,
            _ => Ok(()),
        }
    }
}
