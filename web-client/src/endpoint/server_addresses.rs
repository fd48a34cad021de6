//! Tracks the server addresses to which a store's agent may send its proof of identity
//! (`docs/decisions/0049-runtimes-and-bundlers.md`).
//!
//! A deployment's identifier and its Registry's key are public, so any server can impersonate the deployment
//! and then replay the agent's proofs against the real one. No response can rule this out, because an
//! impostor can relay requests to the real server. The caller must therefore confirm every address other than
//! the first one that the store was opened with.

use conclave_conversation::store::Key;
use wasm_bindgen::prelude::*;

use super::endpoint_handle::EndpointHandle;
use crate::error_codes::Code;
use crate::failure::Failure;
use crate::store::HostStore;

/// The store key of the list of server addresses, which has one address per line, oldest first.
/// `ts/endpoint/opening/store_maintenance.ts` reads it too.
const ADDRESSES: &str = "addresses";
/// The maximum number of server addresses to remember. Beyond that, the oldest is dropped and must be
/// confirmed again before use.
const ADDRESSES_MAX: usize = 16;

/// The server addresses that a store has been opened with.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct ServerAddresses(String);

impl ServerAddresses {
    pub(super) async fn read(store: &HostStore) -> Result<Self, Failure> {
        let bytes = store.get_local(ADDRESSES).await?.unwrap_or_default();
        Ok(Self(String::from_utf8_lossy(&bytes).into_owned()))
    }

    pub(super) async fn write(self, store: &HostStore) -> Result<(), Failure> {
        Ok(store
            .put_local(Key::new([ADDRESSES]), self.0.into_bytes())
            .await?)
    }

    /// Returns the list with `address` added, for the caller to persist, or `None` if it is already listed.
    /// Fails if a new address is unconfirmed, unless it is the store's first.
    pub(super) fn with_confirmed_address(
        &self,
        address: &str,
        is_confirmed: bool,
    ) -> Result<Option<Self>, Failure> {
        let mut known: Vec<&str> = self.0.lines().collect();
        if known.contains(&address) {
            return Ok(None);
        }
        if let Some(last) = known.last().filter(|_| !is_confirmed) {
            let message = format!(
                "this agent was opened at {last}, but never at {address}. Any server can claim to be its \
                 deployment. If you trust the new address, open once with `confirmAddress: true`"
            );
            return Err(Failure::new(Code::AddressUnconfirmed, message));
        }
        known.push(address);
        Ok(Some(Self(
            known[known.len().saturating_sub(ADDRESSES_MAX)..].join("\n"),
        )))
    }
}

#[wasm_bindgen]
impl EndpointHandle {
    /// Adds the server address of a joining tab to the store's known addresses, because that tab may later
    /// become the store owner. Fails if the address is new and unconfirmed.
    pub async fn add_server_address(&self, address: String, is_confirmed: bool) -> Result<(), Failure> {
        match ServerAddresses::read(&self.store)
            .await?
            .with_confirmed_address(&address, is_confirmed)?
        {
            Some(addresses) => addresses.write(&self.store).await,
            None => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_first_address_is_trusted_without_confirmation_and_a_full_list_evicts_the_oldest() {
        let mut addresses = ServerAddresses(String::new())
            .with_confirmed_address("first", false)
            .unwrap()
            .unwrap();
        assert_eq!(addresses.with_confirmed_address("first", false), Ok(None));
        for number in 0..ADDRESSES_MAX {
            let address = format!("first{number}");
            assert!(addresses.with_confirmed_address(&address, false).is_err());
            addresses = addresses.with_confirmed_address(&address, true).unwrap().unwrap();
        }
        assert_eq!(addresses.with_confirmed_address("first0", false), Ok(None));
        assert!(addresses.with_confirmed_address("first", false).is_err());
    }
}
