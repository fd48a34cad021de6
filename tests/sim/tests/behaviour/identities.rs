//! Test helpers that create inboxes and publish key packages.

use std::rc::Rc;

use conclave_envelope::key_package::builder::{TestKeyPackage, encode_lifetime};
use conclave_grpc_web::{Code, Status};
use conclave_identity::{
    builder::{ActionSpec, EthereumAccountSigner, Installation, Signer, build_update},
    inbox_id,
};
use conclave_proto::xmtp::{
    backend::v1::{
        ClientEnvelope, EnvelopeMeta, GetInboxIdsRequest, KeyPackage, PublishError, client_envelope::Payload,
        get_inbox_ids_request, identity_service::GetInboxIds, publish_error::Reason,
    },
    identity::associations::IdentityUpdate,
};
use conclave_topiclog::{Backend, IsolateState};
use conclave_wallet::blockchain_verifier::ChainVerifier;
use prost::Message as _;

use super::world::{Worker, World};

/// An inbox derived from an account and a nonce.
#[derive(Clone)]
pub(crate) struct Inbox {
    pub(crate) id: String,
}

impl Inbox {
    pub(crate) fn from_owner(owner: &dyn Signer, nonce: u64) -> Self {
        Self {
            id: inbox_id::derive(&owner.identifier(), nonce),
        }
    }

    pub(crate) fn topic(&self) -> Vec<u8> {
        [vec![2], hex::decode(&self.id).expect("hexadecimal")].concat()
    }

    /// Builds an update for this inbox. The bytes are deterministic, except with passkeys.
    pub(crate) fn update(&self, seconds: u64, steps: &[ActionSpec<'_>]) -> ClientEnvelope {
        update_envelope(build_update(&self.id, seconds, steps))
    }
}

pub(crate) fn update_envelope(update: IdentityUpdate) -> ClientEnvelope {
    ClientEnvelope {
        payload: Some(Payload::IdentityUpdate(update)),
    }
}

/// Builds a valid key package for the installation `seed`, with a one-hour lifetime centred on now.
pub(crate) fn package(world: &World, seed: u8) -> TestKeyPackage {
    let now = world.now_ns() / 1_000_000_000;
    TestKeyPackage {
        signer: [seed; 32],
        source: encode_lifetime(now - 1_800, now + 1_800),
        ..TestKeyPackage::valid()
    }
}

pub(crate) fn key_package(package: &TestKeyPackage) -> ClientEnvelope {
    let key_package_tls_serialized = package.sign_and_encode().into();
    ClientEnvelope {
        payload: Some(Payload::KeyPackage(KeyPackage {
            key_package_tls_serialized,
        })),
    }
}

/// Asserts that a publish failed with INVALID_ARGUMENT, and returns the index and reason.
pub(crate) fn expect_rejection(published: Result<Vec<EnvelopeMeta>, Status>) -> (Option<u32>, Reason) {
    let status = published.expect_err("refused");
    assert_eq!(status.code, Code::InvalidArgument, "{status:?}");
    let detail = status
        .detail("type.googleapis.com/xmtp.backend.v1.PublishError")
        .expect("a detail");
    let detail = PublishError::decode(detail).expect("decodes");
    (detail.index, detail.reason())
}

/// Asserts that a publish failed without details, and returns the code.
pub(crate) fn expect_error_code(published: Result<Vec<EnvelopeMeta>, Status>) -> Code {
    let status = published.expect_err("refused");
    assert!(status.details.is_empty());
    status.code
}

pub(crate) const ETHEREUM: i32 = 1;
pub(crate) const PASSKEY: i32 = 2;
pub(crate) const HANDLE: i32 = 3;

impl World {
    /// Returns a backend that uses `chains` as its blockchain verifier.
    pub(crate) fn client_with(&self, chains: Rc<dyn ChainVerifier>) -> Rc<Backend<Worker>> {
        let isolate = Rc::new(IsolateState::new(chains));
        Rc::new(Backend::with_isolate_state(
            self.worker(),
            self.configuration(),
            isolate,
        ))
    }

    /// Creates an inbox with its owner as the only member.
    pub(crate) fn open_inbox(&self, owner: &dyn Signer, nonce: u64) -> Inbox {
        let inbox = Inbox::from_owner(owner, nonce);
        self.publish(vec![inbox.update(1, &[ActionSpec::Create(owner, nonce)])])
            .expect("it opens");
        inbox
    }

    pub(crate) fn try_look_up(&self, entries: &[(&str, i32)]) -> Result<Vec<Option<String>>, Status> {
        let entry = |(identifier, identifier_kind): &(&str, i32)| get_inbox_ids_request::Request {
            identifier: (*identifier).to_owned(),
            identifier_kind: *identifier_kind,
        };
        let request = GetInboxIdsRequest {
            requests: entries.iter().map(entry).collect(),
        };
        let responses = self.call::<GetInboxIds>(&request)?.responses;
        assert_eq!(responses.len(), entries.len());
        for (response, request) in responses.iter().zip(&request.requests) {
            assert_eq!(
                (&response.identifier, response.identifier_kind),
                (&request.identifier, request.identifier_kind)
            );
        }
        Ok(responses.into_iter().map(|response| response.inbox_id).collect())
    }

    pub(crate) fn look_up(&self, identifier: &str, kind: i32) -> Option<String> {
        let mut found = self.try_look_up(&[(identifier, kind)]).expect("found");
        found.pop().flatten()
    }
}

/// Builds one update per seed, each adding an installation.
pub(crate) fn installation_updates(
    inbox: &Inbox,
    owner: &EthereumAccountSigner,
    seeds: std::ops::Range<u8>,
) -> Vec<ClientEnvelope> {
    seeds
        .map(|seed| inbox.update(seed.into(), &[ActionSpec::Add(&Installation::new(seed), owner)]))
        .collect()
}

pub(crate) fn read_inbox_log(world: &World, inbox: &Inbox) -> Vec<ClientEnvelope> {
    let stored = world.read_all(&inbox.topic());
    stored.into_iter().filter_map(|stored| stored.envelope).collect()
}
