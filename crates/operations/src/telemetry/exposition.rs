//! Formats metrics in the Prometheus text format 0.0.4 (OPS-016).
//!
//! Names, types and labels follow the metrics catalogue in XMTP's OPS specification, for the values available
//! to this process. As specified there, a metric family appears only after its first event. Gauges that are
//! not in the catalogue are prefixed with `conclave_`.

use std::fmt::{self, Display, Write as _};

use conclave_limits::LimitCounters;
use conclave_topiclog::{
    messages::storage_report::ShardStorageReport,
    worker::isolate::activity_metrics::{MetricCount, MetricFamily},
};

use crate::telemetry::{
    Counters,
    counters::{BUCKETS, Histogram, RouteCounters},
    status_code_name::code_name,
};

/// The content type of the Prometheus text format.
pub const CONTENT_TYPE: &str = "text/plain; version=0.0.4; charset=utf-8";

/// The values that are sampled each time the metrics are requested.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Gauges {
    /// The version of the build.
    pub version: &'static str,
    /// Whether the deployment reports SERVING.
    pub is_ready: bool,
    /// How many signing keys are in use.
    pub key_count: usize,
    /// When this process started counting, in seconds since the Unix epoch.
    pub counting_since_seconds: u64,
    /// The last sequence id that the deployment allocated, if it could be read.
    pub last_sequence_id: Option<u64>,
    /// The deployment's closed allocation boundary (API-203), if known: the sequence id at or below which no
    /// new envelope can appear.
    pub closed_boundary: Option<u64>,
    /// The storage usage of each shard, indexed by shard number, or `None` for a shard that did not respond.
    pub shards: Vec<Option<ShardStorageReport>>,
    /// The storage capacity of each shard, in bytes.
    pub shard_capacity_bytes: u64,
    /// The capacity of each shard's archive, in bytes.
    pub archive_capacity_bytes: u64,
    /// This process's counts of publishes, streams and wallet verifications.
    pub activity: Vec<MetricCount>,
    /// The push Dispatcher's counters. Each name consists of a metric family followed by its label values.
    pub push: Vec<(String, u64)>,
}

/// Formats all metrics as Prometheus text.
#[must_use]
pub fn format_metrics(counters: &Counters, gauges: &Gauges) -> String {
    let mut text = MetricsWriter(String::new());
    write_process_gauges(&mut text, gauges);
    write_deployment_gauges(&mut text, gauges);
    write_shard_gauges(&mut text, gauges);
    write_activity_metrics(&mut text, &gauges.activity);
    super::push_counters::write_counters(&mut text, &gauges.push);
    write_route_metrics(&mut text, &counters.routes);
    if !counters.rejections.is_empty() {
        text.write_family(
            "xmtp_auth_rejections_total",
            "counter",
            "Rejected credentials, by reason.",
        );
        for (reason, count) in &counters.rejections {
            text.write_sample("xmtp_auth_rejections_total", &[("reason", reason)], count);
        }
    }
    let fetches = [
        ("ok", counters.key_sets_fetched),
        ("error", counters.key_set_failures),
    ];
    if fetches.iter().any(|(_, count)| *count > 0) {
        let name = "xmtp_auth_jwks_refresh_total";
        text.write_family(name, "counter", "Key set fetches, by result.");
        for (result, count) in fetches.iter().filter(|(_, count)| *count > 0) {
            text.write_sample(name, &[("result", result)], count);
        }
    }
    text.0
}

/// Formats the rate limit metrics as Prometheus text.
#[must_use]
pub fn format_rate_limits(counters: &LimitCounters) -> String {
    let mut text = MetricsWriter(String::new());
    if !counters.rejections.is_empty() {
        let name = "xmtp_rate_limit_rejections_total";
        text.write_family(
            name,
            "counter",
            "Rate limit rejections, by category and kind of caller.",
        );
        for counted in &counters.rejections {
            let labels = [
                ("category", counted.category.as_str()),
                ("auth_type", counted.kind.name()),
            ];
            text.write_sample(name, &labels, counted.count);
        }
    }
    if counters.evictions > 0 {
        let name = "xmtp_rate_limit_evictions_total";
        text.write_family(
            name,
            "counter",
            "Per-caller rate limit counters evicted to free memory.",
        );
        text.write_sample(name, &[], counters.evictions);
    }
    text.0
}

fn write_process_gauges(text: &mut MetricsWriter, gauges: &Gauges) {
    text.write_family("xmtp_backend_info", "gauge", "Build version of the backend.");
    text.write_sample("xmtp_backend_info", &[("version", gauges.version)], 1);
    text.write_family("xmtp_backend_ready", "gauge", "1 while health reports SERVING.");
    text.write_sample("xmtp_backend_ready", &[], u8::from(gauges.is_ready));
    text.write_family(
        "xmtp_auth_keys",
        "gauge",
        "Number of keys trusted to sign tokens.",
    );
    text.write_sample("xmtp_auth_keys", &[], gauges.key_count);
    let name = "conclave_counting_since_seconds";
    let help = "Unix time at which the responding process started counting. A different value means a \
                different process, with its own counters.";
    text.write_family(name, "gauge", help);
    text.write_sample(name, &[], gauges.counting_since_seconds);
}

fn write_deployment_gauges(text: &mut MetricsWriter, gauges: &Gauges) {
    for (name, value, help) in [
        (
            "conclave_last_sequence_id",
            gauges.last_sequence_id,
            "The highest sequence id assigned in the whole deployment.",
        ),
        (
            "conclave_closed_boundary_sequence_id",
            gauges.closed_boundary,
            "The closed allocation boundary of the whole deployment.",
        ),
    ] {
        if let Some(value) = value {
            text.write_family(name, "gauge", help);
            text.write_sample(name, &[], value);
        }
    }
}

fn write_shard_gauges(text: &mut MetricsWriter, gauges: &Gauges) {
    let name = "conclave_shard_capacity_bytes";
    text.write_family(name, "gauge", "The storage capacity of one shard, in bytes.");
    text.write_sample(name, &[], gauges.shard_capacity_bytes);
    let name = "conclave_shard_up";
    text.write_family(name, "gauge", "1 if the shard reported its size.");
    for (shard, storage) in gauges.shards.iter().enumerate() {
        text.write_sample(
            name,
            &[("shard", &shard.to_string())],
            u8::from(storage.is_some()),
        );
    }
    let name = "conclave_archive_capacity_bytes";
    text.write_family(name, "gauge", "The capacity of one shard's archive, in bytes.");
    text.write_sample(name, &[], gauges.archive_capacity_bytes);
    for (name, help, value) in SHARD_FAMILIES {
        text.write_family(name, "gauge", help);
        for (shard, storage) in gauges.shards.iter().enumerate() {
            if let Some(storage) = storage {
                text.write_sample(name, &[("shard", &shard.to_string())], value(storage));
            }
        }
    }
}

/// A gauge with one sample per shard: name, help text and value getter.
type ShardMetricFamily = (&'static str, &'static str, fn(&ShardStorageReport) -> u64);

const SHARD_FAMILIES: [ShardMetricFamily; 5] = [
    (
        "conclave_shard_storage_bytes",
        "The size of the shard's database.",
        |shard| shard.bytes,
    ),
    (
        "conclave_archive_bytes",
        "The size of the shard's archive.",
        |shard| shard.archive_bytes,
    ),
    (
        "conclave_archive_lag_seconds",
        "How long the shard's oldest unarchived body has been overdue for archiving.",
        |shard| shard.archive_lag_seconds,
    ),
    (
        "conclave_more_shards_advised",
        "1 if the shard is at least 40% full even though archiving is keeping up.",
        |shard| shard.needs_more_shards.into(),
    ),
    (
        "conclave_shard_paused",
        "1 while publishing to the shard is paused for a reshard.",
        |shard| shard.is_paused.into(),
    ),
];

/// Each activity metric family with its name, type, label and help text.
const ACTIVITY_FAMILIES: [(MetricFamily, &str, &str, &str, &str); 5] = [
    (
        MetricFamily::PublishEnvelopes,
        "xmtp_publish_envelopes_total",
        "counter",
        "outcome",
        "Envelopes in publish requests, by outcome.",
    ),
    (
        MetricFamily::PublishRejections,
        "xmtp_publish_rejections_total",
        "counter",
        "reason",
        "Invalid publish requests, by reason.",
    ),
    (
        MetricFamily::StreamSessions,
        "xmtp_stream_sessions",
        "gauge",
        "kind",
        "Open streams, by kind.",
    ),
    (
        MetricFamily::StreamsEnded,
        "xmtp_stream_ended_total",
        "counter",
        "reason",
        "Ended streams, by reason.",
    ),
    (
        MetricFamily::WalletVerifications,
        "xmtp_scw_verifications_total",
        "counter",
        "result",
        "Smart contract wallet signature verifications, by result.",
    ),
];

fn write_activity_metrics(text: &mut MetricsWriter, counts: &[MetricCount]) {
    for (family, name, kind, label, help) in ACTIVITY_FAMILIES {
        for (index, count) in counts.iter().filter(|count| count.family == family).enumerate() {
            if index == 0 {
                text.write_family(name, kind, help);
            }
            text.write_sample(name, &[(label, count.label)], count.value);
        }
    }
}

/// A metric family with one sample per route: name, type, help text and value getter.
type RouteMetricFamily = (
    &'static str,
    &'static str,
    &'static str,
    fn(&RouteCounters) -> u64,
);

const ROUTE_FAMILIES: [RouteMetricFamily; 4] = [
    (
        "grpc_server_started_total",
        "counter",
        "Requests received.",
        |route| route.started,
    ),
    (
        "grpc_server_in_flight",
        "gauge",
        "Requests in progress.",
        |route| route.in_flight,
    ),
    (
        "grpc_server_request_bytes_total",
        "counter",
        "Request body bytes of completed requests.",
        |route| route.request_bytes,
    ),
    (
        "grpc_server_response_bytes_total",
        "counter",
        "Response body bytes of completed requests.",
        |route| route.response_bytes,
    ),
];

fn write_route_metrics(text: &mut MetricsWriter, routes: &[RouteCounters]) {
    if routes.is_empty() {
        return;
    }
    for (name, kind, help, value) in ROUTE_FAMILIES {
        text.write_family(name, kind, help);
        for route in routes {
            text.write_sample(name, &route_labels(route), value(route));
        }
    }
    let handled: Vec<_> = routes
        .iter()
        .flat_map(|route| {
            route
                .handled
                .iter()
                .map(|(code, times)| (route_labels(route), code_name(*code), times))
        })
        .collect();
    if handled.is_empty() {
        return;
    }
    text.write_family(
        "grpc_server_handled_total",
        "counter",
        "Completed requests, by status code.",
    );
    for (labels, code, times) in &handled {
        let labels = [&labels[..], &[("grpc_code", code.as_str())]].concat();
        text.write_sample("grpc_server_handled_total", &labels, times.count);
    }
    let name = "grpc_server_handling_seconds";
    text.write_family(
        name,
        "histogram",
        "Request duration in seconds, up to the end of the response.",
    );
    for (labels, code, times) in &handled {
        text.write_histogram(
            name,
            &[&labels[..], &[("grpc_code", code.as_str())]].concat(),
            times,
        );
    }
}

fn route_labels(counters: &RouteCounters) -> [(&'static str, &'static str); 3] {
    let (service, method) = counters.route.service_and_method();
    [
        ("grpc_service", service),
        ("grpc_method", method),
        ("grpc_type", counters.route.kind()),
    ]
}

/// Displays milliseconds as seconds.
struct Seconds(u64);

impl Display for Seconds {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}.{:03}", self.0 / 1_000, self.0 % 1_000)
    }
}

pub(super) struct MetricsWriter(String);

#[allow(clippy::let_underscore_must_use, reason = "writing to a String cannot fail")]
impl MetricsWriter {
    pub(super) fn write_family(&mut self, name: &str, kind: &str, help: &str) {
        let _ = writeln!(self.0, "# HELP {name} {help}\n# TYPE {name} {kind}");
    }

    /// Writes one sample. Label values are our own constants, so they need no escaping.
    pub(super) fn write_sample(&mut self, name: &str, labels: &[(&str, &str)], value: impl Display) {
        self.0.push_str(name);
        let mut separator = '{';
        for (label, said) in labels {
            let _ = write!(self.0, "{separator}{label}=\"{said}\"");
            separator = ',';
        }
        let end = if labels.is_empty() { "" } else { "}" };
        let _ = writeln!(self.0, "{end} {value}");
    }

    fn write_histogram(&mut self, name: &str, labels: &[(&str, &str)], times: &Histogram) {
        let bucket = format!("{name}_bucket");
        let mut up_to_here = 0;
        for ((_, bound), count) in BUCKETS.iter().zip(times.buckets) {
            up_to_here += count;
            self.write_sample(&bucket, &[labels, &[("le", *bound)]].concat(), up_to_here);
        }
        self.write_sample(&bucket, &[labels, &[("le", "+Inf")]].concat(), times.count);
        self.write_sample(&format!("{name}_sum"), labels, Seconds(times.sum_ms));
        self.write_sample(&format!("{name}_count"), labels, times.count);
    }
}

#[cfg(test)]
mod tests {
    use conclave_grpc_web::Code;

    use super::*;
    use crate::telemetry::{CompletedRequest, Route};

    fn busy() -> Counters {
        let mut counters = Counters::default();
        let route = Route::from_path(Some("/xmtp.backend.v1.QueryService/Query"));
        counters.record_started(route);
        counters.record_started(route);
        counters.record_handled(&CompletedRequest {
            route,
            code: Code::DeadlineExceeded,
            duration_ms: 30,
            request_bytes: 7,
            response_bytes: 8,
        });
        counters.record_rejection("expired");
        counters.record_key_set_fetch(true);
        counters
    }

    // OPS-016, OPS-017
    #[test]
    fn metrics_use_the_names_and_labels_from_the_xmtp_specification() {
        let gauges = Gauges {
            version: "1.2.3",
            is_ready: true,
            key_count: 2,
            counting_since_seconds: 1_800_000_000,
            last_sequence_id: Some(9),
            closed_boundary: None,
            ..Gauges::default()
        };
        let text = format_metrics(&busy(), &gauges);
        let route = r#"grpc_service="xmtp.backend.v1.QueryService",grpc_method="Query",grpc_type="unary""#;
        for line in [
            "# TYPE grpc_server_started_total counter".to_owned(),
            format!("grpc_server_started_total{{{route}}} 2"),
            "# TYPE grpc_server_in_flight gauge".to_owned(),
            format!("grpc_server_in_flight{{{route}}} 1"),
            format!("grpc_server_request_bytes_total{{{route}}} 7"),
            format!("grpc_server_response_bytes_total{{{route}}} 8"),
            format!("grpc_server_handled_total{{{route},grpc_code=\"DeadlineExceeded\"}} 1"),
            "# TYPE grpc_server_handling_seconds histogram".to_owned(),
            format!(
                "grpc_server_handling_seconds_bucket{{{route},grpc_code=\"DeadlineExceeded\",le=\"0.025\"}} 0"
            ),
            format!(
                "grpc_server_handling_seconds_bucket{{{route},grpc_code=\"DeadlineExceeded\",le=\"0.05\"}} 1"
            ),
            format!(
                "grpc_server_handling_seconds_bucket{{{route},grpc_code=\"DeadlineExceeded\",le=\"10\"}} 1"
            ),
            format!(
                "grpc_server_handling_seconds_bucket{{{route},grpc_code=\"DeadlineExceeded\",le=\"+Inf\"}} 1"
            ),
            format!("grpc_server_handling_seconds_sum{{{route},grpc_code=\"DeadlineExceeded\"}} 0.030"),
            format!("grpc_server_handling_seconds_count{{{route},grpc_code=\"DeadlineExceeded\"}} 1"),
            r#"xmtp_auth_rejections_total{reason="expired"} 1"#.to_owned(),
            r#"xmtp_auth_jwks_refresh_total{result="ok"} 1"#.to_owned(),
            "xmtp_auth_keys 2".to_owned(),
            "xmtp_backend_ready 1".to_owned(),
            r#"xmtp_backend_info{version="1.2.3"} 1"#.to_owned(),
            "conclave_counting_since_seconds 1800000000".to_owned(),
            "conclave_last_sequence_id 9".to_owned(),
        ] {
            assert!(
                text.lines().any(|written| written == line),
                "{line} is missing from\n{text}"
            );
        }
        assert!(
            !text.contains("conclave_closed_boundary"),
            "what is not known is not shown"
        );
        assert!(
            !text.contains("result=\"error\""),
            "what never happened is absent"
        );
    }

    #[test]
    fn only_gauges_are_reported_before_the_first_event() {
        let text = format_metrics(&Counters::default(), &Gauges::default());
        assert!(!text.contains("_total"));
        assert!(text.contains("xmtp_backend_ready 0"));
        assert!(text.ends_with('\n'));
    }

    #[test]
    fn each_metric_family_has_one_type_line_followed_by_its_samples() {
        let text = format_metrics(&busy(), &Gauges::default());
        let mut described = Vec::new();
        for line in text.lines() {
            match line.strip_prefix("# TYPE ") {
                Some(family) => {
                    let name = family.split(' ').next().expect("a name");
                    assert!(!described.contains(&name), "{name} twice");
                    described.push(name);
                }
                None if line.starts_with('#') => {}
                None => {
                    let current = described.last().expect("a description before any sample");
                    assert!(line.starts_with(current), "{line} among {current}");
                }
            }
        }
    }
}
