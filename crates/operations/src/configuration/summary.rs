//! Summarises the settings that control access to a deployment, for the operator's `status` command.

use conclave_credentials::{Credentials, configuration::SigningKeys};
use conclave_registry::{NamePolicy, RegistryConfiguration};
use serde_json::{Value, json};

use crate::configuration::Settings;

impl Settings {
    /// Returns a human-readable summary of the settings as a list of `[label, text]` pairs. Secrets are
    /// omitted and URLs are reduced to their host. `has_app_login` is whether calls are authenticated by the
    /// app's own `authenticate` hook.
    #[must_use]
    pub fn summary(&self, has_app_login: bool) -> Value {
        let (credentials, registration) = self.describe_access(has_app_login);
        let seed = match self.registry.signing_seed {
            Some(_) => "set by a secret",
            None => "generated and stored by the Registry",
        };
        let request_log = if self.operations.request_logger {
            "on"
        } else {
            "off"
        };
        let mut rows = vec![
            ("Credentials", credentials),
            ("Registration", registration),
            ("Registry seed", seed.to_owned()),
            (
                "Wallet chains",
                list_or_none(&self.backend.chains.names().join(", ")).to_owned(),
            ),
            ("Request log", request_log.to_owned()),
        ];
        rows.extend(self.warnings().map(|warning| ("Unsafe", warning.to_string())));
        json!(rows)
    }

    /// Returns two descriptions: which credentials callers need, and which names they may register.
    fn describe_access(&self, has_app_login: bool) -> (String, String) {
        const BY_LOGIN: &str = "a user's own devices, or the name that `authenticate` returns";
        let credentials = match &self.credentials {
            Some(credentials) => describe_credentials(credentials),
            None => "none required".to_owned(),
        };
        let names = describe_registration(&self.registry);
        if !has_app_login {
            return (credentials, names);
        }
        if self.credentials.is_none() && !self.access_policy.allows_anonymous {
            return ("the app's login".to_owned(), BY_LOGIN.to_owned());
        }
        (
            format!("the app's login; callers who are not logged in: {credentials}"),
            format!("{BY_LOGIN}; callers who are not logged in: {names}"),
        )
    }
}

fn describe_credentials(credentials: &Credentials) -> String {
    let api_keys = Vec::from_iter(credentials.api_keys.names()).join(", ");
    let tokens = match &credentials.signing_keys {
        SigningKeys::None => "none".to_owned(),
        SigningKeys::Inline(keys) => format!("signed by {} configured key(s)", keys.keys().len()),
        SigningKeys::Fetched { url, .. } => format!("signed by the key set at {}", url.host()),
    };
    format!("API keys: {}; tokens: {tokens}", list_or_none(&api_keys))
}

fn describe_registration(registry: &RegistryConfiguration) -> String {
    let names = match &registry.policy {
        NamePolicy::Open => "any available name".to_owned(),
        NamePolicy::Token => return "with a one-time token".to_owned(),
        NamePolicy::Claim(claim) => format!("the name in the claim {claim}"),
        NamePolicy::User(claim) => {
            return format!(
                "devices of the user in the claim {claim}; other names need an API key or a one-time token"
            );
        }
    };
    match registry.admission_token {
        Some(_) => names + ", with the admission token",
        None => names,
    }
}

fn list_or_none(names: &str) -> &str {
    if names.is_empty() { "none" } else { names }
}
