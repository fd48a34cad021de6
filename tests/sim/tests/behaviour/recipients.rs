//! A test client for push notifications, which represents one recipient and the caller that registers it.

use bytes::Bytes;
use conclave_grpc_web::Status;
use conclave_limits::{Caller, CallerId};
use conclave_proto::{
    Rpc,
    conclave::push::v1::{self as web, web_push_service},
    xmtp::backend::v1::{
        HttpDelivery, RecipientState, RegisterRequest, Subscription, UnregisterRequest,
        UpdateSubscriptionsRequest,
        notification_service::{Register, Unregister, UpdateSubscriptions},
        register_request::Delivery,
    },
};
use conclave_sim::backend::receivers::ReceivedRequest;
use conclave_topiclog::{CallContext, Configuration};

use super::{
    client::*,
    world::{World, with_shards},
};

pub(crate) const HOUR_MS: u64 = 3_600_000;

/// The generator point of the P-256 curve, which serves as a valid public key.
const P256DH: &str = "046b17d1f2e12c4247f8bce6e563a440f277037d812deb33a0f4a13945d898c296\
                      4fe342e2fe1a7f9b8ee7eb4a7c0f9e162bce33576b315ececbb6406837bf51f5";

pub(crate) fn with_webhooks(shard_count: u32) -> Configuration {
    let mut configuration = with_shards(shard_count);
    configuration.push.webhook_domains = "*.example.org, Hooks.example.com".parse().expect("domains");
    configuration
}

pub(crate) fn subscription_to(topic: &[u8]) -> Subscription {
    Subscription {
        topic: Bytes::copy_from_slice(topic),
        ..Subscription::default()
    }
}

#[derive(Clone)]
pub(crate) struct Recipient<'a> {
    world: &'a World,
    pub(crate) id: Bytes,
    pub(crate) secret: Bytes,
    pub(crate) url: String,
    pub(crate) caller: Caller,
}

impl World {
    /// Creates an unregistered recipient with its own host and its own caller.
    pub(crate) fn recipient(&self, number: u16) -> Recipient<'_> {
        Recipient {
            world: self,
            id: number.to_be_bytes().repeat(16).into(),
            secret: vec![5; 32].into(),
            url: format!("https://host-{number}.example.org/{number}/"),
            caller: Caller::with_account(CallerId::api_key(&number.to_string()), None),
        }
    }

    /// Registers a webhook recipient and subscribes it to `topic`.
    pub(crate) fn webhook(&self, number: u16, topic: &[u8]) -> Recipient<'_> {
        self.recipient(number).with_subscription(topic)
    }

    /// Registers a browser (Web Push) recipient and subscribes it to `topic`.
    pub(crate) fn browser(&self, number: u16, topic: &[u8]) -> Recipient<'_> {
        let browser = self
            .recipient(number)
            .with_url(&format!("https://fcm.googleapis.com/{number}/"));
        browser.register_web(|_| {}).expect("registered");
        browser
            .update(vec![subscription_to(topic)], &[])
            .expect("subscribed");
        browser
    }
}

impl Recipient<'_> {
    pub(crate) fn with_url(&self, url: &str) -> Self {
        Self {
            url: url.to_owned(),
            ..self.clone()
        }
    }

    pub(crate) fn with_same_caller_as(self, other: &Self) -> Self {
        let caller = other.caller.clone();
        Self { caller, ..self }
    }

    pub(crate) fn with_subscription(self, topic: &[u8]) -> Self {
        self.register().expect("registered");
        self.update(vec![subscription_to(topic)], &[])
            .expect("subscribed");
        self
    }

    pub(crate) fn register(&self) -> Result<RecipientState, Status> {
        self.register_with(Delivery::Http(HttpDelivery {
            url: self.url.clone(),
            signing_key: vec![7; 32].into(),
        }))
    }

    pub(crate) fn register_with(&self, delivery: Delivery) -> Result<RecipientState, Status> {
        self.call::<Register>(&RegisterRequest {
            recipient_id: self.id.clone(),
            recipient_secret: self.secret.clone(),
            delivery: Some(delivery),
        })
    }

    pub(crate) fn register_web(
        &self,
        change: impl FnOnce(&mut web::RegisterRequest),
    ) -> Result<RecipientState, Status> {
        let mut request = web::RegisterRequest {
            recipient_id: self.id.clone(),
            recipient_secret: self.secret.clone(),
            endpoint: self.url.clone(),
            p256dh: hex::decode(P256DH).expect("hexadecimal").into(),
            auth: vec![1; 16].into(),
            title: "New post".to_owned(),
            navigate: "https://app.example/".to_owned(),
        };
        change(&mut request);
        self.call::<web_push_service::Register>(&request)
    }

    pub(crate) fn update(
        &self,
        adds: Vec<Subscription>,
        removes: &[&[u8]],
    ) -> Result<RecipientState, Status> {
        self.call::<UpdateSubscriptions>(&self.update_request(adds, removes))
    }

    pub(crate) fn update_request(
        &self,
        adds: Vec<Subscription>,
        removes: &[&[u8]],
    ) -> UpdateSubscriptionsRequest {
        UpdateSubscriptionsRequest {
            recipient_id: self.id.clone(),
            recipient_secret: self.secret.clone(),
            adds,
            removes: removes.iter().copied().map(Bytes::copy_from_slice).collect(),
        }
    }

    pub(crate) fn unregister(&self) -> Result<(), Status> {
        let request = UnregisterRequest {
            recipient_id: self.id.clone(),
            recipient_secret: self.secret.clone(),
        };
        self.call::<Unregister>(&request).map(drop)
    }

    /// Returns whether the recipient is registered. As a side effect, this renews its registration.
    pub(crate) fn exists(&self) -> bool {
        self.update(Vec::new(), &[]).is_ok()
    }

    pub(crate) fn set_response(&self, status: u16, after_ms: u64) {
        self.world.receivers().set_response(&self.url, status, after_ms);
    }

    pub(crate) fn arrivals(&self) -> Vec<ReceivedRequest> {
        self.world.receivers().arrivals(&self.url)
    }

    /// Returns the sequence id of each delivery attempt received so far.
    pub(crate) fn pushed_ids(&self) -> Vec<u64> {
        self.arrivals()
            .iter()
            .filter_map(ReceivedRequest::sequence_id)
            .collect()
    }

    fn call<R: Rpc<Response: 'static>>(&self, request: &R::Request) -> Result<R::Response, Status> {
        let context = CallContext::for_caller(self.caller.clone());
        self.world.run(call::<R>(&self.world.client(), request, context))
    }
}
