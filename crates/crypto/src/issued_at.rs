//! Parses and formats an agent card's issue time: `YYYY-MM-DDTHH:mm:ssZ`, in whole seconds and UTC.

use chrono::{DateTime, SecondsFormat, Utc};
use std::{fmt, str::FromStr};

/// The last second with a four-digit year: 9999-12-31T23:59:59Z.
const UNIX_SECONDS_MAX: i64 = 253_402_300_799;

/// An agent card's issue time: a UTC timestamp with whole seconds and a four-digit year.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct IssuedAt(DateTime<Utc>);

impl IssuedAt {
    /// Creates a timestamp from seconds since the Unix epoch. Returns `None` for times after the year 9999.
    pub fn from_unix_seconds(seconds: u64) -> Option<Self> {
        let unix_seconds = i64::try_from(seconds)
            .ok()
            .filter(|seconds| *seconds <= UNIX_SECONDS_MAX)?;
        DateTime::from_timestamp(unix_seconds, 0).map(Self)
    }

    /// Returns the number of seconds since the Unix epoch, which is negative for earlier times.
    pub const fn unix_seconds(self) -> i64 {
        self.0.timestamp()
    }
}

/// The error returned when a string is not a valid date and time in exactly the form `YYYY-MM-DDTHH:mm:ssZ`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("not a UTC time of the form YYYY-MM-DDTHH:mm:ssZ")]
pub struct IssuedAtError;

impl FromStr for IssuedAt {
    type Err = IssuedAtError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let parsed = DateTime::parse_from_rfc3339(text).map_err(|_| IssuedAtError)?;
        // RFC 3339 also allows fractional seconds, offsets, lower case and leap seconds. The round-trip
        // comparison rejects them.
        DateTime::from_timestamp(parsed.timestamp(), 0)
            .map(Self)
            .filter(|instant| instant.to_string() == text)
            .ok_or(IssuedAtError)
    }
}

impl fmt::Display for IssuedAt {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.0.to_rfc3339_opts(SecondsFormat::Secs, true))
    }
}

crate::text_form!(IssuedAt);

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn known_timestamps_convert_to_the_expected_unix_seconds() {
        for (text, seconds) in [
            ("1970-01-01T00:00:00Z", 0),
            ("2000-02-29T23:59:59Z", 951_868_799),
            ("2026-10-21T12:00:00Z", 1_792_584_000),
            ("9999-12-31T23:59:59Z", UNIX_SECONDS_MAX),
            ("1969-12-31T23:59:59Z", -1),
            ("0000-01-01T00:00:00Z", -62_167_219_200),
        ] {
            let instant: IssuedAt = text.parse().unwrap();
            assert_eq!(instant.unix_seconds(), seconds, "{text}");
            assert_eq!(instant.to_string(), text);
        }
        assert!(IssuedAt::from_unix_seconds(253_402_300_800).is_none());
        assert!(IssuedAt::from_unix_seconds(u64::MAX).is_none());
    }

    #[test]
    fn invalid_dates_and_non_canonical_timestamps_are_rejected() {
        for text in [
            "2026-02-30T00:00:00Z",
            "2026-02-29T00:00:00Z",
            "1900-02-29T00:00:00Z",
            "2026-13-01T00:00:00Z",
            "2026-00-01T00:00:00Z",
            "2026-01-00T00:00:00Z",
            "2026-01-01T24:00:00Z",
            "2026-01-01T00:60:00Z",
            "2026-01-01T00:00:60Z",
            "2026-01-01T00:00:00.0Z",
            "2026-01-01T00:00:00+00:00",
            "2026-01-01t00:00:00z",
            "2026-01-01 00:00:00Z",
            "+026-01-01T00:00:00Z",
            "2026-01-01T00:00:00",
            "",
            "2026-1-01T00:00:000Z",
        ] {
            assert!(text.parse::<IssuedAt>().is_err(), "{text}");
        }
        assert!("2000-02-29T00:00:00Z".parse::<IssuedAt>().is_ok());
    }

    proptest! {
        #[test]
        fn timestamps_round_trip_through_text(seconds in 0..=UNIX_SECONDS_MAX as u64) {
            let instant = IssuedAt::from_unix_seconds(seconds).unwrap();
            prop_assert_eq!(instant.to_string().parse(), Ok(instant));
        }
    }
}
