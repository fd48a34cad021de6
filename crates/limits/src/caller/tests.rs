//! Tests the text form of caller ids, and who is charged for a request.

use proptest::prelude::*;

use super::*;

#[test]
fn ipv6_counts_by_its_first_64_bits_unless_it_is_a_mapped_ipv4_address() {
    for (address, text) in [
        ("192.0.2.1", "ip:192.0.2.1"),
        ("::ffff:192.0.2.1", "ip:192.0.2.1"),
        ("2001:db8:0:1:a:b:c:d", "ip:2001:db8:0:1::/64"),
    ] {
        let id = CallerId::address(address.parse().unwrap());
        assert_eq!(id.as_str(), text);
        assert_eq!(text.parse(), Ok(id));
    }
}

#[test]
fn an_api_key_is_charged_at_its_address_and_each_of_its_names_parses_back() {
    let caller = Caller::with_account(CallerId::api_key("app"), "ip:2001:db8:1:2::3".parse().ok());
    let names = Vec::from_iter(caller.account().expect("an account").aliases());
    assert_eq!(
        Vec::from_iter(names.iter().map(CallerId::as_str)),
        [
            "api_key:app@2001:db8:1:2::/64",
            "api_key:app@2001:db8:1::/48",
            "api_key:app"
        ]
    );
    for name in names {
        assert_eq!(name.as_str().parse(), Ok(name.clone()));
    }
    assert_eq!(CallerId::jwt("", "a@2001:db8::/64").aliases().count(), 1);
}

#[test]
fn a_subject_cannot_pose_as_another() {
    assert_ne!(CallerId::jwt("a#b", "c"), CallerId::jwt("a", "b#c"));
    assert_ne!(CallerId::jwt("", "é"), CallerId::jwt("", &hash_unless_plain("é")));
}

#[test]
fn a_token_is_charged_by_its_subject_or_else_by_its_address() {
    for (claims, account) in [
        (&[("iss", "app"), ("sub", "alice")][..], "jwt:app#alice"),
        (&[("sub", "alice")], "jwt:#alice"),
        (&[("iss", "app"), ("sub", "")], "ip:192.0.2.1"),
        (&[], "ip:192.0.2.1"),
    ] {
        let claims = claims.iter().map(|&(name, value)| (name.into(), value.into()));
        let caller = Caller::with_token(claims.collect(), CallerId::address([192, 0, 2, 1].into()));
        assert_eq!(caller.account().map(CallerId::as_str), Some(account));
    }
}

#[test]
fn the_operator_is_not_charged_even_with_an_agent() {
    let mut caller = Caller::operator();
    caller.set_proven_agent(AgentId::from_bytes([1; 16]));
    assert_eq!(caller.charged_ids().count(), 0);
}

#[test]
fn a_text_that_names_no_caller_is_rejected() {
    for text in [
        "",
        "ip:",
        "ip:192.0.2.1/64",
        "jwt:x",
        "agent:alice",
        "api_key:",
        "api_key:@192.0.2.1",
        "api_key:app@home",
        "user:",
        "person:x",
    ] {
        assert_eq!(text.parse::<CallerId>(), Err(CallerIdError), "{text}");
    }
}

proptest! {
    #[test]
    fn every_subject_has_a_short_text_that_parses_back(issuer in "[ -~]{0,80}", subject in ".{0,80}") {
        let id = CallerId::jwt(&issuer, &subject);
        prop_assert!(id.as_str().len() <= 140);
        prop_assert_eq!(id.as_str().parse(), Ok(id.clone()));
    }
}
