//! Formats an update's timestamp as it appears in the signed text (IDENT-020).

use chrono::{DateTime, SecondsFormat};

/// Formats nanoseconds since the Unix epoch as `YYYY-MM-DDThh:mm:ssZ`, rounding down. Like other validators,
/// it reads the number as an `i64`, so the years are 1677 to 2262.
#[must_use]
pub fn to_text(client_timestamp_ns: u64) -> String {
    DateTime::from_timestamp_nanos(client_timestamp_ns.cast_signed())
        .to_rfc3339_opts(SecondsFormat::Secs, true)
}

#[cfg(test)]
mod tests {
    use super::*;

    // API-230
    #[test]
    fn to_text_formats_signed_nanoseconds_as_utc_with_whole_seconds() {
        for (ns, expected) in [
            (0, "1970-01-01T00:00:00Z"),
            (12, "1970-01-01T00:00:00Z"),
            (999_999_999, "1970-01-01T00:00:00Z"),
            (1_000_000_000, "1970-01-01T00:00:01Z"),
            (1_709_251_199_999_999_999, "2024-02-29T23:59:59Z"),
            (1_712_750_400_000_000_000, "2024-04-10T12:00:00Z"),
            (i64::MAX.cast_unsigned(), "2262-04-11T23:47:16Z"),
            (i64::MIN.cast_unsigned(), "1677-09-21T00:12:43Z"),
            (u64::MAX, "1969-12-31T23:59:59Z"),
        ] {
            assert_eq!(to_text(ns), expected);
        }
    }
}
