//! The operator's two tokens, and what each allows.

use conclave_credentials::{
    api_key::{ApiKeyError, ApiKeys},
    bearer,
};

/// The name of the operator's token in logs. No other API key may use this name.
pub const OPERATOR: &str = "operator";

/// What a request needs a token for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Privilege {
    /// Reading `/metrics`. Both tokens allow it.
    Metrics,
    /// The operator's commands, and calls without limits. Only the operator's token allows them.
    Operator,
}

impl Privilege {
    const fn token_name(self) -> &'static str {
        match self {
            Self::Metrics => "metrics",
            Self::Operator => OPERATOR,
        }
    }

    fn is_held_by(self, token_name: &str) -> bool {
        token_name == OPERATOR || token_name == self.token_name()
    }
}

/// The tokens that are set. The default has none, and allows nothing.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Tokens(ApiKeys);

impl Tokens {
    pub(super) fn set(&mut self, privilege: Privilege, value: &str) -> Result<(), ApiKeyError> {
        self.0.add(privilege.token_name(), value)
    }

    /// Whether any token with `privilege` is set.
    #[must_use]
    pub fn offer(&self, privilege: Privilege) -> bool {
        self.0.names().any(|name| privilege.is_held_by(name))
    }

    /// Whether the header `authorization` has a token with `privilege`.
    #[must_use]
    pub fn grant(&self, privilege: Privilege, authorization: Option<&str>) -> bool {
        let name = bearer::from_header(authorization)
            .ok()
            .and_then(|token| self.0.name_of(token));
        name.is_some_and(|name| privilege.is_held_by(name))
    }
}
