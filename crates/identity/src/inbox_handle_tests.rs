//! Tests the handle grammar and the backend's three checks on a claim.

use proptest::prelude::*;

use super::*;

fn handle(text: &str) -> InboxHandle {
    InboxHandle::parse(text).expect("a handle")
}

// API-299, IDENT-078
#[test]
fn a_handle_is_a_lowercase_name_with_an_optional_four_digit_suffix() {
    let longest = "a".repeat(27);
    for (text, name) in [
        ("a", "a"),
        ("nick", "nick"),
        ("n1_-", "n1_-"),
        ("nick-", "nick-"),
        ("nick#0000", "nick"),
        ("nick#2341", "nick"),
        (&longest, &longest),
        (&format!("{longest}#9999"), &longest),
    ] {
        assert_eq!(handle(text).name(), name);
        assert_eq!(handle(text).to_string(), text);
    }
    for text in [
        "",
        "Nick",
        "1nick",
        "_nick",
        "-nick",
        "nick.eth",
        "nick.42",
        "nick ",
        "nick#",
        "nick#123",
        "nick#12345",
        "nick#12a4",
        "nick#+123",
        "nick#١٢",
        "#1234",
        "nick#1234#5678",
        "nïck",
        "nick\n",
        &"a".repeat(28),
    ] {
        assert_eq!(InboxHandle::parse(text), None, "{text}");
    }
}

// API-299
#[test]
fn parse_any_case_accepts_ascii_uppercase_but_not_other_uppercase_letters() {
    assert_eq!(
        InboxHandle::parse_any_case("ALice#0042"),
        Some(handle("alice#0042"))
    );
    for text in ["ALICE#0", "\u{212a}im", "İpek"] {
        assert_eq!(InboxHandle::parse_any_case(text), None, "{text}");
    }
}

// API-296
#[test]
fn a_handle_owned_by_another_inbox_is_rejected_as_taken() {
    let policy = HandlePolicy::default();
    let check = |owner| policy.check(&handle("alice"), owner, None, 0);
    assert_eq!(check(HandleOwner::OtherInbox), Err(HandleRejection::Taken));
    assert_eq!(
        (check(HandleOwner::SameInbox), check(HandleOwner::Nobody)),
        (Ok(()), Ok(()))
    );
}

// API-297
#[test]
fn the_handle_policy_rejects_short_and_reserved_names() {
    let policy = HandlePolicy::new(5, ["Operator"]);
    let check = |text: &str, owner| policy.check(&handle(text), owner, None, 0);
    for owner in [HandleOwner::Nobody, HandleOwner::SameInbox] {
        assert_eq!(check("operator", owner), Err(HandleRejection::Reserved));
        assert_eq!(check("operator#0042", owner), Err(HandleRejection::Reserved));
        assert_eq!(check("abcd", owner), Err(HandleRejection::TooShort { min: 5 }));
        // The digits do not count towards the name's length.
        assert_eq!(
            check("abcd#1234", owner),
            Err(HandleRejection::TooShort { min: 5 })
        );
        assert_eq!(check("abcde", owner), Ok(()));
        assert_eq!(check("operators", owner), Ok(()));
    }
    let default = HandlePolicy::default();
    for name in ["admin", "support", "staff", "everyone", "noreply#0001"] {
        assert_eq!(
            default.check(&handle(name), HandleOwner::Nobody, None, 0),
            Err(HandleRejection::Reserved)
        );
    }
    assert_eq!(default.min_name_length(), DEFAULT_MIN_NAME_LENGTH);
}

// API-298
#[test]
fn handle_claims_must_be_at_least_seven_days_apart() {
    let policy = HandlePolicy::default();
    let now = 2_000_000_000_000_000_000;
    let check = |claimed| policy.check(&handle("alice"), HandleOwner::SameInbox, claimed, now);
    assert_eq!(check(None), Ok(()));
    assert_eq!(check(Some(now - CLAIM_INTERVAL_NS)), Ok(()));
    assert_eq!(
        check(Some(now - CLAIM_INTERVAL_NS + 1)),
        Err(HandleRejection::TooSoon)
    );
    assert_eq!(check(Some(now)), Err(HandleRejection::TooSoon));
    // The last claim is in the future, as if the clock had gone backwards.
    assert_eq!(check(Some(u64::MAX)), Err(HandleRejection::TooSoon));
    assert_eq!(CLAIM_INTERVAL_NS, 7 * 24 * 60 * 60 * 1_000_000_000);
}

// API-296, API-297, API-298
#[test]
fn a_claim_that_fails_several_checks_reports_the_first_failure() {
    let policy = HandlePolicy::default();
    let check = |text, owner, claimed| policy.check(&handle(text), owner, claimed, 1);
    for (text, claimed, rejection) in [
        ("admin", Some(1), HandleRejection::Reserved),
        ("al", Some(1), HandleRejection::TooShort { min: 3 }),
        ("alice", Some(1), HandleRejection::TooSoon),
        ("alice", None, HandleRejection::Taken),
    ] {
        assert_eq!(check(text, HandleOwner::OtherInbox, claimed), Err(rejection));
    }
}

proptest! {
    // IDENT-078
    #[test]
    fn parse_accepts_every_string_that_matches_the_handle_grammar(text in "[a-z][a-z0-9_-]{0,26}(#[0-9]{4})?") {
        prop_assert!(InboxHandle::parse(&text).is_some());
    }

    #[test]
    fn any_parsed_handle_keeps_its_text_and_round_trips_through_uppercase(text in "[a-zA-Z0-9#._é-]{0,45}") {
        if let Some(read) = InboxHandle::parse(&text) {
            prop_assert_eq!(read.as_str(), &text[..]);
            prop_assert_eq!(InboxHandle::parse_any_case(&text.to_ascii_uppercase()), Some(read));
        }
    }
}
