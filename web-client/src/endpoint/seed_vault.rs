//! Bindings to `ts/hosts/browser/seed_vault.ts`, which encrypts the seed of the agent's key with Web Crypto.

use js_sys::Promise;
use wasm_bindgen::prelude::*;
use wasm_bindgen_futures::JsFuture;

use crate::error_codes::Code;
use crate::store::{StoreFailure, host_failure};

#[wasm_bindgen]
extern "C" {
    /// Wraps and unwraps the seed of the agent's key for storage: `SeedVault` in `ts/hosts/host.ts`.
    pub type SeedVault;

    #[wasm_bindgen(method, js_name = wrap)]
    fn start_wrap(this: &SeedVault, seed: &str) -> Promise;

    #[wasm_bindgen(method, js_name = unwrap)]
    fn start_unwrap(this: &SeedVault, stored: &str) -> Promise;
}

impl SeedVault {
    /// Wraps `seed` into the form in which it may be persisted.
    pub(super) async fn wrap_seed(&self, seed: &str) -> Result<String, StoreFailure> {
        await_string(self.start_wrap(seed)).await
    }

    /// Unwraps a stored seed, and returns it as base64url.
    pub(super) async fn unwrap_seed(&self, stored: &str) -> Result<String, StoreFailure> {
        await_string(self.start_unwrap(stored)).await
    }
}

async fn await_string(promise: Promise) -> Result<String, StoreFailure> {
    let value = JsFuture::from(promise).await.map_err(host_failure)?;
    value.as_string().ok_or_else(|| {
        StoreFailure::new(
            Code::AgentLost,
            "the agent's key cannot be decrypted: this store is a copy, or its key database was deleted",
        )
    })
}
