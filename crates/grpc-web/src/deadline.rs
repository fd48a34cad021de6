//! Parses the `grpc-timeout` header, which specifies how long the caller will wait.

use std::time::Duration;

/// Maximum number of digits in a `grpc-timeout` value.
const MAX_DIGITS: usize = 8;

/// The error for a `grpc-timeout` value that is not 1 to 8 digits followed by a unit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("grpc-timeout must be 1 to 8 digits followed by H, M, S, m, u or n")]
pub struct InvalidTimeout;

/// Parses a `grpc-timeout` header: 1 to 8 digits followed by one of the units `H M S m u n`.
///
/// # Errors
/// [`InvalidTimeout`] if the value is malformed.
pub fn parse(header: &str) -> Result<Duration, InvalidTimeout> {
    let header = header.trim();
    let unit = header.chars().next_back().ok_or(InvalidTimeout)?;
    let digits = &header[..header.len() - unit.len_utf8()];
    if digits.is_empty() || digits.len() > MAX_DIGITS || !digits.bytes().all(|digit| digit.is_ascii_digit()) {
        return Err(InvalidTimeout);
    }
    let amount: u64 = digits.parse().map_err(|_| InvalidTimeout)?;
    match unit {
        'H' => Ok(Duration::from_secs(amount * 3600)),
        'M' => Ok(Duration::from_secs(amount * 60)),
        'S' => Ok(Duration::from_secs(amount)),
        'm' => Ok(Duration::from_millis(amount)),
        'u' => Ok(Duration::from_micros(amount)),
        'n' => Ok(Duration::from_nanos(amount)),
        _ => Err(InvalidTimeout),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parse_accepts_every_timeout_unit() {
        for (header, timeout) in [
            ("1H", Duration::from_secs(3600)),
            ("2M", Duration::from_secs(120)),
            ("3S", Duration::from_secs(3)),
            ("4m", Duration::from_millis(4)),
            ("5u", Duration::from_micros(5)),
            ("00000006n", Duration::from_nanos(6)),
            ("0S", Duration::ZERO),
            ("99999999H", Duration::from_secs(99_999_999 * 3600)),
        ] {
            assert_eq!(parse(header), Ok(timeout), "{header}");
        }
    }

    #[test]
    fn parse_rejects_malformed_timeouts() {
        for header in [
            "",
            "S",
            "1",
            "1s",
            "-1S",
            "+1S",
            "1.5S",
            "123456789S",
            "1 S",
            "1Sx",
            "١S",
            "1é",
        ] {
            assert_eq!(parse(header), Err(InvalidTimeout), "{header}");
        }
    }

    proptest::proptest! {
        #[test]
        fn parse_does_not_panic_on_arbitrary_text(header in ".*") {
            let _ = parse(&header);
        }
    }
}
