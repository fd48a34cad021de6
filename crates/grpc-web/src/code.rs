//! The seventeen gRPC status codes.

use std::fmt;

/// The status code of an RPC. Clients act on the code, never on the message text (API-284).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[repr(u8)]
pub enum Code {
    /// The RPC succeeded.
    Ok = 0,
    /// The caller cancelled the call.
    Cancelled = 1,
    /// A failure no other code describes.
    Unknown = 2,
    /// The request can never succeed unless it is changed.
    InvalidArgument = 3,
    /// The deadline expired; the outcome is unknown.
    DeadlineExceeded = 4,
    /// The requested resource does not exist.
    NotFound = 5,
    /// The resource to create already exists.
    AlreadyExists = 6,
    /// The caller is authenticated but lacks permission.
    PermissionDenied = 7,
    /// A quota or a bounded buffer is full.
    ResourceExhausted = 8,
    /// The system is not in the state that the request requires.
    FailedPrecondition = 9,
    /// The request conflicts with a concurrent change. Read the state again and retry.
    Aborted = 10,
    /// A message exceeds its byte budget or the transport's limit.
    OutOfRange = 11,
    /// The service does not support this operation.
    Unimplemented = 12,
    /// An invariant of the service is broken.
    Internal = 13,
    /// The service is temporarily unavailable and the outcome is unknown. Retry later.
    Unavailable = 14,
    /// Stored data is lost or corrupt.
    DataLoss = 15,
    /// The caller's credential is missing or invalid.
    Unauthenticated = 16,
}

impl Code {
    /// All status codes, in numeric order.
    pub const ALL: [Code; 17] = [
        Code::Ok,
        Code::Cancelled,
        Code::Unknown,
        Code::InvalidArgument,
        Code::DeadlineExceeded,
        Code::NotFound,
        Code::AlreadyExists,
        Code::PermissionDenied,
        Code::ResourceExhausted,
        Code::FailedPrecondition,
        Code::Aborted,
        Code::OutOfRange,
        Code::Unimplemented,
        Code::Internal,
        Code::Unavailable,
        Code::DataLoss,
        Code::Unauthenticated,
    ];

    /// Returns the number used in `grpc-status`, 0 to 16.
    #[must_use]
    pub const fn number(self) -> u8 {
        self as u8
    }

    /// Returns the code with the given number, or `None` if the number is above 16.
    #[must_use]
    pub fn from_number(number: u32) -> Option<Code> {
        Code::ALL.get(usize::try_from(number).ok()?).copied()
    }

    /// Parses a `grpc-status` value. Returns [`Code::Unknown`] if the value is invalid.
    #[must_use]
    pub fn from_header(value: &str) -> Code {
        let value = value.trim();
        // Check for digits first, because `parse` also accepts a leading `+`.
        Some(value)
            .filter(|value| value.bytes().all(|digit| digit.is_ascii_digit()))
            .and_then(|digits| digits.parse().ok())
            .and_then(Code::from_number)
            .unwrap_or(Code::Unknown)
    }

    /// Returns the code a client assumes when a response has an HTTP status but no gRPC status.
    ///
    /// Follows gRPC's published mapping for clients, in which even 200 maps to [`Code::Unknown`].
    #[must_use]
    pub const fn from_http_status(http_status: u16) -> Code {
        match http_status {
            400 => Code::Internal,
            401 => Code::Unauthenticated,
            403 => Code::PermissionDenied,
            404 => Code::Unimplemented,
            429 | 502 | 503 | 504 => Code::Unavailable,
            _ => Code::Unknown,
        }
    }

    /// Returns the code's canonical name, such as `INVALID_ARGUMENT`.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Code::Ok => "OK",
            Code::Cancelled => "CANCELLED",
            Code::Unknown => "UNKNOWN",
            Code::InvalidArgument => "INVALID_ARGUMENT",
            Code::DeadlineExceeded => "DEADLINE_EXCEEDED",
            Code::NotFound => "NOT_FOUND",
            Code::AlreadyExists => "ALREADY_EXISTS",
            Code::PermissionDenied => "PERMISSION_DENIED",
            Code::ResourceExhausted => "RESOURCE_EXHAUSTED",
            Code::FailedPrecondition => "FAILED_PRECONDITION",
            Code::Aborted => "ABORTED",
            Code::OutOfRange => "OUT_OF_RANGE",
            Code::Unimplemented => "UNIMPLEMENTED",
            Code::Internal => "INTERNAL",
            Code::Unavailable => "UNAVAILABLE",
            Code::DataLoss => "DATA_LOSS",
            Code::Unauthenticated => "UNAUTHENTICATED",
        }
    }
}

impl fmt::Display for Code {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(self.name())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn status_codes_0_to_16_round_trip_and_17_is_rejected() {
        for number in 0..17u32 {
            let code = Code::from_number(number).expect("a code");
            assert_eq!(u32::from(code.number()), number);
            assert_eq!(Code::from_header(&number.to_string()), code);
        }
        assert_eq!(Code::from_number(17), None);
    }

    #[test]
    fn from_header_maps_an_invalid_status_to_unknown() {
        for value in ["", "x", "17", "-1", "+0", "0x0", "0, 0", "99999999999999999999"] {
            assert_eq!(Code::from_header(value), Code::Unknown, "{value}");
        }
    }
}
