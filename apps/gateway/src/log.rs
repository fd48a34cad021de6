//! Writes the gateway's log to standard error: one line per event, with a timestamp and a level.

use std::{
    error::Error,
    fmt::{Display, Write as _},
    iter,
    sync::{Mutex, PoisonError},
    time::{Duration, Instant, SystemTime},
};

use chrono::{DateTime, SecondsFormat, Utc};
use conclave_grpc_web::{Code, Status};

/// The length at which logged paths are truncated, because the client controls the path.
const PATH_CHARACTERS_MAX: usize = 128;

/// The maximum number of calls logged per second, so that a client cannot fill the disk by making calls fail.
const CALLS_PER_SECOND_MAX: u32 = 100;

static CALL_LINES: Mutex<LineLimiter> = Mutex::new(LineLimiter {
    since: None,
    lines: 0,
});

/// A rate limiter that counts log lines in one-second windows.
struct LineLimiter {
    since: Option<Instant>,
    lines: u32,
}

impl LineLimiter {
    fn try_acquire(&mut self, now: Instant) -> bool {
        if self
            .since
            .is_none_or(|since| now - since >= Duration::from_secs(1))
        {
            (self.since, self.lines) = (Some(now), 0);
        }
        self.lines += 1;
        if self.lines == CALLS_PER_SECOND_MAX + 1 {
            error("too many failed calls; further failures in this second are not logged");
        }
        self.lines <= CALLS_PER_SECOND_MAX
    }
}

/// Logs an event of normal operation.
pub fn info(message: impl Display) {
    write("info", &message);
}

/// Logs a fault that an operator should look at.
pub fn error(message: impl Display) {
    write("error", &message);
}

fn write(level: &str, message: &dyn Display) {
    let time = DateTime::<Utc>::from(SystemTime::now()).to_rfc3339_opts(SecondsFormat::Millis, true);
    // Emit the line in a single write, so that workerd's output cannot interleave with it.
    let line = format!("{time} gateway {level}: {message}\n");
    eprint!("{line}");
}

/// The context for logging why a call ended without a status from the backend.
#[derive(Debug)]
pub(crate) struct CallLog {
    path: String,
    /// The `x-request-id` of the response, once there is one.
    pub(crate) request_id: Option<String>,
}

impl CallLog {
    /// Creates the log context for one request. `path` must not include the query string.
    pub(crate) fn new(path: &str) -> CallLog {
        CallLog {
            path: path.escape_default().take(PATH_CHARACTERS_MAX).collect(),
            request_id: None,
        }
    }

    /// Logs the status with which the call ended, and its chain of causes. Cancellation by the client is
    /// logged as info rather than as an error.
    pub(crate) fn log_end(&self, status: &Status, cause: Option<&dyn Error>) {
        if !CALL_LINES
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .try_acquire(Instant::now())
        {
            return;
        }
        let id = self.request_id.as_deref().unwrap_or("-");
        let mut line = format!(
            "{} request {id}: {}: {}",
            self.path,
            status.code.name(),
            status.message
        );
        for cause in iter::successors(cause, |&cause| cause.source()) {
            let _ = write!(line, ": {cause}");
        }
        if status.code == Code::Cancelled {
            info(line);
        } else {
            error(line);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn line_limiter_allows_100_lines_per_second() {
        let mut throttle = LineLimiter {
            since: None,
            lines: 0,
        };
        let now = Instant::now();
        assert_eq!((0..1_000).filter(|_| throttle.try_acquire(now)).count(), 100);
        assert!(throttle.try_acquire(now + Duration::from_secs(1)));
    }
}
