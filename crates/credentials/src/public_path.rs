//! The paths that never need a credential (AUTH-002, CONF-010).

/// The path prefixes of the public RPCs: health checks, and the configuration that a client reads before
/// anything else.
pub const PUBLIC_PREFIXES: [&str; 2] = ["/grpc.health.v1.", "/xmtp.backend.v1.ConfigurationService/"];

/// Returns whether requests to this path skip authentication. Their `authorization` header is ignored.
#[must_use]
pub fn is_public(path: &str) -> bool {
    PUBLIC_PREFIXES.iter().any(|prefix| path.starts_with(prefix))
}

/// Returns whether an endpoint may need to call this path while it has no active agent: before it registers
/// or unseals its store, or when it retries the request that retires its own device. An agent's proof (a
/// signed statement of its identity) is ignored on these paths, and a deployment that accepts only such
/// proofs requires no credential for them.
#[must_use]
pub fn is_open_to_inactive_agents(path: &str) -> bool {
    matches!(
        path.strip_prefix("/conclave.registry.v1.RegistryService/"),
        Some("GetSigner" | "GetCaller" | "GetSealingKey" | "Register" | "RetireDevice")
    ) || path == "/conclave.router.v1.RouterService/GetInstance"
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_health_and_configuration_paths_are_public() {
        for path in [
            "/grpc.health.v1.Health/Check",
            "/grpc.health.v1.Health/Watch",
            "/xmtp.backend.v1.ConfigurationService/GetConfiguration",
        ] {
            assert!(is_public(path), "{path}");
        }
        for path in [
            "/",
            "/metrics",
            "/grpc.health.v2.Health/Check",
            "/xmtp.backend.v1.ConfigurationServiceX/GetConfiguration",
            "/xmtp.backend.v1.PublishService/Publish",
            "/conclave.operator.v1.OperatorService/GetStatus",
            "//grpc.health.v1.Health/Check",
        ] {
            assert!(!is_public(path), "{path}");
        }
    }
}
