//! Decides which web pages may call a deployment, and whether remote machines may call it without a
//! credential.

use std::net::IpAddr;

use conclave_grpc_web::Status;
use conclave_url::Origin;

use crate::configuration::{Settings, Warning};

/// The operator's settings for who can reach the deployment.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Exposure {
    /// Whether remote machines are served even when authentication is off.
    pub(super) is_open: bool,
    /// The allowed web origins. If unset, any page may call the deployment, except that a browser on the
    /// deployment's own machine may call it only from a page served by that machine.
    pub(super) origins: Option<Vec<Allowed>>,
}

/// An entry of `CONCLAVE_ALLOWED_ORIGINS`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Allowed {
    Any,
    Localhost,
    Origin(Origin),
    /// The subdomains of this origin's host, written as `https://*.example.org`.
    Subdomains(Origin),
}

/// The source and destination of an incoming request, as needed for the access checks.
#[derive(Clone, Copy, Debug)]
pub struct Arrival<'a> {
    /// The request's absolute URL, as normalised by the runtime.
    pub url: &'a str,
    /// The `origin` header. Only browsers send it.
    pub origin: Option<&'a str>,
    /// The client's IP address, if the platform reports it.
    pub address: Option<IpAddr>,
    /// Whether the request passed through a proxy, as determined by [`is_forwarded`].
    pub is_forwarded: bool,
    /// Whether a browser sent the request to load an element such as `<img>`, to navigate, or in `no-cors`
    /// mode, as determined by [`is_embedded`].
    pub is_embedded: bool,
    /// Whether the request is authenticated by the app's own `authenticate` hook. The hook may read cookies,
    /// which a browser attaches no matter which page makes the request.
    pub has_app_login: bool,
}

/// Returns whether a request's headers show that it passed through a proxy. `header` looks up a header by its
/// lowercase name.
pub fn is_forwarded(header: impl Fn(&str) -> Option<String>) -> bool {
    // Development servers set `x-forwarded-host` to their own local host name, so this header indicates a
    // proxy only if it contains a public host.
    let is_public = |host: String| !leads_to_this_machine(&format!("http://{host}"));
    ["forwarded", "via", "x-forwarded-for", "x-real-ip"]
        .into_iter()
        .any(|name| header(name).is_some())
        || header("x-forwarded-host").is_some_and(is_public)
        || header("x-forwarded-proto").is_some_and(|scheme| scheme != "http")
}

/// Returns whether a browser sent the request for an element such as `<img>`, for a navigation, or without
/// CORS. Any page can trigger such a request, possibly without an `origin` header, and a real client never
/// sends one. `header` is as for [`is_forwarded`].
pub fn is_embedded(header: impl Fn(&str) -> Option<String>) -> bool {
    header("sec-fetch-dest")
        .is_some_and(|destination| !["empty", "websocket"].contains(&destination.as_str()))
        || header("sec-fetch-mode").is_some_and(|mode| mode == "no-cors")
}

impl Arrival<'_> {
    /// Returns whether the request came directly from this machine. The host and the client address must both
    /// be local, with no sign of a proxy, because a remote caller can send `host: localhost`, a hostile page
    /// can point its own domain at this machine, and a local proxy forwards requests from anyone.
    fn is_local(&self) -> bool {
        leads_to_this_machine(self.url) && self.has_local_address() && !self.is_forwarded
    }

    fn has_local_address(&self) -> bool {
        self.address
            .is_none_or(|address| address.to_canonical().is_loopback())
    }

    /// Returns whether the request may have come from a browser on this machine. A web page chooses the
    /// request's host name and can add forwarding headers, so neither rules that out. A public host name is
    /// only trusted if a TLS certificate vouches for it.
    fn may_be_from_local_browser(&self) -> bool {
        let has_certified_name =
            Origin::of(self.url).is_ok_and(|own| own.is_https() && own.public_domain().is_some());
        self.has_local_address() && !has_certified_name
    }

    /// Returns whether `origin` is the deployment's own origin. A hostile page can point its own domain at
    /// the deployment (DNS rebinding), so a domain name is only trusted over TLS. The schemes may differ:
    /// behind a TLS-terminating proxy, an `https` page calls an `http` URL.
    fn is_own(&self, origin: &str) -> bool {
        let (Ok(page), Ok(own)) = (origin.parse::<Origin>(), Origin::of(self.url)) else {
            return false;
        };
        let needs_no_dns = page.is_loopback() || page.domain().is_none();
        page.authority() == own.authority() && (page.is_https() || needs_no_dns && !own.is_https())
    }
}

impl Settings {
    /// Returns a warning if this request shows that the deployment is publicly reachable with authentication
    /// off. This is checked per request because a Worker has no other way to learn its own address.
    #[must_use]
    pub fn warning_at(&self, arrival: &Arrival<'_>) -> Option<Warning> {
        let warning = if self.exposure.is_open {
            Warning::PublicWithoutCredentials
        } else if arrival.has_app_login {
            return None;
        } else {
            Warning::NotOpen
        };
        (self.credentials.is_none() && !arrival.is_local()).then_some(warning)
    }

    /// Checks whether to serve a caller that the app's `authenticate` hook does not recognise, when
    /// credentials are disabled. Local callers are not exempt, so that an app behaves the same in development
    /// as in production.
    ///
    /// # Errors
    /// UNAUTHENTICATED unless the operator has declared the deployment open to unauthenticated callers.
    pub fn check_stranger(&self) -> Result<(), Status> {
        if self.exposure.is_open {
            return Ok(());
        }
        Err(Status::unauthenticated("the caller is not logged in to the app"))
    }

    /// Checks that a call or WebSocket comes from an allowed machine and origin. Call this before charging
    /// any limit, or the caller's IP address would be charged for requests made by a third-party page.
    ///
    /// # Errors
    /// UNAVAILABLE for a request from another machine if authentication is off and the operator has not
    /// declared the deployment open to everyone. PERMISSION_DENIED for a page whose origin is not allowed,
    /// and for an [embedded](is_embedded) request.
    pub fn check_arrival(&self, arrival: &Arrival<'_>) -> Result<(), Status> {
        if let Some(warning @ Warning::NotOpen) = self.warning_at(arrival) {
            return Err(Status::unavailable(warning.to_string()));
        }
        if arrival.is_embedded {
            return Err(Status::permission_denied(
                "a page must call this address with `fetch` and CORS",
            ));
        }
        let Some(origin) = arrival.origin.filter(|origin| !arrival.is_own(origin)) else {
            return Ok(());
        };
        let is_allowed = match &self.exposure.origins {
            // Ignore `*` if the app has its own login, because any page could then act with its visitor's
            // cookie.
            Some(allowed) => allowed
                .iter()
                .filter(|allowed| !(arrival.has_app_login && **allowed == Allowed::Any))
                .any(|allowed| allowed.matches(origin)),
            None if arrival.has_app_login => false,
            None => !arrival.may_be_from_local_browser() || leads_to_this_machine(origin),
        };
        if !is_allowed {
            return Err(Status::permission_denied(
                "the origin of this page is not in CONCLAVE_ALLOWED_ORIGINS",
            ));
        }
        Ok(())
    }
}

impl Allowed {
    /// Parses a comma-separated list of origins. The entry `self` is skipped, because the deployment's own
    /// origin, as recognised by `Arrival::is_own`, is allowed without being listed.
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
                None => entry.parse().ok().map(Self::Origin),
            },
        }
    }

    fn matches(&self, origin: &str) -> bool {
        match (self, origin.parse::<Origin>()) {
            (Self::Any, _) => true,
            // Sandboxed pages and local files send the origin `null`.
            (_, Err(_)) => false,
            (Self::Localhost, Ok(page)) => page.is_loopback(),
            (Self::Origin(allowed), Ok(page)) => page == *allowed,
            (Self::Subdomains(parent), Ok(page)) => {
                page.scheme() == parent.scheme()
                    && page.authority().ends_with(&format!(".{}", parent.authority()))
            }
        }
    }
}

/// Returns whether `url` is valid and leads to this machine.
fn leads_to_this_machine(url: &str) -> bool {
    Origin::of(url).is_ok_and(|origin| origin.is_loopback())
}

#[cfg(test)]
mod tests {
    use conclave_grpc_web::Code;

    use super::*;
    use crate::configuration::Value;

    const OPEN: (&str, &str) = ("CONCLAVE_ALLOW_ANONYMOUS", "true");
    const PUBLIC: &str = "https://talk.example/a";
    const LOCAL: &str = "http://127.0.0.1:8787/a";

    fn settings(variables: &[(&str, &str)]) -> Settings {
        let variables = variables.iter().chain(&[("CONCLAVE_IDENTIFIER", "talk")]);
        let variables = variables.map(|(name, value)| (name, Value::Text((*value).to_owned())));
        Settings::from_variables(variables, 0).unwrap()
    }

    fn code(variables: &[(&str, &str)], url: &str, origin: Option<&str>, address: &str) -> Code {
        let arrival = Arrival {
            url,
            origin,
            address: address.parse().ok(),
            is_forwarded: false,
            is_embedded: false,
            has_app_login: false,
        };
        let checked = settings(variables).check_arrival(&arrival);
        checked.err().map_or(Code::Ok, |status| status.code)
    }

    #[test]
    fn with_the_apps_login_only_the_own_origin_and_listed_ones_may_call() {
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
            let arrival = Arrival {
                url,
                origin,
                address: None,
                is_forwarded: false,
                is_embedded: false,
                has_app_login: true,
            };
            let refusal = settings(variables.as_slice()).check_arrival(&arrival).err();
            let expected = (!is_served).then_some(Code::PermissionDenied);
            assert_eq!(refusal.map(|status| status.code), expected, "{origin:?}");
        }
    }

    #[test]
    fn a_caller_whom_the_app_does_not_know_needs_an_open_deployment() {
        assert_eq!(settings(&[OPEN]).check_stranger(), Ok(()));
        assert_eq!(
            settings(&[]).check_stranger().unwrap_err().code,
            Code::Unauthenticated
        );
    }

    #[test]
    fn a_public_host_or_address_needs_credentials_or_an_open_deployment() {
        assert_eq!(code(&[], LOCAL, None, "::ffff:127.0.0.2"), Code::Ok);
        let credentials = [
            ("CONCLAVE_AUTH_ENABLED", "true"),
            ("CONCLAVE_AUTH_AGENTS", "true"),
        ];
        for (url, address) in [(PUBLIC, "127.0.0.1"), (LOCAL, "192.0.2.1")] {
            assert_eq!(code(&[], url, None, address), Code::Unavailable);
            assert_eq!(code(&[OPEN], url, None, address), Code::Ok);
            assert_eq!(code(&credentials, url, None, address), Code::Ok);
        }
    }

    // API-285
    #[test]
    fn by_default_any_page_may_call_a_public_deployment_and_only_local_pages_a_local_one() {
        for origin in [
            "https://app.example",
            "http://localhost.example",
            "http://a.localhost",
            "null",
        ] {
            assert_eq!(code(&[OPEN], PUBLIC, Some(origin), ""), Code::Ok);
            assert_eq!(code(&[OPEN], LOCAL, Some(origin), ""), Code::PermissionDenied);
        }
        assert_eq!(code(&[], LOCAL, Some("http://localhost:5173"), ""), Code::Ok);
    }

    #[test]
    fn a_certificate_for_a_local_name_does_not_open_the_deployment_to_other_pages() {
        for url in ["https://localhost/a", "https://a.localhost/a"] {
            let refusal = code(&[OPEN], url, Some("https://evil.example"), "127.0.0.1");
            assert_eq!(refusal, Code::PermissionDenied, "{url}");
        }
    }

    #[test]
    fn a_list_allows_its_entries_and_the_own_origin() {
        let variables = [
            OPEN,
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
    fn a_page_gains_nothing_by_pointing_its_own_name_at_the_deployment() {
        const REBOUND: &str = "http://rebound.example:8787/a";
        let listed = [OPEN, ("CONCLAVE_ALLOWED_ORIGINS", "self")];
        for (variables, origin, address) in [
            (&listed[..], "http://rebound.example:8787", "192.168.0.7"),
            (&[OPEN], "http://rebound.example:8787", "127.0.0.1"),
            (&[OPEN], "https://other.example", "127.0.0.1"),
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
    fn each_forwarding_header_shows_a_proxy_unless_it_only_names_a_local_server() {
        for (name, value, expected) in [
            ("forwarded", "for=192.0.2.1", true),
            ("via", "1.1 proxy", true),
            ("x-forwarded-for", "127.0.0.1", true),
            ("x-real-ip", "192.0.2.1", true),
            ("x-forwarded-host", "talk.example", true),
            ("x-forwarded-proto", "https", true),
            ("x-forwarded-host", "localhost:5173", false),
            ("x-forwarded-proto", "http", false),
        ] {
            let header = |asked: &str| (asked == name).then(|| value.to_owned());
            assert_eq!(is_forwarded(header), expected, "{name}: {value}");
        }
    }

    #[test]
    fn a_request_that_any_page_can_cause_without_naming_itself_is_refused() {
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
                if name == "sec-fetch-dest" {
                    destination
                } else {
                    mode
                }
                .map(str::to_owned)
            };
            let arrival = Arrival {
                url: PUBLIC,
                origin: None,
                address: None,
                is_forwarded: false,
                is_embedded: is_embedded(header),
                has_app_login: false,
            };
            let checked = settings(&[OPEN]).check_arrival(&arrival);
            assert_eq!(checked.is_ok(), is_served, "{destination:?} {mode:?}");
        }
    }

    #[test]
    fn an_entry_that_is_no_origin_is_refused() {
        for text in [
            "",
            "app.example",
            "https://app.example/",
            "https://*",
            "https://a*.example",
            "null",
        ] {
            assert!(Allowed::parse_list(text).is_err(), "{text}");
        }
    }
}
