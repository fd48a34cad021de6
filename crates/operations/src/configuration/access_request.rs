//! Parses the parts of an HTTP request that decide whether it may access the deployment.

use std::net::IpAddr;

use conclave_url::Origin;

/// The source and destination of an incoming request, parsed once for all access checks.
#[derive(Clone, Debug)]
pub struct AccessRequest {
    /// The origin of the request's URL, or `None` if the URL is invalid.
    target: Option<Origin>,
    peer: PeerLocation,
    initiator: RequestInitiator,
    has_app_login: bool,
}

/// The other end of a request's connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum PeerLocation {
    /// This machine, or an address that the platform does not report.
    Local,
    /// Like `Local`, but the request has forwarding headers, so it may have come from anywhere.
    LocalProxy,
    /// Another machine.
    Remote,
}

/// What made the client send a request.
#[derive(Clone, Debug)]
pub(super) enum RequestInitiator {
    /// No web page identified itself. Only browsers send the `origin` header.
    Program,
    /// A web page that uses CORS or a WebSocket.
    Page(PageOrigin),
    /// An element such as `<img>`, a navigation, or a `no-cors` fetch. Any page can trigger such a request,
    /// possibly without an `origin` header, and a real client never sends one.
    Embedded,
}

/// The value of an `origin` header.
#[derive(Clone, Debug)]
pub(super) enum PageOrigin {
    /// A scheme, host and port.
    Valid(Origin),
    /// An origin followed by a path, query or fragment. Browsers never send this.
    Url(Origin),
    /// `null`, which sandboxed pages and local files send, or any other text.
    Opaque,
}

impl PageOrigin {
    fn parse(text: &str) -> Self {
        match Origin::split_from_url(text) {
            Ok((origin, "")) => Self::Valid(origin),
            Ok((origin, _)) => Self::Url(origin),
            Err(_) => Self::Opaque,
        }
    }

    /// Returns whether the page's host is this machine.
    pub(super) fn is_loopback(&self) -> bool {
        matches!(self, Self::Valid(origin) | Self::Url(origin) if origin.is_loopback())
    }
}

impl AccessRequest {
    /// Parses a request.
    ///
    /// - `url` is the request's absolute URL, as normalised by the runtime.
    /// - `address` is the client's IP address, if the platform reports it.
    /// - `header` looks up a header by its lowercase name.
    /// - `has_app_login` is whether the app authenticates requests with its own `authenticate` hook.
    pub fn new(
        url: &str,
        address: Option<IpAddr>,
        header: impl Fn(&str) -> Option<String>,
        has_app_login: bool,
    ) -> Self {
        let peer = match address {
            Some(address) if !address.to_canonical().is_loopback() => PeerLocation::Remote,
            _ if is_forwarded(&header) => PeerLocation::LocalProxy,
            _ => PeerLocation::Local,
        };
        let initiator = match header("origin") {
            _ if is_embedded_resource_request(&header) => RequestInitiator::Embedded,
            Some(origin) => RequestInitiator::Page(PageOrigin::parse(&origin)),
            None => RequestInitiator::Program,
        };
        Self {
            target: Origin::from_url(url).ok(),
            peer,
            initiator,
            has_app_login,
        }
    }

    pub(super) fn initiator(&self) -> &RequestInitiator {
        &self.initiator
    }

    /// Returns whether the app's own `authenticate` hook authenticates the request. The hook may read
    /// cookies, which a browser attaches no matter which page makes the request.
    pub(super) fn has_app_login(&self) -> bool {
        self.has_app_login
    }

    /// Returns whether the request came directly from this machine. The host and the client address must both
    /// be local, with no sign of a proxy, because a remote caller can send `host: localhost`, a hostile page
    /// can point its own domain at this machine, and a local proxy forwards requests from anyone.
    pub(super) fn is_local(&self) -> bool {
        self.peer == PeerLocation::Local && self.target.as_ref().is_some_and(Origin::is_loopback)
    }

    /// Returns whether the request may have come from a browser on this machine. A web page chooses the
    /// request's host name and can add forwarding headers, so neither rules that out. A public host name is
    /// only trusted if a TLS certificate vouches for it.
    pub(super) fn may_be_from_local_browser(&self) -> bool {
        let is_certified = |target: &Origin| target.is_https() && target.public_domain().is_some();
        self.peer != PeerLocation::Remote && !self.target.as_ref().is_some_and(is_certified)
    }

    /// Returns whether `page` is the deployment's own origin. A hostile page can point its own domain at the
    /// deployment (DNS rebinding), so a domain name is only trusted over TLS. The schemes may differ: behind
    /// a TLS-terminating proxy, an `https` page calls an `http` URL.
    pub(super) fn is_own_origin(&self, page: &PageOrigin) -> bool {
        let (PageOrigin::Valid(page), Some(target)) = (page, &self.target) else {
            return false;
        };
        let needs_no_dns = page.is_loopback() || page.domain().is_none();
        page.authority() == target.authority() && (page.is_https() || needs_no_dns && !target.is_https())
    }
}

/// Returns whether a request's headers show that it passed through a proxy.
fn is_forwarded(header: impl Fn(&str) -> Option<String>) -> bool {
    // Development servers set `x-forwarded-host` to their own local host name, so this header indicates a
    // proxy only if it contains a public host.
    let is_public =
        |host: String| !Origin::from_url(&format!("http://{host}")).is_ok_and(|host| host.is_loopback());
    ["forwarded", "via", "x-forwarded-for", "x-real-ip"]
        .into_iter()
        .any(|name| header(name).is_some())
        || header("x-forwarded-host").is_some_and(is_public)
        || header("x-forwarded-proto").is_some_and(|scheme| scheme != "http")
}

/// Returns whether a request's fetch metadata headers mark it as [`RequestInitiator::Embedded`].
fn is_embedded_resource_request(header: impl Fn(&str) -> Option<String>) -> bool {
    header("sec-fetch-dest")
        .is_some_and(|destination| !["empty", "websocket"].contains(&destination.as_str()))
        || header("sec-fetch-mode").is_some_and(|mode| mode == "no-cors")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn is_forwarded_detects_proxy_headers_except_those_from_a_local_server() {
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
}
