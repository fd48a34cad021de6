//! Counts requests, rejected credentials and key set fetches in one process (OPS-016).
//!
//! Routes, codes and reasons are constants, so callers cannot make the counters grow without limit.

use conclave_grpc_web::Code;

use crate::telemetry::{CompletedRequest, Route};

/// The upper bound of each histogram bucket in milliseconds, with its label in seconds. Requests that take
/// longer are only counted in the total.
pub const BUCKETS: [(u64, &str); 11] = [
    (5, "0.005"),
    (10, "0.01"),
    (25, "0.025"),
    (50, "0.05"),
    (100, "0.1"),
    (250, "0.25"),
    (500, "0.5"),
    (1_000, "1"),
    (2_500, "2.5"),
    (5_000, "5"),
    (10_000, "10"),
];

/// A histogram of request durations.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Histogram {
    /// The number of requests in each bucket. Not cumulative.
    pub buckets: [u64; BUCKETS.len()],
    /// The total number of requests.
    pub count: u64,
    /// The sum of all durations, in milliseconds.
    pub sum_ms: u64,
}

impl Histogram {
    fn observe(&mut self, duration_ms: u64) {
        self.count += 1;
        self.sum_ms += duration_ms;
        let fitting = BUCKETS
            .iter()
            .zip(&mut self.buckets)
            .find(|((bound_ms, _), _)| duration_ms <= *bound_ms);
        if let Some((_, bucket)) = fitting {
            *bucket += 1;
        }
    }
}

/// The counters of one route.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RouteCounters {
    /// The route that these counters belong to.
    pub route: Route,
    /// Requests received.
    pub started: u64,
    /// Requests in progress.
    pub in_flight: u64,
    /// The total size of request bodies, in bytes.
    pub request_bytes: u64,
    /// The total size of response bodies, in bytes.
    pub response_bytes: u64,
    /// Durations of finished requests, by status code.
    pub handled: Vec<(Code, Histogram)>,
}

/// The request and authentication counters of one process, accumulated since it started.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Counters {
    /// The counters of each route, in order of first use.
    pub routes: Vec<RouteCounters>,
    /// The number of rejected credentials, by reason.
    pub rejections: Vec<(&'static str, u64)>,
    /// The number of successful fetches of the JSON Web Key Set.
    pub key_sets_fetched: u64,
    /// The number of failed fetches of the JSON Web Key Set.
    pub key_set_failures: u64,
}

impl Counters {
    /// Counts a new request, unless it is a health check.
    pub fn record_started(&mut self, route: Route) {
        if let Some(counters) = self.route_counters_mut(route) {
            counters.started += 1;
            counters.in_flight += 1;
        }
    }

    /// Records the end of a request that was passed to [`Counters::record_started`].
    pub fn record_handled(&mut self, completion: &CompletedRequest) {
        let Some(counters) = self.route_counters_mut(completion.route) else {
            return;
        };
        counters.in_flight = counters.in_flight.saturating_sub(1);
        counters.request_bytes += completion.request_bytes;
        counters.response_bytes += completion.response_bytes;
        let code = completion.code;
        let at = counters.handled.iter().position(|(handled, _)| *handled == code);
        let at = at.unwrap_or_else(|| {
            counters.handled.push((code, Histogram::default()));
            counters.handled.len() - 1
        });
        counters.handled[at].1.observe(completion.duration_ms);
    }

    /// Counts a rejected credential.
    pub fn record_rejection(&mut self, reason: &'static str) {
        match self.rejections.iter_mut().find(|(counted, _)| *counted == reason) {
            Some((_, count)) => *count += 1,
            None => self.rejections.push((reason, 1)),
        }
    }

    /// Counts a successful or failed fetch of the JSON Web Key Set.
    pub fn record_key_set_fetch(&mut self, is_fetched: bool) {
        if is_fetched {
            self.key_sets_fetched += 1;
        } else {
            self.key_set_failures += 1;
        }
    }

    fn route_counters_mut(&mut self, route: Route) -> Option<&mut RouteCounters> {
        if route.is_health() {
            return None;
        }
        let at = self.routes.iter().position(|counters| counters.route == route);
        let at = at.unwrap_or_else(|| {
            self.routes.push(RouteCounters {
                route,
                started: 0,
                in_flight: 0,
                request_bytes: 0,
                response_bytes: 0,
                handled: Vec::new(),
            });
            self.routes.len() - 1
        });
        self.routes.get_mut(at)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const QUERY: &str = "/xmtp.backend.v1.QueryService/Query";

    fn completion(path: &'static str, code: Code, duration_ms: u64) -> CompletedRequest {
        CompletedRequest {
            route: Route::from_path(Some(path)),
            code,
            duration_ms,
            request_bytes: 10,
            response_bytes: 20,
        }
    }

    #[test]
    fn a_request_is_in_flight_until_it_is_handled() {
        let mut counters = Counters::default();
        counters.record_started(Route::from_path(Some(QUERY)));
        counters.record_started(Route::from_path(Some(QUERY)));
        counters.record_handled(&completion(QUERY, Code::Ok, 7));
        let [query] = &counters.routes[..] else {
            panic!("one route");
        };
        assert_eq!((query.started, query.in_flight), (2, 1));
        assert_eq!((query.request_bytes, query.response_bytes), (10, 20));
    }

    #[test]
    fn a_duration_is_counted_in_the_smallest_histogram_bucket_that_fits() {
        let mut counters = Counters::default();
        for duration_ms in [0, 5, 6, 10_000, 10_001] {
            counters.record_handled(&completion(QUERY, Code::Ok, duration_ms));
        }
        counters.record_handled(&completion(QUERY, Code::NotFound, 1));
        let [(Code::Ok, ok), (Code::NotFound, missing)] = &counters.routes[0].handled[..] else {
            panic!("two codes");
        };
        assert_eq!(ok.buckets, [2, 1, 0, 0, 0, 0, 0, 0, 0, 0, 1]);
        assert_eq!((ok.count, ok.sum_ms), (5, 20_012));
        assert_eq!(missing.count, 1);
    }

    #[test]
    fn health_checks_are_not_counted() {
        let mut counters = Counters::default();
        let route = Route::from_path(Some("/grpc.health.v1.Health/Check"));
        counters.record_started(route);
        assert_eq!(counters, Counters::default());
    }

    #[test]
    fn rejections_are_counted_by_reason_and_key_set_fetches_by_outcome() {
        let mut counters = Counters::default();
        counters.record_rejection("expired");
        counters.record_rejection("missing");
        counters.record_rejection("expired");
        counters.record_key_set_fetch(true);
        counters.record_key_set_fetch(false);
        counters.record_key_set_fetch(false);
        assert_eq!(counters.rejections, [("expired", 2), ("missing", 1)]);
        assert_eq!((counters.key_sets_fetched, counters.key_set_failures), (1, 2));
    }
}
