//! Checks a token's claims: times, audience, issuer and scopes (AUTH-011 to AUTH-013, AUTH-031).

use crate::{
    Rejection,
    json::{Json, Object},
    token::VerifiedToken,
};

/// The default tolerance for clock skew, in seconds.
pub const DEFAULT_LEEWAY_SECONDS: u32 = 60;
/// The maximum configurable tolerance for clock skew, in seconds (AUTH-032).
pub const LEEWAY_SECONDS_MAX: u32 = 300;

/// The OpenID Connect claims that hold unchecked user input, unless the token marks them as verified.
const USER_ENTERED_CLAIMS: [&str; 2] = ["email", "phone_number"];
/// The largest safe integer, 2^53 - 1. Above it, distinct JSON integers can parse to the same `f64`.
const EXACT_NUMBER_MAX: f64 = 9_007_199_254_740_991.0;

/// The requirements that a token's claims must meet to pass authentication.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClaimRequirements {
    /// The token must have one of these audiences. An empty list accepts any.
    pub audiences: Vec<String>,
    /// The token must have one of these issuers. An empty list accepts any.
    pub issuers: Vec<String>,
    /// The token must have all of these scopes.
    pub required_scopes: Vec<String>,
    /// The clock skew tolerated when checking `exp` and `nbf`, in seconds. At most 300.
    pub leeway_seconds: u32,
    /// The name of the claim that identifies the caller, if any. Set it with
    /// [`crate::Credentials::set_identity_claim`].
    pub identity_claim: Option<String>,
}

impl Default for ClaimRequirements {
    fn default() -> Self {
        Self {
            audiences: Vec::new(),
            issuers: Vec::new(),
            required_scopes: Vec::new(),
            leeway_seconds: DEFAULT_LEEWAY_SECONDS,
            identity_claim: None,
        }
    }
}

/// The error for a claim whose value has the wrong JSON type.
struct WrongClaimType;

type ClaimResult<T> = Result<Option<T>, WrongClaimType>;

impl ClaimRequirements {
    /// Checks a token's claims at `now_seconds` since the Unix epoch.
    ///
    /// # Errors
    /// Returns the first failure, checking in this order: validity period, audience, issuer, claim types,
    /// scopes, and whether the identity claim is verified.
    pub fn check(&self, token: &VerifiedToken, now_seconds: u64) -> Result<(), Rejection> {
        let claims = token.claims();
        let times = [read_time_claim(claims, "exp"), read_time_claim(claims, "nbf")];
        let audience = read_list_claim(claims, "aud");
        let issuer = read_text_claim(claims, "iss");
        let scopes = read_scopes(claims);

        #[allow(clippy::cast_precision_loss, reason = "Unix times in seconds are below 2^53")]
        let now = now_seconds as f64;
        let leeway = f64::from(self.leeway_seconds);
        let [expiry, not_before] = &times;
        match expiry {
            Ok(Some(expiry)) if *expiry >= now - leeway => {}
            Ok(_) => return Err(Rejection::Expired),
            Err(WrongClaimType) => {}
        }
        if let Ok(Some(not_before)) = not_before
            && *not_before > now + leeway
        {
            return Err(Rejection::NotYetValid);
        }
        if let Ok(audience) = &audience
            && !is_one_of(audience.as_deref().unwrap_or_default(), &self.audiences)
        {
            return Err(Rejection::Audience);
        }
        if let Ok(issuer) = issuer
            && !is_one_of(issuer.as_slice(), &self.issuers)
        {
            return Err(Rejection::Issuer);
        }
        let is_typed = times.iter().all(Result::is_ok)
            && audience.is_ok()
            && issuer.is_ok()
            && read_text_claim(claims, "sub").is_ok();
        let scopes = scopes.ok().filter(|_| is_typed).ok_or(Rejection::Malformed)?;
        let is_granted = |scope: &String| scopes.contains(&scope.as_str());
        if !self.required_scopes.iter().all(is_granted) {
            return Err(Rejection::Scope);
        }
        match &self.identity_claim {
            Some(name) if claims.contains_key(name) && !is_claim_verified(claims, name) => {
                Err(Rejection::Unverified)
            }
            _ => Ok(()),
        }
    }

    /// Returns the names and values of the token's string claims. If the identity claim is a non-negative
    /// safe integer, it is included as a decimal string.
    pub(crate) fn text_claims(&self, token: &VerifiedToken) -> Vec<(String, String)> {
        let text = |name: &String, value: &Json| match value {
            Json::Number(id) if self.identity_claim.as_ref() == Some(name) => {
                (id.fract() == 0.0 && (0.0..=EXACT_NUMBER_MAX).contains(id)).then(|| id.to_string())
            }
            _ => value.as_text().map(str::to_owned),
        };
        let claims = token.claims().iter();
        claims
            .filter_map(|(name, value)| Some((name.clone(), text(name, value)?)))
            .collect()
    }
}

/// Returns whether the issuer vouches for the claim `name`, according to `<name>_verified`, which some
/// issuers write as a string. If that flag is absent, every claim except `email` and `phone_number` counts as
/// verified.
fn is_claim_verified(claims: &Object, name: &str) -> bool {
    match claims.get(&format!("{name}_verified")) {
        None => !USER_ENTERED_CLAIMS.contains(&name),
        Some(values) => *values == Json::Bool(true) || values.as_text() == Some("true"),
    }
}

/// Returns whether any of the token's values (`values`) is in `wanted`. An empty `wanted` accepts every
/// token.
fn is_one_of(values: &[&str], wanted: &[String]) -> bool {
    wanted.is_empty()
        || values
            .iter()
            .any(|values| wanted.iter().any(|wanted| wanted == values))
}

/// Reads a time claim, rounded to whole seconds.
fn read_time_claim(claims: &Object, name: &str) -> ClaimResult<f64> {
    match claims.get(name) {
        None => Ok(None),
        Some(Json::Number(seconds)) if *seconds >= 0.0 => Ok(Some(seconds.round())),
        Some(_) => Err(WrongClaimType),
    }
}

fn read_text_claim<'a>(claims: &'a Object, name: &str) -> ClaimResult<&'a str> {
    match claims.get(name) {
        None => Ok(None),
        Some(value) => value.as_text().map(Some).ok_or(WrongClaimType),
    }
}

/// Reads the `scope` claim, which is a space-separated string or a list with one scope per entry. Falls back
/// to `scp`, the name that Microsoft Entra and Okta use.
fn read_scopes(claims: &Object) -> Result<Vec<&str>, WrongClaimType> {
    let name = if claims.contains_key("scope") {
        "scope"
    } else {
        "scp"
    };
    let scopes = read_list_claim(claims, name)?.unwrap_or_default();
    Ok(match claims.get(name) {
        Some(Json::Text(joined)) => joined.split(' ').collect(),
        _ => scopes,
    })
}

/// Reads a claim that is a string or a list of strings.
fn read_list_claim<'a>(claims: &'a Object, name: &str) -> ClaimResult<Vec<&'a str>> {
    match claims.get(name) {
        None => Ok(None),
        Some(Json::Text(text)) => Ok(Some(vec![text])),
        Some(Json::List(list)) => {
            let texts: Option<Vec<_>> = list.iter().map(Json::as_text).collect();
            texts.map(Some).ok_or(WrongClaimType)
        }
        Some(_) => Err(WrongClaimType),
    }
}
