//! Fits the gateway's limits to the process's file descriptor limit.

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

use crate::settings::{MAX_IDLE_CONNECTIONS, Settings};

/// The number of file descriptors reserved for the listener, the log, certificates, tokio and idle backend
/// connections.
const RESERVED_DESCRIPTORS: usize = 64 + MAX_IDLE_CONNECTIONS;

impl Settings {
    /// Raises the process's limit on open files to its hard limit, and lowers the connection and call limits
    /// to fit.
    pub fn fit_to_descriptors(&mut self) {
        let maximum = getrlimit(Resource::Nofile).maximum;
        // Ignore failure: macOS rejects an unlimited value, in which case the current limit stays in effect.
        let _ = setrlimit(
            Resource::Nofile,
            Rlimit {
                current: maximum,
                maximum,
            },
        );
        if let Some(Ok(descriptors)) = getrlimit(Resource::Nofile).current.map(usize::try_from) {
            self.lower_limits_to(descriptors);
        }
    }

    fn lower_limits_to(&mut self, descriptors: usize) {
        let usable = descriptors - RESERVED_DESCRIPTORS.min(descriptors / 2);
        // Limit calls to a third of the descriptors, because each call also uses one in workerd. Assuming
        // that workerd has the same descriptor limit, this leaves it two thirds for its own use.
        self.max_calls = self.max_calls.min(usable / 3);
        self.max_connections = self.max_connections.min(usable - self.max_calls);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn connection_and_call_limits_are_lowered_only_if_the_descriptor_limit_is_too_low() {
        for (descriptors, limits) in [(256, (86, 42)), (1024, (470, 234)), (65_536, (10_000, 10_000))] {
            let mut settings = Settings::new("http://a:1".parse().expect("an address"));
            settings.lower_limits_to(descriptors);
            assert_eq!((settings.max_connections, settings.max_calls), limits);
        }
    }
}
