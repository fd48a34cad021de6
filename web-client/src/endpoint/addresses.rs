//! The addresses at which a store's agent may show its proof (`docs/decisions/0049-hosts-and-mistakes.md`).
//!
//! A deployment's identifier and its Registry's key are public, so any server can repeat them. It could then use the agent's
//! proofs at the real deployment. No answer of a server rules that out, because it can ask the real one. So the caller must
//! confirm each address after the store's first.

use conclave_conversation::store::Key;
use wasm_bindgen::prelude::*;

use super::handle::Handle;
use crate::codes::Code;
use crate::failure::Failure;
use crate::store::HostStore;

/// The store key of the addresses: one on each line, oldest first. `ts/endpoint/opening/store.ts` reads it too.
const ADDRESSES: &str = "addresses";
/// Beyond this many addresses, the oldest must be confirmed again.
const ADDRESSES_MAX: usize = 16;

/// The addresses that a store was opened at.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Addresses(String);

impl Addresses {
    pub(super) async fn read(store: &HostStore) -> Result<Self, Failure> {
        let bytes = store.local(ADDRESSES).await?.unwrap_or_default();
        Ok(Self(String::from_utf8_lossy(&bytes).into_owned()))
    }

    pub(super) async fn write(self, store: &HostStore) -> Result<(), Failure> {
        Ok(store
            .put_local(Key::new([ADDRESSES]), self.0.into_bytes())
            .await?)
    }

    /// Returns the list to store, or `None` if it has `address` already. Fails if a new address is neither the first nor confirmed.
    pub(super) fn admit(&self, address: &str, is_confirmed: bool) -> Result<Option<Self>, Failure> {
        let mut known: Vec<&str> = self.0.lines().collect();
        if known.contains(&address) {
            return Ok(None);
        }
        if let Some(last) = known.last().filter(|_| !is_confirmed) {
            let message = format!(
                "this agent was opened at {last}, and never at {address}. Any server can claim to be its deployment. If you know \
                 that the new address is right, open once with `confirmAddress: true`"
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
impl Handle {
    /// Admits the address of a tab that joins, because that tab may later own the store.
    pub async fn admit_address(&self, address: String, is_confirmed: bool) -> Result<(), Failure> {
        match Addresses::read(&self.store)
            .await?
            .admit(&address, is_confirmed)?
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
    fn only_the_first_address_needs_no_confirmation_and_the_oldest_is_forgotten() {
        let mut addresses = Addresses(String::new()).admit("first", false).unwrap().unwrap();
        assert_eq!(addresses.admit("first", false), Ok(None));
        for number in 0..ADDRESSES_MAX {
            let address = format!("first{number}");
            assert!(addresses.admit(&address, false).is_err());
            addresses = addresses.admit(&address, true).unwrap().unwrap();
        }
        assert_eq!(addresses.admit("first0", false), Ok(None));
        assert!(addresses.admit("first", false).is_err());
    }
}
