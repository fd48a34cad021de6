//! Tests how environment variables are parsed into settings.

use conclave_identity::HandlePolicy;
use conclave_identity::inbox_handle::DEFAULT_MIN_NAME_LENGTH;
use conclave_proto::xmtp::backend::v1::{AuthConfiguration, auth_configuration::SigningKey};
use conclave_topiclog::Configuration;

use super::*;

/// A time in 2026, in nanoseconds since the Unix epoch.
const NOW_NS: u64 = 1_790_000_000_000_000_000;

fn read(variables: &[(&str, &str)]) -> Result<Settings, ConfigurationError> {
    let named = [("CONCLAVE_IDENTIFIER", "talk.example")];
    let variables = named.iter().chain(variables);
    let texts = variables.map(|(name, value)| (*name, VariableValue::Text((*value).to_owned())));
    Settings::from_variables(texts, NOW_NS)
}

fn rejected_name(name: &str, value: &str) -> Option<String> {
    match read(&[(name, value)]) {
        Err(ConfigurationError::Variable { name, .. }) => Some(name),
        _ => None,
    }
}

#[test]
fn settings_use_the_defaults_when_only_the_identifier_is_set() {
    let settings = read(&[]).expect("usable");
    let expected = Configuration {
        identifier: "talk.example".to_owned(),
        ..Configuration::default()
    };
    assert_eq!(*settings.backend, expected);
    assert!(settings.registry.signing_seed.is_none() && settings.registry.admission_token.is_none());
}

#[test]
fn only_a_change_to_credentials_or_access_rules_admits_other_callers() {
    let defaults = read(&[]).expect("usable");
    let admits_same_callers =
        |variables: &[(&str, &str)]| read(variables).expect("usable").admits_same_callers(&defaults);
    let secret = "a-secret-of-32-bytes-and-some-more";
    assert!(admits_same_callers(&[("CONCLAVE_LIMITS_FACTOR", "2")]));
    assert!(!admits_same_callers(&[
        ("CONCLAVE_AUTH_ENABLED", "true"),
        ("CONCLAVE_AUTH_API_KEY_app", secret)
    ]));
    assert!(!admits_same_callers(&[(
        "CONCLAVE_ALLOWED_ORIGINS",
        "https://app.example"
    )]));
    assert!(!admits_same_callers(&[("CONCLAVE_OPERATOR_TOKEN", secret)]));
    assert!(!admits_same_callers(&[("CONCLAVE_REGISTRY_POLICY", "token")]));
}

#[test]
fn a_missing_identifier_is_rejected() {
    let none: [(&str, VariableValue); 0] = [];
    let error = Settings::from_variables(none, NOW_NS).expect_err("no name");
    assert!(
        matches!(&error, ConfigurationError::Variable { name, .. } if name == "CONCLAVE_IDENTIFIER"),
        "{error}"
    );
}

#[test]
fn variables_set_the_corresponding_settings() {
    let settings = read(&[
        ("CONCLAVE_SHARDS", "3"),
        ("CONCLAVE_MIN_LIBXMTP_VERSION", "1.2.3-rc.1+b"),
        ("CONCLAVE_KEEPALIVE_INTERVAL_MS", "5000"),
        ("CONCLAVE_MAX_PONG_WAIT_MS", "6000"),
        ("CONCLAVE_RETENTION_GROUP_MESSAGE_SECONDS", "61"),
        ("CONCLAVE_RETENTION_WELCOME_SECONDS", "62"),
        ("CONCLAVE_RETENTION_KEY_PACKAGE_SECONDS", "63"),
        ("CONCLAVE_HANDLES_MIN_NAME_LENGTH", "5"),
        ("CONCLAVE_HANDLES_RESERVED_NAMES", "operator, the-office"),
        ("CONCLAVE_MAX_QUERY_LIMIT", "200"),
        ("CONCLAVE_MLS_MAX_GROUP_MEMBERS", "33"),
        ("CONCLAVE_MLS_MAX_INSTALLATIONS_PER_INBOX", "4"),
        ("CONCLAVE_MLS_COMMIT_LOG_ENABLED", "false"),
        ("CONCLAVE_CHAIN_10_RPC_URL", "https://node.example/key"),
        (
            "CONCLAVE_REGISTRY_SEED",
            "AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA",
        ),
        ("CONCLAVE_REGISTRY_ADMISSION_TOKEN", "let-me-in"),
        ("PATH", "/bin"),
    ])
    .expect("usable");
    let backend = &settings.backend;
    assert_eq!(backend.shard_count, 3);
    assert_eq!(backend.keepalive_interval_ms, 5000);
    assert_eq!(backend.max_pong_wait_ms, 6000);
    assert_eq!(backend.handles, HandlePolicy::new(5, ["operator", "the-office"]));
    assert_eq!(settings.registry.signing_seed, Some([0; 32]));
    assert!(settings.registry.admission_token.is_some());
    let published = backend.to_wire();
    assert_eq!(published.identifier, "talk.example");
    assert_eq!(published.min_libxmtp_version, "1.2.3-rc.1+b");
    assert_eq!(published.handles.map(|handles| handles.min_name_length), Some(5));
    assert_eq!(published.smart_contract_wallet_chains, ["eip155:10"]);
    assert_eq!(published.limits.map(|limits| limits.max_query_limit), Some(200));
    let retention = published.retention.expect("published");
    assert_eq!(
        (
            retention.group_message_seconds,
            retention.welcome_seconds,
            retention.key_package_seconds
        ),
        (61, 62, 63)
    );
    let mls = published.mls.expect("published");
    assert_eq!((mls.max_group_members, mls.max_installations_per_inbox), (33, 4));
    assert_eq!(mls.commit_log_enabled, Some(false));
}

#[test]
fn an_invalid_value_is_rejected_with_an_error_naming_the_variable() {
    let long = "x".repeat(257);
    for (name, value) in [
        ("CONCLAVE_IDENTIFIER", ""),
        ("CONCLAVE_IDENTIFIER", "two words"),
        ("CONCLAVE_IDENTIFIER", "bell\u{7}"),
        ("CONCLAVE_IDENTIFIER", &long),
        ("CONCLAVE_SHARDS", "-1"),
        ("CONCLAVE_SHARDS", "+1"),
        ("CONCLAVE_SHARDS", "four"),
        ("CONCLAVE_MIN_LIBXMTP_VERSION", "1.2"),
        ("CONCLAVE_MIN_LIBXMTP_VERSION", "01.2.3"),
        ("CONCLAVE_MIN_LIBXMTP_VERSION", "1.2.3-"),
        ("CONCLAVE_MIN_LIBXMTP_VERSION", "1.2.3-01"),
        ("CONCLAVE_HANDLES_RESERVED_NAMES", "fine,Not"),
        ("CONCLAVE_HANDLES_RESERVED_NAMES", "alice#0042"),
        ("CONCLAVE_HANDLES_RESERVED_NAMES", "fine,"),
        ("CONCLAVE_MLS_COMMIT_LOG_ENABLED", "yes"),
        ("CONCLAVE_CHAIN_1_RPC_URL", "node.example"),
        ("CONCLAVE_RESTORED", "in two words"),
        ("CONCLAVE_REGISTRY_SEED", "short"),
        (
            "CONCLAVE_REGISTRY_KEY",
            "urn:ietf:params:oauth:jwk-thumbprint:sha-256:short",
        ),
        ("CONCLAVE_REGISTRY_POLICY", "closed"),
        ("CONCLAVE_REGISTRY_POLICY", "claim:sub"),
        ("CONCLAVE_REGISTRY_POLICY", "user:sub"),
        ("CONCLAVE_REGISTRY_RESERVED_NAMES", "Admin"),
        (
            "CONCLAVE_REGISTRY_SEED",
            "AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=",
        ),
        ("CONCLAVE_REGISTRY_ADMISSION_TOKEN", "short"),
    ] {
        assert_eq!(
            rejected_name(name, value).as_deref(),
            Some(name),
            "{name}={value}"
        );
    }
}

#[test]
fn a_claim_based_policy_requires_an_audience_and_exactly_one_issuer() {
    const AUDIENCES: &str = "CONCLAVE_AUTH_AUDIENCES";
    const ISSUERS: &str = "CONCLAVE_AUTH_ISSUERS";
    for policy in ["user:email", "claim:email"] {
        let with = |more: &[(&str, &str)]| {
            let common = [
                ("CONCLAVE_AUTH_ENABLED", "true"),
                ("CONCLAVE_AUTH_JWKS_URL", "https://login.example/keys"),
                ("CONCLAVE_REGISTRY_POLICY", policy),
            ];
            read(&[&common, more].concat())
        };
        for (more, rejected) in [
            (&[(ISSUERS, "one")][..], AUDIENCES),
            (&[(AUDIENCES, "app")], ISSUERS),
            (&[(AUDIENCES, "app"), (ISSUERS, "one,two")], ISSUERS),
        ] {
            let error = with(more).expect_err("unsafe").to_string();
            assert!(error.starts_with(rejected), "{error}");
        }
        let settings = with(&[(AUDIENCES, "app"), (ISSUERS, "one")]).expect("usable");
        let expectations = settings.credentials.expect("on").requirements;
        assert_eq!(expectations.identity_claim.as_deref(), Some("email"));
    }
}

#[test]
fn an_unknown_variable_with_the_conclave_prefix_is_rejected() {
    for name in [
        "CONCLAVE_",
        "CONCLAVE_MAX_PUBLISH_TOPIC",
        "CONCLAVE_max_publish_topics",
        "CONCLAVE_CHAIN_01_RPC_URL",
        "CONCLAVE_CHAIN_ONE_RPC_URL",
        "CONCLAVE_REGISTRY_SEEDS",
    ] {
        assert_eq!(rejected_name(name, "1").as_deref(), Some(name), "{name}");
    }
}

#[test]
fn a_non_text_value_is_rejected_only_if_the_variable_has_the_conclave_prefix() {
    let named = (
        "CONCLAVE_IDENTIFIER",
        VariableValue::Text("talk.example".to_owned()),
    );
    let ours = [named.clone(), ("CONCLAVE_SHARDS", VariableValue::Other)];
    let error = Settings::from_variables(ours, NOW_NS).expect_err("a list is no number");
    assert!(error.to_string().starts_with("CONCLAVE_SHARDS: "), "{error}");
    assert!(Settings::from_variables([named, ("SHARD", VariableValue::Other)], NOW_NS).is_ok());
}

#[test]
fn secrets_do_not_appear_in_errors_or_debug_output() {
    let secret = "s3cret s3cret";
    for name in [
        "CONCLAVE_REGISTRY_SEED",
        "CONCLAVE_REGISTRY_ADMISSION_TOKEN",
        "CONCLAVE_CHAIN_1_RPC_URL",
    ] {
        let error = read(&[(name, secret)]).expect_err("not usable");
        assert!(!error.to_string().contains("s3cret"), "{error}");
    }
    let settings = read(&[
        ("CONCLAVE_REGISTRY_ADMISSION_TOKEN", "s3cret-s3cret"),
        ("CONCLAVE_CHAIN_1_RPC_URL", "https://node.example/s3cret"),
    ]);
    assert!(!format!("{settings:?}").contains("s3cret"));
}

#[test]
fn the_list_of_reserved_handle_names_may_be_empty() {
    let settings = read(&[("CONCLAVE_HANDLES_RESERVED_NAMES", "")]).expect("usable");
    let none: [&str; 0] = [];
    assert_eq!(
        settings.backend.handles,
        HandlePolicy::new(DEFAULT_MIN_NAME_LENGTH, none)
    );
}

#[test]
fn a_retention_period_that_would_overflow_the_expiry_time_is_rejected() {
    let name = "CONCLAVE_RETENTION_WELCOME_SECONDS";
    assert_eq!(rejected_name(name, "9223372036").as_deref(), Some(name));
    assert!(read(&[(name, "7000000000")]).is_ok());
}

#[test]
fn a_configuration_too_large_to_publish_is_rejected() {
    let version = format!("1.0.0-{}", "x".repeat(PUBLISHED_BYTES_MAX));
    let error = read(&[("CONCLAVE_MIN_LIBXMTP_VERSION", &version)]).expect_err("too long");
    assert!(matches!(error, ConfigurationError::TooLarge { bytes } if bytes > PUBLISHED_BYTES_MAX));
}

const OPERATOR_TOKEN: &str = "an-operators-token-of-32-bytes-and-more";
const METRICS_TOKEN: &str = "a-metrics-token-of-32-bytes-and-more";
const API_KEY: &str = "an-api-key-of-32-bytes-and-more-than-that";

#[test]
fn the_operator_token_grants_all_privileges_and_the_metrics_token_only_metrics() {
    let settings = read(&[
        ("CONCLAVE_AUTH_ENABLED", "true"),
        ("CONCLAVE_AUTH_API_KEY_app", API_KEY),
        ("CONCLAVE_OPERATOR_TOKEN", OPERATOR_TOKEN),
        ("CONCLAVE_METRICS_TOKEN", METRICS_TOKEN),
        ("CONCLAVE_REQUEST_LOGGER", "false"),
    ])
    .expect("usable");
    let credentials = settings.credentials.as_ref().expect("asked for");
    assert_eq!(credentials.api_keys.find_name(OPERATOR_TOKEN), Some(OPERATOR));
    let grants = |token| {
        let header = format!("Bearer {token}");
        [Privilege::Metrics, Privilege::Operator]
            .map(|privilege| settings.operations.tokens.is_authorized(privilege, Some(&header)))
    };
    assert_eq!(
        [OPERATOR_TOKEN, METRICS_TOKEN, API_KEY].map(grants),
        [[true, true], [true, false], [false, false]]
    );
    assert_eq!(credentials.api_keys.find_name(METRICS_TOKEN), None);
    let same = ["CONCLAVE_OPERATOR_TOKEN", "CONCLAVE_METRICS_TOKEN"].map(|name| (name, OPERATOR_TOKEN));
    assert!(read(&same).is_err());
    assert!(!settings.operations.request_logger);
    assert!(!format!("{settings:?}").contains(OPERATOR_TOKEN));
    assert_eq!(
        read(&[]).expect("usable").operations,
        OperationsSettings::default()
    );
}

#[test]
fn an_operator_token_that_is_too_short_or_conflicts_with_an_api_key_is_rejected() {
    let name = "CONCLAVE_OPERATOR_TOKEN";
    assert_eq!(rejected_name(name, "short").as_deref(), Some(name));
    let twice = read(&[
        ("CONCLAVE_AUTH_ENABLED", "true"),
        ("CONCLAVE_AUTH_API_KEY_app", API_KEY),
        (name, API_KEY),
    ]);
    let named = matches!(twice, Err(ConfigurationError::Variable { name: rejected, .. }) if rejected == name);
    assert!(named);
    let posing = "CONCLAVE_AUTH_API_KEY_operator";
    for more in [&[][..], &[(name, OPERATOR_TOKEN)]] {
        let variables = [&[("CONCLAVE_AUTH_ENABLED", "true"), (posing, API_KEY)], more].concat();
        let rejected = read(&variables);
        assert!(
            matches!(&rejected, Err(ConfigurationError::Variable { name, .. }) if name == posing),
            "{rejected:?}"
        );
    }
}

// CONF-068
#[test]
fn the_published_auth_configuration_lists_requirements_but_no_key_material() {
    assert_eq!(
        read(&[]).expect("usable").backend.to_wire().auth,
        Some(AuthConfiguration::default())
    );
    let key = "MCowBQYDK2VwAyEA0jyI/PoJlfir8J87CZaD9Ia+sIuKTaESt/DzBFc7IWk=";
    let pem = format!("-----BEGIN PUBLIC KEY-----{key}-----END PUBLIC KEY-----");
    let keys = format!(r#"[{{"kid":"one","alg":"EdDSA","public_key":"{pem}"}}]"#);
    let settings = read(&[
        ("CONCLAVE_AUTH_ENABLED", "true"),
        ("CONCLAVE_AUTH_KEYS", &keys),
        ("CONCLAVE_AUTH_AUDIENCES", "a,b"),
        ("CONCLAVE_AUTH_ISSUERS", "c"),
        ("CONCLAVE_AUTH_REQUIRED_SCOPES", "d"),
        ("CONCLAVE_AUTH_API_KEY_app", API_KEY),
    ])
    .expect("usable");
    let texts = |texts: &[&str]| texts.iter().map(|text| (*text).to_owned()).collect::<Vec<_>>();
    let expected = AuthConfiguration {
        enabled: true,
        keys: vec![SigningKey {
            kid: "one".to_owned(),
            alg: "EdDSA".to_owned(),
        }],
        audiences: texts(&["a", "b"]),
        issuers: texts(&["c"]),
        required_scopes: texts(&["d"]),
    };
    assert_eq!(settings.backend.to_wire().auth, Some(expected));
}

#[test]
fn no_key_or_secret_changes_the_published_configuration() {
    // The two configurations differ in every key and secret, so any field derived from one would differ.
    let published = |letter: &str, public_key: &str| {
        let pem = format!("-----BEGIN PUBLIC KEY-----{public_key}-----END PUBLIC KEY-----");
        let keys = format!(r#"[{{"kid":"one","alg":"EdDSA","public_key":"{pem}"}}]"#);
        let secret = |name: &str| format!("{name}{}A", letter.repeat(42 - name.len()));
        let settings = read(&[
            ("CONCLAVE_AUTH_ENABLED", "true"),
            ("CONCLAVE_AUTH_KEYS", &keys),
            ("CONCLAVE_AUTH_API_KEY_app", &secret("api")),
            ("CONCLAVE_OPERATOR_TOKEN", &secret("operator")),
            ("CONCLAVE_METRICS_TOKEN", &secret("metrics")),
            ("CONCLAVE_REGISTRY_SEED", &secret("seed")),
            ("CONCLAVE_REGISTRY_NEXT_SEED", &secret("next")),
            ("CONCLAVE_REGISTRY_ADMISSION_TOKEN", &secret("admission")),
            (
                "CONCLAVE_CHAIN_1_RPC_URL",
                &format!("https://node.example/{}", secret("chain")),
            ),
        ]);
        settings.expect("usable").backend.to_wire()
    };
    assert_eq!(
        published(
            "a",
            "MCowBQYDK2VwAyEA0jyI/PoJlfir8J87CZaD9Ia+sIuKTaESt/DzBFc7IWk="
        ),
        published(
            "b",
            "MCowBQYDK2VwAyEA11qYAYKxCrfVS/7TyWQHOg7hcvPapiMlrwIaaPcHURo="
        )
    );
}

// CONF-005, CONF-066
#[test]
fn a_non_text_auth_variable_is_rejected_unless_auth_is_explicitly_disabled() {
    let keys = "CONCLAVE_AUTH_KEYS";
    let read = |enabled: Option<VariableValue>| {
        let identifier = (
            "CONCLAVE_IDENTIFIER",
            VariableValue::Text("talk.example".to_owned()),
        );
        let enabled = enabled.map(|value| ("CONCLAVE_AUTH_ENABLED", value));
        let variables = [identifier, (keys, VariableValue::Other)]
            .into_iter()
            .chain(enabled);
        Settings::from_variables(variables, NOW_NS)
    };
    let text = |value: &str| Some(VariableValue::Text(value.to_owned()));
    assert!(read(text("false")).expect("not looked at").credentials.is_none());
    for (enabled, expected) in [
        (text("true"), keys),
        (None, keys),
        (Some(VariableValue::Other), "CONCLAVE_AUTH_ENABLED"),
    ] {
        let error = read(enabled).expect_err("never open to anybody");
        assert!(
            matches!(&error, ConfigurationError::Variable { name, .. } if name == expected),
            "{error}"
        );
    }
}

// CONF-009
#[test]
fn the_size_check_of_the_published_configuration_reserves_space_for_keys_from_a_jwks_url() {
    let version = format!("1.2.3-{}", "a".repeat(50_000));
    let long = ("CONCLAVE_MIN_LIBXMTP_VERSION", version.as_str());
    assert!(read(&[long]).is_ok());
    let fetched = read(&[
        long,
        ("CONCLAVE_AUTH_ENABLED", "true"),
        ("CONCLAVE_AUTH_JWKS_URL", "https://issuer.example/keys"),
    ]);
    assert!(matches!(fetched, Err(ConfigurationError::TooLarge { .. })));
}

// CONF-095
#[test]
fn a_plain_http_chain_url_causes_a_warning_that_omits_the_url() {
    let settings = read(&[
        ("CONCLAVE_CHAIN_1_RPC_URL", "https://node.example/s3cret"),
        ("CONCLAVE_CHAIN_10_RPC_URL", "http://node.example/s3cret"),
    ])
    .expect("usable");
    let warnings: Vec<Warning> = settings.warnings().collect();
    assert_eq!(warnings, [Warning::PlainHttpChain { chain_id: 10 }]);
    let text = warnings[0].to_string();
    assert!(text.starts_with("CONCLAVE_CHAIN_10_RPC_URL: ") && !text.contains("s3cret"));
}

// CONF-095
#[test]
fn a_request_to_a_non_loopback_host_causes_a_warning_only_if_auth_is_disabled() {
    let warning_at = |settings: &Settings, url: &str| {
        let request = AccessRequest::new(url, None, |_| None, false);
        settings.decide_remote_access(&request).warning()
    };
    let open = read(&[("CONCLAVE_ALLOW_ANONYMOUS", "true")]).expect("usable");
    let closed = read(&[
        ("CONCLAVE_AUTH_ENABLED", "true"),
        ("CONCLAVE_AUTH_API_KEY_app", API_KEY),
    ])
    .expect("usable");
    for host in ["localhost", "127.0.0.2:8787", "[::1]", "[::1]:8787"] {
        assert_eq!(warning_at(&open, &format!("http://{host}/a")), None, "{host}");
    }
    for host in [
        "talk.example",
        "localhost.example",
        "app.localhost:8787",
        "127.0.0.1.example",
        "10.0.0.1:80",
        "[2001:db8::1]",
    ] {
        let url = format!("https://{host}/localhost");
        assert_eq!(
            warning_at(&open, &url),
            Some(Warning::PublicWithoutCredentials),
            "{host}"
        );
        assert_eq!(warning_at(&closed, &url), None, "{host}");
    }
}

#[test]
fn the_summary_describes_access_for_callers_with_and_without_a_login() {
    let rows = |variables: &[(&str, &str)], has_app_login| {
        let summary = read(variables).expect("usable").summary(has_app_login);
        [0, 1].map(|row| summary[row][1].as_str().expect("a text").to_owned())
    };
    assert_eq!(rows(&[], false), ["none required", "any available name"]);
    assert_eq!(
        rows(&[], true),
        [
            "the app's login",
            "a user's own devices, or the name that `authenticate` returns"
        ]
    );
    assert_eq!(
        rows(&[("CONCLAVE_ALLOW_ANONYMOUS", "true")], true),
        [
            "the app's login; callers who are not logged in: none required",
            "a user's own devices, or the name that `authenticate` returns; callers who are not logged in: any available name"
        ]
    );
    let with_key = [
        ("CONCLAVE_AUTH_ENABLED", "true"),
        ("CONCLAVE_AUTH_API_KEY_app", API_KEY),
    ];
    assert_eq!(
        rows(&with_key, true)[0],
        "the app's login; callers who are not logged in: API keys: app; tokens: none"
    );
}
