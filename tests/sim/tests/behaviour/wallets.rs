//! Tests identity updates signed by smart contract wallets, whose signatures are verified on a blockchain.

use std::{cell::RefCell, rc::Rc};

use bytes::Bytes;
use conclave_envelope::Limits;
use conclave_grpc_web::Code;
use conclave_identity::{
    WalletQuery, WalletVerdict,
    builder::{ActionSpec, EthereumAccountSigner, Installation, Wallet},
};
use conclave_proto::{
    Rpc as _,
    xmtp::backend::v1::{
        ClientEnvelope, identity_service::VerifySmartContractWalletSignatures, publish_error::Reason,
    },
};
use conclave_topiclog::{CallContext, Configuration};
use conclave_wallet::blockchain_verifier::{
    ChainSignatureQuery, ChainUnavailable, ChainVerdict, ChainVerifier,
};
use futures_channel::oneshot;
use futures_util::future::{LocalBoxFuture, ready};

use super::{
    client::{group, message, publish},
    identities::{Inbox, expect_error_code, expect_rejection, read_inbox_log},
    world::World,
};

/// A fake chain verifier that returns a fixed verdict and records the queries that it receives.
#[derive(Debug)]
struct FakeChains {
    verdict: WalletVerdict,
    asked: RefCell<Vec<WalletQuery>>,
}

impl ChainVerifier for FakeChains {
    fn verify<'a>(
        &'a self,
        _questions: &'a [ChainSignatureQuery],
        _deadline_ms: u32,
    ) -> LocalBoxFuture<'a, Result<Vec<ChainVerdict>, ChainUnavailable>> {
        Box::pin(ready(Err(ChainUnavailable::no_route(0))))
    }

    fn verify_for_update<'a>(
        &'a self,
        questions: &'a [&'a WalletQuery],
        _deadline_ms: u32,
    ) -> LocalBoxFuture<'a, Vec<WalletVerdict>> {
        let questions = questions.iter().map(|question| (*question).clone());
        let before = self.asked.borrow().len();
        self.asked.borrow_mut().extend(questions);
        let count = self.asked.borrow().len() - before;
        Box::pin(ready(vec![self.verdict; count]))
    }
}

// API-231, API-230
#[test]
fn wallet_signature_is_verified_on_chain_and_an_outage_returns_unavailable() {
    let world = World::new(4);
    let wallet = Wallet::new(1, 0x11);
    let inbox = Inbox::from_owner(&wallet, 0);
    let opened = inbox.update(
        1,
        &[
            ActionSpec::Create(&wallet, 0),
            ActionSpec::Add(&Installation::new(2), &wallet),
        ],
    );
    let published = |verdict, envelopes: Vec<ClientEnvelope>| {
        let oracle = Rc::new(FakeChains {
            verdict,
            asked: RefCell::default(),
        });
        let client = world.client_with(Rc::clone(&oracle) as Rc<dyn ChainVerifier>);
        let outcome = world.run(publish(&client, envelopes));
        let asked = oracle.asked.take().len();
        (outcome, asked)
    };
    // Publish first with no chains configured, then with an unreachable chain.
    assert_eq!(
        expect_error_code(world.publish(vec![opened.clone()])),
        Code::Unavailable
    );
    let (outcome, asked) = published(WalletVerdict::Unavailable, vec![opened.clone()]);
    assert_eq!(
        (expect_error_code(outcome), asked),
        (Code::Unavailable, 1),
        "one signature, used twice, is asked once"
    );
    // The malformed envelope is reported, and the signature that could not be verified is not treated as
    // invalid.
    let malformed = vec![opened.clone(), ClientEnvelope { payload: None }];
    let (outcome, _) = published(WalletVerdict::Unavailable, malformed);
    assert_eq!(expect_rejection(outcome), (Some(1), Reason::MalformedPayload));
    let (outcome, _) = published(WalletVerdict::Invalid, vec![opened.clone()]);
    assert_eq!(expect_rejection(outcome), (Some(0), Reason::InvalidSignature));
    let (outcome, _) = published(WalletVerdict::BlockNotFresh, vec![opened.clone()]);
    assert_eq!(
        expect_rejection(outcome),
        (Some(0), Reason::InvalidIdentityUpdate)
    );
    assert!(read_inbox_log(&world, &inbox).is_empty());
    let (outcome, _) = published(WalletVerdict::Valid, vec![opened.clone()]);
    let first = outcome.expect("stored");
    assert_eq!(read_inbox_log(&world, &inbox)[0], opened);
    // A stored signature is never verified on the chain again, for duplicates or for later updates.
    let (outcome, asked) = published(WalletVerdict::Invalid, vec![opened.clone()]);
    assert_eq!((outcome, asked), (Ok(first), 0));
    let by_installation = inbox.update(
        3,
        &[ActionSpec::Add(
            &EthereumAccountSigner::new(3),
            &Installation::new(2),
        )],
    );
    assert!(world.publish(vec![by_installation]).is_ok());
}

/// A fake chain verifier that waits for the test to supply the verdict.
#[derive(Debug)]
struct SlowChain {
    verdict_channel: RefCell<Option<oneshot::Receiver<WalletVerdict>>>,
}

impl ChainVerifier for SlowChain {
    fn verify<'a>(
        &'a self,
        _questions: &'a [ChainSignatureQuery],
        _deadline_ms: u32,
    ) -> LocalBoxFuture<'a, Result<Vec<ChainVerdict>, ChainUnavailable>> {
        Box::pin(ready(Err(ChainUnavailable::no_route(0))))
    }

    fn verify_for_update<'a>(
        &'a self,
        questions: &'a [&'a WalletQuery],
        _deadline_ms: u32,
    ) -> LocalBoxFuture<'a, Vec<WalletVerdict>> {
        let verdict_channel = self.verdict_channel.take().expect("asked once");
        Box::pin(async move { vec![verdict_channel.await.expect("an answer"); questions.len()] })
    }
}

// API-222
#[test]
fn identity_update_signed_at_a_stale_block_succeeds_if_a_concurrent_publish_already_stored_it() {
    for shards in [1, 4] {
        let world = World::new(shards);
        let wallet = Wallet::new(1, 0x11);
        let inbox = Inbox::from_owner(&wallet, 0);
        let opened = vec![
            message(&group(1), "beside"),
            inbox.update(1, &[ActionSpec::Create(&wallet, 0)]),
        ];
        let (verdict_channel, receiver) = oneshot::channel();
        let slow = world.client_with(Rc::new(SlowChain {
            verdict_channel: RefCell::new(Some(receiver)),
        }));
        let running = world.start(publish(&slow, opened.clone()));
        world.settle();
        let quick = world.client_with(Rc::new(FakeChains {
            verdict: WalletVerdict::Valid,
            asked: RefCell::default(),
        }));
        let stored = world.run(publish(&quick, opened)).expect("stored");
        verdict_channel
            .send(WalletVerdict::BlockNotFresh)
            .expect("awaited");
        world.settle();
        assert_eq!(running.take().expect("answered"), Ok(stored));
        assert_eq!(read_inbox_log(&world, &inbox).len(), 1);
    }
}

// API-271, API-281
#[test]
fn wallet_signature_limit_is_checked_before_the_request_is_decoded() {
    let world = World::new(1);
    // Each entry is a single byte that fails to decode.
    for (entries, why) in [(101, "max_scw_signatures"), (100, "failed to decode")] {
        let request = Bytes::from([0x0a, 1, 0xff].repeat(entries));
        let client = world.client();
        let reply = world.run(async move {
            let context = CallContext::operator();
            client
                .handle_unary(
                    VerifySmartContractWalletSignatures::PATH,
                    request.clone(),
                    request.len(),
                    &context,
                )
                .await
        });
        let status = reply.result.expect_err("refused");
        assert_eq!(status.code, Code::InvalidArgument);
        assert!(status.message.contains(why), "{status:?}");
    }
}

// API-223
#[test]
fn update_with_too_many_wallet_signatures_is_rejected_without_querying_the_chain() {
    let limits = Limits {
        max_scw_signatures: 2,
        ..Limits::default()
    };
    let world = World::with_configuration(Configuration {
        shard_count: 4,
        limits,
        ..Configuration::default()
    });
    let wallet = Wallet::new(1, 0x11);
    let inbox = Inbox::from_owner(&wallet, 0);
    let many = [
        ActionSpec::Create(&wallet, 0),
        ActionSpec::Add(&Installation::new(2), &wallet),
        ActionSpec::Add(&Installation::new(3), &wallet),
    ];
    let oracle = Rc::new(FakeChains {
        verdict: WalletVerdict::Valid,
        asked: RefCell::default(),
    });
    let client = world.client_with(Rc::clone(&oracle) as Rc<dyn ChainVerifier>);
    let outcome = world.run(publish(
        &client,
        vec![message(&group(1), "x"), inbox.update(1, &many)],
    ));
    assert_eq!(expect_rejection(outcome), (Some(1), Reason::TooLarge));
    assert!(oracle.asked.borrow().is_empty());
    assert!(
        world
            .run(publish(&client, vec![inbox.update(1, &many[..2])]))
            .is_ok()
    );
}
