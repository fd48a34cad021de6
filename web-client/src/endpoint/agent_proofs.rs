//! Signs the proofs that authenticate the endpoint's requests as coming from its agent.
//! `ts/backend/transport/agent_proof.ts` decides when to sign one.

use std::rc::Rc;

use conclave_crypto::{AgentCard, AgentKey, agent_proof};
use wasm_bindgen::prelude::*;

use super::deployment_check::fetch_signer;
use super::driver::{Driver, DriverMessage};
use crate::transport::Transport;

/// Signs the agent's proofs of identity on behalf of a transport, until it is dropped.
pub(super) struct ProofSigner {
    _sign: Closure<dyn FnMut(String, u32) -> String>,
}

impl ProofSigner {
    pub(super) fn start(transport: &Transport, card: &AgentCard, key: &AgentKey) -> Self {
        let card = card.clone();
        let key = key.clone();
        let sign = Closure::new(move |audience: String, now_seconds: u32| {
            agent_proof::sign(&key, card.encoded(), &audience, now_seconds.into())
        });
        transport.prove_with(&sign);
        Self { _sign: sign }
    }
}

impl Driver {
    /// Keeps `prover` alive while the endpoint runs, and rechecks the Registry's key whenever a proof is
    /// rejected. Such calls are normally retried, but no retry can succeed if another deployment has taken
    /// over the address, so a key mismatch ends the endpoint.
    pub(super) fn spawn_proof_signer(&self, prover: ProofSigner) {
        let registry = Rc::clone(&self.registry);
        let inbox = self.inbox.clone();
        let observer = self.observer.clone();
        self.scope.spawn(async move {
            let _prover = prover;
            loop {
                registry.transport.proof_rejected().await;
                if let Some(jwk) = fetch_signer(&registry, &observer).await
                    && let Err(failure) = registry.require_pinned(&jwk)
                {
                    inbox.send(DriverMessage::Ended(failure));
                }
            }
        });
    }
}
