//! The endpoint's Registry client. Pins the Registry's key on first use, and persists verified agent cards
//! until their agents are forgotten.

use std::cell::{Cell, Ref, RefCell};
use std::collections::HashMap;
use std::rc::Rc;

use conclave_conversation::store::Key;
use conclave_crypto::{
    AgentCard, AgentName, EncodedAgentCard, PublicJwk, PublicKey, RegistryKeys, WireVersions,
};
use conclave_proto::conclave::registry::v1::{
    GetSignerRequest, GetSignerResponse, LookupRequest, lookup_request::By, registry_service::GetSigner,
    registry_service::Lookup,
};

use crate::error_codes::Code;
use crate::failure::{Failure, corrupt_failure};
use crate::platform::now_ms;
use crate::store::{HostStore, StoreFailure};
use crate::transport::{CallError, ErrorKind, Transport};

/// The store key under which the Registry's key is pinned.
const SIGNER: &str = "registry-signer";
/// The store key of the rotations that lead from the pinned key to its successors.
const ROTATIONS: &str = "registry-rotations";
/// The key prefix of the pinned agent cards in the store.
const CARD: &str = "card";

/// The maximum number of agent cards that a lazily loading endpoint caches in memory. Its store may contain
/// thousands.
const LAZY_CARDS_MAX: usize = 128;

const UNVERIFIED_PIN: &str = "a pinned card does not verify";

/// An error from looking up an agent card or the Registry's keys.
#[derive(Clone, Debug, thiserror::Error)]
pub(crate) enum RegistryError {
    #[error("a call to the Registry failed: {0}")]
    Call(#[from] CallError),
    /// The card is not the requested one, or is not signed with the pinned key.
    #[error("untrusted Registry response: {0}")]
    Untrusted(&'static str),
    /// The store failed while reading or writing a pinned card or the key rotations.
    #[error(transparent)]
    Store(#[from] StoreFailure),
}

impl RegistryError {
    /// Converts the error to a failure of `Endpoint.open`.
    pub(super) fn into_open_failure(self) -> Failure {
        match self {
            Self::Call(error) => open_failure(&error),
            Self::Untrusted(_) => Failure::new(Code::RegistryUntrusted, self),
            Self::Store(failure) => failure.into(),
        }
    }
}

/// A Registry client with a cache of verified cards.
pub(crate) struct RegistryClient {
    pub(super) transport: Transport,
    store: Rc<HostStore>,
    signer: PublicKey,
    keys: RefCell<RegistryKeys>,
    /// When the Registry's keys were last requested, in milliseconds since the Unix epoch.
    pub(super) keys_requested_ms: Cell<u64>,
    /// All pinned agent cards, by name. If the store supports synchronous reads, this is only a read-through
    /// cache that avoids verifying a card again.
    cards: RefCell<HashMap<String, AgentCard>>,
}

impl RegistryClient {
    /// Loads the Registry's pinned key, or fetches and pins it on first use. Fails if the key does not match
    /// `expected`.
    pub(crate) async fn open(
        transport: Transport,
        store: Rc<HostStore>,
        expected: Option<&str>,
    ) -> Result<Self, Failure> {
        let pinned = store.get_local(SIGNER).await?;
        let is_pinned = pinned.is_some();
        let (jwk, rotations) = match pinned {
            Some(bytes) => (bytes, Default::default()),
            None => {
                let response = request_signer(&transport)
                    .await
                    .map_err(|error| open_failure(&error))?;
                (response.public_jwk.to_vec(), response.rotations)
            }
        };
        let key = PublicJwk::from_canonical_bytes(&jwk)
            .map(PublicJwk::public_key)
            .map_err(|_| Failure::new(Code::Unknown, "the Registry's key is malformed"))?;
        if expected.is_some_and(|expected| !matches_key(expected, &key)) {
            return Err(untrusted_failure(
                "the Registry's key does not match `registryKey`",
            ));
        }
        if !is_pinned {
            store.put_local(Key::new([SIGNER]), jwk).await?;
        }
        let mut keys = RegistryKeys::from(key);
        keys.apply_rotations(&store.get_local(ROTATIONS).await?.unwrap_or_default())
            .map_err(|_| corrupt_failure("a stored key rotation does not verify"))?;
        let cards = pinned_cards(&store, &keys).await?;
        let registry = RegistryClient {
            transport,
            store,
            signer: key,
            keys: RefCell::new(keys),
            keys_requested_ms: Cell::new(if is_pinned { 0 } else { now_ms() }),
            cards: RefCell::new(cards),
        };
        registry
            .apply_rotations(&rotations)
            .await
            .map_err(RegistryError::into_open_failure)?;
        Ok(registry)
    }

    /// Returns the Registry's pinned key.
    pub(crate) fn signer(&self) -> &PublicKey {
        &self.signer
    }

    /// Returns the Registry's pinned key and its known successors.
    pub(crate) fn keys(&self) -> Ref<'_, RegistryKeys> {
        self.keys.borrow()
    }

    /// Fetches the Registry's keys, and persists any new successors of the pinned key. Returns the Registry's
    /// original key (before any rotation), as canonical JSON.
    pub(crate) async fn current_signer(&self) -> Result<Vec<u8>, RegistryError> {
        self.keys_requested_ms.set(now_ms());
        let response = request_signer(&self.transport).await?;
        self.apply_rotations(&response.rotations).await?;
        Ok(response.public_jwk.to_vec())
    }

    async fn apply_rotations(&self, rotations: &[u8]) -> Result<(), RegistryError> {
        let mut keys = self.keys().clone();
        // Ignore rotations that do not verify, such as another deployment's. `require_pinned` reports that
        // case.
        if keys.apply_rotations(rotations) == Ok(true) {
            // Persist the rotations before using them, because a store that contains a card signed by an
            // unknown key would fail to open.
            self.store
                .put_local(Key::new([ROTATIONS]), keys.rotations().to_vec())
                .await?;
            self.keys.replace(keys);
        }
        Ok(())
    }

    /// Fails with `registry-untrusted` unless `jwk` is the canonical JSON of the pinned key.
    pub(crate) fn require_pinned(&self, jwk: &[u8]) -> Result<(), Failure> {
        if jwk == self.signer.jwk().to_canonical_bytes() {
            return Ok(());
        }
        Err(untrusted_failure(
            "this agent belongs to a deployment with a different Registry key: the one at this address has \
             lost its data or is another deployment. Check the address. To use this deployment, open with \
             another `storageName`, because this store may hold the only copy of the agent's history",
        ))
    }

    /// Calls `visit` with every pinned card that is in memory.
    pub(crate) fn for_each_pinned(&self, visit: &dyn Fn(&AgentCard)) {
        self.cards.borrow().values().for_each(visit);
    }

    /// Returns whether an agent card is pinned for `name`. Unlike [`Self::pinned_card`], this does not verify
    /// its signature.
    pub(crate) fn is_pinned(&self, name: &AgentName) -> Result<bool, RegistryError> {
        let is_cached = self.cards.borrow().contains_key(name.as_str());
        if is_cached || !self.store.supports_sync_reads() {
            return Ok(is_cached);
        }
        Ok(self
            .store
            .get_local_sync(Key::new([CARD, name.as_str()]))?
            .is_some())
    }

    /// Returns the agent card pinned for `name`, if any.
    pub(crate) fn pinned_card(&self, name: &str) -> Result<Option<AgentCard>, RegistryError> {
        let cached = self.cards.borrow().get(name).cloned();
        if cached.is_some() || !self.store.supports_sync_reads() {
            return Ok(cached);
        }
        let Some(bytes) = self.store.get_local_sync(Key::new([CARD, name]))? else {
            return Ok(None);
        };
        let card = verify(&bytes, &self.keys()).filter(|card| card.agent_name().as_str() == name);
        let card = card.ok_or(StoreFailure::new(Code::Corrupt, UNVERIFIED_PIN))?;
        self.cache(&card);
        Ok(Some(card))
    }

    /// Like [`Self::resolve_card`], but if no card is pinned yet, pins the already verified `fallback`
    /// instead of querying the Registry.
    pub(crate) async fn resolve_card_with_fallback(
        &self,
        name: &AgentName,
        fallback: Option<&AgentCard>,
    ) -> Result<Option<AgentCard>, RegistryError> {
        if fallback.is_some() && !self.is_pinned(name)? {
            return self.pin(fallback.cloned()).await;
        }
        self.resolve_card(name).await
    }

    /// Returns the verified agent card for `name`, fetching and pinning it if necessary, or `None` if the
    /// name is not registered.
    pub(crate) async fn resolve_card(&self, name: &AgentName) -> Result<Option<AgentCard>, RegistryError> {
        if let Some(card) = self.pinned_card(name.as_str())? {
            return Ok(Some(card));
        }
        let card = self.look_up(By::AgentName(name.to_string())).await?;
        if card.as_ref().is_some_and(|card| card.agent_name() != name) {
            return Err(RegistryError::Untrusted("the card is for another name"));
        }
        self.pin(card).await
    }

    /// Verifies an agent card against the known Registry keys.
    pub(crate) fn verify(&self, card: &[u8]) -> Result<AgentCard, RegistryError> {
        verify(card, &self.keys()).ok_or(RegistryError::Untrusted("the card does not verify"))
    }

    /// Verifies an agent card that the Registry has just returned. If that fails, refetches the Registry's
    /// keys and retries, because the card may be signed with a newer key.
    pub(crate) async fn verify_received(&self, card: &[u8]) -> Result<AgentCard, RegistryError> {
        if let Ok(card) = self.verify(card) {
            return Ok(card);
        }
        self.current_signer().await?;
        self.verify(card)
    }

    async fn look_up(&self, by: By) -> Result<Option<AgentCard>, RegistryError> {
        let request = LookupRequest { by: Some(by) };
        let response = self.transport.unary::<Lookup>(&request).await?;
        let Some(card) = response.agent_card else {
            return Ok(None);
        };
        self.verify_received(&card).await.map(Some)
    }

    /// Persists `card` as the trusted agent card for its name. Cards are pinned before use, so that a
    /// member's identity can never change.
    async fn pin(&self, card: Option<AgentCard>) -> Result<Option<AgentCard>, RegistryError> {
        let Some(card) = card else { return Ok(None) };
        let name = card.agent_name().as_str();
        let key = Key::new([CARD, name]);
        self.store
            .put_local(key, card.encoded().to_canonical_bytes())
            .await?;
        self.cache(&card);
        Ok(Some(card))
    }

    /// Deletes the agent card pinned for `name`, if any.
    pub(crate) async fn unpin(&self, name: &AgentName) -> Result<(), StoreFailure> {
        self.store.delete_local(Key::new([CARD, name.as_str()])).await?;
        self.cards.borrow_mut().remove(name.as_str());
        Ok(())
    }

    fn cache(&self, card: &AgentCard) {
        let mut cards = self.cards.borrow_mut();
        if self.store.supports_sync_reads() && cards.len() >= LAZY_CARDS_MAX {
            cards.clear();
        }
        cards.insert(card.agent_name().to_string(), card.clone());
    }
}

/// Returns whether `expected` is the thumbprint URI, the canonical JSON or the fingerprint of `key`. The
/// fingerprint is the first half of the thumbprint, in lowercase hexadecimal.
fn matches_key(expected: &str, key: &PublicKey) -> bool {
    let fingerprint = key.thumbprint().first_chunk().copied().map(u128::from_be_bytes);
    fingerprint.is_some_and(|number| expected == format!("{number:032x}"))
        || expected == key.thumbprint_uri()
        || expected.as_bytes() == key.jwk().to_canonical_bytes()
}

async fn pinned_cards(store: &HostStore, keys: &RegistryKeys) -> Result<HashMap<String, AgentCard>, Failure> {
    let mut cards = HashMap::default();
    if store.supports_sync_reads() {
        return Ok(cards);
    }
    for bytes in store.list_local(CARD).await? {
        let card = verify(&bytes, keys).ok_or_else(|| corrupt_failure(UNVERIFIED_PIN))?;
        cards.insert(card.agent_name().to_string(), card);
    }
    Ok(cards)
}

fn verify(card: &[u8], keys: &RegistryKeys) -> Option<AgentCard> {
    EncodedAgentCard::from_canonical_bytes(card)
        .ok()?
        .verify(keys, &WireVersions::for_stored_history())
        .ok()
}

async fn request_signer(transport: &Transport) -> Result<GetSignerResponse, CallError> {
    transport.unary::<GetSigner>(&GetSignerRequest {}).await
}

/// Converts a failed Registry call to a failure of `Endpoint.open`.
pub(super) fn open_failure(error: &CallError) -> Failure {
    let message = RegistryError::Call(error.clone());
    match error.kind {
        ErrorKind::Retryable => Failure::new(Code::NetworkUnavailable, message).retryable(),
        ErrorKind::RateLimited => Failure::new(Code::ResourceExhausted, error).retryable(),
        ErrorKind::CredentialRejected => Failure::new(Code::Unauthenticated, message),
        ErrorKind::CredentialFailed => Failure::new(Code::CredentialFailed, error).retryable(),
        ErrorKind::FailedPrecondition | ErrorKind::Rejection | ErrorKind::Fault => {
            Failure::new(Code::Unknown, message)
        }
    }
}

fn untrusted_failure(message: &str) -> Failure {
    Failure::new(Code::RegistryUntrusted, message)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn matches_key_accepts_the_keys_thumbprint_uri_or_its_jwk() {
        let key_of = |byte| conclave_crypto::AgentKey::from_seed([byte; 32]).public_key();
        let key = key_of(1);
        assert!(matches_key(&key.thumbprint_uri(), &key));
        assert!(matches_key(
            &String::from_utf8_lossy(&key.jwk().to_canonical_bytes()),
            &key
        ));
        assert!(!matches_key(&key_of(2).thumbprint_uri(), &key));
        assert!(!matches_key("", &key));
    }
}
