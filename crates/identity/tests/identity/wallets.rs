//! Tests smart contract wallet signatures: chain ids, the results of on-chain verification, and that a chain
//! outage is not treated as a rejection.

use conclave_identity::{
    CandidateUpdate, EthereumAddress, IdentityFailure, MemberIdentifier, Rejection, WalletVerdict, inbox_id,
    state::StateError,
};
use conclave_proto::xmtp::{
    backend::v1::publish_error::Reason,
    identity::associations::{self as wire, identity_action::Kind, signature::Signature},
};

use crate::support::{
    ActionSpec, EthereumAccountSigner, Installation, Log, Signer, Wallet, build_update, reason, rejection,
};

fn from_owner_inbox_id(signer: &dyn Signer) -> String {
    inbox_id::derive(&signer.identifier(), 0)
}

fn create(wallet: &Wallet) -> wire::IdentityUpdate {
    build_update(
        &from_owner_inbox_id(wallet),
        1,
        &[
            ActionSpec::Create(wallet, 0),
            ActionSpec::Add(&Installation::new(1), wallet),
        ],
    )
}

// API-231
#[test]
fn each_wallet_verdict_maps_to_the_expected_publish_result() {
    let wallet = Wallet::new(10, 0x11);
    let judge = |verdict| {
        Log {
            verdict,
            ..Log::default()
        }
        .publish(&create(&wallet))
    };
    let state = judge(WalletVerdict::Valid).expect("sound").state;
    assert_eq!(state.members()[&wallet.identifier()].chain_id, Some(10));
    assert_eq!(state.recovery_chain_id(), Some(10));
    assert_eq!(reason(judge(WalletVerdict::Invalid)), Reason::InvalidSignature);
    assert_eq!(
        reason(judge(WalletVerdict::BlockNotFresh)),
        Reason::InvalidIdentityUpdate
    );
    let outage = judge(WalletVerdict::Unavailable);
    assert!(matches!(
        outage,
        Err(IdentityFailure::NoVerdict { block_number: 7, .. })
    ));
}

// API-231
#[test]
fn wallet_queries_are_deduplicated_and_skipped_if_local_validation_fails() {
    let wallet = Wallet::new(10, 0x11);
    let candidate =
        CandidateUpdate::start_validation(&create(&wallet), [0; 32], 0, 256).expect("sound so far");
    let questions = candidate.wallet_queries();
    assert_eq!(questions.len(), 1, "two actions carry the same signature");
    assert_eq!(
        (questions[0].account.chain_id, questions[0].account.address),
        (10, wallet.address)
    );
    let mut hopeless = create(&wallet);
    if let Some(Kind::Add(add)) = &mut hopeless.actions[1].kind {
        add.new_member_signature = Some(wire::Signature {
            signature: Some(Signature::InstallationKey(
                wire::RecoverableEd25519Signature::default(),
            )),
        });
    }
    let rejected = CandidateUpdate::start_validation(&hopeless, [0; 32], 0, 256)
        .expect_err("a local signature fails first");
    assert_eq!(rejected.reason(), Reason::InvalidSignature);
}

// API-230, IDENT-093
#[test]
fn a_malformed_wallet_account_id_is_an_invalid_signature_and_causes_no_chain_query() {
    let wallet = Wallet::new(10, 0x11);
    for account_id in [
        "",
        "eip155:010:0x1111111111111111111111111111111111111111",
        "cosmos:x",
        "eip155:10:0x0000000000000000000000000000000000000000",
    ] {
        let mut malformed = build_update(
            &from_owner_inbox_id(&wallet),
            1,
            &[ActionSpec::Create(&wallet, 0)],
        );
        if let Some(Kind::CreateInbox(create)) = &mut malformed.actions[0].kind
            && let Some(Signature::Erc6492(signature)) = create
                .initial_identifier_signature
                .as_mut()
                .and_then(|of| of.signature.as_mut())
        {
            signature.account_id = account_id.to_owned();
        }
        // Only an update that passes this step can produce queries.
        let rejected = CandidateUpdate::start_validation(&malformed, [0; 32], 0, 256).expect_err(account_id);
        assert_eq!(rejected.reason(), Reason::InvalidSignature);
    }
}

// API-231, IDENT-095
#[test]
fn replaying_stored_wallet_signed_updates_succeeds_during_a_chain_outage() {
    let wallet = Wallet::new(10, 0x11);
    let inbox = from_owner_inbox_id(&wallet);
    let account = EthereumAccountSigner::new(2);
    let mut log = Log::default();
    log.publish(&create(&wallet)).expect("sound");
    log.publish(&build_update(&inbox, 2, &[ActionSpec::Add(&account, &wallet)]))
        .expect("sound");
    log.verdict = WalletVerdict::Unavailable;
    log.cache = conclave_identity::StateCache::new(0);
    log.publish(&build_update(
        &inbox,
        3,
        &[ActionSpec::Add(&Installation::new(3), &account)],
    ))
    .expect("no chain is asked");
}

// API-230
#[test]
fn a_wallet_must_sign_on_the_chain_it_was_added_on() {
    let here = Wallet::new(10, 0x11);
    let there = Wallet::new(11, 0x11);
    let inbox = from_owner_inbox_id(&here);
    let mut log = Log::default();
    log.publish(&create(&here)).expect("sound");
    let error = |log: &mut Log, time, step: ActionSpec<'_>| {
        rejection(log.publish(&build_update(&inbox, time, &[step])))
    };
    let other_chain = Rejection::State(StateError::OtherChain);
    assert_eq!(
        error(
            &mut log,
            2,
            ActionSpec::Add(&EthereumAccountSigner::new(2), &there)
        ),
        other_chain
    );
    assert_eq!(
        error(&mut log, 3, ActionSpec::Revoke(here.identifier(), &there)),
        other_chain
    );
    assert_eq!(
        error(&mut log, 4, ActionSpec::Claim("alice", &there)),
        other_chain
    );
    log.publish(&build_update(
        &inbox,
        5,
        &[ActionSpec::Add(&EthereumAccountSigner::new(2), &here)],
    ))
    .expect("sound");
    // After it is revoked as a member, the wallet remains the recovery identifier and keeps its chain id.
    log.publish(&build_update(
        &inbox,
        6,
        &[ActionSpec::Revoke(here.identifier(), &here)],
    ))
    .expect("sound");
    assert_eq!(
        error(
            &mut log,
            7,
            ActionSpec::Add(&EthereumAccountSigner::new(3), &there)
        ),
        other_chain
    );
    log.publish(&build_update(
        &inbox,
        8,
        &[ActionSpec::Add(&EthereumAccountSigner::new(3), &here)],
    ))
    .expect("sound");
}

// API-230
#[test]
fn a_new_recovery_identifier_keeps_the_chain_id_it_has_as_a_member() {
    let owner = EthereumAccountSigner::new(1);
    let inbox = from_owner_inbox_id(&owner);
    let wallet = Wallet::new(10, 0x11);
    let mut log = Log::default();
    log.publish(&build_update(&inbox, 1, &[ActionSpec::Create(&owner, 0)]))
        .expect("sound");
    let steps = [
        ActionSpec::Add(&wallet, &owner),
        ActionSpec::Recovery(wallet.identifier(), &owner),
    ];
    log.publish(&build_update(&inbox, 2, &steps)).expect("sound");
    assert_eq!(log.state().recovery_chain_id(), Some(10));
    log.publish(&build_update(
        &inbox,
        3,
        &[ActionSpec::Revoke(owner.identifier(), &wallet)],
    ))
    .expect("sound");
}

// API-230, IDENT-092
#[test]
fn a_revoked_recovery_identifier_can_be_re_added_only_on_its_original_chain() {
    let account = EthereumAccountSigner::new(1);
    let address = EthereumAddress::parse(&account.identifier().to_string()).expect("an address");
    let [here, there] = [10, 11].map(|chain_id| Wallet { chain_id, address });
    let member = EthereumAccountSigner::new(2);
    let pairs: [(&dyn Signer, &dyn Signer); 3] = [(&here, &there), (&here, &account), (&account, &here)];
    for (recovery, elsewhere) in pairs {
        let inbox = from_owner_inbox_id(recovery);
        let mut log = Log::default();
        let steps = [
            ActionSpec::Create(recovery, 0),
            ActionSpec::Add(&member, recovery),
            ActionSpec::Revoke(recovery.identifier(), recovery),
        ];
        log.publish(&build_update(&inbox, 1, &steps)).expect("sound");
        let rejected =
            rejection(log.publish(&build_update(&inbox, 2, &[ActionSpec::Add(elsewhere, &member)])));
        assert_eq!(rejected, Rejection::State(StateError::OtherChain));
        log.publish(&build_update(&inbox, 3, &[ActionSpec::Add(recovery, &member)]))
            .expect("the chain of its role");
    }
}

/// A wallet that returns the same signature bytes for every text.
struct FixedBytes(Wallet, Vec<u8>);

impl Signer for FixedBytes {
    fn identifier(&self) -> MemberIdentifier {
        self.0.identifier()
    }

    fn sign(&self, text: &str) -> Signature {
        let Signature::Erc6492(mut signature) = self.0.sign(text) else {
            panic!("a wallet signs by ERC-6492")
        };
        signature.signature = self.1.clone().into();
        Signature::Erc6492(signature)
    }
}

// API-230, IDENT-093
#[test]
fn a_wallet_signature_over_47232_bytes_is_rejected() {
    let open = |length| {
        let wallet = FixedBytes(Wallet::new(10, 0x11), vec![1; length]);
        Log::default().publish(&build_update(
            &from_owner_inbox_id(&wallet),
            1,
            &[ActionSpec::Create(&wallet, 0)],
        ))
    };
    open(47_232).expect("the longest signature");
    assert_eq!(reason(open(47_233)), Reason::InvalidSignature);
}

// API-230, IDENT-090
#[test]
fn a_replayed_wallet_approval_is_rejected_even_with_different_signature_bytes() {
    let owner = Wallet::new(10, 0x11);
    let member = Wallet::new(10, 0x22);
    let inbox = from_owner_inbox_id(&owner);
    fn actions<'a>(owner: &'a dyn Signer, member: &'a dyn Signer) -> [ActionSpec<'a>; 4] {
        [
            ActionSpec::Add(member, owner),
            ActionSpec::Revoke(member.identifier(), owner),
            ActionSpec::Recovery(owner.identifier(), owner),
            ActionSpec::Claim("alice", owner),
        ]
    }
    let mut log = Log::default();
    log.publish(&create(&owner)).expect("sound");
    for step in actions(&owner, &member) {
        log.publish(&build_update(&inbox, 2, &[step])).expect("sound");
    }
    let rewrapped = [(&owner, 1), (&member, 2)].map(|(wallet, byte)| FixedBytes(wallet.clone(), vec![byte]));
    for step in actions(&rewrapped[0], &rewrapped[1]) {
        let mut replay = build_update(&inbox, 2, &[step]);
        // Fractions of a second are not signed, so changing them must not make a replayed approval look new
        // either.
        replay.client_timestamp_ns += 1;
        assert_eq!(
            rejection(log.publish(&replay)),
            Rejection::State(StateError::Replayed)
        );
    }
}

// API-230, IDENT-090
#[test]
fn a_wallet_may_use_an_empty_signature_for_several_different_updates() {
    let wallet = FixedBytes(Wallet::new(10, 0x11), Vec::new());
    let mut log = Log::default();
    for step in [
        ActionSpec::Create(&wallet, 0),
        ActionSpec::Add(&Installation::new(2), &wallet),
    ] {
        log.publish(&build_update(&from_owner_inbox_id(&wallet), 1, &[step]))
            .expect("another text is another approval");
    }
}
