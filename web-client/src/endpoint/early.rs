//! Lets JavaScript read posts while the store is being checked (decision 0086). Start at `EarlyHandle`.

use std::cell::RefCell;
use std::rc::{Rc, Weak};

use conclave_conversation::address::canonical_address;
use conclave_conversation::engine::EarlyReader;
use conclave_conversation::values::ConversationId;
use conclave_crypto::AgentCard;
use serde_json::{Value, json};
use wasm_bindgen::prelude::*;

use super::history::{PageQuery, lines};
use crate::observer::Observer;
use crate::platform::to_js;
use crate::store::HostStore;

/// What early reads use. The check owns it, so that no handle keeps a refused store open.
pub(super) struct EarlyReads {
    store: Rc<HostStore>,
    reader: RefCell<EarlyReader>,
    addresses: Vec<(String, ConversationId)>,
}

impl EarlyReads {
    /// Gives the observer a handle, which works until the result is dropped. Offers nothing if there is no post to read.
    pub(super) fn offer(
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
        observer.readable(card.agent_name().as_str(), posts, store.database(), handle);
        Some(reads)
    }
}

/// Reads the histories of a store that is being checked.
#[wasm_bindgen]
pub struct EarlyHandle(Weak<EarlyReads>);

#[wasm_bindgen]
impl EarlyHandle {
    /// Like `Handle::history` for a canonical address, but without re-anchors. Returns `None` if the check has ended or
    /// anything fails. The caller then asks the engine, so that only the check reports a damaged store.
    pub async fn history(&self, address: String, query: String) -> Option<String> {
        let reads = self.0.upgrade()?;
        let (after, limit) = serde_json::from_str::<PageQuery>(&query).ok()?.range()?;
        let (_, id) = reads.addresses.iter().find(|(known, _)| *known == address)?;
        let plan = reads.reader.borrow().plan(*id, after, limit)?;
        let rows = reads.store.read(plan.reads()).await.ok()?;
        let page = reads.reader.borrow_mut().read(&plan, &rows).ok()?;
        lines(&page).ok()
    }
}
