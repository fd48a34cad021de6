//! Derives an RPC's metric labels: service, method and type.

/// The RPC that a request calls. The set is fixed, so callers cannot create new labels.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Route {
    path: &'static str,
}

/// The label for an unknown path.
const UNKNOWN: &str = "unknown";

/// The path of the bidirectional streaming RPC. Only this and `SERVER_STREAM` are labelled as streams; the
/// health service's Watch is labelled as unary.
const BIDIRECTIONAL: &str = "/xmtp.backend.v1.SubscriptionService/Subscribe";
const SERVER_STREAM: &str = "/xmtp.backend.v1.SubscriptionService/SubscribeStatic";
/// The path prefix of health RPCs, which are neither counted nor logged.
const HEALTH_PREFIX: &str = "/grpc.health.v1.";

impl Route {
    /// The route used for all unknown paths.
    pub const UNKNOWN: Self = Self { path: UNKNOWN };

    /// Returns the route for a known path, `/package.Service/Method`, or the unknown route for `None`. The
    /// path is `'static`, so it cannot come from a request.
    #[must_use]
    pub fn from_path(path: Option<&'static str>) -> Self {
        path.map_or(Self::UNKNOWN, |path| Self { path })
    }

    /// Returns the RPC's path, or `unknown`.
    #[must_use]
    pub fn path(self) -> &'static str {
        self.path
    }

    /// Returns the values of the `grpc_service` and `grpc_method` labels.
    #[must_use]
    pub fn service_and_method(self) -> (&'static str, &'static str) {
        self.path
            .strip_prefix('/')
            .and_then(|path| path.split_once('/'))
            .unwrap_or((UNKNOWN, UNKNOWN))
    }

    /// Returns the value of the `grpc_type` label.
    #[must_use]
    pub fn kind(self) -> &'static str {
        match self.path {
            BIDIRECTIONAL => "bidi_stream",
            SERVER_STREAM => "server_stream",
            _ => "unary",
        }
    }

    /// Whether this is a health RPC, which is neither counted nor logged (OPS-018).
    #[must_use]
    pub fn is_health(self) -> bool {
        self.path.starts_with(HEALTH_PREFIX)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn service_method_and_type_labels_are_derived_from_the_rpc_path() {
        let route = Route::from_path(Some("/xmtp.backend.v1.PublishService/Publish"));
        assert_eq!(
            route.service_and_method(),
            ("xmtp.backend.v1.PublishService", "Publish")
        );
        assert_eq!((route.kind(), route.is_health()), ("unary", false));
        assert_eq!(Route::from_path(Some(BIDIRECTIONAL)).kind(), "bidi_stream");
        assert_eq!(Route::from_path(Some(SERVER_STREAM)).kind(), "server_stream");
        assert!(Route::from_path(Some("/grpc.health.v1.Health/Watch")).is_health());
        assert_eq!(
            Route::from_path(None).service_and_method(),
            ("unknown", "unknown")
        );
        assert_eq!(Route::from_path(None).kind(), "unary");
    }
}
