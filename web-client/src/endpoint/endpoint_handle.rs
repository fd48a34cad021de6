//! The methods that JavaScript calls on an open endpoint. Most of them send a message to the driver and await
//! its reply.

use std::cell::{Cell, RefCell};
use std::future::poll_fn;
use std::rc::Rc;

use conclave_conversation::address::{AddressError, AddressRejection, ParsedAddress};
use conclave_conversation::engine::{ContactStatus, Delivery, RequestId, SendKey, SendRequest};
use conclave_conversation::membership::Membership;
use conclave_conversation::values::{Content, ContentPart, PostId};
use conclave_crypto::{AgentCard, AgentId, AgentName, WireVersions, base64url, canonical_json};
use futures_channel::oneshot;
use futures_util::future::join_all;
use serde_json::Value;
use wasm_bindgen::prelude::*;
use web_sys::AbortSignal;

use super::contacts::contact_status_name;
use super::deliveries::{DeliveryQueue, SubscriptionId};
use super::driver::{Driver, DriverMessage, DriverSender};
use super::idempotency_keys::parse_key;
use super::opening::verification_failure;
use super::pending_calls::{PendingSend, SendMilestone, interrupted_failure, send_failure};
use super::registry::{RegistryClient, RegistryError};
use super::send_queue::{QueuePosition, SendQueue};
use super::summary_listing;
use crate::error_codes::Code;
use crate::failure::Failure;
use crate::platform::{reply, to_js};
use crate::store::HostStore;
use crate::transport::ErrorKind;

/// The state shared between the driver and the handle, which the handle still needs after the driver has
/// ended.
#[derive(Default)]
pub(super) struct SharedState {
    pub(super) deliveries: RefCell<DeliveryQueue>,
    /// The known and blocked agents, used to label each delivery with its author's contact status.
    pub(super) contact_statuses: RefCell<Vec<(AgentId, ContactStatus)>>,
    /// The failure that ended the endpoint.
    pub(super) failure: RefCell<Option<Failure>>,
}

/// A send that is waiting for the members' agent cards to be looked up.
struct QueuedSend {
    content: Content,
    post_id: PostId,
    key: Option<SendKey>,
    signal: Option<AbortSignal>,
    caller: PendingSend,
}

/// A handle to an open endpoint. Its async methods start in the order in which they are called.
#[wasm_bindgen]
pub struct EndpointHandle {
    pub(super) card: AgentCard,
    pub(super) store: Rc<HostStore>,
    pub(super) registry: Rc<RegistryClient>,
    shared: Rc<SharedState>,
    pub(super) inbox: DriverSender,
    requests: Cell<u64>,
    sends: RefCell<SendQueue<QueuedSend>>,
}

#[wasm_bindgen]
impl EndpointHandle {
    /// Sends a post, and returns its id and hash once it is certified or, if `until_stored` is set, once it
    /// is stored locally.
    ///
    /// `content` is JSON. The call is idempotent: repeating it with the same `post_id` or `key` refers to the
    /// same post. `signal` is checked once, before anything is stored.
    #[wasm_bindgen(unchecked_return_type = "import('./rules/types.js').SentPost")]
    pub async fn send(
        &self,
        to: String,
        content: String,
        post_id: String,
        until_stored: bool,
        key: Option<String>,
        signal: Option<AbortSignal>,
    ) -> Result<JsValue, Failure> {
        let destination =
            ParsedAddress::parse(&to, self.card.agent_name()).map_err(|error| address_failure(&error))?;
        let malformed_id = |_| Failure::new(Code::StoreLocked, "a tab sent a malformed post id");
        let (responder, outcome) = oneshot::channel();
        let until = if until_stored {
            SendMilestone::Stored
        } else {
            SendMilestone::Certified
        };
        let send = QueuedSend {
            content: parse_content(&content)?,
            post_id: post_id.parse().map_err(malformed_id)?,
            key: key.map(parse_key).transpose()?,
            signal,
            caller: PendingSend::new(responder, until),
        };
        // Do not await anything before this line, because queueing the send determines the post's order in
        // its conversation.
        let position = self.sends.borrow_mut().push(&destination, send);
        if position.map_err(|error| send_failure(&error))? == QueuePosition::First {
            let membership = self.resolve_membership(&destination).await;
            let sends = self.sends.borrow_mut().take(&destination);
            if !self.inbox.0.is_closed() {
                for send in sends {
                    self.submit_send(send, membership.clone());
                }
            }
        }
        let sent = outcome.await.map_err(|_| self.endpoint_ended_failure())?;
        let (post_id, hash) = self.unpin_if_forgotten(&destination, sent).await?;
        Ok(to_js(
            &serde_json::json!({ "postId": post_id.to_string(), "hash": hash.to_string() }),
        ))
    }

    /// Starts the endpoint's only subscription to deliveries and returns its id.
    pub fn subscribe(&self) -> Result<u32, Failure> {
        match self.shared.deliveries.borrow_mut().subscribe() {
            Ok(SubscriptionId(id)) => Ok(id),
            Err(error) => Err(Failure::new(Code::AlreadyListening, error)),
        }
    }

    /// Waits for the next delivery. Returns `None` once the subscription has ended.
    #[wasm_bindgen(unchecked_return_type = "import('./owner/raw_events.js').RawDelivery | undefined")]
    pub async fn next_delivery(&self, subscription: u32) -> Result<Option<Vec<String>>, Failure> {
        let deliveries = &self.shared.deliveries;
        let id = SubscriptionId(subscription);
        let next = poll_fn(|context| deliveries.borrow_mut().poll_next(id, context.waker())).await;
        self.to_raw_delivery(next)
    }

    /// Returns the oldest unacknowledged delivery whose sequence number is at least `from`, without consuming
    /// it.
    #[wasm_bindgen(unchecked_return_type = "import('./owner/raw_events.js').RawDelivery | undefined")]
    pub fn peek_delivery(&self, from: f64) -> Result<Option<Vec<String>>, Failure> {
        let delivery = self.shared.deliveries.borrow().peek(from as u64);
        self.to_raw_delivery(delivery)
    }

    /// Ends the subscription with this id.
    pub fn unsubscribe(&self, id: u32) {
        self.shared.deliveries.borrow_mut().cancel(SubscriptionId(id));
    }

    /// Acknowledges a delivery, so that it is not delivered again.
    pub async fn acknowledge(&self, token: String) -> Result<(), Failure> {
        let malformed = |_| Failure::new(Code::NotFound, "the token is malformed");
        let token = token.parse().map_err(malformed)?;
        let (responder, outcome) = oneshot::channel();
        self.inbox.send(DriverMessage::Acknowledge(token, responder));
        outcome.await.map_err(|_| self.endpoint_ended_failure())?
    }

    /// Returns the local agent's name.
    pub fn name(&self) -> String {
        self.card.agent_name().as_str().to_owned()
    }

    /// Returns the local agent's card, as canonical JSON.
    pub fn card(&self) -> String {
        String::from_utf8_lossy(&self.card.encoded().to_canonical_bytes()).into_owned()
    }

    /// Pins the card of the agent at `address`, and returns the principal id (hashed user id) of its user.
    /// Returns an empty string if the agent is not a device, or `None` if it is not registered.
    ///
    /// If the device has already started a direct conversation, its card is taken from that conversation
    /// without a Registry lookup. This is safe because a device's name is derived from its id, so no other
    /// card can have that name.
    pub async fn principal(&self, address: String) -> Result<Option<String>, Failure> {
        let name = address
            .strip_prefix("agent:")
            .ok_or_else(|| Failure::new(Code::InvalidAddress, "an agent's address must be `agent:NAME`"))?
            .parse::<AgentName>()
            .map_err(|error| Failure::new(Code::InvalidAddress, error))?;
        let mut loaded = None;
        if matches!(self.registry.is_pinned(&name), Ok(false)) {
            let found = self.with_driver(move |driver| driver.loaded_membership(&address).cloned());
            loaded = found.await?;
        }
        let member = loaded.as_ref().and_then(|loaded| loaded.card_named(&name));
        let device = member.filter(|card| card.user().is_some());
        let card = self.registry.resolve_card_with_fallback(&name, device).await;
        let card = card.map_err(|error| registry_failure(&error))?;
        Ok(card.map(|card| card.user().map(|user| user.to_string()).unwrap_or_default()))
    }

    /// Returns the Registry's pinned key, as a JWK that includes its known rotations.
    #[wasm_bindgen(unchecked_return_type = "import('./rules/types.js').Ed25519Jwk")]
    pub fn registry_key(&self) -> JsValue {
        let mut jwk = serde_json::json!({ "crv": "Ed25519", "kty": "OKP", "x": base64url::encode(self.registry.signer().as_bytes()) });
        let rotations = base64url::encode(self.registry.keys().rotations());
        if let (Some(members), false) = (jwk.as_object_mut(), rotations.is_empty()) {
            members.insert("rotations".to_owned(), rotations.into());
        }
        to_js(&jwk)
    }

    /// Checks that `jwk`, the Registry key that a tab fetched from its own server address, matches the pinned
    /// key.
    pub fn check_registry_key(&self, jwk: &str) -> Result<(), Failure> {
        self.registry.require_pinned(jwk.as_bytes())
    }

    /// Returns which members the conversation at a canonical address is waiting for and what it needs from
    /// them, or `null` if it is not waiting.
    #[wasm_bindgen(unchecked_return_type = "import('./wasm/result_types.js').RawPendingMembers | null")]
    pub async fn awaited_members(&self, address: String) -> Result<JsValue, Failure> {
        let awaited = self.with_conversation_at(address, |driver, address| driver.waiting_for_json(address));
        Ok(to_js(&awaited.await?.unwrap_or_default()))
    }

    /// Lists all of the agent's conversations, or only the one at the given canonical address.
    #[wasm_bindgen(unchecked_return_type = "import('./rules/types.js').Conversation[]")]
    pub async fn conversations(&self, address: Option<String>) -> Result<JsValue, Failure> {
        match address {
            Some(address) => {
                self.with_conversation_at(address, |driver, address| {
                    let view = driver
                        .find_membership(address)
                        .and_then(|loaded| driver.engine.conversation(loaded.conversation_id()));
                    to_js(
                        &view
                            .iter()
                            .map(|view| driver.conversation_json(view))
                            .collect::<Value>(),
                    )
                })
                .await
            }
            None if self.store.supports_sync_reads() => {
                self.list_summaries(summary_listing::summary_to_conversation_json)
                    .await
            }
            None => {
                self.with_driver(|driver| {
                    let views = driver.engine.conversations();
                    to_js(
                        &views
                            .map(|view| driver.conversation_json(&view))
                            .collect::<Value>(),
                    )
                })
                .await
            }
        }
    }

    /// Fires any due timers and checks the connection. Call this when the page wakes up or its network
    /// changes.
    pub fn wake(&self) {
        self.inbox.send(DriverMessage::Wake);
    }

    /// Starts closing the endpoint. The observer is notified when it has closed. This method is async so that
    /// it cannot overtake earlier calls.
    pub async fn close(&self) {
        self.inbox.send(DriverMessage::Close);
    }
}

impl EndpointHandle {
    pub(super) fn new(card: AgentCard, driver: &Driver) -> Self {
        EndpointHandle {
            card,
            store: Rc::clone(&driver.store),
            registry: Rc::clone(&driver.registry),
            shared: Rc::clone(&driver.shared),
            inbox: driver.inbox.clone(),
            requests: Cell::new(0),
            sends: RefCell::new(SendQueue::new()),
        }
    }

    /// Converts a delivery to a `RawDelivery` (see `ts/owner/raw_events.ts`). In a Durable Object, this reads
    /// the message from the store.
    fn to_raw_delivery(&self, delivery: Option<Delivery>) -> Result<Option<Vec<String>>, Failure> {
        let Some(delivery) = delivery else {
            return Ok(None);
        };
        let message = delivery.canonical_message(&*self.store).map_err(|error| {
            if self.inbox.0.is_closed() {
                self.endpoint_ended_failure()
            } else {
                verification_failure(&error)
            }
        })?;
        let contact_statuses = self.shared.contact_statuses.borrow();
        let contact = contact_statuses
            .iter()
            .find(|(agent, _)| *agent == delivery.author_agent_id);
        Ok(Some(vec![
            delivery.delivery_token.to_string(),
            message,
            contact_status_name(
                contact.map_or(ContactStatus::Stranger, |(_, contact_status)| *contact_status),
            )
            .to_owned(),
            delivery.delivery_sequence.to_string(),
            delivery.post_intent_hash.to_string(),
        ]))
    }

    /// Runs `read` in the driver's loop and returns its result.
    pub(super) async fn with_driver<T: 'static>(
        &self,
        read: impl FnOnce(&mut Driver) -> T + 'static,
    ) -> Result<T, Failure> {
        let (responder, outcome) = oneshot::channel();
        let query = move |driver: &mut Driver| drop(responder.send(read(driver)));
        self.inbox.send(DriverMessage::Query(Box::new(query)));
        outcome.await.map_err(|_| self.endpoint_ended_failure())
    }

    /// Returns whether any send is still waiting for its members' agent cards to be looked up.
    pub(super) fn has_pending_card_lookup(&self) -> bool {
        !self.sends.borrow().is_empty()
    }

    /// Resolves `destination` to a membership. For each member, uses the pinned agent card if there is one,
    /// then the card in the existing conversation at this address, and finally a Registry lookup.
    pub(super) async fn resolve_membership(
        &self,
        destination: &ParsedAddress,
    ) -> Result<Membership, Failure> {
        let names = destination.other_members().iter();
        let mut loaded = None;
        if names
            .clone()
            .any(|name| matches!(self.registry.is_pinned(name), Ok(false)))
        {
            let found = self.with_conversation_at(destination.canonical(), |driver, address| {
                driver.loaded_membership(address).cloned()
            });
            loaded = found.await?;
        }
        let loaded_card = |name| loaded.as_ref().and_then(|loaded| loaded.card_named(name));
        let mut cards: Vec<AgentCard> = Vec::new();
        for card in
            join_all(names.map(|name| self.registry.resolve_card_with_fallback(name, loaded_card(name))))
                .await
        {
            cards.extend(card.map_err(|error| registry_failure(&error))?);
        }
        destination
            .resolve(&self.card, &WireVersions::for_stored_history(), |name| {
                cards.iter().find(|card| card.agent_name() == name).cloned()
            })
            .map_err(|error| address_failure(&error))
    }

    /// Passes a send to the engine, or rejects it if its lookup failed or its caller aborted it.
    fn submit_send(&self, send: QueuedSend, membership: Result<Membership, Failure>) {
        let failure = match membership {
            Err(failure) => failure,
            Ok(_) if send.signal.as_ref().is_some_and(AbortSignal::aborted) => Failure::new(
                Code::Closed,
                "the send was cancelled before anything was recorded",
            ),
            Ok(membership) => {
                let request = SendRequest {
                    request_id: RequestId(self.requests.replace(self.requests.get() + 1)),
                    membership,
                    content: send.content,
                    post_id: Some(send.post_id),
                    key: send.key,
                };
                return self.inbox.send(DriverMessage::Send(request, send.caller));
            }
        };
        reply(send.caller.responder, Err(failure));
    }

    /// Returns the error for a call that the driver never answered because the endpoint has ended.
    pub(super) fn endpoint_ended_failure(&self) -> Failure {
        interrupted_failure(self.shared.failure.borrow().as_ref())
    }
}

fn parse_content(json: &str) -> Result<Content, Failure> {
    let invalid = |message: String| Failure::new(Code::ContentInvalid, message);
    let parts: Vec<ContentPart> = canonical_json::parse_lenient(json.as_bytes())
        .map_err(|error| invalid(format!("the content is not a list of parts: {error}")))?;
    Content::new(parts).map_err(|error| invalid(error.to_string()))
}

pub(super) fn address_failure(error: &AddressError) -> Failure {
    let code = match error.rejection() {
        AddressRejection::InvalidAddress | AddressRejection::MembershipInvalid => Code::InvalidAddress,
        AddressRejection::UnknownAgent => Code::UnknownAgent,
    };
    Failure::new(code, error)
}

pub(super) fn registry_failure(error: &RegistryError) -> Failure {
    match error {
        RegistryError::Call(call) => match call.kind {
            ErrorKind::Retryable => Failure::new(Code::NetworkUnavailable, error).retryable(),
            ErrorKind::CredentialFailed => Failure::new(Code::CredentialFailed, call).retryable(),
            ErrorKind::CredentialRejected => Failure::new(Code::Unauthenticated, error),
            _ => Failure::new(Code::CertificationUnavailable, error),
        },
        RegistryError::Untrusted(_) => Failure::new(Code::CertificationUnavailable, error),
        RegistryError::Store(failure) => {
            Failure::new(Code::PersistenceFailed, error).with_cause(failure.clone().into())
        }
    }
}
