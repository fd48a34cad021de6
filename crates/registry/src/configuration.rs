//! The operator's settings for the Registry: the signing seeds, and who may register which name.

use conclave_limits::{LoginStatus, Rate, Rates};
use sha2::{Digest, Sha256};
use std::fmt;

/// The minimum length of an admission token, in characters.
pub const ADMISSION_TOKEN_LENGTH_MIN: usize = 8;

/// The maximum length of an admission token, in characters.
pub const ADMISSION_TOKEN_LENGTH_MAX: usize = 512;

/// The agent names that are reserved by default, because users could mistake them for the operator.
pub const RESERVED_NAMES_DEFAULT: [&str; 17] = [
    "abuse",
    "admin",
    "administrator",
    "conclave",
    "everyone",
    "help",
    "hostmaster",
    "moderator",
    "noreply",
    "official",
    "operator",
    "postmaster",
    "root",
    "security",
    "staff",
    "support",
    "system",
];

/// The policy for who may register an agent name. A one-time token for the name is sufficient under every
/// policy.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum NamePolicy {
    /// Any caller may register any free name.
    #[default]
    Open,
    /// Every name needs a one-time token.
    Token,
    /// A caller may register the name found in this claim of its JSON Web Token.
    Claim(String),
    /// This claim of a caller's JSON Web Token holds the user id, and the Registry assigns the names of the
    /// user's devices. A caller with an API key may register any free name.
    User(String),
}

impl NamePolicy {
    /// Determines a caller's login from the string `claims` of its verified token. Pass an empty slice for a
    /// caller without a token.
    #[must_use]
    pub fn login_from_claims(&self, claims: &[(String, String)]) -> LoginStatus {
        let Self::User(claim) = self else {
            return LoginStatus::NotOffered;
        };
        let value = claims.iter().find(|(name, _)| name == claim);
        let user = value.and_then(|(_, value)| value.parse().ok());
        user.map_or(LoginStatus::Absent, LoginStatus::User)
    }
}

/// The error returned when a string is not a valid [`NamePolicy`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("must be open, token, claim:<claim name> or user:<claim name>")]
pub struct NamePolicyError;

impl std::str::FromStr for NamePolicy {
    type Err = NamePolicyError;

    fn from_str(text: &str) -> Result<Self, NamePolicyError> {
        let with_claim = text
            .split_once(':')
            .filter(|(_, claim)| !claim.is_empty() && claim.trim() == *claim);
        match (text, with_claim) {
            ("open", _) => Ok(Self::Open),
            ("token", _) => Ok(Self::Token),
            (_, Some(("claim", claim))) => Ok(Self::Claim(claim.to_owned())),
            (_, Some(("user", claim))) => Ok(Self::User(claim.to_owned())),
            _ => Err(NamePolicyError),
        }
    }
}

/// A Registry's configuration.
#[derive(Clone, PartialEq, Eq)]
pub struct RegistryConfiguration {
    /// The Ed25519 seed of the key that signs agent cards. If unset, the Registry generates a seed and stores
    /// it.
    pub signing_seed: Option<[u8; 32]>,
    /// The seed of the signing key that the next key rotation switches to.
    pub next_seed: Option<[u8; 32]>,
    /// The thumbprint URI of the Registry's first key. Setting it declares that the Registry already exists:
    /// only a database with that key is opened, and a new one is never created.
    pub pinned_key: Option<String>,
    /// A shared token that an agent must present to register, unless it has a one-time token.
    pub admission_token: Option<AdmissionToken>,
    /// The policy for who may register a name.
    pub policy: NamePolicy,
    /// Names that need a one-time token under every policy.
    pub reserved_names: Vec<String>,
    /// The per-caller rate limit on registering names or devices. Registrations with a one-time token are not
    /// counted.
    pub rate: Rates,
}

impl RegistryConfiguration {
    /// Returns the public keys of the configured seeds.
    pub fn keys(&self) -> impl Iterator<Item = conclave_crypto::PublicKey> {
        let seeds = [self.signing_seed, self.next_seed].into_iter().flatten();
        seeds.map(|seed| conclave_crypto::AgentKey::from_seed(seed).public_key())
    }

    /// Returns the pinned key if it differs from `first_key`. Both are thumbprint URIs.
    #[must_use]
    pub fn mismatched_pinned_key(&self, first_key: &str) -> Option<&str> {
        self.pinned_key.as_deref().filter(|pinned| *pinned != first_key)
    }
}

impl Default for RegistryConfiguration {
    fn default() -> Self {
        Self {
            signing_seed: None,
            next_seed: None,
            pinned_key: None,
            admission_token: None,
            policy: NamePolicy::Open,
            reserved_names: RESERVED_NAMES_DEFAULT.map(str::to_owned).to_vec(),
            rate: Rates::from_slice(&[Rate::new(100, 3_600), Rate::new(500, 86_400)]),
        }
    }
}

impl fmt::Debug for RegistryConfiguration {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter
            .debug_struct("RegistryConfiguration")
            .field("signing_seed", &self.signing_seed.map(|_| "…"))
            .field("pinned_key", &self.pinned_key)
            .field("admission_token", &self.admission_token)
            .field("policy", &self.policy)
            .field("reserved_names", &self.reserved_names)
            .field("rate", &self.rate)
            .finish_non_exhaustive()
    }
}

/// Why a configured admission token is invalid.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AdmissionTokenError {
    /// The token is too short to be secure, or too long.
    #[error(
        "an admission token must be {ADMISSION_TOKEN_LENGTH_MIN} to {ADMISSION_TOKEN_LENGTH_MAX} characters \
         long, not {length}"
    )]
    Length {
        /// The token's length, in characters.
        length: usize,
    },
    /// The token is not a valid `token68` (RFC 9110 section 11.2).
    #[error(
        "character {offset} of the admission token is invalid; use only letters, digits and - . _ ~ + / \
         with optional = padding at the end"
    )]
    Character {
        /// The byte offset of the invalid character.
        offset: usize,
    },
}

/// The token required to register. Only hashes are compared, so timing does not reveal the token.
#[derive(Clone, PartialEq, Eq)]
pub struct AdmissionToken {
    hash: [u8; 32],
}

impl AdmissionToken {
    /// Parses a `token68` of [`ADMISSION_TOKEN_LENGTH_MIN`] to [`ADMISSION_TOKEN_LENGTH_MAX`] characters.
    ///
    /// # Errors
    /// [`AdmissionTokenError`], which never contains the token.
    pub fn parse(token: &str) -> Result<Self, AdmissionTokenError> {
        let length = token.chars().count();
        if !(ADMISSION_TOKEN_LENGTH_MIN..=ADMISSION_TOKEN_LENGTH_MAX).contains(&length) {
            return Err(AdmissionTokenError::Length { length });
        }
        let unpadded = token.trim_end_matches('=');
        let foreign = |byte: u8| !(byte.is_ascii_alphanumeric() || b"-._~+/".contains(&byte));
        // Reject a token that is only padding.
        match unpadded
            .bytes()
            .position(foreign)
            .or(unpadded.is_empty().then_some(0))
        {
            Some(offset) => Err(AdmissionTokenError::Character { offset }),
            None => Ok(Self {
                hash: Sha256::digest(token).into(),
            }),
        }
    }

    pub(crate) fn matches(&self, presented: Option<&str>) -> bool {
        presented.is_some_and(|token| Sha256::digest(token).as_slice() == self.hash)
    }
}

impl fmt::Debug for AdmissionToken {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("AdmissionToken(…)")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_admission_token_must_be_8_to_512_characters_in_token68_syntax() {
        for token in ["abcdefgh", "A-._~+/9", "abcdefg=", "abcdef==", &"x".repeat(512)] {
            assert!(AdmissionToken::parse(token).is_ok(), "{token}");
        }
        for token in [
            "",
            "abcdefg",
            &"x".repeat(513),
            "abcd efgh",
            "abc=defgh",
            "========",
            "abcdefg\u{e9}",
            "abcdefg\n",
        ] {
            assert!(AdmissionToken::parse(token).is_err(), "{token}");
        }
    }

    #[test]
    fn an_admission_token_requires_an_exact_match() {
        let admission = AdmissionToken::parse("let-me-in").unwrap();
        assert!(admission.matches(Some("let-me-in")));
        for presented in [
            None,
            Some(""),
            Some("let-me-in "),
            Some("let-me-i"),
            Some("LET-ME-IN"),
        ] {
            assert!(!admission.matches(presented));
        }
    }

    #[test]
    fn the_user_policy_requires_a_valid_user_id_in_the_configured_claim() {
        let policy: NamePolicy = "user:https://app.example/id".parse().unwrap();
        let claims = |value: &str| {
            [("sub", "other"), ("https://app.example/id", value)]
                .map(|(name, value)| (name.into(), value.into()))
        };
        assert_eq!(
            policy.login_from_claims(&claims("auth0|5f7c")),
            LoginStatus::User("auth0|5f7c".parse().unwrap())
        );
        for claims in [&claims("")[..], &claims(&"x".repeat(257)), &claims("dana")[..1]] {
            assert_eq!(policy.login_from_claims(claims), LoginStatus::Absent);
        }
        assert_eq!(
            NamePolicy::Claim("sub".into()).login_from_claims(&claims("dana")),
            LoginStatus::NotOffered
        );
        for text in ["user", "user:", "user: sub", "users:sub"] {
            assert_eq!(text.parse::<NamePolicy>(), Err(NamePolicyError), "{text}");
        }
    }

    #[test]
    fn debug_output_omits_seeds_and_the_admission_token() {
        let configuration = RegistryConfiguration {
            signing_seed: Some([7; 32]),
            admission_token: AdmissionToken::parse("let-me-in").ok(),
            next_seed: Some([7; 32]),
            ..RegistryConfiguration::default()
        };
        let shown = format!("{configuration:?} {:?}", AdmissionToken::parse("let-me-in"));
        assert!(!shown.contains("let-me-in") && !shown.contains('7'), "{shown}");
    }
}
