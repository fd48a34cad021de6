//! Writes the gateway's log to standard error: one line for each event, with the time and a level.

use std::{
    error::Error,
    fmt::{Display, Write as _},
    iter,
    sync::{Mutex, PoisonError},
    time::{Duration, Instant, SystemTime},
};

use chrono::{DateTime, SecondsFormat, Utc};
use conclave_grpc_web::{Code, Status};

/// The most characters of a path that are logged. The caller chooses the path.
const PATH_CHARACTERS_MAX: usize = 128;

/// The most calls logged in a second. Any client can make calls fail, and must not fill the disk that way.
const CALLS_PER_SECOND_MAX: u32 = 100;

static CALL_LINES: Mutex<LineLimiter> = Mutex::new(LineLimiter {
    since: None,
    lines: 0,
});

/// Counts the lines of the current second.
struct LineLimiter {
    since: Option<Instant>,
    lines: u32,
}

impl LineLimiter {
    fn admits(&mut self, now: Instant) -> bool {
        if self
            .since
            .is_none_or(|since| now - since >= Duration::from_secs(1))
        {
            (self.since, self.lines) = (Some(now), 0);
        }
        self.lines += 1;
        if self.lines == CALLS_PER_SECOND_MAX + 1 {
            error("too many calls fail; the others in this second are not logged");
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
    // One write, so that workerd's output cannot split the line.
    let line = format!("{time} gateway {level}: {message}\n");
    eprint!("{line}");
}

/// Logs why a call ended without a status from the backend.
#[derive(Debug)]
pub(crate) struct CallLog {
    path: String,
    /// The `x-request-id` of the response, once there is one.
    pub(crate) request_id: Option<String>,
}

impl CallLog {
    /// Creates the log of one request. `path` must not include the query string.
    pub(crate) fn new(path: &str) -> CallLog {
        CallLog {
            path: path.escape_default().take(PATH_CHARACTERS_MAX).collect(),
            request_id: None,
        }
    }

    /// Logs the status and the errors behind it. A client that left is not a fault.
    pub(crate) fn ended(&self, status: &Status, cause: Option<&dyn Error>) {
        if !CALL_LINES
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .admits(Instant::now())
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
    fn a_flood_of_failures_is_logged_in_part() {
        let mut throttle = LineLimiter {
            since: None,
            lines: 0,
        };
        let now = Instant::now();
        assert_eq!((0..1_000).filter(|_| throttle.admits(now)).count(), 100);
        assert!(throttle.admits(now + Duration::from_secs(1)));
    }
}
