//! Lets JavaScript read posts while the store is still being verified at startup (decision 0086). Start at
//! `EarlyHandle`.

use std::cell::RefCell;
use std::rc::{Rc, Weak};

use conclave_conversation::address::canonical_address;
use conclave_conversation::engine::EarlyReader;
use conclave_conversation::values::ConversationId;
use conclave_crypto::AgentCard;
use serde_json::{Value, json};
use wasm_bindgen::prelude::*;

use super::history::{PageQuery, encode_page};
use crate::observer::Observer;
use crate::platform::to_js;
use crate::store::HostStore;

/// The state needed to read posts while the store is still being verified. The verification holds the only
/// lasting strong reference, so an `EarlyHandle` cannot keep a rejected store open.
pub(super) struct EarlyReads {
    store: Rc<HostStore>,
    reader: RefCell<EarlyReader>,
    addresses: Vec<(String, ConversationId)>,
}

impl EarlyReads {
    /// Passes the observer an `EarlyHandle`, which stays usable until the returned value is dropped. Returns
    /// `None` without notifying the observer if there are no posts to read.
    pub(super) fn offer_to_observer(
        reader: EarlyReader,
        store: &Rc<HostStore>,
        card: &AgentCard,
        observer: &Observer,
    ) -> Option<Rc<Self>> {
        let mut addresses = Vec::new();
        let mut posts = Vec::new();
        for (membership, records) in reader.conversations() {
            let address = canonical_address(membership, &card.agent_id())?;
            posts.push(json!([address, records]));
            addresses.push((address, *membership.conversation_id()));
        }
        if addresses.is_empty() {
            return None;
        }
        let reads = Rc::new(EarlyReads {
            store: Rc::clone(store),
            reader: RefCell::new(reader),
            addresses,
        });
        let handle = EarlyHandle(Rc::downgrade(&reads));
        let posts = to_js(&Value::from(posts));
        observer.on_store_readable(card.agent_name().as_str(), posts, store.database(), handle);
        Some(reads)
    }
}

/// A handle for reading conversation histories while the store is still being verified.
#[wasm_bindgen]
pub struct EarlyHandle(Weak<EarlyReads>);

#[wasm_bindgen]
impl EarlyHandle {
    /// Reads a page of history like `Handle::history`, but requires a canonical address and omits re-anchors.
    ///
    /// Returns `None` if verification has finished or anything fails. The caller then falls back to the
    /// engine, so that only the full verification reports a damaged store.
    pub async fn history(&self, address: String, query: String) -> Option<String> {
        let reads = self.0.upgrade()?;
        let (after, limit) = serde_json::from_str::<PageQuery>(&query).ok()?.range()?;
        let (_, id) = reads.addresses.iter().find(|(known, _)| *known == address)?;
        let plan = reads.reader.borrow().plan(*id, after, limit)?;
        let rows = reads.store.read(plan.reads()).await.ok()?;
        let page = reads.reader.borrow_mut().read(&plan, &rows).ok()?;
        encode_page(&page).ok()
    }
}
