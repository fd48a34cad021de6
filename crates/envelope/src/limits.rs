//! A deployment's limits and retention periods (contract section 7; CONF, sections 2.3 and 2.4).
//!
//! The same values are published to clients and enforced by [`crate::request`] (CONF-069).

use conclave_proto::xmtp::backend::v1::{LimitsConfiguration, RetentionConfiguration};

use crate::{admission::Retention, wire_format_edition::WireFormatEditions};

/// The maximum size of a request or response that the transport carries, in bytes: 25 MiB (API-282,
/// CONF-008).
pub const TRANSPORT_CEILING_BYTES: u64 = 26_214_400;
/// The maximum size of a stream frame that carries envelopes, in bytes.
pub const STREAM_FRAME_BYTES: u64 = 2_097_152;
/// The maximum number of bytes that metadata, nesting and framing add to an envelope in a response (OPS-021).
pub const ENVELOPE_OVERHEAD_BYTES: u64 = 256;
/// The maximum value of a sequence id or cursor (API-286).
pub const MAX_SEQUENCE_ID: u64 = i64::MAX as u64;
/// The maximum retention period, in seconds. This is the longest whole-second duration that fits in an `i64`
/// of nanoseconds.
pub const MAX_RETENTION_SECONDS: u64 = 9_223_372_036;
/// The default retention period for each kind of envelope, in seconds: 90 days.
pub const DEFAULT_RETENTION_SECONDS: u64 = 7_776_000;

/// The upper bound for `max_scw_signatures`. An identity update has at most 100 actions, each with at most
/// two signatures.
const SCW_SIGNATURES_MAX: u64 = 200;
/// The maximum encoded size of a `CatchupTarget` list entry, in bytes: a 33-byte topic and the largest
/// sequence id, plus tags and lengths.
const TARGET_BYTES_MAX: u64 = 49;
/// The maximum encoded size of an Applied frame's `id` field, in bytes.
const APPLIED_ID_BYTES_MAX: u64 = 11;
/// The maximum encoded size of a Started frame's `keepalive_interval_ms` field, in bytes.
const STARTED_INTERVAL_BYTES_MAX: u64 = 6;

const NANOS_PER_SECOND: u64 = 1_000_000_000;

/// The error returned for an invalid limit or retention period.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{key}: {problem}")]
pub struct InvalidConfiguration {
    /// The published name of the invalid setting.
    pub key: &'static str,
    /// A description of what is wrong with the setting's value.
    pub problem: String,
}

macro_rules! limits {
    ($($(#[$doc:meta])* $name:ident: $type:ty = $default:expr,)*) => {
        /// The limits that a deployment enforces on requests. Every numeric limit is published to clients,
        /// and byte counts refer to encoded messages.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub struct Limits {
            $($(#[$doc])* pub $name: $type,)*
            /// The editions of XMTP's wire format that the deployment supports. This is not published,
            /// because the API has no field for it.
            pub editions: WireFormatEditions,
        }

        impl Default for Limits {
            fn default() -> Limits {
                Limits { $($name: $default,)* editions: WireFormatEditions::Both }
            }
        }

        impl Limits {
            /// The names of all numeric limits, in protobuf field number order.
            pub const KEYS: &'static [&'static str] = &[$(stringify!($name),)*];

            /// Sets the limit named `key`, or returns `None` if there is no such limit. Constraints between
            /// limits are checked separately by [`Limits::validate`].
            ///
            /// # Errors
            ///
            /// Returns [`InvalidConfiguration`] if `value` does not fit the type of the published field.
            pub fn set(&mut self, key: &str, value: u64) -> Option<Result<(), InvalidConfiguration>> {
                match key {
                    $(stringify!($name) => Some(<$type>::try_from(value).map(|value| self.$name = value).map_err(|_| {
                        InvalidConfiguration {
                            key: stringify!($name),
                            problem: format!("{value} exceeds the maximum of {}", <$type>::MAX),
                        }
                    })),)*
                    _ => None,
                }
            }

            /// Returns the limits as the protobuf message that is published to clients.
            #[must_use]
            pub fn to_wire(&self) -> LimitsConfiguration {
                LimitsConfiguration { $($name: self.$name,)* }
            }

            fn find_zero(&self) -> Option<&'static str> {
                $(if self.$name == 0 { return Some(stringify!($name)); })*
                None
            }
        }
    };
}

limits! {
    /// The maximum size of a re-encoded envelope, in bytes.
    max_envelope_bytes: u64 = 1_048_576,
    /// The maximum size of a request, both as received and as re-encoded, in bytes.
    max_request_bytes: u64 = 4 << 20,
    /// The maximum encoded size of a unary response or Messages frame, in bytes.
    max_response_bytes: u64 = 5 << 20,
    /// The maximum number of distinct topics in a publish request.
    max_publish_topics: u32 = 1000,
    /// The maximum number of topic entries in a Query request.
    max_query_topics: u32 = 1000,
    /// The maximum number of envelopes in a Query page, regardless of the limit that the client requests.
    max_query_limit: u32 = 1000,
    /// The number of envelopes per Query page when the client does not specify a limit.
    default_query_limit: u32 = 100,
    /// The maximum number of topics in a QueryNewest request for metadata only.
    max_newest_metadata_topics: u32 = 1000,
    /// The maximum number of topics in a QueryNewest request for full envelopes.
    max_newest_full_topics: u32 = 100,
    /// The maximum number of topics that one Update frame can add to a stream.
    max_update_adds: u32 = 10_000,
    /// The maximum number of topics that one Update frame can remove from a stream.
    max_update_removes: u32 = 10_000,
    /// The maximum number of topics registered on one stream.
    max_stream_topics: u32 = 100_000,
    /// The maximum number of topics in a SubscribeStatic request.
    max_static_topics: u32 = 10_000,
    /// The maximum number of entries in a GetInboxIds request.
    max_lookup_identifiers: u32 = 250,
    /// The maximum number of smart contract wallet signatures in one verification request or identity update.
    max_scw_signatures: u32 = 100,
    /// The maximum number of envelopes on one identity topic.
    max_identity_entries: u32 = 256,
    /// The maximum sustained rate of Update frames per second on one stream.
    max_update_frames_per_second: u32 = 10,
    /// The largest burst of Update frames on one stream.
    max_update_burst: u32 = 100,
    /// The maximum sustained rate of Ping frames per second on one stream.
    max_ping_frames_per_second: u32 = 10,
    /// The largest burst of Ping frames on one stream.
    max_ping_burst: u32 = 100,
}

impl Limits {
    /// Checks that the limits are usable and consistent (CONF-008, CONF-069, CONF-096, OPS-021).
    ///
    /// # Errors
    ///
    /// Returns [`InvalidConfiguration`] for the first limit that is zero, too high or in conflict with
    /// another.
    pub fn validate(&self) -> Result<(), InvalidConfiguration> {
        if let Some(key) = self.find_zero() {
            return Err(InvalidConfiguration {
                key,
                problem: "must not be 0".to_owned(),
            });
        }
        let longest_entry = self
            .max_envelope_bytes
            .saturating_add(entry_overhead(self.max_envelope_bytes));
        let longest_delivery = self.max_envelope_bytes.saturating_add(ENVELOPE_OVERHEAD_BYTES);
        check_at_most(
            "max_request_bytes",
            self.max_request_bytes,
            TRANSPORT_CEILING_BYTES,
            "the transport ceiling",
        )?;
        check_at_most(
            "max_response_bytes",
            self.max_response_bytes,
            TRANSPORT_CEILING_BYTES,
            "the transport ceiling",
        )?;
        check_at_most(
            "max_envelope_bytes",
            longest_entry,
            self.max_request_bytes,
            "max_request_bytes",
        )?;
        check_at_most(
            "max_envelope_bytes",
            longest_delivery,
            self.max_response_bytes,
            "max_response_bytes",
        )?;
        check_at_most(
            "max_envelope_bytes",
            longest_delivery,
            STREAM_FRAME_BYTES,
            "a stream frame",
        )?;
        let default_limit = self.default_query_limit.into();
        let max_limit = self.max_query_limit.into();
        check_at_most("default_query_limit", default_limit, max_limit, "max_query_limit")?;
        check_at_most(
            "max_update_adds",
            self.max_update_adds.into(),
            self.max_stream_topics.into(),
            "max_stream_topics",
        )?;
        check_at_most(
            "max_scw_signatures",
            self.max_scw_signatures.into(),
            SCW_SIGNATURES_MAX,
            "the highest allowed value",
        )?;
        self.check_topic_list_fits("max_update_adds", self.max_update_adds, APPLIED_ID_BYTES_MAX)?;
        self.check_topic_list_fits(
            "max_static_topics",
            self.max_static_topics,
            STARTED_INTERVAL_BYTES_MAX,
        )
    }

    /// Checks that a frame confirming `count` topics fits in `max_response_bytes`.
    ///
    /// Applied frames and the Started frames of static streams list every new topic and cannot be split. If
    /// the largest such frame did not fit, a client could respect every published limit and still lose its
    /// stream (CONF-096).
    fn check_topic_list_fits(
        &self,
        count_key: &str,
        count: u32,
        other_bytes: u64,
    ) -> Result<(), InvalidConfiguration> {
        let content_bytes = other_bytes + u64::from(count) * TARGET_BYTES_MAX;
        let frame_bytes = content_bytes + entry_overhead(content_bytes);
        if frame_bytes <= self.max_response_bytes {
            return Ok(());
        }
        Err(InvalidConfiguration {
            key: "max_response_bytes",
            problem: format!(
                "is {}, but confirming {count} stream topics takes up to {frame_bytes} bytes; raise it or \
                 lower {count_key}",
                self.max_response_bytes
            ),
        })
    }
}

fn check_at_most(
    key: &'static str,
    value: u64,
    max: u64,
    max_name: &str,
) -> Result<(), InvalidConfiguration> {
    if value <= max {
        return Ok(());
    }
    Err(InvalidConfiguration {
        key,
        problem: format!("requires {value}, which exceeds {max_name} ({max})"),
    })
}

/// Returns the size in bytes of the tag and length before a nested message, such as an envelope in a publish.
#[must_use]
pub(crate) fn entry_overhead(envelope_bytes: u64) -> u64 {
    1 + prost::length_delimiter_len(usize::try_from(envelope_bytes).unwrap_or(usize::MAX)) as u64
}

/// The retention period for each kind of envelope, in seconds. Commits, proposals, identity updates and
/// commit-log entries are kept indefinitely.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RetentionSeconds {
    /// The retention period for group messages other than commits and proposals.
    pub group_message: u64,
    /// The retention period for the group messages of certified conversations, whose members keep the history
    /// themselves. If `None`, `group_message` applies.
    pub conversation: Option<u64>,
    /// The retention period for Welcome messages.
    pub welcome: u64,
    /// The retention period for key packages.
    pub key_package: u64,
}

impl Default for RetentionSeconds {
    fn default() -> RetentionSeconds {
        RetentionSeconds {
            group_message: DEFAULT_RETENTION_SECONDS,
            conversation: None,
            welcome: DEFAULT_RETENTION_SECONDS,
            key_package: DEFAULT_RETENTION_SECONDS,
        }
    }
}

/// The error returned when an envelope's expiry time does not fit in an `i64` of nanoseconds. Reported as
/// INTERNAL, and nothing is stored (OPS-020).
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the envelope's expiry time is out of range")]
pub struct ExpiryOverflow;

impl RetentionSeconds {
    /// Returns the retention periods as the protobuf message that is published to clients.
    #[must_use]
    pub fn to_wire(&self) -> RetentionConfiguration {
        RetentionConfiguration {
            group_message_seconds: self.group_message,
            welcome_seconds: self.welcome,
            key_package_seconds: self.key_package,
        }
    }

    /// Checks that each retention period is between 1 and [`MAX_RETENTION_SECONDS`], and that the expiry of
    /// an envelope stored at `now_ns` (nanoseconds since the Unix epoch) does not overflow (OPS-020).
    ///
    /// # Errors
    ///
    /// Returns [`InvalidConfiguration`] for the first invalid setting.
    pub fn validate(&self, now_ns: u64) -> Result<(), InvalidConfiguration> {
        let values = [
            (
                "group_message_seconds",
                self.group_message,
                Retention::GroupMessage,
            ),
            (
                "conversation_seconds",
                self.conversation_seconds(),
                Retention::Conversation,
            ),
            ("welcome_seconds", self.welcome, Retention::Welcome),
            ("key_package_seconds", self.key_package, Retention::KeyPackage),
        ];
        for (key, seconds, class) in values {
            if seconds == 0 {
                return Err(InvalidConfiguration {
                    key,
                    problem: "must not be 0".to_owned(),
                });
            }
            check_at_most(key, seconds, MAX_RETENTION_SECONDS, "the maximum retention")?;
            self.expiry_ns(class, now_ns)
                .map_err(|error| InvalidConfiguration {
                    key,
                    problem: error.to_string(),
                })?;
        }
        Ok(())
    }

    /// Returns the time at which an envelope stored at `server_ns` may be deleted, or 0 if it never expires
    /// (OPS-001). Both times are in nanoseconds since the Unix epoch.
    ///
    /// # Errors
    ///
    /// Returns [`ExpiryOverflow`] if the result does not fit in an `i64`.
    pub fn expiry_ns(&self, class: Retention, server_ns: u64) -> Result<u64, ExpiryOverflow> {
        let seconds = match class {
            Retention::Exempt => return Ok(0),
            Retention::GroupMessage => self.group_message,
            Retention::Conversation => self.conversation_seconds(),
            Retention::Welcome => self.welcome,
            Retention::KeyPackage => self.key_package,
        };
        seconds
            .checked_mul(NANOS_PER_SECOND)
            .and_then(|nanos| server_ns.checked_add(nanos))
            .filter(|expiry| *expiry <= i64::MAX as u64)
            .ok_or(ExpiryOverflow)
    }

    fn conversation_seconds(&self) -> u64 {
        self.conversation.unwrap_or(self.group_message)
    }
}

#[cfg(test)]
#[path = "limits_tests.rs"]
mod tests;
