//! Parses and validates the `CONCLAVE_AUTH_*` variables (AUTH-003, AUTH-029 to AUTH-034, CONF-005, CONF-066).
//! Start at `Credentials::from_variables`.

use std::{fmt, rc::Rc};

use conclave_url::HttpUrl;

use crate::{
    api_key::ApiKeys,
    claims::{ClaimRequirements, LEEWAY_SECONDS_MAX},
    inline_key,
    key_set::KeySet,
    key_source::{DEFAULT_REFRESH_SECONDS, DEFAULT_STALE_SECONDS_MAX, RefreshTiming, RefreshTimingError},
};

/// The prefix of all credential variables.
pub const PREFIX: &str = "CONCLAVE_AUTH_";
/// The variable that turns authentication on or off: `true` or `false`.
pub const ENABLED: &str = "CONCLAVE_AUTH_ENABLED";
/// The prefix of an API key's variable. The key's name follows it.
pub const API_KEY_PREFIX: &str = "CONCLAVE_AUTH_API_KEY_";
/// The variable that holds the URL of the JSON Web Key Set.
pub const JWKS_URL: &str = "CONCLAVE_AUTH_JWKS_URL";
/// The variable that lists token signing keys inline, as an alternative to a key set URL.
pub const KEYS: &str = "CONCLAVE_AUTH_KEYS";
const AGENTS: &str = "CONCLAVE_AUTH_AGENTS";
const AUDIENCES: &str = "CONCLAVE_AUTH_AUDIENCES";
const ISSUERS: &str = "CONCLAVE_AUTH_ISSUERS";
const REQUIRED_SCOPES: &str = "CONCLAVE_AUTH_REQUIRED_SCOPES";
const LEEWAY_SECONDS: &str = "CONCLAVE_AUTH_LEEWAY_SECONDS";
const REFRESH_SECONDS: &str = "CONCLAVE_AUTH_JWKS_REFRESH_SECONDS";
const STALE_SECONDS_MAX: &str = "CONCLAVE_AUTH_JWKS_MAX_STALE_SECONDS";

/// The names of all credential variables. `<name>` is a placeholder for the name that the operator gives an
/// API key.
pub const ALL_NAMES: [&str; 11] = [
    ENABLED,
    AGENTS,
    "CONCLAVE_AUTH_API_KEY_<name>",
    JWKS_URL,
    KEYS,
    AUDIENCES,
    ISSUERS,
    REQUIRED_SCOPES,
    LEEWAY_SECONDS,
    REFRESH_SECONDS,
    STALE_SECONDS_MAX,
];

/// The maximum number of entries in each configured list of audiences, issuers or scopes.
pub const LIST_ENTRIES_MAX: usize = 32;
/// The maximum length of an audience, issuer or scope, in bytes. Helps keep the public configuration below 64
/// KiB (CONF-009).
pub const LIST_ENTRY_BYTES_MAX: usize = 256;

/// The error for an invalid configuration variable. It never contains a secret.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{key}: {reason}")]
pub struct ConfigurationError {
    /// The name of the invalid variable.
    pub key: String,
    /// Why the variable is invalid.
    pub reason: String,
}

fn configuration_error(key: &str, reason: impl fmt::Display) -> ConfigurationError {
    ConfigurationError {
        key: key.to_owned(),
        reason: reason.to_string(),
    }
}

/// The URL of a JSON Web Key Set. It may contain a secret, so `Debug` does not show it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JwksUrl(HttpUrl);

impl JwksUrl {
    /// Parses an `https` URL, or an `http` URL with a loopback host (AUTH-015).
    ///
    /// # Errors
    /// Returns the reason why the URL is invalid, without quoting the URL.
    pub fn parse(text: &str) -> Result<Self, String> {
        let url = HttpUrl::parse_verbatim(text).map_err(|error| error.to_string())?;
        if !url.origin().is_secure() {
            return Err("must use https, unless its host is localhost or a loopback address".to_owned());
        }
        Ok(Self(url))
    }

    /// Returns the full URL for fetching the key set. Never log it, because it may contain a secret.
    #[must_use]
    pub fn expose_secret(&self) -> &str {
        self.0.expose_full_url()
    }

    /// Returns the host and port, the only parts that may be logged (AUTH-027).
    #[must_use]
    pub fn host(&self) -> String {
        self.0.origin().authority()
    }
}

/// The source of the public keys that verify signed tokens.
#[derive(Clone, Debug, PartialEq)]
pub enum SigningKeys {
    /// No signing keys: only API keys are accepted.
    None,
    /// Keys listed directly in the configuration.
    Inline(Rc<KeySet>),
    /// Keys fetched from a URL.
    Fetched {
        /// The URL of the key set.
        url: JwksUrl,
        /// When to refresh the key set.
        timing: RefreshTiming,
    },
}

/// The credentials that a deployment accepts.
#[derive(Clone, Debug, PartialEq)]
pub struct Credentials {
    /// The accepted API keys.
    pub api_keys: ApiKeys,
    /// The keys that verify signed tokens. Can be `SigningKeys::None` only if API keys or agents are
    /// accepted.
    pub signing_keys: SigningKeys,
    /// The requirements that a signed token's claims must meet.
    pub requirements: ClaimRequirements,
    /// Whether a request without an API key or token is accepted if it carries an agent's proof (a signed
    /// statement of its identity).
    pub accepts_agents: bool,
}

/// The accepted credentials, or `None` if authentication is off.
pub type CredentialConfiguration = Option<Credentials>;

impl Credentials {
    pub(crate) fn has_signing_keys(&self) -> bool {
        self.signing_keys != SigningKeys::None
    }

    /// Makes the token claim named `claim` identify the caller.
    ///
    /// Any token signed by a trusted key may be enough to admit a caller, but identifying one is stricter:
    /// the token must have been issued for this deployment, and two issuers must not be able to claim the
    /// same identity.
    ///
    /// # Errors
    /// Fails unless at least one audience and exactly one issuer are configured.
    pub fn set_identity_claim(&mut self, claim: &str) -> Result<(), ConfigurationError> {
        if self.requirements.audiences.is_empty() {
            return Err(configuration_error(
                AUDIENCES,
                "is required when a claim identifies the caller; otherwise tokens issued for other sites \
                 would be accepted",
            ));
        }
        if self.requirements.issuers.len() != 1 {
            return Err(configuration_error(
                ISSUERS,
                "must be exactly one issuer when a claim identifies the caller, because two issuers could \
                 assign the same id",
            ));
        }
        self.requirements.identity_claim = Some(claim.to_owned());
        Ok(())
    }

    /// Reads the credentials from environment variables. Returns `None` if none of the variables below is
    /// set, or if `CONCLAVE_AUTH_ENABLED` is `false`, in which case the others are not validated.
    ///
    /// - `CONCLAVE_AUTH_ENABLED`: `true` or `false`. Required if any of the others is set.
    /// - `CONCLAVE_AUTH_API_KEY_<name>`: a secret of 32 to 8192 visible ASCII characters.
    /// - `CONCLAVE_AUTH_AGENTS`: `true` or `false`. Defaults to `false`.
    /// - `CONCLAVE_AUTH_JWKS_URL`: an `https` URL, or an `http` URL with a loopback host.
    /// - `CONCLAVE_AUTH_KEYS`: a JSON list of `{"kid", "alg", "public_key"}` with PEM public keys, as an
    ///   alternative to the URL.
    /// - `CONCLAVE_AUTH_AUDIENCES`, `CONCLAVE_AUTH_ISSUERS`: comma-separated lists. A token must match one
    ///   entry of each.
    /// - `CONCLAVE_AUTH_REQUIRED_SCOPES`: a comma-separated list. A token must have all of these scopes.
    /// - `CONCLAVE_AUTH_LEEWAY_SECONDS`: 0 to 300. Defaults to 60.
    /// - `CONCLAVE_AUTH_JWKS_REFRESH_SECONDS`: at least 1. Defaults to 300.
    /// - `CONCLAVE_AUTH_JWKS_MAX_STALE_SECONDS`: at least 1.1 × the refresh interval + 10. Defaults to 3600.
    ///
    /// # Errors
    /// Fails if a variable is unknown, malformed, out of range or missing.
    pub fn from_variables<K: AsRef<str>, V: AsRef<str>>(
        variables: impl IntoIterator<Item = (K, V)>,
    ) -> Result<CredentialConfiguration, ConfigurationError> {
        let ours: Vec<(K, V)> = variables
            .into_iter()
            .filter(|(key, _)| key.as_ref().starts_with(PREFIX))
            .collect();
        if ours.is_empty() {
            return Ok(None);
        }
        let enabled = ours.iter().find(|(key, _)| key.as_ref() == ENABLED);
        match enabled.map(|(_, value)| value.as_ref()) {
            Some("true") => {}
            Some("false") => return Ok(None),
            Some(_) => return Err(configuration_error(ENABLED, "must be true or false")),
            None => {
                return Err(configuration_error(
                    ENABLED,
                    "is required when any other CONCLAVE_AUTH_ variable is set",
                ));
            }
        }
        let mut builder = CredentialsBuilder::default();
        for (key, value) in &ours {
            builder.set(key.as_ref(), value.as_ref())?;
        }
        builder.build().map(Some)
    }
}

/// The variables parsed so far, not yet checked against each other.
#[derive(Default)]
struct CredentialsBuilder {
    api_keys: ApiKeys,
    accepts_agents: bool,
    url: Option<JwksUrl>,
    inline: Option<KeySet>,
    requirements: ClaimRequirements,
    refresh_seconds: Option<u32>,
    stale_seconds_max: Option<u32>,
}

impl CredentialsBuilder {
    fn set(&mut self, key: &str, value: &str) -> Result<(), ConfigurationError> {
        let reject = |reason: &dyn fmt::Display| configuration_error(key, reason);
        match key {
            ENABLED => {}
            AGENTS => self.accepts_agents = value.parse().map_err(|_| reject(&"must be true or false"))?,
            JWKS_URL => self.url = Some(JwksUrl::parse(value).map_err(|reason| reject(&reason))?),
            KEYS => self.inline = Some(inline_key::parse(value).map_err(|reason| reject(&reason))?),
            AUDIENCES => self.requirements.audiences = parse_list(key, value)?,
            ISSUERS => self.requirements.issuers = parse_list(key, value)?,
            REQUIRED_SCOPES => {
                let scopes = parse_list(key, value)?;
                // Spaces separate the scopes of a token, so a scope cannot contain one (RFC 6749 section
                // 3.3).
                if scopes.iter().any(|scope| scope.contains(' ')) {
                    return Err(reject(
                        &"a scope must not contain spaces; separate scopes with commas",
                    ));
                }
                self.requirements.required_scopes = scopes;
            }
            LEEWAY_SECONDS => {
                self.requirements.leeway_seconds = parse_number(key, value, LEEWAY_SECONDS_MAX)?;
            }
            REFRESH_SECONDS => self.refresh_seconds = Some(parse_number(key, value, u32::MAX)?),
            STALE_SECONDS_MAX => self.stale_seconds_max = Some(parse_number(key, value, u32::MAX)?),
            _ => match key.strip_prefix(API_KEY_PREFIX) {
                Some(name) => self.api_keys.add(name, value).map_err(|reason| reject(&reason))?,
                None => return Err(configuration_error(key, "is not a recognised variable")),
            },
        }
        Ok(())
    }

    fn build(self) -> Result<Credentials, ConfigurationError> {
        let timing = RefreshTiming::new(
            self.refresh_seconds.unwrap_or(DEFAULT_REFRESH_SECONDS),
            self.stale_seconds_max.unwrap_or(DEFAULT_STALE_SECONDS_MAX),
        );
        let timing = timing.map_err(|problem| match problem {
            RefreshTimingError::Refresh => configuration_error(REFRESH_SECONDS, problem),
            RefreshTimingError::Stale { .. } => configuration_error(STALE_SECONDS_MAX, problem),
        })?;
        let signing_keys = match (self.url, self.inline) {
            (Some(_), Some(_)) => {
                return Err(configuration_error(
                    KEYS,
                    "cannot be combined with CONCLAVE_AUTH_JWKS_URL; set only one of them",
                ));
            }
            (Some(url), None) => SigningKeys::Fetched { url, timing },
            (None, Some(keys)) => SigningKeys::Inline(Rc::new(keys)),
            (None, None) if self.api_keys.is_empty() && !self.accepts_agents => {
                return Err(configuration_error(
                    ENABLED,
                    "is true, but no API key, key set URL or signing key is configured, so every caller \
                     would be rejected",
                ));
            }
            (None, None) => SigningKeys::None,
        };
        Ok(Credentials {
            api_keys: self.api_keys,
            signing_keys,
            requirements: self.requirements,
            accepts_agents: self.accepts_agents,
        })
    }
}

fn parse_number(key: &str, value: &str, max: u32) -> Result<u32, ConfigurationError> {
    let is_number = !value.is_empty() && value.bytes().all(|byte| byte.is_ascii_digit());
    let number = is_number.then(|| value.parse().ok()).flatten();
    number
        .filter(|number| *number <= max)
        .ok_or_else(|| configuration_error(key, format_args!("{value:?} is not a number from 0 to {max}")))
}

/// Parses a non-empty, comma-separated list.
fn parse_list(key: &str, value: &str) -> Result<Vec<String>, ConfigurationError> {
    let entries: Vec<String> = value.split(',').map(|entry| entry.trim().to_owned()).collect();
    let fits = |entry: &String| (1..=LIST_ENTRY_BYTES_MAX).contains(&entry.len());
    if entries.len() > LIST_ENTRIES_MAX || !entries.iter().all(fits) {
        return Err(configuration_error(
            key,
            format_args!(
                "must be a comma-separated list of 1 to {LIST_ENTRIES_MAX} entries, each 1 to \
                 {LIST_ENTRY_BYTES_MAX} bytes long"
            ),
        ));
    }
    Ok(entries)
}

#[cfg(test)]
mod tests {
    use super::*;

    const KEY: (&str, &str) = ("CONCLAVE_AUTH_API_KEY_ops", "0123456789abcdef0123456789abcdef");
    const URL: (&str, &str) = (JWKS_URL, "https://issuer.example/jwks?secret=1");
    const ON: (&str, &str) = (ENABLED, "true");
    const INLINE: (&str, &str) = (
        KEYS,
        r#"[{"kid":"a","alg":"EdDSA","public_key":"-----BEGIN PUBLIC KEY-----MCowBQYDK2VwAyEA0jyI/PoJlfir8J87CZaD9Ia+sIuKTaESt/DzBFc7IWk=-----END PUBLIC KEY-----"}]"#,
    );

    fn read(variables: &[(&str, &str)]) -> Result<CredentialConfiguration, ConfigurationError> {
        Credentials::from_variables(variables.iter().copied())
    }

    fn failing_key(variables: &[(&str, &str)]) -> String {
        read(variables).expect_err("unusable").key
    }

    // AUTH-003, CONF-066
    #[test]
    fn authentication_is_disabled_unless_explicitly_enabled() {
        assert_eq!(read(&[("CONCLAVE_SHARDS", "1"), ("PATH", "/bin")]), Ok(None));
        let off = [
            (ENABLED, "false"),
            (JWKS_URL, "junk"),
            ("CONCLAVE_AUTH_WHAT", "?"),
        ];
        assert_eq!(read(&off), Ok(None));
    }

    // CONF-005
    #[test]
    fn auth_variables_are_rejected_if_the_enabled_flag_is_missing_or_invalid() {
        assert_eq!(failing_key(&[KEY]), ENABLED);
        assert_eq!(failing_key(&[(ENABLED, "yes"), KEY]), ENABLED);
        assert_eq!(failing_key(&[(ENABLED, ""), KEY]), ENABLED);
    }

    // AUTH-029
    #[test]
    fn enabling_auth_requires_a_credential_source_and_at_most_one_signing_key_source() {
        assert_eq!(failing_key(&[ON]), ENABLED);
        assert_eq!(failing_key(&[ON, URL, INLINE]), KEYS);
        let only_keys = read(&[ON, KEY]).expect("usable").expect("on");
        assert_eq!(only_keys.signing_keys, SigningKeys::None);
        let fetched = read(&[ON, URL]).expect("usable").expect("on");
        assert!(matches!(fetched.signing_keys, SigningKeys::Fetched { .. }));
        let inline = read(&[ON, INLINE, KEY]).expect("usable").expect("on");
        assert!(matches!(inline.signing_keys, SigningKeys::Inline(_)));
    }

    #[test]
    fn each_auth_variable_is_applied_to_the_configuration() {
        let credentials = read(&[
            ON,
            KEY,
            URL,
            ("CONCLAVE_AUTH_AUDIENCES", "a, b"),
            ("CONCLAVE_AUTH_ISSUERS", "https://issuer.example"),
            ("CONCLAVE_AUTH_REQUIRED_SCOPES", "chat"),
            ("CONCLAVE_AUTH_LEEWAY_SECONDS", "0"),
            ("CONCLAVE_AUTH_JWKS_REFRESH_SECONDS", "60"),
            ("CONCLAVE_AUTH_JWKS_MAX_STALE_SECONDS", "76"),
        ])
        .expect("usable")
        .expect("on");
        let requirements = ClaimRequirements {
            audiences: vec!["a".to_owned(), "b".to_owned()],
            issuers: vec!["https://issuer.example".to_owned()],
            required_scopes: vec!["chat".to_owned()],
            leeway_seconds: 0,
            identity_claim: None,
        };
        assert_eq!(credentials.requirements, requirements);
        assert_eq!(credentials.api_keys.find_name(KEY.1), Some("ops"));
        let SigningKeys::Fetched { url, timing } = &credentials.signing_keys else {
            panic!("a key set is fetched");
        };
        assert_eq!((url.expose_secret(), &*url.host()), (URL.1, "issuer.example"));
        assert_eq!(*timing, RefreshTiming::new(60, 76).expect("times"));
        let shown = format!("{credentials:?}");
        assert!(!shown.contains("secret") && !shown.contains(KEY.1), "{shown}");
    }

    // AUTH-032, AUTH-034, CONF-065
    #[test]
    fn an_invalid_value_is_rejected_with_the_name_of_its_variable() {
        let long = "x".repeat(LIST_ENTRY_BYTES_MAX + 1);
        let many = vec!["x"; LIST_ENTRIES_MAX + 1].join(",");
        for (key, value) in [
            ("CONCLAVE_AUTH_API_KEY_", KEY.1),
            ("CONCLAVE_AUTH_API_KEY_a b", KEY.1),
            ("CONCLAVE_AUTH_API_KEY_short", "short"),
            ("CONCLAVE_AUTH_API_KEY_again", KEY.1),
            ("CONCLAVE_AUTH_AUDIENCES", ""),
            ("CONCLAVE_AUTH_ISSUERS", "a,,b"),
            ("CONCLAVE_AUTH_REQUIRED_SCOPES", &long),
            ("CONCLAVE_AUTH_REQUIRED_SCOPES", &many),
            ("CONCLAVE_AUTH_REQUIRED_SCOPES", "read write"),
            ("CONCLAVE_AUTH_LEEWAY_SECONDS", "301"),
            ("CONCLAVE_AUTH_LEEWAY_SECONDS", "-1"),
            ("CONCLAVE_AUTH_LEEWAY_SECONDS", "+1"),
            ("CONCLAVE_AUTH_JWKS_REFRESH_SECONDS", "0"),
            ("CONCLAVE_AUTH_JWKS_MAX_STALE_SECONDS", "339"),
            ("CONCLAVE_AUTH_KEYS", "[]"),
            ("CONCLAVE_AUTH_ENABLE", "true"),
        ] {
            assert_eq!(failing_key(&[ON, KEY, (key, value)]), key, "{value}");
        }
    }

    // AUTH-015
    #[test]
    fn a_jwks_url_must_be_well_formed_and_use_https_or_a_loopback_host() {
        for url in [
            "https://issuer.example/.well-known/jwks.json",
            "https://issuer.example:8443/x?y=z",
            "https://xn--bcher-kva.example/jwks",
            "https://[2001:db8::1]/jwks",
            "http://localhost:8080/jwks",
            "http://LOCALHOST",
            "http://127.0.0.1/jwks",
            "http://127.8.9.10:1/jwks",
            "http://[::1]:80/jwks",
        ] {
            assert!(JwksUrl::parse(url).is_ok(), "{url}");
        }
        for url in [
            "",
            "issuer.example/jwks",
            "https://",
            "https:///jwks",
            "https://:443/jwks",
            "http://issuer.example/jwks",
            "http://localhost.issuer.example/jwks",
            "http://127.0.0.1.issuer.example/jwks",
            "http://a.localhost/jwks",
            "http://127.1/jwks",
            "http://10.0.0.1/jwks",
            "http://[::2]/jwks",
            "http://localhost@issuer.example/jwks",
            "https://user:pass@issuer.example/jwks",
            "https://issuer.example/jwks#x",
            "http://localhost\\@issuer.example/",
            "ftp://localhost/jwks",
            "https://issuer.example/ jwks",
            "https://issuer.example:port/jwks",
            "https://issuer.example:65536/jwks",
            "https://issuer.example:+1/jwks",
            "https://issuer.example:1:2/jwks",
            "https://issuer%2eexample/jwks",
            "https://<issuer>/jwks",
            "https://[::1/jwks",
            "https://[issuer.example]/jwks",
            "https://[::1]x/jwks",
        ] {
            assert!(JwksUrl::parse(url).is_err(), "{url}");
        }
        assert!(JwksUrl::parse(&format!("https://h/{}", "x".repeat(2048))).is_err());
    }
}
