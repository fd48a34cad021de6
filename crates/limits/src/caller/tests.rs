//! Tests the text form of caller ids, and who is charged for a request.

use proptest::prelude::*;

use super::*;

#[test]
fn an_ipv6_caller_is_identified_by_its_64_bit_prefix_unless_it_is_ipv4_mapped() {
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
fn an_api_key_is_charged_per_address_and_its_aliases_round_trip_through_text() {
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
fn crafted_jwt_issuers_and_subjects_do_not_produce_colliding_caller_ids() {
    assert_ne!(CallerId::jwt("a#b", "c"), CallerId::jwt("a", "b#c"));
    assert_ne!(CallerId::jwt("", "é"), CallerId::jwt("", &hash_unless_plain("é")));
}

#[test]
fn a_token_is_charged_to_its_subject_and_falls_back_to_the_ip_address() {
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
fn the_operator_is_not_charged_even_when_authenticated_as_an_agent() {
    let mut caller = Caller::operator();
    caller.set_proven_agent(AgentId::from_bytes([1; 16]));
    assert_eq!(caller.charged_ids().count(), 0);
}

#[test]
fn parsing_rejects_malformed_caller_ids() {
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
    fn any_jwt_caller_id_is_at_most_140_bytes_and_round_trips_through_text(issuer in "[ -~]{0,80}", subject in ".{0,80}") {
        let id = CallerId::jwt(&issuer, &subject);
        prop_assert!(id.as_str().len() <= 140);
        prop_assert_eq!(id.as_str().parse(), Ok(id.clone()));
    }
}
