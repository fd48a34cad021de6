//! Decides which web pages may call a deployment, and whether remote machines may call it without a
//! credential. Start at [`Settings::check_access`].

use conclave_grpc_web::Status;
use conclave_url::Origin;

use crate::configuration::{
    Settings, Warning,
    access_request::{AccessRequest, PageOrigin, RequestInitiator},
};

/// The operator's settings for who can reach the deployment.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AccessPolicy {
    /// Whether remote machines are served even when authentication is off.
    pub(super) allows_anonymous: bool,
    /// The allowed web origins. If unset, any page may call the deployment, except that a browser on the
    /// deployment's own machine may call it only from a page served by that machine.
    pub(super) origins: Option<Vec<OriginPattern>>,
}

/// An entry of `CONCLAVE_ALLOWED_ORIGINS`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum OriginPattern {
    /// Every page, written as `*`.
    Any,
    /// Every page on a loopback host, written as `localhost`.
    Localhost,
    /// Exactly this origin.
    Exact(Origin),
    /// The subdomains of this origin's host, written as `https://*.example.org`.
    Subdomains(Origin),
}

/// Whether the machine that sent a request may use the deployment. This is decided per request because a
/// Worker has no other way to learn its own address.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RemoteAccessDecision {
    /// Allowed, because the request is local, or credentials or the app's login protect the deployment.
    Protected,
    /// Allowed although the request is remote and credentials are off, because the operator allows anonymous
    /// callers.
    Anonymous,
    /// Denied, because the request is remote and nothing would authenticate it.
    Denied,
}

impl RemoteAccessDecision {
    /// Returns the warning to log if the deployment is publicly reachable with credentials off.
    #[must_use]
    pub fn warning(self) -> Option<Warning> {
        match self {
            Self::Protected => None,
            Self::Anonymous => Some(Warning::PublicWithoutCredentials),
            Self::Denied => Some(Warning::AnonymousNotAllowed),
        }
    }
}

impl Settings {
    /// Checks that a call or WebSocket comes from an allowed machine and origin. Call this before charging
    /// any limit, or the caller's IP address would be charged for requests made by a third-party page.
    ///
    /// # Errors
    /// UNAVAILABLE if the machine is [denied](RemoteAccessDecision::Denied). PERMISSION_DENIED for a page
    /// whose origin is not allowed, and for a request that a browser sent without CORS, such as for an
    /// `<img>`.
    pub fn check_access(&self, request: &AccessRequest) -> Result<(), Status> {
        if self.decide_remote_access(request) == RemoteAccessDecision::Denied {
            return Err(Status::unavailable(Warning::AnonymousNotAllowed.to_string()));
        }
        match request.initiator() {
            RequestInitiator::Program => Ok(()),
            RequestInitiator::Page(origin) if self.access_policy.allows_page(origin, request) => Ok(()),
            RequestInitiator::Page(_) => Err(Status::permission_denied(
                "the origin of this page is not in CONCLAVE_ALLOWED_ORIGINS",
            )),
            RequestInitiator::Embedded => Err(Status::permission_denied(
                "a page must call this address with `fetch` and CORS",
            )),
        }
    }

    /// Decides whether the machine that sent `request` may use the deployment. This is only the first step of
    /// [`check_access`](Self::check_access), so do not admit a request on its result alone.
    #[must_use]
    pub fn decide_remote_access(&self, request: &AccessRequest) -> RemoteAccessDecision {
        if self.credentials.is_some() || request.is_local() {
            RemoteAccessDecision::Protected
        } else if self.access_policy.allows_anonymous {
            RemoteAccessDecision::Anonymous
        } else if request.has_app_login() {
            RemoteAccessDecision::Protected
        } else {
            RemoteAccessDecision::Denied
        }
    }

    /// Checks whether to serve a caller that the app's `authenticate` hook does not recognise, when
    /// credentials are disabled. Local callers are not exempt, so that an app behaves the same in development
    /// as in production.
    ///
    /// # Errors
    /// UNAUTHENTICATED unless the operator allows anonymous callers.
    pub fn check_anonymous_caller(&self) -> Result<(), Status> {
        if self.access_policy.allows_anonymous {
            return Ok(());
        }
        Err(Status::unauthenticated("the caller is not logged in to the app"))
    }
}

impl AccessPolicy {
    /// Returns whether the web page at `origin` may send `request`.
    fn allows_page(&self, origin: &PageOrigin, request: &AccessRequest) -> bool {
        if request.is_own_origin(origin) {
            return true;
        }
        // If the app has its own login, neither `*` nor the default applies, because any page could then act
        // with its visitor's cookie.
        match &self.origins {
            Some(patterns) => patterns
                .iter()
                .filter(|pattern| !(request.has_app_login() && **pattern == OriginPattern::Any))
                .any(|pattern| pattern.matches(origin)),
            None if request.has_app_login() => false,
            None => !request.may_be_from_local_browser() || origin.is_loopback(),
        }
    }
}

impl OriginPattern {
    /// Parses a comma-separated list of origins. The entry `self` is skipped, because the deployment's own
    /// origin is allowed without being listed.
    pub(super) fn parse_list(text: &str) -> Result<Vec<Self>, String> {
        let parse = |entry: &str| {
            Self::parse(&entry.to_ascii_lowercase()).ok_or_else(|| {
                format!("{entry:?} is not *, self, localhost, or an origin without a path such as https://app.example")
            })
        };
        text.split(',')
            .map(str::trim)
            .filter(|entry| *entry != "self")
            .map(parse)
            .collect()
    }

    fn parse(entry: &str) -> Option<Self> {
        match entry {
            "*" => Some(Self::Any),
            "localhost" => Some(Self::Localhost),
            _ => match entry.split_once("://*.") {
                Some((scheme, parent)) => format!("{scheme}://{parent}").parse().ok().map(Self::Subdomains),
                None => entry.parse().ok().map(Self::Exact),
            },
        }
    }

    fn matches(&self, origin: &PageOrigin) -> bool {
        match (self, origin) {
            (Self::Any, _) => true,
            (_, PageOrigin::Url(_) | PageOrigin::Opaque) => false,
            (Self::Localhost, PageOrigin::Valid(page)) => page.is_loopback(),
            (Self::Exact(allowed), PageOrigin::Valid(page)) => page == allowed,
            (Self::Subdomains(parent), PageOrigin::Valid(page)) => {
                page.scheme() == parent.scheme()
                    && page.authority().ends_with(&format!(".{}", parent.authority()))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use conclave_grpc_web::Code;

    use super::*;
    use crate::configuration::VariableValue;

    const ANONYMOUS: (&str, &str) = ("CONCLAVE_ALLOW_ANONYMOUS", "true");
    const PUBLIC: &str = "https://talk.example/a";
    const LOCAL: &str = "http://127.0.0.1:8787/a";

    fn settings(variables: &[(&str, &str)]) -> Settings {
        let variables = variables.iter().chain(&[("CONCLAVE_IDENTIFIER", "talk")]);
        let variables = variables.map(|(name, value)| (name, VariableValue::Text((*value).to_owned())));
        Settings::from_variables(variables, 0).unwrap()
    }

    fn origin_header(origin: Option<&str>) -> impl Fn(&str) -> Option<String> {
        move |name| origin.filter(|_| name == "origin").map(str::to_owned)
    }

    fn code(variables: &[(&str, &str)], url: &str, origin: Option<&str>, address: &str) -> Code {
        let request = AccessRequest::new(url, address.parse().ok(), origin_header(origin), false);
        let checked = settings(variables).check_access(&request);
        checked.err().map_or(Code::Ok, |status| status.code)
    }

    #[test]
    fn with_app_login_only_same_origin_and_explicitly_listed_origins_are_allowed() {
        for (list, url, origin, is_served) in [
            (None, PUBLIC, None, true),
            (None, PUBLIC, Some("https://talk.example"), true),
            (None, PUBLIC, Some("https://evil.example"), false),
            (None, PUBLIC, Some("null"), false),
            (None, LOCAL, Some("http://127.0.0.1:8787"), true),
            (None, LOCAL, Some("http://127.0.0.1:5173"), false),
            (Some("*"), PUBLIC, Some("https://evil.example"), false),
            (
                Some("*, https://app.example"),
                PUBLIC,
                Some("https://app.example"),
                true,
            ),
        ] {
            let variables = list.map(|list| ("CONCLAVE_ALLOWED_ORIGINS", list));
            let request = AccessRequest::new(url, None, origin_header(origin), true);
            let rejection = settings(variables.as_slice()).check_access(&request).err();
            let expected = (!is_served).then_some(Code::PermissionDenied);
            assert_eq!(rejection.map(|status| status.code), expected, "{origin:?}");
        }
    }

    #[test]
    fn an_anonymous_caller_is_rejected_unless_anonymous_access_is_enabled() {
        assert_eq!(settings(&[ANONYMOUS]).check_anonymous_caller(), Ok(()));
        assert_eq!(
            settings(&[]).check_anonymous_caller().unwrap_err().code,
            Code::Unauthenticated
        );
    }

    #[test]
    fn non_local_requests_require_authentication_or_anonymous_access_to_be_enabled() {
        assert_eq!(code(&[], LOCAL, None, "::ffff:127.0.0.2"), Code::Ok);
        let credentials = [
            ("CONCLAVE_AUTH_ENABLED", "true"),
            ("CONCLAVE_AUTH_AGENTS", "true"),
        ];
        for (url, address) in [(PUBLIC, "127.0.0.1"), (LOCAL, "192.0.2.1")] {
            assert_eq!(code(&[], url, None, address), Code::Unavailable);
            assert_eq!(code(&[ANONYMOUS], url, None, address), Code::Ok);
            assert_eq!(code(&credentials, url, None, address), Code::Ok);
        }
    }

    // API-285
    #[test]
    fn by_default_public_deployments_allow_any_origin_and_local_ones_only_local_origins() {
        for origin in [
            "https://app.example",
            "http://localhost.example",
            "http://a.localhost",
            "null",
        ] {
            assert_eq!(code(&[ANONYMOUS], PUBLIC, Some(origin), ""), Code::Ok);
            assert_eq!(
                code(&[ANONYMOUS], LOCAL, Some(origin), ""),
                Code::PermissionDenied
            );
        }
        assert_eq!(code(&[], LOCAL, Some("http://localhost:5173"), ""), Code::Ok);
    }

    #[test]
    fn a_localhost_deployment_rejects_remote_origins_even_over_https() {
        for url in ["https://localhost/a", "https://a.localhost/a"] {
            let rejection = code(&[ANONYMOUS], url, Some("https://evil.example"), "127.0.0.1");
            assert_eq!(rejection, Code::PermissionDenied, "{url}");
        }
    }

    #[test]
    fn an_origin_allowlist_accepts_only_its_entries_and_same_origin_requests() {
        let variables = [
            ANONYMOUS,
            (
                "CONCLAVE_ALLOWED_ORIGINS",
                "https://App.example:443, https://*.team.example, capacitor://localhost",
            ),
        ];
        for origin in [
            "https://app.example",
            "https://a.b.team.example",
            "capacitor://localhost",
            "https://talk.example",
        ] {
            assert_eq!(code(&variables, PUBLIC, Some(origin), ""), Code::Ok, "{origin}");
        }
        for origin in [
            "http://talk.example",
            "http://app.example",
            "https://app.example:8443",
            "https://app.example.evil",
            "https://steam.example",
            "https://a.team.example:8443",
            "http://a.team.example",
            "http://localhost",
            "null",
            "",
        ] {
            assert_eq!(
                code(&variables, PUBLIC, Some(origin), ""),
                Code::PermissionDenied,
                "{origin}"
            );
        }
    }

    #[test]
    fn check_access_rejects_dns_rebinding_attacks() {
        const REBOUND: &str = "http://rebound.example:8787/a";
        let listed = [ANONYMOUS, ("CONCLAVE_ALLOWED_ORIGINS", "self")];
        for (variables, origin, address) in [
            (&listed[..], "http://rebound.example:8787", "192.168.0.7"),
            (&[ANONYMOUS], "http://rebound.example:8787", "127.0.0.1"),
            (&[ANONYMOUS], "https://other.example", "127.0.0.1"),
        ] {
            assert_eq!(
                code(variables, REBOUND, Some(origin), address),
                Code::PermissionDenied,
                "{origin}"
            );
        }
        for (url, origin) in [
            ("http://192.168.0.2:8787/a", "http://192.168.0.2:8787"),
            ("http://talk.example/a", "https://talk.example"),
        ] {
            assert_eq!(
                code(&listed, url, Some(origin), "192.168.0.7"),
                Code::Ok,
                "{origin}"
            );
        }
    }

    #[test]
    fn requests_with_no_origin_are_rejected_for_images_iframes_and_no_cors_mode() {
        for (destination, mode, is_served) in [
            (Some("image"), Some("no-cors"), false),
            (Some("image"), Some("cors"), false),
            (Some("iframe"), Some("navigate"), false),
            (Some("empty"), Some("no-cors"), false),
            (Some("empty"), Some("cors"), true),
            (Some("websocket"), Some("websocket"), true),
            (None, Some("cors"), true),
            (None, None, true),
        ] {
            let header = |name: &str| {
                match name {
                    "sec-fetch-dest" => destination,
                    "sec-fetch-mode" => mode,
                    _ => None,
                }
                .map(str::to_owned)
            };
            let request = AccessRequest::new(PUBLIC, None, header, false);
            let checked = settings(&[ANONYMOUS]).check_access(&request);
            assert_eq!(checked.is_ok(), is_served, "{destination:?} {mode:?}");
        }
    }

    #[test]
    fn parse_list_rejects_invalid_origin_patterns() {
        for text in [
            "",
            "app.example",
            "https://app.example/",
            "https://*",
            "https://a*.example",
            "null",
        ] {
            assert!(OriginPattern::parse_list(text).is_err(), "{text}");
        }
    }
}
