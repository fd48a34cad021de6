//! Exposes the store's database to `ts/owner/value_rows.ts`.

use wasm_bindgen::prelude::*;

use super::handle::Handle;

#[wasm_bindgen]
impl Handle {
    /// Returns the database that the engine writes to. Its transactions fail once the endpoint has ended.
    #[wasm_bindgen(unchecked_return_type = "import('./hosts/host.js').Database")]
    pub fn database(&self) -> JsValue {
        self.store.database()
    }
}
