//! Exposes the store's database to `ts/owner/key_value_row_store.ts`.

use wasm_bindgen::prelude::*;

use super::endpoint_handle::EndpointHandle;

#[wasm_bindgen]
impl EndpointHandle {
    /// Returns the database that the engine writes to. Its transactions fail once the endpoint has ended.
    #[wasm_bindgen(unchecked_return_type = "import('./hosts/host.js').Database")]
    pub fn database(&self) -> JsValue {
        self.store.database()
    }
}
