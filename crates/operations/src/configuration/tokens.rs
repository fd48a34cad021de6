//! The operator token and the metrics token, and the privileges that each grants.

use conclave_credentials::{
    api_key::{ApiKeyError, ApiKeys},
    bearer,
};

/// The name of the operator's token in logs. No other API key may use this name.
pub const OPERATOR: &str = "operator";

/// A kind of access that requires the operator token or the metrics token.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Privilege {
    /// Reading `/metrics`. Granted by both the metrics token and the operator token.
    Metrics,
    /// Running the operator's commands and bypassing limits. Granted only by the operator token.
    Operator,
}

impl Privilege {
    const fn token_name(self) -> &'static str {
        match self {
            Self::Metrics => "metrics",
            Self::Operator => OPERATOR,
        }
    }

    fn is_granted_by(self, token_name: &str) -> bool {
        token_name == OPERATOR || token_name == self.token_name()
    }
}

/// The configured operator and metrics tokens. The default is empty and grants nothing.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct OperatorTokens(ApiKeys);

impl OperatorTokens {
    pub(super) fn set(&mut self, privilege: Privilege, value: &str) -> Result<(), ApiKeyError> {
        self.0.add(privilege.token_name(), value)
    }

    /// Returns whether any configured token grants `privilege`.
    #[must_use]
    pub fn has_token_for(&self, privilege: Privilege) -> bool {
        self.0.names().any(|name| privilege.is_granted_by(name))
    }

    /// Returns whether the `authorization` header carries a token that grants `privilege`.
    #[must_use]
    pub fn is_authorized(&self, privilege: Privilege, authorization: Option<&str>) -> bool {
        let name = bearer::token_from_header(authorization)
            .ok()
            .and_then(|token| self.0.find_name(token));
        name.is_some_and(|name| privilege.is_granted_by(name))
    }
}
