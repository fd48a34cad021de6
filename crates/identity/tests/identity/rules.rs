//! Tests the association rules by breaking one at a time.

use conclave_identity::{
    ChangeKind, MemberIdentifier, Rejection, inbox_id, state::StateError, update::StructureError,
};
use conclave_proto::xmtp::identity::associations::{self as wire, identity_action::Kind, member_identifier};

use crate::support::{
    ActionSpec, EthereumAccountSigner, Installation, Log, Passkey, Signer, build_update, rejection,
};

fn from_owner_inbox_id(signer: &dyn Signer) -> String {
    inbox_id::derive(&signer.identifier(), 0)
}

/// Creates an inbox for `account`, and returns its log and id.
fn open_inbox(account: &EthereumAccountSigner) -> (Log, String) {
    let inbox = from_owner_inbox_id(account);
    let mut log = Log::default();
    log.publish(&build_update(&inbox, 1, &[ActionSpec::Create(account, 0)]))
        .expect("it opens");
    (log, inbox)
}

fn state_error(log: &mut Log, inbox: &str, time: u64, steps: &[ActionSpec<'_>]) -> StateError {
    match rejection(log.publish(&build_update(inbox, time, steps))) {
        Rejection::State(error) => error,
        other => panic!("{other}"),
    }
}

// API-230
#[test]
fn any_member_can_add_any_other_except_that_an_installation_cannot_add_an_installation() {
    let owner = EthereumAccountSigner::new(1);
    let (mut log, inbox) = open_inbox(&owner);
    let passkey = Passkey::new(2);
    let installation = Installation::new(3);
    for (time, step) in [
        (2, ActionSpec::Add(&passkey, &owner)),
        (3, ActionSpec::Add(&installation, &passkey)),
        (4, ActionSpec::Add(&EthereumAccountSigner::new(4), &passkey)),
        (5, ActionSpec::Add(&Passkey::new(5), &passkey)),
        (6, ActionSpec::Add(&EthereumAccountSigner::new(6), &installation)),
        (7, ActionSpec::Add(&Passkey::new(7), &installation)),
        (8, ActionSpec::Add(&Installation::new(8), &owner)),
    ] {
        log.publish(&build_update(&inbox, time, &[step]))
            .expect("it adds");
    }
    assert_eq!(log.members().len(), 8);
    assert_eq!(
        state_error(
            &mut log,
            &inbox,
            9,
            &[ActionSpec::Add(&Installation::new(9), &installation)]
        ),
        StateError::InstallationAddsInstallation
    );
}

// API-230
#[test]
fn adding_a_member_requires_signatures_from_an_existing_member_and_the_new_one() {
    let owner = EthereumAccountSigner::new(1);
    let (mut log, inbox) = open_inbox(&owner);
    let stranger = EthereumAccountSigner::new(2);
    let mut error = |time, step: ActionSpec<'_>| state_error(&mut log, &inbox, time, &[step]);
    assert_eq!(error(2, ActionSpec::Add(&owner, &owner)), StateError::AddsItself);
    assert_eq!(
        error(3, ActionSpec::Add(&stranger, &stranger)),
        StateError::AddsItself
    );
    assert_eq!(
        error(4, ActionSpec::Add(&EthereumAccountSigner::new(3), &stranger)),
        StateError::UnknownSigner
    );
    log.publish(&build_update(&inbox, 5, &[ActionSpec::Add(&stranger, &owner)]))
        .expect("it adds");
    assert_eq!(
        state_error(&mut log, &inbox, 6, &[ActionSpec::Add(&stranger, &owner)]),
        StateError::IsMember
    );
    // Replace the new member's signature with the existing member's.
    let mut forged = build_update(
        &inbox,
        7,
        &[ActionSpec::Add(&EthereumAccountSigner::new(3), &owner)],
    );
    if let Some(Kind::Add(add)) = &mut forged.actions[0].kind {
        add.new_member_signature = add.existing_member_signature.clone();
    }
    assert_eq!(
        rejection(log.publish(&forged)),
        Rejection::State(StateError::NotSignedByNew)
    );
}

// API-230
#[test]
fn an_inbox_must_be_created_exactly_once_by_its_first_action_and_with_the_derived_id() {
    let owner = EthereumAccountSigner::new(1);
    let (mut log, inbox) = open_inbox(&owner);
    assert_eq!(
        state_error(&mut log, &inbox, 2, &[ActionSpec::Create(&owner, 0)]),
        StateError::Exists
    );
    let other = inbox_id::derive(&owner.identifier(), 1);
    let mut empty = Log::default();
    assert_eq!(
        state_error(&mut empty, &other, 1, &[ActionSpec::Create(&owner, 0)]),
        StateError::WrongInbox
    );
    assert_eq!(
        state_error(
            &mut empty,
            &inbox,
            1,
            &[ActionSpec::Create(&owner, 0), ActionSpec::Create(&owner, 0)]
        ),
        StateError::Exists
    );
    let revoke_first = [
        ActionSpec::Revoke(owner.identifier(), &owner),
        ActionSpec::Create(&owner, 0),
    ];
    assert_eq!(
        state_error(&mut empty, &inbox, 1, &revoke_first),
        StateError::NoInbox
    );
    assert!(
        empty
            .publish(&build_update(&other, 1, &[ActionSpec::Create(&owner, 1)]))
            .is_ok()
    );
}

// API-230
#[test]
fn only_the_recovery_identifier_can_revoke_members_or_transfer_recovery() {
    let owner = EthereumAccountSigner::new(1);
    let (mut log, inbox) = open_inbox(&owner);
    let member = EthereumAccountSigner::new(2);
    let next = Passkey::new(3);
    log.publish(&build_update(&inbox, 2, &[ActionSpec::Add(&member, &owner)]))
        .expect("it adds");
    let revoke = |by| [ActionSpec::Revoke(owner.identifier(), by)];
    assert_eq!(
        state_error(&mut log, &inbox, 3, &revoke(&member)),
        StateError::NotRecovery
    );
    let change = [ActionSpec::Recovery(member.identifier(), &member)];
    assert_eq!(state_error(&mut log, &inbox, 4, &change), StateError::NotRecovery);
    log.publish(&build_update(
        &inbox,
        5,
        &[
            ActionSpec::Add(&next, &owner),
            ActionSpec::Recovery(next.identifier(), &owner),
            ActionSpec::Revoke(next.identifier(), &next),
        ],
    ))
    .expect("it changes");
    assert_eq!(
        state_error(&mut log, &inbox, 6, &revoke(&owner)),
        StateError::NotRecovery
    );
    // The recovery identifier can revoke even when it is not a member.
    log.publish(&build_update(&inbox, 7, &revoke(&next)))
        .expect("it revokes");
    log.publish(&build_update(
        &inbox,
        8,
        &[ActionSpec::Revoke(member.identifier(), &next)],
    ))
    .expect("it revokes");
    assert!(log.members().is_empty());
    // The recovery identifier can also add a member to an empty inbox.
    log.publish(&build_update(&inbox, 9, &[ActionSpec::Add(&owner, &next)]))
        .expect("it adds");
    assert_eq!(log.members(), [owner.identifier().to_string()]);
}

// API-230
#[test]
fn revoking_a_member_also_revokes_the_installations_it_added_but_no_other_members() {
    let owner = EthereumAccountSigner::new(1);
    let member = EthereumAccountSigner::new(2);
    let (mut log, inbox) = open_inbox(&owner);
    let own = Installation::new(3);
    let others = Installation::new(4);
    let added_passkey = Passkey::new(5);
    let below = Passkey::new(6);
    log.publish(&build_update(
        &inbox,
        2,
        &[
            ActionSpec::Add(&member, &owner),
            ActionSpec::Add(&own, &member),
            ActionSpec::Add(&others, &owner),
            ActionSpec::Add(&added_passkey, &member),
            ActionSpec::Add(&below, &own),
        ],
    ))
    .expect("it adds");
    let validated = log
        .publish(&build_update(
            &inbox,
            3,
            &[ActionSpec::Revoke(member.identifier(), &owner)],
        ))
        .expect("it revokes");
    let left = [&owner as &dyn Signer, &others, &added_passkey, &below].map(Signer::identifier);
    assert!(
        log.state()
            .members()
            .keys()
            .eq(&std::collections::BTreeSet::from(left.clone()))
    );
    assert_eq!(validated.changes.len(), 1);
    // Explicitly revoking the installation, which was already removed above, keeps the passkey that it added.
    log.publish(&build_update(
        &inbox,
        4,
        &[ActionSpec::Revoke(own.identifier(), &owner)],
    ))
    .expect("it revokes");
    assert_eq!(log.state().members().len(), left.len());
}

// API-270
#[test]
fn a_member_revoked_and_re_added_in_one_update_is_reported_as_added() {
    let owner = EthereumAccountSigner::new(1);
    let (mut log, inbox) = open_inbox(&owner);
    let member = Passkey::new(2);
    let mut changes = |time, steps: &[ActionSpec<'_>]| -> Vec<ChangeKind> {
        let validated = log.publish(&build_update(&inbox, time, steps)).expect("sound");
        validated.changes.iter().map(|change| change.change).collect()
    };
    let revoke = || ActionSpec::Revoke(member.identifier(), &owner);
    let add = || ActionSpec::Add(&member, &owner);
    assert_eq!(changes(2, &[add()]), [ChangeKind::Added]);
    assert_eq!(changes(3, &[revoke(), add()]), [ChangeKind::Added]);
    assert_eq!(changes(4, &[revoke()]), [ChangeKind::Revoked]);
    assert_eq!(changes(5, &[add(), revoke()]), []);
    assert_eq!(changes(6, &[add(), revoke(), add()]), [ChangeKind::Added]);
    assert_eq!(changes(7, &[revoke(), add(), revoke()]), [ChangeKind::Revoked]);
}

// API-230
#[test]
fn a_signature_cannot_be_replayed_in_a_later_update() {
    let owner = EthereumAccountSigner::new(1);
    let (mut log, inbox) = open_inbox(&owner);
    let member = EthereumAccountSigner::new(2);
    let add = build_update(
        &inbox,
        2,
        &[
            ActionSpec::Add(&member, &owner),
            ActionSpec::Add(&Passkey::new(3), &owner),
        ],
    );
    log.publish(&add).expect("one signature for two actions");
    log.publish(&build_update(
        &inbox,
        3,
        &[ActionSpec::Revoke(member.identifier(), &owner)],
    ))
    .expect("it revokes");
    assert_eq!(
        rejection(log.publish(&add)),
        Rejection::State(StateError::Replayed)
    );
    log.publish(&build_update(&inbox, 4, &[ActionSpec::Add(&member, &owner)]))
        .expect("a fresh signature");
}

// API-230
#[test]
fn an_update_that_fails_at_its_last_action_changes_nothing() {
    let owner = EthereumAccountSigner::new(1);
    let (mut log, inbox) = open_inbox(&owner);
    let before = log.state();
    let steps = [
        ActionSpec::Add(&EthereumAccountSigner::new(2), &owner),
        ActionSpec::Add(&EthereumAccountSigner::new(2), &owner),
    ];
    assert_eq!(state_error(&mut log, &inbox, 2, &steps), StateError::IsMember);
    assert_eq!(log.state(), before);
    log.publish(&build_update(&inbox, 2, &steps[..1]))
        .expect("its signatures are not used up");
}

// API-230
#[test]
fn an_update_with_missing_or_malformed_fields_is_rejected_with_a_structure_error() {
    let owner = EthereumAccountSigner::new(1);
    let inbox = from_owner_inbox_id(&owner);
    let sound = build_update(
        &inbox,
        1,
        &[
            ActionSpec::Create(&owner, 0),
            ActionSpec::Add(&EthereumAccountSigner::new(2), &owner),
        ],
    );
    let with = |change: &dyn Fn(&mut wire::IdentityUpdate)| {
        let mut changed = sound.clone();
        change(&mut changed);
        match rejection(Log::default().publish(&changed)) {
            Rejection::Structure(error) => error,
            other => panic!("{other}"),
        }
    };
    fn add(update: &mut wire::IdentityUpdate) -> &mut wire::AddAssociation {
        match &mut update.actions[1].kind {
            Some(Kind::Add(add)) => add,
            _ => panic!("the second action adds"),
        }
    }
    fn create(update: &mut wire::IdentityUpdate) -> &mut wire::CreateInbox {
        match &mut update.actions[0].kind {
            Some(Kind::CreateInbox(create)) => create,
            _ => panic!("the first action opens"),
        }
    }
    assert_eq!(with(&|update| update.actions.clear()), StructureError::NoActions);
    assert_eq!(
        with(&|update| update.actions[1].kind = None),
        StructureError::NoKind { action: 1 }
    );
    let identifier = StructureError::Identifier { action: 1 };
    assert_eq!(
        with(&|update| add(update).new_member_identifier = None),
        identifier
    );
    let no_kind = wire::MemberIdentifier { kind: None };
    assert_eq!(
        with(&|update| add(update).new_member_identifier = Some(no_kind.clone())),
        identifier
    );
    let upper = member_identifier::Kind::EthereumAddress(owner.identifier().to_string().to_uppercase());
    let upper = wire::MemberIdentifier { kind: Some(upper) };
    assert_eq!(
        with(&|update| add(update).new_member_identifier = Some(upper.clone())),
        identifier
    );
    let unsigned = StructureError::NoSignature { action: 1 };
    assert_eq!(with(&|update| add(update).new_member_signature = None), unsigned);
    let unset = wire::Signature { signature: None };
    assert_eq!(
        with(&|update| add(update).existing_member_signature = Some(unset.clone())),
        unsigned
    );
    for (kind, text) in [(3, "alice"), (2, "0x12"), (1, "03ab"), (99, "03ab")] {
        let identifier = StructureError::Identifier { action: 0 };
        assert_eq!(
            with(&|update| {
                create(update).initial_identifier_kind = kind;
                create(update).initial_identifier = text.to_owned();
            }),
            identifier
        );
    }
}

// API-230
#[test]
fn a_legacy_delegated_signature_decodes_as_no_signature() {
    use prost::Message as _;
    // A signature that sets only field 4, which held the legacy delegated signature and has since been
    // removed.
    let delegated = wire::Signature::decode(&[0x22, 2, 0x0a, 0][..]).expect("an unknown field");
    assert_eq!(delegated.signature, None);
}

// API-230
#[test]
fn a_revocation_accepts_a_key_of_any_length() {
    let owner = EthereumAccountSigner::new(1);
    let (mut log, inbox) = open_inbox(&owner);
    for (time, named) in [
        (2, MemberIdentifier::Installation(vec![1, 2, 3].into())),
        (3, MemberIdentifier::Passkey(vec![].into())),
    ] {
        log.publish(&build_update(&inbox, time, &[ActionSpec::Revoke(named, &owner)]))
            .expect("it revokes no one");
    }
    assert_eq!(log.members().len(), 1);
}

// API-230
#[test]
fn the_relying_party_is_ignored_when_comparing_passkeys() {
    let owner = EthereumAccountSigner::new(1);
    let (mut log, inbox) = open_inbox(&owner);
    let passkey = Passkey::new(2);
    let with_relying_party = |seconds| {
        let mut add = build_update(&inbox, seconds, &[ActionSpec::Add(&passkey, &owner)]);
        if let Some(Kind::Add(add)) = &mut add.actions[0].kind
            && let Some(member_identifier::Kind::Passkey(passkey)) = add
                .new_member_identifier
                .as_mut()
                .and_then(|member| member.kind.as_mut())
        {
            passkey.relying_party = Some(format!("{seconds}.example"));
            add.relying_party = Some("any".to_owned());
        }
        add
    };
    log.publish(&with_relying_party(2)).expect("it adds");
    let rejected = rejection(log.publish(&with_relying_party(3)));
    assert_eq!(rejected, Rejection::State(StateError::IsMember));
}

// API-230
#[test]
fn a_legacy_delegated_signature_is_ignored_if_a_supported_signature_is_also_present() {
    use prost::Message as _;
    let owner = EthereumAccountSigner::new(1);
    let inbox = from_owner_inbox_id(&owner);
    let sound = build_update(&inbox, 1, &[ActionSpec::Create(&owner, 0)]);
    let Some(Kind::CreateInbox(create)) = &sound.actions[0].kind else {
        panic!("it opens")
    };
    let listed = create.initial_identifier_signature.clone().expect("it is signed");
    for bytes in [
        [listed.encode_to_vec(), vec![0x22, 2, 0x0a, 0]].concat(),
        [vec![0x22, 2, 0x0a, 0], listed.encode_to_vec()].concat(),
    ] {
        assert_eq!(wire::Signature::decode(&bytes[..]), Ok(listed.clone()));
    }
}

// API-230, IDENT-091
#[test]
fn the_new_recovery_identifier_must_be_a_current_member() {
    let owner = EthereumAccountSigner::new(1);
    let next = EthereumAccountSigner::new(2);
    let (mut log, inbox) = open_inbox(&owner);
    let add = || ActionSpec::Add(&next, &owner);
    let hand_over = || ActionSpec::Recovery(next.identifier(), &owner);
    for steps in [
        &[hand_over()][..],
        &[hand_over(), add()],
        &[add(), ActionSpec::Revoke(next.identifier(), &owner), hand_over()],
    ] {
        assert_eq!(
            state_error(&mut log, &inbox, 2, steps),
            StateError::RecoveryNotMember
        );
    }
    log.publish(&build_update(&inbox, 2, &[add(), hand_over()]))
        .expect("a member by then");
}

// API-230, IDENT-077
#[test]
fn an_unknown_identifier_kind_is_rejected_even_with_valid_signatures() {
    let owner = EthereumAccountSigner::new(1);
    let steps = [
        ActionSpec::Create(&owner, 0),
        ActionSpec::Recovery(owner.identifier(), &owner),
    ];
    for action in 0..steps.len() {
        for kind in [3, 4, -1, i32::MAX] {
            let mut changed = build_update(&from_owner_inbox_id(&owner), 1, &steps);
            match &mut changed.actions[action].kind {
                Some(Kind::CreateInbox(create)) => create.initial_identifier_kind = kind,
                Some(Kind::ChangeRecoveryAddress(change)) => change.new_recovery_identifier_kind = kind,
                other => panic!("{other:?}"),
            }
            assert_eq!(
                rejection(Log::default().publish(&changed)),
                Rejection::Structure(StructureError::Identifier { action })
            );
        }
    }
}
