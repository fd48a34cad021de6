//! Lets JavaScript read posts while the store is still being verified at startup (decision 0085). Start at
//! `EarlyReadHandle`.

use std::cell::RefCell;
use std::rc::{Rc, Weak};

use conclave_conversation::address::canonical_address;
use conclave_conversation::engine::EarlyHistoryReader;
use conclave_conversation::values::ConversationId;
use conclave_crypto::AgentCard;
use serde_json::{Value, json};
use wasm_bindgen::prelude::*;

use super::history::{PageQuery, encode_page};
use crate::event_observer::Observer;
use crate::platform::to_js;
use crate::store::HostStore;

/// The state needed to read posts while the store is still being verified. The verification holds the only
/// lasting strong reference, so an `EarlyReadHandle` cannot keep a rejected store open.
pub(super) struct EarlyReadState {
    store: Rc<HostStore>,
    reader: RefCell<EarlyHistoryReader>,
    addresses: Vec<(String, ConversationId)>,
}

impl EarlyReadState {
    /// Passes the observer an `EarlyReadHandle`, which stays usable until the returned value is dropped.
    /// Returns `None` without notifying the observer if there are no posts to read.
    pub(super) fn offer_to_observer(
        reader: EarlyHistoryReader,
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
        let reads = Rc::new(EarlyReadState {
            store: Rc::clone(store),
            reader: RefCell::new(reader),
            addresses,
        });
        let handle = EarlyReadHandle(Rc::downgrade(&reads));
        let posts = to_js(&Value::from(posts));
        observer.on_store_readable(card.agent_name().as_str(), posts, store.database(), handle);
        Some(reads)
    }
}

/// A handle for reading conversation histories while the store is still being verified.
#[wasm_bindgen]
pub struct EarlyReadHandle(Weak<EarlyReadState>);

#[wasm_bindgen]
impl EarlyReadHandle {
    /// Reads a page of history like `EndpointHandle::history`, but requires a canonical address and omits
    /// re-anchors.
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
