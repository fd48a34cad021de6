//! The reasons for rejecting a credential (AUTH-014).

/// The reason why authentication failed. The message reveals nothing else about the credential.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, thiserror::Error)]
pub enum Rejection {
    /// There is no `authorization` header.
    #[error("missing bearer token")]
    Missing,
    /// The `authorization` header has a scheme other than `Bearer`, or no token.
    #[error("authorization header is not a bearer token")]
    NotBearer,
    /// The token is too long or is not a JSON Web Token, or its signature is valid but a claim has the wrong
    /// type.
    #[error("token is not a supported JWT")]
    Malformed,
    /// The token is signed with an algorithm that is not accepted.
    #[error("token is not a supported JWT")]
    UnsupportedAlgorithm,
    /// The token is not an API key, and has no valid signature by a trusted key.
    #[error("token signature is not trusted")]
    Untrusted,
    /// The token's `exp` is missing or in the past.
    #[error("token has expired")]
    Expired,
    /// The token's `nbf` is in the future.
    #[error("token is not yet valid")]
    NotYetValid,
    /// The token has none of the allowed audiences.
    #[error("token audience is not allowed")]
    Audience,
    /// The token's issuer is not allowed.
    #[error("token issuer is not allowed")]
    Issuer,
    /// The token is valid but lacks a required scope.
    #[error("token is missing a required scope")]
    Scope,
    /// The issuer has not verified the value of the claim that identifies the caller.
    #[error("token does not say that the user's address is verified")]
    Unverified,
}

/// The number of labels that [`Rejection::reason`] can return.
pub const REASON_COUNT: usize = 10;

impl Rejection {
    /// All labels of [`Rejection::reason`], indexed by [`Rejection::reason_index`].
    pub const REASONS: [&'static str; REASON_COUNT] = [
        "missing",
        "malformed",
        "unsupported_alg",
        "untrusted",
        "expired",
        "not_yet_valid",
        "audience",
        "issuer",
        "scope",
        "unverified",
    ];

    /// Returns the label for logs and metrics.
    #[must_use]
    pub fn reason(self) -> &'static str {
        Self::REASONS[self.reason_index()]
    }

    /// Returns the index of [`Rejection::reason`] in [`Rejection::REASONS`].
    #[must_use]
    pub fn reason_index(self) -> usize {
        match self {
            Self::Missing => 0,
            Self::NotBearer | Self::Malformed => 1,
            Self::UnsupportedAlgorithm => 2,
            Self::Untrusted => 3,
            Self::Expired => 4,
            Self::NotYetValid => 5,
            Self::Audience => 6,
            Self::Issuer => 7,
            Self::Scope => 8,
            Self::Unverified => 9,
        }
    }

    /// Returns whether the status is PERMISSION_DENIED, meaning that the caller is authenticated but not
    /// authorised. All other rejections are UNAUTHENTICATED, after which a client retries once with a fresh
    /// credential.
    #[must_use]
    pub fn is_permission_denied(self) -> bool {
        matches!(self, Self::Scope | Self::Unverified)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_rejection_has_the_expected_reason_and_message() {
        for (rejection, reason, message) in [
            (Rejection::Missing, "missing", "missing bearer token"),
            (
                Rejection::NotBearer,
                "malformed",
                "authorization header is not a bearer token",
            ),
            (Rejection::Malformed, "malformed", "token is not a supported JWT"),
            (
                Rejection::UnsupportedAlgorithm,
                "unsupported_alg",
                "token is not a supported JWT",
            ),
            (
                Rejection::Untrusted,
                "untrusted",
                "token signature is not trusted",
            ),
            (Rejection::Expired, "expired", "token has expired"),
            (Rejection::NotYetValid, "not_yet_valid", "token is not yet valid"),
            (Rejection::Audience, "audience", "token audience is not allowed"),
            (Rejection::Issuer, "issuer", "token issuer is not allowed"),
            (Rejection::Scope, "scope", "token is missing a required scope"),
        ] {
            assert_eq!(rejection.reason(), reason);
            assert_eq!(rejection.to_string(), message);
            assert_eq!(rejection.is_permission_denied(), rejection == Rejection::Scope);
        }
    }
}
