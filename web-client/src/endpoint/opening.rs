//! Opens an endpoint: first the store, then the Registry and the agent, then the engine and the background
//! tasks.

use std::cell::RefCell;
use std::rc::Rc;

use conclave_conversation::engine::{LocalAgent, OpenError, StepBatch};
use conclave_crypto::AgentName;
use futures_channel::mpsc;
use futures_util::StreamExt as _;
use futures_util::future::join;
use wasm_bindgen::prelude::*;

use super::agent_proofs::ProofSigner;
use super::arrival_times::RecentArrivalTimes;
use super::deployment_check::DeploymentCheck;
use super::driver::{Driver, DriverMessage, DriverSender};
use super::endpoint_handle::EndpointHandle;
use super::identity::{RequestedIdentity, UnverifiedIdentity};
use super::idle_state::LastReceivedTimes;
use super::pending_calls::{PendingCalls, key_used_elsewhere_failure};
use super::registry::RegistryClient;
use super::resource_policy::JsPolicy;
use super::seed_vault::SeedVault;
use super::server_addresses::ServerAddresses;
use super::timers::Timers;
use super::verification::{VerifyError, verify_store};
use super::waiting_invitations::WaitingInvitations;
use crate::error_codes::Code;
use crate::event_observer::{Observer, OpenPhase};
use crate::failure::Failure;
use crate::platform::TaskScope;
use crate::store::{HostStore, StoreFailure};
use crate::transport::{FeedSubscription, Transport};

#[wasm_bindgen]
extern "C" {
    /// The validated options of an endpoint, including the vault that encrypts the agent's key.
    #[wasm_bindgen(typescript_type = "import('./owner/settings.js').CoreOptions")]
    pub type OpenOptions;

    #[wasm_bindgen(method, getter)]
    fn name(this: &OpenOptions) -> String;

    #[wasm_bindgen(method, getter, js_name = principalId)]
    fn principal_id(this: &OpenOptions) -> Option<String>;

    #[wasm_bindgen(method, getter)]
    fn address(this: &OpenOptions) -> String;

    #[wasm_bindgen(method, getter, js_name = confirmAddress)]
    fn confirm_address(this: &OpenOptions) -> bool;

    #[wasm_bindgen(method, getter, js_name = verifyAll)]
    fn verify_all(this: &OpenOptions) -> bool;

    #[wasm_bindgen(method, getter)]
    fn policy(this: &OpenOptions) -> JsPolicy;

    #[wasm_bindgen(method, getter, js_name = registryKey)]
    fn registry_key(this: &OpenOptions) -> Option<String>;

    #[wasm_bindgen(method, getter, js_name = admissionToken)]
    fn admission_token(this: &OpenOptions) -> Option<String>;

    #[wasm_bindgen(method, getter)]
    fn store(this: &OpenOptions) -> String;

    #[wasm_bindgen(method, getter)]
    fn vault(this: &OpenOptions) -> SeedVault;
}

/// Opens the store, the agent and the engine, and starts the driver.
pub(crate) async fn open(
    options: OpenOptions,
    transport: Transport,
    observer: Observer,
) -> Result<EndpointHandle, Failure> {
    let name = options.name();
    let registry_key = options.registry_key();
    let name: AgentName = name
        .parse()
        .map_err(|error| Failure::new(Code::InvalidOptions, format!("invalid name \"{name}\": {error}")))?;
    let user = options.principal_id().and_then(|text| text.parse().ok());
    let claim = RequestedIdentity { name, user };
    let (store, mut store_lost) = HostStore::open(&options.store(), &observer).await?;
    let store = Rc::new(store);
    transport.connect_early();
    let vault = options.vault();
    let registry = RegistryClient::open(transport.clone(), Rc::clone(&store), registry_key.as_deref());
    let agent = UnverifiedIdentity::load(
        &store,
        &vault,
        &transport,
        &claim,
        options.admission_token(),
        &observer,
    );
    // If the app specifies the Registry's key, check it before registering, so that the admission token and
    // the name are not sent to a Registry that reports a different key.
    let (registry, agent) = match registry_key {
        Some(_) => (Ok(registry.await?), agent.await),
        None => join(registry, agent).await,
    };
    let registry = registry?;
    let addresses = check_server_address(&options, &store, &registry).await?;
    let identity = agent?
        .into_identity(&store, &registry, options.admission_token(), &observer)
        .await?;

    let prover = ProofSigner::start(&transport, &identity.card, &identity.key);
    let mut local = LocalAgent::new(identity.card.clone(), identity.key, registry.keys().clone());
    local.policy = options.policy().parse();
    local.verify_all = options.verify_all();
    let (engine, step) = verify_store(&store, local, &observer)
        .await
        .map_err(|error| match error {
            VerifyError::Unreadable(failure) => failure.into(),
            VerifyError::Rejected(error) => engine_failure(&error, store.unverified_migration_from()),
        })?;

    let (inbox, messages) = mpsc::unbounded();
    let feed_inbox = DriverSender(inbox.clone());
    let inbox = DriverSender(inbox);
    let on_feed_event = move |event| feed_inbox.send(DriverMessage::Feed(event));
    let feeds = Rc::new(FeedSubscription::open(&transport, on_feed_event));
    let mut driver = Driver {
        engine,
        batch: StepBatch::new(step),
        store,
        transport,
        registry: Rc::new(registry),
        deployment_check: DeploymentCheck::new(identity.is_new),
        shared: Rc::default(),
        observer,
        recent_times: RecentArrivalTimes::default(),
        scope: TaskScope::new(),
        inbox: inbox.clone(),
        feeds,
        waiting_invitations: WaitingInvitations::default(),
        ids_by_address: RefCell::default(),
        local_id: identity.card.agent_id(),
        local_name: identity.card.agent_name().clone(),
        pending: PendingCalls::default(),
        traffic: LastReceivedTimes::new(),
        timers: Timers::default(),
        alarm: None,
    };
    driver.spawn_proof_signer(prover);
    driver.report_stored_keys(&identity.card);
    driver.commit().await?;
    for view in driver.engine.conversations() {
        driver.report_history_length(view.membership.conversation_id(), false);
    }
    driver.update_contact_statuses();
    driver.report_invitations();
    driver.store.mark_verified().await?;
    // Save the server address only after opening has succeeded, so that a store that fails to open keeps its
    // previous addresses.
    if let Some(addresses) = addresses {
        addresses.write(&driver.store).await?;
    }
    driver.observer.report_opening(OpenPhase::Connecting);

    driver.scope.spawn(async move {
        if let Some(failure) = store_lost.next().await {
            inbox.send(DriverMessage::Ended(failure.into()));
        }
    });
    let handle = EndpointHandle::new(identity.card, &driver);
    wasm_bindgen_futures::spawn_local(driver.run(messages));
    Ok(handle)
}

/// Checks that the agent may send its proof of identity to the configured server address. Returns the store's
/// updated address list if it needs saving.
async fn check_server_address(
    options: &OpenOptions,
    store: &HostStore,
    registry: &RegistryClient,
) -> Result<Option<ServerAddresses>, Failure> {
    let known = ServerAddresses::read(store).await?;
    let admitted = known.with_confirmed_address(&options.address(), options.confirm_address());
    // If the server is clearly a different deployment, report that instead of asking the caller to confirm
    // its address.
    if admitted.is_err()
        && let Ok(jwk) = registry.current_signer().await
    {
        registry.require_pinned(&jwk)?;
    }
    admitted
}

/// Converts the engine's reason for rejecting stored rows to a `Failure`.
pub(super) fn verification_failure(error: &OpenError) -> Failure {
    match error {
        OpenError::KeyUsedElsewhere => key_used_elsewhere_failure(),
        OpenError::Identity(_) => Failure::new(Code::WrongStore, error),
        _ => StoreFailure::from(error).into(),
    }
}

/// Converts an engine startup error to a `Failure`, reporting it as `migration-failed` if the store has just
/// been migrated. `migrated_from` is the store's previous layout version, if no endpoint has started since
/// the migration.
fn engine_failure(error: &OpenError, migrated_from: Option<u32>) -> Failure {
    let failure = verification_failure(error);
    match migrated_from.filter(|_| *error != OpenError::KeyUsedElsewhere) {
        None => failure,
        Some(from) => Failure::from(StoreFailure::new(
            Code::MigrationFailed,
            format!(
                "the store failed verification after migrating from layout {from}. Use \
                 `Endpoint.rollBackMigration` to restore it for the release that wrote it"
            ),
        ))
        .with_cause(failure),
    }
}
