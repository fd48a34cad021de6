//! The free functions exported to JavaScript. The operations on an open endpoint are methods of
//! [`EndpointHandle`].
//!
//! wasm-bindgen generates their TypeScript declarations. Where Rust returns a plain `JsValue`,
//! `unchecked_return_type` specifies the type, with `import` paths relative to `ts/`.

use std::pin::pin;

use futures_util::future::{Either, select};
use js_sys::Promise;
use wasm_bindgen::prelude::*;
use wasm_bindgen_futures::JsFuture;

use crate::endpoint::{self, EndpointHandle, OpenOptions};
use crate::event_observer::Observer;
use crate::failure::Failure;
use crate::store;
use crate::transport::Transport;

/// Opens an endpoint. If `aborted` resolves first, closes the store and rejects with the value that `aborted`
/// resolved to.
#[wasm_bindgen]
pub async fn open(
    options: OpenOptions,
    transport: Transport,
    observer: Observer,
    aborted: Promise,
) -> Result<EndpointHandle, JsValue> {
    let opening = pin!(endpoint::open(options, transport, observer));
    match select(opening, JsFuture::from(aborted)).await {
        Either::Left((opened, _)) => Ok(opened?),
        Either::Right((reason, _)) => Err(reason?),
    }
}

/// Returns what opening this store would do: `create`, `reopen`, `migrate`, or the error code that it would
/// fail with. Writes nothing.
#[wasm_bindgen(unchecked_return_type = "import('./wasm/result_types.js').StoreInspection")]
pub async fn inspect(storage_name: String) -> Result<String, Failure> {
    Ok(store::inspect(&storage_name).await?.to_owned())
}

/// Restores the store from its pre-migration backup, provided that no endpoint has started since the
/// migration.
#[wasm_bindgen(js_name = rollBackMigration)]
pub async fn roll_back_migration(storage_name: String) -> Result<(), Failure> {
    Ok(store::roll_back_migration(&storage_name).await?)
}
